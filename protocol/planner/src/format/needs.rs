//! The value of `Plan::format`. It is part of a plan's hash, so a change to these rules would void approvals. New features need no
//! line here, because all nodes of a fleet have the same format.

use skein_model::data_plane::is_placed;
use skein_model::note::{NoteKind, TimestampNote};
use skein_model::omission::OmissionKind;
use skein_model::plan::{Plan, PlanKind, PlanSource};
use skein_model::source::{DescribedBy, SourceFormat};
use skein_model::types::DataType;

/// The first stored format that had all features of `plan`. Plans do not tell the formats before 8 apart, so those count as 0.
pub(super) fn least_format(plan: &Plan) -> u32 {
    if needs_format_10(plan) {
        10
    } else if needs_format_9(plan) {
        9
    } else if needs_format_8(plan) {
        8
    } else {
        0
    }
}

fn needs_format_10(plan: &Plan) -> bool {
    plan.checks.tolerates_changed_keys
        || plan.keep_one_order().any(|term| term.is_cast)
        || plan.source.reading.window.is_some()
        || column_types(plan).any(DataType::has_quoted_names)
        || plan.comparison.as_ref().is_some_and(|planned| !planned.other_specs.is_empty())
}

fn needs_format_9(plan: &Plan) -> bool {
    let mut batches = plan.stages.iter().flat_map(|stage| &stage.batches);
    let overrides_iceberg_files = plan.sources().iter().any(|table| matches!(table.format, SourceFormat::Iceberg(_)))
        && plan.omissions.entries().iter().any(|omission| omission.kind == OmissionKind::OverriddenValues);
    batches.any(|batch| batch.reads.is_some() || batch.pack.is_some_and(|pack| pack.windows.is_some()))
        || plan.sources().iter().any(skips_described_columns)
        || !plan.target.identifier_fields.is_empty()
        || plan.inference.is_some()
        || plan.listed_tables().any(has_orc_or_avro)
        || has_new_use_of_time_or_uuid(plan)
        || overrides_iceberg_files
}

fn needs_format_8(plan: &Plan) -> bool {
    let source = &plan.source;
    let mut formats = source.other_formats.iter().map(|other| &other.format).chain([&source.format]);
    let adopts = plan.strategy.adopting_batches > 0;
    let is_cut = |kind: &NoteKind| matches!(kind, NoteKind::Timestamps(TimestampNote::CutToMicroseconds { .. }));
    formats.any(|format| matches!(format, SourceFormat::Opaque(_) | SourceFormat::Plain(_) | SourceFormat::Delta(_)))
        || plan.sources().iter().any(|table| table.keeps_instants() || matches!(table.format, SourceFormat::Delta(_)))
        || (plan.follow.is_some() && (adopts || plan.beyond_plain_rounds().is_some()))
        || (adopts && plan.notes.kinds().any(is_cut))
        || plan.stages.iter().flat_map(|stage| &stage.batches).any(|batch| batch.pack.is_some())
        || is_placed(&plan.target.location)
        || column_types(plan).any(DataType::has_time_or_uuid)
        || source.reading.file_types
        || !source.reading.dropped.is_empty()
        || plan.strategy.spark.is_some()
        || matches!(plan.kind(), PlanKind::Comparison(_) | PlanKind::Compaction { .. })
        || plan.target.distinct_counts
        || source.files.has_deletes()
        || source.has_labels()
}

fn column_types(plan: &Plan) -> impl Iterator<Item = &DataType> {
    let of_source = plan.source.columns.iter().map(|column| &column.data_type);
    of_source.chain(plan.target.columns.iter().map(|column| &column.data_type))
}

/// Format 8 left columns unread only in Parquet without a description, where it found the others by name.
fn skips_described_columns(table: &PlanSource) -> bool {
    let is_by_name = matches!(&table.format, SourceFormat::Parquet(format) if !format.by_position);
    let is_known = is_by_name && table.described_by == DescribedBy::Footers;
    !is_known && !table.reading.dropped.is_empty()
}

fn has_orc_or_avro(table: &PlanSource) -> bool {
    matches!(&table.format, SourceFormat::Iceberg(format) if format.has_orc_or_avro)
}

/// Format 8 did not read these types from Iceberg tables, put them into buckets, or compare them with strings.
fn has_new_use_of_time_or_uuid(plan: &Plan) -> bool {
    let is_such =
        |name: &str| plan.target.columns.iter().any(|one| one.name == name && one.data_type.has_time_or_uuid());
    let of_iceberg = plan.listed_tables().filter(|table| matches!(table.format, SourceFormat::Iceberg(_)));
    let mut compared = plan.comparison.iter().flat_map(|comparison| &comparison.columns);
    of_iceberg.flat_map(|table| &table.columns).any(|column| column.data_type.has_time_or_uuid())
        || plan.target.partitioning.iter().any(|field| is_such(&field.column))
        || compared.any(|column| is_such(&column.name) && column.data_type != DataType::Binary)
}
