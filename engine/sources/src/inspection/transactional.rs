//! Makes the snapshot of a transactional table: finds the deleted rows of each data file, and counts the others.
//!
//! In: listed files with the rows of their footers. Out: [`AcidSnapshot`], the same files with the rows that Hive shows.
//! Holds: the delete events of one bucket of one partition at a time.

use std::collections::BTreeMap;

use skein_engine_formats::orc::RowFilter;
use skein_engine_storage::places::Places;
use skein_model::ids::TableName;
use skein_model::note::SourceNote;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::Problem;
use skein_model::source::{AcidSnapshot, SourceFile};
use skein_model::transactional::{AcidState, Deletions, RowId};

use crate::description::known::keepers::COPY_TO_PLAIN;
use crate::findings::Findings;
use crate::listing::transactional::{AcidFiles, Role, refusal};
use crate::read::transactional::TableFiles;
use crate::seen_files::source_file;

/// The files of one bucket of one partition. Hive applies deletes within it alone.
#[derive(Default)]
struct Bucket<'a> {
    /// In the order of their paths, in which Hive numbers plain rows.
    data: Vec<(&'a mut SourceFile, &'a Role)>,
    deletes: Vec<u32>,
}

/// The snapshot of the table at `location`. Hidden rows are subtracted from `files`, which are sorted by path.
pub(crate) fn snapshot(
    places: &Places,
    dataset: &TableName,
    location: &str,
    state: &AcidState,
    listed: &AcidFiles,
    files: &mut [SourceFile],
    findings: &mut Findings,
) -> Result<AcidSnapshot, Problem> {
    let progress = findings.progress().clone();
    let table = TableFiles { places, dataset, location, progress: &progress };
    let mut snapshot = AcidSnapshot {
        state: AcidState { transactions: state.transactions.limited_to(&listed.transactions), ..state.clone() },
        delete_files: listed.deletes.values().map(source_file).collect(),
        deletions: BTreeMap::new(),
    };
    let stored = rows(files);
    let mut buckets: BTreeMap<_, Bucket<'_>> = BTreeMap::new();
    for file in files.iter_mut() {
        let Some(role) = listed.roles.get(&file.path) else { continue };
        buckets.entry((file.partition.clone(), role.file.bucket)).or_default().data.push((file, role));
    }
    for (number, file) in (0..).zip(&snapshot.delete_files) {
        let role = &listed.roles[&file.path];
        buckets.entry((file.partition.clone(), role.file.bucket)).or_default().deletes.push(number);
    }
    let deletes = buckets.values().flat_map(|bucket| &bucket.deletes);
    let places = table.opening(deletes.map(|number| &snapshot.delete_files[*number as usize]));
    let table = TableFiles { places: &places, ..table };
    for ((_, number), bucket) in buckets {
        count(&table, number, bucket, &mut snapshot)?;
    }
    note(state, listed, stored - rows(files), findings);
    Ok(snapshot)
}

fn rows(files: &[SourceFile]) -> u64 {
    files.iter().filter_map(|file| file.rows).fold(0, u64::saturating_add)
}

fn count(table: &TableFiles<'_>, number: u32, bucket: Bucket<'_>, snapshot: &mut AcidSnapshot) -> Result<(), Problem> {
    let deletes = table.deletes(snapshot, bucket.deletes).map_err(|failure| failure.problem)?;
    if let Some(file) = deletes.outside_of(number) {
        let why = format!("it deletes rows of another bucket than {number}, which its name has");
        return Err(refusal(&snapshot.delete_files[file as usize].path, why, COPY_TO_PLAIN));
    }
    let mut filter = RowFilter::new(snapshot.state.write_ids.clone(), deletes);
    let mut plain_rows: BTreeMap<Option<&str>, u64> = BTreeMap::new();
    let counted = bucket.data.iter().filter(|(_, role)| may_hide_events(&filter, role));
    let places = table.opening(counted.map(|(file, _)| &**file));
    let table = TableFiles { places: &places, ..*table };
    for (file, role) in bucket.data {
        let folder = role.folder.as_ref();
        let mut first_row = None;
        if !role.file.events {
            let before = plain_rows.entry(folder.map(|folder| folder.name.as_str())).or_default();
            let first = RowId::synthetic(folder, number, *before)
                .ok_or_else(|| refusal(&file.path, "its bucket or statement is above 4095", COPY_TO_PLAIN))?;
            *before = before.saturating_add(file.rows.unwrap_or(0));
            file.row_groups = filter.count_plain(first, &file.row_groups);
            first_row = Some(first);
        } else if may_hide_events(&filter, role) {
            let counted = table.read(file, |opened| filter.count_events(opened, &file.row_groups));
            file.row_groups = counted.map_err(|failure| failure.problem)?;
        }
        file.rows = Some(file.row_groups.iter().sum());
        let by = filter.take_used();
        if !by.is_empty() {
            snapshot.deletions.insert(file.path.clone(), Deletions { by, first_row });
        }
    }
    Ok(())
}

fn may_hide_events(filter: &RowFilter, role: &Role) -> bool {
    role.file.events && role.folder.as_ref().is_none_or(|folder| filter.may_hide(&folder.writes))
}

fn note(state: &AcidState, listed: &AcidFiles, hidden: u64, findings: &mut Findings) {
    let ids = &state.write_ids;
    findings.note(SourceNote::Transactional {
        is_insert_only: state.insert_only,
        write_id: ids.high_water_mark,
        open_writes: ids.open.len(),
        aborted_writes: ids.aborted.len(),
    });
    if hidden > 0 {
        findings.note(SourceNote::HiddenRows { rows: hidden });
    }
    for folder in &listed.uncommitted {
        let why =
            "writes or compactions that the metastore does not list as committed, so Hive does not show their rows";
        findings.omit(Omission::file(OmissionKind::UncommittedFiles, &format!("{folder}/")).with_detail(why));
    }
}
