use skein_model::hash::Hash256;
use skein_model::ids::Run;
use skein_model::lifecycle::{FileGroup, GroupId, GroupKind, GroupSource};
use skein_model::plan::{PlannedRule, Rule};

use super::*;
use crate::lifecycle::fixture;

fn other() -> MigrationId {
    fixture::migration().in_ledger(&Hash256::of(b"another ledger"))
}

fn plan(mode: ChangeMode, location: &str) -> Plan {
    let mut plan = fixture::plan(Some(mode));
    plan.migration = plan.migration.in_ledger(&Hash256::of(b"this ledger"));
    plan.source.location = location.to_owned();
    plan
}

fn table(properties: &[(String, &str)]) -> Ownership {
    let properties = properties.iter().map(|(name, value)| (name.clone(), (*value).to_owned())).collect();
    Ownership { properties, ..Ownership::default() }
}

fn is_refused(plan: &Plan, table: &Ownership) -> bool {
    check(&State::default(), plan, table).is_err()
}

#[test]
fn an_append_is_refused_if_an_unknown_migration_has_loaded_any_part_of_its_source() {
    let id = other().to_string();
    for sign in [(marker_property(other()), "3:abc"), ("skein.migration".to_owned(), id.as_str())] {
        let table = table(&[sign, (loaded_from::property(other()), "/old/jan\ns3://bucket/t")]);
        for location in ["/old/jan", "file:///old/jan/", "/old/jan/dt=1", "/old", "s3a://bucket/t"] {
            assert!(is_refused(&plan(ChangeMode::Append, location), &table), "{location}");
            assert!(!is_refused(&plan(ChangeMode::Upsert, location), &table), "{location}");
            assert!(!is_refused(&plan(ChangeMode::ReplacePartitions, location), &table), "{location}");
        }
        for location in ["/old/feb", "/old/january", "s3://other/t"] {
            assert!(!is_refused(&plan(ChangeMode::Append, location), &table), "{location}");
        }
    }
}

#[test]
fn a_load_that_is_rolled_back_or_that_a_person_has_cleared_can_be_repeated() {
    for (marker, recorded) in [("1 rolled back", "/old/jan"), ("1", "none")] {
        let table = table(&[(marker_property(other()), marker), (loaded_from::property(other()), recorded)]);
        assert!(!is_refused(&plan(ChangeMode::Append, "/old/jan"), &table), "{marker}");
    }
}

#[test]
fn a_load_without_a_record_refuses_appends_until_a_person_names_its_source() {
    let mut table = table(&[(marker_property(other()), "1")]);
    assert!(is_refused(&plan(ChangeMode::Append, "/old/feb"), &table));
    table.properties.insert(EARLIER_LOADS.to_owned(), "/old/jan".to_owned());
    assert!(!is_refused(&plan(ChangeMode::Append, "/old/feb"), &table));
    assert!(is_refused(&plan(ChangeMode::Append, "/old/jan"), &table));
}

#[test]
fn a_source_is_recognised_by_its_files_after_it_has_moved() {
    let recorded = loaded_from::value(&plan(ChangeMode::Append, "/old/jan"), "");
    let table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), &recorded)]);
    let mut moved = plan(ChangeMode::Append, "/archive/jan");
    assert!(is_refused(&moved, &table));
    moved.source.files.update(|file| file.version.push('2'));
    assert!(!is_refused(&moved, &table), "other files of the same names and sizes");
}

fn file_of_other() -> TargetFile {
    fixture::file(&format!("data/{}/1/1-0.0-1-0.parquet", other()))
}

#[test]
fn a_rollback_that_the_owners_have_undone_does_not_free_the_source() {
    let table = table(&[(marker_property(other()), "1 rolled back"), (loaded_from::property(other()), "/old/jan")]);
    let mut plan = plan(ChangeMode::Append, "/old/jan");
    plan.change.as_mut().unwrap().files.push(file_of_other());
    assert!(is_refused(&plan, &table));
}

#[test]
fn a_migration_stops_when_another_ledger_has_loaded_its_source_unless_it_upserts() {
    let table = table(&[(marker_property(other()), "1"), (loaded_from::property(other()), "/old/jan")]);
    let stops = |mode, location: &str, new: &[TargetFile]| {
        let mut rules = fixture::plan(mode);
        rules.source.location = location.to_owned();
        rival(&State::default(), &rules, &table, new).is_some()
    };
    for mode in [None, Some(ChangeMode::Append), Some(ChangeMode::ReplacePartitions)] {
        assert!(stops(mode, "/old/jan", &[file_of_other()]), "{mode:?}");
        assert!(!stops(mode, "/old/feb", &[file_of_other()]), "{mode:?}");
    }
    assert!(!stops(Some(ChangeMode::ReplacePartitions), "/old/jan", &[]));
    assert!(!stops(Some(ChangeMode::Upsert), "/old/jan", &[file_of_other()]));
}

