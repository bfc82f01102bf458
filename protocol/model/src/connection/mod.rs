//! Connections: where data lives. They belong to a node's configuration; policies only name them.
//!
//! Holds: the configuration types. Not here: opening anything (the engine), secrets' values (references only:
//! `${env:NAME}`, `${file:PATH}` are resolved by the binary when it reads its configuration).

mod abilities;
mod check;
mod forge;
mod glue;
mod hadoop;
mod hive_version;
mod hiveserver2;
mod identity;
mod kerberos;
mod location;
mod lookup;
mod metastore;
mod moved;
mod writer_zone;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::glob::Glob;
use crate::ids::ConnectionName;
use crate::secret::{Secret, Secrets};
use crate::time::zone::Zone;
pub use abilities::{Ability, CatalogAbilities, HostedCatalog};
pub use check::{CheckOptions, CheckResult, CheckStep};
pub use forge::{ForgeConnection, ForgeKind};
pub use glue::{GlueCatalog, GlueSource, is_region};
pub use hadoop::{Hadoop, HdfsPlace};
pub use hive_version::{HiveVersion, NotAHiveVersion};
pub use hiveserver2::{HiveServer2, LegacyEngine, ServerAuthentication, Transport};
pub use identity::{InodeId, PathIdentity, StorageIdentity};
pub use kerberos::{Kerberos, KerberosService, Qop};
pub use location::{in_store, is_hdfs, is_metadata_file, is_object, published};
pub use lookup::{CatalogTable, SourceLookup};
pub use metastore::{Authentication, HiveCatalog, HiveMetastore, MetastoreAddress, MetastoreService, NotAnAddress};
pub use moved::{MovedLocation, Relocation};
pub use writer_zone::{WriterZones, ZoneOfTables};

/// All connections of a node, by name.
pub type Connections = BTreeMap<ConnectionName, Connection>;

/// The tokens of all forges.
#[must_use]
pub fn forge_tokens(connections: &Connections) -> Secrets {
    Secrets::new(connections.values().filter_map(Connection::forge).map(|(_, forge)| forge.token.expose()))
}

/// One connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind", deny_unknown_fields)]
#[allow(clippy::large_enum_variant, reason = "a node has a handful")]
pub enum Connection {
    /// A source that consists of folders and files, without a metastore.
    HiveFiles(HiveFiles),
    /// A source whose tables are registered in a Hive Metastore.
    HiveMetastore(HiveMetastore),
    /// An Iceberg catalog with its warehouse: a target, a source, or both. It names exactly one catalog.
    Iceberg(IcebergTarget),
    /// HiveServer2 or Spark's Thrift server, for a policy's `validate.witness` or `spark`. It cannot be a source.
    #[serde(rename = "hiveserver2")]
    HiveServer2(HiveServer2),
    /// A source whose Hive tables are registered in AWS Glue.
    Glue(GlueSource),
    /// GitHub, for a policy's `repositories`.
    #[serde(rename = "github")]
    GitHub(ForgeConnection),
    /// GitLab, for a policy's `repositories`.
    #[serde(rename = "gitlab")]
    GitLab(ForgeConnection),
    /// Gitea or Forgejo, for a policy's `repositories`.
    Gitea(ForgeConnection),
}

