//! Reverts begin and end. One entry begins all tables of a revert, and its cut-overs stay open until they are back.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use crate::apply::{Applied, Stamp, tasks};
use crate::cutover::{Cutover, CutoverStep};
use crate::entry::Answer;
use crate::migration::history::with_reason;
use crate::migration::{Migration, Phase};
use crate::state::State;
use crate::tasks::{GivenUp, RevertOrder, Task};

impl State {
    /// Whether a revert that names the table must begin its task. In a repeated request, some tables are back or on their way.
    ///
    /// # Errors
    /// `WRONG_PHASE`, if the table cannot be reverted.
    pub fn needs_revert(&self, table: &Migration, now: u64) -> Result<bool, Problem> {
        let cutover = self.cutover_of(table);
        let is_on_its_way = table.task() == Some(&Task::Revert) && table.phase == Phase::Committed;
        if cutover.is_some_and(|cutover| cutover.reverting.contains(&table.id)) && (table.is_back() || is_on_its_way) {
            return Ok(false);
        }
        let interrupts = cutover.is_some_and(|cutover| match cutover.step {
            CutoverStep::HandOver => cutover.migrations(self).any(|table| table.phase != Phase::Committed),
            step => matches!(step, CutoverStep::Merge | CutoverStep::Revert),
        });
        self.check_task(table, &Task::Revert, now, interrupts).map(|()| true)
    }

    /// The tables that a revert of `named` leaves cut over: those of the same cut-overs, and those that their reverts wait for.
    #[must_use]
    pub fn left_by_revert(&self, named: &BTreeSet<MigrationId>) -> Vec<&Migration> {
        let mut left = BTreeMap::new();
        for cutover in self.cutovers_of(named) {
            let own = cutover.migrations(self).filter(|table| cutover.is_last_of(table));
            left.extend(own.chain(cutover.awaited_reverts(self)).map(|table| (table.id, table)));
        }
        left.into_values().filter(|table| !table.is_back() && !named.contains(&table.id)).collect()
    }

    /// Refuses a revert of `named` that leaves out a table which is on neither side, or which shares its pull requests.
    ///
    /// # Errors
    /// `WRONG_PHASE`.
    pub fn allows_split(&self, named: &BTreeSet<MigrationId>) -> Result<(), Problem> {
        let is_in_between = |table: &&Migration| {
            table.task() == Some(&Task::Revert) || table.revert_order().is_some() && table.handover().is_none()
        };
        let left = self.left_by_revert(named);
        let has_commits = |table: &Migration| self.cutover_of(table).is_some_and(|cutover| !cutover.commits.is_empty());
        if let Some(table) = left.iter().find(|table| has_commits(table)) {
            let why = "the same pull requests move the jobs of all tables of its cut-over, so it cannot stay cut over";
            let next = "revert all of them, as with --policy. That is possible only until one is retired";
            return Err(Problem::new(Code::WrongPhase, "the revert", why, next).of(&table.dataset));
        }
        let Some(table) = left.into_iter().find(is_in_between) else { return Ok(()) };
        let why = "an earlier revert has left it between the old and the new table, so it cannot stay cut over";
        Err(Problem::new(Code::WrongPhase, "the revert", why, "name it too").of(&table.dataset))
    }

    /// The last cut-overs of these tables.
    #[must_use]
    pub fn cutovers_of(&self, tables: &BTreeSet<MigrationId>) -> Vec<&Cutover> {
        let cutovers = tables.iter().filter_map(|id| self.cutover_of(self.migration(*id)?));
        BTreeMap::from_iter(cutovers.map(|cutover| (cutover.number, cutover))).into_values().collect()
    }
}

impl Migration {
    /// Whether it is neither handed over nor in an unfinished revert.
    #[must_use]
    pub fn is_back(&self) -> bool {
        !self.is_handed_over()
    }

    /// The problem that keeps it from going back without a person.
    #[must_use]
    pub fn revert_problem(&self) -> Option<&Problem> {
        let following = self.following.as_ref().filter(|following| following.revert.is_some())?;
        let stopped = self.problem.as_deref().filter(|_| self.phase != Phase::Committed);
        following.task_problem.as_deref().or(stopped)
    }
}

impl Cutover {
    fn reverted_tables<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Migration> + Clone {
        self.reverting.iter().filter_map(|id| state.migration(*id))
    }

    /// The tables that its revert still waits for. Some may be those of other cut-overs.
    pub fn awaited_reverts<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Migration> {
        self.reverted_tables(state).filter(|table| table.revert_order().is_some())
    }

