//! A node's session: it opens one, tells the leader again and again that it lives, and acts for nobody without one.
//!
//! In: the leader's answers, the clock. Out: whether this node may act. Holds: the session's number and when the leader
//! answered last. A node stops by itself before others may take its place: time is looked at again at each effect, so
//! that a process that was stopped for a minute finds out before it does anything. Not here: expiring others (`leader`).

pub(super) mod health;
pub(super) mod naming;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use skein_decisions::fleet::conditions::{HostCondition, LeaderPosition, stall_millis};
use skein_ledger::fold::Fold;
use skein_ledger::members::HostFault;
use skein_ledger::{Answer, Entry, Standing};
use skein_model::defects::{self, Defect};
use skein_model::problem::{Code, Problem};
use skein_node_cluster::host::FileMode;
use skein_node_cluster::ledger::ROUND_TRIP_LIMIT;
use skein_rpc::calls::{Heartbeat, Pulse};
use skein_wire::Kind;
use tokio::time::sleep;

use crate::core::membership::session::SessionState;
use crate::core::{ACTOR, Core};
use crate::task::Task;

/// Heartbeats within one session time: several may be lost.
const BEATS_PER_SESSION: u32 = 6;
/// Pause after an unanswered heartbeat, while the node still has work to lose. A new leader refuses heartbeats until a majority follows it.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Pause after a session could not be opened.
const OPEN_PAUSE: Duration = Duration::from_millis(200);

/// Keeps a session for as long as the node runs.
pub(super) async fn keep(core: Arc<Core>) {
    let session = &core.fleet.session;
    let beat = Duration::from_millis(core.fleet.config.session_millis) / BEATS_PER_SESSION;
    let mut state = session.watch();
    let _probes = (!session.alone).then(|| Task::start(health::watch_all(core.clone())));
    loop {
        let now = core.monotonic();
        if core.ledger.read(|state| state.standing_of(core.node) == Some(Standing::Removed)) {
            tracing::warn!(node = %core.node, "this node was removed from the fleet");
            session.removed(now);
        }
        session.tell(now);
        if *state.borrow_and_update() == SessionState::Removed {
            return;
        }
        if session.number().is_none() {
            if let Err(problem) = open(&core).await {
                tracing::info!(code = %problem.code, why = %problem.why, "no session yet");
                sleep(OPEN_PAUSE).await;
            }
            continue;
        }
        if session.alone {
            return;
        }
        // An election takes most of the time until a node fences itself, so the new leader is called at once.
        tokio::select! {
            biased;
            () = core.ledger.leader_changed(core.ledger.leader()) => {}
            () = pulse_and_pause(&core, beat) => {}
        }
    }
}

/// Opens a session.
async fn open(core: &Core) -> Result<(), Problem> {
    let session = &core.fleet.session;
    let sent = core.monotonic();
    let attempt = session.count_attempt();
    let number = core.ledger.boot().session_number(&core.env, attempt).await?;
    let entry = Entry::SessionOpened { node: core.node, session: number, seat: core.seat() };
    match core.ledger.propose(entry, ACTOR).await {
        Ok((_, Answer::Refused(problem))) if problem.code == Code::NodeRemoved => {
            tracing::error!(code = %problem.code, why = %problem.why, next = %problem.next, "this node was removed");
            session.removed(core.monotonic());
            Err(problem)
        }
        // Every attempt has a higher number than all before it, unless the data folder has gone back.
        Ok((_, Answer::Unchanged | Answer::Refused(Problem { code: Code::NoSession, .. })))
            if !core.ledger.is_leader() =>
        {
            core.ledger.mark_outdated();
            Err(skein_node_cluster::ledger::LedgerError::OutdatedCopy.problem())
        }
        Ok((_, Answer::Refused(problem))) => Err(problem),
        Ok(_) => {
            session.opened(number, sent);
            tracing::info!(node = %core.node, session = %number, "session opened");
            session.tell(core.monotonic());
            if let Some(why) = core.ledger.read(Fold::pending_upgrade) {
                tracing::warn!(why, "this node waits for the upgrade of others");
            }
            remember_peers(core).await;
            Ok(())
        }
        Err(error) => Err(error.problem()),
    }
}

