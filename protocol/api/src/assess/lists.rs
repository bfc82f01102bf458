//! The totals and rankings of an assessment in words, which the command line and the console both show.

use std::cmp::Reverse;

use itertools::Itertools;
use skein_model::shown::{self, bytes, number};

use super::{AssessedTable, Assessment, TableGroup, TableStatus};
use crate::usage::day;

/// One table of an assessment's report.
#[derive(Debug)]
pub struct AssessmentList {
    /// Its heading.
    pub title: &'static str,
    /// The heads of its columns. One that begins with `>` is that of numbers.
    pub heads: Vec<&'static str>,
    /// Its rows, the most notable first.
    pub rows: Vec<Vec<String>>,
}

impl Assessment {
    /// The totals by database, owner and format, the rankings of tables, and the views. Some may be empty.
    #[must_use]
    pub fn lists(&self) -> Vec<AssessmentList> {
        let has_owners = self.tables.iter().any(|table| table.owner.is_some());
        let mut active: Vec<_> = self.tables.iter().filter(|table| table.is_active).collect();
        active.sort_by_key(|table| table.written_every_seconds.unwrap_or(u64::MAX));
        let mut read: Vec<_> =
            self.tables.iter().filter(|table| table.usage.is_some_and(|usage| usage.recent_readers > 0)).collect();
        read.sort_by_key(|table| Reverse(table.usage.map(|usage| usage.reads)));
        let mut fragmented: Vec<_> = self.tables.iter().filter(|table| table.small_files > 0).collect();
        fragmented.sort_by_key(|table| Reverse(table.small_files));
        let views: Vec<_> = self.tables.iter().filter(|table| table.status == TableStatus::View).collect();
        vec![
            totals("By database", "Database", &self.databases),
            totals("By owner", "Owner", if has_owners { &self.owners } else { &[] }),
            totals("By format", "Format", &self.formats),
            ranking("Still written", ["How often", "Last write", ">Size"], &active, |table| {
                [table.frequency(), table.last_write_millis.map(shown::time).unwrap_or_default(), bytes(table.bytes)]
            }),
            ranking("Most read", [">Recent readers", ">Reads", "Last read"], &read, |table| {
                let usage = table.usage.unwrap_or_default();
                [number(usage.recent_readers), number(usage.reads), usage.last_read_millis.map(day).unwrap_or_default()]
            }),
            ranking("Small files", [">Small files", ">Partitions", ">Mean file"], &fragmented, |table| {
                [number(table.small_files), number(table.partitions), bytes(table.bytes / table.files)]
            }),
            ranking("Views", ["Reads", ">After wave"], &views, |view| {
                [view.reads.iter().join(", "), view.wave.map(|wave| wave.to_string()).unwrap_or_default()]
            }),
        ]
    }
}

fn totals(title: &'static str, name: &'static str, groups: &[TableGroup]) -> AssessmentList {
    let row = |group: &TableGroup| {
        let [ready, decision, refused, views, _] = TableStatus::ALL.map(|status| group.count(status));
        let counts = [group.tables - views, ready, decision, refused, group.active, group.partitions, group.files];
        [group.name.clone()].into_iter().chain(counts.map(number)).chain([bytes(group.bytes)]).collect()
    };
    let heads =
        vec![name, ">Tables", ">Ready", ">Decision", ">Refused", ">Still written", ">Partitions", ">Files", ">Size"];
    AssessmentList { title, heads, rows: groups.iter().map(row).collect() }
}

fn ranking<const N: usize>(
    title: &'static str,
    heads: [&'static str; N],
    tables: &[&AssessedTable],
    cells: fn(&AssessedTable) -> [String; N],
) -> AssessmentList {
    let rows = tables.iter().map(|table| [table.name.to_string()].into_iter().chain(cells(table)).collect());
    AssessmentList { title, heads: ["Name"].into_iter().chain(heads).collect(), rows: rows.collect() }
}
