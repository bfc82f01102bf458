//! Recovers the event of a history entry that was recorded without one, by release 0.4 or earlier, or in a fleet at format 8.
//!
//! The literals here are the sentences of those releases. They stay as they are when today's sentences are reworded.
//! Events that nothing decides on have no parser.

use super::{HistoryEvent, RequestOutcome, TaskName};
use crate::ids::NodeId;
use crate::problem::Code;

pub(super) fn event(sentence: &str) -> Option<HistoryEvent> {
    let (said, detail) = match sentence.split_once(": ") {
        Some((said, detail)) => (said, detail.to_owned()),
        None => (sentence, String::new()),
    };
    match said {
        "resumed" => Some(HistoryEvent::Requested { outcome: RequestOutcome::Resumed, reason: detail }),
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

fn paused(detail: &str) -> Option<HistoryEvent> {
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
    use super::*;
    use crate::ids::TableName;

    #[test]
    fn a_resumption_is_recovered_with_its_reason() {
        for (sentence, reason) in [("resumed", ""), ("resumed: the job is off: go on", "the job is off: go on")] {
            let resumed = HistoryEvent::Requested { outcome: RequestOutcome::Resumed, reason: reason.to_owned() };
            assert_eq!(event(sentence), Some(resumed));
            assert!(has_reason(sentence, reason));
        }
        assert_eq!(event("paused by request: resumed"), None);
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
        assert_eq!(event("paused: commit failed"), None);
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