#[test]
fn no_first_change_is_planned_on_a_table_that_has_its_marker_already() {
    for mode in [ChangeMode::Append, ChangeMode::Upsert, ChangeMode::ReplacePartitions] {
        let plan = plan(mode, "/old/feb");
        assert!(is_refused(&plan, &table(&[(marker_property(plan.migration), "1")])));
        assert!(!is_refused(&plan, &table(&[(marker_property(plan.migration), "1 rolled back")])));
    }
}

#[test]
fn the_record_of_many_sources_stays_short_and_covers_each_of_them() {
    let mut plan = plan(ChangeMode::Append, "");
    let mut table = Ownership::default();
    let locations: Vec<String> = (0..300).map(|number| format!("s3://old/shop.db/orders_{number}")).collect();
    for location in &locations {
        plan.source.location.clone_from(location);
        table.properties.extend(record(&plan, &table));
    }
    let recorded = &table.properties[&loaded_from::property(plan.migration)];
    assert!(recorded.len() <= 2048);
    for location in locations {
        plan.source.location = location;
        assert!(recorded.lines().any(|line| overlaps_a_source(&plan, line)));
    }
    plan.source.location = "s3://old/crm.db/people".to_owned();
    assert!(!recorded.lines().any(|line| overlaps_a_source(&plan, line)));
}

/// The index of a migration that has copied all files of this plan.
fn index_of_known_load(loaded: &Plan) -> TableIndex {
    let mut group = FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, Vec::new());
    for file in loaded.source.files.iter() {
        group.sources.push(GroupSource { files: vec![file.id()], partition: file.partition, context: 0, counts: None });
    }
    TableIndex { groups: vec![group].into(), ..TableIndex::before(loaded, Run(1)) }
}

fn filtered(policy: &str, sql: Option<&str>) -> Plan {
    let mut plan = plan(ChangeMode::Append, "/old/jan");
    plan.policy = policy.into();
    let rule = sql.map(|sql| Rule::Filter { sql: sql.to_owned() });
    plan.rules.extend(rule.map(|rule| PlannedRule { id: "filter".to_owned(), rule }));
    plan
}

#[test]
fn a_partition_that_a_known_load_has_is_not_appended_again_under_any_filter() {
    for first in [None, Some("i < 5")] {
        for second in [None, Some("i < 5"), Some("i < 10")] {
            let known = index_of_known_load(&filtered("first", first));
            let verdict = check_known_load(&filtered("second", second), &known, &table(&[]));
            assert!(verdict.is_err(), "{first:?}, then {second:?}");
        }
    }
}

#[test]
fn a_refusal_offers_the_statement_only_beside_the_two_filters_that_it_is_about() {
    let known = index_of_known_load(&filtered("first", Some("i < 5")));
    let refusal = |sql| check_known_load(&filtered("second", sql), &known, &table(&[])).unwrap_err();
    let other_filter = refusal(Some("i > 3"));
    assert!(other_filter.why.contains("[i < 5]"));
    assert!(other_filter.why.contains("[i > 3]"));
    assert!(other_filter.next.contains("skein.disjoint."));
    for sql in [None, Some("i < 5")] {
        assert!(!refusal(sql).next.contains("skein.disjoint."), "{sql:?}");
    }
}

#[test]
fn a_statement_that_two_loads_share_no_row_holds_only_for_those_policies_and_filters() {
    let low = filtered("low", Some("i < 5"));
    let high = filtered("high", Some("i >= 5"));
    let stated = table(&[(disjoint_property(&high, &low), "true")]);
    let is_allowed = |plan: &Plan, known: &Plan| check_known_load(plan, &index_of_known_load(known), &stated).is_ok();
    assert!(is_allowed(&high, &low));
    assert!(is_allowed(&low, &high));
    assert!(!is_allowed(&filtered("low", Some("i < 6")), &high));
    assert!(!is_allowed(&filtered("renamed", Some("i < 5")), &low));
    assert!(!is_allowed(&filtered("renamed", Some("i >= 5")), &low));
}

#[test]
fn a_known_load_allows_only_other_partitions_of_its_own_folder() {
    let known = index_of_known_load(&plan(ChangeMode::Append, "/old/jan"));
    assert_eq!(check_known_load(&plan(ChangeMode::Append, "/old/feb"), &known, &table(&[])), Ok(()));

    let mut rewritten = plan(ChangeMode::Append, "/old/jan");
    rewritten.source.files.update(|file| file.version.push('2'));
    assert!(check_known_load(&rewritten, &known, &table(&[])).is_err());

    for (location, is_refused) in [("/old/jan", false), ("/old/jan/dt=1", true), ("/old", true)] {
        let mut later = plan(ChangeMode::Append, location);
        later.source.files.update(|file| file.partition = vec![Some("later".to_owned())]);
        assert_eq!(check_known_load(&later, &known, &table(&[])).is_err(), is_refused, "{location}");
    }
}
