//! What an inspection finds: the source table as it is, and what stands under the target's name.
//!
//! In: nothing (plain types). Out: [`Inspection`], the input of `planner`. Not here: how it is found (the engine).

mod adoption;
pub use adoption::{ADOPTION_RULE, Adoptability, AdoptedColumn, AdoptedLayout};

mod deletes;
mod delta;
mod known;
mod lines;
mod opaque;
mod plain;
mod reading;
mod records;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::connection::HiveVersion;
use crate::hash::Hash256;
use crate::ids::{ConnectionName, TableName};
use crate::omission::Omissions;
use crate::partitioning::PartitionField;
use crate::problem::Problem;
use crate::time::zone::Zone;
use crate::transactional::AcidSnapshot;
use crate::types::DataType;
pub use deletes::{DeletedRows, DeletionVector};
pub use delta::DeltaFormat;
pub use known::{InspectionPurpose, KnownColumns};
pub use lines::{LineReader, LinesFormat, OpenXOptions, RegexOptions, SparkCsvOptions, SparkTimePatterns};
pub use opaque::{OpaqueFormat, SparkReading};
pub use plain::{CsvDialect, PlainFormat};
pub use reading::{ReadOptions, column_notes, timestamp_notes};
pub use records::{BinaryFormat, RecordFormat};
pub use text::{JsonLinesFormat, OpenCsvFormat, TextEncoding, TextFormat, TimestampFormats};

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
    /// Parquet files of an Iceberg table, whose columns are found by field ids.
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
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ParquetFormat {
    /// Whether the columns are found by their order in the files, whatever they are called there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_position: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer_time_zone: Option<Zone>,
    /// Whether stored instants stay instants although their writer's zone is not UTC.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_instants: bool,
    /// By whose rules days before 1582 and blanks behind a `char` are read. Without one, by the writer's calendar and Hive 4's blanks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hive_version: Option<HiveVersion>,
    /// The types that the files' partition has for columns, where they are not the table's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub partition_types: BTreeMap<String, DataType>,
}

/// How the columns and times of ORC files are read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OrcFormat {
    /// Levels of types whose parts are found by their order in the files, whatever they are called there: the first are the columns.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub positional_levels: u32,
    /// Whether names that differ in case are different names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub case_sensitive: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer_time_zone: Option<Zone>,
    /// By whose rules a column is converted whose type has changed since its file was written. Without one, values stay as stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hive_version: Option<HiveVersion>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over a reference")]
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
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AvroFormat {
    /// Columns' values in files that lack them, as text, by the column's name; null for columns that are not here.
    pub defaults: BTreeMap<String, String>,
    /// The table's own Avro schema, as JSON: what files hold is resolved against it. Without one, against the columns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// Whether columns whose names differ in case are different columns, where the table has no schema of its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub case_sensitive: bool,
    /// The zone of the writer of files that do not name it; UTC without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer_time_zone: Option<Zone>,
    /// Whether stored instants stay instants although their writer's zone is not UTC.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_instants: bool,
    /// By whose rules days before 1582 are read. Without one, by the writer's calendar.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hive_version: Option<HiveVersion>,
}

/// Settings for reading the Parquet files of an Iceberg table, from its metadata.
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DescribedBy {
    /// The connection's table description file.
    Description,
    /// The data files' footers; partition columns are strings then.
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
    #[serde(deserialize_with = "without_spare_room")]
    pub partition: Vec<Option<String>>,
    /// Rows by the file's footer, less those that are deleted or uncommitted; absent where the format has none.
    pub rows: Option<u64>,
    /// Rows of each row group, where the format has them.
    #[serde(deserialize_with = "without_spare_room")]
    pub row_groups: Vec<u64>,
    /// The deletes of Iceberg or Delta Lake that apply to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<Box<DeletedRows>>,
}

/// A plan may have a million of these lists, mostly with one item. Shrinking one in place would leave a hole beside it.
fn without_spare_room<'de, D: serde::Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    let mut grown = Vec::<T>::deserialize(from)?;
    let mut exact = Vec::with_capacity(grown.len());
    exact.append(&mut grown);
    Ok(exact)
}

/// The current state of the target's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetState {
    /// Where the table will lie.
    pub location: String,
    /// The metadata location of a table that stands there already and is no tombstone of ours.
    pub occupied_by: Option<String>,
}

