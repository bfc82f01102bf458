//! Reads answers that may hold values of a later release, and tells the user about each such value once.

use std::collections::BTreeSet;
use std::sync::{MutexGuard, PoisonError};

use anyhow::{Result, bail};
use skein_protocol::api::compatibility::{self, Answer, Tolerated, UnknownValue};

use super::Client;
use crate::output::note;

/// The cure for an answer of a later release.
pub(crate) const UPGRADE: &str = "next: upgrade `skein` to the node's release";

impl Client {
    /// Reads one document. None if nothing of it is known, as with a new kind of line in a stream.
    pub(crate) fn read<T: Answer>(&self, json: &str) -> serde_json::Result<Option<T>> {
        let Tolerated { document, unknown } = compatibility::read(json)?;
        for value in unknown {
            if self.unknown_values().insert(value.clone()) {
                note!("warning: {value}; upgrade `skein` to see it");
            }
        }
        Ok(document)
    }

    /// The unknown values in all answers so far.
    pub(crate) fn unknown_values(&self) -> MutexGuard<'_, BTreeSet<UnknownValue>> {
        self.unknown.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails if an answer had an unknown value. For commands that must not go on with a stand-in.
    pub(crate) fn require_known_values(&self, what: &str) -> Result<()> {
        if let Some(UnknownValue { name, value }) = self.unknown_values().first() {
            bail!("{what} has the {name} {value:?}, which this release does not know\n{UPGRADE}");
        }
        Ok(())
    }
}
