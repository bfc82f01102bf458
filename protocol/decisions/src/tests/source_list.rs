//! Each operation that the list of sources owns, for a single table and for a merge.

use std::collections::BTreeSet;

use skein_model::evidence::TableEvidence;
use skein_model::ids::{Run, TableName};
use skein_model::inspection::Inspection;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Plan, Planned};
use skein_model::round::{PartitionScope, PlanFollow, SourceListing};
use skein_model::source::{DescribedBy, IcebergFormat, SourceFormat};
use skein_model::sums::{RowSum, SourceEvidence};
use skein_planner::difference::changes;
use skein_planner::merge;
use skein_planner::samples::{inspection, planned, policy, ready};

use crate::index::{RoundRecord, SourceTables, TableIndex, omissions, sources};
use crate::judge;
use crate::round::rules_change;
use crate::rules::TableRules;

/// The union of tables like the sample table, which has 20 rows.
fn union(names: &[&str]) -> Inspection {
    let tables = names.iter().map(|name| Inspection { dataset: TableName::new("music", *name), ..inspection() });
    merge::unite(&policy(""), tables.collect(), &Default::default())
}

fn merge_of(names: &[&str]) -> Plan {
    let Planned::Ready(plan) = planned("  strategy: merge\n", &union(names)) else { panic!("the tables are alike") };
    *plan
}

fn merged() -> Plan {
    merge_of(&["plays", "more"])
}

#[test]
fn a_sample_has_three_files_of_a_table_and_twelve_of_any_merge() {
    let files: Vec<usize> = (100..123).collect();
    assert_eq!(Vec::from_iter(ready("").sample_of(&files)), [100, 111, 122]);
    for plan in [merge_of(&["plays"]), merged()] {
        assert_eq!(Vec::from_iter(plan.sample_of(&files)), Vec::from_iter((100..123).step_by(2)));
        assert_eq!(Vec::from_iter(plan.sample_of(&[7])), [7]);
        assert_eq!(plan.sample_of(&[]).count(), 0);
    }
}

#[test]
fn a_merge_has_no_partition_specs_whatever_the_format_of_its_first_table() {
    let reused: BTreeSet<String> = ["dt".to_owned()].into();
    let iceberg = SourceFormat::Iceberg(IcebergFormat { reused_fields: reused.clone(), ..IcebergFormat::default() });
    for (format, of_table) in [
        (iceberg, Some(reused)),
        (SourceFormat::Delta(Default::default()), Some(BTreeSet::new())),
        (SourceFormat::Parquet(Default::default()), None),
    ] {
        for (mut plan, expected) in [(ready(""), of_table), (merged(), None)] {
            plan.source.format = format.clone();
            assert_eq!(plan.reused_fields(), expected, "{format:?}");
        }
    }
}

#[test]
fn an_inspection_replaces_the_listing_of_one_iceberg_table_but_not_of_a_merge() {
    let described_by = DescribedBy::Iceberg { snapshot: None, said: Default::default() };
    let listing = SourceListing { is_atomic: true, ..SourceListing::default() };
    let table = Inspection { described_by: described_by.clone(), ..inspection() };
    assert_eq!(sources::listing_as_inspected(&listing, &table).unwrap().files, table.files);
    assert!(sources::listing_as_inspected(&SourceListing::default(), &table).is_none());
    assert!(sources::listing_as_inspected(&listing, &inspection()).is_none());
    assert!(sources::listing_as_inspected(&listing, &Inspection { described_by, ..union(&["plays"]) }).is_none());
}

#[test]
fn a_round_inspects_a_part_of_a_table_and_all_of_a_merge() {
    let day = PartitionScope::Only([vec![Some("1".to_owned())]].into());
    let scope = |plan: &Plan, is_complete| SourceTables::of_plan(plan).inspection_scope(day.clone(), is_complete);
    assert_eq!(scope(&ready(""), false), Some(day.clone()));
    assert_eq!(scope(&merged(), false), None);
    assert_eq!(scope(&merged(), true), Some(day.clone()));
}

#[test]
fn a_round_forgets_all_omitted_files_of_an_unpartitioned_table_but_not_of_a_merge() {
    let left = |plan: &Plan, is_partitioned: bool, listed: &[&str]| {
        let mut index = TableIndex::before(plan, Run(1));
        index.rules.source.columns.retain(|column| is_partitioned || !column.partition);
        for path in ["dt=1/_a", "dt=2/_b"] {
            index.omissions.add(Omission::file(OmissionKind::HiddenFiles, path));
        }
        let mut record = RoundRecord::default();
        record.partitions.changed = listed.iter().map(ToString::to_string).collect();
        omissions::add_round(&mut index, &record);
        index.omissions.entries().iter().flat_map(|omission| omission.examples.clone()).collect::<Vec<_>>()
    };
    assert_eq!(left(&ready(""), false, &[]), ["dt=1/_a", "dt=2/_b"]);
    assert_eq!(left(&ready(""), false, &["dt=1"]), [""; 0]);
    assert_eq!(left(&ready(""), true, &["dt=1"]), ["dt=2/_b"]);
    assert_eq!(left(&merged(), false, &["dt=1"]), ["dt=2/_b"]);
    assert_eq!(left(&merged(), true, &["dt=1"]), ["dt=2/_b"]);
}

