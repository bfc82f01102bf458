//! What an inspection finds: the source table as it is, and what stands under the target's name.
//!
//! In: nothing (plain types). Out: [`Inspection`], the input of `planner`. Not here: how it is found (the engine).

mod adoption;
mod carriable;
pub use adoption::{ADOPTION_RULE, Adoptability, AdoptedColumn, AdoptedLayout};
pub use carriable::{CarriableChunks, CarriableColumn};

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::ids::{ConnectionName, TableName};
use crate::note::Notes;
use crate::omission::Omissions;
use crate::partitioning::PartitionField;
use crate::plan::{Plan, PlanSource, Rule, merge};
use crate::problem::Problem;
use crate::source::Numerals;

use crate::source::{
    DescribedBy, Documentation, FilePositions, InspectionPurpose, KnownColumns, OtherFormat, PlainFormat, ReadOptions,
    RecordedReading, SourceColumn, SourceFiles, SourceFormat, SparkReading, ViewDefinition,
};

/// The current state of the target's name.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetState {
    /// Where the table will lie.
    pub location: String,
    /// The metadata location of a table that stands there already and is no tombstone of ours.
    pub occupied_by: Option<String>,
}

/// All that planning needs to know of one dataset.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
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
    pub files: SourceFiles,
    /// Formats that some files have instead of the table's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_formats: Vec<OtherFormat>,
    /// Partition fields that the source has over its columns, where its partitions are no columns of their own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitioning: Vec<PartitionField>,
    /// Further columns and nested fields by which some files are partitioned: under an earlier spec, or in one table of a merge.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub partitioned_columns: BTreeSet<String>,
    /// The files of an Iceberg table whose partitions `partitioning` does not describe.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_specs: Vec<crate::plan::comparison::FilesOfSpec>,
    /// Its owner, comments and properties.
    #[serde(default, skip_serializing_if = "Documentation::is_empty")]
    pub documentation: Documentation,
    /// For a column, the positions of the files that certainly have no value of it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub absent_columns: BTreeMap<String, FilePositions>,
    /// Present if batches must read its rows first: the engine's settings for them. The columns are not known yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub deferred: Option<String>,
    /// How its files were read. A merge has an entry for each table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub readings: Vec<crate::source::RecordedReading>,
    /// The facts of the columns whose types are inferred. Once they are judged, only those that a plan keeps.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub facts: crate::source::SourceFacts,
    /// Whether its files can be adopted.
    #[serde(default)]
    pub adoption: Adoptability,
    /// Which of its bytes need not be encoded again.
    #[serde(default, skip_serializing_if = "CarriableChunks::is_empty")]
    #[schemars(skip)]
    pub carriable: CarriableChunks,
    /// Present if it is a view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<ViewDefinition>,
    /// Problems that prevent a migration.
    pub problems: Vec<Problem>,
    /// Assumptions and harmless oddities.
    #[serde(flatten)]
    pub notes: Notes,
    /// What a target will lack of it. The notes have a sentence for each entry.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The target's state.
    pub target: TargetState,
    /// Further inputs of the planner, which the node adds.
    #[serde(skip)]
    pub inputs: PlanInputs,
}

/// What a plan depends on beside its source table and the name of its target.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PlanInputs {
    /// How the policy has the files read.
    pub reading: ReadOptions,
    /// The fingerprints of the masking keys that the policy's team may use, by name.
    pub masking_keys: BTreeMap<String, String>,
    /// The tables of a merge, of which the inspection is the union.
    pub merged: Vec<PlanSource>,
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
    /// Whether it was published with `dropDuplicates` beside an unread column, which release 0.4 allowed.
    pub has_partial_duplicates: bool,
    /// Whether it was published with `keepOne` ordering strings before their cast, as releases up to 0.5 did.
    pub orders_before_casts: bool,
    /// Why the target can get no identifier fields, whatever the rules are.
    pub identifier_loss: Option<crate::note::IdentifierLoss>,
}

impl Inspection {
    /// A table without files, as far as a plan remembers it.
    #[must_use]
    pub fn of_source(source: &PlanSource, target: TargetState) -> Self {
        Self {
            dataset: source.dataset.clone(),
            connection: source.connection.clone(),
            location: source.location.clone(),
            described_by: source.described_by.clone(),
            format: Some(source.format.clone()),
            columns: source.columns.clone(),
            target,
            inputs: PlanInputs { reading: source.reading.clone(), ..PlanInputs::default() },
            ..Self::default()
        }
    }

    /// Present if the numbers at `path`, in lower case, are read as strings.
    #[must_use]
    pub fn numerals(&self, path: &str) -> Option<&Numerals> {
        self.facts.get(path)?.numerals.as_ref()
    }

