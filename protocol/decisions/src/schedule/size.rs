//! Tells the tables whose work mostly waits from those whose work needs a slot's processor and memory.

use skein_ledger::definitions::Shared;
use skein_ledger::migration::Migration;
use skein_ledger::state::State;

const SMALL_BYTES: u64 = 4 << 20;
/// A retirement reads its table during its preparation, so a connection's whole budget of such tables must fit in memory.
const LIGHT_PREPARATION_BYTES: u64 = 16 << 20;

/// Whether the batches, validations and commits of the table may run beside the slots. Spark and witnesses can take hours even
/// for a small table.
#[must_use]
pub fn is_small(state: &State, migration: &Migration) -> bool {
    let Some(record) = state.record_of(migration) else { return false };
    let own = [&record.policy.source_connection, &record.policy.target_connection];
    let is_engine = |need: &Shared| matches!(need, Shared::Connection(name) if !own.contains(&name));
    migration.known_bytes().is_some_and(|bytes| bytes <= SMALL_BYTES) && !record.needs().iter().any(is_engine)
}

/// Whether the table's preparation may read or hold many bytes. A first plan may, because it is what finds out the size.
#[must_use]
pub fn has_heavy_preparation(migration: &Migration) -> bool {
    migration.known_bytes().is_none_or(|bytes| bytes > LIGHT_PREPARATION_BYTES)
}
