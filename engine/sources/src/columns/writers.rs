//! What has to be assumed of the files' writers, as notes of the plan.
//!
//! In: files that are alike, described columns. Out: notes; the first is a zone that nobody named.

use std::collections::{BTreeMap, BTreeSet};

use arrow::datatypes::{DataType as ArrowType, TimeUnit};
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::schema::calendar::WriterZone;
use skein_engine_formats::schema::reading::{Reading, Typing};
use skein_engine_formats::tail::Tail;
use skein_engine_rows::types::any_leaf;
use skein_model::note::TimestampNote;
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::{Alike, parquet_types};
use crate::findings::Findings;

/// A column as files that are alike have it.
#[derive(Clone, Copy)]
struct Column<'a> {
    name: &'a str,
    data_type: &'a ArrowType,
    int96: bool,
    /// Whether the table has it as `timestamptz`.
    is_instant: bool,
    /// Whether the table has it as a number, which Hive shows as it is stored.
    is_number: bool,
    group: &'a Alike<'a>,
}

impl Column<'_> {
    fn holds(&self, leaf: &dyn Fn(&ArrowType) -> bool) -> bool {
        any_leaf(self.data_type, leaf)
    }

    /// Whether it has times that its writer turned to UTC.
    fn is_turned(&self) -> bool {
        let calendar = &self.group.tail.calendar;
        self.holds(&|leaf| matches!(leaf, ArrowType::Timestamp(_, zone) if calendar.turned(self.int96, zone.is_some())))
    }

    /// Whether `fileTypes` reads its timestamps as instants.
    fn has_instants(&self) -> bool {
        (self.int96 && self.group.tail.calendar.is_spark)
            || self.holds(&|leaf| matches!(leaf, ArrowType::Timestamp(_, Some(_))))
    }

    fn has_days(&self) -> bool {
        self.holds(&|leaf| is_time(leaf) || *leaf == ArrowType::Date32)
    }

    fn is_julian(&self) -> bool {
        let calendar = &self.group.tail.calendar;
        let times = if self.int96 { calendar.julian_int96 } else { calendar.julian_timestamps };
        (calendar.julian_dates && self.holds(&|leaf| matches!(leaf, ArrowType::Date32)))
            || (times && self.holds(&is_time))
    }
}

/// What has to be assumed of the files' writers.
pub(crate) fn note(
    format: SelfDescribing,
    groups: &[Alike<'_>],
    columns: &[(String, DataType)],
    reading: Reading<'_>,
    findings: &mut Findings,
) {
    let all = found(groups, columns);
    let mut wall_clocks = all.clone();
    if reading.typing == Typing::FileTypes {
        wall_clocks.retain(|column| !column.has_instants() && !column.is_instant);
    } else if reading.typing == Typing::Footers && !reading.keeps_instants && reading.writer_zone.is_none() {
        // Hive's machines have nothing to do with the files of pandas or DuckDB.
        let is_zoned =
            |column: &Column<'_>| column.has_instants() && column.group.tail.calendar.zone == WriterZone::Kept;
        if let Some(columns) = named(&all, is_zoned) {
            findings.first_note(TimestampNote::ZoneDropped { columns });
        }
        wall_clocks.retain(|column| !is_zoned(column));
    }
    zones(format, &wall_clocks, reading, findings);
    let in_nanos = |column: &Column<'_>| match format {
        SelfDescribing::Parquet if column.int96 => true,
        SelfDescribing::Orc => column.holds(&is_time),
        _ => column.holds(&|leaf| {
            matches!(leaf, ArrowType::Timestamp(TimeUnit::Nanosecond, _) | ArrowType::Time64(TimeUnit::Nanosecond))
        }),
    };
    if let Some(columns) = named(&all, in_nanos) {
        findings.note(TimestampNote::CutToMicroseconds { columns });
    }
    calendars(&all, reading, findings);
}

/// Whether the connection's zone may change a value: a file does not record its own, or a timestamp is read as another type.
pub(crate) fn may_need_zone(columns: &[(String, DataType)], tails: &[Tail]) -> bool {
    for tail in tails {
        if tail.calendar.zone == WriterZone::Unsaid {
            return true;
        }
        for (name, data_type) in columns {
            for position in tail.schema.positions(name) {
                let field = &tail.schema.fields[position];
                let has_timestamps = data_type.has_timestamps() || any_leaf(field.data_type(), &is_time);
                if has_timestamps && parquet_types::of_field(field, Typing::FileTypes).as_ref() != Ok(data_type) {
                    return true;
                }
            }
        }
    }
    false
}

