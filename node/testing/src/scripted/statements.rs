//! The scripted Spark as its callers see it: the connection, and the statements that they wait for.

use std::time::Duration;

use serde_json::json;
use skein_model::connection::Connection;
use skein_model::data_plane::SparkRequest;
use skein_model::ids::TableName;

use super::world::World;

/// The name of the connection to Spark.
pub const SPARK: &str = "spark";

/// The connection to the scripted Spark, for a node's configuration.
#[must_use]
pub fn spark_connection() -> Connection {
    let connection = json!({ "kind": "hiveserver2", "address": "spark.invalid:10000", "staging": "/staging" });
    serde_json::from_value(connection).expect("it has the keys of a connection")
}

/// An abandoned statement commits so long after its start, at the earliest.
const ABANDONED_DURATION: Duration = Duration::from_secs(2);

/// A statement whose caller waits. If the call is dropped it commits all the same: a dead node cancels nothing, and a cancellation
/// can come too late.
pub(super) struct AwaitedStatement<'a> {
    world: &'a World,
    request: &'a SparkRequest,
    started: Duration,
    has_ended: bool,
}

impl<'a> AwaitedStatement<'a> {
    pub(super) fn start(world: &'a World, request: &'a SparkRequest) -> Self {
        world.lock().spark.awaited += 1;
        Self { world, request, started: world.now(), has_ended: false }
    }

    pub(super) fn end(&mut self) {
        self.has_ended = true;
    }
}

impl Drop for AwaitedStatement<'_> {
    fn drop(&mut self) {
        let mut inner = self.world.lock();
        inner.spark.awaited -= 1;
        if !self.has_ended {
            inner.record.mark("statement abandoned");
            inner.spark.late.push((self.started + ABANDONED_DURATION, self.request.clone()));
        }
    }
}

impl World {
    /// Gives a table a format that only Spark reads.
    pub fn make_opaque(&self, table: &TableName) {
        self.lock().sources.get_mut(table).expect("the table was added").make_opaque();
    }

    /// The names of all staging tables.
    #[must_use]
    pub fn staging_tables(&self) -> Vec<String> {
        self.lock().spark.folders.keys().map(|(migration, id)| format!("{migration}/{id}")).collect()
    }

    /// The number of statements that a node is waiting for.
    #[must_use]
    pub fn awaited_statements(&self) -> usize {
        self.lock().spark.awaited
    }
}
