//! Converts values whose type has changed since they were written, as Hive does when it reads them.
//!
//! `table` says which conversions exist and how each reader of Hive does them; `values` carries them out.

mod arrays;
mod table;
mod values;

use arrow::array::ArrayRef;
use arrow::error::ArrowError;
use skein_model::evidence::ColumnReading;
use skein_model::types::DataType;

use table::Behaviour;
pub use table::{Converter, PartitionSerde, Rules};
use values::Outcome;

/// How the values of one primitive type become those of another.
#[derive(Debug)]
pub struct Conversion {
    from: DataType,
    to: DataType,
    behaviour: Behaviour,
    /// Whether the connection names no version of Hive, and the versions show different values.
    is_disputed: bool,
}

impl Conversion {
    /// The conversion; an error says why there is none. Strings are not cut to a length here.
    pub(crate) fn of(from: &DataType, to: &DataType, rules: Rules) -> Result<Self, String> {
        let behaviour = table::behaviour(from, to, rules)?;
        Ok(Self { from: from.clone(), to: to.clone(), behaviour, is_disputed: table::is_disputed(from, to, rules) })
    }

    /// What happens to the values, for a note of the plan.
    pub(crate) fn described(&self) -> String {
        let Self { from, to, .. } = self;
        let disputed = if self.is_disputed { " as Hive 4 does; other versions differ, so set hiveVersion" } else { "" };
        match (from, to) {
            (DataType::Decimal { .. }, DataType::Decimal { .. }) => format!("{from} is rounded to {to}"),
            (DataType::Int, DataType::Double) if self.behaviour.integers_by_float => {
                format!("{from} becomes {to} with the digits of a float (16777217 becomes 16777216)")
            }
            _ => format!("{from} becomes {to}{disputed}"),
        }
    }

    /// Converts `array`. `lost` counts the values that are shortened or become null.
    pub fn apply(&self, array: &ArrayRef, lost: &mut ColumnReading) -> Result<ArrayRef, ArrowError> {
        let mut converted = Vec::with_capacity(array.len());
        for value in arrays::scalars(array, &self.from, self.behaviour.strips_nul) {
            let Some(value) = value else {
                converted.push(None);
                continue;
            };
            converted.push(match values::convert(&value, &self.to, self.behaviour) {
                Outcome::Whole(value) => Some(value),
                Outcome::Shortened(value) => {
                    lost.shortened += 1;
                    Some(value)
                }
                Outcome::Null => {
                    lost.add_nulled(values::text(&value, self.behaviour).unwrap_or_default().as_bytes());
                    None
                }
                Outcome::Garbage => {
                    let Self { from, to, .. } = self;
                    return Err(ArrowError::CastError(format!(
                        "a stored {from} is out of the range in which it converts to {to}, and Hive shows an unrelated value for it; \
                         give the column a type that holds it"
                    )));
                }
            });
        }
        arrays::collect(converted, &self.to)
    }
}

#[cfg(test)]
mod tests;
