//! Decides whether a node qualifies for a piece of work. Placement, stealing, the node's own jobs, `/readyz` and the status all
//! ask [`State::obstacle`].

mod second_nodes;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use skein_model::defects::{self, Defect};
use skein_model::ids::{MigrationId, NodeId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_wire::Format;

use crate::definitions::{Mismatch, Shared};
use crate::fold::Fold;
use crate::members::{HostFault, Member};
use crate::migration::Migration;
use crate::placement::{LEAST_SECONDS, SeatLoad, place};
use crate::state::State;
pub use second_nodes::{Confirmation, SecondNodes};

/// The reason why a node may not take some work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Obstacle {
    /// The node does not match the fleet's definition of a connection or a key.
    Differs(Shared, Mismatch),
    /// Its host has a fault.
    Sick(HostFault),
}

impl Obstacle {
    /// Whether the node has merely not declared its connections yet. It starts no work then, but may own tables, so that a restart
    /// moves none.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        matches!(self, Self::Differs(_, Mismatch::Pending))
    }
}

/// Orders the faults by how much work they prevent.
fn severity(fault: &HostFault) -> u8 {
    match fault {
        HostFault::Clock { .. } => 1,
        HostFault::Scratch(_) => 2,
        HostFault::Connection(..) => 3,
        HostFault::Stalled => 4,
    }
}

fn worst_fault<'a>(member: &'a Member, needs: &BTreeSet<Shared>) -> Option<&'a HostFault> {
    let relevant = member.faults.iter().filter(|fault| match fault {
        HostFault::Connection(name, _) => needs.contains(&Shared::Connection(name.clone())),
        HostFault::Clock { .. } | HostFault::Scratch(_) | HostFault::Stalled => true,
    });
    relevant.max_by_key(|fault| severity(fault))
}

impl State {
    /// Whether nodes must qualify for their work. A single node need not, and neither do nodes beside those of release 0.5.
    #[must_use]
    pub fn checks_fitness(&self) -> bool {
        self.format() >= Format::DEFINITIONS && self.members.len() > 1
    }

    /// Why `node` may not take work that needs these connections and keys. Sessions and drains are the caller's concern.
    ///
    /// A difference always counts, because it can change results. A fault counts only while another node is better off. Suppose
    /// that A cannot write to the lake, and B has another catalog. While C runs, it alone qualifies. Without C, the tables go to
    /// A, and wait there as in any outage.
    #[must_use]
    pub fn obstacle(&self, node: NodeId, needs: &BTreeSet<Shared>) -> Option<Obstacle> {
        if !self.checks_fitness() {
            return None;
        }
        match self.difference_in(node, needs) {
            Some(difference) if !difference.is_pending() => Some(difference),
            pending => self.avoidable_fault(node, needs).cloned().map(Obstacle::Sick).or(pending),
        }
    }

    fn difference_in(&self, node: NodeId, needs: &BTreeSet<Shared>) -> Option<Obstacle> {
        let difference = |item: &Shared| self.mismatch(node, item).map(|found| Obstacle::Differs(item.clone(), found));
        needs.iter().filter_map(difference).min_by_key(Obstacle::is_pending)
    }

    fn avoidable_fault(&self, node: NodeId, needs: &BTreeSet<Shared>) -> Option<&HostFault> {
        let fault = worst_fault(self.member(node)?, needs)?;
        let is_better_off = |other: &Member| {
            other.takes_work()
                && other.seat.slots > 0
                && worst_fault(other, needs).is_none_or(|theirs| severity(theirs) < severity(fault))
                && self.difference_in(other.node, needs).is_none_or(|difference| difference.is_pending())
        };
        (self.active().any(is_better_off) && !defects::is(Defect::SicknessIgnored)).then_some(fault)
    }

    /// Why `node` may not work on a migration. [`Fitness`] answers for many.
    #[must_use]
    pub fn obstacle_for(&self, node: NodeId, migration: &Migration) -> Option<Obstacle> {
        if !self.checks_fitness() {
            return None;
        }
        let mut needs = self.record_of(migration)?.needs().clone();
        // A published table stays in its lake when its policy names another.
        needs.insert(Shared::Connection(migration.target_connection.clone()));
        self.obstacle(node, &needs)
    }

    /// The node that does work which must run once in the fleet: the leader if it qualifies, or else the first node that does.
    #[must_use]
    pub fn steward(&self, leader: NodeId, needs: &BTreeSet<Shared>) -> Option<NodeId> {
        let mut nodes = std::iter::once(leader).chain(self.active().map(|member| member.node));
        nodes.find(|node| self.obstacle(*node, needs).is_none_or(|obstacle| obstacle.is_pending()))
    }

    /// Why a table's work waits, if no node qualifies for it.
    #[must_use]
    pub fn stranded(&self, migration: &Migration) -> Option<Problem> {
        if !Fitness::of(self).is_stranded(migration) {
            return None;
        }
        let obstacle = self.obstacle_for(migration.owner, migration)?;
        let what = "no node qualifies for the table".to_owned();
        Some(Problem { what, ..self.obstacle_problem(migration.owner, &obstacle) })
    }

