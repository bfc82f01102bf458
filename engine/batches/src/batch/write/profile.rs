//! Profiles the rows of each source partition while they are written. Rows and nulls are counted, and three columns are hashed; the other
//! figures come from an even sample, so a large partition costs little more than a small one.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt32Array, downcast_primitive_array};
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType as ArrowType, Date32Type, Float64Type, Int64Type, ToByteSlice};
use arrow::error::ArrowError;
use skein_engine_rows::dictionaries;
use skein_expr::plan::profiled_columns;
use skein_model::anomaly::{ColumnContent, ColumnProfile, PartitionProfile, Period, SAMPLE_ROWS, ValueKind};
use skein_model::plan::Plan;
use skein_model::round::Partition;
use skein_model::types::DataType;
use twox_hash::XxHash3_64;

/// Multiples of 2^64 divided by the golden ratio spread evenly, and follow no period that rows may have.
const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;
/// Values count as at most this, so that no figure overflows.
const LARGEST: f64 = 1e30;
/// The characters at the start of a string that tell its case.
const CASE_CHARACTERS: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
enum LetterCase {
    Upper,
    Lower,
    /// Both, or no letters.
    Other,
}

/// One sampled value.
#[derive(Clone, Copy)]
struct Sampled {
    /// Rows with the lowest priorities stay in the sample.
    priority: u32,
    number: f32,
    hash: u32,
    is_ascii: bool,
    is_garbled: bool,
    case: LetterCase,
}

struct ColumnSample {
    position: usize,
    blank: ColumnProfile,
    nulls: u64,
    /// Present if every row is hashed.
    digest: Option<u32>,
    values: Vec<Sampled>,
}

pub(crate) struct Profiler<'a> {
    plan: &'a Plan,
    from_day: i64,
    columns: Vec<ColumnSample>,
    /// The partition whose rows pass, and its day if it is profiled.
    open: Option<(&'a Partition, Option<i64>)>,
    rows: u64,
    priorities: Vec<u32>,
    /// Only rows below it are sampled.
    threshold: u32,
    done: BTreeMap<&'a Partition, PartitionProfile>,
}

impl<'a> Profiler<'a> {
    /// `None` if the plan wants no profiles.
    pub(crate) fn of(plan: &'a Plan) -> Option<Self> {
        let from_day = plan.anomalies.filter(|_| !plan.is_rewrite())?.from_day;
        let columns = profiled_columns(plan).map(|(position, column)| {
            let is_masked = column.origin.source_column().is_some_and(|source| plan.masking.hides(source));
            let kind = if is_masked { ValueKind::Opaque } else { kind_of(&column.data_type) };
            let blank = ColumnProfile { id: ColumnProfile::id_of(&column.name), kind, ..ColumnProfile::default() };
            ColumnSample { position, blank, nulls: 0, digest: None, values: Vec::new() }
        });
        let mut columns: Vec<ColumnSample> = columns.collect();
        choose_hashed(plan, &mut columns);
        Some(Self {
            plan,
            from_day,
            columns,
            open: None,
            rows: 0,
            priorities: Vec::new(),
            threshold: u32::MAX,
            done: BTreeMap::new(),
        })
    }

