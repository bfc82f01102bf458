//! Lists the source tables of a migration.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use skein_decisions::index::SourceTables;
use skein_model::data_plane::Failure;
use skein_model::defects::{self, Defect};
use skein_model::problem::Code;
use skein_model::round::{ListRequest, PartitionScope, SourceListing, original_name};

use crate::core::Core;

/// A listing is tried so often at once: it fails whenever a writer removes a file that it has just seen.
const LISTINGS: u32 = 3;

/// Tables of a merge that are listed or inspected at once.
pub(crate) const MERGED_AT_ONCE: usize = 4;

/// Lists the tables of a migration as one source.
pub async fn list_all(
    core: &Core,
    team: &str,
    sources: &SourceTables,
    scope: PartitionScope,
    known_version: Option<&String>,
) -> Result<SourceListing, Failure> {
    list_each(core, team, sources, sources.requests(scope, known_version)).await
}

/// The same for a job that may inspect the source next. It passes the listing's observation to that inspection.
pub async fn list_to_inspect(
    core: &Core,
    team: &str,
    sources: &SourceTables,
    scope: PartitionScope,
) -> Result<SourceListing, Failure> {
    let mut requests = sources.requests(scope, None);
    if let [only] = &mut requests[..] {
        only.is_inspected_next = true;
    }
    list_each(core, team, sources, requests).await
}

async fn list_each(
    core: &Core,
    team: &str,
    sources: &SourceTables,
    requests: Vec<ListRequest>,
) -> Result<SourceListing, Failure> {
    let listings = stream::iter(requests).map(|request| async move {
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
