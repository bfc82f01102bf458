//! The model with the nodes' own scaler: machines start when it orders them, and are paid for until it stops them.

pub(super) mod comparison;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_decisions::scaling::{Scaler, Settings};
use skein_ledger::entry::TransferReason;
use skein_ledger::members::pool::PoolLimits;
use skein_ledger::{Entry, Phase, Seat};
use skein_model::hash::Hash256;

use super::model::{Event, Model};
use super::node::{Node, id_of, index_of};
use super::setting::Setting;

const TOKEN: Hash256 = Hash256([0; 32]);

/// How a fleet of the model scales, from one node up to the setting's nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elastic {
    /// The wished time.
    pub finish_within_seconds: u64,
    /// How long a machine takes to start.
    pub startup_seconds: u64,
}

/// What scaling cost, and how calm it was.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScalingOutcome {
    /// Time of all machines from their orders to their stops, until the fleet is back at one node.
    pub node_millis: u64,
    /// Most machines at once.
    pub most_nodes: u32,
    /// When the wanted size changed its direction.
    pub turns_at_millis: Vec<u64>,
}

pub(super) struct Pool {
    scaler: Scaler,
    settings: Settings,
    /// Machines by name, each with its node once that has joined.
    machines: BTreeMap<String, Option<usize>>,
    started: u64,
    growing: bool,
    pub(super) outcome: ScalingOutcome,
}

impl Pool {
    pub(super) fn of(setting: &Setting) -> Option<Self> {
        let elastic = setting.elastic?;
        let settings = Settings {
            max_nodes: setting.nodes,
            slots: setting.slots,
            finish_within_millis: elastic.finish_within_seconds * 1000,
            startup_millis: elastic.startup_seconds * 1000,
            ..Settings::default()
        };
        let (machines, outcome) = Default::default();
        Some(Self { scaler: Scaler::new(settings.clone()), settings, machines, started: 0, growing: true, outcome })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.machines.is_empty()
    }
}

impl Model<'_> {
    /// One decision of the leader, and the provider's answer.
    pub(super) fn scale(&mut self) {
        let Some(mut pool) = self.pool.take() else { return };
        let interval = pool.settings.interval_millis();
        self.agenda.at(self.now + interval * 1000, Event::Scale);
        self.hand_over();
        let before = self.state.pool().target.machines;
        for entry in pool.scaler.decide(&self.state, &BTreeSet::from([id_of(0)]), self.wall_millis()) {
            self.fact(entry);
            self.wake_all();
        }
        let after = self.state.pool().target.machines;
        if after != before && (after > before) != pool.growing {
            pool.growing = !pool.growing;
            pool.outcome.turns_at_millis.push(self.now / 1000);
        }
        let order = pool.scaler.order(&self.state);
        for index in order.stop.iter().filter_map(|name| pool.machines.remove(name).flatten()) {
            self.nodes[index].died_at = Some(self.now);
        }
        while pool.machines.len() < order.machines as usize {
            pool.started += 1;
            pool.machines.insert(pool.started.to_string(), None);
            self.agenda.at(self.now + pool.settings.startup_millis * 1000, Event::Join(pool.started));
        }
        pool.scaler.answered(Ok(pool.machines.keys().cloned().collect()), self.wall_millis());
        let paid = u32::try_from(pool.machines.len() + 1).unwrap_or(u32::MAX);
        pool.outcome.node_millis += u64::from(paid) * interval;
        pool.outcome.most_nodes = pool.outcome.most_nodes.max(paid);
        self.pool = Some(pool);
    }

    pub(super) fn join(&mut self, machine: u64) {
        let (index, machine) = (self.nodes.len(), machine.to_string());
        let Some(known) = self.pool.as_mut().and_then(|pool| pool.machines.get_mut(&machine)) else { return };
        *known = Some(index);
        self.nodes.push(Node::new(index));
        let (node, pool) = (id_of(index), Some(PoolLimits { nodes: self.setting.nodes - 1, networks: Vec::new() }));
        self.fact(Entry::JoinTokenIssued { token: TOKEN, expires_at: u64::MAX, reason: String::new(), pool });
        self.fact(Entry::MemberAdmitted { node, token: TOKEN, address: String::new() });
        let seat = Seat { slots: self.setting.slots, machine, ..Seat::default() };
        self.open_session(node, seat);
        self.wake(index);
    }

    pub(super) fn is_draining(&self, index: usize) -> bool {
        self.pool.is_some() && self.state.member(id_of(index)).is_some_and(|member| member.draining)
    }

    /// Drained nodes whose running work has ended give away what they have begun. Their removal places the rest.
    fn hand_over(&mut self) {
        let is_idle = |index: usize| {
            let running = &self.nodes[index].running;
            self.is_draining(index) && running.busy() == 0 && running.preparing.is_empty() && running.lent.is_empty()
        };
        let begun = [Phase::Preparation, Phase::Execution, Phase::Validation]
            .into_iter()
            .flat_map(|phase| self.state.in_phase(phase));
        let takers: Vec<_> =
            self.state.active().filter(|member| member.takes_work()).map(|member| member.node).collect();
        let given = begun.filter(|migration| is_idle(index_of(migration.owner))).map(|migration| migration.fence());
        for (fence, to) in given.zip(takers.into_iter().cycle()).collect::<Vec<_>>() {
            self.fact(Entry::Transferred { items: vec![fence], to, reason: TransferReason::Drain });
            self.wake_all();
        }
    }
}
