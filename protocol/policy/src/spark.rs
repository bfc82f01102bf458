//! The tables that a policy gives to Spark.

use skein_model::connection::{HiveServer2, LegacyEngine};
use skein_model::glob::Glob;
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};

use super::quantity::{RangeSize, TimeLimit};
use super::yaml::section::section;

section! {
    /// A Spark cluster that writes tables, or exports those that Skein cannot read. Skein checks its results.
    pub struct SparkEngine {
        /// The name of a connection of kind `hiveserver2` that has a `staging` folder. Its access and approval rules apply.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        connection: ConnectionName = required(),
        /// The tables to give to Spark; by default all.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tables: Vec<Glob> = set().unwrap_or_default(),
        /// Whether to use Spark only for the tables that Skein cannot read.
        #[serde(default)]
        only_unreadable: bool = or_default(),
        /// The most source data that one statement handles, at least 1KiB. A partition is never split.
        #[serde(default = "range_size")]
        range_size: RangeSize = or(range_size()),
        /// How long the statements of one range may take.
        #[serde(default = "time_limit")]
        time_limit: TimeLimit = or(time_limit()),
    }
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::yaml::decode::Decode;

    #[test]
    fn a_connection_to_hive_or_without_a_staging_folder_is_refused() {
        let check = |server| SparkEngine::blank().check_server(&serde_json::from_value(server).unwrap());
        assert_eq!(check(json!({ "address": "a:1", "staging": "/s" })), Ok(()));
        assert!(check(json!({ "address": "a:1" })).unwrap_err().why.contains("no `staging`"));
        let hive = check(json!({ "address": "a:1", "staging": "/s", "engine": "hive" }));
        assert!(hive.unwrap_err().why.contains("engine: hive"));
    }
}
