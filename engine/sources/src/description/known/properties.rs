//! Properties of tables, partitions and SerDes: which of them change what a file's rows mean.
//!
//! In: properties, the format that reads them. Out: nothing, or the name of one that nobody here knows. Not here: what values do.
//!
//! People and tools write whatever they like into properties, and readers look at few of them. So a name counts only if the readers of
//! the table's format look at names of its kind ([`Family::read`]). Such a name must be in [`Family::known`], or the table is refused:
//! a property that newer or other versions of Hive know may give its rows other values. Names are those of Hive 2.3 to 4.2, of ORC 2.1
//! and of Parquet 1.15. Hive does not ignore their case, and hands a table's properties to Hadoop's input formats as settings.

use skein_engine_formats::kind::{Container, Format, LineSerde, RecordSerde, SelfDescribing};
use skein_model::problem::{Code, Problem};

use crate::description::properties::Properties;

/// What becomes of a property.
#[derive(Debug, Clone, Copy)]
enum Effect {
    /// Our reader of the format does what it says, or refuses its value.
    Honoured,
    /// No value that is read depends on it.
    Harmless,
    /// It changes rows in a way that is not supported, but for these values.
    Only(&'static [&'static str]),
}
use Effect::{Harmless, Honoured, Only};

/// The properties that one kind of reader looks at. `*` stands for any text, at the beginning or end of a name.
struct Family {
    read: &'static [&'static str],
    known: &'static [(&'static str, Effect)],
}

const NO: &[&str] = &["false"];
const YES: &[&str] = &["true"];
const NONE: &[&str] = &["0"];

/// Hadoop's input formats, whatever is in the files.
const FILES: Family = Family {
    read: &["mapred.input.*", "mapreduce.input.*"],
    known: &[
        ("mapred.input.dir.recursive", Honoured),
        ("mapreduce.input.fileinputformat.input.dir.*", Honoured),
        ("mapreduce.input.fileinputformat.split.*", Harmless),
        ("mapreduce.input.fileinputformat.list-status.*", Harmless),
    ],
};

/// Text of any SerDe: how it is cut into lines.
const LINES: Family = Family {
    read: &["skip.*", "textinputformat.*", "serialization.encoding"],
    known: &[
        ("skip.header.line.count", Honoured),
        ("skip.footer.line.count", Honoured),
        ("textinputformat.record.delimiter", Honoured),
        ("serialization.encoding", Honoured),
    ],
};

/// Files that are not plain text: Hive leaves out their first rows, too, and other readers of its tables do not.
const ROWS: Family = Family {
    read: &["skip.*"],
    known: &[("skip.header.line.count", Only(NONE)), ("skip.footer.line.count", Only(NONE))],
};

/// LazySimpleSerDe.
const DELIMITED: Family = Family {
    read: &["*.delim", "serialization.*", "hive.serialization.*", "hive.lazysimple.*", "timestamp.*"],
    known: &[
        ("field.delim", Honoured),
        ("collection.delim", Honoured),
        // Hive 2 spells it so.
        ("colelction.delim", Honoured),
        ("mapkey.delim", Honoured),
        ("escape.delim", Honoured),
        ("line.delim", Honoured),
        // Another SerDe's.
        ("quote.delim", Harmless),
        ("serialization.format", Honoured),
        ("serialization.null.format", Honoured),
        ("serialization.last.column.takes.rest", Honoured),
        ("serialization.encoding", Honoured),
        // It tells writers to escape line breaks; readers take them back in any case.
        ("serialization.escape.crlf", Harmless),
        ("serialization.extend.nesting.levels", Honoured),
        ("hive.serialization.extend.nesting.levels", Honoured),
        ("hive.serialization.extend.additional.nesting.levels", Honoured),
        ("hive.serialization.decode.binary.as.base64", Only(YES)),
        ("hive.lazysimple.extended_boolean_literal", Honoured),
        ("timestamp.formats", Honoured),
        // What the metastore itself derives, and other SerDes' names.
        ("serialization.lib", Harmless),
        ("serialization.ddl", Harmless),
        ("serialization.class", Harmless),
        ("serialization.use.json.object", Harmless),
        ("serialization.sort.order*", Harmless),
    ],
};

/// ColumnarSerDe takes the properties of LazySimpleSerDe, but does not convert from other encodings.
const COLUMNAR: Family =
    Family { read: &["serialization.encoding"], known: &[("serialization.encoding", Only(&["UTF-8", "UTF8"]))] };

/// OpenCSVSerde.
const OPEN_CSV: Family = Family {
    read: &["*Char"],
    known: &[("separatorChar", Honoured), ("quoteChar", Honoured), ("escapeChar", Honoured)],
};

