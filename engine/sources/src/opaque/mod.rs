//! Tables of a metastore that only Spark can read. Skein opens none of their data files. It lists each partition as one pseudo
//! file, which changes whenever one of its files does.

mod cause;
mod files;
#[cfg(test)]
mod tests;

use std::path::Path;

use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::note::{ListingNote, SourceNote};
use skein_model::omission::OmissionKind;
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::PlanSource;
use skein_model::problem::{Code, Problem};
use skein_model::round::{ListRequest, PartitionScope, SourceListing};
use skein_model::source::{
    DescribedBy, OpaqueFormat, ReadOptions, SourceColumn, SourceFiles, SourceFormat, SparkReading,
};
use skein_model::types::DataType;

use super::columns::unread::{TypedColumns, UnsupportedField};
use super::description::known::keepers::ManagedFormat;
use super::description::{TableDescription, spark_source};
use super::findings::{self, Findings, changed};
use super::hive::{HiveSource, Origin};
use super::location::{self, Located, Roots};
use super::{columns, delta};

/// Beginnings of the properties that would make the target look like a table of the source's format.
const OF_LOGGED_FORMATS: [&str; 5] = ["delta.", "hoodie.", "last_commit_", "table_type", "storage_handler"];

pub(super) struct OpaqueTable<'a> {
    source: &'a HiveSource,
    dataset: &'a TableName,
    table: &'a TableDescription,
    roots: Roots,
    located: Located,
    /// Without the mark of partition columns, if the whole table is one pseudo file.
    columns: Vec<SourceColumn>,
    /// The partition columns.
    keys: Vec<(String, DataType)>,
    /// Columns that are left out, and that the policy must drop.
    unsupported: Vec<UnsupportedField>,
    window: Option<&'a str>,
}

impl HiveSource {
    /// Whether a table is read through Spark, as far as that is known without opening a file.
    pub(super) fn is_opaque(&self, table: &TableDescription, reading: &ReadOptions) -> bool {
        match reading.spark {
            SparkReading::Never => false,
            SparkReading::IfUnreadable => {
                matches!(self.origin, Origin::Metastore(_))
                    && cause::described(table).is_some()
                    && cause::obstacle(table).is_none()
            }
            SparkReading::Always => true,
        }
    }

    /// Completes Skein's own inspection: leaves the table to Spark if the policy allows it, or says in the refusal whether that
    /// would help.
    pub(super) fn with_spark(
        &self,
        mut inspection: Inspection,
        table: &TableDescription,
        scope: &PartitionScope,
        reading: &ReadOptions,
    ) -> Result<Inspection, Failure> {
        if !self.is_opaque(table, reading) {
            let Some(problem) = self.curable(&mut inspection.problems, table, reading) else { return Ok(inspection) };
            inspection.notes = [SourceNote::FormatRefused { what: problem.what.clone(), why: problem.why.clone() }]
                .into_iter()
                .collect();
            inspection.omissions = Default::default();
        }
        let dataset = inspection.dataset.clone();
        let mut findings = Findings::new(&dataset);
        match OpaqueTable::open(self, &dataset, table) {
            Ok(opaque) => {
                for field in &opaque.unsupported {
                    field.report(&reading.dropped, &mut findings);
                }
                opaque.within(reading.window.as_deref()).inspect(&mut inspection, scope, &mut findings)?;
                inspection.omissions.unite(findings.omissions());
                // Spark may well read unfinished uploads, and files that Databricks' markers hide.
                inspection.omissions.retain(|omission| omission.kind != OmissionKind::UncommittedFiles);
            }
            Err(problem) => findings.add(problem),
        }
        if reading.encoding.is_some() || !reading.names.is_empty() {
            let why = "Spark reads this table as its metastore describes it, without `encoding` and `rename`";
            findings.problem(Code::RuleInapplicable, "source.read", why, "Leave the table out of that rule");
        }
        let (problems, notes) = findings.finish();
        inspection.problems = findings::whole(problems)?;
        inspection.notes.extend(notes);
        Ok(inspection)
    }

