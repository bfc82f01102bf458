//! Input formats and SerDes.
//!
//! In: names of classes. Out: what each makes of a table's files. Packages do not count: tools leave them out, and Hive has moved some.

use skein_engine_formats::kind::{Container, LineSerde};

use super::keepers::ManagedFormat;

/// How an input format finds records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Input {
    /// Lines of text.
    Lines,
    /// Parquet.
    Parquet,
    /// ORC.
    Orc,
    /// Avro's object container files.
    Avro,
    /// SequenceFile or RCFile.
    Records(Container),
    /// The folder's files are lists of the data files, which lie elsewhere. The SerDe says what is in those.
    Lists,
    /// Another format says which files count.
    Kept(ManagedFormat),
    /// None of these, by its name.
    Other(String),
}

/// What a SerDe makes of records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Serde {
    /// LazySimpleSerDe.
    Delimited,
    /// OpenCSVSerde.
    OpenCsv,
    /// JsonSerDe, of Hive or HCatalog.
    Json,
    /// Another SerDe of lines.
    Lines(LineSerde),
    /// ParquetHiveSerDe.
    Parquet,
    /// OrcSerde.
    Orc,
    /// AvroSerDe.
    Avro,
    /// LazyBinarySerDe.
    Binary,
    /// ColumnarSerDe.
    Columnar,
    /// LazyBinaryColumnarSerDe.
    BinaryColumnar,
    /// None of these, by its name.
    Other(String),
}

/// The name of a class without its package.
pub(crate) fn short(class: &str) -> &str {
    class.rsplit(['.', '$']).next().unwrap_or(class)
}

/// What an input format is.
pub(crate) fn input(class: &str) -> Input {
    if let Some(keeper) = ManagedFormat::of_class(class) {
        return Input::Kept(keeper);
    }
    match short(class) {
        "TextInputFormat" => Input::Lines,
        "MapredParquetInputFormat"
        | "DeprecatedParquetInputFormat"
        | "ParquetInputFormat"
        | "VectorizedParquetInputFormat" => Input::Parquet,
        "OrcInputFormat" => Input::Orc,
        "AvroContainerInputFormat" => Input::Avro,
        "SymlinkTextInputFormat" => Input::Lists,
        "RCFileInputFormat" => Input::Records(Container::RcFile),
        "SequenceFileInputFormat" => Input::Records(Container::SequenceFile),
        name => Input::Other(name.to_owned()),
    }
}

/// Whether the files in a folder with this input format are lists of the data files.
pub(crate) fn is_of_lists(input_format: Option<&str>) -> bool {
    input_format.is_some_and(|class| input(class) == Input::Lists)
}

/// What a SerDe is.
pub(crate) fn serde(class: &str) -> Serde {
    match short(class) {
        "LazySimpleSerDe" => Serde::Delimited,
        "OpenCSVSerde" => Serde::OpenCsv,
        "JsonSerDe" if class.contains("openx") => Serde::Lines(LineSerde::OpenX),
        "JsonSerDe" => Serde::Json,
        "RegexSerDe" => Serde::Lines(LineSerde::Regex),
        "MultiDelimitSerDe" => Serde::Lines(LineSerde::MultiDelimit),
        "ParquetHiveSerDe" => Serde::Parquet,
        "OrcSerde" => Serde::Orc,
        "AvroSerDe" => Serde::Avro,
        "LazyBinarySerDe" => Serde::Binary,
        "ColumnarSerDe" => Serde::Columnar,
        "LazyBinaryColumnarSerDe" => Serde::BinaryColumnar,
        name => Serde::Other(name.to_owned()),
    }
}
