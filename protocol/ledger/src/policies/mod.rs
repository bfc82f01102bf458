//! Policies as the ledger keeps them.

pub mod versions;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, NodeId, TableName};
use skein_model::problem::{Code, Problem};
use skein_policy::{Approval, Approver, CutoverRules, KeyChange, Repositories, Slot, Witness};

use self::versions::PolicyVersion;
use super::access::Approval as GivenApproval;
use super::cutover::CutoverSettings;
use super::definitions::Shared;
use super::migration::Migration;
use super::parts::AppliedPolicy;

/// Those parts of a policy's document that the ledger looks at.
#[derive(Deserialize)]
struct Document {
    #[serde(default)]
    spec: Spec,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Spec {
    approval: Approval,
    validate: Validation,
    cutover: Option<Merging>,
}

#[derive(Deserialize)]
struct Merging {
    #[serde(default)]
    merge: bool,
}

#[derive(Default, Deserialize)]
struct Validation {
    #[serde(default)]
    witness: Option<Witness>,
}

/// A policy and its migrations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyRecord {
    /// The version in force, without its datasets: its migrations are what became of them.
    pub policy: AppliedPolicy,
    /// Hash of the datasets and their targets.
    pub datasets: Hash256,
    /// Grows with each change of the document, whether or not that is approved.
    pub generation: Generation,
    /// Who applied it last.
    pub applied_by: String,
    /// When, milliseconds since 1970.
    pub applied_at: u64,
    /// Its migrations of all generations, in the order of their creation.
    pub migrations: Vec<MigrationId>,
    /// The people who wrote the version in force. Empty if it was applied before format 10.
    pub authors: Vec<String>,
    /// The approvals of the version in force, as far as they are known. Each names the hash of a document.
    pub approvals: Vec<GivenApproval>,
    /// The newest generation, unless that is in force.
    pub proposed: Option<Box<ProposedVersion>>,
    /// Every version, the oldest first.
    pub versions: Vec<PolicyVersion>,
    #[serde(skip)]
    pub(crate) cached: CachedParts,
}

/// A version of a policy that waits for its approval, or was rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedVersion {
    /// Unless it is `deferred`, its datasets are only those that join a published merge once it is approved.
    pub policy: AppliedPolicy,
    /// The generation in force.
    pub replaces: Generation,
    /// Everybody who has contributed a change that needs an approval.
    pub authors: Vec<String>,
    /// The approvals that it has so far.
    pub approvals: Vec<GivenApproval>,
    /// The published tables whose rules it changes.
    pub tables: BTreeSet<MigrationId>,
    /// Those of them that get a round under this version: after its approval if it is `deferred`, and otherwise next.
    pub(crate) due: BTreeSet<MigrationId>,
    /// Present once it is rejected.
    pub rejection: Option<VersionRejection>,
    /// `None` if it was applied before format 11, and has therefore replaced the migrations that it changes already.
    pub deferred: Option<DeferredApply>,
}

/// The part of an apply that the approval needs in order to carry it out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeferredApply {
    /// The node that was asked.
    pub(crate) owner: NodeId,
    /// Whether it retries no table that it does not change.
    pub(crate) is_narrow: bool,
}

/// An approver's decision against a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRejection {
    /// The approver.
    pub by: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// Why, in the approver's words.
    pub reason: String,
}

/// Follows from the policy's document, so it is neither stored nor compared.
#[derive(Debug, Clone, Default)]
pub(crate) struct CachedParts {
    needs: OnceLock<BTreeSet<Shared>>,
    repositories: OnceLock<Option<Repositories>>,
    slot: OnceLock<Option<Slot>>,
}

impl PartialEq for CachedParts {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for CachedParts {}

impl PolicyRecord {
    /// The connections and masking keys that a node needs for this policy's tables.
    pub fn needs(&self) -> &BTreeSet<Shared> {
        self.cached.needs.get_or_init(|| {
            let mut needs = needs_of(&self.policy);
            if let Some(pending) = self.planned_under() {
                needs.extend(needs_of(&pending.policy));
            }
            needs
        })
    }

    /// [`Self::needs`], and the forge and the engine that a node needs to follow the repositories or to merge their pull requests.
    #[must_use]
    pub fn repository_needs(&self) -> BTreeSet<Shared> {
        let mut needs = self.needs().clone();
        needs.extend(self.repositories().into_iter().flat_map(Shared::of_repositories));
        needs
    }

    /// The repositories of the version in force.
    pub fn repositories(&self) -> Option<&Repositories> {
        self.cached.repositories.get_or_init(|| skein_policy::repositories_of_document(&self.policy.document)).as_ref()
    }

    /// The cut-over's slot in the version in force.
    pub fn slot(&self) -> Option<&Slot> {
        self.cached.slot.get_or_init(|| skein_policy::slot_of_document(&self.policy.document)).as_ref()
    }

    /// Settings with the [terms](CutoverSettings::has_terms_of) of the version in force. `None` if that cannot be read.
    #[must_use]
    pub fn cutover_terms(&self) -> Option<CutoverSettings> {
        let spec = spec_of(&self.policy).ok()?;
        let merge = spec.cutover.is_some_and(|rules| rules.merge);
        let rules = CutoverRules { merge, slot: self.slot().cloned(), ..CutoverRules::default() };
        Some(CutoverSettings::of(&rules, spec.approval))
    }

    /// The version that waits for its approval.
    #[must_use]
    pub fn pending(&self) -> Option<&ProposedVersion> {
        self.proposed.as_deref().filter(|version| version.rejection.is_none())
    }

    /// The pending version, if tables are planned under it. Only one from before format 11 has such plans.
    pub(crate) fn planned_under(&self) -> Option<&ProposedVersion> {
        self.pending().filter(|version| version.deferred.is_none())
    }

