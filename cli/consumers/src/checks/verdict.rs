//! The state of a use, with its reasons and every edit that it needs.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_ledger::consumers::ConsumerState;

use crate::names::{Tables, has_same_shape, lost_name, was_partitioned};
use crate::reader::{Mark, Unit, unchanged};
use crate::repository::{MODE, Runner};
use crate::sql::moved::{has_same_layout, repartitioned};
use crate::sql::rules::{self, NAMES_TABLE, UNFILTERED, computed_columns};
use crate::sql::{Use, early};

pub(crate) const HELD_BY_OTHER: &str = "another part of its statement needs a person";

pub(crate) struct Outcome {
    pub(crate) state: ConsumerState,
    pub(crate) reasons: Vec<String>,
    pub(crate) edits: Vec<String>,
}

impl Outcome {
    pub(crate) fn of(tables: &Tables<'_>, found: &Use<'_>, unit: &Unit<'_>) -> Self {
        let plain = |state, reasons| Self { state, reasons, edits: Vec::new() };
        let with_edits =
            |reasons| Self { state: ConsumerState::NeedsPerson, reasons, edits: necessary_edits(tables, found, unit) };
        let doubts = found.doubts.iter().map(|one| &one.why);
        let mut open: Vec<String> = found.obstacles.iter().chain(&found.faults).chain(doubts).cloned().collect();
        if found.is_pending() && unit.rewrite.is_held() {
            if open.is_empty() {
                open.push(HELD_BY_OTHER.to_owned());
            }
            return with_edits(open);
        }
        if !open.is_empty() {
            return if found.is_open { with_edits(open) } else { plain(ConsumerState::NeedsPerson, open) };
        }
        if found.is_moved || found.changes.is_empty() && unit.review.mark.is_some() {
            let note = unit.review.mark.map(|mark| match mark {
                Mark::Checked => "a person has marked it as checked".to_owned(),
                Mark::Verified => "it is marked as verified".to_owned(),
            });
            return plain(ConsumerState::Moved, Vec::from_iter(note));
        }
        if found.is_unchanged {
            let note = (unit.runner() == Runner::OtherEngine).then(|| unchanged::note(found.table));
            return plain(ConsumerState::Fine, Vec::from_iter(note));
        }
        if found.changes.is_empty() {
            return plain(ConsumerState::Fine, Vec::new());
        }
        let on_hive = "Hive runs it, and needs version 4 and the new table in its metastore";
        let reasons = Vec::from_iter((unit.runner() == Runner::Hive).then(|| on_hive.to_owned()));
        Self { state: ConsumerState::NeedsEdit, reasons, edits: found.changes.iter().cloned().collect() }
    }

    /// Its reasons and edits, in the order in which a person needs them.
    pub(crate) fn lines(&self) -> Vec<String> {
        match self.state {
            ConsumerState::NeedsPerson => {
                self.reasons.iter().cloned().chain(self.edits.iter().map(|edit| format!("edit: {edit}"))).collect()
            }
            _ => self.edits.iter().chain(&self.reasons).cloned().collect(),
        }
    }
}

/// The edits that the rules found before they stopped, and those that follow from the table alone.
fn necessary_edits(tables: &Tables<'_>, found: &Use<'_>, unit: &Unit<'_>) -> Vec<String> {
    if found.is_bare_word {
        return Vec::new();
    }
    let table = found.table;
    // A person needs the rules spelt out, which follows below.
    let is_rule = |change: &str| change == UNFILTERED || change.starts_with(rules::APPLIES_RULE);
    let mut edits: BTreeSet<String> = found.changes.iter().filter(|change| !is_rule(change)).cloned().collect();
    if !found.is_moved && !tables.keeps_name(table) {
        edits.insert(format!("{NAMES_TABLE}{}", tables.new_name(table).replace('`', "")));
    }
    let is_unparsed = unit.sql.is_none() || unit.runner() == Runner::OtherEngine;
    if is_unparsed && !found.writes {
        edits.extend(table.columns.iter().filter_map(|old| lost_name(table, &old.name)));
    }
    if !found.gives_rows {
        return edits.into_iter().collect();
    }
    edits.extend(computed_columns(table).map(rules::duty));
    if unit.is_spark_sql() {
        edits.extend(early::missing_catalog(tables, found));
    }
    edits.extend(rules::filter_duty(table).filter(|_| !found.is_moved));
    if !has_same_layout(table) || !has_same_shape(table) {
        edits.insert(format!("write the columns {}", table.new_columns.iter().map(|new| &new.name).join(", ")));
    }
    match unit.rewrite.mode {
        Some(mode) if unit.runner() != Runner::OtherEngine => {
            edits.insert(format!("set {MODE}={mode} right before it"));
        }
        None if was_partitioned(table) && (unit.sql.is_none() || found.lacks_database) => {
            let kept =
                "an overwrite of some partitions must not erase the others, as Spark's does outside of dynamic mode";
            edits.insert(if table.is_repartitioned { repartitioned(table) } else { kept.to_owned() });
        }
        _ => {}
    }
    edits.into_iter().collect()
}
