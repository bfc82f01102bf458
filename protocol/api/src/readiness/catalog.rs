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
        Some(Connection::Glue(source)) => {
            target.glue.as_ref().is_some_and(|glue| glue.is_same_catalog(&source.catalog()))
        }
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

/// The problem of a cut-over from one metadata file, which cannot show whether the table's writers have stopped.
#[must_use]
pub fn source_obstacle(source: Option<&Connection>) -> Option<Problem> {
    let Some(Connection::Iceberg(source)) = source else { return None };
    let file = source.tables_at.as_ref().filter(|place| skein_model::connection::is_metadata_file(place))?;
    let why = format!("the source is the metadata file {file}, which shows no later write to its table");
    let next = "name the table's folder or its catalog in the source connection";
    Some(Problem::new(Code::WrongPhase, "the cut-over", why, next))
}

/// Why no table of these connections can take its source's name.
#[must_use]
pub fn rename_obstacle(source: Option<&Connection>, target: Option<&Connection>) -> Option<Problem> {
    match (source, target) {
        (Some(Connection::HiveMetastore(_)), Some(Connection::Iceberg(target))) if target.hive.is_some() => None,
        (Some(Connection::Glue(_)), Some(Connection::Iceberg(target))) if target.glue.is_some() => None,
        _ => {
            let why = "a table takes the old name only within one Hive Metastore or one Glue catalog";
            let next = "choose such a target, or leave cutover.rename out";
            Some(Problem::new(Code::CutoverFailed, "the cut-over", why, next))
        }
    }
}

pub(super) fn gap(facts: &ReadinessFacts<'_>, migration: Option<MigrationId>) -> Option<Gap> {
    let spec = &facts.policy.spec;
    if let Some(Err(refusal)) =
        spec.cutover.as_ref().map(|rules| facts.rules.check_cutover(&spec.source.connection, rules))
    {
        return open(format!("{}: {}", refusal.why, refusal.next));
    }
    if let Some(problem) = source_obstacle(facts.source) {
        return open(format!("{}: {}", problem.why, problem.next));
    }
    let Some(Connection::Iceberg(target)) = facts.target else {
        return unknown(format!("add the target connection {} to this node's configuration", spec.target.connection));
    };
    if spec.renames()
        && let Some(obstacle) = rename_obstacle(facts.source, facts.target)
    {
        open(format!("{}: {}", obstacle.why, obstacle.next))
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
