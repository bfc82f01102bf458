//! The part of a policy that names the repositories of its tables' jobs.

use std::collections::BTreeMap;

use skein_model::connection::LegacyEngine;
use skein_model::ids::ConnectionName;

use crate::error::PolicyCode;
use crate::quantity::TimeLimit;
use crate::yaml::decode::{BadText, Decoder};
use crate::yaml::section::section;
use crate::yaml::tree::Node;
use crate::yaml::values::{choice, texts_by_name};

/// The most repositories that one policy may name.
pub const MAX_REPOSITORIES: usize = 500;
/// The longest name of a repository, a branch, a catalog, a database or a variable.
const MAX_NAME_BYTES: usize = 200;
const MAX_VALUE_BYTES: usize = 1_000;

section! {
    /// Skein scans each new commit of these repositories, and keeps a pull request that moves their jobs to the new tables.
    pub struct Repositories {
        /// The name of a connection of kind `github`, `gitlab` or `gitea`. Its access rules must give each repository to
        /// the policy's owner.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// The time between two polls of a repository.
        #[serde(default = "poll_interval")]
        every: TimeLimit = or(poll_interval()),
        /// The name under which the jobs' engines know the target's catalog, as `--catalog` of `skein consumers`.
        catalog: Option<String> = parsed(PolicyCode::PolicyBadName, sql_name),
        /// The engine that runs SQL files, unless a repository's `.skein-engines` names another.
        #[serde(default)]
        engine: JobEngine = or_default(),
        /// Runs each edited statement on an engine, and compares its result with the original's.
        verify: Option<VerifyEdits> = optional(),
        /// The repositories, at most 500.
        #[schemars(length(min = 1, max = MAX_REPOSITORIES))]
        include: Vec<PolicyRepository> = some(),
    }
}

section! {
    /// The engine on which edits are verified.
    pub struct VerifyEdits {
        /// The name of a connection of kind `hiveserver2`. Its access and approval rules apply.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// A database in which writers may create scratch tables. Without it, no writer is run.
        scratch: Option<String> = parsed(PolicyCode::PolicyBadName, sql_name),
    }
}

section! {
    /// A repository, and the settings of its scan.
    pub struct PolicyRepository {
        /// Its path on the forge, such as `data/etl`.
        name: String = parsed_required(PolicyCode::PolicyBadName, repository_name),
        /// The branch from which the jobs are deployed; by default the repository's default branch.
        branch: Option<String> = parsed(PolicyCode::PolicyBadName, branch_name),
        /// The database of table names that have none.
        database: Option<String> = parsed(PolicyCode::PolicyBadName, sql_name),
        /// The values of variables in table names, such as `db` in `${db}.orders`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        variables: BTreeMap<String, String> = with(variables).unwrap_or_default(),
    }
}

choice! {
    /** The engine that runs a repository's SQL files. */
    JobEngine {
        /** Apache Spark. */
        Spark = "spark",
        /** Apache Hive. */
        Hive = "hive",
    } default Spark
}

impl JobEngine {
    /// The engine as scans and connections name it.
    #[must_use]
    pub fn legacy_engine(self) -> LegacyEngine {
        match self {
            Self::Spark => LegacyEngine::Spark,
            Self::Hive => LegacyEngine::Hive,
        }
    }
}

impl Repositories {
    /// The engine that runs SQL files.
    #[must_use]
    pub fn legacy_engine(&self) -> LegacyEngine {
        self.engine.legacy_engine()
    }
}

/// The repositories of a stored policy.
#[must_use]
pub fn repositories_of_document(document: &str) -> Option<Repositories> {
    crate::yaml::stored::stored_part(document, "/spec/repositories")
}

fn poll_interval() -> TimeLimit {
    TimeLimit::of_seconds(60)
}

/// Whether `text` is not empty, not too long, and has only letters, digits and the `others`.
fn consists_of(text: &str, others: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}

/// The name becomes part of URLs, so it must not lead anywhere else. Without `.git`, a repository has only one name.
fn repository_name(text: &str) -> Result<String, BadText> {
    let is_part = |part: &str| !matches!(part, "" | ".") && !part.starts_with('-');
    let is_path = consists_of(text, "/._-") && text.contains('/') && text.split('/').all(is_part);
    if is_path && !text.contains("..") && !text.to_ascii_lowercase().ends_with(".git") {
        return Ok(text.to_owned());
    }
    // The text is not repeated: a pasted URL may hold a token.
    let message = format!("a repository's name is OWNER/NAME, with at most {MAX_NAME_BYTES} letters, digits and /._-");
    Err(BadText::new(message).hint("write its path without the host and `.git`, for example data/etl"))
}

/// A subset of the names that Git allows, without those that it would read as an option or as another reference.
fn branch_name(text: &str) -> Result<String, BadText> {
    let lower = text.to_ascii_lowercase();
    if lower == "skein" || lower.starts_with("skein/") {
        let message = "`skein` and the branches below `skein/` are reserved for Skein's pull requests";
        return Err(BadText::new(message).hint("name the branch from which the jobs are deployed"));
    }
    let is_part = |part: &str| !part.is_empty() && !part.starts_with('.') && part.strip_suffix(".lock").is_none();
    let is_misread = text.starts_with(['-', '+']) || text.starts_with("refs/") || text == "HEAD";
    let is_path = consists_of(text, "/._-+") && text.split('/').all(is_part);
    if is_path && !is_misread && !text.contains("..") && !text.ends_with('.') {
        return Ok(text.to_owned());
    }
    let message = format!("{text:?} is not a branch's name of at most {MAX_NAME_BYTES} letters, digits and /._-+");
    Err(BadText::new(message).hint("for example main"))
}

/// The name is written into statements and jobs.
fn sql_name(text: &str) -> Result<String, BadText> {
    if consists_of(text, "_") {
        return Ok(text.to_owned());
    }
    Err(BadText::new(format!("{text:?} is not a name of 1 to {MAX_NAME_BYTES} letters, digits and underscores")))
}

fn variables(node: &Node, decoder: &mut Decoder<'_>) -> BTreeMap<String, String> {
    texts_by_name(node, decoder, variable_name, PolicyCode::PolicyOutOfRange, variable_value)
}

fn variable_name(text: &str) -> Result<(), BadText> {
    if consists_of(text, "_.:-") {
        return Ok(());
    }
    Err(BadText::new(format!("{text:?} is not a variable's name of 1 to {MAX_NAME_BYTES} letters, digits and _.:-")))
}

fn variable_value(text: &str) -> Result<String, BadText> {
    if text.len() <= MAX_VALUE_BYTES && !text.contains(char::is_control) {
        return Ok(text.to_owned());
    }
    Err(BadText::new(format!("a variable's value has at most {MAX_VALUE_BYTES} bytes, in one line")))
}
