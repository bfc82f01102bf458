//! Runs the node until a signal ends it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use skein_model::data_plane::DataPlane;
use skein_node::{Node, NodeError, founding};
use skein_node_cluster::env::Env;
use skein_node_cluster::env::system::SystemEnv;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::host::Provider;
use skein_node_cluster::ledger::LedgerError;
use skein_node_cluster::pki::JoinToken;
use skein_node_config::{Config, FleetConfig};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::lines::Lines;
use crate::otlp::Traces;
use crate::output::{self, LogWriter};
use crate::{MakePlane, RunArguments, data_disk, provider, restart, shared_masks};

/// Work that blocks may take so long to end when the process does; what is longer is done again after the next start.
const LAST_WORK: Duration = Duration::from_secs(5);

/// A command that has its own node, such as `skein copy`, must end. So that node gives up on an outage after this time.
const COMMAND_PATIENCE_MILLIS: u64 = 90_000;
/// macOS reports no hard limit of open files, but refuses a soft limit above this.
const MACOS_OPEN_FILES: u64 = 10_240;

/// Runs a node as the arguments say.
pub(crate) fn run(arguments: &RunArguments, plane: &MakePlane) -> Result<()> {
    // The node of a single command ends too soon to grow.
    let arenas_limited = if arguments.attached { Ok(()) } else { restart::limit_arenas() };
    let mut config = super::configuration::read(&arguments.config)?;
    super::configuration::use_krb5_conf(&config)?;
    if let Some(dir) = &arguments.machine_dir {
        provider::process::adapt(&mut config, dir);
    }
    if arguments.join.is_some() && config.fleet.is_none() {
        bail!(
            "--join needs the section `fleet` in {}: write at least `fleet: {{listen: HOST:PORT}}`",
            arguments.config.display()
        );
    }
    if arguments.attached {
        config.outage_patience_millis = Some(COMMAND_PATIENCE_MILLIS);
        // Stopping at any moment is safe, and the next command must find the data folder free.
        std::thread::spawn(|| {
            std::process::exit(std::io::copy(&mut std::io::stdin(), &mut std::io::sink()).map_or(1, |_| 0))
        });
    }
    let ca_file = arguments.otlp_ca_file.as_deref();
    let traces = arguments.otlp.as_deref().map(|url| Traces::start(url, ca_file)).transpose()?;
    let kept = Lines::default();
    start_log(&arguments.log, traces.as_ref(), Some(&kept))?;
    if let Err(error) = arenas_limited {
        tracing::warn!(%error, "the node may keep more memory than it needs; set MALLOC_ARENA_MAX to the number of cores");
    }
    // Each client takes a file descriptor, and the usual soft limit of 1,024 would leave none for the tables.
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum.or(Some(MACOS_OPEN_FILES)), maximum }) {
        tracing::warn!(%error, "the limit of open files cannot be raised; set it with `ulimit -n`");
    }
    skein_allocator::keep_releasing().context("a thread cannot be started")?;
    for warning in config.warnings() {
        tracing::warn!(%warning, "configuration");
    }
    let data_folder = PathBuf::from(&config.data_dir);
    if !arguments.attached {
        data_disk::wait(&data_folder);
    }
    let plane = plane(&mut config)?;
    let provider = provider::of(&config, arguments)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("skein")
        .build()
        .context("the runtime cannot be started")?;
    let outcome = runtime.block_on(serve(config, plane, provider, arguments, (traces.as_ref(), kept)));
    runtime.shutdown_timeout(LAST_WORK);
    if let Some(traces) = traces {
        traces.stop();
    }
    if let Err(error) = &outcome
        && !arguments.attached
        && let Some(purpose) = restart_purpose(error, &data_folder)
    {
        tracing::error!(error = format!("{error:#}"), "the node starts again, and {purpose}");
        let failed = restart::start_again();
        tracing::error!(error = %failed, "the node cannot start itself again");
    }
    outcome
}

/// A running node has found out that its data folder is an older copy.
#[derive(Debug, derive_more::Display)]
#[display("the node cannot continue under its id")]
struct MustRejoin;

/// How another start would overcome the error, if it would.
fn restart_purpose(error: &anyhow::Error, data_folder: &Path) -> Option<&'static str> {
    if error.is::<MustRejoin>() {
        return Some("rejoins as a new node");
    }
    let is_of_ledger = matches!(error.downcast_ref(), Some(NodeError::Ledger(_)));
    (is_of_ledger && data_disk::outage(data_folder).is_some()).then_some("waits for its disk")
}

pub(crate) fn start_log(filter: &str, traces: Option<&Traces>, kept: Option<&Lines>) -> Result<()> {
    let targets = filter.parse::<Targets>().with_context(|| {
        format!("{filter:?} is not a log filter; expected a level such as info, or warn,skein_engine=debug")
    })?;
    let lines = tracing_subscriber::fmt::layer().with_writer(LogWriter(None)).with_ansi(false);
    // The filter is the log's own: what is traced does not depend on what is logged.
    let log = tracing_subscriber::registry().with(lines.with_filter(targets));
    log.with(kept.map(Lines::layer)).with(traces.map(Traces::layer)).init();
    Ok(())
}