    /// The problem for which the table goes to Spark. If it does not, its problems get the advice.
    fn curable(&self, problems: &mut [Problem], table: &TableDescription, reading: &ReadOptions) -> Option<Problem> {
        let has_metastore = matches!(self.origin, Origin::Metastore(_));
        for problem in problems.iter_mut().filter(|problem| cause::is_missing_reader(table, problem)) {
            let next = &problem.next;
            problem.next = match (cause::obstacle(table), reading.spark) {
                (Some(_), SparkReading::Never) => continue,
                (Some(why), _) => format!("{next}. spec.spark does not help: {why}"),
                _ if !has_metastore => {
                    format!("{next}. From a metastore or Glue, spec.spark lets Spark read it (`skein docs spark`)")
                }
                (None, SparkReading::Never) => {
                    *problem = problem.for_spark();
                    continue;
                }
                (None, _) => return Some(problem.clone()),
            };
        }
        None
    }
}

impl<'a> OpaqueTable<'a> {
    pub(super) fn open(
        source: &'a HiveSource,
        dataset: &'a TableName,
        table: &'a TableDescription,
    ) -> Result<Self, Problem> {
        if let Some(why) = cause::obstacle(table) {
            return Err(not_for_spark(why));
        }
        let roots = source.roots();
        let located = source.locate(dataset, Some(table), &roots)?;
        let TypedColumns { mut columns, key_names, unsupported } =
            if table.is_delta() { delta::columns_in_log(&roots, &located.path)? } else { columns_of(table)? };
        // Spark exports whole columns.
        let whole = |field: &UnsupportedField| {
            if field.path == field.column {
                field.clone()
            } else {
                UnsupportedField::new(&field.column, &field.problem.what, &field.problem.why)
            }
        };
        let unsupported: Vec<UnsupportedField> = unsupported.iter().map(whole).collect();
        columns.retain(|column| unsupported.iter().all(|field| field.column != column.name));
        let keys = key_names.iter().filter_map(|name| columns.iter().find(|column| column.name == *name));
        let keys: Vec<_> = keys.map(|column| (column.name.clone(), column.data_type.clone())).collect();
        if cause::logged(table).is_none() && keys.iter().all(|(_, data_type)| is_selectable(data_type)) {
            columns.iter_mut().for_each(|column| column.partition = key_names.contains(&column.name));
        }
        Ok(Self { source, dataset, table, roots, located, columns, keys, unsupported, window: None })
    }

    /// The same table, of which only the partitions in this window are listed.
    pub(super) fn within(self, window: Option<&'a str>) -> Self {
        Self { window, ..self }
    }

    /// Whether the whole table is one pseudo file.
    fn is_whole(&self) -> bool {
        !self.columns.iter().any(|column| column.partition)
    }

    /// It names no file or partition, because rounds see only some, and another format would make them copy everything.
    fn format(&self) -> SourceFormat {
        let otherwise = if self.table.is_delta() { "a feature of Delta Lake" } else { "the encoding of its files" };
        SourceFormat::Opaque(OpaqueFormat {
            what: cause::described(self.table).unwrap_or_else(|| otherwise.to_owned()),
            location: self.table.location.clone().unwrap_or_default(),
            keys: self.keys.iter().map(|(name, _)| name.clone()).collect(),
        })
    }

    fn inspect(
        &self,
        inspection: &mut Inspection,
        scope: &PartitionScope,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        columns::report_ambiguous(&self.columns, findings);
        inspection.files = self.walk(scope, false, findings)?.listing.files;
        inspection.location = self.located.path.display().to_string();
        inspection.format = Some(self.format());
        inspection.columns.clone_from(&self.columns);
        inspection.documentation = self.table.documentation.clone();
        inspection.other_formats.clear();
        inspection.absent_columns.clear();
        inspection.partitioning.clear();
        if cause::logged(self.table).is_some() {
            let is_of_format = |name: &str| OF_LOGGED_FORMATS.iter().any(|start| name.starts_with(start));
            inspection.documentation.properties.retain(|name, _| !is_of_format(name));
        }
        if cause::described(self.table).is_none() && !self.table.is_delta() {
            findings.note(SourceNote::UndecodableFiles);
        }
        if self.is_whole() && !self.keys.is_empty() {
            findings.note(SourceNote::ReadAsWhole);
            inspection.partitioning.extend(self.keys.iter().map(|(name, _)| PartitionField {
                column: name.clone(),
                transform: Transform::Identity,
                name: name.clone(),
            }));
        }
        if !self.located.exists && self.table.placed.is_none() {
            findings.note(ListingNote::MissingFolder { location: inspection.location.clone() });
        }
        Ok(())
    }

