//! Profiles: a few figures about each column of a partition. They hold no value of a row, and merge across batches.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::ColumnContent;
use crate::hash::Hash256;
use crate::round::Partition;

/// Rows of one partition in one batch from which all figures but counts of rows and nulls are taken.
pub const SAMPLE_ROWS: usize = 4096;
/// Columns of a table that are profiled.
pub const MAX_PROFILED_COLUMNS: usize = 200;

/// The rows of a source partition as they were written to the target.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PartitionProfile {
    /// The partition.
    pub partition: Partition,
    /// Its rows.
    pub rows: u64,
    /// Stored packed, since a table can have 100,000 partitions.
    #[serde(flatten, serialize_with = "pack", deserialize_with = "unpack")]
    pub columns: Vec<ColumnProfile>,
}

// No figure is NaN: the engine counts NaN as null, and bounds the other values.
impl Eq for PartitionProfile {}

/// The number that a value stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ValueKind {
    /// None: only nulls are counted.
    #[default]
    Opaque,
    /// The value itself.
    Number,
    /// Its length in bytes.
    Text,
    /// Hours since the start of the partition's day.
    Time,
}

/// One column of a partition. `nulls` is a share of the rows; the other shares are of the values.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
#[expect(missing_docs, reason = "the names are those of `Statistic`")]
pub struct ColumnProfile {
    /// See [`Self::id_of`].
    pub id: u32,
    pub kind: ValueKind,
    pub nulls: f32,
    pub zeros: f32,
    pub commonest: f32,
    pub distinct: f32,
    pub mean: f32,
    pub spread: f32,
    /// Mean of the binary logarithms of the absolute values that are not zero. A few huge values do not move it.
    pub magnitude: f32,
    pub magnitude_spread: f32,
    pub non_ascii: f32,
    pub garbled: f32,
    pub earliest: f32,
    pub latest: f32,
    pub sketch: DistinctSketch,
    pub content: Option<ColumnContent>,
}

/// HyperLogLog with 64 registers of four bits. It tells how far the values of two batches overlap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DistinctSketch([u8; 32]);

impl DistinctSketch {
    /// Adds a value by its hash.
    pub fn add(&mut self, hash: u32) {
        self.raise(hash as usize % 64, (hash >> 6).trailing_zeros().min(14) as u8 + 1);
    }

    fn register(&self, at: usize) -> u8 {
        self.0[at / 2] >> (at % 2 * 4) & 15
    }

    fn raise(&mut self, at: usize, rank: u8) {
        self.0[at / 2] += rank.saturating_sub(self.register(at)) << (at % 2 * 4);
    }

    fn estimate(&self) -> f32 {
        let ranks = || (0..64).map(|at| self.register(at));
        let raw = 0.709 * 64.0 * 64.0 / ranks().map(|rank| 0.5_f32.powi(rank.into())).sum::<f32>();
        let empty = ranks().filter(|rank| *rank == 0).count() as f32;
        if raw <= 160.0 && empty > 0.0 { 64.0 * (64.0 / empty).ln() } else { raw }
    }
}

impl PartitionProfile {
    /// Adds other rows of the same partition.
    pub fn merge(&mut self, other: &Self) {
        let rows = (self.rows as f32, other.rows as f32);
        for theirs in &other.columns {
            match self.columns.iter_mut().find(|column| (column.id, column.kind) == (theirs.id, theirs.kind)) {
                Some(column) => column.merge(theirs, rows),
                None => self.columns.push(*theirs),
            }
        }
        self.rows += other.rows;
    }
}

impl ColumnProfile {
    const PACKED_BYTES: usize = 4 + 1 + 12 * 4 + 32;

    /// Identifies a column, wherever a later schema has it.
    #[must_use]
    pub fn id_of(name: &str) -> u32 {
        Hash256::of(name.as_bytes()).first_word() as u32
    }

