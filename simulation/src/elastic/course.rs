//! The course of an elastic seed: faults until the work is done, then none until the fleet is at its smallest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use skein_ledger::Phase;
use skein_model::ids::{NodeId, PolicyName};
use skein_model::problem::ProblemKind;
use skein_node::NodeHandle;
use skein_node_config::{FleetConfig, ProviderConfig, ScalingConfig};
use skein_testing::scripted::{Recipe, World};

use super::cloud::Cloud;
use super::plan::{Chances, Plan};
use crate::client::{self, Call};
use crate::fleet::{Fleet, Setup};
use crate::machine::Machine;
use crate::net::FabricKind;
use crate::tape::Tape;

/// These seeds are long, and their races are between decisions that are hundreds of milliseconds apart.
const QUANTUM: Duration = Duration::from_millis(10);
const QUANTA_PER_LOOK: u32 = 5;
/// A node that did not get in, or lost its power, starts again after this.
const RESTART: Duration = Duration::from_secs(2);
/// No fleet survives the loss of most voters at once, so machines fail at least this far apart.
const BETWEEN_FAILURES: Duration = Duration::from_secs(12);
const FILES: u64 = 4;

pub(super) struct Course {
    pub(super) plan: Plan,
    pub(super) fleet: Fleet,
    pub(super) world: World,
    pub(super) tape: Tape,
    pub(super) cloud: Cloud,
    /// The node that each machine has run.
    pub(super) nodes: BTreeMap<usize, NodeId>,
    /// Nodes that will never run again.
    pub(super) gone: BTreeSet<NodeId>,
    /// When a machine last failed.
    pub(super) failed_at: Option<Duration>,
    restarts: Vec<(Duration, usize)>,
    next_draw: Duration,
    seed: u64,
}

impl Course {
    pub(super) fn new(seed: u64) -> Self {
        let (plan, world, tape) = (Plan::of(seed), World::new(seed), Tape::new());
        for (number, table) in (0..).zip(plan.waves.iter().flat_map(|wave| &wave.tables)) {
            world.add_table(table, &(0..FILES).map(|file| vec![number * FILES + file]).collect::<Vec<_>>());
            world.expect(table, table, Recipe::default());
        }
        world.take_up_to(plan.longest_call);
        let mut fleet = Fleet::new(seed, Setup { machines: 0, voters: 5, fabric: FabricKind::Messages }, &world, &tape);
        fleet.set_quantum(QUANTUM);
        let cloud = Cloud::new(seed, &plan);
        let (nodes, gone, restarts, next_draw) = Default::default();
        Self { plan, fleet, world, tape, cloud, nodes, gone, failed_at: None, restarts, next_draw, seed }
    }

    pub(super) fn run(&mut self) -> Result<(), String> {
        let founder = self.add_machine("");
        self.fleet.start(founder);
        let patience = self.plan.startup * 30 + Duration::from_secs(90);
        let tables: usize = self.plan.waves.iter().filter(|wave| !wave.blocked).map(|wave| wave.tables.len()).sum();
        self.until("liveness: not everything is committed", patience, |_, node| {
            node.read(|state| state.count(Phase::Committed) == tables)
        })?;
        self.cloud.lock().chances = Chances::default();
        self.until("no-machines-without-work: the fleet does not return to its least size", patience, |course, node| {
            let (least, cloud) = (course.plan.settings.min_nodes as usize, course.cloud.lock());
            let members = node.read(|state| [state.active().count(), state.pool_members().count() + 1]);
            let settled = !cloud.has_late_orders() && !node.is_changing_voters() && course.restarts.is_empty();
            settled && members == [least; 2] && cloud.instances.len() + 1 == least && node.voters().len() == least
        })
    }

    fn until(
        &mut self,
        failure: &str,
        patience: Duration,
        is_done: impl Fn(&Self, &NodeHandle) -> bool,
    ) -> Result<(), String> {
        let deadline = self.fleet.now + patience;
        while self.fleet.now < deadline {
            (0..QUANTA_PER_LOOK).for_each(|_| self.fleet.pass());
            self.tape.catch_up(|machine| {
                Some(self.fleet.machines[machine].node()?.read_at(|index, state| (index, state.clone())))
            });
            self.switch_machines()?;
            let Some(node) = self.newest() else { continue };
            self.check(&node)?;
            if is_done(self, &node) {
                return Ok(());
            }
            drop(node);
            if self.fleet.now >= self.next_draw {
                self.next_draw = self.fleet.now + self.plan.startup;
                self.submit();
                self.inflict();
            }
        }
        Err(failure.to_owned())
    }

