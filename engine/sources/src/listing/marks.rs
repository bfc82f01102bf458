//! Folders whose format knows by lists of its own which files count: Delta Lake, Hudi, Iceberg, Paimon, transactional tables.
//!
//! In: the names in the walked folders, and in those around a partition or a folder of data files. Out: one refusal.

use std::cell::Cell;
use std::ffi::OsString;
use std::io;
use std::path::Path;

use skein_engine_storage::failure::is_outage;
use skein_engine_storage::places::object;
use skein_model::note::Warning;

use super::Walk;
use crate::description::known::keepers::ManagedFormat;
use crate::location::names::LOG_FOLDER;
use crate::location::unreadable;

/// Folders that formats put into a table's folder, as far as they can be asked for one by one.
const MARKS: [&str; 5] = [LOG_FOLDER, ".hoodie", "metadata", "snapshot", "manifest"];

/// Files that show such a folder to a connection that may read it, but not list it.
const KNOWN_FILES: [(&str, &str); 3] =
    [(LOG_FOLDER, "_last_checkpoint"), (LOG_FOLDER, "00000000000000000000.json"), (".hoodie", "hoodie.properties")];

impl Walk<'_> {
    /// Whether another format knows which files of `folder` count; then the table is refused.
    pub(super) fn is_kept(&mut self, folder: &Path, names: &[OsString]) -> bool {
        if self.is_refused {
            return true;
        }
        let within = |name: &str| texts(self.tree.names(&folder.join(name)).unwrap_or_default());
        let Some((keeper, name)) = ManagedFormat::of_names(names.iter().filter_map(|name| name.to_str()), within)
        else {
            return false;
        };
        self.keep(&keeper, &format!("{} has {name:?}", folder.display()));
        true
    }

    /// Whether `folder` is the table's own, and has Iceberg metadata that the walk may pass over.
    pub(super) fn is_migrated(&self, folder: &Path, names: &[OsString]) -> bool {
        let within = |name: &str| texts(self.tree.names(&folder.join(name)).unwrap_or_default());
        let names = names.iter().filter_map(|name| name.to_str());
        self.subfolders.may_be_migrated
            && folder == self.root
            && matches!(ManagedFormat::of_names(names, within), Some((ManagedFormat::Iceberg, _)))
    }

    /// The `names` without the folders of that Iceberg table. Where Hive reads all subfolders, it reads `data` too.
    pub(super) fn without_migrated_table(&mut self, folder: &Path, mut names: Vec<OsString>) -> Vec<OsString> {
        if self.is_migrated(folder, &names) {
            names.retain(|name| name != "metadata");
            if !self.subfolders.all && self.tree.is_folder(&folder.join("data")) {
                names.retain(|name| name != "data");
                self.omit_unread("data/", "they belong to the Iceberg table in the same folder");
            }
        }
        names
    }

    /// Refuses the table, once.
    pub(super) fn keep(&mut self, keeper: &ManagedFormat, told: &str) {
        if !std::mem::replace(&mut self.is_refused, true) {
            keeper.refuse(told, self.findings);
        }
    }

    /// Refuses the table if `folder` is a part of such a format's table. The marks may be above the connection's roots, so
    /// only names are read.
    pub(super) fn look_around(&mut self, folder: &Path) {
        for (inner, around) in folder.ancestors().zip(folder.ancestors().skip(1)) {
            let name = inner.file_name().unwrap_or_default().to_string_lossy();
            let is_part = name.contains('=') || name == "data" || name.starts_with("bucket-");
            // No format has data files in a hidden folder, such as that of its symlink manifests, or in a Hive database.
            let is_apart = name.starts_with(['_', '.']) || around.extension().is_some_and(|ending| ending == "db");
            let is_place = around.is_absolute() || object(around).is_some();
            // A poll saves these requests, because an inspection follows before any file is read.
            if self.is_refused || !is_place || !is_part && (is_apart || self.signs.is_some()) {
                return;
            }
            if !self.looked_at.insert((around.to_owned(), is_part)) {
                continue;
            }
            // Delta's data files may be in folders of any name.
            let marks: &[&str] = if is_part { &MARKS } else { &[LOG_FOLDER] };
            let places = self.roots.places();
            let has_folder = |name: &str| places.has_subfolder(around, name);
            let stat_file = |path: &str| places.identity(&around.join(path)).map(drop);
            let search = match search_marks(marks, has_folder, stat_file) {
                Ok(search) => search,
                Err(error) => return self.findings.add(unreadable(around, &error)),
            };
            let outage = Cell::new(None);
            let within = |name: &str| {
                let entries = places.entries(&around.join(name)).unwrap_or_else(|error| {
                    if is_outage(&error) {
                        outage.set(Some(error));
                    }
                    Vec::new()
                });
                texts(entries.into_iter().map(|entry| entry.name).collect())
            };
            let format = ManagedFormat::of_names(search.found.iter().copied(), within);
            if let Some(error) = outage.take() {
                return self.findings.add(unreadable(around, &error));
            }
            match format {
                Some((ManagedFormat::Iceberg, _)) if self.subfolders.may_be_migrated && around == self.root => {}
                Some((keeper, name)) => self.keep(&keeper, &format!("{} has {name:?}", around.display())),
                None if is_part && search.is_incomplete => self.findings.note(unchecked_surroundings(self.root)),
                None => {}
            }
        }
    }
}

