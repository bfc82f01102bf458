//! Brings a published table to its policy's masks: one round rewrites it, and the next one removes its clear history.

use skein_decisions::lifecycle::drift::purge;
use skein_decisions::lifecycle::others::problems::target_modified;
use skein_ledger::tasks::TaskEnd;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::is_placed;
use skein_model::lifecycle::Output;
use skein_model::plan::rejects::PlannedRejects;

use crate::actors::work::{WorkError, Worker, defect};
use crate::lifecycle::published::Published;
use crate::lifecycle::{drift, masks};

impl Worker {
    pub(super) async fn apply_masks(&self, migration: &Migration, published: &Published) -> Result<Entry, WorkError> {
        let core = &self.core;
        let policy = core.ledger.read(|state| core.policy_of(migration, state));
        let policy = policy.ok_or_else(|| defect("its policy does not read back"))?;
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
        let mut problem = None;
        for request in former {
            let table = core.act(|plane| plane.load(request.connection.clone(), request.name.clone())).await?;
            let is_named = rules.table(Output::Rejects).is_some_and(|rejects| rejects.name == request.name);
            if !is_named && table.is_some_and(|table| table.uuid == PlannedRejects::uuid(request.migration)) {
                problem = Some(purge::surviving_rejects(&request.name));
            }
            // A catalog that chooses locations has dropped that table, and its folder is the catalog's to clean.
            if !is_placed(&request.table_location) && !requests.contains(&request) {
                requests.push(request);
            }
        }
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
        if problem.is_none() && migration.masking_round().is_some() {
            problem = masks::missing_in_guests(core, migration, &policy, &rules).await?;
        }
        Ok(problem.map_or_else(|| self.task_ended(TaskEnd::Masked), |problem| self.paused(problem)))
    }
}
