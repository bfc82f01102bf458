//! Decides how the clear values leave a table's history once its rows are masked.
//!
//! Suppose that Skein's first copy is snapshot 1, another writer's compaction is snapshot 2, and the round with the mask is
//! snapshot 3. Skein expires snapshot 1 and deletes its files. Snapshot 2 is not Skein's, so the table pauses until its owners
//! have expired it.

use std::collections::BTreeMap;

use skein_ledger::Migration;
use skein_ledger::migration::history::HistoryEvent;
use skein_model::data_plane::{ClearRemains, PurgeRequest};
use skein_model::ids::{MigrationId, Run, TableName};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::round::{HANDOVER_TAG, Output, TagRequest};
use skein_model::shown;

use crate::commit::guest;

const POSTPONING: &str = ". `skein cancel TABLE` puts this off until the next sync";

/// The requests for the tables that a migration has written under `rules`. All files of an abandoned migration have clear values.
#[must_use]
pub fn requests(migration: &Migration, rules: &Plan) -> Vec<PurgeRequest> {
    let Some(masked_from) = first_masked_run(migration) else { return Vec::new() };
    let round = migration.masking_round().filter(|_| migration.is_published());
    let request = |output: Output| {
        let last = match output {
            Output::Target => round.map(|round| round.target_base),
            Output::Rejects => round.map(|round| round.rejects_base),
        };
        guest::purge_request(migration.id, rules, output, masked_from, last)
    };
    [Output::Target, Output::Rejects].into_iter().filter_map(request).collect()
}

/// The run before which a migration's files have clear values, if any must be deleted.
fn first_masked_run(migration: &Migration) -> Option<Run> {
    let round = migration.masking_round().filter(|_| migration.is_published());
    let was_withdrawn =
        || migration.history.iter().any(|item| matches!(item.event(), Some(HistoryEvent::Withdrawn { .. })));
    match (round, migration.first_intent()) {
        _ if migration.phase.is_abandoned() => Some(Run(migration.run.0 + 1)),
        (Some(round), _) => Some(round.run),
        (None, Some(first)) if was_withdrawn() => Some(first.run),
        // It has had its masks from the start, or got them from 0.6, where nobody approved that its history goes.
        (None, _) => None,
    }
}

/// The requests for the tables that a migration wrote under `withdrawn` before a rollback, and that `rules` no longer name.
#[must_use]
pub fn requests_for_former_tables(migration: &Migration, rules: &Plan, withdrawn: &Plan) -> Vec<PurgeRequest> {
    let Some(masked_from) = first_masked_run(migration) else { return Vec::new() };
    let present = requests(migration, rules);
    // The masking round's sequence numbers are those of the present tables, and another table may have this name by now.
    let request = |output| guest::purge_request(migration.id, withdrawn, output, masked_from, None);
    let former = [Output::Target, Output::Rejects].into_iter().filter_map(request);
    former.filter(|old| present.iter().all(|new| new.table_location != old.table_location)).collect()
}

/// The problem of a former table of rejects that its rollback has left in the catalog. Its current rows never get the mask.
#[must_use]
pub fn surviving_rejects(table: &TableName) -> Problem {
    Problem::new(
        Code::ClearValuesRemain,
        format!("{table} has clear values from before its mask"),
        "it is the table of rejects of a copy that was rolled back, and it stayed because others had changed or tagged it",
        "drop that table and delete its files, then run `skein resume TABLE`",
    )
}

/// The problem of a table in which `loader` may have published clear values of a masked column. A person can deny that by the
/// `statement`, which is a property with its value.
#[must_use]
pub fn unmasked_load(table: &TableName, loader: &str, column: &str, statement: &str) -> Problem {
    Problem::new(
        Code::ClearValuesRemain,
        format!("{table} has clear values from before its mask"),
        format!("{loader} has loaded rows into it without the mask of column {column}"),
        format!(
            "add the mask to {loader}, wait until its rows have it, then run `skein resume TABLE`. If its source is retired, \
             mask those rows yourself. If they have no clear values there, set the table's property {statement} instead"
        ),
    )
}

