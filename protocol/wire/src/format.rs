//! The numbered formats of stored and sent frames. The ledger's state says which one a fleet uses.

use std::borrow::Cow;
use std::sync::LazyLock;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_older::frames::{self, Layout, Mismatch};

use super::{Kind, NO_FLAGS, WireError, plain, unframed};

/// A format of everything that nodes store and send: the first byte of each frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Format(pub u8);

/// A test compares this file with today's types.
static NEWEST_LAYOUT: LazyLock<Layout> = LazyLock::new(|| Layout::parse(include_str!("../../formats/11.json")));

/// What a frame's payload is: named as in the files of `formats/`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Payload {
    Of(Kind),
    AnswerTo(Kind),
}

impl Payload {
    pub(super) fn kind(self) -> Kind {
        match self {
            Self::Of(kind) => kind,
            Self::AnswerTo(_) => Kind::Answer,
        }
    }

    fn name(self) -> String {
        match self {
            Self::Of(kind) => format!("{kind:?}"),
            Self::AnswerTo(kind) => format!("{kind:?} answer"),
        }
    }
}

/// The formats with which the ledger began to behave differently. An old log must replay to the state that it once gave, and a
/// fleet still exchanges frames in its earlier format until its last node is upgraded.
impl Format {
    /// Approvals recognise one person behind several names.
    pub const SAME_PERSON: Self = Self(6);
    /// A retry keeps finished batches.
    pub const KEPT_BATCHES: Self = Self(7);
    /// Data catalogs hear of a table that stays published because its cancellation came too late.
    pub const LATE_CANCELLATIONS: Self = Self(8);
    /// Merges, tables with rejects and changes of existing tables have rounds, and an index knows the files of others.
    pub const ROUNDS_FOR_ALL: Self = Self(8);
    /// Binding readiness, kept instants, late writes, tables that are left out, the priority of cut-overs, and stored assessments.
    pub const PROGRAMME: Self = Self(8);
    /// Plans, indexes and migrations record what the target lacks of its source.
    pub const WHOLE_SOURCE: Self = Self(9);
    /// Problems are stored with their kinds, and entries of a history with their events.
    pub const KINDS: Self = Self(9);
    /// Documents may name pages. Documents and snapshots are stored and sent in pieces.
    pub const PAGES: Self = Self(9);
    /// Cancelled and published tables block no other policy, and a policy's new version ends the wait for a source to settle.
    pub const SHORTER_WAITS: Self = Self(9);
    /// The ledger has a random identity, on which the ids of new migrations depend.
    pub const LEDGER_IDENTITY: Self = Self(10);
    /// Raft's calls carry the fleet's time, and the evidence that reveals a restored data folder.
    pub const RAFT_ENVELOPES: Self = Self(10);
    /// A member that has rejoined as a new node records its successor.
    pub const SUCCESSORS: Self = Self(10);
    /// The ledger holds one definition of each connection and masking key.
    pub const DEFINITIONS: Self = Self(10);
    /// A new version of a protected policy waits for its approval.
    pub const POLICY_VERSIONS: Self = Self(10);
    /// A late write, and its copy, begin a table's probation again.
    pub const NEW_PROBATIONS: Self = Self(10);
    /// Messages have only the forms of a table's values.
    pub const VALUE_FORMS: Self = Self(11);
    /// Audit records list their tables and partitions, and the ledger keeps every cut-over and the plans of approved rounds.
    pub const COMPLETE_RECORD: Self = Self(11);
    /// Exceptions and computed columns inherit masks, so a new mask revises their tables too.
    pub const INHERITED_MASKS: Self = Self(11);
    /// A new version of a policy leaves a rolled-back table so. Entries of earlier formats migrated it again.
    pub const LASTING_ROLLBACKS: Self = Self(11);
    /// Policies keep the history of their versions, and a pending version leaves all tables alone.
    pub const DEFERRED_VERSIONS: Self = Self(11);
    /// Masks and rejections protect their sources from other policies.
    pub const PROTECTED_SOURCES: Self = Self(11);
    /// A new mask reaches the published tables of its policy without a sync.
    pub const LATE_MASKS: Self = Self(11);
    /// A node's return wakes the tables that wait for it.
    pub const WAKING: Self = Self(11);
    /// The answer to a round's question lapses once the table has caught up.
    pub const LAPSING_ANSWERS: Self = Self(11);
    /// No collection follows a verification that has written nothing.
    pub const READ_ONLY_VERIFICATIONS: Self = Self(11);
    /// The sync before a cut-over's confirmation is the last round of an unchanged table.
    pub const SINGLE_LAST_ROUND: Self = Self(11);
    /// A retry continues a run that trouble with a service has stopped.
    pub const CONTINUED_RUNS: Self = Self(11);
}

impl Format {
    /// The oldest one that this build reads and writes.
    pub const OLDEST: Self = Self(frames::OLDEST);
    /// The newest one: today's types as they are.
    pub const NEWEST: Self = Self(11);

    /// The format of a frame, if this build knows it.
    ///
    /// # Errors
    /// When a newer build wrote it, or one from before the first release.
    pub(super) fn known(version: u8) -> Result<Self, WireError> {
        let format = Self(version);
        if (Self::OLDEST..=Self::NEWEST).contains(&format) {
            Ok(format)
        } else {
            Err(WireError::Version { found: version })
        }
    }

    /// The format of a frame that was read already.
    #[must_use]
    pub fn of(frame: &[u8]) -> Self {
        frame.first().and_then(|version| Self::known(*version).ok()).unwrap_or(Self::OLDEST)
    }

