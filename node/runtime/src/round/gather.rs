//! Asks the other nodes when they last polled their tables, so that every node can tell the lag.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skein_model::ids::NodeId;
use skein_rpc::calls::PollTime;
use skein_wire::Kind;
use tokio::time::sleep;

use crate::core::Core;

const ASK_EVERY: Duration = Duration::from_secs(5);
const DEADLINE: Duration = Duration::from_secs(2);

/// Asks the other nodes for their polls, for as long as the node runs.
pub(crate) async fn gather(core: Arc<Core>) {
    let mut heard: BTreeMap<NodeId, u64> = BTreeMap::new();
    loop {
        crate::core::idle::until_followed(&core).await;
        sleep(ASK_EVERY).await;
        let others = core.other_nodes();
        let ask = async |node: NodeId, after: u64| {
            (node, core.fleet.peers.call::<_, (u64, Vec<PollTime>)>(node, Kind::Polls, &after, DEADLINE).await)
        };
        let answers = join_all(others.into_iter().map(|node| ask(node, heard.get(&node).copied().unwrap_or(0)))).await;
        // A node that does not answer is asked for everything next time; its tables show an older time until then.
        heard.clear();
        for (node, (last, times)) in answers.into_iter().filter_map(|(node, answer)| Some((node, answer.ok()?))) {
            heard.insert(node, last);
            core.poll_times.hear(times);
        }
    }
}
