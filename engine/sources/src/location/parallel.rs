//! Requests to a store that do not depend on each other.

use std::path::PathBuf;

use skein_engine_storage::files::try_side_by_side;
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::{Places, unless_absent};
use skein_model::problem::Problem;

use super::OrUnreadable;

/// The identities of those files that exist, by a request for each.
pub(crate) fn identities(places: &Places, paths: &[PathBuf]) -> Result<Vec<(PathBuf, Identity)>, Problem> {
    let Some(first) = paths.first() else { return Ok(Vec::new()) };
    let found = try_side_by_side(&first.to_string_lossy(), paths, |path| {
        unless_absent(places.identity(path)).or_unreadable(path)
    })?;
    Ok(paths.iter().zip(found).filter_map(|(path, identity)| Some((path.clone(), identity?))).collect())
}
