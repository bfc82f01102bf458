//! `recover`: makes a stopped node a fleet of one after a lost quorum.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Result, bail};
use skein_node::env::NoDataPlane;
use skein_node::env::system::SystemEnv;
use skein_node::recovery::{self, Recovered};

pub(crate) fn recover(config: &Path, reason: &str, is_confirmed: bool) -> Result<()> {
    let config = crate::configuration::read(config)?;
    if !is_confirmed {
        bail!(
            "this removes all other nodes from the fleet for good, and forgets what only they had recorded\n\
             next: read `skein docs backup`, stop every other node, and add --others-are-gone"
        );
    }
    let env = SystemEnv::open(Path::new(&config.data_dir))?.env(Arc::new(NoDataPlane));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let Recovered { node, removed, migrations, incomplete, has_new_authority } =
        runtime.block_on(recovery::recover(&env, config.ledger, reason))?;
    println!("node {node} is the only voter now; its ledger has {migrations} migrations");
    removed.iter().for_each(|other| println!("node {other} is removed"));
    incomplete
        .iter()
        .for_each(|table| println!("{}: a plan or some evidence was only on the lost nodes", table.escape_debug()));
    if has_new_authority {
        println!("the fleet has a new certificate authority: give callers the new {}/ca.pem", config.data_dir);
    }
    println!("next: start this node, then let others join it with empty data folders");
    Ok(())
}
