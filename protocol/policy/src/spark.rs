//! The tables that a policy gives to Spark.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::connection::{HiveServer2, LegacyEngine};
use skein_model::glob::Glob;
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};

use super::quantity::{RangeSize, TimeLimit};
use super::yaml::decode::{Decode, Decoder};
use super::yaml::tree::Node;

/// A Spark cluster that writes tables, or exports those that Skein cannot read. Skein checks its results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SparkEngine {
    /// The name of a connection of kind `hiveserver2` that has a `staging` folder. Its access and approval rules apply.
    #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
    pub connection: ConnectionName,
    /// The tables to give to Spark; by default all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<Glob>,
    /// Whether to use Spark only for the tables that Skein cannot read.
    #[serde(default)]
    pub only_unreadable: bool,
    /// The most source data that one statement handles, at least 1KiB. A partition is never split.
    #[serde(default = "range_size")]
    pub range_size: RangeSize,
    /// How long the statements of one range may take.
    #[serde(default = "time_limit")]
    pub time_limit: TimeLimit,
}

fn range_size() -> RangeSize {
    "4GiB".parse().expect("it is an amount of data")
}

fn time_limit() -> TimeLimit {
    TimeLimit::of_seconds(6 * 3_600)
}

impl SparkEngine {
    /// Checks the configuration of its connection.
    ///
    /// # Errors
    /// `CONNECTION_KIND` if it is Hive's, or has no staging folder.
    pub fn check_server(&self, server: &HiveServer2) -> Result<(), Problem> {
        let (why, next) = if server.engine == Some(LegacyEngine::Hive) {
            (
                "it has `engine: hive`, and spec.spark needs Spark",
                "name a connection to Spark's Thrift server or Kyuubi",
            )
        } else if server.staging.is_none() {
            (
                "it has no `staging`, so it may only be a witness",
                "set `staging` in the nodes' configuration to a folder that Skein and Spark can write; see `skein docs spark`",
            )
        } else {
            return Ok(());
        };
        Err(Problem::new(Code::ConnectionKind, format!("Spark connection {}", self.connection), why, next))
    }
}

impl Decode for SparkEngine {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            connection: fields.required("connection"),
            tables: fields.set("tables").unwrap_or_default(),
            only_unreadable: fields.or_default("onlyUnreadable"),
            range_size: fields.or("rangeSize", range_size()),
            time_limit: fields.or("timeLimit", time_limit()),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_connection_to_hive_or_without_a_staging_folder_is_refused() {
        let check = |server| SparkEngine::blank().check_server(&serde_json::from_value(server).unwrap());
        assert_eq!(check(json!({ "address": "a:1", "staging": "/s" })), Ok(()));
        assert!(check(json!({ "address": "a:1" })).unwrap_err().why.contains("no `staging`"));
        let hive = check(json!({ "address": "a:1", "staging": "/s", "engine": "hive" }));
        assert!(hive.unwrap_err().why.contains("engine: hive"));
    }
}
