//! Looks at one table: location, format, columns, files.
//!
//! In: a connection, a table's name. Out: [`Seen`], and everything that matters as problems and notes.
//! Not here: each of these steps (`location`, `format`, `columns`, `text_table`, `listing`, `seen_files`).

pub(crate) mod avro_table;
mod column_order;
mod file_dates;
mod folder_table;
mod folder_values;
mod known_columns;
pub(crate) mod large_text;
mod misfits;
mod other_formats;
mod plain_table;
mod record_table;
mod recorded;
mod stored_types;
mod table;
mod text_table;
pub(crate) mod transactional;

use std::collections::HashSet;

use arrow::datatypes::DataType as ArrowType;
use skein_engine_formats::avro::TableSchema;
use skein_engine_formats::kind::{Format, RecordSerde, Records, SelfDescribing};
use skein_engine_formats::magic::Magic;
use skein_engine_formats::repeated_names::TableNames;
use skein_engine_formats::schema::file_schema::hidden_if_unread;
use skein_engine_formats::schema::reading::Reading;
use skein_model::connection::HiveVersion;
use skein_model::ids::TableName;
use skein_model::note::{ColumnNote, ListingNote, SourceNote};
use skein_model::problem::{Code, Problem};
use skein_model::shown::counted;
use skein_model::source::{AvroFormat, DescribedBy, ParquetFormat, ReadOptions, SourceColumn, SourceFormat};
use skein_model::time::zone::Zone;
use skein_model::transactional::AcidState;
use skein_model::types::{DataType, is_same_name};

use super::columns::{self, TypeSet};
use super::delta::DeltaTable;
use super::description::known::keepers::{COPY_TO_PLAIN, ManagedFormat};
use super::description::known::properties;
use super::description::own_format::OwnFormat;
use super::description::{Description, TableDescription, declared_format, metastore, projection, table_reading, views};
use super::findings::{Findings, unsupported};
use super::hive::HiveSource;
use super::listing::{self, Listing, described_partitions};
use super::location::{Located, Roots};
use super::lookup::table_folder;
use super::seen::Seen;
use super::seen_files::{Tails, first_magic};
use text_table::Lines;

/// One look at one table.
pub(super) struct Inspector<'a> {
    pub(super) source: &'a HiveSource,
    pub(super) dataset: &'a TableName,
    pub(super) description: Option<&'a Description>,
    pub(super) described_by: DescribedBy,
    pub(super) roots: Roots,
    pub(super) coverage: listing::Coverage<'a>,
    pub(super) reading: &'a ReadOptions,
}

