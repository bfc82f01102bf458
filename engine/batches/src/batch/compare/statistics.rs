//! Checks the rows of a compared table's files against the bounds and null counts in its manifests. Readers skip files by these
//! statistics, so a query can miss a row that they do not cover.
//!
//! Spark's `migrate` and `add_files` cause that for ORC's `char(n)`. They copy the file's bounds, which are padded, while Iceberg's
//! reader trims the values. The row `ab` is below the bound `ab␣␣`, so `WHERE c = 'ab'` skips its file.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, StructArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType as ArrowType, Decimal128Type, Float64Type, Int64Type};
use arrow::error::ArrowError;
use iceberg::spec::{DataFile, DataFileFormat, Datum, PrimitiveLiteral, PrimitiveType, SchemaRef};
use skein_engine_catalogs::iceberg::table::{current_data_files, metadata_for_reading};
use skein_engine_catalogs::iceberg::value::signed_integer;
use skein_engine_rows::dictionaries;
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;
use skein_model::evidence::RuleCheck;
use skein_model::plan::PlanSource;
use skein_model::source::SourceFormat;

use super::placement::column_at;
use super::sums::broken;

/// The manifest entries of a batch's files.
pub(super) struct ManifestStatistics {
    schema: SchemaRef,
    /// Each with the columns that are read from its partition, whose stored values the statistics describe.
    entries: BTreeMap<u32, (DataFile, Vec<String>)>,
    /// For each column with wrong statistics, the finding about one such file.
    wrong: BTreeMap<String, String>,
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl ManifestStatistics {
    /// Reads the entries of the files at these `positions`. `None` if the table has no manifests.
    pub(super) fn of(files: &Files, table: &PlanSource, positions: &BTreeSet<u32>) -> Result<Option<Self>, Failure> {
        let SourceFormat::Iceberg(format) = &table.format else { return Ok(None) };
        let location = |position: u32| skein_engine_sources::location_of(table, &table.files.at(position as usize));
        let paths: BTreeMap<u32, String> = positions.iter().map(|position| (*position, location(*position))).collect();
        let names: BTreeSet<&str> = paths.values().map(|path| file_name(path)).collect();
        let metadata = metadata_for_reading(files, &format.metadata)?;
        let listed = current_data_files(files, &metadata, |location| names.contains(file_name(location)))?;
        let mut entries = BTreeMap::new();
        for (position, path) in &paths {
            // The plan's paths have their links resolved, and several folders can have a file of one name.
            let common_end = |entry: &&DataFile| {
                entry.file_path().rsplit('/').zip(path.rsplit('/')).take_while(|(one, other)| one == other).count()
            };
            if let Some(entry) = listed.iter().filter(|entry| common_end(entry) > 0).max_by_key(common_end) {
                let of_partition = format.partition_values.get(&table.files.at(*position as usize).path);
                let of_partition = of_partition.into_iter().flat_map(BTreeMap::keys).cloned().collect();
                entries.insert(*position, (entry.clone(), of_partition));
            }
        }
        Ok(Some(Self { schema: metadata.current_schema().clone(), entries, wrong: BTreeMap::new() }))
    }

    /// Checks `rows` of the file at `position`.
    pub(super) fn add(&mut self, position: u32, rows: &RecordBatch) -> Result<(), Failure> {
        let Some((entry, of_partition)) = self.entries.get(&position) else { return Ok(()) };
        let rows = StructArray::from(rows.clone());
        let stated =
            entry.lower_bounds().keys().chain(entry.upper_bounds().keys()).chain(entry.null_value_counts().keys());
        for id in stated.collect::<BTreeSet<_>>() {
            let (Some(name), Some(field)) = (self.schema.name_by_field_id(*id), self.schema.field_by_id(*id)) else {
                continue;
            };
            if of_partition.iter().any(|column| column == name) {
                continue;
            }
            let Some(kind) = field.field_type.as_primitive_type() else { continue };
            // Readers use no statistics of the elements of lists and maps, which have no such column.
            let Some(column) = column_at(&rows, name).map_err(broken)? else { continue };
            let column = dictionaries::unpack(&column).map_err(broken)?;
            let is_top_level = rows.column_by_name(name).is_some();
            if is_top_level && hides_nulls_or_values(entry, *id, &column)
                || exceeds(kind, &column, stored(entry.lower_bounds(), *id), stored(entry.upper_bounds(), *id))
                    .map_err(broken)?
            {
                self.wrong.entry(name.to_owned()).or_insert_with(|| finding(entry, *id, kind));
            }
        }
        Ok(())
    }

    /// A failed check for each column with wrong statistics.
    pub(super) fn finish(self) -> impl Iterator<Item = RuleCheck> {
        self.wrong.into_iter().map(|(column, found)| RuleCheck {
            rule: "statistics in manifests".to_owned(),
            checked: format!("whether the bounds and null counts of the table's column {column} cover its rows"),
            holds: false,
            found,
        })
    }
}

fn finding(entry: &DataFile, id: i32, kind: &PrimitiveType) -> String {
    let mut found = format!("wrong for {}, so a query with a filter can miss rows", file_name(entry.file_path()));
    let is_padded = stored(entry.lower_bounds(), id).is_some_and(|bound| bound.ends_with(b" "));
    if *kind == PrimitiveType::String && is_padded && entry.file_format() == DataFileFormat::Orc {
        found.push_str(
            ". Iceberg's ORC reader drops the padding of a char column, and the bounds have it; rewrite the file with \
             Spark's rewrite_data_files",
        );
    }
    found
}

/// The manifest reader leaves bounds as their stored bytes.
fn stored(bounds: &HashMap<i32, Datum>, id: i32) -> Option<&[u8]> {
    match bounds.get(&id)?.literal() {
        PrimitiveLiteral::Binary(bytes) => Some(bytes),
        _ => None,
    }
}

fn hides_nulls_or_values(entry: &DataFile, id: i32, column: &ArrayRef) -> bool {
    let Some(nulls) = entry.null_value_counts().get(&id) else { return false };
    let says_only_nulls = entry.value_counts().get(&id) == Some(nulls);
    *nulls == 0 && column.null_count() > 0 || says_only_nulls && column.null_count() < column.len()
}

/// Whether a value is outside of the bounds. A file from before a column was widened has bounds of the narrower type.
fn exceeds(
    kind: &PrimitiveType,
    column: &ArrayRef,
    lower: Option<&[u8]>,
    upper: Option<&[u8]>,
) -> Result<bool, ArrowError> {
    use PrimitiveType as T;
    Ok(match kind {
        // Bounds of four bytes are those of a date, from which a timestamp was promoted.
        T::Timestamp | T::Timestamptz if lower.or(upper).is_some_and(|bound| bound.len() != 8) => false,
        T::Boolean | T::Int | T::Long | T::Date | T::Time | T::Timestamp | T::Timestamptz => {
            let bound = |bytes: &[u8]| i64::try_from(signed_integer(bytes.iter().rev())?).ok();
            let values = cast(column, &ArrowType::Int64)?;
            is_outside(values.as_primitive::<Int64Type>().iter(), lower.and_then(bound), upper.and_then(bound))
        }
        T::Float | T::Double => {
            let bound = |bytes: &[u8]| match bytes.try_into() {
                Ok(float) => Some(f64::from(f32::from_le_bytes(float))),
                Err(_) => bytes.try_into().ok().map(f64::from_le_bytes),
            };
            let values = cast(column, &ArrowType::Float64)?;
            is_outside(values.as_primitive::<Float64Type>().iter(), lower.and_then(bound), upper.and_then(bound))
        }
        T::Decimal { .. } => column.as_primitive_opt::<Decimal128Type>().is_some_and(|values| {
            let bound = |bytes: &[u8]| signed_integer(bytes.iter());
            is_outside(values.iter(), lower.and_then(bound), upper.and_then(bound))
        }),
        T::String | T::Binary | T::Fixed(_) => {
            is_outside(cast(column, &ArrowType::Binary)?.as_binary::<i32>().iter(), lower, upper)
        }
        // Writers disagree on the order of UUIDs, and nanoseconds are not read as they are stored.
        T::Uuid | T::TimestampNs | T::TimestamptzNs => false,
    })
}

/// NaN is neither less nor greater than a bound, and bounds need not cover it.
fn is_outside<V: PartialOrd + Copy>(
    values: impl Iterator<Item = Option<V>>,
    lower: Option<V>,
    upper: Option<V>,
) -> bool {
    values.flatten().any(|value| lower.is_some_and(|lower| value < lower) || upper.is_some_and(|upper| value > upper))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Decimal128Array, Float64Array, Int64Array, StringArray};
    use iceberg::spec::{DataContentType, DataFileBuilder, NestedField, Schema, Struct};
    use skein_engine_testing::table;

