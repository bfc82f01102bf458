mod losses;
mod two_steps;
mod users;
mod window;

use skein_model::ids::{Run, TableName, TableUuid};
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    FileGroup, GroupId, GroupSource, LiveTable, LocationUse, SourceContents, SourceListing, StoredFile, TableFootprint,
    TargetFile,
};
use skein_model::source::{AcidSnapshot, DescribedBy, SourceFile};
use skein_model::transactional::{AcidState, ValidIds};

use super::*;
use crate::index::TableIndex;

const FOLDER: &str = "s3://b/w/t";

fn uuid(number: u128) -> TableUuid {
    serde_json::from_value(format!("{number:032x}").into()).expect("it is a uuid")
}

fn source_file(path: &str) -> SourceFile {
    SourceFile {
        path: path.to_owned(),
        bytes: 10,
        modified_nanos: 1,
        version: String::new(),
        partition: vec![Some("1".to_owned())],
        rows: None,
        row_groups: Vec::new(),
        deleted: None,
        borders: Vec::new(),
    }
}

fn folder(location: &str) -> SourceFolder {
    SourceFolder::existing(location.to_owned(), LocationKey::of(location))
}

/// A table that is only a folder.
fn footprint(name: &TableName, folder: &str) -> TableFootprint {
    TableFootprint {
        name: name.clone(),
        catalog: None,
        uuid: None,
        folder: Some(LocationKey::of(folder)),
        metadata_files: BTreeSet::new(),
        uses: [(LocationUse::Folder, LocationKey::of(folder))].into(),
        problem: None,
    }
}

fn make_iceberg(facts: &mut HandoverFacts) {
    facts.index.rules.source.described_by = DescribedBy::Iceberg { snapshot: None, said: Default::default() };
    facts.entry = SourceEntry::Unregistered;
    facts.contents.files = Default::default();
}

/// An external table in `location` whose one file, at `path`, was migrated.
fn migrated(location: &str, path: &str) -> HandoverFacts {
    let mut index = TableIndex::of_first(&skein_planner::samples::ready(""), Run(1), Vec::new());
    let file = source_file(path);
    let partition = r#"["1"]"#.to_owned();
    let written =
        TargetFile { location: "/lake/t/a".to_owned(), rows: 5, bytes: 9, partition, content: None, sum: None };
    let target = LiveTable {
        columns: index.rules.target.field_ids().iter().map(|ids| ids.id).collect(),
        files: vec![LocationKey::of(&written.location)],
        partitions: Some([(written.partition.clone(), written.rows)].into()),
        ..LiveTable::empty(uuid(1))
    };
    let sources = vec![GroupSource {
        partition: file.partition.clone(),
        files: vec![file.id()],
        context: 0,
        ..GroupSource::default()
    }];
    index.groups.push(FileGroup {
        sources,
        ..FileGroup::new(GroupId(Run(1), 0), skein_model::round::GroupKind::Copied, vec![written])
    });
    let mut facts = HandoverFacts {
        uuid: target.uuid,
        target_name: index.rules.target.name.clone(),
        target: Some(target),
        source_name: index.rules.source.dataset.clone(),
        index,
        entry: SourceEntry::KeepsFiles,
        naming: EntryNaming::Original,
        is_dropped: false,
        contents: SourceContents { has_table: true, folders: vec![folder(location)], ..SourceContents::default() },
        listing: Some(SourceListing { files: vec![file].into(), ..SourceListing::default() }),
        unreadable: None,
        auxiliary: BTreeSet::new(),
    };
    store(&mut facts, path);
    facts
}

fn sound() -> HandoverFacts {
    migrated(FOLDER, "dt=1/a")
}

fn store(facts: &mut HandoverFacts, path: &str) {
    let key = facts.contents.folders[0].key.join(path);
    let id = source_file(path).id();
    let file = StoredFile { key, path: path.to_owned(), id, bytes: 10, changed_at: 100, is_manifest: false };
    facts.contents.files.push(file);
}

fn target(facts: &mut HandoverFacts) -> &mut LiveTable {
    facts.target.as_mut().expect("it has one")
}

fn listing(facts: &mut HandoverFacts) -> &mut SourceListing {
    facts.listing.as_mut().expect("it has one")
}

