//! HDFS and ViewFS, reached from threads that may block.
//!
//! In: locations such as `hdfs://cluster/warehouse`. Out: listings, bytes, new files. Holds: one client for each name service.

mod error;
mod listing;
mod rate;
mod read;
mod service;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use hdfs_native::HdfsError;
use hdfs_native::client::FileStatus;
use skein_model::connection::{Connection, Hadoop, HdfsPlace, in_store};

use super::Stat;
use super::store_errors::invalid;
use crate::io_runtime::IoRuntime;
use crate::threads::lock;
use crate::traffic::{RequestClass, TrafficCounter};
pub(super) use read::HdfsReader;
use service::NameService;
pub(super) use write::HdfsWriter;
pub use write::unfinished_name;

/// The file systems of a node's connections.
#[derive(Debug, Default)]
pub struct Hdfs {
    /// By root: `hdfs://cluster`.
    settings: BTreeMap<String, Hadoop>,
    /// By root and name service: a mount table leads to several.
    services: Mutex<BTreeMap<(String, String), Arc<NameService>>>,
    shared_folder: Option<PathBuf>,
    runtime: Arc<IoRuntime>,
}

/// A path on a name service.
#[derive(Debug, Clone)]
struct HdfsPath {
    service: Arc<NameService>,
    path: String,
    counter: TrafficCounter,
}

enum Resolved {
    Path(HdfsPath),
    /// A folder of a mount table.
    Links(BTreeSet<String>),
}

impl Hdfs {
    /// The file systems of `connections`. Processes with the same `shared_folder` share their limits on calls.
    pub fn new<'a>(
        runtime: Arc<IoRuntime>,
        connections: impl IntoIterator<Item = &'a Connection>,
        shared_folder: Option<PathBuf>,
    ) -> Self {
        let roots = |connection: &'a Connection| {
            connection.file_systems().into_iter().map(|root| (root, connection.hadoop().clone()))
        };
        Self {
            settings: connections.into_iter().flat_map(roots).collect(),
            services: Mutex::default(),
            shared_folder,
            runtime,
        }
    }

    fn resolve(&self, location: &str) -> io::Result<Resolved> {
        let known = in_store(location).and_then(|(root, _)| self.settings.get_key_value(&root));
        let (root, hadoop) =
            known.ok_or_else(|| invalid(location, "no connection of this node has its file system"))?;
        let (name, path) = match hadoop.resolve(location).map_err(|why| invalid(location, &why))? {
            HdfsPlace::Path { service, path } => (service, path),
            HdfsPlace::Links(names) => return Ok(Resolved::Links(names)),
        };
        let mut services = lock(&self.services);
        let service = services
            .entry((root.clone(), name.clone()))
            .or_insert_with(|| Arc::new(NameService::new(name, hadoop.clone(), self.shared_folder.as_deref())));
        Ok(Resolved::Path(HdfsPath {
            service: Arc::clone(service),
            path,
            counter: TrafficCounter::for_reading(location),
        }))
    }

    fn file(&self, location: &str) -> io::Result<HdfsPath> {
        match self.resolve(location)? {
            Resolved::Path(path) => Ok(path),
            Resolved::Links(_) => Err(no_file(location)),
        }
    }

    fn own_file(&self, location: &str) -> io::Result<HdfsPath> {
        Ok(HdfsPath { counter: TrafficCounter::for_writing(), ..self.file(location)? })
    }

    pub(super) fn stat(&self, location: &str) -> io::Result<Stat> {
        self.runtime.wait(self.file(location)?.stat())?
    }

    pub(super) fn is_folder(&self, location: &str) -> io::Result<bool> {
        let Resolved::Path(path) = self.resolve(location)? else { return Ok(true) };
        match self.runtime.wait(path.status())? {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            other => other.map(|status| status.isdir),
        }
    }

    pub(super) fn open(&self, location: &str) -> io::Result<HdfsReader> {
        HdfsReader::open(self.file(location)?, Arc::clone(&self.runtime))
    }

    pub(super) fn create(&self, location: &str) -> io::Result<HdfsWriter> {
        Ok(HdfsWriter::new(self.own_file(location)?, Arc::clone(&self.runtime)))
    }

    pub(super) fn remove(&self, location: &str) -> io::Result<()> {
        self.runtime.wait(self.own_file(location)?.remove(false))?
    }

    pub(super) fn remove_folder(&self, location: &str) -> io::Result<()> {
        let folder = self.own_file(location)?;
        self.runtime.wait(folder.remove(true))?
    }
}

impl HdfsPath {
    /// Counts `calls` calls to the name node, which `work` makes.
    async fn call<T>(
        &self,
        class: RequestClass,
        calls: u32,
        work: impl Future<Output = Result<T, HdfsError>>,
    ) -> Result<T, HdfsError> {
        self.counter.requests(class, calls);
        self.service.call(calls, work).await
    }

    async fn status(&self) -> io::Result<FileStatus> {
        self.service
            .retrying(async |client| self.call(RequestClass::Read, 1, client.get_file_info(&self.path)).await)
            .await
    }

    async fn stat(&self) -> io::Result<Stat> {
        let status = self.status().await?;
        if status.isdir { Err(no_file(&self.path)) } else { Ok(stat_of(&status)) }
    }

    async fn remove(&self, with_contents: bool) -> io::Result<()> {
        self.service
            .retrying(async |client| self.call(RequestClass::Write, 1, client.delete(&self.path, with_contents)).await)
            .await
            .map(drop)
    }
}

fn stat_of(status: &FileStatus) -> Stat {
    let modified_nanos = status.modification_time.saturating_mul(1_000_000);
    Stat { bytes: status.length as u64, modified_nanos, version: String::new() }
}

/// As in an object store, a folder is not found where a file is asked for.
fn no_file(place: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("{place} is a folder, not a file"))
}
