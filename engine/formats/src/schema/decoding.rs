//! What can go wrong when a foreign library decodes a file, and the wall round its panics.
//!
//! In: decoders' calls. Out: their results, or [`DecodeFailure`]. Not here: what is reported of it (`read`, `tails`).

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::DataType;
use skein_model::shown::panic_text;

/// Why a file cannot be read on.
#[derive(Debug, thiserror::Error)]
pub enum DecodeFailure {
    /// The system fails to read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file is damaged.
    #[error("{0}")]
    Damaged(String),
    /// The file is whole, and holds something that cannot be read: a codec, a type.
    #[error("{0}")]
    Unsupported(String),
    /// A column has another type than was planned for.
    #[error("{0}")]
    Conflict(String),
    /// A value has no place in its column's type.
    #[error("{0}")]
    Value(String),
    /// A value is none of its column's type, and would be a text.
    #[error("{0}")]
    Misfit(String),
    /// A line of text cannot be parsed.
    #[error("{0}")]
    Malformed(String),
}

/// Runs a decoder; a damaged file that makes it panic is damaged, not our end.
pub fn guarded<T, E: Into<DecodeFailure>>(decode: impl FnOnce() -> Result<T, E>) -> Result<T, DecodeFailure> {
    match catch_unwind(AssertUnwindSafe(decode)) {
        Ok(result) => result.map_err(Into::into),
        Err(panic) => Err(DecodeFailure::Damaged(format!("the decoder gave up: {}", panic_text(panic.as_ref())))),
    }
}

/// [`DecodeFailure::Damaged`], from a sentence or from a decoder's error.
pub fn damaged(why: impl ToString) -> DecodeFailure {
    DecodeFailure::Damaged(why.to_string())
}

/// [`DecodeFailure::Conflict`], from a sentence or from an error.
pub fn conflict(why: impl ToString) -> DecodeFailure {
    DecodeFailure::Conflict(why.to_string())
}

impl DecodeFailure {
    /// [`Self::Unsupported`], from a sentence.
    pub fn unsupported(why: &str) -> Self {
        Self::Unsupported(why.to_owned())
    }

    /// Whether a decoder complains of a string that is not UTF-8.
    pub(crate) fn is_of_stray_bytes(&self) -> bool {
        matches!(self, Self::Damaged(why) if why.to_ascii_lowercase().contains("utf"))
    }
}

/// How many values there are; of nested ones, how many parts.
pub fn values(array: &ArrayRef) -> u64 {
    match array.data_type() {
        DataType::Struct(_) => array.as_struct().columns().iter().map(values).sum(),
        DataType::List(_) => values(array.as_list::<i32>().values()),
        DataType::Map(..) => values(array.as_map().keys()) + values(array.as_map().values()),
        _ => (array.len() - array.null_count()) as u64,
    }
}
