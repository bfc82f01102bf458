//! The queries for a witness, and the verdict on its answer.

use skein_decisions::judge;
use skein_model::connection::LegacyEngine;
use skein_model::evidence::{BatchEvidence, TableEvidence};
use skein_model::plan::Plan;
use skein_model::source::SourceFiles;
use skein_model::sums::SignedSum;
use skein_model::witness::*;
use skein_planner::samples::ready as sample;

use super::witness_query::{Query, queries};

const WITNESS: &str = "  validate: { witness: { connection: hs2 } }\n";

fn plan(rules: &str) -> Plan {
    sample(&format!("{rules}{WITNESS}"))
}

fn ask(plan: &Plan, engine: LegacyEngine, at_a_time: u32) -> Vec<Query> {
    queries(plan, &Scope::of(plan).expect("it has a witness"), engine, at_a_time)
}

/// The part of the only query that says which rows it is about.
fn conditions(plan: &Plan) -> String {
    let [query] = &ask(plan, LegacyEngine::Hive, 100)[..] else { panic!("one query") };
    let (_, inner) = query.sql.split_once("FROM (").expect("it has a part within");
    let distinct = if inner.contains("SELECT DISTINCT") { "DISTINCT " } else { "" };
    format!("{distinct}{}", inner.split_once("FROM `music`.`plays`").expect("it names the table").1.trim())
}

fn places(plan: &Plan) -> Vec<(String, Place)> {
    let scope = Scope::of(plan).expect("it has a witness");
    scope.columns.iter().map(|column| (column.name.to_owned(), column.place)).collect()
}

#[test]
fn without_a_witness_nothing_is_asked_and_the_plan_says_nothing_of_it() {
    let plan = sample("");
    assert_eq!(Scope::of(&plan), None);
    assert!(!serde_json::to_string(&plan).expect("it has a JSON form").contains("witness"));
    let other = sample("  validate: { witness: { connection: hs2, tables: [\"other.*\"] } }\n");
    assert_eq!(Scope::of(&other), None);
}

#[test]
fn the_query_says_what_the_rules_say() {
    assert_eq!(conditions(&plan("")), ") `t`");
    assert_eq!(conditions(&plan("  filter: i > 1\n")), "WHERE (`i` > 1)\n) `t`");
    let only = "  schema: { drop: [c, arr] }\n";
    assert_eq!(conditions(&plan(only)), ") `t`");
    // Nested columns are told apart in several ways, and ties of a key break by a checksum of ours.
    for rule in ["{ dropDuplicates: exact }", "{ keepOne: { key: [i], orderBy: [] } }"] {
        let plan = plan(&format!("  filter: i > 1\n  clean: [{rule}]\n"));
        assert_eq!(conditions(&plan), ") `t`");
        assert!(places(&plan).iter().all(|(_, place)| *place == Place::Source));
        assert!(
            plan.notes.sentences().iter().any(|note| note.contains("SQL has no words for clean[0]")),
            "{:#?}",
            plan.notes
        );
    }
}

#[test]
fn what_a_rule_casts_is_compared_before_and_what_is_dropped_not_at_all() {
    let plan = plan("  schema: { rename: [{ from: i, to: id }], drop: [c], cast: [{ column: ts, type: date }] }\n");
    let expected = [
        ("i", Place::Table(0)),
        ("Ti", Place::Table(1)),
        ("ts", Place::Source),
        ("arr", Place::Table(3)),
        ("dt", Place::Table(4)),
    ];
    assert_eq!(places(&plan), expected.map(|(name, place)| (name.to_owned(), place)));
}

#[test]
fn a_dropped_column_stays_out_of_the_rows_as_read_too() {
    let plan = plan("  schema: { drop: [c] }\n  clean: [{ keepOne: { key: [i], orderBy: [] } }]\n");
    assert!(places(&plan).iter().all(|(name, place)| name != "c" && *place == Place::Source));
    assert!(!ask(&plan, LegacyEngine::Hive, 100)[0].sql.contains("`c`"));
}

