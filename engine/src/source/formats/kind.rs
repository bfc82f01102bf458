//! The file formats that Skein tells apart.

/// A format by the description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Format {
    /// Parquet, ORC or Avro.
    SelfDescribing(SelfDescribing),
    /// Delimited text, LazySimpleSerDe.
    Text,
    /// Quoted text, OpenCSVSerde.
    OpenCsv,
    /// A JSON object a line, JsonSerDe.
    JsonLines,
    /// Anything else, by its name.
    Other(String),
}

/// A format whose files name their columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SelfDescribing {
    /// Parquet.
    Parquet,
    /// ORC.
    Orc,
    /// Avro's object container files.
    Avro,
}

impl SelfDescribing {
    /// Its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Parquet => "Parquet",
            Self::Orc => "ORC",
            Self::Avro => "Avro",
        }
    }
}
