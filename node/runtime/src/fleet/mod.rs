//! The fleet as one node takes part in it: its session, what it hears of the others, what it gives and takes.
//!
//! In: a fabric, the ledger. Out: sessions kept and expired, voters chosen, work that moves.
//! Not here: the state that these tasks share (`core::membership`), decisions (`skein_decisions::fleet`), sockets (`fabric`).
//!
//! A node that is alone has the same parts, and nobody to talk to.

mod admission;
mod copies;
mod declaration;
mod drain;
mod frame_router;
mod gossip;
mod guests;
pub(crate) mod history;
mod leader;
mod log;
pub mod observe;
mod rejoin;
mod scaling;
mod sealing;
mod session;
mod steal;
pub mod view;

use std::sync::Arc;
use std::time::Duration;

use crate::core::Core;
use crate::task::Task;
pub use admission::certificates;
pub use admission::issue_token;
pub use admission::sign_api;
pub use admission::{JOIN_TOKEN_FILE, PEERS_FILE};
pub use drain::{finish_borrowed, hand_over};
pub use frame_router::FrameRouter;
pub use history::history;
pub use log::of_migration as log_of;
pub use log::storing::flush_warnings;
pub use rejoin::come_back;
pub use view::{age_millis, has_quorum, view};

/// Starts what a node does for the fleet all the time. The tasks end when this is dropped.
pub fn start(core: &Arc<Core>) -> Vec<Task> {
    let mut tasks = vec![
        Task::start(session::keep(core.clone())),
        Task::start(leader::serve(core.clone())),
        Task::start(sealing::keep(core.clone())),
        Task::start(copies::keep(core.clone())),
        Task::start(view::bottleneck::sample(core.clone())),
    ];
    if core.env.log.warnings().is_some() {
        tasks.push(Task::start(log::storing::run(core.clone())));
    }
    if core.config.name.is_some()
        || core.env.network.host_name().is_some()
        || core.fleet.config.advertise.is_some()
        || core.ledger.read(|state| state.member(core.node).is_some_and(|own| own.name.is_some()))
    {
        tasks.push(Task::start(session::naming::record(core.clone())));
    }
    if declaration::is_needed(core) {
        tasks.push(Task::start(declaration::keep(core.clone())));
    }
    if core.fleet.peers.fabric().is_some() {
        tasks.push(Task::start(gossip::talk(core.clone())));
        tasks.push(Task::start(steal::look_for_work(core.clone())));
        tasks.push(Task::start(drain::watch(core.clone())));
        tasks.push(Task::start(frame_router::follow(core.clone())));
        tasks.push(Task::start(admission::keep_certificate(core.clone())));
        tasks.push(Task::start(admission::key_sharing::keep_shared(core.clone())));
        let founder = core.clone();
        tasks.push(Task::start(async move { admission::issue_first(&founder).await }));
        tasks.extend(core.config.scaling.clone().map(|config| Task::start(scaling::serve(core.clone(), config))));
    }
    tasks
}

/// How long a goodbye may take: what is not told is found out by the others.
const GOODBYE: Duration = Duration::from_secs(5);
/// How long a leaving voter waits until another one votes in its place.
const REPLACED: Duration = Duration::from_secs(8);

/// Tells the fleet that this node leaves: its place among the voters is taken, its documents are copied, what it owns is adopted.
pub async fn say_goodbye(core: &Core) {
    let Some(session) = core.session_number() else { return };
    // Without a quorum nobody hears a goodbye: the others find out.
    if core.other_nodes().is_empty() || !has_quorum(core) {
        return;
    }
    let votes = || core.ledger.raft_view().voters.contains(&core.node);
    let replaced = async {
        while votes() {
            core.ledger.raft_changed().await;
        }
    };
    if votes() && tokio::time::timeout(REPLACED, replaced).await.is_err() {
        tracing::info!("this node leaves while it votes: it is replaced later");
    }
    copies::hand_over(core).await;
    let entry = skein_ledger::Entry::SessionClosed { node: core.node, session };
    match tokio::time::timeout(GOODBYE, core.record(entry)).await {
        Ok(Ok(_)) => {}
        Ok(Err(error)) => tracing::warn!(%error, "the session was not closed; it will expire"),
        Err(_) => tracing::warn!("the session was not closed in time; it will expire"),
    }
}
