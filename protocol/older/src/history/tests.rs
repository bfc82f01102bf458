use skein_ledger::Phase;
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome, TaskName};
use skein_model::ids::{BatchId, BatchNo, Generation, NodeId, StageNo, TableName};
use skein_model::problem::Code;

use super::*;

#[test]
fn a_resumption_is_recovered_with_its_reason() {
    for (sentence, reason) in [("resumed", ""), ("resumed: the job is off: go on", "the job is off: go on")] {
        let resumed = HistoryEvent::Requested { outcome: RequestOutcome::Resumed, reason: reason.to_owned() };
        assert_eq!(event(sentence), Some(resumed));
    }
}

#[test]
fn requests_to_retire_and_to_copy_late_writes_are_recovered() {
    for (sentence, task) in [
        ("retirement of the table is requested: done", TaskName::Retirement),
        ("copy of late writes of the table is requested: done", TaskName::LateCopy),
    ] {
        let requested = HistoryEvent::TaskRequested { task, part: None, reason: "done".to_owned() };
        assert_eq!(event(sentence), Some(requested));
    }
}

#[test]
fn a_rejection_is_told_from_a_reason_that_mentions_one() {
    assert!(is_rejection("plan 0a1b2c3d was rejected") && is_rejection("plan 0a1b2c3d was rejected: no: never"));
    assert!(!is_rejection("cancelled: plan 0a1b2c3d was rejected"));
}

#[test]
fn a_revert_is_recovered() {
    assert_eq!(event("the hand-over is reverted: the source counts again"), Some(HistoryEvent::Reverted));
}

#[test]
fn a_comparison_is_recovered() {
    let compared = HistoryEvent::Compared { summary: "2 partitions differ".to_owned() };
    assert_eq!(event("compared: 2 partitions differ"), Some(compared));
}

#[test]
fn a_refused_rollback_has_its_code() {
    let refused = HistoryEvent::NotWithdrawn { code: Code::TargetModified };
    assert_eq!(event("not withdrawn: TARGET_MODIFIED"), Some(refused));
}

#[test]
fn a_pause_has_its_code() {
    let paused = HistoryEvent::Paused { code: Code::Difference, why: Some("the table: nulls".to_owned()) };
    assert_eq!(event("paused: DIFFERENCE: the table: nulls"), Some(paused));
    let paused = HistoryEvent::Paused { code: Code::Io, why: Some("a read failed".to_owned()) };
    assert_eq!(event("paused: IO: a read failed"), Some(paused));
    let paused = HistoryEvent::Paused { code: Code::SourceChanged, why: None };
    assert_eq!(event("paused: SOURCE_CHANGED"), Some(paused));
}

#[test]
fn other_requests_are_recovered_with_their_reasons() {
    for (sentence, outcome, reason) in [
        ("paused by request: resumed", RequestOutcome::Paused, "resumed"),
        ("rollback begins", RequestOutcome::RollbackBegan, ""),
        ("cancelled", RequestOutcome::Cancelled, ""),
        ("cancelled: wrong: again", RequestOutcome::Cancelled, "wrong: again"),
        ("cancelled: the target is taken back first", RequestOutcome::CancelledAfterIntent, ""),
        ("cancelled: the target is taken back first: wrong", RequestOutcome::CancelledAfterIntent, "wrong"),
    ] {
        assert_eq!(event(sentence), Some(HistoryEvent::Requested { outcome, reason: reason.to_owned() }));
    }
}

#[test]
fn a_generation_that_changes_nothing_has_its_number() {
    let sentence = "left as it is: generation 3 of its policy changes nothing for it";
    assert_eq!(event(sentence), Some(HistoryEvent::LeftUnchanged { generation: Generation(3) }));
}

#[test]
fn failed_work_has_its_phase_or_its_batch() {
    let batch = BatchId { stage: StageNo(1), batch: BatchNo(7) };
    let code = Code::Io;
    for (sentence, expected) in [
        ("paused: commit failed", HistoryEvent::WorkPaused { phase: Phase::Commit }),
        ("quarantined: preparation failed", HistoryEvent::WorkQuarantined { phase: Phase::Preparation }),
        ("quarantined: a batch took its nodes down again and again", HistoryEvent::Poisoned),
        ("quarantined: batch 1.7 failed for good: IO", HistoryEvent::BatchFailed { batch, code }),
        (
            "quarantined: batch 1.7 failed 5 times, last with IO",
            HistoryEvent::BatchExhausted { batch, code, failures: 5 },
        ),
    ] {
        assert_eq!(event(sentence), Some(expected));
    }
}

#[test]
fn a_publication_and_a_handover_have_their_table() {
    let table = TableName::new("db", "a");
    assert_eq!(event("published as db.a"), Some(HistoryEvent::Published { target: table.clone() }));
    assert_eq!(event("handed over as db.a"), Some(HistoryEvent::HandedOver { name: table }));
}

#[test]
fn a_change_of_owner_has_both_nodes() {
    let from = NodeId(1);
    let to = NodeId(2);
    assert_eq!(event("adopted by node 2 from node 1"), Some(HistoryEvent::Adopted { from, to }));
    assert_eq!(event("stolen by node 2 from node 1"), Some(HistoryEvent::Stolen { from, to }));
    assert_eq!(event("taken over by node 2 from node 1"), Some(HistoryEvent::TakenOver { from, to }));
}
