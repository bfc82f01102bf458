//! Whether a table's timestamps mean the same after its cut-over. No verification can tell: it reads the source by the same rules.

use skein_model::connection::Connection;
use skein_model::ids::TableName;
use skein_model::note::{NoteKind, TimestampNote};
use skein_model::plan::Plan;
use skein_model::source::SourceFormat;
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::ReadinessFacts;
use super::items::{Gap, open, unknown};

/// How a source's files store timestamps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoredTimes {
    /// It has none, or only ones whose type says that they are instants.
    Absent,
    /// As wall clocks, or in a form that Skein reads only as those.
    WallClocks,
    /// The same, of a zone that nothing names.
    AssumedWallClocks,
    /// As instants, of a zone that the files or the connection name.
    ZonedInstants,
    /// As instants, of a zone that nothing names.
    Instants,
    /// As instants that Spark wrote.
    OfSpark,
}

impl StoredTimes {
    /// What the inspection for a first plan has found.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        use TimestampNote as N;
        let is_noted = |is_wanted: fn(&TimestampNote) -> bool| {
            plan.notes.kinds().any(|kind| matches!(kind.unmerged(), NoteKind::Timestamps(note) if is_wanted(note)))
        };
        let has_unnamed_zone = is_noted(|note| {
            matches!(
                note,
                N::InstantsKept { .. } | N::ZoneDropped { .. } | N::ZoneAssumed { .. } | N::BinaryZoneAssumed { .. }
            )
        });
        let has_named_zone = is_noted(|note| {
            matches!(note, N::ZoneOfConnection { .. } | N::ZoneOfFiles { .. } | N::BinaryZoneOfConnection { .. })
        });
        let mut types = plan.source.columns.iter().map(|column| &column.data_type);
        let has_instants = matches!(plan.source.format.base(), SourceFormat::Parquet(_) | SourceFormat::Avro(_));
        if !types.any(|one| one.has_timestamps() && *one != DataType::TimestampTz) {
            Self::Absent
        } else if is_noted(|note| matches!(note, N::WallClocksAsUtc { .. })) {
            Self::WallClocks
        } else if is_noted(|note| matches!(note, N::SparkInstants { .. })) {
            Self::OfSpark
        } else if has_unnamed_zone {
            if has_instants { Self::Instants } else { Self::AssumedWallClocks }
        } else if has_instants && has_named_zone {
            Self::ZonedInstants
        } else {
            Self::WallClocks
        }
    }
}

/// The policy and the connection count as they are now: rounds apply a change of either.
pub(super) fn gap(times: Option<StoredTimes>, facts: &ReadinessFacts<'_>, dataset: &TableName) -> Option<Gap> {
    use StoredTimes as T;
    let Some(times) = times else { return unknown("its plan will tell") };
    let zone = match facts.source {
        Some(Connection::HiveFiles(source)) => source.writer_zones().of(dataset).cloned(),
        Some(Connection::HiveMetastore(source)) => source.writer_zones().of(dataset).cloned(),
        Some(Connection::Glue(source)) => source.clone().reading().writer_zones().of(dataset).cloned(),
        _ => None,
    };
    match (times, facts.policy.spec.reading_of(dataset).instants) {
        _ if zone.as_ref().is_some_and(Zone::is_utc) => None,
        (T::Instants | T::AssumedWallClocks, false) if zone.is_some() => None,
        (T::OfSpark, false) => open("Spark wrote instants: set schema.types.timestamp to timestamptz"),
        (T::Instants | T::AssumedWallClocks, false) => unknown(
            "nothing names their writer's zone: for Hive set the connection's writerTimeZone, for Spark schema.types.timestamp to timestamptz",
        ),
        (T::WallClocks | T::AssumedWallClocks, true) => unknown(
            "the files hold wall clocks, and timestamptz takes them as UTC: if they are, set writerTimeZone to UTC; else use timestamp",
        ),
        (T::Absent | T::ZonedInstants, _) | (T::WallClocks, false) | (T::Instants | T::OfSpark, true) => None,
    }
}