/// The problem of the abandoned copy `id`, whose purge has met `cause`. Its table's name means a later migration by now.
#[must_use]
pub fn of_abandoned(id: MigrationId, target: &TableName, cause: Problem) -> Problem {
    let resume = format!("`skein resume {id}`");
    if cause.code == Code::ClearValuesRemain {
        let next = cause.next.replace(POSTPONING, "").replace("`skein resume TABLE`", &resume);
        return Problem { next, ..cause };
    }
    Problem::new(
        Code::ClearValuesRemain,
        format!("an earlier copy of {target} may have clear values from before its mask"),
        format!("its files cannot be deleted: {}: {}", cause.what, cause.why),
        format!("remove that cause, then run {resume}"),
    )
}

/// The commit that expires Skein's clear snapshots and removes its tag from them. `None` if there is nothing to expire. A snapshot
/// stays while another tag or a branch points at it.
#[must_use]
pub fn expiry(request: &PurgeRequest, remains: &ClearRemains, is_abandoned: bool) -> Option<TagRequest> {
    let head = remains.head.as_ref().filter(|_| !remains.is_gc_disabled)?;
    let expired = guest::expirable_snapshots(request, head, &remains.snapshots, is_abandoned);
    let removes_tag = head.ownership.refs.get(HANDOVER_TAG).is_some_and(|id| expired.contains(id));
    (!expired.is_empty()).then(|| TagRequest {
        connection: request.connection.clone(),
        name: request.name.clone(),
        base: head.metadata_location.clone(),
        properties: BTreeMap::new(),
        tag: None,
        returns_to: None,
        expired,
        removes_tag,
    })
}

/// The problem of a table whose clear values only a person can remove.
#[must_use]
pub fn problem(request: &PurgeRequest, remains: &ClearRemains) -> Option<Problem> {
    let some = |all: &[String]| shown::shortened(&all.join(", "), 400);
    let snapshots = remains.snapshots.iter().map(|snapshot| {
        let head = remains.head.as_ref();
        let main = head.filter(|head| head.version.snapshot == Some(snapshot.id)).map(|_| "main");
        let refs = head.into_iter().flat_map(|head| &head.ownership.refs).filter(|(_, at)| **at == snapshot.id);
        match main.or(refs.map(|(name, _)| name.as_str()).next()) {
            Some(name) => format!("{} (tag or branch {name})", snapshot.id),
            None => snapshot.id.to_string(),
        }
    });
    let snapshots: Vec<String> = snapshots.collect();
    let orphan_files = guest::blocking_orphans(request, remains);
    let (why, remedy) = if remains.is_gc_disabled && !(snapshots.is_empty() && remains.listed_files.is_empty()) {
        let why = format!("gc.enabled=false keeps Skein from removing its history in {}", request.table_location);
        (why, "if no other table or branch uses its files, set gc.enabled=true")
    } else if !snapshots.is_empty() {
        let why = format!("these snapshots are another writer's, or are in use: {}", some(&snapshots));
        (
            why,
            "drop their tags and branches, and expire the other writers' snapshots (in Spark: system.expire_snapshots)",
        )
    } else if !remains.listed_files.is_empty() {
        let why = format!("this table, or another table in its folder, still lists {}", some(&remains.listed_files));
        (
            why,
            "expire the table's earlier snapshots (in Spark: system.expire_snapshots). If a branch or another table lists the \
             files, drop that first",
        )
    } else if !orphan_files.is_empty() {
        let why = format!("another writer has left files that no snapshot lists: {}", some(orphan_files));
        (why, "delete them (in Spark: system.remove_orphan_files)")
    } else {
        return None;
    };
    // Spark's expiry deletes every file that only the expired snapshots list, wherever it is stored.
    let remedy = if request.is_adopted && (!snapshots.is_empty() || !remains.listed_files.is_empty()) {
        "drop the tags and branches from before the mask, and expire the other writers' snapshots without deleting files, as \
         pyiceberg does. Keep gc.enabled=false: Spark's expire_snapshots would delete the adopted files of the source"
    } else {
        remedy
    };
    let next = format!("{remedy}, then run `skein resume TABLE`{POSTPONING}");
    Some(Problem::new(
        Code::ClearValuesRemain,
        format!("{} has clear values from before its mask", request.name),
        why,
        next,
    ))
}
