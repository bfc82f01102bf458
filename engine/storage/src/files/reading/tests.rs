use std::io::{self, Read};
use std::ops::Range;
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use futures::future::BoxFuture;
use twox_hash::XxHash3_128;

use super::opened::Opened;
use super::pieces::{Pieces, length};
use super::remote::{Limits, Ranges, RemoteFile};
use crate::files::Stat;
use crate::scheduler::Budget;

const MIB: u64 = 1 << 20;
const TAIL: u64 = 1_000;

#[derive(Debug)]
struct Store {
    content: Bytes,
    budget: Arc<Budget>,
    requests: Mutex<Vec<Range<u64>>>,
    cuts_short: bool,
}

impl Ranges for Store {
    fn range(self: Arc<Self>, bytes: Range<u64>) -> BoxFuture<'static, io::Result<Bytes>> {
        self.requests.lock().unwrap().push(bytes.clone());
        Box::pin(async move { Ok(self.slice(bytes.start..bytes.end - u64::from(self.cuts_short))) })
    }
}

impl Store {
    fn new(bytes: u64, budget: u64) -> Self {
        let words: Vec<_> =
            (0..(bytes + TAIL) / 8).map(|word| word.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes()).collect();
        Self {
            content: words.into_flattened().into(),
            budget: Budget::new(budget),
            requests: Mutex::default(),
            cuts_short: false,
        }
    }

    fn slice(&self, bytes: Range<u64>) -> Bytes {
        self.content.slice(bytes.start as usize..bytes.end as usize)
    }

    fn open(self: &Arc<Self>) -> Opened {
        let bytes = self.content.len() as u64;
        Opened::remote(RemoteFile {
            location: "s3://bucket/file".to_owned(),
            stat: Stat { bytes, ..Stat::default() },
            ranges: self.clone(),
            limits: Limits { scheduler: Arc::default(), budget: self.budget.clone(), throttle: None },
            head: OnceLock::new(),
            failure: OnceLock::new(),
            tail: self.slice(bytes - TAIL..bytes),
        })
    }

    fn downloaded(&self) -> u64 {
        self.requests.lock().unwrap().iter().map(length).sum()
    }
}

fn row_groups(groups: u64, columns: u64, column_bytes: u64) -> Vec<Vec<Range<u64>>> {
    let column = |number: u64| number * column_bytes..(number + 1) * column_bytes;
    (0..groups).map(|group| (group * columns..(group + 1) * columns).map(column).collect()).collect()
}

/// Reads the first `pages` of 16 as Parquet's decoder does, and returns the most bytes that were held.
fn decode(store: &Store, file: &Opened, groups: &[Vec<Range<u64>>], pages: u64) -> u64 {
    let mut most = 0;
    for columns in groups {
        for page in 0..pages {
            for column in columns {
                let start = column.start + page * length(column) / 16;
                assert!(file.from(start).read(&mut [0; 1024]).unwrap() > 0);
                let body = start + 20..start + length(column) / 16;
                assert!(file.range(body.clone()).unwrap() == store.slice(body));
                most = most.max(store.budget.held());
            }
        }
    }
    most
}

#[test]
fn neighbours_are_merged_and_a_row_group_beyond_the_budget_is_sliced() {
    let fitting = Pieces::of(&row_groups(1, 40, 2 * MIB), 80 * MIB, 128 * MIB).pieces;
    assert_eq!(fitting.len(), 10);
    let sliced = Pieces::of(&row_groups(1, 40, 8 * MIB), 320 * MIB, 128 * MIB).pieces;
    assert_eq!(sliced.len(), 200);
    assert_eq!(sliced[1].bytes.start, 8 * MIB);
    assert_eq!(Pieces::of(&row_groups(100, 10, 1_000), MIB, 128 * MIB).pieces.len(), 1);
}