/// A folder of databases (`NAME.db/`), tables and partitions (`key=value/`).
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HiveFiles {
    /// The warehouse folder: absolute, or in an object store (`s3://bucket/prefix`).
    pub warehouse: String,
    /// A table description file (JSON); locations in it are relative to its own folder.
    #[serde(default)]
    #[serialize_always]
    pub description: Option<String>,
    /// The folders that must contain every table, after links are resolved; by default only the warehouse.
    #[serde(default)]
    pub allowed_roots: Vec<String>,
    /// Options of the object stores that hold the warehouse, the description or the roots.
    #[serde(default, skip_serializing_if = "StorageOptions::is_empty")]
    pub storage: StorageOptions,
    /// The settings of HDFS and Kerberos.
    #[serde(default)]
    pub hadoop: Hadoop,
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
    /// Whether `warehouse` may also be the folder of one database or of one table.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub detect_layout: bool,
    /// The contents of `warehouse`. It overrides `detectLayout`, which goes by folders alone.
    pub layout: Option<FolderKind>,
    /// The columns of partition folders that are named by a value alone, the outermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub folder_columns: Vec<String>,
    /// Whether the first row of CSV files is a header, for tables without a description; by default it is detected.
    pub csv_header: Option<bool>,
    /// How CSV files are read where no description says so; by default that is detected.
    #[serde(default, skip_serializing_if = "CsvSettings::is_empty")]
    pub csv: CsvSettings,
    /// Files and folders that keep their table's name when another one has a name like theirs, such as `Orders.csv` beside
    /// `orders.csv`. A path outside of `warehouse` must be in `allowedRoots`, and no new policy selects it. It applies with
    /// `layout` or `detectLayout`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub table_paths: BTreeMap<crate::ids::TableName, String>,
    /// Patterns of files and folders to leave out, such as `*.log`. Unlike those of a policy, they also apply to layout detection.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude_files: Vec<String>,
}

/// The dialect of CSV files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct CsvSettings {
    /// The character between fields.
    pub separator: Option<char>,
    /// The character that may enclose a field; empty if there is none.
    pub quote: Option<String>,
    /// The character before a quote within a value; empty if such a quote is written twice.
    pub escape: Option<String>,
    /// The number of lines to skip at the start of each file.
    pub skip_lines: Option<u32>,
    /// The text of a field that is read as null.
    pub null_text: Option<String>,
}

impl CsvSettings {
    /// Whether everything is left to detection.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The contents of a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum FolderKind {
    /// Detected from the names of folders and the columns of files.
    Auto,
    /// All files belong to one table.
    Table,
    /// Each folder and each data file is a table.
    Database,
    /// Each folder is a database.
    Warehouse,
}

impl HiveFiles {
    /// Whether the folders need not follow Hive's conventions.
    #[must_use]
    pub fn has_free_layout(&self) -> bool {
        self.detect_layout || self.layout.is_some() || !self.folder_columns.is_empty()
    }

    /// A warehouse folder without anything else.
    #[must_use]
    pub fn at(warehouse: impl Into<String>) -> Self {
        Self { warehouse: warehouse.into(), ..Self::default() }
    }

    /// In which time zones its files were written.
    #[must_use]
    pub fn writer_zones(&self) -> WriterZones<'_> {
        WriterZones::new(self.writer_time_zone.as_ref(), &self.writer_time_zones)
    }
}

/// An Iceberg catalog and the place where its tables are written: a target, or a source. Exactly one catalog is named.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IcebergTarget {
    /// The file of an SQL catalog on SQLite. It is created if it does not exist.
    pub catalog_file: Option<String>,
    /// An Iceberg REST catalog.
    pub rest: Option<RestCatalog>,
    /// An SQL catalog on PostgreSQL.
    pub postgres: Option<PostgresCatalog>,
    /// A Hive Metastore as the catalog.
    pub hive: Option<HiveCatalog>,
    /// AWS Glue as the catalog.
    pub glue: Option<GlueCatalog>,
    /// Instead of a catalog, for tables that are only read: a folder of tables, one table's folder or metadata file, or an SQLite file.
    pub tables_at: Option<String>,
    /// A folder outside the warehouse that all nodes can write, for the temporary files of comparisons.
    pub scratch: Option<String>,
    /// The name of an SQL catalog, which readers must use too; by default `skein`.
    #[serde(default = "default_catalog_name")]
    pub catalog_name: String,
    /// Where tables are written: an absolute folder, or `s3://bucket/prefix` (`gs:`, `az:`, `abfss:` likewise).
    pub warehouse: String,
    /// The folders that must contain every file of a source table, after links are resolved; by default only the
    /// warehouse.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_roots: Vec<String>,
    /// Options of the object stores that hold the warehouse and the roots.
    #[serde(default, skip_serializing_if = "StorageOptions::is_empty")]
    pub storage: StorageOptions,
    /// The settings of HDFS and Kerberos.
    #[serde(default)]
    pub hadoop: Hadoop,
}

