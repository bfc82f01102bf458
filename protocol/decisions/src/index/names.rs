//! Finds the names in a request that mean more than one partition.

use std::collections::BTreeSet;

use skein_model::round::{Partition, SourceListing, split_label};
use skein_model::source::{HIVE_NULL_PARTITION, SourceFormat};
use skein_model::types::DataType;

use super::TableIndex;

impl TableIndex {
    /// Why `names` cannot select among `partitions`. Names escape nothing, so the value `x/b=y` of the field `a` has the same
    /// name as the values `x` and `y` of the fields `a` and `b`.
    pub(crate) fn ambiguity<'a>(
        &self,
        names: &[String],
        partitions: impl Iterator<Item = &'a Partition>,
    ) -> Option<String> {
        let distinct: BTreeSet<&Partition> = partitions.collect();
        let mut seen = BTreeSet::new();
        for name in distinct.into_iter().map(|partition| self.name(partition)) {
            if names.contains(&name) && !seen.insert(name.clone()) {
                return Some(format!(
                    "several partitions have the name {name}, because a value contains `/` or is spelt like null"
                ));
            }
        }
        None
    }

    /// The same for partitions with equal [labels](Partition). The index has them as one, so only the source can tell.
    pub(crate) fn ambiguity_in_source(&self, names: &[String], listing: &SourceListing) -> Option<String> {
        let name = listing.ambiguous_labels.iter().map(|labels| self.name(labels)).find(|name| names.contains(name))?;
        Some(format!(
            "several partitions have the name {name}, because a value is spelt like null, or two partition specs give one \
             name to different fields"
        ))
    }

    /// Whether a rollback of these names needs [`Self::ambiguity_of_rollback`].
    #[must_use]
    pub fn has_doubtful_name(&self, names: &[String]) -> bool {
        self.has_labels() && names.iter().any(|name| self.is_doubtful(name))
    }

    /// Why a rollback of these names could take more partitions of the source than it names.
    #[must_use]
    pub fn ambiguity_of_rollback(&self, names: &[String], listing: &SourceListing) -> Option<String> {
        if let Some(why) = self.ambiguity_in_source(names, listing) {
            return Some(format!("{why}; roll back a round with --round, or the whole table"));
        }
        // The source no longer says which partition a file was of once that file is gone. A held partition cannot be synced.
        let is_asked = |partition: &Partition| {
            let name = self.name(partition);
            self.is_doubtful(&name) && names.contains(&name) && !self.held.contains(partition)
        };
        let copied = self.accounted_files(is_asked);
        let unknown = self.shrunk_labels(listing, is_asked).into_iter().find(|one| copied[*one].len() > 1)?;
        Some(format!(
            "several partitions may have the name {}, and the source no longer has the files that would tell; run `skein sync` \
             first, or roll back a round with --round",
            self.name(unknown)
        ))
    }

    /// Why bringing `partition` back as `earlier` has it could restore two partitions of the source. The files that would tell
    /// them apart have left the source.
    pub(crate) fn ambiguity_of_return(&self, earlier: &Self, partition: &Partition) -> Option<String> {
        let name = self.name(partition);
        if !earlier.has_labels() || !self.is_doubtful(&name) {
            return None;
        }
        let [now, then] = [self, earlier]
            .map(|index| index.accounted_files(|one| one == partition).remove(partition).unwrap_or_default());
        (!then.is_subset(&now) && then.symmetric_difference(&now).count() > 1).then(|| {
            format!(
                "several partitions may have had the name {name}; roll back a round with --round, or the whole table"
            )
        })
    }

    fn is_doubtful(&self, name: &str) -> bool {
        let source = &self.rules.source;
        let null = match &source.format {
            SourceFormat::Iceberg(format) if format.reused_fields.iter().any(|field| has_field(name, field)) => {
                return true;
            }
            SourceFormat::Iceberg(_) => "null",
            _ => HIVE_NULL_PARTITION,
        };
        name.split('/').filter(|label| label.ends_with(&format!("={null}"))).any(|label| {
            let column = source.columns.iter().find(|column| column.name == split_label(label).0);
            column.is_none_or(|column| has_value_like_null(&column.data_type))
        })
    }
}

fn has_field(partition_name: &str, field: &str) -> bool {
    format!("/{partition_name}").contains(&format!("/{field}="))
}

/// Iceberg's labels spell NaN and the infinities as `null` too.
fn has_value_like_null(data_type: &DataType) -> bool {
    matches!(
        data_type,
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } | DataType::Float | DataType::Double
    )
}
