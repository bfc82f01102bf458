//! Puts together what a table lacks of its source, from the plan and evidence of its first copy and from its rounds.

use skein_ledger::migration::has_read_all_rows;
use skein_model::evidence::TableEvidence;
use skein_model::loss::{AcceptedLosses, LossAnswer, LossConsent};
use skein_model::omission::{OmissionKind, Omissions};
use skein_model::plan::Plan;

use super::hidden_values::HiddenValues;
use super::{RoundRecord, TableIndex};

/// The list of a table whose first copy had this plan and evidence. `index` is needed once the table has had rounds.
#[must_use]
pub fn of_table(first: &Plan, evidence: Option<&TableEvidence>, index: Option<&TableIndex>) -> Omissions {
    let mut list = index.map_or(&first.omissions, |index| &index.omissions).clone();
    let mut hidden = index.map(|index| index.hidden_values.clone()).unwrap_or_default();
    if !index.is_some_and(|index| index.is_read_again) {
        // An index that a node of format 8 has written again has lost its list. Only rounds know which files are left.
        let mut of_contents = first.omissions.clone();
        of_contents.retain(|omission| !omission.kind.is_of_files());
        list.unite(&of_contents);
        hidden.merge(HiddenValues::of_plan(first));
        if let Some(evidence) = evidence {
            list.add_all(&in_reading(evidence));
        }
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

/// The consent to a published table's losses: that of its first copy, of its rounds, and the policy's present `answers`.
#[must_use]
pub fn consent(first: &TableEvidence, of_rounds: &AcceptedLosses, answers: &[LossAnswer]) -> AcceptedLosses {
    let mut all = AcceptedLosses::new();
    all.extend(answers.iter().map(|answer| (answer.kind, LossConsent::Percent(answer.percent.unwrap_or(100)))));
    all.extend(&first.accepted_losses);
    all.extend(of_rounds);
    all
}

fn in_reading(evidence: &TableEvidence) -> Omissions {
    let mut list = evidence.skipped.clone();
    list.extend(evidence.changed_values());
    list
}

/// Adds what a round has found to the index.
pub(crate) fn add_round(index: &mut TableIndex, record: &RoundRecord) {
    if !record.is_rollback {
        super::sources::forget_omitted_files(index, &record.partitions);
    }
    if has_read_everything(record) {
        index.omissions.retain(|omission| omission.kind.is_of_files());
        index.hidden_values = HiddenValues::default();
        index.is_read_again = true;
    }
    index.omissions.unite(&record.omissions);
    index.hidden_values.extra_columns.extend(record.extra_columns.iter().cloned());
    index.accepted_losses.extend(&record.evidence.accepted_losses);
    let rules = record.rules.as_ref().unwrap_or(&index.rules);
    index.omissions.keep_window(rules.source.reading.window.as_deref());
    // Rows that a round replaces were read before, so their skipped parts would count twice.
    if has_read_everything(record) || record.rows_removed == 0 && !record.is_rollback {
        index.omissions.add_all(&in_reading(&record.evidence));
    } else {
        index.omissions.add_all(&in_reading(&record.evidence).uncounted());
    }
}

/// Whether every row of the table comes from this round's reading of the source.
fn has_read_everything(record: &RoundRecord) -> bool {
    let is_copy = !record.is_rollback && record.compacted_files.is_none();
    is_copy && has_read_all_rows(&record.evidence, record.table.rows) && record.postponed == 0
}

#[cfg(test)]
mod tests;
