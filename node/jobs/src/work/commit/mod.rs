//! The one loop by which Skein changes a catalog: read the table, judge it, send a conditional change, and read it again.
//!
//! An answer that did not come is neither yes nor no, and one that came proves nothing: only the table tells the outcome.

mod confirm;
mod drops;
mod mark;
mod publish;
mod purge;
#[cfg(debug_assertions)]
mod rebase;
mod rejects;
mod reserve;
mod target;
mod undo;
mod withdraw;

use skein_model::data_plane::{CommitRequest, Failure, Outcome, RegisterRequest, ReplaceRequest, ReserveRequest};
use skein_model::plan::change::is_placed;
use skein_model::problem::{Code, Problem};
use skein_model::round::TagRequest;

use super::{WorkError, Worker};
pub(super) use mark::Reverting;

/// A conditional change of a catalog.
enum Effect {
    Reserve(ReserveRequest),
    Register(RegisterRequest),
    Replace(ReplaceRequest),
    Snapshot(Box<CommitRequest>),
    Tag(Box<TagRequest>),
}

enum Verdict<T> {
    End(T),
    Send(Effect),
}

/// The fate of the changes that the loop has sent so far.
#[derive(Default)]
struct Sent {
    /// The last failure of one that may have been applied all the same.
    unanswered: Option<Failure>,
    /// Why the last one was not sent: a file of its snapshot is gone.
    unsendable: Option<Failure>,
}

/// A state of a table that the loop brings about.
trait Goal {
    type End;
    /// Readings of the table in one attempt. Each follows a change, so two or three are usual; more means that others change the
    /// table too, or that its catalog forgets.
    const READINGS: u32 = 6;

    /// Reads the table, and says what to send.
    fn judge(
        &mut self,
        worker: &Worker,
        sent: &Sent,
    ) -> impl Future<Output = Result<Verdict<Self::End>, WorkError>> + Send;
}

impl Worker {
    async fn commit<G: Goal>(&self, mut goal: G) -> Result<G::End, WorkError> {
        self.await_drops().await;
        let mut sent = Sent::default();
        for _ in 0..G::READINGS {
            let effect = match goal.judge(self, &sent).await? {
                Verdict::End(end) => return Ok(end),
                Verdict::Send(effect) => effect,
            };
            let result = if self.frees_name(&effect).await? {
                self.require_no_drop_of_others().map_err(WorkError::Later)?;
                self.send_drop(Box::pin(self.send(effect))).await
            } else {
                self.send(effect).await
            };
            sent.unsendable = None;
            match self.outlast_drop(result).await {
                Ok(()) => {}
                Err(failure) if failure.code() == Code::StagedFileChanged => sent.unsendable = Some(failure),
                Err(failure) if failure.outcome == Outcome::NotDone => return Err(failure.into()),
                Err(failure) => sent.unanswered = Some(failure),
            }
        }
        let restless = || {
            let why = format!("the catalog entry changed {} times while it was being checked", G::READINGS);
            let next = "find out who else writes under this name; it is retried";
            Failure::transient(Problem::new(
                Code::CatalogUnavailable,
                format!("target {}", self.context.target),
                why,
                next,
            ))
        };
        Err(sent.unanswered.or(sent.unsendable).unwrap_or_else(restless).into())
    }

    /// Whether an effect removes the table that has its name, perhaps to put another in its place.
    async fn frees_name(&self, effect: &Effect) -> Result<bool, WorkError> {
        Ok(match effect {
            Effect::Replace(_) => true,
            // A table that its catalog has placed is published by a commit to its reservation.
            Effect::Register(request) => {
                request.replacing.is_some() && !is_placed(&self.load_plan().await?.target.location)
            }
            Effect::Reserve(_) | Effect::Snapshot(_) | Effect::Tag(_) => false,
        })
    }

    async fn send(&self, effect: Effect) -> Result<(), Failure> {
        // Tags, tombstones and the snapshots that are staged in this loop have had no validation.
        let metadata = match &effect {
            Effect::Reserve(_) | Effect::Register(_) => None,
            Effect::Replace(request) => request.replacement.as_ref(),
            Effect::Snapshot(request) => Some(&request.staged.table.metadata_location),
            Effect::Tag(request) => Some(&request.base),
        };
        if let Some(problem) = self.unshared_files(metadata.into_iter().cloned().collect()).await? {
            return Err(Failure::permanent(problem));
        }
        match effect {
            Effect::Reserve(request) => self.core.act(|plane| plane.reserve(request)).await,
            Effect::Register(request) => self.core.act(|plane| plane.register(request)).await.map(drop),
            Effect::Replace(request) => self.core.act(|plane| plane.replace(request)).await.map(drop),
            Effect::Snapshot(request) => self.core.act(|plane| plane.commit_round(*request)).await,
            Effect::Tag(request) => self.core.act(|plane| plane.tag(*request)).await,
        }
    }
}
