//! Old days that Hive shows in another year or month than any calendar has them: it drops the era, or converts twice.
//!
//! In: a batch as it is shown. Out: a refusal that names the column, if it has such a day.

use std::ops::Range;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::{DataType as ArrowType, Date32Type, TimestampMicrosecondType};
use skein_engine_rows::dictionaries::children;

use super::calendar::REFORM_DAY;
use super::decoding::DecodeFailure;
use super::scalars::DAY_MICROS;

/// 0001-01-01.
const FIRST_DAY: i64 = -719_162;
const BEFORE_YEAR_1: Range<i64> = i64::MIN..FIRST_DAY;
const REFORM: i64 = REFORM_DAY as i64;

/// Whether `array` has, at any depth, a date or timestamp before the calendar reform of 1582.
pub(crate) fn has_days_before_reform(array: &dyn Array) -> bool {
    const BEFORE_REFORM: Range<i64> = i64::MIN..REFORM;
    const DAYS: OddDays = OddDays { dates: &[BEFORE_REFORM], timestamps: &[BEFORE_REFORM] };
    DAYS.first(array).is_some()
}

/// The days that are refused, as days since 1970.
#[derive(Debug, Clone, Copy, Default)]
pub struct OddDays {
    dates: &'static [Range<i64>],
    timestamps: &'static [Range<i64>],
}

impl OddDays {
    /// Hive 3.1 shows timestamps before the year 1 without their era.
    pub(crate) const OF_HIVE_3: Self = Self { dates: &[], timestamps: &[BEFORE_YEAR_1] };
    /// So do Hive 2.3 and 4.0 with all days of Julian Avro files.
    pub(crate) const OF_JULIAN_AVRO: Self = Self { dates: &[BEFORE_YEAR_1], timestamps: &[BEFORE_YEAR_1] };
    /// Hive 4.0 also moves their timestamps of 0001-01-01 and 0001-01-02, and of the ten days before the reform.
    pub(crate) const OF_JULIAN_AVRO_IN_HIVE_4: Self =
        Self { dates: &[BEFORE_YEAR_1], timestamps: &[i64::MIN..FIRST_DAY + 2, REFORM - 20..REFORM - 10] };

    pub(crate) fn refuse(self, batch: &RecordBatch) -> Result<(), DecodeFailure> {
        if self.timestamps.is_empty() {
            return Ok(());
        }
        for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
            // The column may be masked, so the message has no value.
            if self.first(column).is_some() {
                let name = field.name();
                return Err(DecodeFailure::Value(format!(
                    "column {name:?} has a value before 0001-01-03 or just before the calendar reform of 1582, which Hive shows in another year or on another day; \
                     correct the value, or leave hiveVersion out to keep the writer's days from the year 1 on"
                )));
            }
        }
        Ok(())
    }

    fn first(self, array: &dyn Array) -> Option<i64> {
        let within = |ranges: &[Range<i64>], day: &i64| ranges.iter().any(|range| range.contains(day));
        match array.data_type() {
            ArrowType::Date32 if !self.dates.is_empty() => {
                array.as_primitive::<Date32Type>().iter().flatten().map(i64::from).find(|day| within(self.dates, day))
            }
            ArrowType::Timestamp(..) => {
                let micros = array.as_primitive::<TimestampMicrosecondType>().iter().flatten();
                micros.map(|micros| micros.div_euclid(DAY_MICROS)).find(|day| within(self.timestamps, day))
            }
            _ => children(array).iter().find_map(|child| self.first(child)),
        }
    }
}
