//! The files of partitions whose places are known: a metastore says where each one lies.
//!
//! In: partitions with their locations. Out: the walk over each of them; what lies beside them, as omissions.
//!
//! The metastore decides: a folder that is no partition's holds no rows of the table.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::path::{Path, PathBuf};

use skein_engine_formats::schema::partitions;
use skein_engine_storage::files::side_by_side;
use skein_engine_storage::places;
use skein_model::connection::is_hdfs;
use skein_model::note::ListingNote;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_model::source::window_problem;

use super::{LISTED_BY_LOCATION, MAX_OBJECTS, Partitions, Walk};
use crate::description::metastore::{self, PlacedPartition};
use crate::location::tree::{FOLDER_MARK, Tree};
use crate::location::{Located, OrUnreadable, Roots, unreadable};

/// The folder of a partition with its own tree. None if nothing is there.
type OwnTree = Result<Option<(Located, Tree)>, Problem>;

/// What was seen of all partitions.
#[derive(Default)]
struct Seen {
    /// Folders of partitions, links resolved.
    folders: BTreeSet<PathBuf>,
    /// Folders of partitions outside the window, as far as they are known.
    outside_window: Vec<PathBuf>,
    /// Partitions without a folder, and the first of them.
    missing: (usize, Option<String>),
    /// Partitions outside of the table's folder, and the first of them.
    outside: (usize, Option<String>),
}

fn count(counted: &mut (usize, Option<String>), name: impl FnOnce() -> String) {
    counted.0 += 1;
    counted.1.get_or_insert_with(name);
}

/// Lists the files of `placed`, the partitions of `table`.
pub(super) fn walk(walk: &mut Walk<'_>, table: &Located, placed: &[PlacedPartition]) {
    let listed = if table.exists { places::unless_absent(walk.tree.names(&table.path)) } else { Ok(None) };
    let names = match listed {
        Ok(names) => names.unwrap_or_default(),
        Err(error) => return walk.findings.add(unreadable(&table.path, &error)),
    };
    if !walk.is_migrated(&table.path, &names) && walk.is_kept(&table.path, &names) {
        return;
    }
    for name in names.iter().filter_map(|name| name.to_str()) {
        walk.note_sign(&table.path.join(name), name, &[]);
    }
    let mut seen = Seen::default();
    let (skipped, wanted): (Vec<_>, Vec<_>) = placed.iter().partition(|partition| walk.scope.skips(&partition.values));
    walk.listing.skipped.extend(skipped.into_iter().map(|partition| partition.values.clone()));
    let wanted = within_window(walk, wanted, &mut seen);
    for partitions in wanted.chunks(LISTED_BY_LOCATION) {
        let mut trees = match list_ahead(walk, partitions) {
            Ok(trees) => trees,
            Err(error) => return walk.findings.add(unreadable(&table.path, &error)),
        };
        for partition in partitions {
            if walk.is_refused {
                return;
            }
            if let Some(signs) = &mut walk.signs {
                signs.folders.insert(partition.values.clone());
            }
            one(walk, partition, &mut trees, &mut seen);
        }
    }
    if seen.missing.0 == placed.len() && !placed.is_empty() && !table.exists {
        walk.findings.problem(
            Code::SourceUnreadable,
            format!("{} does not exist, nor does any of the table's partitions", table.path.display()),
            format!("the metastore has {} of the table", shown::counted(placed.len() as u64, "partition")),
            "Check the location, and whether its disk is mounted",
        );
    } else if let (missing, Some(first)) = &seen.missing {
        let note = ListingNote::PartitionsWithoutFolder { partitions: *missing, first_partition: first.clone() };
        walk.findings.note(note);
    }
    if let (outside, Some(first)) = &seen.outside {
        walk.findings.note(ListingNote::PartitionsOutside { partitions: *outside, first_partition: first.clone() });
    }
    let mut beside = Beside::default();
    // If a partition is stored in the table's own folder, the walk has seen all of that folder.
    let is_walked = seen.folders.contains(&table.path);
    if table.exists && !is_walked && *walk.scope == skein_model::round::PartitionScope::All && walk.signs.is_none() {
        seen.folders.extend(seen.outside_window);
        beside.look(&walk.tree, &table.path, &seen.folders);
    }
    beside.tell(walk, &table.path);
}

