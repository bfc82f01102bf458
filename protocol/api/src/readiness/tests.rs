use ReadinessState::{Met, Open, Unknown};
use serde_json::{Value, json};
use skein_model::source::ViewDefinition;
use skein_model::types::DataType;

use super::*;
use crate::usage::tests::{NOW, imported};

const RENAME: &str = "cutover: { rename: true }";
const INSTANTS: &str = "schema: { types: { timestamp: timestamptz } }";

struct Case {
    spec: &'static str,
    zone: Value,
    target: Value,
    times: StoredTimes,
    entry: EntryFacts,
    view: (&'static str, &'static str),
    /// The stored type of its column, if it is a view of Trino.
    trino_type: Option<&'static str>,
    state: State,
}

fn usual() -> Case {
    Case {
        spec: RENAME,
        zone: Value::Null,
        target: json!({ "hive": { "uris": ["thrift://m:1"] } }),
        times: StoredTimes::Absent,
        entry: EntryFacts { can_rename: Some(true), has_grants: Some(true) },
        view: ("d.v", "SELECT 1"),
        trino_type: None,
        state: State::default(),
    }
}

fn item(key: ReadinessKey, mut case: Case) -> ReadinessItem {
    let ends = "source: { connection: a, include: [d.t] }, target: { connection: b, name: 'x.{table}' }";
    let head = "apiVersion: skein/v1, kind: MigrationPolicy, metadata: { name: p, owner: team }";
    let policy =
        skein_policy::parse(&format!("{{ {head}, spec: {{ {ends}, {} }} }}", case.spec)).expect("it is a policy");
    let source = json!({ "kind": "hive-metastore", "uris": ["thrift://m:1"], "allowedRoots": ["/"], "writerTimeZone": case.zone });
    case.target["kind"] = json!("iceberg");
    case.target["warehouse"] = json!("/lake");
    let [source, target] = [source, case.target].map(|one| serde_json::from_value(one).expect("it is a connection"));
    let rules = ConnectionRules {
        access: serde_json::from_value(json!([{ "teams": ["team"], "tables": ["d.*"] }])).expect("they are rules"),
        cutover: serde_json::from_value(json!({ "rename": true })).expect("they are rights"),
        ..Default::default()
    };
    let stored = case.trino_type.map(|name| json!({ "columns": [{ "name": "n", "type": name }] }));
    let column = trino::TypedColumn { name: "n".to_owned(), old: DataType::SmallInt, new: DataType::Int };
    let view = ViewDefinition {
        trino: stored.map(|stored| serde_json::from_value(stored).expect("it is a view")),
        query: case.view.1.to_owned(),
        database: "d".to_owned(),
        is_unreadable: case.view.1.is_empty(),
        ..ViewDefinition::default()
    };
    let dataset = TableName::new("d", "t");
    let facts = ReadinessFacts {
        policy: &policy,
        source: Some(&source),
        rules: &rules,
        target: Some(&target),
        views: Ok(&[(case.view.0.parse().expect("it is a name"), view)].into()),
        commits: &BTreeMap::new(),
        column_types: &[(dataset.clone(), Arc::new(ColumnTypes(vec![column])))].into(),
        now: NOW,
        entries: &[(dataset.clone(), case.entry)].into(),
    };
    let table =
        ReadinessTable { datasets: vec![dataset], migration: None, has_old_rules: false, times: Some(case.times) };
    Readiness::of(&case.state, &facts, &[table]).items.into_iter().find(|item| item.key == key).expect("all are listed")
}

#[test]
fn timestamps_are_met_only_where_files_zone_and_type_agree() {
    use StoredTimes as T;
    let new_york = Some("America/New_York");
    for (times, zone, spec, state) in [
        (T::OfSpark, None, RENAME, Open),
        (T::OfSpark, new_york, RENAME, Open),
        (T::OfSpark, Some("UTC"), RENAME, Met),
        (T::OfSpark, new_york, INSTANTS, Met),
        (T::OfSparkUndescribed, new_york, RENAME, Open),
        (T::MarkedUtc, None, RENAME, Open),
        (T::MarkedUtc, new_york, RENAME, Met),
        (T::MarkedUtc, None, INSTANTS, Met),
        (T::Instants, None, RENAME, Unknown),
        (T::Instants, new_york, RENAME, Met),
        (T::WallClocks, None, RENAME, Met),
        (T::WallClocks, new_york, INSTANTS, Unknown),
        (T::Absent, None, INSTANTS, Met),
    ] {
        let found = item(ReadinessKey::Timestamps, Case { times, zone: json!(zone), spec, ..usual() });
        assert_eq!(found.state, state, "{times:?} {zone:?} {spec}");
    }
}

