//! Arguments of `skein consumers`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use skein_consumers::delivery::Author;

/// What to do about the code that uses a policy's tables.
#[derive(Debug, Subcommand)]
pub(crate) enum ConsumersCommand {
    /// Find the readers and writers of a policy's tables. Exit code 2 if some use old tables, fail a check or are not understood.
    Scan {
        #[command(flatten)]
        code: CodeArgs,
        /// Print SARIF, for code scanning.
        #[arg(long)]
        sarif: bool,
        /// Leave out what this earlier output of `scan -o json` has, so that only new uses count.
        #[arg(long, value_name = "FILE", conflicts_with = "report")]
        baseline: Option<PathBuf>,
    },
    /// Edit them in place, for the new tables. With --hiveserver2, a model's edits are verified first.
    Rewrite {
        #[command(flatten)]
        code: CodeArgs,
        #[command(flatten)]
        engine: EngineArgs,
        /// Print the edits as a diff, and change no file.
        #[arg(long)]
        diff: bool,
    },
    /// Run old and new code on the engine, and compare the results. Exit code 0 only if all are the same.
    #[command(mut_arg("hiveserver2", |server| server.required(true)))]
    Verify {
        #[command(flatten)]
        code: CodeArgs,
        #[command(flatten)]
        engine: EngineArgs,
        /// The files are rewritten already, and this git revision has the old code. Otherwise Skein's own edits are tried.
        #[arg(long, value_name = "REVISION")]
        since: Option<String>,
    },
    /// Open or update one pull request for each repository. The token is taken from SKEIN_FORGE_TOKEN.
    PullRequests {
        /// URLs of repositories of one forge, or files with one URL a line.
        #[arg(required = true, value_name = "URL|FILE")]
        repositories: Vec<String>,
        /// The forge's software; known for github.com, ghe.com and gitlab.com.
        #[arg(long)]
        forge: Option<ForgeName>,
        /// The path below which GitLab is served, such as /gitlab.
        #[arg(long, value_name = "PATH")]
        gitlab_root: Option<String>,
        /// Certificates (PEM) of the forge's authorities, trusted besides the system's.
        #[arg(long, value_name = "FILE")]
        forge_ca_file: Option<PathBuf>,
        #[command(flatten)]
        commit: CommitArgs,
        #[command(flatten)]
        tables: TablesArgs,
        #[command(flatten)]
        engine: EngineArgs,
    },
    /// Print the statements that create the policy's views over the new tables, in order.
    Views {
        #[command(flatten)]
        tables: TablesArgs,
        #[command(flatten)]
        engine: EngineArgs,
        /// Create each view whose query binds and does not differ.
        #[arg(long, requires = "hiveserver2")]
        create: bool,
        /// Also the views that the policy does not select, if they read its tables and need an edit.
        #[arg(long, conflicts_with = "bridges")]
        all: bool,
        /// Print views under the tables' old names instead, for readers that cannot move.
        #[arg(long, conflicts_with = "hiveserver2")]
        bridges: bool,
    },
    /// Print the old and new names, columns and partitions as JSON, for --mapping.
    Mapping(TablesArgs),
    /// Answer a question of the inbox about the code of a repository that the fleet follows.
    Answer(AnswerArgs),
    /// Show the last scan of each repository, and the state of those that the fleet follows.
    List {
        /// The policy.
        #[arg(long)]
        policy: String,
        /// First forget this repository.
        #[arg(long, value_name = "NAME")]
        forget: Option<String>,
    },
}

/// The answer to a question about code.
#[derive(Debug, Args)]
pub(crate) struct AnswerArgs {
    /// The repository, as the policy names it.
    pub(crate) repository: String,
    /// The question's id.
    pub(crate) question: String,
    /// The number of the choice, from 1. It can be left out if there is only one.
    pub(crate) choice: Option<usize>,
    /// The policy.
    #[arg(long)]
    pub(crate) policy: String,
    /// Why, for the audit log.
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) reason: String,
}

/// Which code to read.
#[derive(Debug, Args)]
pub(crate) struct CodeArgs {
    /// Files and folders.
    #[arg(required = true, value_name = "PATH")]
    pub(crate) paths: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) tables: TablesArgs,
    /// Record the findings on the node, as those of the repository of this name. The default is the name that it has there, or else its git remote, or else the absolute path of the first PATH.
    #[arg(long, value_name = "NAME")]
    pub(crate) report: Option<Option<String>>,
}

