//! The errors with which Skein itself ends a request to a store.

use std::error::Error;
use std::io;

use crate::refusal::cause_in;

/// The error of reading an object in an archive storage class.
#[derive(Debug, thiserror::Error)]
#[error("it is archived, and must be restored before it can be read")]
pub struct Archived;

impl Archived {
    /// Whether it is the cause of `error`, also where a decoder has wrapped it.
    pub fn caused(error: &(dyn std::error::Error + 'static)) -> bool {
        cause_in::<Self>(error).is_some()
    }
}

pub(in crate::files) fn generic(
    store: &'static str,
    why: impl Into<Box<dyn Error + Send + Sync>>,
) -> object_store::Error {
    object_store::Error::Generic { store, source: why.into() }
}

pub(in crate::files) fn invalid(location: &str, why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, format!("{location}: {why}"))
}
