//! A metastore's statistics. They change without the rows, and are never trusted.

use skein_model::note::SourceNote;

use crate::description::TableDescription;
use crate::description::properties::Properties;
use crate::findings::Findings;

/// Properties that tell how large a table was or when it was touched: they change without any change of its rows' meaning.
const INCIDENTAL: [&str; 11] = [
    "numRows",
    "rawDataSize",
    "totalSize",
    "numFiles",
    "numPartitions",
    "numFilesErasureCoded",
    "transient_lastDdlTime",
    "COLUMN_STATS_ACCURATE",
    "last_modified_by",
    "last_modified_time",
    "comment",
];
/// Where Hive and Spark keep how many rows they have counted.
const ROW_COUNTS: [&str; 2] = ["numRows", "spark.sql.statistics.numRows"];
/// Beginning of the names of Spark's statistics.
const SPARK_STATISTICS: &str = "spark.sql.statistics.";

/// Whether a property says nothing of what rows mean.
pub(super) fn is_incidental(name: &str) -> bool {
    INCIDENTAL.contains(&name) || name.starts_with(SPARK_STATISTICS)
}

/// Properties without those that say nothing of what rows mean: each partition has other statistics.
pub(crate) fn without_statistics(properties: &Properties) -> Properties {
    let kept = properties.iter().filter(|(name, _)| !is_incidental(name));
    kept.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// The number of rows among statistics. Nobody counted where it is negative, nor where it is zero and there are bytes: so
/// Spark leaves the statistics of partitions that it writes.
pub(super) fn rows(properties: &Properties) -> Option<u64> {
    let number = |name: &str| properties.get(name)?.parse::<u64>().ok();
    let rows = ROW_COUNTS.into_iter().find_map(number)?;
    (rows > 0 || number("totalSize").unwrap_or(0) == 0).then_some(rows)
}

impl TableDescription {
    /// Whether it has partition columns and no partition, or statistics that count no file.
    pub(crate) fn is_declared_empty(&self) -> bool {
        let has_no_partition =
            self.partitions.as_ref().is_some_and(Vec::is_empty) && !self.partition_columns.columns.is_empty();
        has_no_partition || self.properties.get("numFiles").is_some_and(|files| files == "0")
    }
}

/// The statistics' number of rows against the files'. It is told and never trusted.
pub(crate) fn compare_statistics(
    table: &TableDescription,
    mut found: impl Iterator<Item = Option<u64>>,
    findings: &mut Findings,
) {
    // Footers count deleted rows too.
    if table.acid.as_ref().is_some_and(|state| !state.insert_only) {
        return;
    }
    let add = |sum: u64, rows: Option<u64>| Some(sum.saturating_add(rows?));
    let of_partitions = || {
        let placed = table.placed.as_ref().filter(|placed| !placed.is_empty())?;
        placed.iter().map(|partition| partition.rows).try_fold(0, add)
    };
    let Some(said) = of_partitions().or_else(|| rows(&table.properties)) else { return };
    let Some(found) = found.try_fold(0, add) else { return };
    if said != found {
        findings.note(SourceNote::StatisticsDiffer { stated_rows: said, found_rows: found });
    }
}
