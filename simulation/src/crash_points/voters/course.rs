//! One trial: a single node publishes a table, the fleet forms, and its voters change while further tables are migrated.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use skein_ledger::{Entry, Phase, State};
use skein_model::hash::Hash256;
use skein_model::ids::{NodeId, PolicyName, TableName};
use skein_model::pages::Granularity;
use skein_node::NodeHandle;
use skein_testing::scripted::World;

use super::holdings::Holdings;
use super::{Cause, VotersTrial};
use crate::crash_points::asking::Asking;
use crate::crash_points::trial::seed_of;
use crate::fleet::{Fleet, Setup};
use crate::machine::Machine;
use crate::net::FabricKind;
use crate::tape::Tape;

/// Every frame takes at least this long, so no step of a change falls between two checks.
const QUANTUM: Duration = Duration::from_millis(10);
/// A killed machine stays down for longer than its session and an election.
const AWAY: Duration = Duration::from_secs(4);
/// Everything that is waited for happens within this time.
const PATIENCE: Duration = Duration::from_secs(90);
/// A request is repeated after this time, because the machine that was asked may have been killed.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// The table that is published before the change.
const EARLIER: &str = "earlier";
/// The tables that are migrated during the change.
const LATER: [&str; 2] = ["later1", "later2"];
const VOTERS: usize = 3;

/// What one running node shows of a change of voters.
#[derive(Debug, PartialEq, Eq)]
struct Progress {
    voter_sets: Vec<BTreeSet<NodeId>>,
    leads: bool,
    has_earlier_documents: bool,
}

/// The entry that causes the change of voters.
struct Request {
    entry: Entry,
    is_acknowledged: Arc<AtomicBool>,
    repeat_at: Duration,
}

struct Course {
    trial: VotersTrial,
    fleet: Fleet,
    holdings: Holdings,
    request: Option<Request>,
    /// The machine that has left the fleet for good.
    gone: Option<usize>,
    /// The killed machine, and when it starts again.
    back: Option<(usize, Duration)>,
    /// One line for each point.
    trace: Vec<String>,
}

/// Returns the points that the trial has passed, and its outcome.
pub(super) fn run(trial: VotersTrial) -> (Vec<String>, Result<()>) {
    // All trials of one cause have the same history up to their kills.
    let seed = seed_of(trial.cause.name());
    let world = World::new(seed);
    let tape = Tape::new();
    let tables: Vec<TableName> = LATER.iter().chain([&EARLIER]).map(|name| TableName::new("db", *name)).collect();
    for (number, table) in (0_u64..).zip(&tables) {
        world.add_table(table, &[vec![number * 10], vec![number * 10 + 1], vec![number * 10 + 2]]);
    }
    let setup = Setup { machines: trial.cause.machines(), voters: VOTERS, fabric: FabricKind::Messages };
    let mut fleet = Fleet::new(seed, setup, &world, &tape);
    fleet.set_quantum(QUANTUM);
    fleet.machines.iter_mut().for_each(|machine| machine.config.granularity = Granularity::TINY);
    let mut course = Course {
        trial,
        fleet,
        holdings: Holdings::default(),
        request: None,
        gone: None,
        back: None,
        trace: Vec::new(),
    };
    let outcome = course.play().and_then(|()| {
        for table in &tables {
            ensure!(world.visible(table) == Some(world.source(table)), "{table} differs from its source");
        }
        let violations = [world.violations(), tape.contradictions()].concat();
        ensure!(violations.is_empty(), "{violations:?}");
        Ok(())
    });
    (course.trace, outcome)
}

fn policy(name: &str) -> String {
    format!(
        "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {name}, owner: team }}\nspec:\n  \
         source: {{ connection: legacy, include: [\"db.{name}*\"] }}\n  target: {{ connection: lake }}\n  \
         approval: {{ required: false }}\n"
    )
}