/// Adds a retired table inside the folder.
fn nest<'a>(facts: &mut HandoverFacts, around: &'a mut Surroundings) -> &'a mut HandoverFacts {
    store(facts, "inner/b");
    around.retired.push(RetiredNeighbour { label: "db.inner".to_owned(), facts: migrated("s3://b/w/t/inner", "b") });
    &mut around.retired[0].facts
}

/// Makes the table a transactional one with three committed writes, and stores a further file.
fn transactional(facts: &mut HandoverFacts, further: &str) {
    *facts = HandoverFacts { entry: facts.entry, ..migrated(FOLDER, "dt=1/base_2/bucket_0") };
    let state = AcidState { write_ids: ValidIds { high_water_mark: 3, ..ValidIds::default() }, ..AcidState::default() };
    listing(facts).acid = Some(AcidSnapshot { state, delete_files: Vec::new(), deletions: Default::default() });
    store(facts, further);
}

#[test]
fn a_removal_is_advised_only_with_proof() {
    type Change = fn(&mut HandoverFacts, &mut Surroundings);
    // Each case has a part of the reason against a removal, if there is one.
    let cases: &[(Option<&str>, Change)] = &[
        (None, |_, _| {}),
        (Some("no longer exists"), |facts, _| facts.target = None),
        (Some("was replaced"), |facts, _| target(facts).uuid = uuid(2)),
        (Some("not Iceberg"), |facts, _| target(facts).uuid = uuid(0)),
        (Some("a: it is missing"), |facts, _| target(facts).damaged.push("a: it is missing".to_owned())),
        (None, |facts, _| target(facts).files = vec![LocationKey::of("/lake/t/compacted")]),
        (Some("dt=4/a"), |facts, _| store(facts, "dt=4/a")),
        (Some("dt=1/sub/a"), |facts, _| store(facts, "dt=1/sub/a")),
        (Some("_old/a"), |facts, _| store(facts, "_old/a")),
        (None, |facts, _| store(facts, "dt=1/.a.crc")),
        (None, |facts, _| store(facts, "_SUCCESS")),
        (None, |facts, _| store(facts, "_committed_8811")),
        (None, |facts, _| store(facts, "_spark_metadata/0")),
        (None, |facts, _| store(facts, "_spark_metadata/9.compact")),
        (None, |facts, _| store(facts, "_spark_metadata/.10.6f1c2a3b.tmp")),
        (Some("_spark_metadata/x.parquet"), |facts, _| store(facts, "_spark_metadata/x.parquet")),
        (Some("_spark_metadata/old/0"), |facts, _| store(facts, "_spark_metadata/old/0")),
        (Some("_committed_1.parquet"), |facts, _| store(facts, "_committed_1.parquet")),
        (Some("after the hand-over (dt=1/a)"), |facts, _| listing(facts).files.update_at(0, |file| file.bytes += 1)),
        (None, |facts, _| listing(facts).files.clear()),
        (Some("is another table"), |facts, _| facts.is_dropped = true),
        (Some("cannot be listed"), |facts, _| facts.unreadable = Some(Problem::new(Code::Io, "a", "b", "c"))),
        (Some("db.other"), |_, around| around.users.push("db.other has the same folder".to_owned())),
        (Some("archive"), |_, around| around.unknown.push("archive cannot be listed".to_owned())),
        (None, |facts, around| _ = nest(facts, around)),
        (Some("db.inner"), |facts, around| nest(facts, around).target = None),
        (Some("db.inner"), |facts, around| store(nest(facts, around), "late")),
        (None, |facts, _| transactional(facts, "dt=1/delta_1_1/bucket_0")),
        (Some("delta_4_4"), |facts, _| transactional(facts, "dt=1/delta_4_4/bucket_0")),
        (Some("dt=2"), |facts, _| transactional(facts, "dt=2/delta_1_1/bucket_0")),
    ];
    for (number, (reason, change)) in cases.iter().enumerate() {
        for entry in [SourceEntry::KeepsFiles, SourceEntry::OwnsFiles, SourceEntry::Unregistered] {
            let mut facts = HandoverFacts { entry, ..sound() };
            let mut around = Surroundings::default();
            change(&mut facts, &mut around);
            let advice = advise(&facts, &around).advice;
            let case = format!("case {number}, {entry:?}: {advice:?}");
            assert_eq!(advice.drop.is_some(), reason.is_none() && entry != SourceEntry::Unregistered, "{case}");
            assert_eq!(advice.commands.len() == 1, reason.is_none() && entry != SourceEntry::OwnsFiles, "{case}");
            assert_eq!(advice.statements.is_empty(), reason.is_some(), "{case}");
            assert!(advice.withheld.concat().contains(reason.unwrap_or_default()), "{case}");
        }
    }
}

