//! The course of a seed: the fleet comes together, works while things go wrong, is healed, and must end everything.
//!
//! In: a plan. Out: whether everything ended in time. Holds: the loop over quanta of time. Not here: doing a fault (`inflict`),
//! asking for something (`people`), what must be true of it all (`judge`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::json;
use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::{Migration, Standing, State};
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::plan::change::ChangeMode;
use skein_model::problem::{Code, ProblemKind};
use skein_protocol::api::{IssuedAccessToken, MAX_PAGE};
use skein_testing::memory::MemoryLog;
use skein_testing::scripted::{Arrival, Change, LEGACY, SPARK, Storm, Weather, World, spark_connection};

use super::arrivals::Arrivals;
use super::inflict::{Inflicting, uuid_of_others};
use super::lifecycle;
use super::outside::Outside;
use super::people::People;
use super::warnings;
use crate::client::{self, Call, Said};
use crate::fleet::{Fleet, Setup};
use crate::machine::Machine;
use crate::plan::{Plan, lives};
use crate::tape::Tape;

/// The fleet is complete, but for those who come late, within this time.
const FORMED_WITHIN: Duration = Duration::from_secs(60);
/// After the faults are over, everything has ended within this time: the longest pause between two attempts is twenty
/// seconds here, the caretaker gives each migration a few tries, and pauses are told in wall clock time: where the owner of a
/// migration changes, they are longer by as much as two clocks differ, which is up to eight minutes.
const DONE_WITHIN: Duration = Duration::from_secs(900);
/// All machines have the last entry within this time.
const SETTLED_WITHIN: Duration = Duration::from_secs(10);
/// Staging tables are removed within this time after everything has ended.
const COLLECTED_WITHIN: Duration = Duration::from_secs(60);
/// A node that gave up is started again after this.
const AGAIN_AFTER: Duration = Duration::from_millis(500);
/// `node.smallTables` where tables are small: the default for two slots.
const SMALL_TABLES: usize = 16;
/// What costs time to look at is looked at this often, in milliseconds.
const LOOK: u128 = 50;

/// The catalog fails for so long after each of the last requests: about as long as a cut-over takes.
const LAST_STORM: Duration = Duration::from_secs(6);

/// The number of the row that a forgotten job adds after a cut-over.
const LATE_VALUE: u64 = 987_654;

/// Live seeds are longer, and their races are between calls of the data plane.
const LIVE_QUANTUM: Duration = Duration::from_millis(5);

/// A seed under way.
pub(super) struct Course {
    pub(super) fleet: Fleet,
    pub(super) world: World,
    pub(super) tape: Tape,
    pub(super) plan: Plan,
    pub(super) people: People,
    pub(super) outside: Outside,
    pub(super) inflicting: Inflicting,
    arrivals: Arrivals,
    /// When a node that gave up is started again.
    again: BTreeMap<usize, Duration>,
    /// The cut-overs, copies of late writes and reverts that were asked for at the end.
    last_requests: BTreeSet<(MigrationId, &'static str)>,
    /// The table with a damaged file, until its cut-over has begun.
    damaged: Option<Migration>,
    /// The moment at which the first node worked: times of the plan count from here.
    begun: Duration,
}

impl Course {
    pub(super) fn new(seed: u64, plan: Plan, world: &World, tape: &Tape) -> Self {
        for policy in &plan.policies {
            for table in &policy.tables {
                match table.partitions {
                    Some(partitions) => world.add_partitioned(&table.name, &table.files, partitions),
                    None => world.add_table(&table.name, &table.files),
                }
                if plan.has_small_tables {
                    world.make_small(&table.name);
                }
                if table.is_opaque {
                    world.make_opaque(&table.name);
                } else if matches!(seed % 16, 4 | 5) {
                    world.make_undescribed(&table.name);
                }
                if let Some(files) = &table.existing {
                    world.add_existing(
                        &table.target,
                        uuid_of_others(&table.target.table),
                        files,
                        table.partitions.unwrap_or(0),
                    );
                }
                world.expect_as(policy.arrival, &table.target, &table.name, policy.recipe.clone());
                if let Some((poison, times)) = table.poison {
                    world.poison(&table.name, poison, times);
                }
            }
        }
        if plan.places_tables {
            world.place_tables();
        }
        world.take_up_to(plan.longest_call);
        if let Some(rows) = plan.rows_per_file {
            world.rows_per_file(rows);
        }
        let setup = Setup { machines: plan.machines, fabric: plan.fabric, voters: plan.voters };
        let mut fleet = Fleet::new(seed, setup, world, tape);
        if plan.is_live() {
            fleet.set_quantum(LIVE_QUANTUM);
        }
        for machine in &mut fleet.machines {
            if warnings::are_logged_in(seed) {
                machine.host.log = MemoryLog::stored();
            }
            machine.config.ledger.snapshot_every = plan.snapshot_every;
            machine.config.ledger.kept_after_snapshot = plan.snapshot_every / 3;
            machine.config.small_tables = if plan.has_small_tables { SMALL_TABLES } else { 0 };
            if plan.policies.iter().any(|policy| policy.spark_range.is_some()) {
                machine.config.connections.insert(SPARK.into(), spark_connection());
            }
            if plan.policies.iter().any(|policy| policy.renames) {
                let cutover = Some(CutoverRights { rename: true, ..CutoverRights::default() });
                machine
                    .config
                    .connection_rules
                    .insert(LEGACY.into(), ConnectionRules { cutover, ..ConnectionRules::default() });
            }
        }
        let coming = (1..plan.machines).map(|machine| (machine, plan.arrivals[machine]));
        Self {
            fleet,
            world: world.clone(),
            tape: tape.clone(),
            people: People::new(seed, &plan, tape),
            outside: Outside::new(&plan),
            inflicting: Inflicting::new(&plan, tape),
            arrivals: Arrivals::new(coming),
            again: BTreeMap::new(),
            last_requests: BTreeSet::new(),
            damaged: None,
            begun: Duration::ZERO,
            plan,
        }
    }

