//! Consumers: the code that reads and writes a policy's tables. The node tells what changed, and keeps what a scan found. The code
//! itself is read by the command line, where it is.

mod mapping;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{MigrationId, PolicyName, TableName};
use crate::ledger::{Answer, Migration, State};
use crate::problem::{Code, Problem};
pub use mapping::{ColumnFate, Mapping, NewColumn, OldColumn, TableMapping, ViewMapping};

/// Most consumers of one repository, and of all repositories together. They are part of the ledger's state.
const MAX_OF_REPOSITORY: usize = 5_000;
const MAX_IN_ALL: usize = 100_000;
/// Most characters of a name, path, URL or note.
pub const MAX_TEXT_CHARS: usize = 300;
/// How many writers a refusal names.
const NAMED_WRITERS: usize = 10;

/// The name under which the source's views are recorded, as if they were a repository.
pub const VIEWS_REPOSITORY: &str = "views of the source";

/// The [file](Consumer::file) under which a view is recorded.
#[must_use]
pub fn view_file(view: &TableName) -> String {
    format!("view {view}")
}

/// What happens to a use of a table. The greatest needs the most work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ConsumerState {
    /// It uses the new table.
    Moved,
    /// It works unchanged, because the new table takes the old name.
    Fine,
    /// `skein consumers rewrite` has an edit for it.
    NeedsEdit,
    /// No rule can rewrite it.
    NeedsPerson,
}

/// How far an edit is proved. The greatest is the best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ProofLevel {
    /// The old code runs, and the new code fails or gives another result.
    Differs,
    /// The new code can be parsed.
    Parses,
    /// The engine knows all its names.
    Binds,
    /// Old and new code give the same columns, types, counts and checksums.
    SameResult,
}

/// The state of a pull request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PullState {
    /// It waits for its reviewers.
    Open,
    /// A person merged it.
    Merged,
    /// A person closed it without merging.
    Closed,
}

impl ConsumerState {
    /// The state in words.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Moved => "moved",
            Self::Fine => "fine",
            Self::NeedsEdit => "needs an edit",
            Self::NeedsPerson => "needs a person",
        }
    }

    /// Whether the code would go on using the old table.
    #[must_use]
    pub fn is_left(self) -> bool {
        self >= Self::NeedsEdit
    }
}

impl ProofLevel {
    /// The level in words.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Differs => "differs",
            Self::Parses => "parses",
            Self::Binds => "binds",
            Self::SameResult => "same result",
        }
    }
}

impl PullState {
    /// The state in a word.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Merged => "merged",
            Self::Closed => "closed",
        }
    }
}

/// A use of a table in code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Consumer {
    /// The source table.
    pub table: TableName,
    /// The file's path.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
    /// Whether it writes the table.
    pub writes: bool,
    /// What happens to it.
    pub state: ConsumerState,
    /// How far its edit is proved; null if it was not verified.
    pub level: Option<ProofLevel>,
    /// Whether a model wrote its edit.
    pub by_model: bool,
    /// What the edit does, or what a person must do.
    pub note: String,
}

/// A pull request with the edits of one repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PullRequest {
    /// Its page.
    pub url: String,
    /// Its state when Skein last asked.
    pub state: PullState,
}

/// What a scan found in one repository.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RepositoryScan {
    /// The uses of the policy's tables.
    pub consumers: Vec<Consumer>,
    /// The number of files that were not understood, and may hold further uses.
    pub unread_files: u32,
    /// Its pull request.
    pub pull_request: Option<PullRequest>,
}

/// Records the scan of a repository in the place of its last one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConsumersReport {
    /// The repository's name.
    pub repository: String,
    /// What was found; null forgets the repository.
    pub scan: Option<RepositoryScan>,
}

/// The last scan of a repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScannedRepository {
    /// Its name.
    pub repository: String,
    /// When the scan was recorded, in milliseconds since 1970.
    pub at_millis: u64,
    /// What was found.
    pub scan: RepositoryScan,
}

/// Asks the agent's model to rewrite a statement that no rule can.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RewriteQuestion {
    /// The statement.
    pub sql: String,
    /// Why no rule can.
    pub reasons: Vec<String>,
    /// The catalog of the new tables.
    pub catalog: String,
    /// The tables that it uses.
    pub tables: Vec<TableMapping>,
}

/// The model's reply. Nothing has checked it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RewriteReply {
    /// The new statement; empty if there is none.
    pub sql: String,
    /// Why there is none.
    pub cannot: String,
}

