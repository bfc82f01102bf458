//! Versions of policies that wait for an approval, and the decisions on them. A version's number is its generation.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{Generation, PolicyName, TableName};
use skein_model::problem::Problem;

use super::diff::PlanDiff;
use crate::api::GivenApproval;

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
    /// How many of its unpublished tables are still being planned. Their plans will need an approval too.
    pub planning: u32,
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

/// A pending version, approved or rejected by its number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VersionDecision {
    /// The policy.
    pub policy: PolicyName,
    /// The version that was reviewed.
    pub generation: Generation,
}

/// The result of a decision on a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DecidedVersion {
    /// The policy.
    pub policy: PolicyName,
    /// The version.
    pub generation: Generation,
    /// Why the decision was refused; null if it counts.
    pub refused: Option<Problem>,
    /// The state of the policy afterwards, in sentences.
    pub summary: String,
}

/// Says whether a policy's newest version is pending, rejected or in force.
#[must_use]
pub fn version_summary(record: &PolicyRecord) -> String {
    let subject = format!("Version {} of policy {}", record.generation, record.policy.name);
    let state = if let Some(rejection) = record.rejection() {
        let reason = if rejection.reason.is_empty() { String::new() } else { format!(" ({})", rejection.reason) };
        format!("was rejected by {}{reason}", rejection.by)
    } else if let Some(pending) = record.pending() {
        format!("waits for {} approval", if pending.approvals.is_empty() { "an" } else { "another" })
    } else {
        return format!("{subject} is in force.");
    };
    format!("{subject} {state}. Version {} stays in force.", record.generation_in_force())
}