/// Names only the table's folder, so that all partitions share one warning.
fn unchecked_surroundings(table: &Path) -> Warning {
    let text = format!(
        "Skein cannot list a folder above {} or above one of its partitions, so it cannot tell whether the files \
         belong to a Delta, Hudi, Iceberg or Paimon table. If they do, deleted rows may be copied too. Allow the \
         connection to list those folders, and plan again",
        table.display()
    );
    Warning::Other { text }
}

fn texts(names: Vec<OsString>) -> Vec<String> {
    names.into_iter().filter_map(|name| name.into_string().ok()).collect()
}

#[derive(Debug, Default)]
struct MarkSearch {
    found: Vec<&'static str>,
    /// Whether some mark was neither found nor ruled out.
    is_incomplete: bool,
}

/// Asks for the marks one by one, because their folder may have a hundred thousand partitions.
fn search_marks(
    marks: &[&'static str],
    has_folder: impl Fn(&str) -> io::Result<bool>,
    stat_file: impl Fn(&str) -> io::Result<()>,
) -> io::Result<MarkSearch> {
    let mut search = MarkSearch::default();
    for &mark in marks {
        match has_folder(mark) {
            Ok(true) => search.found.push(mark),
            Ok(false) => {}
            Err(error) if is_outage(&error) => return Err(error),
            // The connection need not have any right above its tables, and a denied listing has no error kind of its own.
            Err(_) if has_known_file(mark, &stat_file)? => search.found.push(mark),
            Err(_) => search.is_incomplete = true,
        }
    }
    Ok(search)
}

/// False rules nothing out: a Delta log can lack both of its known files, and S3 answers alike for missing and forbidden ones.
fn has_known_file(mark: &str, stat_file: &impl Fn(&str) -> io::Result<()>) -> io::Result<bool> {
    for (folder, file) in KNOWN_FILES.into_iter().filter(|(folder, _)| *folder == mark) {
        match stat_file(&format!("{folder}/{file}")) {
            Ok(()) => return Ok(true),
            Err(error) if is_outage(&error) => return Err(error),
            Err(_) => {}
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn denied<T>(_: &str) -> io::Result<T> {
        Err(io::Error::other("403 Forbidden"))
    }

    #[test]
    fn a_known_file_shows_a_mark_that_cannot_be_listed() {
        for (file, mark) in [
            ("_delta_log/_last_checkpoint", "_delta_log"),
            ("_delta_log/00000000000000000000.json", "_delta_log"),
            (".hoodie/hoodie.properties", ".hoodie"),
        ] {
            let stat_file = |path: &str| if path == file { Ok(()) } else { denied(path) };
            assert_eq!(search_marks(&MARKS, denied, stat_file).unwrap().found, [mark]);
        }
    }

    #[test]
    fn a_search_without_any_right_is_incomplete() {
        let search = search_marks(&MARKS, denied, denied).unwrap();
        assert!(search.found.is_empty());
        assert!(search.is_incomplete);
    }

    #[test]
    fn an_outage_is_not_taken_for_a_denial() {
        let error = search_marks(&MARKS, denied, |_| Err(io::ErrorKind::ConnectionRefused.into())).unwrap_err();
        assert!(is_outage(&error));
    }

    #[test]
    fn no_file_is_asked_for_where_listing_works() {
        let search = search_marks(&MARKS, |_| Ok(false), |path| panic!("{path} was asked for")).unwrap();
        assert!(!search.is_incomplete);
    }
}
