//! Requests to a store that do not depend on each other.

use std::io::ErrorKind;
use std::path::PathBuf;

use skein_engine_storage::files::try_side_by_side;
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::places::Places;
use skein_model::problem::Problem;

use super::unreadable;

/// The identities of those files that exist, by a request for each.
pub(crate) fn identities(places: &Places, paths: &[PathBuf]) -> Result<Vec<(PathBuf, Identity)>, Problem> {
    let Some(first) = paths.first() else { return Ok(Vec::new()) };
    let found = try_side_by_side(&first.to_string_lossy(), paths, |path| match places.identity(path) {
        Ok(identity) => Ok(Some((path.clone(), identity))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unreadable(path, &error)),
    })?;
    Ok(found.into_iter().flatten().collect())
}
