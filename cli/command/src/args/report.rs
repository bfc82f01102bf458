//! Arguments of the commands about reports, evidence bundles and policies.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::PolicyFilterArgs;

/// Shown below the help of `report`.
pub(crate) const REPORT_EXAMPLES: &str = "One table, with its evidence:
  skein report music.songs
What became of a policy's tables in January, for a spreadsheet:
  skein report --policy playlists-to-iceberg --from 2026-01-01 --to 2026-01-31 -o csv > january.csv";

/// Shown below the help of `bundle`.
pub(crate) const BUNDLE_EXAMPLES: &str = "  skein bundle --policy playlists-to-iceberg
  tar xzf skein-playlists-to-iceberg.tar.gz && skein-playlists-to-iceberg/check.sh
README.md in the archive says what it proves, and how an auditor checks it without Skein.";

/// One migration, or many.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReportArgs {
    /// A table, as `database.table` or by its migration's id, to show its evidence. A policy, or nothing, gives a summary.
    #[arg(conflicts_with_all = ["policy", "team", "from", "to", "details"])]
    pub(crate) migration: Option<String>,
    /// Also every batch of the migration.
    #[arg(long, requires = "migration")]
    pub(crate) batches: bool,
    /// Summarize this policy's migrations.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Summarize this team's migrations.
    #[arg(long)]
    pub(crate) team: Option<String>,
    /// The first day (2026-01-31) or moment (2026-01-31T08:00:00Z), UTC.
    #[arg(long)]
    pub(crate) from: Option<String>,
    /// End of the period: a day (included) or a moment (excluded).
    #[arg(long)]
    pub(crate) to: Option<String>,
    /// List each rule and check, even for many tables; by default only for few.
    #[arg(long)]
    pub(crate) details: bool,
}

/// What an evidence bundle is about.
#[derive(Debug, Clone, Args)]
pub(crate) struct BundleArgs {
    /// A policy, or a table as `database.table` or by its migration's id.
    #[arg(required_unless_present = "policy", conflicts_with = "policy")]
    pub(crate) migration: Option<String>,
    /// All migrations of this policy.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Output file; `-` for standard output. Default: a file in this folder, named after the migration or policy.
    #[arg(short, long)]
    pub(crate) file: Option<PathBuf>,
}

/// Which policies.
#[derive(Debug, Clone, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct PoliciesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<PoliciesCommand>,
    #[command(flatten)]
    pub(crate) filter: PolicyFilterArgs,
    /// Maximum number of items; by default one screen, or 1000 in JSON and YAML.
    #[arg(long)]
    pub(crate) limit: Option<u32>,
}

/// What to do with one policy.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum PoliciesCommand {
    /// Show one policy: its progress, its generations, its document.
    Show {
        /// Its name.
        policy: String,
    },
}
