//! What a policy says of the legacy engine that is asked for the same before a table is published.
//!
//! Holds: [`Witness`]. Not here: what it is asked, and how answers are compared (`witness`).

use skein_model::glob::Glob;
use skein_model::ids::{ConnectionName, TableName};

use super::quantity::{DataSize, TimeLimit};
use super::yaml::decode::Decode;
use super::yaml::section::section;
use super::yaml::values::choice;

/// Most queries at once that a policy may allow: more than any HiveServer2 takes by default.
const MAX_QUERIES: u32 = 100;
/// Most partitions of one query: beyond, metastores and planners of queries give up.
pub const MAX_PARTITIONS: u32 = 100_000;

section! {
    /// The legacy engine computes rows, nulls, sums, bounds and checksums over the source, and must come to what the new table holds.
    pub struct Witness {
        /// Name of a connection of kind `hiveserver2` in the nodes' configuration.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// The tables that the witness checks; by default all.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tables: Vec<Glob> = set().unwrap_or_default(),
        /// The most queries that each node runs on the connection at once.
        #[serde(default = "at_once")]
        #[schemars(range(min = 1, max = MAX_QUERIES))]
        at_once: u32 = within(1..=MAX_QUERIES).unwrap_or_else(at_once),
        /// The approximate limit on the partitions that one query reads.
        #[serde(default = "partitions_at_a_time")]
        #[schemars(range(min = 1, max = MAX_PARTITIONS))]
        partitions_at_a_time: u32 = within(1..=MAX_PARTITIONS).unwrap_or_else(partitions_at_a_time),
        /// A larger partitioned table is sampled down to about this size, by whole partitions.
        #[serde(default = "sample")]
        sample: DataSize = or(sample()),
        /// How long the engine may take for the queries of a table, and how long it may be unreachable.
        #[serde(default = "time_limit")]
        time_limit: TimeLimit = or(time_limit()),
        /// The behaviour if the engine refuses, or does not answer in time.
        #[serde(default)]
        if_unavailable: IfUnavailable = or_default(),
    }
}

fn at_once() -> u32 {
    2
}

fn partitions_at_a_time() -> u32 {
    1_000
}

fn sample() -> DataSize {
    "1024GiB".parse().expect("it is an amount of data")
}

fn time_limit() -> TimeLimit {
    "1h".parse().expect("it is a time")
}

choice! {
    /** What to do when the legacy engine does not answer. */
    IfUnavailable {
        /** The migration pauses and says why; nothing is published. */
        Pause = "pause",
        /** The table is published, and its report says that it had no witness. */
        Publish = "publish",
    } default Pause
}

impl Witness {
    /// A connection, and everything else as it is by default.
    #[must_use]
    pub fn of(connection: ConnectionName) -> Self {
        Self { connection, ..Self::blank() }
    }

    /// Whether the engine is asked about `dataset`.
    #[must_use]
    pub fn is_about(&self, dataset: &TableName) -> bool {
        self.tables.is_empty() || self.tables.iter().any(|glob| glob.matches(dataset))
    }

    /// The same without what is about load and patience alone: no plan has it.
    #[must_use]
    pub(super) fn of_plans(self) -> Self {
        let Self { connection, tables, sample, .. } = self;
        Self { tables, sample, ..Self::of(connection) }
    }
}
