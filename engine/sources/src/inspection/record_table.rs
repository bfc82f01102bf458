//! Looks at tables of SequenceFile and RCFile: the SerDe's settings, and each file's header.
//!
//! In: a described table, its listed files. Out: its format and its columns.

use std::path::Path;

use skein_engine_formats::kind::{Container, Format, RecordSerde, Records};
use skein_engine_formats::records::RecordReader;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::tails::beside_each_other;
use skein_model::connection::HiveVersion;
use skein_model::note::TimestampNote;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{BinaryFormat, RecordFormat, SourceFormat};
use skein_model::types::DataType;

use super::text_table::{Columns, Lines, as_strings, note_version, report_unclear};
use super::{Inspector, Seen};
use crate::description::TableDescription;
use crate::findings::Findings;
use crate::listing::Listing;
use crate::location::unreadable;
use crate::read::failures::decode_failure;
use crate::seen_files::{FILES_AT_ONCE, source_file};

const COPY: &str = "Copy the table to Parquet in Hive first";

impl Inspector<'_> {
    /// Fills in the format and the files; the columns as the SerDe has them.
    pub(super) fn records(
        &self,
        Records { container, serde }: Records,
        table: &TableDescription,
        columns: Columns,
        listing: &Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Columns> {
        if !Format::Records(Records { container, serde }).is_json() && !table.columns.ordered && columns.len() > 1 {
            findings.problem(
                Code::DescriptionInvalid,
                "The order of the columns is not known: the description has sorted their names",
                format!("{} does not name its columns, so only their order tells which is which", container.name()),
                "Describe the columns as a list of {\"name\", \"type\"} in the order of the table's definition",
            );
            return None;
        }
        let mut columns = if serde == RecordSerde::OpenCsv { as_strings(columns, findings) } else { columns };
        if serde == RecordSerde::Binary
            && matches!(container, Container::SequenceFile)
            && let Some((name, _)) = columns.iter().find(|(name, _)| findings.is_unread(name))
        {
            let why = "in the rows of LazyBinarySerDe, only the type of a value tells where the next one begins";
            findings.problem(
                Code::TypeUnsupported,
                format!("The dropped column {name:?} cannot be skipped"),
                why,
                COPY,
            );
            return None;
        }
        let format = match serde {
            RecordSerde::Delimited => self.text_records(Lines::Delimited, table, &mut columns, findings),
            RecordSerde::OpenCsv => self.text_records(Lines::OpenCsv, table, &mut columns, findings),
            RecordSerde::Json => self.text_records(Lines::Json, table, &mut columns, findings),
            RecordSerde::Lines(serde) => self.text_records(Lines::Other(serde), table, &mut columns, findings),
            RecordSerde::Binary => self.binary_records(&columns, findings),
        };
        let format = format.map_err(|problem| findings.add(problem)).ok()?;
        self.check_headers(container, &format, listing, findings);
        seen.files = listing.files.planned();
        seen.format = Some(match container {
            Container::SequenceFile => SourceFormat::SequenceFile(format),
            Container::RcFile => SourceFormat::RcFile(format),
        });
        Some(columns)
    }

    fn text_records(
        &self,
        lines: Lines,
        table: &TableDescription,
        columns: &mut Columns,
        findings: &mut Findings,
    ) -> Result<RecordFormat, Problem> {
        self.drop_unclear(lines, columns, findings);
        let refused =
            |why| Problem::new(Code::FormatUnsupported, "The SerDe's properties are not supported", why, COPY);
        let settings = self.settings(lines, table, columns).map_err(refused)?;
        note_version(&settings, columns, findings);
        Ok(match settings {
            SourceFormat::Text(format) => RecordFormat::Text(format),
            SourceFormat::OpenCsv(format) => RecordFormat::OpenCsv(format),
            SourceFormat::JsonLines(format) => {
                report_unclear(columns, format.hive_version, findings);
                RecordFormat::Json(format)
            }
            SourceFormat::Lines(format) => RecordFormat::Lines(format),
            _ => unreachable!("SerDes of lines have these settings"),
        })
    }

    /// Chooses calendar and zone, and says what was assumed.
    fn binary_records(&self, columns: &Columns, findings: &mut Findings) -> Result<RecordFormat, Problem> {
        let (version, zone) = (self.source.hive_version(), self.writer_zone(columns));
        let timestamps = holding(columns, &DataType::Timestamp);
        if timestamps.is_none() && holding(columns, &DataType::Date).is_none() {
            return Ok(RecordFormat::Binary(BinaryFormat::default()));
        }
        match (timestamps, version, &zone) {
            (None, ..) => {}
            (Some(names), HiveVersion::V3 | HiveVersion::V4, _) => {
                findings.note(TimestampNote::BinaryAsStored { hive_version: version.to_string(), columns: names })
            }
            (Some(names), HiveVersion::Any, Some(zone)) if !zone.is_utc() => {
                let names = names.join(", ");
                return Err(Problem::new(
                    Code::FormatUnsupported,
                    format!("The table's timestamps depend on the version of Hive ({names})"),
                    format!(
                        "Hive 2 shows binary timestamps in {zone}, later versions as they are stored, and the connection names no version"
                    ),
                    "Name the version with --hive-version (a connection's `hiveVersion`)",
).with_kind(ProblemKind::UnreadableForSpark));
            }
            (Some(names), _, Some(zone)) => {
                findings.note(TimestampNote::BinaryZoneOfConnection { zone: zone.to_string(), columns: names })
            }
            (Some(names), _, None) => {
                findings.ask_for_zone(&names);
                findings.first_note(TimestampNote::BinaryZoneAssumed { columns: names });
            }
        }
        if version.is_any() {
            findings.note(TimestampNote::BinaryCalendarAssumed);
        }
        Ok(RecordFormat::Binary(BinaryFormat::of(version, zone)))
    }

    /// Each file names its own codec and classes, so each can be the one that is not supported.
    fn check_headers(&self, container: Container, format: &RecordFormat, listing: &Listing, findings: &mut Findings) {
        let places = self.roots.places();
        for files in listing.files.chunks(FILES_AT_ONCE) {
            let paths: Vec<&Path> = files.iter().map(|found| found.path.as_path()).collect();
            let opened = beside_each_other(places, &paths, findings.progress(), |_, file, (): &mut ()| {
                RecordReader::open(&file, container, &[], format).map(drop)
            });
            for (found, opened) in files.iter().zip(opened) {
                match opened {
                    Ok(()) => {}
                    Err(DecodeFailure::Io(error)) => findings.add(unreadable(&found.path, &error)),
                    Err(failure) => {
                        let file = source_file(found);
                        findings.add(decode_failure(failure, places, &found.path, &file, self.dataset).problem);
                    }
                }
            }
        }
    }
}

/// The names of the columns that hold `wanted` at any depth, if any do.
fn holding(columns: &Columns, wanted: &DataType) -> Option<Vec<String>> {
    let found = columns.iter().filter(|(_, data_type)| data_type.contains(&|part| part == wanted));
    let names: Vec<String> = found.map(|(name, _)| name.clone()).collect();
    (!names.is_empty()).then_some(names)
}
