//! Finds the files in the folder of a Delta or Iceberg table that the table's metadata does not name.

use std::path::Path;

use skein_engine_storage::places::object;
use skein_model::omission::{Omission, OmissionKind};

use super::findings::Findings;
use super::listing::{MAX_DETAILED_FILES, is_marker};
use super::location::Roots;

/// The paths below `table` of the files that are neither markers, nor in one of the format's `own_folders`, nor `is_listed`.
/// A folder that cannot be listed is entered in the list of omissions, because the table's rows do not depend on it.
pub(super) fn below(
    roots: &Roots,
    table: &Path,
    own_folders: &[&str],
    is_listed: impl Fn(&str) -> bool,
    findings: &mut Findings,
) -> Vec<String> {
    let mut unlisted = Vec::new();
    if !roots.hold(table) {
        return unlisted;
    }
    let relative = |path: &Path| path.strip_prefix(table).unwrap_or(path).display().to_string();
    let is_own = |path: &Path| own_folders.iter().any(|folder| path.starts_with(table.join(folder)));
    let mut take = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let below = relative(path);
        if !is_marker(&name) && !is_own(path) && !is_listed(&below) {
            unlisted.push(below);
        }
    };
    let mut not_listed = |why: &str| {
        let folder = format!("{}/", table.display());
        findings.omit(
            Omission::file(OmissionKind::UnreadFiles, &folder)
                .with_detail(&format!("any file there that the table does not name; {why}")),
        );
    };
    let places = roots.places();
    if object(table).is_some() {
        match places.objects_below(table, MAX_DETAILED_FILES) {
            Ok(objects) => {
                if objects.len() >= MAX_DETAILED_FILES {
                    not_listed("the folder has too many files to list");
                }
                // An object without a byte marks a folder.
                objects.iter().filter(|(_, identity)| identity.bytes > 0).for_each(|(path, _)| take(path));
            }
            Err(error) => not_listed(&format!("the folder cannot be listed: {}", error.kind())),
        }
    } else {
        let mut open = vec![table.to_owned()];
        while let Some(folder) = open.pop() {
            match places.entries(&folder) {
                Ok(entries) => {
                    // A link to a folder is not followed. The files behind it are not below the table.
                    let below = entries.into_iter().filter(|entry| !(entry.folder && entry.link));
                    for entry in below.filter(|entry| !is_own(&entry.path)) {
                        if entry.folder { open.push(entry.path) } else { take(&entry.path) }
                    }
                }
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => not_listed(&format!("a folder cannot be listed: {}", error.kind())),
            }
        }
    }
    unlisted
}

/// Enters such a file in the list. Its folders are left out: they may name a value of a masked column that once partitioned the table.
pub(super) fn omit(path: &str, why: &str, findings: &mut Findings) {
    let name = path.rsplit('/').next().unwrap_or(path);
    findings.omit(Omission::file(OmissionKind::UnreadFiles, name).with_detail(why));
}
