//! Facts that tell an outage from a fault of one table.

use serde::{Deserialize, Serialize};

use super::Failure;
use crate::ids::{ConnectionName, TableName};

/// Something that a migration depends on, named by its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Service {
    /// The source's store, metastore or catalog.
    Source,
    /// The target's store or catalog.
    Target,
    /// The folder of Spark's staging tables.
    Staging,
    /// The disk that has the node's temporary files.
    NodeDisk,
}

/// Asks whether a connection works, without reading or changing the files of any table.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProbeRequest {
    /// The connection.
    pub connection: ConnectionName,
    /// Whether it must also accept a new file.
    pub writes: bool,
    /// Whether the port of Hive or Spark must be open, if it is a connection to one.
    pub reaches_engine: bool,
    /// The tables that the failed job uses there. Roots that hold none of their files are not probed.
    pub tables: Vec<TableName>,
    /// Further folders that the job reads. Only its plan knows those that a table's own log or manifests name.
    pub folders: Vec<String>,
    /// Other tables that Skein commits to. A catalog that forbids all of them is not refusing one table.
    pub others: Vec<TableName>,
}

impl Failure {
    /// The same failure, with the fact that `service` is down, full or read-only.
    #[must_use]
    pub fn outage_of(self, service: Service) -> Self {
        Self { unavailable: Some(service), ..self }
    }

    /// The same failure; if it is an outage, then of `service`. The client of a store or catalog does not know its role, but its
    /// caller does.
    #[must_use]
    pub fn within(self, service: Service) -> Self {
        if self.unavailable.is_some() { self.outage_of(service) } else { self }
    }
}