/// All that planning needs to know of one dataset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Inspection {
    /// The source table.
    pub dataset: TableName,
    /// Its connection.
    pub connection: ConnectionName,
    /// Absolute location of the table's folder.
    pub location: String,
    /// Where the columns were learnt from.
    pub described_by: DescribedBy,
    /// The files' encoding; absent if a problem prevents knowing it.
    pub format: Option<SourceFormat>,
    /// Columns, partition columns last.
    pub columns: Vec<SourceColumn>,
    /// Data files, sorted by path.
    pub files: Vec<SourceFile>,
    /// Formats that some files have instead of the table's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_formats: Vec<OtherFormat>,
    /// Partition fields that the source has over its columns, where its partitions are no columns of their own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitioning: Vec<PartitionField>,
    /// Further columns and nested fields by which some files are partitioned: under an earlier spec, or in one table of a merge.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub partitioned_columns: BTreeSet<String>,
    /// Its owner, comments and properties.
    #[serde(default, skip_serializing_if = "Documentation::is_empty")]
    pub documentation: Documentation,
    /// For a column, the positions of the files that certainly have no value of it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub absent_columns: BTreeMap<String, Vec<u32>>,
    /// Whether its files can be adopted.
    #[serde(default)]
    pub adoption: Adoptability,
    /// Present if it is a view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<ViewDefinition>,
    /// Problems that prevent a migration.
    pub problems: Vec<Problem>,
    /// Assumptions and harmless oddities.
    pub notes: Vec<String>,
    /// What a target will lack of it. The notes have a sentence for each entry.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The target's state.
    pub target: TargetState,
    /// Further inputs of the planner, which the node adds.
    #[serde(skip)]
    pub inputs: PlanInputs,
}

/// A view as its metastore or description has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
}

impl ViewDefinition {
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

    /// Whether its query has this name, in any case.
    #[must_use]
    pub fn has_word(&self, name: &str) -> bool {
        let mut words = self.query.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        words.any(|word| word.eq_ignore_ascii_case(name))
    }
}

/// What a plan depends on beside its source table and the name of its target.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PlanInputs {
    /// How the policy has the files read.
    pub reading: ReadOptions,
    /// The fingerprints of the masking keys that the policy's team may use, by name.
    pub masking_keys: BTreeMap<String, String>,
    /// The tables of a merge, of which the inspection is the union.
    pub merged: Vec<crate::plan::PlanSource>,
    /// The state of the name of the table of rejects.
    pub rejects: Option<TargetState>,
    /// The target, if it exists and the policy changes it.
    pub existing: Option<Box<crate::plan::change::ExistingTable>>,
    /// The same table as a source, for an upsert.
    pub existing_rows: Option<Box<Inspection>>,
    /// Columns that the source has got since it was first copied. An existing table that lacks them gets them.
    pub new_columns: Vec<String>,
    /// Whether the target is published already.
    pub is_round: bool,
}

impl Inspection {
    /// A table without files, as far as a plan remembers it.
    #[must_use]
    pub fn of_source(source: &crate::plan::PlanSource, target: TargetState) -> Self {
        Self {
            dataset: source.dataset.clone(),
            connection: source.connection.clone(),
            location: source.location.clone(),
            described_by: source.described_by.clone(),
            format: Some(source.format.clone()),
            columns: source.columns.clone(),
            files: Vec::new(),
            other_formats: Vec::new(),
            partitioning: Vec::new(),
            partitioned_columns: Default::default(),
            documentation: Documentation::default(),
            absent_columns: BTreeMap::new(),
            adoption: Adoptability::default(),
            view: None,
            problems: Vec::new(),
            notes: Vec::new(),
            omissions: Omissions::default(),
            target,
            inputs: PlanInputs { reading: source.reading.clone(), ..PlanInputs::default() },
        }
    }

    /// Makes an Iceberg or Delta table one partition.
    pub fn remove_labels(&mut self) {
        if self.described_by.is_table_format() {
            self.files.iter_mut().for_each(|file| file.partition.clear());
        }
    }

    /// The table as a plan has it, if its format is known.
    #[must_use]
    pub fn as_source(&self) -> Option<crate::plan::PlanSource> {
        Some(crate::plan::PlanSource { files: self.files.clone(), ..self.as_source_without_files()? })
    }

    /// The same for a caller that moves the files there.
    #[must_use]
    pub fn as_source_without_files(&self) -> Option<crate::plan::PlanSource> {
        Some(crate::plan::PlanSource {
            connection: self.connection.clone(),
            dataset: self.dataset.clone(),
            location: self.location.clone(),
            format: self.format.clone()?,
            described_by: self.described_by.clone(),
            columns: self.columns.clone(),
            files: Vec::new(),
            other_formats: self.other_formats.clone(),
            reading: ReadOptions {
                instants: false,
                spark: SparkReading::of(self.format.as_ref()?),
                ..self.inputs.reading.clone()
            },
        })
    }
}
