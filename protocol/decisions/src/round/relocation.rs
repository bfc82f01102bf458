//! Notices when the name of a published table leads to another file or folder.

use std::collections::BTreeSet;

use skein_model::plan::{Plan, PlanSource};
use skein_model::round::{FileId, SourceListing};
use skein_model::source::{DescribedBy, SourceFormat};

use super::RoundPlanner;

impl RoundPlanner {
    /// The question for an approver if a table that has its name from a file or folder is now found in another one. A table
    /// that was moved together with its files is still the same table.
    pub(super) fn relocation(&self, new: &Plan, listing: &SourceListing) -> Option<String> {
        let has_copied_file = |table: &PlanSource| {
            // If the loaded sections have none, the round is planned again on the whole index.
            let sources = self.index.groups.loaded().iter().flat_map(|group| &group.sources);
            let copied: BTreeSet<&FileId> = sources.flat_map(|source| &source.files).collect();
            let prefix = new.mapping_of(table).path("");
            listing.files.iter().any(|file| file.path.starts_with(&prefix) && copied.contains(&file.id()))
        };
        self.index.rules.sources().iter().find_map(|before| {
            let after = new.sources().iter().find(|table| table.dataset == before.dataset)?;
            let is_named_by_path =
                after.described_by == DescribedBy::Footers || matches!(after.format, SourceFormat::Plain(_));
            let is_another = is_named_by_path && after.location != before.location && !has_copied_file(after);
            is_another.then(|| {
                format!(
                    "{} was copied from {}, and that name now leads to {}",
                    before.dataset, before.location, after.location
                )
            })
        })
    }
}
