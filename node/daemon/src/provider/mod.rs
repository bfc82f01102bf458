//! The providers that start and stop the machines of a pool.

mod command;
mod kubernetes;
pub(crate) mod process;

use std::sync::Arc;

use anyhow::Result;
use skein_node_cluster::host::Provider;
use skein_node_config::{Config, ProviderConfig};

use crate::RunArguments;

/// The configured provider, if this node is to call one.
pub(crate) fn of(config: &Config, arguments: &RunArguments) -> Result<Option<Arc<dyn Provider>>> {
    let Some(scaling) = config.scaling.as_ref().filter(|_| arguments.machine_dir.is_none()) else { return Ok(None) };
    Ok(match &scaling.provider {
        ProviderConfig::External {} => None,
        ProviderConfig::Process { dir } => Some(Arc::new(process::Processes::new(dir, arguments)?)),
        ProviderConfig::Command { command } => Some(Arc::new(command::Program(command.clone()))),
        ProviderConfig::Kubernetes(pods) => Some(Arc::new(kubernetes::Workload(pods.clone()))),
    })
}
