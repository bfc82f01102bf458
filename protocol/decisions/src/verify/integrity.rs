//! Compares a table's data files with its index. This needs no source, so nothing that the source does can hide damage.
//!
//! A file is proved by the hash of its bytes if Skein wrote it, by the checksum of its rows if it was adopted, and otherwise by the
//! checksum of its whole group. A file without a reading is never proved.

use std::collections::BTreeSet;

use skein_model::data_plane::{DamagedFile, FileReading, FileReadings};
use skein_model::defects::{self, Defect};
use skein_model::round::{FileGroup, TargetFile};
use skein_model::shown;
use skein_model::sums::RowSum;

/// Whether each file of a group can be proved without the others.
pub(crate) fn is_proved_by_file(group: &FileGroup) -> bool {
    group.files.iter().all(|file| file.content.is_some() || file.sum.is_some())
}

/// Whether the index has no checksum for some rows of a group, because the policy turned checksums off.
pub(crate) fn lacks_checksum(group: &FileGroup) -> bool {
    group.sum.is_none() && !is_proved_by_file(group)
}

/// The files of some groups, each in the form in which [`flaws`] needs it read.
pub(crate) fn files_to_read<'a>(groups: impl IntoIterator<Item = &'a FileGroup>) -> Vec<TargetFile> {
    let mut files = Vec::new();
    for group in groups {
        if group.sum.is_some() && !is_proved_by_file(group) {
            files.extend(group.files.iter().map(TargetFile::to_be_summed));
        } else {
            files.extend_from_slice(&group.files);
        }
    }
    files
}

/// Every reason why the files of `groups` are not known to hold the rows that were copied.
pub(crate) fn flaws<'a>(groups: impl IntoIterator<Item = &'a FileGroup>, readings: &FileReadings) -> Vec<DamagedFile> {
    groups.into_iter().flat_map(|group| flaws_of_group(group, readings)).collect()
}

fn flaws_of_group(group: &FileGroup, readings: &FileReadings) -> Vec<DamagedFile> {
    let flaw = |file: &TargetFile| Some(DamagedFile::of(file, &flaw_of_file(file, readings.get(&file.location))?));
    let flaws: Vec<DamagedFile> = group.files.iter().filter_map(flaw).collect();
    if !flaws.is_empty() || is_proved_by_file(group) {
        return flaws;
    }
    let mut found = RowSum::default();
    group.files.iter().filter_map(|file| readings.get(&file.location)?.rows()).for_each(|rows| found.merge(&rows));
    if group.sum.is_none_or(|sum| sum == found.sum) {
        return Vec::new();
    }
    let why = match group.files.len() {
        1 => "it has other rows than were recorded".to_owned(),
        count => format!("it is one of {count} files that together have other rows than were recorded"),
    };
    let mut partitions = BTreeSet::new();
    let firsts = group.files.iter().filter(|file| partitions.insert(&file.partition));
    firsts.map(|file| DamagedFile::of(file, &why)).collect()
}

fn flaw_of_file(file: &TargetFile, reading: Option<&FileReading>) -> Option<String> {
    let rows = match reading {
        Some(FileReading::Damaged(why)) => return Some(why.clone()),
        Some(FileReading::Read { rows: Some(rows), .. }) => rows,
        Some(FileReading::Read { rows: None, .. }) if file.content.is_some() => return None,
        _ if defects::is(Defect::UnreadFilesTrusted) => return None,
        _ => return Some("it was not read".to_owned()),
    };
    if rows.rows != file.rows {
        return Some(format!(
            "it has {} rows, and {} were recorded",
            shown::number(rows.rows),
            shown::number(file.rows)
        ));
    }
    file.sum.is_some_and(|sum| sum != rows.sum).then(|| "it has other rows than when it was adopted".to_owned())
}

#[cfg(test)]
mod tests {
    use skein_model::ids::Run;
    use skein_model::round::{GroupId, GroupKind};
    use skein_model::sums::Sum128;

    use super::*;

    /// A file of two rows: `w…` was written by Skein, `a…` adopted with the sum 5, and any other made by a compaction.
    fn file(name: &str) -> TargetFile {
        TargetFile {
            location: name.to_owned(),
            rows: 2,
            bytes: 9,
            partition: "[]".to_owned(),
            content: name.starts_with('w').then_some(Sum128(1)),
            sum: name.starts_with('a').then_some(Sum128(5)),
        }
    }

    fn group(names: &str, sum: Option<u128>) -> FileGroup {
        let files = names.split_whitespace().map(file).collect();
        FileGroup { sum: sum.map(Sum128), ..FileGroup::new(GroupId(Run(1), 0), GroupKind::Copied, files) }
    }

    fn hashed() -> FileReading {
        FileReading::Read { stamp: "then".to_owned(), rows: None }
    }

    fn summed(rows: u64, sum: u128) -> FileReading {
        FileReading::Read { stamp: "then".to_owned(), rows: Some(RowSum { rows, sum: Sum128(sum) }) }
    }

    fn missing() -> FileReading {
        FileReading::Damaged("it is missing".to_owned())
    }

    #[test]
    fn a_group_is_proved_only_by_readings_of_all_its_files() {
        let cases = [
            ("", Some(0), vec![], None),
            ("w", Some(5), vec![hashed()], None),
            ("w", None, vec![summed(2, 5)], None),
            ("w", Some(5), vec![], Some("w: it was not read")),
            ("w1 w2", Some(10), vec![hashed()], Some("w2: it was not read")),
            ("w1 w2", Some(10), vec![hashed(), missing()], Some("w2: it is missing")),
            ("a", Some(5), vec![summed(2, 5)], None),
            ("a", Some(5), vec![hashed()], Some("a: it was not read")),
            ("a1 a2", Some(10), vec![summed(2, 4), summed(2, 6)], Some("a1: it has other rows than when")),
            ("c", Some(5), vec![summed(2, 6)], Some("c: it has other rows than were")),
            ("w c", Some(10), vec![summed(2, 4), summed(2, 6)], None),
            ("w c", Some(10), vec![summed(2, 4), summed(2, 7)], Some("w: it is one of 2 files")),
            ("c", None, vec![summed(2, 6)], None),
            ("c", None, vec![summed(1, 6)], Some("c: it has 1 rows, and 2")),
        ];
        for (names, sum, found, expected) in cases {
            let readings = names.split_whitespace().map(str::to_owned).zip(found).collect();
            let flaws = flaws([&group(names, sum)], &readings);
            match (flaws.first(), expected) {
                (None, None) => {}
                (Some(flaw), Some(expected)) if flaw.why.starts_with(expected) => {}
                _ => panic!("{names} with {readings:?}: {flaws:?}, expected {expected:?}"),
            }
        }
    }

    #[test]
    fn a_written_file_is_decoded_only_where_its_group_needs_its_sum() {
        let is_hashed = |names, sum| files_to_read([&group(names, sum)])[0].content.is_some();
        assert_eq!([is_hashed("w a", Some(1)), is_hashed("w c", None), is_hashed("w c", Some(1))], [true, true, false]);
    }

    #[test]
    fn a_reading_holds_until_the_store_shows_another_version() {
        assert!(hashed().holds_for(&file("w"), "then") && summed(2, 5).holds_for(&file("c"), "then"));
        assert!(!hashed().holds_for(&file("w"), "now"));
        assert!(!hashed().holds_for(&file("c"), "then"));
        assert!(!missing().holds_for(&file("w"), "then"));
    }
}
