//! `demo --elastic`: one node that starts others while work waits, and stops them afterwards.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::args::DemoArgs;
use crate::client::Client;
use crate::commands::fleet::demand;
use crate::commands::status;
use crate::commands::wait;
use crate::output;

const ASK_INTERVAL: Duration = Duration::from_millis(200);
/// The fleet shrinks within seconds after its work has ended.
const SHRINK_LIMIT: Duration = Duration::from_secs(120);

/// The section `scaling` of the first node.
pub(super) fn section(root: &Path, arguments: &DemoArgs) -> Result<String> {
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    Ok(format!(
        "scaling:
  maxNodes: {}
  finishWithin: 1s      # as soon as possible; usual are hours
  startup: 1s
  cooldown: 2s          # usual is 5m
  provider: {{ kind: process, dir: {} }}
",
        arguments.max_nodes.map_or(cores.max(2), |most| most as usize),
        serde_json::to_string(&root.join("machines"))?
    ))
}

/// Tells each change of the fleet's size until the policy is at rest.
pub(super) fn follow(client: &Client, policy: &str) -> Result<()> {
    let mut told = None;
    while !wait::at_rest(&status::get(client, Some(policy))?) {
        let demand = demand::get(client)?;
        let size = Some((demand.nodes, demand.wanted_nodes));
        if size != told {
            output::say(&format!("{} running; the work needs {}\n", demand.nodes, demand.reason))?;
            told = size;
        }
        std::thread::sleep(ASK_INTERVAL);
    }
    Ok(())
}

/// Waits until the pool is empty again, and draws the curve.
pub(super) fn show_curve(client: &Client) -> Result<()> {
    let began = Instant::now();
    loop {
        let demand = demand::get(client)?;
        if demand.machines == 0 {
            return output::print(&demand::curve(&demand));
        }
        ensure!(
            began.elapsed() < SHRINK_LIMIT,
            "the fleet still has {} nodes after {SHRINK_LIMIT:?}; read the first node's log",
            demand.nodes
        );
        std::thread::sleep(ASK_INTERVAL);
    }
}
