//! On the leader: makes proposals for stuck tables, one for each cause and change, and accepts those that their policy lets pass.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_agent::{Advice, Stuck};
use skein_ledger::proposals::{
    AgentProposal, MAX_PROPOSAL_TABLES, MAX_PROPOSALS, ProposalKind, ProposalRecord, ProposalState,
};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{MigrationId, PolicyName, Run};
use skein_model::problem::Problem;
use skein_policy::{AutoAccept, EditScope, PolicyChange};
use skein_protocol::api::ProposalBody;
use tokio::time::sleep;

use super::ACTOR;
use super::accept::{self, Acceptor, Present};
use super::workbench::PolicyTables;
use crate::core::Core;

/// Between two searches. Tables of one cause stop within moments of each other, and should share a proposal.
const PAUSE: Duration = Duration::from_secs(1);
/// After work on something has failed.
const RETRY_MILLIS: u64 = 5 * 60 * 1000;
/// Tables of one cause that are read before the other causes get their turn.
const TABLES_AT_ONCE: usize = 50;
/// Lines of each kind of evidence that a proposal keeps.
const MAX_LINES: usize = 12;

/// A stuck migration.
#[derive(Clone)]
struct Stopped {
    run: (MigrationId, Run),
    stuck: Stuck,
}

impl Stopped {
    /// `None` unless a change of the policy can help. Other rules would not reach the rows of a published table.
    fn of(migration: &Migration) -> Option<Self> {
        let problem = migration.problem.as_deref()?;
        if migration.is_settled() || !skein_agent::is_mendable(problem.code) {
            return None;
        }
        let stuck = Stuck { tables: migration.datasets().cloned().collect(), problem: problem.clone() };
        Some(Self { run: (migration.id, migration.run), stuck })
    }
}

/// Work that has failed, and when it may be tried again.
#[derive(Default)]
struct Failures(BTreeMap<String, u64>);

impl Failures {
    async fn attempt(&mut self, core: &Core, what: String, work: impl Future<Output = Result<(), Problem>>) {
        self.0.retain(|_, until| *until > core.now());
        if !self.0.contains_key(&what)
            && let Err(problem) = work.await
        {
            tracing::info!(what, code = %problem.code, why = %problem.why, "the agent tries again later");
            self.0.insert(what, core.now() + RETRY_MILLIS);
        }
    }
}

/// Waits until this node is the steward of some policy, and some table is stuck.
async fn next_turn(core: &Core) {
    loop {
        let has_stuck = |state: &State| {
            state.in_phase(Phase::Quarantined).chain(state.in_phase(Phase::Paused)).any(Migration::is_stuck)
        };
        crate::core::idle::until(core, has_stuck).await;
        sleep(PAUSE).await;
        if core.ledger.read(|state| state.policies().keys().any(|policy| core.is_steward(state, policy))) {
            return;
        }
    }
}

fn open(core: &Core, is_wanted: impl Fn(&ProposalRecord) -> bool) -> Vec<(u64, ProposalRecord)> {
    core.ledger.read(|state| {
        let all = state
            .proposals()
            .iter()
            .filter(|(_, record)| is_wanted(record) && record.state(state) == ProposalState::Open);
        let own = all.filter(|(_, record)| core.is_steward(state, &record.made.policy));
        own.map(|(number, record)| (*number, record.clone())).collect()
    })
}

pub(super) async fn mend_all(core: Arc<Core>) {
    let (mut failures, mut searched) = (Failures::default(), None);
    loop {
        next_turn(&core).await;
        let index = core.ledger.read_at(|index, _| index);
        if searched.replace(index) == Some(index) && failures.0.is_empty() {
            continue;
        }
        let causes: Vec<(_, Vec<Stopped>)> = core.ledger.read(|state| {
            let is_open = |record: &&ProposalRecord| {
                record.made.kind == ProposalKind::Stuck && record.state(state) == ProposalState::Open
            };
            let room = MAX_PROPOSALS - state.proposals().values().filter(is_open).count();
            let tables = |all: Vec<&Migration>| -> Vec<Stopped> {
                all.into_iter().filter_map(Stopped::of).take(MAX_PROPOSAL_TABLES).collect()
            };
            let own = state.unhelped().into_iter().filter(|((policy, _), _)| core.is_steward(state, policy));
            own.map(|(cause, all)| (cause, tables(all))).filter(|(_, all)| !all.is_empty()).take(room).collect()
        });
        for ((policy, cause), all) in causes {
            failures
                .attempt(&core, format!("cause {cause} of policy {policy}"), mend_cause(&core, (&policy, &cause), all))
                .await;
        }
        for (number, record) in open(&core, ProposalRecord::is_certain) {
            let policy = core.ledger.read(|state| core.parsed_policy(state.policies().get(&record.made.policy)?));
            if policy.is_some_and(|policy| {
                policy.spec.agent.as_ref().is_some_and(|agent| agent.accept == AutoAccept::Lossless)
            }) {
                let work = async { accept::accept(&core, (number, &record), Acceptor::Policy).await.map(drop) };
                failures.attempt(&core, format!("proposal {number}"), work).await;
            }
        }
    }
}

