//! `demo --elastic`: one node that starts others while work waits, and stops them afterwards.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::args::DemoArgs;
use crate::client::Client;
use crate::commands::fleet::demand;
use crate::commands::wait;
use crate::output;
use crate::progress::Progress;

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

/// Tells when the fleet asks for more nodes, until the policy is at rest. The curve shows the rest.
pub(super) fn follow(client: &Client, policy: &str) -> Result<()> {
    let mut progress = Progress::new();
    let mut most_wanted = 1;
    loop {
        let status = client.status(Some(policy))?;
        if wait::at_rest(&status) {
            return Ok(());
        }
        let demand = demand::get(client)?;
        if demand.wanted_nodes > most_wanted {
            most_wanted = demand.wanted_nodes;
            progress.end("");
            output::say(&format!("Work is waiting, so the fleet asks for {most_wanted} nodes.\n"))?;
        }
        progress.show_status(&status);
        std::thread::sleep(ASK_INTERVAL);
    }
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
