//! The SerDe, input format and properties of a partition, where they differ from its table's.

use serde::{Deserialize, Serialize};
use skein_engine_formats::kind::{Format, RecordSerde};
use skein_model::connection::HiveVersion;
use skein_model::source::{SourceFormat, TextFormat};

use super::properties::{self, Properties};
use super::{DescribedColumn, TableDescription, known};

/// Classes and properties of a partition that are not its table's.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct OwnFormat {
    /// The SerDe's class.
    pub(crate) serde: Option<String>,
    /// The input format's class.
    pub(crate) input_format: Option<String>,
    /// The properties that its SerDe gets, those that a reader may look at.
    pub(crate) properties: Properties,
    /// Its own columns, where Hive reads its files by them and then converts.
    pub(crate) columns: Option<Vec<DescribedColumn>>,
    /// Whether only its columns differ from its table's.
    pub(crate) has_tables_serde: bool,
}

impl OwnFormat {
    /// A table's.
    pub(crate) fn of_table(table: &TableDescription) -> Self {
        let (serde, input_format) = (table.serde.clone(), table.input_format.clone());
        Self { serde, input_format, properties: table.properties.clone(), columns: None, has_tables_serde: true }
    }
}

/// What the reader of a format takes from properties; an error names what is not supported.
pub(crate) fn settings(format: Option<&Format>, properties: &Properties) -> Result<Option<SourceFormat>, String> {
    Ok(match format {
        Some(Format::Text) => {
            let timestamps = properties::timestamp_formats(properties, HiveVersion::Any, None).unwrap_or_default();
            Some(SourceFormat::Text(TextFormat {
                timestamps,
                ..properties::text_format(properties, HiveVersion::Any)?
            }))
        }
        Some(Format::Lines(serde)) => Some(properties::line_serde_format(*serde, properties, HiveVersion::Any)?),
        Some(Format::OpenCsv) => {
            Some(SourceFormat::OpenCsv(properties::open_csv_format(properties, HiveVersion::Any)?))
        }
        Some(Format::JsonLines) => Some(SourceFormat::JsonLines(properties::json_lines_format(properties)?)),
        Some(Format::Records(records)) => match records.serde {
            RecordSerde::Delimited => settings(Some(&Format::Text), properties)?,
            RecordSerde::OpenCsv => settings(Some(&Format::OpenCsv), properties)?,
            RecordSerde::Json => settings(Some(&Format::JsonLines), properties)?,
            RecordSerde::Lines(serde) => settings(Some(&Format::Lines(serde)), properties)?,
            RecordSerde::Binary => None,
        },
        // Hive hands the table's properties to their readers, never a partition's.
        Some(Format::SelfDescribing(_) | Format::Other(_)) | None => None,
    })
}

/// The properties that some reader may look at.
pub(crate) fn read(properties: &Properties) -> Properties {
    let read = properties.iter().filter(|(name, _)| known::properties::is_read(name));
    read.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// The properties that a partition's SerDe gets: the table's, then those of the partition's SerDe, then the partition's.
pub(crate) fn properties_of(table: &Properties, serde: &Properties, partition: &Properties) -> Properties {
    let own = serde.iter().chain(partition);
    let own = own.filter(|(name, _)| known::properties::is_read(name) && !known::properties::is_of_tables_alone(name));
    let mut properties = table.clone();
    properties.extend(own.map(|(name, value)| (name.clone(), value.clone())));
    properties
}
