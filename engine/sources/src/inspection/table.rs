//! Inspects one table of a Hive connection, and assembles the [`Inspection`] from what was seen and found.

use std::sync::Arc;

use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::note::{ListingNote, NoteKind};
use skein_model::omission::{OmissionKind, Omissions};
use skein_model::problem::{Code, Problem};
use skein_model::round::PartitionScope;
use skein_model::source::{InspectionPurpose, ReadOptions, SourceFormat};
use skein_model::types::is_same_name;

use super::Inspector;
use crate::description::metastore::AskedPartitions;
use crate::description::{self, Description};
use crate::findings::{self, Findings};
use crate::hive::HiveSource;
use crate::listing::Coverage;
use crate::observation::Observation;
use crate::seen::Seen;

/// A batch needs about 60 KiB for each column, whatever its rows.
const MAX_COLUMNS: usize = 16_384;

impl HiveSource {
    /// Looks at one table. What prevents a migration is among the inspection's problems; `target` is passed on.
    ///
    /// # Errors
    /// When it cannot even be looked at: the description file is missing or damaged, the metastore or a store does not answer.
    pub fn inspect(&self, dataset: &TableName, target: TargetState) -> Result<Inspection, Failure> {
        self.inspect_part(dataset, target, (&PartitionScope::All, &ReadOptions::default()))
    }

    /// Inspects the partitions in `scope`.
    pub(crate) fn inspect_part(
        &self,
        dataset: &TableName,
        target: TargetState,
        (scope, reading): (&PartitionScope, &ReadOptions),
    ) -> Result<Inspection, Failure> {
        let window = reading.window.as_deref();
        let observed = Observation::of(dataset, scope, reading).unwrap_or_default();
        let entry = match observed.entry {
            Some(entry) => Some(entry),
            None => self.entry(dataset, AskedPartitions { scope, window })?,
        };
        let roots = self.roots();
        if let Some(objects) = observed.objects {
            roots.places().keep(objects);
        }
        let (mut description, described_by) = self.described(dataset, entry, !reading.rules.is_published)?;
        if let Some(encoding) = &reading.encoding
            && let Some(mut table) = description.as_ref().and_then(|all| all.tables.get(dataset)).cloned()
        {
            table.properties.insert("serialization.encoding".to_owned(), encoding.clone());
            description = Some(Arc::new(Description { tables: [(dataset.clone(), table)].into() }));
        }
        let mut findings = Findings::new(dataset).with_telling(self.progress.clone()).for_reading(reading);
        let look = Inspector {
            source: self,
            dataset,
            description: description.as_deref(),
            described_by,
            roots,
            coverage: Coverage { scope, window, ..Coverage::ALL },
            reading,
        };
        let mut seen = look.at_table(&mut findings);
        let described = look.description.and_then(|description| description.tables.get(dataset));
        if let Err(problem) = self.require_roots(dataset, described, &look.roots) {
            findings.add(problem);
        }
        let location = described.and_then(|table| table.location.as_deref());
        if let Some(note) = location.and_then(|location| look.roots.note_on_move(location)) {
            findings.note(note);
        }
        match self.beside_tables(dataset) {
            Ok(omissions) => omissions.into_iter().for_each(|omission| findings.omit(omission)),
            Err(problem) => findings.add(problem),
        }
        let omissions = findings.omissions().clone();
        if reading.is_strict {
            comment_units(&omissions, &mut seen);
        }
        let notations = findings.notations().clone();
        let facts = std::mem::take(&mut findings.facts);
        let (mut problems, notes) = findings.finish();
        let readings = vec![look.recorded(described, &seen, &notes, notations)];
        // A followed source may drop files that its manifest lists. Only tables with inferred columns are told that they are published.
        let is_unpublished = described.is_none_or(|table| table.plain.is_some() || table.leaves_files_open)
            && reading.known.as_deref().is_none_or(|known| known.purpose == InspectionPurpose::Comparison);
        if is_unpublished {
            problems.extend(notes.kinds().filter_map(incomplete_export).map(|problem| problem.of(dataset)));
        }
        if reading.is_strict && seen.columns.len() > MAX_COLUMNS {
            problems.push(too_wide(seen.columns.len()).of(dataset));
        }
        let problems = findings::whole(problems)?;
        let partitioning = match &seen.format {
            Some(SourceFormat::Delta(format)) => format.partitioning(),
            _ => Vec::new(),
        };
        let inspection = Inspection {
            dataset: dataset.clone(),
            connection: self.connection.clone(),
            location: seen.location,
            described_by: seen.described_by,
            format: seen.format,
            columns: seen.columns,
            files: seen.files,
            other_formats: seen.other_formats,
            partitioning,
            documentation: seen.documentation,
            absent_columns: seen.absent_columns,
            deferred: seen.deferred,
            readings,
            facts,
            adoption: skein_model::inspection::Adoptability {
                owns_files: described.is_some_and(|table| table.owns_files()),
                misread: seen.misread,
            },
            carriable: seen.carriable,
            view: described.filter(|table| table.is_view()).map(|view| description::views::definition(dataset, view)),
            problems,
            notes,
            omissions,
            target,
            ..Inspection::default()
        };
        let Some(table) = described else { return Ok(inspection) };
        let mut inspection = self.with_spark(inspection, table, scope, reading)?;
        if inspection.format.as_ref().is_some_and(SourceFormat::is_opaque) {
            inspection.described_by = look.described_by;
            // Spark reads the table with settings of its own.
            inspection.readings.clear();
        }
        Ok(inspection)
    }
}

/// Iceberg lacks some types, such as durations. Their stored values mean nothing without a unit, so the column's comment keeps it.
fn comment_units(omissions: &Omissions, seen: &mut Seen) {
    for omission in omissions.entries().iter().filter(|omission| omission.kind == OmissionKind::LogicalType) {
        let (Some(path), Some(name), Some(unit)) = (&omission.column, &omission.type_name, &omission.detail) else {
            continue;
        };
        // The detail of a UUID that the policy reads as binary is advice, and no unit.
        let Some(column) = seen.columns.iter().find(|column| name != "UUID" && findings::is_within(path, &column.name))
        else {
            continue;
        };
        let field = if is_same_name(path, &column.name) { String::new() } else { format!("{path}: ") };
        let comment = seen.documentation.columns.entry(column.name.clone()).or_default();
        let separator = if comment.is_empty() { "" } else { "; " };
        *comment = format!("{comment}{separator}{field}{name}, {unit}");
    }
}

fn too_wide(columns: usize) -> Problem {
    let why = format!("it has {columns}, and at most {MAX_COLUMNS} are supported");
    Problem::new(Code::LayoutUnsupported, "The table has too many columns", why, "Divide it into narrower tables")
}

fn incomplete_export(note: &NoteKind) -> Option<Problem> {
    let NoteKind::Listing(ListingNote::MissingUnloadedFiles { files, first_file }) = note else { return None };
    Some(Problem::new(
        Code::SourceUnreadable,
        "The export is not complete",
        format!("the table's folder lacks {files} of the files in its manifest ({first_file:?})"),
        "Restore those files. To copy only the files that are there, move the manifest away",
    ))
}
