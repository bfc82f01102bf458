//! Commits a round: loads the table, sends the commit if it can still be applied, and loads the table again. Only the table's
//! marker tells the outcome; the answer to a commit never does.

use skein_protocol::data_plane::{Failure, Outcome};
use skein_protocol::defects::{self, Defect};
use skein_protocol::follow::compaction::modified;
use skein_protocol::follow::{CommitRequest, CommitVerdict, RoundRecord, SnapshotExpiry, commit_verdict, owners};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::problem::{Code, Problem};

use crate::actors::work::validate::ValidateError;
use crate::actors::work::{LOOKS, Worker, defect};
use crate::follow::published::Published;

impl Worker {
    pub(super) async fn commit_round(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let core = &self.core;
        let unintended = || Failure::permanent(defect("its round has no snapshot to commit"));
        let blob = self.context.intent.as_ref().ok_or_else(unintended)?.evidence;
        let record: RoundRecord = core.document("the round's record", blob).await?;
        let mut staged = record.staged.clone().ok_or_else(unintended)?;
        let policy = core.ledger.read(|state| core.policy_of(migration, state));
        let keep = policy.and_then(|policy| policy.spec.follow).unwrap_or_default().keep;
        let mut last = None;
        for _ in 0..LOOKS {
            let head = published.head(core).await?;
            let handed_over = head.as_ref().and_then(|head| published.forgotten_handover(core, head));
            match commit_verdict(&staged, head.as_ref()) {
                CommitVerdict::Committed if last.is_some() && defects::is(Defect::RoundCommittedTwice) => {
                    (staged.base, last) = (head.ok_or_else(unintended)?, None);
                }
                CommitVerdict::Committed => return self.recorded((migration, published), (blob, &record)).await,
                CommitVerdict::Overtaken => return Ok(self.replanned("somebody else committed to the table")),
                CommitVerdict::Send if migration.difference.is_some() => {
                    return Ok(Entry::RoundClosed { fence: self.context.fence, recorded: None, behind: None });
                }
                CommitVerdict::Send => {}
            }
            // A backup may hold a round that was planned before the hand-over.
            if let Some(problem) = handed_over {
                return Ok(Entry::Differs { fence: self.context.fence, batch: None, problem, evidence: None });
            }
            let plan = self.load_plan().await?;
            let written = self
                .load_last_results(&plan)
                .await?
                .into_iter()
                .flat_map(|result| result.files)
                .map(|file| file.location);
            let restored = plan
                .round()
                .into_iter()
                .flat_map(|round| round.restored.iter().flatten())
                .flat_map(|group| &group.files);
            let request = CommitRequest {
                connection: self.context.target_connection.clone(),
                name: self.context.target.clone(),
                staged: staged.clone(),
                files: written.chain(restored.map(|file| file.location.clone())).collect(),
                expiry: Some(SnapshotExpiry { now: core.now(), keep_millis: keep.millis() }),
            };
            match core.act(|plane| plane.commit_round(request)).await {
                Ok(()) => {}
                Err(failure) if failure.code() == Code::StagedFileChanged => {
                    tracing::warn!(dataset = %self.context.dataset, why = failure.problem.why, "a round is given up");
                    return Ok(Entry::RoundClosed { fence: self.context.fence, recorded: None, behind: None });
                }
                Err(failure) if failure.outcome == Outcome::NotDone => return Err(failure.into()),
                Err(failure) => last = Some(failure),
            }
        }
        Err(self.restless(last).into())
    }

    /// For the rollback of a table that had rounds: its metadata file if it has only rows that Skein wrote, else the reason why
    /// it stays. `None` if it is gone.
    pub(in crate::actors::work) async fn own_metadata(
        &self,
        migration: &Migration,
    ) -> Result<Option<Result<String, Problem>>, ValidateError> {
        let core = &self.core;
        let Some(mut published) = Published::of(migration) else { return Ok(None) };
        // An earlier call that had no answer may have placed the tombstone just now.
        let tombstone = skein_protocol::ids::TableUuid::tombstone(migration.id, migration.run);
        let Some(head) = published.head(core).await?.filter(|head| head.uuid != tombstone) else { return Ok(None) };
        let handed_over = published.forgotten_handover(core, &head);
        if let Some(problem) = handed_over.or_else(|| owners::lost_refs(&published.name, &head.ownership)) {
            return Ok(Some(Err(problem)));
        }
        let mut index = published.index(core).await?;
        if let Some(intent) = migration.intent.as_ref().filter(|_| migration.round().is_some()) {
            let record: RoundRecord = core.document("the round's record", intent.evidence).await?;
            if record
                .staged
                .as_ref()
                .is_some_and(|staged| commit_verdict(staged, Some(&head)) == CommitVerdict::Committed)
            {
                record.apply(&mut index);
                published.version = Some(record.table.version);
            }
        }
        let regrouped = published.regroup(core, (&index, &head), migration.run).await?;
        let next = "the table stays; undo the later commits, or drop it yourself".to_owned();
        Ok(Some(
            regrouped
                .map(|_| head.metadata_location)
                .map_err(|why| Problem { next, ..modified(&published.name, &why) }),
        ))
    }
}
