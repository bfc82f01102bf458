//! Polls of a table with half a year of hourly partitions.

use skein_model::ids::Run;
use skein_model::source::{SourceFile, SourceFiles};
use skein_planner::samples::inspection;

use super::*;
use crate::index::Known;
use crate::index::copied::PartitionChunk;

const PARTITIONS: usize = 4_320;
const MINUTE: u64 = 60_000;
const START: u64 = 1_767_225_600_000;

fn hour(number: usize) -> Partition {
    vec![Some(format!("day-{:06}", number / 24)), Some(format!("{:02}", number % 24))]
}

fn source() -> SourceListing {
    let sample = inspection().files.at(0);
    let file = |number| SourceFile { path: format!("file-{number}"), partition: hour(number), ..sample.clone() };
    SourceListing { files: (0..PARTITIONS).map(file).collect(), ..SourceListing::default() }
}

fn copy_of(source: &SourceListing) -> CopiedPartitions {
    let partitions = source.partitions().into_iter();
    let known =
        partitions.map(|(name, files)| (name, Known { fingerprint: files.fingerprint(), run: Run(1), has_rows: true }));
    CopiedPartitions::of_chunks(PartitionChunk::all_of(known), Default::default())
}

/// Lists what the watch asks for, and returns the partitions that have settled.
fn poll(watch: &mut TableWatch, copied: &CopiedPartitions, source: &SourceListing, minute: u64) -> Vec<Partition> {
    let follow = Follow::default();
    let now = START + minute * MINUTE;
    let (scope, _) = watch.scope(copied, &follow, now);
    let (skipped, files): (SourceFiles, _) = source.files.iter().partition(|file| scope.skips(&file.partition));
    let skipped = skipped.into_iter().map(|file| file.partition).collect();
    let listing = SourceListing { files, skipped, ..SourceListing::default() };
    let found = watch.observe(copied, &listing, (&follow, Hash256::default()), START, (now, now));
    found.settled.unwrap_or_default().partitions.into_iter().map(|(partition, _)| partition).collect()
}

#[test]
fn a_packed_partition_takes_little_more_than_its_name_and_key_and_an_idle_watch_names_none() {
    let source = source();
    let copied = copy_of(&source);
    assert!(copied.bytes() < 60 * PARTITIONS, "{} bytes", copied.bytes());
    let mut watch = TableWatch::default();
    assert!(poll(&mut watch, &copied, &source, 0).is_empty());
    assert_eq!(watch.pending.bytes(), 1);
}

#[test]
fn recent_and_dropped_partitions_are_seen_at_once_and_old_ones_at_the_rescan() {
    let mut source = source();
    let copied = copy_of(&source);
    let mut watch = TableWatch::default();
    poll(&mut watch, &copied, &source, 0);
    source.files.update_at(PARTITIONS - 1, |file| file.bytes += 1);
    source.files.update_at(7, |file| file.modified_nanos += 1);
    source.files = source.files.iter().skip(1).collect();
    assert!(poll(&mut watch, &copied, &source, 60).is_empty());
    assert_eq!(poll(&mut watch, &copied, &source, 65), [hour(0), hour(PARTITIONS - 1)]);
    poll(&mut watch, &copied, &source, 24 * 60);
    assert_eq!(poll(&mut watch, &copied, &source, 24 * 60 + 5), [hour(0), hour(7), hour(PARTITIONS - 1)]);
}
