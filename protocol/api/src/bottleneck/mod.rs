//! Names the fleet's bottleneck.
//!
//! All causes are compared in one unit, the time of the fleet's slots. A busy slot counts for the resource that its job uses
//! (`sample`). A free slot counts for whatever keeps a waiting table out of it (`queues`). The length of a queue therefore never
//! outweighs the work that runs.

mod queues;
mod sample;
#[cfg(test)]
mod tests;
mod wording;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use itertools::Itertools;
use skein_ledger::State;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::PolicyName;

use crate::api::{BottleneckCause as Cause, FleetBottleneck, SilentNode, TimeShare, WaitingTables};
pub use queues::TableQueues;
use queues::{Constraint, HeldTables};
use sample::STEP_MILLIS;
pub use sample::{NodeSample, SAMPLE_MILLIS, SAMPLES_PER_STEP, STEPS, SlotTimes};
use wording::Finding;

/// So many steps without any job separate the present work from earlier work.
const QUIET_STEPS: usize = 2;
/// Fewer steps of work have too few samples for a verdict.
const MIN_STEPS: usize = 2;
/// A cause has passed if it has less than [`PASSED_PERCENT`] of the busy time in so many of the newest steps.
const RECENT_STEPS: usize = 6;
const PASSED_PERCENT: u64 = 10;
/// A limit counts as reached from this part on, because its slots are free for a moment between two batches.
const NEAR_LIMIT_PERCENT: u64 = 60;
/// A source counts as throttled if its rate takes this part of the busy time.
const THROTTLED_PERCENT: u64 = 10;

/// Milliseconds, or tables.
type Amounts = BTreeMap<Constraint, u64>;

/// The reports of all nodes.
#[derive(Debug, Clone, Default)]
pub struct FleetTimes {
    /// The newest first. Steps are matched by their age, so the nodes' clocks need not agree.
    steps: Vec<SlotTimes>,
    /// The nodes that did not report.
    pub silent: Vec<SilentNode>,
}

impl FleetTimes {
    /// Adds the steps of one node.
    pub fn merge(&mut self, report: &[SlotTimes]) {
        self.steps.resize_with(self.steps.len().max(report.len()).min(STEPS), SlotTimes::default);
        self.steps.iter_mut().zip(report).for_each(|(sum, step)| sum.merge(step));
    }

    fn present_work(&self) -> &[SlotTimes] {
        let quiet = self.steps.windows(QUIET_STEPS).position(|steps| steps.iter().all(|step| step.busy.is_empty()));
        &self.steps[..quiet.unwrap_or(self.steps.len())]
    }
}

/// The bottleneck of the policies that `is_shown` selects. Of the others, the answer has only the sum of their busy time.
#[must_use]
pub fn verdict(
    state: &State,
    times: &FleetTimes,
    queues: &TableQueues,
    is_shown: impl Fn(&PolicyRecord) -> bool,
) -> FleetBottleneck {
    let scope = Scope::new(state, queues, is_shown);
    let is_moving = queues.moving.iter().any(|policy| scope.policies.contains_key(policy));
    let steps = if is_moving { scope.still_relevant(times.present_work()) } else { times.steps.as_slice() };
    let mut spent = scope.spent(steps);
    let mut waiting = scope.waiting();
    let has_queue = waiting.contains_key(&Constraint::plain(Cause::Slots));
    spent.join_computing(has_queue);
    for connection in spent.throttled_connections() {
        // A rate is divided among the connection's batches, so allowing more of them would not help.
        for amounts in [&mut spent.held, &mut waiting] {
            let batches = Constraint::on(Cause::ConnectionLimit, &connection);
            transfer(amounts, &batches, Constraint::on(Cause::ReadLimit, &connection));
        }
    }

    let constraint = if !is_moving {
        largest(&waiting).unwrap_or(Constraint::plain(Cause::Idle))
    } else if queues.slots == 0 {
        Constraint::plain(Cause::Slots)
    } else if steps.len() < MIN_STEPS {
        Constraint::plain(Cause::Unknown)
    } else {
        spent.bottleneck(&scope.spent(&steps[..1]), has_queue)
    };
    let shares = spent.shares();
    let share = shares.iter().find(|share| share.cause == constraint.cause && share.subject == constraint.subject);
    let finding = Finding {
        constraint: &constraint,
        percent: share.map_or(0, |share| share.percent),
        tables: waiting.get(&constraint).copied().unwrap_or(0),
        has_queue,
        has_slots: queues.slots > 0,
    };
    let waiting = ranked(&waiting).into_iter().map(|(constraint, tables)| WaitingTables {
        cause: constraint.cause,
        label: wording::queue_label(&constraint),
        subject: constraint.subject,
        tables,
    });
    FleetBottleneck {
        cause: constraint.cause,
        summary: finding.sentence(),
        window_seconds: steps.len() as u64 * STEP_MILLIS / 1_000,
        slots: queues.slots,
        shares,
        waiting: waiting.collect(),
        silent: times.silent.clone(),
        note: wording::silent_nodes(state, &times.silent),
    }
}

