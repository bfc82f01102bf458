//! Finds in the ledger's state what people should know, grouped by cause.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::cutover::CutoverStep;
use skein_ledger::outage::Resource;
use skein_ledger::outbox::Topic;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, Standing, State};
use skein_model::ids::PolicyName;
use skein_model::problem::Code;

use super::Event;
use crate::api::{PendingVersion, WorkOutcome};
use crate::judgement::Judge;

/// A fleet that turns messages on is not told of policies that were done longer ago.
const DONE_NEWS_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// What the incidents of one message have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    Approval(PolicyName),
    /// A version waits for an approval, and none of its plans does.
    Version(PolicyName),
    Difference(Code),
    Quarantined(Code),
    NodeDown,
    Outage(Resource),
    Done(PolicyName),
    Lagging(PolicyName),
    /// A cut-over waits for a person, has trouble, or has ended.
    Cutover(u64, Event),
}

impl Cause {
    pub(super) fn event(&self) -> Event {
        match self {
            Self::Approval(_) | Self::Version(_) => Event::Approval,
            Self::Difference(_) => Event::Difference,
            Self::Quarantined(_) => Event::Quarantined,
            Self::NodeDown | Self::Outage(_) => Event::NodeDown,
            Self::Done(_) => Event::Done,
            Self::Lagging(_) => Event::Lagging,
            Self::Cutover(_, event) => *event,
        }
    }
}

pub(super) struct Incident<'a> {
    pub(super) topic: Topic,
    /// Milliseconds since 1970. With the topic it identifies the incident.
    pub(super) since: u64,
    pub(super) team: Option<&'a str>,
    pub(super) migration: Option<&'a Migration>,
}

/// The open incidents of one cause.
#[derive(Default)]
pub(super) struct Group<'a> {
    pub(super) new: Vec<Incident<'a>>,
    pub(super) told: Vec<Incident<'a>>,
}

pub(super) fn by_cause(state: &State, now: u64) -> BTreeMap<Cause, Group<'_>> {
    let mut all: BTreeMap<Cause, Group<'_>> = BTreeMap::new();
    for (cause, incident) in of_migrations(state, now)
        .chain(of_cutovers(state, now))
        .chain(of_nodes(state))
        .chain(of_outages(state, now))
        .chain(of_policies(state, now))
    {
        let told = match (&cause, state.outbox().told(&incident.topic)) {
            // A rollback makes an earlier commit the policy's last one. That is no news.
            (Cause::Done(_) | Cause::Lagging(_), Some(told)) => told >= incident.since,
            (_, told) => told == Some(incident.since),
        };
        let group = all.entry(cause).or_default();
        if told { &mut group.told } else { &mut group.new }.push(incident);
    }
    all
}

fn of_migrations(state: &State, now: u64) -> impl Iterator<Item = (Cause, Incident<'_>)> {
    let judge = Judge::new(state, now);
    let flagged = state.policies().values().flat_map(|record| state.flagged(record));
    flagged.filter_map(move |table| {
        let judged = Some(judge.table(table)).filter(|judged| judged.condition.needs_person())?;
        let code = table.problem.as_ref().map_or(Code::Internal, |problem| problem.code);
        let (cause, since) = match judged.outcome() {
            WorkOutcome::Approval => (Cause::Approval(table.policy.clone()), table.changed_at),
            WorkOutcome::Paused if code != Code::ByRequest => (Cause::Difference(code), table.changed_at),
            WorkOutcome::Quarantined => (Cause::Quarantined(code), table.changed_at),
            WorkOutcome::Committed | WorkOutcome::Held if state.follows(table) => {
                (Cause::Lagging(table.policy.clone()), table.following.as_ref()?.lag.overdue_since?)
            }
            _ => return None,
        };
        let protector = table.open_review().and_then(|review| review.awaited.keys().next());
        let team = protector.or(state.record_of(table).map(|record| &record.policy.owner)).map(String::as_str);
        Some((cause, Incident { topic: Topic::Migration(table.id), since, team, migration: Some(table) }))
    })
}

