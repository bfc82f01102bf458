//! The configuration of AWS Glue, as a source and as a target's catalog.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{HiveMetastore, HiveVersion, MovedLocation, StorageOptions, ZoneOfTables};
use crate::glob::Glob;
use crate::time::zone::Zone;

/// A Glue Data Catalog. Calls are signed with the identity of the connection's `storage`.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GlueCatalog {
    /// Its region; by default that of `storage` or of the environment.
    pub region: Option<String>,
    /// The account whose catalog it is; by default the caller's.
    pub catalog_id: Option<String>,
    /// Its URL; by default that of its region.
    pub endpoint: Option<String>,
    /// Whether tables that are registered with Lake Formation are read as sources, or compared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub bypass_lake_formation: bool,
}

/// Hive tables that are registered in Glue. Serde cannot flatten a shared part where unknown fields are denied.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GlueSource {
    /// Its region; by default that of `storage` or of the environment.
    pub region: Option<String>,
    /// The account whose catalog it is; by default the caller's.
    pub catalog_id: Option<String>,
    /// Its URL; by default that of its region.
    pub endpoint: Option<String>,
    /// Whether tables that are registered with Lake Formation are read. Its row and column filters do not apply to files.
    #[serde(default)]
    pub bypass_lake_formation: bool,
    /// Locations below which all tables and partitions must be stored.
    pub allowed_roots: Vec<String>,
    /// The AWS identity, and the options of the stores.
    #[serde(default, skip_serializing_if = "StorageOptions::is_empty")]
    pub storage: StorageOptions,
    /// Folders that have moved since the tables' locations were recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locations: Vec<MovedLocation>,
    /// The time zone of the machines that wrote the tables, for files that do not record it.
    pub writer_time_zone: Option<Zone>,
    /// Tables that were written in another zone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writer_time_zones: Vec<ZoneOfTables>,
    /// The Hive version whose rules apply to text and ORC files: `2.3`, `3.1`, `4.0` or `any`, the default. Versions
    /// differ for times, decimals, bytes, JSON and renamed columns.
    #[serde(default, skip_serializing_if = "HiveVersion::is_any")]
    pub hive_version: HiveVersion,
    /// The tables whose subfolders are read even if they are not partitions, as with Hive's
    /// `mapred.input.dir.recursive`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subfolders: Vec<Glob>,
}

impl GlueSource {
    /// The catalog that it reads.
    #[must_use]
    pub fn catalog(&self) -> GlueCatalog {
        GlueCatalog {
            region: self.region.clone(),
            catalog_id: self.catalog_id.clone(),
            endpoint: self.endpoint.clone(),
            bypass_lake_formation: self.bypass_lake_formation,
        }
    }

    /// How its files are read, as the settings of a metastore without an address.
    #[must_use]
    pub fn reading(self) -> HiveMetastore {
        let Self {
            allowed_roots,
            storage,
            locations,
            writer_time_zone,
            writer_time_zones,
            hive_version,
            subfolders,
            ..
        } = self;
        HiveMetastore {
            allowed_roots,
            storage,
            locations,
            writer_time_zone,
            writer_time_zones,
            hive_version,
            subfolders,
            ..HiveMetastore::default()
        }
    }
}

/// Whether a string can be an AWS region. It becomes part of a host's name.
#[must_use]
pub fn is_region(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
}

impl GlueCatalog {
    /// Whether both have the same address.
    #[must_use]
    pub fn is_same_catalog(&self, other: &Self) -> bool {
        self.region == other.region && self.catalog_id == other.catalog_id && self.endpoint == other.endpoint
    }
}
