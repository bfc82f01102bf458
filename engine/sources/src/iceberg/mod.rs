//! Tables of Iceberg catalogs as sources: what there is, what is known of each, and their files.
//!
//! In: a catalog, metadata files, manifests. Out: names, inspections, listings. Holds: [`IcebergSource`]. Not here: catalogs themselves
//! (`skein_engine_catalogs::iceberg::catalog`), reading rows (`read`, which finds columns by `by_id`).
//!
//! What is read is the current snapshot of the main branch. Nothing is ever written.

mod check;
mod copies;
mod counts;
mod data_files;
mod deletes;
mod raw;
mod specs;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod window;

use std::sync::Arc;

use skein_engine_catalogs::iceberg::catalog::Catalog;
use skein_engine_catalogs::iceberg::catalog::selection::source_tables;
use skein_engine_storage::files::{Files, table_bucket};
use skein_engine_storage::places::Places;
use skein_engine_storage::progress::ReadProgress;
use skein_model::connection::{IcebergTarget, is_object, published};
use skein_model::data_plane::{Failure, LoadedTable};
use skein_model::glob::DatabaseScope;
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::note::IcebergNote;
use skein_model::plan::{Plan, source_changes};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{ListRequest, PartitionScope, SourceListing};
use skein_model::source::{DescribedBy, IcebergFormat, ReadOptions, SourceFile, SourceFiles, SourceFormat};

use super::findings::{Findings, changed, whole};
use super::location::{self, Roots};
use super::read::transactional::TableFiles;
use super::{columns, unlisted};
use data_files::DataFiles;
use deletes::DeleteMatcher;
pub use specs::exact_partition_label;
use table::Table;

/// A connection of kind `iceberg` that is read.
#[derive(Debug)]
pub struct IcebergSource {
    pub(super) connection: ConnectionName,
    pub(super) catalog: Arc<dyn Catalog>,
    /// Folders under which all files must lie.
    roots: Vec<String>,
    places: Places,
    progress: ReadProgress,
    /// Limit for the keys of equality deletes.
    memory_bytes: u64,
}

impl IcebergSource {
    /// The connection `connection`, configured by `config`, through its catalog. Nothing is asked yet.
    #[must_use]
    pub fn new(
        connection: ConnectionName,
        config: &IcebergTarget,
        catalog: Arc<dyn Catalog>,
        files: Files,
        memory_bytes: u64,
    ) -> Self {
        let warehouse = std::slice::from_ref(&config.warehouse);
        let roots = if config.allowed_roots.is_empty() { warehouse } else { &config.allowed_roots };
        // Metadata names places in stores as readers know them.
        let told = roots.iter().filter(|root| is_object(root)).map(|root| published(root, &config.storage));
        let roots = roots.iter().cloned().chain(told).collect();
        Self { connection, catalog, roots, places: files.into(), progress: ReadProgress::default(), memory_bytes }
    }

    /// The places that a table with this metadata file may name. In S3 Tables its own bucket is one of them.
    fn roots_of(&self, metadata: &str) -> Roots {
        let roots: Vec<String> = self.roots.iter().cloned().chain(table_bucket(metadata)).collect();
        Roots::under(&roots, &self.places)
    }

    /// From now on, inspections tell which files they read.
    pub fn tell(&mut self, progress: ReadProgress) {
        self.progress = progress;
    }

    /// At least the tables of these namespaces of one level, without tombstones, sorted.
    ///
    /// # Errors
    /// When the catalog or a metadata file cannot be read.
    pub fn select(&self, databases: &DatabaseScope) -> Result<Vec<TableName>, Failure> {
        source_tables(&*self.catalog, databases)
    }

    pub(super) fn documentation(&self, dataset: &TableName) -> Result<skein_model::source::Documentation, Failure> {
        let mut findings = Findings::new(dataset);
        let metadata = Self::location_of(dataset, self.catalog.load(dataset)?)?;
        let table = Table::read(&self.roots_of(&metadata), &metadata, &mut findings);
        table.map(|table| table.documentation).ok_or_else(|| {
            let problem = findings.finish().0.into_iter().next();
            problem.map_or_else(|| changed(dataset, "its metadata cannot be read"), location::failure)
        })
    }

    /// Looks at one table. What prevents a migration is among the inspection's problems; `target` is passed on.
    ///
    /// # Errors
    /// `NOT_FOUND`; when the catalog or a store does not answer.
    pub fn inspect(
        &self,
        dataset: &TableName,
        target: TargetState,
        scope: &PartitionScope,
    ) -> Result<Inspection, Failure> {
        self.inspect_reading(dataset, target, scope, &ReadOptions::default())
    }

