//! Reads ranges of a file on HDFS. The name node is asked for its blocks once, and again only after a failure.

use std::sync::{Arc, Mutex};
use std::{fmt, io};

use bytes::Bytes;
use futures::TryStreamExt;
use hdfs_native::file::FileReader;
use hdfs_native::{Client, HdfsError};

use super::service::receive;
use super::{HdfsPath, stat_of};
use crate::files::Stat;
use crate::io_runtime::IoRuntime;
use crate::threads::lock;
use crate::traffic::{RequestClass, TrafficCounter};

/// A file as it was when it was opened.
pub(in crate::files) struct HdfsReader {
    file: HdfsPath,
    stat: Stat,
    /// None after a failure: blocks move, and their access tokens expire.
    blocks: Mutex<Option<Arc<FileReader>>>,
    runtime: Arc<IoRuntime>,
}

impl HdfsReader {
    pub(super) fn open(file: HdfsPath, runtime: Arc<IoRuntime>) -> io::Result<Self> {
        let (blocks, stat) = runtime.wait(file.service.retrying(async |client| locate(client, &file).await))??;
        Ok(Self { file, stat, blocks: Mutex::new(Some(blocks)), runtime })
    }

    async fn read(&self, client: &Client, start: usize, length: usize) -> Result<Bytes, HdfsError> {
        let kept = || lock(&self.blocks);
        let known = kept().clone();
        let (blocks, stat) = match known {
            Some(blocks) => (blocks, self.stat.clone()),
            None => locate(client, &self.file).await?,
        };
        if stat != self.stat {
            return Err(HdfsError::OperationFailed(format!("{} changed while it was read", self.file.path)));
        }
        let bytes = fetch(Arc::clone(&blocks), self.file.counter.clone(), start, length).await;
        *kept() = bytes.is_ok().then_some(blocks);
        bytes
    }
}

/// Gathers the packets in a task beside the one that receives them: waking the caller's thread for each costs more than its bytes.
async fn fetch(
    blocks: Arc<FileReader>,
    counter: TrafficCounter,
    start: usize,
    length: usize,
) -> Result<Bytes, HdfsError> {
    let task = tokio::spawn(async move {
        let packets = blocks.read_range_stream(start, length);
        receive(packets.inspect_ok(move |packet: &Bytes| counter.downloaded(packet.len())), length).await
    });
    task.await.map_err(|error| HdfsError::InternalError(error.to_string()))?
}

/// The blocks are asked for first, so a file that is replaced between the calls has the new file's time.
async fn locate(client: &Client, file: &HdfsPath) -> Result<(Arc<FileReader>, Stat), HdfsError> {
    let blocks = file.call(RequestClass::Read, 1, client.read(&file.path)).await?;
    let status = file.call(RequestClass::Read, 1, client.get_file_info(&file.path)).await?;
    if status.length != blocks.file_length() {
        let why = format!("{} is still open for writing; stop its writer, or run `hdfs debug recoverLease`", file.path);
        return Err(HdfsError::OperationFailed(why));
    }
    Ok((Arc::new(blocks), stat_of(&status)))
}

impl HdfsReader {
    pub(in crate::files) fn stat(&self) -> &Stat {
        &self.stat
    }

    pub(in crate::files) fn read_range(&self, start: u64, end: u64) -> io::Result<Bytes> {
        let size = |bytes: u64| usize::try_from(bytes).map_err(io::Error::other);
        let (start, length) = (size(start)?, size(end - start)?);
        self.runtime.wait(self.file.service.retrying(async |client| self.read(client, start, length).await))?
    }
}

impl fmt::Debug for HdfsReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HdfsReader").field("path", &self.file.path).finish_non_exhaustive()
    }
}
