//! One version of a file in an object store or on HDFS.

use std::io;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use object_store::{GetOptions, GetRange};
use skein_model::connection::is_hdfs;
use skein_model::data_plane::Failure;
use skein_model::data_plane::activity::ActivityGauge;

use super::pieces::length;
use crate::failure::of_io;
use crate::files::hdfs::HdfsReader;
use crate::files::objects::{Object, ObjectStores, may_be_of_range};
use crate::files::{Files, Stat, Throttle};
use crate::scheduler::{Budget, Scheduler, Transfer};

/// The end of a file comes with the request that opens it: the footer, or all of a small file.
pub(in crate::files) const TAIL_BYTES: u64 = 256 << 10;

/// Gives the bytes of a file as it was when it was opened, and never those of a file that has replaced it.
pub(super) trait Ranges: std::fmt::Debug + Send + Sync {
    fn range(self: Arc<Self>, bytes: Range<u64>) -> BoxFuture<'static, io::Result<Bytes>>;
}

/// The limits within which a file is downloaded.
#[derive(Debug, Clone)]
pub(super) struct Limits {
    pub(super) scheduler: Arc<Scheduler>,
    pub(super) budget: Arc<Budget>,
    pub(super) throttle: Option<Arc<Throttle>>,
}

impl Limits {
    /// The bytes that a reader may have requested and not yet read. A throttled reader must not wait minutes for its first row.
    pub(super) fn window(&self) -> u64 {
        let throttled = self.throttle.as_ref().map_or(u64::MAX, |throttle| throttle.bytes_in(4));
        self.budget.limit.min(throttled)
    }

    async fn pay(&self, bytes: u64) {
        if let Some(throttle) = &self.throttle {
            throttle.pay(bytes).await;
        }
    }
}

#[derive(Debug)]
pub(super) struct RemoteFile {
    pub(super) location: String,
    pub(super) stat: Stat,
    pub(super) ranges: Arc<dyn Ranges>,
    pub(super) limits: Limits,
    /// Its first bytes, once they are read. Several readers look for a magic number or a header there.
    pub(super) head: OnceLock<Bytes>,
    pub(super) tail: Bytes,
    /// The first download that failed.
    pub(super) failure: OnceLock<Failure>,
}

impl RemoteFile {
    /// Begins to open a file. With `whole`, which is its expected length, the same request downloads all of it.
    pub(super) fn open(files: &Files, location: &str, whole: Option<u64>) -> io::Result<Transfer<Self>> {
        let limits = files.limits();
        let most = whole.unwrap_or(TAIL_BYTES);
        let location = location.to_owned();
        let opening = if is_hdfs(&location) {
            open_on_hdfs(files, &location)
        } else {
            open_object(Arc::clone(&files.objects), files.objects.object(&location)?, whole).boxed()
        };
        files.objects.scheduler.start(Box::pin(async move {
            limits.pay(whole.unwrap_or(0)).await;
            let turn = limits.scheduler.turn(&location).await;
            let Opening { stat, ranges, tail } = opening.await?;
            let wanted = stat.bytes.saturating_sub(most)..stat.bytes;
            let tail = match tail {
                Some(tail) => tail,
                None if wanted.is_empty() => Bytes::new(),
                None => Arc::clone(&ranges).range(wanted.clone()).await?,
            };
            drop(turn);
            if whole.is_none() {
                limits.pay(length(&wanted)).await;
            }
            let tail = complete(tail, &wanted)?;
            Ok(Self { location, stat, ranges, limits, head: OnceLock::new(), tail, failure: OnceLock::new() })
        }))
    }

    pub(super) fn tail_start(&self) -> u64 {
        self.stat.bytes - self.tail.len() as u64
    }