    /// The same for a policy that may have a window, and whose dropped columns need not be readable.
    pub(crate) fn inspect_reading(
        &self,
        dataset: &TableName,
        target: TargetState,
        scope: &PartitionScope,
        reading: &ReadOptions,
    ) -> Result<Inspection, Failure> {
        let metadata = match scope.file_names() {
            // Only a target is read by file, and its rows stay in it.
            Some(_) => Self::location_of(dataset, self.catalog.load(dataset)?)?,
            None => self.metadata_of(dataset)?,
        };
        let mut findings = Findings::new(dataset).with_telling(self.progress.clone());
        let roots = self.roots_of(&metadata);
        let table = Table::read_current(&roots, &metadata, &mut findings);
        let mut inspection = Inspection {
            dataset: dataset.clone(),
            connection: self.connection.clone(),
            described_by: DescribedBy::Iceberg { snapshot: None, said: Hash256::of(metadata.as_bytes()) },
            target,
            ..Inspection::default()
        };
        if let Some(table) = table {
            for field in table.unsupported.values() {
                field.report(&reading.dropped, &mut findings);
            }
            columns::report_ambiguous(&table.columns, &mut findings);
            let window = reading.window.as_deref();
            let files =
                if findings.prevented() { None } else { DataFiles::of(&table, &roots, scope, window, &mut findings) };
            if let Some(mut files) = files {
                if let Some(window) = window {
                    findings.omit(crate::window::omission(window, &[], &files.outside_window.labels));
                }
                let mut format = IcebergFormat { metadata, fields: table.fields.clone(), ..IcebergFormat::default() };
                format.reused_fields = specs::reused_fields(&table.metadata);
                let spec_ids = files.promised.iter().filter_map(|promised| promised.facts.spec_id()).collect();
                inspection.partitioned_columns = specs::partitioned_columns(&table.metadata, &spec_ids);
                inspection.other_specs = specs::other_specs(&table.partitioning, &files.promised);
                check::files(&table, &mut files, &roots, &mut inspection, &mut format, &mut findings);
                if !findings.prevented() && !files.deletes.is_empty() {
                    let location = &table.location.display().to_string();
                    let reader = TableFiles { places: roots.places(), dataset, location, progress: &self.progress };
                    let matcher = DeleteMatcher {
                        table: &table,
                        roots: &roots,
                        reader,
                        format: &format,
                        memory_bytes: self.memory_bytes,
                    };
                    let mut live = inspection.files.to_vec();
                    match matcher.apply(&files, &mut live) {
                        Ok(()) => findings.note(deletes_note(&files, &live)),
                        Err(problem) => findings.add(problem),
                    }
                    inspection.files = live.into();
                }
                if scope.file_names().is_none() && *scope != PartitionScope::NoFiles {
                    omit_unlisted(&table, &files, &roots, &mut findings);
                }
                inspection.format = Some(SourceFormat::Iceberg(format));
            }
            table.notes(&mut findings);
            inspection.described_by = table.described_by();
            inspection.location = table.location.display().to_string();
            inspection.columns = table.columns;
            inspection.partitioning = table.partitioning;
            inspection.documentation = table.documentation;
        }
        inspection.omissions = findings.omissions().clone();
        let (problems, notes) = findings.finish();
        (inspection.problems, inspection.notes) = (whole(problems)?, notes);
        Ok(inspection)
    }

    /// Lists the files of a planned table again, without opening them: rows are absent.
    ///
    /// # Errors
    /// `SOURCE_CHANGED` if the table is gone, has another snapshot or other columns; what its metadata's reading finds.
    pub fn list_files(&self, plan: &Plan) -> Result<SourceFiles, Failure> {
        let dataset = &plan.source.dataset;
        let metadata = self.metadata_of(dataset).map_err(|failure| match failure.code() {
            Code::NotFound => changed(dataset, "the catalog has no such table"),
            _ => failure,
        })?;
        let mut findings = Findings::new(dataset);
        let roots = self.roots_of(&metadata);
        let table = Table::read_current(&roots, &metadata, &mut findings);
        let window = plan.source.reading.window.as_deref();
        let files = table.as_ref().and_then(|table| {
            if findings.prevented() { None } else { DataFiles::present(table, &roots, window, &mut findings) }
        });
        findings.into_result()?;
        let (Some(table), Some(files)) = (table, files) else {
            return Err(changed(dataset, "its metadata cannot be read"));
        };
        let listed = files.listed();
        let is_as_planned = match (table.described_by(), &plan.source.described_by) {
            // Jobs may go on writing the partitions outside a window.
            (DescribedBy::Iceberg { said, .. }, DescribedBy::Iceberg { said: planned, .. }) if window.is_some() => {
                said == *planned
            }
            (now, planned) => now == *planned,
        };
        // Files that differ are told one by one; here all are the same, and the table is not.
        if !is_as_planned && source_changes::changes(plan, &listed).is_none() {
            return Err(changed(dataset, "it has another snapshot, or other columns or partitions, than was planned"));
        }
        Ok(listed)
    }