    /// Takes in rows of the target that come from `partition`.
    pub(crate) fn add(&mut self, partition: &'a Partition, rows: &RecordBatch) -> Result<(), ArrowError> {
        if self.open.is_none_or(|(open, _)| open != partition) {
            self.close();
            let day = Period::of(&self.plan.source.columns, partition).map(|period| period.day);
            self.open = Some((partition, day.filter(|day| *day >= self.from_day)));
        }
        let Some((_, Some(day))) = self.open else { return Ok(()) };
        // Priorities are evenly spread, so rows above this would leave the sample anyway.
        let enough = (SAMPLE_ROWS as u64 + 64) * u64::from(u32::MAX) / (self.rows + rows.num_rows() as u64).max(1);
        self.threshold = self.threshold.min(u32::try_from(enough).unwrap_or(u32::MAX));
        let priority = |row: u32| ((self.rows + u64::from(row)).wrapping_mul(GOLDEN) >> 32) as u32;
        let chosen: Vec<u32> = (0..rows.num_rows() as u32).filter(|row| priority(*row) < self.threshold).collect();
        let priorities: Vec<u32> = chosen.iter().map(|row| priority(*row)).collect();
        let chosen = (chosen.len() < rows.num_rows()).then(|| UInt32Array::from(chosen));
        for column in &mut self.columns {
            let array = rows.column(column.position);
            column.nulls += array.null_count() as u64;
            if let Some(digest) = &mut column.digest {
                *digest = digest.wrapping_add(digest_of(&dictionaries::unpack(array)?));
            }
            if column.blank.kind != ValueKind::Opaque {
                let sample = chosen.as_ref().map_or_else(|| Ok(array.clone()), |chosen| take(array, chosen, None))?;
                column.add(&dictionaries::unpack(&sample)?, &priorities, day)?;
            }
        }
        self.rows += rows.num_rows() as u64;
        self.priorities.extend(priorities);
        if self.priorities.len() >= 2 * SAMPLE_ROWS {
            self.shrink();
        }
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Vec<PartitionProfile> {
        self.close();
        self.done.into_values().collect()
    }

    fn shrink(&mut self) {
        if self.priorities.len() > SAMPLE_ROWS {
            self.threshold = *self.priorities.select_nth_unstable(SAMPLE_ROWS).1;
            self.priorities.truncate(SAMPLE_ROWS);
            self.columns.iter_mut().for_each(|column| column.values.retain(|value| value.priority < self.threshold));
        }
    }

    fn close(&mut self) {
        let Some((partition, Some(_))) = self.open.take() else { return };
        self.shrink();
        let columns = self.columns.iter_mut().map(|column| column.take(self.rows, self.priorities.len())).collect();
        let profile = PartitionProfile { partition: partition.clone(), rows: self.rows, columns };
        self.done.entry(partition).and_modify(|earlier| earlier.merge(&profile)).or_insert(profile);
        (self.rows, self.threshold) = (0, u32::MAX);
        self.priorities.clear();
    }
}

impl ColumnSample {
    fn add(&mut self, array: &ArrayRef, priorities: &[u32], day: i64) -> Result<(), ArrowError> {
        let values = &mut self.values;
        let mut push = |priority: u32, number: f64| {
            let hash = XxHash3_64::oneshot(&number.to_le_bytes()) as u32;
            let number = number.clamp(-LARGEST, LARGEST) as f32;
            values.push(Sampled { priority, number, hash, is_ascii: true, is_garbled: false, case: LetterCase::Other });
        };
        let rows = priorities.iter().copied();
        match array.data_type() {
            ArrowType::Utf8 => {
                let texts = rows.zip(array.as_string::<i32>()).filter_map(|(priority, text)| Some((priority, text?)));
                values.extend(texts.map(|(priority, text)| {
                    let length = if is_placeholder(text) { 0 } else { text.len() };
                    let (number, hash, is_ascii) =
                        (length as f32, XxHash3_64::oneshot(text.as_bytes()) as u32, text.is_ascii());
                    Sampled {
                        priority,
                        number,
                        hash,
                        is_ascii,
                        is_garbled: !is_ascii && is_garbled(text),
                        case: case_of(text),
                    }
                }));
            }
            ArrowType::Date32 => rows.zip(array.as_primitive::<Date32Type>()).for_each(|(priority, days)| {
                days.into_iter().for_each(|days| push(priority, (i64::from(days) - day) as f64 * 24.0));
            }),
            ArrowType::Timestamp(..) => {
                rows.zip(cast(array, &ArrowType::Int64)?.as_primitive::<Int64Type>()).for_each(|(priority, micros)| {
                    micros.into_iter().for_each(|micros| push(priority, micros as f64 / 3.6e9 - day as f64 * 24.0));
                });
            }
            _ => rows.zip(cast(array, &ArrowType::Float64)?.as_primitive::<Float64Type>()).for_each(
                |(priority, number)| {
                    number.filter(|number| !number.is_nan()).into_iter().for_each(|number| push(priority, number));
                },
            ),
        }
        Ok(())
    }