#[test]
fn the_shares_of_a_merge_must_add_up_and_a_single_table_needs_none() {
    let rows = |rows| RowSum { rows, ..RowSum::default() };
    let verdict = |mut plan: Plan, all: u64, shares: &[(u64, u64)]| {
        plan.checks.final_count = false;
        let all = rows(all);
        let mut evidence = TableEvidence { source: all, kept: all, expected: all, found: all, ..Default::default() };
        for (table, (read, kept)) in plan.sources().iter().zip(shares) {
            let dataset = table.dataset.clone();
            evidence.sources.push(SourceEvidence { dataset, read: rows(*read), kept: rows(*kept) });
        }
        judge::whole(&plan, &evidence).map(|difference| difference.to_string())
    };
    assert_eq!(verdict(ready(""), 19, &[]), None);
    assert_eq!(verdict(merged(), 40, &[(20, 20), (20, 20)]), None);
    assert!(verdict(merged(), 40, &[(20, 20)]).unwrap().contains("rows of music.more by its footers"));
    assert!(verdict(merged(), 41, &[(20, 20), (20, 20)]).unwrap().contains("rows read, against those of each"));
    assert!(verdict(merged(), 40, &[(20, 20), (20, 19)]).unwrap().contains("rows kept, against those of each"));
}

#[test]
fn only_the_identity_of_a_merge_may_grow() {
    let change = |plan: Plan, now: &str| {
        let [before, after] = ["1\n", now].map(|identity| {
            let follow = PlanFollow { identity: identity.to_owned(), ..PlanFollow::default() };
            Plan { follow: Some(follow), ..plan.clone() }
        });
        rules_change::compare(&TableRules::from_plan(&before), &after, true).unwrap().is_rebuilt
    };
    assert!(!change(ready(""), "1\n"));
    assert!(change(ready(""), "1\n2\n"));
    assert!(!change(merged(), "1\n2\n"));
    assert!(change(merged(), "2\n"));
}

#[test]
fn a_table_does_not_become_a_merge_of_itself_or_the_reverse() {
    let (table, merge) = (ready(""), merge_of(&["plays"]));
    for (before, after) in [(&table, &merge), (&merge, &table)] {
        let why = rules_change::compare(&TableRules::from_plan(before), after, true).unwrap_err();
        assert_eq!(why, "the policy has got or lost the strategy merge");
    }
}

#[test]
fn changed_columns_are_reported_with_their_table_only_in_a_merge() {
    let cause = |before: Plan| {
        let mut after = before.clone();
        after.sources_and_union_mut().last().unwrap().columns.remove(0);
        rules_change::compare(&TableRules::from_plan(&before), &after, true).unwrap().of_source.unwrap()
    };
    assert_eq!(cause(ready("")), "columns of the source were changed, moved or removed, such as i");
    assert_eq!(cause(merged()), "columns of music.more were changed, moved or removed");
}

#[test]
fn repeated_rows_are_searched_in_merges_and_appends() {
    assert!(!ready("").compares_files(None));
    assert!(!ready("").compares_files(Some(ChangeMode::Upsert)));
    assert!(ready("").compares_files(Some(ChangeMode::Append)));
    assert!(merged().compares_files(None));

    assert_eq!(ready("").own_location(), "/wh/music.db/plays");
    assert_eq!(merged().own_location(), "");

    assert_eq!(ready("").sources_to_compare(), []);
    assert_eq!(merge_of(&["plays"]).sources_to_compare(), []);
    let mut plan = merged();
    assert_eq!(plan.sources_to_compare(), plan.sources());
    plan.source = plan.source.without_files();
    assert_eq!(plan.sources_to_compare(), []);
}

#[test]
fn the_difference_between_a_table_and_a_merge_names_the_first_table_too() {
    let changes = changes(&ready(""), &merged());
    let joined = changes.iter().filter(|change| change.after.as_deref() == Some("part of the merge"));
    let names: BTreeSet<&str> = joined.map(|change| change.name.as_str()).collect();
    assert_eq!(names, ["table music.more", "table music.plays"].into());
}

#[test]
fn only_a_sole_source_is_replaced_by_its_target() {
    let table = ready("");
    assert_eq!(table.obstacle_to_rename(), None);
    assert_eq!(table.obstacle_to_queries(), None);
    let merge = merge_of(&["plays"]);
    assert!(merge.obstacle_to_rename().is_some());
    assert!(merge.obstacle_to_queries().is_some());
    assert_eq!(inspection().sources().len(), 1);
    assert_eq!(union(&["plays", "more"]).sources().len(), 2);
}
