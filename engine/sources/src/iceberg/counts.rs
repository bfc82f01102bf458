//! Checks the counts that a snapshot and its manifest list state against the entries that were read. `check` compares each entry with its
//! file's footer, and a batch compares the footer with the rows that it has read.

use iceberg::spec::{ManifestEntry, ManifestFile, Snapshot};
use skein_model::note::IcebergNote;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::Code;

use crate::findings::Findings;

/// Reports a manifest whose live entries are not those that the manifest list states. Format 1 need not state any.
pub(super) fn check_manifest(listed: &ManifestFile, entries: &[ManifestEntry], findings: &mut Findings) {
    let live = entries.iter().filter(|entry| entry.is_alive());
    let files = live.clone().count() as u64;
    let rows = live.map(ManifestEntry::record_count).fold(0, u64::saturating_add);
    let stated_files = sum(listed.added_files_count.map(u64::from), listed.existing_files_count.map(u64::from));
    let stated_rows = sum(listed.added_rows_count, listed.existing_rows_count);
    let location = &listed.manifest_path;
    // Readers skip a manifest that is stated to have no live files, but otherwise go by the entries.
    let is_skipped = stated_files == Some(0) && files > 0;
    for (what, found, stated) in [("files", files, stated_files), ("rows", rows, stated_rows)] {
        let Some(stated) = stated.filter(|stated| *stated != found) else { continue };
        let difference = format!("its entries have {found} {what}, and the manifest list says {stated}");
        if found < stated || is_skipped {
            let what = format!("{location} is not the manifest that the table's snapshot lists");
            let next = "Restore the manifest from its origin. If the list is wrong, let the engine rewrite it (rewrite_manifests)";
            return findings.problem(Code::FileDamaged, what, difference, next);
        }
        findings.note(IcebergNote::ManifestMiscounted {
            manifest: location.clone(),
            found,
            unit: what.to_owned(),
            stated,
        });
    }
}

/// Reports a snapshot whose summary counts more rows than the `found` ones of its data files. Its manifest list may have lost
/// its end. That is no refusal: writers carry a wrong total from snapshot to snapshot, and no maintenance corrects it.
pub(super) fn check_snapshot(snapshot: &Snapshot, found: u64, findings: &mut Findings) {
    let stated = snapshot.summary().additional_properties.get("total-records");
    if let Some(stated) = stated.and_then(|total| total.parse::<u64>().ok()).filter(|stated| *stated > found) {
        findings.note(IcebergNote::SummaryMiscounted { stated_rows: stated, found_rows: found });
        let detail = "rows that the snapshot's summary counts and no manifest lists; the summary is wrong, or the manifest list is incomplete";
        findings.omit(Omission::file(OmissionKind::Other, snapshot.manifest_list()).with_detail(detail));
    }
}

fn sum(added: Option<u64>, existing: Option<u64>) -> Option<u64> {
    Some(added?.saturating_add(existing?))
}
