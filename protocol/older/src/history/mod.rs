//! Before format 9, an entry of a migration's history was stored without its event.

#[cfg(test)]
mod tests;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{between, number, typed};

/// The `HistoryEvent` of a stored sentence.
#[must_use]
pub fn event<T: DeserializeOwned>(sentence: &str) -> Option<T> {
    let (said, detail) = sentence.split_once(": ").unwrap_or((sentence, ""));
    typed(match said {
        "resumed" => requested("resumed", detail),
        "paused by request" => requested("paused", detail),
        "rollback begins" => requested("rollbackBegan", detail),
        "cancelled" => match detail.split_once(": ").unwrap_or((detail, "")) {
            ("the target is taken back first", reason) => requested("cancelledAfterIntent", reason),
            _ => requested("cancelled", detail),
        },
        "left as it is" => {
            let generation = between(detail, "generation ", " of its policy changes nothing for it")?;
            json!({ "leftUnchanged": { "generation": number(generation)? } })
        }
        "quarantined" => quarantined(detail)?,
        "retirement of the table is requested" => task_requested("retirement", detail),
        "copy of late writes of the table is requested" => task_requested("lateCopy", detail),
        "the hand-over is reverted" => json!("reverted"),
        "compared" => json!({ "compared": { "summary": detail } }),
        "not withdrawn" => json!({ "notWithdrawn": { "code": detail } }),
        "paused" => paused(detail),
        _ => named_table(sentence).or_else(|| moved(sentence))?,
    })
}

/// The sentence has only the start of the plan's hash, so the event itself cannot be recovered.
#[must_use]
pub fn is_rejection(sentence: &str) -> bool {
    let said = sentence.split_once(": ").map_or(sentence, |(said, _)| said);
    between(said, "plan ", " was rejected").is_some()
}

fn requested(outcome: &str, reason: &str) -> Value {
    json!({ "requested": { "outcome": outcome, "reason": reason } })
}

fn task_requested(task: &str, reason: &str) -> Value {
    json!({ "taskRequested": { "task": task, "reason": reason } })
}

fn quarantined(detail: &str) -> Option<Value> {
    if detail == "a batch took its nodes down again and again" {
        return Some(json!("poisoned"));
    }
    if let Some(phase) = detail.strip_suffix(" failed") {
        return Some(json!({ "workQuarantined": { "phase": phase } }));
    }
    let (batch, failure) = detail.strip_prefix("batch ")?.split_once(" failed ")?;
    let (stage, batch) = batch.split_once('.')?;
    let batch = json!({ "stage": number(stage)?, "batch": number(batch)? });
    if let Some(code) = failure.strip_prefix("for good: ") {
        return Some(json!({ "batchFailed": { "batch": batch, "code": code } }));
    }
    let (failures, code) = failure.split_once(" times, last with ")?;
    Some(json!({ "batchExhausted": { "batch": batch, "code": code, "failures": number(failures)? } }))
}

fn paused(detail: &str) -> Value {
    match (detail.split_once(": "), detail.strip_suffix(" failed")) {
        (Some((code, why)), _) => json!({ "paused": { "code": code, "why": why } }),
        (None, Some(phase)) => json!({ "workPaused": { "phase": phase } }),
        (None, None) => json!({ "paused": { "code": detail } }),
    }
}

fn named_table(sentence: &str) -> Option<Value> {
    if let Some(target) = sentence.strip_prefix("published as ") {
        return Some(json!({ "published": { "target": target } }));
    }
    Some(json!({ "handedOver": { "name": sentence.strip_prefix("handed over as ")? } }))
}

fn moved(sentence: &str) -> Option<Value> {
    let (verb, nodes) = sentence.split_once(" by node ")?;
    let (to, from) = nodes.split_once(" from node ")?;
    let event = match verb {
        "adopted" | "stolen" => verb,
        "taken over" => "takenOver",
        _ => return None,
    };
    Some(json!({ event: { "from": number(from)?, "to": number(to)? } }))
}
