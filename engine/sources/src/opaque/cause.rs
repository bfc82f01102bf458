//! Decides which of the tables that Skein refuses are left to Spark.

use skein_engine_formats::kind::Format;
use skein_model::problem::{Code, Problem, ProblemKind};

use crate::description::known::classes::{self, Input};
use crate::description::known::keepers::ManagedFormat;
use crate::description::known::properties;
use crate::description::metastore::Differs;
use crate::description::{TableDescription, declared_format, projection, spark_source};

/// The format whose own log decides the table's rows, if Spark may have a reader of it.
pub(super) fn logged(table: &TableDescription) -> Option<ManagedFormat> {
    let (format, _) = ManagedFormat::of_table(table)?;
    matches!(format, ManagedFormat::Delta | ManagedFormat::Hudi | ManagedFormat::Paimon).then_some(format)
}

/// The part of the table's own description that Skein cannot read.
pub(super) fn described(table: &TableDescription) -> Option<String> {
    if table.is_delta() {
        return None;
    }
    if let Some((format, _)) = ManagedFormat::of_table(table) {
        return Some(format!("the format {}", format.name()));
    }
    if let Some(Err(why)) = &table.spark_reader {
        return Some(format!("a reader of Spark's own ({why})"));
    }
    match (declared_format::described(table)?, &table.input_format, &table.serde) {
        (Format::Other(_), Some(class), _) if matches!(classes::input(class), Input::Other(_)) => {
            Some(format!("the input format {class}"))
        }
        (Format::Other(_), _, Some(class)) => Some(format!("the SerDe {class}")),
        (format, ..) => properties::unknown(&format, &table.properties).map(|found| format!("the property {found}")),
    }
}

/// Whether a problem of Skein's own inspection is only that it lacks a reader.
pub(super) fn is_missing_reader(table: &TableDescription, problem: &Problem) -> bool {
    match problem.code {
        Code::FormatUnsupported => logged(table).is_some() || problem.kind() != Some(ProblemKind::UnreadableForSpark),
        Code::SchemaConflict => table.placed.iter().flatten().any(|one| matches!(one.differs, Differs::Meaning(_))),
        _ => false,
    }
}

/// Why Spark would show other rows than the table's own readers, or Skein could not tell when they change.
pub(super) fn obstacle(table: &TableDescription) -> Option<&'static str> {
    let property = |name: &str| table.properties.get(name).map(|value| value.trim().to_lowercase()).unwrap_or_default();
    let skips = |name: &str| !["", "0"].contains(&property(name).as_str());
    let provider = property("spark.sql.sources.provider");
    let has_lists =
        classes::is_of_lists(table.input_format.as_deref()) || table.placed.iter().flatten().any(|one| one.lists);
    Some(match ManagedFormat::of_table(table).map(|(format, _)| format) {
        _ if table.is_view() => "it is a view",
        Some(ManagedFormat::Transactions | ManagedFormat::InsertOnly) => "Spark misreads transactional tables",
        Some(ManagedFormat::Iceberg) => "it is an Iceberg table",
        Some(ManagedFormat::Other(_)) if !spark_source::is_file_source(&table.properties) => {
            "its rows are not known to be in its folder"
        }
        Some(ManagedFormat::Hudi | ManagedFormat::Delta) if !provider.contains("hudi") && provider != "delta" => {
            "spark.sql.sources.provider does not name its format, so Spark may read outdated files"
        }
        _ if property("hoodie.query.as.ro.table") == "true" => {
            "a read-optimized table lacks the newest writes; migrate its real-time table"
        }
        _ if skips("skip.header.line.count") || skips("skip.footer.line.count") => {
            "Spark reads header and footer lines as rows"
        }
        _ if table.has_unions() => "Spark has no uniontype",
        _ if projection::is_enabled(table) => "Spark ignores partition projection",
        _ if has_lists => "its files are symlink manifests",
        _ => return None,
    })
}
