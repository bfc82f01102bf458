//! Whether a table's timestamps mean the same after its cut-over. No verification can tell: it reads the source by the same rules.

use skein_model::connection::Connection;
use skein_model::ids::TableName;
use skein_model::note::{NoteKind, TimestampNote};
use skein_model::plan::Plan;
use skein_model::source::{DescribedBy, SourceFormat};
use skein_model::time::zone::Zone;
use skein_model::types::DataType;
use skein_policy::Policy;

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
    /// As instants that Spark wrote, in Parquet files without a description.
    OfSparkUndescribed,
    /// As instants that are marked as UTC, in Parquet files without a description, such as those of pandas.
    MarkedUtc,
}

impl StoredTimes {
    /// Whether the timestamps keep their time zone only with `source.read.fileTypes`.
    fn needs_file_types(self) -> bool {
        matches!(self, Self::MarkedUtc | Self::OfSparkUndescribed)
    }

    /// The setting that the table still lacks, if any. Making it after the first copy would copy the table again.
    #[must_use]
    pub fn advice(self, policy: &Policy, source: Option<&Connection>, dataset: &TableName) -> Option<String> {
        gap(Some(self), policy, source, dataset).map(|gap| format!("Before the first copy: {}", gap.cure))
    }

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
        // Other instants, such as Hive's, would still lack a zone under `fileTypes`.
        let do_file_types_suffice = plan.source.described_by == DescribedBy::Footers
            && matches!(plan.source.format.base(), SourceFormat::Parquet(_))
            && !is_noted(|note| matches!(note, N::ZoneAssumed { .. }));
        if !types.any(|one| one.has_timestamps() && *one != DataType::TimestampTz) {
            Self::Absent
        } else if is_noted(|note| matches!(note, N::WallClocksAsUtc { .. })) {
            Self::WallClocks
        } else if is_noted(|note| matches!(note, N::SparkInstants { .. })) {
            if do_file_types_suffice { Self::OfSparkUndescribed } else { Self::OfSpark }
        } else if do_file_types_suffice && is_noted(|note| matches!(note, N::ZoneDropped { .. })) {
            Self::MarkedUtc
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
pub(super) fn gap(
    times: Option<StoredTimes>,
    policy: &Policy,
    source: Option<&Connection>,
    dataset: &TableName,
) -> Option<Gap> {
    use StoredTimes as T;
    let Some(times) = times else {
        return unknown("the table has no plan yet: `skein inbox` shows whether it is stuck");
    };
    let zone = match source {
        Some(Connection::HiveFiles(source)) => source.writer_zones().of(dataset).cloned(),
        Some(Connection::HiveMetastore(source)) => source.writer_zones().of(dataset).cloned(),
        Some(Connection::Glue(source)) => source.clone().reading().writer_zones().of(dataset).cloned(),
        _ => None,
    };
    let reading = policy.spec.reading_of(dataset);
    let connection = &policy.spec.source.connection;
    match (times, reading.instants) {
        _ if zone.as_ref().is_some_and(Zone::is_utc) => None,
        _ if times.needs_file_types() && policy.spec.source.file_types(dataset) == Some(true) => None,
        (T::Instants | T::MarkedUtc | T::AssumedWallClocks, false) if zone.is_some() => None,
        // Unlike `schema.types.timestamp`, this leaves the local times of other columns and tables as they are.
        (T::MarkedUtc | T::OfSparkUndescribed, false) => open(
            "UTC timestamps lose their time zone. To keep them as timestamptz, add \
             `read: [{ datasets: [\"*.*\"], fileTypes: true }]` to the policy's spec.source",
        ),
        (T::OfSpark, false) => open(
            "Spark wrote instants: set schema.types.timestamp to timestamptz, in spec.exceptions if other tables have \
             local times",
        ),
        (T::Instants | T::AssumedWallClocks, false) => unknown(format!(
            "the files do not name their writer's time zone: set writerTimeZone in the connection {connection}, for \
             example to UTC (`skein docs readiness`)"
        )),
        (T::WallClocks | T::AssumedWallClocks, true) => unknown(format!(
            "the files have local times, which timestamptz reads as UTC. If they are UTC, set `writerTimeZone: UTC` in \
             the connection {connection}; otherwise set schema.types.timestamp to timestamp for this table"
        )),
        (T::Absent | T::ZonedInstants, _)
        | (T::WallClocks, false)
        | (T::Instants | T::MarkedUtc | T::OfSpark | T::OfSparkUndescribed, true) => None,
    }
}