    use super::*;

    fn is_hidden(kind: &PrimitiveType, column: impl Array + 'static, lower: &[u8], upper: &[u8]) -> bool {
        exceeds(kind, &(Arc::new(column) as ArrayRef), Some(lower), Some(upper)).unwrap()
    }

    #[test]
    fn numbers_are_compared_with_bounds_of_their_own_or_a_narrower_type() {
        let longs = || Int64Array::from(vec![Some(-3), None, Some(500)]);
        assert!(!is_hidden(&PrimitiveType::Long, longs(), &(-3_i32).to_le_bytes(), &500_i32.to_le_bytes()));
        assert!(is_hidden(&PrimitiveType::Long, longs(), &(-3_i64).to_le_bytes(), &100_i64.to_le_bytes()));
        assert!(is_hidden(&PrimitiveType::Long, longs(), &(-2_i64).to_le_bytes(), &500_i64.to_le_bytes()));

        let decimal = PrimitiveType::Decimal { precision: 9, scale: 2 };
        assert!(!is_hidden(&decimal, Decimal128Array::from(vec![-1, 256]), &[0xff], &[1, 0]));
        assert!(is_hidden(&decimal, Decimal128Array::from(vec![-1, 257]), &[0xff], &[1, 0]));
    }

    /// The checks that fail for a file with these bounds, whose only value is `ab`.
    fn failed_checks(format: DataFileFormat, lower: &str, upper: &str) -> Vec<RuleCheck> {
        let bounds = |bound: &str| HashMap::from([(1, Datum::binary(bound.bytes()))]);
        let mut entry = DataFileBuilder::default();
        entry.content(DataContentType::Data).file_path("t/0".to_owned()).file_format(format).record_count(1);
        entry.partition(Struct::empty()).file_size_in_bytes(1).partition_spec_id(0);
        entry.lower_bounds(bounds(lower)).upper_bounds(bounds(upper));
        let field = NestedField::optional(1, "flag", PrimitiveType::String.into());
        let mut statistics = ManifestStatistics {
            schema: Arc::new(Schema::builder().with_fields([Arc::new(field)]).build().unwrap()),
            entries: BTreeMap::from([(0, (entry.build().unwrap(), Vec::new()))]),
            wrong: BTreeMap::new(),
        };
        let values: ArrayRef = Arc::new(StringArray::from(vec!["ab"]));
        statistics.add(0, &table(vec![("flag", values)])).unwrap();
        statistics.finish().collect()
    }

