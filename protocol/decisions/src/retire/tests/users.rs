//! Which tables are the source itself, and which are other users of its files.

use skein_model::ids::{Generation, MigrationId};

use super::*;

/// Whether `other`, a table of another connection, keeps the source from being removed.
fn is_other_user(facts: &HandoverFacts, own: &TableFootprint, other: TableFootprint) -> bool {
    let mut inventory = Inventory::default();
    inventory.add_table(&facts.index.rules.source.connection, own.clone());
    inventory.add_table(&"other".into(), other);
    inventory.overlaps(facts).iter().any(|overlap| !overlap.is_source)
}

#[test]
fn a_clone_of_the_same_name_is_another_user() {
    let facts = sound();
    for catalog in [None, Some("one description".to_owned())] {
        let own = TableFootprint { catalog: catalog.clone(), ..footprint(&facts.source_name, FOLDER) };
        assert!(!is_other_user(&facts, &own, own.clone()));
        let mut clone = TableFootprint { catalog, ..footprint(&facts.source_name, "s3://b/dev/t") };
        clone.uses.insert((LocationUse::Files, LocationKey::of(FOLDER)));
        assert!(is_other_user(&facts, &own, clone));
    }
}

#[test]
fn an_iceberg_table_of_the_same_name_and_uuid_is_the_source_only_with_the_same_metadata_file() {
    let mut facts = sound();
    make_iceberg(&mut facts);
    let table = |catalog: Option<&str>, metadata: &str| TableFootprint {
        catalog: catalog.map(str::to_owned),
        uuid: catalog.map(|_| uuid(7)),
        metadata_files: [LocationKey::of(FOLDER).join(metadata)].into(),
        ..footprint(&facts.source_name, FOLDER)
    };
    let own = table(Some("ours"), "v1");
    for catalog in [Some("theirs"), None] {
        assert!(!is_other_user(&facts, &own, table(catalog, "v1")));
        assert!(is_other_user(&facts, &own, table(catalog, "v2")));
    }
}

#[test]
fn a_table_that_refers_to_files_beside_a_single_file_may_use_that_file() {
    let mut facts = migrated("/w/t.parquet", "a");
    let own = footprint(&facts.source_name, "/w/t.parquet");
    let mut other = footprint(&TableName::new("a", "b"), "/lake/b");
    other.uses.insert((LocationUse::Files, LocationKey::of("/w")));
    assert!(!is_other_user(&facts, &own, other.clone()));
    facts.contents.folders[0].single_file = Some(7);
    assert!(is_other_user(&facts, &own, other));
}

#[test]
fn a_folder_that_is_set_aside_is_used_by_tables_inside_it_and_not_by_tables_around_it() {
    let mut facts = migrated("/w/t", "a");
    facts.contents.folders[0].exists = false;
    facts.contents.folders[0].is_set_aside = true;
    let own = footprint(&facts.source_name, "/w/t");
    let name = TableName::new("a", "b");
    assert!(is_other_user(&facts, &own, footprint(&name, "/w/.t.skein-retired/t")));
    assert!(!is_other_user(&facts, &own, footprint(&name, "/w")));
}

#[test]
fn retired_sources_are_found_at_inside_and_around_a_folder_but_not_beside_it() {
    let key = LocationKey::of;
    let migration = |folder: &str| MigrationId::derive(&"p".into(), Generation(1), &TableName::new("db", folder));
    let mut inventory = Inventory::default();
    for folder in ["/w", "/w/t", "/w/t/dt=1", "/w/t-2", "/w/t2", "/w/s", "/x"] {
        inventory.add_retired(migration(folder), key(folder));
    }
    assert_eq!(inventory.retired_in(&[key("/w/t")].into()), ["/w", "/w/t", "/w/t/dt=1"].map(migration).into());
}
