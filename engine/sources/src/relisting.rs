//! Lists a planned Hive table again, to find out whether it has changed since the plan was made.

use std::path::Path;

use skein_engine_storage::places::is_below_its_table;
use skein_model::data_plane::Failure;
use skein_model::plan::{Plan, source_changes};
use skein_model::problem::{Code, Problem};
use skein_model::round::PartitionScope;
use skein_model::source::{AvroFormat, DescribedBy, SourceFiles, SourceFormat};

use super::delta::DeltaTable;
use super::description::metastore::AskedPartitions;
use super::findings::{Findings, changed};
use super::hive::HiveSource;
use super::inspection::avro_table;
use super::listing::{self, Coverage, described_partitions};
use super::opaque::OpaqueTable;
use super::{location, seen_files};

impl HiveSource {
    /// Lists the files of a planned table again, by the same rules and without opening them: rows are absent.
    ///
    /// # Errors
    /// `SOURCE_CHANGED` if the table is described no longer or differently, or lies elsewhere; what the walk over its folder
    /// finds.
    pub fn list_files(&self, plan: &Plan) -> Result<SourceFiles, Failure> {
        let source = &plan.source;
        let dataset = &source.dataset;
        let window = source.reading.window.as_deref();
        let asked = AskedPartitions { scope: &PartitionScope::All, window };
        let entry = self.entry(dataset, asked).map_err(|failure| match failure.code() {
            Code::NotFound => changed(dataset, "the metastore has no such table"),
            _ => failure,
        })?;
        let (description, described_by) = self.described(dataset, entry, false)?;
        let described = description.as_ref().and_then(|description| description.tables.get(dataset));
        if let (Some(table), SourceFormat::Opaque(_)) = (described, &source.format) {
            let opaque = OpaqueTable::open(self, dataset, table);
            return opaque
                .map_err(|problem| location::failure(problem.of(dataset)))?
                .within(window)
                .list_planned(source, &described_by);
        }
        if matches!(source.described_by, DescribedBy::Delta { .. }) {
            let roots = self.roots();
            let found = DeltaTable::find(self, dataset, described, &roots);
            let found = found.map_err(|problem| location::failure(problem.of(dataset)))?;
            return found.ok_or_else(|| changed(dataset, "it is no longer a Delta table"))?.list_planned(source);
        }
        let (snapshot, planned_by) = (source.described_by.acid(), source.described_by.without_acid());
        let acid = described.and_then(|table| table.acid.as_ref());
        if std::mem::discriminant(&planned_by) != std::mem::discriminant(&described_by)
            || snapshot.is_some() != acid.is_some()
        {
            return Err(changed(dataset, "the table description has changed"));
        }
        if let (Some(snapshot), Some(now)) = (snapshot, acid)
            && let Some(write) = now.write_ids.committed_since(&snapshot.state.write_ids)
        {
            return Err(changed(dataset, &format!("write id {write} was committed after the plan was made")));
        }
        let roots = self.roots();
        let located =
            self.locate(dataset, described, &roots).map_err(|problem| location::failure(problem.of(dataset)))?;
        if located.path != Path::new(&source.location) {
            return Err(changed(dataset, &format!("it lies in {} now", located.path.display())));
        }
        if !located.exists && source.files.iter().any(|file| is_below_its_table(&file.path)) {
            return Err(changed(dataset, "its folder is gone"));
        }
        if let (Some(table), SourceFormat::Avro(AvroFormat { schema: Some(planned), .. })) = (described, &source.format)
        {
            let schema = avro_table::schema_text(table, &roots, &self.description_folder());
            if schema.map_err(|problem| location::failure(problem.of(dataset)))?.as_ref() != Some(planned) {
                return Err(changed(dataset, "its Avro schema has changed"));
            }
        }
        let mut findings = Findings::new(dataset);
        let columns = source.columns.iter().filter(|column| column.partition);
        let columns = columns.map(|column| (column.name.clone(), column.data_type.clone())).collect();
        let partitions = described_partitions::of(described, &located.path, columns, &mut findings);
        let mut subfolders = self.subfolders(dataset, described, &source.reading);
        subfolders.may_be_migrated = plan.comparison.is_some() && described.is_some();
        let coverage = Coverage { window, ..Coverage::ALL };
        let listing = listing::list(&located, &roots, (&partitions, coverage), &subfolders, acid, &mut findings);
        findings.into_result()?;
        let files = listing.files.list;
        if let Some(snapshot) = snapshot {
            let deletes = listing.acid.deletes.values().map(seen_files::source_file);
            let of_deletes =
                || source_changes::differences(&snapshot.delete_files.iter().cloned().collect(), &deletes.collect());
            if let Some(Problem { why, .. }) = source_changes::changes(plan, &files).or_else(of_deletes) {
                return Err(changed(
                    dataset,
                    &format!("its files have changed without a write, as by a compaction: {why}"),
                ));
            }
        }
        // Files that differ are told one by one; here all are the same, and what they mean is not.
        if described_by != planned_by && source_changes::changes(plan, &files).is_none() {
            let why = "what the metastore says of its columns, its format or its partitions has changed";
            return Err(changed(dataset, why));
        }
        Ok(files)
    }
}
