//! The table properties that steer Iceberg's writers, as far as Skein obeys them.

use std::collections::BTreeMap;

const METRICS_DEFAULT: &str = "write.metadata.metrics.default";
const METRICS_COLUMN: &str = "write.metadata.metrics.column.";
const BLOOM_FILTER: &str = "write.parquet.bloom-filter-enabled.column.";
const BLOOM_FILTER_FPP: &str = "write.parquet.bloom-filter-fpp.column.";
const ROW_GROUP_BYTES: &str = "write.parquet.row-group-size-bytes";
/// Properties with these prefixes change where or how data files are written.
const STEERING: [&str; 6] = [
    "write.metadata.metrics.",
    "write.metadata.path",
    "write.parquet.",
    "write.data.path",
    "write.object-storage.",
    "write.location-provider.",
];

/// What a manifest may say of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetricsMode {
    /// Nothing.
    None,
    /// Counts, but no values.
    Counts,
    /// Counts, and bounds of at most so many characters or bytes.
    Truncate(usize),
}

impl MetricsMode {
    /// The length of bounds unless a property asks for less.
    pub const DEFAULT_LENGTH: usize = 16;

    fn parse(value: &str) -> Option<Self> {
        match value.trim().to_ascii_lowercase().as_str() {
            "none" => Some(Self::None),
            "counts" => Some(Self::Counts),
            other => {
                let length = other.strip_prefix("truncate(")?.strip_suffix(')')?.parse().ok()?;
                (1..=Self::DEFAULT_LENGTH).contains(&length).then_some(Self::Truncate(length))
            }
        }
    }
}

/// A table's properties, read as a writer reads them.
#[derive(Debug, Clone, Copy)]
pub struct WriteProperties<'a>(pub &'a BTreeMap<String, String>);

impl<'a> WriteProperties<'a> {
    /// Whether any property is about metrics.
    #[must_use]
    pub fn has_metrics_modes(&self) -> bool {
        self.0.keys().any(|name| name == METRICS_DEFAULT || name.starts_with(METRICS_COLUMN))
    }

    /// The mode of a column, or of a field by its path.
    #[must_use]
    pub fn metrics_mode(&self, column: &str) -> MetricsMode {
        let value = self.0.get(&format!("{METRICS_COLUMN}{column}")).or(self.0.get(METRICS_DEFAULT));
        value.and_then(|value| MetricsMode::parse(value)).unwrap_or(MetricsMode::Truncate(MetricsMode::DEFAULT_LENGTH))
    }

    /// The columns that get a Bloom filter, each with its probability of a false positive.
    pub fn bloom_filters(&self) -> impl Iterator<Item = (&'a str, f64)> + use<'a> {
        let all = self.0;
        let enabled = all.iter().filter(|(_, value)| value.eq_ignore_ascii_case("true"));
        enabled.filter_map(|(name, _)| name.strip_prefix(BLOOM_FILTER)).map(move |column| {
            let given = all.get(&format!("{BLOOM_FILTER_FPP}{column}")).and_then(|value| probability(value));
            (column, given.unwrap_or(0.01))
        })
    }

    /// The size at which a row group is closed.
    #[must_use]
    pub fn row_group_bytes(&self) -> Option<usize> {
        self.0.get(ROW_GROUP_BYTES)?.parse().ok().filter(|bytes| *bytes > 0)
    }

    /// The properties that steer other writers and not Skein. `is_plain_column` tells the columns without fields.
    #[must_use]
    pub fn only_passed_on(&self, is_plain_column: impl Fn(&str) -> bool) -> Vec<&'a str> {
        let is_obeyed = |name: &str, value: &str| {
            if name == METRICS_DEFAULT || name.starts_with(METRICS_COLUMN) {
                MetricsMode::parse(value).is_some()
            } else if let Some(column) = name.strip_prefix(BLOOM_FILTER) {
                is_plain_column(column)
            } else if let Some(column) = name.strip_prefix(BLOOM_FILTER_FPP) {
                is_plain_column(column) && probability(value).is_some()
            } else {
                name == ROW_GROUP_BYTES && self.row_group_bytes().is_some()
            }
        };
        let steering = self.0.iter().filter(|(name, _)| STEERING.iter().any(|prefix| name.starts_with(prefix)));
        steering.filter(|(name, value)| !is_obeyed(name, value)).map(|(name, _)| name.as_str()).collect()
    }
}

fn probability(value: &str) -> Option<f64> {
    value.parse().ok().filter(|probability| *probability > 0.0 && *probability < 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_property_is_either_obeyed_or_named() {
        let given = [
            ("write.metadata.metrics.default", "Counts"),
            ("write.metadata.metrics.column.a", "truncate(4)"),
            ("write.metadata.metrics.column.b", "full"),
            ("write.parquet.bloom-filter-enabled.column.a", "true"),
            ("write.parquet.bloom-filter-enabled.column.s.x", "true"),
            ("write.parquet.row-group-size-bytes", "many"),
            ("write.delete.mode", "merge-on-read"),
        ];
        let given = given.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let properties = WriteProperties(&given);
        let modes = ["a", "b", "c"].map(|column| properties.metrics_mode(column));
        assert_eq!(modes, [MetricsMode::Truncate(4), MetricsMode::Truncate(16), MetricsMode::Counts]);
        let passed_on = [
            "write.metadata.metrics.column.b",
            "write.parquet.bloom-filter-enabled.column.s.x",
            "write.parquet.row-group-size-bytes",
        ];
        assert_eq!(properties.only_passed_on(|column| column == "a"), passed_on);
    }
}