    /// An obstacle in words. The reason is a whole clause that names the node.
    #[must_use]
    pub fn obstacle_problem(&self, node: NodeId, obstacle: &Obstacle) -> Problem {
        let fault = match obstacle {
            Obstacle::Differs(item, mismatch) => return self.mismatch_problem(node, item, mismatch),
            Obstacle::Sick(fault) => fault,
        };
        let host = format!("node {}", self.node_label(node));
        let (why, next) = match fault {
            HostFault::Clock { offset_millis } => {
                let amount = shown::seconds(offset_millis.unsigned_abs().saturating_add(500) / 1000);
                let direction = if *offset_millis > 0 { "ahead of" } else { "behind" };
                (format!("the clock of {host} is {amount} {direction} the rest of the fleet"), "synchronise the clocks")
            }
            HostFault::Scratch(Problem { what, why, .. }) => (
                format!("{host} cannot write temporary files ({what}: {why})"),
                "free or repair its folder for temporary files",
            ),
            HostFault::Connection(name, Problem { what, why, .. }) => (
                format!("{host} cannot use connection {name}, although another node can ({what}: {why})"),
                "check that host's mounts, network and credentials",
            ),
            HostFault::Stalled => {
                (format!("the ledger of {host} has stalled"), "check the disk of its data folder, and its network")
            }
        };
        Problem::new(Code::NodeBusy, host, why, next)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Qualification {
    Fit,
    Pending,
    Unfit,
}

/// Asks [`State::obstacle`] about many migrations, but only once for each node and policy.
pub struct Fitness<'a> {
    state: &'a State,
    known: RefCell<BTreeMap<(NodeId, &'a PolicyName), Qualification>>,
}

impl<'a> Fitness<'a> {
    /// For the nodes and policies of `state`.
    #[must_use]
    pub fn of(state: &'a State) -> Self {
        Self { state, known: RefCell::default() }
    }

    /// Whether `node` may start a job of the migration.
    pub fn may_run(&self, node: NodeId, migration: &Migration) -> bool {
        self.qualification(node, migration) == Qualification::Fit
    }

    /// Whether `node` may keep the migration, or be given it.
    pub fn may_own(&self, node: NodeId, migration: &Migration) -> bool {
        self.qualification(node, migration) != Qualification::Unfit
    }

    /// Whether the migration has work for which no node qualifies. Otherwise it would have left its unfit owner.
    pub fn is_stranded(&self, migration: &Migration) -> bool {
        (migration.step().is_active() || self.state.follows(migration)) && !self.may_own(migration.owner, migration)
    }

    fn qualification(&self, node: NodeId, migration: &Migration) -> Qualification {
        if !self.state.checks_fitness() {
            return Qualification::Fit;
        }
        let decide = || match self.state.obstacle_for(node, migration) {
            None => Qualification::Fit,
            Some(obstacle) if obstacle.is_pending() => Qualification::Pending,
            Some(_) => Qualification::Unfit,
        };
        match self.state.policies.get(&migration.policy) {
            Some(record) if record.policy.target_connection == migration.target_connection => {
                *self.known.borrow_mut().entry((node, &record.policy.name)).or_insert_with(decide)
            }
            _ => decide(),
        }
    }

    /// [Places](place) each migration on a seat that may own it, and leaves out those that no seat may own.
    pub fn place(&self, seats: &[SeatLoad], items: &[(MigrationId, u64)]) -> Vec<(MigrationId, NodeId)> {
        if !self.state.checks_fitness() {
            return place(seats, items);
        }
        let mut takers = BTreeMap::new();
        // The key begins with the number of takers, so that migrations with little choice are placed first.
        let mut groups: BTreeMap<(usize, Vec<NodeId>), BTreeMap<MigrationId, u64>> = BTreeMap::new();
        for (id, seconds) in items {
            let Some(migration) = self.state.migration(*id) else { continue };
            let nodes = takers.entry((&migration.policy, &migration.target_connection)).or_insert_with(|| {
                Vec::from_iter(seats.iter().map(|seat| seat.node).filter(|node| self.may_own(*node, migration)))
            });
            groups.entry((nodes.len(), nodes.clone())).or_default().insert(*id, *seconds);
        }
        let mut seats: BTreeMap<NodeId, SeatLoad> = seats.iter().map(|seat| (seat.node, seat.clone())).collect();
        let mut placed = Vec::new();
        for ((_, nodes), group) in groups {
            let open: Vec<SeatLoad> = nodes.iter().map(|node| seats[node].clone()).collect();
            for (id, node) in place(&open, &Vec::from_iter(group.clone())) {
                let seconds = group[&id].max(LEAST_SECONDS);
                seats
                    .entry(node)
                    .and_modify(|seat| seat.backlog_seconds = seat.backlog_seconds.saturating_add(seconds));
                placed.push((id, node));
            }
        }
        placed
    }
}
