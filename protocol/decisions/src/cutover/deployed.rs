//! Judges the deployed code, which is that of the base branches: it must not write a new table that is not cut over. The inbox, a revert
//! and an abort all ask here, so it does not matter how the code got there.
//!
//! Say that `main` of a repository has `INSERT INTO lake.shop.orders` in `load.sql`, from an early merge or from a person's commit. Until
//! `shop.orders` is cut over, the inbox names that line. It is right during the probation. After a revert, the writers stay stopped
//! until a scan of the present head of `main` no longer finds it.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::consumers::NAMED_PLACES;
use skein_ledger::cutover::Cutover;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::repositories::{FollowedRepository, RepositoryHeads};
use skein_ledger::{Migration, State};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableName;
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};

use super::groups::awaits_cutover;
use super::pulls::PullFinding;
use crate::repositories::open_cutover;

/// The writers of a [plain abort](is_plain_abort) wait this long for a forge that cannot be asked.
pub const OUTAGE_LIMIT_MILLIS: u64 = 2 * 60 * 1_000;

/// The sources whose new tables only Skein may write. A table that existed before has writers of its own.
fn reserved<'a>(tables: impl Iterator<Item = &'a Migration>) -> BTreeSet<&'a TableName> {
    let is_reserved = |table: &&Migration| table.is_back() && table.first_plan().is_some_and(|plan| !plan.is_change);
    tables.filter(is_reserved).flat_map(Migration::datasets).collect()
}

/// Names the uses of these tables at the last scan, if there are any.
fn wrong_uses(followed: &FollowedRepository, reserved: &BTreeSet<&TableName>) -> Option<String> {
    let reading = followed.reading.as_ref()?;
    let uses = reading.deployed.iter().filter(|one| reserved.contains(&one.table));
    let places: Vec<String> = uses.map(|one| format!("{}:{} ({})", one.file, one.line, one.table)).collect();
    if places.is_empty() {
        return None;
    }
    let places = NameList::first(NAMED_PLACES, &places);
    Some(format!("code on {} uses a new table that is not cut over: {places}", reading.heads.base_branch))
}

/// The problem of each repository whose deployed code has moved too early. It refuses no cut-over, because that is one of its cures.
#[must_use]
pub fn early_moves<'a>(state: &'a State, record: &'a PolicyRecord) -> BTreeMap<&'a str, Problem> {
    let policy = &record.policy.name;
    // Stopped writers do no harm, and their cut-over reports the code that holds it up.
    let are_stopped = open_cutover(state, policy).is_some_and(|cutover| cutover.stopped_at.is_some());
    if are_stopped || record.repositories().is_none() {
        return BTreeMap::new();
    }
    let reserved = reserved(state.all_migrations_of(record).filter(|table| awaits_cutover(state, table)));
    let mut problems = BTreeMap::new();
    for (name, followed) in state.all_followed(policy) {
        if let Some(why) = wrong_uses(followed, &reserved) {
            let next = "undo that on the base branch, or keep those jobs stopped until the cut-over. A write to the new table \
                        pauses its migration";
            problems.insert(name.as_str(), Problem::new(Code::WrongPhase, format!("repository {name}"), why, next));
        }
    }
    problems
}

/// Decides whether a repository lets the writers of a cut-over go back to the old tables. `heads` are those that the forge has now.
///
/// # Errors
/// When its base branch is not scanned at that head, or still needs the new tables.
pub fn check_old_code(
    state: &State,
    cutover: &Cutover,
    repository: &str,
    heads: &RepositoryHeads,
) -> Result<(), PullFinding> {
    // A repository that has left the policy is not scanned, so only its opposite pull request counts.
    let section = state.policies().get(&cutover.policy).and_then(PolicyRecord::repositories);
    let is_named = section.is_some_and(|section| section.include.iter().any(|one| one.name == repository));
    if !is_named || defects::is(Defect::DeployedCodeIgnored) {
        return Ok(());
    }
    let is_scanned = |followed: &&FollowedRepository| {
        followed.reading.as_ref().is_some_and(|reading| reading.heads.base == heads.base)
    };
    let Some(followed) = state.followed(&cutover.policy, repository).filter(is_scanned) else {
        return Err(PullFinding::Obstacle(format!("{} has a commit that is not scanned yet", heads.base_branch)));
    };
    match wrong_uses(followed, &reserved(cutover.migrations(state))) {
        Some(why) => Err(PullFinding::Obstacle(why)),
        None => Ok(()),
    }
}

/// Whether a cut-over was given up, and neither a forge nor a scan has shown a sign of new code. Only then may its writers go on
/// without an answer from the forge.
#[must_use]
pub fn is_plain_abort(state: &State, cutover: &Cutover) -> bool {
    if !cutover.is_aborting() || cutover.problem.is_some() {
        return false;
    }
    let reserved = reserved(cutover.migrations(state));
    let mut repositories = state.all_followed(&cutover.policy);
    repositories.all(|(_, followed)| !followed.is_merged() && wrong_uses(followed, &reserved).is_none())
}
