//! Withdrawal: put a tombstone under the target's name, so that nothing of the run is visible and nothing late becomes so.

use skein_protocol::data_plane::{Failure, Outcome, RegisterRequest, ReplaceRequest, TombstoneRequest};
use skein_protocol::defects::{self, Defect};
use skein_protocol::ids::TableUuid;
use skein_protocol::ledger::Entry;
use skein_protocol::ledger::entry::Work;
use skein_protocol::ledger::migration::Tombstone;
use skein_protocol::machine::publishing::{
    WithdrawVerdict, may_be_ours, tombstone_until, unreadable, withdraw_verdict,
};

use super::super::job::{End, JobError};
use super::{LOOKS, Worker};
use crate::core::Recorded;

impl Worker {
    pub(super) async fn withdraw(&self) -> Result<End, JobError> {
        let tombstone = match &self.context.tombstone {
            // An earlier try may have proposed a refusal that is not applied yet. This entry comes after it, and is then refused.
            Some(tombstone) => {
                let (fence, location) = (self.context.fence, tombstone.location.clone());
                match self.core.record(Entry::TombstoneStaged { fence, location }).await? {
                    Recorded::Fact => tombstone.clone(),
                    Recorded::Superseded => return Ok(End::Superseded),
                }
            }
            None => match self.make_tombstone().await? {
                Ok(tombstone) => tombstone,
                Err(end) => return Ok(end),
            },
        };
        let (fence, target) = (self.context.fence, &self.context.target);
        let mut last = None;
        for _ in 0..LOOKS {
            let found = match self.look().await {
                Ok(found) => found,
                Err(failure) => return self.failed(Work::Withdraw, &failure).await,
            };
            let mut verdict = withdraw_verdict(self.context.intent.as_ref(), &tombstone, target, found.as_ref());
            if matches!(verdict, WithdrawVerdict::Modified(_))
                && let Some(migration) = self.migration().filter(|migration| migration.first_publication().is_some())
            {
                verdict = match self.own_metadata(&migration).await {
                    Ok(None) => continue,
                    Ok(Some(Ok(expected))) => WithdrawVerdict::Replace { expected },
                    Ok(Some(Err(problem))) => WithdrawVerdict::Modified(problem),
                    Err(error) => return self.finish(Work::Withdraw, Err(error)).await,
                };
            }
            let was_published = self.context.committed_at.is_some();
            if verdict == WithdrawVerdict::NotOurs
                && let Some(found) = found.filter(|found| may_be_ours(found, &tombstone, was_published))
            {
                let problem = unreadable(target, &found);
                if !was_published {
                    // A refusal would record the table as published.
                    return self.failed(Work::Withdraw, &Failure::permanent(problem)).await;
                }
                verdict = WithdrawVerdict::Modified(problem);
            }
            if matches!(verdict, WithdrawVerdict::Done | WithdrawVerdict::NotOurs)
                && let Err(error) = self.remove_rejects().await
            {
                return self.finish(Work::Withdraw, Err(error)).await;
            }
            let outcome = match verdict {
                WithdrawVerdict::Done => {
                    let now = self.core.now();
                    let all_answered = self.context.tombstone.is_none() && last.is_none();
                    let (committed_at, millis) = (self.context.committed_at, self.core.config.tombstone_millis);
                    let until = match defects::is(Defect::TombstoneReleasedEarly) {
                        true => now,
                        false => tombstone_until(committed_at, all_answered, now, millis),
                    };
                    return self.close(Entry::Withdrawn { fence, tombstone: true, until }).await;
                }
                WithdrawVerdict::TakeName if defects::is(Defect::NoTombstone) => {
                    return self.close(Entry::Withdrawn { fence, tombstone: false, until: 0 }).await;
                }
                WithdrawVerdict::NotOurs => {
                    return self.close(Entry::Withdrawn { fence, tombstone: false, until: 0 }).await;
                }
                WithdrawVerdict::Modified(problem) => {
                    return self.close(Entry::WithdrawRefused { fence, problem }).await;
                }
                WithdrawVerdict::TakeName => self.take_name(&tombstone).await,
                WithdrawVerdict::Replace { expected } => self.replace(expected, &tombstone).await,
            };
            match outcome {
                Ok(()) => {}
                Err(failure) if failure.outcome == Outcome::NotDone => {
                    return self.failed(Work::Withdraw, &failure).await;
                }
                Err(failure) => last = Some(failure),
            }
        }
        let failure = self.restless(last);
        self.failed(Work::Withdraw, &failure).await
    }

    /// Writes the tombstone's metadata file and records where it is.
    async fn make_tombstone(&self) -> Result<Result<Tombstone, End>, JobError> {
        let plan = match self.load_plan().await {
            Ok(plan) => plan,
            Err(error) => return self.undocumented(Work::Withdraw, error).await.map(Err),
        };
        let fence = self.context.fence;
        let uuid = TableUuid::tombstone(fence.migration, fence.run);
        let request = TombstoneRequest {
            plan,
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            uuid,
            at_millis: self.context.changed_at,
        };
        let location = match self.core.act(|plane| plane.stage_tombstone(request)).await {
            Ok(location) => location,
            Err(failure) => return self.failed(Work::Withdraw, &failure).await.map(Err),
        };
        let recorded = self.core.record(Entry::TombstoneStaged { fence, location: location.clone() }).await?;
        Ok(match recorded {
            Recorded::Fact => Ok(Tombstone { location, uuid, placed: false, until: 0 }),
            Recorded::Superseded => Err(End::Superseded),
        })
    }

    async fn take_name(&self, tombstone: &Tombstone) -> Result<(), Failure> {
        let request = RegisterRequest {
            connection: self.context.target_connection.clone(),
            name: self.context.target.clone(),
            metadata_location: tombstone.location.clone(),
            replacing: None,
        };
        self.core.act(|plane| plane.register(request)).await.map(|_| ())
    }

    async fn replace(&self, expected: String, tombstone: &Tombstone) -> Result<(), Failure> {
        let request = ReplaceRequest {
            connection: self.context.target_connection.clone(),
            name: self.context.target.clone(),
            expected,
            replacement: (!defects::is(Defect::NoTombstone)).then(|| tombstone.location.clone()),
        };
        self.core.act(|plane| plane.replace(request)).await.map(|_| ())
    }
}