    fn layout(self) -> &'static Layout {
        frames::layout(self.0).unwrap_or_else(|| &NEWEST_LAYOUT)
    }

    /// Makes a frame.
    ///
    /// # Errors
    /// When the format has no place for something in the value, or it is larger than its kind allows.
    pub fn encode<T: Serialize + ?Sized>(self, kind: Kind, value: &T) -> Result<Vec<u8>, WireError> {
        self.frame(Payload::Of(kind), value)
    }

    pub(super) fn frame<T: Serialize + ?Sized>(self, payload: Payload, value: &T) -> Result<Vec<u8>, WireError> {
        let kind = payload.kind();
        let mut frame = vec![self.0.min(Self::NEWEST.0), kind as u8, NO_FLAGS];
        self.write(payload, value, &mut frame)?;
        if frame.len() > kind.max_bytes() {
            return Err(WireError::TooLarge { kind, bytes: frame.len() });
        }
        Ok(frame)
    }

    fn write<T: Serialize + ?Sized>(self, payload: Payload, value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        let start = out.len();
        plain::write(value, out).map_err(|why| WireError::NotStorable { kind: payload.kind(), why })?;
        if self >= Self::NEWEST {
            return Ok(());
        }
        let newest = out.split_off(start);
        self.downgrade(payload, &newest, out)
    }

    fn downgrade(self, payload: Payload, newest: &[u8], out: &mut Vec<u8>) -> Result<(), WireError> {
        let kind = payload.kind();
        match frames::convert(&payload.name(), newest, Self::NEWEST.layout(), self.layout(), out) {
            Ok(read) if read == newest.len() => Ok(()),
            Ok(_) => Err(WireError::NotStorable { kind, why: "it is not the type of this kind of frame".to_owned() }),
            Err(Mismatch::Unknown(what)) => Err(WireError::NotInFormat { format: self.0, what }),
            Err(Mismatch::Wrong(why)) => Err(WireError::NotStorable { kind, why }),
        }
    }

    /// Reads a payload that was written in this format, whole.
    pub(super) fn read<T: DeserializeOwned>(self, payload: Payload, bytes: &[u8]) -> Result<T, WireError> {
        let kind = payload.kind();
        let newest = self.upgrade(payload, bytes)?;
        let (value, read) = plain::read(&newest).map_err(|why| WireError::Damaged { kind, why })?;
        check_end(kind, &newest, read).map(|()| value)
    }

    fn upgrade(self, payload: Payload, bytes: &[u8]) -> Result<Cow<'_, [u8]>, WireError> {
        if self >= Self::NEWEST {
            return Ok(Cow::Borrowed(bytes));
        }
        let kind = payload.kind();
        let mut newest = Vec::with_capacity(bytes.len());
        let read = frames::convert(&payload.name(), bytes, self.layout(), Self::NEWEST.layout(), &mut newest)
            .map_err(|mismatch| WireError::Damaged { kind, why: mismatch.to_string() })?;
        check_end(kind, bytes, read).map(|()| Cow::Owned(newest))
    }

    /// Makes a frame, and gives back the value as its readers will have it: its frame is the same again.
    ///
    /// What was stored and does not read back would stop its node at every start, so this is asked first.
    ///
    /// # Errors
    /// When the value does not encode, is too large, or does not come back.
    pub fn check_storable<T: Serialize + DeserializeOwned>(
        self,
        kind: Kind,
        value: &T,
    ) -> Result<(Vec<u8>, T), WireError> {
        let frame = self.encode(kind, value)?;
        let back = self.check_reads_back::<T>(kind, &frame)?;
        Ok((frame, back))
    }

    /// Makes sure that a frame, just encoded from a `T`, reads back as one whose frame is the same again.
    ///
    /// # Errors
    /// When it does not.
    pub fn check_reads_back<T: Serialize + DeserializeOwned>(self, kind: Kind, frame: &[u8]) -> Result<T, WireError> {
        let back: T = super::decode(kind, frame)
            .map_err(|error| WireError::NotStorable { kind, why: format!("it does not read back: {error}") })?;
        if self.encode(kind, &back)? == frame {
            return Ok(back);
        }
        Err(WireError::NotStorable { kind, why: "it reads back as another value".to_owned() })
    }

    /// SHA-256 over a proposal as a frame has it, without the frame's header. Proposals of any length have one.
    ///
    /// # Errors
    /// When the proposal does not encode.
    pub fn digest<T: Serialize + ?Sized>(self, proposal: &T) -> Result<Hash256, WireError> {
        let mut payload = Vec::new();
        self.write(Payload::Of(Kind::Proposal), proposal, &mut payload)?;
        Ok(Hash256::of(&payload))
    }
}

fn check_end(kind: Kind, payload: &[u8], read: usize) -> Result<(), WireError> {
    match payload.len() - read {
        0 => Ok(()),
        bytes => Err(WireError::Trailing { kind, bytes }),
    }
}

/// Answers a call: in the format of its frame, which whoever asked reads.
///
/// # Errors
/// As of [`Format::encode`].
pub fn answer<T: Serialize + ?Sized>(question: &[u8], answer: &T) -> Result<Vec<u8>, WireError> {
    Format::of(question).frame(Payload::AnswerTo(super::kind_of(question)?), answer)
}

/// Reads the answer to a call of a kind.
///
/// # Errors
/// As of [`decode`](super::decode).
pub fn decode_answer<T: DeserializeOwned>(to: Kind, frame: &[u8]) -> Result<T, WireError> {
    let (format, payload) = unframed(Kind::Answer, frame)?;
    format.read(Payload::AnswerTo(to), payload)
}
