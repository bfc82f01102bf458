//! Records the totals of an assessment.

use crate::assessed::{AssessedDatabase, MAX_DATABASES};
use crate::{Answer, State};

/// Applies [`crate::Entry::Assessed`].
pub(in crate::apply) fn record_assessment(state: &mut State, databases: &[AssessedDatabase]) -> Answer {
    state.assessed.extend(databases.iter().map(|one| ((one.connection.clone(), one.database.clone()), one.clone())));
    if state.assessed.len() > MAX_DATABASES {
        let mut all = Vec::from_iter(std::mem::take(&mut state.assessed));
        all.sort_by_key(|(_, one)| std::cmp::Reverse(one.at_millis));
        state.assessed.extend(all.into_iter().take(MAX_DATABASES));
    }
    Answer::Applied
}
