//! Has a catalog that chooses locations create a run's tables before their first file, and drops those that stay empty.

use std::sync::Arc;

use skein_decisions::guard;
use skein_decisions::machine::reserving::{ReserveVerdict, reserve_verdict};
use skein_ledger::migration::RunKind;
use skein_model::data_plane::{Failure, LoadedTable, ReplaceRequest, Reservation, ReserveRequest};
use skein_model::plan::change::is_placed;
use skein_model::plan::{Plan, PlanTarget};

use super::{Effect, Goal, Sent, Verdict};
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    pub(in crate::work) async fn reserve_tables(&self, plan: &Arc<Plan>) -> Result<(), WorkError> {
        let reserve = || async {
            let fence = self.context.fence;
            let first_run = self.migration()?.earlier.map_or(fence.run, |earlier| earlier.first_run);
            let expects_free_name = self.context.kind == RunKind::First && first_run == fence.run;
            let plans = [plan.base().is_none().then(|| plan.clone()), plan.of_rejects().map(Arc::new)];
            for plan in plans {
                let Some(plan) = plan.filter(|plan| is_placed(&plan.target.location)) else { continue };
                let reservation =
                    Reservation::of(fence.migration, self.context.created_at, first_run, fence.run, &plan.target);
                self.commit(Reserved { request: ReserveRequest { plan, reservation }, expects_free_name }).await?;
            }
            Ok::<(), WorkError>(())
        };
        if !placed_tables(plan).is_empty() {
            Box::pin(self.run_cells.reserved.get_or_try_init(reserve)).await?;
        }
        Ok(())
    }

    /// Afterwards no late commit of this run can publish a new table.
    pub(in crate::work) async fn release_tables(&self, plan: &Plan) -> Result<(), WorkError> {
        for table in placed_tables(plan) {
            Box::pin(self.commit(Released(table))).await?;
        }
        Ok(())
    }

    pub(super) fn has_reserved(&self, found: &LoadedTable) -> bool {
        found
            .reservation()
            .is_some_and(|present| present.belongs_to(self.context.id, self.context.created_at, self.context.fence.run))
    }

    async fn load_table(&self, table: &PlanTarget) -> Result<Option<LoadedTable>, Failure> {
        self.core.act(|plane| plane.load(table.connection.clone(), table.name.clone())).await
    }
}

fn placed_tables(plan: &Plan) -> Vec<&PlanTarget> {
    let rejects = plan.rejects.iter().map(|rejects| &rejects.target);
    std::iter::once(&plan.target).chain(rejects).filter(|table| is_placed(&table.location)).collect()
}

fn drop_table(table: &PlanTarget, expected: String) -> Verdict<()> {
    Verdict::Send(Effect::Replace(ReplaceRequest {
        connection: table.connection.clone(),
        name: table.name.clone(),
        expected,
        replacement: None,
    }))
}

/// The name with a table that the run may write to.
struct Reserved {
    request: ReserveRequest,
    /// A creation fails if the name is taken, so it needs no load first where it is likely to succeed.
    expects_free_name: bool,
}

impl Goal for Reserved {
    type End = ();

    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<()>, WorkError> {
        if std::mem::take(&mut self.expects_free_name) {
            return Ok(Verdict::Send(Effect::Reserve(self.request.clone())));
        }
        let table = &self.request.plan.target;
        let found = worker.load_table(table).await?;
        let earlier = worker.context.tombstone.as_ref();
        Ok(match reserve_verdict(&self.request.reservation, &table.name, found.as_ref(), earlier, worker.core.now())? {
            ReserveVerdict::Ready => {
                if let Some(found) = found {
                    let plan = &self.request.plan;
                    guard::check_placement(plan, &found.metadata_location, &worker.core.surroundings(plan))
                        .map_err(Failure::permanent)?;
                    worker.run_cells.note_folders(&table.name, found.folders.as_ref());
                }
                Verdict::End(())
            }
            ReserveVerdict::Create => Verdict::Send(Effect::Reserve(self.request.clone())),
            ReserveVerdict::Drop(expected) => drop_table(table, expected),
            ReserveVerdict::Wait(problem) => return Err(WorkError::Later(problem)),
        })
    }
}

/// The name without a reservation of this run.
struct Released<'a>(&'a PlanTarget);

impl Goal for Released<'_> {
    type End = ();

    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<()>, WorkError> {
        let own = worker.load_table(self.0).await?.filter(|found| worker.has_reserved(found));
        Ok(own.map_or(Verdict::End(()), |found| drop_table(self.0, found.metadata_location)))
    }
}
