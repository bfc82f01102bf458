//! Finds the published partitions that a narrower window would remove.
//!
//! The listing of a source lacks the partitions outside its window, so a round sees them as dropped. The source still has them,
//! though, and a mistyped date looks the same as a decision. So a person approves every such removal, however small it is.

use std::collections::BTreeMap;

use skein_model::omission::{Omission, OmissionKind};
use skein_model::plan::Plan;
use skein_model::round::{Partition, PartitionFiles, SourceListing};
use skein_model::shown;

use super::RoundPlanner;
use super::choice::Choice;
use crate::index::Known;

/// Partitions that a question names.
const NAMED: usize = 3;

impl RoundPlanner {
    fn has_other_window(&self) -> bool {
        self.index.rules.source.reading.window.as_deref() != self.policy.spec.source.window()
    }

    /// Whether a published partition may be outside the window. The listing judges the partitions that the source has now, and
    /// those may spell a value otherwise, as `month=01` does `month=1`. So under a new window, every published partition that the
    /// listing lacks counts as outside.
    fn may_be_outside(
        &self,
        partition: &Partition,
        listing: &SourceListing,
        listed: &BTreeMap<Partition, PartitionFiles>,
    ) -> bool {
        listing.is_outside_window(partition)
            || !listing.outside_window.is_empty() && !listed.contains_key(partition) && self.has_other_window()
    }

    /// Whether a new window must wait, because a partition that it leaves out is being written or is held. Once the window is in
    /// force, a later round could no longer tell the loss of such files from an overwrite.
    pub(super) fn window_waits(
        &self,
        listing: &SourceListing,
        choice: &Choice,
        known: &BTreeMap<Partition, Known>,
        listed: &BTreeMap<Partition, PartitionFiles>,
    ) -> bool {
        self.has_other_window()
            && choice.blocked.iter().any(|one| known.contains_key(one) && self.may_be_outside(one, listing, listed))
    }

    /// Lists the partitions outside the window as omitted. The round's inspection has seen only the partitions that changed.
    pub(super) fn omit_outside_window(&self, plan: &mut Plan, listing: &SourceListing) {
        let Some(window) = &plan.source.reading.window else { return };
        let names = listing.outside_window.iter().map(|partition| self.index.shown_name(partition));
        plan.omissions.retain(|omission| omission.kind != OmissionKind::OutsideWindow);
        plan.omissions.extend([Omission::outside_window(window, names)]);
    }

    /// The question about the rows that leave the table because they are outside the window.
    pub(super) fn window_question(
        &self,
        listing: &SourceListing,
        choice: &Choice,
        listed: &BTreeMap<Partition, PartitionFiles>,
    ) -> Option<String> {
        if listing.outside_window.is_empty() {
            return None;
        }
        let has_other_window = self.has_other_window();
        let mut leaving = Vec::new();
        for source in self.index.groups.loaded().iter().flat_map(|group| &group.sources) {
            let loses_files = match listed.get(&source.partition) {
                None => true,
                // One partition of a merge, or of a source without labels, can have files on both sides of the border.
                Some(now) => has_other_window && source.files.iter().any(|file| !now.files.contains(file)),
            };
            if loses_files
                && choice.ready.contains_key(&source.partition)
                && self.may_be_outside(&source.partition, listing, listed)
            {
                leaving.push(&source.partition);
            }
        }
        leaving.sort_unstable();
        leaving.dedup();
        let mut names: Vec<String> = leaving.iter().take(NAMED).map(|partition| self.index.name(partition)).collect();
        if leaving.len() > NAMED {
            names.push(format!("and {} more", leaving.len() - NAMED));
        }
        let is_certain = leaving.iter().all(|partition| listing.is_outside_window(partition));
        let or_gone = if is_certain { "" } else { " or gone from the source" };
        (!leaving.is_empty()).then(|| {
            format!(
                "it would remove the rows of {} outside the window ({}){or_gone}: {}",
                shown::partitions(leaving.len() as u64),
                self.policy.spec.source.window().unwrap_or_default(),
                names.join(", ")
            )
        })
    }
}
