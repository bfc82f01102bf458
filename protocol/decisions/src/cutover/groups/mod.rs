//! Finds the tables that jobs connect: those that must be cut over together, and those that are computed from one another.
//!
//! A job is a file with the scripts that it runs. The hash maps here are only looked into, so no result depends on their order.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use itertools::Itertools;
use skein_ledger::consumers::{ConsumerState, NAMED_PLACES, ScannedRepository, VIEWS_REPOSITORY};
use skein_ledger::{Migration, State};
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};

use crate::repositories::ScanInputs;

/// The refusal of a cut-over of `tables` that would leave some tables of a group behind.
///
/// Only the fleet's own pull requests move whole jobs. Without `repositories`, people choose which edits they merge.
#[must_use]
pub fn split_group(state: &State, policy: &PolicyName, tables: &[MigrationId]) -> Option<Problem> {
    splits(state, policy, tables).first().map(GroupSplit::problem).or_else(|| split_pull(state, policy))
}

/// A pull request is merged as a whole, so all tables that it moves are one group.
///
/// An open cut-over narrows Skein's edits to its own tables, but Skein cannot take edits out of a branch to which people have
/// committed. Only a scan of the narrowed inputs shows that, so edits that can still be taken out refuse no request.
fn split_pull(state: &State, policy: &PolicyName) -> Option<Problem> {
    let record = state.policies().get(policy).filter(|record| record.repositories().is_some())?;
    let inputs = ScanInputs::of(state, record);
    let waiting = state.all_migrations_of(record).filter(|table| awaits_cutover(state, table));
    let staying: BTreeSet<&TableName> =
        waiting.flat_map(Migration::datasets).filter(|name| !inputs.moving.contains(name)).collect();
    if staying.is_empty() {
        return None;
    }
    let open = state.reviewed_commits(policy);
    for (repository, scan, followed) in state.followed_scans(policy) {
        if !open.contains_key(repository) || !inputs.is_current(Some(followed)) {
            continue;
        }
        let mut moved = scan.consumers.iter().filter(|one| one.state == ConsumerState::Moved);
        if let Some(one) = moved.find(|one| staying.contains(&one.table)) {
            let why = format!(
                "with its pull request, {repository}: {} uses the new table of {}, which stays behind",
                one.file, one.table
            );
            let next = "take that edit out of the branch. Or end the cut-over with --abort, and request one that has this table too";
            return Some(Problem::new(Code::WrongPhase, "the cut-over", why, next));
        }
    }
    None
}

/// Those of `tables` whose group has a table outside them. The others can be cut over without them.
#[must_use]
pub fn split_tables(state: &State, policy: &PolicyName, tables: &[MigrationId]) -> BTreeMap<MigrationId, Problem> {
    let mut problems = BTreeMap::new();
    for split in splits(state, policy, tables) {
        let problem = split.problem();
        problems.extend(split.chosen.iter().map(|table| (table.id, problem.clone().of(&table.dataset))));
    }
    problems
}

/// A group of which a cut-over has only some tables.
struct GroupSplit<'a> {
    repository: &'a str,
    /// A job that uses tables of both parts.
    job: &'a str,
    chosen: Vec<&'a Migration>,
    missing: Vec<&'a Migration>,
}

impl GroupSplit<'_> {
    fn problem(&self) -> Problem {
        let missing: Vec<String> = self.missing.iter().map(|table| table.dataset.to_string()).sorted().collect();
        let why = format!(
            "tables that share a job move together, and the job {}: {} ties its tables to {}",
            self.repository,
            self.job,
            NameList::first(NAMED_PLACES, &missing)
        );
        let next = "request a cut-over that has these tables too. End an open one with --abort first";
        Problem::new(Code::WrongPhase, "the cut-over", why, next)
    }
}

