//! Whether a policy's connections can do what its hand-over needs.

use skein_model::connection::{Ability, Connection};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};

use super::ReadinessFacts;
use super::items::{Gap, open, unknown};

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

/// The problem of a cut-over that would fail after the writers have stopped, because its catalog takes no commits.
#[must_use]
pub fn commit_obstacle(commits: &Ability) -> Option<Problem> {
    let Ability::Missing(why) = commits else { return None };
    let why = format!("the catalog takes no commit to the table, so it cannot record the cut-over: {why}");
    let next = "grant the right to change the table, or migrate it into another catalog";
    Some(Problem::new(Code::WrongPhase, "the cut-over", why, next))
}

pub(super) fn gap(facts: &ReadinessFacts<'_>, migration: Option<MigrationId>) -> Option<Gap> {
    let spec = &facts.policy.spec;
    if let Some(Err(refusal)) =
        spec.cutover.as_ref().map(|rules| facts.rules.check_cutover(&spec.source.connection, rules))
    {
        return open(format!("{}: {}", refusal.why, refusal.next));
    }
    let Some(Connection::Iceberg(target)) = facts.target else {
        return unknown(format!("add the target connection {} to this node's configuration", spec.target.connection));
    };
    let are_metastores = target.hive.is_some() && matches!(facts.source, Some(Connection::HiveMetastore(_)));
    if spec.renames() && !are_metastores {
        open(
            "a table takes the old name only within one Hive Metastore: choose such a target, or leave cutover.rename out",
        )
    } else if spec.renames() && !shares_names(facts.source, facts.target) {
        unknown(
            "source and target have different addresses or catalogs: `skein cutover --dry-run` shows whether they are one metastore",
        )
    } else if target.rest.is_some() {
        let check = format!("`skein connections check {} --database NAME`", spec.target.connection);
        match migration.and_then(|id| facts.commits.get(&id)) {
            Some(Ability::Present) => None,
            Some(Ability::Missing(why)) => {
                open(format!("the catalog refuses commits ({why}): grant Skein the right to change the table"))
            }
            Some(Ability::Unknown(why)) => {
                unknown(format!("it is not known whether the catalog accepts commits ({why}): run {check}"))
            }
            None => {
                unknown(format!("Skein checks the catalog once the table is published. To check it now, run {check}"))
            }
        }
    } else {
        None
    }
}
