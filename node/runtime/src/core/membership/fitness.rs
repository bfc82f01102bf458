//! Asks `skein_ledger::fitness` about this node.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use skein_decisions::cutover::Next;
use skein_decisions::fleet::conditions::stall_millis;
use skein_ledger::State;
use skein_ledger::cutover::Cutover;
use skein_ledger::definitions::Shared;
use skein_ledger::fitness::Obstacle;
use skein_ledger::members::HostFault;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::{NodeId, PolicyName};
use skein_rpc::calls::ProbeCall;
use tokio::time::{Instant, sleep, timeout};

use super::health::ProbeFinding;
use crate::core::Core;

/// A failed job waits at most this long to learn whether its host is at fault.
const FINDING_WAIT: Duration = Duration::from_secs(15);
const FINDING_PAUSE: Duration = Duration::from_millis(100);
const QUALIFICATION_PAUSE: Duration = Duration::from_secs(1);

impl Core {
    /// Whether this node may start work that needs these connections and keys.
    pub fn may_work_on(&self, state: &State, needs: &BTreeSet<Shared>) -> bool {
        self.may_act() && state.obstacle(self.node, needs).is_none()
    }

    /// The obstacle to all work on this node, whatever connections it needs. A stalled node cannot read its own in the ledger.
    pub fn host_obstacle(&self, state: &State) -> Option<Obstacle> {
        if self.is_stalled() {
            return Some(Obstacle::Sick(HostFault::Stalled));
        }
        state.obstacle(self.node, &BTreeSet::new())
    }

    pub(crate) fn disk_hangs(&self) -> bool {
        self.ledger.write_pending_for() >= Duration::from_millis(stall_millis(self.fleet.config.session_millis))
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.disk_hangs() || self.fleet.health.is_behind.load(Ordering::Relaxed)
    }

    /// See [`State::steward`].
    pub(crate) fn steward(&self, state: &State, needs: &BTreeSet<Shared>) -> Option<NodeId> {
        state.steward(self.ledger.leader()?, needs)
    }

    /// Whether this node does the work on a policy's data that must run once in the fleet.
    pub fn is_steward(&self, state: &State, policy: &PolicyName) -> bool {
        state.policies().get(policy).is_some_and(|record| {
            self.steward(state, record.needs()) == Some(self.node) && self.may_work_on(state, record.needs())
        })
    }

    /// Whether this node takes a cut-over's next step. If no node qualifies, the leader still lets it time out and resumes its writers.
    pub(crate) fn drives(&self, state: &State, cutover: &Cutover, next: &Next) -> bool {
        let record = state.policies().get(&cutover.policy);
        if matches!(next, Next::AskForges(_))
            && let Some(needs) = record.map(PolicyRecord::repository_needs)
            && let Some(steward) = self.steward(state, &needs)
        {
            return steward == self.node && self.may_work_on(state, &needs);
        }
        let steward = record.and_then(|record| self.steward(state, record.needs()));
        match steward {
            Some(_) => self.is_steward(state, &cutover.policy),
            None => self.ledger.is_leader() && !matches!(next, Next::Run(action, _) if *action != "resume"),
        }
    }

    /// Runs a policy's work, and drops it once this node no longer qualifies. A call that hangs would hold up other policies too.
    pub(crate) async fn while_qualified<T>(&self, policy: &PolicyName, work: impl Future<Output = T>) -> Option<T> {
        let qualifies = |state: &State| {
            let obstacle = state.policies().get(policy).and_then(|record| state.obstacle(self.node, record.needs()));
            obstacle.is_none_or(|obstacle| obstacle.is_pending())
        };
        let mut work = Box::pin(work);
        loop {
            if let Ok(done) = timeout(QUALIFICATION_PAUSE, &mut work).await {
                return Some(done);
            }
            if !self.ledger.read(qualifies) {
                return None;
            }
        }
    }

    /// Whether there is another node with which this one can compare its probes.
    pub(crate) fn has_peers(&self, state: &State) -> bool {
        state.checks_fitness() && state.active().any(|member| member.node != self.node)
    }

    /// Holds a failed job back until it is known whether only this host fails the probe. If so, its table has moved when this
    /// returns, and the ledger no longer accepts the failure.
    pub(crate) async fn rule_out_host(&self, call: ProbeCall) {
        let probed = call.connection.clone();
        let is_watched = probed.as_ref().is_none_or(|name| self.config.connections.contains_key(name));
        if !is_watched || !self.ledger.read(|state| self.has_peers(state)) {
            return;
        }
        self.fleet.health.suspect(call);
        let is_settled = || match self.fleet.health.finding(&probed) {
            Some(ProbeFinding::Open(_)) => false,
            Some(ProbeFinding::Host(fault)) => {
                self.ledger.read(|state| state.member(self.node).is_some_and(|own| own.faults.contains(&fault)))
            }
            Some(ProbeFinding::Outage) | None => true,
        };
        let deadline = Instant::now() + FINDING_WAIT;
        while !is_settled() && Instant::now() < deadline {
            sleep(FINDING_PAUSE).await;
        }
    }
}
