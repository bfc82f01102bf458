//! The properties that the judgements of any state must have. They are checked against the ledger, never against the judge.

use std::collections::{BTreeMap, BTreeSet};

use skein_decisions::machine::{Step, next};
use skein_ledger::cutover::CutoverSettings;
use skein_ledger::fold::{Fold, Proposal};
use skein_ledger::{Answer, Entry, Migration, State};
use skein_model::ids::MigrationId;

use crate::api::{ListState, NextKind, Verb};
use crate::judgement::{Judge, Judgement};
use crate::programme::waiting;

/// What the check of one state has found.
#[derive(Debug, Default)]
pub struct JudgementCheck {
    /// The properties that do not hold.
    pub violations: Vec<String>,
    /// The names of the conditions that its tables are in.
    pub conditions: BTreeSet<&'static str>,
    /// The names of the actions that were tried.
    pub actions: BTreeSet<&'static str>,
}

impl JudgementCheck {
    /// Checks the state after the entry with this index. Trying an action copies the state, so only one table of each
    /// condition has its actions tried, and the index chooses which.
    #[must_use]
    pub fn of(state: &State, index: u64, now: u64) -> Self {
        let mut check = Self::default();
        let items = waiting(state, &Vec::from_iter(state.policies().values()), now);
        let inbox: BTreeSet<MigrationId> = items.iter().flat_map(|item| item.migrations.iter().copied()).collect();
        let judge = Judge::new(state, now);
        let mut alike: BTreeMap<_, Vec<Judgement<'_>>> = BTreeMap::new();
        for table in state.migrations().values() {
            let judged = judge.table(table);
            let is_in_inbox = inbox.contains(&table.id);
            if is_in_inbox != (judged.condition.list_state() == ListState::Attention) {
                check.violate(&judged, "the inbox and the attention list disagree");
            }
            if waits_for_person(state, table, now) && !is_in_inbox {
                check.violate(&judged, "it waits for a person, and is not in the inbox");
            }
            if goes_on_alone(state, table) && is_in_inbox {
                check.violate(&judged, "it goes on alone, and is in the inbox");
            }
            check.conditions.insert(judged.condition.as_str());
            alike.entry(judged.condition).or_default().push(judged);
        }
        for tables in alike.values() {
            check.try_actions(&tables[usize::try_from(index).unwrap_or(0) % tables.len()], index);
        }
        check
    }

    fn try_actions(&mut self, judged: &Judgement<'_>, index: u64) {
        for action in judged.actions() {
            self.actions.insert(action.verb.as_str());
            let proposal = Proposal {
                session: 0,
                sequence: 1,
                at_millis: judged.now,
                actor: "another person".to_owned(),
                entry: entry_of(judged.state, action.verb, judged.table),
                traffic: None,
            };
            let answer = judged.state.clone().apply(index + 1, &proposal);
            if matches!(answer, Answer::Refused(_) | Answer::Partly(_)) {
                self.violate(judged, &format!("it offers {}, and the ledger answers {answer:?}", action.verb));
            }
        }
        let is_incomplete = judged.table.lacks_rows() || judged.table.lost_partitions().is_some();
        if is_incomplete && judged.next_step().is_some_and(|step| step.kind == NextKind::Retire) {
            self.violate(judged, "it lacks rows, and its step is the retirement");
        }
    }

    fn violate(&mut self, judged: &Judgement<'_>, what: &str) {
        let Judgement { table, condition, .. } = judged;
        self.violations.push(format!("one-judgement: {} ({}, {condition}): {what}", table.dataset, table.phase));
    }
}

/// Whether a table is short of its goal, and neither its owner nor the driver of its cut-over has a step towards it.
fn waits_for_person(state: &State, table: &Migration, now: u64) -> bool {
    let phase = table.phase;
    let has_no_step = matches!(next(table, now), Step::Wait | Step::Collect) && !phase.is_active();
    if has_no_step && !phase.is_success() && !phase.is_abandoned() {
        return !table.has_problem(skein_model::problem::Code::NotATable);
    }
    match state.cutover_of(table).filter(|cutover| !cutover.step.is_end()) {
        _ if !table.is_published() => false,
        Some(cutover) => phase.is_success() && cutover.waits_for().is_some(),
        None if table.lacks_rows() || table.lost_partitions().is_some() => true,
        None => table.held() > 0 && table.left_out().is_none() && !table.is_handed_over(),
    }
}

/// Whether a first copy is under way, and the fleet has all that it needs.
fn goes_on_alone(state: &State, table: &Migration) -> bool {
    let is_hindered =
        state.outage_of(table).is_some() || state.stranded(table).is_some() || state.has_missing_documents();
    table.phase.is_active() && table.committed_at.is_none() && !is_hindered
}

/// The entry that a node records for an action.
fn entry_of(state: &State, verb: Verb, table: &Migration) -> Entry {
    let migrations = vec![table.id];
    let reason = "a test".to_owned();
    let items = vec![(table.id, table.plan_hash().unwrap_or_default())];
    let teams = table.open_review().iter().flat_map(|review| review.awaited.keys()).cloned().collect();
    match (verb, verb.action(), verb.task()) {
        (_, Some(action), _) => Entry::Requested { migrations, request: action.into(), reason },
        (_, _, Some(task)) => Entry::TaskRequested { migrations, task, reason },
        (Verb::Sync, ..) => Entry::SyncRequested { migrations, only_settled: false },
        (Verb::CutOver, ..) => Entry::CutoverRequested { migrations, settings: CutoverSettings::default(), reason },
        (Verb::Revert, ..) => {
            // Tables that share pull requests go back only together, and the console's button names them all.
            let shared = state.cutover_of(table).filter(|cutover| !cutover.commits.is_empty());
            let migrations = shared.map_or(migrations, |cutover| cutover.tables.clone());
            Entry::RevertRequested { migrations, given_up: BTreeMap::new(), reason }
        }
        (Verb::Reject, ..) => Entry::Rejected { items, reason, teams },
        _ => Entry::Approved { items, reason, teams },
    }
}
