//! A follower that is so far behind that the leader's log does not reach back to it.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use skein_model::ids::NodeId;
use skein_node_cluster::fabric::{CallError, Fabric};
use skein_node_cluster::ledger::{Boot, Ledger, LedgerError, Peers};
use skein_testing::memory::MemoryHost;
use tokio::time::timeout;

use crate::support::{Registry, env, open, run, small};

const ADDRESS: &str = "127.0.0.1:7401";
/// In virtual time.
const DEADLINE: Duration = Duration::from_secs(60);
/// Far more than the leader keeps in its log.
const MISSED_PROPOSALS: usize = 20;

/// Takes the leader's calls straight to the follower, while there is one.
#[derive(Debug, Default)]
struct Link(Mutex<Option<Registry>>);

impl Link {
    fn connect(&self, follower: Option<&Registry>) {
        *self.0.lock().unwrap() = follower.cloned();
    }
}

#[async_trait]
impl Fabric for Link {
    fn address(&self) -> SocketAddr {
        ADDRESS.parse().unwrap()
    }

    async fn call(&self, _: SocketAddr, _: Option<NodeId>, frame: Vec<u8>, _: Duration) -> Result<Vec<u8>, CallError> {
        let follower = self.0.lock().unwrap().clone();
        let follower = follower.ok_or_else(|| CallError::Unreachable { why: "the follower is away".to_owned() })?;
        let kind = skein_wire::kind_of(&frame).unwrap();
        follower.answer(kind, &frame).await.unwrap().map_err(CallError::Refused)
    }

    fn cast(&self, _: SocketAddr, _: Vec<u8>) {}

    fn fault(&self, _: SocketAddr, _: Option<NodeId>) -> Option<skein_node_cluster::fabric::DialFault> {
        None
    }

    fn round_trip(&self, _: SocketAddr) -> Option<Duration> {
        None
    }

    fn forget(&self, _: NodeId) {}

    async fn close(&self) {}
}

/// The proposals that the leader and the follower have before the fault.
#[derive(Debug, Clone, Copy)]
struct History {
    /// The proposals that the follower received before it fell behind.
    shared_proposals: usize,
    /// With one text the snapshot is a single frame, and with many it is a stream.
    distinct_texts: usize,
}

fn histories() -> impl Iterator<Item = History> {
    [(0, 1), (0, 100), (1, 1), (7, 1), (7, 100)]
        .into_iter()
        .map(|(shared_proposals, distinct_texts)| History { shared_proposals, distinct_texts })
}

async fn open_leader(host: &MemoryHost, link: &Arc<Link>) -> Registry {
    Ledger::open_watched(&env(host), small(), Peers::through(link.clone()), Vec::new()).await.unwrap()
}

/// Waits until the follower has the leader's state, or has stopped. Returns whether it has the state.
async fn catches_up(follower: &Registry, leader: &Registry) -> bool {
    let newest = leader.read_at(|index, _| index);
    let mut applied = follower.watch();
    let waiting = async {
        tokio::select! {
            _ = applied.wait_for(|index| *index >= newest) => true,
            _ = follower.stopped() => false,
        }
    };
    timeout(DEADLINE, waiting).await.expect("the follower neither catches up nor stops")
}

/// Lets a follower fall behind, calls `prepare_fault` for its machine, and lets it receive a snapshot. After a power cut, the
/// follower must open with its own ledger and catch up. Returns whether the fault struck.
fn survives(history: History, seed: u64, prepare_fault: impl FnOnce(&MemoryHost)) -> bool {
    let leader_host = MemoryHost::new(0);
    let follower_host = MemoryHost::new(seed);
    let node = Boot::new(&env(&follower_host)).join(&env(&follower_host)).unwrap().node;
    let link = Arc::new(Link::default());
    let struck = run(seed, async {
        let leader = open_leader(&leader_host, &link).await;
        let propose = async |count: usize| {
            for number in 0..count {
                leader.propose(format!("{}", number % history.distinct_texts), "test").await.unwrap();
            }
        };
        let follower = open(&follower_host).await.unwrap();
        link.connect((history.shared_proposals > 0).then_some(&follower));
        leader.add_learner(node, ADDRESS).await.unwrap();
        propose(history.shared_proposals).await;
        assert!(catches_up(&follower, &leader).await);
        link.connect(None);
        propose(MISSED_PROPOSALS).await;

        prepare_fault(&follower_host);
        link.connect(Some(&follower));
        let caught_up = catches_up(&follower, &leader).await;
        let struck = !follower_host.storage.inflicted().is_empty();
        assert!(caught_up || struck, "the follower stopped without a fault");
        follower_host.storage.crash();
        link.connect(None);
        leader.shutdown().await.unwrap();
        struck
    });
    if !struck {
        return false;
    }
    follower_host.storage.restart();
    run(seed, async {
        let case = format!("{history:?}, fault {seed}");
        let follower = open(&follower_host).await.unwrap_or_else(|error| panic!("{case}: {error}"));
        link.connect(Some(&follower));
        let leader = open_leader(&leader_host, &link).await;
        leader.propose("afterwards".to_owned(), "test").await.unwrap();
        assert!(catches_up(&follower, &leader).await, "{case}: {}", follower.stopped().await);
        assert_eq!(follower.digest().unwrap(), leader.digest().unwrap(), "{case}");
        link.connect(None);
    });
    true
}

#[test]
fn a_follower_survives_a_crash_at_every_disk_operation_of_receiving_a_snapshot() {
    for history in histories() {
        let crashes = (1..).take_while(|k| survives(history, *k, |host| host.storage.crash_at(*k))).count();
        assert!(crashes >= 5, "{history:?}: only {crashes} crashes");
    }
}

#[test]
fn a_follower_survives_the_failure_of_every_sync_of_receiving_a_snapshot() {
    for history in histories() {
        let failures = (1..).take_while(|k| survives(history, *k, |host| host.storage.fail_sync_at(*k))).count();
        assert!(failures >= 2, "{history:?}: only {failures} failures");
    }
}

#[test]
fn a_follower_that_was_restored_from_an_older_copy_stops_and_skips_no_entries() {
    let leader_host = MemoryHost::new(0);
    let follower_host = MemoryHost::new(1);
    let older_copy = MemoryHost::new(2);
    let boot = Boot::new(&env(&follower_host)).join(&env(&follower_host)).unwrap();
    Boot::replace(&env(&older_copy), boot.node).unwrap();
    run(0, async {
        let link = Arc::new(Link::default());
        let leader = open_leader(&leader_host, &link).await;
        let follower = open(&follower_host).await.unwrap();
        link.connect(Some(&follower));
        leader.add_learner(boot.node, ADDRESS).await.unwrap();
        for number in 0..MISSED_PROPOSALS {
            leader.propose(format!("{number}"), "test").await.unwrap();
        }
        assert!(catches_up(&follower, &leader).await);

        let restored = open(&older_copy).await.unwrap();
        link.connect(Some(&restored));
        leader.propose("afterwards".to_owned(), "test").await.unwrap();
        let reason = timeout(DEADLINE, restored.stopped()).await.unwrap();
        assert_eq!(restored.read_at(|index, _| index), 0);
        assert!(matches!(reason, LedgerError::OutdatedCopy), "{reason}");
        leader.propose("the leader continues".to_owned(), "test").await.unwrap();
    });
}
