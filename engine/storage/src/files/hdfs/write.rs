//! Writes a new file to HDFS under a hidden name, and renames it when the data nodes have synced all of it.
//!
//! The bytes are kept on this machine until then. The library cannot replace a data node that is dead when a block begins,
//! so such an upload starts again.

use std::cell::RefCell;
use std::io::{self, Read, Seek, Write};
use std::sync::Arc;

use bytes::Bytes;
use hdfs_native::{Client, HdfsError, WriteOptions};
use skein_model::connection::Hadoop;
use tempfile::SpooledTempFile;
use uuid::Uuid;

use super::service::send;
use super::{HdfsPath, HdfsReader};
use crate::io_runtime::IoRuntime;
use crate::traffic::RequestClass;

/// A longer file waits in the system's temporary folder instead of memory.
const MEMORY_BYTES: usize = 8 << 20;
const CHUNK_BYTES: u64 = 1 << 20;
/// Calls to the name node for a file of one block: create, add a block, complete.
const CALLS_A_FILE: u32 = 3;

/// A file that HDFS gets when it is finished.
#[derive(Debug)]
pub(in crate::files) struct HdfsWriter {
    file: HdfsPath,
    bytes: RefCell<SpooledTempFile>,
    runtime: Arc<IoRuntime>,
}

/// The name that an unfinished upload was going to get, if `name` is that of one.
pub fn unfinished_name(name: &str) -> Option<&str> {
    Some(name.strip_prefix('.')?.strip_suffix(".part")?.rsplit_once('.')?.0)
}

impl HdfsWriter {
    pub(super) fn new(file: HdfsPath, runtime: Arc<IoRuntime>) -> Self {
        Self { file, bytes: RefCell::new(SpooledTempFile::new(MEMORY_BYTES)), runtime }
    }

    pub(in crate::files) fn path(&self) -> &str {
        &self.file.path
    }

    pub(in crate::files) fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.get_mut().write_all(bytes).map_err(|error| {
            let folder = std::env::temp_dir();
            io::Error::new(error.kind(), format!("buffering it in {} (TMPDIR) failed: {error}", folder.display()))
        })
    }

    /// Creates the file. An equal one that is there already is as good: the answer to a rename may have been lost.
    pub(in crate::files) fn finish(&self) -> io::Result<()> {
        let HdfsPath { service, path, .. } = &self.file;
        let options = options(&service.hadoop)?;
        let (folder, name) = path.rsplit_once('/').unwrap_or_default();
        let uploaded = self.runtime.wait(service.retrying(async |client| {
            let hidden = format!("{folder}/.{name}.{}.part", Uuid::new_v4().simple());
            let uploaded = self.upload(client, &hidden, &options).await;
            if uploaded.is_err()
                && let Err(error) = self.file.call(RequestClass::Write, 1, client.delete(&hidden, false)).await
            {
                tracing::debug!(path = hidden, %error, "unfinished_file_stays");
            }
            uploaded
        }))?;
        match uploaded {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && self.equals_existing()? => Ok(()),
            other => other,
        }
    }

    async fn upload(&self, client: &Client, hidden: &str, options: &WriteOptions) -> Result<(), HdfsError> {
        let HdfsPath { service, path, .. } = &self.file;
        let mut writer = self.file.call(RequestClass::Write, CALLS_A_FILE, client.create(hidden, options)).await?;
        self.bytes.borrow_mut().rewind()?;
        let mut written = 0;
        while let Some(chunk) = self.next_chunk()? {
            written += chunk.len();
            self.file.counter.uploaded(chunk.len());
            send(written, writer.write_bytes(chunk)).await?;
        }
        // The library asks the data nodes to sync each block with its last packet. Its `hsync` can hang when one of them dies.
        send(written, writer.close()).await?;
        if !service.hadoop.reed_solomon {
            refuse_erasure_coding(&self.file, client, hidden).await?;
        }
        self.file.call(RequestClass::Write, 1, client.rename(hidden, path, false)).await
    }

    fn next_chunk(&self) -> io::Result<Option<Bytes>> {
        let mut chunk = Vec::new();
        (&mut *self.bytes.borrow_mut()).take(CHUNK_BYTES).read_to_end(&mut chunk)?;
        Ok((!chunk.is_empty()).then(|| chunk.into()))
    }

    fn equals_existing(&self) -> io::Result<bool> {
        let existing = HdfsReader::open(self.file.clone(), Arc::clone(&self.runtime))?;
        self.bytes.borrow_mut().rewind()?;
        let mut at = 0;
        while let Some(chunk) = self.next_chunk()? {
            let end = at + chunk.len() as u64;
            if end > existing.stat().bytes || existing.read_range(at, end)? != chunk {
                return Ok(false);
            }
            at = end;
        }
        Ok(at == existing.stat().bytes)
    }
}

/// The library writes Reed-Solomon parity whatever the folder's policy is, and does not say which one that is. Under another policy
/// HDFS would later rebuild a lost block wrongly. An erasure-coded file has one replica and still takes more space than its length.
async fn refuse_erasure_coding(file: &HdfsPath, client: &Client, path: &str) -> Result<(), HdfsError> {
    if file.call(RequestClass::Read, 1, client.get_file_info(path)).await?.replication > Some(1) {
        return Ok(());
    }
    let summary = file.call(RequestClass::Read, 1, client.get_content_summary(path)).await?;
    let why = "the folder is erasure coded; if `hdfs ec -getPolicy` shows RS-n-m, set hadoop.reedSolomon: true, else use another folder";
    if summary.space_consumed > summary.length { Err(HdfsError::OperationFailed(why.to_owned())) } else { Ok(()) }
}

/// Permissions, replication and block size as the client's properties say; the name node's defaults otherwise.
fn options(hadoop: &Hadoop) -> io::Result<WriteOptions> {
    let umask = number(hadoop, "fs.permissions.umask-mode", |text| u32::from_str_radix(text, 8).ok())?;
    Ok(WriteOptions {
        permission: 0o666 & !umask.unwrap_or(0o022),
        replication: number(hadoop, "dfs.replication", |text| text.parse().ok())?,
        block_size: number(hadoop, "dfs.blocksize", size)?,
        ..WriteOptions::default()
    })
}

fn number<T>(hadoop: &Hadoop, name: &str, parse: fn(&str) -> Option<T>) -> io::Result<Option<T>> {
    let refused = |text| format!("{name} is {text:?}; write it as a number in hadoop.properties");
    let parsed = |text| parse(text).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, refused(text)));
    hadoop.property(name).map(parsed).transpose()
}

/// `134217728` or `128m`.
fn size(text: &str) -> Option<u64> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let power = ["", "k", "m", "g"].iter().position(|unit| unit.eq_ignore_ascii_case(&text[digits.len()..]))?;
    digits.parse::<u64>().ok()?.checked_mul(1 << (10 * power))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_files_follow_the_clusters_umask_and_block_size() {
        let with = |name: &str, value: &str| {
            options(&Hadoop { properties: [(name.into(), value.into())].into(), ..Hadoop::default() })
        };
        assert_eq!(with("fs.permissions.umask-mode", "027").unwrap().permission, 0o640);
        assert_eq!(with("dfs.blocksize", "256M").unwrap().block_size, Some(256 << 20));
        assert!(with("fs.permissions.umask-mode", "u=rwx,g=,o=").is_err());
    }
}
