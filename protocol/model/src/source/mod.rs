//! The description of a source table: its columns, its files and their formats.

mod deletes;
mod delta;
mod facts;
mod files;
mod known;
mod lines;
mod opaque;
mod pieces;
mod plain;
mod reading;
mod records;
mod text;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::connection::HiveVersion;
use crate::hash::Hash256;
use crate::ids::TableName;
use crate::time::zone::Zone;
use crate::transactional::{AcidState, Deletions};
use crate::types::DataType;
pub use deletes::{DeletedRows, DeletionVector};
pub use delta::DeltaFormat;
pub use facts::{ColumnFacts, Digits, Numerals, SourceFacts, Spellings};
pub use files::{FileIter, FilePage, FilePositions, IntoFileIter, LoadedPages, SourceFiles};
pub(crate) use files::{InlineFiles, PageEntry};
pub use known::{InspectionPurpose, KnownColumns};
pub use lines::{LineReader, LinesFormat, OpenXOptions, RegexOptions, SparkCsvOptions, SparkTimePatterns};
pub use opaque::{OpaqueFormat, SparkReading};
pub use pieces::{BatchSurvey, TextScan, even_borders};
pub use plain::{CsvDialect, PlainFormat, Quoting};
pub use reading::{Notations, ReadOptions, RecordedReading, RuleInputs};
pub use records::{BinaryFormat, RecordFormat};
pub use text::{JsonLinesFormat, OpenCsvFormat, TextEncoding, TextFormat, TimestampFormats};
pub use window::{empty_window, window_label, window_problem, with_window};

/// The name of the folder that stands for a null partition value in Hive's layout.
pub const HIVE_NULL_PARTITION: &str = "__HIVE_DEFAULT_PARTITION__";

/// How the source's data files are encoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum SourceFormat {
    /// Parquet.
    Parquet(ParquetFormat),
    /// ORC.
    Orc(OrcFormat),
    /// Avro's object container files.
    Avro(AvroFormat),
    /// Delimited text as Hive's LazySimpleSerDe reads it.
    Text(TextFormat),
    /// Quoted text as Hive's OpenCSVSerde reads it: all columns are strings.
    OpenCsv(OpenCsvFormat),
    /// One JSON object a line, as Hive's JsonSerDe reads it.
    JsonLines(JsonLinesFormat),
    /// Files of an Iceberg table, whose columns are found by field ids.
    Iceberg(IcebergFormat),
    /// Hadoop's SequenceFile: each record's value is a row.
    SequenceFile(RecordFormat),
    /// Hive's RCFile.
    RcFile(RecordFormat),
    /// Lines as RegexSerDe, OpenX's JsonSerDe or Spark reads them.
    Lines(LinesFormat),
    /// One of the others, with settings that release 0.2 and earlier do not know.
    // Those releases would ignore new fields and read other rows, but they cannot decode this variant.
    Extended(Box<ExtendedFormat>),
    /// CSV by RFC 4180 or JSON lines, without Hive's rules.
    Plain(PlainFormat),
    /// Parquet files of a Delta table.
    Delta(DeltaFormat),
    /// Files that only Spark reads. Each listed file stands for a whole partition.
    Opaque(OpaqueFormat),
}

/// A format with settings that earlier releases do not know.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExtendedFormat {
    /// The format.
    pub base: SourceFormat,
    /// The columns that a partition's files are read as, before they are converted by position to the table's. Empty if they are
    /// the table's.
    pub partition_columns: Vec<SourceColumn>,
    /// By whose rules they are converted.
    pub hive_version: HiveVersion,
    /// Whether Hive's machines are in another zone than UTC.
    pub is_zoned: bool,
}