async fn serve(
    mut config: Config,
    plane: Arc<dyn DataPlane>,
    provider: Option<Arc<dyn Provider>>,
    arguments: &RunArguments,
    (traces, kept): (Option<&Traces>, Lines),
) -> Result<()> {
    // Before anything else: a signal during the start must not be lost.
    let mut terminate = signal(SignalKind::terminate()).context("signals cannot be received")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("signals cannot be received")?;
    let data = config.data_dir.clone();
    if config.agent.coding.is_some() {
        crate::forges::hide_from_agent()?;
    }
    let system = SystemEnv::open(Path::new(&data))?;
    let env = Env {
        log: Arc::new(kept.hiding(config.secrets())),
        provider: provider.clone(),
        programs: Some(Arc::new(crate::programs::System)),
        forges: Some(Arc::new(crate::forges::SystemForges::new(&config))),
        outbound: Arc::new(skein_node_cluster::env::system::SystemOutbound(config.outgoing_proxy.clone())),
        ..system.env(plane)
    };
    if let (Some(to), Some(part)) = (&arguments.join, &mut config.fleet) {
        join(&env, to, arguments.token.as_deref(), part).await?;
    }
    let own_masks = arguments.own_masks.as_deref();
    shared_masks::begin(own_masks)?;
    let node =
        Node::start_with(config, env, skein_console::CONSOLE).await.map_err(|error| with_folder(error, &data))?;
    if let Some(traces) = traces {
        traces.of_node(&node.id().to_string());
    }
    shared_masks::inherit(node.core(), &arguments.inherit_masks).await?;
    shared_masks::update(node.core(), own_masks).await?;
    output::say(&format!("skein-node {} listens at {}; token: {data}/{}", node.id(), node.url(), node.token_file()))?;
    if let Some(authority) = node.authority_file() {
        output::say(&format!("callers trust it by {data}/{authority}: skein --ca-file, or SKEIN_CA_FILE"))?;
    }
    if let Some(address) = node.fleet_address() {
        output::say(&format!("fleet at {address}"))?;
    }
    tokio::select! {
        biased;
        _ = terminate.recv() => tracing::info!(signal = "SIGTERM", "stopping"),
        _ = interrupt.recv() => tracing::info!(signal = "SIGINT", "stopping"),
        error = node.failed() => return match error {
            NodeError::Removed if node.is_pooled() => Ok(()),
            error @ NodeError::Ledger(LedgerError::OutdatedCopy) => Err(error).context(MustRejoin),
            error => Err(with_folder(error, &data)),
        },
        Err(error) = shared_masks::keep_writing(node.core(), own_masks) => return Err(error),
    }
    shared_masks::update(node.core(), own_masks).await?;
    let ledger = node.core().ledger.clone();
    let stop = async {
        if let Some(provider) = provider
            && let Err(error) = provider.close().await
        {
            tracing::warn!(error = format!("{error:#}"), "machines of the pool may still run");
        }
        node.stop().await
    };
    tokio::select! {
        biased;
        // Who asks twice does not want to wait for the work under way.
        _ = terminate.recv() => bail!("stopped at once by a second signal; what was acknowledged is durable"),
        _ = interrupt.recv() => bail!("stopped at once by a second signal; what was acknowledged is durable"),
        stopped = stop => {
            stopped.context("the node did not stop cleanly; what was acknowledged is durable all the same")?;
            shared_masks::complete(&ledger, own_masks)
        }
    }
}

/// The ledger does not know where its disk is.
fn with_folder(error: NodeError, data_folder: &str) -> anyhow::Error {
    match error {
        NodeError::Ledger(_) => {
            anyhow::Error::new(error).context(format!("the node stops; check its data folder {data_folder}"))
        }
        _ => error.into(),
    }
}

/// Joins the fleet. For a member, `--join` is only a seed, and neither it nor the token can stop the start.
async fn join(env: &Env, to: &str, token: Option<&str>, fleet: &mut FleetConfig) -> Result<()> {
    let seed = to.parse::<Address>();
    fleet.seed = seed.clone().ok();
    if founding::is_member(env).await? {
        tracing::info!("this node belongs to a fleet already");
        if let Err(error) = seed {
            tracing::warn!(%error, "--join is ignored");
        }
        return Ok(());
    }
    let seed = seed.context("--join")?;
    let token =
        token.context("a new node needs --token or SKEIN_JOIN_TOKEN to join; `skein fleet token` prints one")?;
    let token: JoinToken = token.parse().context("--token")?;
    founding::join_by_name(env, &seed, &token, fleet).await?;
    tracing::info!(to = %seed, "this node was let into the fleet");
    Ok(())
}
