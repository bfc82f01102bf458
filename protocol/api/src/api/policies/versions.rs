//! Versions of policies that wait for an approval, and the decisions on them. A version's number is its generation.

use std::collections::BTreeMap;

use itertools::Itertools;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::access::Approval;
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::policies::versions::{PolicyVersion, VersionEffect, VersionOutcome};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{Generation, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_model::shown;

use super::diff::PlanDiff;
use crate::api::actions::VersionDecision;

/// The most tables that a sentence names.
const NAMED: usize = 10;

/// A version of a policy that takes effect once it is approved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingVersion {
    /// The policy.
    pub policy: PolicyName,
    /// The team of the version in force.
    pub team: String,
    /// The version's number.
    pub generation: Generation,
    /// The version in force.
    pub replaces: Generation,
    /// Everyone who has applied a part of the change.
    pub authors: Vec<String>,
    /// Their reasons, each as `author: reason`.
    pub reasons: Vec<String>,
    /// When it was applied, in milliseconds since 1970.
    pub applied_at: u64,
    /// How many people must approve it.
    pub wanted: u8,
    /// The approvals so far.
    pub given: Vec<GivenApproval>,
    /// Why the caller may not approve it; null if it waits for the caller.
    pub refused: Option<Problem>,
    /// Whether the caller may reject it.
    pub may_reject: bool,
    /// How it differs from the version in force.
    pub diff: PlanDiff,
    /// The published tables that get new rules from it.
    pub tables: Vec<TableName>,
    /// What its approval would do to the tables. Until then, all of them continue under the version in force.
    pub effects: Vec<AffectedTables>,
}

/// The tables on which the approval of a version has the same effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AffectedTables {
    /// The effect.
    pub effect: VersionEffect,
    /// The source tables.
    pub tables: Vec<TableName>,
    /// The effect and the first tables, in one line.
    pub summary: String,
}

impl AffectedTables {
    /// The effects of a policy's pending version.
    #[must_use]
    pub fn of(state: &State, record: &PolicyRecord) -> Vec<Self> {
        let mut groups: BTreeMap<VersionEffect, Vec<TableName>> = BTreeMap::new();
        for (table, effect) in state.effects_of(record) {
            groups.entry(effect).or_default().push(table.clone());
        }
        Vec::from_iter(groups.into_iter().map(|(effect, tables)| {
            let label = match effect {
                VersionEffect::Added => "New tables, which are planned once it is approved",
                VersionEffect::Replanned => "Unpublished tables that start again with a new plan",
                VersionEffect::Cancelled => "Unpublished tables that are cancelled",
                VersionEffect::NewRules => "Published tables that get new rules",
                VersionEffect::LeftOut => "Published tables that leave the policy",
            };
            let names =
                shown::and_more(tables.iter().take(NAMED).join(", "), tables.len().saturating_sub(NAMED) as u64);
            Self { effect, tables, summary: format!("{label}: {names}") }
        }))
    }
}

/// A version in the history of a policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GenerationRow {
    /// The version's number.
    pub generation: Generation,
    /// Its author; absent if an earlier release has left no trace of that.
    pub applied_by: Option<String>,
    /// When it was applied, in milliseconds since 1970; 0 if the author is unknown.
    pub applied_at: u64,
    /// The author's reason.
    pub reason: String,
    /// What became of it.
    pub outcome: VersionOutcome,
    /// Whether it is the version in force.
    pub is_in_force: bool,
    /// The same in words, with who rejected it and why.
    pub summary: String,
    /// The approvals of this version. One that took effect at once has those of its first approved plan.
    pub approved_by: Vec<GivenApproval>,
    /// Migrations that it created.
    pub created: u32,
}

impl GenerationRow {
    /// Every version of a policy, the newest first.
    #[must_use]
    pub fn all(state: &State, record: &PolicyRecord) -> Vec<Self> {
        let mut created: BTreeMap<Generation, u32> = BTreeMap::new();
        for migration in state.all_migrations_of(record) {
            *created.entry(migration.generation).or_default() += 1;
        }
        Vec::from_iter(record.versions.iter().rev().map(|version| {
            let is_in_force = version.generation == record.generation_in_force();
            Self {
                generation: version.generation,
                applied_by: version.author.clone(),
                applied_at: version.applied_at,
                reason: version.reason.clone(),
                outcome: version.outcome,
                is_in_force,
                summary: outcome_in_words(version, is_in_force),
                approved_by: version.approvals.iter().map(GivenApproval::from).collect(),
                created: created.get(&version.generation).copied().unwrap_or_default(),
            }
        }))
    }
}