impl SourceFormat {
    /// Its name, in the generated script and in sentences.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Parquet(_) => "parquet",
            Self::Orc(_) => "orc",
            Self::Avro(_) => "avro",
            Self::Text(_) => "text",
            Self::OpenCsv(_) => "opencsv",
            Self::JsonLines(_) => "json",
            Self::Iceberg(_) => "iceberg",
            Self::Delta(_) => "delta",
            Self::Opaque(_) => "opaque",
            Self::SequenceFile(_) => "sequencefile",
            Self::RcFile(_) => "rcfile",
            Self::Plain(format) => format.name(),
            Self::Lines(format) => format.reader.name(),
            Self::Extended(format) => format.base.name(),
        }
    }

    /// The format without the mark of [`Self::Extended`].
    #[must_use]
    pub fn base(&self) -> &Self {
        if let Self::Extended(format) = self { &format.base } else { self }
    }

    /// Whether it reads instants where the legacy engine shows the wall clock of another zone than UTC.
    #[must_use]
    pub fn keeps_instants(&self) -> bool {
        match self.base() {
            Self::Parquet(format) => format.keeps_instants,
            Self::Avro(format) => format.keeps_instants,
            _ => false,
        }
    }

    /// Whether its files' types are converted without loss. That is set only once some file needs it.
    #[must_use]
    pub fn has_exact_types(&self) -> bool {
        match self {
            Self::Parquet(format) => format.exact_types,
            Self::Orc(format) => format.exact_types,
            Self::Avro(format) => format.exact_types,
            _ => false,
        }
    }

    /// Sets whether its files' types are converted without loss, if it has that choice.
    pub fn set_exact_types(&mut self, is_exact: bool) {
        match self {
            Self::Parquet(format) => format.exact_types = is_exact,
            Self::Orc(format) => format.exact_types = is_exact,
            Self::Avro(format) => format.exact_types = is_exact,
            _ => {}
        }
    }

    /// The form for a plan: [`Self::Extended`] if it has a setting that earlier releases would ignore.
    #[must_use]
    pub fn guarded(self) -> Self {
        use RecordFormat::{Json, OpenCsv, Text};
        let is_new = match &self {
            Self::Text(format) | Self::SequenceFile(Text(format)) | Self::RcFile(Text(format)) => {
                format.timestamps.is_some() || format.delimiter.is_some() || format.unions
            }
            Self::OpenCsv(format) | Self::SequenceFile(OpenCsv(format)) => !format.encoding.is_utf8(),
            Self::JsonLines(format) | Self::SequenceFile(Json(format)) => format.timestamps.is_some(),
            Self::Parquet(format) => !format.partition_types.is_empty(),
            _ => false,
        };
        if !is_new {
            return self;
        }
        let (partition_columns, hive_version) = (Vec::new(), HiveVersion::Any);
        Self::Extended(Box::new(ExtendedFormat { base: self, partition_columns, hive_version, is_zoned: false }))
    }
}

/// How the columns and times of Parquet files are read.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ParquetFormat {
    /// Whether the columns are found by their order in the files, whatever they are called there.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub by_position: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    pub writer_time_zone: Option<Zone>,
    /// Whether stored instants stay instants although their writer's zone is not UTC.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_instants: bool,
    /// By whose rules days before 1582 and blanks behind a `char` are read. Without one, by the writer's calendar and Hive 4's blanks.
    pub hive_version: Option<HiveVersion>,
    /// The types that the files' partition has for columns, where they are not the table's.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub partition_types: BTreeMap<String, DataType>,
    /// Whether columns whose type differs from their file's are converted without loss or not at all. Otherwise they are converted as Hive does.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exact_types: bool,
}

/// How the columns and times of ORC files are read.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct OrcFormat {
    /// Levels of types whose parts are found by their order in the files, whatever they are called there: the first are the columns.
    #[serde(skip_serializing_if = "is_zero")]
    pub positional_levels: u32,
    /// Whether names that differ in case are different names.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub case_sensitive: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    pub writer_time_zone: Option<Zone>,
    /// By whose rules a column is converted whose type has changed since its file was written. Without one, values stay as stored.
    pub hive_version: Option<HiveVersion>,
    /// Whether columns whose type differs from their file's are converted without loss or not at all. Otherwise they are converted as Hive does.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exact_types: bool,
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// Files that have another format than their table: those of partitions that the metastore describes otherwise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OtherFormat {
    /// Their encoding.
    pub format: SourceFormat,
    /// Their positions among the table's files, ascending.
    pub files: Vec<u32>,
}

/// Settings for reading Avro files, from the table's own schema.
#[serde_with::apply(bool => #[serde(default, skip_serializing_if = "std::ops::Not::not")])]
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AvroFormat {
    /// Columns' values in files that lack them, as text, by the column's name; null for columns that are not here.
    pub defaults: BTreeMap<String, String>,
    /// The table's own Avro schema, as JSON: what files hold is resolved against it. Without one, against the columns.
    pub schema: Option<String>,
    /// Whether columns whose names differ in case are different columns, where the table has no schema of its own.
    pub case_sensitive: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    pub writer_time_zone: Option<Zone>,
    /// Whether stored instants stay instants although their writer's zone is not UTC.
    pub keeps_instants: bool,
    /// By whose rules days before 1582 are read. Without one, by the writer's calendar.
    pub hive_version: Option<HiveVersion>,
    /// Whether columns whose type differs from their file's are converted without loss or not at all. Otherwise they are converted as Hive does.
    pub exact_types: bool,
}

