//! Policies: checked, planned, applied, listed.

pub(super) mod diff;
pub(super) mod versions;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::Phase;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName, TableName};
use skein_model::plan::{Planned, TargetColumn};
use skein_model::problem::Problem;
use skein_policy::{PolicyError, UnusedMask};

/// The answer to a lint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LintAnswer {
    /// The policy's name, where the document is valid.
    pub policy: Option<PolicyName>,
    /// Every error, in the order of the document.
    pub errors: Vec<PolicyError>,
    /// Likely mistakes in a valid document.
    pub warnings: Vec<String>,
}

impl LintAnswer {
    /// Checks a document.
    #[must_use]
    pub fn of(text: &str) -> Self {
        match skein_policy::parse(text) {
            Ok(policy) => {
                Self { warnings: policy.spec.warnings(), policy: Some(policy.metadata.name), errors: Vec::new() }
            }
            Err(errors) => Self { policy: None, errors, warnings: Vec::new() },
        }
    }
}

/// One line of the answer to a plan request (newline-delimited JSON, in the order in which plans are made).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PlanLine {
    /// The first line: what was selected.
    Selected {
        /// Number of datasets.
        datasets: u32,
        /// Datasets that an applied generation has published or is publishing already; nothing is planned for them.
        settled: u32,
        /// Datasets for which the policy changes nothing: they keep the plans, approvals and batches that they have.
        #[serde(default)]
        unchanged: u32,
        /// Whether applying the policy makes a new generation of an existing one.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        revises: bool,
        /// Likely mistakes in the policy, dropped masks first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
        /// Published tables that lack the policy's rules or target, or keep clear values of a masked column.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        published: Vec<skein_decisions::round::drift::PublishedTable>,
        /// The masks that match no selected table. Each also has a warning.
        #[serde(default, rename = "unusedMasks", skip_serializing_if = "Vec::is_empty")]
        unused_masks: Vec<UnusedMask>,
        /// How the document differs from the version in force, if it would wait for an approval.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pending: Option<diff::PlanDiff>,
    },
    /// One dataset.
    Dataset(Box<PlannedDataset>),
    /// A published table that is behind its source. Only sent if the query asks for `lag`.
    Behind(super::BehindTable),
    /// What should hold before the cut-over. Only sent if the query asks for `readiness`.
    Readiness {
        /// The list.
        items: Vec<crate::readiness::ReadinessItem>,
    },
    /// A failure that ends the answer.
    Failed(Problem),
    /// The last line.
    End(PlanTotals),
}

/// A plan as `plan` shows it; nothing was recorded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedDataset {
    /// The plan or the refusal.
    pub planned: Planned,
    /// The plan's hash; absent for a refusal.
    pub hash: Option<Hash256>,
    /// Estimated seconds of one slot.
    pub estimated_seconds: u64,
    /// Bytes that `strategy: adopt` would not copy.
    pub adoptable_bytes: u64,
    /// How the target will differ from the source; absent for a refusal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diff: Option<diff::PlanDiff>,
    /// If the plan masks, filters or deduplicates: the tables that the team's scanned jobs compute from its source.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub downstream: Vec<TableName>,
}

/// The query for a plan's source files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PlanFilesQuery {
    /// How many files to skip.
    pub offset: u32,
}

/// Up to 10,000 consecutive source files of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanFiles {
    /// The plan's hash. If it changes between two requests, the table was planned again.
    pub plan: Hash256,
    /// The number of all of its source files.
    pub total: u64,
    /// The files from the offset on.
    pub files: Vec<skein_model::source::SourceFile>,
}

/// The query of a preview.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PreviewQuery {
    /// For a policy: one of its tables; by default the first.
    pub dataset: Option<TableName>,
    /// How many rows, 1 to 100; by default 10.
    pub rows: Option<u32>,
}

/// Sample rows of a table before and after a policy's rules. Duplicates are not removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RowsPreview {
    /// The source table; of a merge, the first.
    pub dataset: TableName,
    /// The target table.
    pub target: TableName,
    /// The source's columns.
    pub source_columns: Vec<skein_model::source::SourceColumn>,
    /// The target's columns.
    pub target_columns: Vec<TargetColumn>,
    /// Rows on which the rules were tried.
    pub read: u64,
    /// How many of them break a rule.
    pub broken: u64,
    /// Some of them; up to half are ones that break a rule.
    pub rows: Vec<skein_model::plan::trial::TrialRow>,
}

/// A column of a preview, with its positions among the source's and the target's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreviewColumn {
    /// Its name, with what happens to it.
    pub label: String,
    /// None if it is new.
    pub before: Option<usize>,
    /// None if it is dropped.
    pub after: Option<usize>,
}

