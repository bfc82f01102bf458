//! Consumers: the code that reads and writes a policy's tables. The command line scans that code where it is, and the ledger keeps
//! what each scan found.

use std::collections::BTreeMap;
use std::path::Path;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::named_enum;
use skein_model::note::NameList;
use skein_model::source::ViewDefinition;

/// Most characters of a name, path, URL or note.
pub const MAX_TEXT_CHARS: usize = 300;
/// How many places or repositories a refusal names.
pub const NAMED_PLACES: usize = 10;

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

/// The outcome of a comparison of a statement's old and new results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum StatementResult {
    /// They are the same.
    Same,
    /// They differ, and only because of a rule of the policy.
    ChangedByRule,
    /// They differ.
    Differs,
}

/// Results by the [digest](Consumer::statement) of their statement, and then by the [session](Consumer::session) in which it ran.
pub type StatementResults = BTreeMap<Hash256, BTreeMap<Hash256, StatementResult>>;

/// Whether a statement has differed in any of its sessions.
#[must_use]
pub fn has_difference(results: &BTreeMap<Hash256, StatementResult>) -> bool {
    results.values().any(|result| *result != StatementResult::Same)
}

/// Whether a use has moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UseStanding {
    /// It is right for the new table, or works unchanged.
    Moved,
    /// It needs an edit or a review.
    Open,
    /// It was shown to give another result. No option of a cut-over waives that.
    Differs,
}

named_enum! {
    /// The state of a pull request.
    pub enum PullState {
        /// It waits for its reviewers.
        Open = "open",
        /// A person merged it.
        Merged = "merged",
        /// A person closed it without merging.
        Closed = "closed",
    }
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

/// A use of a table in code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[allow(clippy::struct_excessive_bools, reason = "independent facts")]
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
    /// A digest of the table and the statement's text, by which a result outlasts scans. Null for code that no engine can run.
    #[serde(default)]
    pub statement: Option<Hash256>,
    /// A digest of the settings under which the statement runs, such as a writer's overwrite mode.
    #[serde(default)]
    pub session: Option<Hash256>,
    /// The statement's last recorded result.
    #[serde(default)]
    pub result: Option<StatementResult>,
    /// Whether a review accepts that a rule of the policy changes its result.
    #[serde(default)]
    pub accepts_rule: bool,
    /// The outermost files that run its file. Empty if no other file does.
    #[serde(default)]
    pub run_by: Vec<String>,
    /// Whether it is an open mention, which may be no use at all.
    #[serde(default)]
    pub is_mention: bool,
}

impl Consumer {
    /// A reader on the first line of `file`, of which nothing more is known.
    #[must_use]
    pub fn new(table: TableName, file: String, state: ConsumerState) -> Self {
        Self {
            table,
            file,
            line: 1,
            writes: false,
            state,
            level: None,
            by_model: false,
            note: String::new(),
            statement: None,
            session: None,
            result: None,
            accepts_rule: false,
            run_by: Vec::new(),
            is_mention: false,
        }
    }

    /// The jobs that it belongs to, each named by the file that starts it. An open mention belongs to none.
    #[must_use]
    pub fn jobs(&self) -> &[String] {
        match self.run_by.as_slice() {
            _ if self.is_mention => &[],
            [] => std::slice::from_ref(&self.file),
            jobs => jobs,
        }
    }

    /// Decides from the scan, the verification and the review. Scans, pull requests and cut-overs all ask here.
    #[must_use]
    pub fn standing(&self) -> UseStanding {
        let is_accepted = self.accepts_rule && self.result == Some(StatementResult::ChangedByRule);
        match self.state {
            _ if self.level == Some(ProofLevel::Differs) && !is_accepted => UseStanding::Differs,
            ConsumerState::NeedsEdit | ConsumerState::NeedsPerson => UseStanding::Open,
            ConsumerState::Moved | ConsumerState::Fine => UseStanding::Moved,
        }
    }

    /// Whether nothing is left to do for it.
    #[must_use]
    pub fn has_moved(&self) -> bool {
        self.standing() == UseStanding::Moved
    }

    /// The state under which it is counted. Only a person can end a difference.
    #[must_use]
    pub fn counted_as(&self) -> ConsumerState {
        if self.standing() == UseStanding::Differs { ConsumerState::NeedsPerson } else { self.state }
    }

    /// Its standing in words.
    #[must_use]
    pub fn label(&self) -> &'static str {
        if self.standing() == UseStanding::Differs { "gives another result" } else { self.state.name() }
    }

    /// A scan and a verification may see different settings, so a difference counts in every session that has no result of its
    /// own. The same result is believed only for the session that gave it.
    fn result_in(&self, results: &StatementResults) -> Option<StatementResult> {
        let by_session = results.get(&self.statement?)?;
        let own = self.session.and_then(|session| by_session.get(&session));
        let worst = by_session.values().filter(|result| **result != StatementResult::Same).max();
        own.or(worst).copied()
    }

    /// Whether `results` have a difference that counts for it.
    #[must_use]
    pub fn has_difference_in(&self, results: &StatementResults) -> bool {
        self.result_in(results).is_some_and(|result| result != StatementResult::Same)
    }

    /// Takes the result of its statement, if `results` know that statement.
    pub fn take_result(&mut self, results: &StatementResults) {
        if !self.statement.is_some_and(|statement| results.contains_key(&statement)) {
            return;
        }
        self.result = self.result_in(results);
        self.level = match self.result {
            Some(StatementResult::Same) => Some(ProofLevel::SameResult),
            Some(StatementResult::ChangedByRule | StatementResult::Differs) => Some(ProofLevel::Differs),
            None => self.level.filter(|level| *level != ProofLevel::Differs),
        };
    }
}

