//! A policy's next step, above the whole way from its plans to the retirement of its old tables. Submit leads here.

use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_ledger::Phase;
use skein_model::ids::PolicyName;
use skein_model::problem::Problem;
use skein_model::shown::counted_as;
use skein_node_api::Api;
use skein_node_api::request::deciders::check_decision;
use skein_policy::Approval;
use skein_protocol::api::{Condition, NextStep, PolicyRow};
use skein_protocol::judgement::Judge;
use skein_protocol::stage::TableStage;

use crate::Visitor;
use crate::pages::approvers::who_approves;
use crate::parts::next_step::NextPanel;
use crate::parts::page::policy_address;
use crate::parts::steps::{Progress, Step, steps};

/// The tables of a policy, counted by their judgements.
#[derive(Debug, Default)]
pub(super) struct StageCounts {
    /// Published tables at rest, by their stages.
    pub(super) sound: BTreeMap<TableStage, u64>,
    /// Tables that lack late writes.
    pub(super) lacking_rows: u64,
    /// The remaining tables.
    pub(super) others: BTreeMap<Phase, u32>,
    /// All tables, except for comparisons and abandoned migrations.
    all: BTreeMap<TableStage, u64>,
    /// Tables that are not published yet, by the phase in which they are or have stopped.
    unpublished: BTreeMap<Phase, u64>,
}

impl StageCounts {
    pub(super) fn of(api: &Api, policy: &PolicyName) -> Self {
        api.core.ledger.read(|state| {
            let judge = Judge::new(state, api.core.now());
            let mut counts = Self::default();
            for table in state.migrations_of_policy(policy).filter(|table| !state.is_superseded(table)) {
                let judged = judge.table(table);
                let stage = judged.policy.scans.stage(table).filter(|_| !table.phase.is_abandoned());
                match stage {
                    _ if judged.condition == Condition::MissingRows => counts.lacking_rows += 1,
                    Some(stage) if table.phase == Phase::Committed => *counts.sound.entry(stage).or_default() += 1,
                    _ => *counts.others.entry(table.phase).or_default() += 1,
                }
                let Some(stage) = stage else { continue };
                *counts.all.entry(stage).or_default() += 1;
                if stage == TableStage::Planned {
                    let phase =
                        if table.phase.is_stopped() { table.from.unwrap_or(Phase::Preparation) } else { table.phase };
                    *counts.unpublished.entry(phase).or_default() += 1;
                }
            }
            counts
        })
    }

    /// Tables that are published and not cut over yet.
    pub(super) fn before_cutover(&self) -> u64 {
        self.all.range(TableStage::Copied..TableStage::HandedOver).map(|(_, count)| count).sum()
    }
}

pub(super) fn card(
    api: &Api,
    visitor: &Visitor,
    row: &PolicyRow,
    next: Option<&NextStep>,
    stages: &StageCounts,
) -> Result<Markup, Problem> {
    let (rule, may_approve) = api.core.ledger.read(|state| {
        let Some(record) = state.policies().get(&row.name) else { return Ok::<_, Problem>(Default::default()) };
        let rule = record.readable_approval()?;
        let decides = check_decision(&visitor.caller, record, rule, "approval of a plan").is_ok();
        let is_barred = match record.pending() {
            Some(_) => state.allows_version_approval(record, &visitor.caller.name).is_err(),
            None => rule.not_by_submitter && state.is_author(record, &visitor.caller.name),
        };
        Ok((rule, decides && !is_barred))
    })?;
    let here = policy_address(&row.name);
    let next = next.map(|step| NextPanel { visitor, step, team: &row.owner, here: &here, may_approve });
    Ok(html! { @if next.is_some() || !stages.all.is_empty() { section.card.next-steps aria-labelledby="next" {
        h2 #next { "What happens next" }
        @if let Some(next) = next { (next.render()) }
        @if !stages.all.is_empty() { (steps(&journey(row, rule, stages))) }
    } } })
}

fn journey(row: &PolicyRow, rule: Approval, stages: &StageCounts) -> Vec<Step> {
    let in_phases = |phases: &[Phase]| phases.iter().filter_map(|phase| stages.unpublished.get(phase)).sum::<u64>();
    let copying = in_phases(&[Phase::Ready, Phase::Execution, Phase::Validation, Phase::Commit]);
    let cut_over = stages.all.get(&TableStage::HandedOver).copied().unwrap_or_default();
    let approvers = who_approves(rule, &row.owner, Some(&row.applied_by));
    let all = [
        ("Plan", in_phases(&[Phase::Queued, Phase::Preparation]), "Skein inspects each table and writes its plan."),
        ("Approve", in_phases(&[Phase::Approval]), approvers.as_str()),
        ("Copy and publish", copying, "Rows are copied and checked before readers see the table."),
        (
            "Cut over",
            stages.before_cutover(),
            "Your jobs stop, Skein copies the last changes, and the jobs move to the new tables.",
        ),
        ("Retire", cut_over, "After a probation, each table's Cut-over tab says how to remove its old data."),
    ];
    let first_open = all.iter().position(|(_, tables, _)| *tables > 0).unwrap_or(all.len());
    let mut journey = Vec::new();
    for (place, (title, tables, about)) in all.into_iter().enumerate() {
        let progress = match tables {
            0 if place < first_open => Progress::Done,
            0 => Progress::Later,
            _ => Progress::Now,
        };
        let text =
            html! { @if tables > 0 { strong { (counted_as(tables, "table is", "tables are")) " here. " } } (about) };
        journey.push(Step { title, progress, text });
    }
    journey
}
