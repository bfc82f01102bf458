//! Reverts begin and end. One entry begins all tables of a revert, and its cut-overs stay open until they are back.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::{Applied, Stamp, tasks};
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
            step => step == CutoverStep::Revert,
        });
        self.check_task(table, &Task::Revert, now, interrupts).map(|()| true)
    }

    /// The tables of the same cut-overs that a revert of `named` leaves cut over.
    #[must_use]
    pub fn left_by_revert(&self, named: &BTreeSet<MigrationId>) -> Vec<&Migration> {
        let cutovers = self.cutovers_of(named).into_iter();
        let tables = cutovers.flat_map(|one| one.migrations(self).filter(|table| one.is_last_of(table)));
        tables.filter(|table| !table.is_back() && !named.contains(&table.id)).collect()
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
        !self.is_handed_over() && self.revert_order().is_none()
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

    /// The step after [`CutoverStep::Revert`], once it is due. A revert that every table has refused changed nothing, and ends too.
    #[must_use]
    pub fn after_revert(&self, state: &State) -> Option<CutoverStep> {
        let mut tables = self.reverted_tables(state);
        if tables.clone().all(|table| table.revert_order().is_none()) {
            let has_writers = tables.any(|table| self.is_last_of(table) && table.is_back());
            return Some(if self.settings.has_command && has_writers {
                CutoverStep::SwitchBack
            } else {
                CutoverStep::Done
            });
        }
        tables.all(|table| !table.is_back() && table.task().is_none()).then_some(CutoverStep::Done)
    }

    /// The warning of an unfinished revert, with the tables that are not back.
    #[must_use]
    pub fn revert_warning(&self, state: &State) -> Option<String> {
        let open = self.reverted_tables(state).filter(|table| table.revert_order().is_some());
        let mut names: Vec<String> = open.map(|table| table.dataset.to_string()).collect();
        names.sort();
        let count = shown::counted_as(names.len() as u64, "table is", "tables are");
        let list = shown::shortened(&names.join(", "), 500);
        (!names.is_empty()).then(|| format!("the writers must stay stopped, because {count} not back: {list}"))
    }
}

pub(super) fn requested(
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
    let left = state.left_by_revert(&named);
    if let Some(table) = left.iter().find(|table| table.task() == Some(&Task::Revert)) {
        let why = "an earlier revert has begun to change it, so it cannot stay cut over";
        return Err(Problem::new(Code::WrongPhase, "the revert", why, "name it too").of(&table.dataset));
    }
    let left: Vec<MigrationId> = left.iter().map(|table| table.id).collect();
    let cutovers: Vec<Cutover> = state.cutovers_of(&named).into_iter().cloned().collect();
    for mut cutover in cutovers {
        if !cutover.step.is_reverting() {
            cutover.step = CutoverStep::Revert;
            cutover.turn += 1;
            cutover.began.insert(CutoverStep::Revert, stamp.at_millis);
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
pub(super) fn ended(state: &mut State, stamp: Stamp<'_>, mut cutover: Cutover) {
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
