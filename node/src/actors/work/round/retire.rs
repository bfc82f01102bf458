//! Retires the source of a table that was handed over, and drops its entry.

use skein_protocol::access::Rights;
use skein_protocol::follow::retire::{HandoverFacts, Inventory, RetirementRecord};
use skein_protocol::follow::{EntryChange, SourceEntry};
use skein_protocol::ledger::tasks::TaskEnd;
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::problem::{Code, Problem};

use crate::actors::work::Worker;
use crate::actors::work::validate::ValidateError;
use crate::follow::published::Published;
use crate::follow::retirement::{self, inventory};
use crate::follow::{FollowError, probation};

impl Worker {
    /// The folders are recorded first, and the entry is dropped by the next task: afterwards nothing names them.
    pub(super) async fn retire(&self, migration: &Migration, published: &Published) -> Result<Entry, ValidateError> {
        let core = &self.core;
        let inventory = inventory::since(core, migration.retirement_requested_at()).await;
        let mut facts = retirement::facts(core, migration, published).await?;
        retirement::read_new_table(core, &mut facts).await?;
        if let Some(alert) = probation::alert(core, migration, &facts).await {
            return Ok(alert);
        }
        if let Some(problem) = facts.target_problem().or_else(|| facts.unreadable.clone()) {
            return Ok(self.task_refused(problem));
        }
        let may_drop = self.may_drop(&facts);
        let (document, record) = core.store(self.advise(migration, facts, &inventory).await?).await?;
        Ok(self.task_ended(TaskEnd::Retired { document, drops: may_drop && record.advice.drop.is_some() }))
    }

    /// Proves the removal again: a crash may have put any time between the two tasks.
    pub(super) async fn drop_entry(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let core = &self.core;
        let refused = |why: String| {
            let next = "check the table; `skein retire` prints the statement once that is safe";
            Ok(self.task_refused(Problem::new(Code::CutoverFailed, "dropping the source's entry", why, next)))
        };
        let inventory = inventory::since(core, migration.retirement_requested_at()).await;
        let facts = retirement::facts(core, migration, published).await?;
        if self.may_drop(&facts) {
            let advice = self.advise(migration, facts.clone(), &inventory).await?.advice;
            if advice.drop.is_none() {
                return refused(advice.withheld.join("; "));
            }
            let identity = facts.index.rules.follow.as_ref().map(|follow| follow.identity.clone()).unwrap_or_default();
            retirement::change_entry(core, &facts, EntryChange::Drop(identity)).await?;
        }
        match retirement::change_entry(core, &facts, EntryChange::Read).await? {
            SourceEntry::Missing => Ok(self.task_ended(TaskEnd::Dropped)),
            _ => {
                refused("it is no longer the external table that was migrated, or this node may not drop it".to_owned())
            }
        }
    }

    fn may_drop(&self, facts: &HandoverFacts) -> bool {
        let rules = self.core.config.rules_of(&facts.index.rules.source.connection);
        facts.entry == SourceEntry::KeepsFiles && rules.cutover.as_ref().is_some_and(|rights| rights.drop)
    }

    /// The advice as the table's team may see it.
    async fn advise(
        &self,
        migration: &Migration,
        facts: HandoverFacts,
        inventory: &Inventory,
    ) -> Result<RetirementRecord, FollowError> {
        let rights = Rights { roles: [].into(), teams: Some([retirement::team_of(&self.core, migration)].into()) };
        retirement::advise(&self.core, migration, facts, inventory, &rights).await
    }
}
