//! Arguments of the commands that finish a migration.

use clap::Args;

use super::{ActionArgs, Choice};

/// Which tables to verify, and how.
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    pub(crate) choice: Choice,
    /// Compare metadata alone: the source's listing, and the presence, size and row count of each data file.
    #[arg(long)]
    pub(crate) quick: bool,
    /// Copy the partitions that differ again, then verify again. This removes rows that others wrote there.
    #[arg(long)]
    pub(crate) repair: bool,
    /// Show the last verification, and begin none.
    #[arg(long, conflicts_with_all = ["quick", "repair"])]
    pub(crate) last: bool,
}

/// Which tables to hand over, or what to decide about their cut-over.
#[derive(Debug, Args)]
pub(crate) struct CutoverArgs {
    #[command(flatten)]
    pub(crate) choice: Choice,
    /// Show its steps, or what a revert would give up, and what is in its way. Begin nothing.
    #[arg(long, conflicts_with_all = ["approve", "confirm", "abort"])]
    pub(crate) dry_run: bool,
    /// Go on although `skein consumers` found writers that have not moved, or a scan is stale, or without a scan if no job writes the tables.
    #[arg(long)]
    pub(crate) ignore_writers: bool,
    /// Go on although the new tables have only the partitions in the policy's window (source.partitions).
    #[arg(long)]
    pub(crate) window_only: bool,
    /// Leave out the tables that would keep it from beginning, or that cannot be compared with their sources.
    #[arg(long, conflicts_with_all = ["approve", "confirm", "abort", "revert"])]
    pub(crate) skip_blocked: bool,
    /// Leave out these tables: patterns over database.table, comma-separated or repeated.
    #[arg(long, value_delimiter = ',', value_name = "PATTERN", conflicts_with_all = ["approve", "confirm", "abort", "revert"])]
    pub(crate) except: Vec<skein_model::glob::Glob>,
    /// Approve the cut-over that waits.
    #[arg(long, group = "verb")]
    pub(crate) approve: bool,
    /// Confirm that the writers are stopped, or that the work of a failing command was done by hand.
    #[arg(long, group = "verb")]
    pub(crate) confirm: bool,
    /// Give the cut-over up. The writers go on with the old tables.
    #[arg(long, group = "verb")]
    pub(crate) abort: bool,
    /// Go back to the old tables, with all of these tables or with none.
    #[arg(long, group = "verb")]
    pub(crate) revert: bool,
    /// With --revert: give up the writes that a dry run has shown with this code. They stay under a tag.
    #[arg(long, value_name = "CODE", requires = "revert")]
    pub(crate) give_up: Option<String>,
    /// With --revert: go on although other tables of the same cut-over stay cut over.
    #[arg(long, requires = "revert")]
    pub(crate) split: bool,
    /// The reason, for the migration's history.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
}

/// Whose sources to retire.
#[derive(Debug, Args)]
pub(crate) struct RetireArgs {
    #[command(flatten)]
    pub(crate) choice: Choice,
    /// Show the space and the statements, also during probation, and retire nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// The reason, for the migration's history.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
}

/// What to roll back.
#[derive(Debug, Args)]
pub(crate) struct RollbackArgs {
    #[command(flatten)]
    pub(crate) action: ActionArgs,
    /// Only this source partition, such as dt=2026-01-02, to its state before its last change. Can be repeated.
    #[arg(long, value_name = "NAME")]
    pub(crate) partition: Vec<String>,
    /// Take the partitions out of the table instead.
    #[arg(long, requires = "partition", conflicts_with = "round")]
    pub(crate) remove: bool,
    /// Only the changes of this round.
    #[arg(long, value_name = "NUMBER", conflicts_with = "partition")]
    pub(crate) round: Option<u64>,
    /// Show what it would do, and do nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
}
