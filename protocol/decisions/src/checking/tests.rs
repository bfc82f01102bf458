use skein_model::data_plane::{
    BatchResult, CheckFile, CheckPart, CheckTask, FileReading, HashFile, RangeCount, StagedFile, TableView,
};
use skein_model::pages::Granularity;
use skein_model::round::{Output, TargetFile};
use skein_model::sums::{RowSum, Sum128};

use super::*;

const DISTINCT: &str = "count(distinct id) = count(*)";

fn part(numbers: std::ops::Range<u32>, bytes: u64) -> CheckPart {
    let files = numbers.map(|number| CheckFile { location: number.to_string(), bytes, rows: bytes / 25 });
    CheckPart { files: files.collect(), known: None, partial: Vec::new() }
}

fn planned(sizes: Granularity, sql: &str, parts: &[CheckPart]) -> CheckTasks {
    let mut tasks = CheckTasks::new(sizes);
    tasks.aggregate(&[SqlCheck { name: "check".to_owned(), sql: sql.to_owned() }], &TableView::default(), parts);
    tasks
}

/// The results of two batches over the files 0 to 5. Each has written five hashes, and each of two ranges has read five.
fn results(sql: &str) -> Vec<CheckResult> {
    let five = RowSum { rows: 5, sum: Sum128(77) };
    let tasks = planned(Granularity { validated_files: 3, ..Granularity::TINY }, sql, &[part(0..6, 100)]);
    let aggregated = tasks.tasks.into_iter().map(|task| {
        let CheckTask::Aggregate { pieces, ranges, .. } = task else { panic!("{task:?}") };
        CheckResult::Aggregate {
            pieces: pieces.into_iter().map(|piece| (piece, Vec::new())).collect(),
            hashes: (ranges > 0).then(|| HashFile { location: String::new(), written: vec![five] }),
        }
    });
    let counted = (0..tasks.ranges).map(|_| CheckResult::Distinct(vec![RangeCount { read: five, distinct: 4 }]));
    aggregated.chain(counted).collect()
}

/// The files that the owner still reads, the number of partial results, and the distinct counts.
fn applied(results: &[CheckResult], part: CheckPart) -> (String, usize, Option<Vec<u64>>) {
    let mut findings = CheckFindings::default();
    results.iter().for_each(|result| findings.add(result.clone()));
    let mut parts = vec![part];
    let distinct = findings.apply(&mut parts);
    (parts[0].files.iter().map(|file| file.location.as_str()).collect(), parts[0].partial.len(), distinct)
}

#[test]
fn a_small_round_of_a_large_table_needs_no_batches() {
    let known = CheckPart { known: Some(Vec::new()), ..part(0..5_000, 1 << 30) };
    assert!(!planned(Granularity::NORMAL, "count(*) > 0", &[known, part(5_000..5_010, 1 << 20)]).is_large);
    assert!(planned(Granularity::NORMAL, "count(*) > 0", &[part(0..1, 65 << 20)]).is_large);
}

#[test]
fn fifty_terabytes_get_some_thousand_batches() {
    let tasks = planned(Granularity::NORMAL, DISTINCT, &[part(0..200_000, 256 << 20)]);
    assert_eq!((tasks.tasks.len(), tasks.ranges), (4_082, 1_024));
}

#[test]
fn every_file_counts_exactly_once_whatever_the_batches_have_read() {
    let all = results("count(*) > 0");
    assert_eq!(applied(&all, part(0..6, 100)), (String::new(), 2, None));
    assert_eq!(applied(&all[..1], part(0..6, 100)), ("345".to_owned(), 1, None));
    assert_eq!(applied(&[all.clone(), all.clone()].concat(), part(0..6, 100)), (String::new(), 2, None));
    assert_eq!(applied(&all, part(1..7, 100)), ("126".to_owned(), 1, None));
}

#[test]
fn distinct_counts_need_exactly_the_files_of_the_table_and_every_hash() {
    let mut all = results(DISTINCT);
    assert_eq!(applied(&all, part(0..6, 100)), (String::new(), 2, Some(vec![8])));
    assert_eq!(applied(&all, part(0..7, 100)), ("0123456".to_owned(), 0, None));
    assert_eq!(applied(&all, part(0..3, 100)), ("012".to_owned(), 0, None));
    assert_eq!(applied(&all[..3], part(0..6, 100)), ("012345".to_owned(), 0, None));
    all[1] = CheckResult::Unreadable { files: vec!["4".to_owned()], why: String::new() };
    assert_eq!(applied(&all, part(0..6, 100)), ("401235".to_owned(), 0, None));
}

fn staged(location: &str) -> StagedFile {
    let partition = "[]".to_owned();
    TargetFile {
        location: location.to_owned(),
        rows: 1,
        bytes: 1 << 30,
        partition,
        content: Some(Sum128(1)),
        sum: None,
    }
    .to_staged()
}

fn reading(location: &str, stamp: &str) -> (String, FileReading) {
    (location.to_owned(), FileReading::Read { stamp: stamp.to_owned(), rows: None })
}

#[test]
fn a_file_is_read_again_unless_the_store_shows_the_version_that_was_read_back() {
    let mut plan = skein_planner::samples::ready("");
    plan.target.partitioning.clear();
    plan.checks.final_checksum = true;
    let mut known = KnownFiles::default();
    known.read_back.extend([reading("same", "new"), reading("replaced", "old"), reading("unseen", "new")]);
    known.staging.readings.extend([reading("small", "new")]);
    for location in ["same", "replaced", "unread", "small"] {
        known.staging.present_stamps.insert(location.to_owned(), "new".to_owned());
    }
    for (location, count, is_large) in
        [("same", 0, false), ("small", 1, false), ("replaced", 1, true), ("unseen", 1, true), ("unread", 1, true)]
    {
        let mut tasks = CheckTasks::new(Granularity::NORMAL);
        tasks.read_back(&plan, Output::Target, &TableView::default(), &[staged(location)], &known);
        assert_eq!(tasks.tasks.len(), count, "{location}");
        assert_eq!(tasks.is_large, is_large, "{location}");
    }
}

#[test]
fn a_packed_unit_has_the_readings_of_all_its_parts() {
    let part = |data: &str, rejects: &str| BatchResult {
        files: vec![staged(data)],
        rejects: vec![staged(rejects)],
        read_back: [reading(data, "1"), reading(rejects, "1")].into(),
        ..BatchResult::default()
    };
    let unit = crate::packing::unit_of(vec![part("a", "b"), part("c", "d")], None);
    assert_eq!(unit.read_back.into_keys().collect::<String>(), "abcd");
}
