//! Redacts a blob, whose type only its content tells.

use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_decisions::index::RoundRecord;
use skein_decisions::verify::Verification;
use skein_model::data_plane::BatchResult;
use skein_model::plan::{Plan, Refusal};

use super::{Redact, Redaction};

/// A blob of a migration on its way to a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoredDocument {
    /// The stored bytes, which have the hash that names them.
    Exact(Vec<u8>),
    /// The stored bytes of a page of a plan's file list.
    PlanPage(Vec<u8>),
    /// The document without its withheld values.
    Redacted(Vec<u8>),
    /// It may have withheld values, at places that are not known.
    Withheld,
}

impl StoredDocument {
    /// Its JSON, unless it is withheld.
    #[must_use]
    pub fn into_bytes(self) -> Option<Vec<u8>> {
        match self {
            Self::Exact(bytes) | Self::PlanPage(bytes) | Self::Redacted(bytes) => Some(bytes),
            Self::Withheld => None,
        }
    }

    /// Redacts it if it is a `T`, and returns whether it is one.
    fn redact_as<T>(&mut self, redaction: &Redaction) -> bool
    where
        T: Redact + Clone + PartialEq + Serialize + DeserializeOwned,
    {
        let Self::Exact(bytes) = self else { return false };
        let Ok(stored) = serde_json::from_slice::<T>(bytes) else { return false };
        let mut shown = stored.clone();
        shown.redact(redaction);
        if shown != stored {
            *self = serde_json::to_vec(&shown).map_or(Self::Withheld, Self::Redacted);
        }
        true
    }

    /// The same for a table's evidence alone. Earlier releases stored a snapshot beside it, which no redacted form has.
    fn redact_evidence(&mut self, redaction: &Redaction) -> bool {
        let Self::Exact(bytes) = self else { return false };
        let Ok(stored) = RoundRecord::decode(bytes) else { return false };
        let mut shown = stored.clone();
        shown.redact(redaction);
        if shown != stored {
            *self = serde_json::to_vec(&shown.evidence).map_or(Self::Withheld, Self::Redacted);
        }
        true
    }
}

impl Redact for StoredDocument {
    fn redact(&mut self, redaction: &Redaction) {
        let is_safe = match self {
            Self::Redacted(_) | Self::Withheld => true,
            Self::PlanPage(_) => !redaction.hides_partitions,
            Self::Exact(_) => {
                self.redact_as::<Refusal>(redaction)
                    || self.redact_as::<Verification>(redaction)
                    || redaction.withheld.is_empty() && !redaction.hides_all
                    || self.redact_as::<Plan>(redaction)
                    || self.redact_as::<RoundRecord>(redaction)
                    || self.redact_as::<BatchResult>(redaction)
                    || self.redact_evidence(redaction)
                    || !redaction.affects_documents()
            }
        };
        if !is_safe {
            *self = Self::Withheld;
        }
    }
}