    /// Time since the first node worked.
    pub(super) fn now(&self) -> Duration {
        self.fleet.now - self.begun
    }

    /// Both stages.
    pub(super) fn run(&mut self) -> Result<(), String> {
        self.form()?;
        if self.plan.policies.iter().any(|policy| policy.review.is_some()) {
            self.people.approvers = vec![self.issue_token("ann")?, self.issue_token("ben")?];
        }
        self.begun = self.fleet.now;
        self.outside.begin(&self.world);
        while self.now() < self.plan.ends() || !self.inflicting.is_over() {
            self.tick()?;
            let now = self.now();
            self.inflicting.step(&mut self.fleet, &self.world, &self.arrivals, self.begun, now);
            warnings::log(&self.fleet);
        }
        self.heal();
        let healed = self.now();
        let mut ended = None;
        loop {
            self.tick()?;
            let now = self.now();
            self.restore_keys();
            self.people.take_care(&self.fleet, now, &mut self.outside);
            if self.is_time_to_look() && self.people.are_done() && self.is_done() {
                if self.cut_over_a_damaged_table(now) || self.write_late(now) || self.cut_over_the_rest(now) {
                    continue;
                }
                if !self.world.staging_tables().is_empty() && now < *ended.get_or_insert(now) + COLLECTED_WITHIN {
                    continue;
                }
                let page = self.list()?;
                self.settle()?;
                return self.outside.ended(now, &[page]);
            }
            // A broken fleet often never ends, and waiting for that takes most of a failing seed's time.
            if self.is_time_to_look() && (self.tape.is_violated() || !self.world.violations().is_empty()) {
                return Err("the seed was stopped at its first violation".to_owned());
            }
            if now > healed + DONE_WITHIN {
                return Err(format!("liveness: not everything has ended: {}", self.describe()));
            }
        }
    }

    /// An upsert pauses before it deletes a key that its target had. Its team then puts the rows back into the source.
    fn restore_keys(&self) {
        let Some(node) = self.fleet.machines[0].node() else { return };
        let lacks_keys = |table: &&Migration| {
            table.is_published() && table.problem.as_ref().is_some_and(|problem| problem.code == Code::RuleInapplicable)
        };
        let sources: Vec<_> = node
            .read(|state| state.migrations().values().filter(lacks_keys).map(|table| table.dataset.clone()).collect());
        for source in sources {
            self.world.restore_rows(&source);
        }
    }

