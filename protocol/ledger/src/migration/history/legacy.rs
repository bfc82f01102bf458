//! Recovers the event of a history entry that was recorded without one, by release 0.4 or earlier, or in a fleet at format 8.
//!
//! The literals here are the sentences of those releases. They stay as they are when today's sentences are reworded.
//! Events that nothing decides on have no parser.

use skein_model::ids::{BatchId, BatchNo, Generation, NodeId, StageNo};
use skein_model::problem::Code;

use super::{HistoryEvent, Phase, RequestOutcome, TaskName};

pub(super) fn event(sentence: &str) -> Option<HistoryEvent> {
    let (said, detail) = match sentence.split_once(": ") {
        Some((said, detail)) => (said, detail.to_owned()),
        None => (sentence, String::new()),
    };
    match said {
        "resumed" => Some(HistoryEvent::Requested { outcome: RequestOutcome::Resumed, reason: detail }),
        "paused by request" => Some(HistoryEvent::Requested { outcome: RequestOutcome::Paused, reason: detail }),
        "rollback begins" => Some(HistoryEvent::Requested { outcome: RequestOutcome::RollbackBegan, reason: detail }),
        "cancelled" => Some(cancelled(&detail)),
        "left as it is" => left_unchanged(&detail),
        "quarantined" => quarantined(&detail),
        "retirement of the table is requested" => {
            Some(HistoryEvent::TaskRequested { task: TaskName::Retirement, part: None, reason: detail })
        }
        "copy of late writes of the table is requested" => {
            Some(HistoryEvent::TaskRequested { task: TaskName::LateCopy, part: None, reason: detail })
        }
        "the hand-over is reverted" => Some(HistoryEvent::Reverted),
        "compared" => Some(HistoryEvent::Compared { summary: detail }),
        "not withdrawn" => Some(HistoryEvent::NotWithdrawn { code: Code::named(&detail)? }),
        "paused" => paused(&detail),
        _ => named_table(sentence).or_else(|| moved(sentence)),
    }
}

pub(super) fn has_reason(sentence: &str, reason: &str) -> bool {
    sentence.ends_with(reason)
}

/// The sentence has only the start of the plan's hash, so the event itself cannot be recovered.
pub(super) fn is_rejection(sentence: &str) -> bool {
    let said = sentence.split_once(": ").map_or(sentence, |(said, _)| said);
    said.starts_with("plan ") && said.ends_with(" was rejected")
}

fn cancelled(detail: &str) -> HistoryEvent {
    let (outcome, reason) = match detail.split_once(": ").unwrap_or((detail, "")) {
        ("the target is taken back first", reason) => (RequestOutcome::CancelledAfterIntent, reason),
        _ => (RequestOutcome::Cancelled, detail),
    };
    HistoryEvent::Requested { outcome, reason: reason.to_owned() }
}

fn left_unchanged(detail: &str) -> Option<HistoryEvent> {
    let number = detail.strip_prefix("generation ")?.strip_suffix(" of its policy changes nothing for it")?;
    Some(HistoryEvent::LeftUnchanged { generation: Generation(number.parse().ok()?) })
}

fn quarantined(detail: &str) -> Option<HistoryEvent> {
    if detail == "a batch took its nodes down again and again" {
        return Some(HistoryEvent::Poisoned);
    }
    if let Some(phase) = failed_phase(detail) {
        return Some(HistoryEvent::WorkQuarantined { phase });
    }
    let (batch, failure) = detail.strip_prefix("batch ")?.split_once(" failed ")?;
    let (stage, number) = batch.split_once('.')?;
    let batch = BatchId { stage: StageNo(stage.parse().ok()?), batch: BatchNo(number.parse().ok()?) };
    if let Some(code) = failure.strip_prefix("for good: ") {
        return Some(HistoryEvent::BatchFailed { batch, code: Code::named(code)? });
    }
    let (failures, code) = failure.split_once(" times, last with ")?;
    Some(HistoryEvent::BatchExhausted { batch, code: Code::named(code)?, failures: failures.parse().ok()? })
}

/// The phase in "PHASE failed".
fn failed_phase(detail: &str) -> Option<Phase> {
    let name = detail.strip_suffix(" failed")?;
    Phase::from_name(name)
}

fn paused(detail: &str) -> Option<HistoryEvent> {
    if let Some(phase) = failed_phase(detail) {
        return Some(HistoryEvent::WorkPaused { phase });
    }
    let (code, why) = match detail.split_once(": ") {
        Some((code, why)) => (code, Some(why.to_owned())),
        None => (detail, None),
    };
    Some(HistoryEvent::Paused { code: Code::named(code)?, why })
}

fn named_table(sentence: &str) -> Option<HistoryEvent> {
    if let Some(target) = sentence.strip_prefix("published as ") {
        return Some(HistoryEvent::Published { target: target.parse().ok()? });
    }
    Some(HistoryEvent::HandedOver { name: sentence.strip_prefix("handed over as ")?.parse().ok()? })
}

fn moved(sentence: &str) -> Option<HistoryEvent> {
    let (verb, nodes) = sentence.split_once(" by node ")?;
    let (to, from) = nodes.split_once(" from node ")?;
    let to = NodeId(to.parse().ok()?);
    let from = NodeId(from.parse().ok()?);
    match verb {
        "adopted" => Some(HistoryEvent::Adopted { from, to }),
        "stolen" => Some(HistoryEvent::Stolen { from, to }),
        "taken over" => Some(HistoryEvent::TakenOver { from, to }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::TableName;

    use super::*;

    #[test]
    fn a_resumption_is_recovered_with_its_reason() {
        for (sentence, reason) in [("resumed", ""), ("resumed: the job is off: go on", "the job is off: go on")] {
            let resumed = HistoryEvent::Requested { outcome: RequestOutcome::Resumed, reason: reason.to_owned() };
            assert_eq!(event(sentence), Some(resumed));
            assert!(has_reason(sentence, reason));
        }
        assert!(!has_reason("resumed", "the job is off"));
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
}
