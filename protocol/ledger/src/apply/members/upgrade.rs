//! The time between the first start of a new release and the entry that raises the fleet's format.

use skein_wire::Format;

use crate::entry::Entry;
use crate::fold::Fold;
use crate::state::State;

/// The members that have not yet run a release with the newest format. A stopped member counts, because it could come back as it was.
pub(in crate::apply) fn pending(state: &State) -> Option<String> {
    if state.format() >= Format::NEWEST {
        return None;
    }
    let mut behind = Vec::new();
    for member in state.members.values() {
        let format = member.seat.reads();
        if member.standing.reads_ledger() && format < Format::NEWEST {
            let name = state.node_label(member.node);
            behind.push(format!("node {name} last ran {} (format {})", member.seat.program(), format.0));
        }
    }
    (!behind.is_empty()).then(|| {
        format!(
            "Skein {} (format {}) does no work until every node has it, and {}; start each with the new release, or remove a lost one \
             with `skein node remove`",
            env!("CARGO_PKG_VERSION"),
            Format::NEWEST.0,
            behind.join(", ")
        )
    })
}

/// Whether `entry` helps to finish an upgrade: nodes must come and go, and an operator must sign in to remove a lost one.
pub(in crate::apply) fn is_allowed_before(entry: &Entry) -> bool {
    matches!(
        entry,
        Entry::SessionOpened { .. }
            | Entry::SessionClosed { .. }
            | Entry::SessionsExpired { .. }
            | Entry::MemberAdmitted { .. }
            | Entry::MemberReplaced { .. }
            | Entry::MemberRemoved { .. }
            | Entry::DrainRequested { .. }
            | Entry::Scaled(_)
            | Entry::JoinTokenIssued { .. }
            | Entry::JoinTokenRevoked { .. }
            | Entry::AccessTokenRevoked { .. }
            | Entry::SignedIn { .. }
            | Entry::SignedOut { .. }
            | Entry::PersonSignedIn { .. }
            | Entry::PersonSignedOut { .. }
    )
}