/// In which calendar old days are counted.
fn calendars(all: &[Column<'_>], reading: Reading<'_>, findings: &mut Findings) {
    let are = |written: bool, read: bool| {
        named(all, |column| {
            let julian = column.is_julian();
            column.has_days()
                && (julian, reading.calendar.is_julian(&column.group.tail.calendar, julian)) == (written, read)
        })
    };
    if let Some(columns) = are(true, true) {
        findings.note(TimestampNote::JulianDaysConverted { columns });
    }
    if let Some(columns) = are(true, false) {
        findings.note(TimestampNote::JulianDaysAsGregorian { columns });
    }
    if let Some(columns) = are(false, true) {
        findings.note(TimestampNote::GregorianDaysAsJulian { columns });
    }
}

fn found<'a>(groups: &'a [Alike<'a>], columns: &'a [(String, DataType)]) -> Vec<Column<'a>> {
    groups
        .iter()
        .flat_map(|group| columns.iter().filter_map(move |(name, data_type)| column(name, data_type, group)))
        .collect()
}

fn column<'a>(name: &'a str, in_table: &DataType, group: &'a Alike<'a>) -> Option<Column<'a>> {
    let schema = group.schema();
    let position = *schema.positions(name).first()?;
    let is_instant = in_table.contains(&|part| *part == DataType::TimestampTz)
        && !in_table.contains(&|part| *part == DataType::Timestamp);
    Some(Column {
        name,
        is_instant,
        is_number: in_table.is_number(),
        data_type: schema.fields[position].data_type(),
        int96: schema.has_int96[position],
        group,
    })
}

/// The names of those columns that are `wanted`, if there are any.
fn named(all: &[Column<'_>], wanted: impl Fn(&Column<'_>) -> bool) -> Option<Vec<String>> {
    let names: BTreeSet<&str> = all.iter().filter(|column| wanted(column)).map(|column| column.name).collect();
    (!names.is_empty()).then(|| names.into_iter().map(str::to_owned).collect())
}

/// Whose wall clock times mean that files keep in UTC.
fn zones(format: SelfDescribing, all: &[Column<'_>], reading: Reading<'_>, findings: &mut Findings) {
    if reading.keeps_instants && format != SelfDescribing::Orc {
        if let Some(columns) = named(all, |column| column.is_turned()) {
            findings.note(TimestampNote::InstantsKept { columns });
        }
        if let Some(columns) = named(all, |column| column.holds(&is_time) && !column.is_turned()) {
            findings.note(TimestampNote::WallClocksAsUtc { columns });
        }
        return;
    }
    let is_of_spark = |column: &Column<'_>| column.group.tail.calendar.is_spark && column.is_turned();
    if !reading.writer_zone.is_some_and(Zone::is_utc)
        && let Some(columns) = named(all, is_of_spark)
    {
        findings.first_note(TimestampNote::SparkInstants { columns });
    }
    let lacks_zone = |column: &Column<'_>| match &column.group.tail.calendar.zone {
        WriterZone::Said(..) => false,
        // ORC's first writers counted from a moment of their own zone, and did not note it.
        WriterZone::Unsaid if format == SelfDescribing::Orc => column.holds(&is_time),
        WriterZone::Unsaid | WriterZone::Kept => column.is_turned(),
    };
    let is_unsaid = |column: &Column<'_>| lacks_zone(column) && (reading.writer_zone.is_some() || !is_of_spark(column));
    // Hive's `timestamp` shows an instant in the zone of its machines. Without Hive's types, only `fileTypes: false` makes
    // a local time of one, and that asks for UTC.
    let is_converted = |column: &Column<'_>| {
        let is_local = reading.typing == Typing::Hive && !column.is_number || column.int96 && !is_of_spark(column);
        is_local && !column.is_instant && column.group.has_rows && lacks_zone(column)
    };
    if let (None, Some(columns)) = (reading.writer_zone, named(all, is_converted)) {
        findings.ask_for_zone(&columns);
    }
    if let Some(columns) = named(all, is_unsaid) {
        match reading.writer_zone {
            Some(zone) => findings.note(TimestampNote::ZoneOfConnection { zone: zone.to_string(), columns }),
            None => findings.first_note(TimestampNote::ZoneAssumed { columns }),
        }
    }
    let mut said: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for column in all.iter().filter(|column| column.is_turned()) {
        if let WriterZone::Said(zone, _) = &column.group.tail.calendar.zone {
            said.entry(zone).or_default().insert(column.name);
        }
    }
    for (zone, names) in said {
        let columns = names.into_iter().map(str::to_owned).collect();
        findings.note(TimestampNote::ZoneOfFiles { zone: zone.to_owned(), columns });
    }
}

fn is_time(leaf: &ArrowType) -> bool {
    matches!(leaf, ArrowType::Timestamp(..))
}
