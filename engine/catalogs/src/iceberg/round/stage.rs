//! Writes the manifests of a round's snapshot. Manifests that lose no file are reused.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use iceberg::spec::{Datum, ManifestContentType, ManifestEntry, ManifestFile, PrimitiveLiteral, TableMetadata};
use serde_json::{Value, json};
use skein_engine_storage::failure::{OrInternal, internal};
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, SnapshotBase, StageRequest, StagedMetadata, StagedRound, StagedTable};
use skein_model::hash::Hash256;
use skein_model::partitioning::PartitionField;
use skein_model::plan::write_properties::WriteProperties;
use skein_model::plan::{Origin, PlanKind};
use skein_model::round::{TargetFile, TargetVersion};

use super::edits::BOUNDS;
use super::{MARKER, edits};
use crate::iceberg::manifest::{self, Entry, EntryHistory, ListHeader};
use crate::iceberg::metadata::name_mapping::extended_mapping;
use crate::iceberg::names::MetadataNames;
use crate::iceberg::placed::STAGED;
use crate::iceberg::read::may_contain;
use crate::iceberg::schema::TableShape;
use crate::iceberg::stage::{self, Footers, Pending};
use crate::iceberg::statistics::FileStatistics;
use crate::iceberg::table::{
    entries_of, manifests_of, metadata_at, partition_of, reading_manifests, spelt, summary_count, updated,
};
use crate::iceberg::{distinct, value};

/// Manifests with fewer than half of the files that they may hold are merged when there are so many.
const MERGED_FROM: usize = 50;

/// The manifests of a new snapshot, while they are written.
struct Snapshot<'a> {
    shape: TableShape,
    names: MetadataNames,
    header: ListHeader,
    pending: Pending<'a>,
    manifests: Vec<ManifestFile>,
    next_row_id: u64,
    /// Whether the partition values of the files that it deletes are clear values of a column that it masks.
    hides_partitions: bool,
}

impl Snapshot<'_> {
    fn write(&mut self, entries: &[Entry]) -> Result<(), Failure> {
        let path = self.names.manifest(self.manifests.len());
        let (listed, bytes) = stage::write_manifest(&self.shape, &self.names, &path, entries)?;
        let listed = manifest::listed_in(&self.header, &listed, entries, &mut self.next_row_id);
        self.manifests.push(ManifestFile { partition_spec_id: self.shape.spec.spec_id(), ..listed });
        self.pending.add(path, bytes)
    }
}