#[test]
fn each_byte_is_downloaded_once_within_the_budget() {
    for (groups, budget) in [(row_groups(1, 20, MIB), 4 * MIB), (row_groups(4, 20, MIB / 4), 8 * MIB)] {
        let store = Arc::new(Store::new(20 * MIB, budget));
        let file = store.open();
        file.will_read(groups.clone());
        assert!(decode(&store, &file, &groups, 16) <= budget);
        assert_eq!(store.downloaded(), 20 * MIB);
        assert_eq!(store.budget.held(), 0);
    }
}

#[test]
fn ranges_that_are_left_early_do_not_pile_up() {
    let store = Arc::new(Store::new(20 * MIB, 8 * MIB));
    let file = store.open();
    let groups = row_groups(20, 4, MIB / 4);
    file.will_read(groups.clone());
    assert!(decode(&store, &file, &groups, 3) <= 8 * MIB);
}

#[test]
fn a_hash_needs_a_second_download_only_if_a_row_group_exceeds_the_budget() {
    for (budget, is_once) in [(4 * MIB, true), (MIB, false)] {
        let store = Arc::new(Store::new(8 * MIB, budget));
        let file = store.open();
        let groups = row_groups(4, 2, MIB);
        file.will_read(groups.clone());
        file.hash_while_reading();
        decode(&store, &file, &groups, 16);
        assert_eq!(file.hash().unwrap().1.0, XxHash3_128::oneshot(&store.content));
        assert_eq!(store.downloaded() == 8 * MIB, is_once);
    }
}

#[test]
fn cursors_share_the_head_and_download_the_rest_once() {
    let store = Arc::new(Store::new(8 * MIB, 4 * MIB));
    let file = store.open();
    file.from(0).read_exact(&mut [0; 100]).unwrap();
    assert_eq!(store.downloaded(), MIB / 4);
    let mut all = Vec::new();
    file.from(0).read_to_end(&mut all).unwrap();
    assert!(all == store.content);
    assert_eq!(store.downloaded(), 8 * MIB);
}

#[test]
fn a_short_answer_is_an_error_and_not_the_end_of_the_file() {
    let file = Arc::new(Store { cuts_short: true, ..Store::new(MIB, MIB) }).open();
    assert_eq!(file.from(0).read_to_end(&mut Vec::new()).unwrap_err().kind(), io::ErrorKind::Other);
    assert_eq!(file.range(0..10).unwrap_err().kind(), io::ErrorKind::Other);
}

#[test]
fn any_read_gives_the_right_bytes_whatever_was_stated() {
    let mut state = 1_u64;
    let mut below = |limit: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % limit
    };
    let store = Arc::new(Store::new(2 * MIB, MIB / 2));
    let mut range = || {
        let start = below(2 * MIB + TAIL);
        start..(start + below(MIB / 2)).min(2 * MIB + TAIL)
    };
    for _ in 0..50 {
        let file = store.open();
        file.will_read((0..4).map(|_| vec![range(), range(), range()]));
        file.hash_while_reading();
        for _ in 0..10 {
            let exact = range();
            assert!(file.previewing(exact.clone()).range(exact.clone()).unwrap() == store.slice(exact.clone()));
            assert!(file.range(exact.clone()).unwrap() == store.slice(exact));
            let streamed = range();
            let mut found = vec![0; length(&streamed) as usize];
            file.from(streamed.start).read_exact(&mut found).unwrap();
            assert!(found == store.slice(streamed));
        }
        assert_eq!(file.hash().unwrap().1.0, XxHash3_128::oneshot(&store.content));
    }
    assert_eq!(store.budget.held(), 0);
}

#[test]
fn a_failed_download_explains_the_failure_of_a_decoder() {
    let damaged = crate::failure::internal("decoding", "it is damaged");
    let opened = Arc::new(Store { cuts_short: true, ..Store::new(MIB, MIB) }).open();
    assert_eq!(opened.explain(damaged.clone()), damaged);
    opened.for_range(0..10).range(0..10).unwrap_err();
    assert_eq!(opened.explain(damaged).code(), skein_model::problem::Code::Io);
}
