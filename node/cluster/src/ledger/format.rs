//! The format in which this node stores and sends.
//!
//! In: the format of the state, and those of frames that members send. Out: the newest of them. Not here: who decides on it
//! (the fold).

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use skein_wire::Format;

/// The format that the fleet uses, as far as this node knows. It never goes back. Clones are the same.
#[derive(Debug, Clone)]
pub struct FormatInUse(Arc<AtomicU8>);

impl Default for FormatInUse {
    fn default() -> Self {
        Self(Arc::new(AtomicU8::new(Format::OLDEST.0)))
    }
}

impl FormatInUse {
    /// The format in which this node writes and sends now.
    pub fn get(&self) -> Format {
        Format(self.0.load(Ordering::Acquire))
    }

    /// Takes over a format that the fleet was seen to use. A member that is ahead of this node may send what an older format
    /// has no place for, and this node must be able to store it.
    pub(crate) fn raise(&self, seen: Format) {
        self.0.fetch_max(seen.0, Ordering::AcqRel);
    }
}
