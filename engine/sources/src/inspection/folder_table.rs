//! Looks at a table that nothing describes: its folder gives the partitions, and its files give the format and the columns.

use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::magic::Magic;
use skein_engine_formats::schema::reading::{Reading, Typing};
use skein_engine_formats::text::plain::PlainSettings;
use skein_model::connection::FolderKind;
use skein_model::problem::{Code, Problem};
use skein_model::source::{AvroFormat, OrcFormat, ParquetFormat, SourceFormat, empty_window};
use skein_model::types::DataType;

use super::stored_types::{self, ChosenTypes, StoredTypes};
use super::{Inspector, known_columns, with_partitions};
use crate::columns;
use crate::findings::{Findings, unsupported};
use crate::listing::{self, Listing, Partitions};
use crate::location::unrelated;
use crate::seen::Seen;
use crate::seen_files::{Tails, first_magic};
use crate::window;

impl Inspector<'_> {
    pub(super) fn at_folder(&self, seen: &mut Seen, findings: &mut Findings) {
        let located = match self.source.locate(self.dataset, None, &self.roots) {
            Ok(located) => located,
            Err(problem) => return findings.add(problem),
        };
        seen.location = located.path.display().to_string();
        let mut listing = listing::list(
            &located,
            &self.roots,
            (&Partitions::FromFolders, self.coverage),
            &self.source.subfolders(self.dataset, None, self.reading),
            None,
            findings,
        );
        listing.files.thin_out(self.reading.sampled_files);
        match self.compare_files(&listing, findings) {
            Ok(()) => self.infer(&mut listing, &[], seen, findings),
            Err(problem) => findings.add(problem),
        }
        check_side_files(&listing, seen, findings);
    }

    /// Refuses files that belong to different tables, and notes those whose names suggest it.
    fn compare_files(&self, listing: &Listing, findings: &mut Findings) -> Result<(), Problem> {
        let Some(config) = self.source.free_layout() else { return Ok(()) };
        if !listing.keys.is_empty() || config.layout == Some(FolderKind::Table) {
            return Ok(());
        }
        let files: Vec<_> = listing.files.places(1).collect();
        let files: Vec<_> = files.iter().map(|path| path.as_path()).collect();
        let csv = self.source.with_csv(&PlainSettings::default());
        // Earlier releases have published files without a header as one table, whatever their names.
        if config.layout.is_some()
            && (self.reading.is_strict || csv.header != Some(false))
            && let Some(problem) = unrelated::refusal(self.roots.places(), &listing.files.root, &files, &csv)
        {
            return Err(problem);
        }
        if let Some(note) = unrelated::doubt(&files) {
            findings.first_note(note);
        }
        Ok(())
    }

    /// Takes the format and the columns from the files. A description may have `stated` the types of some partition columns.
    pub(super) fn infer(
        &self,
        listing: &mut Listing,
        stated: &[(String, DataType)],
        seen: &mut Seen,
        findings: &mut Findings,
    ) {
        let with_stated_type =
            |key: (String, DataType)| stated.iter().find(|(name, _)| *name == key.0).cloned().unwrap_or(key);
        let format = match first_magic(self.roots.places(), listing, findings) {
            Some(Magic::SelfDescribing(format)) => format,
            Some(Magic::Other(name)) => return unsupported(name, "its files' first bytes say so", findings),
            Some(Magic::Packed(_) | Magic::Unknown) => {
                if let Some(columns) = self.plain(&PlainSettings::default(), Vec::new(), listing, seen, findings) {
                    let keys =
                        listing.keys.iter().map(|key| with_stated_type((key.clone(), DataType::String))).collect();
                    seen.columns = with_partitions(columns, keys);
                }
                return;
            }
            None if findings.prevented() => return,
            None if !listing.outside_window.is_empty() => {
                let problem = empty_window(self.coverage.window.unwrap_or_default());
                return findings.add(Problem { code: Code::NoSchema, ..problem });
            }
            None => {
                let why =
                    "it has no data file to read them from; empty files and names that begin with _ or . are left out";
                return findings.problem(
                    Code::NoSchema,
                    "Nothing describes the table's columns",
                    why,
                    "Describe the table, or leave it out",
                );
            }
        };
        let mut tails = Tails::read(self.roots.places(), format, listing, findings);
        columns::parquet_types::read_long_times_as_durations(&mut tails.known);
        let by_position = format == SelfDescribing::Parquet && tails.rename(&self.reading.names, &listing.keys);
        tails.add_suffixes(self.reading.known.as_ref().map_or(&[][..], |known| &known.columns[..]), findings);
        let typing = match format {
            SelfDescribing::Parquet if self.reading.file_types => Typing::FileTypes,
            SelfDescribing::Parquet => Typing::Footers,
            SelfDescribing::Avro if self.reading.file_types && self.reading.is_strict => Typing::FileTypes,
            SelfDescribing::Orc | SelfDescribing::Avro => Typing::Hive,
        };
        let reading = Reading {
            typing,
            writer_zone: self.source.writer_zone(self.dataset),
            keeps_instants: self.reading.instants,
            ..Reading::default()
        };
        let mut unread = listing.keys.clone();
        let known_unread = self.reading.known.as_ref().map_or(&[][..], |known| &known.unread[..]);
        unread.extend(columns::unreadable(
            format,
            &self.reading.dropped,
            known_unread,
            &tails.known,
            reading,
            findings,
        ));
        let are_narrowed = columns::wide_decimals::narrow(&mut tails.known, self.reading);
        let mut stored = columns::stored(format, &unread, &tails.known, &tails.paths(), reading, findings);
        if format == SelfDescribing::Avro && self.reading.file_types {
            let published = self.reading.known.as_ref().map_or(&[][..], |known| &known.columns[..]);
            stored_types::keep_avro_times(&mut stored, &tails, published);
        }
        let files = StoredTypes { inspector: self, format, listing, tails: &tails, by_position };
        let ChosenTypes { mut columns, are_converted } = files.choose(stored, findings);
        stored_types::forget_kept_times(&columns, &mut tails);
        stored_types::report_avro_time_units(&tails, &self.reading.dropped, findings);
        columns::note_stored(format, &columns, &unread, &tails.known, &tails.paths(), reading, findings);
        if format == SelfDescribing::Parquet {
            let uncast: Vec<_> =
                columns.iter().filter(|(name, _)| self.reading.rules.cast_of(name).is_none()).cloned().collect();
            columns::parquet_types::note_unmarked_strings(&uncast, &tails.known, findings);
        }
        if tails.known.iter().all(|tail| tail.schema.fields.is_empty()) && !findings.prevented() {
            let next = "Leave the table out, or describe its columns";
            return findings.problem(Code::NoSchema, "The table has no columns", "its files have none", next);
        }
        // Renamed columns are read by position, so the files decide which columns there are.
        if by_position {
            columns::unread::keep_places(&mut columns, &tails.known[0].schema, findings);
        } else if let Some(known) = self.reading.known.as_deref() {
            columns = known_columns::complete(columns, known, &unread, findings);
        }
        for (name, _) in &columns {
            findings.facts.entry(name.to_lowercase()).or_default().is_declared = true;
        }
        let writer_time_zone = if self.ignores_zone(&columns, &tails) { None } else { self.writer_zone(&columns) };
        let keeps_instants = self.keeps_instants(&columns, &tails);
        seen.format = Some(match format {
            SelfDescribing::Parquet => SourceFormat::Parquet(ParquetFormat {
                by_position,
                writer_time_zone,
                keeps_instants,
                ..Default::default()
            }),
            SelfDescribing::Orc => SourceFormat::Orc(OrcFormat { writer_time_zone, ..Default::default() }),
            SelfDescribing::Avro => {
                SourceFormat::Avro(AvroFormat { writer_time_zone, keeps_instants, ..Default::default() })
            }
        });
        seen.format.iter_mut().for_each(|format| format.set_exact_types(are_converted || are_narrowed));
        seen.files = listing.files.planned();
        self.compare_with_folders(
            listing,
            seen,
            |file, key| columns::parquet_types::in_file(tails.of_file(file)?, key),
            findings,
        );
        let mut keys =
            columns::parquet_types::of_partitions(&listing.keys, &tails.known, &seen.files, typing, findings);
        if let Some(known) = self.reading.known.as_deref().filter(|_| typing == Typing::FileTypes) {
            known_columns::keep_partition_types(&mut keys, known, &seen.files);
        }
        let keys: Vec<_> = keys.into_iter().map(with_stated_type).collect();
        if let Some(text) = self.coverage.window.filter(|_| typing == Typing::FileTypes)
            && let Err(problem) = window::check_types(text, &keys, seen.files.partitions(), &listing.outside_window)
        {
            findings.add(problem);
        }
        seen.absent_columns = tails.absent(columns.iter().map(|(name, _)| name.as_str()));
        seen.misread =
            columns::adoption::misread(seen.format.as_ref(), (&columns, &listing.keys), &seen.files, tails.by_file());
        self.check_file_dates(listing, seen, &columns, findings);
        seen.columns = with_partitions(columns, keys);
        seen.carriable = columns::carriable::chunks(&seen.columns, &tails.known);
    }
}

