//! Chooses the tables of a command by name and by filter, and says which of the filter's tables the command skips.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use serde::Serialize;
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_protocol::api::{Filter, MigrationRow, Preview, PreviewRequest, Verb, split_values};

use crate::args::Choice;
use crate::client::{Client, ids};
use crate::output;

/// More tables are read from their policies' lists.
const READ_SINGLY: usize = 10;
/// The lines that the skipped tables may take.
const SKIPPED_LINES: usize = 6;

/// A table that a command's filter matches, and that the command leaves as it is.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SkippedTable {
    pub(crate) migration: MigrationId,
    pub(crate) dataset: TableName,
    pub(crate) target: TableName,
    pub(crate) why: String,
    /// Whether it lacks rows that were written after its cut-over.
    pub(crate) lacks_rows: bool,
    /// Whether it is published, and neither stopped nor waiting for a person.
    #[serde(skip)]
    pub(crate) is_at_rest: bool,
}

impl SkippedTable {
    pub(crate) fn new(row: &MigrationRow, why: String) -> Self {
        let why = match row.missing_rows() {
            Some(missing) => format!("{why}, and {}", missing.summary),
            None => why,
        };
        Self {
            migration: row.id,
            dataset: row.dataset.clone(),
            target: row.present_name().clone(),
            why,
            lacks_rows: row.missing_rows().is_some(),
            is_at_rest: row.phase == Phase::Committed,
        }
    }
}

/// The tables that a command acts on, and those that it skips.
#[derive(Debug)]
pub(crate) struct Selection {
    pub(crate) tables: Vec<MigrationRow>,
    pub(crate) skipped: Vec<SkippedTable>,
}

impl Selection {
    /// Reads the tables of `choice`. `why_skipped` is asked only about the filter's tables: the node answers for a named one.
    pub(crate) fn read(
        client: &Client,
        choice: &Choice,
        why_skipped: impl Fn(&MigrationRow) -> Option<String>,
    ) -> Result<Self> {
        Self::read_in_phases(client, choice, None, why_skipped)
    }

    /// The same, with the node's verdict on each table. A table that the action is meant for is never skipped, so that the
    /// command fails if it is refused.
    pub(crate) fn allowing(client: &Client, choice: &Choice, action: Verb) -> Result<Self> {
        let mut reasons = BTreeMap::new();
        if let Some(filter) = filter_of(choice) {
            let request = PreviewRequest { action, migrations: Vec::new(), filter: Some(filter) };
            let Preview { refused, skipped, .. } = client.post("/v1/actions/preview", &request)?;
            let skipped = BTreeSet::from_iter(skipped);
            for group in refused {
                let ids = group.migrations.iter().filter(|id| skipped.contains(id));
                reasons.extend(ids.map(|id| (*id, group.problem.why.clone())));
            }
        }
        Self::read(client, choice, |row| reasons.get(&row.id).cloned())
    }

    /// The same, with `phases` as one more filter.
    pub(crate) fn read_in_phases(
        client: &Client,
        choice: &Choice,
        phases: Option<String>,
        why_skipped: impl Fn(&MigrationRow) -> Option<String>,
    ) -> Result<Self> {
        let mut selection = Self { tables: Vec::new(), skipped: Vec::new() };
        for name in &choice.migrations {
            selection.tables.push(client.migration(name)?.row);
        }
        let Some(filter) = filter_of(choice) else { return Ok(selection) };
        let named: BTreeSet<MigrationId> = ids(&selection.tables);
        let matching = client.all_migrations(&Filter { phase: phases, ..filter }.parameters())?;
        if matching.is_empty() {
            for policy in choice.policy.iter().flat_map(|values| split_values(values)) {
                client.require_policy(&policy)?;
            }
        }
        for row in matching.into_iter().filter(|row| !named.contains(&row.id)) {
            match why_skipped(&row) {
                Some(why) => selection.skipped.push(SkippedTable::new(&row, why)),
                None => selection.tables.push(row),
            }
        }
        Ok(selection)
    }

    /// Fails with `if_empty` when no table is left, after naming the skipped ones.
    pub(crate) fn required(self, if_empty: &str) -> Result<Self> {
        if self.tables.is_empty() {
            output::tell(&skipped_text(&self.skipped));
            output::document(&serde_json::json!({ "skipped": self.skipped }))?;
            bail!("{if_empty}");
        }
        Ok(self)
    }
}

/// An answer as a document that also lists the skipped tables.
#[derive(Debug, Serialize)]
pub(crate) struct WithSkipped<'a, T> {
    #[serde(flatten)]
    pub(crate) answer: &'a T,
    pub(crate) skipped: &'a [SkippedTable],
}

/// The present rows of these tables.
pub(super) fn read_again(client: &Client, rows: &[MigrationRow]) -> Result<Vec<MigrationRow>> {
    if rows.len() <= READ_SINGLY {
        return rows.iter().map(|row| Ok(client.migration(row.id)?.row)).collect();
    }
    let (ids, policies): (BTreeSet<MigrationId>, BTreeSet<&PolicyName>) =
        rows.iter().map(|row| (row.id, &row.policy)).unzip();
    let mut found = Vec::new();
    for policy in policies {
        let all = client.all_migrations(&[("policy", policy.0.clone()), ("superseded", "true".to_owned())])?;
        found.extend(all.into_iter().filter(|row| ids.contains(&row.id)));
    }
    Ok(found)
}

/// The filter of `choice`, unless it only names tables.
pub(crate) fn filter_of(choice: &Choice) -> Option<Filter> {
    let Choice { policy, team, code, label, text, .. } = choice.clone();
    let filter = Filter { policy, team, code, label, text, ..Filter::default() };
    (filter != Filter::default()).then_some(filter)
}

/// Why a command about followed or synced tables skips this one, if it does.
pub(crate) fn unless_published(row: &MigrationRow) -> Option<String> {
    if !row.is_published() {
        Some(format!("it is not published, but {}", row.state()))
    } else if row.is_left_out() {
        Some("it was unfollowed, or its policy excludes it".to_owned())
    } else {
        None
    }
}

/// One entry for each reason.
pub(crate) fn skipped_text(skipped: &[SkippedTable]) -> String {
    let entry = |(why, names): (&str, Vec<&TableName>)| {
        output::fitted(&format!("{} skipped: {} ({why})\n", output::number(names.len() as u64), output::some_of(names)))
    };
    let by_reason = output::largest_first(skipped.iter().map(|table| (table.why.as_str(), &table.dataset)));
    output::limited(SKIPPED_LINES, "reasons", by_reason.into_iter().map(entry))
}

#[cfg(test)]
mod tests {
    use skein_model::ids::Generation;

    use super::*;

    #[test]
    fn skipped_tables_are_grouped_by_their_reason() {
        let skipped = |number: u32| {
            let dataset = TableName::new("db", format!("t{number}"));
            let why = if number == 0 { "it is paused" } else { "it is queued" };
            let migration = MigrationId::derive(&"p".into(), Generation(1), &dataset);
            SkippedTable {
                migration,
                target: dataset.clone(),
                dataset,
                why: why.to_owned(),
                lacks_rows: false,
                is_at_rest: false,
            }
        };
        let text = skipped_text(&Vec::from_iter((0..=8).map(skipped)));
        assert_eq!(text, "8 skipped: db.t1, db.t2, db.t3 and 5 more (it is queued)\n1 skipped: db.t0 (it is paused)\n");
    }
}