    /// Lists a table that may be changing.
    pub(super) fn list(&self, request: &ListRequest) -> Result<SourceListing, Failure> {
        if !self.located.exists && !request.may_be_missing && self.table.placed.is_none() {
            return Err(location::failure(location::missing_folder(&self.located.path).of(self.dataset)));
        }
        let definition = Hash256::of_document(&(&self.columns, self.format()));
        Ok(SourceListing {
            identity: self.table.created_at.map(|at| at.to_string()).unwrap_or_default(),
            definition: definition.expect("names and types have a JSON form"),
            is_registered: self.table.placed.is_some() && !self.is_whole(),
            ..self.walk_or_fail(&request.scope)?.listing
        })
    }

    /// Lists a planned table again.
    pub(super) fn list_planned(&self, planned: &PlanSource, now: &DescribedBy) -> Result<SourceFiles, Failure> {
        if self.located.path != Path::new(&planned.location) {
            return Err(changed(self.dataset, &format!("it is stored in {} now", self.located.path.display())));
        }
        let files = self.walk_or_fail(&PartitionScope::All)?.listing.files;
        // The caller names the partitions that differ.
        if *now != planned.described_by && files == planned.files {
            return Err(changed(self.dataset, "its columns, properties or partitions have changed in the metastore"));
        }
        Ok(files)
    }
}

fn not_for_spark(why: &str) -> Problem {
    let next = "Copy it to a plain Parquet table with the engine that writes it, and migrate that one";
    Problem::new(Code::FormatUnsupported, "The table cannot be read through Spark", why, next)
}

/// Whether a literal of this type selects the same partition in every session of Spark.
fn is_selectable(data_type: &DataType) -> bool {
    use DataType as T;
    matches!(
        data_type,
        T::String | T::Varchar { .. } | T::TinyInt | T::SmallInt | T::Int | T::BigInt | T::Date | T::Boolean
    )
}

/// All columns as Spark knows them, and the names of the partition columns.
fn columns_of(table: &TableDescription) -> Result<TypedColumns, Problem> {
    let no_schema =
        |why: &str| Problem::new(Code::NoSchema, "The table has no columns", why, "Declare them in the metastore");
    let own = spark_source::own_schema(table).map_err(|why| no_schema(&why))?;
    let schema = own.as_ref().unwrap_or(table);
    if schema.columns.columns.is_empty() {
        return Err(no_schema("the metastore names none; its SerDe may be the only one that knows them"));
    }
    let mut typed = Vec::new();
    let mut unsupported = Vec::new();
    for column in schema.columns.columns.iter().chain(&schema.partition_columns.columns) {
        match columns::described_type(column, columns::TypeSet::Hive) {
            Ok(data_type) => typed.push(SourceColumn { name: column.name.clone(), data_type, partition: false }),
            Err(field) if schema.partition_columns.columns.contains(column) => {
                return Err(Problem { next: "Give the partition column another type".to_owned(), ..field.problem });
            }
            Err(field) => unsupported.push(*field),
        }
    }
    let mut keys: Vec<String> = schema.partition_columns.columns.iter().map(|column| column.name.clone()).collect();
    if keys.is_empty() && cause::logged(table) == Some(ManagedFormat::Paimon) {
        keys.extend(
            table.properties.get("partition").into_iter().flat_map(|names| names.split(',')).map(str::to_owned),
        );
    }
    Ok(TypedColumns { columns: typed, key_names: keys, unsupported })
}