impl Inspector<'_> {
    /// Looks at the table; stops where nothing more can be known.
    pub(super) fn at_table(&self, findings: &mut Findings) -> Seen {
        let described = self.description.and_then(|description| description.tables.get(self.dataset));
        let mut seen = Seen::nothing(self.described_by.clone());
        seen.documentation = described.map(|table| table.documentation.clone()).unwrap_or_default();
        match (DeltaTable::find(self.source, self.dataset, described, &self.roots), described) {
            (_, Some(table)) if self.source.is_opaque(table, self.reading) => {}
            (Err(problem), _) => findings.add(problem),
            (Ok(Some(delta)), _) => delta
                .inspect(self.coverage.scope, self.reading, &mut seen, findings)
                .unwrap_or_else(|problem| findings.add(problem)),
            (Ok(None), Some(table)) => self.at_described(table, &mut seen, findings),
            (Ok(None), None) => self.at_folder(&mut seen, findings),
        }
        let is_renamed = described.is_none_or(|table| table.leaves_files_open)
            && matches!(&seen.format, Some(SourceFormat::Parquet(format)) if format.by_position);
        if !self.reading.names.is_empty() && !is_renamed {
            let why = "it needs a table without a description whose Parquet files all have the same columns, the named ones among them";
            findings.problem(
                Code::RuleInapplicable,
                "source.read.rename",
                why,
                "Correct the names, or rewrite the files",
            );
        }
        columns::report_ambiguous(&seen.columns, findings);
        seen.format = seen.format.map(SourceFormat::guarded);
        if let Some(table) = described.filter(|table| !table.attachments.is_empty()) {
            findings.note(SourceNote::AttachmentsLeftBehind { attachments: table.attachments.clone() });
        }
        if !findings.prevented() && seen.deferred.is_none() {
            self.note_misfits(&seen, findings);
            self.split_hive_text(&mut seen, findings);
        }
        seen
    }

    fn at_described(&self, table: &TableDescription, seen: &mut Seen, findings: &mut Findings) {
        if table.is_view() {
            return views::refuse(table, findings);
        }
        if let Some((keeper, told)) = ManagedFormat::of_table(table).filter(|_| table.acid.is_none()) {
            // The folder tells whether the entry is a table that a policy has written.
            if let Some(folder) = table.properties.get("metadata_location").and_then(|file| table_folder(file)) {
                seen.location = folder;
            }
            return keeper.refuse(&told, findings);
        }
        let named = declared_format::described(table);
        if let Some(Format::Other(name)) = &named {
            return unsupported(name, "the table description says so", findings);
        }
        if let Some(unknown) = named.as_ref().and_then(|format| properties::unknown(format, &table.properties)) {
            return findings.add(properties::refused(&unknown));
        }
        if let Some(Err(why)) = &table.spark_reader {
            let next = "Copy the table to Parquet with Spark first";
            return findings.problem(
                Code::FormatUnsupported,
                "The table of Spark's own reader is not supported",
                why,
                next,
            );
        }
        let located = match self.source.locate(self.dataset, Some(table), &self.roots) {
            Ok(located) => located,
            Err(problem) => return findings.add(problem),
        };
        seen.location = located.path.display().to_string();
        // Without a class, the files' first bytes decide later on.
        let may_be_avro = matches!(named, None | Some(Format::SelfDescribing(SelfDescribing::Avro)));
        let avro = match may_be_avro.then(|| self.avro_schema(table)).transpose() {
            Ok(avro) => avro.flatten(),
            Err(problem) => return findings.add(problem),
        };
        let dropped = &self.reading.dropped;
        let types = match (&table.plain, self.is_hives(table)) {
            (Some(_), _) => TypeSet::PlainText,
            (None, true) => TypeSet::Hive,
            (None, false) => TypeSet::Files,
        };
        let mut file_columns = match &avro {
            Some((_, schema)) => avro_table::columns(schema, dropped, findings),
            None => columns::typed(&table.columns.columns, types, dropped, findings),
        };
        let keys = match self.source.partition_keys(table, &located, self.roots.places(), self.reading) {
            Ok(keys) => keys,
            Err(problem) => return findings.add(problem),
        };
        let partition_columns = columns::typed(&keys, TypeSet::Hive, dropped, findings);
        if findings.prevented() || !has_folder(table, &located, self.reading.is_strict, findings) {
            return;
        }
        if file_columns.is_empty() && table.plain.is_none() && !table.leaves_files_open {
            return findings.problem(
                Code::NoSchema,
                "The table has no columns",
                "the table description names none",
                "Describe its columns",
            );
        }
        if let Some(placed) = table.placed.as_ref().filter(|_| !projection::is_enabled(table)) {
            metastore::report(placed, findings);
        }
        let partitions = described_partitions::of(Some(table), &located.path, partition_columns.clone(), findings);
        let acid = table.acid.as_ref();
        let mut listing = listing::list(
            &located,
            &self.roots,
            (&partitions, self.coverage),
            &self.source.subfolders(self.dataset, Some(table), self.reading),
            acid,
            findings,
        );
        // Transactions and the formats of partitions are checked against all files.
        if acid.is_none() && listing.files.own_formats.is_empty() {
            listing.files.thin_out(self.reading.sampled_files);
        }
        if projection::is_enabled(table) {
            findings.add_reason(Code::LocationForbidden, "the table's partition projection puts a partition there");
        }
        if table.buckets > 0 {
            findings.note(SourceNote::Bucketed { buckets: table.buckets });
        }
        if let Some(settings) = &table.plain {
            if let Some(columns) = self.plain(settings, file_columns, &listing, seen, findings) {
                seen.columns = with_partitions(columns, partition_columns);
            }
            return folder_table::check_side_files(&listing, seen, findings);
        }
        if table.leaves_files_open {
            let mut stated = partition_columns;
            stated.retain(|(name, _)| table.partition_columns.columns.iter().any(|one| is_same_name(&one.name, name)));
            self.infer(&mut listing, &stated, seen, findings);
            return folder_table::check_side_files(&listing, seen, findings);
        }
        let others = other_formats::split_off(&mut listing);
        if acid.is_some_and(|state| !state.insert_only) && !others.is_empty() {
            let why = "a partition has another SerDe or other properties than the table";
            return findings.add(listing::transactional::refusal(&seen.location, why, COPY_TO_PLAIN));
        }
        let own = (!others.is_empty()).then(|| table.with_format(&OwnFormat::of_table(table)));
        let table = own.as_ref().unwrap_or(table);
        let format = match named {
            Some(format) => format,
            None => match first_magic(self.roots.places(), &listing, findings) {
                Some(Magic::Other(name)) => return unsupported(name, "its files' first bytes say so", findings),
                Some(Magic::SelfDescribing(format)) => Format::SelfDescribing(format),
                None => Format::SelfDescribing(SelfDescribing::Parquet),
                Some(Magic::Packed(_) | Magic::Unknown) => Format::Text,
            },
        };
        if types == TypeSet::Files && format == Format::Text {
            // Only now is it known that the files state no types.
            file_columns = columns::typed(&table.columns.columns, TypeSet::Hive, dropped, findings);
            if findings.prevented() {
                return;
            }
        }
        let keys: Vec<String> = partition_columns.iter().map(|(name, _)| name.clone()).collect();
        let file_columns = match format {
            Format::SelfDescribing(SelfDescribing::Avro) => {
                self.avro(avro, table, file_columns, &keys, &mut listing, seen, findings)
            }
            format => self.at_files(format, table, file_columns, &keys, &mut listing, seen, findings),
        };
        if let Some(file_columns) = file_columns {
            if !others.is_empty() && !findings.prevented() {
                // The files are sorted again, which frees only the pages that no other list shares.
                listing.files.list.clear();
                self.at_own_formats(others, table, &file_columns, &keys, seen, findings);
                // The files have other positions now.
                seen.absent_columns.clear();
            }
            if !self.is_hives(table) {
                self.check_file_dates(&listing, seen, &file_columns, findings);
            }
            seen.columns = with_partitions(file_columns, partition_columns);
        }
        if let Some(state) = acid.filter(|_| !findings.prevented()) {
            self.at_snapshot(state, &listing, seen, findings);
        }
    }

    /// Whether a metastore or a SerDe describes the table, so that Hive's conversions apply to it.
    fn is_hives(&self, table: &TableDescription) -> bool {
        self.described_by != DescribedBy::Description || declared_format::described(table).is_some()
    }

    /// Looks at files of any format but Avro. Returns the columns as their reader shows them.
    #[expect(clippy::too_many_arguments, reason = "one step of the inspection, cut out for its length")]
    fn at_files(
        &self,
        format: Format,
        table: &TableDescription,
        mut columns: Vec<(String, DataType)>,
        keys: &[String],
        listing: &mut Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Vec<(String, DataType)>> {
        let knows_unions = matches!(
            format,
            Format::Text
                | Format::SelfDescribing(SelfDescribing::Orc)
                | Format::Records(Records { serde: RecordSerde::Delimited, .. })
        );
        if !knows_unions && !columns::unread::drop_unions(table, &mut columns, &self.reading.dropped, findings) {
            return None;
        }
        match format {
            Format::SelfDescribing(format) => self.self_told(format, table, columns, keys, listing, seen, findings),
            Format::Text => self.text(Lines::Delimited, table, columns, listing, seen, findings),
            Format::OpenCsv => self.text(Lines::OpenCsv, table, columns, listing, seen, findings),
            Format::JsonLines => self.text(Lines::Json, table, columns, listing, seen, findings),
            Format::Lines(serde) => self.text(Lines::Other(serde), table, columns, listing, seen, findings),
            Format::Records(records) => self.records(records, table, columns, listing, seen, findings),
            Format::Other(name) => {
                unsupported(&name, "the table description says so", findings);
                None
            }
        }
    }

    /// Adds the snapshot of a transactional table to what was `seen` of its files.
    fn at_snapshot(&self, state: &AcidState, listing: &Listing, seen: &mut Seen, findings: &mut Findings) {
        let DescribedBy::Metastore { said } = seen.described_by else { unreachable!("only a metastore has write ids") };
        let places = self.roots.places();
        let mut files = seen.files.to_vec();
        match transactional::snapshot(places, self.dataset, &seen.location, state, &listing.acid, &mut files, findings)
        {
            Ok(snapshot) => seen.described_by = DescribedBy::TransactionalMetastore { said, snapshot: snapshot.into() },
            Err(problem) => findings.add(problem),
        }
        seen.files = files.into();
    }

    /// Fills in what Parquet and ORC files tell.
    #[expect(clippy::too_many_arguments, reason = "one step of the look, cut out for its length")]
    pub(super) fn self_told(
        &self,
        format: SelfDescribing,
        table: &TableDescription,
        columns: Vec<(String, DataType)>,
        keys: &[String],
        listing: &mut Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Vec<(String, DataType)>> {
        let mut tails = Tails::read(self.roots.places(), format, listing, findings);
        // A stored timestamp may be converted to another type.
        let stores_times = tails
            .known
            .iter()
            .flat_map(|tail| &tail.schema.fields)
            .any(|field| matches!(field.data_type(), ArrowType::Timestamp(..)));
        let zone = self
            .writer_zone(&columns)
            .or_else(|| self.source.writer_zone(self.dataset).filter(|_| stores_times).cloned());
        let version = self.source.hive_version();
        let otherwise = format == SelfDescribing::Orc
            && tails.known.iter().any(|tail| !tail.schema.is_nameless() && tail.schema.is_ordered_otherwise(&columns));
        let ordered = otherwise && table_reading::orders_orc(&table.properties, version);
        let mut planned = match format {
            SelfDescribing::Orc => {
                let mut format = table_reading::of_orc(table, version, ordered, zone);
                // Hive shows nulls for a column that the files spell in another case, which would lose its values.
                format.case_sensitive &= !self.reading.is_strict;
                SourceFormat::Orc(format)
            }
            _ => {
                // The description has the partition's own columns if there are any, and `columns` are the table's.
                let types = if self.is_hives(table) { TypeSet::Hive } else { TypeSet::Files };
                let own = columns::typed(&table.columns.columns, types, &self.reading.dropped, findings);
                let of_table: HashSet<&(String, DataType)> = columns.iter().collect();
                SourceFormat::Parquet(ParquetFormat {
                    partition_types: own.into_iter().filter(|own| !of_table.contains(own)).collect(),
                    keeps_instants: self.keeps_instants(&columns, &tails),
                    ..table_reading::of_parquet(table, version, zone)
                })
            }
        };
        let reading = Reading { keeps_instants: self.reading.instants, ..Reading::of(&planned) };
        let nameless = format == SelfDescribing::Orc && tails.known.iter().any(|tail| tail.schema.is_nameless());
        if reading.positional_levels > 0 || nameless {
            let why = if ordered {
                "Hive 4 finds the columns of ORC by their order in the files, and some have other names there"
            } else if reading.positional_levels > 0 {
                "the table's properties say that columns are found by their order in the files"
            } else {
                "some files do not name their columns, so that only their order tells which is which"
            };
            if !table.columns.ordered {
                findings.problem(
                    Code::DescriptionInvalid,
                    "The order of the columns is not known: the description has sorted their names",
                    why,
                    "Describe the columns as a list of {\"name\", \"type\"} in the order of the table's definition",
                );
                return None;
            }
            findings.note(ColumnNote::ReadByPosition { why: why.to_owned() });
        } else if otherwise && table_reading::orders_orc(&table.properties, HiveVersion::V4) && version.is_any() {
            findings.note(ColumnNote::ReadByName);
        }
        let names: Vec<&str> = columns.iter().map(|(name, _)| name.as_str()).collect();
        tails.find(&names, |tail| if format == SelfDescribing::Orc { reading.of_file(&tail.schema) } else { reading });
        tails.use_suffixes(&TableNames::of_columns(columns.iter().map(|(name, data_type)| (name.as_str(), data_type))));
        let is_exact = !self.is_hives(table) && columns::need_exact_types(&columns, &tails.known);
        let reading = Reading { is_exact, ..reading };
        let unreadable = columns::check(format, &columns, keys, &tails.known, &tails.paths(), reading, findings);
        planned.set_exact_types(is_exact);
        if self.ignores_zone(&columns, &tails) {
            match &mut planned {
                SourceFormat::Orc(format) => format.writer_time_zone = None,
                SourceFormat::Parquet(format) if format.partition_types.is_empty() => format.writer_time_zone = None,
                _ => {}
            }
        }
        seen.files = listing.files.planned();
        seen.absent_columns = tails.absent(names.iter().copied());
        // Without a problem, each file has its tail.
        for column in unreadable.into_iter().filter(|_| tails.is_complete()) {
            self.expect_only_nulls(&column, &planned, &columns, listing, &tails.files_of(&column.kinds), findings);
        }
        seen.misread = columns::adoption::misread(Some(&planned), (&columns, keys), &seen.files, tails.by_file());
        seen.carriable = columns::carriable::chunks(&with_partitions(columns.clone(), Vec::new()), &tails.known);
        seen.format = Some(planned);
        self.compare_statistics(table, seen, findings);
        Some(columns)
    }

    /// Fills in what Avro files tell.
    #[expect(clippy::too_many_arguments, reason = "one step of the look, cut out for its length")]
    pub(super) fn avro(
        &self,
        own: Option<(String, TableSchema)>,
        table: &TableDescription,
        columns: Vec<(String, DataType)>,
        keys: &[String],
        listing: &mut Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Vec<(String, DataType)>> {
        let mut tails = Tails::read(self.roots.places(), SelfDescribing::Avro, listing, findings);
        let columns: Vec<(String, DataType)> =
            columns.into_iter().map(|(name, data_type)| (name, avro_table::shown(&data_type))).collect();
        let mut format = table_reading::of_avro(table, self.source.hive_version(), self.writer_zone(&columns));
        format.keeps_instants = self.keeps_instants(&columns, &tails);
        format.case_sensitive &= !self.reading.is_strict;
        let has_own_types = columns.iter().any(|(_, data_type)| data_type.has_time_or_uuid());
        if own.is_none()
            && !self.is_hives(table)
            && (has_own_types || columns::need_exact_types(&columns, &tails.known))
        {
            let planned = SourceFormat::Avro(AvroFormat { exact_types: true, case_sensitive: false, ..format });
            let reading = Reading { keeps_instants: self.reading.instants, ..Reading::of(&planned) };
            stored_types::forget_kept_times(&columns, &mut tails);
            let unreadable =
                columns::check(SelfDescribing::Avro, &columns, keys, &tails.known, &tails.paths(), reading, findings);
            for column in unreadable.into_iter().filter(|_| tails.is_complete()) {
                self.expect_only_nulls(&column, &planned, &columns, listing, &tails.files_of(&column.kinds), findings);
            }
            seen.format = Some(planned);
            seen.files = listing.files.planned();
            return Some(columns);
        }
        let schema = match own {
            Some((text, schema)) => {
                format = AvroFormat { schema: Some(text), case_sensitive: false, ..format };
                schema
            }
            None => {
                let unread = findings.unread();
                let names: Vec<String> = columns.iter().map(|(name, _)| hidden_if_unread(name, &unread)).collect();
                let described = names.iter().zip(&columns).map(|(name, (_, data_type))| (name.as_str(), data_type));
                TableSchema::of_columns(described, format.case_sensitive)
            }
        };
        avro_table::fit(&schema, &columns, &mut tails, findings);
        let paths = tails.paths();
        if !findings.prevented() {
            let reading = Reading { keeps_instants: self.reading.instants, ..Reading::of_avro(&format) };
            columns::check(SelfDescribing::Avro, &columns, keys, &tails.known, &paths, reading, findings);
        }
        seen.format = Some(SourceFormat::Avro(format));
        seen.files = listing.files.planned();
        self.compare_statistics(table, seen, findings);
        Some(columns)
    }

    fn compare_statistics(&self, table: &TableDescription, seen: &Seen, findings: &mut Findings) {
        if self.reading.sampled_files.is_none() && self.reading.window.is_none() {
            metastore::compare_statistics(table, seen.files.iter().map(|file| file.rows), findings);
        }
    }

    /// A table's own Avro schema, with its text.
    pub(super) fn avro_schema(&self, table: &TableDescription) -> Result<Option<(String, TableSchema)>, Problem> {
        let text = avro_table::schema_text(table, &self.roots, &self.source.description_folder())?;
        text.map(|text| Ok((text.clone(), avro_table::parse(&text)?))).transpose()
    }

    /// The zone of writers that do not name theirs, where that matters.
    pub(super) fn writer_zone(&self, columns: &[(String, DataType)]) -> Option<Zone> {
        let matters = columns.iter().any(|(_, data_type)| data_type.has_timestamps());
        matters.then(|| self.source.writer_zone(self.dataset)).flatten().cloned()
    }

    /// Whether the format leaves out the connection's zone, because no value depends on it. Naming the zone for one table then does
    /// not change the reading of the published others.
    fn ignores_zone(&self, columns: &[(String, DataType)], tails: &Tails) -> bool {
        self.reading.is_strict && !columns::may_need_zone(columns, &tails.known)
    }

    /// Only where the wall clock would be another value, so that all other plans keep their form.
    fn keeps_instants(&self, columns: &[(String, DataType)], tails: &Tails) -> bool {
        let is_zoned = self.source.writer_zone(self.dataset).is_some_and(|zone| !zone.is_utc());
        self.reading.instants
            && columns.iter().any(|(_, data_type)| data_type.has_timestamps())
            && (is_zoned || tails.known.iter().any(|tail| !matches!(tail.calendar.clock(None), Ok(None))))
    }
}

/// Whether the table can be read although its folder may be missing. An object store has no folder for an empty table, but a
/// mistyped location looks the same, so the description must say that there are no rows.
fn has_folder(table: &TableDescription, located: &Located, is_strict: bool, findings: &mut Findings) -> bool {
    // Where partitions have places of their own, those decide.
    let has_template = projection::is_enabled(table) && table.properties.contains_key("storage.location.template");
    if located.exists || table.placed.is_some() || has_template {
        return true;
    }
    let location = located.path.display().to_string();
    let why = match &table.partitions {
        Some(partitions) if !partitions.is_empty() => {
            format!("the description has {} of the table", counted(partitions.len() as u64, "partition"))
        }
        _ if is_strict && !table.is_declared_empty() => "nothing says that the table is empty".to_owned(),
        _ => {
            findings.note(ListingNote::MissingFolder { location });
            return true;
        }
    };
    let next = "Check the location, and whether its disk is mounted. If the table has no rows, create the folder with a file \
                named _KEEP in it, or leave the table out";
    findings.problem(Code::SourceUnreadable, format!("{location} does not exist"), why, next);
    false
}

fn with_partitions(columns: Vec<(String, DataType)>, partitions: Vec<(String, DataType)>) -> Vec<SourceColumn> {
    let column = |partition| move |(name, data_type)| SourceColumn { name, data_type, partition };
    columns.into_iter().map(column(false)).chain(partitions.into_iter().map(column(true))).collect()
}