/// The `partitions` in the window.
fn within_window<'p>(
    walk: &mut Walk<'_>,
    mut partitions: Vec<&'p PlacedPartition>,
    seen: &mut Seen,
) -> Vec<&'p PlacedPartition> {
    let Partitions::Placed { outside_window, .. } = walk.partitions else { return partitions };
    // The description has left these out by the metastore's types, and Spark can record other ones.
    if !outside_window.iter().all(|values| walk.is_outside_window(values)) {
        let why = "the metastore and the table's own schema disagree about the partition columns that it reads";
        walk.findings.add(window_problem(why, "cast the columns in the window, or remove the window"));
    }
    partitions.retain(|partition| {
        let is_outside = walk.is_outside_window(&partition.values);
        if is_outside {
            seen.outside_window.extend(walk.roots.path_of(&partition.location, metastore::root()));
        }
        !is_outside
    });
    partitions
}

/// Lists those of the `partitions` in stores that the table's tree lacks: by ranges within the table's folder, and the others in
/// parallel. The connection may have no right to list the folders around those.
fn list_ahead(walk: &mut Walk<'_>, partitions: &[&PlacedPartition]) -> std::io::Result<BTreeMap<PathBuf, OwnTree>> {
    let roots = walk.roots;
    // The walk reports the locations that are not valid or not allowed.
    let paths = partitions.iter().filter_map(|partition| roots.path_of(&partition.location, metastore::root()).ok());
    let paths: BTreeSet<PathBuf> = paths.filter(|path| places::object(path).is_some() && roots.hold(path)).collect();
    let mut trees = BTreeMap::new();
    let Some(store) = paths.first().and_then(|path| places::object(path)) else { return Ok(trees) };
    let is_on_hdfs = |path: &Path| path.to_str().is_some_and(is_hdfs);
    let mut within: Vec<String> = Vec::new();
    let mut apart = Vec::new();
    for path in paths.iter().filter(|path| !walk.tree.covers(path)) {
        let is_nested = path.ancestors().skip(1).any(|above| paths.contains(above));
        match path.strip_prefix(walk.root) {
            Ok(relative) if path != walk.root && !is_nested && !is_on_hdfs(path) => {
                within.push(format!("{}/", relative.display()))
            }
            _ => apart.push(path.clone()),
        }
    }
    if !within.is_empty() {
        let mut found = Tree::list_each(roots.places(), walk.root, &within, MAX_OBJECTS)?;
        for path in within.iter().map(|folder| walk.root.join(folder.trim_end_matches('/'))) {
            let own = found.remove(&path).map(|tree| (Located { path: path.clone(), exists: true }, tree));
            trees.insert(path, Ok(own));
        }
    }
    // Places remember only one listing, so each thread has its own.
    let listed =
        side_by_side(store, &apart, |path| own_tree(&roots.with_places(roots.places().for_one_inspection()), path));
    trees.extend(apart.into_iter().zip(listed));
    if walk.acid.is_some() {
        let folders: Vec<PathBuf> = paths.iter().filter(|path| !is_on_hdfs(path)).cloned().collect();
        let entries = side_by_side(store, &folders, |folder| roots.places().entries(folder));
        walk.acid_entries = folders.into_iter().zip(entries).collect();
    }
    Ok(trees)
}

fn one(walk: &mut Walk<'_>, partition: &PlacedPartition, trees: &mut BTreeMap<PathBuf, OwnTree>, seen: &mut Seen) {
    let name = || partition.name();
    let Partitions::Placed { columns, .. } = walk.partitions else { return };
    let fits = partition.values.len() == columns.len()
        && partition.values.iter().zip(columns).all(|(value, (_, kind))| partitions::is_valid(value.as_deref(), kind));
    if !fits {
        return walk.findings.problem(
            Code::PartitionLayout,
            format!("Partition {:?} does not fit the table's partition columns", name()),
            "its values do not fit the columns' types",
            "Correct the partition in the metastore",
        );
    }
    let path = match walk.roots.path_of(&partition.location, metastore::root()) {
        Ok(path) => path,
        Err(problem) => return walk.findings.add(problem),
    };
    if walk.tree.covers(&path) {
        if !walk.tree.is_folder(&path) {
            return count(&mut seen.missing, name);
        }
        // It is below the table's folder, which is under the roots.
        return walk_partition(walk, partition, Located { path, exists: true }, seen);
    }
    match trees.remove(&path).unwrap_or_else(|| own_tree(walk.roots, &path)) {
        Ok(Some((located, tree))) => {
            let of_table = std::mem::replace(&mut walk.tree, tree);
            walk_partition(walk, partition, located, seen);
            walk.tree = of_table;
        }
        Ok(None) => count(&mut seen.missing, name),
        Err(problem) => walk.findings.add(problem),
    }
}