    /// The share of the commonest value is exact if it is the same value on both sides, and too high otherwise.
    fn merge(&mut self, other: &Self, rows: (f32, f32)) {
        let share = |own: f32, theirs: f32| f64::from(if theirs > 0.0 { theirs / (own + theirs) } else { 0.0 });
        let mix =
            |own: f32, theirs: f32, share: f64| (f64::from(own) * (1.0 - share) + f64::from(theirs) * share) as f32;
        let pool = |own: (f32, f32), theirs: (f32, f32), share: f64| {
            let [left, right, gap] = [own.1, theirs.1, own.0 - theirs.0].map(|figure| f64::from(figure).powi(2));
            let variance = left * (1.0 - share) + right * share + gap * share * (1.0 - share);
            (mix(own.0, theirs.0, share), variance.sqrt() as f32)
        };
        let values = (rows.0 * (1.0 - self.nulls), rows.1 * (1.0 - other.nulls));
        let nulls = mix(self.nulls, other.nulls, share(rows.0, rows.1));
        if values.0 == 0.0 || values.1 == 0.0 {
            *self = Self { nulls, ..if values.0 == 0.0 { *other } else { *self } };
            return;
        }
        let (of_values, of_others) =
            (share(values.0, values.1), share(values.0 * (1.0 - self.zeros), values.1 * (1.0 - other.zeros)));
        let apart = self.sketch.estimate() + other.sketch.estimate();
        (0..64).for_each(|at| self.sketch.raise(at, other.sketch.register(at)));
        let united = (self.distinct + other.distinct) * self.sketch.estimate() / apart.max(1.0);
        self.distinct = united.max(self.distinct).max(other.distinct);
        (self.mean, self.spread) = pool((self.mean, self.spread), (other.mean, other.spread), of_values);
        (self.magnitude, self.magnitude_spread) =
            pool((self.magnitude, self.magnitude_spread), (other.magnitude, other.magnitude_spread), of_others);
        self.zeros = mix(self.zeros, other.zeros, of_values);
        self.commonest = mix(self.commonest, other.commonest, of_values);
        self.non_ascii = mix(self.non_ascii, other.non_ascii, of_values);
        self.garbled = mix(self.garbled, other.garbled, of_values);
        (self.earliest, self.latest) = (self.earliest.min(other.earliest), self.latest.max(other.latest));
        self.content = self.content.zip(other.content).map(|(own, theirs)| own.merged(theirs, of_values as f32));
        self.nulls = nulls;
    }

    /// In the order in which they are stored.
    fn figures(&mut self) -> [&mut f32; 12] {
        let Self { nulls, zeros, commonest, distinct, mean, spread, magnitude, .. } = self;
        let [non_ascii, garbled, earliest, latest] =
            [&mut self.non_ascii, &mut self.garbled, &mut self.earliest, &mut self.latest];
        let around = &mut self.magnitude_spread;
        [nulls, zeros, commonest, distinct, mean, spread, magnitude, around, non_ascii, garbled, earliest, latest]
    }
}

/// Each field has one record for each column, in Base64. Nodes of format 7 know only the first.
#[derive(Serialize, Deserialize)]
struct PackedColumns {
    columns: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    contents: String,
}

fn pack<S: serde::Serializer>(columns: &[ColumnProfile], serializer: S) -> Result<S::Ok, S::Error> {
    let mut bytes = Vec::with_capacity(columns.len() * ColumnProfile::PACKED_BYTES);
    for mut column in columns.iter().copied() {
        bytes.extend(column.id.to_le_bytes());
        bytes.push(column.kind as u8);
        bytes.extend(column.figures().into_iter().flat_map(|figure| figure.to_le_bytes()));
        bytes.extend(column.sketch.0);
    }
    let mut contents = Vec::new();
    if columns.iter().any(|column| column.content.is_some()) {
        columns.iter().for_each(|column| ColumnContent::pack(column.content, &mut contents));
    }
    PackedColumns { columns: BASE64_STANDARD.encode(bytes), contents: BASE64_STANDARD.encode(contents) }
        .serialize(serializer)
}

fn unpack<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<ColumnProfile>, D::Error> {
    use serde::de::Error;
    let packed = PackedColumns::deserialize(deserializer)?;
    let contents = BASE64_STANDARD.decode(packed.contents).map_err(Error::custom)?;
    let bytes = BASE64_STANDARD.decode(packed.columns).map_err(Error::custom)?;
    let ((records, []), (contents, [])) = (bytes.as_chunks(), contents.as_chunks()) else {
        return Err(Error::custom("a column's profile is cut off"));
    };
    let column = |(at, record): (usize, &[u8; ColumnProfile::PACKED_BYTES])| {
        let kinds = [ValueKind::Opaque, ValueKind::Number, ValueKind::Text, ValueKind::Time];
        let mut column = ColumnProfile {
            id: u32::from_le_bytes([record[0], record[1], record[2], record[3]]),
            kind: kinds.get(usize::from(record[4])).copied().unwrap_or_default(),
            content: contents.get(at).and_then(ColumnContent::unpack),
            ..ColumnProfile::default()
        };
        let (figures, sketch) = record[5..].split_at(12 * 4);
        column.sketch.0.copy_from_slice(sketch);
        for (figure, bytes) in column.figures().into_iter().zip(figures.as_chunks().0) {
            *figure = f32::from_le_bytes(*bytes);
        }
        column
    };
    Ok(records.iter().enumerate().map(column).collect())
}
