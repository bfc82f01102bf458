//! What the ledger answers to its peers: openraft's calls, forwarded proposals, reads, blobs.
//!
//! In: frames of peers. Out: answers. Holds: what each kind does. A call for a leader is refused by whoever does not
//! lead: the caller asks again. Not here: who may call (the node), the way there (`peers`).

use std::sync::Arc;

use openraft::LogIdOptionExt;
use openraft::error::{InstallSnapshotError, RaftError};
use openraft::raft::{AppendEntriesRequest, InstallSnapshotRequest, VoteRequest};
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_ledger::fold::Fold;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_wire::{Format, Kind, RawBytes, WireError};

use super::envelope::RaftEnvelope;
use super::proposals::funnel::Missed;
use super::raft::{Batch, Continuity, SnapshotAnswer, Types, contradicts};
use super::{Ledger, LedgerError};

impl<F: Fold> Ledger<F> {
    /// Answers a peer's call of one of the ledger's kinds; `None` for other kinds.
    pub async fn answer(&self, kind: Kind, frame: &[u8]) -> Option<Result<Vec<u8>, Problem>> {
        // A node that asks to rejoin has no ledger, so its frame says nothing about the fleet's format.
        if kind != Kind::Renew {
            self.0.peers.format().raise(Format::of(frame));
        }
        Some(match kind {
            Kind::RaftEnvelope => self.answer_envelope(frame).await,
            Kind::RaftAppend | Kind::RaftVote | Kind::RaftSnapshot => self.answer_raft(frame).await,
            Kind::Propose => self.propose_for(frame).await,
            Kind::ReadIndex => self.read_index(frame).await,
            Kind::BlobPut => self.put_for(frame).await,
            Kind::BlobGet => self.get_for(frame).await,
            Kind::BlobsMissing => self.missing_for(frame).await,
            _ => return None,
        })
    }

    async fn answer_envelope(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let envelope: RaftEnvelope = decode(Kind::RaftEnvelope, frame)?;
        self.0.envelopes.receive(&envelope).await?;
        let call = &envelope.frame.0;
        let answer = if call.is_empty() { Vec::new() } else { self.answer_raft(call).await? };
        encode(frame, &self.0.envelopes.wrap(envelope.from, answer))
    }

    async fn answer_raft(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let kind = skein_wire::kind_of(frame).map_err(|error| malformed(&error))?;
        self.0.envelopes.admit(kind).await?;
        match kind {
            Kind::RaftVote => self.vote(frame).await,
            Kind::RaftSnapshot => self.install(frame).await,
            // Decoding refuses any other kind.
            _ => self.append(frame).await,
        }
    }

    /// Whether the request comes from the current leader, and shows that this node's log cannot be continued.
    fn is_disproved_by(&self, request: &AppendEntriesRequest<Types<F>>, continuity: Continuity) -> bool {
        let metrics = self.0.raft.metrics();
        let own = metrics.borrow();
        let mut ids = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
        let has_forked = own.last_applied.is_some_and(|applied| ids.any(|id| contradicts(id, applied)));
        request.vote >= own.vote && (has_forked || continuity == Continuity::NoPredecessor)
    }

    async fn append(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let request: AppendEntriesRequest<Types<F>> = decode(Kind::RaftAppend, frame)?;
        let indexes = request.entries.iter().map(|entry| entry.log_id.index);
        let continuity = Continuity::of(request.prev_log_id.index(), indexes);
        if self.is_disproved_by(&request, continuity) {
            self.mark_outdated();
            return Err(LedgerError::OutdatedCopy.problem());
        }
        if continuity != Continuity::Whole {
            return Err(unavailable(&"the request skips entries of the log"));
        }
        encode(frame, &self.0.raft.append_entries(request).await.map_err(stopped)?)
    }

    async fn vote(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let request: VoteRequest<u64> = decode(Kind::RaftVote, frame)?;
        encode(frame, &self.0.raft.vote(request).await.map_err(stopped)?)
    }

    async fn install(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let request: InstallSnapshotRequest<Types<F>> = decode(Kind::RaftSnapshot, frame)?;
        match self.0.raft.install_snapshot(request).await {
            Ok(response) => encode(frame, &SnapshotAnswer::Taken(response)),
            Err(RaftError::APIError(InstallSnapshotError::SnapshotMismatch(mismatch))) => {
                encode(frame, &SnapshotAnswer::Mismatch(mismatch))
            }
            Err(error) => Err(stopped(error)),
        }
    }

    async fn propose_for(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let batch: Batch<F::Entry> = decode(Kind::Propose, frame)?;
        match self.0.funnel.offer(Arc::new(batch), frame.len()).await {
            Ok(foldings) => encode(frame, &foldings),
            Err(Missed::NotLeader) => Err(unavailable(&"this node does not lead")),
            Err(Missed::Fatal(why) | Missed::Unknown(why)) => Err(unavailable(&why)),
        }
    }

    /// The index up to which a reader must have applied to see everything that was acknowledged before.
    async fn read_index(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        encode(frame, &self.confirmed_index().await?)
    }

    async fn put_for(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let blobs: Vec<RawBytes> = decode(Kind::BlobPut, frame)?;
        let blobs = blobs.into_iter().map(|blob| blob.0).collect();
        let hashes = self.0.blobs.put_here(blobs).await?;
        encode(frame, &hashes)
    }

    async fn missing_for(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let hashes: Vec<Hash256> = decode(Kind::BlobsMissing, frame)?;
        encode(frame, &self.0.blobs.missing(hashes).await?)
    }

    async fn get_for(&self, frame: &[u8]) -> Result<Vec<u8>, Problem> {
        let hash: Hash256 = decode(Kind::BlobGet, frame)?;
        let found = match self.0.blobs.blob_to_send(hash).await {
            Err(error @ LedgerError::BlobDamaged { .. }) => {
                tracing::error!(%error, "another node asked for a document that is damaged here");
                None
            }
            outcome => outcome?,
        };
        encode(frame, &found.map(RawBytes))
    }
}

/// Decodes the call that a peer sent.
///
/// # Errors
/// If the frame does not hold a call of this kind.
pub fn decode<T: DeserializeOwned>(kind: Kind, frame: &[u8]) -> Result<T, Problem> {
    skein_wire::decode(kind, frame).map_err(|error| malformed(&error))
}

/// A frame that a peer sent and that does not read.
pub fn malformed(error: &WireError) -> Problem {
    let next = "look whether the two nodes run versions that work together";
    Problem::new(Code::FrameInvalid, "the call", error.to_string(), next)
}

/// The frame of an answer to the call in `question`.
pub fn encode<T: Serialize>(question: &[u8], answer: &T) -> Result<Vec<u8>, Problem> {
    skein_wire::answer(question, answer).map_err(|error| malformed(&error))
}

fn stopped<E>(error: RaftError<u64, E>) -> Problem {
    unavailable(&LedgerError::of_raft(error, "the call was refused"))
}

fn unavailable(why: &dyn std::fmt::Display) -> Problem {
    Problem::new(Code::LedgerUnavailable, "the ledger", why.to_string(), "ask the leader, or try again")
}
