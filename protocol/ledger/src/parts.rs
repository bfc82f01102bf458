//! The parts that entries and the state share: fences, policies as applied, summaries and requests.
//!
//! As in entries, a variant or field is added at the end and never moved.

use serde::{Deserialize, Serialize};
use skein_model::hash::{Hash256, canonical_json};
use skein_model::ids::{ConnectionName, Epoch, MigrationId, PolicyName, Run, TableName};
use skein_policy::{Policy, Strategy};

use crate::protected::SourceUse;

/// Names the migration, run and epoch that an entry speaks for; it is refused when any of them is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence {
    /// The migration.
    pub migration: MigrationId,
    /// Its run.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
}

/// A policy as it was applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedPolicy {
    /// Name.
    pub name: PolicyName,
    /// Hash of the document's canonical form.
    pub hash: Hash256,
    /// The document, canonical JSON.
    pub document: String,
    /// Who is responsible.
    pub owner: String,
    /// Labels, sorted by key.
    pub labels: Vec<(String, String)>,
    /// 0 to 100; greater goes first.
    pub priority: u8,
    /// Most batches at once over all migrations of the policy.
    pub max_parallel: u32,
    /// Attempts before quarantine.
    pub attempts: u32,
    /// Most bytes of working memory of a batch.
    pub batch_memory_bytes: u64,
    /// Whether plans wait for an approval.
    pub approval_required: bool,
    /// Source connection.
    pub source_connection: ConnectionName,
    /// Target connection.
    pub target_connection: ConnectionName,
    /// Policies whose migrations are committed before the first of these begins.
    pub after: Vec<PolicyName>,
    /// Selected datasets and their targets, sorted.
    pub datasets: Vec<(TableName, TableName)>,
    /// Whether it has `follow`.
    pub follows: bool,
    /// Whether the datasets of one target are one migration.
    pub merges: bool,
    /// Whether it changes targets that exist. Its migrations then claim no name.
    pub changes_tables: bool,
    /// Whether it only compares its targets.
    pub compares: bool,
}

impl AppliedPolicy {
    /// What the ledger keeps of a policy over these datasets; its batches have `memory_bytes` unless it says otherwise.
    ///
    /// # Errors
    /// When the policy cannot be written as a document.
    pub fn of(
        policy: &Policy,
        memory_bytes: u64,
        datasets: Vec<(TableName, TableName)>,
    ) -> Result<Self, serde_json::Error> {
        let document = canonical_json(policy)?;
        let run = &policy.spec.run;
        Ok(Self {
            name: policy.metadata.name.clone(),
            hash: Hash256::of(document.as_bytes()),
            document,
            owner: policy.metadata.owner.clone(),
            labels: policy.metadata.labels.iter().map(|(key, value)| (key.clone(), value.clone())).collect(),
            priority: run.priority,
            max_parallel: run.max_parallel.unwrap_or(u32::MAX),
            attempts: run.attempts,
            batch_memory_bytes: run.memory.map_or(memory_bytes, |memory| memory.bytes()),
            approval_required: policy.spec.approval.required,
            source_connection: policy.spec.source.connection.clone(),
            target_connection: policy.spec.target.connection.clone(),
            after: run.after.clone(),
            datasets,
            follows: policy.spec.follow.is_some(),
            merges: policy.spec.strategy == Strategy::Merge,
            changes_tables: policy.spec.target.if_exists.is_some(),
            compares: policy.spec.strategy == Strategy::Compare,
        })
    }

    /// Whether an approval of this version also holds for `other`, because they differ only in exempt keys.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        skein_policy::changed_keys(&self.document, &other.document).iter().all(|change| change.is_exempt)
    }
}

/// A caller's name for a request: the same request under the same key is done once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestKey {
    /// The key.
    pub key: String,
    /// Hash of what was asked for.
    pub document: Hash256,
}

