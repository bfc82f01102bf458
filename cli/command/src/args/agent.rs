//! Arguments of `agent` and `proposals`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use skein_model::ids::TableName;

pub(crate) const EXAMPLES: &str = "Examples:
  skein agent \"lower-case e-mails, redact ssn\" --policy policy.yaml --write
  skein agent --policy policy.yaml";

#[derive(Debug, Args)]
pub(crate) struct AgentArgs {
    /// What you want, in plain words. Without it, the agent makes suggestions from the data.
    pub(crate) wish: Option<String>,
    /// A policy file, or the name of an applied policy.
    #[arg(long, value_name = "FILE|NAME")]
    pub(crate) policy: PathBuf,
    /// Limit it to this table.
    #[arg(long, value_name = "DATABASE.TABLE")]
    pub(crate) dataset: Option<TableName>,
    /// Write the change into the policy file.
    #[arg(long, requires = "wish")]
    pub(crate) write: bool,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct ProposalsArgs {
    /// Only those of this policy.
    #[arg(long)]
    pub(crate) policy: Option<String>,
    /// Also those that wait for nobody.
    #[arg(long)]
    pub(crate) all: bool,
    #[command(subcommand)]
    pub(crate) command: Option<ProposalsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ProposalsCommand {
    /// Show a proposal: diff, rows before and after, and what was verified.
    Show {
        /// Its number, or the stuck table or policy that it is for.
        number: String,
        /// Print what was sent to the model, and its replies.
        #[arg(long)]
        sent: bool,
    },
    /// Make a proposal the next generation of its policy. Its plans need approval as any others.
    Accept {
        /// Its number, or the stuck table or policy that it is for.
        number: String,
        /// Why, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
        /// Do not ask.
        #[arg(long, short)]
        yes: bool,
    },
    /// Dismiss a proposal. The agent makes no other for its tables and cause.
    Dismiss {
        /// Its number, or the stuck table or policy that it is for.
        number: String,
        /// Why, for the audit log.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Write a proposal's change into a policy file, and keep its comments.
    Patch {
        /// Its number, or the stuck table or policy that it is for.
        number: String,
        /// The file.
        file: PathBuf,
    },
}
