//! What can go wrong with a ledger, and whether a proposal may have become a fact.

use std::error::Error as _;

use openraft::error::{Fatal, RaftError};
use skein_model::data_plane::Outcome;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_wire::{Kind, WireError};

use super::delay::SlowNetwork;
use crate::host::BlockingError;

/// A ledger that does not open, or a proposal, read or blob that failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LedgerError {
    /// The database does not open: damaged, or of another program or version.
    #[error("the ledger {name} does not open: {why}")]
    DoesNotOpen {
        /// Its name on the ledger disk.
        name: String,
        /// The database's words.
        why: String,
    },
    /// What is stored does not read as what it should be.
    #[error("the ledger's {what} cannot be decoded: {source}")]
    Damaged {
        /// Which part.
        what: String,
        /// How.
        source: WireError,
    },
    /// Some entries are in neither the snapshot nor the log.
    #[error("the ledger is incomplete: entries {first} to {last} are in neither its snapshot nor its log")]
    Incomplete {
        /// The index of the first missing entry.
        first: u64,
        /// The index of the last missing entry.
        last: u64,
    },
    /// Another node knows of writes that this ledger lacks, or has another history. The next start rejoins as a new node.
    #[error(
        "this node's ledger does not match what the fleet knows of it, so a data folder was restored from an older copy"
    )]
    OutdatedCopy,
    /// The node's identity and its ledger do not belong together.
    #[error("{why}")]
    Identity {
        /// What does not fit.
        why: String,
    },
    /// A node file cannot be read or written.
    #[error("the node file {name} failed: {why}")]
    NodeFile {
        /// Its name.
        name: &'static str,
        /// Why.
        why: String,
    },
    /// Reading or writing the ledger's storage failed; the ledger must be opened anew.
    #[error("the ledger's storage failed: {why}")]
    Storage {
        /// Why.
        why: String,
    },
    /// The entry or blob is larger than allowed, or would not read back.
    #[error("this cannot be stored: {source}")]
    NotStorable {
        /// Why not.
        source: WireError,
    },
    /// A member has an earlier stored format, so the proposal was not made.
    #[error("{why}")]
    UpgradePending {
        /// The members and their versions.
        why: String,
    },
    /// This node's copy of a blob has changed on the disk.
    #[error("blob {hash} is damaged: its bytes have the hash {found}")]
    BlobDamaged {
        /// The blob's name.
        hash: Hash256,
        /// The hash of the stored bytes.
        found: Hash256,
    },
    /// The ledger is stopping or has stopped; the proposal was not made.
    #[error("the ledger is stopping")]
    Stopping,
    /// There was no leader and quorum in time.
    #[error("the ledger accepts nothing: {why}")]
    Unavailable {
        /// Why, as far as known.
        why: String,
    },
    /// Nobody knows whether the proposal became a fact; the state tells, once the ledger works again.
    #[error("it is not known whether the proposal was recorded: {why}")]
    Unknown {
        /// Why.
        why: String,
    },
    /// The quorum was missing while a voter was far away.
    #[error("{error}; {network}")]
    SlowNetwork {
        /// The failure itself.
        error: Box<Self>,
        /// The measurement.
        network: SlowNetwork,
    },
}

