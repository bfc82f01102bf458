//! Values that wait in memory between two polls. A map of partitions has three allocations for each; packed, it has one in all.

use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_wire::plain;

/// A value in its encoded form. It never leaves the process, so it belongs to no stored format.
#[derive(Debug)]
pub(crate) struct Packed<T> {
    bytes: Box<[u8]>,
    value: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> Packed<T> {
    /// Packs a value.
    #[must_use]
    pub(crate) fn new(value: &T) -> Self {
        let mut bytes = Vec::new();
        plain::write(value, &mut bytes).expect("maps of strings and numbers encode");
        // A copy, because shrinking the vector in place would pin the place in the heap to which it has grown.
        Self { bytes: bytes.as_slice().into(), value: PhantomData }
    }

    /// The value that was packed.
    #[must_use]
    pub(crate) fn unpack(&self) -> T {
        let (value, _) = plain::read(&self.bytes).expect("`new` wrote these bytes");
        value
    }

    /// Bytes of memory that it takes.
    #[must_use]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.len()
    }
}

impl<T: Default + Serialize + DeserializeOwned> Default for Packed<T> {
    fn default() -> Self {
        Self::new(&T::default())
    }
}
