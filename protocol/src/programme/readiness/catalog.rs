//! Whether a policy's connections can do what its hand-over needs.

use super::ReadinessFacts;
use super::items::{Gap, open, unknown};
use crate::connection::Connection;

/// Whether source and target are known to be one metastore, in which two tables cannot have the same name.
#[must_use]
pub fn shares_names(source: Option<&Connection>, target: Option<&Connection>) -> bool {
    let Some(Connection::Iceberg(target)) = target else { return false };
    match source {
        Some(Connection::HiveMetastore(source)) => {
            let is_default = source.catalog.as_ref().is_none_or(|name| name.eq_ignore_ascii_case("hive"));
            is_default && target.hive.iter().flat_map(|hive| &hive.uris).any(|uri| source.uris.contains(uri))
        }
        Some(Connection::Glue(source)) => target.glue.as_ref() == Some(&source.catalog()),
        _ => false,
    }
}

pub(super) fn gap(facts: &ReadinessFacts<'_>) -> Option<Gap> {
    let spec = &facts.policy.spec;
    if let Some(Err(refusal)) =
        spec.cutover.as_ref().map(|rules| facts.rules.check_cutover(&spec.source.connection, rules))
    {
        return open(refusal.why);
    }
    let Some(Connection::Iceberg(target)) = facts.target else {
        return unknown(format!("this node has no target {}", spec.target.connection));
    };
    let are_metastores = target.hive.is_some() && matches!(facts.source, Some(Connection::HiveMetastore(_)));
    if spec.renames() && !are_metastores {
        open(
            "a table takes the old name only within one Hive Metastore: choose such a target, or leave cutover.rename out",
        )
    } else if spec.renames() && !shares_names(facts.source, facts.target) {
        unknown("source and target have other addresses or catalogs; the dry run tells whether they are one metastore")
    } else if target.rest.is_some() {
        unknown("not every REST catalog takes the hand-over's tag: cut one small table over first")
    } else {
        None
    }
}
