//! Chooses the tables of a command by name and by filter, and names each table that the filter matches but the command skips.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use serde::Serialize;
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, TableName};
use skein_protocol::api::{Filter, MigrationRow, split_values};
use skein_protocol::stage::TableStage;

use crate::args::Choice;
use crate::client::{Client, ids};
use crate::output;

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

    /// Names the skipped tables on standard error. Fails with `if_empty` when no table is left.
    pub(crate) fn announced(self, if_empty: &str) -> Result<Self> {
        output::tell(&skipped_text(&self.skipped));
        if self.tables.is_empty() {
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

/// The filter of `choice`, unless it only names tables.
pub(crate) fn filter_of(choice: &Choice) -> Option<Filter> {
    let Choice { policy, team, code, label, text, .. } = choice.clone();
    let filter = Filter { policy, team, code, label, text, ..Filter::default() };
    (filter != Filter::default()).then_some(filter)
}

/// Whether its table is in the catalog, whatever phase a round has left it in.
pub(crate) fn is_published(row: &MigrationRow) -> bool {
    row.phase == Phase::Committed || row.follow.is_some() || row.stage >= Some(TableStage::Copied)
}

/// Why a command about followed or synced tables skips this one, if it does.
pub(crate) fn unless_published(row: &MigrationRow) -> Option<String> {
    if !is_published(row) {
        Some(format!("it is not published (phase {})", row.phase))
    } else if row.is_left_out() {
        Some("it was unfollowed, or its policy excludes it".to_owned())
    } else {
        None
    }
}

/// One paragraph for each reason, with the name of every table.
fn skipped_text(skipped: &[SkippedTable]) -> String {
    let by_reason = output::by_key(skipped.iter().map(|table| (table.why.as_str(), table.dataset.to_string())));
    let paragraph = |(why, names): (&str, Vec<String>)| {
        let count = output::number(names.len() as u64);
        let head = output::fitted(&format!("{count} skipped: {}\n", output::one_line(&names.join(", "))));
        head + &output::field("  why", 10, why)
    };
    by_reason.into_iter().map(paragraph).collect()
}

#[cfg(test)]
mod tests {
    use skein_model::ids::Generation;

    use super::*;

    #[test]
    fn every_skipped_table_is_named_beside_its_reason() {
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
        assert_eq!(
            text.split_whitespace().collect::<Vec<_>>().join(" "),
            "1 skipped: db.t0 why it is paused \
             8 skipped: db.t1, db.t2, db.t3, db.t4, db.t5, db.t6, db.t7, db.t8 why it is queued"
        );
    }
}