    /// Makes an Iceberg or Delta table one partition.
    pub fn remove_labels(&mut self) {
        if self.described_by.is_table_format() {
            self.files.update(|file| file.partition.clear());
        }
    }

    /// The table as a plan has it, if its format is known.
    #[must_use]
    pub fn as_source(&self) -> Option<PlanSource> {
        Some(PlanSource { files: self.files.clone(), ..self.as_source_without_files()? })
    }

    /// The same for a caller that moves the files there.
    #[must_use]
    pub fn as_source_without_files(&self) -> Option<PlanSource> {
        Some(PlanSource {
            connection: self.connection.clone(),
            dataset: self.dataset.clone(),
            location: self.location.clone(),
            format: self.format.clone()?,
            described_by: self.described_by.clone(),
            columns: self.columns.clone(),
            files: SourceFiles::new(),
            other_formats: self.other_formats.clone(),
            reading: ReadOptions {
                instants: false,
                rules: Default::default(),
                spark: SparkReading::of(self.format.as_ref()?),
                ..self.inputs.reading.clone()
            },
        })
    }

    /// The tables that it has read, as far as their formats are known. Only those of a union come with their files.
    #[must_use]
    pub fn sources(&self) -> Cow<'_, [PlanSource]> {
        merge::source_list(&self.inputs.merged, || self.as_source_without_files())
    }

    /// The dropped columns and fields that are not read, because their type is not supported.
    #[must_use]
    pub fn unread(&self) -> BTreeSet<&str> {
        let readings = self.inputs.merged.iter().map(|table| &table.reading).chain([&self.inputs.reading]);
        readings.flat_map(|reading| &reading.dropped).map(String::as_str).collect()
    }

    /// Those of its tables that only Spark reads, without their files.
    #[must_use]
    pub fn opaque_tables(&self) -> Vec<PlanSource> {
        self.sources().iter().filter(|table| table.format.is_opaque()).map(PlanSource::without_files).collect()
    }
}

impl Plan {
    /// Whether it takes rows for exact duplicates without reading all their columns.
    #[must_use]
    pub fn has_partial_duplicates(&self) -> bool {
        self.rules.iter().any(|planned| planned.rule == Rule::DropExactDuplicates)
            && self.sources().iter().any(|table| !table.reading.dropped.is_empty())
    }
}

impl KnownColumns {
    /// The columns of a published table, if they may have been inferred and the policy still reads the files in the same way.
    #[must_use]
    pub fn published(
        table: &PlanSource,
        readings: &[RecordedReading],
        reading: &ReadOptions,
        purpose: InspectionPurpose,
    ) -> Option<Self> {
        let may_be_inferred =
            table.described_by == DescribedBy::Footers || matches!(table.format, SourceFormat::Plain(_));
        let mut formats = Vec::new();
        for format in table.other_formats.iter().map(|other| &other.format).chain([&table.format]) {
            if let SourceFormat::Plain(plain) = format {
                formats.push(plain);
            }
        }
        let quotings: Vec<_> = formats.iter().filter_map(|plain| Some(plain.csv.as_ref()?.quoting)).collect();
        let before = &table.reading;
        let is_read_alike = before.names == reading.names
            && before.encoding == reading.encoding
            && before.file_types == reading.file_types;
        (may_be_inferred && is_read_alike).then(|| Self {
            columns: table.columns.clone(),
            unread: before.dropped.clone(),
            has_escapes: quotings.iter().any(|quoting| quoting.escape.is_some()),
            has_bare_quotes: quotings.iter().any(|quoting| quoting.quote.is_none()),
            detected_encoding: if before.is_strict { None } else { detected_encoding(&formats, readings) },
            json_text: readings.iter().flat_map(|was| was.columns_in(PlainFormat::JSON_TEXT)).cloned().collect(),
            purpose,
        })
    }
}

/// The encoding other than UTF-8 that some published file was read in. A plan has only the `formats` of the files that its round
/// inspected, and its `readings` have the hashes of all others.
fn detected_encoding(formats: &[&PlainFormat], readings: &[RecordedReading]) -> Option<String> {
    for encoding in ["windows-1252", "UTF-16LE", "UTF-16BE"] {
        for format in formats {
            let encoded = SourceFormat::Plain(PlainFormat { encoding: encoding.to_owned(), ..(*format).clone() });
            let hash = Hash256::of_document(&encoded).expect("a format has a JSON form");
            if format.encoding == encoding || readings.iter().any(|reading| reading.formats.contains(&hash)) {
                return Some(encoding.to_owned());
            }
        }
    }
    None
}