/// Writes down where the others are, for a start without a ledger.
pub(super) async fn remember_peers(core: &Core) {
    if core.fleet.session.alone {
        return;
    }
    let addresses: Vec<String> = core.ledger.read(|state| {
        let others = state.active_except(core.node);
        let mut lines = Vec::new();
        for member in others {
            lines.push(member.seat.address.clone());
            // The IP address behind a name serves while DNS is down.
            lines.extend(core.fleet.peers.address(member.node).map(|address| address.to_string()));
        }
        lines.dedup();
        lines
    });
    if addresses.is_empty() {
        return;
    }
    let (env, text) = (core.env.clone(), addresses.join("\n") + "\n");
    let write = move || env.files.write(super::PEERS_FILE, text.as_bytes(), FileMode::Shared);
    if let Err(error) = core.env.blocking.call(write).await.unwrap_or_else(|error| Err(std::io::Error::other(error))) {
        tracing::warn!(%error, "the addresses of the members are not written down");
    }
}

/// Sends one heartbeat, and waits until the next one is due.
async fn pulse_and_pause(core: &Core, interval: Duration) {
    let session = &core.fleet.session;
    let Some(number) = session.number() else { return };
    let sent = core.monotonic();
    let heartbeat = Heartbeat { node: core.node, session: number, condition: condition(core) };
    let deadline = interval.max(ROUND_TRIP_LIMIT);
    let pulse = match core.ledger.leader() {
        None => None,
        Some(leader) if leader == core.node => may_answer(core).then(|| beat(core, &heartbeat)),
        Some(leader) => match core.fleet.peers.call(leader, Kind::Heartbeat, &heartbeat, deadline).await {
            Ok(pulse) => Some(pulse),
            Err(error) => {
                tracing::debug!(%error, %leader, "heartbeat");
                None
            }
        },
    };
    let now = core.monotonic();
    let is_urgent = pulse.is_none() && session.may_act(now);
    let is_behind = pulse == Some(Pulse::Stalled);
    if !core.fleet.health.is_behind.swap(is_behind, Ordering::Relaxed) && is_behind {
        tracing::warn!("this node's ledger has stalled: it does no work until it has caught up");
    }
    match pulse {
        Some(Pulse::Alive) => session.acked(sent, now),
        Some(Pulse::AliveAt(index)) => {
            core.fleet.health.leader_applied.store(index, Ordering::Relaxed);
            session.acked(sent, now);
        }
        Some(Pulse::Over) => {
            tracing::warn!(session = %number, "the session is over: work under way is given up, another session is opened");
            session.over(now);
        }
        Some(Pulse::Stalled) | None => session.tell(now),
    }
    sleep(if is_urgent { RETRY_PAUSE } else { interval }).await;
}

/// This node's report on itself, which an earlier format may have no room for.
fn condition(core: &Core) -> Option<HostCondition> {
    if !core.ledger.is_upgraded() {
        return None;
    }
    let mut faults = core.fleet.health.faults();
    if core.disk_hangs() {
        faults.push(HostFault::Stalled);
    }
    Some(HostCondition { applied: *core.ledger.watch().borrow(), wall_millis: core.env.clock.wall_millis(), faults })
}

/// Whether this node knows which sessions are open. A leader without a quorum may have been replaced, and a new one may not have
/// applied the last entries of its predecessor.
pub(super) fn may_answer(core: &Core) -> bool {
    core.ledger.is_leader() && super::has_quorum(core) && core.ledger.has_applied_earlier_terms()
}

/// What a leader says to a heartbeat.
pub(super) fn beat(core: &Core, heartbeat: &Heartbeat) -> Pulse {
    let now = core.monotonic();
    core.ledger.read_at(|applied, state| {
        let member = state.member(heartbeat.node);
        let Some(member) = member.filter(|one| one.session == heartbeat.session && one.standing == Standing::Active)
        else {
            return Pulse::Over;
        };
        // A stalled node keeps its session. Otherwise it would open one after another, and get tables with each.
        core.fleet.heard.note(heartbeat.node, now);
        let Some(condition) = &heartbeat.condition else { return Pulse::Alive };
        let leader = LeaderPosition { applied, now: u64::try_from(now.as_millis()).unwrap_or(u64::MAX) };
        let limit = stall_millis(core.fleet.config.session_millis);
        let has_stalled = core.fleet.heard.conditions().hear(member, condition, leader, limit);
        if has_stalled && !defects::is(Defect::SicknessIgnored) { Pulse::Stalled } else { Pulse::AliveAt(applied) }
    })
}
