//! Lists a Hive table that may be changing, without a plan and without opening a data file.

use std::collections::BTreeMap;

use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use skein_model::round::{ListRequest, PartitionScope, SourceListing};
use skein_model::source::{AcidSnapshot, DescribedBy};

use super::delta::DeltaTable;
use super::description::metastore::{AskedPartitions, TableEntry};
use super::description::{Description, TableDescription, own_format};
use super::findings::Findings;
use super::hive::HiveSource;
use super::inspection::avro_table;
use super::listing::{self, Coverage, Partitions, described_partitions};
use super::location::{self, Roots, missing_folder};
use super::observation::Observation;
use super::opaque::OpaqueTable;
use super::{columns, seen_files};

impl HiveSource {
    /// Lists the partitions in the request's scope.
    ///
    /// # Errors
    /// When any part of the table cannot be listed.
    pub fn list_partitions(&self, request: &ListRequest) -> Result<SourceListing, Failure> {
        let asked = AskedPartitions { scope: &request.scope, window: request.reading.window.as_deref() };
        let entry = self.entry(&request.dataset, asked)?;
        let is_passed_on = request.is_inspected_next && entry.as_ref().is_none_or(TableEntry::may_be_passed_on);
        let observed_entry = if is_passed_on { entry.clone() } else { None };
        let (description, described_by) = self.described(&request.dataset, entry, false)?;
        let roots = self.roots();
        let mut listing = self.list_within(request, roots.clone(), description.as_deref(), described_by)?;
        if is_passed_on {
            // The files of a table with a log or with transactions must be listed after its commits are read.
            let objects = if listing.is_atomic { None } else { roots.places().atomic_listing() };
            let window = request.reading.window.clone();
            let observation = Observation { dataset: request.dataset.clone(), window, entry: observed_entry, objects };
            listing.observation = Some(observation.encode());
        }
        Ok(listing)
    }

    /// The same with a description that this call has read, and roots that may have listed the table's folder in it.
    pub(crate) fn list_within(
        &self,
        request: &ListRequest,
        roots: Roots,
        description: Option<&Description>,
        described_by: DescribedBy,
    ) -> Result<SourceListing, Failure> {
        let dataset = &request.dataset;
        let failed = |problem: Problem| location::failure(problem.of(dataset));
        let window = request.reading.window.as_deref();
        let described = description.and_then(|description| description.tables.get(dataset));
        // Asked after the files are listed, because a disk can go away meanwhile.
        let require_roots = || {
            if request.may_be_missing { Ok(()) } else { self.require_roots(dataset, described, &roots).map_err(failed) }
        };
        if let Some(table) = described.filter(|table| self.is_opaque(table, &request.reading)) {
            let listing = OpaqueTable::open(self, dataset, table).map_err(failed)?.within(window).list(request)?;
            return require_roots().map(|()| listing);
        }
        if let Some(table) = DeltaTable::find(self, dataset, described, &roots).map_err(failed)? {
            return table.list(request.known_version.as_ref(), window).map_err(failed);
        }
        let located = self.locate(dataset, described, &roots).map_err(failed)?;
        let mut findings = Findings::new(dataset);
        let partitions = match described {
            None => Partitions::FromFolders,
            Some(table) => {
                let keys = self.partition_keys(table, &located, roots.places(), &request.reading).map_err(failed)?;
                let keys = columns::typed(&keys, columns::TypeSet::Hive, &request.reading.dropped, &mut findings);
                described_partitions::of(described, &located.path, keys, &mut findings)
            }
        };
        if !located.exists && !request.may_be_missing && !matches!(partitions, Partitions::Placed { .. }) {
            return Err(failed(missing_folder(&located.path)));
        }
        let acid = described.and_then(|table| table.acid.as_ref());
        let coverage = Coverage { scope: &request.scope, window, finds_signs: true, ..Coverage::ALL };
        let subfolders = self.subfolders(dataset, described, &request.reading);
        let mut found = listing::list(&located, &roots, (&partitions, coverage), &subfolders, acid, &mut findings);
        if found.leftovers.has_manifest && request.scope != PartitionScope::All {
            // A new manifest can disown the files of any partition.
            let coverage = Coverage { scope: &PartitionScope::All, ..coverage };
            found = listing::list(&located, &roots, (&partitions, coverage), &subfolders, acid, &mut findings);
        }
        require_roots()?;
        findings.into_result()?;
        let own = found.files.own_formats.into_iter().map(|(partition, own)| (partition, hash(&own).first_word()));
        // Leftovers are not among the files. So that a round reports new ones, they count as a change of their partition, or of
        // the table if they may be all that a partition has.
        let mut formats: BTreeMap<_, _> = own.collect();
        let mut leftovers = found.leftovers.unlisted.clone();
        for (partition, twins) in found.leftovers.twins {
            let format = formats.entry(partition).or_default();
            *format ^= hash(&twins).first_word();
            leftovers.extend(twins);
        }
        let mut definition = self.definition(dataset, described, &roots, request.reading.instants);
        if !found.leftovers.unlisted.is_empty() {
            definition = hash(&(definition, &found.leftovers.unlisted));
        }
        let mut skipped = described.map(|table| table.skipped.clone()).unwrap_or_default();
        skipped.extend(found.skipped);
        Ok(SourceListing {
            identity: described.and_then(|table| table.created_at).map(|at| at.to_string()).unwrap_or_default(),
            definition,
            version: None,
            is_atomic: acid.is_some(),
            is_registered: matches!(described_by, DescribedBy::Metastore { .. }),
            formats,
            leftovers,
            files: found.files.list,
            acid: acid.map(|state| AcidSnapshot {
                state: state.clone(),
                delete_files: found.acid.deletes.values().map(seen_files::source_file).collect(),
                deletions: BTreeMap::new(),
            }),
            skipped,
            outside_window: found.outside_window,
            emptied: found.emptied,
            writers: found.writers,
            ..SourceListing::default()
        })
    }

    /// Hash of everything outside of a table's files that decides how they are read.
    pub(crate) fn definition(
        &self,
        dataset: &TableName,
        described: Option<&TableDescription>,
        roots: &Roots,
        wants_instants: bool,
    ) -> Hash256 {
        let read_by = (described.map(definition), self.hive_version(), self.writer_zone(dataset), self.csv_header());
        // Earlier releases read wall clocks for `timestamptz`, so their tables need a complete inspection.
        let mut all = if wants_instants { hash(&(read_by, "instants")) } else { hash(&read_by) };
        if let Some(config) = self.free_layout().filter(|config| !config.folder_columns.is_empty()) {
            all = hash(&(all, &config.folder_columns));
        }
        if let Some(csv) = self.csv() {
            all = hash(&(all, csv));
        }
        if let Some(table) = described.filter(|table| table.properties.contains_key("avro.schema.url")) {
            // A schema that can no longer be read is a change too. The inspection that follows reports why.
            all = hash(&(all, avro_table::schema_text(table, roots, &self.description_folder()).ok()));
        }
        all
    }
}

/// The parts of a description that decide how every file is read. Other properties may change with each write.
fn definition(table: &TableDescription) -> impl std::fmt::Debug {
    let format = (&table.serde, &table.input_format, own_format::read(&table.properties), &table.spark_reader);
    (&table.columns, &table.partition_columns, format, &table.plain)
}

/// A hash that may differ between releases. That costs one complete inspection, or one copy of a partition with its own format.
fn hash(value: &impl std::fmt::Debug) -> Hash256 {
    Hash256::of(format!("{value:?}").as_bytes())
}
