//! The fleet of a seed, its followed tables, and the conditions that the episodes wait for.

use std::time::Duration;

use serde_json::{Value, json};
use skein_invariants::end;
use skein_model::connection::Connection;
use skein_model::ids::{NodeId, TableName};
use skein_model::secret::Secret;
use skein_node::NodeHandle;
use skein_testing::scripted::{Change, Recipe, World};

use super::requests::TokenRequests;
use crate::client::{self, Call, DEADLINE, Said};
use crate::fleet::{Fleet, Setup};
use crate::net::FabricKind;
use crate::plan::Draw;
use crate::tape::Tape;

const QUANTUM: Duration = Duration::from_millis(10);
/// The time between two checks of a condition.
const STEP: Duration = Duration::from_millis(200);
/// The manual promises that tables leave a sick host within this time. Everything else is faster.
const PATIENCE: Duration = Duration::from_secs(60);
const TABLES_PER_POLICY: usize = 3;
/// One seed in so many runs over QUIC.
const QUIC_EACH: u64 = 5;

pub(crate) struct Course {
    pub(crate) seed: u64,
    pub(crate) fleet: Fleet,
    pub(crate) world: World,
    pub(crate) tape: Tape,
    pub(crate) draw: Draw,
    pub(super) requests: TokenRequests,
    pub(super) voters: usize,
    /// Each has the same name in the source and in the lake.
    pub(crate) tables: Vec<TableName>,
    /// One line for each fault so far.
    pub(crate) episodes: Vec<String>,
    last_row: u64,
}

impl Course {
    pub(crate) fn new(seed: u64) -> Self {
        let mut draw = Draw::new(seed);
        let world = World::new(seed);
        world.take_up_to(Duration::from_millis(draw.one_of(&[20, 100, 200])));
        let tape = Tape::new();
        let (machines, voters) = draw.one_of(&[(3, 3), (3, 3), (3, 3), (4, 3), (4, 3), (5, 5)]);
        let fabric = if seed.is_multiple_of(QUIC_EACH) { FabricKind::Quic } else { FabricKind::Messages };
        let mut fleet = Fleet::new(seed, Setup { machines, voters, fabric }, &world, &tape);
        fleet.set_quantum(QUANTUM);
        let snapshot_every = draw.one_of(&[60, 4096]);
        for machine in &mut fleet.machines {
            let config = &mut machine.config;
            config.ledger.snapshot_every = snapshot_every;
            config.ledger.kept_after_snapshot = snapshot_every / 3;
            // Slots and credentials may differ.
            config.slots = 1 + draw.index(3);
            for connection in config.connections.values_mut() {
                if let Connection::Iceberg(lake) = connection {
                    lake.storage.insert("aws_access_key_id".to_owned(), Secret::new(format!("key-{}", machine.number)));
                }
            }
        }
        let requests = TokenRequests::default();
        Self { seed, fleet, world, tape, draw, requests, voters, tables: Vec::new(), episodes: Vec::new(), last_row: 0 }
    }

    pub(crate) fn node(&self, machine: usize) -> Result<&NodeHandle, String> {
        let node = self.fleet.machines[machine].node().ok_or_else(|| format!("machine {machine} has no node"))?;
        Ok(node.as_ref())
    }

    /// Lets time pass, and restarts the nodes that have given up, as a service manager does.
    fn step(&mut self) {
        let until = self.fleet.now + STEP;
        while self.fleet.now < until {
            self.fleet.pass();
            self.tape.catch_up(|machine| {
                Some(self.fleet.machines[machine].node()?.read_at(|index, state| (index, state.clone())))
            });
        }
        for machine in 0..self.fleet.machines.len() {
            if let Some(why) = self.fleet.machines[machine].gave_up() {
                self.tape.note(machine, &format!("gave up: {why}"));
                self.fleet.machines[machine].kill();
                self.fleet.start(machine);
            }
        }
    }

    /// Lets a random time pass.
    pub(crate) fn wait_between(&mut self, least_millis: u64, most_millis: u64) {
        let until = self.fleet.now + self.draw.millis(least_millis, most_millis);
        while self.fleet.now < until {
            self.step();
        }
    }

    /// Repeats an attempt until it succeeds. Otherwise the seed fails with the name of the check and the last error.
    pub(crate) fn until<T>(
        &mut self,
        check: &str,
        mut attempt: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        let deadline = self.fleet.now + PATIENCE;
        loop {
            match attempt(self) {
                Ok(value) => return Ok(value),
                Err(why) if self.fleet.now > deadline => return Err(format!("{check}: {why}")),
                Err(_) => self.step(),
            }
        }
    }

    /// Makes one call, and waits for its response.
    pub(crate) fn ask(&mut self, machine: usize, call: Call) -> Result<Value, String> {
        let what = format!("{} on machine {machine}", call.path);
        let underway = client::call(&self.fleet.machines[machine], call).ok_or_else(|| format!("{what}: no node"))?;
        let deadline = self.fleet.now + DEADLINE;
        while self.fleet.now <= deadline {
            self.step();
            match underway.take() {
                Some(Said::Done(body)) => return Ok(serde_json::from_str(&body).unwrap_or(Value::String(body))),
                Some(said) => return Err(format!("{what}: {said:?}")),
                None => {}
            }
        }
        Err(format!("{what}: no response"))
    }

