//! Arguments of the commands that need no running node: `copy`, `init` and `assess`.

use std::path::PathBuf;

use clap::Args;
use skein_model::connection::{CsvSettings, HiveVersion};
use skein_model::glob::Glob;
use skein_model::time::zone::Zone;

pub(super) const COPY_EXAMPLES: &str = "Examples:
  skein copy /data/warehouse/music.db/plays lake
  skein copy /data/warehouse lake --include 'music.*' --dry-run
  skein copy glue://eu-north-1 s3://lake/warehouse --include 'crm.*'
  skein copy thrift://metastore:9083 s3://lake/warehouse --include 'crm.*' --policy rules.yaml";

pub(super) const COMPARE_EXAMPLES: &str = "Examples:
  skein compare /data/warehouse/music.db lake
  skein compare /data/warehouse/music.db/plays lake/music/plays --policy rules.yaml
  skein compare /data/warehouse/music.db lake --partitions \"dt = '2025-01-02'\"
  skein compare thrift://metastore:9083 s3://lake/warehouse --include 'crm.*' --catalog https://catalog";

/// How a source is read.
#[derive(Debug, Clone, Args)]
pub(crate) struct SourceArgs {
    /// Only these tables: patterns over database.table or table, comma-separated or repeated.
    #[arg(long, value_delimiter = ',', value_name = "PATTERN", value_parser = pattern)]
    pub(crate) include: Vec<Glob>,
    /// A file that describes the tables of a folder; Hive's text files need one (`skein docs table-description`).
    #[arg(long, value_name = "FILE")]
    pub(crate) description: Option<String>,
    /// How the source folder is read, if it is not to be detected. In a database, each folder and each file is a table.
    #[arg(long, value_parser = ["auto", "table", "database", "warehouse"])]
    pub(crate) layout: Option<String>,
    /// The columns of partition folders without a key: year,month for 2024/01. The source is one table unless --layout is given.
    #[arg(long, value_delimiter = ',', value_name = "NAME", value_parser = column)]
    pub(crate) folder_columns: Vec<String>,
    /// Whether the first row of each CSV file names the columns; by default it does, unless it looks like values.
    #[arg(long, value_name = "BOOLEAN")]
    pub(crate) header: Option<bool>,
    /// The character between the fields of CSV files, if it is not to be detected.
    #[arg(long, value_name = "CHARACTER")]
    pub(crate) separator: Option<char>,
    /// The character around the fields of CSV files; '' if there is none.
    #[arg(long, value_name = "CHARACTER")]
    pub(crate) quote: Option<String>,
    /// The character before a quote within a CSV field; '' if such a quote is written twice.
    #[arg(long, value_name = "CHARACTER")]
    pub(crate) escape: Option<String>,
    /// The lines to skip at the start of each CSV or JSON file, such as a title.
    #[arg(long, value_name = "NUMBER")]
    pub(crate) skip_lines: Option<u32>,
    /// The text that means null in CSV files, such as NA.
    #[arg(long, value_name = "TEXT")]
    pub(crate) null_text: Option<String>,
    /// The time zone of the machines that wrote the tables, such as UTC or America/New_York, for files that do not record it.
    #[arg(long, value_name = "ZONE")]
    pub(crate) writer_time_zone: Option<Zone>,
    /// The version of Hive whose rules apply where versions differ: 2.3, 3.1 or 4.0.
    #[arg(long, value_name = "VERSION")]
    pub(crate) hive_version: Option<HiveVersion>,
    /// Read the files in folders that are no partitions with the table around them.
    #[arg(long, conflicts_with = "folder_columns")]
    pub(crate) subfolders: bool,
    /// Leave out the files and folders that match, such as '*.log'; may be repeated. Later copies keep the patterns.
    #[arg(long, value_name = "PATTERN")]
    pub(crate) exclude_files: Vec<String>,
    /// A further folder in which tables or partitions may be stored; may be repeated.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) root: Vec<String>,
    /// An option of the object stores, such as aws_endpoint=URL; may be repeated. Keys come from the environment.
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    pub(crate) storage: Vec<(String, String)>,
}

