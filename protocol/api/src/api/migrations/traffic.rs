//! The requests and bytes in a migration's report.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Migration;
use skein_model::data_plane::traffic::StoreCounts;
use skein_model::ids::ConnectionName;
use skein_model::shown;

const NOTE: &str = "These are the totals of all runs, rounds and verifications, with retries. Not included: polls, previews and \
    other checks between runs, work that a crash, pause or cancellation cut short, calls to catalogs and metastores, and the \
    requests of Hive and Spark.";
const BEFORE_UPGRADE: &str = " Work from before every node ran Skein 0.6 is not included either.";

/// The requests and bytes that a migration has cost in object stores and on HDFS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficReport {
    /// The connections that had any, the source first.
    pub connections: Vec<ConnectionTraffic>,
    /// Says which work the figures include.
    pub note: String,
}

/// A migration's requests and bytes on one connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConnectionTraffic {
    /// The connection.
    pub connection: ConnectionName,
    /// Its totals.
    #[serde(flatten)]
    pub counts: StoreCounts,
}

impl TrafficReport {
    /// The traffic of a migration that reads the connection `source`. `None` if it has recorded none.
    #[must_use]
    pub fn of(migration: &Migration, source: &ConnectionName) -> Option<Self> {
        let mut traffic = *migration.traffic.as_deref()?;
        if *source == migration.target_connection {
            traffic.target += std::mem::take(&mut traffic.source);
        }
        let mut connections = vec![
            ConnectionTraffic { connection: source.clone(), counts: traffic.source },
            ConnectionTraffic { connection: migration.target_connection.clone(), counts: traffic.target },
        ];
        connections.retain(|row| row.counts != StoreCounts::default());
        let mut note = NOTE.to_owned();
        // Unique ids came with the same format as these counts.
        if !migration.has_unique_id() {
            note.push_str(BEFORE_UPGRADE);
        }
        Some(Self { connections, note })
    }
}

impl ConnectionTraffic {
    /// Reads, writes, listings, and the bytes downloaded and uploaded, for people.
    #[must_use]
    pub fn cells(&self) -> [String; 5] {
        let StoreCounts { reads, writes, listings, downloaded_bytes, uploaded_bytes } = self.counts;
        [
            shown::number(reads),
            shown::number(writes),
            shown::number(listings),
            shown::bytes(downloaded_bytes),
            shown::bytes(uploaded_bytes),
        ]
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_ledger::scenario::Scenario;
    use skein_model::data_plane::traffic::Traffic;

    use super::*;

    #[test]
    fn each_connection_with_traffic_has_one_row() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        let mut migration = scenario.migration(id).clone();
        assert_eq!(TrafficReport::of(&migration, &"legacy".into()), None);

        let counts = StoreCounts { reads: 1, writes: 2, listings: 3, downloaded_bytes: 4, uploaded_bytes: 5 };
        migration.traffic = Some(Box::new(Traffic { source: counts, ..Traffic::default() }));
        let to_disk = TrafficReport::of(&migration, &"legacy".into()).unwrap();
        assert_eq!(to_disk.connections, [ConnectionTraffic { connection: "legacy".into(), counts }]);
        assert!(to_disk.note.ends_with(BEFORE_UPGRADE), "the scenario's fleet has the oldest format");

        migration.traffic = Some(Box::new(Traffic { source: counts, target: counts }));
        let within_lake = TrafficReport::of(&migration, &"lake".into()).unwrap();
        let row = json!({
            "connection": "lake", "reads": 2, "writes": 4, "listings": 6, "downloadedBytes": 8, "uploadedBytes": 10
        });
        assert_eq!(json!(within_lake.connections), json!([row]));
    }
}
