use serde_json::{Value, json};
use skein_model::inspection::Inspection;
use skein_model::plan::trial::MeasuredBatch;

use super::estimate::{self, Estimate, NodeCosts};
use super::*;
use crate::usage::UsageTotals;

const DAY: u64 = 86_400;
const NOW: u64 = 20_000 * DAY;

/// A Parquet table with a file of 1 MiB for each age in seconds.
fn inspected(name: &str, ages: &[u64], more: Value) -> Inspection {
    let file = |(number, age): (u32, &u64)| json!({ "path": format!("{number}"), "bytes": 1 << 20, "modifiedNanos": (NOW - age) * 1_000_000_000, "version": "", "partition": [], "rows": 10, "rowGroups": [10] });
    let mut inspection = json!({
        "dataset": name, "connection": "legacy", "location": format!("/w/{name}"), "describedBy": "description", "format": { "kind": "parquet" },
        "columns": [{ "name": "id", "type": "int", "partition": false }], "files": (0..).zip(ages).map(file).collect::<Vec<_>>(),
        "problems": [], "notes": [], "target": { "location": "/none" },
    });
    inspection.as_object_mut().expect("an object").extend(more.as_object().cloned().unwrap_or_default());
    serde_json::from_value(inspection).expect("it is an inspection")
}

fn table(name: &str, ages: &[u64], more: Value) -> AssessedTable {
    AssessedTable::of(&inspected(name, ages, more), NOW * 1000)
}

fn assessed(mut tables: Vec<AssessedTable>) -> Assessment {
    tables.sort_by(|one, other| one.name.cmp(&other.name));
    let settings = WaveSettings { source: "legacy".into(), target: "lake".into(), shares_names: true, renames: true };
    Assessment::of(&settings, 0, tables, None, &|name| format!("team-{}", &name.database[name.database.len() - 1..]))
}

#[test]
fn a_table_is_active_until_it_has_missed_two_of_its_writes_or_a_week() {
    let activity = |ages: &[u64]| {
        let table = table("a.t", ages, Value::Null);
        (table.is_active, table.frequency())
    };
    assert_eq!(activity(&[600, 630, 4200, 4230, 7800]), (true, "every 60 minutes".to_owned()));
    assert_eq!(activity(&[40 * DAY, 70 * DAY, 100 * DAY]), (true, "every 30 days".to_owned()));
    assert_eq!(activity(&[8 * DAY, 9 * DAY, 10 * DAY]), (false, "every 24 hours".to_owned()));
    assert_eq!(activity(&[DAY]), (true, "unknown".to_owned()));
}

#[test]
fn views_come_after_their_tables_and_shared_folders_last() {
    let view = |name: &str, reads: &[&str]| {
        table(name, &[], json!({ "view": { "query": "", "database": "a", "columns": [], "reads": reads } }))
    };
    let assessment = assessed(vec![
        table("a.old", &[400 * DAY], Value::Null),
        table("a.old_too", &[400 * DAY], Value::Null),
        table("a.live", &[60], Value::Null),
        table("b.outer", &[400 * DAY], json!({ "location": "/w/shared" })),
        table("b.inner", &[400 * DAY], json!({ "location": "/w/shared/dt=1" })),
        view("a.a_of_view", &["a.of_both"]),
        view("a.of_both", &["a.old", "a.live"]),
        view("a.of_hidden", &["a.old", "secret.t"]),
        view("a.of_itself", &["a.of_itself"]),
    ]);
    let waves: Vec<_> = assessment.tables.iter().map(|table| table.wave.unwrap_or(0)).collect();
    assert_eq!(waves, [2, 2, 2, 0, 0, 1, 1, 3, 3]);
    assert_eq!((assessment.causes.len(), assessment.totals.count(TableStatus::Decision)), (1, 2));
    assert!(!json!(assessment).to_string().contains("secret"));
}

#[test]
fn the_policies_of_the_waves_lint_and_select_each_table_once() {
    let name = |number: u64| format!("{}{}.{}{number}", "d".repeat(199), number % 2, "t".repeat(190));
    let assessment =
        assessed((0..1100).map(|number| table(&name(number), &[(number % 20) * 10 * DAY], Value::Null)).collect());
    let documents = assessment.waves.iter().flat_map(|wave| &wave.policies);
    let policies: Vec<_> = documents.map(|one| skein_policy::parse(&one.document).unwrap()).collect();
    let mut selected: Vec<String> =
        policies.iter().flat_map(|one| &one.spec.source.include).map(ToString::to_string).collect();
    selected.sort();
    assert_eq!(selected, assessment.tables.iter().map(|table| table.name.to_string()).collect::<Vec<_>>());
    assert_eq!(policies.iter().map(|one| one.spec.follow.is_some()).collect::<Vec<_>>(), [false, false, false, true]);
}

#[test]
fn samples_follow_the_bytes_and_their_costs_are_scaled_to_the_whole() {
    let tables = [table("a.large", &[DAY; 90], Value::Null), table("a.small", &[DAY; 30], Value::Null)];
    let drawn = estimate::draw(&tables);
    assert_eq!(drawn.iter().map(|(_, positions)| positions.len()).collect::<Vec<_>>(), [9, 3]);
    let plan = plain_copy(&inspected("a.small", &[DAY; 30], Value::Null)).unwrap();
    let last = estimate::sample(&plan, 29 << 20).unwrap();
    assert_eq!(last.stages[0].batches[0].inputs.iter().map(|input| input.file).collect::<Vec<_>>(), [26, 27, 28, 29]);

    let sample = MeasuredBatch { bytes_in: 1 << 20, bytes_out: 1 << 19, micros: 1_000_000 };
    let node = NodeCosts { slots: 2, commit_micros: 0, inspection_micros: 0 };
    let estimate = Estimate::of(&tables, &[sample; 12], node).unwrap();
    assert_eq!(estimate.lines().map(|(_, value)| value), ["46 s to 1 min 18 s", "under 0.1", "46.1 MiB to 78.0 MiB"]);
    assert_eq!(Estimate::of(&tables, &[], node), None);
}

#[test]
fn a_partition_in_the_folder_of_another_table_needs_a_decision() {
    let mut borrower = inspected("a.borrower", &[DAY], Value::Null);
    borrower.files.update_at(0, |file| file.path = "/w/a.owner/dt=3/0".to_owned());
    let assessment = assessed(vec![AssessedTable::of(&borrower, NOW * 1000), table("a.owner", &[DAY], Value::Null)]);
    assert_eq!(assessment.totals.count(TableStatus::Decision), 2);
}

#[test]
fn the_least_read_tables_go_first_and_unknown_usage_is_not_taken_for_none() {
    let read = |name: &str, age: u64, recent_readers, reads| AssessedTable {
        usage: Some(UsageTotals { recent_readers, reads, last_read_millis: None }),
        ..table(name, &[age], Value::Null)
    };
    let assessment = assessed(vec![
        table("a.a", &[400 * DAY], Value::Null),
        read("a.b", 400 * DAY, 1, 5000),
        read("a.c", 400 * DAY, 4, 4),
        read("a.d", 400 * DAY, 3, 1000),
        read("a.e", 60, 0, 0),
        read("a.f", 400 * DAY, 0, 0),
    ]);
    assert_eq!(Vec::from_iter(assessment.tables.iter().filter_map(|table| table.wave)), [5, 4, 4, 3, 2, 1]);
    assert!(assessment.waves[4].title.starts_with("of unknown usage"));
}
