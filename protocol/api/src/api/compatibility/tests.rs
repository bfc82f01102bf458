#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_model::anomaly::Statistic;
use skein_model::plan::StageKind;
use skein_model::problem::Code;
use skein_model::source::{DescribedBy, SourceFormat};
use skein_model::types::DataType;

use super::*;
use crate::api::{Action, PlanLine, Status};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
struct Sample {
    name: String,
    code: Option<Code>,
    statistics: Vec<Statistic>,
    stages: Vec<StageKind>,
    formats: Vec<SourceFormat>,
    described: DescribedBy,
    types: Vec<DataType>,
    allowed: Vec<Action>,
    waits_for: Option<CutoverDecision>,
    cutover: Option<(u64, CutoverStep)>,
    phase: Phase,
}

fn sample() -> Value {
    json!({
        "name": "missing",
        "code": "SPARK_FAILED",
        "statistics": ["nulls", "missing", "upperCase"],
        "stages": [{ "kind": "identify", "ranges": 2 }, { "kind": "pack" }],
        "formats": [{ "kind": "opaque", "what": "Hudi", "location": "/t", "keys": [] }],
        "described": { "delta": { "version": u64::MAX, "said": "0".repeat(64) } },
        "types": ["timestamp", "map<int,array<uuid>>", "struct<time:int>"],
        "allowed": ["pause"],
        "waits_for": null,
        "cutover": [7, "done"],
        "phase": "compared",
    })
}

fn with(mut document: Value, changes: &Value) -> Value {
    for (name, value) in changes.as_object().unwrap() {
        document[name] = value.clone();
    }
    document
}

#[test]
fn the_newest_version_is_that_of_the_programs_or_the_next() {
    let programs = ApiVersion::parse(env!("CARGO_PKG_VERSION")).unwrap();
    assert!([programs, ApiVersion { minor: programs.minor + 1, ..programs }].contains(&ApiVersion::NEWEST));
    assert!(ApiVersion::parse("0.10") > ApiVersion::parse("0.9.1"));
    assert_eq!([ApiVersion::parse("5"), ApiVersion::parse("0.x")], [None, None]);
}

#[test]
fn unknown_values_are_replaced_or_left_out_and_are_named() {
    let later = json!({
        "code": "MELTED",
        "stages": [{ "kind": "cluster", "by": ["id"] }],
        "formats": [{ "kind": "rcFile", "serde": "thrift" }],
        "described": { "paimon": { "snapshot": 3 } },
        "types": ["array<variant>"],
        "allowed": ["freeze", "pause"],
        "waits_for": "sign",
        "cutover": [7, "party"],
        "phase": "archived",
    });
    let Tolerated { document, unknown } = read::<Sample>(&with(sample(), &later).to_string()).unwrap();
    let stand_ins = json!({
        "code": "INTERNAL",
        "stages": [{ "kind": "write" }],
        "formats": [{ "kind": "opaque", "what": "unknown", "location": "", "keys": [] }],
        "described": "description",
        "types": ["binary"],
        "cutover": [7, "verify"],
        "phase": "paused",
    });
    let expected: Sample = serde_json::from_value(with(sample(), &stand_ins)).unwrap();
    assert_eq!(json!(document), json!(expected));
    let values: Vec<&str> = unknown.iter().map(|one| one.value.as_str()).collect();
    let expected = ["freeze", "MELTED", "sign", "party", "array<variant>", "paimon", "archived", "thrift", "cluster"];
    assert_eq!(values, expected);
}

#[test]
fn migrations_in_an_unknown_phase_are_still_counted() {
    let phases = json!({ "phases": { "committed": 4, "paused": 1, "archived": 2 } });
    let status = read::<Status>(&with(json!(Status::default()), &phases).to_string()).unwrap().document.unwrap();
    assert_eq!(status.phases, [(Phase::Committed, 4), (Phase::Paused, 3)].into());
}

#[test]
fn a_new_kind_of_line_is_no_document_and_a_wrong_answer_is_still_an_error() {
    assert_eq!(read::<PlanLine>(r#"{"costs":{"dollars":3}}"#).unwrap().document, None);
    assert!(read::<Sample>(&with(sample(), &json!({ "name": 3 })).to_string()).is_err());
    assert!(read::<Sample>(&with(sample(), &json!({ "name": 3, "phase": "archived" })).to_string()).is_err());
    assert!(read::<Status>("<html>").is_err());
}

#[test]
fn a_client_keeps_the_sentences_of_an_event_or_a_kind_that_it_does_not_know() {
    use skein_ledger::migration::HistoryItem;
    use skein_model::problem::Problem;
    for unknown in [json!("melted"), json!({ "melted": { "degrees": 90 } })] {
        let item = json!({ "index": 1, "at_millis": 2, "actor": "node", "run": 1, "phase": "paused", "what": "hot", "event": unknown });
        let item = read::<HistoryItem>(&item.to_string()).unwrap().document.unwrap();
        assert_eq!((item.what.as_str(), item.event()), ("hot", None));

        let problem =
            json!({ "code": "IO", "what": "a disk", "dataset": null, "why": "hot", "next": "wait", "kind": unknown });
        let problem = read::<Problem>(&problem.to_string()).unwrap().document.unwrap();
        assert_eq!(problem, Problem::new(Code::Io, "a disk", "hot", "wait"));
    }
}