/// Settings for reading the files of an Iceberg table, from its metadata.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IcebergFormat {
    /// Location of the metadata file that the table was seen through.
    pub metadata: String,
    /// The columns' fields, in the columns' order.
    pub fields: Vec<IcebergField>,
    /// Values that files' partitions have for columns that the files themselves lack: by the file's path, then by the column's name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub partition_values: BTreeMap<String, BTreeMap<String, Option<String>>>,
    /// Names that several partition specs give to different fields. Labels with such a name do not separate rows.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reused_fields: BTreeSet<String>,
    /// Whether some data files are ORC or Avro. The first bytes of each file then tell its format.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_orc_or_avro: bool,
}

/// A column of an Iceberg table or a part of one: how it is found in files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IcebergField {
    /// Its id.
    pub id: i32,
    /// Fields of a struct in the type's order; a list's element; a map's key and value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<IcebergField>,
    /// Its names in files that have no ids, by the table's name mapping.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// Its value in files that lack it, as text; null without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_default: Option<String>,
}

/// Where the source's columns were learnt from.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DescribedBy {
    /// The connection's table description file.
    Description,
    /// The data files' footers; partition columns are strings then.
    #[default]
    Footers,
    /// A metastore.
    Metastore {
        /// Hash of what it said of the table's columns, format, location and partitions: part of the fingerprint.
        said: Hash256,
    },
    /// The metadata of an Iceberg table.
    Iceberg {
        /// Id of the snapshot whose rows are read; none of a table that never had rows.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        snapshot: Option<String>,
        /// Hash of the table's uuid, columns and partition spec: part of the fingerprint, as the snapshot is.
        said: Hash256,
    },
    /// A metastore, of a transactional table.
    // A variant and not a field: an older node would ignore a field and migrate deleted rows, but it cannot decode this.
    TransactionalMetastore {
        /// Hash of what it said of the table's columns, format, location and partitions: part of the fingerprint.
        said: Hash256,
        /// The writes that are read: part of the fingerprint.
        snapshot: Box<AcidSnapshot>,
    },
    /// The log of a Delta table.
    Delta {
        /// The version whose rows are read.
        version: u64,
        /// Hash of the table's id, columns and partition columns: part of the fingerprint.
        said: Hash256,
    },
}

impl DescribedBy {
    /// Whether the table's own metadata lists its files. An inspection sees all of them, and their partitions are labels.
    #[must_use]
    pub fn is_table_format(&self) -> bool {
        matches!(self, Self::Iceberg { .. } | Self::Delta { .. })
    }

    /// The snapshot, if the table is transactional.
    #[must_use]
    pub fn acid(&self) -> Option<&AcidSnapshot> {
        if let Self::TransactionalMetastore { snapshot, .. } = self { Some(snapshot) } else { None }
    }

    /// The same without a snapshot of write ids.
    #[must_use]
    pub fn without_acid(&self) -> Self {
        if let Self::TransactionalMetastore { said, .. } = self {
            Self::Metastore { said: *said }
        } else {
            self.clone()
        }
    }
}

/// One column of the source, partition columns after the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceColumn {
    /// Its name as described.
    pub name: String,
    /// Its type.
    #[serde(rename = "type")]
    pub data_type: DataType,
    /// True where the value comes from folder names.
    pub partition: bool,
}

/// A table's owner, comments and properties.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Documentation {
    /// To whom it belongs.
    pub owner: Option<String>,
    /// The table's comment.
    pub comment: Option<String>,
    /// The columns' comments, by column name.
    pub columns: BTreeMap<String, String>,
    /// The properties that its team gave it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The grants of its metastore to others than its owner.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
    /// The identifier fields of an Iceberg table: each is the name of a column, followed by the names of nested fields.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub identifier_fields: Vec<Vec<String>>,
}

/// A privilege on a table.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Grant {
    /// `USER`, `ROLE` or `GROUP`.
    pub kind: String,
    /// The name of who has it.
    pub principal: String,
    /// Such as `SELECT`.
    pub privilege: String,
    /// Whether they may grant it to others.
    pub may_grant: bool,
}

