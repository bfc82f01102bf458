//! Compares two formats of one source table.

use skein_model::plan::PlanSource;
use skein_model::source::{DescribedBy, SourceFormat};

/// Whether the columns that the table had `before` are read in another way.
pub(super) fn differ(before: &PlanSource, after: &PlanSource) -> bool {
    use SourceFormat as F;
    if before.format.keeps_instants() != after.format.keeps_instants() {
        return true;
    }
    let has_same_columns = before.columns == after.columns;
    // A format names a zone only if the table has timestamps, so a new column can bring one.
    let had_timestamps = before.columns.iter().any(|column| !column.partition && column.data_type.has_timestamps());
    // Whether exact conversions are needed depends on the files that were inspected.
    let mut format = after.format.clone();
    format.set_exact_types(before.format.has_exact_types());
    match (&before.format, &format) {
        // A table gets its name mapping when it first imports files. The history of its partition specs does not matter.
        (F::Iceberg(was), F::Iceberg(now)) => {
            has_same_columns && was.fields != now.fields && was.fields.iter().any(|field| !field.names.is_empty())
        }
        // The dialect was detected in whichever file is listed first.
        (F::Plain(_), F::Plain(_)) if !has_settings(before, after) => false,
        (was, now) if has_same_columns => was != now,
        (F::Parquet(was), F::Parquet(now)) => {
            was.by_position != now.by_position
                || was.hive_version != now.hive_version
                || had_timestamps && was.writer_time_zone != now.writer_time_zone
        }
        (F::Orc(was), F::Orc(now)) => {
            was.positional_levels != now.positional_levels
                || was.case_sensitive != now.case_sensitive
                || was.hive_version != now.hive_version
                || had_timestamps && was.writer_time_zone != now.writer_time_zone
        }
        (F::Avro(was), F::Avro(now)) => had_timestamps && was.writer_time_zone != now.writer_time_zone,
        // Text files do not tell whether they have a new column, so all of them are copied again anyway.
        _ => false,
    }
}

fn has_settings(before: &PlanSource, after: &PlanSource) -> bool {
    before.reading.encoding != after.reading.encoding
        || before.described_by != DescribedBy::Footers
        || after.described_by != DescribedBy::Footers
}

/// The same for a plan that release 0.1 may have made. It lacks some fields that today's plans have by default.
pub(super) fn differ_from_early_release(before: &PlanSource, after: &PlanSource) -> bool {
    use SourceFormat as F;
    let mut after = after.without_files();
    match (&before.format, &mut after.format) {
        (F::Text(was), F::Text(now)) if was.hive_version.is_none() => {
            now.hive_version.take_if(|version| version.is_any());
        }
        (F::Orc(was), F::Orc(now)) if was.hive_version.is_none() => {
            now.hive_version.take_if(|version| version.is_any());
            now.case_sensitive = was.case_sensitive;
        }
        (F::Avro(was), F::Avro(now)) if was.schema.is_none() && !was.case_sensitive => {
            now.schema = None;
            now.case_sensitive = false;
            now.defaults.clone_from(&was.defaults);
        }
        _ => {}
    }
    differ(before, &after)
}