    #[test]
    fn the_padded_lower_bound_of_an_orc_char_hides_its_own_value_and_is_named() {
        let names_padding = |checks: Vec<RuleCheck>| checks[0].found.contains("padding of a char column");
        assert!(names_padding(failed_checks(DataFileFormat::Orc, "ab  ", "ab  ")));
        assert!(!names_padding(failed_checks(DataFileFormat::Parquet, "ab  ", "ab  ")));
        assert!(!names_padding(failed_checks(DataFileFormat::Orc, "ac", "ad")));
        assert_eq!(failed_checks(DataFileFormat::Orc, "aaaa", "ab  "), []);
    }

    #[test]
    fn nan_a_negative_zero_and_a_truncated_bound_hide_nothing() {
        let doubles = || Float64Array::from(vec![f64::NAN, -0.0, 1.5]);
        assert!(!is_hidden(&PrimitiveType::Double, doubles(), &0_f64.to_le_bytes(), &1.5_f32.to_le_bytes()));
        assert!(is_hidden(&PrimitiveType::Double, doubles(), &0_f64.to_le_bytes(), &1.4_f64.to_le_bytes()));

        assert!(!is_hidden(&PrimitiveType::String, StringArray::from(vec!["abc"]), b"ab", b"ac"));
        assert!(is_hidden(&PrimitiveType::String, StringArray::from(vec!["abc"]), b"ab", b"ab"));
    }
}
