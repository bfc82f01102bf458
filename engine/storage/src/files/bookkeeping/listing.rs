//! Confirms many files by listing the ranges of keys that they span.
//!
//! A listing can only confirm a file. The caller asks for every other file by itself, so a listing that is refused, cut short or
//! out of order costs requests and never changes a result.

use std::collections::BTreeMap;
use std::io;

use futures::{StreamExt, TryStreamExt};
use skein_model::connection::{in_store, is_hdfs, is_object};

use super::try_side_by_side;
use crate::files::prefixes::KeyLister;
use crate::files::{Files, Stat, table_bucket};

/// Keys in one answer of a store.
const PAGE_KEYS: usize = 1_000;
/// Fewer files are requested one by one.
const FEWEST_LISTED_FILES: usize = 3;
/// A page has the price of about twelve requests for single files, so a listing gets a further page only for so many files.
const FILES_PER_PAGE: usize = 16;
/// A listing that cannot begin at a key is serial, and ends after so many entries for each file.
const UNRANGED_ENTRIES_PER_FILE: usize = 10;

/// A file's location, and its position among the caller's files.
type Sought = (String, usize);

impl Files {
    /// Those of the `files` that no listing shows as expected, in their order. Nothing is listed for a few files, or on a disk.
    pub fn unconfirmed_by_listing<'a, T: Sync>(
        &self,
        files: &'a [T],
        location_of: impl Fn(&T) -> String,
        is_expected: impl Fn(&T, &Stat) -> bool + Sync,
    ) -> Vec<&'a T> {
        let mut is_confirmed = vec![false; files.len()];
        for (root, sought) in by_root(files.iter().map(location_of)) {
            match self.confirm(&root, &sought, &|position, stat| is_expected(&files[position], stat)) {
                Ok(positions) => positions.into_iter().for_each(|position| is_confirmed[position] = true),
                Err(error) => tracing::info!(root, kind = %error.kind(), "a listing failed, so each file is requested"),
            }
        }
        files.iter().zip(is_confirmed).filter(|(_, is_confirmed)| !is_confirmed).map(|(file, _)| file).collect()
    }

    /// The positions of the files that are listed as expected.
    fn confirm(
        &self,
        root: &str,
        sought: &[Sought],
        is_expected: &(dyn Fn(usize, &Stat) -> bool + Sync),
    ) -> io::Result<Vec<usize>> {
        let has_ranges = !is_hdfs(root) && self.objects.object(&sought[0].0)?.has_ranges();
        let ranges: Vec<&[Sought]> = sought.chunks(if has_ranges { PAGE_KEYS } else { sought.len() }).collect();
        let confirmed = try_side_by_side(root, &ranges, |range| -> io::Result<Vec<usize>> {
            let folder = common_folder(&range[0].0, &range[range.len() - 1].0);
            let paths: Vec<&str> = range.iter().map(|(location, _)| &location[folder.len() + 1..]).collect();
            let listed = if has_ranges {
                let object = self.objects.object(folder)?;
                self.objects.wait(&object, list_range(&object, &paths))?
            } else {
                self.list_below(folder, paths.len() * UNRANGED_ENTRIES_PER_FILE)?
            };
            let confirmed = listed.iter().filter_map(|(path, stat)| {
                let (_, position) = range[paths.binary_search(&path.as_str()).ok()?];
                is_expected(position, stat).then_some(position)
            });
            Ok(confirmed.collect())
        })?;
        Ok(confirmed.concat())
    }
}

/// The files that are worth a listing, sorted, by their table's folder or else their bucket. A table's credentials may not reach
/// the folder that it shares with adopted files.
fn by_root(locations: impl Iterator<Item = String>) -> BTreeMap<String, Vec<Sought>> {
    let mut roots: BTreeMap<String, Vec<Sought>> = BTreeMap::new();
    for (position, location) in locations.enumerate() {
        if is_object(&location)
            && table_bucket(&location).is_none()
            && let Some((bucket, key)) = in_store(&location)
        {
            let table = key.rsplit_once("/data/").map_or("", |(table, _)| table);
            roots.entry(format!("{bucket}/{table}")).or_default().push((location, position));
        }
    }
    roots.retain(|_, files| files.len() >= FEWEST_LISTED_FILES);
    roots.values_mut().for_each(|files| files.sort_unstable());
    roots
}

fn common_folder<'a>(first: &'a str, last: &str) -> &'a str {
    let shared = first.rmatch_indices('/').find(|(slash, _)| last.starts_with(&first[..=*slash]));
    &first[..shared.map_or(0, |(slash, _)| slash)]
}

/// Lists from the first of the sorted `paths` to the last, unless that costs more than a request for each.
async fn list_range(folder: &impl KeyLister, paths: &[&str]) -> object_store::Result<Vec<(String, Stat)>> {
    let mut found = Vec::new();
    if paths.len() < FEWEST_LISTED_FILES {
        return Ok(found);
    }
    let mut before_first = paths[0].to_owned();
    before_first.pop();
    let mut objects = folder.objects("", Some(&before_first))?.take((paths.len() / FILES_PER_PAGE).max(1) * PAGE_KEYS);
    while let Some((path, stat)) = objects.try_next().await? {
        let is_at_end = path.as_str() >= paths[paths.len() - 1];
        if paths.binary_search(&path.as_str()).is_ok() {
            found.push((path, stat));
        }
        if is_at_end {
            break;
        }
    }
    Ok(found)
}

impl Stat {
    /// Whether a listed file has the version of a [stamp](crate::fingerprint::Identity::stamp). A listing may give another time
    /// than a request for the file, and Azure's listings do not quote entity tags.
    #[must_use]
    pub fn has_stamp(&self, stamp: &str) -> bool {
        let Some((time, version)) = stamp.split_once(' ') else { return false };
        version.trim_matches('"') == self.version.trim_matches('"')
            && (self.has_dependable_version() || time == self.modified_nanos.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_several_files_of_one_table_in_a_store_are_listed() {
        let folders = [
            ("s3://lake/t/data/m", 3),
            ("s3://lake/few/data/m", 2),
            ("/disk/t/data", 99),
            ("s3://a--table-s3/data", 99),
        ];
        let locations =
            folders.into_iter().flat_map(|(folder, files)| (0..files).map(move |run| format!("{folder}/{run}/f")));
        assert_eq!(by_root(locations).into_keys().collect::<Vec<_>>(), ["s3://lake/t"]);
        assert_eq!(common_folder("s3://lake/t/1/a", "s3://lake/t/12/a"), "s3://lake/t");
    }

    #[test]
    fn only_a_dependable_version_holds_at_another_time() {
        for (version, stamp, holds) in [
            ("a", "6 \"a\"", true),
            ("b", "7 \"a\"", false),
            ("W/a", "6 W/a", false),
            ("", "6 ", false),
            ("", "7 ", true),
        ] {
            let listed = Stat { bytes: 1, modified_nanos: 7, version: version.to_owned() };
            assert_eq!(listed.has_stamp(stamp), holds, "{version} against {stamp}");
        }
    }
}