/// The policies that a caller is shown, with their waiting tables.
struct Scope<'a> {
    policies: BTreeMap<&'a PolicyName, &'a PolicyRecord>,
    /// In the order in which they explain free slots.
    held: Vec<(&'a Constraint, &'a HeldTables)>,
}

impl<'a> Scope<'a> {
    fn new(state: &'a State, queues: &'a TableQueues, is_shown: impl Fn(&PolicyRecord) -> bool) -> Self {
        let policies: BTreeMap<_, _> = state.policies().iter().filter(|(_, record)| is_shown(record)).collect();
        let shown = queues.held.iter().filter(|((policy, _), _)| policies.contains_key(policy));
        let mut held: Vec<_> = shown.map(|((_, constraint), held)| (constraint, held)).collect();
        // Outages and limits come first, because approving more tables would only lengthen their queues. Dependencies come last,
        // because the awaited policy is often held by one of the other causes.
        held.sort_by_key(|(constraint, held)| {
            let rank = match constraint.cause {
                Cause::Outage | Cause::ConnectionLimit | Cause::PolicyLimit => 0,
                Cause::Dependency => 2,
                _ => 1,
            };
            (rank, Reverse(held.wanted_slots))
        });
        Self { policies, held }
    }

    fn waiting(&self) -> Amounts {
        let mut waiting = Amounts::new();
        for &(constraint, held) in &self.held {
            add(&mut waiting, constraint.clone(), held.tables);
        }
        waiting
    }

    /// Only the recent steps if the largest cause has passed, so that advice does not outlive its reason by minutes.
    fn still_relevant<'s>(&self, steps: &'s [SlotTimes]) -> &'s [SlotTimes] {
        let recent = &steps[..steps.len().min(RECENT_STEPS)];
        let lately = self.spent(recent).busy;
        let remaining = largest(&self.spent(steps).busy).and_then(|cause| lately.get(&cause).copied()).unwrap_or(0);
        if remaining * 100 < sum(&lately) * PASSED_PERCENT { recent } else { steps }
    }

    fn spent(&self, steps: &[SlotTimes]) -> SpentTime {
        let mut spent = SpentTime::default();
        for (age, step) in (0_u64..).zip(steps) {
            for ((policy, cause), millis) in &step.busy {
                add(&mut spent.busy, self.constraint_of(policy, *cause), *millis);
            }
            let busy: u64 = step.busy.values().sum();
            let mut free = step.free;
            for &(constraint, held) in &self.held {
                // A limit that the work stays far below holds nothing back.
                if busy * 100 < held.allowed_slots * STEP_MILLIS * NEAR_LIMIT_PERCENT {
                    continue;
                }
                let waited = held.waited_millis.saturating_sub(age * STEP_MILLIS).min(STEP_MILLIS);
                let explained = free.min(held.wanted_slots * waited);
                add(&mut spent.held, constraint.clone(), explained);
                free -= explained;
            }
            spent.idle += free;
        }
        spent
    }

    fn constraint_of(&self, policy: &PolicyName, cause: Cause) -> Constraint {
        let Some(record) = self.policies.get(policy) else { return Constraint::plain(Cause::OtherWork) };
        match cause {
            Cause::Source | Cause::ReadLimit => Constraint::on(cause, &record.policy.source_connection),
            Cause::Target | Cause::Catalog => Constraint::on(cause, &record.policy.target_connection),
            _ => Constraint::plain(cause),
        }
    }
}

