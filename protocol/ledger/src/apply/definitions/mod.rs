//! A node declares its connections and masking keys.

#[cfg(test)]
mod tests;

use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};

use super::Stamp;
use super::ownership::{self, Death};
use crate::definitions::Declaration;
use crate::entry::{Answer, Entry};
use crate::members::Standing;
use crate::state::State;

pub(super) fn declared(
    state: &mut State,
    stamp: Stamp<'_>,
    node: NodeId,
    declaration: &Declaration,
) -> Result<Answer, Problem> {
    if !state
        .member(node)
        .is_some_and(|member| member.standing == Standing::Active && member.session == declaration.session)
    {
        let what = format!("the declaration of node {node}");
        return Err(Problem::new(Code::NoSession, what, "its session is over", "nothing: the node declares again"));
    }
    if state.definitions.declaration(node) == Some(declaration) {
        return Ok(Answer::Unchanged);
    }
    state.definitions.declare(node, declaration.clone());
    state.definitions.settle(&state.members);
    ownership::rehome(state, stamp, &Death::none());
    Ok(Answer::Applied)
}

/// A member that is gone may have been the last one with the old definition. A node that opens a session can replace another.
pub(super) fn after_entry(state: &mut State, stamp: Stamp<'_>, entry: &Entry) {
    let changes_members = matches!(
        entry,
        Entry::SessionOpened { .. }
            | Entry::SessionClosed { .. }
            | Entry::SessionsExpired { .. }
            | Entry::MemberRemoved { .. }
    );
    if changes_members && state.definitions.settle(&state.members) {
        ownership::rehome(state, stamp, &Death::none());
    }
}
