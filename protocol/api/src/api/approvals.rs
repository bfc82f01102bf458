//! Plans that wait for an approval, and for whose.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName, TableName};
use skein_model::problem::Problem;

use super::policies::versions::GivenApproval;
use super::{DiffGroup, MigrationRow, PlanDiff};

/// A filter of waiting plans. All given conditions must hold.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ApprovalFilter {
    /// A policy.
    pub policy: Option<PolicyName>,
    /// `key=value`, comma-separated: labels of the policy.
    pub label: Option<String>,
    /// A part of the dataset's, target's or policy's name.
    pub text: Option<String>,
    /// `true`: those that the caller may approve now; `false`: the others.
    pub mine: Option<bool>,
    /// Items on a page.
    pub limit: Option<u32>,
    /// The cursor of the previous page.
    pub cursor: Option<String>,
}

/// A plan that waits.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApprovalRow {
    /// The migration's row; `plan` is the waiting plan.
    pub row: MigrationRow,
    /// The team that the policy belongs to.
    pub team: String,
    /// The caller that applied the policy.
    pub submitted_by: String,
    /// The reasons for the version in force, each as `author: reason`.
    #[serde(default)]
    pub reasons: Vec<String>,
    /// How many people must approve it.
    pub wanted: u8,
    /// The approvals so far.
    pub given: Vec<GivenApproval>,
    /// Why the caller may not approve it; absent where it waits for the caller.
    #[serialize_always]
    pub refused: Option<Problem>,
    /// Whether the caller may reject it: who has approved a plan may still change their mind.
    pub may_reject: bool,
    /// The plan of this dataset that was approved last, if one was: `GET /v1/migrations/{id}/difference` tells what changed since.
    #[serialize_always]
    pub approved_before: Option<Hash256>,
    /// Losses, widenings and assumptions that the plan tells.
    pub notes: u32,
    /// How the target will differ from the source; absent if the node cannot read the plan.
    pub diff: Option<PlanDiff>,
    /// How the plan differs from the one that was approved last; absent if there is none, or if the node cannot read it.
    pub since_approval: Option<PlanDiff>,
    /// The pending version that an approval of this plan also approves. Only a version that was applied with 0.6 has plans.
    pub version: Option<Generation>,
    /// If the plan masks, filters or deduplicates: the tables that the team's scanned jobs compute from its source.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub downstream: Vec<TableName>,
}

impl ApprovalRow {
    /// The table with its `diff`.
    #[must_use]
    pub fn changes(&self) -> Option<DiffGroup> {
        // A round reads only some of the source's rows.
        let rows =
            if self.approved_before.is_some() && self.row.follow.is_some() { None } else { self.row.rows_planned };
        Some(DiffGroup::of_table(&self.row.dataset, &self.row.target, rows, self.diff.clone()?))
    }

    /// The table with its `since_approval`.
    #[must_use]
    pub fn changes_since_approval(&self) -> Option<DiffGroup> {
        Some(DiffGroup::of_table(&self.row.dataset, &self.row.target, None, self.since_approval.clone()?))
    }
}

/// With which plan a migration's present one is compared.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct DifferenceQuery {
    /// Its hash; by default the plan of the dataset that was approved last before the present one.
    pub from: Option<Hash256>,
}