impl Course {
    fn play(&mut self) -> Result<()> {
        self.fleet.start(0);
        self.until("the founder has a session", |leader| leader.read(|state| state.active().count() == 1))?;
        self.ask("/v1/policies", policy(EARLIER))?;
        self.until("a table is published", |leader| leader.read(|state| state.count(Phase::Committed) == 1))?;
        let earlier = self.leader().context("no leader")?.read(State::documents);
        self.join()?;
        let leaver = self.cause_change()?;
        self.follow_change(leaver, &earlier)?;
        if let Some(kill) = self.trial.kill {
            ensure!(self.trace.len() >= kill.point, "the point was never reached");
        }
        Ok(())
    }

    fn join(&mut self) -> Result<()> {
        let machines = self.fleet.machines.len();
        for number in 1..machines {
            let answer = self.ask("/v1/fleet/tokens", json!({ "validSeconds": 3600 }).to_string())?;
            let token = answer["token"].as_str().context("an answer without a token")?.to_owned();
            self.fleet.machines[number].invitation = Some((self.fleet.at(0), token));
            self.fleet.start(number);
        }
        self.until("all have joined", |leader| leader.read(|state| state.active().count() == machines))
    }

    /// Returns the node that is going to lose its vote, if there is one.
    fn cause_change(&mut self) -> Result<Option<NodeId>> {
        if self.trial.cause == Cause::Growth {
            return Ok(None);
        }
        self.until("three nodes vote", |leader| leader.voters().len() == VOTERS && !leader.is_changing_voters())?;
        let leader = self.leader().context("no leader")?;
        let follower = self.fleet.machines.iter().find_map(|machine| {
            let node = machine.node()?.id();
            (node != leader.id() && leader.voters().contains(&node)).then_some((machine.number, node))
        });
        let (number, follower) = follower.context("no follower")?;
        let reason = "a trial".to_owned();
        match self.trial.cause {
            Cause::Drain => {
                self.propose(Entry::DrainRequested { node: leader.id(), drain: true, reason })?;
                return Ok(Some(leader.id()));
            }
            Cause::Removal => self.propose(Entry::MemberRemoved { node: follower, reason })?,
            Cause::Growth | Cause::Death => self.fleet.machines[number].crash(),
        }
        self.gone = Some(number);
        Ok(Some(follower))
    }

    /// The time from the cause until the later tables begin, so that their documents are written during the change.
    fn quiet_time(&self) -> Duration {
        Duration::from_millis(match self.trial.cause {
            Cause::Drain | Cause::Removal => 0,
            Cause::Growth => 1_800,
            Cause::Death => 2_700,
        })
    }

    /// Counts the points and kills the trial's machine, until the change is complete and all tables are published.
    fn follow_change(&mut self, leaver: Option<NodeId>, earlier: &[Hash256]) -> Result<()> {
        let give_up = self.fleet.now + PATIENCE;
        let mut ask_at = self.fleet.now + self.quiet_time();
        let mut before = self.progress(earlier);
        loop {
            self.pass()?;
            let now = self.fleet.now;
            ensure!(now < give_up, "the change of voters or the migrations never end: {before:?}");
            let progress = self.progress(earlier);
            if progress != before {
                let documents = self.leader().map(|leader| leader.read(State::documents).len());
                self.trace.push(format!("{now:?}, {documents:?} documents: {progress:?}"));
                self.kill_if_due();
            }
            before = progress;
            if let Some((number, _)) = self.back.take_if(|(_, at)| *at <= now) {
                self.fleet.start(number);
            }
            let Some(leader) = self.leader() else { continue };
            if now >= ask_at && !leader.read(|state| state.policies().contains_key(&PolicyName::from("later"))) {
                self.post("/v1/policies", policy("later"))?;
                ask_at = now + ASK_AGAIN;
            }
            self.repeat_unanswered_request()?;
            let voters = leader.voters();
            let is_changed = voters.len() == VOTERS && leaver.is_none_or(|leaver| !voters.contains(&leaver));
            let is_published = leader.read(|state| state.count(Phase::Committed) == LATER.len() + 1);
            if is_changed && !leader.is_changing_voters() && is_published && self.back.is_none() {
                ensure!(!leader.read(State::has_missing_documents), "documents are recorded as missing");
                return Ok(());
            }
        }
    }

