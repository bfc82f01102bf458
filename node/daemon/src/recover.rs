//! `recover`: makes a stopped node a fleet of one after a lost quorum.

use std::path::Path;

use anyhow::{Result, bail};
use skein_node::recovery::{self, Recovered};
use skein_node_cluster::env::system::SystemEnv;

use crate::output;

pub(crate) fn recover(config: &Path, reason: &str, is_confirmed: bool) -> Result<()> {
    let config = crate::configuration::read(config)?;
    if !is_confirmed {
        bail!(
            "this removes all other nodes from the fleet for good, and forgets what only they had recorded\n\
             next: read `skein docs backup`, stop every other node, and add --others-are-gone"
        );
    }
    let env = SystemEnv::open(Path::new(&config.data_dir))?.env_without_data_plane();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let Recovered { node, removed, migrations, incomplete, has_new_authority } =
        runtime.block_on(recovery::recover(&env, config.ledger, reason))?;
    output::say(&format!("node {node} is the only voter now; its ledger has {migrations} migrations"))?;
    for other in removed {
        output::say(&format!("node {other} is removed"))?;
    }
    for table in incomplete {
        output::say(&format!("{table}: a plan or some evidence was only on the lost nodes"))?;
    }
    if has_new_authority {
        output::say(&format!(
            "the fleet has a new certificate authority: give callers the new {}/ca.pem",
            config.data_dir
        ))?;
    }
    output::say("next: start this node, then let others join it with empty data folders")?;
    Ok(())
}
