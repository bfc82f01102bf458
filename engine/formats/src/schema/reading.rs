//! How a table's files are read, as its plan says: how fields are found, and what times without a zone mean.
//!
//! In: formats of plans. Out: [`Reading`]. Not here: what files say themselves (`calendar`), finding columns (`file_schema`).

use std::collections::BTreeMap;

use skein_model::connection::HiveVersion;
use skein_model::source::{AvroFormat, OrcFormat, ParquetFormat, SourceFormat};
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::calendar::Calendar;
use super::conversion::{Converter, Rules};
use super::file_schema::FileSchema;
use super::odd_days::OddDays;

/// What a plan says beside a file's own words.
#[derive(Debug, Clone, Copy, Default)]
pub struct Reading<'a> {
    /// Levels of types whose parts are found by their order, whatever they are called: the first are the columns.
    pub positional_levels: u32,
    /// Whether names that differ in case are different names.
    pub case_sensitive: bool,
    /// The zone of writers that do not name theirs.
    pub writer_zone: Option<&'a Zone>,
    /// Whether stored instants are read in UTC, whatever their writer's zone.
    pub keeps_instants: bool,
    /// Where an inspection takes the types of columns from.
    pub typing: Typing,
    /// Whether the files are a Delta table's, whose types widen further, and whose instants may be in Spark's old calendar.
    pub is_delta: bool,
    /// Whether a conversion must keep each value. Otherwise it does what Hive does.
    pub is_exact: bool,
    /// Who converts values whose type has changed.
    pub rules: Rules,
    /// The types that the files' partition has for columns, where they are not the table's.
    pub partition_types: Option<&'a BTreeMap<String, DataType>>,
    /// The characters that a text which fills its `char` column keeps behind that, if a blank is the last.
    pub surplus: &'static [char],
    /// In which calendar old days are counted.
    pub calendar: Calendar,
    /// Which old days are refused.
    pub odd_days: OddDays,
}

/// The origin of a table's types.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Typing {
    /// A description, or a format that has only Hive's types.
    #[default]
    Hive,
    /// Parquet's footers, with Hive's types for instants, UUIDs and partition columns.
    Footers,
    /// The files' own types throughout: `source.read.fileTypes`.
    FileTypes,
}

impl<'a> Reading<'a> {
    /// For files of a planned format.
    pub fn of(format: &'a SourceFormat) -> Self {
        match format.base() {
            SourceFormat::Parquet(format) => Self::of_parquet(format),
            SourceFormat::Orc(format) => Self::of_orc(format),
            SourceFormat::Avro(format) => Self::of_avro(format),
            _ => Self::default(),
        }
    }

    /// For Parquet, which Hive reads by position at every level, or at none.
    pub fn of_parquet(format: &'a ParquetFormat) -> Self {
        let positional_levels = if format.by_position { u32::MAX } else { 0 };
        let writer_zone = format.writer_time_zone.as_ref();
        let surplus: &[char] = match format.hive_version {
            Some(HiveVersion::V2 | HiveVersion::V3) => &[],
            _ => &[' ', '\0'],
        };
        let (rules, partition_types) =
            (rules(Converter::Parquet, format.hive_version, writer_zone), Some(&format.partition_types));
        Self {
            positional_levels,
            writer_zone,
            keeps_instants: format.keeps_instants,
            is_exact: format.exact_types,
            rules,
            partition_types,
            surplus,
            ..Self::of_version(format.hive_version)
        }
    }

    /// For ORC.
    pub(crate) fn of_orc(format: &'a OrcFormat) -> Self {
        let OrcFormat { positional_levels, case_sensitive, writer_time_zone, hive_version, exact_types } = format;
        Self {
            is_exact: *exact_types,
            positional_levels: *positional_levels,
            case_sensitive: *case_sensitive,
            writer_zone: writer_time_zone.as_ref(),
            rules: rules(Converter::Orc, *hive_version, writer_time_zone.as_ref()),
            calendar: match hive_version {
                Some(HiveVersion::V2) => Calendar::Julian,
                Some(HiveVersion::V3) => Calendar::Gregorian,
                Some(HiveVersion::V4) => Calendar::NamedOrJulian,
                Some(HiveVersion::Any) | None => Calendar::Writers,
            },
            ..Self::default()
        }
    }

    /// For Avro, whose columns have been found when this matters.
    pub fn of_avro(format: &'a AvroFormat) -> Self {
        Self {
            writer_zone: format.writer_time_zone.as_ref(),
            keeps_instants: format.keeps_instants,
            is_exact: format.exact_types,
            surplus: &[' '],
            ..Self::of_version(format.hive_version)
        }
    }

    /// Hive 3.1 does not look at the calendar that Parquet and Avro files name.
    fn of_version(version: Option<HiveVersion>) -> Self {
        match version {
            Some(HiveVersion::V3) => {
                Self { calendar: Calendar::Gregorian, odd_days: OddDays::OF_HIVE_3, ..Self::default() }
            }
            _ => Self::default(),
        }
    }

    /// The same for a file: by position where its writer did not know the columns' names.
    pub fn of_file(self, file: &FileSchema) -> Self {
        Self { positional_levels: self.positional_levels.max(file.is_nameless().into()), ..self }
    }

    /// The same for the parts of a type.
    pub fn within(self) -> Self {
        Self { positional_levels: self.positional_levels.saturating_sub(1), ..self }
    }

    /// Whether a file's field is the one that is called `name`.
    pub fn is_called(self, field: &str, name: &str) -> bool {
        let any_case = || skein_engine_rows::types::is_same_name(field, name);
        field == name || (!self.case_sensitive && any_case())
    }
}

fn rules(converter: Converter, version: Option<HiveVersion>, zone: Option<&Zone>) -> Rules {
    Rules { converter, version: version.unwrap_or_default(), is_zoned: zone.is_some_and(|zone| !zone.is_utc()) }
}
