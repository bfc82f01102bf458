//! Puts together what a table lacks of its source, from the plan and evidence of its first copy and from its rounds.

use skein_model::evidence::TableEvidence;
use skein_model::omission::{OmissionKind, Omissions};
use skein_model::plan::Plan;

use super::{HiddenValues, RoundRecord, TableIndex};

/// The list of a table whose first copy had this plan and evidence. `index` is needed once the table has had rounds.
#[must_use]
pub fn of_table(first: &Plan, evidence: Option<&TableEvidence>, index: Option<&TableIndex>) -> Omissions {
    let mut list = index.map_or(&first.omissions, |index| &index.omissions).clone();
    if index.is_some() {
        // An index that a node of format 8 has written again has lost its list. Only rounds know which files are left.
        let mut of_contents = first.omissions.clone();
        of_contents.retain(|omission| !omission.kind.is_of_files());
        list.unite(&of_contents);
    }
    let mut hidden = HiddenValues::of_plan(first);
    if let Some(index) = index {
        hidden.merge(index.hidden_values.clone());
    }
    for column in evidence.iter().flat_map(|evidence| &evidence.columns) {
        // The first copy's count is wrong for a column in which rounds have changed values too.
        if !hidden.misfit_columns.contains(&column.column) {
            list.extend(column.reading.omissions(&column.column));
        }
    }
    if let Some(evidence) = evidence {
        list.add_all(&evidence.skipped);
    }
    hidden.add_to(&mut list);
    // The description may have gained a column since.
    let source = &index.map_or(first, |index| &*index.rules).source;
    let columns = &source.columns;
    let was_read = |name: &String| first.source.columns.iter().any(|column| column.name == *name);
    let is_gained = |name: &String| columns.iter().any(|column| column.name == *name) && !was_read(name);
    list.retain(|omission| {
        omission.kind != OmissionKind::MissingColumn || !omission.column.as_ref().is_some_and(is_gained)
    });
    list.keep_window(source.reading.window.as_deref());
    list
}

/// Adds what a round has found to the index. The round has listed its partitions again, so their earlier files are forgotten.
pub(super) fn add_round(index: &mut TableIndex, record: &RoundRecord) {
    let listed = record.partitions.added.iter().chain(&record.partitions.changed);
    let folders: Vec<String> = listed.map(|partition| format!("{partition}/")).collect();
    let is_listed_whole = !index.rules.source.columns.iter().any(|column| column.partition);
    if !record.is_rollback && !folders.is_empty() {
        if is_listed_whole && index.rules.merged.is_empty() {
            index.omissions.retain(|omission| !omission.kind.is_of_files());
        } else {
            index.omissions.forget_files(|path| folders.iter().any(|folder| path.starts_with(folder)));
        }
    }
    index.omissions.unite(&record.omissions);
    let rules = record.rules.as_ref().unwrap_or(&index.rules);
    index.omissions.keep_window(rules.source.reading.window.as_deref());
    // Rows that a round replaces were read before, so their skipped parts would count twice.
    if record.rows_removed == 0 && !record.is_rollback {
        index.omissions.add_all(&record.evidence.skipped);
    } else {
        index.omissions.add_all(&record.evidence.skipped.uncounted());
    }
}

#[cfg(test)]
mod tests;