/// The tables for which the agent has the same advice.
struct Group {
    advice: Advice,
    runs: Vec<(MigrationId, Run)>,
}

impl Group {
    fn of(mut advice: Advice, stopped: &Stopped) -> Self {
        advice.tables = stopped.stuck.tables.iter().take(1).cloned().collect();
        Self { advice, runs: vec![stopped.run] }
    }

    /// Equal for groups that may be joined.
    fn key(&self) -> String {
        let Advice { summary, effect, body, .. } = &self.advice;
        // A summary may begin with the losses of its own table.
        let summary = body.change.as_ref().map_or_else(|| summary.clone(), PolicyChange::summary);
        format!(
            "{summary} {effect:?} {} {:?}",
            body.doubts.is_empty(),
            body.change.as_ref().map(|change| &change.edits)
        )
    }

    fn join(&mut self, other: Self) {
        let (own, mut body) = (&mut self.advice.body, other.advice.body);
        if let (Some(EditScope::Tables(own)), Some(EditScope::Tables(other))) =
            (own.change.as_mut().map(|one| &mut one.scope), body.change.map(|one| one.scope))
        {
            own.extend(other);
            own.sort();
        }
        own.keeps_policy &= body.keeps_policy;
        own.exchanges.append(&mut body.exchanges);
        let lists = [
            (&mut own.findings, body.findings),
            (&mut own.doubts, body.doubts),
            (&mut own.verified, body.verified),
            (&mut own.unverified, body.unverified),
        ];
        for (lines, more) in lists {
            let new: Vec<String> = more
                .into_iter()
                .filter(|line| !lines.contains(line))
                .take(MAX_LINES.saturating_sub(lines.len()))
                .collect();
            lines.extend(new);
        }
        self.advice.tables.extend(other.advice.tables);
        self.runs.extend(other.runs);
    }

    async fn record(
        mut self,
        core: &Core,
        present: &Present,
        proposal: AgentProposal,
        replaces: Option<u64>,
    ) -> Result<(), Problem> {
        if let Some(change) = &self.advice.body.change {
            self.advice.body.diff = present.changed(core, change)?.0.diff;
            if self.runs.len() > 1 {
                if self
                    .advice
                    .tables
                    .first()
                    .is_some_and(|first| self.advice.summary.starts_with(&format!("{first} loses ")))
                {
                    self.advice.summary.insert_str(0, "among other tables, ");
                }
                let line = format!("It was verified on each of its {} tables.", self.runs.len());
                self.advice.body.verified.retain(|earlier| !earlier.starts_with("It was verified on each"));
                self.advice.body.verified.insert(0, line);
            }
        }
        super::record(core, AgentProposal { runs: self.runs, ..proposal }, Some(self.advice), (replaces, ACTOR))
            .await
            .map(drop)
    }

    async fn of_record(core: &Core, record: &ProposalRecord) -> Result<Self, Problem> {
        let (made, body) = (record.made.clone(), accept::body(core, record).await?);
        Ok(Self {
            advice: Advice {
                summary: made.summary,
                effect: made.effect,
                body,
                tables: made.tables,
                wants_model: made.wants_model,
            },
            runs: made.runs,
        })
    }
}

