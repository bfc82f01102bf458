//! The log of one migration: the lines in the memory of the running nodes, and the warnings and errors in the ledger.
//! The caller checks who may read it.

pub(super) mod storing;

use std::time::Duration;

use futures::future::join_all;
use skein_ledger::Standing;
use skein_ledger::logs::{LogLevel, LogLine};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::Problem;
use skein_node_cluster::fabric::CallError;
use skein_node_cluster::ledger::{decode_call, encode_answer};
use skein_protocol::api::{MAX_LOG_LINES, MigrationLog, NodeLogLine, SilentNode};
use skein_rpc::calls::LogCall;
use skein_wire::Kind;

use crate::core::Core;

/// A node answers from its memory; whoever does not within this time has other troubles.
const DEADLINE: Duration = Duration::from_secs(2);

/// Answers another node with this one's lines.
pub(super) fn answer(core: &Core, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let call: LogCall = decode_call(Kind::LogLines, frame)?;
    encode_answer(frame, &core.env.log.of(call.migration, call.most.min(MAX_LOG_LINES) as usize))
}

/// The newest lines of all nodes, so many at most.
pub async fn of_migration(core: &Core, migration: MigrationId, most: u32, only_warnings: bool) -> MigrationLog {
    let others: Vec<(NodeId, Standing)> = core.ledger.read(|state| {
        let members = state.members().values().filter(|member| member.node != core.node);
        members.map(|member| (member.node, member.standing)).collect()
    });
    // The call has no filter, so the warnings are picked from as many lines as a node gives.
    let call = LogCall { migration, most: if only_warnings { MAX_LOG_LINES } else { most } };
    let ask = async |(node, standing): (NodeId, Standing)| match standing {
        Standing::Active => {
            let lines = core.fleet.peers.call::<_, Vec<LogLine>>(node, Kind::LogLines, &call, DEADLINE).await;
            let why = |error: CallError| match error {
                CallError::Unknown { .. } => format!("no answer came within {} s", DEADLINE.as_secs()),
                error => error.to_string(),
            };
            Some((node, lines.map_err(why)))
        }
        Standing::Expired => Some((node, Err("it was silent for too long, and is taken for dead".to_owned()))),
        Standing::Admitted | Standing::Left | Standing::Removed => None,
    };
    let mut answers: Vec<_> = join_all(others.into_iter().map(ask)).await.into_iter().flatten().collect();
    answers.push((core.node, Ok(core.env.log.of(migration, call.most as usize))));
    let mut log = MigrationLog { lines: Vec::new(), silent: Vec::new(), dropped: false };
    let mut stored = core.ledger.read(|state| {
        log.dropped = state.logs().has_dropped(migration);
        state.logs().of(migration).to_vec()
    });
    for (node, answer) in answers {
        match answer {
            Ok(mut lines) => {
                lines.retain(|line| !only_warnings || line.level != LogLevel::Info);
                stored.retain(|one| one.node != node || !lines.contains(&one.line));
                log.lines.extend(lines.into_iter().map(|line| NodeLogLine { node, node_name: None, line }));
            }
            Err(why) => {
                let node_name = core.ledger.read(|state| state.member(node)?.name_or_machine());
                log.silent.push(SilentNode { node, node_name, why });
            }
        }
    }
    // Stored lines are older than their node's live ones, and the sort keeps that order within a millisecond.
    let stored = stored.into_iter().map(|one| NodeLogLine { node: one.node, node_name: one.node_name, line: one.line });
    log.lines = stored.chain(log.lines).collect();
    log.lines.sort_by_key(|line| line.line.at_millis);
    log.lines.drain(..log.lines.len().saturating_sub(most as usize));
    core.ledger.read(|state| {
        for line in &mut log.lines {
            if let Some(member) = state.member(line.node) {
                line.node_name = member.name_or_machine();
            }
        }
    });
    log
}