fn outcome_in_words(version: &PolicyVersion, is_in_force: bool) -> String {
    let tense = if is_in_force { "in force" } else { "was in force" };
    match (&version.rejection, version.outcome) {
        (Some(rejection), _) => rejected_by(&rejection.by, &rejection.reason),
        (_, VersionOutcome::Unknown) if !is_in_force => "not recorded".to_owned(),
        (_, VersionOutcome::Pending) => "pending".to_owned(),
        (_, VersionOutcome::Replaced) => "replaced while pending".to_owned(),
        (_, VersionOutcome::Exempt) => format!("{tense}; its changes needed no approval"),
        _ => tense.to_owned(),
    }
}

impl PendingVersion {
    /// Names it in a decision.
    #[must_use]
    pub fn decision(&self) -> VersionDecision {
        VersionDecision { policy: self.policy.clone(), generation: self.generation }
    }

    /// Whether the policy has a pending version, and no plan waits or is being made whose approval would include it.
    #[must_use]
    pub fn waits_alone(state: &State, record: &PolicyRecord) -> bool {
        let brings_plan = |table: &Migration| {
            table.is_proposed && (table.phase.is_active() || matches!(table.phase, Phase::Approval | Phase::Committed))
        };
        record.pending().is_some() && !state.all_migrations_of(record).any(brings_plan)
    }
}

/// Says whether a policy's newest version is pending, rejected or in force.
#[must_use]
pub fn version_summary(record: &PolicyRecord) -> String {
    let subject = format!("Version {} of policy {}", record.generation, record.policy.name);
    let state = if let Some(rejection) = record.rejection() {
        format!("was {}", rejected_by(&rejection.by, &rejection.reason))
    } else if let Some(pending) = record.pending() {
        format!("waits for {} approval", if pending.approvals.is_empty() { "an" } else { "another" })
    } else {
        return format!("{subject} is in force.");
    };
    format!("{subject} {state}. Version {} stays in force.", record.generation_in_force())
}

/// Who has rejected a table's plan, or else the newest version of its policy, and why.
#[must_use]
pub fn table_rejection(state: &State, table: &Migration) -> Option<String> {
    plan_rejection(table).or_else(|| version_rejection(state.record_of(table)?))
}

/// Who has rejected a policy's newest version, or else one of its plans, and why.
#[must_use]
pub fn policy_rejection(state: &State, record: &PolicyRecord) -> Option<String> {
    version_rejection(record).or_else(|| {
        let (_, rejected) = state.unfinished_of(&record.policy.name).find(|(phase, _)| *phase == Phase::Cancelled)?;
        plan_rejection(state.migration(*rejected.first()?)?)
    })
}

fn version_rejection(record: &PolicyRecord) -> Option<String> {
    record.rejection()?;
    Some(version_summary(record) + " Apply a corrected version, or the one in force again.")
}

fn plan_rejection(table: &Migration) -> Option<String> {
    let has_ended = matches!(table.phase, Phase::Cancelled | Phase::Paused);
    let mut since_end = table.history.iter().rev().take_while(|item| has_ended && item.phase == table.phase);
    since_end.find_map(|item| match item.event()? {
        HistoryEvent::Rejected { reason, .. } => {
            Some(format!("The plan of {} was {}.", table.dataset, rejected_by(&item.actor, &reason)))
        }
        _ => None,
    })
}

fn rejected_by(approver: &str, reason: &str) -> String {
    if reason.is_empty() { format!("rejected by {approver}") } else { format!("rejected by {approver} ({reason})") }
}

impl GivenApproval {
    /// The approvers, separated by commas.
    #[must_use]
    pub fn names(approvals: &[Self]) -> String {
        approvals.iter().map(|one| &one.by).join(", ")
    }
}

/// One person's approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GivenApproval {
    /// By whom.
    pub by: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
}

impl From<&Approval> for GivenApproval {
    fn from(approval: &Approval) -> Self {
        Self { by: approval.actor.clone(), at_millis: approval.at_millis }
    }
}
