//! Arguments of the commands about anomalies and lineage.

use clap::Args;

/// Which table's anomalies, and which to mark.
#[derive(Debug, Args)]
pub(crate) struct AnomaliesArgs {
    /// Its migration's id, or `database.table`.
    pub(crate) migration: String,
    /// Mark this partition's finding as expected: its pattern is not raised again, and a table that it holds is published. Can be
    /// repeated.
    #[arg(long, value_name = "PARTITION")]
    pub(crate) expect: Vec<String>,
    /// Raise the pattern of this partition's finding again.
    #[arg(long, value_name = "PARTITION", conflicts_with = "expect")]
    pub(crate) unexpect: Vec<String>,
    /// The reason, for the audit log.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
}

/// Whose events to print.
#[derive(Debug, Args)]
pub(crate) struct LineageArgs {
    /// One policy, or tables as `database.table` or by their migrations' ids; by default all.
    pub(crate) migrations: Vec<String>,
    /// All migrations of this policy.
    #[arg(long, conflicts_with = "migrations")]
    pub(crate) policy: Option<String>,
    /// Show how many updates each configured data catalog has taken, and how many wait. Exits with 1 while one cannot be reached.
    #[arg(long, conflicts_with_all = ["migrations", "policy"])]
    pub(crate) status: bool,
}
