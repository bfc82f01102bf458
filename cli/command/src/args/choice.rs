//! Arguments that choose tables or policies.

use clap::{Args, ValueEnum};

/// A kind of item in the inbox.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum InboxFilter {
    /// Plans, policy changes and cut-overs that wait for an approval.
    Approvals,
    /// Tables that have failed permanently.
    Quarantine,
    /// The agent's changes to policies.
    Proposals,
}

/// Which waiting plans.
#[derive(Debug, Clone, Args)]
pub(crate) struct ApprovalArgs {
    /// Also those that wait for others.
    #[arg(long)]
    pub(crate) all: bool,
    /// Only this policy.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Maximum number of plans; by default all, or 100 in JSON and YAML.
    #[arg(long)]
    pub(crate) limit: Option<u32>,
}

/// Which migrations.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Choice {
    /// Policies, or tables as `database.table` or by their migrations' ids.
    #[arg(required_unless_present_any = ["policy", "team", "code", "text", "label"])]
    pub(crate) migrations: Vec<String>,
    /// Whether the policy was an argument. Scripts for release 0.5 could name it only with `--policy`.
    #[arg(skip)]
    pub(crate) is_policy_an_argument: bool,
    /// All migrations of this policy that allow the action. The others are listed as skipped.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// All migrations of these teams, comma-separated.
    #[arg(long)]
    pub(crate) team: Option<String>,
    /// All migrations that stopped with these error codes, comma-separated.
    #[arg(long)]
    pub(crate) code: Option<String>,
    /// All whose policy has these labels: key=value, comma-separated.
    #[arg(long)]
    pub(crate) label: Option<String>,
    /// All whose name or problem contains this.
    #[arg(long)]
    pub(crate) text: Option<String>,
}

/// Which policies a list shows.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct PolicyFilterArgs {
    /// Labels: key=value, comma-separated.
    #[arg(long)]
    pub(crate) label: Option<String>,
    /// A part of the policy's or its owner's name.
    #[arg(long)]
    pub(crate) text: Option<String>,
}

/// Which migrations, and why.
#[derive(Debug, Clone, Args)]
pub(crate) struct ActionArgs {
    #[command(flatten)]
    pub(crate) choice: Choice,
    /// Only those in these phases, comma-separated.
    #[arg(long)]
    pub(crate) phase: Option<String>,
    /// The reason, for the migration's history.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
}
