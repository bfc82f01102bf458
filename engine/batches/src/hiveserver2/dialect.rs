//! What Spark and Hive are asked of a column: expressions whose values this side computes alike.
//!
//! Spark hashes values by `xxhash64` (docs/reference/checksums.md). Hive has no such function: it makes a text of each value that is the same in every
//! version, and adds up the first 60 bits of the texts' MD5. docs/reference/checksums.md has the texts, and the engine's `checksum::hive_text`
//! computes them.

use skein_model::connection::LegacyEngine;
use skein_model::sums::SignedSum;
use skein_model::types::DataType;
use skein_model::witness::{
    ColumnFacts, Times, Value, has_bounds, has_hive_text, has_sum, hashable, scale_of, unscaled,
};

/// Characters of least and greatest texts that are asked for: enough for what is compared, in whatever units an engine counts.
const ASKED_CHARACTERS: usize = 1_024;

/// One aggregate of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cell {
    /// How many values there are that are not null.
    Values,
    /// Their sum.
    Sum,
    /// The least value.
    Least,
    /// The greatest value.
    Greatest,
    /// The sum of their hashes.
    Checksum,
}

/// The aggregates that columns of this type have.
pub(super) fn cells(engine: LegacyEngine, kind: &DataType) -> Vec<Cell> {
    let cells = [
        (Cell::Values, true),
        (Cell::Sum, has_sum(kind)),
        (Cell::Least, has_bounds(kind)),
        (Cell::Greatest, has_bounds(kind)),
        (Cell::Checksum, engine == LegacyEngine::Spark || has_hive_text(kind)),
    ];
    cells.into_iter().filter(|(_, has)| *has).map(|(cell, _)| cell).collect()
}

/// A column as the aggregates see it. Times become what the engine shows its users: Spark keeps instants, and shows them in its own zone.
pub(super) fn value(engine: LegacyEngine, name: &str, kind: &DataType) -> String {
    match (engine, kind) {
        (_, DataType::Char { .. }) => format!("rtrim({name})"),
        (LegacyEngine::Spark, _) => hashable(name, kind, 0, Times::Shown),
        (LegacyEngine::Hive, _) => name.to_owned(),
    }
}

/// The text that Hive makes of a value.
fn hive_text(value: &str, kind: &DataType) -> String {
    // Versions differ in whether they write zeros at the end of a fraction.
    let trimmed = |text: &str| {
        format!("CASE WHEN instr({text}, '.') > 0 THEN regexp_replace({text}, '[.]?0+$', '') ELSE {text} END")
    };
    let text = format!("cast({value} AS string)");
    match kind {
        DataType::Boolean => format!("CASE WHEN {value} THEN '1' WHEN NOT {value} THEN '0' END"),
        DataType::Decimal { .. } | DataType::Timestamp | DataType::TimestampTz => trimmed(&text),
        DataType::Binary | DataType::String | DataType::Char { .. } => value.to_owned(),
        // They have several texts, or none.
        DataType::Float | DataType::Double | DataType::Array(_) | DataType::Map(..) | DataType::Struct(_) => {
            format!("CASE WHEN {value} IS NOT NULL THEN cast(hash({value}) AS string) END")
        }
        _ => text,
    }
}

impl Cell {
    /// In words.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Values => "number of values",
            Self::Sum => "sum",
            Self::Least => "least value",
            Self::Greatest => "greatest value",
            Self::Checksum => "checksum",
        }
    }

    /// The aggregate over `value`, as a text.
    pub(super) fn sql(self, engine: LegacyEngine, value: &str, kind: &DataType) -> String {
        let aggregate = match self {
            Self::Values => format!("count({value})"),
            Self::Sum => format!("sum(cast({value} AS decimal(38,{})))", scale_of(kind)),
            Self::Least => return bound("min", engine, value, kind),
            Self::Greatest => return bound("max", engine, value, kind),
            Self::Checksum => match engine {
                LegacyEngine::Spark => format!("sum(cast(xxhash64({value}) AS decimal(38,0)))"),
                LegacyEngine::Hive => {
                    let text = hive_text(value, kind);
                    format!("sum(cast(conv(substr(md5({text}), 1, 15), 16, 10) AS decimal(38,0)))")
                }
            },
        };
        format!("cast({aggregate} AS string)")
    }

    /// Notes what the engine answered; none if it is no such answer.
    pub(super) fn read(
        self,
        engine: LegacyEngine,
        kind: &DataType,
        text: Option<&str>,
        rows: u64,
        into: &mut ColumnFacts,
    ) -> Option<()> {
        // Aggregates over nothing are null.
        let sum = |scale| text.map_or(Some(0), |text| unscaled(text, scale)).map(SignedSum);
        let bound = || match text {
            None => Some(None),
            Some(text) => read_bound(engine, kind, text).map(|value| Some(value.to_string())),
        };
        match self {
            Self::Values => into.nulls = rows.checked_sub(text?.parse().ok()?)?,
            Self::Sum => into.sum = Some(sum(scale_of(kind))?),
            Self::Least => into.least = bound()?,
            Self::Greatest => into.greatest = bound()?,
            Self::Checksum if engine == LegacyEngine::Spark => into.spark = Some(sum(0)?),
            Self::Checksum => into.hive = Some(sum(0)?),
        }
        Some(())
    }
}

fn bound(aggregate: &str, engine: LegacyEngine, value: &str, kind: &DataType) -> String {
    match (engine, kind) {
        // NaN is above all numbers for some, and below or beside them for others.
        (LegacyEngine::Spark, DataType::Float | DataType::Double) => {
            format!("cast({aggregate}(CASE WHEN NOT isnan({value}) THEN {value} END) AS string)")
        }
        (LegacyEngine::Hive, DataType::Float | DataType::Double) => {
            format!("cast({aggregate}(CASE WHEN cast({value} AS string) <> 'NaN' THEN {value} END) AS string)")
        }
        (_, DataType::String | DataType::Char { .. } | DataType::Varchar { .. }) => {
            format!("substr({aggregate}({value}), 1, {ASKED_CHARACTERS})")
        }
        _ => format!("cast({aggregate}({value}) AS string)"),
    }
}

fn read_bound(engine: LegacyEngine, kind: &DataType, text: &str) -> Option<Value> {
    match (engine, kind) {
        // Microseconds: see `value`.
        (LegacyEngine::Spark, DataType::Timestamp | DataType::TimestampTz) => text.parse().ok().map(Value::Time),
        _ => Value::read(kind, text),
    }
}
