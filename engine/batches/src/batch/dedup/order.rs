//! Encodes the columns of an order as bytes that compare like their values, so that rows can be sorted without knowing their types.
//!
//! Another version of the program may read these bytes from scratch files, so their form is fixed here and not by a library.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, StringArray};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{
    DataType as ArrowType, Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type,
    Int64Type, Schema, Time64MicrosecondType, TimeUnit, TimestampMicrosecondType,
};
use skein_engine_rows::dictionaries::unpack;
use skein_engine_rows::transform::Transform;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::internal;
use skein_expr::plan::parsed_column;
use skein_model::data_plane::Failure;
use skein_model::plan::{OrderBy, Origin, Plan, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::types::DataType;

/// Before a value; nulls have the byte below or above it.
const VALUE: u8 = 1;
const NULL_FIRST: u8 = 0;
const NULL_LAST: u8 = 2;
/// Ends a text, and is below all that may follow in a longer one.
const END: [u8; 2] = [0, 0];
/// Stands for a zero byte in a text.
const ZERO: [u8; 2] = [0, 1];
/// The most digits that a date has without a time of day.
const DIGITS_OF_DATE: usize = 8;

/// Encodes the rows of batches by one order.
#[derive(Debug)]
pub(crate) struct OrderEncoder {
    terms: Vec<Term>,
}

#[derive(Debug, Clone, Copy)]
struct Term {
    column: usize,
    descending: bool,
    null: u8,
    /// The position of the target column whose values are compared in place of the strings.
    cast: Option<usize>,
    rounding: Option<Rounding>,
    /// Whether a string that its expression turns into null stops the batch. A strict expression gives only nulls that are meant.
    needs_value: bool,
}

/// A way in which the target column of a term can make different values equal.
#[derive(Debug, Clone, Copy)]
enum Rounding {
    /// A double or an expression can drop digits.
    Digits,
    /// An expression that gives a date can drop the time of day.
    TimeOfDay,
}

impl Rounding {
    fn of(target: &TargetColumn) -> Option<Self> {
        let is_computed = matches!(target.origin, Origin::Computed { .. });
        match target.data_type {
            DataType::Float | DataType::Double => Some(Self::Digits),
            DataType::Date if is_computed => Some(Self::TimeOfDay),
            _ => (is_computed && target.data_type.is_number()).then_some(Self::Digits),
        }
    }

    /// The part of a string that tells rounded values apart. It is equal for two spellings, such as `1.5` and `1.50`.
    fn detail(self, text: &str) -> Cow<'_, str> {
        let text = text.trim();
        match self {
            Self::Digits => {
                let number = text.trim_start_matches(['+', '0']);
                if number.contains('.') {
                    number.trim_end_matches('0').trim_end_matches('.').into()
                } else {
                    number.into()
                }
            }
            Self::TimeOfDay => time_of_day(text),
        }
    }
}

/// A string that sorts the times of one day. It is empty for a date alone.
fn time_of_day(text: &str) -> Cow<'_, str> {
    let Some((before, minutes)) = text.split_once(':') else {
        // Such as 20240101170000, or seconds since 1970. The digits of one day's times begin alike.
        let has_time = text.bytes().filter(u8::is_ascii_digit).count() > DIGITS_OF_DATE;
        return if has_time { text.into() } else { "".into() };
    };
    let digits = before.bytes().rev().take(2).take_while(u8::is_ascii_digit);
    let hour: u8 = digits.zip([1, 10]).map(|(digit, weight)| (digit - b'0') * weight).sum();
    let half_of_day = minutes.split(|character: char| !character.is_ascii_alphabetic()).find(|word| !word.is_empty());
    let hour = match half_of_day {
        Some(word) if word.eq_ignore_ascii_case("am") => hour % 12,
        Some(word) if word.eq_ignore_ascii_case("pm") => hour % 12 + 12,
        _ => hour,
    };
    format!("{hour:02}:{minutes}").into()
}

impl OrderEncoder {
    /// An encoder of `order` over batches of `schema`.
    pub(crate) fn new(plan: &Plan, schema: &Schema, order: &[OrderBy]) -> Result<Self, Failure> {
        let terms = order.iter().map(|term| {
            let column =
                schema.index_of(&term.column).ok().filter(|column| !schema.field(*column).data_type().is_nested());
            let column = column.ok_or_else(|| refused(plan, &term.column))?;
            let cast = if term.is_cast {
                Some(parsed_column(plan, &term.column).ok_or_else(|| refused(plan, &term.column))?)
            } else {
                None
            };
            Ok(Term {
                column,
                descending: term.descending,
                null: if term.nulls_first { NULL_FIRST } else { NULL_LAST },
                cast: cast.map(|(position, _)| position),
                rounding: cast.and_then(|(_, target)| Rounding::of(target)),
                needs_value: !plan.checks_rules()
                    && !plan.checks.tolerates_changed_keys
                    && cast.is_some_and(|(_, target)| matches!(target.origin, Origin::Computed { .. })),
            })
        });
        Ok(Self { terms: terms.collect::<Result<_, Failure>>()? })
    }

