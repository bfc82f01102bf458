//! Tells a team's own table properties from those of Hive, Spark and the readers, which describe the old files.

use skein_model::source::Documentation;

use super::properties::{is_known, is_read, matches};
use crate::description::properties::Properties;

/// Names that tools set, in lower case. `*` stands for any text.
const OF_TOOLS: [&str; 36] = [
    "comment",
    "external",
    "external.table.purge",
    "translated_to_external",
    "transactional*",
    "transient_lastddltime",
    "last_modified_*",
    "column_stats_accurate",
    "numrows",
    "numfiles*",
    "numpartitions",
    "totalsize",
    "rawdatasize",
    "bucketing_version",
    "sortbucketcolsprefix",
    "discover.partitions",
    "objcapabilities",
    "auto.purge",
    "immutable",
    "no_auto_compaction",
    "do_not_update_stats",
    "stats_generated*",
    "compactor*",
    "hive.*",
    "spark.sql.*",
    "impala*",
    "presto_*",
    "trino_*",
    "projection.*",
    "storage.location.template",
    "classification",
    "crawlerschema*",
    "updated_by_crawler",
    "averagerecordsize",
    "recordcount",
    "sizekey",
];
/// Readers look at names of these kinds, and so do people.
const AMBIGUOUS: [&str; 6] = ["text.*", "case.*", "ignore.*", "dots.*", "explicit.*", "*Char"];

/// The table's comment and its team's own properties, out of the table's properties without its SerDe's.
pub(crate) fn documentation(properties: &Properties) -> Documentation {
    let is_own = |name: &str| {
        let of_reader = is_read(name) && (is_known(name) || !AMBIGUOUS.iter().any(|kind| matches(kind, name)));
        !of_reader && !OF_TOOLS.iter().any(|pattern| matches(pattern, &name.to_ascii_lowercase()))
    };
    Documentation {
        comment: properties.get("comment").filter(|comment| !comment.is_empty()).cloned(),
        properties: properties
            .iter()
            .filter(|(name, _)| is_own(name))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect(),
        ..Documentation::default()
    }
}
