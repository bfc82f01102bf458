//! Finds the tables of a catalog that can be sources. A table that cannot be loaded fails only the listings that select it.

use std::sync::atomic::{AtomicUsize, Ordering};

use skein_engine_storage::threads::on_threads;
use skein_model::data_plane::{Class, Failure};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::problem::{Code, ProblemKind};
use skein_model::shown::shortened;

use super::{Catalog, Listed};

/// Threads that load tables. They mostly wait.
const THREADS: usize = 16;
/// The beginning of the names of first metadata files: a tombstone never has a second.
const FIRST_METADATA: &str = "00000-";
/// Characters of a list of names in a message.
pub(super) const SHOWN_CHARS: usize = 300;

/// The tables that `scope` selects in namespaces of one level, without tombstones, sorted. It may have other names too.
pub fn source_tables(catalog: &dyn Catalog, scope: &DatabaseScope) -> Result<Vec<TableName>, Failure> {
    let mut listed = catalog.tables_in(scope)?;
    listed.retain(|table| !table.name.database.contains('.'));
    let next = AtomicUsize::new(0);
    let load = || {
        let mut found = Vec::new();
        while let Some(table) = listed.get(next.fetch_add(1, Ordering::Relaxed)) {
            let tombstone = if scope.selects(&table.name) { is_tombstone(catalog, table) } else { Ok(false) };
            match tombstone {
                Ok(true) => {}
                Ok(false) => found.push((table.name.clone(), None)),
                // Its folder has several current versions. Its own plan says so, and the other tables go on.
                Err(failure) if failure.code() == Code::LayoutUnsupported => found.push((table.name.clone(), None)),
                Err(failure) if is_refusal(&failure) => found.push((table.name.clone(), Some(failure))),
                // The store may deny access to this one table's metadata file.
                Err(failure)
                    if *scope == DatabaseScope::Readable
                        && failure.code() == Code::Io
                        && failure.problem.kind() != Some(ProblemKind::CredentialsRefused)
                        && failure.unavailable.is_none() =>
                {
                    found.push((table.name.clone(), Some(failure)));
                }
                Err(failure) => return Err(failure),
            }
        }
        Ok(found)
    };
    let mut found: Vec<(TableName, Option<Failure>)> = Vec::with_capacity(listed.len());
    for share in on_threads(listed.len().min(THREADS), &|_| load()) {
        found.extend(share?);
    }
    found.sort_by(|one, other| one.0.cmp(&other.0));
    match refusal(&found) {
        Some(failure) if *scope != DatabaseScope::Readable => Err(failure),
        // A refused table stays in this list, so that a policy that finds it later gets a migration that names the reason.
        _ => Ok(found.into_iter().map(|(name, _)| name).collect()),
    }
}

/// Whether the catalog answered, and refuses this one request.
pub(super) fn is_refusal(failure: &Failure) -> bool {
    failure.class == Class::Permanent || failure.problem.kind() == Some(ProblemKind::CatalogForbids)
}

/// The first refusal, with the names of all refused tables.
fn refusal(found: &[(TableName, Option<Failure>)]) -> Option<Failure> {
    let mut failure = found.iter().find_map(|(_, failure)| failure.clone())?;
    let names: Vec<String> =
        found.iter().filter(|(_, failure)| failure.is_some()).map(|(name, _)| name.to_string()).collect();
    failure.problem.what =
        format!("The catalog lists {}, but refuses access", shortened(&names.join(", "), SHOWN_CHARS));
    failure.problem.next = format!(
        "Check that Skein may read it, and that it is an Iceberg table. A policy can leave a table out with exclude: [{:?}]",
        names[0]
    );
    Some(failure)
}

fn is_tombstone(catalog: &dyn Catalog, listed: &Listed) -> Result<bool, Failure> {
    if let Some(location) = &listed.metadata_location {
        let name = location.rsplit('/').next().unwrap_or(location);
        if !name.starts_with(FIRST_METADATA) {
            return Ok(false);
        }
    }
    // One that is gone by now is none, and will be missed when it is inspected.
    Ok(catalog.load(&listed.name)?.is_some_and(|table| table.tombstone))
}
