//! `tests/trino/test_views.py` holds a real Trino to the same files.

use serde_json::{Value, json};
use skein_model::ids::TableName;

use super::*;

const TYPES: &str = include_str!("../../../../../tests/trino/views/types.json");
const RECREATE: &str = include_str!("../../../../../tests/trino/views/recreate.sql");
const RECREATED: &str = include_str!("../../../../../tests/trino/views/recreated.sql");

fn column(name: &str, old: &str, new: &str) -> TypedColumn {
    TypedColumn { name: name.to_owned(), old: old.parse().unwrap(), new: new.parse().unwrap() }
}

fn plays() -> ColumnTypes {
    ColumnTypes(vec![
        column("played", "timestamp", "timestamp"),
        column("stars", "smallint", "int"),
        column("c", "decimal(9,2)", "decimal(9,2)"),
    ])
}

fn view(query: &str, stored: Value) -> ViewDefinition {
    let trino = Some(serde_json::from_value(stored).unwrap());
    ViewDefinition { query: query.to_owned(), database: "music".to_owned(), trino, ..ViewDefinition::default() }
}

fn of_type(query: &str, stored: &str) -> ViewDefinition {
    view(query, json!({ "columns": [{ "name": "c", "type": stored }] }))
}

fn sql(view: &ViewDefinition) -> String {
    recreation(&TableName::new("music", "recent"), view)
}

#[test]
fn the_types_that_trino_refuses_are_found() {
    for case in serde_json::from_str::<Vec<Value>>(TYPES).unwrap() {
        let text = |key: &str| case[key].as_str().unwrap();
        let types = ColumnTypes(vec![column("c", text("source"), text("target"))]);
        assert_eq!(types.may_make_stale(&of_type("SELECT * FROM t", text("hive"))), case["isStale"], "{case}");
    }
}

#[test]
fn only_a_changing_type_that_reaches_the_result_without_a_cast_counts() {
    for (query, stored, is_stale) in [
        ("SELECT max(played) c FROM plays", "timestamp", true),
        ("SELECT played c FROM plays", "timestamp(6)", false),
        ("SELECT localtimestamp c FROM plays", "timestamp(3)", false),
        ("SELECT c FROM plays WHERE stars > 1", "decimal(9,2)", false),
        ("SELECT stars * 1.5 c FROM plays", "decimal(7,1)", true),
        ("WITH w AS (SELECT * FROM plays) SELECT DISTINCT CAST(stars AS smallint) c FROM w", "smallint", false),
        ("SELECT CAST(1 AS smallint) + (stars) c FROM plays", "smallint", true),
        ("SELECT CAST(1 AS smallint) c FROM t UNION SELECT stars FROM plays", "smallint", true),
    ] {
        assert_eq!(plays().may_make_stale(&of_type(query, stored)), is_stale, "{query}");
    }
}

#[test]
fn the_statement_is_the_one_that_trino_accepts_and_its_view_is_not_named_again() {
    let stored = json!({
        "catalog": "hive", "comment": "Ann's", "runAsInvoker": true,
        "columns": [
            { "name": "played", "type": "timestamp(3)", "comment": "local time" },
            { "name": "the \"score\"", "type": "decimal(7,1)" },
        ],
    });
    let original = view(r#"SELECT played, stars * 1.5 AS "the ""score""" FROM plays"#, stored.clone());
    assert!(plays().may_make_stale(&original));
    assert_eq!(sql(&original), RECREATE.trim_end());
    assert!(!plays().may_make_stale(&view(RECREATED, stored)));
}

#[test]
fn text_that_would_leave_its_place_gets_only_a_comment() {
    for view in [
        of_type("SELECT 1); SELECT (2", "smallint"),
        of_type("SELECT 1) UNION (SELECT 2", "smallint"),
        of_type(r"SELECT '\'; SELECT 2 --'", "smallint"),
        of_type("SELECT /* /* */ ; */ 1", "smallint"),
        of_type("SELECT 'open", "smallint"),
        of_type("SELECT '\u{1b}[2J'", "smallint"),
        of_type("SELECT 1", "smallint) --"),
        view("SELECT 1", json!({ "isMaterialized": true })),
    ] {
        let sql = sql(&view);
        assert!(sql.starts_with("-- \"music.recent\""), "{sql}");
        assert_eq!(sql.lines().count(), 1, "{sql}");
    }
    assert!(sql(&of_type("SELECT ';)' c -- it's", "smallint")).ends_with("-- it's\n);"));
    assert!(sql(&view("SELECT 1", json!({ "owner": "a\nb" }))).starts_with(r#"-- Run this as "a\nb""#));
}
