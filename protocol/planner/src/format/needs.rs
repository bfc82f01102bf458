//! The features that plans have gained since the oldest format. Every new field or variant that changes what a node must do
//! gets a line here. Grants and scores that only warn have none: they decide nothing about a table.

use skein_model::data_plane::is_placed;
use skein_model::note::{ColumnNote, ListingNote, NoteKind, TextNote, TimestampNote};
use skein_model::omission::OmissionKind;
use skein_model::plan::{Origin, Plan, PlanKind, PlanSource, StrategyKind};
use skein_model::source::{OrcFormat, ParquetFormat, RecordFormat, SourceFormat, TextEncoding};
use skein_model::types::DataType;
use skein_wire::Format;

/// The first format whose nodes all execute `plan` as it is meant, and the feature that needs it.
pub(super) fn least_format(plan: &Plan) -> (Format, &'static str) {
    let Plan { source, checks, .. } = plan;
    let declared = Format(u8::try_from(plan.format).unwrap_or(u8::MAX));
    let readers = source.other_formats.iter().map(|other| reader_format(&other.format));
    let readers = readers.fold(reader_format(&source.format), Format::max);
    let computes = plan.target.columns.iter().any(|column| matches!(column.origin, Origin::Computed { .. }));
    let hides_dropped = checks.witness.as_ref().is_some_and(|witness| witness.hides_dropped);
    let source_types = source.columns.iter().map(|column| &column.data_type);
    let mut types = source_types.chain(plan.target.columns.iter().map(|column| &column.data_type));
    let is_cut = |kind: &NoteKind| matches!(kind, NoteKind::Timestamps(TimestampNote::CutToMicroseconds { .. }));
    let may_adopt_int96 = plan.strategy.adopting_batches > 0 && plan.notes.kinds().any(is_cut);
    // A node of format 8 reads an Iceberg file's own copy of a partition column, also where the plan has the partition's value.
    let overrides_iceberg_files = plan.sources().iter().any(|table| matches!(table.format, SourceFormat::Iceberg(_)))
        && plan.omissions.entries().iter().any(|omission| omission.kind == OmissionKind::OverriddenValues);
    let features = [
        (true, declared, "its kind of work"),
        (true, readers, "the way in which its files are read"),
        (plan.has_expressions(), Format::HIVE_EXPRESSIONS, "its expressions"),
        (checks.witness.is_some(), Format::WITNESS, "its witness"),
        (!checks.only_nulls.is_empty(), Format::WITNESS, "onlyNulls"),
        (!source.other_formats.is_empty(), Format::HIVE_READERS, "partitions with formats of their own"),
        (source.described_by.acid().is_some(), Format::HIVE_READERS, "a transactional table"),
        (checks.invalid_utf8_percent.is_some(), Format::AGED_TABLES, "invalidUtf8Percent"),
        (checks.tolerates_changed_keys, Format::WHOLE_INPUT, "changedKeys"),
        (plan.keep_one_order().any(|term| term.is_cast), Format::WHOLE_INPUT, "ordering by a column that is cast"),
        (!source.reading.is_empty(), Format::EXTENDED_READERS, "source.read"),
        (source.reading.window.is_some(), Format::WINDOWS, "source.partitions"),
        (plan.follow.is_some(), Format::ROUNDS, "following"),
        (computes || !plan.masking.is_empty(), Format::TRANSFORMS, "computed or masked columns"),
        (hides_dropped, Format::TRANSFORMS, "a witness that leaves out dropped columns"),
        (!checks.rows.is_empty(), Format::TRANSFORMS, "checks of rows"),
        (!plan.merged.is_empty(), Format::TRANSFORMS, "a merge"),
        (plan.rejects.is_some(), Format::TRANSFORMS, "a table of rejects"),
        (plan.change.is_some(), Format::TRANSFORMS, "a change of an existing table"),
        (plan.strategy.kind == StrategyKind::Adopt, Format::ADOPTION, "adoption"),
        (
            plan.follow.is_some() && plan.beyond_plain_rounds().is_some(),
            Format::ROUNDS_FOR_ALL,
            "rounds of its kind of table",
        ),
        (
            plan.follow.is_some() && plan.strategy.adopting_batches > 0,
            Format::ROUNDS_FOR_ALL,
            "following adopted files",
        ),
        (
            plan.stages.iter().flat_map(|stage| &stage.batches).any(|batch| batch.pack.is_some()),
            Format::ROUNDS_FOR_ALL,
            "a stage that packs files",
        ),
        (
            plan.stages
                .iter()
                .flat_map(|stage| &stage.batches)
                .any(|batch| batch.reads.is_some() || batch.pack.is_some_and(|pack| pack.windows.is_some())),
            Format::SHUFFLES,
            "stages that shuffle or merge",
        ),
        (plan.sources().iter().any(PlanSource::keeps_instants), Format::PROGRAMME, "timestamps that stay instants"),
        (is_placed(&plan.target.location), Format::CHECKED_PLANS, "a table that its catalog places"),
        (types.clone().any(DataType::has_quoted_names), Format::WHOLE_INPUT, "the names of its fields"),
        (types.any(DataType::has_time_or_uuid), Format::PROGRAMME, "the types time and uuid"),
        (source.reading.file_types, Format::PROGRAMME, "source.read.fileTypes"),
        (!source.reading.dropped.is_empty(), Format::PROGRAMME, "dropping a column that cannot be read"),
        (plan.sources().iter().any(skips_described_columns), Format::UNREAD_COLUMNS, "dropping an unsupported type"),
        (may_adopt_int96, Format::PROGRAMME, "adopting INT96 timestamps"),
        (plan.strategy.spark.is_some(), Format::SPARK, "work that Spark does"),
        (matches!(plan.kind(), PlanKind::Comparison(_)), Format::COMPARISONS, "a comparison"),
        (
            plan.comparison.as_ref().is_some_and(|planned| !planned.other_specs.is_empty()),
            Format::COMPARED_SPECS,
            "checking the partitions of the compared table",
        ),
        (matches!(plan.kind(), PlanKind::Compaction { .. }), Format::ROUNDS_FOR_ALL, "a compaction"),
        (plan.target.distinct_counts, Format::ROUNDS_FOR_ALL, "distinct counts"),
        (!plan.target.identifier_fields.is_empty(), Format::IDENTIFIER_FIELDS, "identifier fields"),
        (source.files.has_deletes(), Format::DELETED_ROWS, "files with deleted rows"),
        (source.has_labels(), Format::ROUNDS_FOR_ALL, "the partitions of an Iceberg source"),
        (
            plan.sources().iter().any(|table| matches!(table.format, SourceFormat::Delta(_))),
            Format::DELTA_TABLES,
            "a Delta table",
        ),
        (plan.anomalies.is_some_and(|planned| planned.pauses), Format::ANOMALIES, "a pause at anomalies"),
        // Split text files have no line: the format is part of the approved rules, which must not depend on the sizes of files.
        (plan.inference.is_some(), Format::PAGES, "inferring types in batches"),
        (plan.listed_tables().any(has_orc_or_avro), Format::ICEBERG_WRITERS, "ORC or Avro files of an Iceberg table"),
        (has_new_use_of_time_or_uuid(plan), Format::ICEBERG_WRITERS, "its use of the types time and uuid"),
        (overrides_iceberg_files, Format::WHOLE_SOURCE, "Iceberg files whose values differ from their partition"),
    ];
    let used = features.into_iter().filter(|(is_used, ..)| *is_used).map(|(_, format, name)| (format, name));
    used.max_by_key(|(format, _)| *format).expect("every plan has the first two features")
}