/// Compares the files with the row counts of a manifest. If the table is refused, adds how to leave out files that may be the cause.
pub(super) fn check_side_files(listing: &Listing, seen: &Seen, findings: &mut Findings) {
    if findings.prevented() {
        let patterns = unrelated::side_file_patterns(&listing.files.list);
        let flags: Vec<String> = patterns.iter().map(|pattern| format!("--exclude-files '{pattern}'")).collect();
        if !flags.is_empty() {
            let advice = format!(
                "To leave out side files that hold no rows of the table, add {} (a policy's `source.read.excludeFiles`)",
                flags.join(" ")
            );
            let codes = [
                Code::LayoutUnsupported,
                Code::SchemaConflict,
                Code::FormatUnsupported,
                Code::FileDamaged,
                Code::SettingNeeded,
                Code::NoSchema,
            ];
            findings.add_advice(&codes, &advice);
        }
        return;
    }
    for (path, stated) in &listing.leftovers.stated_rows {
        let rows = seen.files.position_of(path).and_then(|position| seen.files.at(position).rows);
        if let Some(rows) = rows.filter(|rows| rows != stated) {
            let why = format!("its manifest counts {stated} rows in {path:?}, and that file has {rows}");
            findings.problem(Code::SourceUnreadable, "The export is not complete", why, "Restore that file");
        }
    }
}
