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
use crate::listing::{self, Partitions};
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
        if listing.keys.is_empty()
            && self.source.free_layout().is_some_and(|config| config.layout != Some(FolderKind::Table))
        {
            let files: Vec<_> = listing.files.places(1).collect();
            let files: Vec<_> = files.iter().map(|path| path.as_path()).collect();
            let compares_files = self.source.free_layout().is_some_and(|config| config.layout.is_some());
            if compares_files
                && self.source.csv_header() != Some(false)
                && let Some(problem) = unrelated::refusal(self.roots.places(), &located.path, &files)
            {
                return findings.add(problem);
            }
            if let Some(note) = unrelated::doubt(&files) {
                findings.first_note(note);
            }
        }
        let format = match first_magic(self.roots.places(), &listing, findings) {
            Some(Magic::SelfDescribing(format)) => format,
            Some(Magic::Other(name)) => return unsupported(name, "its files' first bytes say so", findings),
            Some(Magic::Packed(_) | Magic::Unknown) => {
                if let Some(columns) = self.plain(&PlainSettings::default(), Vec::new(), &listing, seen, findings) {
                    let keys = listing.keys.iter().map(|key| (key.clone(), DataType::String)).collect();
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
        let mut tails = Tails::read(self.roots.places(), format, &mut listing, findings);
        columns::parquet_types::read_long_times_as_durations(&mut tails.known);
        let by_position = format == SelfDescribing::Parquet && tails.rename(&self.reading.names, &listing.keys);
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
        let mut stored = columns::stored(format, &unread, &tails.known, &tails.paths(), reading, findings);
        if format == SelfDescribing::Avro && self.reading.file_types {
            let published = self.reading.known.as_ref().map_or(&[][..], |known| &known.columns[..]);
            stored_types::keep_avro_times(&mut stored, &tails, published);
        }
        let files = StoredTypes { inspector: self, format, listing: &listing, tails: &tails, by_position };
        let ChosenTypes { mut columns, are_converted } = files.choose(stored, findings);
        stored_types::forget_kept_times(&columns, &mut tails);
        stored_types::check_avro_time_units(&tails, &self.reading.dropped, findings);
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
        seen.format.iter_mut().for_each(|format| format.set_exact_types(are_converted));
        seen.files = listing.files.planned();
        self.compare_with_folders(
            &listing,
            seen,
            |file, key| columns::parquet_types::in_file(tails.of_file(file)?, key),
            findings,
        );
        let mut keys =
            columns::parquet_types::of_partitions(&listing.keys, &tails.known, &seen.files, typing, findings);
        if let Some(known) = self.reading.known.as_deref().filter(|_| typing == Typing::FileTypes) {
            known_columns::keep_partition_types(&mut keys, known, &seen.files);
        }
        if let Some(text) = self.coverage.window.filter(|_| typing == Typing::FileTypes)
            && let Err(problem) = window::check_types(text, &keys, seen.files.partitions(), &listing.outside_window)
        {
            findings.add(problem);
        }
        seen.absent_columns = tails.absent(columns.iter().map(|(name, _)| name.as_str()));
        seen.misread =
            columns::adoption::misread(seen.format.as_ref(), (&columns, &listing.keys), &seen.files, tails.by_file());
        self.check_file_dates(&listing, seen, &columns, findings);
        seen.columns = with_partitions(columns, keys);
    }
}
