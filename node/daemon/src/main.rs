//! The binary `skein-node`: a node with the engine, as a process.

use std::process::ExitCode;
use std::sync::Arc;

use skein_engine::engine::Engine;
use skein_engine::settings::EngineSettings;
use skein_node_config::{Config, Isolation};
use skein_noded::worker_program;

fn main() -> ExitCode {
    skein_noded::main_with(&|config| Ok(Arc::new(engine(config)?)))
}

fn engine(config: &Config) -> anyhow::Result<Engine> {
    let connections = config.connections.clone();
    let masking_keys = config.masking_keys.iter().map(|(name, key)| (name.clone(), key.secret.clone())).collect();
    let settings = EngineSettings {
        shared_folder: Some(config.data_dir.clone().into()),
        masking_keys,
        slots: config.slots,
        small_tables: config.small_tables,
        batch_memory_bytes: config.batch_memory_bytes,
        batch_read_rates: config.batch_read_rates.clone(),
        ..EngineSettings::default()
    };
    Ok(match config.isolation {
        Isolation::Process => Engine::isolated(connections, settings, worker_program()?)?,
        Isolation::None => Engine::new(connections, settings),
    })
}
