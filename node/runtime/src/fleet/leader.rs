//! The leader ends the sessions of silent nodes, records the faults of hosts, and keeps the voters.
//!
//! In: heartbeats, gossip, the ledger's members, the consensus' own view. Out: entries, changes of the membership. Holds:
//! when each node was heard last, from the moment on that this node leads. Not here: deciding (`fleet::expiry`,
//! `fleet::voters`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::fleet::conditions::stall_millis;
use skein_decisions::fleet::expiry::{self, MassDeath, SessionView};
use skein_decisions::fleet::voters::{self, Candidate, Change, Rules};
use skein_decisions::scaling::{self, Voting};
use skein_ledger::fitness::Obstacle;
use skein_ledger::members::HostFault;
use skein_ledger::{Entry, Member, Standing};
use skein_model::defects::{self, Defect};
use skein_model::ids::{NodeId, SessionNo};
use skein_node_cluster::ledger::{LedgerError, PreparedVoters, RaftView};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::admission::key_sharing;
use super::history;
use crate::core::Core;
use crate::task::Task;
use skein_node_config::ProviderConfig;

/// The leader looks this often.
const LOOK: Duration = Duration::from_millis(250);
/// Session times after which a node that said goodbye is not waited for any more.
const GONE_SESSIONS: u64 = 12;
/// A node that was removed gets the entry that says so within this time; then it gets nothing more.
const TOLD_MILLIS: u64 = 3000;
/// Pause between attempts to let another node lead: nothing is recorded during one.
const HAND_OVER_PAUSE: Duration = Duration::from_secs(20);
/// A learner that lacks no more entries than this keeps up.
const NEARLY: u64 = 512;

/// What the leader remembers while its node leads.
struct LeaderTerm {
    term: u64,
    since: Duration,
    mass: MassDeath,
    /// Since when each node has been alive without a break.
    alive_since: BTreeMap<NodeId, Duration>,
    /// The last session that was seen of each node.
    sessions: BTreeMap<NodeId, SessionNo>,
    /// Until then it does not try again to let another node lead.
    leads_until: Duration,
    preparation: Option<Preparation>,
}

/// Copies the authority's key and the documents to future voters. It is a task of its own, because sessions must go on expiring meanwhile.
struct Preparation {
    voters: BTreeSet<NodeId>,
    outcome: oneshot::Receiver<Result<PreparedVoters, LedgerError>>,
    _task: Task,
}

impl Preparation {
    fn start(core: &Arc<Core>, voters: BTreeSet<NodeId>) -> Self {
        let (done, outcome) = oneshot::channel();
        let core = core.clone();
        let wanted = voters.clone();
        let task = Task::start(async move {
            let prepared = async {
                key_sharing::prepare_voters(&core, &wanted).await?;
                core.ledger.prepare_voters(wanted).await
            };
            // Ignore send errors: the leader wants other voters by now.
            let _ = done.send(prepared.await);
        });
        Self { voters, outcome, _task: task }
    }
}

/// Serves for as long as the node runs; does something only while it leads.
pub(super) async fn serve(core: Arc<Core>) {
    let mut leadership: Option<LeaderTerm> = None;
    loop {
        sleep(LOOK).await;
        // Every node remembers, whoever leads.
        history::look(&core);
        let raft = core.ledger.raft_view();
        // Silence counts only from the moment at which this node accepts heartbeats.
        if raft.leader != Some(core.node) || !core.ledger.has_applied_earlier_terms() {
            leadership = None;
            continue;
        }
        let now = core.monotonic();
        if leadership.as_ref().is_none_or(|leadership| leadership.term != raft.term) {
            core.fleet.heard.clear();
            tracing::info!(term = raft.term, "this node leads");
            core.metrics.count(|stats| stats.elections_won += 1);
            leadership = Some(LeaderTerm {
                term: raft.term,
                since: now,
                mass: MassDeath::default(),
                alive_since: BTreeMap::new(),
                // These sessions are not new, so they are no sign of life: the status must go on naming a node that is lost.
                sessions: core
                    .ledger
                    .read(|state| state.active().map(|member| (member.node, member.session)).collect()),
                leads_until: now,
                preparation: None,
            });
        }
        let Some(leadership) = &mut leadership else { continue };
        if let Err(error) = expire(&core, leadership, now).await {
            tracing::warn!(%error, "sessions cannot be expired now");
        }
        if let Err(error) = record_faults(&core).await {
            tracing::warn!(%error, "the faults of hosts cannot be recorded now");
        }
        if let Err(error) = keep_voters(&core, leadership, &raft, now).await {
            tracing::debug!(%error, "the voters cannot be changed now");
        }
    }
}

