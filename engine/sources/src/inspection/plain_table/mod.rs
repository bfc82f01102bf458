//! Inspects a table of CSV or JSON lines that is not Hive's: surveys its files, and says how they were understood.

mod json_text;
mod names;
mod quoting;
mod refusal;
mod types;
mod widths;

use std::collections::BTreeMap;
use std::path::Path;

use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::tails::{TAIL_THREADS, read_each};
use skein_engine_formats::text::plain::{self, FileSurvey, PlainSettings, SeenFields, SurveyError, TextFile};
use skein_model::loss::LossKind;
use skein_model::note::{ListingNote, NameList, TextNote};
use skein_model::omission::Omission;
use skein_model::problem::{Code, Problem};
use skein_model::source::{
    InspectionPurpose, OtherFormat, PlainFormat, RecordedReading, RuleInputs, SourceColumn, SourceFile, SourceFiles,
    SourceFormat, even_borders,
};
use skein_model::types::{StructField, without_suffix};

use super::large_text::surveys::{KnownSurvey, KnownSurveys, SurveySettings, SurveyVerdict, unless_unreadable};
use super::text_table::Columns;
use super::{Inspector, Seen};
use crate::findings::Findings;
use crate::listing::{Found, Listing};
use crate::read::failures::decode_failure;
use crate::seen_files::source_file;
use names::{ColumnNames, DESCRIBE, EarlierFiles, FirstRows, MAX_NOTED, check_described};
use quoting::{BareQuotes, Escapes};
use refusal::refusal;
use widths::Widths;

/// Rows of each CSV file that are read where the description leaves nothing to infer.
const SAMPLED_ROWS: u64 = 100;
/// Files whose surveys are held at once.
const FILES_AT_ONCE: usize = 256;

/// The surveys of all files, merged.
#[derive(Default)]
struct TableSurvey {
    fields: SeenFields,
    /// The formats, each with the positions of its files. The first is the table's.
    formats: Vec<(PlainFormat, Vec<u32>)>,
    files: SourceFiles,
    /// The different headers, in the order of their first files.
    headers: Vec<Vec<String>>,
    /// The first file that shows a format.
    first_path: String,
    /// Remarks, each with the first file that it is true of.
    remarks: BTreeMap<String, String>,
    /// Whether a name stands above numbers or times.
    has_evident_header: bool,
    /// Whether the first row of a file with further rows reads like names.
    has_evident_names: bool,
    /// The first file whose first row may be data.
    header_like_rows: Option<String>,
    /// Notes on the features of files that nodes of release 0.5 cannot read, each for its first file.
    renamed: Option<TextNote>,
    beyond_lines: Option<TextNote>,
    bad_lines: Option<TextNote>,
    /// For each file, the partition keys that it has as columns too.
    stored_keys: Vec<Vec<SourceColumn>>,
    widths: Widths,
}

