//! Predicts which folders and side files a walk will read, so that they can be fetched together.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use skein_engine_formats::schema::partitions;
use skein_engine_storage::places::object;
use skein_model::round::{Partition, PartitionScope};

use crate::description::metastore;
use crate::listing::{Coverage, LISTED_BY_LOCATION, MAX_OBJECTS, Partitions, Subfolders};
use crate::location::Roots;
use crate::location::side_files::COMMITTED;
use crate::location::tree::Tree;

/// Whether a walk is expected to open the side file at this relative path. A wrong guess only costs requests or time.
pub(in crate::listing) fn will_open(
    path: &Path,
    partitions: &Partitions<'_>,
    coverage: Coverage<'_>,
    subfolders: &Subfolders,
) -> bool {
    let first_hidden = path.iter().filter_map(|name| name.to_str()).find(|name| name.starts_with(['.', '_']));
    let has_lists = match partitions {
        Partitions::FromFolders => false,
        Partitions::Described { lists, .. } => *lists,
        Partitions::Placed { placed, .. } => placed.first().is_some_and(|partition| partition.lists),
    };
    match first_hidden {
        _ if *coverage.scope != PartitionScope::All || coverage.window.is_some() => false,
        Some(name) => name.starts_with(COMMITTED) && !coverage.finds_signs,
        None => has_lists || subfolders.may_be_export,
    }
}

/// Lists in advance what a walk will read. A wrong guess only costs requests, because the walk lists the folders that it lacks.
pub(in crate::listing) fn list_in_scope(
    table: &Path,
    roots: &Roots,
    partitions: &Partitions<'_>,
    scope: &PartitionScope,
) -> std::io::Result<Tree> {
    let places = roots.places();
    if *scope == PartitionScope::All || object(table).is_none() || places.is_listed(table) {
        return Tree::list(places, table, MAX_OBJECTS, None);
    }
    let Partitions::Placed { columns, placed, .. } = partitions else {
        let is_wanted = |folder: &str| match partitions::specification(folder) {
            Ok(levels) => !scope.skips(&levels.into_iter().map(|level| level.value).collect::<Partition>()),
            Err(_) => true,
        };
        return Tree::list(places, table, MAX_OBJECTS, Some(&is_wanted));
    };
    let wanted = placed.iter().filter(|partition| !scope.skips(&partition.values));
    if wanted.clone().count() <= LISTED_BY_LOCATION {
        let key = columns.first().map_or("", |(name, _)| name);
        return Tree::list_shallow(places, table, key, MAX_OBJECTS);
    }
    let folders: BTreeSet<PathBuf> =
        wanted.filter_map(|partition| roots.path_of(&partition.location, metastore::root()).ok()).collect();
    let is_wanted = |folder: &str| {
        let path = table.join(folder);
        !folder.contains('=')
            || path.ancestors().any(|above| folders.contains(above))
            || folders.range::<PathBuf, _>(&path..).next().is_some_and(|next| next.starts_with(&path))
    };
    Tree::list(places, table, MAX_OBJECTS, Some(&is_wanted))
}
