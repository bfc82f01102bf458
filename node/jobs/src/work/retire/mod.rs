//! Retires the source of a table that was handed over, and drops its entry.

use skein_decisions::retire::{HandoverFacts, Inventory, RetirementRecord};
use skein_ledger::access::Rights;
use skein_ledger::tasks::TaskEnd;
use skein_ledger::{Entry, Migration};
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, SourceEntry};
use skein_node_runtime::published::{FollowError, Published};
use skein_node_runtime::retire::probation;
use skein_node_runtime::retire::{self, FactsFor, inventory};

use super::Worker;
use super::error::WorkError;

impl Worker {
    /// The folders are recorded first, and the entry is dropped by the next task: afterwards nothing names them.
    pub(in crate::work) async fn retire(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, WorkError> {
        let core = &self.core;
        let inventory = inventory::since(core, migration.retirement_requested_at()).await;
        let tables = retire::facts(core, migration, published, FactsFor::Retirement).await?;
        if let Some(alert) = probation::alert(core, migration, &tables).await {
            return Ok(alert);
        }
        if let Some(problem) =
            tables.iter().find_map(|facts| facts.target_problem().or_else(|| facts.unreadable.clone()))
        {
            return Ok(self.task_refused(problem));
        }
        let may_drop = tables.iter().all(|facts| self.may_drop(facts));
        let (document, record) = core.store(self.advise(migration, tables, &inventory).await?).await?;
        Ok(self.task_ended(TaskEnd::Retired { document, drops: may_drop && record.advice.drop.is_some() }))
    }

    /// Proves the removal again: a crash may have put any time between the two tasks.
    pub(in crate::work) async fn drop_entry(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, WorkError> {
        let core = &self.core;
        let refused = |why: String| {
            let next = "check the table; `skein retire` prints the statement once that is safe";
            Ok(self.task_refused(Problem::new(Code::CutoverFailed, "dropping the source's entry", why, next)))
        };
        let inventory = inventory::since(core, migration.retirement_requested_at()).await;
        let tables = retire::facts(core, migration, published, FactsFor::Drop).await?;
        if tables.iter().any(|facts| self.may_drop(facts)) {
            let advice = self.advise(migration, tables.clone(), &inventory).await?.advice;
            if advice.drop.is_none() {
                return refused(advice.withheld.join("; "));
            }
        }
        for facts in &tables {
            if self.may_drop(facts) {
                let identity =
                    facts.index.rules.follow.as_ref().map(|follow| follow.identity.clone()).unwrap_or_default();
                retire::change_entry(core, facts, EntryChange::Drop(identity)).await?;
            }
            if retire::change_entry(core, facts, EntryChange::Read).await? != SourceEntry::Missing {
                return refused(
                    "it is no longer the external table that was migrated, or this node may not drop it".to_owned(),
                );
            }
        }
        Ok(self.task_ended(TaskEnd::Dropped))
    }

    fn may_drop(&self, facts: &HandoverFacts) -> bool {
        let rules = self.core.config.rules_of(&facts.index.rules.source.connection);
        facts.entry == SourceEntry::KeepsFiles && rules.cutover.as_ref().is_some_and(|rights| rights.drop)
    }

    /// The advice as the table's team may see it.
    async fn advise(
        &self,
        migration: &Migration,
        tables: Vec<HandoverFacts>,
        inventory: &Inventory,
    ) -> Result<RetirementRecord, FollowError> {
        let rights = Rights { roles: [].into(), teams: Some([retire::team_of(&self.core, migration)].into()) };
        retire::advise(&self.core, migration, tables, inventory, &rights).await
    }
}