    /// Lists the files of the current snapshot, whatever the request's scope.
    ///
    /// # Errors
    /// When its metadata cannot be read.
    pub fn list_partitions(&self, request: &ListRequest) -> Result<SourceListing, Failure> {
        let metadata = self.metadata_of(&request.dataset)?;
        let mut findings = Findings::new(&request.dataset);
        let roots = self.roots_of(&metadata);
        let table = Table::read_current(&roots, &metadata, &mut findings);
        let is_known = request.known_version.as_ref() == Some(&metadata);
        let files = table.as_ref().filter(|_| !is_known && !findings.prevented());
        // A lost file must fail the listing: a round would take its absence for a delete.
        let window = request.reading.window.as_deref();
        let files = files.and_then(|table| DataFiles::of(table, &roots, &PartitionScope::All, window, &mut findings));
        findings.into_result()?;
        let Some(table) = table.filter(|_| is_known || files.is_some()) else {
            return Err(changed(&request.dataset, "its metadata cannot be read"));
        };
        let DescribedBy::Iceberg { said, .. } = table.described_by() else { unreachable!("it is a table of Iceberg") };
        Ok(SourceListing {
            identity: table.metadata.uuid().to_string(),
            definition: said,
            version: Some(metadata),
            is_atomic: true,
            has_labels: true,
            files: files.as_ref().map(DataFiles::listed).unwrap_or_default(),
            outside_window: files.as_ref().map(|files| files.outside_window.labels.clone()).unwrap_or_default(),
            written_outside: files.as_ref().map(|files| files.outside_window.written_at.clone()).unwrap_or_default(),
            ambiguous_labels: files.map(|files| files.ambiguous_labels).unwrap_or_default(),
            reused_fields: specs::reused_fields(&table.metadata),
            skipped: if is_known { vec![Vec::new()] } else { Vec::new() },
            ..SourceListing::default()
        })
    }

    /// The metadata file that the table's name points at, if its rows may be read.
    fn metadata_of(&self, dataset: &TableName) -> Result<String, Failure> {
        Self::location_of(dataset, self.catalog.load_source(dataset)?)
    }

    fn location_of(dataset: &TableName, loaded: Option<LoadedTable>) -> Result<String, Failure> {
        match loaded.filter(|table| !table.tombstone) {
            Some(table) => Ok(table.metadata_location),
            None => {
                let next = "Check its name; if it was dropped, apply the policy again";
                let why = "the catalog does not have it";
                let problem = Problem::new(Code::NotFound, "There is no such table", why, next);
                Err(Failure::permanent(problem.with_kind(ProblemKind::NoSuchTable).of(dataset)))
            }
        }
    }
}

fn deletes_note(listed: &DataFiles, files: &[SourceFile]) -> IcebergNote {
    let stored: u64 = listed.promised.iter().map(|promised| promised.rows).sum();
    let live: u64 = files.iter().filter_map(|file| file.rows).sum();
    IcebergNote::DeletedRows { deleted_rows: stored - live, stored_rows: stored }
}

/// Enters the files that the current snapshot does not name in the list of omissions.
fn omit_unlisted(table: &Table, files: &DataFiles, roots: &Roots, findings: &mut Findings) {
    // S3 Tables allows no listing, and itself deletes the files that no snapshot has.
    if table_bucket(table.metadata.location()).is_some() {
        return;
    }
    let deletes = files.deletes.file_names();
    let is_current = |path: &str| {
        files.listing.files.list.position_of(path).is_some()
            || path
                .rsplit('/')
                .next()
                .is_some_and(|name| deletes.contains(name) || files.outside_window.names.contains(name))
    };
    for path in unlisted::below(roots, &table.location, &["metadata"], is_current, findings) {
        unlisted::omit(
            &path,
            "they are not in the current snapshot, and belong to other snapshots or to none",
            findings,
        );
    }
}
