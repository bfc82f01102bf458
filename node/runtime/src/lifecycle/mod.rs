//! The tasks that keep published tables in step: polls, the search for new tables, scheduled verifications, cut-overs,
//! probation, and the removal of old documents.
//! Rounds themselves are work of the actors, and the decisions are in `skein_decisions::lifecycle`.

pub mod cutover;
pub mod discovery;
pub mod drift;
pub mod first;
mod gather;
pub mod inputs;
pub(crate) mod losses;
pub mod masks;
pub mod matching;
pub(crate) mod others;
mod poller;
pub(crate) mod probation;
pub mod published;
pub mod readiness;
pub mod retirement;
pub mod revert;
mod schedule;
pub(crate) mod second_node;
mod sweep;

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use skein_decisions::lifecycle::SourceTables;
use skein_ledger::State;
use skein_model::data_plane::Failure;
use skein_model::defects::{self, Defect};
use skein_model::lifecycle::{ListRequest, PartitionScope, SourceListing, original_name};
use skein_model::problem::{Code, Problem};
use tokio::time::sleep;

use crate::core::{Core, DocumentError};
use crate::task::Task;

/// A listing is tried so often at once: it fails whenever a writer removes a file that it has just seen.
const LISTINGS: u32 = 3;
/// Tables of a merge that are listed or inspected at once.
const MERGED_AT_ONCE: usize = 4;

/// Starts the tasks. They end when these are dropped.
pub fn start(core: &Arc<Core>) -> Vec<Task> {
    let mut tasks = vec![
        Task::start(poller::poll_all(core.clone())),
        Task::start(discovery::find_tables(core.clone())),
        Task::start(gather::gather(core.clone())),
        Task::start(poller::spread::spread(core.clone())),
        Task::start(sweep::keep(core.clone())),
        Task::start(cutover::drive(core.clone())),
        Task::start(probation::watch(core.clone())),
        Task::start(schedule::verify(core.clone())),
        Task::start(retirement::inventory::serve(core.clone())),
    ];
    tasks.extend(core.clone().start_staging_sweep());
    tasks
}

/// Why a step of following did not finish.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    /// A call of the data plane failed.
    #[error(transparent)]
    Failed(#[from] Failure),
    /// A stored document could not be read or written.
    #[error(transparent)]
    Document(#[from] DocumentError),
    /// Batches must infer the types of this table first. Only a preparation, which can run them, gets this.
    #[error("the column types must be inferred first")]
    Deferred(Box<skein_model::inspection::Inspection>),
}

impl FollowError {
    /// The failure of the data plane, if it is one.
    pub(crate) fn failure(&self) -> Option<&Failure> {
        match self {
            Self::Failed(failure) => Some(failure),
            Self::Document(_) | Self::Deferred(_) => None,
        }
    }

    /// The problem to show, without the class that decides about retries.
    pub fn into_problem(self) -> Problem {
        match self {
            Self::Failed(Failure { problem, .. }) | Self::Document(DocumentError::Bad(problem)) => problem,
            Self::Document(DocumentError::Ledger(error)) => error.problem(),
            Self::Deferred(_) => inputs::unexpected_deferral(),
        }
    }
}

/// Lists the tables of a migration as one source.
pub(crate) async fn list_all(
    core: &Core,
    team: &str,
    sources: &SourceTables,
    scope: PartitionScope,
    known_version: Option<&String>,
) -> Result<SourceListing, Failure> {
    let listings = stream::iter(sources.requests(scope, known_version)).map(|request| async move {
        let dataset = request.dataset.clone();
        list(core, team, request).await.map_err(|mut failure| {
            sources.attribute(&dataset, &mut failure.problem);
            failure
        })
    });
    Ok(sources.unite(listings.buffered(MERGED_AT_ONCE).try_collect().await?))
}

/// Lists a table for `team`, if that may read it.
pub(crate) async fn list(core: &Core, team: &str, request: ListRequest) -> Result<SourceListing, Failure> {
    core.check_table(team, &request.connection, &original_name(&request.dataset)).map_err(Failure::permanent)?;
    let mut tries = 1;
    loop {
        match core.act(|plane| plane.list_partitions(request.clone())).await {
            Err(_) if defects::is(Defect::FailedListingIsDrop) => return Ok(SourceListing::default()),
            Err(failure) if failure.code() == Code::SourceUnreadable && tries < LISTINGS => tries += 1,
            outcome => return outcome,
        }
    }
}

/// Waits until a policy has `follow`.
async fn until_followed(core: &Core) {
    until(core, |state| state.policies().values().any(|record| record.policy.follows)).await;
}

/// Waits until the ledger's state has work for a task.
pub(crate) async fn until(core: &Core, has_work: impl Fn(&State) -> bool) {
    /// A busy ledger changes thousands of times in this time.
    const PAUSE: Duration = Duration::from_millis(250);
    let mut changes = core.ledger.watch();
    while !core.ledger.read(&has_work) {
        if changes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
        sleep(PAUSE).await;
    }
}