    fn kill_if_due(&mut self) {
        let Some(kill) = self.trial.kill.filter(|kill| kill.point == self.trace.len()) else { return };
        self.fleet.machines[kill.machine].crash();
        if self.gone != Some(kill.machine) {
            self.back = Some((kill.machine, self.fleet.now + AWAY));
        }
    }

    fn progress(&self, earlier: &[Hash256]) -> Vec<Option<Progress>> {
        let of = |node: &Arc<NodeHandle>| Progress {
            voter_sets: node.ledger().raft_view().voter_sets,
            leads: node.leads(),
            has_earlier_documents: earlier.iter().all(|document| self.holdings.holds(node.id(), document)),
        };
        self.fleet.machines.iter().map(|machine| machine.node().map(of)).collect()
    }

    /// Lets a quantum pass, and checks the documents.
    fn pass(&mut self) -> Result<()> {
        self.fleet.pass();
        self.holdings.read(&self.fleet)?;
        for machine in &mut self.fleet.machines {
            match machine.gave_up() {
                Some(_) if self.gone == Some(machine.number) => machine.crash(),
                Some(why) => bail!("machine {} gave up: {why}", machine.number),
                None => {}
            }
        }
        self.leader().map_or(Ok(()), |leader| self.holdings.check(&leader))
    }

    /// The leader of the newest term.
    fn leader(&self) -> Option<Arc<NodeHandle>> {
        let leaders = self.fleet.machines.iter().filter_map(|machine| machine.node()).filter(|node| node.leads());
        leaders.max_by_key(|node| node.ledger().raft_view().term).cloned()
    }

    fn until(&mut self, what: &str, holds: impl Fn(&NodeHandle) -> bool) -> Result<()> {
        let give_up = self.fleet.now + PATIENCE;
        while !self.leader().is_some_and(|leader| holds(&leader)) {
            self.pass()?;
            ensure!(self.fleet.now < give_up, "never: {what}");
        }
        Ok(())
    }

    fn leading_machine(&self) -> Result<&Machine> {
        let leads = |machine: &&Machine| machine.node().is_some_and(|node| node.leads());
        self.fleet.machines.iter().find(leads).context("no leader")
    }

    fn propose(&mut self, entry: Entry) -> Result<()> {
        let ledger = self.leader().context("no leader")?.ledger().clone();
        let is_acknowledged = Arc::new(AtomicBool::new(false));
        let repeat_at = self.fleet.now + ASK_AGAIN;
        self.request = Some(Request { entry: entry.clone(), is_acknowledged: is_acknowledged.clone(), repeat_at });
        self.leading_machine()?.spawn(async move {
            let answer = ledger.propose(entry, "trial").await;
            is_acknowledged.store(answer.is_ok(), Ordering::Relaxed);
        });
        Ok(())
    }

    /// A leader can die before it has replicated the request. An acknowledged request is never repeated, so its loss fails the trial.
    fn repeat_unanswered_request(&mut self) -> Result<()> {
        let now = self.fleet.now;
        match self.request.take_if(|request| request.repeat_at <= now) {
            Some(request) if !request.is_acknowledged.load(Ordering::Relaxed) => self.propose(request.entry),
            _ => Ok(()),
        }
    }

    fn post(&self, path: &str, body: String) -> Result<Asking> {
        Asking::post(self.leading_machine()?, path, body).context("the leader has no token")
    }

    fn ask(&mut self, path: &str, body: String) -> Result<Value> {
        let asking = self.post(path, body)?;
        loop {
            self.pass()?;
            match asking.take() {
                Some((200..300, text)) => return Ok(serde_json::from_str(&text)?),
                Some((status, text)) => bail!("{path}: {status} {text}"),
                None => {}
            }
        }
    }
}
