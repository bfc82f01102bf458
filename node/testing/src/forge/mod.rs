//! A forge in memory, with the scheduler that runs its jobs. All nodes of a test share one.
//!
//! It has only the guards that every real forge has: a branch has at most one open pull request, and a merge must name the head of
//! one that is no draft. Like GitHub, it also refuses a pull request without a new commit, except [after a squash](MemoryForge::set_squashing).
//! It does not enforce checks, and knows nothing of approvals or writers, so [`MemoryForge::violations`] judges Skein alone.

mod calls;
mod history;
mod repository;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::consumers::{ConsumersReport, PullState};
use skein_model::connection::{Connection, ForgeConnection};
use skein_model::secret::Secret;
use skein_node_cluster::env::Env;
use tokio::time::Instant;

pub use calls::{ForgeCall, ForgeFault, LATENCY, RETRY_AFTER};
use calls::{LateEffect, Weather};
pub use history::{Event, Merger};
use repository::Repository;
pub use repository::{Job, Pull};

/// The forge's host name.
pub const HOST: &str = "git.example.org";

/// A connection to the forge.
#[must_use]
pub fn connection() -> Connection {
    let url = format!("https://{HOST}");
    Connection::Gitea(ForgeConnection { url, token: Secret::new("forge-token"), ca_file: None, author: None })
}

/// Its rules, which let every team name the repositories below `data/`.
///
/// # Panics
/// When the rules' format has changed.
#[must_use]
pub fn access() -> ConnectionRules {
    let rules = serde_json::json!({ "access": [{ "teams": ["*"], "repositories": ["data/*"] }] });
    serde_json::from_value(rules).expect("the rules are a constant")
}

/// The rules of a source whose writers the forge's scheduler runs.
#[must_use]
pub fn scheduled_writers() -> ConnectionRules {
    let cutover = CutoverRights { command: vec!["/writers".to_owned()], ..CutoverRights::default() };
    ConnectionRules { cutover: Some(cutover), ..ConnectionRules::default() }
}

/// Clones are the same forge.
#[derive(Debug, Clone, Default)]
pub struct MemoryForge(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    repositories: BTreeMap<String, Repository>,
    events: Vec<(Instant, Event)>,
    is_down: bool,
    /// Each of these hits the next call of its kind.
    faults: Vec<(ForgeCall, ForgeFault)>,
    weather: Option<Weather>,
    late: Vec<LateEffect>,
    inflicted: BTreeMap<&'static str, u64>,
}

impl Inner {
    fn note(&mut self, event: Event) {
        self.events.push((Instant::now(), event));
    }

    fn repository(&mut self, name: &str) -> &mut Repository {
        self.repositories.entry(name.to_owned()).or_insert_with(|| Repository::new(name))
    }
}

