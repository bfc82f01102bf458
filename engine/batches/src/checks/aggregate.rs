//! The aggregates of checks, computed batch by batch with Arrow's kernels. Results are Hive's.

use std::io;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayData, ArrayRef, AsArray, BinaryArray, BooleanArray, Decimal128Array, Float64Array, Int64Array,
    RecordBatch, StringArray, make_array, new_null_array,
};
use arrow::buffer::Buffer;
use arrow::compute;
use arrow::datatypes::{DataType as ArrowType, Decimal128Type, Float32Type, Float64Type, Int64Type, i256};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::expression::Evaluator;
use skein_engine_rows::extremes::Extremes;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::internal;
use skein_expr::typed::{AggregateFunction, Aggregated};
use skein_model::data_plane::Failure;
use skein_model::types::DataType;

use super::CheckError;
use super::distinct::{DistinctCount, spill_failure};

/// One aggregate over the rows seen so far.
pub(super) struct Aggregate {
    /// The type of its result.
    pub(super) data_type: DataType,
    /// Absent for `count(*)`.
    argument: Option<Evaluator>,
    /// Values that are not null.
    values: u64,
    state: Accumulator,
}

enum Accumulator {
    Count,
    Distinct(DistinctCount),
    /// It wraps around, as in Hive.
    IntegerSum(i64),
    DoubleSum(f64),
    /// Wide enough for 2^64 values, so the order of the rows cannot cause an overflow.
    DecimalSum(i256),
    /// Also `bool_and`, because false is less than true.
    Min(Extremes),
    /// Also `bool_or`.
    Max(Extremes),
}

impl Aggregate {
    pub(super) fn new(
        part: &Aggregated,
        columns: &[(&str, &DataType)],
        memory_bytes: usize,
    ) -> Result<Self, CheckError> {
        let data_type = part.result(columns)?;
        let state = match (part.function, &data_type) {
            (AggregateFunction::Count, _) => Accumulator::Count,
            (AggregateFunction::CountDistinct, _) => Accumulator::Distinct(DistinctCount::new(memory_bytes)),
            (AggregateFunction::Sum, DataType::Double) => Accumulator::DoubleSum(0.0),
            (AggregateFunction::Sum, DataType::Decimal { .. }) => Accumulator::DecimalSum(i256::ZERO),
            (AggregateFunction::Sum, _) => Accumulator::IntegerSum(0),
            (AggregateFunction::Min | AggregateFunction::All, _) => Accumulator::Min(Extremes::default()),
            (AggregateFunction::Max | AggregateFunction::Any, _) => Accumulator::Max(Extremes::default()),
        };
        Ok(Self { data_type, argument: part.argument(columns)?.map(Evaluator::new), values: 0, state })
    }

    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), CheckError> {
        let Some(argument) = &self.argument else {
            self.values += batch.num_rows() as u64;
            return Ok(());
        };
        let values = argument.evaluate(batch.columns(), batch.num_rows()).map_err(CheckError::Expression)?;
        self.values += (values.len() - values.null_count()) as u64;
        match &mut self.state {
            Accumulator::Count => {}
            Accumulator::Distinct(count) => {
                for hash in hashes(normalised(values))? {
                    count.add(hash).map_err(spill_failed)?;
                }
            }
            Accumulator::IntegerSum(sum) => {
                *sum = sum.wrapping_add(compute::sum(values.as_primitive::<Int64Type>()).unwrap_or(0));
            }
            Accumulator::DoubleSum(sum) => *sum += compute::sum(values.as_primitive::<Float64Type>()).unwrap_or(0.0),
            Accumulator::DecimalSum(sum) => {
                let digits = values.as_primitive::<Decimal128Type>().iter().flatten();
                *sum = digits.map(i256::from_i128).fold(*sum, i256::wrapping_add);
            }
            Accumulator::Min(extremes) | Accumulator::Max(extremes) => {
                extremes.add(&normalised(values)).map_err(broken)?;
            }
        }
        Ok(())
    }

    /// Turns a `count(distinct …)` into a plain count that stands at `count`, and returns the hashes that it had seen.
    pub(super) fn replace_distinct(&mut self, count: u64) -> DistinctCount {
        self.values = count;
        match std::mem::replace(&mut self.state, Accumulator::Count) {
            Accumulator::Distinct(hashes) => hashes,
            _ => unreachable!("its caller knows which aggregates count distinct values"),
        }
    }

    /// Its state as `values:result`. Indexes store this form, so it must not change.
    pub(super) fn save(&self) -> String {
        let bound =
            |bound: Option<ArrayRef>| bound.map(|value| BASE64_STANDARD.encode(bytes_of(&value))).unwrap_or_default();
        let result = match &self.state {
            Accumulator::Count => String::new(),
            Accumulator::Distinct(_) => unreachable!("distinct values are counted over the whole table"),
            Accumulator::IntegerSum(sum) => sum.to_string(),
            Accumulator::DoubleSum(sum) => sum.to_bits().to_string(),
            Accumulator::DecimalSum(sum) => sum.to_string(),
            Accumulator::Min(extremes) => bound(extremes.least()),
            Accumulator::Max(extremes) => bound(extremes.greatest()),
        };
        format!("{}:{result}", self.values)
    }

    /// Adds the state of the same aggregate over other rows.
    pub(super) fn add_saved(&mut self, saved: &str) -> Result<(), Failure> {
        self.try_add_saved(saved).ok_or_else(|| internal("evaluating a check", "a stored aggregate cannot be read"))
    }

    fn try_add_saved(&mut self, saved: &str) -> Option<()> {
        let (values, result) = saved.split_once(':')?;
        let values: u64 = values.parse().ok()?;
        self.values += values;
        match &mut self.state {
            _ if values == 0 => {}
            Accumulator::Count => {}
            Accumulator::Distinct(_) => return None,
            Accumulator::IntegerSum(sum) => *sum = sum.wrapping_add(result.parse().ok()?),
            Accumulator::DoubleSum(sum) => *sum += f64::from_bits(result.parse().ok()?),
            Accumulator::DecimalSum(sum) => *sum = sum.wrapping_add(i256::from_string(result)?),
            Accumulator::Min(extremes) | Accumulator::Max(extremes) => {
                extremes.add(&value_of(BASE64_STANDARD.decode(result).ok()?, arrow_type(&self.data_type))?).ok()?;
            }
        }
        Some(())
    }

    /// The result, as an array of one row.
    pub(super) fn finish(self) -> Result<ArrayRef, CheckError> {
        let to = arrow_type(&self.data_type);
        let count = |count: u64| Arc::new(Int64Array::from(vec![count.cast_signed()])) as ArrayRef;
        let bound = |bound: Option<ArrayRef>| match bound {
            Some(value) => compute::cast(&value, &to).map_err(broken),
            None => Ok(new_null_array(&to, 1)),
        };
        Ok(match self.state {
            Accumulator::Count => count(self.values),
            Accumulator::Distinct(distinct) => count(distinct.finish().map_err(spill_failed)?),
            _ if self.values == 0 => new_null_array(&to, 1),
            Accumulator::IntegerSum(sum) => Arc::new(Int64Array::from(vec![sum])),
            Accumulator::DoubleSum(sum) => Arc::new(Float64Array::from(vec![sum])),
            Accumulator::DecimalSum(sum) => {
                let sum = Decimal128Array::from(vec![sum.to_i128()]).with_data_type(to);
                Arc::new(sum.null_if_overflow_precision(sum.precision()).with_data_type(sum.data_type().clone()))
            }
            Accumulator::Min(extremes) => bound(extremes.least())?,
            Accumulator::Max(extremes) => bound(extremes.greatest())?,
        })
    }
}

