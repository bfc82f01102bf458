//! The page that is filled at the moment: levels and values apart, put together when it is closed.
//!
//! In: which rows are null, values or indexes. Out: a page's bytes before compression. Not here: which values (`values`),
//! when a page is full (`chunk`).

use std::ops::Range;

use arrow::array::BooleanBufferBuilder;
use arrow::buffer::NullBuffer;

use super::hybrid;
use super::levels::Levels;

/// Bytes kept free before a page's values: levels of a page without nulls fit in, so its values need not move.
const HEAD: usize = 16;

/// A page that is not closed yet.
pub(super) struct OpenPage {
    pub(super) rows: usize,
    /// As Parquet counts them: with nulls, and an empty list as one null.
    pub(super) values: usize,
    pub(super) nulls: usize,
    /// Of a flat column: a bit a row; only from the first null on.
    validity: Option<BooleanBufferBuilder>,
    /// Of a nested column.
    repetition: Vec<u8>,
    definition: Vec<u8>,
    max_repetition: u8,
    max_definition: u8,
    /// Plain values behind [`HEAD`] free bytes.
    plain: Vec<u8>,
    /// Plain values of a boolean column.
    pub(super) bits: BooleanBufferBuilder,
    /// Indexes into the dictionary, while there is one.
    pub(super) indexes: Vec<u32>,
}

impl OpenPage {
    pub(super) fn new(max_repetition: u8, max_definition: u8) -> Self {
        Self {
            rows: 0,
            values: 0,
            nulls: 0,
            validity: None,
            repetition: Vec::new(),
            definition: Vec::new(),
            max_repetition,
            max_definition,
            plain: vec![0; HEAD],
            bits: BooleanBufferBuilder::new(0),
            indexes: Vec::new(),
        }
    }

    /// Where plain values are appended.
    pub(super) fn plain(&mut self) -> &mut Vec<u8> {
        &mut self.plain
    }

    /// Bytes of plain values.
    pub(super) fn plain_bytes(&self) -> usize {
        self.plain.len() - HEAD
    }

    /// Bytes of the levels of a nested column, before they are packed.
    pub(super) fn level_bytes(&self) -> usize {
        self.repetition.len() + self.definition.len()
    }

    /// Adds the levels of whole rows of a nested column, which have `present` values that are not null.
    pub(super) fn add_levels(&mut self, levels: &Levels, range: Range<usize>, present: usize) {
        self.rows += levels.rows_in(range.clone());
        self.values += range.len();
        self.nulls += range.len() - present;
        if self.max_repetition > 0 {
            self.repetition.extend_from_slice(&levels.repetition[range.clone()]);
        }
        self.definition.extend_from_slice(&levels.definition[range]);
    }

    /// Adds rows of a flat column.
    pub(super) fn add_rows(&mut self, rows: usize, nulls: Option<&NullBuffer>) {
        match (nulls, &mut self.validity) {
            (None, None) => {}
            (None, Some(validity)) => validity.append_n(rows, true),
            (Some(nulls), validity) => {
                let before = self.rows;
                let validity = validity.get_or_insert_with(|| {
                    let mut all = BooleanBufferBuilder::new(before + rows);
                    all.append_n(before, true);
                    all
                });
                validity.append_buffer(nulls.inner());
                self.nulls += nulls.null_count();
            }
        }
        self.rows += rows;
        self.values += rows;
    }

    /// Closes the page: gives its bytes, levels first, to `take`, and empties it. `distinct` is the dictionary's length
    /// where values are indexes.
    pub(super) fn close<R>(&mut self, distinct: Option<usize>, take: impl FnOnce(&[u8]) -> R) -> R {
        if !self.bits.is_empty() {
            self.plain.extend_from_slice(self.bits.as_slice());
        }
        let mut levels = Vec::new();
        if !self.definition.is_empty() {
            hybrid::put_levels(&mut levels, &self.repetition, self.max_repetition);
            hybrid::put_levels(&mut levels, &self.definition, self.max_definition);
        } else if self.max_definition > 0 {
            hybrid::put_validity(&mut levels, self.rows, self.validity.as_ref().map(BooleanBufferBuilder::as_slice));
        }
        let taken = if let Some(distinct) = distinct {
            let width = hybrid::width(distinct);
            levels.push(width);
            hybrid::put_indexes(&mut levels, &self.indexes, width);
            take(&levels)
        } else if levels.len() <= HEAD {
            let begin = HEAD - levels.len();
            self.plain[begin..HEAD].copy_from_slice(&levels);
            take(&self.plain[begin..])
        } else {
            levels.extend_from_slice(&self.plain[HEAD..]);
            take(&levels)
        };
        self.rows = 0;
        self.values = 0;
        self.nulls = 0;
        self.repetition.clear();
        self.definition.clear();
        self.validity = None;
        self.plain.truncate(HEAD);
        self.bits = BooleanBufferBuilder::new(0);
        self.indexes.clear();
        taken
    }
}