/// JsonSerDe of Hive, of HCatalog and of OpenX.
const JSON: Family = Family {
    read: &["json.*", "text.*", "mapping.*", "timestamp.*", "ignore.*", "dots.*", "case.*", "use.null.*", "explicit.*"],
    known: &[
        ("ignore.malformed.json", Honoured),
        ("dots.in.keys", Honoured),
        ("case.insensitive", Honoured),
        ("use.null.for.invalid.data", Honoured),
        ("json.stringify.complex.fields", Honoured),
        ("timestamp.formats", Honoured),
        ("mapping.*", Honoured),
        // Binary columns are refused.
        ("json.binary.format", Harmless),
        // How nulls are written.
        ("explicit.null", Harmless),
        ("text.ignore.extra.fields", Only(YES)),
        ("text.null.empty.line", Honoured),
    ],
};

/// RegexSerDe.
const REGEX: Family =
    Family { read: &["input.regex*"], known: &[("input.regex", Honoured), ("input.regex.case.insensitive", Honoured)] };

/// Parquet.
const PARQUET: Family = Family {
    read: &["parquet.*", "hive.parquet.*"],
    known: &[
        ("parquet.column.index.access", Honoured),
        // How files are written, and how much of them is read at once.
        ("parquet.compress*", Harmless),
        ("parquet.block*", Harmless),
        ("parquet.page*", Harmless),
        ("parquet.row*", Harmless),
        ("parquet.dictionary*", Harmless),
        ("parquet.enable*", Harmless),
        ("parquet.bloom*", Harmless),
        ("parquet.columnindex*", Harmless),
        ("parquet.column.statistics*", Harmless),
        ("parquet.statistics*", Harmless),
        ("parquet.size*", Harmless),
        ("parquet.summary*", Harmless),
        ("parquet.memory*", Harmless),
        ("parquet.validation", Harmless),
        ("parquet.write*", Harmless),
        ("parquet.filter*", Harmless),
        ("parquet.read.allocation.size", Harmless),
        ("parquet.split.files", Harmless),
        ("parquet.task.side.metadata", Harmless),
        ("parquet.hadoop.vectored.io.enabled", Harmless),
    ],
};

/// ORC.
const ORC: Family = Family {
    read: &["orc.*", "hive.orc.*"],
    known: &[
        ("orc.force.positional.evolution", Honoured),
        ("orc.force.positional.evolution.level", Honoured),
        ("orc.schema.evolution.case.sensitive", Honoured),
        // How files are written, and how much of them is read at once.
        ("orc.compress*", Harmless),
        ("orc.stripe*", Harmless),
        ("orc.row*", Harmless),
        ("orc.create*", Harmless),
        ("orc.enable*", Harmless),
        ("orc.bloom*", Harmless),
        ("orc.default.bloom*", Harmless),
        ("orc.block*", Harmless),
        ("orc.buffer*", Harmless),
        ("orc.dictionary*", Harmless),
        ("orc.encoding*", Harmless),
        ("orc.column.encoding*", Harmless),
        ("orc.write*", Harmless),
        ("orc.file*", Harmless),
        ("orc.memory*", Harmless),
        ("orc.max*", Harmless),
        ("orc.min*", Harmless),
        ("orc.base.delta.ratio", Harmless),
        ("orc.overwrite.output.file", Harmless),
        ("orc.use.zerocopy", Harmless),
        ("orc.filter*", Harmless),
        ("orc.sarg*", Harmless),
        // We refuse damaged files, and files without a schema.
        ("orc.skip.corrupt.data", Harmless),
        ("orc.tolerate.missing.schema", Harmless),
        ("orc.proleptic.gregorian", Only(NO)),
        ("orc.proleptic.gregorian.default", Only(NO)),
    ],
};

/// Avro.
const AVRO: Family = Family {
    read: &["avro.*", "hive.avro.*"],
    known: &[
        ("avro.schema.literal", Honoured),
        ("avro.schema.url", Honoured),
        // What a schema is called that Hive makes of the columns.
        ("avro.schema.name", Harmless),
        ("avro.schema.namespace", Harmless),
        ("avro.schema.doc", Harmless),
        ("avro.output*", Harmless),
        ("avro.compress*", Harmless),
        ("avro.codec*", Harmless),
        ("avro.mapred.*", Harmless),
    ],
};

const ALL: [&Family; 11] =
    [&FILES, &LINES, &ROWS, &REGEX, &DELIMITED, &COLUMNAR, &OPEN_CSV, &JSON, &PARQUET, &ORC, &AVRO];

