//! Arguments of the command line.

mod agent;
mod audit;
mod choice;
mod connections;
mod consumers;
mod data;
mod events;
mod fleet;
mod help;
mod lifecycle;
mod list;
mod local;
mod report;
mod token;

use std::ffi::OsStr;
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::exit;
pub(crate) use agent::{AgentArgs, ProposalsArgs, ProposalsCommand};
pub(crate) use audit::{AuditCommand, AuditFilterArgs};
pub(crate) use choice::{ActionArgs, ApprovalArgs, Choice, InboxFilter, PolicyFilterArgs};
pub(crate) use connections::ConnectionsArgs;
pub(crate) use consumers::{
    AnswerArgs, CodeArgs, CommitArgs, ConsumersCommand, EngineArgs, ForgeName, TablesArgs, UsageCommand, UsageFileArgs,
};
pub(crate) use data::{AnomaliesArgs, LineageArgs};
pub(crate) use events::EventsArgs;
pub(crate) use fleet::{
    FleetCommand, FleetInit, MessagesCommand, NodeCommand, QuarantineAction, QuarantineCommand, QuarantineFilterArgs,
};
pub(crate) use lifecycle::{CutoverArgs, RetireArgs, RollbackArgs, VerifyArgs};
pub(crate) use list::{FilterArgs, ListArgs, ViewCommand};
pub(crate) use local::{AssessArgs, CompareArgs, CopyArgs, InitArgs, ReadRuleArgs, SourceArgs};
pub(crate) use report::{BundleArgs, PoliciesArgs, PoliciesCommand, ReportArgs};
pub(crate) use token::{RoleArg, TokenCommand, TokenCreate};

use crate::output::Format;

/// The heading in `--help` of the options that every command takes.
const GLOBAL: &str = "Global options";

/// Moves tables from a legacy warehouse (Hive) to Apache Iceberg, and proves that nothing was lost.
///
/// A policy says what is moved and how. `skein plan` shows what would be done, `skein apply` hands the policy to a node,
/// `skein approve` lets its plans run, `skein status --watch` shows how it goes, `skein report` shows the evidence.
/// To see all of it on this machine: `skein demo`. To migrate a table of your own: `skein copy FOLDER lake`.
#[derive(Debug, Parser)]
#[command(name = "skein", version, after_help = exit::HELP, max_term_width = help::MAX_WIDTH)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) connection: Connection,
    /// Act on the tables of `skein copy`: its TARGET or --state. If no node is named, a target in the working folder is found
    /// by itself.
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "FOLDER")]
    pub(crate) ledger: Option<PathBuf>,
    /// The options of the connection that were typed, without the token.
    #[arg(skip)]
    pub(crate) repeated: Vec<String>,
    /// The tables and policies that the command names.
    #[arg(skip)]
    pub(crate) subjects: Vec<String>,
    /// Output format.
    #[arg(short, long, global = true, help_heading = GLOBAL, value_enum, default_value_t = Format::Table)]
    pub(crate) output: Format,
    /// Show details as well as the result.
    #[arg(short, long, global = true, help_heading = GLOBAL)]
    pub(crate) verbose: bool,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Arguments {
    /// Reads the process's arguments.
    pub(crate) fn read() -> Result<Self, clap::Error> {
        // clap prints the help while it parses, so the list must be chosen first.
        let has_word = |wanted: &[&str]| std::env::args_os().any(|word| wanted.iter().any(|one| word == *one));
        let lists_all = has_word(&["--verbose", "-v"]);
        let mut command = if lists_all || has_word(&["help"]) {
            help::grouped(Self::command(), lists_all)
        } else {
            help::brief(Self::command())
        };
        if std::env::args_os().len() == 1 {
            // clap takes a variable for an argument, and would then print an error in place of the help.
            command = command.mut_args(|argument| argument.env(None));
        }
        let matches = command.try_get_matches()?;
        let mut arguments = Self::from_arg_matches(&matches)?;
        arguments.connection.names_nodes = matches.value_source("server") != Some(ValueSource::DefaultValue);
        for id in ["server", "token_file", "ca_file", "ledger"] {
            if matches.value_source(id) == Some(ValueSource::CommandLine) {
                let values: Vec<_> = matches.get_raw(id).into_iter().flatten().map(OsStr::to_string_lossy).collect();
                arguments.repeated.extend([format!("--{}", id.replace('_', "-")), values.join(",")]);
            }
        }
        if let Some((_, own)) = matches.subcommand() {
            // A command has at most one of these arguments, and clap reports the others as unknown.
            let values = ["migration", "migrations", "name"].into_iter().filter_map(|id| own.try_get_raw(id).ok()?);
            arguments.subjects = values.flatten().map(|word| word.to_string_lossy().into_owned()).collect();
        }
        Ok(arguments)
    }
}