async fn mend_cause(
    core: &Arc<Core>,
    (policy, cause): (&PolicyName, &String),
    all: Vec<Stopped>,
) -> Result<(), Problem> {
    let present = Present::of(core, policy)?;
    let bench = PolicyTables::of(core, &present.applied);
    let mut groups = BTreeMap::<String, Group>::new();
    let mut away = None;
    for stopped in all.iter().take(TABLES_AT_ONCE) {
        let advice = skein_agent::mend(&bench, &present.text, &stopped.stuck).await;
        match advice.map(|advice| Group::of(advice, stopped)) {
            Ok(group) => match groups.get_mut(&group.key()) {
                Some(earlier) => earlier.join(group),
                None => drop(groups.insert(group.key(), group)),
            },
            Err(failure) => away = Some(failure.problem),
        }
    }
    for (key, mut group) in groups {
        let proposal = AgentProposal {
            cause: cause.clone(),
            ..super::blank(&present.text.policy, ProposalKind::Stuck, &format!("{cause} {key}"), "")
        };
        let has_room = |record: &ProposalRecord| record.made.runs.len() + group.runs.len() <= MAX_PROPOSAL_TABLES;
        let earlier =
            open(core, |record| record.made.key == proposal.key && record.made.model.is_none() && has_room(record))
                .pop();
        if let Some((_, record)) = &earlier {
            let later = std::mem::replace(&mut group, Group::of_record(core, record).await?);
            group.join(later);
        }
        group.record(core, &present, proposal, earlier.map(|(number, _)| number)).await?;
    }
    away.map_or(Ok(()), Err)
}

pub(super) async fn ask_model(core: Arc<Core>) {
    let mut failures = Failures::default();
    loop {
        next_turn(&core).await;
        for (number, record) in open(&core, |record| record.made.wants_model) {
            failures.attempt(&core, format!("the model for proposal {number}"), improve(&core, number, &record)).await;
        }
    }
}

/// Replaces a proposal of the rules with one of the model, for the tables that its edits help. A cause is put to the model once.
async fn improve(core: &Arc<Core>, number: u64, record: &ProposalRecord) -> Result<(), Problem> {
    let (made, present, Some(model)) = (&record.made, Present::of(core, &record.made.policy)?, &core.model) else {
        return Ok(());
    };
    let (bench, mut rest) = (PolicyTables::of(core, &present.applied), Group::of_record(core, record).await?);
    let (all, asked): (Vec<Stopped>, _) = core.ledger.read(|state| {
        let is_same = |other: &&ProposalRecord| {
            (&other.made.policy, &other.made.cause) == (&made.policy, &made.cause) && other.made.model.is_some()
        };
        let asked = state.proposals().values().rfind(is_same).cloned();
        (made.runs.iter().filter_map(|(id, _)| Stopped::of(state.migration(*id)?)).collect(), asked)
    });
    let Some(first) = all.first() else { return Ok(()) };
    let mut answer = ProposalBody::default();
    if let Some(asked) = asked {
        answer = accept::body(core, &asked).await?;
    }
    // A model that was away has not been asked.
    if answer.exchanges.iter().all(|exchange| exchange.reply.is_empty()) {
        answer = skein_agent::mend_with_model(&bench, (model, core.as_ref()), &present.text, &first.stuck).await.body;
    }
    let mut helped: Option<Group> = None;
    for (stopped, change) in all.iter().filter_map(|stopped| Some((stopped, answer.change.as_ref()?))) {
        match (skein_agent::mend_with(&bench, &present.text, &stopped.stuck, change.edits.clone()).await, &mut helped) {
            (Ok(advice), Some(helped)) => {
                helped.advice.effect = helped.advice.effect.max(advice.effect);
                helped.join(Group::of(advice, stopped));
            }
            (Ok(advice), None) => helped = Some(Group::of(advice, stopped)),
            (Err(problem), _) => {
                tracing::debug!(table = %stopped.stuck.tables[0], code = %problem.code, "the model's edits do not help this table")
            }
        }
    }
    let proposal = AgentProposal { model: Some(model.settings.name.clone()), ..made.clone() };
    match helped {
        // The other tables have no proposal now, so the rules make theirs again.
        Some(mut helped) => {
            let body = &mut helped.advice.body;
            answer.doubts.retain(|doubt| !body.doubts.contains(doubt));
            body.doubts.append(&mut answer.doubts);
            body.exchanges = answer.exchanges;
            let key = super::blank(&present.text.policy, ProposalKind::Stuck, &helped.key(), "").key;
            helped.record(core, &present, AgentProposal { key, ..proposal }, Some(number)).await
        }
        None => {
            rest.advice.body.findings.extend(answer.findings.pop().filter(|_| answer.change.is_none()));
            (rest.advice.body.exchanges, rest.advice.wants_model) = (answer.exchanges, false);
            rest.record(core, &present, proposal, Some(number)).await
        }
    }
}