impl Inspector<'_> {
    /// Fills in the format and the files. Returns the `described` columns, or inferred ones if there are none.
    pub(super) fn plain(
        &self,
        settings: &PlainSettings,
        described: Columns,
        listing: &Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Columns> {
        let encoding = self.reading.encoding.clone().or_else(|| settings.encoding.clone());
        let known = self.reading.known.as_deref();
        let detected_encoding = known.and_then(|known| known.detected_encoding.clone());
        let keeps_spellings = described.is_empty();
        let rules = RuleInputs { keeps_spellings, ..self.reading.rules.clone() };
        let keeps_old_reading = !self.reading.is_strict;
        let settings =
            PlainSettings { encoding, detected_encoding, keeps_old_reading, rules, ..self.source.with_csv(settings) };
        let header = settings.header;
        // An assessment counts the files of a refused table, too.
        seen.files = listing.files.planned();
        let mut surveying = SurveySettings {
            plain: settings.clone(),
            is_json: settings.is_json,
            rules: settings.rules.clone(),
            keeps_old_reading,
            partition_keys: listing.keys.clone(),
            piece_bytes: self.reading.scan.as_ref().map_or(u64::MAX, |scan| scan.piece_bytes),
        };
        if !findings.prevented() && self.defer(&surveying, &described, seen) {
            return None;
        }
        let mut survey = self.survey(&surveying, &seen.files, &described, listing, findings);
        if !keeps_old_reading && let Ok(first) = &survey {
            surveying.plain.table_names = plain::table_names(&self.fixed_names(&described), &first.headers);
            if !surveying.plain.table_names.is_empty() {
                // Some values were summarised under the wrong names.
                survey = self.survey(&surveying, &seen.files, &described, listing, findings);
            }
        }
        let survey = survey.map_err(|problem| findings.add(problem)).ok()?;
        for (format, files) in &survey.formats {
            findings.note(format_note(format, files.len()));
            if let Some(dialect) = format.csv.as_ref().filter(|dialect| !dialect.quoting.is_standard()) {
                let quote = dialect.quoting.quote.map(char::from);
                findings.note(TextNote::Quoting {
                    files: files.len(),
                    quote,
                    escape: dialect.quoting.escape.map(char::from),
                });
            }
        }
        for note in [&survey.renamed, &survey.beyond_lines, &survey.bad_lines].into_iter().flatten() {
            findings.note(note.clone());
        }
        let is_described = !described.is_empty();
        let columns = if described.is_empty() {
            let is_published = known.is_some_and(|known| known.purpose != InspectionPurpose::Comparison);
            if survey.fields.names().is_empty() && !is_published {
                let next = format!("Leave it out, or {DESCRIBE}");
                findings.problem(Code::NoSchema, "Nothing describes the table's columns", "its files are blank", next);
                return None;
            }
            if header.is_none() && self.reading.is_strict {
                self.check_first_row(&survey, findings).map_err(|problem| findings.add(problem)).ok()?;
            }
            types::inferred(&survey, known, &listing.keys, &settings, findings)
        } else {
            if settings.header != Some(false) && !survey.fields.names().is_empty() {
                note_missing(&described, &survey.fields, findings);
            }
            if survey.is_csv() && settings.decimal_comma.is_none() {
                check_marks(&described, &survey.fields, &settings, findings);
            }
            described
        };
        let mut json_text = Vec::new();
        if self.reading.is_strict {
            survey.widths.check(&columns, is_described, findings).map_err(|problem| findings.add(problem)).ok()?;
            if !survey.is_csv() {
                let described = is_described.then_some(&settings.json_text[..]);
                json_text = self.json_text(&survey.fields, &columns, described, findings);
            }
        }
        for (remark, file) in &survey.remarks {
            findings.note(TextNote::Remark { file: file.clone(), remark: remark.clone() });
        }
        let mut formats = survey.formats.into_iter().map(|(format, files)| OtherFormat {
            format: SourceFormat::Plain(PlainFormat { json_text: json_text.clone(), ..format }),
            files,
        });
        seen.format = Some(match formats.next() {
            Some(first) => first.format,
            None => format_without_rows(&settings).map_err(|problem| findings.add(problem)).ok()?,
        });
        seen.other_formats = formats.collect();
        seen.files = survey.files;
        let stored = |file: usize, key: &str| {
            survey.stored_keys[file].iter().find(|column| column.name.eq_ignore_ascii_case(key)).cloned()
        };
        self.compare_with_folders(listing, seen, stored, findings);
        self.check_file_dates(listing, seen, &columns, findings);
        Some(columns)
    }

    /// Asks whether the first row of a table of strings is a header, unless something shows that it is.
    fn check_first_row(&self, survey: &TableSurvey, findings: &mut Findings) -> Result<(), Problem> {
        let known_names = self.known_names();
        let is_known = survey.fields.names().iter().all(|name| known_names.has(name));
        if is_known || survey.has_evident_header || !survey.is_csv() {
            return Ok(());
        }
        if let Some(path) = survey.header_like_rows.as_ref().filter(|_| !survey.has_evident_names) {
            return Err(refusal(
                path,
                &SurveyError::FirstRow("nothing tells its first row from a row of data".to_owned()),
            ));
        }
        let remark =
            "has only strings, and its first row is taken as the header; if that row is data, add --header false";
        findings.note(TextNote::Remark { file: survey.first_path.clone(), remark: remark.to_owned() });
        Ok(())
    }

    /// The names that say which spelling of a repeated name has the suffix, before any file does.
    fn fixed_names(&self, described: &Columns) -> Vec<String> {
        let known = self.reading.known.iter().filter(|known| known.purpose != InspectionPurpose::Comparison);
        if described.is_empty() {
            return known.flat_map(|known| &known.columns).map(|column| column.name.clone()).collect();
        }
        // A description with `id` and `id_2` does not tell the spellings apart.
        let names: Vec<String> = described.iter().map(|(name, _)| name.clone()).collect();
        let has_spellings =
            names.iter().filter_map(|name| without_suffix(name)).any(|one| !names.iter().any(|name| name == one));
        if has_spellings { names } else { Vec::new() }
    }

    fn known_names(&self) -> ColumnNames {
        ColumnNames::of(self.reading.known.iter().flat_map(|known| &known.columns).map(|column| &column.name))
    }

    fn most_rows(&self, settings: &PlainSettings, described: &Columns) -> u64 {
        // Any row of JSON can have a key that the description lacks.
        let is_described = !described.is_empty() && settings.is_complete_csv();
        if is_described || self.reading.sampled_files.is_some() { SAMPLED_ROWS } else { u64::MAX }
    }

    /// Leaves the rows of a large table to batches, if the caller can run them. Returns whether it has.
    fn defer(&self, settings: &SurveySettings, described: &Columns, seen: &mut Seen) -> bool {
        let Some(limit) = self.reading.scan.as_ref().and_then(|scan| scan.defers_above_bytes) else { return false };
        if seen.files.bytes() <= limit || self.most_rows(&settings.plain, described) < u64::MAX {
            return false;
        }
        // The survey reports settings that are not usable.
        let Ok(format) = format_without_rows(&settings.plain) else { return false };
        seen.format = Some(format);
        seen.files.update(|file| file.borders = even_borders(file.bytes, settings.piece_bytes));
        seen.deferred = Some(settings.encoded());
        true
    }

    /// Surveys those of the `files` that the batches have not finished.
    fn read_unknown(
        &self,
        files: &[Found],
        known: &[KnownSurvey],
        settings: &SurveySettings,
        most_rows: u64,
        findings: &Findings,
    ) -> Vec<Result<SurveyVerdict, DecodeFailure>> {
        let unknown = files.iter().zip(known).filter(|(_, known)| !matches!(known, KnownSurvey::Outline(..)));
        let (files, known): (Vec<&Found>, Vec<&KnownSurvey>) = unknown.unzip();
        let paths: Vec<&Path> = files.iter().map(|found| found.path.as_path()).collect();
        let whole = |index: usize| {
            let is_read_whole = most_rows == u64::MAX && !matches!(known[index], KnownSurvey::Pieces(_));
            is_read_whole.then(|| files[index].identity.bytes)
        };
        let threads = (TAIL_THREADS / paths.len().max(1)).max(1);
        read_each(self.roots.places(), &paths, whole, findings.progress(), |index, file, (): &mut ()| {
            let name = &paths[index].to_string_lossy();
            let text =
                TextFile { file: &file, name, settings: &settings.plain, piece_bytes: settings.piece_bytes, threads };
            let has_key = |sample: &FileSurvey| settings.partition_keys.iter().any(|key| sample.fields.has(key));
            unless_unreadable(match known[index] {
                KnownSurvey::Pieces(pieces) => text.conclude(pieces.clone()),
                _ if most_rows == u64::MAX => text.survey(),
                _ if self.reading.sampled_files.is_some() => text.survey_unsplit(most_rows),
                _ => match text.survey_unsplit(most_rows) {
                    // Such a column is compared with its folder, in a type that must hold every value.
                    Ok(sample) if sample.rows == most_rows && has_key(&sample) => text.survey_unsplit(u64::MAX),
                    outcome => outcome,
                },
            })
        })
    }

    fn survey(
        &self,
        settings: &SurveySettings,
        planned: &SourceFiles,
        described: &Columns,
        listing: &Listing,
        findings: &mut Findings,
    ) -> Result<TableSurvey, Problem> {
        let most_rows = self.most_rows(&settings.plain, described);
        let described_names: Vec<String> = described.iter().map(|(name, _)| name.clone()).collect();
        let described_fields = as_fields(described);
        let known_names = self.known_names();
        let keys = ColumnNames::of(&listing.keys);
        let places = self.roots.places();
        let mut table = TableSurvey::default();
        let mut first_rows = FirstRows::default();
        let had_escapes = self.reading.known.as_ref().is_some_and(|known| known.has_escapes);
        let mut escapes = Escapes::new(settings.plain.escape.is_some(), had_escapes);
        let had_bare_quotes = self.reading.known.as_ref().is_some_and(|known| known.has_bare_quotes);
        let mut bare_quotes = BareQuotes::new(settings.plain.quote.is_some(), had_bare_quotes);
        let is_first_pass = settings.plain.table_names.is_empty();
        let scan = self.reading.scan.as_ref().filter(|_| is_first_pass);
        let contents = scan.map_or(&[][..], |scan| &scan.surveys);
        let mut known = KnownSurveys::new(settings, planned, contents);
        for files in listing.files.chunks(FILES_AT_ONCE) {
            let known: Vec<KnownSurvey> = files.iter().map(|_| known.next_file()).collect();
            let mut read = self.read_unknown(&files, &known, settings, most_rows, findings).into_iter();
            for (found, known) in files.iter().zip(known) {
                let file = source_file(found);
                let (mut survey, values) = if let KnownSurvey::Outline(survey, values) = known {
                    (survey, values)
                } else {
                    let verdict = read
                        .next()
                        .expect("each file without an outline was read")
                        .map_err(|failure| decode_failure(failure, places, &found.path, &file, self.dataset).problem)?;
                    match verdict {
                        SurveyVerdict::Valid(survey) => (*survey, SeenFields::default()),
                        SurveyVerdict::Invalid(error) => return Err(refusal(&found.relative, &error)),
                    }
                };
                if survey.is_garbled_utf8 {
                    return Err(refusal(&file.path, &SurveyError::IsUtf8(survey.format.encoding)));
                }
                if settings.is_json.is_none() && settings.plain.header.is_none() {
                    first_rows.add(&file.path, &survey, &known_names);
                }
                if described.is_empty() {
                    if is_first_pass && let Some(earlier) = table.earlier_files(settings.is_json.is_some()) {
                        // Files without a header seem unrelated too, so that cause is named first.
                        let related = earlier.check_related(&file.path, &survey, &known_names, &keys);
                        related.map_err(|unrelated| first_rows.check().err().unwrap_or(unrelated))?;
                    }
                } else if survey.format.csv.as_ref().is_none_or(|dialect| dialect.header) {
                    check_described(&file.path, &survey, &described_names, &keys)?;
                    for column in survey.fields.left_out(&described_fields).iter().filter(|name| !keys.has(name)) {
                        findings.omit(
                            Omission::missing_column(column, "the description leaves it out")
                                .losing(LossKind::MissingColumns)
                                .in_file(&file.path),
                        );
                    }
                }
                if !table.headers.contains(&survey.header) {
                    table.headers.push(survey.header.clone());
                }
                survey.renamed.iter().for_each(|name| findings.notation(name, RecordedReading::SUFFIXED));
                if survey.shares_lines {
                    findings.note(ListingNote::ReadAsExport);
                }
                table.widths.add(&file.path, &mut survey, described.len());
                bare_quotes.add(&file.path, &survey);
                escapes.add(&file.path, &mut survey);
                table.stored_keys.push(stored_keys(&survey.fields, &listing.keys));
                let is_whole = survey.rows < most_rows;
                let rows = (is_whole && !survey.has_doubtful_blanks).then_some(survey.rows);
                table.add(SourceFile { rows, ..file }, survey);
                table.fields.merge(values);
            }
        }
        first_rows.check()?;
        if let Some(path) = bare_quotes.in_doubt() {
            return Err(refusal(&path, &SurveyError::MixedQuotes));
        }
        escapes.settle(&mut table.formats).map_err(|path| refusal(&path, &SurveyError::Escapes))?;
        Ok(table)
    }
}