/// Which tables move, and how the code names them.
#[derive(Debug, Default, Args)]
pub(crate) struct TablesArgs {
    /// An applied policy, or a policy's file.
    #[arg(long, required_unless_present = "mapping", conflicts_with = "mapping")]
    pub(crate) policy: Option<String>,
    /// The output of `skein consumers mapping`, so that no node is needed.
    #[arg(long, value_name = "FILE")]
    pub(crate) mapping: Option<PathBuf>,
    /// The name of the target's catalog in Spark; by default that of its connection.
    #[arg(long, value_name = "NAME")]
    pub(crate) catalog: Option<String>,
    /// The database of names that have none.
    #[arg(long, value_name = "NAME")]
    pub(crate) database: Option<String>,
    /// The value of a variable. Can be repeated.
    #[arg(long = "var", value_name = "NAME=VALUE", value_parser = variable)]
    pub(crate) variables: Vec<(String, String)>,
    /// Hive runs the code whose engine is neither shown nor in .skein-engines.
    #[arg(long)]
    pub(crate) hive: bool,
    /// Send no statement to the node's model.
    #[arg(long)]
    pub(crate) no_model: bool,
}

/// Where code is verified.
#[derive(Debug, Clone, Args)]
pub(crate) struct EngineArgs {
    /// HiveServer2 or Spark's Thrift server, or a YAML file with the keys of a connection to it. A password is taken from
    /// SKEIN_HIVESERVER2_PASSWORD.
    #[arg(long, value_name = "HOST:PORT|FILE")]
    pub(crate) hiveserver2: Option<String>,
    /// A database that exists in the old catalog and in the new one. Writers run on copies there.
    #[arg(long, value_name = "DATABASE", requires = "hiveserver2")]
    pub(crate) scratch: Option<String>,
    /// How long one statement may take.
    #[arg(long, value_name = "SECONDS", default_value_t = 3600)]
    pub(crate) timeout: u64,
}

/// The commit of a pull request.
#[derive(Debug, Args)]
pub(crate) struct CommitArgs {
    /// The commit's author and committer; by default Skein.
    #[arg(long, value_name = "NAME <ADDRESS>")]
    pub(crate) author: Option<Author>,
    /// The branch to push; by default skein/POLICY.
    #[arg(long, value_name = "NAME", value_parser = branch)]
    pub(crate) branch: Option<String>,
    /// The commit's message. Its first line is the title of a new pull request.
    #[arg(long, value_name = "TEXT", value_parser = message)]
    pub(crate) message: Option<String>,
    /// Sign the commit with the key of your global git configuration.
    #[arg(long, requires = "author")]
    pub(crate) sign: bool,
}

/// The software of a forge.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ForgeName {
    Github,
    Gitlab,
    Gitea,
}

fn branch(text: &str) -> Result<String, &'static str> {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    if text.starts_with('-') || !text.split(['/', '.']).all(is_word) {
        return Err("expected letters, digits, _ and -, with single / or . between them");
    }
    Ok(text.to_owned())
}

fn message(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        "" => Err("expected at least one line"),
        text => Ok(text.to_owned()),
    }
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}

/// What to do with the query histories of engines.
#[derive(Debug, Subcommand)]
pub(crate) enum UsageCommand {
    /// Import a CSV file with the columns table, reader, count and last_read.
    Import {
        /// The file, or `-` for standard input. `skein docs usage` has the queries that export it.
        file: PathBuf,
        /// The source connection whose tables it names.
        #[arg(long)]
        connection: String,
        /// The import's name, such as trino. The file replaces the last one with this name.
        #[arg(long)]
        name: String,
        #[command(flatten)]
        reading: UsageFileArgs,
    },
    /// List the imports, with their age and the names that matched no table.
    List,
    /// Show who reads a migration's old table.
    Show {
        /// The table, or the id of its migration.
        migration: String,
    },
    /// Remove an import.
    Forget {
        /// The import's name.
        name: String,
        /// Its source connection.
        #[arg(long)]
        connection: String,
    },
}

/// How a file of usage is read.
#[derive(Debug, Clone, Args)]
pub(crate) struct UsageFileArgs {
    /// The meaning of a date such as 01/02/2026 in the usage file, if no other date shows it.
    #[arg(long, value_name = "ORDER", value_parser = ["day-first", "month-first"], requires = "file")]
    pub(crate) dates: Option<String>,
    /// Leave out the reads through this catalog of the engine, such as that of the new tables. Can be repeated.
    #[arg(long, value_name = "CATALOG", requires = "file")]
    pub(crate) ignore_catalog: Vec<String>,
    /// Count a read as recent for this many days before the usage file's newest read; 35 by default.
    #[arg(long, value_name = "DAYS", requires = "file")]
    pub(crate) recent_days: Option<u32>,
}