impl SourceArgs {
    pub(crate) fn csv(&self) -> CsvSettings {
        let Self { separator, quote, escape, skip_lines, null_text, .. } = self.clone();
        CsvSettings { separator, quote, escape, skip_lines, null_text }
    }

    /// Whether a flag is given that says how CSV files are read.
    pub(crate) fn describes_csv(&self) -> bool {
        self.header.is_some() || !self.csv().is_empty()
    }

    /// Whether a flag is given that says how the files of a table are read.
    pub(crate) fn describes_files(&self) -> bool {
        self.description.is_some() || self.describes_csv() || self.subfolders || !self.folder_columns.is_empty()
    }

    /// Whether a flag is given that only a source of folders takes.
    pub(crate) fn describes_folders(&self) -> bool {
        self.description.is_some()
            || self.layout.is_some()
            || !self.folder_columns.is_empty()
            || !self.exclude_files.is_empty()
    }
}

/// The flags that become a rule of the policy's `source.read`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReadRuleArgs {
    /// The encoding of text files without a byte order mark, such as windows-1252; by default UTF-8.
    #[arg(long, value_name = "NAME")]
    pub(crate) encoding: Option<String>,
    /// Keep the files' own types for zoned timestamps, UUIDs, times of day and partition columns. New tables do by default.
    #[arg(long, value_name = "BOOLEAN", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    file_types: Option<bool>,
}

impl ReadRuleArgs {
    /// The rule, if a flag is given.
    pub(crate) fn rule(&self) -> Option<serde_json::Value> {
        let rule = serde_json::json!({ "datasets": ["*.*"], "encoding": self.encoding, "fileTypes": self.file_types });
        (self.encoding.is_some() || self.file_types.is_some()).then_some(rule)
    }
}