    /// Appends the code of each row of `batch` to `codes`, and where it ends to `ends`. An order with casts needs the `transform`.
    ///
    /// Returns whether each row has a place in the order. A row has none if one of its strings does not fit its cast.
    pub(crate) fn encode(
        &self,
        batch: &RecordBatch,
        transform: Option<&mut Transform>,
        codes: &mut Vec<u8>,
        ends: &mut Vec<usize>,
    ) -> Result<BooleanBuffer, Failure> {
        let mut is_ordered = BooleanBuffer::new_set(batch.num_rows());
        let arrays = self.compared(batch, transform, &mut is_ordered)?;
        let columns = arrays.iter().map(|(term, array)| Ok((term, Values::of(array)?)));
        let columns: Vec<(&Term, Values<'_>)> = columns.collect::<Result<_, Failure>>()?;
        for row in 0..batch.num_rows() {
            for (term, values) in &columns {
                if values.array.is_null(row) {
                    codes.push(term.null);
                    continue;
                }
                codes.push(VALUE);
                let start = codes.len();
                values.put(row, codes);
                if term.descending {
                    codes[start..].iter_mut().for_each(|byte| *byte = !*byte);
                }
            }
            ends.push(codes.len());
        }
        Ok(is_ordered)
    }

    /// The arrays that are compared one after the other. Details that a cast may have rounded away come before the next term.
    /// The strings themselves decide only among rows that are otherwise equal.
    fn compared(
        &self,
        batch: &RecordBatch,
        mut transform: Option<&mut Transform>,
        is_ordered: &mut BooleanBuffer,
    ) -> Result<Vec<(Term, ArrayRef)>, Failure> {
        let failed = |why: String| internal("ordering rows", why);
        let mut arrays = Vec::new();
        let mut strings = Vec::new();
        for term in &self.terms {
            let stored = unpack(batch.column(term.column)).map_err(|error| failed(error.to_string()))?;
            let Some(position) = term.cast else {
                arrays.push((*term, stored));
                continue;
            };
            let transform = transform.as_deref_mut().ok_or_else(|| failed("the order has a cast".to_owned()))?;
            let (values, fits) =
                transform.column_or_null(position, batch).map_err(|error| failed(error.to_string()))?;
            *is_ordered = &*is_ordered & fits.values();
            let texts =
                stored.as_string_opt::<i32>().ok_or_else(|| failed("a cast column has no strings".to_owned()))?;
            let is_unparsed =
                |row: usize| values.is_null(row) && texts.is_valid(row) && !texts.value(row).trim().is_empty();
            if term.needs_value && fits.values().set_indices().any(is_unparsed) {
                return Err(unparsed(batch.schema().field(term.column).name()));
            }
            arrays.push((*term, values));
            if let Some(rounding) = term.rounding {
                let details: StringArray = texts.iter().map(|text| text.map(|text| rounding.detail(text))).collect();
                arrays.push((*term, Arc::new(details)));
            }
            strings.push((*term, stored));
        }
        arrays.append(&mut strings);
        Ok(arrays)
    }
}

/// The place of one compared column in the code of an order.
pub(crate) struct CodePart {
    /// The bytes of a value, unless it is a string or binary.
    width: Option<usize>,
    pub(crate) descending: bool,
}

impl CodePart {
    /// The parts of a `term` over a column of this type, as [`OrderEncoder::compared`] has them before the next term.
    pub(crate) fn of(plan: &Plan, term: &OrderBy, stored: &ArrowType) -> Vec<Self> {
        let cast = if term.is_cast { parsed_column(plan, &term.column).map(|(_, target)| target) } else { None };
        let width = match cast.map_or_else(|| stored.clone(), |target| arrow_type(&target.data_type)) {
            ArrowType::Utf8 | ArrowType::Binary | ArrowType::FixedSizeBinary(_) => None,
            ArrowType::Boolean => Some(1),
            ArrowType::Decimal128(..) => Some(size_of::<i128>()),
            _ => Some(size_of::<i64>()),
        };
        let details = cast.and_then(Rounding::of).map(|_| Self { width: None, descending: term.descending });
        std::iter::once(Self { width, descending: term.descending }).chain(details).collect()
    }

    fn plain(&self, byte: u8) -> u8 {
        if self.descending { !byte } else { byte }
    }

