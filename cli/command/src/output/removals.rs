//! Tells of rounds that have removed rows, and how to undo them.

use serde::Serialize;
use skein_model::ids::TableName;
use skein_protocol::api::{RoundRemoval, RoundRow};

use crate::output;

const DETAIL_LINES: usize = 7;

/// A removal by one round of one table.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct TableRemoval {
    table: TableName,
    round: u64,
    #[serde(flatten)]
    removal: RoundRemoval,
}

impl TableRemoval {
    /// `options` end the command that undoes it, so that it finds the table's ledger.
    pub(crate) fn of(table: &TableName, round: &RoundRow, options: &str) -> Option<Self> {
        let mut removal = round.removal.clone()?;
        removal.undo = removal.undo.map(|command| command + options);
        Some(Self { table: table.clone(), round: round.number, removal })
    }

    fn sentence(&self) -> String {
        format!("Round {} of {} {}.", self.round, self.table, self.removal.summary)
    }
}

/// The sentence that a verdict gets.
pub(crate) fn verdict(removals: &[TableRemoval]) -> Option<String> {
    match removals {
        [] => None,
        [only] => Some(only.sentence()),
        several => {
            let rows = output::counted(several.iter().map(|one| one.removal.rows).sum(), "row");
            Some(format!("{} rounds removed {rows}.", several.len()))
        }
    }
}

/// The lines below that verdict.
pub(crate) fn details(removals: &[TableRemoval]) -> String {
    let block = |one: &TableRemoval| {
        let heading = if removals.len() > 1 { output::fitted(&format!("{}\n", one.sentence())) } else { String::new() };
        heading + &one.removal.undo.as_deref().map(undo_lines).unwrap_or_default()
    };
    output::limited(DETAIL_LINES, "removals", removals.iter().map(block))
}

/// The command is not wrapped, because people paste it.
pub(crate) fn undo_lines(command: &str) -> String {
    format!("To undo that round:\n  {}\n", output::one_line(command))
}

/// Says both on standard error, beside a document.
pub(crate) fn tell(removals: &[TableRemoval]) {
    if let Some(verdict) = verdict(removals) {
        output::note!("{verdict}");
        output::tell(&details(removals));
    }
}
