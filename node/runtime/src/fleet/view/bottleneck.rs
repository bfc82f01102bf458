//! Samples this node's jobs, and collects the samples of all nodes when a caller asks for the bottleneck.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skein_ledger::policies::PolicyRecord;
use skein_model::ids::NodeId;
use skein_protocol::api::{FleetBottleneck, SilentNode};
use skein_protocol::bottleneck::{FleetTimes, NodeSample, SAMPLE_MILLIS, SlotTimes, TableQueues, verdict};
use skein_wire::Kind;
use tokio::time::sleep;

use crate::core::Core;

/// A node answers from its memory, and a page waits for the slowest one.
const REPORT_DEADLINE: Duration = Duration::from_secs(2);
/// The other nodes are asked at most this often, however many people watch.
const REPORTS_KEPT: Duration = Duration::from_secs(5);
/// The queues are kept in proportion to their cost: five seconds for 100,000 tables, and not at all for a few.
const TABLES_PER_KEPT_MILLI: u64 = 20;

/// Takes samples for as long as the node runs. A sample sees a call while it is under way, however long that takes.
pub(in crate::fleet) async fn sample(core: Arc<Core>) {
    let slots = core.config.slots as u64;
    let cores = core.env.processors.count() as u64;
    let mut earlier: Option<IdleReading> = None;
    loop {
        sleep(Duration::from_millis(SAMPLE_MILLIS)).await;
        let reading = core.env.processors.idle_time().map(|idle| IdleReading { idle, at: core.monotonic() });
        let idle_centicores = reading.zip(earlier).and_then(|(now, earlier)| now.centicores_since(earlier));
        earlier = reading;
        let activities = core.slot_meter.activities();
        let jobs = core.ledger.read(|state| {
            activities
                .iter()
                .filter_map(|(id, activity)| Some((state.migration(*id)?.policy.clone(), *activity)))
                .collect()
        });
        let mut times = NodeSample { slots, cores, idle_centicores, jobs }.times();
        if core.fleet.is_draining(&core) {
            times.free = 0;
        }
        core.slot_meter.record(times);
    }
}

#[derive(Clone, Copy)]
struct IdleReading {
    idle: Duration,
    at: Duration,
}

impl IdleReading {
    fn centicores_since(self, earlier: Self) -> Option<u64> {
        let idle = self.idle.saturating_sub(earlier.idle).as_millis();
        u64::try_from((idle * 100).checked_div(self.at.saturating_sub(earlier.at).as_millis())?).ok()
    }
}

/// The bottleneck of the policies that `is_shown` selects.
pub async fn bottleneck(core: &Core, is_shown: impl Fn(&PolicyRecord) -> bool) -> FleetBottleneck {
    let mut cache = core.slot_meter.cache.lock().await;
    if core.monotonic() >= cache.times_until {
        cache.times = Arc::new(collect_reports(core).await);
        cache.times_until = core.monotonic() + REPORTS_KEPT;
    }
    if core.monotonic() >= cache.queues_until {
        let limits = &core.config.connection_limits;
        cache.queues = Arc::new(core.ledger.read(|state| TableQueues::of(state, limits, core.now())));
        let tables = core.ledger.read(|state| state.migrations().len()) as u64;
        cache.queues_until = core.monotonic() + Duration::from_millis(tables / TABLES_PER_KEPT_MILLI);
    }
    let times = cache.times.clone();
    let queues = cache.queues.clone();
    drop(cache);
    core.ledger.read(|state| verdict(state, &times, &queues, is_shown))
}

async fn collect_reports(core: &Core) -> FleetTimes {
    let others = core.other_nodes();
    let mut times = FleetTimes::default();
    times.merge(&core.slot_meter.report());
    for answer in join_all(others.into_iter().map(|node| ask(core, node))).await {
        match answer {
            Ok(report) => times.merge(&report),
            Err(silent) => times.silent.push(silent),
        }
    }
    times
}

async fn ask(core: &Core, node: NodeId) -> Result<Vec<SlotTimes>, SilentNode> {
    core.fleet.peers.call(node, Kind::SlotTimes, &(), REPORT_DEADLINE).await.map_err(|error| {
        tracing::debug!(%node, %error, "a node did not report its times");
        let node_name = core.ledger.read(|state| state.member(node)?.name_or_machine());
        SilentNode { node, node_name, why: "it did not answer".to_owned() }
    })
}
