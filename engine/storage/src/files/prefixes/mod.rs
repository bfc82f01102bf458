//! Lists a large folder of an object store in parallel.
//!
//! A store answers with a thousand keys at a time, and each answer names the start of the next. So a large folder is split by
//! its subfolders. Small subfolders are read together, as a range of keys, because a request for each would cost far more than
//! the serial listing.

#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;

use futures::stream::{FuturesUnordered, LocalBoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::Result;
use skein_model::connection::is_hdfs;

use super::connector::EMPTY_NAME;
use super::stat::{BelowFolder, FolderFilter, FolderVisitor, Stat};
use super::{Files, ListedFolder};
use crate::scheduler::WAITING_THREADS;

/// Keys in one answer of a store.
const PAGE: usize = 1_000;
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
    /// Folders at any depth, in the order of their keys. Nothing is known of the keys between them.
    Named(Vec<String>),
}

struct ParallelListing<'a, 'v, L> {
    store: &'a L,
    filter: Option<FolderFilter<'a>>,
    visitor: RefCell<FolderVisitor<'v>>,
    is_stopped: Cell<bool>,
}

impl Files {
    /// Shows `visitor` the objects below the folder `location` of a store, in any order and without holding them. A large
    /// folder is listed in parallel. An empty object that has a folder's name may be shown twice. The visitor must make no request.
    ///
    /// # Errors
    /// When it is no location in a store, or the store refuses.
    pub fn visit_below(
        &self,
        location: &str,
        filter: Option<FolderFilter<'_>>,
        visitor: FolderVisitor<'_>,
    ) -> io::Result<()> {
        if is_hdfs(location) {
            return self.hdfs.visit_below(location, filter, visitor);
        }
        self.visit_parts(location, vec![ListingPart::root(filter)], filter, visitor)
    }

    /// The same for some folders below `location` in an object store. Their paths end with `/`, and none is inside another.
    /// `first` are the first objects below `location`.
    pub(crate) fn visit_folders(
        &self,
        location: &str,
        folders: Vec<String>,
        first: &[(String, Stat)],
        visitor: FolderVisitor<'_>,
    ) -> io::Result<()> {
        self.visit_parts(location, ListingPart::named(folders, first), None, visitor)
    }

    fn visit_parts(
        &self,
        location: &str,
        parts: Vec<ListingPart>,
        filter: Option<FolderFilter<'_>>,
        visitor: FolderVisitor<'_>,
    ) -> io::Result<()> {
        let folder = self.objects.object(location)?;
        let scheduler = &self.objects.scheduler;
        let turn = async || scheduler.turn(location).await;
        let listed = scheduler.runtime.wait(visit(&folder, turn, parts, filter, visitor))?;
        listed.map_err(|error| self.objects.io_error(error))
    }

    /// As [`Files::list_folder`], but the entries `key=…` may be left out. `first` are the first objects below the folder.
    pub(crate) fn list_beside_partitions(
        &self,
        location: &str,
        key: &str,
        first: Vec<(String, Stat)>,
    ) -> io::Result<ListedFolder> {
        let folder = self.objects.object(location)?;
        match self.objects.wait(&folder, beside_partitions(&folder, key, first))? {
            Some(listed) => Ok(listed),
            None => self.list_folder(location),
        }
    }
}

/// Finds the entries before and after the folders `key=…` with one request. None if that is not enough.
async fn beside_partitions(
    store: &impl KeyLister,
    key: &str,
    first: Vec<(String, Stat)>,
) -> Result<Option<ListedFolder>> {
    let prefix = format!("{key}=");
    let reaches_partitions = first.last().is_some_and(|(path, _)| path.starts_with(&prefix));
    if !store.has_ranges() || !is_ordered(&first) || !reaches_partitions {
        return Ok(None);
    }
    // `>` is the character after `=`.
    let last: Vec<_> = store.objects("", Some(&format!("{key}>")))?.take(PAGE).try_collect().await?;
    if last.len() == PAGE {
        return Ok(None);
    }
    let mut objects = Vec::new();
    let mut folders = BTreeSet::new();
    for (path, stat) in first.into_iter().chain(last).filter(|(path, _)| !path.starts_with(&prefix)) {
        match subfolder_of("", &path) {
            Some(name) => _ = folders.insert(name.to_owned()),
            None => objects.push((path, stat)),
        }
    }
    Ok(Some(ListedFolder { objects, folders: folders.into_iter().collect() }))
}