#[test]
fn partitions_are_parted_without_a_gap() {
    let mut plan = plan("");
    let file = plan.source.files.at(0);
    for day in [None, Some("2024-01-03"), Some("it's")] {
        plan.source
            .files
            .push(skein_model::source::SourceFile { partition: vec![day.map(str::to_owned)], ..file.clone() });
    }
    let parts = |plan: &Plan, at_a_time| -> Vec<String> {
        let queries = ask(plan, LegacyEngine::Spark, at_a_time);
        queries
            .iter()
            .map(|query| query.sql.split("WHERE ").nth(1).unwrap_or_default().replace("\n) `t`", ""))
            .collect()
    };
    assert_eq!(parts(&plan, 5), [""]);
    assert_eq!(
        parts(&plan, 2),
        ["(`dt` IS NULL OR `dt` < '2024-01-02')", "(`dt` >= '2024-01-02' AND `dt` < 'it\\'s')", "`dt` >= 'it\\'s'"]
    );
    let witness = plan.checks.witness.as_mut().expect("it has a witness");
    witness.sample = Some(vec![None, Some("2024-01-02".to_owned()), Some("it's".to_owned())]);
    assert_eq!(
        parts(&plan, 2),
        ["(`dt` IN ('2024-01-02') OR `dt` IS NULL OR `dt` = '__HIVE_DEFAULT_PARTITION__')", "(`dt` IN ('it\\'s'))"]
    );
    assert!(places(&plan).iter().all(|(_, place)| *place == Place::Source), "files of the new table mix partitions");
}

#[test]
fn times_and_maps_are_asked_for_in_a_form_that_both_sides_hash() {
    let mut plan = plan("");
    plan.source.columns[4].data_type = "map<string,array<timestamp>>".parse().expect("a type");
    let sql = &ask(&plan, LegacyEngine::Spark, 9)[0].sql;
    assert!(sql.contains("unix_micros(from_utc_timestamp(`ts`, current_timezone())) AS `c3`"), "{sql}");
    let map = "sort_array(transform(map_entries(`arr`), x0 -> struct(x0.key, transform(x0.value, x1 -> \
               unix_micros(from_utc_timestamp(x1, current_timezone())))))) AS `c4`";
    assert!(sql.contains(map), "{sql}");
    assert!(sql.contains("rtrim(`c`) AS `c2`"), "{sql}");
    assert!(sql.contains("(CASE WHEN `dt` = '__HIVE_DEFAULT_PARTITION__' THEN NULL ELSE `dt` END) AS `c5`"), "{sql}");
}

/// An answer to the query about the sample's columns: 2 rows.
fn answer() -> Vec<Option<String>> {
    let texts = "2 | 2 3 1 2 -77 | 1 5 5 5 8 | 2 a b 9 | 2 0 1000001 4 | 0 84 | 2 2024-01-01 2024-01-02 6";
    texts.split_whitespace().filter(|text| *text != "|").map(|text| Some(text.to_owned())).collect()
}

#[test]
fn answers_are_read_by_the_columns_types_and_add_up() {
    let plan = plan("");
    let scope = Scope::of(&plan).expect("it has a witness");
    let [query] = &ask(&plan, LegacyEngine::Spark, 9)[..] else { panic!("one query") };
    let facts = query.read(&scope, LegacyEngine::Spark, &answer()).expect("it is an answer");
    let [i, ti, c, ts, arr, dt] = &facts.columns[..] else { panic!("{facts:#?}") };
    assert_eq!((facts.rows, i.nulls, ti.nulls, arr.nulls), (2, 0, 1, 2));
    assert_eq!((i.sum, i.spark, i.hive), (Some(SignedSum(3)), Some(SignedSum(-77)), None));
    assert_eq!(ts.greatest.as_deref(), Some("1970-01-01 00:00:01.000001"));
    assert_eq!((c.sum, dt.least.as_deref()), (None, Some("2024-01-01")));
    let mut twice = facts.clone();
    twice.merge(&facts, &scope);
    assert_eq!((twice.rows, twice.columns[0].sum, twice.columns[1].nulls), (4, Some(SignedSum(6)), 2));
    for broken in [&answer()[..5], &[None, None][..], &[Some("two".to_owned())][..]] {
        assert!(query.read(&scope, LegacyEngine::Spark, broken).is_err(), "{broken:?}");
    }
}