#[test]
fn an_entry_is_dropped_only_if_that_deletes_no_adopted_or_unlisted_file() {
    let mut adopted = sound();
    target(&mut adopted).files.push(LocationKey::of("s3a://b/w/t/dt=1/a"));
    assert!(advise(&adopted, &Surroundings::default()).advice.commands.is_empty());
    let mut relocated = sound();
    relocated.contents.is_relocated = true;
    for mut facts in [adopted, relocated] {
        assert!(advise(&facts, &Surroundings::default()).advice.drop.is_some());
        facts.entry = SourceEntry::OwnsFiles;
        assert_eq!(advise(&facts, &Surroundings::default()).advice.drop, None);
    }
}

#[test]
fn tables_overlap_in_every_spelling_of_a_location() {
    use skein_model::round::LocationUse::{Files, Folder, Link, Reference};
    for (own, how, other, overlaps) in [
        (FOLDER, Folder, "S3A://b/w//t/", true),
        (FOLDER, Folder, "s3n://b/w/t/dt=3", true),
        (FOLDER, Folder, "s3://b", true),
        (FOLDER, Folder, "s3://b/w/t2", false),
        (FOLDER, Folder, "s3://c/w/t", false),
        (FOLDER, Files, "s3://b/w/t", true),
        (FOLDER, Files, "s3://b/w", false),
        (FOLDER, Reference, "s3://b/w/t/dt=1", true),
        ("/w/t", Link, "/w", true),
        ("/w/t", Folder, "file:/w/x/../t", true),
        ("/w/t", Folder, "file://localhost/w/t", true),
        ("/w/t", Folder, "hdfs:///w/t", false),
        ("hdfs://cluster/w/t", Folder, "hdfs://namenode:8020/w/t", true),
        ("az://c/t", Folder, "wasbs://c@account.blob.core.windows.net/t", true),
    ] {
        let uses = [(how, LocationKey::of(other))].into();
        let table = TableFootprint { uses, ..footprint(&TableName::new("a", "b"), other) };
        let mut inventory = Inventory::default();
        inventory.add_table(&"other".into(), table);
        assert_eq!(inventory.overlaps(&migrated(own, "a")).iter().any(|one| !one.is_source), overlaps, "{other}");
    }
}

#[test]
fn a_table_of_the_same_name_is_the_source_only_in_the_same_metastore() {
    let facts = sound();
    let table = |catalog: Option<&str>, uuid| TableFootprint {
        catalog: catalog.map(str::to_owned),
        uuid,
        ..footprint(&facts.source_name, FOLDER)
    };
    for (other, is_source) in [
        (table(Some("ours"), None), true),
        (table(None, None), true),
        (table(Some("theirs"), None), false),
        (table(Some("ours"), Some(uuid(7))), false),
    ] {
        let mut inventory = Inventory::default();
        inventory.add_table(&facts.index.rules.source.connection, table(Some("ours"), None));
        inventory.add_table(&"other".into(), other.clone());
        assert_eq!(inventory.overlaps(&facts).iter().all(|one| one.is_source), is_source, "{other:?}");
    }
}

#[test]
fn only_new_visible_files_beside_the_partitions_are_a_late_write() {
    for (path, since, is_late) in [("dt=4/a", 50, true), ("dt=4/a", 150, false), ("_temporary/0/a", 50, false)] {
        let mut facts = sound();
        store(&mut facts, path);
        assert_eq!(alert(&facts, &new_strays(&facts, since)).is_some(), is_late, "{path} {since}");
    }
}

