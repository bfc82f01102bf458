//! The identity of a row: all that decides which of several rows is kept.
//!
//! In: record batches of the source. Out: batches of identities, by range of the key's hash. Holds: the columns of these.
//! Not here: files (`scratch`), the decision (`resolve`).

use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryArray, FixedSizeBinaryArray, RecordBatch, UInt32Array, UInt64Array};
use arrow::buffer::{Buffer, OffsetBuffer};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::plan::{OrderBy, Plan, Rule};

use super::ties::ChoosingPass;

/// Bytes of a hash; in files the highest byte comes first.
pub(crate) const HASH_BYTES: usize = 16;

/// What the rules of a plan that are resolved over all files need to know of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyColumns<'a> {
    /// The key's columns; none if whole rows are compared.
    pub(crate) key: Option<&'a [String]>,
    /// The order among rows of one key.
    pub(crate) order: &'a [OrderBy],
    /// The position in the plan's rules of the rule that keeps one row of each key.
    pub(crate) keyed: Option<usize>,
    /// The position of the rule that drops exact duplicates.
    pub(crate) exact: Option<usize>,
    /// Whether key and order name columns of the target.
    pub(crate) is_upsert: bool,
}

impl<'a> KeyColumns<'a> {
    /// The question of `plan`.
    pub(crate) fn of(plan: &'a Plan) -> Result<Self, Failure> {
        let mut question = Self { key: None, order: &[], keyed: None, exact: None, is_upsert: false };
        for (position, planned) in plan.rules.iter().enumerate() {
            match &planned.rule {
                Rule::Filter { .. } => {}
                Rule::DropExactDuplicates => {
                    question.exact.get_or_insert(position);
                }
                // A plan over an upsert's target has that rule in the place of each other one.
                Rule::Upsert { .. } if question.is_upsert => {}
                Rule::KeepOne { .. } | Rule::Upsert { .. } if question.keyed.is_some() => {
                    return Err(internal("finding rows that lose", "a plan can keep one row of one key only"));
                }
                Rule::KeepOne { key, order } | Rule::Upsert { key, order } => {
                    question.is_upsert = matches!(planned.rule, Rule::Upsert { .. });
                    question.key = Some(key);
                    question.order = order;
                    question.keyed = Some(position);
                }
            }
        }
        if question.keyed.is_none() && question.exact.is_none() {
            return Err(internal("finding rows that lose", "the plan has no rule by which rows could lose"));
        }
        Ok(question)
    }

    /// Whether exact duplicates are dropped before the key is looked at; afterwards there are none.
    pub(crate) fn exact_first(&self) -> bool {
        self.exact.is_some_and(|exact| self.keyed.is_none_or(|keyed| exact < keyed))
    }

    /// The columns of identities.
    pub(crate) fn schema(&self, pass: ChoosingPass) -> SchemaRef {
        let hash = || DataType::FixedSizeBinary(HASH_BYTES as i32);
        let mut fields = vec![Field::new("file", DataType::UInt32, false), Field::new("row", DataType::UInt64, false)];
        if pass != ChoosingPass::Keys {
            fields.insert(0, Field::new("row128", hash(), false));
        }
        if self.key.is_some() {
            fields.push(Field::new("key", hash(), false));
            fields.push(Field::new("order", DataType::Binary, false));
        }
        Arc::new(Schema::new(fields))
    }
}

/// The range of `ranges` that a hash falls into: equal parts of the hashes' space.
pub(crate) fn range_of(hash: u128, ranges: u32) -> u32 {
    let high = hash >> 64;
    // Less than `ranges`, since `high` is less than 2^64.
    ((high * u128::from(ranges)) >> 64) as u32
}

/// One identity.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Identity<'a> {
    /// The row's own hash, if whole rows are compared.
    pub(crate) key: u128,
    pub(crate) order: &'a [u8],
    /// 0 in the pass over keys.
    pub(crate) row128: u128,
    pub(crate) file: u32,
    pub(crate) row: u64,
    /// The batch that writes the row. 0 without a shuffle, where every writing batch reads all duplicates.
    pub(crate) writer: u32,
}

/// A duplicate row, and the position of the rule that removes it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Loser {
    pub(crate) file: u32,
    pub(crate) row: u64,
    pub(crate) rule: u32,
}

/// Identities that wait to be written.
#[derive(Debug, Default)]
pub(crate) struct Identities {
    row128: Vec<u8>,
    file: Vec<u32>,
    row: Vec<u64>,
    key: Vec<u8>,
    order: Vec<u8>,
    order_ends: Vec<usize>,
}

impl Identities {
    pub(crate) fn len(&self) -> usize {
        self.file.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.row128.len() + self.key.len() + self.order.len() + self.file.len() * 20
    }

    /// Adds a row; `key` with its order is there if the question has a key.
    #[inline]
    pub(crate) fn push(&mut self, row128: Option<u128>, file: u32, row: u64, key: Option<(u128, &[u8])>) {
        if let Some(row128) = row128 {
            self.row128.extend_from_slice(&row128.to_be_bytes());
        }
        self.file.push(file);
        self.row.push(row);
        if let Some((key, order)) = key {
            self.key.extend_from_slice(&key.to_be_bytes());
            self.order.extend_from_slice(order);
            self.order_ends.push(self.order.len());
        }
    }

    /// All of them as a batch of `schema`; none are left.
    pub(crate) fn take(&mut self, schema: &SchemaRef) -> Result<RecordBatch, ArrowError> {
        // The next identities will be about as many, and growing would copy them several times.
        let more = |length: usize| length + length / 8;
        let room = Self {
            row128: Vec::with_capacity(more(self.row128.len())),
            file: Vec::with_capacity(more(self.file.len())),
            row: Vec::with_capacity(more(self.row.len())),
            key: Vec::with_capacity(more(self.key.len())),
            order: Vec::with_capacity(more(self.order.len())),
            order_ends: Vec::with_capacity(more(self.order_ends.len())),
        };
        let all = std::mem::replace(self, room);
        let hashes = |bytes: Vec<u8>| FixedSizeBinaryArray::try_new(HASH_BYTES as i32, Buffer::from_vec(bytes), None);
        let mut columns: Vec<ArrayRef> =
            vec![Arc::new(UInt32Array::from(all.file)), Arc::new(UInt64Array::from(all.row))];
        if !all.row128.is_empty() {
            columns.insert(0, Arc::new(hashes(all.row128)?));
        }
        if schema.fields().len() > columns.len() {
            let lengths = all.order_ends.iter().scan(0, |before, end| Some(end - std::mem::replace(before, *end)));
            let offsets = OffsetBuffer::<i32>::from_lengths(lengths);
            columns.push(Arc::new(hashes(all.key)?));
            columns.push(Arc::new(BinaryArray::try_new(offsets, Buffer::from_vec(all.order), None)?));
        }
        RecordBatch::try_new(Arc::clone(schema), columns)
    }
}
