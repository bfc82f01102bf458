//! The part of `copy` for tables that an earlier command published: syncs, verifies and repairs them, and records what was checked.

use std::collections::BTreeMap;

use anyhow::Result;
use itertools::Itertools;
use serde::Serialize;
use skein_ledger::Phase;
use skein_ledger::tasks::Comparison;
use skein_model::ids::{MigrationId, TableName};
use skein_model::note::{Note, Notes};
use skein_protocol::api::{MigrationRow, RoundRow, SyncRequest, UnchangedTable, VerifyRequest};

use crate::client::Client;
use crate::commands::migrations::rounds;
use crate::commands::migrations::tasks::run_tasks;
use crate::output;
use crate::progress::Progress;

/// The node limits the time of each search, and gives no answer for the remaining tables.
const TABLES_PER_SEARCH: usize = 200;

/// How much of a table this command has found to be equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Checked {
    /// Every row of both sides.
    Rows,
    /// The source's listing, the manifests, and the length of each data file.
    Metadata,
    /// Every row of the target, but only the listing of some source files, because of an archive storage class.
    #[serde(rename = "metadata")]
    PartlyArchived,
    /// Nothing: its sync was refused.
    Nothing,
    /// Its sync or its verification did not end with an equal table.
    Failed,
}

/// The work of this command on one table that was published before it.
#[derive(Debug, Serialize)]
pub(super) struct Recheck {
    pub(super) target: TableName,
    pub(super) checked: Checked,
    /// Changes, damage and refusals, in order.
    pub(super) events: Vec<String>,
    /// The rounds that have removed rows.
    #[serde(skip)]
    pub(super) removals: Vec<RoundRow>,
    /// Whether the table has not changed, and its report has nothing that the result would mention.
    #[serde(skip)]
    pub(super) is_unremarkable: bool,
    /// Whether an interrupted command may have published it, and so has not printed the notes of its first copy.
    #[serde(skip)]
    pub(super) is_unreported: bool,
    /// The notes of its rounds, sorted by their sentences.
    #[serde(flatten)]
    pub(super) notes: Notes,
}

pub(super) type Rechecks = BTreeMap<MigrationId, Recheck>;
pub(super) type Unchanged = BTreeMap<MigrationId, UnchangedTable>;

/// Those of these tables in which the node finds no change on either side. Asking records nothing.
pub(super) fn unchanged(client: &Client, tables: &[MigrationId]) -> Result<Unchanged> {
    let mut unchanged = Unchanged::new();
    let mut progress = Progress::new();
    for (number, part) in tables.chunks(TABLES_PER_SEARCH).enumerate() {
        progress.show_share((number * TABLES_PER_SEARCH) as u64, tables.len() as u64, "looking for changes");
        let found: Vec<UnchangedTable> = client.post("/v1/unchanged", &SyncRequest { migrations: part.to_vec() })?;
        unchanged.extend(found.into_iter().map(|table| (table.migration, table)));
    }
    progress.end("");
    Ok(unchanged)
}

/// Syncs and verifies those of the `tables` that are not known to be `unchanged`: by every row if `reads_rows`.
pub(super) fn run(
    client: &Client,
    mut tables: Vec<MigrationRow>,
    unchanged: &Unchanged,
    reads_rows: bool,
    is_resumed: bool,
) -> Result<Rechecks> {
    let rounds_before = rounds::round_counts(&tables);
    let begin = |row: &MigrationRow| Recheck {
        target: row.target.clone(),
        checked: if unchanged.contains_key(&row.id) { Checked::Metadata } else { Checked::Failed },
        events: Vec::new(),
        removals: Vec::new(),
        is_unremarkable: unchanged.get(&row.id).is_some_and(|table| !table.may_have_remarks),
        is_unreported: is_resumed && rounds_before[&row.id] == 0,
        notes: Default::default(),
    };
    let mut rechecks: Rechecks = tables.iter().map(|row| (row.id, begin(row))).collect();
    tables.retain(|row| !unchanged.contains_key(&row.id));
    let (mut open, answer) = rounds::request(client, tables, true)?;
    for row in &open {
        let Some(recheck) = rechecks.get_mut(&row.id) else { continue };
        for round in rounds::rounds_after(client, row, rounds_before[&row.id])? {
            recheck.events.extend(changes(&round));
            recheck.notes.add_new(&round.notes);
            if round.removal.is_some() {
                recheck.removals.push(round);
            }
        }
        recheck.notes = sorted(std::mem::take(&mut recheck.notes));
    }
    let mut record = |id: MigrationId, checked: Checked, event: Option<String>| {
        rechecks.entry(id).and_modify(|recheck| {
            recheck.checked = checked;
            recheck.events.extend(event);
        });
    };
    for refused in answer.refused {
        record(refused.migration, Checked::Nothing, Some(format!("not checked: {}", refused.problem.why)));
    }
    // A sync pauses a table that has rows of others, so a repair removes none.
    open.retain(|row| row.phase == Phase::Committed);
    let depth = if reads_rows { Checked::Rows } else { Checked::Metadata };
    for repair in [false, true] {
        let request = |migrations| VerifyRequest { migrations, quick: !reads_rows, repair };
        let outcome = run_tasks(client, "/v1/verify", std::mem::take(&mut open), request)?;
        for refused in outcome.refused {
            record(refused.migration, Checked::Failed, Some(format!("not verified: {}", refused.problem.why)));
        }
        for row in outcome.done {
            let Some(verified) = row.follow.as_ref().and_then(|follow| follow.verified.as_ref()) else { continue };
            if verified.result == Comparison::Equal {
                record(row.id, depth, repair.then(|| "repaired from its source".to_owned()));
            } else {
                record(row.id, Checked::Failed, Some(verified.summary.clone()));
            }
            if verified.result == Comparison::Differs {
                open.push(row);
            }
        }
    }
    Ok(rechecks)
}

fn sorted(notes: Notes) -> Notes {
    notes.into_iter().sorted_by_cached_key(Note::to_string).collect()
}

/// The rows that a round added, removed and rejected, and the values that changed in reading.
fn changes(round: &RoundRow) -> Vec<String> {
    let rejects = round.evidence.rejects.iter().filter(|rejects| rejects.rows > 0);
    let rejected = rejects.map(|rejects| {
        format!("{} of the files that were read went to {}", output::counted(rejects.rows, "row"), rejects.table)
    });
    if round.snapshot.is_none() {
        return rejected.collect();
    }
    let before = (round.rows + round.rows_removed).saturating_sub(round.rows_added);
    let rows =
        format!("{}; it had {}, and has {}", round.summary, output::counted(before, "row"), output::number(round.rows));
    let columns = round.evidence.columns.iter();
    let values =
        columns.filter_map(|one| Some(format!("changed in reading, {}: {}", one.column, one.reading.misfits()?)));
    std::iter::once(rows).chain(rejected).chain(values).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_model::note::Warning;

    use super::*;

    #[test]
    fn the_notes_of_rounds_are_a_sorted_list_of_sentences_in_json() {
        let notes = ["b", "a"].into_iter().map(|text| Warning::Other { text: text.to_owned() }).collect();
        let target = TableName::new("db", "a");
        let recheck = Recheck {
            target,
            checked: Checked::Rows,
            events: Vec::new(),
            removals: Vec::new(),
            is_unremarkable: false,
            is_unreported: false,
            notes: sorted(notes),
        };
        assert_eq!(serde_json::to_value(&recheck).unwrap()["notes"], json!(["warning: a", "warning: b"]));
    }
}
