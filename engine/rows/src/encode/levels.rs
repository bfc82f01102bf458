//! Splits a column into its leaves, with the repetition and definition levels that Parquet stores for nested ones.
//!
//! Levels are computed one layer of the type at a time, for all rows at once, so the fields of a struct share that work.

use std::ops::Range;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, BooleanBufferBuilder};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::compute::filter;
use arrow::datatypes::{ArrowNativeType, DataType, Field};
use parquet::errors::{ParquetError, Result};

use crate::dictionaries;

/// The values of one Parquet column in a batch.
pub(super) struct Leaf<'a> {
    pub(super) array: &'a ArrayRef,
    /// The nulls of the array and of the structs around it.
    pub(super) nulls: Option<&'a NullBuffer>,
    /// `None` for a flat column, whose nulls are its definition levels.
    pub(super) levels: Option<&'a Levels>,
}

/// The levels down to some array within a column. There is a pair for each item of that array, and one for each empty or null
/// list above it.
#[derive(Clone)]
pub(super) struct Levels {
    pub(super) repetition: Vec<u8>,
    pub(super) definition: Vec<u8>,
    max_repetition: u8,
    max_definition: u8,
    /// A pair stands for an item of the array if it has at least this definition level.
    item_definition: u8,
}

impl Levels {
    fn of_rows(rows: usize) -> Self {
        Self {
            repetition: vec![0; rows],
            definition: vec![0; rows],
            max_repetition: 0,
            max_definition: 0,
            item_definition: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.definition.len()
    }

    /// The first position from `from` on at which a row begins, or the end.
    pub(super) fn next_row(&self, from: usize) -> usize {
        (from..self.len()).find(|at| self.repetition[*at] == 0).unwrap_or(self.len())
    }

    pub(super) fn rows_in(&self, range: Range<usize>) -> usize {
        count(&self.repetition[range], |level| level == 0)
    }

    pub(super) fn items_in(&self, range: Range<usize>) -> usize {
        count(&self.definition[range], |level| level >= self.item_definition)
    }

    /// Adds the level of a nullable field. `nulls` includes those of the structs around it.
    fn enter_nullable(&mut self, nulls: Option<&NullBuffer>) {
        let item_definition = self.item_definition;
        match nulls {
            None => {
                for level in &mut self.definition {
                    *level = level.wrapping_add(u8::from(*level >= item_definition));
                }
            }
            Some(nulls) => {
                let items = self.definition.iter_mut().filter(|level| **level >= item_definition);
                for (level, is_valid) in items.zip(nulls) {
                    *level += u8::from(is_valid);
                }
            }
        }
        self.max_definition += 1;
    }

    /// The levels of the elements, where the items are lists with these `offsets`. Null lists must be empty.
    fn of_elements(&self, offsets: &OffsetBuffer<i32>) -> Self {
        let max_repetition = self.max_repetition + 1;
        let max_definition = self.max_definition + 1;
        // These levels are right for all elements but the first of each list.
        let most = self.len() + span(offsets).len();
        let mut repetition = vec![max_repetition; most];
        let mut definition = vec![max_definition; most];
        let mut lengths = offsets.lengths();
        let mut at = 0;
        for (repeated, defined) in self.repetition.iter().zip(&self.definition) {
            let length = if *defined >= self.item_definition { lengths.next().unwrap_or(0) } else { 0 };
            repetition[at] = *repeated;
            definition[at] = *defined + u8::from(length > 0);
            at += length.max(1);
        }
        repetition.truncate(at);
        definition.truncate(at);
        Self { repetition, definition, max_repetition, max_definition, item_definition: max_definition }
    }
}

fn count(levels: &[u8], is_counted: impl Fn(u8) -> bool) -> usize {
    // Sums that fit into a byte take one vector lane each.
    let in_block = |block: &[u8]| block.iter().fold(0_u8, |sum, level| sum.wrapping_add(u8::from(is_counted(*level))));
    levels.chunks(128).map(|block| usize::from(in_block(block))).sum()
}

fn span(offsets: &[i32]) -> Range<usize> {
    offsets[0].as_usize()..offsets[offsets.len() - 1].as_usize()
}

/// The types of the leaves that [`for_each_leaf`] visits.
pub(super) fn leaf_types(of: &DataType) -> Vec<&DataType> {
    match of {
        DataType::Struct(fields) => fields.iter().flat_map(|field| leaf_types(field.data_type())).collect(),
        DataType::List(element) | DataType::Map(element, _) => leaf_types(element.data_type()),
        _ => vec![of],
    }
}

type Visitor<'a> = dyn FnMut(&Leaf<'_>) -> Result<()> + 'a;