fn own_tree(roots: &Roots, path: &Path) -> OwnTree {
    if places::object(path).is_none() && matches!(path.try_exists(), Ok(false)) {
        return Ok(None);
    }
    let located = roots.resolve(path)?;
    if !located.exists {
        return Ok(None);
    }
    let tree = Tree::list(roots.places(), &located.path, MAX_OBJECTS, None).or_unreadable(&located.path)?;
    Ok(Some((located, tree)))
}

fn walk_partition(walk: &mut Walk<'_>, partition: &PlacedPartition, located: Located, seen: &mut Seen) {
    let name = || partition.name();
    let label = match located.path.strip_prefix(walk.root) {
        Ok(relative) => relative.to_str(),
        Err(_) => {
            count(&mut seen.outside, name);
            walk.look_around(&located.path);
            located.path.to_str()
        }
    };
    let Some(label) = label.map(str::to_owned).filter(|_| walk.tree.is_folder(&located.path)) else {
        return walk.findings.problem(
            Code::PartitionLayout,
            format!("Partition {:?} lies at {}", name(), located.path.display()),
            "that is not a folder with a name in UTF-8",
            "Correct the partition's location in the metastore",
        );
    };
    if !seen.folders.insert(located.path.clone()) {
        return walk.findings.problem(
            Code::LayoutUnsupported,
            format!("Two partitions lie at {}", located.path.display()),
            format!("Hive shows its rows once for each of them; {:?} is one", name()),
            "Give each partition a folder of its own",
        );
    }
    walk.reads_lists = partition.lists;
    walk.own.clone_from(&partition.own);
    walk.folder(&located.path, &label, &mut partition.values.clone());
}

/// What lies in the table's folder and in no partition.
#[derive(Default)]
struct Beside {
    folders: Vec<PathBuf>,
    files: Vec<PathBuf>,
    hidden: Vec<PathBuf>,
}

impl Beside {
    fn look(&mut self, tree: &Tree, folder: &Path, partitions: &BTreeSet<PathBuf>) {
        // What cannot be read holds no rows of the table.
        for name in tree.names(folder).unwrap_or_default() {
            let path = folder.join(&name);
            let is_folder = tree.is_folder(&path);
            let hidden = name.to_str().is_some_and(|name| {
                name.starts_with('.') || (name.starts_with('_') && !(is_folder && name.contains('=')))
            });
            if hidden {
                self.hidden.push(path);
                continue;
            }
            if !is_folder {
                self.files.push(path);
                continue;
            }
            let real = tree.real(path);
            if partitions.contains(&real) {
                continue;
            }
            let next = partitions.range::<Path, _>((Bound::Excluded(real.as_path()), Bound::Unbounded)).next();
            if next.is_some_and(|next| next.starts_with(&real)) {
                self.look(tree, &real, partitions);
            } else {
                self.folders.push(real);
            }
        }
    }

    fn tell(self, walk: &mut Walk<'_>, root: &Path) {
        let relative = |path: &Path| path.strip_prefix(root).unwrap_or(path).display().to_string();
        let why = "they belong to no partition of the metastore, so Hive does not show their rows";
        for folder in self.folders.iter().map(|folder| relative(folder)) {
            let levels = partitions::specification(&folder).unwrap_or_default();
            let values: Vec<Option<String>> = levels.into_iter().map(|level| level.value).collect();
            if values.is_empty() || !walk.touches_outside(&values) {
                walk.omit_unread(&format!("{folder}/"), why);
            }
        }
        for file in self.files.iter().filter(|file| !file.to_string_lossy().ends_with(FOLDER_MARK)) {
            walk.omit_unread(&relative(file), why);
        }
        for path in &self.hidden {
            walk.omit_hidden(path, &path.file_name().unwrap_or_default().to_string_lossy(), &relative(path));
        }
    }
}