/// Options of an object store, as the crate `object_store` names them: `aws_endpoint`, `aws_access_key_id`,
/// `aws_secret_access_key`, `aws_region`, `aws_allow_http`, `azure_storage_account_name`, `google_service_account`, ….
pub type StorageOptions = BTreeMap<String, Secret>;

/// The value of the first option that has one of these lower-case names, in any case.
#[must_use]
pub fn storage_option<'a>(storage: &'a StorageOptions, names: &[&str]) -> Option<&'a str> {
    let found = storage.iter().find(|(name, _)| names.contains(&name.to_ascii_lowercase().as_str()));
    found.map(|(_, value)| value.expose())
}

/// An Iceberg REST catalog.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RestCatalog {
    /// The catalog's URL, without `/v1`.
    pub uri: String,
    /// The catalog's own name for the warehouse.
    pub warehouse: Option<String>,
    /// `client:secret`, exchanged for a token (OAuth2 client credentials).
    pub credential: Option<Secret>,
    /// A bearer token, instead of `credential`.
    pub token: Option<Secret>,
    /// The OAuth2 scope; by default `catalog`.
    #[serde(default = "default_scope")]
    pub scope: String,
    /// The OAuth2 token endpoint; by default the catalog's own `/v1/oauth/tokens`.
    pub oauth2_uri: Option<String>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<String>,
    /// Whether the catalog provides temporary storage credentials for each table.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub vended_credentials: bool,
    /// Whether the catalog chooses the locations of new tables although it could register them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub managed_locations: bool,
    /// Further headers of every request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Secret>,
    /// A cloud's login, instead of a credential or a token.
    pub login: Option<CloudLogin>,
}

/// How a cloud's own REST catalog learns who calls. The identity is that of the connection's `storage`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind", deny_unknown_fields)]
pub enum CloudLogin {
    /// AWS Signature Version 4.
    Sigv4 {
        /// The signing name, such as `execute-api` or `glue`.
        service: String,
        /// By default that of `storage` or of the environment.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        region: Option<String>,
    },
    /// Google's access tokens.
    Google,
}

/// An Iceberg SQL catalog on PostgreSQL, with the tables that pyiceberg's and iceberg-rust's have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PostgresCatalog {
    /// The connection, `postgresql://user:password@host:5432/database?sslmode=require`.
    pub url: Secret,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<String>,
}