/// Visits the leaves of a column in the order of the file's schema.
pub(super) fn for_each_leaf(field: &Field, array: &ArrayRef, visit: &mut Visitor<'_>) -> Result<()> {
    if field.data_type().is_nested() {
        return descend(field, array, None, Levels::of_rows(array.len()), visit);
    }
    visit(&Leaf { array, nulls: nulls_of(field, array, None)?.as_ref(), levels: None })
}

fn descend(
    field: &Field,
    array: &ArrayRef,
    above: Option<&NullBuffer>,
    mut levels: Levels,
    visit: &mut Visitor<'_>,
) -> Result<()> {
    let nulls = nulls_of(field, array, above)?;
    let nulls = nulls.as_ref();
    if field.is_nullable() {
        levels.enter_nullable(nulls);
    }
    match (field.data_type(), array.data_type()) {
        (DataType::Struct(fields), DataType::Struct(given)) if fields.len() == given.len() => {
            let mut children = fields.iter().zip(array.as_struct().columns());
            children.try_for_each(|(field, child)| descend(field, child, nulls, levels.clone(), visit))
        }
        (DataType::List(element), DataType::List(_)) => {
            let lists = array.as_list::<i32>();
            let (offsets, elements) = visible_elements(lists.offsets(), lists.values(), nulls)?;
            descend(element, &elements, None, levels.of_elements(&offsets), visit)
        }
        (DataType::Map(entry, _), DataType::Map(..)) => {
            let maps = array.as_map();
            let (offsets, entries) = visible_elements(maps.offsets(), maps.entries(), nulls)?;
            descend(entry, &entries, None, levels.of_elements(&offsets), visit)
        }
        (wanted, given) if wanted == given || (*wanted == DataType::Utf8 && dictionaries::parts(array).is_some()) => {
            visit(&Leaf { array, nulls, levels: Some(&levels) })
        }
        (_, given) => Err(ParquetError::General(format!("column {} cannot be {given}", field.name()))),
    }
}

/// The nulls of `array` together with those of the structs `above` it, if there are any.
fn nulls_of(field: &Field, array: &ArrayRef, above: Option<&NullBuffer>) -> Result<Option<NullBuffer>> {
    let nulls = NullBuffer::union(above, array.nulls()).filter(|nulls| nulls.null_count() > 0);
    if !field.is_nullable() && nulls.as_ref().map(NullBuffer::null_count) > above.map(NullBuffer::null_count) {
        return Err(ParquetError::General(format!("column {} is required but has nulls", field.name())));
    }
    Ok(nulls)
}

/// The offsets and the elements of lists, without the elements that Arrow allows a null list to have.
fn visible_elements(
    offsets: &OffsetBuffer<i32>,
    elements: &dyn Array,
    nulls: Option<&NullBuffer>,
) -> Result<(OffsetBuffer<i32>, ArrayRef)> {
    let span = span(offsets);
    let elements = elements.slice(span.start, span.len());
    let hides_some = |nulls: &&NullBuffer| (!nulls.inner()).set_indices().any(|row| offsets[row] < offsets[row + 1]);
    let Some(nulls) = nulls.filter(hides_some) else { return Ok((offsets.clone(), elements)) };
    let mut is_visible = BooleanBufferBuilder::new(elements.len());
    let mut lengths = Vec::with_capacity(nulls.len());
    for (length, is_valid) in offsets.lengths().zip(nulls) {
        is_visible.append_n(length, is_valid);
        lengths.push(if is_valid { length } else { 0 });
    }
    Ok((OffsetBuffer::from_lengths(lengths), filter(&elements, &BooleanArray::from(is_visible.finish()))?))
}
