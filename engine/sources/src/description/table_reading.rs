//! How a described table's files are read, by its properties: how columns are found, and in which zone their writer was.
//!
//! In: a description, the connection's zone. Out: formats for the plan. Not here: Avro's schemas (`avro_table`), text (`properties`).

use skein_engine_formats::kind::{Format, SelfDescribing};
use skein_model::connection::HiveVersion;
use skein_model::source::{AvroFormat, OrcFormat, ParquetFormat};
use skein_model::time::zone::Zone;

use super::TableDescription;
use super::properties::Properties;

/// Makes Hive find the columns of Parquet files by their order.
const BY_POSITION: &str = "parquet.column.index.access";
/// The same for ORC.
const FORCED: &str = "orc.force.positional.evolution";

/// The Parquet files of a table.
pub(crate) fn of_parquet(table: &TableDescription, version: HiveVersion, zone: Option<Zone>) -> ParquetFormat {
    ParquetFormat {
        by_position: flag(&table.properties, BY_POSITION) == Some(true),
        writer_time_zone: zone,
        hive_version: named(table, version),
        ..ParquetFormat::default()
    }
}

/// Whether Hive of this version finds the columns of a table's ORC files by their order, although no property says so.
pub(crate) fn orders_orc(properties: &Properties, version: HiveVersion) -> bool {
    version == HiveVersion::V4 && flag(properties, FORCED).is_none() && !is_sparks(properties)
}

/// The ORC files of a table; `ordered` if their columns are found by their order, whatever its properties say.
pub(crate) fn of_orc(table: &TableDescription, version: HiveVersion, ordered: bool, zone: Option<Zone>) -> OrcFormat {
    let properties = &table.properties;
    let forced = ordered || flag(properties, FORCED) == Some(true);
    let levels = properties.get("orc.force.positional.evolution.level").and_then(|level| level.trim().parse().ok());
    OrcFormat {
        positional_levels: if forced { levels.unwrap_or(1) } else { 0 },
        case_sensitive: flag(properties, "orc.schema.evolution.case.sensitive").unwrap_or(!is_sparks(properties)),
        writer_time_zone: zone,
        // Spark has none of the calendars and conversions of Hive's single versions.
        hive_version: Some(if is_sparks(properties) { HiveVersion::Any } else { version }),
        exact_types: false,
    }
}

/// The Avro files of a table that has no schema of its own.
pub(crate) fn of_avro(table: &TableDescription, version: HiveVersion, zone: Option<Zone>) -> AvroFormat {
    AvroFormat {
        case_sensitive: !is_sparks(&table.properties),
        writer_time_zone: zone,
        hive_version: named(table, version),
        ..AvroFormat::default()
    }
}

/// The version of Hive whose rules a table follows, if the connection names one and Spark does not read the table by itself.
fn named(table: &TableDescription, version: HiveVersion) -> Option<HiveVersion> {
    (!version.is_any() && !is_sparks(&table.properties)).then_some(version)
}

/// Whether the names of a table's columns say nothing about its files.
pub(crate) fn is_nameless(properties: &Properties, format: Option<&Format>, version: HiveVersion) -> bool {
    let forced = |name: &str| flag(properties, name) == Some(true);
    match format {
        Some(Format::SelfDescribing(SelfDescribing::Parquet)) => forced(BY_POSITION),
        Some(Format::SelfDescribing(SelfDescribing::Orc)) => forced(FORCED) || orders_orc(properties, version),
        Some(Format::SelfDescribing(SelfDescribing::Avro)) => {
            ["avro.schema.literal", "avro.schema.url"].iter().any(|name| properties.contains_key(*name))
        }
        _ => false,
    }
}

/// Whether the table says that Hive reads the folders within its own and its partitions'.
pub(crate) fn is_recursive(properties: &Properties) -> bool {
    let names = [
        "mapred.input.dir.recursive",
        "mapreduce.input.fileinputformat.input.dir.recursive",
        "hive.mapred.supports.subdirectories",
        // Hive ignores these two, but they state the same intent.
        "hive.input.dir.recursive",
        "hive.supports.subdirectories",
    ];
    names.iter().any(|name| flag(properties, name) == Some(true))
}

/// Whether Spark made the table. It reads files by itself then, and finds columns whatever their case.
pub(crate) fn is_sparks(properties: &Properties) -> bool {
    properties.keys().any(|name| name.starts_with("spark.sql.sources.") || name == "spark.sql.create.version")
}

/// A truth value as Hadoop reads it; none for any other text.
fn flag(properties: &Properties, name: &str) -> Option<bool> {
    match properties.get(name)?.trim().to_ascii_lowercase().as_str() {
        "true" => Some(true),
        "false" => Some(false),
        _ => None,
    }
}