    /// Whether the newest version is pending or rejected, and has left all tables alone.
    pub(crate) fn is_deferred(&self) -> bool {
        self.proposed.as_ref().is_some_and(|version| version.deferred.is_some())
    }

    /// The caller that applied the version under which the policy's tables are planned.
    #[must_use]
    pub fn submitter(&self) -> &str {
        match self.version(self.generation_in_force()) {
            Some(version) if self.is_deferred() => version.author.as_deref().unwrap_or_default(),
            _ => &self.applied_by,
        }
    }

    pub(crate) fn require_pending(&self) -> Result<&ProposedVersion, Problem> {
        self.pending().ok_or_else(|| {
            let why = match self.rejection() {
                Some(rejection) => format!("{} has rejected it", rejection.by),
                None => "it is in force".to_owned(),
            };
            Problem::new(Code::WrongPhase, self.newest_name(), why, "apply the version that you want")
        })
    }

    pub(crate) fn newest_name(&self) -> String {
        format!("generation {} of policy {}", self.generation, self.policy.name)
    }

    /// The rejection of the newest generation.
    #[must_use]
    pub fn rejection(&self) -> Option<&VersionRejection> {
        self.proposed.as_ref()?.rejection.as_ref()
    }

    /// The pending version, or else the one in force. Edits start from it.
    #[must_use]
    pub fn newest(&self) -> &AppliedPolicy {
        self.pending().map_or(&self.policy, |pending| &pending.policy)
    }

    /// The version under which a migration's present run is planned.
    #[must_use]
    pub fn version_of(&self, migration: &Migration) -> &AppliedPolicy {
        match &self.proposed {
            Some(version) if migration.is_proposed => &version.policy,
            _ => &self.policy,
        }
    }

    /// The generation of [`Self::policy`].
    #[must_use]
    pub fn generation_in_force(&self) -> Generation {
        self.proposed.as_ref().map_or(self.generation, |version| version.replaces)
    }

    /// The keys in which the pending version differs from the one in force.
    #[must_use]
    pub fn pending_changes(&self) -> Vec<KeyChange> {
        let Some(pending) = self.pending() else { return Vec::new() };
        skein_policy::changed_keys(&self.policy.document, &pending.policy.document)
    }

    pub(crate) fn authors_in_force(&self) -> &[String] {
        if self.authors.is_empty() { std::slice::from_ref(&self.applied_by) } else { &self.authors }
    }

    /// The approval rule for plans.
    ///
    /// # Errors
    /// When the document cannot be read, which no applied one is.
    pub fn approval(&self) -> Result<Approval, serde_json::Error> {
        self.approval_with(self.planned_under())
    }

    /// The approval rule for the pending version.
    ///
    /// # Errors
    /// As [`Self::approval`].
    pub fn version_approval(&self) -> Result<Approval, Problem> {
        self.approval_with(self.pending()).map_err(|error| self.unreadable(&error))
    }

    /// A pending version can tighten the rule in force, because a connection may demand that, but never loosen it.
    fn approval_with(&self, pending: Option<&ProposedVersion>) -> Result<Approval, serde_json::Error> {
        let mut rule = spec_of(&self.policy)?.approval;
        if let Some(pending) = pending.filter(|pending| pending.policy.approval_required) {
            let next = spec_of(&pending.policy)?.approval;
            rule.count = rule.count.max(next.count);
            rule.not_by_submitter |= next.not_by_submitter;
            if next.by == Approver::Owner {
                rule.by = Approver::Owner;
            }
        }
        Ok(rule)
    }

    /// Whether `next` would let its plans run without the people who must approve them now.
    pub(crate) fn loses_approvers_to(&self, next: &AppliedPolicy) -> bool {
        let approvers = |version: &AppliedPolicy| spec_of(version).ok().map(|spec| spec.approval.by);
        let admits_any = approvers(&self.policy) != Some(Approver::Any) && approvers(next) != Some(Approver::Owner);
        !next.approval_required || next.owner != self.policy.owner || admits_any
    }

    /// [`Self::approval`], with its error as a problem.
    ///
    /// # Errors
    /// `INTERNAL`.
    pub fn readable_approval(&self) -> Result<Approval, Problem> {
        self.approval().map_err(|error| self.unreadable(&error))
    }

    fn unreadable(&self, error: &serde_json::Error) -> Problem {
        let what = format!("the document of policy {}", self.policy.name);
        Problem::new(Code::Internal, what, error.to_string(), "report this defect")
    }

    /// The legacy engine that must compute the same as the tables hold, if the policy wants one.
    #[must_use]
    pub fn witness(&self) -> Option<Witness> {
        spec_of(&self.policy).ok()?.validate.witness
    }

    /// The hash of datasets and their targets.
    #[must_use]
    pub fn hash_of(datasets: &[(TableName, TableName)]) -> Hash256 {
        let mut text = String::new();
        for (dataset, target) in datasets {
            for part in [&dataset.database, &dataset.table, &target.database, &target.table] {
                // The length keeps parts apart whatever is in them.
                text.push_str(&part.len().to_string());
                text.push(':');
                text.push_str(part);
            }
        }
        Hash256::of(text.as_bytes())
    }
}

fn spec_of(version: &AppliedPolicy) -> Result<Spec, serde_json::Error> {
    Ok(serde_json::from_str::<Document>(&version.document)?.spec)
}

fn needs_of(version: &AppliedPolicy) -> BTreeSet<Shared> {
    match skein_policy::parse(&version.document) {
        Ok(policy) => Shared::of_policy(&policy),
        // The table's owner reports a document that it cannot read.
        Err(_) => BTreeSet::from([
            Shared::Connection(version.source_connection.clone()),
            Shared::Connection(version.target_connection.clone()),
        ]),
    }
}
