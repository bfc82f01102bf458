//! The format that a table's SerDe and input format declare.

use skein_engine_formats::kind::{Container, Format, LineSerde, RecordSerde, Records, SelfDescribing};

use super::TableDescription;
use super::known::classes::{self, Input, Serde};

/// The format that a description names, if it names one.
pub(crate) fn described(table: &TableDescription) -> Option<Format> {
    table
        .spark_reader
        .as_ref()
        .map(|_| Format::Lines(LineSerde::Spark))
        .or_else(|| of_classes(&table.serde, &table.input_format))
}

/// The format that the classes of SerDe and input format stand for; none if there are none.
pub(crate) fn of_classes(serde_class: &Option<String>, input_format: &Option<String>) -> Option<Format> {
    let serde = serde_class.as_deref().map(classes::serde);
    let input = match input_format.as_deref().map(classes::input) {
        // What is in the listed files, the SerDe says.
        Some(Input::Lists) if serde.is_none() => Some(Input::Lines),
        Some(Input::Lists) => None,
        input => input,
    };
    Some(match (serde, input) {
        (None, None) => return None,
        (_, Some(Input::Kept(keeper))) => Format::Other(keeper.name().to_owned()),
        // An input format decides how bytes become records, so it counts before the SerDe.
        (_, Some(Input::Other(name))) => Format::Other(name),
        (serde, Some(Input::Records(container))) => match serde.and_then(|serde| in_container(&serde, container)) {
            Some(serde) => Format::Records(Records { container, serde }),
            None => {
                let serde = serde_class.as_deref().map_or("no SerDe", classes::short);
                Format::Other(format!("{} with {serde}", container.name()))
            }
        },
        (Some(Serde::Binary | Serde::Columnar | Serde::BinaryColumnar), None) => {
            let serde = classes::short(serde_class.as_deref().unwrap_or_default());
            Format::Other(format!("{serde} without the input format of SequenceFile or RCFile"))
        }
        // Spark reads such a table as Parquet; Hive cannot read it at all.
        (Some(Serde::Parquet), None | Some(Input::Parquet | Input::Lines)) | (None, Some(Input::Parquet)) => {
            Format::SelfDescribing(SelfDescribing::Parquet)
        }
        (Some(Serde::Orc) | None, Some(Input::Orc)) | (Some(Serde::Orc), None) => {
            Format::SelfDescribing(SelfDescribing::Orc)
        }
        (Some(Serde::Avro) | None, Some(Input::Avro)) | (Some(Serde::Avro), None) => {
            Format::SelfDescribing(SelfDescribing::Avro)
        }
        (Some(Serde::Delimited), None | Some(Input::Lines)) | (None, Some(Input::Lines)) => Format::Text,
        (Some(Serde::OpenCsv), None | Some(Input::Lines)) => Format::OpenCsv,
        (Some(Serde::Json), None | Some(Input::Lines)) => Format::JsonLines,
        (Some(Serde::Lines(serde)), None | Some(Input::Lines)) => Format::Lines(serde),
        (Some(Serde::Other(name)), _) => Format::Other(name),
        // Both are known, and do not belong together.
        _ => {
            let short = |class: &Option<String>| classes::short(class.as_deref().unwrap_or_default()).to_owned();
            Format::Other(format!("{} over {}", short(serde_class), short(input_format)))
        }
    })
}

/// How `serde` encodes rows, if it belongs to `container`.
fn in_container(serde: &Serde, container: Container) -> Option<RecordSerde> {
    use Container::{RcFile, SequenceFile};
    match (container, serde) {
        (SequenceFile, Serde::Delimited) | (RcFile, Serde::Columnar) => Some(RecordSerde::Delimited),
        (SequenceFile, Serde::Binary) | (RcFile, Serde::BinaryColumnar) => Some(RecordSerde::Binary),
        (SequenceFile, Serde::OpenCsv) => Some(RecordSerde::OpenCsv),
        (SequenceFile, Serde::Json) => Some(RecordSerde::Json),
        (SequenceFile, Serde::Lines(serde)) => Some(RecordSerde::Lines(*serde)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_description_names_the_format() {
        let hive = "org.apache.hadoop.hive";
        let table = [
            (
                format!("{hive}.ql.io.parquet.serde.ParquetHiveSerDe"),
                format!("{hive}.ql.io.parquet.MapredParquetInputFormat"),
                Format::SelfDescribing(SelfDescribing::Parquet),
            ),
            (
                format!("{hive}.serde2.lazy.LazySimpleSerDe"),
                "org.apache.hadoop.mapred.TextInputFormat".to_owned(),
                Format::Text,
            ),
            (
                format!("{hive}.serde2.lazy.LazySimpleSerDe"),
                "org.apache.hadoop.mapred.SequenceFileInputFormat".to_owned(),
                Format::Records(Records { container: Container::SequenceFile, serde: RecordSerde::Delimited }),
            ),
            (
                format!("{hive}.serde2.lazybinary.LazyBinarySerDe2"),
                "org.apache.hadoop.mapred.SequenceFileInputFormat".to_owned(),
                Format::Other("SequenceFile with LazyBinarySerDe2".to_owned()),
            ),
            (
                format!("{hive}.ql.io.orc.OrcSerde"),
                format!("{hive}.ql.io.orc.OrcInputFormat"),
                Format::SelfDescribing(SelfDescribing::Orc),
            ),
            (
                format!("{hive}.serde2.avro.AvroSerDe"),
                format!("{hive}.ql.io.avro.AvroContainerInputFormat"),
                Format::SelfDescribing(SelfDescribing::Avro),
            ),
            (
                format!("{hive}.serde2.OpenCSVSerde"),
                "org.apache.hadoop.mapred.TextInputFormat".to_owned(),
                Format::OpenCsv,
            ),
            (
                format!("{hive}.serde2.thrift.ThriftDeserializer"),
                "org.apache.hadoop.mapred.TextInputFormat".to_owned(),
                Format::Other("ThriftDeserializer".to_owned()),
            ),
            (
                format!("{hive}.serde2.columnar.LazyBinaryColumnarSerDe"),
                format!("{hive}.ql.io.RCFileInputFormat"),
                Format::Records(Records { container: Container::RcFile, serde: RecordSerde::Binary }),
            ),
        ];
        for (serde, input_format, format) in table {
            let description =
                TableDescription { serde: Some(serde), input_format: Some(input_format), ..Default::default() };
            assert_eq!(described(&description), Some(format));
        }
        assert_eq!(described(&TableDescription::default()), None);
    }
}
