//! The forms in which a list of files is stored and sent: inline as an array of files, or as entries that name its pages.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{FULL_PAGE_BYTES, FilePage, FileTotals, Slot, SourceFiles};
use crate::pages::PageRef;
use crate::source::SourceFile;

/// Decoded pages by their names.
pub type LoadedPages = BTreeMap<PageRef, Arc<FilePage>>;

const OTHER_FILES: &str = "a page has other files than its list says";

/// One page of a list of files.
#[serde_with::skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct PageEntry {
    /// The name of the page's document.
    name: Option<PageRef>,
    /// Sums over its files.
    totals: FileTotals,
    /// The page itself, in messages to and from worker processes.
    #[schemars(skip)]
    page: Option<Arc<FilePage>>,
}

impl Slot {
    fn name(&self) -> PageRef {
        self.name.unwrap_or_else(|| self.loaded().document().reference())
    }
}

impl SourceFiles {
    /// Whether a plan names its pages instead of its files.
    #[must_use]
    pub fn is_paged(&self) -> bool {
        self.is_paged
    }

    /// Whether all of its files can be read.
    #[must_use]
    pub fn is_loaded(&self) -> bool {
        self.slots.iter().all(|slot| slot.page.is_some())
    }

    /// Cuts it into the pages that are stored. They depend only on the files, and not on how the list was built. A single file
    /// stays inline.
    pub fn paginate(&mut self, files_per_page: usize) {
        for slot in std::mem::take(self).slots {
            let page = slot.loaded();
            let is_at_border = self.slots.last().is_none_or(|last| !last.has_room(files_per_page));
            if is_at_border && page.len() <= files_per_page && page.encoded_bytes() < FULL_PAGE_BYTES {
                self.push_slot(slot);
            } else {
                page.files_from(0).for_each(|file| self.push_into_pages_of(files_per_page, &file));
            }
        }
        for slot in &mut self.slots {
            slot.name = Some(slot.name());
        }
        self.is_paged = self.len() > 1;
    }

    /// Makes a plan name its files again.
    pub fn inline(&mut self) {
        self.is_paged = false;
    }

    /// The pages of a paged list that are loaded.
    pub fn pages(&self) -> impl Iterator<Item = Arc<FilePage>> {
        self.stored_slots().iter().filter_map(|slot| slot.page.clone())
    }

    /// The pages that it names and has not loaded.
    pub fn missing_pages(&self) -> impl Iterator<Item = PageRef> {
        self.slots.iter().filter(|slot| slot.page.is_none()).filter_map(|slot| slot.name)
    }

    fn stored_slots(&self) -> &[Slot] {
        if self.is_paged { &self.slots } else { &[] }
    }

    /// Takes its [missing pages](Self::missing_pages) from `pages`.
    ///
    /// # Errors
    /// If one is not there, or does not have the totals that the list has for it.
    pub fn load(&mut self, pages: &LoadedPages) -> Result<(), &'static str> {
        for slot in self.slots.iter_mut().filter(|slot| slot.page.is_none()) {
            let Some(name) = slot.name else { continue };
            let page = pages.get(&name).ok_or("a page of a file list is missing")?;
            if page.totals() != slot.totals {
                return Err(OTHER_FILES);
            }
            slot.page = Some(page.clone());
        }
        Ok(())
    }

    /// Leaves a paged list only the names and totals of its pages.
    pub fn unload(&mut self) {
        if self.is_paged {
            for slot in self.slots.iter_mut().filter(|slot| slot.page.is_some()) {
                slot.name = Some(slot.name());
                slot.page = None;
            }
        }
    }

    /// A paged list with only the pages that have these positions. Positions and totals stay as they are.
    #[must_use]
    pub fn excerpt(&self, positions: impl IntoIterator<Item = usize>) -> Self {
        if !self.is_paged {
            return self.clone();
        }
        let wanted: BTreeSet<usize> = positions.into_iter().map(|position| self.slot_of(position)).collect();
        let mut slots: Vec<Slot> = Vec::new();
        for (number, slot) in self.slots.iter().enumerate() {
            if wanted.contains(&number) {
                slots.push(slot.clone());
            } else if let Some(gap) = slots.last_mut().filter(|last| last.name.is_none() && last.page.is_none()) {
                gap.totals.add(slot.totals);
            } else {
                slots.push(Slot { name: None, page: None, ..*slot });
            }
        }
        Self { slots, ..*self }
    }

    pub(crate) fn entries(&self) -> Vec<PageEntry> {
        let entry = |slot: &Slot| PageEntry { name: slot.name, totals: slot.totals, page: slot.page.clone() };
        self.slots.iter().map(entry).collect()
    }

    pub(crate) fn of_entries(entries: Vec<PageEntry>) -> Result<Self, &'static str> {
        let mut list = Self { is_paged: true, ..Self::default() };
        for PageEntry { name, totals, page } in entries {
            if totals.files == 0 || page.as_ref().is_some_and(|page| page.totals() != totals) {
                return Err(OTHER_FILES);
            }
            list.push_slot(Slot { first: 0, totals, name, page });
        }
        Ok(list)
    }
}

/// A list that is written as an array of files, however long it is.
#[derive(Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct InlineFiles(pub(crate) SourceFiles);

impl Serialize for InlineFiles {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(&self.0)
    }
}

/// A long list outside a plan, as a worker process reports it.
#[derive(Serialize, Deserialize)]
struct EncodedFiles {
    pages: Vec<PageEntry>,
}

impl Serialize for SourceFiles {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if self.slots.len() > 1 { EncodedFiles { pages: self.entries() }.serialize(to) } else { to.collect_seq(self) }
    }
}

impl<'de> Deserialize<'de> for SourceFiles {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(ListVisitor)
    }
}

struct ListVisitor;

impl<'de> Visitor<'de> for ListVisitor {
    type Value = SourceFiles;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of files")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut files: A) -> Result<SourceFiles, A::Error> {
        let mut list = SourceFiles::default();
        while let Some(file) = files.next_element::<SourceFile>()? {
            list.push(file);
        }
        Ok(list)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<SourceFiles, A::Error> {
        let EncodedFiles { pages } = EncodedFiles::deserialize(MapAccessDeserializer::new(fields))?;
        let mut list = SourceFiles::of_entries(pages).map_err(Error::custom)?;
        list.inline();
        if list.is_loaded() { Ok(list) } else { Err(Error::custom("a list of files lacks a page")) }
    }
}

impl JsonSchema for SourceFiles {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "SourceFiles".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        Vec::<SourceFile>::json_schema(generator)
    }
}