/// Which node, and as whom.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Connection {
    /// Addresses of one or several nodes, comma-separated; any node takes any request. When one cannot be reached, the
    /// next is asked. Without it and without a token: those of the last `skein login`.
    #[arg(
        long,
        visible_alias = "node",
        global = true, help_heading = GLOBAL,
        env = "SKEIN_SERVER",
        value_delimiter = ',',
        value_name = "URL",
        default_value = "https://127.0.0.1:7400"
    )]
    pub(crate) server: Vec<String>,
    /// File that holds the token (the node writes one into its data folder).
    #[arg(long, global = true, help_heading = GLOBAL, env = "SKEIN_TOKEN_FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Certificates (PEM) of authorities to trust besides the system's: `ca.pem` of a node's data folder. One that lies beside the token
    /// file is found by itself.
    #[arg(long, global = true, help_heading = GLOBAL, env = "SKEIN_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// The token itself. Prefer --token-file: other users can see command lines.
    #[arg(long, global = true, help_heading = GLOBAL, env = "SKEIN_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,
    /// Somebody named the nodes: they are not the default.
    #[arg(skip)]
    pub(crate) names_nodes: bool,
    /// The token is the one that `skein login` stored.
    #[arg(skip)]
    pub(crate) signed_in: bool,
}

impl Connection {
    /// True when it has a token, or a file that holds one.
    pub(crate) fn has_token(&self) -> bool {
        self.token.is_some() || self.token_file.is_some()
    }
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Migrate a table, a database or a warehouse to Iceberg, with nothing else set up. Run it again to resume.
    #[command(after_help = local::COPY_EXAMPLES)]
    Copy(CopyArgs),
    /// Prove that Iceberg tables made by any tool equal their sources, with nothing else set up. Writes to neither side.
    #[command(after_help = local::COMPARE_EXAMPLES)]
    Compare(CompareArgs),
    /// Assess a warehouse: its size, what is ready, an estimate, and waves of policies. Writes nothing to source or target.
    Assess(AssessArgs),
    /// Write a node's configuration and a first policy. The node takes over the tables of `skein copy`.
    Init(InitArgs),
    /// Check a policy document: all errors at once, with line and column.
    Lint {
        /// The document, YAML or JSON; `-` for standard input.
        file: PathBuf,
    },
    /// Show what a policy would do, table by table. Records nothing and writes nothing to the target.
    Plan {
        /// The document; `-` for standard input.
        file: PathBuf,
        /// Show only this table, with its notes; with --verbose also its Spark SQL.
        #[arg(long, visible_alias = "table", value_name = "DATABASE.TABLE")]
        dataset: Option<String>,
    },
    /// Show sample rows of one table before and after a policy's rules. Applies nothing.
    Preview {
        /// The document; `-` for standard input.
        file: PathBuf,
        /// The table; by default the first that the policy selects.
        #[arg(long, visible_alias = "table", value_name = "DATABASE.TABLE")]
        dataset: Option<String>,
        /// How many rows.
        #[arg(long, default_value_t = 3)]
        rows: u32,
    },
    /// Ask the agent for a verified change of a policy, in plain words, or for suggestions from the data.
    #[command(after_help = agent::EXAMPLES)]
    Agent(AgentArgs),
    /// List, show, accept or dismiss the agent's proposals.
    Proposals(ProposalsArgs),
    /// Serve the Model Context Protocol on standard input and output, for your own coding agent.
    Mcp {
        /// Also offer the tool that applies policies.
        #[arg(long)]
        allow_apply: bool,
        #[command(flatten)]
        engine: EngineArgs,
    },
    /// Submit a policy: create a migration for each table that it selects.
    ///
    /// On a terminal, it then shows the plans that you may approve, asks, and waits for the result.
    Apply(ApplyArgs),
    /// Approve waiting plans and changes to policies, or else a waiting cut-over.
    Approve {
        #[command(flatten)]
        choice: Choice,
        /// Approve this plan and no other (for one migration).
        #[arg(long, value_name = "HASH")]
        plan: Option<String>,
        /// The reason, for the migration's history.
        #[arg(long, default_value = "")]
        reason: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// Reject changes to policies, or waiting plans, which cancels their migrations.
    Reject {
        #[command(flatten)]
        choice: Choice,
        /// The reason, for the migration's history.
        #[arg(long, default_value = "")]
        reason: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// List everything that waits for you.
    Inbox {
        /// Only this policy, or the policy of this table.
        name: Option<String>,
        /// Only one kind of item, with its details.
        #[arg(long, value_enum)]
        only: Option<InboxFilter>,
        /// Also what waits for others.
        #[arg(long)]
        all: bool,
    },
    /// The node and its migrations at a glance; with --watch the whole fleet, live.
    Status {
        /// Only this policy or table.
        #[arg(conflicts_with = "policy")]
        name: Option<String>,
        /// Only this policy.
        #[arg(long)]
        policy: Option<String>,
        /// Show nodes, policies and problems live until interrupted. With `-o json`, one document per line.
        #[arg(short, long)]
        watch: bool,
    },
    /// List the connections that policies can name, list the tables of one, or check one step by step.
    Connections(ConnectionsArgs),
    /// List policies, or show one.
    Policies(PoliciesArgs),
    /// List migrations.
    List(ListArgs),
    /// Saved views of the list of migrations.
    #[command(subcommand)]
    View(ViewCommand),
    /// Show one table with its state, problem and history, or one policy.
    Show {
        /// A policy, or a table as `database.table` or by its migration's id.
        migration: String,
        /// Show its plan.
        #[arg(long, conflicts_with = "script")]
        plan: bool,
        /// Print its script: Spark SQL that builds the same table (`skein docs script`).
        #[arg(long)]
        script: bool,
        /// Show what changed since the plan that was approved last, or since the plan with this hash. Exit code 2: something did.
        #[arg(long, value_name = "HASH", num_args = 0..=1, require_equals = true, default_missing_value = "", conflicts_with_all = ["plan", "script"])]
        diff: Option<String>,
        /// Show this many sample rows before and after the plan's rules.
        #[arg(long, num_args = 0..=1, default_missing_value = "3", conflicts_with_all = ["plan", "script", "diff"])]
        rows: Option<u32>,
    },
    /// List the plans that wait for your approval.
    Approvals(ApprovalArgs),
    /// Pause migrations; finished batches are kept.
    Pause(ActionArgs),
    /// Resume paused migrations.
    Resume(ActionArgs),
    /// Cancel migrations; a table that is being published is rolled back first.
    Cancel(ActionArgs),
    /// Restart migrations that are quarantined, paused, cancelled or rolled back.
    Retry(ActionArgs),
    /// Remove published tables from the catalog, or roll back partitions, a round, or a change of an existing table (`skein docs rollback`).
    Rollback(RollbackArgs),
    /// Prove again that published tables equal their sources (`skein docs verify`).
    Verify(VerifyArgs),
    /// Cut over published tables of one policy, so that their writers can switch (`skein docs cutover`).
    ///
    /// On a terminal and without --yes, it also asks for your approval and whether the writers are stopped. Repeat the command
    /// to return to a cut-over that is under way.
    Cutover(CutoverArgs),
    /// List cut-overs, or show one.
    Cutovers {
        /// Its number.
        number: Option<u64>,
        /// Wait until it has ended or needs a person.
        #[arg(long, requires = "number")]
        wait: bool,
    },
    /// End the probation of tables that are cut over, and print how to set their sources aside and delete them later.
    Retire(RetireArgs),
    /// Copy what has changed in the sources of published tables now (`skein docs follow`).
    Sync {
        #[command(flatten)]
        choice: Choice,
        /// Wait until each table is in sync or needs a person.
        #[arg(long)]
        wait: bool,
        /// Copy what was written to the sources after the cut-over, and wait for it (`skein docs cutover`).
        #[arg(long)]
        late: bool,
        /// With --late: only this source partition. Can be repeated.
        #[arg(long, value_name = "NAME", requires = "late")]
        partition: Vec<String>,
    },
    /// Stop following published tables, keep them, and leave them out of their policy's cut-over.
    Unfollow {
        #[command(flatten)]
        choice: Choice,
        /// Follow them again.
        #[arg(long)]
        undo: bool,
        /// The reason, for the migration's history.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// List the rounds of a published table, with their evidence.
    Rounds {
        /// Its migration's id, or `database.table`.
        migration: String,
        /// Maximum number of rounds; the newest are shown. By default 20, as far as they fit one screen.
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Copy the files that adopted tables share with their sources.
    Detach {
        #[command(flatten)]
        choice: Choice,
        /// The reason, for the migration's history.
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Show the partitions of a table that are unlike its history, or mark them as expected.
    Anomalies(AnomaliesArgs),
    /// Find, rewrite and verify the code that uses a policy's tables, and open its pull requests.
    #[command(subcommand)]
    Consumers(ConsumersCommand),
    /// Import an engine's query history, and show who reads a table.
    #[command(subcommand)]
    Usage(UsageCommand),
    /// Print OpenLineage events, one a line, or the state of the data catalogs.
    Lineage(LineageArgs),
    /// Show a migration's report with its evidence, or a summary of a period.
    #[command(after_help = report::REPORT_EXAMPLES)]
    Report(ReportArgs),
    /// Download the evidence of a migration or policy as an archive that can be verified without Skein.
    #[command(after_help = report::BUNDLE_EXAMPLES)]
    Bundle(BundleArgs),
    /// Wait until every migration of a policy has ended or needs a person.
    Wait {
        /// The policy, or one of its tables.
        #[arg(required_unless_present = "named")]
        policy: Option<String>,
        /// The same, as other commands take it.
        #[arg(long = "policy", value_name = "POLICY", conflicts_with = "policy")]
        named: Option<String>,
        /// Give up after this long, such as 90s or 2h, with exit code 5. The migrations go on.
        #[arg(long, value_parser = duration)]
        timeout: Option<u64>,
    },
    /// List or follow events.
    Events(EventsArgs),
    /// Show the log lines of one migration from all nodes.
    Logs {
        /// Its id, or `database.table`.
        migration: String,
        /// Maximum number of lines; the newest are shown.
        #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=2000))]
        limit: u32,
        /// Show only warnings and errors.
        #[arg(long)]
        warnings: bool,
    },
    /// Create a fleet, manage its join tokens, show its state.
    #[command(subcommand, after_help = fleet::FLEET_EXAMPLES)]
    Fleet(FleetCommand),
    /// List, drain or remove nodes.
    #[command(subcommand, after_help = fleet::NODE_EXAMPLES)]
    Node(NodeCommand),
    /// List, retry or discard migrations that failed permanently.
    #[command(subcommand, after_help = fleet::QUARANTINE_EXAMPLES)]
    Quarantine(QuarantineCommand),
    /// Create, list or revoke access tokens.
    #[command(subcommand, after_help = token::TOKEN_EXAMPLES)]
    Token(TokenCommand),
    /// List, export or verify the audit log.
    #[command(subcommand, after_help = audit::AUDIT_EXAMPLES)]
    Audit(AuditCommand),
    /// Test the receivers of messages.
    #[command(subcommand)]
    Messages(MessagesCommand),
    /// Sign in with your company's account.
    ///
    /// Prints an address to open in a browser, and a code. The session is kept in ~/.config/skein (XDG_CONFIG_HOME) and
    /// used when no token is given, for the nodes in --server only. Later commands need no --server or --ca-file.
    Login,
    /// End the session of `skein login` on all nodes, and remove its token from this machine.
    Logout,
    /// Show the name, roles and teams of your token.
    Whoami,
    /// Explain an error's code: what it means, why it happens, what to do. Needs no node.
    Explain {
        /// The code, as problems name it: SOURCE_CHANGED.
        code: String,
    },
    /// Print the JSON Schema of policy documents, for editors.
    Schema,
    /// Run a demo on this machine: three nodes take a sample warehouse from its assessment to its retirement.
    Demo(DemoArgs),
    /// Print a page of the manual, or list its topics. Needs no node.
    Docs {
        /// The topic, such as `policy` or `configuration`.
        topic: Option<String>,
    },
    /// Write the man pages, for packages.
    #[command(hide = true)]
    ManPages {
        /// An existing folder.
        dir: PathBuf,
    },
    /// Print shell completions.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
}

/// How large the demonstration is.
#[derive(Debug, Clone, Args)]
pub(crate) struct DemoArgs {
    /// Folder for the warehouse, the nodes and the new tables. Created if it does not exist.
    #[arg(long, default_value = "skein-demo")]
    pub(crate) dir: PathBuf,
    /// Tables in the sample warehouse.
    #[arg(long, visible_alias = "tables", default_value_t = 12, default_value_if("elastic", "true", "300"), value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub(crate) datasets: u32,
    /// Rows in each table.
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(1..=100_000_000))]
    pub(crate) rows: u32,
    /// Number of node processes.
    #[arg(long, default_value_t = 3, default_value_if("elastic", "true", "1"), value_parser = clap::value_parser!(u32).range(1..=9))]
    pub(crate) nodes: u32,
    /// Kill one of the nodes while the migrations run, and show how the others take over.
    #[arg(long)]
    pub(crate) kill_one: bool,
    /// Begin with one node and 300 tables, and let the fleet grow and shrink with its work.
    #[arg(long, conflicts_with_all = ["nodes", "kill_one"])]
    pub(crate) elastic: bool,
    /// With --elastic: the most nodes. By default one for each core.
    #[arg(long, requires = "elastic", value_parser = clap::value_parser!(u32).range(1..=256))]
    pub(crate) max_nodes: Option<u32>,
    /// Write to the warehouse after the migration, and show how the fleet follows.
    #[arg(long, conflicts_with = "elastic")]
    pub(crate) live: bool,
    /// Stop the nodes at the end.
    #[arg(long)]
    pub(crate) exit: bool,
}

/// Seconds out of a text like 90s, 15m, 1h or 2d.
fn duration(text: &str) -> Result<u64, String> {
    let seconds = skein_policy::seconds_of(text).filter(|seconds| *seconds > 0);
    seconds.ok_or_else(|| format!("{text:?} is not a duration: write 90s, 15m, 1h or 2d"))
}

#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    /// The document; `-` for standard input.
    pub(crate) file: PathBuf,
    /// Wait until every migration has ended or needs a person.
    #[arg(long)]
    pub(crate) wait: bool,
    /// Only submit the policy, also on a terminal.
    #[arg(long, conflicts_with = "wait")]
    pub(crate) no_wait: bool,
    /// A key of your choice: a repeated request with the same key takes effect once.
    #[arg(long)]
    pub(crate) idempotency_key: Option<String>,
    /// The reason, for the approvers and the audit log.
    #[arg(long, default_value = "")]
    pub(crate) reason: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_about_one_migration_or_about_many() {
        let read = |arguments: &str| Arguments::try_parse_from(arguments.split(' '));
        for good in ["skein report db.t --batches", "skein report --policy p --from 2026-01-01 -o csv", "skein report"]
        {
            assert!(read(good).is_ok(), "{good}");
        }
        for wrong in
            ["skein report db.t --policy p", "skein report --batches", "skein bundle", "skein bundle db.t --policy p"]
        {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        assert!(read("skein policies --text p").is_ok() && read("skein policies show p").is_ok());
    }

    #[test]
    fn the_arguments_are_in_order() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn several_nodes_may_be_named() {
        let arguments = Arguments::parse_from(["skein", "--node", "http://a:1,http://b:2", "fleet", "show"]);
        assert_eq!(arguments.connection.server, ["http://a:1", "http://b:2"]);
    }

    #[test]
    fn a_join_token_is_not_taken_for_the_callers_own() {
        let arguments = Arguments::parse_from(["skein", "--token", "mine", "fleet", "revoke", "another"]);
        assert_eq!(arguments.connection.token.as_deref(), Some("mine"));
        let Command::Fleet(FleetCommand::Revoke { join_token, .. }) = arguments.command else {
            panic!("another command")
        };
        assert_eq!(join_token, "another");
    }

    #[test]
    fn times_are_written_as_people_say_them() {
        assert_eq!(
            [duration("90s"), duration("15m"), duration("1h"), duration("2d")],
            [90, 900, 3600, 172_800].map(Ok)
        );
        assert_eq!(duration("30min"), Ok(1800), "as policies write it");
        for wrong in ["", "h", "1", "1M", "-1h", "0s", "99999999999999999999d", "1é"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }
}