impl State {
    /// The scanned repositories of a policy, by name.
    pub fn repositories(&self, policy: &PolicyName) -> impl Iterator<Item = &ScannedRepository> + use<'_> {
        self.consumers.get(policy).into_iter().flat_map(|scans| scans.values())
    }

    /// The repositories that use a migration's tables or have unread files, with those uses alone.
    #[must_use]
    pub fn consumers_of(&self, migration: &Migration) -> Vec<ScannedRepository> {
        let narrowed = self.repositories(&migration.policy).map(|ScannedRepository { repository, at_millis, scan }| {
            let own = scan.consumers.iter().filter(|one| migration.datasets().any(|table| *table == one.table));
            let (consumers, pull_request) = (own.cloned().collect(), scan.pull_request.clone());
            let scan = RepositoryScan { consumers, unread_files: scan.unread_files, pull_request };
            ScannedRepository { repository: repository.clone(), at_millis: *at_millis, scan }
        });
        narrowed.filter(|one| !one.scan.consumers.is_empty() || one.scan.unread_files > 0).collect()
    }

    /// The code that would go on writing the sources of these migrations, each as `repository: file:line (table)`.
    /// Files that were not understood may write any table, so they count too.
    #[must_use]
    pub fn unmoved_writers(&self, policy: &PolicyName, migrations: &[MigrationId]) -> Vec<String> {
        let tables: std::collections::BTreeSet<&TableName> =
            migrations.iter().filter_map(|id| self.migration(*id)).flat_map(Migration::datasets).collect();
        let mut writers = Vec::new();
        for ScannedRepository { repository, scan, .. } in self.repositories(policy) {
            let left = scan.consumers.iter().filter(|one| one.writes && one.state.is_left());
            let left = left.filter(|one| tables.contains(&one.table));
            writers.extend(left.map(|one| format!("{repository}: {}:{} ({})", one.file, one.line, one.table)));
            match scan.unread_files {
                0 => {}
                1 => writers.push(format!("{repository}: 1 file that is not understood and may write")),
                count => writers.push(format!("{repository}: {count} files that are not understood and may write")),
            }
        }
        writers
    }

    /// The readers and writers of a migration's source that have not moved.
    #[must_use]
    pub fn unmoved_consumers(&self, migration: &Migration) -> Vec<String> {
        let mut unmoved = Vec::new();
        for ScannedRepository { repository, scan, .. } in self.consumers_of(migration) {
            for one in scan.consumers.iter().filter(|one| one.state.is_left()) {
                let role = if one.writes { "writer" } else { "reader" };
                unmoved.push(format!("{repository}: {}:{} ({role}, {})", one.file, one.line, one.state.name()));
            }
        }
        unmoved
    }
}

/// The advice for writers that have not moved. Where a merge deploys, a running job would write the new table too early.
pub const MOVE_WRITERS: &str = "stop each job before you merge what `skein consumers rewrite` proposes, then scan again. Start the jobs only after the cut-over";

/// The first few of `writers` in a sentence.
#[must_use]
pub fn writers_in_words(writers: &[String]) -> String {
    let more =
        writers.len().checked_sub(NAMED_WRITERS).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    let named = writers[..writers.len().min(NAMED_WRITERS)].join(", ");
    format!("writers have not moved: {named}{}", more.unwrap_or_default())
}

impl RepositoryScan {
    fn check(&self, repository: &str, others: usize) -> Result<(), String> {
        let url = self.pull_request.as_ref().map(|pull| pull.url.as_str());
        let texts = self.consumers.iter().flat_map(|one| [&one.file, &one.note, &one.table.database, &one.table.table]);
        let mut texts = texts.map(String::as_str).chain(url).chain([repository]);
        if repository.is_empty() || texts.any(|text| text.chars().count() > MAX_TEXT_CHARS) {
            return Err(format!("its name is empty, or a string has more than {MAX_TEXT_CHARS} characters"));
        }
        if url.is_some_and(|url| !url.starts_with("https://") && !url.starts_with("http://")) {
            return Err("the pull request's URL does not begin with https:// or http://".to_owned());
        }
        if self.consumers.len() > MAX_OF_REPOSITORY || others + self.consumers.len() >= MAX_IN_ALL {
            let found = self.consumers.len();
            return Err(format!(
                "it has {found} uses; a repository can have {MAX_OF_REPOSITORY}, and all {MAX_IN_ALL}"
            ));
        }
        Ok(())
    }
}

/// Applies [`crate::ledger::Entry::ConsumersReported`].
pub(crate) fn reported(
    state: &mut State,
    at_millis: u64,
    policy: &PolicyName,
    ConsumersReport { repository, scan }: &ConsumersReport,
) -> Result<Answer, Problem> {
    if !state.policies().contains_key(policy) {
        return Err(Problem::new(Code::NotFound, format!("policy {policy}"), "there is none", "list the policies"));
    }
    let Some(mut scan) = scan.clone() else {
        let known = state.consumers.get_mut(policy).and_then(|scans| scans.remove(repository));
        return Ok(if known.is_some() { Answer::Applied } else { Answer::Unchanged });
    };
    let last = state.consumers.get(policy).and_then(|scans| scans.get(repository)).map(|last| &last.scan);
    let size = |scan: &RepositoryScan| 1 + scan.consumers.len();
    let all: usize = state.consumers.values().flat_map(|scans| scans.values()).map(|one| size(&one.scan)).sum();
    let next = "report its folders under names of their own, or forget repositories that have moved";
    let checked = scan.check(repository, all - last.map_or(0, size));
    checked.map_err(|why| Problem::new(Code::RequestInvalid, "the scan", why, next))?;
    // A scan without a forge does not know the pull request. An open one is of no use once nothing is left to edit.
    let has_edits = scan.consumers.iter().any(|one| one.state == ConsumerState::NeedsEdit);
    let known =
        last.and_then(|last| last.pull_request.clone()).filter(|pull| has_edits || pull.state != PullState::Open);
    scan.pull_request = scan.pull_request.or(known);
    let scanned = ScannedRepository { repository: repository.clone(), at_millis, scan };
    state.consumers.entry(policy.clone()).or_default().insert(repository.clone(), scanned);
    Ok(Answer::Applied)
}