/// Nodes of format 8 leave columns unread only in Parquet without a description, where they find the others by name.
fn skips_described_columns(table: &PlanSource) -> bool {
    let is_by_name = matches!(&table.format, SourceFormat::Parquet(format) if !format.by_position);
    let is_known = is_by_name && table.described_by == skein_model::source::DescribedBy::Footers;
    !is_known && !table.reading.dropped.is_empty()
}

fn has_orc_or_avro(table: &PlanSource) -> bool {
    matches!(&table.format, SourceFormat::Iceberg(format) if format.has_orc_or_avro)
}

/// Nodes of format 8 do not read these types from Iceberg tables, put them into buckets, or compare them with strings.
fn has_new_use_of_time_or_uuid(plan: &Plan) -> bool {
    let is_such =
        |name: &str| plan.target.columns.iter().any(|one| one.name == name && one.data_type.has_time_or_uuid());
    let of_iceberg = plan.listed_tables().filter(|table| matches!(table.format, SourceFormat::Iceberg(_)));
    let mut compared = plan.comparison.iter().flat_map(|comparison| &comparison.columns);
    of_iceberg.flat_map(|table| &table.columns).any(|column| column.data_type.has_time_or_uuid())
        || plan.target.partitioning.iter().any(|field| is_such(&field.column))
        || compared.any(|column| is_such(&column.name) && column.data_type != DataType::Binary)
}