/// Reads the `waiting` parts and those that they split into. Each holds a `turn` while it makes its requests.
async fn visit<T>(
    store: &impl KeyLister,
    turn: impl AsyncFn() -> T,
    mut waiting: Vec<ListingPart>,
    filter: Option<FolderFilter<'_>>,
    visitor: FolderVisitor<'_>,
) -> Result<()> {
    let listing = ParallelListing { store, filter, visitor: RefCell::new(visitor), is_stopped: Cell::new(false) };
    let read = async |part: ListingPart| {
        let _turn = turn().await;
        listing.read(part).await
    };
    let mut running = FuturesUnordered::new();
    while !listing.is_stopped.get() {
        while running.len() < WAITING_THREADS
            && let Some(part) = waiting.pop()
        {
            running.push(read(part));
        }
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
            ListingPart::Named(folders) => self.named(&folders).await,
        }
    }

    /// Reads from the first of the `folders` until an answer ends outside of them, and divides the rest in two. Neighbours thus
    /// share their requests, and 50 scattered folders take six requests in a row.
    async fn named(&self, folders: &[String]) -> Result<Vec<ListingPart>> {
        let alone = |folder: &String| ListingPart::Folder { path: folder.clone(), parts: 1 };
        if folders.len() < 2 || !self.store.has_ranges() {
            return Ok(folders.iter().map(alone).collect());
        }
        let mut objects = self.store.objects("", Some(folders[0].trim_end_matches('/')))?;
        let mut seen: BTreeSet<usize> = BTreeSet::new();
        let mut keys = 0_usize;
        // The number of folders that the listing has come to.
        let reached = loop {
            let Some((path, stat)) = objects.try_next().await? else { break folders.len() };
            keys += 1;
            let reached = folders.partition_point(|folder| *folder <= path);
            match reached.checked_sub(1).filter(|position| path.starts_with(&folders[*position])) {
                _ if self.is_stopped.get() => return Ok(Vec::new()),
                Some(position) if keys > LEAST_RANGE_KEYS && !seen.contains(&position) => break position,
                Some(position) => {
                    seen.insert(position);
                    self.show(BelowFolder::Object(path, stat));
                }
                None if reached == folders.len() || keys.is_multiple_of(PAGE) => break reached,
                None => {}
            }
        };
        let mut parts = Vec::new();
        let mut rest = Vec::new();
        for (position, folder) in folders.iter().enumerate().filter(|(position, _)| !seen.contains(position)) {
            // As in a range, a folder that was passed without a key may be elsewhere in the store's order.
            if position < reached { parts.push(alone(folder)) } else { rest.push(folder.clone()) }
        }
        parts.extend(rest.chunks(rest.len().div_ceil(2).max(1)).map(|half| ListingPart::Named(half.to_vec())));
        Ok(parts)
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
            let (files, names) = self.store.children(folder).await?;
            // A subfolder without a name cannot be listed by itself, so only the serial listing shows its keys.
            if !names.iter().any(|name| name == EMPTY_NAME) {
                files.into_iter().for_each(|(path, stat)| self.show(BelowFolder::Object(path, stat)));
                return Ok(self.split(folder, names, parts, folder_keys));
            }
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
    fn split(&self, folder: &str, mut names: Vec<String>, parts: usize, folder_keys: usize) -> Vec<ListingPart> {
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
            return wanted.iter().map(|(_, name)| ListingPart::subfolder(folder, name, parts)).collect();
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
        neighbours.flat_map(|run| run.chunks(range_folders)).map(part).collect()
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
    fn root(filter: Option<FolderFilter<'_>>) -> Self {
        Self::Folder { path: String::new(), parts: if filter.is_some() { MOST_FILTERED_PARTS } else { MOST_PARTS } }
    }

    /// A range would lose files in a store whose `first` keys are in no order.
    fn named(mut folders: Vec<String>, first: &[(String, Stat)]) -> Vec<Self> {
        if !is_ordered(first) {
            return folders.into_iter().map(|path| Self::Folder { path, parts: 1 }).collect();
        }
        folders.sort_unstable();
        vec![Self::Named(folders)]
    }

    fn subfolder(parent: &str, name: &str, parts: usize) -> Self {
        Self::Folder { path: format!("{parent}{name}/"), parts }
    }
}

fn subfolder_of<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    Some(path.strip_prefix(folder)?.split_once('/')?.0)
}

/// Estimates the size of a subfolder from the first keys of `folder`. None if splitting is of no use, or the keys are unordered.
fn keys_per_subfolder(folder: &str, sample: &[(String, Stat)]) -> Option<usize> {
    let mut subfolders: Vec<&str> = sample.iter().filter_map(|(path, _)| subfolder_of(folder, path)).collect();
    let keys = subfolders.len();
    subfolders.dedup();
    // The answer to a request for children is held as a whole, so most keys must be in subfolders.
    if !is_ordered(sample) || keys < sample.len() / 2 {
        return None;
    }
    keys.checked_div(subfolders.len()).filter(|keys| *keys >= LEAST_FOLDER_KEYS)
}

fn is_ordered(sample: &[(String, Stat)]) -> bool {
    // Marks of folders have lost their `/`, and so their place in the order.
    sample.iter().filter(|(_, stat)| stat.bytes > 0).map(|(path, _)| path).is_sorted()
}
