//! Divides the loaded groups into sections and pages. Borders stay where they were, so unchanged pages keep their hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;
use skein_model::pages::{Page, PageRef};
use skein_model::plan::Plan;
use skein_model::round::{FileGroup, GroupId};

use super::outline::StoredOutline;
use super::{GroupPage, Groups, IndexLayout, LayoutBasis, PARTLY_LOADED, Section, bounds};
use crate::index::TableIndex;
use crate::rules;

/// About so many ids of source files, or so many data files, take the room of one small group.
const SOURCE_FILES_PER_GROUP: usize = 32;
const DATA_FILES_PER_GROUP: usize = 4;

/// The size of a group, in small groups.
fn weight(group: &FileGroup) -> usize {
    let source_files: usize = group.sources.iter().map(|source| source.files.len()).sum();
    let parts: usize = group.parts.iter().map(weight).sum();
    1 + source_files / SOURCE_FILES_PER_GROUP + group.files.len() / DATA_FILES_PER_GROUP + parts
}

impl LayoutBasis {
    pub(super) fn of(plan: &Plan) -> Self {
        let tied_values = rules::coupling(plan).map(|coupling| coupling.leading_values());
        Self { tied_values, file_bytes: plan.target.file_bytes }
    }

    /// The bounds of a group, without the values by which no section may be divided.
    fn bounds(self, group: &FileGroup) -> [&[Option<String>]; 2] {
        bounds(group).map(|values| &values[..values.len().min(self.tied_values.unwrap_or(usize::MAX))])
    }
}

/// Consecutive groups that must be in one section.
struct TiedGroups {
    /// The position of the section that has had their first partition.
    section: usize,
    count: usize,
    weight: usize,
}

/// The pages that the previous root did not name.
struct NewPages {
    stored: BTreeSet<PageRef>,
    new: Vec<Page>,
}

impl NewPages {
    fn add(&mut self, content: &impl Serialize) -> PageRef {
        let page = Page::of_json(&serde_json::to_string(content).expect("an index always has a JSON form"));
        let reference = page.reference();
        if self.stored.insert(reference) {
            self.new.push(page);
        }
        reference
    }
}

impl TableIndex {
    /// Whether it is too large for one document.
    #[must_use]
    pub fn needs_pages(&self, groups_per_page: usize) -> bool {
        !self.groups.is_whole() || self.groups.iter().map(weight).sum::<usize>() > groups_per_page
    }

    /// The root to store, and those of its pages that are not stored yet.
    ///
    /// # Panics
    /// If it was changed without loading the [sections for that](Self::sections_to_record).
    #[must_use]
    pub fn into_pages(mut self, groups_per_page: usize) -> (Self, Vec<Page>) {
        self.had_labels = self.has_labels();
        let mut aggregates = std::mem::take(&mut self.aggregates);
        let mut keys: BTreeMap<GroupId, String> = BTreeMap::new();
        if !aggregates.is_empty() {
            keys.extend(self.checked_groups().map(|(key, group)| (group.id, key)));
        }
        let basis = LayoutBasis::of(&self.rules);
        let mut before = std::mem::take(&mut self.groups);
        let has_same_basis = before.layout.as_ref().is_some_and(|layout| layout.basis == basis);
        assert!(has_same_basis || before.is_whole(), "{PARTLY_LOADED}");
        let mut groups = Arc::unwrap_or_clone(std::mem::take(&mut before.loaded));
        groups.sort_by_cached_key(|group| (bounds(group)[0].to_vec(), group.id));

        let named = before.sections().iter().flat_map(|section| section.pages.iter().chain([&section.outline]));
        let mut pages = NewPages { stored: named.copied().collect(), new: Vec::new() };
        let mut sections: Vec<Section> = before.unloaded.keys().map(|at| before.sections()[*at].clone()).collect();
        let lengths = section_lengths(&tied_groups(&groups, basis, &before), groups_per_page);
        let mut groups = groups.into_iter();
        for length in lengths {
            let own: Vec<FileGroup> = groups.by_ref().take(length).collect();
            let first = basis.bounds(&own[0])[0].to_vec();
            let outline = pages.add(&StoredOutline::of(&own, &self.rules));
            let mut section = Section { first, outline, pages: Vec::new() };
            for groups in in_pages(own, groups_per_page) {
                let known = groups.iter().filter_map(|group| aggregates.remove_entry(keys.get(&group.id)?)).collect();
                section.pages.push(pages.add(&GroupPage { groups, aggregates: known }));
            }
            sections.push(section);
        }
        sections.sort_by(|one, other| one.first.cmp(&other.first));
        self.groups = Groups::root(IndexLayout { basis, sections });
        (self, pages.new)
    }
}

fn tied_groups(sorted: &[FileGroup], basis: LayoutBasis, before: &Groups) -> Vec<TiedGroups> {
    let mut all: Vec<TiedGroups> = Vec::new();
    let mut reach: &[Option<String>] = &[];
    for group in sorted {
        let span = before.span_of(group);
        assert!(before.unloaded.range(span.clone()).next().is_none(), "{PARTLY_LOADED}");
        let [lowest, highest] = basis.bounds(group);
        match all.last_mut() {
            Some(last) if lowest <= reach => {
                last.count += 1;
                last.weight += weight(group);
            }
            _ => all.push(TiedGroups { section: *span.start(), count: 1, weight: weight(group) }),
        }
        reach = reach.max(highest);
    }
    all
}

/// The number of groups in each section. A full section is divided evenly, so that each part has room to grow.
fn section_lengths(tied: &[TiedGroups], groups_per_page: usize) -> Vec<usize> {
    let mut lengths: Vec<usize> = Vec::new();
    for section in tied.chunk_by(|one, other| one.section == other.section) {
        let total: usize = section.iter().map(|one| one.weight).sum();
        let share = total.div_ceil(total.div_ceil(groups_per_page));
        let mut filled = 0;
        for one in section {
            match lengths.last_mut() {
                Some(length) if filled > 0 && filled + one.weight <= share => *length += one.count,
                _ => {
                    lengths.push(one.count);
                    filled = 0;
                }
            }
            filled += one.weight;
        }
    }
    lengths
}

fn in_pages(groups: Vec<FileGroup>, groups_per_page: usize) -> Vec<Vec<FileGroup>> {
    let mut pages: Vec<Vec<FileGroup>> = Vec::new();
    let mut filled = 0;
    for group in groups {
        filled += weight(&group);
        match pages.last_mut() {
            Some(page) if filled <= groups_per_page => page.push(group),
            _ => {
                filled = weight(&group);
                pages.push(vec![group]);
            }
        }
    }
    pages
}