impl LedgerError {
    /// Whether what was asked for may have happened.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Unknown { .. } | Self::Storage { .. } => Outcome::Unknown,
            Self::SlowNetwork { error, .. } => error.outcome(),
            _ => Outcome::NotDone,
        }
    }

    /// Whether the stored ledger is unusable, so that no later start can open it.
    #[must_use]
    pub fn is_loss(&self) -> bool {
        match self {
            // A later release has written it, and can still read it.
            Self::Damaged { source: WireError::Version { found }, .. } => *found < skein_wire::VERSION,
            Self::DoesNotOpen { .. } | Self::Damaged { .. } | Self::Incomplete { .. } | Self::OutdatedCopy => true,
            _ => false,
        }
    }

    /// The stable code.
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            Self::Stopping => Code::ShuttingDown,
            Self::BlobDamaged { .. } => Code::DocumentMissing,
            Self::NotStorable { source: WireError::NotInFormat { .. } } => Code::LedgerUnavailable,
            Self::NotStorable { .. } => Code::RequestInvalid,
            _ => Code::LedgerUnavailable,
        }
    }

    /// The same, as people and programs get it.
    #[must_use]
    pub fn problem(&self) -> Problem {
        let next = match self {
            Self::Damaged { .. } if !self.is_loss() => "start the later release that has written this data folder",
            Self::DoesNotOpen { .. } | Self::Damaged { .. } | Self::Incomplete { .. } => {
                "keep a copy of the data folder, and join the fleet again with an empty one; restore a backup only if no other \
                 node has survived"
            }
            Self::OutdatedCopy => "ask another node; this one rejoins the fleet as a new node",
            Self::Identity { .. } => "restore the file that is missing or from elsewhere; do not delete the other",
            Self::NodeFile { .. } | Self::Storage { .. } | Self::BlobDamaged { .. } => {
                "check the disk (space, permissions, health), then restart the node"
            }
            Self::UpgradePending { .. } | Self::NotStorable { source: WireError::NotInFormat { .. } } => {
                "try again when all nodes are upgraded"
            }
            Self::NotStorable { source: WireError::TooLarge { kind: Kind::LargeProposal, .. } } => {
                "divide the tables among several policies or requests"
            }
            Self::NotStorable { .. } => "make it smaller, or report a defect",
            Self::Stopping => "ask another node, or wait until this one has started again",
            Self::Unavailable { .. } => "try again; `skein fleet show` says what the fleet lacks",
            Self::Unknown { .. } => "look at the state before trying again",
            Self::SlowNetwork { error, .. } => &format!("{}; then {}", SlowNetwork::ADVICE, error.problem().next),
        };
        Problem::new(self.code(), "the ledger", self.to_string(), next)
    }

    /// A failure of the ledger's disk or database.
    pub fn storage(why: impl std::fmt::Display) -> Self {
        Self::Storage { why: why.to_string() }
    }

    /// The ledger cannot accept anything at the moment.
    pub fn unavailable(why: impl std::fmt::Display) -> Self {
        Self::Unavailable { why: why.to_string() }
    }

    /// Adds the slow network, if there is one, to a failure that it can explain.
    pub(super) fn explained_by(self, network: Option<SlowNetwork>) -> Self {
        match (&self, network) {
            (Self::Unavailable { .. } | Self::Unknown { .. }, Some(network)) => {
                Self::SlowNetwork { error: Box::new(self), network }
            }
            _ => self,
        }
    }

    /// Says `why` in place of openraft's refusal, whose text is made of Raft's internals.
    pub(super) fn of_raft<E>(error: RaftError<u64, E>, why: &str) -> Self {
        match error {
            RaftError::Fatal(fatal) => fatal.into(),
            RaftError::APIError(_) => Self::unavailable(why),
        }
    }

    pub(crate) fn damaged(what: &str, source: WireError) -> Self {
        Self::Damaged { what: what.to_owned(), source }
    }
}

impl From<Fatal<u64>> for LedgerError {
    fn from(error: Fatal<u64>) -> Self {
        match error {
            Fatal::Stopped => Self::Stopping,
            Fatal::Panicked => Self::storage("the consensus task panicked"),
            Fatal::StorageError(error) => {
                // openraft keeps only the text of the store's error, and puts its own before it.
                let text = error.source().map_or_else(|| error.to_string(), ToString::to_string);
                Self::storage(text.rsplit("the ledger's storage failed: ").next().unwrap_or_default())
            }
        }
    }
}

impl From<BlockingError> for LedgerError {
    fn from(error: BlockingError) -> Self {
        match error {
            BlockingError::Lost => Self::Stopping,
            BlockingError::Panicked(why) => Self::Storage { why },
        }
    }
}

impl From<LedgerError> for Problem {
    fn from(error: LedgerError) -> Self {
        error.problem()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_is_told_without_the_words_of_openraft() {
        let full = openraft::AnyError::error(LedgerError::storage("No space left on device"));
        let fatal = Fatal::StorageError(openraft::StorageIOError::write_logs(full).into());
        assert_eq!(LedgerError::from(fatal).to_string(), "the ledger's storage failed: No space left on device");
    }

    #[test]
    fn the_ledger_of_a_later_release_is_not_lost() {
        let of_format = |found| LedgerError::damaged("log entry", WireError::Version { found });
        assert!(!of_format(skein_wire::VERSION + 1).is_loss());
        assert!(of_format(0).is_loss());
    }
}