    /// Takes the part off the start of a `code`. `None` if that is too short.
    pub(crate) fn take<'a>(&self, code: &mut &'a [u8]) -> Option<&'a [u8]> {
        let end = END.map(|byte| self.plain(byte));
        let length = match (code.split_first()?, self.width) {
            ((&VALUE, _), Some(width)) => width,
            ((&VALUE, text), None) => text.windows(END.len()).position(|pair| pair == end)? + END.len(),
            _ => 0,
        };
        code.split_off(..=length)
    }

    /// The string in a `part` that was taken, unless it is null. Zero bytes stay escaped.
    pub(crate) fn string(&self, part: &[u8]) -> Option<String> {
        let bytes = part.get(1..part.len().checked_sub(END.len())?)?;
        String::from_utf8(bytes.iter().map(|byte| self.plain(*byte)).collect()).ok()
    }
}

/// A column that has an order.
struct Values<'a> {
    array: &'a ArrayRef,
    put: fn(&ArrayRef, usize, &mut Vec<u8>),
}

impl<'a> Values<'a> {
    fn of(array: &'a ArrayRef) -> Result<Self, Failure> {
        let put: fn(&ArrayRef, usize, &mut Vec<u8>) = match array.data_type() {
            ArrowType::Boolean => |array, row, out| out.push(u8::from(array.as_boolean().value(row))),
            ArrowType::Int8 => |array, row, out| put_integer(array.as_primitive::<Int8Type>().value(row).into(), out),
            ArrowType::Int16 => |array, row, out| put_integer(array.as_primitive::<Int16Type>().value(row).into(), out),
            ArrowType::Int32 => |array, row, out| put_integer(array.as_primitive::<Int32Type>().value(row).into(), out),
            ArrowType::Int64 => |array, row, out| put_integer(array.as_primitive::<Int64Type>().value(row), out),
            ArrowType::Date32 => {
                |array, row, out| put_integer(array.as_primitive::<Date32Type>().value(row).into(), out)
            }
            ArrowType::Timestamp(TimeUnit::Microsecond, _) => {
                |array, row, out| put_integer(array.as_primitive::<TimestampMicrosecondType>().value(row), out)
            }
            ArrowType::Time64(TimeUnit::Microsecond) => {
                |array, row, out| put_integer(array.as_primitive::<Time64MicrosecondType>().value(row), out)
            }
            ArrowType::FixedSizeBinary(_) => |array, row, out| put_bytes(array.as_fixed_size_binary().value(row), out),
            ArrowType::Float32 => {
                |array, row, out| put_float(array.as_primitive::<Float32Type>().value(row).into(), out)
            }
            ArrowType::Float64 => |array, row, out| put_float(array.as_primitive::<Float64Type>().value(row), out),
            ArrowType::Decimal128(..) => |array, row, out| {
                let value = array.as_primitive::<Decimal128Type>().value(row);
                out.extend_from_slice(&(value ^ i128::MIN).to_be_bytes());
            },
            ArrowType::Utf8 => |array, row, out| put_bytes(array.as_string::<i32>().value(row).as_bytes(), out),
            ArrowType::Binary => |array, row, out| put_bytes(array.as_binary::<i32>().value(row), out),
            other => {
                let why = format!("{other} has no order");
                return Err(internal("ordering rows", why));
            }
        };
        Ok(Self { array, put })
    }

    fn put(&self, row: usize, out: &mut Vec<u8>) {
        (self.put)(self.array, row, out);
    }
}

fn put_integer(value: i64, out: &mut Vec<u8>) {
    out.extend_from_slice(&(value ^ i64::MIN).to_be_bytes());
}

/// The order of IEEE's `totalOrder`, except that all NaN are one and the greatest: minus zero comes before zero.
fn put_float(value: f64, out: &mut Vec<u8>) {
    let bits = if value.is_nan() { f64::NAN.to_bits() & !(1 << 63) } else { value.to_bits() };
    let negative = bits >> 63 == 1;
    let ordered = if negative { !bits } else { bits | 1 << 63 };
    out.extend_from_slice(&ordered.to_be_bytes());
}

fn put_bytes(value: &[u8], out: &mut Vec<u8>) {
    for byte in value {
        match byte {
            0 => out.extend_from_slice(&ZERO),
            byte => out.push(*byte),
        }
    }
    out.extend_from_slice(&END);
}

fn refused(plan: &Plan, column: &str) -> Failure {
    let why = format!("the source has no plain column {column} to order by");
    Failure::permanent(
        Problem::new(Code::RuleInapplicable, "keepOne", why, "Order by a plain column").of(&plan.source.dataset),
    )
}

/// A string has become null, so the newest row could lose to an older one, and no null in the target would show that.
fn unparsed(column: &str) -> Failure {
    Failure::permanent(Problem::new(
        Code::RuleInapplicable,
        format!("keepOne: order by {column}"),
        "the column's expression turns a string into null, so that row has no place in the order",
        "Let the expression parse every form, for example with coalesce. If such strings do mean null, set validate.tolerances.changedKeys",
    ))
}