    /// The step after [`CutoverStep::Revert`], once it is due. A revert that every table has refused changed nothing, and ends too,
    /// unless a hand-over had failed: that table is on neither side.
    #[must_use]
    pub fn after_revert(&self, state: &State) -> Option<CutoverStep> {
        let mut tables = self.reverted_tables(state);
        let unchanged =
            if self.began.contains_key(&CutoverStep::StopBack) { CutoverStep::SwitchBack } else { CutoverStep::Done };
        if tables.clone().all(|table| table.revert_order().is_none()) {
            return Some(if !self.has_tables_back(state) {
                unchanged
            } else if self.has_code(state) {
                CutoverStep::MergeBack
            } else {
                self.after_merges()
            });
        }
        tables.all(|table| table.handover().is_some() && table.task().is_none()).then_some(unchanged)
    }

    /// Whether its present revert has brought back one of its own tables.
    #[must_use]
    pub fn has_tables_back(&self, state: &State) -> bool {
        self.reverted_tables(state).any(|table| self.is_last_of(table) && table.is_back())
    }

    /// Whether a revert that is requested now begins with the command's `stop`. Without repositories it never does, because a program
    /// that was written for 0.6 need not start the writers in its action `revert`.
    #[must_use]
    pub fn stops_for_revert(&self, state: &State) -> bool {
        self.step == CutoverStep::Done && self.settings.has_command && state.follows_repositories(&self.policy)
    }

    /// The warning of an unfinished revert, with the tables that are not back.
    #[must_use]
    pub fn revert_warning(&self, state: &State) -> Option<String> {
        let mut names: Vec<String> = self.awaited_reverts(state).map(|table| table.dataset.to_string()).collect();
        names.sort();
        let count = shown::counted_as(names.len() as u64, "table is", "tables are");
        let list = shown::shortened(&names.join(", "), 500);
        (!names.is_empty()).then(|| format!("the writers must stay stopped, because {count} not back: {list}"))
    }
}

pub(in crate::apply) fn requested(
    state: &mut State,
    stamp: Stamp<'_>,
    migrations: &[MigrationId],
    given_up: &BTreeMap<MigrationId, GivenUp>,
    reason: &str,
) -> Applied {
    let named: BTreeSet<MigrationId> = migrations.iter().copied().collect();
    let mut due = Vec::new();
    for id in &named {
        if state.needs_revert(state.existing(*id)?, stamp.at_millis)? {
            due.push(*id);
        }
    }
    state.allows_split(&named)?;
    let left: Vec<MigrationId> = state.left_by_revert(&named).iter().map(|table| table.id).collect();
    let cutovers: Vec<Cutover> = state.cutovers_of(&named).into_iter().cloned().collect();
    for mut cutover in cutovers {
        if cutover.step == CutoverStep::Merge {
            cutover.problem = None;
        }
        if !cutover.step.is_reverting() {
            cutover.step = if cutover.stops_for_revert(state) { CutoverStep::StopBack } else { CutoverStep::Revert };
            cutover.turn += 1;
            cutover.began.insert(cutover.step, stamp.at_millis);
        }
        cutover.reverting.extend(&named);
        state.cutovers.insert(cutover.number, cutover);
    }
    drop_orders(state, stamp, &left);
    for id in due {
        let given_up = given_up.get(&id).copied();
        state.change(id, stamp, |migration| {
            migration.following.get_or_insert_default().revert = Some(RevertOrder { given_up });
            None
        });
        let consent = given_up.map(|consent| {
            let tag = consent.tag().map(|(tag, _)| format!(", which stay under the tag {tag}")).unwrap_or_default();
            with_reason(
                &format!("its later writes are given up, with {}{tag}", shown::counted(consent.rows, "row")),
                reason,
            )
        });
        tasks::request_round(state, stamp, id, &Task::Revert, consent.as_deref().unwrap_or(reason));
    }
    Ok(Answer::Applied)
}

fn drop_orders(state: &mut State, stamp: Stamp<'_>, tables: &[MigrationId]) {
    for id in tables {
        if state.migration(*id).is_some_and(|table| table.revert_order().is_some()) {
            state.change(*id, stamp, |migration| {
                migration.following.get_or_insert_default().revert = None;
                None
            });
        }
    }
}

/// Returns a cut-over to the step that its revert interrupted. An unfinished hand-over goes on with the tables that stay.
pub(in crate::apply) fn ended(state: &mut State, stamp: Stamp<'_>, mut cutover: Cutover) {
    drop_orders(
        state,
        stamp,
        &Vec::from_iter(cutover.tables.iter().copied().filter(|id| cutover.reverting.contains(id))),
    );
    let goes_on =
        !cutover.began.contains_key(&CutoverStep::Done) && cutover.migrations(state).any(Migration::is_handed_over);
    cutover.step = if goes_on { CutoverStep::HandOver } else { CutoverStep::Done };
    cutover.began.entry(cutover.step).or_insert(stamp.at_millis);
    cutover.turn += 1;
    cutover.problem = None;
    cutover.reverting.clear();
    state.cutovers.insert(cutover.number, cutover);
}