/// What Hive hands to input formats as settings: a partition's own never reach them.
const OF_TABLES_ALONE: [&str; 9] = [
    "skip.*",
    "textinputformat.*",
    "mapred.*",
    "mapreduce.*",
    "parquet.*",
    "orc.*",
    "hive.parquet.*",
    "hive.orc.*",
    "hive.avro.*",
];

/// Whether the reader of any format may look at a property.
pub(crate) fn is_read(name: &str) -> bool {
    ALL.iter().any(|family| family.read.iter().any(|pattern| matches(pattern, name)))
}

/// Whether some reader is known to have a property of this very name.
pub(super) fn is_known(name: &str) -> bool {
    ALL.iter().any(|family| family.known.iter().any(|(pattern, _)| matches(pattern, name)))
}

/// Whether Hive looks at this property of a table, and not at that of a partition.
pub(crate) fn is_of_tables_alone(name: &str) -> bool {
    OF_TABLES_ALONE.iter().any(|pattern| matches(pattern, name))
}

/// The first property that may change rows in a way that nobody here knows or supports, as people write it.
pub(crate) fn unknown(format: &Format, properties: &Properties) -> Option<String> {
    let families: &[&Family] = match format {
        Format::Text | Format::Lines(LineSerde::MultiDelimit) => &[&FILES, &LINES, &DELIMITED],
        Format::OpenCsv => &[&FILES, &LINES, &OPEN_CSV],
        Format::JsonLines | Format::Lines(LineSerde::OpenX) => &[&FILES, &LINES, &JSON],
        Format::Lines(LineSerde::Regex) => &[&FILES, &LINES, &REGEX],
        Format::SelfDescribing(SelfDescribing::Parquet) => &[&FILES, &ROWS, &PARQUET],
        Format::SelfDescribing(SelfDescribing::Orc) => &[&FILES, &ROWS, &ORC],
        Format::SelfDescribing(SelfDescribing::Avro) => &[&FILES, &ROWS, &AVRO],
        Format::Records(records) => match (records.serde, records.container) {
            (RecordSerde::Delimited, Container::SequenceFile) => &[&FILES, &ROWS, &DELIMITED],
            (RecordSerde::Delimited, Container::RcFile) => &[&FILES, &ROWS, &DELIMITED, &COLUMNAR],
            (RecordSerde::Binary, _) => &[&FILES, &ROWS],
            (RecordSerde::OpenCsv, _) => &[&FILES, &ROWS, &OPEN_CSV],
            (RecordSerde::Json, _) => &[&FILES, &ROWS, &JSON],
            (RecordSerde::Lines(_), _) => &[&FILES, &ROWS, &DELIMITED, &REGEX, &JSON],
        },
        // The first is refused altogether; Spark's options are checked where they are read.
        Format::Other(_) | Format::Lines(LineSerde::Spark) => &[],
    };
    let changes = |(name, value): &(&String, &String)| families.iter().any(|family| family.changes(name, value));
    properties.iter().find(changes).map(|(name, value)| format!("{name}={value:?}"))
}

/// The refusal of a table with such a property.
pub(crate) fn refused(property: &str) -> Problem {
    Problem::new(
        Code::FormatUnsupported,
        format!("The table has the property {property}"),
        "it may change what the rows are, and is not supported",
        "If nothing depends on the property, stop the writers and remove it (ALTER TABLE … UNSET), or copy the table to a plain one in Hive first",
    )
}

impl Family {
    /// Whether a property may change rows in a way that nobody here knows or supports.
    fn changes(&self, name: &str, value: &str) -> bool {
        if value.is_empty() || !self.read.iter().any(|pattern| matches(pattern, name)) {
            return false;
        }
        match self.known.iter().find(|(pattern, _)| matches(pattern, name)) {
            Some((_, Honoured | Harmless)) => false,
            Some((_, Only(values))) => !values.iter().any(|fine| fine.eq_ignore_ascii_case(value.trim())),
            None => true,
        }
    }
}

