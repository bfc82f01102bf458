//! Plans the round that rolls some partitions back.

use skein_protocol::follow::FileReadings;
use skein_protocol::follow::compaction::modified;
use skein_protocol::ledger::tasks::Restore;
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::plan::Planned;
use skein_protocol::problem::{Code, Problem};

use crate::actors::work::Worker;
use crate::actors::work::validate::ValidateError;
use crate::follow::published::{Published, read_files};

impl Worker {
    pub(super) async fn plan_rollback(
        &self,
        migration: &Migration,
        published: &Published,
        wanted: &Restore,
    ) -> Result<Entry, ValidateError> {
        let (core, run) = (&self.core, self.context.fence.run);
        let Some(base) = published.head(core).await? else {
            return Ok(self.task_refused(modified(&published.name, "it was dropped")));
        };
        if let Some(problem) = published.forgotten_handover(core, &base) {
            return Ok(self.task_refused(problem));
        }
        let mut index = published.index(core).await?;
        let compaction = match published.regroup(core, (&index, &base), run).await? {
            Ok(change) => change,
            Err(why) => return Ok(self.task_refused(modified(&published.name, &why))),
        };
        let rollback = published.rollback(core, &index, wanted).await?;
        index.change(&compaction);
        let rollback = match rollback.and_then(|rollback| rollback.of_present(&index)) {
            Ok(rollback) => rollback,
            Err(why) => {
                return Ok(self.task_refused(Problem::new(
                    Code::WrongPhase,
                    "the rollback",
                    why,
                    "preview it again with --dry-run",
                )));
            }
        };
        let read = |files| read_files(core, &index, &base, files, FileReadings::new());
        if let Some(why) = rollback.obstacle(&index, &read(rollback.returning_files()).await?) {
            return Ok(self.files_are_gone(&why));
        }
        let sums = read(rollback.parted_files()).await?;
        let number = migration.following.as_ref().map_or(0, |following| following.rounds) + 1;
        let (plan, approval) = rollback.plan((&index, compaction), (number, run, base), &sums);
        self.planned(migration, Planned::Ready(plan), Some(approval)).await
    }

    /// The entry for a rollback whose earlier files are not as they were.
    pub(super) fn files_are_gone(&self, why: &str) -> Entry {
        let next =
            "the table stays as it is. Owners who remove orphan files take the earlier ones; --remove needs none";
        self.task_refused(Problem::new(Code::StagedFileChanged, "the rollback", why, next))
    }
}