#[derive(Debug, Clone, Args)]
pub(crate) struct CopyArgs {
    /// A data file, an Iceberg metadata file, or the folder of a table, a database or a warehouse, on disk or in an object store;
    /// or a catalog: thrift://HOST:PORT, glue://REGION, https://… or an SQLite file.
    pub(crate) source: String,
    /// The folder of the Iceberg warehouse, on disk or in an object store.
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) reading: SourceArgs,
    #[command(flatten)]
    pub(crate) rules: ReadRuleArgs,
    /// Only the partitions for which this is true, such as "dt >= '2025-01-01'" (`skein docs window`).
    #[arg(long, value_name = "CONDITION")]
    pub(crate) partitions: Option<String>,
    /// Rules and checks: a policy, or only keys of its `spec`.
    #[arg(long, value_name = "FILE")]
    pub(crate) policy: Option<PathBuf>,
    /// Publish the tables although they lose this kind of data, such as nulledValues. Skein names the kind when it asks.
    #[arg(long, value_name = "KIND", value_delimiter = ',')]
    pub(crate) accept: Vec<skein_model::loss::LossAnswer>,
    /// A REST catalog (https://…), a Hive Metastore (thrift://…) or Glue (glue://REGION); by default the SQLite file catalog.db.
    #[arg(long, value_name = "URL")]
    pub(crate) catalog: Option<String>,
    /// The folder for progress and evidence; by default TARGET/.skein, or ./skein-state for an object store.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) state: Option<PathBuf>,
    /// Read every row of the tables that an earlier command published, too; by default only their metadata is checked.
    #[arg(long, conflicts_with = "dry_run")]
    pub(crate) verify: bool,
    /// Roll back the selected tables that an earlier command published, and copy them from the beginning.
    #[arg(long, conflicts_with = "dry_run")]
    pub(crate) anew: bool,
    /// Save how the tables' files are read, as a file to edit and pass with --description; also in a dry run.
    #[arg(long, value_name = "FILE")]
    pub(crate) save_description: Option<PathBuf>,
    /// Show the plans and write nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct CompareArgs {
    /// A data file, an Iceberg metadata file, or the folder of a table, a database or a warehouse, on disk or in an object store;
    /// or a catalog: thrift://HOST:PORT, glue://REGION, https://… or an SQLite file.
    pub(crate) source: String,
    /// The folder of an Iceberg warehouse, database or table, or a metadata file, on disk or in an object store.
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) reading: SourceArgs,
    #[command(flatten)]
    pub(crate) rules: ReadRuleArgs,
    /// Only the partitions for which this is true, such as "dt = '2025-01-02'" (`skein docs window`).
    #[arg(long, value_name = "CONDITION")]
    pub(crate) partitions: Option<String>,
    /// The rules that the tables were made with, and checks: a policy, or only keys of its `spec`.
    #[arg(long, value_name = "FILE")]
    pub(crate) policy: Option<PathBuf>,
    /// A REST catalog (https://…), a Hive Metastore (thrift://…), Glue (glue://REGION) or an SQLite file; by default TARGET/catalog.db, else the folders.
    #[arg(long, value_name = "URL")]
    pub(crate) catalog: Option<String>,
    /// A folder outside both sides for progress, so that the command can resume; by default a temporary one.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) state: Option<PathBuf>,
    /// Show the plans and read no rows.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct InitArgs {
    /// The legacy tables: a folder, a location in an object store, thrift://HOST:PORT, glue://REGION or a REST catalog's URL.
    #[arg(long)]
    pub(crate) source: Option<String>,
    /// The folder of the Iceberg warehouse, on disk or in an object store.
    #[arg(long)]
    pub(crate) target: Option<String>,
    #[command(flatten)]
    pub(crate) reading: SourceArgs,
    /// The encoding of text files without a byte order mark, such as windows-1252; by default UTF-8.
    #[arg(long, value_name = "NAME", conflicts_with = "policy")]
    pub(crate) encoding: Option<String>,
    /// A REST catalog (https://…), a Hive Metastore (thrift://…) or Glue (glue://REGION); by default the SQLite file catalog.db.
    #[arg(long, value_name = "URL")]
    pub(crate) catalog: Option<String>,
    /// The --state of the `skein copy` whose tables the node takes over, if that command had one.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) state: Option<PathBuf>,
    /// The team that owns the first policy.
    #[arg(long)]
    pub(crate) team: Option<String>,
    /// A policy to begin with, such as a wave of `skein assess`; by default a new one is written.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["team", "include"])]
    pub(crate) policy: Option<PathBuf>,
    /// The address of the node's API and console.
    #[arg(long, default_value = "127.0.0.1:7400")]
    pub(crate) listen: std::net::SocketAddr,
    /// The folder for the two files and the node's data.
    #[arg(long, default_value = ".")]
    pub(crate) dir: PathBuf,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct AssessArgs {
    /// A folder, a location in an object store, thrift://HOST:PORT, glue://REGION or https://…, which need no node; or a connection of the node.
    pub(crate) source: String,
    #[command(flatten)]
    pub(crate) reading: SourceArgs,
    /// Also write one HTML file with charts.
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Also write the policies of the waves into this folder, which must be new or empty.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) waves: Option<PathBuf>,
    /// The team that owns those policies. Only tables that it may read are assessed.
    #[arg(long)]
    pub(crate) team: Option<String>,
    /// Their target connection; by default the node's only one, or `lake`.
    #[arg(long, value_name = "CONNECTION")]
    pub(crate) target: Option<String>,
    /// Order the waves by this CSV file of table, reader, count and last_read. Can be repeated. A node uses its imports instead.
    #[arg(id = "file", long = "usage", value_name = "FILE")]
    pub(crate) usage: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) usage_reading: super::UsageFileArgs,
}

/// A pattern without a dot is one over the tables of every database.
fn pattern(text: &str) -> Result<Glob, <Glob as std::str::FromStr>::Err> {
    if text.contains('.') { text.parse() } else { format!("*.{text}").parse() }
}

fn column(text: &str) -> Result<String, &'static str> {
    let is_name = !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || c == '_');
    is_name.then(|| text.to_lowercase()).ok_or("expected letters, digits and `_`")
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}