impl MemoryForge {
    /// Late effects that are due are applied before anybody sees the forge.
    fn inner(&self) -> MutexGuard<'_, Inner> {
        let mut inner = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        inner.apply_late_effects();
        inner
    }

    /// Gives a node this forge, and its scheduler as the command that stops and starts writers.
    #[must_use]
    pub fn attach(&self, env: Env) -> Env {
        Env { forges: Some(Arc::new(self.clone())), programs: Some(Arc::new(self.clone())), ..env }
    }

    /// A person commits jobs to the base branch, which creates the repository if necessary. Without jobs, the commit is unrelated to any table.
    pub fn commit(&self, repository: &str, jobs: &[Job]) {
        self.inner().repository(repository).commit(jobs);
    }

    /// A person commits a job to the base branch that writes the new tables.
    pub fn commit_moved(&self, repository: &str, job: &Job) {
        self.inner().repository(repository).commit_moved(job);
    }

    /// A person points every job on the base branch at the old tables.
    pub fn restore_old_code(&self, repository: &str) {
        self.inner().repository(repository).restore_old_code();
    }

    /// From now on, a repository accepts another pull request from a merged branch, as all forges do after a squash.
    pub fn set_squashing(&self, repository: &str) {
        self.inner().repository(repository).squashes = true;
    }

    /// A person adds a commit to the newest pull request. Returns false if that is not open.
    pub fn amend(&self, repository: &str) -> bool {
        self.inner().repository(repository).amend()
    }

    /// A person merges the newest pull request. Returns false if that is not open.
    pub fn merge_by_hand(&self, repository: &str) -> bool {
        let mut inner = self.inner();
        let merged = inner.repository(repository).merge_newest();
        merged.map(|pull| inner.note(Event::merged(repository, pull, Merger::Person))).is_some()
    }

    /// A person closes the open pull requests without merging them.
    pub fn close_by_hand(&self, repository: &str) {
        let mut inner = self.inner();
        for pull in inner.repository(repository).pulls.iter_mut().filter(|pull| pull.state == PullState::Open) {
            pull.state = PullState::Closed;
        }
    }

    /// Lets the checks of a repository's pull requests fail or pass.
    pub fn set_failing_checks(&self, repository: &str, are_failing: bool) {
        self.inner().repository(repository).has_failing_checks = are_failing;
    }

    /// Refuses or allows Skein's merges, by a rule that the status of a pull request does not show.
    pub fn set_refusing_merges(&self, repository: &str, is_refusing: bool) {
        self.inner().repository(repository).refuses_merges = is_refusing;
    }

    /// Lets a repository's scans give this record of the source's views.
    pub fn set_views(&self, repository: &str, report: ConsumersReport) {
        self.inner().repository(repository).views = Some(report);
    }

    /// The number of a repository's scans that would have run a coding agent.
    #[must_use]
    pub fn agent_runs(&self, repository: &str) -> usize {
        self.inner().repository(repository).agent_runs
    }

    /// Begins or ends an outage.
    pub fn set_down(&self, is_down: bool) {
        self.inner().is_down = is_down;
    }

    /// The next call of this kind gets a fault.
    pub fn fail_next(&self, call: ForgeCall, fault: ForgeFault) {
        self.inner().faults.push((call, fault));
    }

    /// From now on, so many of a hundred calls get a fault that follows from `seed`.
    pub fn storm(&self, seed: u64, percent: u32) {
        self.inner().weather = Some(Weather::new(seed, percent));
    }

    /// Ends all faults, and lets all checks pass. Late effects still arrive.
    pub fn heal(&self) {
        let mut inner = self.inner();
        inner.is_down = false;
        inner.faults.clear();
        inner.weather = None;
        for repository in inner.repositories.values_mut() {
            repository.has_failing_checks = false;
            repository.refuses_merges = false;
        }
    }

    /// Adds an event that the forge cannot see by itself, such as an approval.
    pub fn note(&self, event: Event) {
        self.inner().note(event);
    }

    /// The pull requests of a repository, the oldest first.
    #[must_use]
    pub fn pulls(&self, repository: &str) -> Vec<Pull> {
        self.inner().repository(repository).pulls.clone()
    }

    /// The files on a repository's base branch that still use the old tables.
    #[must_use]
    pub fn unmoved_jobs(&self, repository: &str) -> Vec<String> {
        self.inner().repository(repository).unmoved_jobs()
    }

    /// The files on a repository's base branch that write the new tables.
    #[must_use]
    pub fn moved_jobs(&self, repository: &str) -> Vec<String> {
        self.inner().repository(repository).moved_jobs()
    }

    /// Everything that has happened, in order.
    #[must_use]
    pub fn events(&self) -> Vec<(Instant, Event)> {
        self.inner().events.clone()
    }

    /// Skein's calls so far, with their repositories.
    #[must_use]
    pub fn calls(&self) -> Vec<(ForgeCall, String)> {
        let calls = self.events().into_iter().filter_map(|(_, event)| match event {
            Event::Called { call, repository } => Some((call, repository)),
            _ => None,
        });
        calls.collect()
    }

    /// The actions that the writers' command has got so far.
    #[must_use]
    pub fn writer_actions(&self) -> Vec<String> {
        let actions = self.events().into_iter().filter_map(|(_, event)| match event {
            Event::Writers { action } => Some(action),
            _ => None,
        });
        actions.collect()
    }

    /// The broken promises about pull requests and writers, each beginning with the name of its invariant.
    #[must_use]
    pub fn violations(&self) -> Vec<String> {
        history::violations(self.inner().events.iter().map(|(_, event)| event))
    }

    /// How often each kind of fault has taken effect.
    #[must_use]
    pub fn inflicted(&self) -> BTreeMap<&'static str, u64> {
        self.inner().inflicted.clone()
    }
}
