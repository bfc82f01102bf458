//! Keeps a round from reading its files in another way than the published ones were read.
//!
//! A fresh copy reads all files with today's settings, and checks them against each other. A round inspects only the changed
//! partitions, so the [readings](RecordedReading) in the table's rules stand in for the others.
//!
//! For example, a table is published with durations in nanoseconds. A new partition with nanoseconds shows nothing new, and is
//! copied by itself. One with microseconds does, so the round inspects every partition, and is refused as a fresh copy would be.
//! Once the old partitions are rewritten in microseconds too, that inspection succeeds, and the rules record the new unit.

mod formats;
#[cfg(test)]
mod tests;

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::{Plan, PlanSource};
use skein_model::source::{PlainFormat, RecordedReading, SourceFormat};
use skein_model::types::{is_same_name, without_suffix};

fn find<'a>(readings: &'a [RecordedReading], table: &TableName) -> Option<&'a RecordedReading> {
    let name = skein_model::round::original_name(table);
    readings.iter().find(|reading| reading.table == name)
}

pub(crate) fn is_configured_alike(was: &RecordedReading, now: &RecordedReading) -> bool {
    was.definition == now.definition && was.settings == now.settings
}

/// Whether the strings of a JSON column are read without quotes in one reading, and with them in the other.
fn gains_quotes(plain: &RecordedReading, quoted: &RecordedReading) -> bool {
    let columns: Vec<&String> = quoted.columns_in(PlainFormat::JSON_TEXT).collect();
    plain.columns_in(PlainFormat::PLAIN_STRINGS).any(|column| columns.contains(&column))
}

/// Whether a new column such as `Id_2` takes values from the published `id`, which has held those of files with only `Id`.
pub(crate) fn may_take_values(approved: &Plan, new: &Plan, column: &str) -> bool {
    let Some(spelling) = without_suffix(column) else { return false };
    let mut suffixed = new.readings.iter().flat_map(|now| now.columns_in(RecordedReading::SUFFIXED));
    suffixed.any(|name| is_same_name(name, column))
        && approved.source.columns.iter().any(|was| was.name != spelling && is_same_name(&was.name, spelling))
}

/// Whether an unchanged file may give other rows under the `new` rules, which are those of a plan of every partition.
pub(crate) fn has_changed(approved: &Plan, new: &Plan) -> bool {
    let is_changed = |before: &PlanSource, after: &PlanSource| {
        if before.format.name() != after.format.name() {
            return true;
        }
        match (find(&approved.readings, &before.dataset), find(&new.readings, &after.dataset)) {
            (Some(was), Some(now)) if gains_quotes(was, now) || gains_quotes(now, was) => true,
            (Some(was), Some(now)) if is_configured_alike(was, now) => false,
            (Some(was), Some(now)) if was.settings != now.settings && was.formats != now.formats => true,
            // Each file has a dialect of its own, and the table's is only that of the first one.
            (Some(_), Some(_)) if matches!(after.format, SourceFormat::Plain(_)) => false,
            (None, _) if approved.follow.is_none() => formats::differ_from_early_release(before, after),
            _ => formats::differ(before, after),
        }
    };
    approved.sources().iter().zip(new.sources()).any(|(before, after)| is_changed(before, after))
}

/// The tables whose description or settings are not those that they were copied with. The inspection needs no files.
#[must_use]
pub fn reconfigured_tables(rules: &Plan, inspection: &Inspection) -> Vec<TableName> {
    let mut tables = Vec::new();
    for now in &inspection.readings {
        if find(&rules.readings, &now.table).is_some_and(|was| !is_configured_alike(was, now)) {
            tables.push(now.table.clone());
        }
    }
    tables
}

/// Whether some partitions show a file format or a notation that the published files are not known to have.
/// Only an inspection of all partitions can tell whether they fit together.
pub(crate) fn shows_something_new(approved: &Plan, inspection: &Inspection) -> bool {
    for now in &inspection.readings {
        let was = find(&approved.readings, &now.table);
        for (column, found) in &now.notations {
            if was.and_then(|was| was.notations.get(column)).is_none_or(|known| !found.is_subset(known)) {
                return true;
            }
        }
    }
    inspection.format.as_ref().is_some_and(|format| format.name() != approved.source.format.name())
}

/// Whether an inspection has a new notation, and has not seen it beside all the published ones. If it left out partitions that are
/// held or being written, those may still have the others.
pub(crate) fn replaces_notation(approved: &Plan, inspection: &Inspection) -> bool {
    for now in &inspection.readings {
        let Some(was) = find(&approved.readings, &now.table) else { continue };
        for (column, found) in &now.notations {
            if was.notations.get(column).is_some_and(|known| !found.is_subset(known) && !known.is_subset(found)) {
                return true;
            }
        }
    }
    false
}

/// Completes the readings of a plan with those of the published files that were not inspected.
pub(crate) fn add_published(plan: &mut Plan, approved: &Plan) {
    for table in plan.sources_and_union_mut() {
        let is_same = |was: &&PlanSource| was.dataset == table.dataset && was.described_by == table.described_by;
        if approved.sources().iter().find(is_same).is_some_and(|was| was.format.has_exact_types()) {
            table.format.set_exact_types(true);
        }
    }
    for now in &mut plan.readings {
        let Some(was) = find(&approved.readings, &now.table) else { continue };
        now.formats.extend(&was.formats);
        for (column, known) in &was.notations {
            now.notations.entry(column.clone()).or_default().extend(known.iter().cloned());
        }
    }
}