    /// Once in some seeds, when every table is in step: a file rots, its source is touched, and its cut-over is asked for. Under
    /// faults, few cut-overs of a damaged table get as far as a hand-over. Returns whether it was asked for.
    fn cut_over_a_damaged_table(&mut self, now: Duration) -> bool {
        if !std::mem::take(&mut self.plan.ends_with_damage) {
            return false;
        }
        let Some((machine, node)) =
            self.fleet.machines.iter().enumerate().find_map(|(number, one)| Some((number, one.node()?)))
        else {
            return false;
        };
        let table =
            node.read(|state| state.followed_tables().find(|table| state.allows_cutover(table).is_ok()).cloned());
        let Some(table) = table.filter(|table| self.world.rot(&table.target)) else { return false };
        let is_asked = self.people.ask(&self.fleet, machine, now, lifecycle::cut_over(&table), &mut self.outside);
        self.damaged = Some(table);
        is_asked
    }

    /// A request syncs its tables first, which would replace the damaged file. So the source changes once the cut-over has begun.
    fn touch_source_of_damaged_table(&mut self) {
        let mut nodes = self.fleet.machines.iter().filter_map(Machine::node);
        let has_begun = |table: &mut Migration| nodes.any(|node| node.read(|state| state.cutover_of(table).is_some()));
        if let Some(table) = self.damaged.take_if(has_begun) {
            self.world.change(&table.dataset, &Change::Touch);
        }
    }

    /// A forgotten job writes the source of a table that has just been cut over, and somebody asks for a copy of the late writes.
    /// Added rows must be copied. An overwrite must be refused, and the caretaker then reverts the cut-over. Returns whether
    /// there was such a table.
    fn write_late(&mut self, now: Duration) -> bool {
        let Some(node) = self.fleet.machines[0].node() else { return false };
        // The caretaker retires the first table of each policy, and nobody watches its source afterwards.
        let is_due = |table: &&Migration| {
            table.handover().is_some()
                && !table.dataset.table.ends_with("_0")
                && self.last_requests.contains(&(table.id, "cutover"))
                && !self.last_requests.contains(&(table.id, "late"))
        };
        let Some(table) = node.read(|state| state.migrations().values().find(is_due).cloned()) else { return false };
        self.last_requests.insert((table.id, "late"));
        // Skein replaces no rows in a mixed file until the owners undo their compaction, which the simulated owners never do.
        let policy =
            self.plan.policies.iter().position(|one| one.tables.iter().any(|source| source.name == table.dataset));
        let has_mixed_files = policy.is_some_and(|policy| lives::has_mixed_files(&self.plan, policy));
        let adds_rows = has_mixed_files || self.world.versions(&table.dataset).is_multiple_of(3);
        let change = if adds_rows { Change::Append(vec![LATE_VALUE]) } else { Change::Replace };
        self.world.change(&table.dataset, &change);
        self.people.ask(&self.fleet, 0, now, lifecycle::copy_late(&table), &mut self.outside)
    }

    /// Asks once for the cut-over of each table that is still followed, and then for a revert, since faults let few get that far.
    /// The catalog fails meanwhile. Returns whether there was anything left to ask for.
    fn cut_over_the_rest(&mut self, now: Duration) -> bool {
        let Some(node) = self.fleet.machines[0].node().filter(|_| self.plan.ends_with_cutovers) else { return false };
        let next = |state: &State, table: &Migration| {
            let may_revert = table.handover().is_some_and(|handover| handover.retired.is_none());
            let name = if may_revert { "revert" } else { state.allows_cutover(table).ok().map(|()| "cutover")? };
            let question =
                if may_revert { lifecycle::question(name, table, state)? } else { lifecycle::cut_over(table) };
            (!self.last_requests.contains(&(table.id, name))).then_some(((table.id, name), question))
        };
        let Some((request, question)) =
            node.read(|state| state.migrations().values().find_map(|table| next(state, table)))
        else {
            return false;
        };
        self.last_requests.insert(request);
        let from = self.world.now();
        for weather in [Weather::CatalogLate, Weather::CatalogAppliedAnswerLost, Weather::CatalogConflict] {
            self.world.storm(Storm { weather, per_mille: 150, from, until: from + LAST_STORM, table: None });
        }
        self.people.ask(&self.fleet, 0, now, question, &mut self.outside)
    }

