//! The sentence above a table's actions that says where it stands.

use skein_ledger::{Migration, Phase};

/// `waits_for` is the end of the sentence "It waits for …".
#[must_use]
pub fn standing(table: &Migration, waits_for: Option<&str>) -> String {
    let name = if table.is_renamed() { &table.dataset } else { &table.target };
    match (table.phase, waits_for) {
        (Phase::Paused | Phase::Quarantined, _) => match table.from {
            _ if table.is_published() => format!("Stopped after it was published as {name}."),
            Some(from) => format!("Stopped while it was {}.", from.label()),
            None => "Stopped.".to_owned(),
        },
        (Phase::Committed, Some(what)) => format!("Published as {name}. Waits for {what}."),
        (_, Some(what)) => format!("Waits for {what}."),
        (Phase::Committed, _) => format!("Published as {name}."),
        (Phase::Compared, _) => {
            format!("{name} equals {} under the rules.", crate::stage::proved_source(table.published_window()))
        }
        (Phase::Execution | Phase::Validation, _) if table.compares => {
            "Skein reads both sides, and writes neither.".to_owned()
        }
        (Phase::Cancelled, _) if table.compares => "Cancelled. Neither side was changed.".to_owned(),
        (Phase::Cancelled, _) => "Cancelled. No row is visible, and the source was not changed.".to_owned(),
        (Phase::RolledBack, _) => format!("Its rows in {name} are gone, and the source was not changed."),
        (Phase::Preparation, _) => "Skein inspects the source, and makes a plan.".to_owned(),
        (Phase::Execution, _) => "Skein copies the rows. Nothing is visible yet.".to_owned(),
        (Phase::Validation, _) => "Skein checks the whole table before anybody sees it.".to_owned(),
        (Phase::Commit, _) => format!("No difference was found, and {name} is being published."),
        (Phase::RollingBack, _) => format!("{name} is being rolled back."),
        (Phase::Queued | Phase::Ready | Phase::Approval, _) => "It continues automatically.".to_owned(),
    }
}