fn silent_millis(core: &Core, leadership: &LeaderTerm, node: NodeId, now: Duration) -> u64 {
    let heard = core.fleet.heard.at(node).unwrap_or_default().max(leadership.since);
    u64::try_from(now.saturating_sub(heard).as_millis()).unwrap_or(u64::MAX)
}

/// Ends the sessions of nodes that were silent for too long.
async fn expire(core: &Core, leadership: &mut LeaderTerm, now: Duration) -> Result<(), LedgerError> {
    if core.fleet.peers.fabric().is_none() {
        return Ok(());
    }
    let active: Vec<Member> = core.ledger.read(|state| state.active().cloned().collect());
    // Opening a session is a sign of life. Its first heartbeat may come after this look.
    for member in &active {
        let is_new = leadership.sessions.insert(member.node, member.session) != Some(member.session);
        if is_new && !defects::is(Defect::NewSessionExpires) {
            core.fleet.heard.note(member.node, now);
        }
    }
    let views: Vec<SessionView> = active
        .iter()
        .map(|member| SessionView {
            node: member.node,
            silent_millis: silent_millis(core, leadership, member.node, now),
            draining: member.draining,
        })
        .collect();
    let now_millis = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    let verdict = expiry::decide(&views, core.fleet.config.session_millis, &mut leadership.mass, now_millis);
    if verdict.expire.is_empty() {
        return Ok(());
    }
    let sessions: Vec<_> = active
        .iter()
        .filter(|member| verdict.expire.contains(&member.node))
        .map(|member| (member.node, member.session))
        .collect();
    for (node, session) in &sessions {
        tracing::warn!(%node, %session, mass = verdict.mass, "the node is silent: its work goes to others");
    }
    core.metrics.count(|stats| stats.sessions_expired += sessions.len() as u64);
    core.record(Entry::SessionsExpired { sessions, mass: verdict.mass }).await.map(|_| ())
}

/// Records the faults that have begun or ended.
async fn record_faults(core: &Core) -> Result<(), LedgerError> {
    let changes = core.ledger.read(|state| core.fleet.heard.conditions().changes(state));
    for (node, faults) in changes {
        for fault in &faults {
            let problem = core.ledger.read(|state| state.obstacle_problem(node, &Obstacle::Sick(fault.clone())));
            tracing::warn!(%node, why = %problem.why, next = %problem.next, "a host has a fault");
        }
        core.record(Entry::FaultsFound(node, faults)).await?;
    }
    Ok(())
}

/// One step towards the voters that the fleet should have.
async fn keep_voters(
    core: &Arc<Core>,
    leadership: &mut LeaderTerm,
    raft: &RaftView,
    now: Duration,
) -> Result<(), LedgerError> {
    if core.fleet.peers.fabric().is_none() {
        return Ok(());
    }
    if let Some(voters) = voters::completing(&raft.voter_sets, core.node)
        && !defects::is(Defect::VoterChangeLeftOpen)
    {
        tracing::debug!(?voters, "completing an interrupted change of voters");
        return change_when_prepared(core, leadership, voters).await;
    }
    // A voter that has rejoined under a new id counts as stopped until another node can take its vote, so three voters stay three.
    let (replaced, members): (Vec<Member>, Vec<Member>) = core.ledger.read(|state| {
        let is_replaced =
            |member: &Member| raft.voters.contains(&member.node) && state.successor(member.node).is_some();
        state.members().values().cloned().partition(is_replaced)
    });
    if let Some(gone) = removed(&members, raft, core.now()) {
        let mut voters = raft.voters.clone();
        return if voters.remove(&gone) && !voters.is_empty() {
            change_voters(core, leadership, raft, voters, now).await
        } else {
            core.ledger.remove_learners(BTreeSet::from([gone])).await
        };
    }
    let live = core.fleet.gossip.live();
    let voting = voting(core);
    let candidates: Vec<Candidate> = members
        .iter()
        .filter(|member| member.standing != Standing::Removed)
        .map(|member| {
            let candidate = candidate(core, leadership, raft, member, live.contains_key(&member.node), now);
            // A draining node is never promoted, and gives up its vote as soon as another can take it.
            Candidate { draining: candidate.draining || member.pooled && !voting.pool, ..candidate }
        })
        .chain(replaced.iter().map(|member| Candidate {
            node: member.node,
            gone: true,
            is_voter: true,
            ..Candidate::default()
        }))
        .collect();
    let rules = Rules { most: voting.most, stable_millis: core.fleet.config.stable_millis };
    let mut change = voters::next(&candidates, core.node, rules);
    if let Some(Change::Voters(voters)) = change {
        change_voters(core, leadership, raft, voters, now).await?;
        if leadership.preparation.is_none() {
            return Ok(());
        }
        change = voters::next_for_learners(&candidates);
    } else {
        leadership.preparation = None;
    }
    match change {
        None | Some(Change::Voters(_)) => Ok(()),
        Some(Change::AddLearner(node)) => {
            let address = members.iter().find(|member| member.node == node).map(|member| member.seat.address.clone());
            tracing::info!(%node, "adding the node as a learner");
            core.ledger.add_learner(node, &address.unwrap_or_default()).await
        }
        Some(Change::RemoveLearner(node)) => core.ledger.remove_learners(BTreeSet::from([node])).await,
    }
}