pub(super) fn matches(pattern: &str, name: &str) -> bool {
    if let Some(end) = pattern.strip_prefix('*') {
        return name.ends_with(end);
    }
    pattern.strip_suffix('*').map_or(pattern == name, |beginning| name.starts_with(beginning))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORMATS: [Format; 6] = [
        Format::Text,
        Format::OpenCsv,
        Format::JsonLines,
        Format::SelfDescribing(SelfDescribing::Parquet),
        Format::SelfDescribing(SelfDescribing::Orc),
        Format::SelfDescribing(SelfDescribing::Avro),
    ];

    fn with(name: &str, value: &str) -> Properties {
        [(name.to_owned(), value.to_owned())].into()
    }

    #[test]
    fn properties_that_tools_leave_in_ordinary_tables_change_nothing() {
        let ordinary = [
            "EXTERNAL=TRUE",
            "external.table.purge=true",
            "TRANSLATED_TO_EXTERNAL=TRUE",
            "transient_lastDdlTime=1700000000",
            "bucketing_version=2",
            "discover.partitions=true",
            "partition.retention.period=7d",
            "COLUMN_STATS_ACCURATE={\"BASIC_STATS\":\"true\"}",
            "STATS_GENERATED=TASK",
            "STATS_GENERATED_VIA_STATS_TASK=workaround for potential lack of HIVE-12730",
            "numFilesErasureCoded=0",
            "auto.purge=false",
            "immutable=false",
            "last_modified_by=hive",
            "comment=skip.header.line.count is not set",
            "serialization.format=1",
            "path=hdfs://nn/warehouse/t",
            "spark.sql.create.version=2.4.0-cdh6.3.2",
            "spark.sql.sources.provider=parquet",
            "spark.sql.sources.schema.numParts=1",
            "spark.sql.sources.schema.part.0={\"type\":\"struct\"}",
            "spark.sql.partitionProvider=catalog",
            "spark.sql.statistics.numRows=5",
            "impala.lastComputeStatsTime=1700000000",
            "impala.events.catalogVersion=12",
            "presto_version=0.285",
            "presto_query_id=20240101_000000_00001_abcde",
            "trino_version=435",
            "auto.create=sqoop",
            "atlas.guid=0b7f",
            "ranger.tag=PII",
            "classification=csv",
            "areColumnsQuoted=false",
            "columnsOrdered=true",
            "delimiter=,",
            "compressionType=none",
            "typeOfData=file",
            "CrawlerSchemaSerializerVersion=1.0",
            "UPDATED_BY_CRAWLER=sales",
            "recordCount=10",
            "PARQUET.COMPRESS=SNAPPY",
            "parquet.compression=SNAPPY",
            "parquet.compress=SNAPPY",
            "orc.compress=ZLIB",
            "orc.stripe.size=67108864",
            "orc.bloom.filter.columns=id",
            "avro.schema.name=plays",
            "sort.columns=id",
            "team.skip=no",
        ];
        for pair in ordinary {
            let (name, value) = pair.split_once('=').unwrap();
            for format in &FORMATS {
                assert_eq!(unknown(format, &with(name, value)), None, "{pair} of {format:?}");
            }
        }
    }

    #[test]
    fn a_name_that_the_formats_readers_may_look_at_is_known_or_refused() {
        let refused = [
            (Format::Text, "serialization.trim", "true"),
            (Format::Text, "comment.delim", "#"),
            (Format::Text, "hive.serialization.decode.binary.as.base64", "false"),
            (Format::Text, "skip.blank.lines", "true"),
            (Format::OpenCsv, "commentChar", "#"),
            (Format::OpenCsv, "skip.blank.lines", "true"),
            (Format::JsonLines, "text.ignore.extra.fields", "false"),
            (Format::JsonLines, "json.path", "$.a"),
            (Format::SelfDescribing(SelfDescribing::Parquet), "parquet.mr.int96.write.zone", "CET"),
            (Format::SelfDescribing(SelfDescribing::Parquet), "hive.parquet.timestamp.skip.conversion", "false"),
            (Format::SelfDescribing(SelfDescribing::Parquet), "skip.header.line.count", "1"),
            (Format::SelfDescribing(SelfDescribing::Orc), "orc.mask", "nullify,ssn"),
            (Format::SelfDescribing(SelfDescribing::Avro), "avro.schema.retriever", "com.acme.Schemas"),
            (Format::SelfDescribing(SelfDescribing::Orc), "mapreduce.input.pathFilter.class", "com.acme.Newest"),
        ];
        for (format, name, value) in refused {
            assert_eq!(unknown(&format, &with(name, value)), Some(format!("{name}={value:?}")), "{format:?}");
        }
        assert_eq!(unknown(&Format::Text, &with("serialization.escape.crlf", "true")), None);
        assert_eq!(unknown(&Format::SelfDescribing(SelfDescribing::Parquet), &with("serialization.trim", "x")), None);
        assert_eq!(unknown(&Format::SelfDescribing(SelfDescribing::Avro), &with("skip.header.line.count", "0")), None);
        assert_eq!(
            unknown(&Format::SelfDescribing(SelfDescribing::Parquet), &with("avro.schema.url", "s3://b/s.avsc")),
            None
        );
    }
}
