//! Moves the pool towards the demand. What a new leader must know is in the ledger; what is kept here only delays decisions.

use std::collections::{BTreeSet, VecDeque};

use skein_ledger::members::pool::PoolTarget;
use skein_ledger::{Entry, Member, Standing, State};
use skein_model::defects::{self, Defect};
use skein_model::ids::NodeId;

use super::leaving::{drains, removals};
use super::{Settings, demand};

/// A machine is abandoned when it has not joined after so many start-up times.
const STARTUPS_UNTIL_ABANDONED: u64 = 3;
/// Where machines start in seconds, a node still gets the time for an election and a new session.
const LEAST_PATIENCE_MILLIS: u64 = 10_000;

/// What a provider is to do. An order that is repeated or carried out late stops no node that works.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Order {
    /// Start machines until there are so many, counting those that are starting and not those in `stop`.
    pub machines: u32,
    /// Stop these machines, and no others.
    pub stop: Vec<String>,
}

/// One leader's decisions about the pool.
#[derive(Debug)]
pub struct Scaler {
    settings: Settings,
    /// Recent demands for machines, with their times.
    recent: VecDeque<(u64, u32)>,
    /// The provider's machines in its order, each with the time at which it was first listed.
    listed: Vec<(String, u64)>,
    /// When the provider last listed them.
    listed_at: Option<u64>,
    failure: Option<String>,
    /// When a machine was last abandoned.
    abandoned_at: Option<u64>,
}

impl Scaler {
    /// For a node that has just become the leader.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            recent: VecDeque::new(),
            listed: Vec::new(),
            listed_at: None,
            failure: None,
            abandoned_at: None,
        }
    }

    /// The entries to record now, in this order. `voters` includes both sets of a change of voters.
    pub fn decide(&mut self, state: &State, voters: &BTreeSet<NodeId>, now: u64) -> Vec<Entry> {
        let demand = demand(state, &self.settings, now);
        let mut target = self.target(state, demand.machines, now);
        let unlisted = self.unlisted(state);
        // The machine of a node with a wrong name looks as if it had never joined.
        if self.listed_at.is_some() && unlisted.is_none() {
            target.abandoned = self.overdue(state, now);
        }
        if !target.abandoned.is_empty() {
            self.abandoned_at = Some(now);
        }
        target.trouble = self.failure.clone().or(unlisted).or_else(|| self.none_joined(state, target.machines));

        let order = self.listed.iter().filter(|_| self.settings.stops_in_order).map(|(name, _)| name.as_str());
        let drains = drains(state, voters, target.machines, &order.collect::<Vec<_>>(), &demand.reason);
        let lost_before = now.saturating_sub(self.settings.startup_millis.max(LEAST_PATIENCE_MILLIS));
        let is_lost = |member: &Member| {
            member.changed_at < lost_before || !member.seat.machine.is_empty() && self.is_unlisted(member)
        };
        let pool = state.pool();
        let changed = target != pool.target || pool.is_change(state.size_point(target.machines, now));
        let scaled = changed.then_some(Entry::Scaled(target));
        scaled.into_iter().chain(drains).chain(removals(state, voters, is_lost)).collect()
    }

    /// What the provider is to do, once the entries are recorded.
    #[must_use]
    pub fn order(&self, state: &State) -> Order {
        let members: BTreeSet<&String> = state
            .members()
            .values()
            .filter(|one| one.standing != Standing::Removed)
            .map(|one| &one.seat.machine)
            .collect();
        let ever: BTreeSet<&String> = state.members().values().map(|member| &member.seat.machine).collect();
        let is_over = |name: &&String| {
            !members.contains(name) && (ever.contains(name) || state.pool().target.abandoned.contains(*name))
        };
        let mut machines = super::machines(state);
        if defects::is(Defect::ForgetsMachinesUnderWay) {
            machines += self.listed.iter().map(|(name, _)| u32::from(!ever.contains(name))).sum::<u32>();
        }
        Order { machines, stop: self.listed.iter().map(|(name, _)| name).filter(is_over).cloned().collect() }
    }

    /// Takes the provider's answer to a call that began at `asked_at`: the names of its machines, or why it failed.
    pub fn answered(&mut self, answer: Result<Vec<String>, String>, asked_at: u64) {
        match answer {
            Ok(names) => {
                let known = |name: &String| self.listed.iter().find(|(known, _)| known == name).cloned();
                self.listed = names.into_iter().map(|name| known(&name).unwrap_or((name, asked_at))).collect();
                (self.listed_at, self.failure) = (Some(asked_at), None);
            }
            Err(why) => self.failure = Some(format!("the provider failed: {why}")),
        }
    }

    /// Grows at once, shrinks to the highest recent demand, and changes direction at most once in a cooldown.
    fn target(&mut self, state: &State, needed: u32, now: u64) -> PoolTarget {
        let (settings, mut target) = (&self.settings, state.pool().target.clone());
        if self.recent.is_empty() {
            self.recent.push_back((now, target.machines));
        }
        let window = settings.cooldown_millis.min(2 * settings.startup_millis);
        self.recent.retain(|(at, _)| now.abs_diff(*at) <= window);
        self.recent.push_back((now, needed));
        let highest = self.recent.iter().map(|(_, machines)| *machines).max().unwrap_or(needed);
        let mut wanted = highest.min(target.machines).max(needed);
        if (wanted < target.machines) != target.shrinking && now.abs_diff(target.turned_at) < settings.cooldown_millis {
            wanted = target.machines;
        }
        // The bounds hold at once, also when the configuration has just changed.
        wanted = wanted.max(settings.min_nodes.saturating_sub(state.fixed_size())).min(settings.machine_limit(state));
        if wanted != target.machines && (wanted < target.machines) != target.shrinking {
            (target.shrinking, target.turned_at) = (!target.shrinking, now);
        }
        PoolTarget { machines: wanted, ..target }
    }

    fn overdue(&self, state: &State, now: u64) -> BTreeSet<String> {
        let patience = (STARTUPS_UNTIL_ABANDONED * self.settings.startup_millis).max(LEAST_PATIENCE_MILLIS);
        let joined: BTreeSet<&String> = state.members().values().map(|member| &member.seat.machine).collect();
        let is_overdue = |(name, since): &&(String, u64)| {
            state.pool().target.abandoned.contains(name)
                || !joined.contains(name) && now.saturating_sub(*since) > patience
        };
        self.listed.iter().filter(is_overdue).map(|(name, _)| name.clone()).collect()
    }

    /// Whether the provider has answered since the member last changed, and without its machine.
    fn is_unlisted(&self, member: &Member) -> bool {
        self.listed_at.is_some_and(|at| member.changed_at < at)
            && self.listed.iter().all(|(name, _)| *name != member.seat.machine)
    }

    fn unlisted(&self, state: &State) -> Option<String> {
        let member = state.active().find(|member| member.pooled && self.is_unlisted(member))?;
        Some(format!(
            "the provider does not list the machine {:?} of node {}; unless it has just stopped, correct its fleet.machine",
            member.seat.machine, member.node
        ))
    }

    fn none_joined(&mut self, state: &State, machines: u32) -> Option<String> {
        let unanswered =
            |at: &u64| machines > state.pool_size() && state.active().all(|member| member.admitted_at < *at);
        self.abandoned_at = self.abandoned_at.filter(unanswered);
        self.abandoned_at
            .map(|_| "machines start but do not join in time; read their logs, or raise scaling.startup".to_owned())
    }
}
