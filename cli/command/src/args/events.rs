//! Arguments of `skein events`.

use clap::Args;

/// Which events, and for how long.
#[derive(Debug, Clone, Args)]
pub(crate) struct EventsArgs {
    /// Only this policy or table.
    #[arg(conflicts_with_all = ["policy", "migration"])]
    pub(crate) name: Option<String>,
    /// Follow new events until interrupted; if a node fails, continue with the next one in --server.
    #[arg(short, long)]
    pub(crate) follow: bool,
    /// Begin after this event, the oldest first; without it, with the newest.
    #[arg(long, value_name = "INDEX")]
    pub(crate) after: Option<u64>,
    /// Only this policy.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Only this migration: its id, or `database.table`.
    #[arg(long)]
    pub(crate) migration: Option<String>,
    /// Only these kinds, comma-separated: committed, batch_failed, node_expired, …
    #[arg(long)]
    pub(crate) kind: Option<String>,
    /// Maximum number of events; with --follow, of past events.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub(crate) limit: u32,
}
