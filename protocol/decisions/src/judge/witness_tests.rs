//! The verdict on the answer of a witness.

use skein_model::connection::LegacyEngine;
use skein_model::evidence::TableEvidence;
use skein_model::source::SourceFiles;
use skein_model::witness::{Answer, Facts, Scope, Testimony, queries};
use skein_planner::samples::ready;

use crate::judge;

#[test]
fn the_first_difference_names_the_column_and_both_values() {
    let plan = ready("  validate: { witness: { connection: hs2 } }\n");
    let scope = Scope::of(&plan).expect("it has a witness");
    let [query] = &queries(&plan, &scope, LegacyEngine::Spark, 9)[..] else { panic!("one query") };
    let texts = "2 | 2 3 1 2 -77 | 1 5 5 5 8 | 2 a b 9 | 2 0 1000001 4 | 0 84 | 2 2024-01-01 2024-01-02 6";
    let answer: Vec<_> =
        texts.split_whitespace().filter(|text| *text != "|").map(|text| Some(text.to_owned())).collect();
    let facts = query.read(&scope, LegacyEngine::Spark, &answer).expect("it is an answer");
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
        "the table, column ts: what the legacy engine computes, against the new table: least value: expected 1970-01-01 00:00:00, found 1970-01-01 01:00:00"
    );
    assert!(next.contains("time zone"), "{next}");
    let (difference, _) = judged(Facts { rows: 3, ..facts }).expect("they differ");
    assert!(difference.ends_with("rows: expected 2, found 3"), "{difference}");
}