    /// One quantum of time, and everybody who acts at its end.
    fn tick(&mut self) -> Result<(), String> {
        self.fleet.pass();
        let now = self.now();
        self.arrivals.step(&mut self.fleet, now, &self.tape);
        for machine in self.world.take_kills() {
            self.inflicting.kill(&mut self.fleet, machine, now);
        }
        self.inflicting.restart(&mut self.fleet, now);
        self.revive();
        self.people.step(&self.fleet, now, &mut self.outside)?;
        self.touch_source_of_damaged_table();
        self.outside.look(&self.world, now);
        let mut nodes = self.fleet.machines.iter().filter_map(Machine::node);
        if self.plan.has_small_tables && self.is_time_to_look() && nodes.any(|node| node.delays_commits()) {
            self.tape.mark("commits delayed");
        }
        self.tape.catch_up(|machine| {
            let node = self.fleet.machines[machine].node()?;
            Some(node.read_at(|index, state| (index, state.clone())))
        });
        Ok(())
    }

    /// The first machine founds the fleet; those who come at once join it.
    fn form(&mut self) -> Result<(), String> {
        self.fleet.start(0);
        let prompt: Vec<usize> =
            (0..self.plan.machines).filter(|machine| self.plan.arrivals[*machine].is_zero()).collect();
        loop {
            self.fleet.pass();
            let now = self.fleet.now;
            if prompt.iter().all(|machine| active(&self.fleet, *machine) == prompt.len()) {
                return Ok(());
            }
            if self.fleet.machines[0].node().is_some() {
                self.arrivals.step(&mut self.fleet, Duration::ZERO, &self.tape);
            }
            if let Some((machine, why)) = gave_up(&self.fleet) {
                return Err(format!("liveness: the fleet never formed: machine {machine}: {why}"));
            }
            if now > FORMED_WITHIN {
                return Err(format!("liveness: the fleet never formed: {}", self.describe()));
            }
        }
    }

    /// From now on nothing goes wrong.
    fn heal(&mut self) {
        self.tape.note(0, "healed");
        self.world.heal();
        let now = self.now();
        self.inflicting.heal(&mut self.fleet, &self.world, now);
    }

    /// Waits until all machines have applied the same: what comes after the end is little, but not nothing.
    fn settle(&mut self) -> Result<(), String> {
        let give_up = self.fleet.now + SETTLED_WITHIN;
        while !self.is_done() {
            self.fleet.pass();
            if self.fleet.now > give_up {
                return Err(format!("liveness: the machines do not come together: {}", self.describe()));
            }
        }
        Ok(())
    }

    /// All migrations as the API lists them.
    fn list(&mut self) -> Result<String, String> {
        self.call(Call::get(format!("/v1/migrations?current=true&limit={MAX_PAGE}")))
    }

    /// Makes the token of an approver of both teams.
    fn issue_token(&mut self, name: &str) -> Result<String, String> {
        let request = json!({ "name": name, "roles": ["operator", "approver"], "teams": ["team0", "team1"] });
        let answer = self.call(Call::post("/v1/tokens", request.to_string()))?;
        Ok(serde_json::from_str::<IssuedAccessToken>(&answer).map_err(|error| error.to_string())?.token)
    }

    /// Calls the first machine while there are no faults, and waits for its answer.
    fn call(&mut self, call: Call) -> Result<String, String> {
        let path = call.path.clone();
        let asked = client::call(&self.fleet.machines[0], call).ok_or("a machine without a node")?;
        loop {
            self.fleet.pass();
            match asked.take() {
                Some(Said::Done(body)) => return Ok(body),
                Some(said) => return Err(format!("liveness: {path} fails without a fault: {said:?}")),
                None => {}
            }
        }
    }

    fn is_time_to_look(&self) -> bool {
        self.fleet.now.as_millis().is_multiple_of(LOOK)
    }

    /// Whoever looks after the machines starts nodes again that gave up.
    fn revive(&mut self) {
        let now = self.now();
        let Some((number, why)) = gave_up(&self.fleet) else { return };
        // A crash in a disk operation is not for this one to clean up.
        if self.fleet.machines[number].host.storage.is_crashed() {
            return;
        }
        let tape = &self.tape;
        let at = *self.again.entry(number).or_insert_with(|| {
            tracing::warn!(machine = number, %why, "gave up");
            tape.note(number, &format!("gave up: {why}"));
            now + AGAIN_AFTER
        });
        if now < at {
            return;
        }
        self.again.remove(&number);
        self.tape.mark("node gave up");
        let refusal = self.fleet.machines[number].refusal();
        self.fleet.machines[number].crash();
        if refusal == Some(ProblemKind::TokenUnusable) {
            self.arrivals.asks_again(number, now);
        } else {
            self.fleet.start(number);
        }
    }

