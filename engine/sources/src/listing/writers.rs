//! Finds the signs of jobs that are writing a table: the staging folders of Hadoop's, Spark's and Hive's committers.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::UNIX_EPOCH;

use skein_engine_formats::schema::partitions;
use skein_engine_storage::places::{Places, unless_absent};
use skein_model::round::{Partition, Writer};

use super::{Listing, MAX_FILES, Walk};
use crate::location::names::data_stem;
use crate::location::tree::Tree;
use crate::location::unreadable;

/// Hadoop's committer can move each task's files into the table at once, so this folder can be empty in the middle of a job.
pub(super) const TEMPORARY_FOLDER: &str = "_temporary";
const STAGING_PREFIXES: [&str; 7] =
    [TEMPORARY_FOLDER, ".spark-staging", ".hive-staging", "_tmp.", "_task_tmp.", "_SCRATCH", "_DYN"];
/// `hdfs dfs -put` writes a file under such a name.
const COPYING: &str = "._COPYING_";
const FINISHED: &str = "_SUCCESS";
/// Entries of one staging folder that are read. Its first ones tell enough.
const MAX_ENTRIES: usize = 10_000;

/// Whether a folder is named as those in which committers stage their files.
pub(super) fn is_staging(name: &str) -> bool {
    STAGING_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Whether a file has an ending that programs add to its name until it is complete.
fn has_temporary_ending(name: &str) -> bool {
    let Some((final_name, ending)) = name.rsplit_once('.') else { return false };
    // The AWS command line adds eight hexadecimal digits of either case. Without a capital, they may be a date or a hash.
    let is_random = ending.len() == 8
        && ending.bytes().all(|byte| byte.is_ascii_hexdigit())
        && ending.bytes().any(|byte| byte.is_ascii_uppercase());
    // A complete file may be named `1.part`.
    let is_ambiguous = is_random || ["part", "partial"].contains(&ending);
    ["tmp", "filepart", "inprogress", "crdownload"].contains(&ending) || is_ambiguous && data_stem(final_name).is_some()
}

/// The signs that a walk has met.
#[derive(Debug, Default)]
pub(super) struct Signs {
    /// The values of each folder that was walked, and of each partition that should have one.
    pub(super) folders: BTreeSet<Partition>,
    /// Those with the mark of a finished job.
    pub(super) finished: BTreeSet<Partition>,
    /// Each with the values of the folder that it is in or that it stages files for, which may be above the partitions.
    writers: Vec<Writer>,
}

impl Signs {
    /// Adds the signs to a listing, whose partition columns are known by now.
    pub(super) fn tell(self, listing: &mut Listing) {
        let depth = listing.keys.len();
        let filled = listing.files.list.partitions();
        let is_emptied = |one: &Partition| one.len() == depth && !filled.contains(one) && !self.finished.contains(one);
        listing.emptied = self.folders.into_iter().filter(is_emptied).collect();
        let writer = |sign: Writer| Writer { partition: sign.partition.filter(|all| all.len() == depth), ..sign };
        listing.writers = self.writers.into_iter().map(writer).collect();
    }
}

impl Walk<'_> {
    /// Whether the entry `name` is still being written under a temporary name.
    pub(super) fn is_upload(&self, path: &Path, name: &str) -> bool {
        name.ends_with(COPYING) || has_temporary_ending(name) && !self.tree.is_folder(path)
    }

    /// Notes the entry `name` of the folder with these values, if it is a sign of a job.
    pub(super) fn note_sign(&mut self, path: &Path, name: &str, values: &[Option<String>]) {
        let Some(signs) = &mut self.signs else { return };
        if name == FINISHED {
            signs.finished.insert(values.to_vec());
        }
        if !name.ends_with(COPYING) && !is_staging(name) {
            return;
        }
        let (staged, modified_at) = match staged_at(self.roots.places(), &self.tree, path, values) {
            Ok(found) => found,
            // Jobs keep their staging folders private. The folder's own time then tells a running job from a dead one.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let own_nanos = self.tree.modified_nanos(path).ok().filter(|nanos| *nanos > 0);
                let now = UNIX_EPOCH.elapsed().map_or(0, |now| now.as_secs() * 1_000);
                (BTreeSet::from([values.to_vec()]), own_nanos.map_or(now, |nanos| nanos / 1_000_000))
            }
            Err(error) => return self.findings.add(unreadable(path, &error)),
        };
        let writer = |values| Writer { partition: Some(values), path: Some(path.display().to_string()), modified_at };
        signs.writers.extend(staged.into_iter().map(writer));
    }
}

/// The partitions that the sign at `path` stages files for, and its last change in milliseconds since 1970. A job may end at any
/// moment, so entries may vanish.
fn staged_at(
    places: &Places,
    tree: &Tree,
    path: &Path,
    values: &[Option<String>],
) -> io::Result<(BTreeSet<Partition>, u64)> {
    let own = if tree.is_folder(path) { unless_absent(Tree::list(places, path, MAX_FILES, None))? } else { None };
    let tree = own.as_ref().unwrap_or(tree);
    let mut open = vec![(path.to_owned(), values.to_vec())];
    let mut staged = BTreeSet::from([values.to_vec()]);
    let mut newest = 0;
    for _ in 0..MAX_ENTRIES {
        let Some((place, values)) = open.pop() else { break };
        newest = newest.max(unless_absent(tree.modified_nanos(&place))?.unwrap_or(0) / 1_000_000);
        for name in unless_absent(tree.names(&place))?.unwrap_or_default() {
            let level = name.to_str().and_then(partitions::key_value).and_then(Result::ok);
            let below: Partition = values.iter().cloned().chain(level.map(|level| level.value)).collect();
            staged.insert(below.clone());
            open.push((place.join(name), below));
        }
    }
    Ok((staged, newest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temporary_endings_are_told_from_dates_and_numbered_parts() {
        for name in ["FlumeData.1.tmp", "b.parquet.6eFa12Bc", "b.csv.gz.partial"] {
            assert!(has_temporary_ending(name), "{name}");
        }
        for name in ["b.csv.20240101", "b.csv.6efa12bc", "1.part", "tmp"] {
            assert!(!has_temporary_ending(name), "{name}");
        }
    }
}