/// Stages a round; durable when it returns.
///
/// # Errors
/// When a file is not as it was recorded, or the store refuses. Nothing is visible then.
pub fn stage_round(files: &Files, request: &StageRequest, on: &SnapshotBase) -> Result<StagedMetadata, Failure> {
    let SnapshotBase { head: ref base, ref removed, round, changes_schema, .. } = *on;
    let plan = &request.plan;
    let metadata = metadata_at(files, &base.metadata_location)?;
    // A change of an existing table is staged again on each new state of the table, within one attempt.
    let what = round.map_or_else(|| format!("change {:?} {}", base.version, base.sequence), |_| "round".to_owned());
    let names = MetadataNames::of(
        files,
        &plan.target.location,
        &what,
        plan.migration,
        request.run,
        request.epoch,
        request.attempt,
    )?;
    let header = ListHeader {
        snapshot_id: names.snapshot_id(),
        parent: base.version.snapshot,
        sequence: base.sequence + 1,
        first_row_id: metadata.next_row_id(),
    };
    let (shape, most) = (TableShape::of(&plan.target)?, stage::entries_per_manifest(plan));
    let is_computed = |field: &PartitionField| {
        plan.target.columns.iter().any(|one| one.name == field.column && matches!(one.origin, Origin::Computed { .. }))
    };
    let mut snapshot = Snapshot {
        shape,
        names,
        header,
        pending: Pending::new(files),
        manifests: Vec::new(),
        next_row_id: header.first_row_id,
        hides_partitions: plan.notes.removes_history() && plan.target.partitioning.iter().any(is_computed),
    };
    let mut in_force: BTreeMap<String, String> = metadata.properties().clone().into_iter().collect();
    in_force.extend(
        edits::properties(request, &metadata).into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    let mut footers = Footers::new(files);
    for chunk in request.files.chunks(most) {
        snapshot.write(&footers.entries(&snapshot.shape, WriteProperties(&in_force), chunk)?)?;
    }
    let reused = rewrite(files, &metadata, removed, (most, round.is_some()), &mut snapshot)?;
    let Snapshot { shape, names, mut pending, mut manifests, mut next_row_id, .. } = snapshot;
    manifests.extend(reused);
    if shape.has_row_lineage() {
        manifest::assign_row_ids(&mut manifests, &mut next_row_id);
    }
    let list = manifest::list_of(&shape, &manifests, &header, names.marker("list"));
    let table = request.staged_as(names.manifest_list(), Hash256::of(&list));
    pending.add(names.manifest_list(), list)?;
    pending.write()?;

    let mut updates = Vec::new();
    if changes_schema {
        updates = edits::schema_updates(request, &metadata, &shape.schema);
    }
    let schema = updated(&metadata, &base.metadata_location, &updates)?.metadata.current_schema_id();
    let mut snapshot = json!({
        "snapshot-id": header.snapshot_id,
        "sequence-number": header.sequence,
        // Catalogs refuse a snapshot that is older than the table's last change, whoever's clock is wrong.
        "timestamp-ms": request.at_millis.max(metadata.last_updated_ms().unsigned_abs()),
        "manifest-list": table.metadata_location,
        "summary": summary(request, removed, &table, &metadata, &manifests),
        "schema-id": schema,
    });
    if let Some(parent) = header.parent {
        snapshot["parent-snapshot-id"] = json!(parent);
    }
    if shape.has_row_lineage() {
        (snapshot["first-row-id"], snapshot["added-rows"]) =
            (json!(header.first_row_id), json!(next_row_id - header.first_row_id));
    }
    let marker = round.map(|round| format!("{round}:{}", header.snapshot_id)).unwrap_or_default();
    // A catalog that places its tables also maintains their metadata.
    let is_placed = metadata.properties().contains_key(STAGED);
    let unset = BOUNDS.into_iter().filter(|(name, _)| !is_placed && !metadata.properties().contains_key(*name));
    let mut properties: BTreeMap<&str, &str> =
        unset.chain([(MARKER, marker.as_str())]).filter(|_| round.is_some()).collect();
    properties.extend(edits::properties(request, &metadata));
    let mapping = changes_schema.then(|| extended_mapping(&metadata, &shape.schema)).flatten();
    properties.extend(mapping.iter().map(|(name, value)| (*name, value.as_str())));
    updates.push(json!({"action": "add-snapshot", "snapshot": snapshot}));
    updates.push(
        json!({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": header.snapshot_id}),
    );
    updates.push(json!({"action": "set-properties", "updates": properties}));
    if plan.target.distinct_counts {
        let next = updated(&metadata, &base.metadata_location, &updates)?.metadata;
        let entry = distinct::publish(files, &next, names.statistics())?;
        updates.push(json!({"action": "set-statistics", "snapshot-id": header.snapshot_id, "statistics": entry}));
    }
    let version = TargetVersion { snapshot: Some(header.snapshot_id), schema, ..base.version };
    let findings = footers.findings;
    Ok(StagedMetadata { findings, ..StagedRound { table, base: base.clone(), version, marker, updates }.into() })
}

fn live_files(manifest: &ManifestFile) -> usize {
    (manifest.added_files_count.unwrap_or(0) + manifest.existing_files_count.unwrap_or(0)) as usize
}

/// Writes the manifests again that list removed files, and small ones if there are many. Returns the others.
fn rewrite(
    files: &Files,
    metadata: &TableMetadata,
    removed: &[TargetFile],
    (most, may_merge): (usize, bool),
    snapshot: &mut Snapshot<'_>,
) -> Result<Vec<ManifestFile>, Failure> {
    let kinds = snapshot.shape.partition_primitives();
    let unreadable = |why: String| internal("staging a round", why);
    let mut partitions: Vec<Vec<Option<PrimitiveLiteral>>> = Vec::new();
    for partition in removed.iter().map(|file| &file.partition).collect::<BTreeSet<_>>() {
        let values: Vec<Value> = serde_json::from_str(partition).map_err(|error| unreadable(error.to_string()))?;
        let values = kinds.iter().zip(&values).map(|(kind, json)| value::from_json(kind, json));
        partitions.push(values.collect::<Result<_, _>>().map_err(|error| unreadable(error.to_string()))?);
    }
    let mut wanted: BTreeSet<String> = removed.iter().map(|file| spelt(files, &file.location)).collect();
    let mut manifests = manifests_of(files, metadata, snapshot.header.parent)?;
    manifests.retain(|manifest| live_files(manifest) > 0);
    // The writer knows only data files of the planned spec. Delete manifests and those of other specs stay as they are.
    let spec = snapshot.shape.spec.spec_id();
    let is_writable =
        |manifest: &ManifestFile| manifest.content == ManifestContentType::Data && manifest.partition_spec_id == spec;
    let is_small = |manifest: &ManifestFile| is_writable(manifest) && live_files(manifest) < most / 2;
    let merges = may_merge && manifests.iter().filter(|manifest| is_small(manifest)).count() >= MERGED_FROM;
    let files = &reading_manifests(files, manifests.iter().filter(|manifest| merges && is_small(manifest)));
    let (mut reused, mut waiting) = (Vec::new(), Vec::new());
    for manifest in manifests {
        let summaries = manifest.partitions.as_deref().unwrap_or_default();
        let is_candidate = is_writable(&manifest)
            && !wanted.is_empty()
            && partitions.iter().any(|one| may_contain(summaries, &kinds, one));
        let is_merged = merges && is_small(&manifest);
        let entries = if is_candidate || is_merged { entries_of(files, metadata, &manifest)? } else { Vec::new() };
        let (mut next_row_id, before) = (manifest.first_row_id, wanted.len());
        let mut carried = Vec::new();
        for entry in entries.iter().filter(|entry| entry.is_alive()) {
            let is_deleted = wanted.remove(&spelt(files, entry.file_path()));
            let mut entry = carry(entry, &manifest, is_deleted, &mut next_row_id)?;
            if is_deleted && snapshot.hides_partitions {
                entry.partition.fill(None);
            }
            carried.push(entry);
        }
        if !is_merged && wanted.len() == before {
            reused.push(manifest);
            continue;
        }
        waiting.extend(carried);
        while waiting.len() >= most {
            snapshot.write(&waiting.drain(..most).collect::<Vec<_>>())?;
        }
    }
    if !waiting.is_empty() {
        snapshot.write(&waiting)?;
    }
    wanted
        .first()
        .map_or(Ok(reused), |file| Err(unreadable(format!("no manifest lists {file}, which the round replaces"))))
}

/// An entry for another manifest. It must spell out the numbers that it inherited from its own.
fn carry(
    entry: &ManifestEntry,
    manifest: &ManifestFile,
    is_deleted: bool,
    next_row_id: &mut Option<u64>,
) -> Result<Entry, Failure> {
    let file = &entry.data_file;
    let counts = |counts: &HashMap<i32, u64>| counts.iter().map(|(id, count)| (*id, *count)).collect();
    let bounds = |bounds: &HashMap<i32, Datum>| {
        // A deleted entry stays in the current snapshot, and its bounds would outlive a new mask and every expiry.
        if is_deleted {
            return Ok(Default::default());
        }
        let bytes = bounds.iter().map(|(id, bound)| Ok((*id, bound.to_bytes()?.into_vec())));
        bytes.collect::<iceberg::Result<_>>().or_internal("rewriting a manifest")
    };
    let first_row_id = file.first_row_id().or_else(|| {
        let first = (*next_row_id)?;
        *next_row_id = Some(first + file.record_count());
        Some(first.cast_signed())
    });
    Ok(Entry {
        location: file.file_path().to_owned(),
        bytes: file.file_size_in_bytes(),
        partition: partition_of(entry),
        statistics: FileStatistics {
            rows: file.record_count(),
            column_sizes: counts(file.column_sizes()),
            value_counts: counts(file.value_counts()),
            null_counts: counts(file.null_value_counts()),
            nan_counts: counts(file.nan_value_counts()),
            lower: bounds(file.lower_bounds())?,
            upper: bounds(file.upper_bounds())?,
            split_offsets: file.split_offsets().unwrap_or_default().to_vec(),
        },
        history: Some(EntryHistory {
            is_deleted,
            added_by: entry.snapshot_id.unwrap_or(manifest.added_snapshot_id),
            sequence: entry.sequence_number.unwrap_or(manifest.sequence_number),
            file_sequence: entry.file_sequence_number.unwrap_or(manifest.sequence_number),
            format: file.file_format(),
            sort_order: file.sort_order_id(),
            first_row_id,
        }),
    })
}

/// The snapshot's summary: what the caller gave, and Iceberg's own keys, which win.
fn summary(
    request: &StageRequest,
    removed: &[TargetFile],
    added: &StagedTable,
    metadata: &TableMetadata,
    manifests: &[ManifestFile],
) -> BTreeMap<String, String> {
    let (removed_rows, removed_bytes) =
        removed.iter().fold((0, 0), |(rows, bytes), file| (rows + file.rows, bytes + file.bytes));
    let rows =
        |manifest: &ManifestFile| manifest.added_rows_count.unwrap_or(0) + manifest.existing_rows_count.unwrap_or(0);
    let bytes = summary_count(metadata, "total-files-size");
    let manifests = manifests.iter().filter(|manifest| manifest.content == ManifestContentType::Data);
    let as_before = |name: &'static str| (name, summary_count(metadata, name).unwrap_or(0));
    let counts = [
        ("added-data-files", added.files),
        ("added-records", added.rows),
        ("added-files-size", added.bytes),
        ("deleted-data-files", removed.len() as u64),
        ("deleted-records", removed_rows),
        ("removed-files-size", removed_bytes),
        ("total-data-files", manifests.clone().map(live_files).sum::<usize>() as u64),
        ("total-records", manifests.map(rows).sum()),
        as_before("total-delete-files"),
        as_before("total-position-deletes"),
        as_before("total-equality-deletes"),
    ];
    let total_bytes = bytes.map(|bytes| ("total-files-size", (bytes + added.bytes).saturating_sub(removed_bytes)));
    let is_compaction = matches!(request.plan.kind(), PlanKind::Compaction { .. });
    let operation = match (removed.is_empty(), added.files) {
        (true, _) => "append",
        _ if is_compaction && added.rows == removed_rows => "replace",
        (false, 0) => "delete",
        (false, _) => "overwrite",
    };
    let mut summary = request.summary.clone();
    summary.extend(counts.into_iter().chain(total_bytes).map(|(name, count)| (name.to_owned(), count.to_string())));
    summary.insert("operation".to_owned(), operation.to_owned());
    summary
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::iceberg::fixture;

    #[test]
    fn small_manifests_are_merged_without_those_of_deletes_and_of_other_specs() {
        let folder = tempfile::tempdir().unwrap();
        let files = fixture::files();
        let plan = Arc::new(fixture::plan(fixture::target(&[("a", "int")]), folder.path()));
        let request = fixture::stage_request(&plan, fixture::write(&files, &plan, 0, &fixture::rows(&plan, 0, 5)));
        let metadata = metadata_at(&files, &stage::stage(&files, &request).unwrap().table.metadata_location).unwrap();
        let parent = metadata.current_snapshot_id();
        let own = manifests_of(&files, &metadata, parent).unwrap().remove(0);
        let others = [
            ManifestFile { content: ManifestContentType::Deletes, ..own.clone() },
            ManifestFile { partition_spec_id: 1, ..own.clone() },
        ];
        let mut all = vec![own; MERGED_FROM];
        all.extend(others.clone());
        let shape = TableShape::of(&plan.target).unwrap();
        let header = ListHeader { snapshot_id: 2, parent, sequence: 2, first_row_id: 0 };
        let list = fixture::path(metadata.current_snapshot().unwrap().manifest_list());
        std::fs::write(list, manifest::list_of(&shape, &all, &header, [7; 16])).unwrap();

        let location = &plan.target.location;
        let names =
            MetadataNames::of(&files, location, "round", plan.migration, request.run, request.epoch, request.attempt);
        let mut snapshot = Snapshot {
            shape,
            names: names.unwrap(),
            header,
            pending: Pending::new(&files),
            manifests: Vec::new(),
            next_row_id: 0,
            hides_partitions: false,
        };
        let reused = rewrite(&files, &metadata, &[], (256, true), &mut snapshot).unwrap();
        assert_eq!(reused, others);
        assert_eq!(snapshot.manifests.iter().map(live_files).collect::<Vec<_>>(), [MERGED_FROM]);
    }
}
