//! Reads many of a table's data files or blobs in one call.

use futures::stream::{self, StreamExt, TryStreamExt};
use skein_protocol::data_plane::Failure;
use skein_protocol::hash::Hash256;
use skein_protocol::lifecycle::{FileReadings, ReadFilesRequest, TargetFile, TargetHead};
use skein_protocol::plan::PlanTarget;

use crate::core::{Core, DocumentError};

const READS_AT_ONCE: usize = 16;

/// Reads data files of the table on this node, except those whose `earlier` reading still holds.
pub(crate) async fn read_files(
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
pub(crate) async fn documents<T>(core: &Core, what: &'static str, blobs: Vec<Hash256>) -> Result<Vec<T>, DocumentError>
where
    T: serde::de::DeserializeOwned + Send + 'static,
{
    stream::iter(blobs).map(|blob| core.document::<T>(what, blob)).buffered(READS_AT_ONCE).try_collect().await
}
