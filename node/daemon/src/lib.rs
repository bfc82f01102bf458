//! A node as a process: arguments, configuration, log, signals. The binary `skein-node` is this with the engine; other
//! binaries (for measurements) are this with another data plane.
//!
//! In: arguments, a configuration file, signals. Out: a running node; its log on standard error; traces, if somebody wants them.
//! Holds: what is process-wide: the runtime, the log, signals. Not here: what a node does (`skein-node`), how bytes move (`skein-engine`).

mod configuration;
mod data_disk;
mod forges;
mod init;
mod lines;
mod otlp;
mod output;
mod programs;
mod provider;
mod recover;
mod restart;
mod run;
mod sample;
mod shared_masks;
mod sql;
mod worker;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use clap::{Args, CommandFactory, Parser, Subcommand};
use skein_engine::engine::Engine;
use skein_engine::settings::EngineSettings;
use skein_model::data_plane::DataPlane;
use skein_model::glob::DatabaseScope;
use skein_node_config::Config;

pub use worker::worker_program;

/// Makes the data plane of a node from its configuration, and turns off there what it cannot do.
pub type MakePlane = dyn Fn(&mut Config) -> anyhow::Result<Arc<dyn DataPlane>>;

/// What is logged unless somebody says otherwise.
const DEFAULT_LOG: &str = "info,openraft=error,openraft::replication=off,chitchat=warn";

/// A node of Skein: takes policies, migrates datasets, keeps the evidence.
#[derive(Debug, Parser)]
#[command(name = "skein-node", version, args_conflicts_with_subcommands = true, max_term_width = 110)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    run: RunArguments,
}

#[derive(Debug, Args)]
struct RunArguments {
    /// The configuration, YAML.
    #[arg(long, env = "SKEIN_CONFIG", value_name = "FILE", default_value = "skein-node.yaml")]
    config: PathBuf,
    /// What is logged: a level (error, warn, info, debug, trace), or targets with levels (`warn,skein_engine=debug`).
    #[arg(long, env = "SKEIN_LOG", default_value = DEFAULT_LOG)]
    log: String,
    /// Join the fleet of the node at this address (its fleet address, see `skein node list`). A member needs no token, and looks
    /// there for its fleet if the addresses have changed.
    #[arg(long, env = "SKEIN_JOIN", value_name = "HOST:PORT")]
    join: Option<String>,
    /// The join token, from `skein fleet token`. Better in the variable, where other users do not see it.
    #[arg(long, env = "SKEIN_JOIN_TOKEN", value_name = "TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// Send traces of migrations to this OpenTelemetry collector: OTLP over HTTP. Without a path, `/v1/traces`.
    #[arg(long, env = "SKEIN_OTLP", value_name = "URL")]
    otlp: Option<String>,
    /// Certificates (PEM) of the collector's authorities, trusted besides the system's.
    #[arg(long, env = "OTEL_EXPORTER_OTLP_CERTIFICATE", value_name = "FILE")]
    otlp_ca_file: Option<PathBuf>,
    /// Run as the machine of the provider `process` that has this folder.
    #[arg(long, hide = true)]
    machine_dir: Option<PathBuf>,
    /// End at once when standard input ends: the node belongs to one command.
    #[arg(long, hide = true)]
    attached: bool,
    /// Keep the masks of this ledger in this file.
    #[arg(long, hide = true)]
    own_masks: Option<PathBuf>,
    /// Obey the masks that another ledger keeps in this file.
    #[arg(long, hide = true)]
    inherit_masks: Vec<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check the configuration and list all its errors; starts nothing.
    CheckConfig {
        /// The configuration, YAML.
        #[arg(long, env = "SKEIN_CONFIG", value_name = "FILE", default_value = "skein-node.yaml")]
        config: PathBuf,
    },
    /// Found a fleet: its certificate authority, the first node's identity and configuration, the first join token. Says what it
    /// made as one JSON document; starts nothing.
    Init(init::InitArguments),
    /// Make this stopped node the only member of its fleet, after the quorum is lost for good (`skein docs backup`).
    Recover {
        /// The configuration, YAML.
        #[arg(long, env = "SKEIN_CONFIG", value_name = "FILE", default_value = "skein-node.yaml")]
        config: PathBuf,
        /// Confirm that no other node of the fleet runs, or will start with its old data.
        #[arg(long)]
        others_are_gone: bool,
        /// The reason, for the audit log.
        #[arg(long, default_value = "the quorum was lost")]
        reason: String,
    },
    /// Describe the source that standard input names as JSON, for `skein copy`.
    #[command(hide = true)]
    LookUp,
    /// Write the masks of the ledger in a data folder to a file, for `skein copy`.
    #[command(hide = true)]
    Masks { data: PathBuf, file: PathBuf },
    /// Run the statements on standard input on a HiveServer2, for `skein consumers`.
    #[command(hide = true)]
    Sql {
        /// How long each may take.
        seconds: u64,
    },
    /// Work on one repository for the node that started this process.
    #[command(name = forges::COMMAND, hide = true)]
    Repository,
    /// Write a sample legacy warehouse in Hive's layout: playlists, the same for the same numbers.
    Sample {
        /// The folder; made if it does not exist.
        #[arg(long)]
        dir: PathBuf,
        /// Datasets.
        #[arg(long, default_value_t = 12)]
        datasets: u32,
        /// Rows of each dataset.
        #[arg(long, default_value_t = 20_000)]
        rows: u32,
    },
    /// Write the man pages, for packages.
    #[command(hide = true)]
    ManPages {
        /// An existing folder.
        dir: PathBuf,
    },
    /// Decode files for the node that started this process.
    #[command(name = worker::COMMAND, hide = true)]
    Worker {
        /// What is logged.
        #[arg(long, env = "SKEIN_LOG", default_value = DEFAULT_LOG)]
        log: String,
    },
}

