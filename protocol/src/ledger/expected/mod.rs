//! Anomalies that people have marked as expected. They belong to a table of a policy, so they outlive its runs and generations.

use serde::{Deserialize, Serialize};

use super::{Answer, Migration, State};
use crate::anomaly::Pattern;
use crate::ids::MigrationId;
use crate::problem::{Code, Problem};

/// Most patterns of one table. The oldest makes room.
const MAX_PATTERNS: usize = 500;

/// A pattern that is not raised again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedPattern {
    /// The deviation, at its greatest expected size.
    pub pattern: Pattern,
    /// Who marked it.
    pub by: String,
}

impl State {
    /// What is expected of a migration's table, and who said so.
    #[must_use]
    pub fn expected(&self, migration: &Migration) -> &[ExpectedPattern] {
        self.expected.get(&(migration.policy.clone(), migration.dataset.clone())).map_or(&[], Vec::as_slice)
    }

    /// The same without the names.
    #[must_use]
    pub fn expected_patterns(&self, migration: &Migration) -> Vec<Pattern> {
        self.expected(migration).iter().map(|one| one.pattern.clone()).collect()
    }
}

pub(super) fn marked(
    state: &mut State,
    actor: &str,
    id: MigrationId,
    (patterns, is_expected): (&[Pattern], bool),
) -> Result<Answer, Problem> {
    let unknown = || Problem::new(Code::NotFound, format!("migration {id}"), "there is none", "list the migrations");
    let migration = state.migration(id).ok_or_else(unknown)?;
    let (key, mut all) = ((migration.policy.clone(), migration.dataset.clone()), state.expected(migration).to_vec());
    for pattern in patterns {
        if !is_expected || !all.iter().any(|known| known.pattern.covers(pattern)) {
            all.retain(|known| !known.pattern.is_like(pattern));
            all.extend(is_expected.then(|| ExpectedPattern { pattern: pattern.clone(), by: actor.to_owned() }));
        }
    }
    all.drain(..all.len().saturating_sub(MAX_PATTERNS));
    if all == state.expected(migration) {
        return Ok(Answer::Unchanged);
    }
    state.expected.insert(key, all);
    Ok(Answer::Applied)
}
