#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use skein_ledger::scenario::Scenario;
use skein_ledger::tasks::Handover;
use skein_ledger::usage::{MAX_PAIRS, UsageReport};
use skein_ledger::{Answer, Entry, State};
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use skein_model::round::SourceViews;
use skein_model::source::ViewDefinition;

use super::*;

/// 2026-03-01 00:00 UTC.
pub(crate) const NOW: u64 = 1_772_323_200_000;
pub(crate) const HEADER: &str = "table,reader,count,last_read\n";

fn parsed(rows: &str) -> Result<UsageImport, Problem> {
    let listing =
        ["d.t", "d.Mixed", "d.idle", "d.inner", "d.outer", "e.t"].map(|name| name.parse::<TableName>().unwrap());
    let view = |query: &str, reads| ViewDefinition {
        query: query.to_owned(),
        database: "d".to_owned(),
        reads,
        ..ViewDefinition::default()
    };
    let views = SourceViews::from([
        (TableName::new("d", "inner"), view("SELECT * FROM t", vec![TableName::new("d", "t")])),
        (TableName::new("d", "outer"), view("??? FROM inner", vec![])),
    ]);
    let query = UsageImportQuery { ignore_catalogs: Some("Lake".to_owned()), ..UsageImportQuery::default() };
    let known = KnownTables::of(&State::default(), &"a".into(), &listing);
    read_import(format!("{HEADER}{rows}").as_bytes(), &query, &known, Some(&views), NOW)
}

/// The entry that imports these lines, in a history of the database `d` that reaches back far enough.
pub(crate) fn imported(connection: &str, name: &str, rows: &str) -> Entry {
    let import = Some(parsed(&format!("d.mixed,left,1,2025-01-01\n{rows}")).unwrap());
    Entry::UsageReported(Box::new(UsageReport { connection: connection.into(), name: name.to_owned(), import }))
}

fn with(rows: &str) -> Scenario {
    let mut scenario = skein_ledger::scenario::documents::published().0;
    scenario.fact(imported("a", "trino", rows));
    scenario
}

fn evidence<'a>(scenario: &'a Scenario, table: &str) -> UsageEvidence<'a> {
    UsageEvidence::of_tables(&scenario.state, &"a".into(), &[table.parse().unwrap()])
}

fn reads(scenario: &Scenario, table: &str) -> Option<u64> {
    evidence(scenario, table).totals(NOW).map(|totals| totals.reads)
}

#[test]
fn names_match_with_any_catalog_case_or_quotes_and_the_others_are_reported() {
    let names = [
        "Hive.D.T$partitions",
        "\"\"\"d\"\".\"\"t\"\"\"",
        "spark.`d`.`t`",
        "t",
        "d.mixed",
        "lake.d.idle",
        "hive.secret.x",
    ];
    let rows = names.map(|name| format!("{name},ann,1,2026-02-28\n")).concat();
    let scenario = with(&rows);
    assert_eq!(["d.t", "e.t", "d.Mixed", "d.idle"].map(|table| reads(&scenario, table)), [4, 1, 1, 0].map(Some));
    let row = |shows_names| UsageImportRow::of(&"a".into(), "trino", &parsed(&rows).unwrap(), NOW, shows_names);
    assert_eq!(row(true).unmatched, ["hive.secret.x"]);
    assert_eq!(row(true).warnings.len(), 5, "too short, ignored, unmatched, without a database, two catalogs");
    assert!(!format!("{:?}", row(false)).contains("secret"));
    assert_eq!(reads(&scenario, "secret.x"), Some(1), "a table that is listed later has its readers");
    assert!(parsed("prod.t,ann,1,2026-02-28").unwrap_err().why.starts_with("none of its names"));
}

