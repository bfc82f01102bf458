//! Counts the requests and bytes that a migration costs in the stores of its source and its target.
//!
//! A job's [gauge](super::activity::ActivityGauge) carries the meter to the clients of the stores. The counts are only for
//! reports: they differ when a step is repeated, so no document or decision may contain them.

use std::ops::AddAssign;
use std::sync::{Mutex, MutexGuard, PoisonError};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::connection::{Connection, HostedCatalog, in_store, published};
use crate::ids::TableName;

/// Requests to a store, with retries, and the bytes of their bodies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoreCounts {
    /// Requests for a file's bytes or status.
    pub reads: u64,
    /// Requests that create or delete a file, or upload a part of one.
    pub writes: u64,
    /// Requests for a page of a listing.
    pub listings: u64,
    /// Bytes received.
    pub downloaded_bytes: u64,
    /// Bytes sent.
    pub uploaded_bytes: u64,
}

impl AddAssign for StoreCounts {
    fn add_assign(&mut self, more: Self) {
        self.reads = self.reads.saturating_add(more.reads);
        self.writes = self.writes.saturating_add(more.writes);
        self.listings = self.listings.saturating_add(more.listings);
        self.downloaded_bytes = self.downloaded_bytes.saturating_add(more.downloaded_bytes);
        self.uploaded_bytes = self.uploaded_bytes.saturating_add(more.uploaded_bytes);
    }
}

/// One of a migration's two connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrafficSide {
    /// The connection that it reads.
    Source,
    /// The connection that it publishes to.
    Target,
}

/// The counts of a migration's two connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Traffic {
    /// In the source's stores.
    pub source: StoreCounts,
    /// In the target's stores.
    pub target: StoreCounts,
}

impl AddAssign for Traffic {
    fn add_assign(&mut self, more: Self) {
        self.source += more.source;
        self.target += more.target;
    }
}

/// Tells which connection a location belongs to. Connections on one bucket share a client, so only their folders can tell.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TrafficPlaces {
    source: Vec<String>,
    target: Vec<String>,
    /// Whether a bucket that neither connection names is the source's. In S3 Tables, each table has such a bucket.
    has_unnamed_sources: bool,
}

impl TrafficPlaces {
    /// The places of a migration that publishes `table`.
    #[must_use]
    pub fn new(source: &Connection, target: &Connection, table: &TableName) -> Self {
        let mut of_target = folders_of(target);
        // The source's tables may be stored in the same warehouse.
        if let Connection::Iceberg(lake) = target {
            let folder = format!("{}/{}/{}", lake.warehouse.trim_end_matches('/'), table.database, table.table);
            of_target.extend(spellings(target, &folder));
        }
        let has_unnamed_sources = of_target.is_empty() || is_s3_tables(source) && !is_s3_tables(target);
        Self { source: folders_of(source), target: of_target, has_unnamed_sources }
    }

    /// The connection that names the nearest folder above `location`. If both name it, that is the source.
    #[must_use]
    pub fn side_of(&self, location: &str) -> TrafficSide {
        let location = as_folder(location).unwrap_or_default();
        let nearest = |folders: &[String]| {
            folders.iter().filter(|folder| location.starts_with(folder.as_str())).map(String::len).max()
        };
        let is_source = match (nearest(&self.source), nearest(&self.target)) {
            (None, None) => {
                let bucket = |location: &str| in_store(location).map(|(root, _)| root);
                self.has_unnamed_sources || self.source.iter().any(|folder| bucket(folder) == bucket(&location))
            }
            (source, target) => source >= target,
        };
        if is_source { TrafficSide::Source } else { TrafficSide::Target }
    }
}

fn folders_of(connection: &Connection) -> Vec<String> {
    let mut places = connection.places();
    // A warehouse whose catalog vends credentials is not among those.
    if let Connection::Iceberg(lake) = connection
        && !places.contains(&lake.warehouse)
    {
        places.push(lake.warehouse.clone());
    }
    places.iter().flat_map(|place| spellings(connection, place)).collect()
}

/// A place as the configuration has it, and as a table's metadata has it. A local folder has neither.
fn spellings(connection: &Connection, place: &str) -> Vec<String> {
    let in_metadata = published(place, connection.storage());
    let mut folders: Vec<String> = [place, &in_metadata].into_iter().filter_map(as_folder).collect();
    folders.dedup();
    folders
}

/// A location in a store, with one slash at its end.
fn as_folder(location: &str) -> Option<String> {
    let (root, key) = in_store(location)?;
    Some(if key.is_empty() { format!("{root}/") } else { format!("{root}/{key}/") })
}

fn is_s3_tables(connection: &Connection) -> bool {
    let Connection::Iceberg(lake) = connection else { return false };
    lake.rest.as_ref().is_some_and(|rest| rest.hosted() == Some(HostedCatalog::S3Tables))
}

/// The traffic of one migration that this process has not passed on yet.
#[derive(Debug)]
pub struct TrafficMeter {
    /// The migration's places.
    pub places: TrafficPlaces,
    counted: Mutex<Traffic>,
}

impl TrafficMeter {
    /// A meter at zero.
    #[must_use]
    pub fn new(places: TrafficPlaces) -> Self {
        Self { places, counted: Mutex::default() }
    }

    /// Counts traffic of this process.
    pub fn count(&self, side: TrafficSide, counts: StoreCounts) {
        match side {
            TrafficSide::Source => self.lock().source += counts,
            TrafficSide::Target => self.lock().target += counts,
        }
    }

    /// Adds the traffic that a worker or another node has counted.
    pub fn merge(&self, traffic: Traffic) {
        *self.lock() += traffic;
    }

    /// Returns the traffic since the last call, if there was any.
    #[must_use]
    pub fn take(&self) -> Option<Traffic> {
        let traffic = std::mem::take(&mut *self.lock());
        (traffic != Traffic::default()).then_some(traffic)
    }

    fn lock(&self) -> MutexGuard<'_, Traffic> {
        self.counted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::TrafficSide::{Source, Target};
    use super::*;
    use crate::connection::{HiveFiles, IcebergTarget};

    #[test]
    fn a_location_belongs_to_the_connection_with_the_nearest_folder() {
        for (source, target, location, side) in [
            ("s3a://b/hive/", "s3://b/lake", "s3://b/hive/db.db/t/0", Source),
            ("s3://b/hive", "s3://b/hive2", "s3://b/hive2/other/0", Target),
            ("s3://b", "s3://b/lake", "s3://b/lake", Target),
            ("s3://b/hive", "s3://b", "s3://b/hive/t", Source),
            ("s3://b/hive", "s3://b", "s3://b/rejects/t", Target),
            ("s3://b/w", "s3://b/w", "s3://b/w/db.db/t/0", Source),
            ("s3://b/w", "s3://b/w", "s3://b/w/db/t/data/0", Target),
            ("s3://b/w", "gs://b/w", "gs://b/w/x", Target),
            ("s3://b/hive/t", "s3://lake", "s3://b/hive", Source),
            ("s3://b", "s3://unused", "s3://1--table-s3/data/0", Target),
            ("viewfs://all/w", "/lake", "hdfs://one/w/t", Source),
        ] {
            let legacy = Connection::HiveFiles(HiveFiles::at(source));
            let lake = Connection::Iceberg(IcebergTarget::sqlite("/catalog.db", target));
            let places = TrafficPlaces::new(&legacy, &lake, &TableName::new("db", "t"));
            assert_eq!(places.side_of(location), side, "{location} from {source} to {target}");
        }
    }
}