#[test]
fn wide_tables_are_asked_about_in_parts_and_their_rows_counted_once() {
    let mut plan = plan("");
    for number in 0..150 {
        let (mut source, mut target) = (plan.source.columns[0].clone(), plan.target.columns[0].clone());
        source.name = format!("w{number}");
        target.name.clone_from(&source.name);
        target.origin = skein_model::plan::Origin::Source { column: source.name.clone() };
        plan.source.columns.push(source);
        plan.target.columns.push(target);
    }
    let scope = Scope::of(&plan).expect("it has a witness");
    let queries = ask(&plan, LegacyEngine::Hive, 9);
    assert_eq!(queries.len(), 2);
    let mut all = Facts::default();
    for query in &queries {
        // Every cell may be 1: of texts, numbers and days of Hive's alike.
        let cells = query.sql.matches("AS string)").count() + query.sql.matches("substr(m").count();
        let row: Vec<Option<String>> =
            std::iter::once("1").chain(std::iter::repeat_n("1", cells)).map(|one| Some(one.to_owned())).collect();
        if let Ok(part) = query.read(&scope, LegacyEngine::Hive, &row) {
            all.merge(&part, &scope);
        }
    }
    assert_eq!(all.rows, 0, "the first part has a timestamp, which 1 is none of; the second counts no rows");
    assert_eq!(all.columns[155].sum, Some(SignedSum(1)));
}

#[test]
fn batches_that_found_nothing_out_are_told_from_empty_ones() {
    let plan = plan("");
    let scope = Scope::of(&plan).expect("it has a witness");
    assert_eq!(found(&scope, &[]).map(|facts| (facts.rows, facts.columns.len())), Some((0, 6)));
    assert_eq!(found(&scope, &[BatchEvidence::default()]), None);
}

#[test]
fn the_first_difference_names_the_column_and_both_values() {
    let plan = plan("");
    let scope = Scope::of(&plan).expect("it has a witness");
    let [query] = &queries(&plan, &scope, LegacyEngine::Spark, 9)[..] else { panic!("one query") };
    let facts = query.read(&scope, LegacyEngine::Spark, &answer()).expect("it is an answer");
    let said = Answer {
        engine: LegacyEngine::Spark,
        version: "3.5".to_owned(),
        query: query.sql.clone(),
        queries: 1,
        facts: facts.clone(),
    };
    let judged = |found: Facts| {
        let evidence =
            TableEvidence { witness: Some(Testimony::of(&scope, said.clone(), found)), ..TableEvidence::default() };
        let mut plan = plan.clone();
        (plan.source.files, plan.checks.nulls) = (SourceFiles::new(), false);
        judge::whole(&plan, &evidence)
            .map(|difference| (difference.to_string(), judge::problem(&difference, &plan).next))
    };
    assert_eq!(judged(facts.clone()), None);
    let mut other = facts.clone();
    other.columns[3].least = Some("1970-01-01 01:00:00".to_owned());
    let (difference, next) = judged(other).expect("they differ");
    assert_eq!(
        difference,
        "the table, column ts: what the legacy engine computes, against the new table: least value: expected 9999-99-99 99:99:99, found 9999-99-99 99:99:99 (another value)"
    );
    assert!(next.contains("time zone"), "{next}");
    let (difference, _) = judged(Facts { rows: 3, ..facts }).expect("they differ");
    assert!(difference.ends_with("rows: expected 2, found 3"), "{difference}");
}