/// Joins the tables of each job in one pass over the uses.
///
/// Say that `x.sql` uses the tables a and b, `y.sql` uses b and c, and `z.sql` uses d. The groups are {a, b, c} and {d}. A cut-over
/// of a and d splits the first one at `x.sql`, and lacks b and c.
fn splits<'a>(state: &'a State, policy: &PolicyName, tables: &[MigrationId]) -> Vec<GroupSplit<'a>> {
    let Some(record) = state.policies().get(policy).filter(|record| record.repositories().is_some()) else {
        return Vec::new();
    };
    let chosen: BTreeSet<&MigrationId> = tables.iter().collect();
    let open: Vec<&Migration> = state.all_migrations_of(record).filter(|table| awaits_cutover(state, table)).collect();
    let is_chosen: Vec<bool> = open.iter().map(|table| chosen.contains(&table.id)).collect();
    if !is_chosen.contains(&false) {
        return Vec::new();
    }
    let mut positions: HashMap<&TableName, usize> = HashMap::new();
    for (position, table) in open.iter().enumerate() {
        positions.extend(table.datasets().map(|dataset| (dataset, position)));
    }

    let mut parents: Vec<usize> = (0..open.len()).collect();
    let mut borders = Vec::new();
    for ScannedRepository { repository, scan, .. } in scans_of_jobs(state, policy) {
        let mut first_tables: HashMap<&String, usize> = HashMap::new();
        for one in &scan.consumers {
            let Some(&own) = positions.get(&one.table) else { continue };
            for job in one.jobs() {
                let first = *first_tables.entry(job).or_insert(own);
                let own_root = root(&mut parents, own);
                let first_root = root(&mut parents, first);
                parents[own_root] = first_root;
                if own_root != first_root && is_chosen[own] != is_chosen[first] {
                    borders.push((own, GroupSplit { repository, job, chosen: Vec::new(), missing: Vec::new() }));
                }
            }
        }
    }

    let mut by_root = BTreeMap::new();
    for (position, split) in borders {
        by_root.entry(root(&mut parents, position)).or_insert(split);
    }
    for (position, table) in open.into_iter().enumerate() {
        match by_root.get_mut(&root(&mut parents, position)) {
            Some(split) if is_chosen[position] => split.chosen.push(table),
            Some(split) => split.missing.push(table),
            None => {}
        }
    }
    by_root.into_values().collect()
}

/// The table that stands for a table's group. It shortens the path on its way.
fn root(parents: &mut [usize], mut position: usize) -> usize {
    while parents[position] != position {
        parents[position] = parents[parents[position]];
        position = parents[position];
    }
    position
}

/// Whether a table is still to be cut over, now or once it is published.
pub(super) fn awaits_cutover(state: &State, table: &Migration) -> bool {
    let is_view = table.has_problem(Code::NotATable) && !table.is_published();
    let has_ended = table.is_handed_over() || table.phase.is_abandoned() || state.is_superseded(table);
    !has_ended && !is_view && !table.compares && table.left_out().is_none()
}

fn scans_of_jobs<'a>(state: &'a State, policy: &PolicyName) -> impl Iterator<Item = &'a ScannedRepository> + use<'a> {
    state.repositories(policy).filter(|one| one.repository != VIEWS_REPOSITORY)
}

/// The scans of all policies of a team.
pub fn scans_of_team<'a>(state: &'a State, team: &'a str) -> impl Iterator<Item = &'a ScannedRepository> {
    let own = state.policies().values().filter(move |record| record.policy.owner == team);
    own.flat_map(|record| scans_of_jobs(state, &record.policy.name))
}

/// The tables that the jobs of its team compute from a table, whatever its rules. For many tables, keep one [`TableFlow`].
#[must_use]
pub fn downstream(state: &State, table: &Migration) -> Vec<TableName> {
    let Some(record) = state.record_of(table) else { return Vec::new() };
    TableFlow::of(state, &record.policy.owner).downstream(table.datasets())
}

/// Which tables each job of a team reads and writes.
///
/// A scan has only the tables of its policy. If the scan of `shop` says that `daily.sql` reads `shop.users`, and that of `mart`
/// that the same file of the same repository writes `mart.buyers`, then `mart.buyers` is downstream of `shop.users`.
#[derive(Debug, Default)]
pub struct TableFlow {
    /// The positions in `written` of the jobs that read each table.
    readers: HashMap<TableName, Vec<usize>>,
    written: Vec<BTreeSet<TableName>>,
}

impl TableFlow {
    /// Reads each of the team's scans once.
    #[must_use]
    pub fn of(state: &State, team: &str) -> Self {
        let mut flow = Self::default();
        let mut positions = HashMap::new();
        for ScannedRepository { repository, scan, .. } in scans_of_team(state, team) {
            for one in &scan.consumers {
                for job in one.jobs() {
                    let position = *positions.entry((repository, job)).or_insert_with(|| {
                        flow.written.push(BTreeSet::new());
                        flow.written.len() - 1
                    });
                    if one.writes {
                        flow.written[position].insert(one.table.clone());
                    } else {
                        flow.readers.entry(one.table.clone()).or_default().push(position);
                    }
                }
            }
        }
        flow
    }

    /// The other tables that are computed from `sources`, directly or through further tables, by name.
    pub fn downstream<'a>(&'a self, sources: impl IntoIterator<Item = &'a TableName>) -> Vec<TableName> {
        let sources = BTreeSet::from_iter(sources);
        let mut reached = sources.clone();
        let mut visited_jobs = BTreeSet::new();
        let mut open = Vec::from_iter(sources.iter().copied());
        while let Some(table) = open.pop() {
            for job in self.readers.get(table).into_iter().flatten() {
                if visited_jobs.insert(*job) {
                    open.extend(self.written[*job].iter().filter(|written| reached.insert(written)));
                }
            }
        }
        reached.difference(&sources).copied().cloned().collect()
    }
}