impl RowsPreview {
    /// The target's columns, then the dropped ones.
    #[must_use]
    pub fn columns(&self) -> Vec<PreviewColumn> {
        let kept = self.target_columns.iter().enumerate().map(|(after, column)| {
            let (source, name) = (column.origin.source_column(), &column.name);
            let label = match source {
                None => format!("{name} (new)"),
                Some(source) if source != name => format!("{name} (was {source})"),
                Some(_) => name.clone(),
            };
            PreviewColumn {
                label,
                before: self.source_columns.iter().position(|one| Some(one.name.as_str()) == source),
                after: Some(after),
            }
        });
        let mut all: Vec<PreviewColumn> = kept.collect();
        for (before, column) in self.source_columns.iter().enumerate() {
            if all.iter().all(|known| known.before != Some(before)) {
                all.push(PreviewColumn {
                    label: format!("{} (dropped)", column.name),
                    before: Some(before),
                    after: None,
                });
            }
        }
        all
    }

    /// What the sample showed, in a sentence.
    #[must_use]
    pub fn summary(&self) -> String {
        let sample = skein_model::shown::counted(self.read, "sampled row");
        let verdict = match self.broken {
            0 => format!("No rule fails on {sample}"),
            broken => format!("A rule fails on {} of {sample}", skein_model::shown::number(broken)),
        };
        format!("{verdict}. The sample keeps duplicates.")
    }
}

/// Totals over planned datasets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanTotals {
    /// Datasets that can be migrated.
    pub ready: u32,
    /// Datasets that are refused.
    pub refused: u32,
    /// Datasets that are settled already.
    pub settled: u32,
    /// Datasets for which the policy changes nothing.
    pub unchanged: u32,
    /// Rows by the footers, where they are known.
    pub rows: u64,
    /// Ready datasets that `rows` leaves out, because their files do not count their rows.
    pub uncounted: u32,
    /// Bytes of the sources.
    pub bytes: u64,
    /// Estimated seconds of one slot.
    pub seconds: u64,
    /// The same estimate in milliseconds.
    pub millis: u64,
    /// Bytes that `strategy: adopt` would not copy.
    pub adoptable_bytes: u64,
}

/// The query of `POST /v1/policies`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ApplyQuery {
    /// The reason, for the approvers and the audit log.
    pub reason: String,
    /// The base of a document without `metadata.baseVersion`. With 0, any document is refused if its name is taken.
    pub base_version: Option<u32>,
}

/// The changes that others have made to a policy since an edit of it began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EditConflict {
    /// The changes, and a warning for each value that the edit changes too.
    pub changes: diff::PlanDiff,
    /// The edit with these changes and the present version as its base, in YAML. Where both changed a value, it has the edit's.
    pub merged: Option<String>,
}

/// The answer to an apply.
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApplyAnswer {
    /// The policy.
    pub policy: PolicyName,
    /// Its generation.
    pub generation: Generation,
    /// False when the document and its datasets were applied before, as they are.
    pub changed: bool,
    /// Migrations that were created.
    pub created: u32,
    /// Migrations of earlier generations that were cancelled.
    pub superseded: u32,
    /// Migrations of earlier generations that are not superseded: their targets are published or about to be, or nothing changes for
    /// them.
    pub kept: u32,
    /// Likely mistakes in the policy, dropped masks first.
    pub warnings: Vec<String>,
    /// Published tables that lack the policy's rules or target, or keep clear values of a masked column.
    pub published: Vec<skein_decisions::round::drift::PublishedTable>,
    /// The masks that match no selected table. Each also has a warning.
    pub unused_masks: Vec<UnusedMask>,
    /// How the document differs from the version in force, if it waits for an approval. A warning says so too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<diff::PlanDiff>,
}

impl ApplyAnswer {
    /// The answer to a document that was applied before.
    #[must_use]
    pub fn unchanged(policy: PolicyName, generation: Generation) -> Self {
        Self { policy, generation, ..Self::default() }
    }
}

/// A policy in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyRow {
    /// The policy's name.
    pub name: PolicyName,
    /// Generation.
    pub generation: Generation,
    /// The responsible team.
    pub owner: String,
    /// Labels.
    pub labels: BTreeMap<String, String>,
    /// 0 to 100; greater goes first.
    pub priority: u8,
    /// The caller that applied it last.
    pub applied_by: String,
    /// When, milliseconds since 1970.
    pub applied_at: u64,
    /// Its migrations by phase, superseded ones left out.
    pub phases: BTreeMap<Phase, u32>,
}

/// One policy, whole.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyDetail {
    /// The policy's row.
    pub row: PolicyRow,
    /// All its versions, the newest first.
    pub generations: Vec<versions::GenerationRow>,
    /// The document with all defaults: that of the pending version, or else that of the version in force. Its
    /// `metadata.baseVersion` protects an edit of it against the changes of others.
    pub document: serde_json::Value,
    /// The version that waits for an approval.
    pub pending: Option<versions::PendingVersion>,
    /// Who rejected the newest version, or else a plan, and why, in sentences.
    pub rejection: Option<String>,
    /// The approvals that were given for the version in force itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved_by: Vec<super::GivenApproval>,
    /// The most urgent next step of its tables.
    pub next: Option<super::NextStep>,
}

/// A filter of policies. All given conditions must hold.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PolicyFilter {
    /// `key=value`, comma-separated: labels.
    pub label: Option<String>,
    /// A part of the policy's or its owner's name.
    pub text: Option<String>,
    /// Items on a page.
    pub limit: Option<u32>,
    /// The cursor of the previous page.
    pub cursor: Option<String>,
}
