use serde_json::{Value, json};
use skein_decisions::index::RoundRecord;
use skein_decisions::verify::VerificationReport;
use skein_model::data_plane::BatchResult;
use skein_model::evidence::{ColumnEvidence, TableEvidence};
use skein_planner::samples::{compared, policy, ready};

use super::*;

const MASK: &str = "  schema: { mask: [{ column: c, with: hash }] }\n";

fn under_mask(plan: &Plan) -> Redaction {
    let mut redaction = Redaction::default();
    redaction.add(plan, Withheld::by(&policy(MASK), &plan.source.dataset, plan));
    redaction
}

fn served(document: &impl serde::Serialize, redaction: &Redaction) -> StoredDocument {
    let mut document = StoredDocument::Exact(serde_json::to_vec(document).unwrap());
    document.redact(redaction);
    document
}

fn text(document: StoredDocument) -> String {
    String::from_utf8(document.into_bytes().unwrap()).unwrap()
}

fn bounds(column: &str, expected: &str, found: &str) -> ColumnEvidence {
    let json =
        json!({ "column": column, "nullsExpected": 0, "nullsFound": 0, "minExpected": expected, "minFound": found });
    serde_json::from_value(json).unwrap()
}

fn batch() -> BatchResult {
    let mut result = BatchResult::default();
    result.evidence.columns = vec![bounds("c", "secret", "secret"), bounds("dt", "plain", "plain")];
    result
}

fn verification() -> Value {
    let samples = json!([{ "isSource": true, "values": ["secret", "plain"] }]);
    json!({
        "atMillis": 0, "depth": "full", "result": "differs", "summary": "", "behind": 0, "hasOtherRows": false,
        "columns": ["c", "dt"], "more": 0, "checks": [],
        "findings": [{ "result": "differs", "what": "", "columns": [], "samples": samples }],
    })
}

#[test]
fn evidence_from_before_a_mask_keeps_only_the_forms_of_its_bounds() {
    let mut of_round = under_mask(&ready(MASK));
    of_round.add_replaced(&ready(MASK), &BTreeSet::from(["c".to_owned()]));
    for redaction in [under_mask(&ready("")), of_round] {
        let shown = text(served(&batch(), &redaction));
        assert!(!shown.contains("secret"), "{shown}");
        assert!(shown.contains(r#""minFound":"aaaaaa""#), "{shown}");
    }
    assert!(!text(served(&batch(), &Redaction::new(false))).contains("plain"));
}

#[test]
fn a_first_copy_is_redacted_in_the_layout_in_which_it_was_stored() {
    let evidence = TableEvidence { columns: batch().evidence.columns, ..TableEvidence::default() };
    let record = json!(RoundRecord { evidence: evidence.clone(), ..RoundRecord::default() });
    for (stored, columns) in [(record, "/evidence/columns"), (json!(evidence), "/columns")] {
        let shown = text(served(&stored, &under_mask(&ready(""))));
        assert!(!shown.contains("secret"), "{shown}");
        let shown: Value = serde_json::from_str(&shown).unwrap();
        assert_eq!(shown.pointer(columns).unwrap()[0]["minFound"], "aaaaaa");
    }
}

#[test]
fn documents_without_withheld_values_keep_their_bytes() {
    let mut result = BatchResult::default();
    result.evidence.columns = vec![bounds("c", "aaa", "aaa (another value)")];
    assert!(matches!(served(&result, &under_mask(&ready(MASK))), StoredDocument::Exact(_)));
    assert!(matches!(served(&ready(""), &under_mask(&ready(""))), StoredDocument::Exact(_)));
}

#[test]
fn hidden_bounds_that_differed_still_differ() {
    let mut column = bounds("c", "secret 1", "secret 2");
    column.redact(&under_mask(&ready("")));
    assert_ne!(column.min_expected, column.min_found);
    assert!(!json!(column).to_string().contains("secret"));
}

#[test]
fn documents_that_cannot_be_redacted_are_withheld() {
    assert_eq!(served(&json!({ "greatest": "secret" }), &under_mask(&ready(""))), StoredDocument::Withheld);
    let mut page = StoredDocument::PlanPage(Vec::new());
    page.redact(&under_mask(&compared(|_| ())));
    assert_eq!(page, StoredDocument::Withheld);
}

#[test]
fn samples_from_before_a_mask_hide_that_column_and_their_blob_has_none() {
    let mut report: VerificationReport = serde_json::from_value(verification()).unwrap();
    let stored = skein_decisions::verify::Verification {
        staging: None,
        report: report.clone(),
        suspects: Default::default(),
        readings: Default::default(),
    };
    assert!(!text(served(&stored, &Redaction::default())).contains("plain"));
    report.redact(&under_mask(&ready("")));
    assert_eq!(json!(report.findings[0].samples[0].values), json!(["(masked)", "plain"]));
}

#[test]
fn an_anomaly_of_a_withheld_column_keeps_its_finding_and_loses_its_figures() {
    for (column, has_figures) in [("c", false), ("i", true)] {
        let pattern = json!({ "column": column, "statistic": "mean", "isHigher": true, "size": 1 });
        let signal = json!({
            "pattern": pattern, "score": 2, "value": 777, "low": 777, "high": 777, "lasts": 0, "chart": [777], "at": 0,
        });
        let row = json!({ "partition": "dt=1", "sentence": "777", "signal": signal, "also": [], "holds": true });
        let all = json!({ "summary": "", "scored": 1, "more": 0, "causes": [{ "cause": "", "findings": [row] }] });
        let mut anomalies: crate::api::Anomalies = serde_json::from_value(all).unwrap();
        anomalies.redact(&under_mask(&ready("")));
        assert_eq!(anomalies.findings().count(), 1);
        assert_eq!(json!(anomalies).to_string().contains("777"), has_figures);
    }
}