/// Does what the process' arguments say, with nodes that have such a data plane.
#[must_use]
pub fn main_with(plane: &MakePlane) -> ExitCode {
    skein_terminal::neutralise_panics();
    let arguments = match Arguments::try_parse() {
        Ok(arguments) => arguments,
        Err(error) => {
            let message = error.render();
            skein_terminal::write_usage(error.use_stderr(), &message.to_string(), &message.ansi().to_string());
            return ExitCode::from(if error.use_stderr() { 64 } else { 0 });
        }
    };
    let outcome = match arguments.command {
        Some(Command::Worker { log }) => return worker::work(&log).unwrap_or_else(failed),
        Some(Command::CheckConfig { config }) => configuration::check(&config),
        Some(Command::Init(arguments)) => init::init(&arguments),
        Some(Command::Recover { config, others_are_gone, reason }) => {
            recover::recover(&config, &reason, others_are_gone)
        }
        Some(Command::LookUp) => look_up(),
        Some(Command::Masks { data, file }) => shared_masks::rebuild(&data, &file),
        Some(Command::Sql { seconds }) => sql::serve(seconds),
        Some(Command::Repository) => forges::serve(),
        Some(Command::Sample { dir, datasets, rows }) => sample::write(&dir, datasets, rows),
        Some(Command::ManPages { dir }) => man_pages(&dir),
        None => run::run(&arguments.run, plane),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => failed(error),
    }
}

/// The configuration comes on standard input, because it can hold keys. Its connection `legacy` is the source. Without a
/// scope, the answer has the path of each table.
fn look_up() -> anyhow::Result<()> {
    let (text, wanted): (String, Option<DatabaseScope>) = serde_json::from_reader(std::io::stdin())?;
    let config = configuration::of_text(&text, Path::new("of the source"))?;
    let engine = Engine::new(config.connections, EngineSettings::default());
    let source = "legacy".into();
    output::json(&match wanted {
        Some(wanted) => serde_json::to_string(&engine.look_up(&source, &wanted)?)?,
        None => serde_json::to_string(&engine.table_paths(&source)?)?,
    })
}

/// Writes a page for the program and for each of its commands, in the section of daemons.
fn man_pages(folder: &Path) -> anyhow::Result<()> {
    let mut program = Arguments::command().disable_help_subcommand(true);
    program.build();
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()).chain([&program]) {
        clap_mangen::Man::new(command.clone()).section("8").generate_to(folder)?;
    }
    Ok(())
}

fn failed(error: anyhow::Error) -> ExitCode {
    skein_terminal::tell(&skein_terminal::quoting_arguments(&format!("error: {error:#}\n")));
    ExitCode::FAILURE
}