    /// Whether all migrations and changes of voters are at an end, and all machines know it.
    fn is_done(&self) -> bool {
        let mut indexes = Vec::new();
        for machine in &self.fleet.machines {
            let Some(node) = machine.node() else { return false };
            if node.is_changing_voters()
                || warnings::are_pending(machine)
                || !node.read(|state| open(state).next().is_none() && self.behind(state).is_empty())
                || !node.read(|state| state.cutovers().values().all(|cutover| cutover.step.is_end()))
            {
                return false;
            }
            indexes.push(node.status().applied_index);
        }
        let all_here = self.plan.machines;
        indexes.windows(2).all(|pair| pair[0] == pair[1])
            && (0..all_here).all(|machine| self.arrivals.has_come(machine) && active(&self.fleet, machine) == all_here)
    }

    /// The tables of applied policies with `follow` that have no migration, or that are published and differ from their source.
    fn behind(&self, state: &State) -> Vec<String> {
        let applied = self
            .plan
            .policies
            .iter()
            .filter(|one| one.follows && state.policies().contains_key(&PolicyName(one.name())));
        let tables = applied.flat_map(|policy| policy.tables.iter().map(move |table| (policy, table)));
        let behind = tables.filter(|(policy, table)| {
            let mut of_target = state.migrations().values().filter(|one| one.target == table.target).peekable();
            // After a hand-over, the owners may add rows with an upsert's keys.
            let is_upsert = policy.arrival == Arrival::Change(ChangeMode::Upsert);
            let is_kept = |one: &Migration| one.is_published() && !(is_upsert && one.handover().is_some());
            of_target.peek().is_none() || of_target.any(is_kept) && !self.world.is_in_step(&table.target)
        });
        behind.map(|(_, table)| format!("{} is behind its source", table.name)).collect()
    }

    /// Migrations of all generations.
    pub(super) fn migrations(&self) -> usize {
        let counts = self.fleet.machines.iter().filter_map(|machine| machine.node());
        counts.map(|node| node.read(|state| state.migrations().len())).max().unwrap_or_default()
    }

    fn describe(&self) -> String {
        let mut parts = Vec::new();
        for machine in &self.fleet.machines {
            let text = match machine.node() {
                None => format!("no node, {:?}", machine.gave_up()),
                Some(node) => node.read(|state| {
                    let open: Vec<String> = open(state).chain(self.behind(state)).collect();
                    let sessions = count_active(state);
                    let voters = if node.is_changing_voters() { "voters are changing, " } else { "" };
                    format!("{voters}{} active, {} open: {}", sessions, open.len(), open.join("; "))
                }),
            };
            parts.push(format!("machine {}: {text}", machine.number));
        }
        parts.join(" | ")
    }
}

/// The migrations, cut-overs and pending versions that are not at an end, each in a few words.
fn open(state: &State) -> impl Iterator<Item = String> + '_ {
    let open = state.migrations().values().filter(|migration| !migration.step().is_end() || migration.task().is_some());
    let cutovers = state.cutovers().values().filter(|cutover| !cutover.step.is_end());
    let pending = state.policies().values().filter(|record| record.pending().is_some());
    open.map(|migration| {
        let problem = migration.problem.as_ref().map(|problem| problem.code.to_string());
        format!("{} {} of {} {problem:?}", migration.dataset, migration.step(), migration.owner)
    })
    .chain(cutovers.map(|cutover| format!("cut-over {} at {:?}", cutover.number, cutover.step)))
    .chain(pending.map(|record| format!("a pending version of {}", record.policy.name)))
}

fn count_active(state: &State) -> usize {
    state.members().values().filter(|member| member.standing == Standing::Active).count()
}

/// Members with a session, as a machine's node knows.
fn active(fleet: &Fleet, number: usize) -> usize {
    fleet.machines[number].node().map_or(0, |node| node.read(count_active))
}

fn gave_up(fleet: &Fleet) -> Option<(usize, String)> {
    fleet.machines.iter().find_map(|machine| Some((machine.number, machine.gave_up()?)))
}