/// The only value of an array, as Arrow stores it.
fn bytes_of(value: &ArrayRef) -> Vec<u8> {
    match value.data_type() {
        ArrowType::Boolean => vec![u8::from(value.as_boolean().value(0))],
        ArrowType::Utf8 => value.as_string::<i32>().value(0).into(),
        ArrowType::Binary => value.as_binary::<i32>().value(0).into(),
        other => {
            let data = value.to_data();
            let width = other.primitive_width().unwrap_or(0);
            data.buffers()[0][data.offset() * width..][..width].to_vec()
        }
    }
}

/// The reverse of [`bytes_of`].
fn value_of(bytes: Vec<u8>, kind: ArrowType) -> Option<ArrayRef> {
    Some(match kind {
        ArrowType::Boolean => Arc::new(BooleanArray::from(vec![*bytes.first()? == 1])),
        ArrowType::Utf8 => Arc::new(StringArray::from(vec![String::from_utf8(bytes).ok()?])),
        ArrowType::Binary => Arc::new(BinaryArray::from_iter_values([bytes])),
        other => make_array(ArrayData::builder(other).len(1).add_buffer(Buffer::from_slice_ref(bytes)).build().ok()?),
    })
}

/// Gives floats that SQL calls equal the same bits: -0.0 becomes 0.0, and every NaN the one that sorts last.
fn normalised(values: ArrayRef) -> ArrayRef {
    match values.data_type() {
        ArrowType::Float32 => {
            let floats = values.as_primitive::<Float32Type>();
            Arc::new(floats.unary::<_, Float32Type>(|value| if value.is_nan() { f32::NAN } else { value + 0.0 }))
        }
        ArrowType::Float64 => {
            let floats = values.as_primitive::<Float64Type>();
            Arc::new(floats.unary::<_, Float64Type>(|value| if value.is_nan() { f64::NAN } else { value + 0.0 }))
        }
        _ => values,
    }
}

/// `row128` of each value that is not null: the identity that `dropDuplicates` relies on, too.
fn hashes(values: ArrayRef) -> Result<Vec<u128>, CheckError> {
    let present = compute::filter(&values, &compute::is_not_null(&values).map_err(broken)?).map_err(broken)?;
    let batch = RecordBatch::try_from_iter([("value", present)]).map_err(broken)?;
    let mut hashes = Vec::new();
    RowHasher::new(&batch.schema(), &[0]).and_then(|mut hasher| hasher.hash(&batch, &mut hashes)).map_err(broken)?;
    Ok(hashes)
}

fn spill_failed(error: io::Error) -> CheckError {
    CheckError::Failed(spill_failure(error))
}

fn broken(error: impl ToString) -> CheckError {
    CheckError::Failed(internal("evaluating a check", error))
}