    /// The profile of `rows` rows, of which `sampled` are in the sample. The next partition begins afresh.
    fn take(&mut self, rows: u64, sampled: usize) -> ColumnProfile {
        let (mut profile, values) = (self.blank, &self.values);
        let digest = self.digest.as_mut().map(std::mem::take);
        profile.nulls = std::mem::take(&mut self.nulls) as f32 / rows.max(1) as f32;
        if profile.kind == ValueKind::Opaque {
            return profile;
        }
        // NaN is seen only in the sample. A column without a sampled value has no figures.
        let missing = 1.0 - values.len() as f32 / sampled.max(1) as f32;
        if missing > profile.nulls + 0.02 || values.is_empty() {
            profile.nulls = missing;
        }
        if values.is_empty() {
            return profile;
        }
        let share = |count: usize| count as f32 / values.len() as f32;
        let numbers = || values.iter().map(|value| value.number);
        (profile.mean, profile.spread) = moments(numbers());
        (profile.magnitude, profile.magnitude_spread) =
            moments(numbers().filter(|number| *number != 0.0).map(|number| number.abs().log2()));
        profile.zeros = share(numbers().filter(|number| *number == 0.0).count());
        profile.non_ascii = share(values.iter().filter(|value| !value.is_ascii).count());
        profile.garbled = share(values.iter().filter(|value| value.is_garbled).count());
        if profile.kind == ValueKind::Time {
            (profile.earliest, profile.latest) =
                (numbers().fold(f32::MAX, f32::min), numbers().fold(f32::MIN, f32::max));
        }
        let of_sample = || values.iter().map(|value| value.hash).fold(0, u32::wrapping_add);
        let mut content = ColumnContent {
            negative: share(numbers().filter(|number| *number < 0.0).count()),
            upper_case: share(values.iter().filter(|value| value.case == LetterCase::Upper).count()),
            lower_case: share(values.iter().filter(|value| value.case == LetterCase::Lower).count()),
            digest: digest.unwrap_or_else(of_sample),
            is_whole: digest.is_some() || sampled as u64 == rows,
            ..ColumnContent::default()
        };
        let mut hashes: Vec<u32> = values.iter().map(|value| value.hash).collect();
        hashes.sort_unstable();
        for equal in hashes.chunk_by(u32::eq) {
            profile.distinct += 1.0;
            profile.commonest = profile.commonest.max(share(equal.len()));
            profile.sketch.add(equal[0]);
            content.common.offer(equal[0] as u16, share(equal.len()));
        }
        profile.content = Some(content);
        self.values.clear();
        profile
    }
}

/// Chooses the three columns by which a repeated partition is known in any order of its rows. Numbers are the cheapest to hash;
/// the first, the middle and the last are taken, because neighbours are often all keys or all constant.
fn choose_hashed(plan: &Plan, columns: &mut [ColumnSample]) {
    let (mut numbers, mut strings) = (Vec::new(), Vec::new());
    for column in columns {
        match column.blank.kind {
            ValueKind::Number if plan.target.columns[column.position].data_type != DataType::Boolean => {
                numbers.push(column)
            }
            ValueKind::Text => strings.push(column),
            _ => {}
        }
    }
    let last = numbers.pop();
    let step = numbers.len().div_ceil(2).max(1);
    for column in numbers.into_iter().step_by(step).chain(last).chain(strings).take(3) {
        column.digest = Some(0);
    }
}

/// The sum of the hashes of an array's numbers or strings.
fn digest_of(array: &ArrayRef) -> u32 {
    let add = |sum: u32, bytes: &[u8]| sum.wrapping_add(XxHash3_64::oneshot(bytes) as u32);
    let array = array.as_ref();
    downcast_primitive_array!(
        array => array.iter().flatten().fold(0, |sum, number| add(sum, number.to_byte_slice())),
        _ => array.as_string_opt::<i32>().into_iter().flatten().flatten().map(str::as_bytes).fold(0, add)
    )
}

fn case_of(text: &str) -> LetterCase {
    let start = || text.chars().take(CASE_CHARACTERS);
    match (start().any(char::is_uppercase), start().any(char::is_lowercase)) {
        (true, false) => LetterCase::Upper,
        (false, true) => LetterCase::Lower,
        _ => LetterCase::Other,
    }
}

fn kind_of(data_type: &DataType) -> ValueKind {
    match data_type {
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => ValueKind::Text,
        DataType::Date | DataType::Timestamp | DataType::TimestampTz => ValueKind::Time,
        DataType::Time | DataType::Uuid => ValueKind::Opaque,
        DataType::Binary | DataType::Array(_) | DataType::Map(..) | DataType::Struct(_) => ValueKind::Opaque,
        _ => ValueKind::Number,
    }
}

/// Mean and standard deviation, summed around the first number so that large ids keep their spread.
fn moments(numbers: impl Iterator<Item = f32>) -> (f32, f32) {
    let mut numbers = numbers.map(f64::from).peekable();
    let Some(first) = numbers.peek().copied() else { return (0.0, 0.0) };
    let (count, sum, squares) = numbers.fold((0.0, 0.0, 0.0), |(count, sum, squares), number| {
        (count + 1.0, sum + (number - first), squares + (number - first).powi(2))
    });
    let mean: f64 = sum / count;
    ((first + mean) as f32, (squares / count - mean * mean).max(0.0).sqrt() as f32)
}

/// Whether a string is one that writers put in place of a missing value. It counts as empty.
fn is_placeholder(text: &str) -> bool {
    const WORDS: [&str; 11] =
        ["-", "?", "\\N", "n/a", "nan", "null", "none", "unknown", "missing", "default", "undefined"];
    text.len() <= 9 && WORDS.iter().any(|word| word.eq_ignore_ascii_case(text))
}

/// Whether a string has U+FFFD, or what the first two bytes of a UTF-8 character become in Latin-1 or Windows-1252.
fn is_garbled(text: &str) -> bool {
    let is_pair = |(first, next): (char, char)| {
        matches!(first, 'Â' | 'Ã' | 'Ä' | 'Å' | 'Ð' | 'Ñ' | 'â') && matches!(next, '\u{80}'..='\u{bf}' | '€')
    };
    text.contains('\u{fffd}') || text.chars().zip(text.chars().skip(1)).any(is_pair)
}