/// The git commit that a scan has read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ScannedCommit {
    /// Its id.
    pub id: String,
    /// The id of its tree. A merge or a squash that adds nothing has the same.
    pub tree: String,
    /// The branch that was checked out.
    pub branch: Option<String>,
    /// The repository's URL, without credentials.
    pub remote: Option<String>,
    /// The newest heads of branches that it contains.
    pub contains: Vec<String>,
    /// Whether the scanned files had uncommitted changes, or a sparse checkout lacked some of them.
    pub has_changes: bool,
    /// The files and folders that were scanned, relative to the top of the checkout. Empty if that was all of it.
    #[serde(default)]
    pub paths: Vec<String>,
}

impl ScannedCommit {
    /// Whether its scan has read every path that the scan of `earlier` has.
    #[must_use]
    pub fn covers_paths_of(&self, earlier: &Self) -> bool {
        let is_covered = |path: &String| self.paths.iter().any(|own| Path::new(path).starts_with(own));
        self.paths.is_empty() || !earlier.paths.is_empty() && earlier.paths.iter().all(is_covered)
    }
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
    /// Null if the files are not those of one git repository.
    #[serde(default)]
    pub commit: Option<ScannedCommit>,
}

impl RepositoryScan {
    /// The [name](name_of_remote) of the remote from which its commit came.
    #[must_use]
    pub fn remote_name(&self) -> Option<String> {
        self.commit.as_ref()?.remote.as_deref().map(name_of_remote)
    }
}

/// A remote's host and path, which are the same over HTTPS and SSH. A port stays unless it is the usual one.
#[must_use]
pub fn name_of_remote(url: &str) -> String {
    match split_url(url).or_else(|| split_scp_address(url)) {
        Some((host, path)) => format!("{}/{}", host.to_lowercase(), path.trim_matches('/').trim_end_matches(".git")),
        None => url.trim_start_matches("file://").to_owned(),
    }
}

fn split_url(url: &str) -> Option<(&str, &str)> {
    let rest = ["https://", "http://", "ssh://"].iter().find_map(|scheme| url.strip_prefix(scheme))?;
    let (authority, path) = rest.split_once('/')?;
    let host = authority.split_once('@').map_or(authority, |(_, host)| host);
    let without_port = [":22", ":80", ":443"].iter().find_map(|port| host.strip_suffix(port));
    Some((without_port.unwrap_or(host), path))
}

/// A user other than `git` stays in the host, because that user's paths begin in their home.
fn split_scp_address(url: &str) -> Option<(&str, &str)> {
    let (host, path) = url.strip_prefix("git@").unwrap_or(url).split_once(':')?;
    let path = path.strip_prefix('/').unwrap_or(path);
    let is_address = !host.is_empty() && !host.contains('/') && !path.is_empty() && !path.starts_with('/');
    is_address.then_some((host, path))
}

/// Records the scan of a repository in the place of its last one, or the results of a verification, or both.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConsumersReport {
    /// The repository's name; empty if there are only results.
    pub repository: String,
    /// What was found; null forgets the repository.
    pub scan: Option<RepositoryScan>,
    /// In a scan of the source's views, the fingerprint of each view's definition.
    #[serde(default)]
    pub views: BTreeMap<TableName, Hash256>,
    /// Results of a verification. They hold for these statements in every scan of the policy, also in later ones.
    #[serde(default)]
    pub results: StatementResults,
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
    /// In a scan of the source's views, the fingerprint of each view's definition.
    #[serde(default)]
    pub views: BTreeMap<TableName, Hash256>,
    /// When the same committed files were first scanned, if this scan repeats that one.
    #[serde(default)]
    pub repeats_millis: Option<u64>,
}

impl ScannedRepository {
    /// Since when the recorded scans have been of these files, in milliseconds since 1970.
    #[must_use]
    pub fn files_since(&self) -> u64 {
        self.repeats_millis.unwrap_or(self.at_millis)
    }

    /// Whether the scan has seen another definition of this view. Scans of release 0.5 and earlier cannot tell.
    #[must_use]
    pub fn is_outdated_for(&self, name: &TableName, view: &ViewDefinition) -> bool {
        self.views.get(name).is_some_and(|scanned| *scanned != view.fingerprint())
    }
}

/// The advice for writers that have not moved. Where a merge deploys, a running job would write the new table too early.
pub const MOVE_WRITERS: &str = "put the edits of `skein consumers rewrite` on a branch, and scan that branch under the same name. Merge it when the jobs are stopped for the cut-over, and start them only afterwards";

/// The advice for code that has not moved, where the fleet follows the repositories.
pub const MOVE_FOLLOWED_CODE: &str =
    "answer the questions in `skein inbox`, or commit the change to the pull request. Skein scans each new commit";

/// The first few of `writers` in a sentence.
#[must_use]
pub fn writers_in_words(writers: &[String]) -> String {
    format!("writers have not moved: {}", NameList::first(NAMED_PLACES, writers))
}
