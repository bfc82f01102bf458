//! The bytes of the records in a shuffle. Numbers have seven bits in each byte, the lowest first.
//!
//! ```text
//! record:    receiver | length of the content | content
//! identity:  writer | file | row | row128 (16 bytes) | key (16 bytes) and order, if the rule has a key
//! duplicate: file | row | rule
//! ```

use skein_model::varint;

use crate::batch::dedup::identity::{Identity, Loser};

fn take_number<T: TryFrom<u64>>(bytes: &mut &[u8]) -> Option<T> {
    T::try_from(varint::take(bytes)?).ok()
}

fn take_hash(bytes: &mut &[u8]) -> Option<u128> {
    let (hash, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(u128::from_le_bytes(*hash))
}

/// An identity or a duplicate, with the number of the batch that it is meant for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Record<'a> {
    pub(crate) receiver: u32,
    pub(crate) content: &'a [u8],
}

impl<'a> Record<'a> {
    pub(super) fn encode(self, out: &mut Vec<u8>) {
        varint::put(out, self.receiver.into());
        varint::put(out, self.content.len() as u64);
        out.extend_from_slice(self.content);
    }

    /// Takes a record from the front of `bytes`.
    pub(super) fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        let receiver = take_number(bytes)?;
        let length: usize = take_number(bytes)?;
        Some(Self { receiver, content: bytes.split_off(..length)? })
    }

    pub(super) fn hash(self) -> u64 {
        twox_hash::XxHash3_64::oneshot_with_seed(self.receiver.into(), self.content)
    }
}

impl<'a> Identity<'a> {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        varint::put(out, self.writer.into());
        varint::put(out, self.file.into());
        varint::put(out, self.row);
        out.extend_from_slice(&self.row128.to_le_bytes());
        if self.key != self.row128 || !self.order.is_empty() {
            out.extend_from_slice(&self.key.to_le_bytes());
            out.extend_from_slice(self.order);
        }
    }

    pub(crate) fn decode(mut content: &'a [u8]) -> Option<Self> {
        let writer = take_number(&mut content)?;
        let file = take_number(&mut content)?;
        let row = take_number(&mut content)?;
        let row128 = take_hash(&mut content)?;
        let key = if content.is_empty() { row128 } else { take_hash(&mut content)? };
        Some(Self { key, order: content, row128, file, row, writer })
    }
}

impl Loser {
    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        varint::put(out, self.file.into());
        varint::put(out, self.row);
        varint::put(out, self.rule.into());
    }

    pub(crate) fn decode(mut content: &[u8]) -> Option<Self> {
        let file = take_number(&mut content)?;
        let row = take_number(&mut content)?;
        let rule = take_number(&mut content)?;
        Some(Self { file, row, rule })
    }
}
