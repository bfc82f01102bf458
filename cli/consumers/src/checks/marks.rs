//! Comments that settle a statement which Skein cannot check from its text.
//!
//! A mark has a fingerprint of the statement and of its tables' rules, so it stops counting when either changes.

use std::collections::BTreeMap;

use serde_json::json;
use skein_model::hash::Hash256;

use super::rules;
use crate::code::line_start;
use crate::names::MOVED_MARK;
use crate::reader::{Reader, Reading, Unit};
use crate::repository::source::Source;
use crate::sql::Use;

/// The comment above a statement that a model wrote.
pub(crate) const BY_MODEL: &str = "skein: a model wrote this statement";
const UNVERIFIED: &str =
    "a model wrote it, and no engine has verified it: run `skein consumers verify --since REVISION`";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    /// A person vouches for the statement.
    Checked,
    /// `verify` gave the same result as for the old statement.
    Verified,
}

impl Mark {
    pub(crate) fn text(self, fingerprint: &str) -> String {
        match self {
            Self::Checked => format!("skein:checked {fingerprint}"),
            Self::Verified => format!("skein:verified {fingerprint}"),
        }
    }

    /// Whether a comment of the file has it, or one of `.skein-engines`, for files that have no comments.
    pub(crate) fn is_in(self, source: &Source<'_>, fingerprint: &str) -> bool {
        let mark = self.text(fingerprint);
        [&*source.text, &source.stated.text].into_iter().any(|text| {
            let mut places = text.match_indices(&mark).map(|(at, _)| text[..at].trim_end_matches([' ', '\t']));
            places.any(|before| ["--", "#", "//", "/*"].iter().any(|opener| before.ends_with(opener)))
        })
    }
}

/// Layout and Skein's own comments do not count.
pub(crate) fn fingerprint(code: &str, uses: &[Use<'_>]) -> String {
    let code = code.replace(MOVED_MARK, "");
    let code = pattern!(r"(?:<!--|--|\{?#|//|/\*)[ \t]*skein:.*").replace_all(&code, "");
    let tables = uses.iter().map(|one| one.table);
    let rules: BTreeMap<String, _> = tables
        .map(|table| (table.old.to_string(), (&table.new_columns, &table.partitioning, &table.kept_rows)))
        .collect();
    Hash256::of(json!([code.split_whitespace().collect::<String>(), rules]).to_string().as_bytes()).short()
}

pub(crate) fn line_at(text: &str, at: usize) -> &str {
    text[line_start(text, at)..].lines().next().unwrap_or_default()
}

pub(crate) fn fingerprint_of(source: &Source<'_>, unit: &Unit<'_>) -> String {
    let code = match &unit.checked_text {
        Some(text) => text,
        None if unit.sql.is_some() => &source.text[unit.range.clone()],
        None => line_at(&source.text, unit.range.start),
    };
    fingerprint(code, &unit.rewrite.uses)
}

/// Adds the checks that hold for all languages, and then settles the units that have a mark.
pub(crate) fn apply(reader: Reader<'_, '_>, reading: &mut Reading<'_>) {
    let source = reader.source();
    for unit in reading.units.iter_mut().filter(|unit| !unit.rewrite.uses.is_empty()) {
        let above = source.text[..unit.range.start].trim_end().lines().rev();
        let by_model = above.take_while(|line| line.trim_start().starts_with("--")).any(|line| line.contains(BY_MODEL));
        for found in unit.rewrite.uses.iter_mut().filter(|one| one.is_moved) {
            found.faults.extend(rules::filter_duty(found.table).filter(|_| found.gives_rows));
            found.doubts.extend(by_model.then(|| UNVERIFIED.to_owned()));
            unit.by_model = by_model;
        }
        let fingerprint = fingerprint_of(source, unit);
        unit.mark = [Mark::Checked, Mark::Verified].into_iter().find(|mark| mark.is_in(source, &fingerprint));
        let Some(mark) = unit.mark else { continue };
        let tables = reader.repository.tables(unit.runner());
        for found in &mut unit.rewrite.uses {
            found.doubts.clear();
            // No mark helps code that would go on using the old table.
            if mark == Mark::Checked && (found.is_moved || found.is_pending() && tables.keeps_name(found.table)) {
                found.is_moved = true;
                found.faults.clear();
                found.obstacles.clear();
            }
        }
        if !unit.rewrite.uses.iter().any(Use::is_pending) {
            unit.rewrite.edits.clear();
            unit.rewrite.remote.clear();
        }
    }
}