/// Milliseconds of slots.
#[derive(Default)]
struct SpentTime {
    busy: Amounts,
    /// Free while tables waited.
    held: Amounts,
    idle: u64,
}

impl SpentTime {
    /// Time with and without spare cores is all computing, and must not lose to a smaller cause by being split.
    fn join_computing(&mut self, has_queue: bool) {
        let cpu = Constraint::plain(Cause::Cpu);
        let slots = Constraint::plain(Cause::Slots);
        if has_queue && self.busy.get(&slots) > self.busy.get(&cpu) {
            transfer(&mut self.busy, &cpu, slots);
        } else {
            transfer(&mut self.busy, &slots, cpu);
        }
    }

    fn throttled_connections(&self) -> Vec<String> {
        let least = sum(&self.own_work()) * THROTTLED_PERCENT / 100;
        let throttled =
            self.busy.iter().filter(|(constraint, millis)| constraint.cause == Cause::ReadLimit && **millis >= least);
        throttled.filter_map(|(constraint, _)| constraint.subject.clone()).collect()
    }

    /// Waiting tables are the bottleneck only if they leave more slots free than are busy, also in the `latest` step. A limit needs
    /// only the largest share, because it holds back the very work that runs.
    fn bottleneck(&self, latest: &Self, has_queue: bool) -> Constraint {
        let own = self.own_work();
        let is_held = sum(&self.held) > sum(&own) && sum(&latest.held) > sum(&latest.own_work());
        // Other work is in the way only if tables queue and it leaves hardly a slot free.
        let is_full = has_queue && (sum(&self.held) + self.idle) * 10 < sum(&self.busy);
        let mut candidates = if is_full { self.busy.clone() } else { own };
        for (constraint, millis) in &self.held {
            if is_held || matches!(constraint.cause, Cause::ReadLimit | Cause::ConnectionLimit | Cause::PolicyLimit) {
                add(&mut candidates, constraint.clone(), *millis);
            }
        }
        largest(&candidates).unwrap_or(Constraint::plain(Cause::Unknown))
    }

    fn own_work(&self) -> Amounts {
        let mut own = self.busy.clone();
        own.remove(&Constraint::plain(Cause::OtherWork));
        own
    }

    fn shares(&self) -> Vec<TimeShare> {
        let mut all = self.busy.clone();
        for (constraint, millis) in &self.held {
            add(&mut all, constraint.clone(), *millis);
        }
        let total = sum(&all) + self.idle;
        let mut parts = ranked(&all);
        if self.idle > 0 {
            parts.push((Constraint::plain(Cause::Idle), self.idle));
        }
        let shares = parts.into_iter().map(|(constraint, millis)| TimeShare {
            cause: constraint.cause,
            label: wording::label(&constraint),
            subject: constraint.subject,
            percent: u32::try_from((millis * 100 + total / 2) / total).unwrap_or(100),
            slot_seconds: millis.div_ceil(1_000),
        });
        shares.collect()
    }
}

fn add(amounts: &mut Amounts, constraint: Constraint, amount: u64) {
    if amount > 0 {
        *amounts.entry(constraint).or_default() += amount;
    }
}

fn transfer(amounts: &mut Amounts, from: &Constraint, to: Constraint) {
    let amount = amounts.remove(from).unwrap_or(0);
    add(amounts, to, amount);
}

fn sum(amounts: &Amounts) -> u64 {
    amounts.values().sum()
}

fn ranked(amounts: &Amounts) -> Vec<(Constraint, u64)> {
    amounts.clone().into_iter().sorted_by_key(|(_, amount)| Reverse(*amount)).collect()
}

fn largest(amounts: &Amounts) -> Option<Constraint> {
    ranked(amounts).into_iter().next().map(|(constraint, _)| constraint)
}
