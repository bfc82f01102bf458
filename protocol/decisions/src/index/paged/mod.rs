//! The groups of a large index, stored in pages and loaded in part.
//!
//! The source's partitions are divided into ranges, the *sections*. No group and no rule ties partitions of two sections, so a
//! round can be planned, judged and recorded on the sections that it touches. The root names the pages of each section, and its
//! [outline](SectionOutline), which stands in for the groups while they are not loaded.

mod loading;
mod outline;
#[cfg(test)]
mod tests;
mod writing;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut, RangeInclusive};
use std::sync::Arc;

use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use skein_model::data_plane::Aggregates;
use skein_model::pages::PageRef;
use skein_model::round::{FileGroup, GroupChange, GroupId, Output, Partition};

pub use loading::WantedSections;
pub use outline::SectionOutline;

const PARTLY_LOADED: &str = "this needs a part of the index that is not loaded";

/// The groups of an index. Clones share them.
///
/// It dereferences to all groups, and panics if some are not loaded. Code that can work on a part must ask for that by name.
#[derive(Debug, Clone, Default)]
pub struct Groups {
    loaded: Arc<Vec<FileGroup>>,
    /// Present if the index was read from pages.
    layout: Option<Arc<IndexLayout>>,
    /// The sections that are not loaded, by position.
    unloaded: BTreeMap<usize, Arc<SectionOutline>>,
    /// Whether not even the outlines are loaded.
    is_root: bool,
}

/// A root has this object in the place of the array of groups, so an earlier release cannot take it for an empty index.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct IndexLayout {
    basis: LayoutBasis,
    /// In the order of their partitions.
    sections: Vec<Section>,
}

/// The parts of the rules that sections and outlines depend on.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct LayoutBasis {
    /// Partitions that agree in so many leading values are in one section. Absent if no rule ties partitions.
    tied_values: Option<usize>,
    /// The target size of data files, which decides whether one is small.
    file_bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Section {
    /// The start of its range, which ends at the next section. The first section also has all lower partitions.
    first: Partition,
    outline: PageRef,
    /// One page, unless more groups are tied together than a page takes.
    pages: Vec<PageRef>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct GroupPage {
    groups: Vec<FileGroup>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    aggregates: BTreeMap<String, Aggregates>,
}

/// The lowest and the highest partition of a group. Groups without source files come before all others.
fn bounds(group: &FileGroup) -> [&[Option<String>]; 2] {
    let partitions = group.sources.iter().map(|source| source.partition.as_slice());
    [partitions.clone().min().unwrap_or_default(), partitions.max().unwrap_or_default()]
}

impl Groups {
    /// Whether every group is loaded.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        !self.is_root && self.unloaded.is_empty()
    }

    /// Whether the index was read from pages.
    #[must_use]
    pub fn is_paged(&self) -> bool {
        self.layout.is_some()
    }

    /// Whether every group with rows of this source partition is loaded.
    pub(crate) fn covers(&self, partition: &[Option<String>]) -> bool {
        self.is_whole() || !self.is_root && !self.unloaded.contains_key(&self.section_of(partition))
    }

    /// The groups of the partitions that it [covers](Self::covers).
    pub(crate) fn loaded(&self) -> &[FileGroup] {
        assert!(!self.is_root, "{PARTLY_LOADED}");
        &self.loaded
    }

    /// The outlines of all other groups.
    pub(crate) fn unloaded(&self) -> impl Iterator<Item = &SectionOutline> {
        assert!(!self.is_root, "{PARTLY_LOADED}");
        self.unloaded.values().map(|outline| &**outline)
    }

    /// Groups that include all those with rejects or with rows of other writers.
    pub(crate) fn with_other_kinds(&self) -> &[FileGroup] {
        assert!(self.unloaded().all(|outline| !outline.totals.has_other_kinds), "{PARTLY_LOADED}");
        &self.loaded
    }

    /// Groups that include all those with files in `output`.
    pub(crate) fn with_output(&self, output: Output) -> &[FileGroup] {
        match output {
            Output::Target => self,
            Output::Rejects => self.with_other_kinds(),
        }
    }

    /// Groups that include all those with these ids.
    pub(super) fn with_ids(&self, ids: &BTreeSet<GroupId>) -> &[FileGroup] {
        assert!(self.unloaded().all(|outline| !outline.has_any(ids)), "{PARTLY_LOADED}");
        &self.loaded
    }

    /// Applies a change, which must be within the loaded sections.
    pub(super) fn apply(&mut self, change: &GroupChange) {
        let removed: BTreeSet<GroupId> = change.removed.iter().copied().collect();
        let mut sources = change.added.iter().flat_map(|group| &group.sources);
        assert!(sources.all(|source| self.covers(&source.partition)), "{PARTLY_LOADED}");
        if !removed.is_empty() && !self.with_ids(&removed).is_empty() {
            Arc::make_mut(&mut self.loaded).retain(|group| !removed.contains(&group.id));
        }
        if !change.added.is_empty() {
            Arc::make_mut(&mut self.loaded).extend_from_slice(&change.added);
        }
    }

    /// Whether partitions that agree in so many leading values are always loaded together.
    pub(crate) fn keeps_together(&self, values: usize) -> bool {
        self.layout.as_ref().is_none_or(|layout| layout.basis.tied_values.is_some_and(|tied| tied <= values))
    }

    fn sections(&self) -> &[Section] {
        self.layout.as_ref().map_or(&[], |layout| &layout.sections)
    }

    fn section_of(&self, partition: &[Option<String>]) -> usize {
        self.sections().partition_point(|section| section.first.as_slice() <= partition).saturating_sub(1)
    }

    /// The sections that become one when `group` enters the index.
    fn span_of(&self, group: &FileGroup) -> RangeInclusive<usize> {
        let [lowest, highest] = bounds(group);
        self.section_of(lowest)..=self.section_of(highest)
    }

    fn root(layout: IndexLayout) -> Self {
        Self { layout: Some(Arc::new(layout)), is_root: true, ..Self::default() }
    }
}

