//! Destroys a node's ledger, so that the node must rejoin its fleet under a new id, and crashes it at each step of that.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use skein_ledger::{Phase, Standing};
use skein_model::ids::{NodeId, TableName};
use skein_node_runtime::fleet::PEERS_FILE;
use skein_testing::scripted::{ScriptedPlane, World};

use super::asking::Asking;
use crate::fleet::{Fleet, Setup};
use crate::net::FabricKind;
use crate::shim;
use crate::tape::Tape;

const MACHINES: usize = 3;
/// The machine that founded the fleet.
const FOUNDER: usize = 0;
const JOINED: usize = 1;
const TABLES: u64 = 12;
/// Voters that have not changed for this long are known to all nodes.
const SETTLED: Duration = Duration::from_millis(1_500);
/// Everything that is waited for happens within this time.
const PATIENCE: Duration = Duration::from_secs(90);
/// A node rejoins with far fewer disk operations.
const MOST_OPERATIONS: u64 = 400;
/// Rejoining writes two files of credentials and a new id, and sets the old ledger aside.
const FEWEST_OPERATIONS: u64 = 8;
const POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: p, owner: team }\nspec:\n  source: \
                      { connection: legacy, include: [\"db.*\"] }\n  target: { connection: lake }\n  approval: { \
                      required: false }\n";

/// Runs one trial in this process. Returns its trace and its failures.
pub(super) fn one(name: &str) -> Result<(Vec<String>, Vec<String>)> {
    let (seed, play): (u64, fn(&mut Rejoining) -> Result<()>) = match name {
        "rejoin/peers" => (8, Rejoining::founder_saves_its_peers),
        "rejoin/founder" => (9, Rejoining::founder_loses_its_ledger),
        "rejoin/crashes" => (10, Rejoining::crash_at_each_operation),
        _ => bail!("{name:?} is no trial: rejoin/peers, rejoin/founder or rejoin/crashes"),
    };
    let (trace, outcome) = shim::inside(seed, move || {
        let mut trial = Rejoining::new(seed);
        let outcome = trial.form_fleet().and_then(|()| play(&mut trial));
        (trial.trace, outcome)
    });
    Ok((trace, outcome.err().map(|error| format!("{error:#}")).into_iter().collect()))
}

struct Rejoining {
    fleet: Fleet,
    tape: Tape,
    world: World,
    /// One line for each lost ledger.
    trace: Vec<String>,
}

fn table(number: u64) -> TableName {
    TableName::new("db", format!("t{number}"))
}

/// The active members in the ledger of one machine; none while its node is down.
fn active(fleet: &Fleet, machine: usize) -> Vec<NodeId> {
    let Some(node) = fleet.machines[machine].node() else { return Vec::new() };
    node.read(|state| {
        let active = state.members().iter().filter(|(_, member)| member.standing == Standing::Active);
        active.map(|(id, _)| *id).collect()
    })
}

impl Rejoining {
    fn new(seed: u64) -> Self {
        let world = World::new(seed);
        let tape = Tape::new();
        for number in 0..TABLES {
            let first_rows = (0..3).map(|file| number * 10_000 + file * 100);
            let files: Vec<Vec<u64>> = first_rows.map(|first| (first..first + 3).collect()).collect();
            world.add_table(&table(number), &files);
        }
        let setup = Setup { machines: MACHINES, voters: MACHINES, fabric: FabricKind::Messages };
        Self { fleet: Fleet::new(seed, setup, &world, &tape), tape, world, trace: Vec::new() }
    }

    /// Without a ledger, the founder can find the others only by this file, although they joined after it had started.
    fn founder_saves_its_peers(&mut self) -> Result<()> {
        self.settle()?;
        let plane = Arc::new(ScriptedPlane::at(self.world.clone(), FOUNDER));
        let files = self.fleet.machines[FOUNDER].host.env(plane).files;
        let text = String::from_utf8(files.read(PEERS_FILE)?.unwrap_or_default())?;
        let mut saved: Vec<&str> = text.lines().collect();
        saved.sort_unstable();
        let others: Vec<String> = (1..MACHINES).map(|machine| self.fleet.at(machine).to_string()).collect();
        ensure!(saved == others, "the founder has saved {saved:?}, and the others are at {others:?}");
        Ok(())
    }

    fn founder_loses_its_ledger(&mut self) -> Result<()> {
        self.lose_ledger(FOUNDER, None)?;
        self.migrate_tables()
    }

    fn crash_at_each_operation(&mut self) -> Result<()> {
        let mut operation = 1;
        while self.lose_ledger(JOINED, Some(operation))? {
            operation += 1;
            ensure!(operation < MOST_OPERATIONS, "no start ends without a crash");
        }
        ensure!(operation > FEWEST_OPERATIONS, "the node crashed at only {operation} points");
        self.migrate_tables()
    }

    fn form_fleet(&mut self) -> Result<()> {
        self.fleet.start(FOUNDER);
        self.until("the founder has a session", |fleet| active(fleet, FOUNDER).len() == 1)?;
        for machine in 1..MACHINES {
            let answer = self.ask("/v1/fleet/tokens", json!({ "validSeconds": 3600 }).to_string())?;
            let token = answer["token"].as_str().context("an answer without a token")?.to_owned();
            self.fleet.machines[machine].invitation = Some((self.fleet.at(FOUNDER), token));
            self.fleet.start(machine);
        }
        self.until("all have joined", |fleet| (0..MACHINES).all(|machine| active(fleet, machine).len() == MACHINES))
    }

    /// Waits until all machines vote, and know it.
    fn settle(&mut self) -> Result<()> {
        self.until("all vote", |fleet| fleet.machines.iter().all(|machine| machine.settled_voters() == MACHINES))?;
        let settled = self.fleet.now + SETTLED;
        self.until("the voters have settled", |fleet| fleet.now >= settled)
    }

    /// Destroys a machine's ledger and waits until its node has rejoined. The machine crashes at the disk operation `crash_at` of
    /// its next start. Returns whether that happened before the new ledger was open.
    fn lose_ledger(&mut self, number: usize, crash_at: Option<u64>) -> Result<bool> {
        self.settle()?;
        let machine = &mut self.fleet.machines[number];
        let old_id = machine.node().context("the node is down")?.id();
        machine.crash();
        machine.ruin_ledger();
        if let Some(operation) = crash_at {
            machine.host.storage.crash_at(operation);
        }
        self.trace.push(format!("{:?}: {old_id} loses its ledger; crash at {crash_at:?}", self.fleet.now));
        self.fleet.start(number);
        let starts = self.fleet.machines[number].starts();
        let mut has_opened = false;
        self.until("the node has rejoined", |fleet| {
            let Some(node) = fleet.machines[number].node() else { return false };
            has_opened |= fleet.machines[number].starts() == starts;
            let mut views = (0..MACHINES).map(|machine| active(fleet, machine));
            node.id() != old_id && views.all(|members| members.len() == MACHINES && members.contains(&node.id()))
        })?;
        Ok(!has_opened)
    }

    /// The fleet must still migrate every table, and its nodes must agree on their state.
    fn migrate_tables(&mut self) -> Result<()> {
        self.ask("/v1/policies", POLICY.to_owned())?;
        self.fleet.heal();
        self.until("all tables are published", |fleet| {
            let index_when_done = |machine: usize| {
                let node = fleet.machines[machine].node()?;
                node.read_at(|index, state| (state.count(Phase::Committed) as u64 == TABLES).then_some(index))
            };
            let index = index_when_done(FOUNDER);
            index.is_some() && (1..MACHINES).all(|machine| index_when_done(machine) == index)
        })?;
        let nodes = self.fleet.machines.iter().filter_map(|machine| machine.node());
        let digests = nodes.map(|node| node.digest()).collect::<Result<Vec<_>, _>>()?;
        ensure!(digests.windows(2).all(|pair| pair[0] == pair[1]), "the states differ: {digests:?}");
        let violations = [self.world.violations(), self.tape.contradictions()].concat();
        ensure!(violations.is_empty(), "{violations:?}");
        for table in (0..TABLES).map(table) {
            ensure!(self.world.visible(&table) == Some(self.world.source(&table)), "{table} differs from its source");
        }
        Ok(())
    }

    /// Lets a quantum pass, and restarts the nodes that have crashed or given up.
    fn pass(&mut self) {
        self.fleet.pass();
        for number in 0..MACHINES {
            let machine = &mut self.fleet.machines[number];
            if machine.host.storage.is_crashed() || machine.gave_up().is_some() {
                machine.crash();
                self.fleet.start(number);
            }
        }
    }

    fn until(&mut self, what: &str, mut holds: impl FnMut(&Fleet) -> bool) -> Result<()> {
        let give_up = self.fleet.now + PATIENCE;
        while !holds(&self.fleet) {
            self.pass();
            ensure!(self.fleet.now < give_up, "never: {what}");
        }
        Ok(())
    }

    fn ask(&mut self, path: &str, body: String) -> Result<Value> {
        let asking = Asking::post(&self.fleet.machines[FOUNDER], path, body).context("the founder is down")?;
        let mut answer = None;
        self.until("the founder answers", |_| {
            answer = asking.take();
            answer.is_some()
        })?;
        match answer {
            Some((200..300, text)) => Ok(serde_json::from_str(&text)?),
            other => bail!("{path}: {other:?}"),
        }
    }
}