impl TableSurvey {
    fn is_csv(&self) -> bool {
        self.formats.iter().any(|(format, _)| format.csv.is_some())
    }

    /// `None` until a file has shown a format.
    fn earlier_files(&self, are_described: bool) -> Option<EarlierFiles<'_>> {
        let (format, _) = self.formats.first()?;
        let first_path = &self.first_path;
        Some(EarlierFiles { first_path, format: format.name(), names: self.fields.names(), are_described })
    }

    fn add(&mut self, mut file: SourceFile, mut survey: FileSurvey) {
        if self.formats.is_empty() {
            self.first_path.clone_from(&file.path);
        }
        if survey.has_doubtful_blanks {
            survey.pieces.clear();
        }
        (file.borders, file.row_groups) = survey.pieces.iter().copied().unzip();
        // The last piece ends with the file.
        file.borders.pop();
        let position = u32::try_from(self.files.len()).expect("a listing has fewer files");
        let own = survey.fields.names().len();
        let before = self.fields.names().len();
        self.has_evident_header |= survey.has_evident_header();
        if survey.has_header_like_rows {
            self.header_like_rows.get_or_insert_with(|| file.path.clone());
        } else if survey.rows > 0 {
            self.has_evident_names = true;
        }
        self.fields.merge(survey.fields);
        if (1..self.fields.names().len()).contains(&own.min(before)) {
            survey
                .remarks
                .push("has other columns than those before it; a column is null where a file lacks it".to_owned());
        }
        self.note_features(&file.path, &survey.renamed, survey.is_beyond_lines, survey.bad_lines);
        for remark in survey.remarks {
            self.remarks.entry(remark).or_insert_with(|| file.path.clone());
        }
        match self.formats.iter_mut().find(|(format, _)| *format == survey.format) {
            Some((_, files)) => files.push(position),
            // A blank file shows no format, and has no rows in any.
            None if own == 0 && survey.rows == 0 => {}
            None => self.formats.push((survey.format, vec![position])),
        }
        self.files.push(file);
    }

    fn note_features(&mut self, path: &str, renamed: &[String], is_beyond_lines: bool, bad_lines: u64) {
        let file = || path.to_owned();
        if !renamed.is_empty() && self.renamed.is_none() {
            self.renamed = Some(TextNote::RepeatedNames { file: file(), columns: NameList::first(MAX_NOTED, renamed) });
        }
        if is_beyond_lines && self.beyond_lines.is_none() {
            self.beyond_lines = Some(TextNote::JsonBeyondLines { file: file() });
        }
        match &mut self.bad_lines {
            Some(TextNote::BadLines { lines, .. }) => *lines += bad_lines,
            _ if bad_lines > 0 => self.bad_lines = Some(TextNote::BadLines { lines: bad_lines, file: file() }),
            _ => {}
        }
    }
}

