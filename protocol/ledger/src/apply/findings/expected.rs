//! Marks patterns of anomalies as expected, or takes the mark away.

use skein_model::anomaly::Pattern;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};

use crate::expected::ExpectedPattern;
use crate::{Answer, State};

/// Most patterns of one table. The oldest makes room.
const MAX_PATTERNS: usize = 500;

pub(in crate::apply) fn marked(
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