/// The one catalog that a target connection names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IcebergCatalog<'a> {
    /// SQL on SQLite: the file.
    Sqlite(&'a str),
    /// REST.
    Rest(&'a RestCatalog),
    /// SQL on PostgreSQL.
    Postgres(&'a PostgresCatalog),
    /// Hive Metastore.
    Hive(&'a HiveCatalog),
    /// AWS Glue.
    Glue(&'a GlueCatalog),
    /// Tables that are found by their location, and only read.
    At(&'a str),
}

impl IcebergTarget {
    /// A target in an SQLite catalog with a folder.
    #[must_use]
    pub fn sqlite(catalog_file: impl Into<String>, warehouse: impl Into<String>) -> Self {
        Self {
            catalog_file: Some(catalog_file.into()),
            rest: None,
            postgres: None,
            hive: None,
            glue: None,
            tables_at: None,
            scratch: None,
            catalog_name: default_catalog_name(),
            warehouse: warehouse.into(),
            allowed_roots: Vec::new(),
            storage: StorageOptions::new(),
            hadoop: Hadoop::default(),
        }
    }

    /// The folder in which comparisons keep their temporary files.
    #[must_use]
    pub fn comparison_scratch(&self) -> Option<String> {
        self.scratch.as_ref().map(|folder| format!("{}/skein-comparisons", folder.trim_end_matches('/')))
    }

    /// The catalog; none when none or more than one is named, which no checked configuration does.
    #[must_use]
    pub fn catalog(&self) -> Option<IcebergCatalog<'_>> {
        let all = [
            self.catalog_file.as_deref().map(IcebergCatalog::Sqlite),
            self.rest.as_ref().map(IcebergCatalog::Rest),
            self.postgres.as_ref().map(IcebergCatalog::Postgres),
            self.hive.as_ref().map(IcebergCatalog::Hive),
            self.glue.as_ref().map(IcebergCatalog::Glue),
            self.tables_at.as_deref().map(IcebergCatalog::At),
        ];
        let mut named = all.into_iter().flatten();
        named.next().filter(|_| named.next().is_none())
    }
}

/// What the address of a store in S3 is called among its options.
pub const ENDPOINTS: [&str; 4] = ["aws_endpoint", "aws_endpoint_url", "endpoint", "endpoint_url"];

fn default_scope() -> String {
    "catalog".to_owned()
}

fn default_catalog_name() -> String {
    "skein".to_owned()
}

impl Connection {
    /// Places that it reads or writes with keys of its own. A warehouse whose catalog gives out credentials is none of them: it is
    /// reached table by table.
    #[must_use]
    pub fn places(&self) -> Vec<String> {
        match self {
            Self::HiveFiles(hive) => {
                std::iter::once(&hive.warehouse).chain(&hive.description).chain(&hive.allowed_roots).cloned().collect()
            }
            Self::HiveMetastore(metastore) => metastore.allowed_roots.clone(),
            Self::Glue(glue) => glue.allowed_roots.clone(),
            Self::Iceberg(iceberg) => {
                let vended = iceberg.rest.as_ref().is_some_and(|rest| rest.vended_credentials);
                let warehouse = (!vended).then_some(&iceberg.warehouse);
                let others = iceberg.allowed_roots.iter().chain(&iceberg.tables_at).chain(&iceberg.scratch);
                warehouse.into_iter().chain(others).cloned().collect()
            }
            Self::HiveServer2(_) | Self::GitHub(_) | Self::GitLab(_) | Self::Gitea(_) => Vec::new(),
        }
    }

    /// Roots of the object stores of its [`Connection::places`] (`s3://bucket`), and how they are reached.
    #[must_use]
    pub fn stores(&self) -> (BTreeSet<String>, &StorageOptions) {
        (self.roots().filter(|root| !is_hdfs(root)).collect(), self.storage())
    }

    /// Roots of its places on HDFS (`hdfs://cluster`).
    #[must_use]
    pub fn file_systems(&self) -> BTreeSet<String> {
        self.roots().filter(|root| is_hdfs(root)).collect()
    }

    fn roots(&self) -> impl Iterator<Item = String> {
        self.places().into_iter().filter_map(|place| Some(in_store(&place)?.0))
    }

    /// Its section `hadoop`.
    #[must_use]
    pub fn hadoop(&self) -> &Hadoop {
        static NONE: LazyLock<Hadoop> = LazyLock::new(Hadoop::default);
        match self {
            Self::Glue(_) | Self::GitHub(_) | Self::GitLab(_) | Self::Gitea(_) => &NONE,
            Self::HiveFiles(hive) => &hive.hadoop,
            Self::HiveMetastore(metastore) => &metastore.hadoop,
            Self::Iceberg(iceberg) => &iceberg.hadoop,
            Self::HiveServer2(server) => &server.hadoop,
        }
    }

    /// The metastore that it asks, as a source or as a catalog.
    #[must_use]
    pub fn metastore(&self) -> Option<MetastoreService<'_>> {
        match self {
            Self::HiveMetastore(metastore) => Some(metastore.service()),
            Self::Iceberg(iceberg) => iceberg.hive.as_ref().map(|hive| hive.service(&iceberg.hadoop.kerberos)),
            _ => None,
        }
    }

    /// The Glue that it asks, as a source or as a catalog.
    #[must_use]
    pub fn glue(&self) -> Option<GlueCatalog> {
        match self {
            Self::Glue(source) => Some(source.catalog()),
            Self::Iceberg(iceberg) => iceberg.glue.clone(),
            _ => None,
        }
    }

    /// Whether it is a source or a target, and not an engine or a forge.
    #[must_use]
    pub fn has_tables(&self) -> bool {
        matches!(self, Self::HiveFiles(_) | Self::HiveMetastore(_) | Self::Glue(_) | Self::Iceberg(_))
    }

    /// Its software and settings, if it is a forge.
    #[must_use]
    pub fn forge(&self) -> Option<(ForgeKind, &ForgeConnection)> {
        match self {
            Self::GitHub(forge) => Some((ForgeKind::GitHub, forge)),
            Self::GitLab(forge) => Some((ForgeKind::GitLab, forge)),
            Self::Gitea(forge) => Some((ForgeKind::Gitea, forge)),
            _ => None,
        }
    }

    /// The address of its store, where the connection itself says it and it is no cloud's own.
    #[must_use]
    pub fn store_endpoint(&self) -> Option<&str> {
        storage_option(self.storage(), &ENDPOINTS)
    }

    /// How its object stores are reached.
    #[must_use]
    pub fn storage(&self) -> &StorageOptions {
        static NONE: StorageOptions = StorageOptions::new();
        match self {
            Self::HiveFiles(hive) => &hive.storage,
            Self::HiveMetastore(metastore) => &metastore.storage,
            Self::Glue(glue) => &glue.storage,
            Self::Iceberg(iceberg) => &iceberg.storage,
            Self::HiveServer2(_) | Self::GitHub(_) | Self::GitLab(_) | Self::Gitea(_) => &NONE,
        }
    }

    /// The texts in it that nobody may see.
    #[must_use]
    pub fn secrets<'a>(&'a self) -> Vec<&'a str> {
        let is_secret =
            |name: &str| ["key", "secret", "token", "password", "credential", "sas"].iter().any(|of| name.contains(of));
        let stores =
            self.storage().iter().filter(|(name, _)| is_secret(&name.to_ascii_lowercase())).map(|(_, value)| value);
        if let Some((_, forge)) = self.forge() {
            return vec![forge.token.expose()];
        }
        if let Self::HiveServer2(server) = self {
            return server.password.iter().map(Secret::expose).collect();
        }
        let Self::Iceberg(IcebergTarget { rest, postgres, .. }) = self else {
            return stores.map(Secret::expose).collect();
        };
        let headers = rest.iter().flat_map(|rest| &rest.headers);
        let is_login = |name: &str| is_secret(name) || name.contains("auth");
        let headers = headers.filter(|(name, _)| is_login(&name.to_ascii_lowercase())).map(|(_, value)| value);
        let rest = rest.iter().flat_map(|rest| [&rest.token, &rest.credential]).flatten();
        let whole =
            stores.chain(headers).chain(rest).chain(postgres.iter().map(|postgres| &postgres.url)).map(Secret::expose);
        // `client:secret`, and `…//user:password@host`: the part that is worth hiding may stand alone.
        let part = |text: &'a str| {
            let user =
                text.split_once("://").map_or(text, |(_, rest)| rest.rsplit_once('@').map_or("", |(user, _)| user));
            user.split_once(':').map(|(_, secret)| secret)
        };
        whole.flat_map(|text| [Some(text), part(text)]).flatten().collect()
    }

    /// The kind as the configuration names it.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::HiveFiles(_) => "hive-files",
            Self::HiveMetastore(_) => "hive-metastore",
            Self::Iceberg(_) => "iceberg",
            Self::HiveServer2(_) => "hiveserver2",
            Self::Glue(_) => "glue",
            Self::GitHub(_) => "github",
            Self::GitLab(_) => "gitlab",
            Self::Gitea(_) => "gitea",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_names_every_store_that_it_reads() {
        let mut hive = HiveFiles::at("s3a://legacy/warehouse");
        hive.allowed_roots = vec!["s3://legacy/warehouse".to_owned(), "gs://other".to_owned(), "/srv".to_owned()];
        let connection = Connection::HiveFiles(hive);
        let (roots, _) = connection.stores();
        assert_eq!(roots.into_iter().collect::<Vec<_>>(), ["gs://other", "s3://legacy"]);
    }
}
