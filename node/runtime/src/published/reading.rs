//! Reads many of a table's data files or blobs in one call.

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_decisions::packing::CondensedResults;
use skein_model::data_plane::{BatchResult, Failure, FileReadings, ReadFilesRequest};
use skein_model::hash::Hash256;
use skein_model::plan::{Plan, PlanTarget};
use skein_model::round::{TargetFile, TargetHead};

use crate::core::{Core, DocumentError};

const READS_AT_ONCE: usize = 16;

/// Reads data files of the table on this node, except those whose `earlier` reading still holds.
pub async fn read_files(
    core: &Core,
    table: &PlanTarget,
    head: &TargetHead,
    files: Vec<TargetFile>,
    earlier: FileReadings,
) -> Result<FileReadings, Failure> {
    if files.is_empty() {
        return Ok(FileReadings::new());
    }
    let request =
        ReadFilesRequest { target: table.clone(), metadata_location: head.metadata_location.clone(), files, earlier };
    core.act(|plane| plane.read_files(request)).await
}

/// Reads several documents, in order.
pub async fn documents<T>(core: &Core, what: &'static str, blobs: Vec<Hash256>) -> Result<Vec<T>, DocumentError>
where
    T: serde::de::DeserializeOwned + Send + 'static,
{
    stream::iter(blobs).map(|blob| core.document::<T>(what, blob)).buffered(READS_AT_ONCE).try_collect().await
}

/// Reads the results of the last stage of a plan that commits, and [condenses](CondensedResults) them as they arrive.
pub async fn condensed_results(
    core: &Core,
    plan: &Plan,
    blobs: Vec<Hash256>,
) -> Result<Vec<BatchResult>, DocumentError> {
    let mut condensed = CondensedResults::new(plan);
    let mut bounds = core.recall_bounds(plan, &blobs);
    let read = |blob: Hash256| core.document::<BatchResult>("a batch's result", blob);
    let mut results = stream::iter(blobs).map(read).buffered(READS_AT_ONCE);
    while let Some(mut result) = results.try_next().await? {
        bounds.restore_next(&mut result);
        condensed.push(result);
    }
    Ok(condensed.finish())
}