/// Why migrations change their owner while both nodes live.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TransferReason {
    /// The other node had nothing to do.
    Steal,
    /// The owner is drained.
    Drain,
    /// The other node follows fewer tables.
    Spread,
}

/// The parts of a plan that the ledger keeps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanSummary {
    /// The plan's hash, which is also the name of its blob.
    pub hash: Hash256,
    /// Strategy, as text for lists.
    pub strategy: String,
    /// Batches of each stage.
    pub batches: Vec<u32>,
    /// Rows by the footers.
    pub rows: Option<u64>,
    /// Bytes of the source.
    pub bytes: u64,
    /// Estimated seconds of one slot.
    pub seconds: u64,
    /// Source files.
    pub files: u64,
    /// Notes in the plan.
    pub notes: u32,
    /// Present if an approval is of the plan's rules, whatever files the source has.
    pub rules: Option<Box<RulesApproval>>,
    /// Why its table had no rounds before format 8. Only the replay of such entries reads it.
    pub without_rounds: Option<Box<str>>,
    /// Whether it changes a table that exists.
    pub is_change: bool,
    /// Spark's part in the work.
    pub spark: Option<skein_model::plan::SparkRole>,
    /// Whether it only infers the column types for the plan of the next run.
    #[serde(default)]
    pub is_inference: bool,
    /// The window of partitions that it reads.
    #[serde(default)]
    pub window: Option<String>,
    /// Present if it copies or compares rows of its source. Plans from before format 11 get it from `SourcesFound`.
    #[serde(default)]
    pub source: Option<Box<SourceUse>>,
}

/// The sources of a migration, as its stored plan names them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundSources {
    /// The migration.
    pub migration: MigrationId,
    /// Hash of the policy's version in force.
    pub version: Hash256,
    /// The sources under that version. `None` if it cannot be read.
    pub in_force: Option<SourceUse>,
    /// The sources under the version of the present plan, if that plan copies or compares their rows.
    pub planned: Option<SourceUse>,
}

/// The approval that a plan of a changing source needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RulesApproval {
    /// Hash of the rules and of the question. An approval holds for every plan with the same key.
    pub key: Hash256,
    /// Whether the rules are new, so that they need an approval where the policy requires one.
    pub are_new: bool,
    /// A change of the source that a person must approve, whatever the policy requires.
    pub question: Option<String>,
    /// Present if the question is about the rows that the finished batches remove.
    #[serde(default)]
    pub removal: Option<RemovalBound>,
}

/// The most that an approved run may remove if it is planned again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovalBound {
    /// Hash of the round's number, the data files that leave the table, and the partitions that lose rows.
    pub files: Hash256,
    /// The rows of those files that are not written again.
    pub rows: u64,
    /// The rows that the last of those partitions lose, in the source and then in the target. `files` fixes the losses of any before them.
    pub losses: Vec<u64>,
}

impl RemovalBound {
    /// Whether `other` replaces the same files, and loses no more rows, in all or in any partition.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        let is_within_each = other.losses.iter().zip(&self.losses).all(|(asked, approved)| asked <= approved);
        self.files == other.files && other.rows <= self.rows && is_within_each
    }
}

/// Work that is not a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Work {
    /// Inspecting the dataset and making its plan.
    Prepare,
    /// Writing and reading the staged table, the source's list, up to the verdict.
    Validate,
    /// Registering the table under its name.
    Publish,
    /// Taking the name back.
    Withdraw,
}

/// What a person asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Stop handing out work, keep what is done.
    Pause,
    /// Go on.
    Resume,
    /// End it; a target that is being published is taken back first.
    Cancel,
    /// Open the next run.
    Retry,
    /// Take the published target back.
    Rollback,
}

/// The difference between the documents that are recorded as missing and those that the leader cannot find now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentCheck {
    /// Documents that no reachable node has.
    pub missing: Vec<Hash256>,
    /// Documents that are available again, or that the state no longer refers to.
    pub resolved: Vec<Hash256>,
}