    /// The running node that has applied the most.
    pub(super) fn newest(&self) -> Option<Arc<NodeHandle>> {
        self.fleet.machines.iter().filter_map(Machine::node).max_by_key(|node| node.read_at(|index, _| index)).cloned()
    }

    fn add_machine(&mut self, name: &str) -> usize {
        let machine = self.fleet.add(self.seed, &self.world, &self.tape);
        machine.provider = Some(Arc::new(self.cloud.clone()));
        machine.config.slots = 1;
        machine.config.fleet = Some(FleetConfig {
            listen: machine.at,
            stable_millis: 2000,
            machine: name.to_owned(),
            ..FleetConfig::default()
        });
        let (settings, join_from) = (self.plan.settings.clone(), vec!["10.0.0.0/24".to_owned()]);
        machine.config.scaling = Some(ScalingConfig { settings, join_from, provider: ProviderConfig::External {} });
        machine.number
    }

    /// Applies the waves that are due, again and again until the ledger has them.
    fn submit(&self) {
        let founder = &self.fleet.machines[0];
        let Some(node) = founder.node() else { return };
        for wave in self.plan.waves.iter().filter(|wave| wave.at <= self.fleet.now) {
            if !node.read(|state| state.policies().contains_key(&PolicyName(wave.name.clone()))) {
                client::call(founder, Call::post("/v1/policies", wave.document()));
            }
        }
    }

    /// Starts and stops nodes as the cloud says.
    fn switch_machines(&mut self) -> Result<(), String> {
        let (shared, now) = (self.cloud.clone(), self.fleet.now);
        let cloud = &mut *shared.lock();
        cloud.advance(now);
        self.nodes
            .extend(self.fleet.machines.iter().filter_map(|machine| Some((machine.number, machine.node()?.id()))));
        for machine in std::mem::take(&mut cloud.stopped) {
            self.check_stop(machine)?;
            self.switch_off(machine);
        }
        for instance in &mut cloud.instances {
            if let Some(machine) = instance.machine
                && let Some(why) = self.fleet.machines[machine].gave_up()
            {
                self.tape.note(machine, &format!("gave up: {why}"));
                if self.fleet.machines[machine].refusal() == Some(ProblemKind::PoolFull) {
                    self.tape.mark("join refused at the limit");
                }
                self.switch_off(machine);
                instance.starts_at = (!self.nodes.contains_key(&machine)).then_some(now + RESTART);
            }
            if let Some(invitation) = &cloud.invitation
                && instance.starts_at.take_if(|at| *at <= now).is_some()
            {
                let machine = *instance.machine.get_or_insert_with(|| self.add_machine(&instance.name));
                let address =
                    invitation.address.parse().map_err(|error| format!("the invitation's address: {error}"))?;
                self.fleet.machines[machine].invitation = Some((address, invitation.token.clone()));
                self.fleet.start(machine);
            }
        }
        for (_, machine) in self.restarts.extract_if(.., |(at, _)| *at <= now) {
            self.fleet.start(machine);
        }
        Ok(())
    }

    fn switch_off(&mut self, machine: usize) {
        self.gone.extend(self.nodes.get(&machine));
        self.restarts.retain(|(_, restarted)| *restarted != machine);
        self.fleet.machines[machine].crash();
    }

    fn inflict(&mut self) {
        let (shared, now) = (self.cloud.clone(), self.fleet.now);
        let cloud = &mut *shared.lock();
        let Some(voters) = self.newest().filter(|node| !node.is_changing_voters()).map(|node| node.voters()) else {
            return;
        };
        if self.failed_at.is_some_and(|at| now < at + BETWEEN_FAILURES)
            || voters.iter().any(|voter| self.gone.contains(voter))
        {
            return;
        }
        let dispensable =
            |machine: &usize| self.nodes.get(machine).is_some_and(|node| voters.len() >= 3 || !voters.contains(node));
        let victims: Vec<usize> = cloud.instances.iter().filter_map(|one| one.machine).filter(dispensable).collect();
        let leader = self.fleet.machines.iter().position(|machine| machine.node().is_some_and(|node| node.leads()));
        if !victims.is_empty() && cloud.strikes("machine taken away", cloud.chances.taken_away) {
            let victim = cloud.draw.one_of(&victims);
            cloud.instances.retain(|instance| instance.machine != Some(victim));
            self.switch_off(victim);
            self.failed_at = Some(now);
        } else if let Some(leader) = leader
            && cloud.strikes("leader loses power", cloud.chances.leader_crashes)
        {
            self.fleet.machines[leader].crash();
            self.restarts.push((now + RESTART, leader));
            self.failed_at = Some(now);
        }
    }
}
