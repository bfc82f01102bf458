//! What a caller sees: the policies and migrations of the teams that its token holds for.
//!
//! What a caller does not see is answered as if it did not exist.

use std::collections::BTreeSet;

use skein_ledger::access::{Permission, Rights};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{ConnectionName, MigrationId, PolicyName, TableName};
use skein_model::problem::{Code, Problem};
use skein_node_config::Config;
use skein_protocol::api::RefusedAction;

use super::auth::Caller;
use crate::error::ApiError;

/// Whether a policy is seen.
pub fn sees_policy(rights: &Rights, record: &PolicyRecord) -> bool {
    rights.cover(&record.policy.owner)
}

/// The policy of this name, if it is seen.
pub fn visible_policy<'a>(state: &'a State, rights: &Rights, name: &PolicyName) -> Option<&'a PolicyRecord> {
    state.policies().get(name).filter(|record| sees_policy(rights, record))
}

/// The policies that are seen.
pub fn visible_policies<'a>(state: &'a State, rights: &Rights) -> impl Iterator<Item = &'a PolicyRecord> {
    state.policies().values().filter(move |record| sees_policy(rights, record))
}

/// The policy of this name. One that the caller does not see is reported as absent.
pub fn seen_policy<'a>(state: &'a State, rights: &Rights, name: &PolicyName) -> Result<&'a PolicyRecord, ApiError> {
    let seen = visible_policy(state, rights, name);
    seen.ok_or_else(|| ApiError::not_found(format!("policy {name}"), "list the policies"))
}

/// Whether a migration is seen.
pub fn sees(state: &State, rights: &Rights, migration: &Migration) -> bool {
    rights.teams.is_none() || state.record_of(migration).is_some_and(|record| sees_policy(rights, record))
}

/// Whether a migration's plan waits for one of the caller's teams, because that protects its source.
pub fn awaits(rights: &Rights, migration: &Migration) -> bool {
    migration.open_review().is_some_and(|review| review.awaited.keys().any(|team| rights.cover(team)))
}

/// Whether a migration has ever waited for one of the caller's teams. The caller can then open it by its id.
pub(crate) fn reviews(rights: &Rights, migration: &Migration) -> bool {
    migration.review.as_ref().is_some_and(|review| review.reviewers.iter().any(|team| rights.cover(team)))
}

/// The source tables that a person at a portal does not see, because only other teams migrate them.
///
/// This holds only for a connection without access rules, of which an operator's token sees all tables.
pub(crate) fn hidden_tables(
    state: &State,
    config: &Config,
    caller: &Caller,
    connection: &ConnectionName,
) -> BTreeSet<TableName> {
    let Some(grants) = caller.grants.as_ref().filter(|_| config.rules_of(connection).access.is_none()) else {
        return BTreeSet::new();
    };
    let rights = grants.with(Permission::Read);
    let tables = |seen: bool| -> BTreeSet<&TableName> {
        let records = state.policies().values().filter(|record| record.policy.source_connection == *connection);
        let ids = records.filter(|record| sees_policy(&rights, record) == seen).flat_map(|record| &record.migrations);
        // A table that was selected by mistake is released by cancelling its migration.
        let migrations = ids.filter_map(|id| state.migration(*id)).filter(|one| seen || one.phase != Phase::Cancelled);
        migrations.flat_map(Migration::datasets).collect()
    };
    tables(false).difference(&tables(true)).map(|table| (*table).clone()).collect()
}

/// Those of `items` that pass `check`, and refusals of the others. What is not seen does not exist.
pub(crate) fn sort_out<T>(
    state: &State,
    rights: &Rights,
    items: Vec<T>,
    id: impl Fn(&T) -> MigrationId,
    mut check: impl FnMut(&T, &PolicyRecord, &Migration) -> Result<(), Problem>,
) -> (Vec<T>, Vec<RefusedAction>) {
    let (mut allowed, mut refused) = (Vec::with_capacity(items.len()), Vec::new());
    for item in items {
        let migration = id(&item);
        let found = state.migration(migration).and_then(|found| Some((found, state.policies().get(&found.policy)?)));
        let outcome = match found {
            Some((found, record)) if sees_policy(rights, record) || reviews(rights, found) => {
                check(&item, record, found).map_err(|problem| problem.of(&found.dataset))
            }
            _ => Err(unknown(migration)),
        };
        match outcome {
            Ok(()) => allowed.push(item),
            Err(problem) => refused.push(RefusedAction { migration, problem }),
        }
    }
    (allowed, refused)
}

fn unknown(migration: MigrationId) -> Problem {
    let what = format!("migration {migration}");
    Problem::new(Code::NotFound, what, "there is no such migration", "list the migrations")
}
