//! Days before the year 1, which Hive's versions show without their era or in another calendar.
//!
//! In: a batch as it is shown. Out: a refusal that names the column, if it has such a day.

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::min;
use arrow::datatypes::{DataType as ArrowType, Date32Type, TimestampMicrosecondType};
use skein_protocol::time::civil::date_parts;

use crate::source::schema::decoding::DecodeFailure;
use crate::source::schema::scalars::DAY_MICROS;

/// 0001-01-01.
const FIRST_DAY: i64 = -719_162;

pub(super) fn refuse_earlier(batch: &RecordBatch) -> Result<(), DecodeFailure> {
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        if let Some(day) = earliest(column).filter(|day| *day < FIRST_DAY) {
            let (name, (year, ..)) = (field.name(), date_parts(day));
            return Err(DecodeFailure::Value(format!(
                "column {name:?} has a day of the year {year}, where the year 1 or later is expected: Hive 2.3 and 4.0 drop its era, and \
                 3.1 shows another day; correct the value, or describe the column as the number that the file holds"
            )));
        }
    }
    Ok(())
}

fn earliest(array: &dyn Array) -> Option<i64> {
    match array.data_type() {
        ArrowType::Date32 => min(array.as_primitive::<Date32Type>()).map(i64::from),
        ArrowType::Timestamp(..) => {
            min(array.as_primitive::<TimestampMicrosecondType>()).map(|micros| micros.div_euclid(DAY_MICROS))
        }
        ArrowType::List(_) => earliest(array.as_list::<i32>().values()),
        ArrowType::Map(..) => earliest(array.as_map().values()),
        ArrowType::Struct(_) => array.as_struct().columns().iter().filter_map(|field| earliest(field)).min(),
        _ => None,
    }
}