impl Deref for Groups {
    type Target = Vec<FileGroup>;

    fn deref(&self) -> &Vec<FileGroup> {
        assert!(self.is_whole(), "{PARTLY_LOADED}");
        &self.loaded
    }
}

impl DerefMut for Groups {
    fn deref_mut(&mut self) -> &mut Vec<FileGroup> {
        assert!(self.is_whole(), "{PARTLY_LOADED}");
        Arc::make_mut(&mut self.loaded)
    }
}

impl PartialEq for Groups {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl From<Vec<FileGroup>> for Groups {
    fn from(groups: Vec<FileGroup>) -> Self {
        Self { loaded: Arc::new(groups), ..Self::default() }
    }
}

impl FromIterator<FileGroup> for Groups {
    fn from_iter<I: IntoIterator<Item = FileGroup>>(groups: I) -> Self {
        Vec::from_iter(groups).into()
    }
}

impl Serialize for Groups {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.layout.as_deref() {
            Some(layout) if self.is_root => layout.serialize(serializer),
            _ if self.is_whole() => self.loaded.as_slice().serialize(serializer),
            _ => Err(serde::ser::Error::custom(PARTLY_LOADED)),
        }
    }
}

impl<'de> Deserialize<'de> for Groups {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(GroupsVisitor)
    }
}

struct GroupsVisitor;

impl<'de> Visitor<'de> for GroupsVisitor {
    type Value = Groups;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("an array of groups, or an object with their sections")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, groups: A) -> Result<Groups, A::Error> {
        Vec::<FileGroup>::deserialize(SeqAccessDeserializer::new(groups)).map(Groups::from)
    }

    fn visit_map<A: MapAccess<'de>>(self, layout: A) -> Result<Groups, A::Error> {
        IndexLayout::deserialize(MapAccessDeserializer::new(layout)).map(Groups::root)
    }
}