#[test]
fn a_short_file_an_ignored_row_or_an_ambiguous_name_is_no_evidence_against_readers() {
    let mut scenario = with("d.idle,monthly,1,2026-02-27");
    let import = parsed("d.t,ann,1,2026-02-28").ok();
    scenario.fact(Entry::UsageReported(Box::new(UsageReport {
        connection: "a".into(),
        name: "trino".to_owned(),
        import,
    })));
    assert_eq!(reads(&scenario, "d.idle"), None);
    assert!(evidence(&scenario, "d.idle").view(NOW).caveats[0].contains("too short"));
    assert!(parsed("lake.d.t,ann,1,2026-02-28").unwrap_err().why.ends_with("through ignored catalogs"));
    assert_eq!(reads(&with("t,ann,1,2026-02-28\nlake.e.t,ann,1,2026-02-28"), "e.other"), None);
}

#[test]
fn the_readers_of_a_view_count_once_for_the_tables_below_it() {
    let scenario = with("d.outer,ann,5,2026-02-28\nd.t,ann,5,2026-02-28\nd.outer,bo,2,2026-02-28");
    assert_eq!(reads(&scenario, "d.t"), Some(7));
}

#[test]
fn an_import_replaces_its_namesake_and_adds_to_the_others_within_the_limit() {
    let rows = "d.t,ann,5,2026-02-28";
    let mut scenario = with(rows);
    scenario.fact(imported("a", "trino", rows));
    assert!(matches!(scenario.apply_as("ann", imported("a", "again", rows)), Answer::Refused(_)));
    scenario.fact(imported("b", "trino", rows));
    scenario.fact(imported("a", "athena", "d.t,ann,2,2026-02-27\nd.t,gone,9,2025-12-01"));
    let totals = evidence(&scenario, "d.t").totals(NOW).unwrap();
    assert_eq!((totals.recent_readers, totals.reads), (1, 7));

    let mut large = parsed(rows).unwrap();
    large.tables.values_mut().for_each(|readers| *readers = vec![readers[0].clone(); MAX_PAIRS]);
    let report = UsageReport { connection: "c".into(), name: "large".to_owned(), import: Some(large) };
    assert!(matches!(scenario.apply_as("ann", Entry::UsageReported(Box::new(report))), Answer::Refused(_)));
}

#[test]
fn no_reader_is_claimed_only_with_a_current_import_that_covers_the_database() {
    assert_eq!(evidence(&Scenario::default(), "d.t").sentences(NOW), [NOT_IMPORTED]);
    let scenario = with("d.t,ann,5,2026-02-28\nd.t,bo,5,2026-02-20");
    let idle = evidence(&scenario, "d.idle");
    assert_eq!(idle.sentences(NOW), ["No read of the old table is recorded in trino from 2026-01-24 to 2026-02-28."]);
    assert_eq!(reads(&scenario, "e.t"), None);
    let later = NOW + 100 * DAY_MILLIS;
    assert_eq!(idle.totals(later), None);
    assert_eq!(idle.view(later).caveats, ["Import trino is outdated: readers after 2026-02-28 are unknown."]);
    assert_eq!(evidence(&scenario, "d.t").view(later).recent_readers, 2);
}

#[test]
fn once_the_new_table_has_the_name_only_readers_of_the_backup_count() {
    let mut scenario = skein_ledger::scenario::documents::published().0;
    let id = scenario.policy("q", &["idle"], |policy| policy.source_connection = "a".into())[0];
    scenario.fact(imported("a", "trino", "d.idle,ann,5,2026-02-28\nd.idle_skein_backup,bo,1,2026-02-27"));
    let view = |is_renamed, at_millis| {
        let mut migration = scenario.migration(id).clone();
        migration.following.get_or_insert_default().handover = Some(Handover {
            at_millis,
            snapshot: None,
            is_renamed,
            probation_until: 0,
            late: 0,
            retired: None,
            is_dropped: false,
            late_files: None,
        });
        UsageEvidence::of_migration(&scenario.state, &migration).view(NOW)
    };
    let renamed = view(true, NOW - 9 * DAY_MILLIS);
    assert_eq!(
        renamed.summary,
        "The old table has 1 recent reader: bo. The last read was on 2026-02-27, after the cut-over."
    );
    assert!(renamed.caveats[0].starts_with("The new table has taken the old name"));
    let beside = view(false, NOW);
    assert_eq!(beside.recent_readers, 2);
    assert!(beside.caveats[0].contains("ends before the cut-over"));
}
