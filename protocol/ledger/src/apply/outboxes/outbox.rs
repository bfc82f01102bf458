//! Queues messages for people, and records their delivery.

use std::collections::BTreeMap;

use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};

use crate::entry::Answer;
use crate::outbox::{QueuedMessage, Topic, WAITING_MILLIS, WAITING_PER_RECEIVER};
use crate::state::State;

/// Two leaders may each propose messages about one incident. The later proposal is refused whole.
pub(in crate::apply) fn queued(
    state: &mut State,
    now: u64,
    incidents: &[(Topic, u64)],
    messages: &[QueuedMessage],
) -> Result<Answer, Problem> {
    let (outbox, members) = (&mut state.outbox, &state.members);
    if incidents.iter().any(|(topic, since)| outbox.told(topic) == Some(*since)) {
        let why = "one of their incidents is in an earlier message";
        return Err(Problem::new(Code::WrongPhase, "the messages", why, "nothing: the leader queues the others"));
    }
    outbox.told.extend(incidents.iter().cloned());
    if incidents.iter().any(|(topic, _)| matches!(topic, Topic::Node(_))) {
        outbox.told.retain(|topic, _| !matches!(topic, Topic::Node(node) if !members.contains_key(node)));
    }
    if incidents.iter().any(|(topic, _)| matches!(topic, Topic::Cutover(_))) {
        outbox.told.retain(|topic, _| !matches!(topic, Topic::Cutover(number) if !state.cutovers.contains_key(number)));
    }
    outbox.waiting.extend_from_slice(messages);
    let mut left: BTreeMap<String, usize> = BTreeMap::new();
    for message in &outbox.waiting {
        *left.entry(message.to.receiver.clone()).or_default() += 1;
    }
    let before = outbox.waiting.len();
    outbox.waiting.retain(|message| {
        let later = left.entry(message.to.receiver.clone()).or_insert(1);
        *later -= 1;
        *later < WAITING_PER_RECEIVER && now < message.at_millis.saturating_add(WAITING_MILLIS)
    });
    outbox.dropped += (before - outbox.waiting.len()) as u64;
    Ok(Answer::Applied)
}

pub(in crate::apply) fn refused(state: &mut State, id: Hash256) -> Answer {
    let answer = sent(state, id);
    state.outbox.dropped += u64::from(answer == Answer::Applied);
    answer
}

pub(in crate::apply) fn sent(state: &mut State, id: Hash256) -> Answer {
    let before = state.outbox.waiting.len();
    state.outbox.waiting.retain(|message| message.id != id);
    if state.outbox.waiting.len() < before { Answer::Applied } else { Answer::Unchanged }
}
