//! Hands a table over, and reverts that. Every effect here can be repeated.

use skein_decisions::commit::HandoverMark;
use skein_decisions::cutover::revert;
use skein_decisions::index::TableIndex;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::tasks::TaskEnd;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::ConnectionName;
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, EntryRequest, SourceEntry};
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::cutover::revert::{CheckedRevert, check};
use skein_node_runtime::cutover::run_command;
use skein_node_runtime::published::Published;
use skein_protocol::readiness::commit_obstacle;

use super::commit::Reverting;
use super::error::WorkError;
use super::{Worker, defect};

impl Worker {
    /// The step of the table's last cut-over. Jobs do not copy the cut-over, which lists all its tables.
    pub(in crate::work) fn cutover_step(&self, migration: &Migration) -> Option<CutoverStep> {
        self.core.ledger.read(|state| Some(state.cutover_of(migration)?.step))
    }

    /// Whether the table's last cut-over swaps the names.
    pub(in crate::work) fn swaps_names(&self, migration: &Migration) -> bool {
        self.core.ledger.read(|state| state.cutover_of(migration).is_some_and(|cutover| cutover.settings.rename))
    }

    pub(in crate::work) fn is_cutting_over(&self, migration: &Migration) -> bool {
        self.cutover_step(migration).is_some_and(|step| !step.is_end())
    }

    pub(in crate::work) async fn change_entry(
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

    /// Probes the commit of the tag, and prepares the swap of names, during a cut-over's first verification. If either would fail,
    /// the returned entry refuses the verification, and the leader gives the cut-over up before any writer is stopped.
    pub(in crate::work) async fn prepare_hand_over(
        &self,
        migration: &Migration,
        published: &Published,
        index: &TableIndex,
    ) -> Result<Option<Entry>, Failure> {
        if self.cutover_step(migration) != Some(CutoverStep::Verify) {
            return Ok(None);
        }
        if let Some(problem) = commit_obstacle(&published.takes_commits(&self.core).await?) {
            return Ok(Some(self.task_refused(problem)));
        }
        if !self.swaps_names(migration) || index.rules.obstacle_to_rename().is_some() {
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

    pub(in crate::work) async fn hand_over(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, WorkError> {
        let renames = self.swaps_names(migration);
        // The names are swapped after the tag, so a table that has left its own name is tagged.
        if !(renames && published.head(&self.core).await?.is_none()) {
            let snapshot = migration.verified().and_then(|verified| verified.version.snapshot);
            self.mark_table(published, HandoverMark::HandedOver(snapshot), None).await?;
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

    pub(in crate::work) async fn revert(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, WorkError> {
        let cutover = self.core.ledger.read(|state| state.cutover_of(migration).cloned());
        let cutover = cutover.ok_or_else(|| defect("it is handed over without a cut-over"))?;
        let CheckedRevert { loss, head, source } = check(&self.core, migration, published).await?;
        // A disk snapshot of the lake would hide the writers' commits.
        if let Some(head) = head.as_ref().filter(|_| migration.handover().is_some())
            && let Some(problem) = self.unshared_files(vec![head.metadata_location.clone()]).await?
        {
            return Ok(self.task_refused(problem));
        }
        let given_up = match loss.and_then(|loss| revert::consent(migration, loss.as_ref())) {
            Ok(given_up) => given_up,
            Err(refusal) => {
                // An earlier attempt may have renamed the tables. A table that is not back must be under the writers' name.
                if cutover.settings.rename && migration.handover().is_some() && head.is_some() {
                    match self.change_entry(published, &source, EntryChange::Swap).await {
                        Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                            tracing::warn!(dataset = %migration.dataset, %problem, "the names cannot be checked");
                        }
                        outcome => drop(outcome?),
                    }
                }
                return Ok(self.task_refused(refusal));
            }
        };
        if cutover.settings.rename {
            match self.change_entry(published, &source, EntryChange::SwapBack).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    return Ok(self.task_refused(problem));
                }
                outcome => drop(outcome?),
            }
        }
        // A revert that was requested before format 11 has not reopened its cut-over, so no later step runs the command.
        if cutover.settings.has_command && migration.revert_order().is_none() {
            let next = "repair the command, then retry the migration".to_owned();
            run_command(&self.core, &cutover, "revert", Some(migration.id))
                .await
                .map_err(|problem| Failure::transient(Problem { next, ..problem }))?;
        }
        if let Some(head) = head {
            let reverting = Reverting { judged: head.version, undone: given_up.zip(revert::proved_version(migration)) };
            self.mark_table(published, HandoverMark::Reverted, Some(reverting)).await?;
        }
        Ok(self.task_ended(TaskEnd::Reverted))
    }
}
