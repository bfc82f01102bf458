//! Arguments of the commands about lists of migrations.

use clap::{Args, Subcommand};

/// Which migrations a list shows, and in what order. Several values of one thing are comma-separated.
#[derive(Debug, Clone, Args)]
pub(crate) struct FilterArgs {
    /// active (nodes work on them or will), attention (they wait for a person), completed.
    #[arg(long)]
    pub(crate) state: Option<String>,
    /// Stages: planned, copied, in-step, consumers-moved, handed-over, retired.
    #[arg(long)]
    pub(crate) stage: Option<String>,
    /// Phases: queued, preparation, approval, ready, execution, validation, commit, committed, paused, …
    #[arg(long)]
    pub(crate) phase: Option<String>,
    /// Teams, as policies name their owners.
    #[arg(long)]
    pub(crate) team: Option<String>,
    /// Policies.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Strategies: copy, transform, merge, adopt, compare.
    #[arg(long)]
    pub(crate) strategy: Option<String>,
    /// Connections, of the source or of the target.
    #[arg(long)]
    pub(crate) connection: Option<String>,
    /// Labels of the policy: key=value.
    #[arg(long)]
    pub(crate) label: Option<String>,
    /// Codes of problems.
    #[arg(long)]
    pub(crate) code: Option<String>,
    /// The nodes that hold them, by their names or ids.
    #[arg(long)]
    pub(crate) owner: Option<String>,
    /// Search words; each must occur in the dataset, target, policy, team, a label or the problem.
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Also those that a newer generation of their policy superseded.
    #[arg(long)]
    pub(crate) superseded: bool,
    /// Sort by dataset, target, policy, team, phase, code, strategy, progress, rows, size, owner or changed; a leading -
    /// sorts in descending order.
    #[arg(long, allow_hyphen_values = true)]
    pub(crate) sort: Option<String>,
}

/// Saved views: names for filters with their order, as the console has them beside its list.
#[derive(Debug, Subcommand)]
pub(crate) enum ViewCommand {
    /// List your own views and those shared with you.
    List,
    /// Save a view, or replace yours of the same name. `skein list --view NAME` shows it.
    Save {
        /// Its name.
        name: String,
        #[command(flatten)]
        filter: Box<FilterArgs>,
        /// Share it with this team.
        #[arg(long, value_name = "TEAM", conflicts_with = "everybody")]
        share: Option<String>,
        /// Share it with everybody.
        #[arg(long)]
        everybody: bool,
    },
    /// Delete a view by its number.
    Delete {
        /// Its number.
        id: u64,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    /// Only this policy, or the tables whose names contain this `database.table`.
    #[arg(conflicts_with_all = ["policy", "text"])]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) filter: Box<FilterArgs>,
    /// A saved view, by its name; further filters are added to it.
    #[arg(long, value_name = "NAME")]
    pub(crate) view: Option<String>,
    /// Show counts by phase, team, policy and so on instead of the list.
    #[arg(long)]
    pub(crate) facets: bool,
    /// Maximum number of migrations. By default 100, or as many as fit on a screen of text.
    #[arg(long)]
    pub(crate) limit: Option<u32>,
}
