//! Chooses the sections that each step of a round needs, and adds their pages to an index.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_model::pages::{Page, PageRef};
use skein_model::plan::{Plan, PlanKind};
use skein_model::round::{GroupChange, GroupId, Partition, PartitionKey};
use skein_policy::Policy;

use super::{GroupPage, LayoutBasis, SectionOutline};
use crate::index::TableIndex;
use crate::index::record::RoundRecord;
use crate::index::small_files::{Occasion, small_files, smallest_pile};

/// Sections of one index, by position.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WantedSections(BTreeSet<usize>);

impl WantedSections {
    /// The union of both.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }
}

impl TableIndex {
    /// The outlines that a root names. Any other index needs none.
    #[must_use]
    pub fn missing_outlines(&self) -> Vec<PageRef> {
        let sections = if self.groups.is_root { self.groups.sections() } else { &[] };
        sections.iter().map(|section| section.outline).collect()
    }

    /// Takes the [missing outlines](Self::missing_outlines), in their order.
    ///
    /// # Panics
    /// If their number is wrong.
    pub fn add_outlines(&mut self, outlines: Vec<Arc<SectionOutline>>) {
        assert_eq!(outlines.len(), self.missing_outlines().len(), "each section has an outline");
        self.groups.unloaded.extend(outlines.into_iter().enumerate());
        self.groups.is_root = false;
    }

    /// The pages of the wanted sections that are not loaded, each list with the position of its section.
    #[must_use]
    pub fn missing_pages(&self, wanted: &WantedSections) -> Vec<(usize, Vec<PageRef>)> {
        let missing = wanted.0.iter().filter(|position| self.groups.unloaded.contains_key(position));
        missing.map(|position| (*position, self.groups.sections()[*position].pages.clone())).collect()
    }

    /// Takes the [missing pages](Self::missing_pages) of a section. Changes of other sections stay.
    ///
    /// # Errors
    /// When a page has other content. The index is unchanged then.
    ///
    /// # Panics
    /// If these are not the pages of an unloaded section.
    pub fn add_section(&mut self, position: usize, pages: Vec<Page>) -> Result<(), serde_json::Error> {
        let named = self.groups.sections()[position].pages.iter().copied();
        assert!(named.eq(pages.iter().map(Page::reference)), "a section is loaded whole");
        let mut section = GroupPage::default();
        for page in pages {
            let GroupPage { groups, aggregates } = page.parse()?;
            // The decoder leaves room for four elements in each list. A clone has none to spare, and half the size.
            section.groups.extend_from_slice(&groups);
            section.aggregates.extend(aggregates);
        }
        self.groups.unloaded.remove(&position).expect("a section is loaded once");
        Arc::make_mut(&mut self.groups.loaded).extend(section.groups);
        self.aggregates.extend(section.aggregates);
        Ok(())
    }

    /// Every section.
    #[must_use]
    pub fn all_sections(&self) -> WantedSections {
        self.sections_where(|_| true)
    }

    /// The sections that have, or would get, these source partitions.
    pub fn sections_of<'a>(&self, partitions: impl IntoIterator<Item = &'a Partition>) -> WantedSections {
        WantedSections(partitions.into_iter().map(|partition| self.groups.section_of(partition)).collect())
    }

    /// Each round compares the whole table of rejects with the index, and asks whether the target has rows of others.
    pub(crate) fn sections_of_other_kinds(&self) -> WantedSections {
        self.sections_where(|outline| outline.totals.has_other_kinds)
    }

    /// The sections with files that a compaction may take.
    #[must_use]
    pub fn sections_to_compact(&self, policy: &Policy, occasion: Occasion) -> WantedSections {
        let Some(enough) = smallest_pile(policy, occasion) else { return WantedSections::default() };
        if self.groups.is_whole() {
            return WantedSections::default();
        }
        let loaded = self.groups.loaded().iter().flat_map(|group| small_files(group, self.rules.target.file_bytes));
        let mut counts: Vec<_> = loaded.map(|file| (PartitionKey::of_target(&file.partition), 1)).collect();
        self.groups.unloaded().for_each(|outline| counts.extend_from_slice(&outline.small_files));
        counts.sort_unstable_by_key(|(key, _)| *key);
        let piles = counts.chunk_by(|one, other| one.0 == other.0);
        let large = piles.filter(|pile| pile.iter().map(|(_, files)| files).sum::<usize>() >= enough);
        self.sections_with_small_files(&large.map(|pile| pile[0].0).collect())
    }

    /// The sections on which the outcome of a round is computed and guarded. They follow from its stored plan alone.
    #[must_use]
    pub fn sections_to_validate(&self, plan: &Plan) -> WantedSections {
        // Checks combine the aggregates of all groups.
        if self.groups.is_whole() || !plan.checks.sql.is_empty() {
            return self.all_sections();
        }
        let (round, read) = match plan.kind() {
            PlanKind::Update(round) => (round, self.sections_of(plan.source.files.partitions())),
            PlanKind::Compaction { round, bins } => {
                let keys = bins.iter().flatten().flatten().map(|file| PartitionKey::of_target(&file.partition));
                (round, self.sections_with_small_files(&keys.collect()))
            }
            _ => return self.all_sections(),
        };
        read.and(self.sections_to_fit())
            .and(self.sections_with_groups(&round.replaced))
            .and(self.sections_changed_by(&round.regrouped))
            .and(self.sections_of_other_kinds())
    }

    /// The sections that must be loaded before `record` is applied and the index is stored.
    #[must_use]
    pub fn sections_to_record(&self, record: &RoundRecord) -> WantedSections {
        let rules = record.rules.as_ref().unwrap_or(&self.rules);
        let has_same_basis = self.groups.layout.as_ref().is_some_and(|layout| layout.basis == LayoutBasis::of(rules));
        // The key of an aggregate does not tell its group.
        let has_aggregates = !rules.checks.sql.is_empty() || !self.rules.checks.sql.is_empty();
        if !has_same_basis || has_aggregates {
            return self.all_sections();
        }
        record.changes.iter().fold(WantedSections::default(), |all, change| all.and(self.sections_changed_by(change)))
    }

    pub(super) fn sections_changed_by(&self, change: &GroupChange) -> WantedSections {
        let spans = change.added.iter().flat_map(|group| self.groups.span_of(group));
        WantedSections(spans.collect()).and(self.sections_with_groups(&change.removed))
    }

    fn sections_with_groups(&self, ids: &[GroupId]) -> WantedSections {
        let ids: BTreeSet<GroupId> = ids.iter().copied().collect();
        self.sections_where(|outline| outline.has_any(&ids))
    }

    fn sections_with_small_files(&self, partitions: &BTreeSet<PartitionKey>) -> WantedSections {
        self.sections_where(|outline| outline.small_files.iter().any(|(key, _)| partitions.contains(key)))
    }

    fn sections_where(&self, is_wanted: impl Fn(&SectionOutline) -> bool) -> WantedSections {
        let wanted = self.groups.unloaded.iter().filter(|(_, outline)| is_wanted(outline));
        WantedSections(wanted.map(|(position, _)| *position).collect())
    }
}
