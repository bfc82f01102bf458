//! Arguments of the commands about the fleet, its nodes and the quarantine.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// Shown below the help of `fleet`.
pub(crate) const FLEET_EXAMPLES: &str = "A fleet of two machines:
  one$ skein fleet init --dir /var/lib/skein --fleet-listen 10.0.0.1:7401
  one$ skein-node --config /var/lib/skein/skein-node.yaml
  two$ skein-node --config node.yaml --join 10.0.0.1:7401 --token TOKEN
All nodes need the same connections, and must find the same things there:
folders must be shared ones.";

/// Shown below the help of `node`.
pub(crate) const NODE_EXAMPLES: &str = "Before a machine is away for long:
  skein node drain 10.0.0.2:7401 --reason 'new disk'   others take its work; it takes no more
  skein node drain 10.0.0.2:7401 --cancel              it is back
A machine that will never be back:
  skein node remove 10.0.0.2:7401 --reason sold
To stop a node for a short time, stop its process (SIGTERM): it drains by itself.";

/// Shown below the help of `quarantine`.
pub(crate) const QUARANTINE_EXAMPLES: &str = "After the cause is gone:
  skein quarantine list --code FILE_DAMAGED
  skein quarantine show music.songs
  skein quarantine replay --code FILE_DAMAGED --reason 'disk replaced'
Nobody wants them:
  skein quarantine discard music.songs music.tmp_1";

/// What to do with the fleet.
#[derive(Debug, Subcommand)]
pub(crate) enum FleetCommand {
    /// Create a fleet: its certificate authority, the first node's certificate and configuration, the first join token.
    ///
    /// This needs no running node. Afterwards start the first node with the configuration that was written, and each
    /// further one with `skein-node --join HOST:PORT --token TOKEN --config FILE`; `skein fleet token` makes more tokens.
    Init(FleetInit),
    /// Create a single-use token with which a node joins.
    ///
    /// The token holds a secret and the hash of the authority's certificate: the new node knows whom it joins. It is shown
    /// once; the fleet keeps its hash.
    Token {
        /// How long it is valid: 90s, 15m, 1h, 2d; a week at most.
        #[arg(long, default_value = "1h", value_parser = super::duration)]
        valid: u64,
        /// Make a token for many nodes, which scaling may remove: it admits nodes while the pool has fewer than this.
        #[arg(long, value_name = "NODES", requires = "from")]
        pool: Option<u32>,
        /// With --pool: the networks from which nodes may join, such as 10.0.0.0/16.
        #[arg(long, value_name = "NETWORK", value_delimiter = ',', requires = "pool")]
        from: Vec<String>,
        /// The reason, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// List the join tokens that the fleet knows, by the hashes of their secrets.
    Tokens,
    /// Revoke a join token.
    Revoke {
        /// The token, or the SHA-256 of its secret as the fleet knows it.
        #[arg(value_name = "TOKEN")]
        join_token: String,
        /// The reason, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Show the fleet as the answering node sees it: leader, voters, every node with its slots and its work.
    Show,
    /// Show how many nodes the work needs and why, and how the fleet has grown and shrunk.
    Demand,
}

/// How the first node of a fleet is set up.
#[derive(Debug, Clone, Args)]
pub(crate) struct FleetInit {
    /// The first node's folder. If `skein init` has written it, that node founds the fleet and keeps its tables; stop it first.
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// Where the first node's API listens.
    #[arg(long, default_value = "127.0.0.1:7400")]
    pub(crate) listen: String,
    /// Where the first node listens for other nodes (UDP).
    #[arg(long, default_value = "127.0.0.1:7401")]
    pub(crate) fleet_listen: String,
    /// The DNS name or IP address, with a port, at which other nodes reach it. Needed with 0.0.0.0.
    #[arg(long)]
    pub(crate) advertise: Option<String>,
    /// Nodes of one zone (rack, room) tend to fail together.
    #[arg(long, default_value = "")]
    pub(crate) zone: String,
    /// How long the first join token is valid: 90s, 15m, 1h, 2d; a week at most.
    #[arg(long, default_value = "1d", value_parser = super::duration)]
    pub(crate) valid: u64,
}

/// What to do with nodes.
#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// List the nodes of the fleet.
    List {
        /// Also nodes that were removed.
        #[arg(long)]
        all: bool,
    },
    /// Show one node, and what it works on.
    Show {
        /// Its name, its id, or one of its addresses.
        node: String,
    },
    /// Move a node's work to other nodes and give it no more; it still answers requests. Do this before a long shutdown.
    Drain {
        /// Its name, its id, or one of its addresses.
        node: String,
        /// End the draining: the node takes work again.
        #[arg(long)]
        cancel: bool,
        /// The reason, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Remove a node for good: its certificate is refused from then on, and what it owned goes to others.
    Remove {
        /// Its name, its id, or one of its addresses.
        node: String,
        /// The reason, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

/// What to do with messages.
#[derive(Debug, Subcommand)]
pub(crate) enum MessagesCommand {
    /// Send a test message, and show whether it was delivered. Exit code 1: one was not.
    Test {
        /// A receiver of the nodes' configuration. Default: all of them.
        receiver: Option<String>,
    },
}

/// What to do with the quarantine.
#[derive(Debug, Subcommand)]
pub(crate) enum QuarantineCommand {
    /// List quarantined migrations with their problems.
    List {
        #[command(flatten)]
        filter: QuarantineFilterArgs,
        /// Maximum number of items; by default one screen, or 100 in JSON and YAML.
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Group quarantined migrations by cause, the most frequent first.
    Causes {
        #[command(flatten)]
        filter: QuarantineFilterArgs,
    },
    /// Show one quarantined migration: problem, failed batches, evidence, history.
    Show {
        /// Its id, or `database.table` if only one migration has that source or target.
        migration: String,
    },
    /// Restart quarantined migrations from the beginning. Lists them first.
    Replay(QuarantineAction),
    /// Cancel quarantined migrations; they stay in the history. Lists them first.
    Discard(QuarantineAction),
}

/// Which quarantined migrations.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct QuarantineFilterArgs {
    /// Only this policy.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// With these problems, comma-separated: POISON,FILE_DAMAGED.
    #[arg(long)]
    pub(crate) code: Option<String>,
    /// Only this cause, as `skein quarantine causes` names it.
    #[arg(long)]
    pub(crate) cause: Option<String>,
    /// Only policies with these labels: key=value, comma-separated.
    #[arg(long)]
    pub(crate) label: Option<String>,
    /// Text that the name of the dataset, target or policy contains.
    #[arg(long)]
    pub(crate) text: Option<String>,
}

/// Which quarantined migrations, and why.
#[derive(Debug, Clone, Args)]
pub(crate) struct QuarantineAction {
    /// Ids, or `database.table`.
    #[arg(required_unless_present_any = ["policy", "code", "cause", "label", "text", "all"])]
    pub(crate) migrations: Vec<String>,
    #[command(flatten)]
    pub(crate) filter: QuarantineFilterArgs,
    /// Everything that is in quarantine.
    #[arg(long, conflicts_with_all = ["migrations", "policy", "code", "cause", "label", "text"])]
    pub(crate) all: bool,
    /// The reason, for the migrations' histories.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
}
