//! Checks the counts that a manifest list states against the entries that were read. `check` compares each entry with its
//! file's footer, and a batch compares the footer with the rows that it has read.

use iceberg::spec::{ManifestEntry, ManifestFile};
use skein_model::problem::Code;

use crate::source::findings::Findings;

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
        findings.note(format!("Manifest {location}: {difference}. All of its entries are read."));
    }
}

fn sum(added: Option<u64>, existing: Option<u64>) -> Option<u64> {
    Some(added?.saturating_add(existing?))
}
