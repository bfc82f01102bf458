//! INT96 timestamps as they are stored. The decoder gives them in microseconds, and does not tell what it cut off.

use std::ops::Range;
use std::sync::Arc;

use parquet::basic::Type as PhysicalType;
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::{Int96, Int96Type};
use parquet::errors::ParquetError;
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::serialized_reader::SerializedPageReader;
use skein_engine_storage::files::chunk_range;

use crate::watched::Watched;

/// The Julian day numbers of the years 1678 to 2261. pyiceberg counts nanoseconds in 64 bits, and misreads other years.
const PORTABLE_DAYS: Range<u32> = 2_333_938..2_547_239;
const DAY_NANOS: u64 = 86_400_000_000_000;
const ROWS_AT_ONCE: usize = 8_192;

/// Counts of the INT96 values on which readers disagree.
#[derive(Debug, Default)]
pub(super) struct Int96Survey {
    /// Values with a part below the microsecond.
    pub(super) cut: u64,
    out_of_range: u64,
}

impl Int96Survey {
    /// Reads the INT96 values, at any depth, of the top-level column at `position`.
    pub(super) fn read(
        &mut self,
        file: &Watched,
        group: &RowGroupMetaData,
        position: usize,
    ) -> Result<(), ParquetError> {
        let rows = usize::try_from(group.num_rows())?;
        let mut definitions = Vec::new();
        let mut repetitions = Vec::new();
        let mut values = Vec::new();
        for (leaf, chunk) in group.columns().iter().enumerate() {
            if chunk.column_type() != PhysicalType::INT96 || group.schema_descr().get_column_root_idx(leaf) != position
            {
                continue;
            }
            let preview = file.through(file.file().previewing(chunk_range(chunk)));
            let pages = SerializedPageReader::new(Arc::new(preview), chunk, rows, None)?;
            let mut reader = ColumnReaderImpl::<Int96Type>::new(chunk.column_descr_ptr(), Box::new(pages));
            loop {
                let (_, _, levels) =
                    reader.read_records(ROWS_AT_ONCE, Some(&mut definitions), Some(&mut repetitions), &mut values)?;
                if levels == 0 {
                    break;
                }
                values.drain(..).for_each(|value| self.add(value));
                definitions.clear();
                repetitions.clear();
            }
        }
        Ok(())
    }

    fn add(&mut self, value: Int96) {
        let words = value.data();
        let nanos = u64::from(words[1]) << 32 | u64::from(words[0]);
        self.cut += u64::from(nanos.cast_signed() % 1_000 != 0);
        self.out_of_range += u64::from(nanos >= DAY_NANOS || !PORTABLE_DAYS.contains(&words[2]));
    }

    /// Why a file with these values cannot be adopted.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        if self.out_of_range > 0 {
            Some("it has INT96 timestamps outside of the years 1678 to 2261")
        } else if self.cut > 0 {
            Some("it has INT96 timestamps with nanoseconds")
        } else {
            None
        }
    }
}

/// A bound of a file's statistics in microseconds. None if the bytes are no INT96.
pub(super) fn bound(bytes: &[u8]) -> Option<i64> {
    let (words @ [_, _, _], []) = bytes.as_chunks::<4>() else { return None };
    let words: Vec<u32> = words.iter().copied().map(u32::from_le_bytes).collect();
    Some(Int96::from(words).to_micros())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::calendar::days_from_civil;

    #[test]
    fn only_whole_microseconds_from_1678_to_2261_are_adopted() {
        let is_adopted = |days: i32, nanos: u32| {
            let mut survey = Int96Survey::default();
            survey.add(Int96::from(vec![nanos, 0, (days + 2_440_588).cast_unsigned()]));
            survey.obstacle().is_none()
        };
        let first = days_from_civil(1678, 1, 1);
        let last = days_from_civil(2261, 12, 31);
        assert!(is_adopted(first, 0) && is_adopted(last, 1_000));
        assert!(!is_adopted(first - 1, 0) && !is_adopted(last + 1, 0) && !is_adopted(0, 123));
    }
}
