//! Counts the waiting tables by policy and reason. It reads every table once, and the result serves all viewers.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use skein_decisions::schedule::BatchLimit;
use skein_ledger::{Migration, State};
use skein_model::ids::{ConnectionName, PolicyName};

use crate::api::BottleneckCause as Cause;
use crate::course::obstacle::{Obstacle, Obstacles};
use crate::judgement::{Condition, Judge};

/// A cause with the connection, policy or disk that it concerns.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Constraint {
    pub(super) cause: Cause,
    pub(super) subject: Option<String>,
}

impl Constraint {
    pub(super) fn plain(cause: Cause) -> Self {
        Self { cause, subject: None }
    }

    pub(super) fn on(cause: Cause, subject: &impl ToString) -> Self {
        Self { cause, subject: Some(subject.to_string()) }
    }
}

/// The tables of one policy that one constraint holds.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct HeldTables {
    pub(super) tables: u64,
    /// The free slots that they would use.
    pub(super) wanted_slots: u64,
    /// The batches that the constraint allows, if it is a limit.
    pub(super) allowed_slots: u64,
    /// The longest of their waits.
    pub(super) waited_millis: u64,
}

/// The fleet's waiting tables at one moment.
#[derive(Debug, Clone, Default)]
pub struct TableQueues {
    pub(super) slots: u32,
    pub(super) held: BTreeMap<(PolicyName, Constraint), HeldTables>,
    /// The policies with a table that runs, or that only waits for other running work.
    pub(super) moving: BTreeSet<PolicyName>,
}

impl TableQueues {
    /// The queues at `now`, milliseconds since 1970.
    #[must_use]
    pub fn of(state: &State, connection_limits: &BTreeMap<ConnectionName, u32>, now: u64) -> Self {
        let workers = state.active().filter(|member| !member.draining);
        let slots = workers.map(|member| member.seat.slots).fold(0, u32::saturating_add);
        let mut queues = Self { slots, ..Self::default() };
        let mut obstacles = Obstacles::new(state, connection_limits, now);
        let judge = Judge::new(state, now);
        for migration in state.migrations().values().filter(|one| !state.is_superseded(one)) {
            let obstacle = obstacles.of(migration);
            let condition = judge.table(migration).condition;
            let is_stopped =
                condition == Condition::CutoverHeldUp || condition.needs_person() && migration.phase.is_stopped();
            if (is_stopped || condition == Condition::Approval) && !matches!(obstacle, Some(Obstacle::Outage(_))) {
                let cause = if condition == Condition::Approval { Cause::Approval } else { Cause::Attention };
                queues.hold(migration, Constraint::plain(cause), now);
                continue;
            }
            let moves = match obstacle {
                None => migration.step().is_active(),
                Some(Obstacle::Planning | Obstacle::Slot(_) | Obstacle::Limit(_)) => true,
                Some(_) => migration.running() > 0,
            };
            if moves {
                queues.moving.insert(migration.policy.clone());
            }
            if let Some(obstacle) = obstacle {
                queues.add(state, migration, obstacle, now);
            }
        }
        queues
    }

    fn add(&mut self, state: &State, migration: &Migration, obstacle: Obstacle, now: u64) {
        let constraint = match obstacle {
            Obstacle::Limit(limit) => {
                self.limit(migration, &limit, now).tables += 1;
                return;
            }
            // Between two batches a limit is not reached, but it still explains the slots that stay free.
            Obstacle::Slot(Some(limit)) => {
                self.limit(migration, &limit, now);
                Constraint::plain(Cause::Slots)
            }
            Obstacle::Slot(None) | Obstacle::Planning => Constraint::plain(Cause::Slots),
            Obstacle::Outage(resource) => Constraint::on(Cause::Outage, &state.with_node_names(&resource.to_string())),
            Obstacle::Settling(_) => Constraint::plain(Cause::Settling),
            Obstacle::Retry(_) => Constraint::plain(Cause::Retry),
            Obstacle::Dependency(policies) => Constraint::on(Cause::Dependency, &policies.iter().join(", ")),
        };
        self.hold(migration, constraint, now);
    }

    fn hold(&mut self, migration: &Migration, constraint: Constraint, now: u64) {
        let explains_free_slot = constraint.cause != Cause::Slots;
        let held = self.held_by(migration, constraint, now);
        held.tables += 1;
        held.wanted_slots += u64::from(explains_free_slot);
    }

    /// A limit explains only the slots beyond it.
    fn limit(&mut self, migration: &Migration, limit: &BatchLimit, now: u64) -> &mut HeldTables {
        let constraint = match &limit.connection {
            Some(connection) => Constraint::on(Cause::ConnectionLimit, connection),
            None => Constraint::on(Cause::PolicyLimit, &migration.policy),
        };
        let beyond = self.slots.saturating_sub(limit.most);
        let (done, all) = migration.batch_counts();
        let open = all.saturating_sub(done + migration.running());
        let held = self.held_by(migration, constraint, now);
        held.allowed_slots = limit.most.into();
        held.wanted_slots = (held.wanted_slots + u64::from(open)).min(u64::from(beyond));
        held
    }

    fn held_by(&mut self, migration: &Migration, constraint: Constraint, now: u64) -> &mut HeldTables {
        let since = match &migration.outage {
            Some(outage) if constraint.cause == Cause::Outage => outage.since,
            _ => migration.changed_at.max(migration.round().map_or(0, |round| round.opened_at)),
        };
        let held = self.held.entry((migration.policy.clone(), constraint)).or_default();
        held.waited_millis = held.waited_millis.max(now.saturating_sub(since));
        held
    }
}
