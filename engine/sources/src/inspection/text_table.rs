//! Looks at text files: their SerDe's properties, how they are packed, the order of their columns.
//!
//! In: a described table, its listed files. Out: its format and its columns in the order of the text's fields.

use skein_engine_formats::kind::LineSerde;
use skein_engine_formats::magic;
use skein_engine_formats::text::{LinePattern, unclear_type};
use skein_engine_rows::types::is_same_name;
use skein_engine_storage::files::side_by_side;
use skein_model::connection::HiveVersion;
use skein_model::note::{TextNote, TimestampNote};
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{
    DescribedBy, JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, SourceFormat, TextEncoding, TextFormat,
};
use skein_model::types::DataType;

use super::column_order::{self, Cut, Sample};
use super::{Inspector, Seen};
use crate::description::{TableDescription, properties};
use crate::findings::Findings;
use crate::listing::{Found, Listing};
use crate::location::unreadable;
use crate::seen_files::FILES_AT_ONCE;

/// Columns by their names.
pub(super) type Columns = Vec<(String, DataType)>;

/// A SerDe that reads lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lines {
    /// LazySimpleSerDe.
    Delimited,
    /// OpenCSVSerde.
    OpenCsv,
    /// JsonSerDe.
    Json,
    /// One of the less common.
    Other(LineSerde),
}

