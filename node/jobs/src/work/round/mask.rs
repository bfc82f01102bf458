//! Brings a published table to its policy's masks: one round rewrites it, and the next one removes its clear history. A copy
//! that was rolled back or cancelled only loses its clear files.

use std::ops::ControlFlow;

use skein_decisions::ownership::others::problems::target_modified;
use skein_decisions::round::drift::purge;
use skein_ledger::outage::BlockedJob;
use skein_ledger::tasks::{MaskStatus, TaskEnd};
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::PurgeRequest;
use skein_model::ids::TableName;
use skein_model::plan::change::is_placed;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::problem::Problem;
use skein_model::round::Output;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::planning::{drift, masks};
use skein_node_runtime::published::Published;

use crate::job::{End, JobError};
use crate::work::error::WorkError;
use crate::work::{Worker, defect};

impl Worker {
    pub(super) async fn apply_masks(&self, migration: &Migration, published: &Published) -> Result<Entry, WorkError> {
        let core = &self.core;
        let policy = self.require_policy(migration)?;
        let table = drift::try_compare(core, migration.clone(), policy.clone()).await?;
        if !table.unmasked.is_empty() {
            return self.plan_round(migration, published).await;
        }
        let first = migration.first_plan().ok_or_else(|| defect("it has published nothing"))?;
        let first = core.executable_root(first.hash).await?;
        let mut rules = drift::rules_in_force(core, migration, first.clone()).await?.plan;
        rules.change = first.change;

        let mut requests = purge::requests(migration, &rules);
        let mut former = Vec::new();
        for plan in drift::withdrawn_plans(core, migration).await? {
            former.extend(purge::requests_for_former_tables(migration, &rules, &plan));
        }
        for (earlier, plan) in drift::clear_copies(core, migration, &policy, &rules).await? {
            former.extend(purge::requests(&earlier, &plan));
        }
        let rejects = rules.table(Output::Rejects).map(|rejects| &rejects.name);
        let mut problem = self.add_former(&mut requests, former, rejects).await?;
        if !requests.is_empty() {
            let head = published.head(core).await?.filter(|head| head.uuid == published.uuid && !head.is_misreported);
            let Some(head) = head else {
                return Ok(
                    self.paused(target_modified(&published.name, "the catalog no longer has it as it was published"))
                );
            };
            if let Some(problem) = published.forgotten_handover(core, &head) {
                return Ok(self.paused(problem));
            }
        }
        for request in requests {
            problem = problem.or(self.purge(request).await?);
        }
        if problem.is_none()
            && migration.masking_round().is_some()
            && let Some(head) = published.head(core).await?
        {
            problem = masks::missing_in_others(core, &policy, &rules, &head.ownership).await?;
        }
        Ok(problem.map_or_else(|| self.task_ended(TaskEnd::Masked), |problem| self.paused(problem)))
    }

    /// Deletes the clear files of an abandoned migration, and of its policy's earlier copies.
    pub(in crate::work) async fn purge_abandoned(&self, migration: &Migration) -> Result<End, JobError> {
        if migration.mask_status == Some(MaskStatus::Due) {
            // The purge begins with the end of a collection, and only then reads the policy.
            return self.close(Entry::Collected { fence: self.context.fence, files: 0, bytes: 0 }).await;
        }
        let cause = match self.purge_copies(migration).await {
            Ok(remains) => remains,
            Err(WorkError::Failed(failure)) => match self.wait_out(BlockedJob::Cleanup, failure).await {
                ControlFlow::Break(end) => return end,
                ControlFlow::Continue(failure) => Some(failure.problem),
            },
            Err(WorkError::Document(DocumentError::Bad(problem))) => Some(problem),
            Err(error) => return self.finish_cleanup(Err(error)).await,
        };
        // A lake that is not mounted looks like one without clear files.
        if let Err(gone) = self.core.require_lake(&self.context.target_connection).await {
            return self.cleanup_failed(gone).await;
        }
        let entry = match cause {
            Some(cause) => self.task_refused(purge::of_abandoned(migration.id, &migration.target, cause)),
            None => self.task_ended(TaskEnd::Masked),
        };
        self.close(entry).await
    }

    async fn purge_copies(&self, migration: &Migration) -> Result<Option<Problem>, WorkError> {
        let core = &self.core;
        let policy = core.ledger.read(|state| core.parsed_policy(state.record_of(migration)?));
        let policy = policy.ok_or_else(|| defect("its policy does not read back"))?;
        let copies = drift::clear_abandoned_copies(core, migration, &policy).await?;
        let former = copies.iter().flat_map(|(copy, plan)| purge::requests(copy, plan)).collect();
        let mut requests = Vec::new();
        let mut problem = self.add_former(&mut requests, former, None).await?;
        for request in requests {
            problem = problem.or(self.purge(request).await?);
        }
        Ok(problem)
    }

    /// Adds the requests for `former` tables. Returns the problem of a table of rejects that has survived its rollback, unless it
    /// is the present table of `rejects`.
    async fn add_former(
        &self,
        requests: &mut Vec<PurgeRequest>,
        former: Vec<PurgeRequest>,
        rejects: Option<&TableName>,
    ) -> Result<Option<Problem>, WorkError> {
        let mut problem = None;
        for request in former {
            let table = self.core.act(|plane| plane.load(request.connection.clone(), request.name.clone())).await?;
            let is_named = rejects == Some(&request.name);
            if !is_named && table.is_some_and(|table| table.uuid == PlannedRejects::uuid(request.migration)) {
                problem = Some(purge::surviving_rejects(&request.name));
            }
            // A catalog that chooses locations has dropped that table, and its folder is the catalog's to clean.
            if !is_placed(&request.table_location) && !requests.contains(&request) {
                requests.push(request);
            }
        }
        Ok(problem)
    }
}