fn format_without_rows(settings: &PlainSettings) -> Result<SourceFormat, Problem> {
    plain::detect(&[], settings).map(SourceFormat::Plain).map_err(|error| {
        Problem::new(Code::DescriptionInvalid, "The table's settings are not usable", error.to_string(), "Correct them")
    })
}

/// Refuses described numbers in which `1.234` may mean 1234.
fn check_marks(described: &Columns, fields: &SeenFields, settings: &PlainSettings, findings: &mut Findings) {
    for (position, (name, data_type)) in described.iter().enumerate() {
        let field = if settings.header == Some(false) { fields.names().get(position) } else { Some(name) };
        let Some(field) = field.filter(|_| data_type.is_number()) else { continue };
        fields.marks(field).into_iter().for_each(|mark| findings.notation(name, mark));
        if fields.has_doubtful_marks(field, !settings.keeps_old_reading) {
            findings.problem(
                Code::SchemaConflict,
                format!("Column {name:?} has numbers with two meanings"),
                "the mark before three last digits, as in 1.234, may begin a fraction or group thousands",
                "Set `decimal_comma`, or describe the column as a string and convert it with schema.compute",
            );
        }
    }
}

fn stored_keys(fields: &SeenFields, keys: &[String]) -> Vec<SourceColumn> {
    let columns = fields.columns(&mut Vec::new()).into_iter();
    let stored = columns.filter(|(name, _)| keys.iter().any(|key| key.eq_ignore_ascii_case(name)));
    stored.map(|(name, data_type)| SourceColumn { name, data_type, partition: false }).collect()
}

fn format_note(format: &PlainFormat, files: usize) -> TextNote {
    let encoding = format.encoding.clone();
    match &format.csv {
        None => TextNote::JsonLines { files, encoding },
        Some(dialect) => TextNote::Csv {
            files,
            encoding,
            has_header: dialect.header,
            has_decimal_commas: dialect.decimal_comma,
            separator: char::from(dialect.separator),
        },
    }
}

fn as_fields(columns: &Columns) -> Vec<StructField> {
    columns.iter().map(|(name, data_type)| StructField { name: name.clone(), data_type: data_type.clone() }).collect()
}

/// Tells of columns that only the description has.
fn note_missing(described: &Columns, fields: &SeenFields, findings: &mut Findings) {
    let names = described.iter().map(|(name, _)| name);
    let missing: Vec<String> = names.filter(|name| !fields.has(name)).cloned().collect();
    if !missing.is_empty() {
        findings.note(TextNote::DescribedButAbsent { columns: NameList::first(MAX_NOTED, &missing) });
    }
}