fn of_cutovers(state: &State, now: u64) -> impl Iterator<Item = (Cause, Incident<'_>)> {
    state.cutovers().values().filter_map(move |cutover| {
        let event = match cutover.step {
            step if step.is_end() && now > cutover.since().saturating_add(DONE_NEWS_MILLIS) => return None,
            _ if cutover.waits_for().is_some() => Event::Approval,
            CutoverStep::Done if !cutover.began.contains_key(&CutoverStep::Revert) => Event::Done,
            CutoverStep::Aborted if cutover.problem.is_some() => Event::Difference,
            _ if cutover.stalling_problem().is_some() => Event::Difference,
            _ => return None,
        };
        let (topic, team) = (
            Topic::Cutover(cutover.number),
            state.policies().get(&cutover.policy).map(|record| record.policy.owner.as_str()),
        );
        Some((Cause::Cutover(cutover.number, event), Incident { topic, since: cutover.since(), team, migration: None }))
    })
}

/// A node that said goodbye, or was drained first, is away on purpose.
fn of_nodes(state: &State) -> impl Iterator<Item = (Cause, Incident<'_>)> {
    let down = state.members().values().filter(|member| member.standing == Standing::Expired && !member.draining);
    down.map(|member| {
        let (topic, since) = (Topic::Node(member.node), member.changed_at);
        (Cause::NodeDown, Incident { topic, since, team: None, migration: None })
    })
}

fn of_outages(state: &State, now: u64) -> impl Iterator<Item = (Cause, Incident<'_>)> {
    let long = state.outages().filter(move |(_, spell)| spell.long_outage(state, now).is_some());
    long.map(|(resource, spell)| {
        let topic = Topic::Outage(resource.clone());
        (Cause::Outage(resource.clone()), Incident { topic, since: spell.since, team: None, migration: None })
    })
}

fn of_policies(state: &State, now: u64) -> impl Iterator<Item = (Cause, Incident<'_>)> {
    state.policies().iter().filter_map(move |(name, record)| {
        let (cause, since) = if PendingVersion::waits_alone(state, record) {
            (Cause::Version(name.clone()), record.applied_at)
        } else {
            let since = done_at(state, record).filter(|since| now < since.saturating_add(DONE_NEWS_MILLIS))?;
            (Cause::Done(name.clone()), since)
        };
        let (topic, team) = (Topic::Policy(name.clone()), Some(record.policy.owner.as_str()));
        Some((cause, Incident { topic, since, team, migration: None }))
    })
}

/// A policy is done when it has published or compared a table and has nothing left to run or to decide.
fn done_at(state: &State, record: &PolicyRecord) -> Option<u64> {
    let name = &record.policy.name;
    let is_open = state.phases_of(name).any(|(phase, _)| !phase.is_end() || phase == Phase::Quarantined);
    if is_open || !state.phases_of(name).any(|(phase, _)| phase.is_success()) {
        return None;
    }
    // Cancelling the last open migration ends the policy, too.
    state.latest_ends(name).find(|(_, migration)| !state.is_superseded(migration)).map(|(at, _)| at)
}

/// Whether the policies of a group have migrations under way that may meet the same cause.
pub(super) fn may_grow(state: &State, cause: &Cause, group: &Group<'_>) -> bool {
    let policies: BTreeSet<&PolicyName> =
        group.new.iter().filter_map(|incident| Some(&incident.migration?.policy)).collect();
    let comes = |phase: &Phase| match cause {
        Cause::Approval(_) => matches!(phase, Phase::Queued | Phase::Preparation),
        _ => phase.is_active(),
    };
    policies.into_iter().flat_map(|policy| state.phases_of(policy)).any(|(phase, _)| comes(&phase))
}
