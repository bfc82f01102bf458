//! What the nodes of the fleet wrote into their logs about one migration.
//!
//! In: questions of people and of other nodes. Out: lines. Holds: how long others are waited for. Not here: who keeps the lines
//! (`Env`), who may read them (`api`).

use std::time::Duration;

use futures::future::join_all;
use skein_ledger::Standing;
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::Problem;
use skein_node_cluster::ledger::{encode_answer, malformed};
use skein_protocol::api::{MAX_LOG_LINES, MigrationLog, NodeLogLine, SilentNode};
use skein_protocol::rpc::calls::{LogCall, LogLine};
use skein_wire::Kind;

use crate::core::Core;

/// A node answers from its memory; whoever does not within this time has other troubles.
const DEADLINE: Duration = Duration::from_secs(2);

/// Answers another node with this one's lines.
pub(super) fn answer(core: &Core, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let call: LogCall = skein_wire::decode(Kind::LogLines, frame).map_err(|error| malformed(&error))?;
    encode_answer(frame, &core.env.log.of(call.migration, call.most.min(MAX_LOG_LINES) as usize))
}

/// The newest lines of all nodes, so many at most.
pub async fn of_migration(core: &Core, migration: MigrationId, most: u32) -> MigrationLog {
    let others: Vec<(NodeId, Standing)> = core.ledger.read(|state| {
        let members = state.members().values().filter(|member| member.node != core.node);
        members.map(|member| (member.node, member.standing)).collect()
    });
    let call = LogCall { migration, most };
    let ask = async |(node, standing): (NodeId, Standing)| match standing {
        Standing::Active => {
            let lines = core.fleet.peers.call::<_, Vec<LogLine>>(node, Kind::LogLines, &call, DEADLINE).await;
            Some((node, lines.map_err(|error| error.to_string())))
        }
        // Nobody knows what it wrote before it died.
        Standing::Expired => Some((node, Err("it was silent for too long, and is taken for dead".to_owned()))),
        Standing::Admitted | Standing::Left | Standing::Removed => None,
    };
    let mut answers: Vec<_> = join_all(others.into_iter().map(ask)).await.into_iter().flatten().collect();
    answers.push((core.node, Ok(core.env.log.of(migration, most as usize))));
    let mut log = MigrationLog { lines: Vec::new(), silent: Vec::new() };
    for (node, answer) in answers {
        match answer {
            Ok(lines) => log.lines.extend(lines.into_iter().map(|line| NodeLogLine { node, line })),
            Err(why) => log.silent.push(SilentNode { node, why }),
        }
    }
    // Lines of one node stay in their order, whatever its clock did.
    log.lines.sort_by_key(|line| line.line.at_millis);
    log.lines.drain(..log.lines.len().saturating_sub(most as usize));
    log
}