impl Inspector<'_> {
    /// Fills in what text files tell; the columns in the order of the text's fields, and as the SerDe has them.
    pub(crate) fn text(
        &self,
        lines: Lines,
        table: &TableDescription,
        mut columns: Columns,
        listing: &Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Columns> {
        self.drop_unclear(lines, &mut columns, findings);
        let settings = match self.settings(lines, table, &columns) {
            Ok(settings) => settings,
            Err(why) => {
                findings.problem(
                    Code::FormatUnsupported,
                    "The text's format is not supported",
                    why,
                    "Copy the table to a plain one in Hive first",
                );
                return None;
            }
        };
        let places = self.roots.places();
        for files in listing.files.chunks(FILES_AT_ONCE) {
            let read = |found: &Found| magic::unreadable_as_text(places, &found.path, &found.relative);
            for (found, packing) in files.iter().zip(side_by_side(&files[0].path.to_string_lossy(), &files, read)) {
                match packing {
                    Ok(None) => {}
                    Ok(Some(other)) => refuse_packing(found, other, findings),
                    Err(error) => findings.add(unreadable(&found.path, &error)),
                }
            }
        }
        if findings.prevented() {
            return None;
        }
        let ordered = table.columns.ordered || columns.len() < 2;
        if !ordered && matches!(lines, Lines::Other(LineSerde::MultiDelimit | LineSerde::Regex)) {
            findings.add(unordered("its SerDe takes the columns by position".to_owned()));
            return None;
        }
        let columns = match &settings {
            SourceFormat::Text(format) if !ordered => {
                self.in_order(columns, &Cut::Delimited(format), listing, findings)?
            }
            SourceFormat::OpenCsv(format) => {
                let columns =
                    if ordered { columns } else { self.in_order(columns, &Cut::OpenCsv(format), listing, findings)? };
                as_strings(columns, findings)
            }
            SourceFormat::JsonLines(json) => {
                report_unclear(&columns, json.hive_version, findings);
                columns
            }
            _ => columns,
        };
        note_version(&settings, &columns, findings);
        if matches!(&settings, SourceFormat::Lines(LinesFormat { reader: LineReader::OpenX(options), .. }) if options.case_insensitive)
        {
            findings.note(TextNote::LowerCaseKeys);
        }
        if let SourceFormat::OpenCsv(format) = &settings {
            self.note_open_quotes(format, listing, findings);
        }
        self.note_hazards(&settings, &columns, listing, findings);
        seen.files = listing.files.planned();
        seen.format = Some(settings);
        Some(columns)
    }

    /// Leaves the dropped columns unread whose types have no certain form in these lines.
    pub(super) fn drop_unclear(&self, lines: Lines, columns: &mut Columns, findings: &mut Findings) {
        let version = match lines {
            Lines::Delimited | Lines::OpenCsv | Lines::Other(LineSerde::MultiDelimit) => return,
            Lines::Json => self.source.hive_version(),
            Lines::Other(_) => HiveVersion::Any,
        };
        for (name, data_type) in columns.iter_mut().filter(|(_, data_type)| unclear_type(data_type, version).is_some())
        {
            if let Some(rule) = self.reading.dropped.iter().find(|rule| is_same_name(rule, name)) {
                findings.omit(Omission::of_column(OmissionKind::UnreadColumn, rule));
                *data_type = DataType::String;
            }
        }
    }

    /// The SerDe's properties; an error names one that would change values and is not supported.
    pub(super) fn settings(
        &self,
        lines: Lines,
        table: &TableDescription,
        columns: &Columns,
    ) -> Result<SourceFormat, String> {
        let types = || columns.iter().map(|(_, data_type)| data_type);
        let has = |wanted: fn(&DataType) -> bool| types().any(|data_type| data_type.contains(&wanted));
        let (hive_version, zone) = (self.source.hive_version(), self.writer_zone(columns));
        // Only Hive 2 shows instants in its machine's zone.
        let timestamps = || match types().any(DataType::has_timestamps) {
            true => properties::timestamp_formats(
                &table.properties,
                hive_version,
                zone.clone().filter(|_| hive_version == HiveVersion::V2),
            ),
            false => Ok(None),
        };
        let format = match (lines, &table.spark_reader) {
            (Lines::Delimited, _) => SourceFormat::Text(properties::text_format(&table.properties, hive_version)?),
            (Lines::OpenCsv, _) => SourceFormat::OpenCsv(properties::open_csv_format(&table.properties, hive_version)?),
            (Lines::Json, _) => SourceFormat::JsonLines(properties::json_lines_format(&table.properties)?),
            (Lines::Other(_), Some(reader)) => SourceFormat::Lines(LinesFormat {
                reader: reader.clone()?,
                skip_header_lines: 0,
                skip_footer_lines: 0,
                encoding: TextEncoding::Utf8,
                hive_version: HiveVersion::Any,
                writer_time_zone: None,
            }),
            (Lines::Other(serde), None) => properties::line_serde_format(serde, &table.properties, hive_version)?,
        };
        Ok(match format {
            SourceFormat::Text(format) => {
                properties::check_types(&table.properties, types())?;
                properties::check_depth(&format, types())?;
                let hive_version = (has(differs_by_version) || format.delimiter.is_some()).then_some(hive_version);
                SourceFormat::Text(TextFormat {
                    hive_version,
                    timestamps: timestamps()?,
                    unions: table.has_unions(),
                    needs_version: self.reading.is_strict && hive_version == Some(HiveVersion::Any),
                    ..format
                })
            }
            SourceFormat::JsonLines(format) => {
                properties::check_types(&table.properties, types())?;
                SourceFormat::JsonLines(JsonLinesFormat { hive_version, timestamps: timestamps()?, ..format })
            }
            SourceFormat::Lines(format) => {
                let is_flat = matches!(format.reader, LineReader::Regex(_) | LineReader::SparkCsv(_));
                let nested = types().find(|data_type| is_flat && !data_type.is_primitive());
                if let Some(other) =
                    nested.or_else(|| types().find_map(|data_type| unclear_type(data_type, HiveVersion::Any)))
                {
                    return Err(format!("a column holds {other}, which is not supported in {}", format.reader.name()));
                }
                if let LineReader::Regex(options) = &format.reader {
                    LinePattern::new(options, columns.len())?;
                }
                SourceFormat::Lines(LinesFormat { writer_time_zone: zone, ..format })
            }
            other => other,
        })
    }

    /// Warns of ordinary CSV that a description file has put under Hive's rules.
    fn note_hazards(&self, settings: &SourceFormat, columns: &Columns, listing: &Listing, findings: &mut Findings) {
        let cut = match settings {
            _ if self.described_by != DescribedBy::Description => return,
            SourceFormat::Text(format) if format.delimiter.is_none() => Cut::Delimited(format),
            SourceFormat::OpenCsv(format) => Cut::OpenCsv(format),
            _ => return,
        };
        // A file that cannot be read is reported by its reader, which tells damage from other causes.
        for hazard in column_order::hazards(self.roots.places(), &listing.files, columns, &cut).unwrap_or_default() {
            findings.note(TextNote::CsvUnderHiveRules { hazard: hazard.to_owned() });
        }
    }

    /// Tells of rows that end within quotes, as far as the files' beginnings show them.
    fn note_open_quotes(&self, format: &OpenCsvFormat, listing: &Listing, findings: &mut Findings) {
        match column_order::open_quotes(self.roots.places(), &listing.files, format) {
            Ok(0) => {}
            Ok(lines) => findings.note(TextNote::OpenQuotes { lines }),
            Err(problem) => findings.add(problem),
        }
    }

    fn in_order(&self, columns: Columns, cut: &Cut<'_>, listing: &Listing, findings: &mut Findings) -> Option<Columns> {
        let found = self.order(&columns, cut, listing).map_err(|problem| findings.add(problem)).ok()?;
        findings.note(found.note);
        Some(found.order.into_iter().map(|column| columns[column].clone()).collect())
    }

    fn order(&self, columns: &Columns, cut: &Cut<'_>, listing: &Listing) -> Result<column_order::Found, Problem> {
        let folder = self.source.description_folder();
        let chosen = |columns: &Columns| {
            let sample = Sample::take(self.roots.places(), &listing.files, columns, cut)?;
            let hints = self.description.map(|description| {
                column_order::hints(self.dataset, columns, &sample, description, &folder, &self.roots)
            });
            column_order::choose(columns, &sample, &hints.unwrap_or_default()).map_err(unordered)
        };
        if !matches!(cut, Cut::OpenCsv(_)) {
            return chosen(columns);
        }
        // All columns are strings here, so the values tell nothing by themselves; other tables may know their types.
        let borrowed =
            self.description.map(|description| column_order::borrowed_types(self.dataset, columns, description));
        let mut found: Option<column_order::Found> = None;
        for (name, typed) in borrowed.unwrap_or_default() {
            let Ok(mut other) = chosen(&typed) else { continue };
            match &found {
                None => {
                    if let TextNote::ColumnOrder { types_of, .. } = &mut other.note {
                        *types_of = Some(name.to_string());
                    }
                    found = Some(other);
                }
                Some(found) if found.order != other.order => {
                    return Err(unordered("other tables with these columns suggest several orders".to_owned()));
                }
                Some(_) => {}
            }
        }
        found.map_or_else(|| chosen(columns), Ok)
    }
}

