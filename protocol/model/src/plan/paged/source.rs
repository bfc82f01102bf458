//! A table as a plan reads it, and its stored form, which names either its files or their pages.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{ConnectionName, TableName};
use crate::round::{Partition, PartitionFiles};
use crate::source::{
    DescribedBy, InlineFiles, OtherFormat, PageEntry, ReadOptions, SourceColumn, SourceFiles, SourceFormat,
};

/// The source as planned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "StoredSource", into = "StoredSource")]
pub struct PlanSource {
    /// Connection.
    pub connection: ConnectionName,
    /// Table.
    pub dataset: TableName,
    /// Absolute location of its folder.
    pub location: String,
    /// Encoding of its files.
    pub format: SourceFormat,
    /// The origin of its schema.
    pub described_by: DescribedBy,
    /// Columns, partition columns last.
    pub columns: Vec<SourceColumn>,
    /// The fingerprint: every file, sorted by path.
    pub files: SourceFiles,
    /// Formats that some files have instead of the table's.
    pub other_formats: Vec<OtherFormat>,
    /// How the policy has its files read.
    pub reading: ReadOptions,
}

impl PlanSource {
    /// Whether one of its formats [keeps instants](SourceFormat::keeps_instants).
    #[must_use]
    pub fn keeps_instants(&self) -> bool {
        self.format.keeps_instants() || self.other_formats.iter().any(|other| other.format.keeps_instants())
    }

    /// Its partition columns, in their order.
    pub fn partition_columns(&self) -> impl Iterator<Item = &SourceColumn> + Clone {
        self.columns.iter().filter(|column| column.partition)
    }

    /// Its files by partition, where no listing tells their contexts.
    pub(in crate::plan) fn partitions(&self) -> BTreeMap<Partition, PartitionFiles> {
        // A plan has no hashes of formats. Any value but 0 differs from what a listing finds. The dialect of a CSV or JSON
        // export follows from the file itself, so a listing finds no format for it.
        let declared = self.other_formats.iter().filter(|other| !matches!(other.format, SourceFormat::Plain(_)));
        let others = declared.flat_map(|other| &other.files);
        let files = others.filter_map(|file| self.files.get(*file as usize));
        let formats = files.map(|file| (file.partition, 1)).collect();
        PartitionFiles::of(&self.files, self.described_by.acid(), &formats)
    }

    /// Whether its files have the [labels](Partition) of an Iceberg table's partitions.
    #[must_use]
    pub fn has_labels(&self) -> bool {
        !self.columns.iter().any(|column| column.partition) && self.files.has_partitions()
    }

    /// The encoding of the file at this position.
    #[must_use]
    pub fn format_of(&self, file: u32) -> &SourceFormat {
        let other = self.other_formats.iter().find(|other| other.files.binary_search(&file).is_ok());
        other.map_or(&self.format, |other| &other.format)
    }

    /// The names of all its formats, in sentences.
    #[must_use]
    pub fn format_names(&self) -> String {
        let all = std::iter::once(&self.format).chain(self.other_formats.iter().map(|other| &other.format));
        let mut names: Vec<&str> = Vec::new();
        for name in all.map(SourceFormat::name) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.join(", ")
    }
}

/// The source as planned.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct StoredSource {
    /// Connection.
    connection: ConnectionName,
    /// Table.
    dataset: TableName,
    /// Absolute location of its folder.
    location: String,
    /// Encoding of its files.
    format: SourceFormat,
    /// The origin of its schema.
    described_by: DescribedBy,
    /// Columns, partition columns last.
    columns: Vec<SourceColumn>,
    /// The fingerprint: every file, sorted by path. Empty if `filePages` is present.
    #[schemars(with = "SourceFiles")]
    files: InlineFiles,
    /// The pages that list the files of a large table, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    file_pages: Vec<PageEntry>,
    /// Formats that some files have instead of the table's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    other_formats: Vec<OtherFormat>,
    /// How the policy has its files read.
    #[serde(default, skip_serializing_if = "ReadOptions::is_empty")]
    reading: ReadOptions,
}

impl From<PlanSource> for StoredSource {
    fn from(source: PlanSource) -> Self {
        let PlanSource { connection, dataset, location, format, described_by, columns, files, other_formats, reading } =
            source;
        // Released clients need `files` to be an array.
        let (files, file_pages) =
            if files.is_paged() { (InlineFiles::default(), files.entries()) } else { (InlineFiles(files), Vec::new()) };
        Self { connection, dataset, location, format, described_by, columns, files, file_pages, other_formats, reading }
    }
}

impl TryFrom<StoredSource> for PlanSource {
    type Error = &'static str;

    fn try_from(stored: StoredSource) -> Result<Self, Self::Error> {
        let files = match stored.files.0 {
            inline if stored.file_pages.is_empty() => inline,
            inline if inline.is_empty() => SourceFiles::of_entries(stored.file_pages)?,
            _ => return Err("a table has both files and pages of files"),
        };
        let StoredSource {
            connection, dataset, location, format, described_by, columns, other_formats, reading, ..
        } = stored;
        Ok(Self { connection, dataset, location, format, described_by, columns, files, other_formats, reading })
    }
}

impl JsonSchema for PlanSource {
    fn schema_name() -> Cow<'static, str> {
        "PlanSource".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        StoredSource::json_schema(generator)
    }
}