#[test]
fn a_swap_needs_a_table_without_transactions_in_the_same_metastore_and_takes_the_grants_along() {
    use ReadinessKey::{Catalog, External, Grants};
    let transactional = EntryFacts { can_rename: Some(false), has_grants: None };
    for (number, (key, case, state)) in [
        (External, usual(), Met),
        (External, Case { entry: transactional, ..usual() }, Open),
        (External, Case { entry: transactional, spec: INSTANTS, ..usual() }, Met),
        (Grants, usual(), Met),
        (Grants, Case { entry: transactional, ..usual() }, Unknown),
        (Grants, Case { spec: INSTANTS, ..usual() }, Unknown),
        (Catalog, usual(), Met),
        (Catalog, Case { spec: "cutover: { stop: command }", ..usual() }, Open),
        (Catalog, Case { target: json!({ "catalogFile": "/c" }), ..usual() }, Open),
        (Catalog, Case { target: json!({ "hive": { "uris": ["thrift://other:1"] } }), ..usual() }, Unknown),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(item(key, case).state, state, "case {number}");
    }
}

#[test]
fn a_name_in_glue_is_kept_only_with_glue_as_the_catalog() {
    let [source, in_glue, elsewhere] = [
        json!({ "kind": "glue", "allowedRoots": ["/"] }),
        json!({ "kind": "iceberg", "warehouse": "/lake", "glue": {} }),
        json!({ "kind": "iceberg", "warehouse": "/lake", "catalogFile": "/c" }),
    ]
    .map(|one| serde_json::from_value(one).expect("it is a connection"));
    assert_eq!(rename_obstacle(Some(&source), Some(&in_glue)), None);
    assert!(rename_obstacle(Some(&source), Some(&elsewhere)).is_some());
}

#[test]
fn a_view_that_cannot_be_parsed_counts_by_its_words_and_that_of_another_team_is_not_named() {
    let of = |view| item(ReadinessKey::Views, Case { view, ..usual() });
    assert_eq!(of(("d.v", "??? FROM d.tt")).state, Met);
    assert!(of(("d.v", "??? FROM `d`.`T`")).cure.contains("d.v"));
    let foreign = of(("secret.v", "??? FROM d.t"));
    assert!(foreign.state == Unknown && !foreign.cure.contains("secret"));
}

#[test]
fn an_unreadable_view_may_read_any_table() {
    for (name, is_named) in [("d.v", true), ("secret.v", false)] {
        let found = item(ReadinessKey::Views, Case { view: (name, ""), ..usual() });
        assert_eq!(found.state, Unknown);
        assert_eq!(found.cure.contains(name), is_named);
    }
}

#[test]
fn recent_readers_must_move_unless_the_new_table_takes_the_name() {
    use ReadinessKey::{Engines, ReadersMoved};
    for (key, spec, rows, state, cure) in [
        (ReadersMoved, INSTANTS, "d.t,ann,1,2026-02-28", Open, "d.t was recently read by ann"),
        (ReadersMoved, INSTANTS, "d.idle,ann,1,2026-01-28", Unknown, "the usage of trino is outdated"),
        (ReadersMoved, RENAME, "d.t,ann,1,2026-02-28", Unknown, "run `skein consumers scan"),
        (Engines, RENAME, "d.t,ann,1,2026-02-28", Unknown, "d.t was recently read by ann"),
    ] {
        let mut scenario = skein_ledger::scenario::documents::published().0;
        scenario.fact(imported("a", "trino", rows));
        let found = item(key, Case { spec, state: scenario.state, ..usual() });
        assert!(found.state == state && found.cure.starts_with(cure), "{found:?}");
    }
}

#[test]
fn a_stale_view_gets_a_statement_only_if_the_name_is_kept_and_the_team_may_see_it() {
    for (name, spec, state, statements) in
        [("d.v", RENAME, Open, 1), ("d.v", INSTANTS, Unknown, 0), ("secret.v", RENAME, Unknown, 0)]
    {
        let case = Case { view: (name, "SELECT n FROM d.t"), trino_type: Some("smallint"), spec, ..usual() };
        let found = item(ReadinessKey::Views, case);
        assert_eq!(found.state, state, "{found:?}");
        assert_eq!(found.statements.len(), statements, "{found:?}");
    }
}