/// Whether Hive's versions read a type differently.
fn differs_by_version(data_type: &DataType) -> bool {
    matches!(
        data_type,
        DataType::Date | DataType::Timestamp | DataType::TimestampTz | DataType::Decimal { .. } | DataType::Binary
    )
}

/// Says by whose rules times are read, where there are any.
pub(super) fn note_version(settings: &SourceFormat, columns: &Columns, findings: &mut Findings) {
    let version = match settings {
        SourceFormat::Text(format) => format.hive_version,
        SourceFormat::JsonLines(format) => Some(format.hive_version),
        _ => None,
    };
    let is_time = |data_type: &DataType| matches!(data_type, DataType::Date | DataType::Timestamp);
    let times = columns.iter().filter(|(_, data_type)| data_type.contains(&is_time));
    let names: Vec<String> = times.map(|(name, _)| name.clone()).collect();
    let Some(version) = version.filter(|_| !names.is_empty()) else { return };
    findings.note(match version {
        HiveVersion::Any => TimestampNote::TextOfUnknownHive { columns: names },
        version => TimestampNote::TextOfHive { columns: names, hive_version: version.to_string() },
    });
}

fn unordered(why: String) -> Problem {
    Problem::new(
        Code::DescriptionInvalid,
        "The order of the text's columns is not known: the description has sorted their names",
        why,
        "Describe the columns as a list of {\"name\", \"type\"} in the order of the table's definition",
    )
}

/// OpenCSVSerde's columns are strings, whatever the table's definition says.
pub(super) fn as_strings(columns: Columns, findings: &mut Findings) -> Columns {
    if columns.iter().any(|(_, data_type)| *data_type != DataType::String) {
        findings.note(TextNote::OpenCsvStrings);
    }
    columns.into_iter().map(|(name, _)| (name, DataType::String)).collect()
}

pub(super) fn report_unclear(columns: &Columns, version: HiveVersion, findings: &mut Findings) {
    for (name, data_type) in columns {
        if let Some(unclear) = unclear_type(data_type, version) {
            findings.problem(
                Code::TypeUnsupported,
                format!("Column {name:?} holds {unclear} in JSON"),
                "Hive's versions do not agree on how it is written there",
                "Set --hive-version (a connection's `hiveVersion`) to 3.1 or 4.0 for binary values, describe it as a string, or copy the table to Parquet in Hive first",
            );
        }
    }
}

fn refuse_packing(found: &Found, other: &str, findings: &mut Findings) {
    let (why, next) = match other {
        magic::UTF_16 => {
            ("Hive splits lines by single bytes, so it cannot read this encoding", "Save the file as UTF-8")
        }
        _ => (
            "the table is described as text; text may be plain or compressed with gzip, bzip2, zstd, deflate, snappy or lz4",
            "Rewrite the table in Hive without this compression, or correct its description",
        ),
    };
    let problem = Problem::new(Code::FormatUnsupported, format!("{:?} holds {other}", found.relative), why, next);
    findings.add(if other == magic::UTF_16 { problem.with_kind(ProblemKind::UnreadableForSpark) } else { problem });
}
