mod approval_keys;
mod drift;
mod lost_documents;
mod source_changes;
mod source_list;
mod stored_index;

use std::collections::BTreeSet;

use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::round::{Partition, PartitionScope, SourceListing, Writer};
use skein_model::source::SourceFile;
use skein_policy::Follow;

use crate::index::CopiedPartitions;
use crate::round::{TableWatch, next_slot};

const MINUTE: u64 = 60_000;

fn day() -> Partition {
    vec![Some("1".to_owned())]
}

fn listing(bytes: u64) -> SourceListing {
    let (path, version) = ("dt=1/a".to_owned(), String::new());
    let file = SourceFile {
        path,
        bytes,
        modified_nanos: 1,
        version,
        partition: day(),
        rows: None,
        row_groups: Vec::new(),
        deleted: None,
        borders: Vec::new(),
    };
    SourceListing { files: vec![file].into(), ..SourceListing::default() }
}

/// Whether a poll at this minute hands the partition to a round.
fn is_settled(watch: &mut TableWatch, listing: &SourceListing, minute: u64) -> bool {
    let now = minute * MINUTE;
    let copied = CopiedPartitions::default();
    let found = watch.observe(&copied, listing, (&Follow::default(), Hash256::default()), 0, (now, now));
    found.settled.is_some_and(|settled| !settled.partitions.is_empty())
}

#[test]
fn a_partition_settles_when_two_listings_five_minutes_apart_agree() {
    let mut watch = TableWatch::default();
    let polls = [(1, 10), (1, 14), (2, 15), (2, 19), (2, 20)];
    assert_eq!(
        polls.map(|(bytes, minute)| is_settled(&mut watch, &listing(bytes), minute)),
        [false, false, false, false, true]
    );
}

#[test]
fn a_staging_folder_holds_its_partition_until_it_is_older_than_max_lag() {
    let writers = vec![Writer { partition: Some(day()), path: None, modified_at: 0 }];
    let (mut watch, staged) = (TableWatch::default(), SourceListing { writers, ..listing(1) });
    assert_eq!([1, 100, 200].map(|minute| is_settled(&mut watch, &staged, minute)), [false, false, true]);
}

#[test]
fn a_commit_of_a_transactional_source_needs_no_settling() {
    assert!(is_settled(&mut TableWatch::default(), &SourceListing { is_atomic: true, ..listing(1) }, 1));
}

#[test]
fn a_scope_never_skips_the_folder_above_a_partition() {
    let hour = [day(), day()].concat();
    let only = PartitionScope::Only(BTreeSet::from([hour.clone()]));
    assert_eq!([only.skips(&day()), only.skips(&hour), only.skips(&[None, None])], [false, false, true]);
}

#[test]
fn polls_of_many_tables_are_spread_over_the_interval() {
    let mut minutes = [0; 60];
    for table in 0..1_500 {
        let id = MigrationId::derive(&"p".into(), Generation(1), &TableName::new("d", format!("t{table}")));
        minutes[usize::try_from((next_slot(id, 60 * MINUTE, 0) - 1) / MINUTE).unwrap()] += 1;
    }
    assert!(minutes.iter().all(|polls| (8..=50).contains(polls)), "{minutes:?}");
}