#[test]
fn a_command_names_its_folder_and_nothing_else() {
    for (folder, command) in [
        ("/w/it's; *", Some(r"rm -r '/w/it'\''s; *'")),
        ("s3a://b/t", Some("aws s3 rm --recursive 's3://b/t/'")),
        ("hdfs://c/t[12]", None),
        ("gs://b/t*", None),
        ("/w/a\nb", None),
    ] {
        assert_eq!(statements::removal(folder).as_deref(), command);
    }
}

#[test]
fn records_of_both_releases_are_read_by_both() {
    let released =
        r#"{"dataset":"a.b","files":1,"bytes":2,"drop":null,"commands":[],"retiredAt":null,"isDropped":false}"#;
    assert!(serde_json::from_str::<RetirementRecord>(released).unwrap().folders.is_empty());
    let record = advise(&sound(), &Surroundings::default());
    let json = serde_json::to_string(&record).unwrap();
    assert_eq!(serde_json::from_str::<Retirement>(&json).unwrap(), record.advice);
}

#[test]
fn a_pseudo_file_accounts_for_its_members_only_while_it_is_the_migrated_one() {
    let mut facts = migrated(FOLDER, "dt=1");
    facts.contents.files = Default::default();
    store(&mut facts, "dt=1/a");
    let members = vec![source_file("dt=1/a").id()];
    facts.contents.members = [(source_file("dt=1").id(), members.clone())].into();
    let withheld = |facts: &HandoverFacts| advise(facts, &Surroundings::default()).advice.withheld.join("; ");
    assert_eq!(withheld(&facts), "");

    let auxiliary = advise(&facts, &Surroundings::default()).auxiliary;
    let mut dropped = HandoverFacts { auxiliary, listing: None, is_dropped: true, ..facts.clone() };
    dropped.contents.members.clear();
    assert_eq!(withheld(&dropped), "");
    store(&mut dropped, "dt=1/b");
    assert!(withheld(&dropped).contains("dt=1/b"));

    listing(&mut facts).files.update_at(0, |file| file.bytes += 1);
    facts.contents.members = [(listing(&mut facts).files.at(0).id(), members)].into();
    assert!(withheld(&facts).contains("after the hand-over (dt=1)"));
    assert_eq!(facts.accounted_files().count(), 0);
}

#[test]
fn the_omissions_that_a_removal_ends_are_only_in_the_source() {
    use skein_model::omission::{Omission, OmissionKind};
    let mut facts = sound();
    store(&mut facts, "_old/a");
    let ended = [Omission::file(OmissionKind::HiddenFiles, "_old/"), Omission::logical_type("shape", "GEOMETRY")];
    facts.index.omissions.extend(ended.clone());
    facts.index.omissions.add(Omission::file(OmissionKind::HiddenFiles, "_deleted_since/"));
    facts.index.omissions.add(Omission::file(OmissionKind::FilesBesideTables, "stock.txt"));
    assert_eq!(only_in_source::of(&facts), ended.map(|omission| omission.to_string()));
}

#[test]
fn a_late_file_of_a_masked_table_shows_only_the_form_of_a_new_partition_field() {
    let mut facts = sound();
    make_iceberg(&mut facts);
    facts.index.rules.source.columns.retain(|column| !column.partition);
    facts.index.rules.masking.hidden = ["email".to_owned()].into_iter().collect();
    let late = SourceFile { partition: vec![Some("email=Bo".to_owned())], ..source_file("data/email=Bo/b") };
    listing(&mut facts).files.push(late);
    assert_eq!(Vec::from_iter(super::missing_rows::late_partitions(&facts)), ["email=Aa"]);
    let doubts = facts.doubts().join("; ");
    assert!(doubts.contains("a file of email=Aa") && !doubts.contains("email=Bo"), "{doubts}");
}

#[test]
fn only_a_described_text_table_gets_the_note_on_unread_fields() {
    use skein_model::source::{PlainFormat, SourceFormat};

    let mut facts = migrated(FOLDER, "dt=1/a");
    facts.index.rules.source.format =
        SourceFormat::Plain(PlainFormat { encoding: "UTF-8".to_owned(), ..PlainFormat::default() });
    for (described_by, has_note) in [(DescribedBy::Description, true), (DescribedBy::Footers, false)] {
        facts.index.rules.source.described_by = described_by;
        let notes = super::statements::notes(&facts).sentences().concat();
        assert_eq!(notes.contains("were not read"), has_note, "{notes}");
    }
}
