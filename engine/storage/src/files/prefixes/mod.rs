//! Lists a large folder of an object store in parallel.
//!
//! A store answers with a thousand keys at a time, and each answer names the start of the next. So a large folder is split by
//! its subfolders. Small subfolders are read together, as a range of keys, because a request for each would cost far more than
//! the serial listing.

#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

use futures::stream::{FuturesUnordered, LocalBoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::Result;

use super::stat::{BelowFolder, FolderFilter, FolderVisitor, Stat};

/// Keys in one answer of a store.
const PAGE: usize = 1_000;
const REQUESTS_AT_ONCE: usize = 16;
/// A complete listing is split into at most so many parts, each of which costs a request or two.
const MOST_PARTS: usize = 64;
/// The same for the large folders of a filtered listing, which may each leave out most of their keys.
const MOST_FILTERED_PARTS: usize = 256;
/// A range shares its first and last answer with its neighbours, so shorter ones would waste too much.
const LEAST_RANGE_KEYS: usize = 5 * PAGE;
/// With fewer keys in each subfolder, listing their names takes nearly as long as listing the keys.
const LEAST_FOLDER_KEYS: usize = 3;

/// The requests of a store. Paths start at the listed folder, and those of folders are empty or end with `/`.
pub(super) trait KeyLister {
    /// Whether a listing can start at any key.
    fn has_ranges(&self) -> bool;
    /// All objects below `folder`, or those after a key.
    fn objects(&self, folder: &str, after: Option<&str>) -> Result<LocalBoxStream<'_, Result<(String, Stat)>>>;
    /// The objects directly in `folder`, and the names of its subfolders.
    async fn children(&self, folder: &str) -> Result<(Vec<(String, Stat)>, Vec<String>)>;
}

enum ListingPart {
    /// A folder, which may be split into so many parts.
    Folder { path: String, parts: usize },
    /// Subfolders of `parent` that are close to each other, in the order of their keys.
    Range { parent: String, names: Vec<String> },
}

struct ParallelListing<'a, 'v, L> {
    store: &'a L,
    filter: Option<FolderFilter<'a>>,
    visitor: RefCell<FolderVisitor<'v>>,
    is_stopped: Cell<bool>,
}

/// As [`super::Files::visit_below`].
pub(super) async fn visit(
    store: &impl KeyLister,
    filter: Option<FolderFilter<'_>>,
    visitor: FolderVisitor<'_>,
) -> Result<()> {
    let listing = ParallelListing { store, filter, visitor: RefCell::new(visitor), is_stopped: Cell::new(false) };
    let parts = if filter.is_some() { MOST_FILTERED_PARTS } else { MOST_PARTS };
    let mut waiting = vec![ListingPart::Folder { path: String::new(), parts }];
    let mut running = FuturesUnordered::new();
    while !listing.is_stopped.get() {
        let free = REQUESTS_AT_ONCE - running.len();
        running.extend(waiting.drain(waiting.len().saturating_sub(free)..).map(|part| listing.read(part)));
        let Some(further) = running.next().await else { break };
        waiting.extend(further?);
    }
    Ok(())
}

impl<L: KeyLister> ParallelListing<'_, '_, L> {
    fn show(&self, entry: BelowFolder) {
        if !self.is_stopped.get() {
            self.is_stopped.set((self.visitor.borrow_mut())(entry) == ControlFlow::Break(()));
        }
    }

    /// Returns the parts that are left to read in its place.
    async fn read(&self, part: ListingPart) -> Result<Vec<ListingPart>> {
        match part {
            ListingPart::Folder { path, parts } => self.folder(&path, parts).await,
            ListingPart::Range { parent, names } => self.range(&parent, &names).await,
        }
    }

    async fn folder(&self, folder: &str, parts: usize) -> Result<Vec<ListingPart>> {
        let mut objects = self.store.objects(folder, None)?.fuse();
        // The first answer may also have the folder's own mark.
        let sample: Vec<_> = objects.by_ref().take(PAGE - 1).try_collect().await?;
        let may_split = sample.len() == PAGE - 1 && self.store.has_ranges();
        if may_split
            && (parts > 1 || self.filter.is_some())
            && let Some(folder_keys) = keys_per_subfolder(folder, &sample)
        {
            return self.split(folder, parts, folder_keys).await;
        }
        sample.into_iter().for_each(|(path, stat)| self.show(BelowFolder::Object(path, stat)));
        while !self.is_stopped.get()
            && let Some((path, stat)) = objects.try_next().await?
        {
            self.show(BelowFolder::Object(path, stat));
        }
        Ok(Vec::new())
    }

    /// Splits a folder whose subfolders are expected to have `folder_keys` keys each.
    async fn split(&self, folder: &str, parts: usize, folder_keys: usize) -> Result<Vec<ListingPart>> {
        let (objects, mut names) = self.store.children(folder).await?;
        objects.into_iter().for_each(|(path, stat)| self.show(BelowFolder::Object(path, stat)));
        names.sort_by(|one, other| one.bytes().chain(*b"/").cmp(other.bytes().chain(*b"/")));
        let mut wanted = Vec::new();
        for (position, name) in names.into_iter().enumerate() {
            let path = format!("{folder}{name}");
            if self.filter.is_none_or(|is_wanted| is_wanted(&path)) {
                wanted.push((position, name));
            } else {
                self.show(BelowFolder::UnlistedFolder(path));
            }
        }
        if folder_keys > PAGE / 2 && wanted.len() <= parts {
            let parts = parts / wanted.len().max(1);
            return Ok(wanted.iter().map(|(_, name)| ListingPart::subfolder(folder, name, parts)).collect());
        }
        let range_folders = wanted.len().div_ceil(parts).max(LEAST_RANGE_KEYS / folder_keys);
        // Reading past a few unwanted folders is cheaper than another request.
        let neighbours = wanted.chunk_by(|(one, _), (next, _)| (next - one - 1) * folder_keys < PAGE / 2);
        let part = |range: &[(usize, String)]| match range {
            [(_, name)] => ListingPart::subfolder(folder, name, 1),
            _ => ListingPart::Range {
                parent: folder.to_owned(),
                names: range.iter().map(|(_, name)| name.clone()).collect(),
            },
        };
        Ok(neighbours.flat_map(|run| run.chunks(range_folders)).map(part).collect())
    }

    async fn range(&self, parent: &str, names: &[String]) -> Result<Vec<ListingPart>> {
        let (Some(first), Some(last)) = (names.first(), names.last()) else { return Ok(Vec::new()) };
        // `0` is the character after `/`.
        let end = format!("{parent}{last}0");
        let members: BTreeSet<&str> = names.iter().map(String::as_str).collect();
        let mut unseen = members.clone();
        let mut objects = self.store.objects(parent, Some(&format!("{parent}{first}")))?;
        while !self.is_stopped.get()
            && let Some((path, stat)) = objects.try_next().await?
            && path < end
        {
            let name = match subfolder_of(parent, &path) {
                // The mark of a folder comes without its `/`.
                None if stat.bytes == 0 => path.strip_prefix(parent),
                name => name,
            };
            if let Some(name) = name.filter(|name| members.contains(name)) {
                unseen.remove(name);
                self.show(BelowFolder::Object(path, stat));
            }
        }
        // Stores with real folders may order them by other rules. That must cost requests, and never files.
        Ok(unseen.into_iter().map(|name| ListingPart::subfolder(parent, name, 1)).collect())
    }
}

impl ListingPart {
    fn subfolder(parent: &str, name: &str, parts: usize) -> Self {
        Self::Folder { path: format!("{parent}{name}/"), parts }
    }
}

fn subfolder_of<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    Some(path.strip_prefix(folder)?.split_once('/')?.0)
}

/// Estimates the size of a subfolder from the first keys of `folder`. None if splitting is of no use, or the keys are unordered.
fn keys_per_subfolder(folder: &str, sample: &[(String, Stat)]) -> Option<usize> {
    // Marks of folders have lost their `/`, and so their place in the order.
    let is_ordered = sample.iter().filter(|(_, stat)| stat.bytes > 0).map(|(path, _)| path).is_sorted();
    let mut subfolders: Vec<&str> = sample.iter().filter_map(|(path, _)| subfolder_of(folder, path)).collect();
    let keys = subfolders.len();
    subfolders.dedup();
    // The answer to a request for children is held as a whole, so most keys must be in subfolders.
    if !is_ordered || keys < sample.len() / 2 {
        return None;
    }
    keys.checked_div(subfolders.len()).filter(|keys| *keys >= LEAST_FOLDER_KEYS)
}