fn voting(core: &Core) -> Voting {
    let most = core.fleet.config.voters;
    let Some(config) = &core.config.scaling else { return Voting { most, pool: false } };
    // Nobody would restart processes that the leader needs for its quorum.
    let min_nodes =
        if matches!(config.provider, ProviderConfig::Process { .. }) { 1 } else { config.settings.min_nodes };
    core.ledger.read(|state| scaling::voting(state, min_nodes, most))
}

/// Makes these the voters. A leader that is none of them lets another one lead first, which then takes its vote.
async fn change_voters(
    core: &Arc<Core>,
    leadership: &mut LeaderTerm,
    raft: &RaftView,
    wanted: BTreeSet<NodeId>,
    now: Duration,
) -> Result<(), LedgerError> {
    if let Some(voters) = voters::proposed(&raft.voters, wanted, core.node) {
        return change_when_prepared(core, leadership, voters).await;
    }
    if now < leadership.leads_until {
        return Ok(());
    }
    tracing::info!("handing over leadership");
    leadership.leads_until = now + HAND_OVER_PAUSE;
    core.ledger.hand_over().await
}

/// Changes the voters if they hold the documents. Otherwise the preparation goes on, and the leader's next turn decides again.
async fn change_when_prepared(
    core: &Arc<Core>,
    leadership: &mut LeaderTerm,
    voters: BTreeSet<NodeId>,
) -> Result<(), LedgerError> {
    leadership.preparation.take_if(|preparation| preparation.voters != voters);
    let preparation = leadership.preparation.get_or_insert_with(|| Preparation::start(core, voters.clone()));
    let Ok(outcome) = timeout(LOOK, &mut preparation.outcome).await else { return Ok(()) };
    leadership.preparation = None;
    let prepared = outcome.unwrap_or(Err(LedgerError::Stopping)).inspect_err(|error| {
        tracing::warn!(?voters, %error, "the voters stay as they are until the new ones hold the documents");
    })?;
    tracing::info!(?voters, "other voters");
    core.metrics.count(|stats| stats.voter_changes += 1);
    core.ledger.change_voters(prepared).await
}

/// A node of the consensus that is no member any more.
fn removed(members: &[Member], raft: &RaftView, now: u64) -> Option<NodeId> {
    let gone = members.iter().filter(|member| member.standing == Standing::Removed);
    let mut told = gone.filter(|member| member.changed_at.saturating_add(TOLD_MILLIS) <= now).map(|member| member.node);
    told.find(|node| raft.voters.contains(node) || raft.learners.contains(node))
}

fn candidate(
    core: &Core,
    leadership: &mut LeaderTerm,
    raft: &RaftView,
    member: &Member,
    gossips: bool,
    now: Duration,
) -> Candidate {
    let node = member.node;
    let mut silent = silent_millis(core, leadership, node, now);
    if member.faults.contains(&HostFault::Stalled)
        && member.standing == Standing::Active
        && (raft.voters.contains(&node) || raft.learners.contains(&node))
    {
        // Its heartbeats arrive, but the log gets no answers from it.
        silent = silent.max(stall_millis(core.fleet.config.session_millis)).max(core.fleet.config.stable_millis);
    }
    let alive = match member.standing {
        // Half a session: a voter should be replaced soon, but not for one lost packet.
        Standing::Active => silent < core.fleet.config.session_millis / 2,
        Standing::Admitted => true,
        Standing::Expired | Standing::Left => gossips,
        Standing::Removed => false,
    };
    let since = if alive { *leadership.alive_since.entry(node).or_insert(now) } else { now };
    if !alive {
        leadership.alive_since.remove(&node);
    }
    let steady = matches!(member.standing, Standing::Active);
    let stable = now.saturating_sub(since);
    let matched = raft.matched.get(&node).copied().unwrap_or_default();
    Candidate {
        node,
        alive,
        silent_millis: if alive { 0 } else { silent },
        // One without a session votes never.
        stable_millis: if steady { u64::try_from(stable.as_millis()).unwrap_or(u64::MAX) } else { 0 },
        draining: member.draining || core.fleet.gossip.is_leaving(node),
        gone: member.standing == Standing::Left && !alive && silent > core.fleet.config.session_millis * GONE_SESSIONS,
        zone: member.seat.zone.clone(),
        is_voter: raft.voters.contains(&node),
        is_learner: raft.learners.contains(&node),
        caught_up: matched.saturating_add(NEARLY) >= raft.last_log,
    }
}