    /// Begins to download a range.
    pub(super) fn fetch(self: &Arc<Self>, bytes: Range<u64>) -> io::Result<Transfer<Bytes>> {
        let file = Arc::clone(self);
        self.limits.scheduler.start(Box::pin(async move {
            file.limits.pay(length(&bytes)).await;
            let _turn = file.limits.scheduler.turn(&file.location).await;
            let found = Arc::clone(&file.ranges).range(bytes.clone()).await;
            found.and_then(|found| complete(found, &bytes)).inspect_err(|error| {
                file.failure.get_or_init(|| of_io("reading a file", &file.location, error));
            })
        }))
    }
}

impl Files {
    pub(super) fn limits(&self) -> Limits {
        Limits {
            scheduler: Arc::clone(&self.objects.scheduler),
            budget: Arc::clone(&self.downloads),
            throttle: self.throttle.clone(),
        }
    }
}

/// A short answer is a fault of the store. It is no `UnexpectedEof`, which decoders take for a truncated file.
fn complete(found: Bytes, wanted: &Range<u64>) -> io::Result<Bytes> {
    if found.len() as u64 == length(wanted) {
        return Ok(found);
    }
    Err(io::Error::other(format!("the store sent {} bytes instead of {}", found.len(), length(wanted))))
}

/// The answer to the first request for a file.
struct Opening {
    stat: Stat,
    ranges: Arc<dyn Ranges>,
    /// Absent if it needs another request.
    tail: Option<Bytes>,
}

async fn open_object(stores: Arc<ObjectStores>, object: Object, whole: Option<u64>) -> io::Result<Opening> {
    let (stat, tail) = first_request(&object, whole).await.map_err(|error| stores.io_error(error))?;
    Ok(Opening { stat: stat.clone(), ranges: Arc::new(ObjectVersion { stores, object, stat }), tail })
}

async fn first_request(object: &Object, whole: Option<u64>) -> object_store::Result<(Stat, Option<Bytes>)> {
    let range = whole.is_none().then_some(GetRange::Suffix(TAIL_BYTES));
    match object.get(GetOptions { range, ..GetOptions::default() }).await {
        Ok(found) if whole.is_some_and(|expected| found.meta.size > expected) => Ok((Stat::of(&found.meta), None)),
        Ok(found) => Ok((Stat::of(&found.meta), Some(found.bytes().await?))),
        Err(error) if may_be_of_range(&error) => Ok((Stat::of(&object.head().await?), None)),
        Err(error) => Err(error),
    }
}

#[derive(Debug)]
struct ObjectVersion {
    stores: Arc<ObjectStores>,
    object: Object,
    stat: Stat,
}

impl Ranges for ObjectVersion {
    fn range(self: Arc<Self>, bytes: Range<u64>) -> BoxFuture<'static, io::Result<Bytes>> {
        Box::pin(async move {
            let if_match = self.stat.has_dependable_version().then(|| self.stat.version.clone());
            let options = GetOptions { range: Some(GetRange::Bounded(bytes)), if_match, ..GetOptions::default() };
            let found = self.object.get(options).await.map_err(|error| self.stores.io_error(error))?;
            // Not every store obeys the condition.
            if Stat::of(&found.meta) != self.stat {
                return Err(io::Error::other(format!("{} was replaced while it was read", self.object.location)));
            }
            found.bytes().await.map_err(|error| self.stores.io_error(error))
        })
    }
}

/// The client of HDFS blocks on Kerberos and on the file of its rate limit, so it runs on the runtime's blocking threads.
fn open_on_hdfs(files: &Files, location: &str) -> BoxFuture<'static, io::Result<Opening>> {
    let hdfs = Arc::clone(&files.hdfs);
    let gauge = ActivityGauge::current();
    let location = location.to_owned();
    Box::pin(async move {
        let reader = tokio::task::spawn_blocking(move || gauge.within(|| hdfs.open(&location))).await??;
        Ok(Opening { stat: reader.stat().clone(), ranges: Arc::new(reader), tail: None })
    })
}

impl Ranges for HdfsReader {
    fn range(self: Arc<Self>, bytes: Range<u64>) -> BoxFuture<'static, io::Result<Bytes>> {
        Box::pin(async move { tokio::task::spawn_blocking(move || self.read_range(bytes.start, bytes.end)).await? })
    }
}
