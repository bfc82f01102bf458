//! Keeps a table away from a name while an earlier request to drop that name may still arrive. A REST catalog and a Hive
//! Metastore drop whatever has the name at that moment.
//!
//! The ledger does not record drops. For example, node A sends the drop of a tombstone and dies, and node B takes over. If B finds
//! the name free, the drop has arrived. If B still finds the tombstone, the drop may be on its way, and would hit the table that B
//! puts in the tombstone's place. So B replaces nothing until `node.tombstoneSeconds` after its first job for that migration.
//! Like a tombstone, this assumes that no request travels for longer.

use std::time::Duration;

use skein_decisions::machine::publishing::{DropTurn, drop_turn, has_finished_publishing, may_be_dropping};
use skein_ledger::Migration;
use skein_model::connection::Connection;
use skein_model::data_plane::{Failure, Outcome};
use skein_model::problem::{Code, Problem};

use crate::work::Worker;

/// Notes a drop if its job is aborted during the call, for example by a cancellation. The request travels on without the job.
struct DropUnderWay<'a> {
    worker: &'a Worker,
    has_returned: bool,
}

impl Drop for DropUnderWay<'_> {
    fn drop(&mut self) {
        if !self.has_returned && self.worker.has_unconditional_drops() {
            self.worker.note_drop();
        }
    }
}

impl Worker {
    /// Makes a call that drops a name.
    pub(in crate::work) async fn send_drop<T>(&self, call: impl Future<Output = T>) -> T {
        let mut under_way = DropUnderWay { worker: self, has_returned: false };
        let result = call.await;
        under_way.has_returned = true;
        result
    }

    fn note_drop(&self) {
        self.core.drops.lock().note(&self.context.target_connection, &self.context.target, self.latest_arrival());
    }

    /// Returns a call's result once a drop that it left unanswered can no longer arrive.
    pub(in crate::work) async fn outlast_drop<T>(&self, result: Result<T, Failure>) -> Result<T, Failure> {
        match result {
            Err(failure) if failure.outcome == Outcome::DropInFlight => {
                self.note_drop();
                self.await_drops().await;
                Err(Failure { outcome: Outcome::Unknown, ..failure })
            }
            result => result,
        }
    }

    pub(super) async fn await_drops(&self) {
        let (core, context) = (&self.core, &self.context);
        let now = core.monotonic();
        let remaining = core.drops.lock().remaining(&context.target_connection, &context.target, now);
        if let Some(wait) = remaining {
            tracing::warn!(
                table = %context.target,
                seconds = wait.as_secs(),
                "the catalog did not answer a request to drop the table; waiting until the request can no longer arrive"
            );
            tokio::time::sleep(wait).await;
        }
    }

    /// Every job begins with this call, so that the first of an epoch sees the migration as its earlier owner left it.
    pub(in crate::work) fn inherit_drops(&self) {
        if !self.has_unconditional_drops() {
            return;
        }
        let is_suspect = self.core.migration_is(self.context.id, may_be_dropping);
        let until = if is_suspect { self.latest_arrival() } else { Duration::ZERO };
        self.core.drops.lock().inherit(self.context.fence, until);
    }

    /// For a rollback that has changed nothing yet, and so has sent no drop: only an unfinished publication can have left one.
    pub(super) fn forget_arrived_drops(&self) {
        if self.core.migration_is(self.context.id, has_finished_publishing) {
            self.core.drops.lock().clear_inherited(self.context.fence);
        }
    }

    /// Refuses to replace or remove what has the name while a drop of an earlier owner may arrive, or while another migration of
    /// the target removes its tombstone.
    pub(super) fn require_no_drop_of_others(&self) -> Result<(), Problem> {
        self.require_no_other_drop(|own, other| self.turn(other, own).is_some_and(|turn| turn != DropTurn::Successor))
    }

    /// The same for the removal of the migration's own tombstone, which another migration may be replacing.
    pub(in crate::work) fn require_no_drop_of_tombstone(&self) -> Result<(), Problem> {
        self.require_no_other_drop(|own, other| self.turn(own, other).is_some_and(|turn| turn != DropTurn::Holder))
    }

    fn turn(&self, holder: &Migration, successor: &Migration) -> Option<DropTurn> {
        drop_turn(holder, successor, self.core.now(), self.core.config.tombstone_millis)
    }

    /// `must_wait` is asked about this migration and each other migration of its target.
    fn require_no_other_drop(&self, must_wait: impl Fn(&Migration, &Migration) -> bool) -> Result<(), Problem> {
        if !self.has_unconditional_drops() {
            return Ok(());
        }
        let (core, context) = (&self.core, &self.context);
        let is_inherited = core.drops.lock().inherited_until(context.id) > core.monotonic();
        let has_rival = core.ledger.read(|state| {
            let Some(own) = state.migration(context.id) else { return false };
            let mut same_target = state.with_target(&context.target_connection, &context.target);
            same_target.any(|other| other.id != own.id && must_wait(own, other))
        });
        if is_inherited || has_rival {
            return Err(self.drop_may_arrive());
        }
        Ok(())
    }

    fn drop_may_arrive(&self) -> Problem {
        let why = "an earlier request to drop this name may still reach the catalog";
        let next = "nothing: it is retried after node.tombstoneSeconds";
        Problem::new(Code::CatalogUnavailable, format!("target {}", self.context.target), why, next)
    }

    fn has_unconditional_drops(&self) -> bool {
        match self.core.config.connections.get(&self.context.target_connection) {
            Some(Connection::Iceberg(lake)) => lake.rest.is_some() || lake.hive.is_some(),
            _ => false,
        }
    }

    /// The monotonic time by which a request that is sent now has arrived, if it ever does.
    fn latest_arrival(&self) -> Duration {
        self.core.monotonic() + Duration::from_millis(self.core.config.tombstone_millis)
    }
}