/// The same for the fleet that admits `plan`, whose nodes must all list and parse its source alike. The plan does not declare
/// this format: it depends on the files of each round, and the approved rules must not.
pub(super) fn least_fleet_format(plan: &Plan) -> (Format, &'static str) {
    let least = least_format(plan);
    let is_export = |kind: &NoteKind| matches!(kind.unmerged(), NoteKind::Listing(ListingNote::ReadAsExport));
    if needs_whole_input(plan) {
        (Format::WHOLE_INPUT.max(least.0), "the way in which its files are read")
    } else if least.0 < Format::EXPORTS && plan.notes.kinds().any(is_export) {
        (Format::EXPORTS, "reading an export")
    } else {
        least
    }
}

/// Whether a node of format 9 would misread or refuse the plan's files.
fn needs_whole_input(plan: &Plan) -> bool {
    let is_new = |kind: &NoteKind| match kind.unmerged() {
        NoteKind::Text(note) => matches!(
            note,
            TextNote::Quoting { .. }
                | TextNote::RepeatedNames { .. }
                | TextNote::JsonBeyondLines { .. }
                | TextNote::BadLines { .. }
        ),
        NoteKind::Columns(note) => matches!(note, ColumnNote::CheckedConversion { .. }),
        _ => false,
    };
    let pads = |format: &SourceFormat| matches!(format, SourceFormat::Plain(plain) if plain.csv.as_ref().is_some_and(|csv| csv.pads_short_rows));
    plan.notes.kinds().any(is_new)
        || plan.sources().iter().any(|table| table.format.has_exact_types() || pads(&table.format))
}

/// Options that are newer than these come [wrapped](SourceFormat::guarded) as `Extended`.
fn reader_format(format: &SourceFormat) -> Format {
    use RecordFormat::{Lines, Text};
    use SourceFormat as F;
    let is_plain = match format {
        F::Extended(_) | F::Lines(_) | F::SequenceFile(Lines(_)) | F::RcFile(Lines(_)) => {
            return Format::EXTENDED_READERS;
        }
        F::Text(text) | F::SequenceFile(Text(text)) | F::RcFile(Text(text))
            if matches!(text.encoding, TextEncoding::Other(_)) =>
        {
            return Format::EXTENDED_READERS;
        }
        F::Opaque(_) => return Format::SPARK,
        F::Plain(_) => return Format::PLAIN_TEXT,
        F::Delta(_) => return Format::DELTA_TABLES,
        F::SequenceFile(_) | F::RcFile(_) => false,
        F::Parquet(parquet) => {
            *parquet == ParquetFormat { exact_types: parquet.exact_types, ..ParquetFormat::default() }
        }
        F::Orc(orc) => *orc == OrcFormat { exact_types: orc.exact_types, ..OrcFormat::default() },
        F::Avro(avro) => {
            avro.schema.is_none()
                && !avro.case_sensitive
                && avro.writer_time_zone.is_none()
                && avro.hive_version.is_none()
        }
        F::Text(text) => text.skip_footer_lines == 0 && text.encoding.is_utf8() && text.hive_version.is_none(),
        F::OpenCsv(csv) => csv.skip_footer_lines == 0,
        F::JsonLines(json) => json.skip_footer_lines == 0 && !json.null_empty_lines && json.hive_version.is_any(),
        F::Iceberg(_) => true,
    };
    if is_plain { Format::OLDEST } else { Format::HIVE_READERS }
}
