//! A published table leaves the care of its policy, and returns to it. Its rows stay as they are.

use skein_model::ids::MigrationId;
use skein_policy::Policy;
use skein_wire::Format;

use crate::apply::{Stamp, rounds, tasks};
use crate::entry::AppliedPolicy;
use crate::following::LeftOut;
use crate::migration::Migration;
use crate::migration::history::HistoryEvent;
use crate::state::State;

/// Why a person cannot leave a table out now, and the way on.
pub(super) fn obstacle(migration: &Migration) -> Option<(&'static str, &'static str)> {
    if migration.is_handed_over() {
        Some(("it is handed over", "`skein retire` ends its probation"))
    } else if migration.round().is_some() && migration.intent.is_some() {
        Some(("a round of it is being committed", "ask again in a moment, or resume it if it is paused"))
    } else {
        None
    }
}

pub(super) fn leave(state: &mut State, stamp: Stamp<'_>, id: MigrationId, reason: &str) {
    state.change(id, stamp, |migration| {
        // A table with missing documents may be left out while a commit is in doubt. The files of that round must stay.
        if migration.round().is_none() || migration.intent.is_none() {
            rounds::discard(migration);
            tasks::give_up(migration, "the table is no longer followed");
            // Otherwise the revert of a failed hand-over would wait for ever for a table without its documents.
            if migration.handover().is_none() {
                migration.following.get_or_insert_default().revert = None;
            }
        }
        mark(migration, migration.left_out().unwrap_or(LeftOut::ByRequest));
        None
    });
    state.tell(id, stamp, HistoryEvent::Unfollowed { reason: reason.to_owned() });
}

pub(super) fn come_back(state: &mut State, stamp: Stamp<'_>, id: MigrationId, event: HistoryEvent) {
    state.change(id, stamp, |migration| {
        migration.following.get_or_insert_default().left_out = None;
        None
    });
    state.tell(id, stamp, event);
}

fn mark(migration: &mut Migration, why: LeftOut) {
    let following = migration.following.get_or_insert_default();
    following.left_out = Some(why);
    following.lag.problem = None;
    following.lag.overdue_since = None;
    // A sync that waits would open the round again that was just given up.
    if following.round.is_none() {
        following.syncs_answered = following.syncs_requested;
    }
}

/// Leaves out the published tables that a policy's new version does not select, and takes back those that it selects again.
pub(in crate::apply) fn by_selection(
    state: &mut State,
    stamp: Stamp<'_>,
    policy: &AppliedPolicy,
    kept: &[MigrationId],
) {
    if stamp.format < Format::PROGRAMME || kept.is_empty() {
        return;
    }
    let Ok(Policy { spec, .. }) = serde_json::from_str(&policy.document) else { return };
    for id in kept {
        let Some(table) = state.migrations.get(id).filter(|table| table.is_published()) else { continue };
        let is_selected = table.datasets().any(|dataset| spec.source.selects(dataset));
        let is_excluded = table.left_out() == Some(LeftOut::Excluded);
        if is_selected && is_excluded {
            come_back(state, stamp, *id, HistoryEvent::SelectedAgain);
        } else if !is_selected && !is_excluded && !table.is_handed_over() {
            state.change(*id, stamp, |migration| {
                mark(migration, LeftOut::Excluded);
                Some(HistoryEvent::Excluded)
            });
        }
    }
}