impl Documentation {
    /// Whether nobody wrote anything.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The values of a source's partition columns. A table without such columns is one partition, with no values.
///
/// The partitions of an Iceberg source are no columns, so each of their values is a *label* with its field: `dt=2026-01-02`.
pub type Partition = Vec<Option<String>>;

/// One data file of the source, with what tells whether it was changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceFile {
    /// Path relative to the table's location, as it is on disk (not decoded); absolute where a partition lies elsewhere.
    pub path: String,
    /// Length in bytes.
    pub bytes: u64,
    /// Time of last modification, nanoseconds since 1970.
    pub modified_nanos: u64,
    /// A further identity of the file: on a local disk its inode and change time.
    pub version: String,
    /// Values of the partition columns, decoded once, in the columns' order; `null` for Hive's null folder.
    pub partition: Vec<Option<String>>,
    /// Rows by the file's footer, less those that are deleted or uncommitted; absent where the format has none.
    pub rows: Option<u64>,
    /// Rows of each row group, where the format has them.
    pub row_groups: Vec<u64>,
    /// The deletes of Iceberg or Delta Lake that apply to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<Box<DeletedRows>>,
    /// The byte offsets at which a text file is split. Its pieces take the place of row groups, and each has the rows that begin in it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub borders: Vec<u64>,
}

/// Whether other bytes always have another entity tag than this one. A weak tag does not promise that.
#[must_use]
pub fn is_strong_tag(tag: &str) -> bool {
    !tag.trim_matches('"').is_empty() && !tag.starts_with("W/")
}

/// A view as its metastore or description has it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ViewDefinition {
    /// Its query; empty if it has none.
    pub query: String,
    /// The database of the names in it that have none.
    pub database: String,
    /// The names of its columns, if their order is known.
    pub columns: Vec<String>,
    /// The tables that its query names, as far as it can be parsed.
    pub reads: Vec<TableName>,
    /// Whether its query is in the dialect of Trino, Athena and Presto.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_trino: bool,
    /// Whether its text is missing, or is not a whole query. It may then read tables that the text does not name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unreadable: bool,
    /// The rest of the definition, if Trino, Athena or Presto has stored it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trino: Option<Box<TrinoView>>,
}

/// The fields that Trino, Athena and Presto store beside a view's query.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct TrinoView {
    /// The catalog of the names in its query that have none.
    pub catalog: Option<String>,
    /// Its columns, with the types that they had when it was created.
    pub columns: Vec<TrinoViewColumn>,
    /// Its comment.
    pub comment: Option<String>,
    /// The user whose rights it runs with.
    pub owner: Option<String>,
    /// Whether it runs with its reader's rights instead.
    pub run_as_invoker: bool,
    /// Whether it is a materialized view.
    pub is_materialized: bool,
}

/// A column of a view of Trino.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrinoViewColumn {
    /// Its name.
    pub name: String,
    /// Its type, as Trino writes it.
    #[serde(rename = "type")]
    pub data_type: String,
    /// Its comment.
    pub comment: Option<String>,
}

impl ViewDefinition {
    /// A hash that changes when the view is redefined.
    #[must_use]
    pub fn fingerprint(&self) -> Hash256 {
        Hash256::of_document(&(&self.query, &self.database, &self.columns)).expect("strings have a JSON form")
    }

    /// Whether it reads `table`. A query that cannot be parsed may read any table whose name it has.
    #[must_use]
    pub fn may_read(&self, table: &TableName) -> bool {
        if self.reads.is_empty() {
            self.has_word(&table.table)
        } else {
            self.reads.contains(table) || self.query.contains(['`', '"']) && self.has_full_name(table)
        }
    }

    /// With any quotes, also those that the parser takes for a string or for one name.
    fn has_full_name(&self, table: &TableName) -> bool {
        let query = self.query.replace(['`', '"'], "");
        let name = table.to_string();
        let mut names = query.split(|letter: char| !letter.is_alphanumeric() && !"_.".contains(letter));
        names.any(|one| one.eq_ignore_ascii_case(&name))
    }

    /// Whether its query may select columns without naming them.
    #[must_use]
    pub fn has_star(&self) -> bool {
        self.query.replace("(*)", "").contains('*')
    }

    /// Whether its query may use this column of a table that it reads.
    #[must_use]
    pub fn may_use(&self, column: &str) -> bool {
        self.has_star() || self.has_word(column)
    }

    /// Whether its query has each word of this name, in any case.
    #[must_use]
    pub fn has_word(&self, name: &str) -> bool {
        let is_border = |letter: char| !letter.is_alphanumeric() && letter != '_';
        name.split(is_border).all(|part| self.query.split(is_border).any(|word| word.eq_ignore_ascii_case(part)))
    }
}

/// A transactional table as it was planned. The rows of the plan's files are counted without those that Hive does not show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AcidSnapshot {
    /// The committed writes. Only transactions that its folders name are included, so other tables do not change the plan.
    pub state: AcidState,
    /// The files of delete events, sorted by path: part of the fingerprint.
    pub delete_files: Vec<SourceFile>,
    /// The data files that have deleted rows, by their paths.
    pub deletions: BTreeMap<String, Deletions>,
}
