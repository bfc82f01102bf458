//! Hands a table over, and reverts that. Every effect here can be repeated.

use skein_decisions::lifecycle::TableIndex;
use skein_decisions::lifecycle::commit::HandoverMark;
use skein_decisions::lifecycle::verify::{foreign_changes, target_name};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::tasks::TaskEnd;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::ConnectionName;
use skein_model::lifecycle::{EntryChange, EntryRequest, Output, SourceEntry};
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use crate::actors::work::WorkError;
use crate::actors::work::{Worker, defect};
use crate::core::DocumentError;
use crate::lifecycle::cutover;
use crate::lifecycle::others::Judgement;
use crate::lifecycle::published::Published;

impl Worker {
    /// The table's last cut-over.
    pub(super) fn cutover(&self, migration: &Migration) -> Option<Cutover> {
        self.core.ledger.read(|state| state.cutover_of(migration).cloned())
    }

    pub(super) fn is_cutting_over(&self, migration: &Migration) -> bool {
        self.cutover(migration).is_some_and(|cutover| !cutover.step.is_end())
    }

    pub(super) async fn change_entry(
        &self,
        published: &Published,
        connection: &ConnectionName,
        change: EntryChange,
    ) -> Result<SourceEntry, Failure> {
        let (connection, dataset) = (connection.clone(), self.context.dataset.clone());
        if !self.core.config.rules_of(&connection).allows_rename() {
            let (why, next) = (
                format!("connection {connection} does not allow it on this node"),
                "set its cutover.rename on every node",
            );
            return Err(Failure::permanent(Problem::new(
                Code::CutoverFailed,
                format!("renaming {dataset}"),
                why,
                next,
            )));
        }
        let request =
            EntryRequest { connection, dataset, target: self.context.target.clone(), uuid: published.uuid, change };
        self.core.act(|plane| plane.change_entry(request)).await
    }

    /// Prepares the swap of names during a cut-over's first verification. If the swap would fail, the returned entry refuses
    /// the verification, and the leader gives the cut-over up before any writer is stopped.
    pub(super) async fn prepare_swap(
        &self,
        migration: &Migration,
        published: &Published,
        index: &TableIndex,
    ) -> Result<Option<Entry>, Failure> {
        let is_due = self
            .cutover(migration)
            .is_some_and(|cutover| cutover.settings.rename && cutover.step == CutoverStep::Verify);
        let keeps_own_name = index.is_guest() || !migration.merged.is_empty();
        if !is_due || keeps_own_name {
            return Ok(None);
        }
        match self.change_entry(published, &index.rules.source.connection, EntryChange::PrepareSwap).await {
            Err(Failure { class: Class::Permanent, mut problem, .. }) => {
                // The cut-over repeats only the cause.
                problem.why = problem.brief();
                Ok(Some(self.task_refused(problem)))
            }
            outcome => outcome.map(|_| None),
        }
    }

    pub(super) async fn hand_over(&self, migration: &Migration, published: &Published) -> Result<Entry, WorkError> {
        let (core, renames) = (&self.core, self.cutover(migration).is_some_and(|cutover| cutover.settings.rename));
        // The names are swapped after the tag, so a table that has left its own name is tagged.
        if !(renames && published.head(core).await?.is_none()) {
            let snapshot = migration.verified().and_then(|verified| verified.version.snapshot);
            self.mark_table(published, HandoverMark::HandedOver(snapshot)).await?;
        }
        if renames {
            let connection = self.source_connection(migration, published).await?;
            self.change_entry(published, &connection, EntryChange::Swap).await?;
        }
        Ok(self.task_ended(TaskEnd::HandedOver))
    }

    /// The connection that the table was copied from. Stopped writers must not wait for a lost index, so the policy's connection takes
    /// its place then. A swap is refused in a metastore that does not have this very target.
    async fn source_connection(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<ConnectionName, DocumentError> {
        match published.index_root(&self.core).await {
            Ok(index) => Ok(index.rules.source.connection.clone()),
            Err(error @ DocumentError::Bad(_)) => self.core.ledger.read(|state| {
                let record = state.record_of(migration);
                record.map(|record| record.policy.source_connection.clone()).ok_or(error)
            }),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn revert(&self, migration: &Migration, published: &Published) -> Result<Entry, WorkError> {
        let core = &self.core;
        let cutover = self.cutover(migration).ok_or_else(|| defect("it is handed over without a cut-over"))?;
        let (index, mut head) = (published.index(core).await?, published.head(core).await?);
        if head.is_none() && cutover.settings.rename {
            head = core.act(|plane| plane.target_head(published.connection.clone(), migration.dataset.clone())).await?;
        }
        let refused = |why: String| {
            let next =
                "the table stays with its writers. Skein cannot copy rows back: undo those commits, or keep the table";
            Ok(self.task_refused(Problem::new(Code::TargetModified, "the revert", why, next)))
        };
        let Some(head) = head else { return refused("the new table was dropped".to_owned()) };
        if head.uuid != published.uuid {
            return refused(format!("another table has its name, with metadata {}", head.metadata_location));
        }
        // A disk snapshot of the lake would hide the writers' commits.
        if migration.handover().is_some()
            && let Some(problem) = self.unshared_files(vec![head.metadata_location.clone()]).await?
        {
            return Ok(self.task_refused(problem));
        }
        // In an open table, the rows of its writers stay as rows of others.
        let mut judged = Judgement::default();
        if !published.is_as_recorded(&head) {
            judged = published.judge_target(core, &index, &head, false).await?;
        }
        if let Some(why) = judged.accepted.refusal {
            let mut compacted = index.clone();
            compacted.change(&judged.accepted.change);
            compacted.strike_known(Output::Target, &mut judged.survey);
            let changes =
                if judged.accepted.is_open { Default::default() } else { foreign_changes(&compacted, &judged.survey) };
            let lost: Vec<String> =
                changes.iter().map(|(partition, what)| format!("{}: {what}", target_name(&index, partition))).collect();
            let lost = if lost.is_empty() { why } else { shown::shortened(&lost.join("; "), 2_000) };
            // An earlier attempt may have stopped between its renames, and left no table under the writers' name.
            if cutover.settings.rename && migration.handover().is_some() {
                match self.change_entry(published, &index.rules.source.connection, EntryChange::Swap).await {
                    Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                        tracing::warn!(dataset = %migration.dataset, %problem, "the names cannot be checked");
                    }
                    outcome => drop(outcome?),
                }
            }
            return refused(format!("the new table has writes of its own, which would be lost: {lost}"));
        }
        if cutover.settings.rename {
            match self.change_entry(published, &index.rules.source.connection, EntryChange::SwapBack).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    return Ok(self.task_refused(problem));
                }
                outcome => drop(outcome?),
            }
        }
        if cutover.settings.has_command {
            let next = "repair the command, then retry the migration".to_owned();
            cutover::run_command(core, &cutover, &[migration.id], "revert")
                .await
                .map_err(|problem| Failure::transient(Problem { next, ..problem }))?;
        }
        if head.ownership.handed_over(migration.as_guest()).is_some() {
            self.mark_table(published, HandoverMark::Reverted).await?;
        }
        Ok(self.task_ended(TaskEnd::Reverted))
    }
}
