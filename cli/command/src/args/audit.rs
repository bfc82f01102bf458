//! Arguments of the commands about the audit log.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use skein_model::hash::Hash256;

/// Shown below the help of `audit`.
pub(crate) const AUDIT_EXAMPLES: &str = "Who did that?
  skein audit list --text playlists --since 2026-03-01
Was anything altered? Compare nodes with each other, and with the hash kept the last time:
  skein audit verify --server https://one:7400,https://two:7400 --head 5f1c…
The same without a node, long after:
  skein audit export > audit.jsonl
  skein audit verify --file audit.jsonl
`verify` ends with 0 when all records fit, 4 when one does not, 1 when they cannot be read.";

/// What to do with the audit log.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// List changes with who made them and why, the newest first.
    List {
        #[command(flatten)]
        filter: AuditFilterArgs,
        /// Maximum number of records.
        #[arg(long, default_value_t = 50)]
        limit: u32,
    },
    /// Print all records as lines of JSON, the oldest first: for `verify --file`, or for another archive.
    Export {
        #[command(flatten)]
        filter: AuditFilterArgs,
    },
    /// Verify that no record was altered or removed: recompute all hashes, and compare the newest hash between nodes.
    Verify {
        /// Verify records that were exported, `-` for standard input. Nodes are compared if --server names them.
        #[arg(long)]
        file: Option<PathBuf>,
        /// The hash of a record that must still be there: what `verify` printed the last time. May be given several times.
        #[arg(long = "head", value_name = "HASH")]
        heads: Vec<Hash256>,
    },
}

/// Which records.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct AuditFilterArgs {
    /// Who made the change: the name of a token.
    #[arg(long)]
    pub(crate) actor: Option<String>,
    /// What was done, comma-separated: policy_applied,plans_approved,rolled_back, …
    #[arg(long)]
    pub(crate) action: Option<String>,
    /// Text in the subject, the reason, or the name of a table, partition or node. Letter case does not matter.
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Start of the period: 2026-03-01 or 2026-03-01T14:30:00Z.
    #[arg(long, value_name = "TIME")]
    pub(crate) since: Option<String>,
    /// End of the period: a day (included) or a moment (excluded).
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<String>,
}