    /// Starts a machine with an empty folder, and waits until its node is an active member.
    pub(crate) fn join(&mut self, machine: usize, member: usize) -> Result<(), String> {
        let call = Call::post("/v1/fleet/tokens", json!({ "validSeconds": 3600 }).to_string());
        let answer = self.until("nodes-can-join", |course| course.ask(member, call.clone()))?;
        let token = answer["token"].as_str().ok_or("nodes-can-join: a response without a token")?;
        self.fleet.machines[machine].invitation = Some((self.fleet.at(member), token.to_owned()));
        self.fleet.start(machine);
        self.until("nodes-can-join", |course| {
            let node = course.node(machine)?;
            let id = node.id();
            let is_active = node.read(|state| state.active().any(|member| member.node == id));
            ensure(is_active, || format!("machine {machine} has no session"))
        })
    }

    fn new_file(&mut self) -> Vec<u64> {
        self.last_row += 2;
        vec![self.last_row - 1, self.last_row]
    }

    /// Adds a database, and applies a policy that follows its tables.
    pub(super) fn add_policy(&mut self, machine: usize) -> Result<(), String> {
        let policy = self.add_database();
        self.apply(machine, &policy)
    }

    /// Adds a database, and returns a policy that follows its tables.
    pub(crate) fn add_database(&mut self) -> Value {
        let name = format!("db{}", self.tables.len() / TABLES_PER_POLICY);
        for number in 0..TABLES_PER_POLICY {
            let table = TableName::new(name.clone(), format!("t{number}"));
            let files = [self.new_file(), self.new_file()];
            self.world.add_partitioned(&table, &files, 2);
            self.world.expect(&table, &table, Recipe::default());
            self.tables.push(table);
        }
        json!({
            "apiVersion": "skein/v1",
            "kind": "MigrationPolicy",
            "metadata": { "name": name, "owner": "team" },
            "spec": {
                "source": { "connection": "legacy", "include": [format!("{name}.*")] },
                "target": { "connection": "lake" },
                "approval": { "required": false },
                "follow": { "every": "2s", "settle": "1s" },
            },
        })
    }

    pub(crate) fn apply(&mut self, machine: usize, policy: &Value) -> Result<(), String> {
        let call = Call::post("/v1/policies", policy.to_string());
        self.until("liveness", |course| course.ask(machine, call.clone())).map(drop)
    }

    pub(crate) fn grow_sources(&mut self) {
        for table in self.tables.clone() {
            let file = self.new_file();
            let change = if self.draw.chance(70) { Change::AddPartition(file) } else { Change::Append(file) };
            self.world.change(&table, &change);
        }
    }

    /// Readers see all rows of every source.
    pub(crate) fn are_tables_in_sync(&mut self) -> Result<(), String> {
        self.tables.iter().try_for_each(|table| {
            let is_equal = self.world.visible(table) == Some(self.world.source(table));
            ensure(is_equal, || format!("{table} differs from its source"))
        })
    }

    /// The reasons for which a machine's node calls the fleet unhealthy.
    fn causes(&mut self, machine: usize) -> Result<Vec<Value>, String> {
        let view = self.ask(machine, Call::get("/v1/fleet".to_owned()))?;
        Ok(view["causes"].as_array().cloned().unwrap_or_default())
    }

    pub(super) fn wait_until_named(&mut self, node: NodeId, asked: usize) -> Result<(), String> {
        self.until("the-status-names-the-host", |course| {
            let causes = course.causes(asked)?;
            ensure(causes.iter().any(|cause| cause["node"] == json!(node)), || format!("{node} is not in {causes:?}"))
        })
    }

    /// Waits until nothing is left of a fault, and checks that no acknowledged request was lost.
    pub(crate) fn settle(&mut self) -> Result<(), String> {
        self.until("liveness", Self::are_tables_in_sync)?;
        let machines = self.fleet.machines.len();
        self.until("the-fleet-becomes-healthy", |course| {
            (0..machines).try_for_each(|machine| course.is_healthy(machine))
        })?;
        self.until("replicas-agree", |course| {
            let mut digests = Vec::new();
            for machine in 0..machines {
                digests.push(course.node(machine)?.digest().map_err(|error| error.to_string())?);
            }
            end::replicas_agree(&digests)
        })?;
        let state = self.node(0)?.read(Clone::clone);
        if let Some(table) = state.migrations().values().find(|table| table.phase.is_stopped()) {
            return Err(format!("no-table-needs-a-person: {} has stopped with {:?}", table.dataset, table.problem));
        }
        self.requests.check(&state).map_err(|why| format!("acknowledged-is-recorded: {why}"))
    }

    fn is_healthy(&mut self, machine: usize) -> Result<(), String> {
        let causes = self.causes(machine)?;
        ensure(causes.is_empty(), || format!("machine {machine} reports {causes:?}"))?;
        let node = self.node(machine)?;
        let active: Vec<NodeId> = node.read(|state| state.active().map(|member| member.node).collect());
        ensure(active.len() == self.fleet.machines.len(), || format!("the active members are {active:?}"))?;
        let voters = node.voters();
        let living = voters.iter().filter(|voter| active.contains(voter)).count();
        ensure(living == self.voters && !node.is_changing_voters(), || format!("the voters are {voters:?}"))
    }
}

pub(crate) fn ensure(holds: bool, why: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why()) }
}
