//! The history of a policy: every version, with its author and what became of it.

use serde::{Deserialize, Serialize};
use skein_model::ids::Generation;
use skein_model::named_enum;

use crate::access::Approval;
use crate::policies::{PolicyRecord, VersionRejection};

named_enum! {
    /// What became of a version of a policy.
    #[derive(Default)]
    pub enum VersionOutcome {
        /// Releases before 0.7 did not record it.
        #[default]
        Unknown = "unknown",
        /// It took effect when it was applied: it was the first version, a draft, or of a policy without approvals.
        Immediate = "immediate",
        /// It took effect without an approval, because it changed only exempt keys.
        Exempt = "exempt",
        /// It waits for an approval.
        Pending = "pending",
        /// It took effect with its approval.
        Approved = "approved",
        /// An approver rejected it.
        Rejected = "rejected",
        /// Another version was applied while it was pending.
        Replaced = "replaced",
    }
}

named_enum! {
    /// What the approval of a version does to a table.
    pub enum VersionEffect {
        /// The table is new in the policy.
        Added = "added",
        /// Its unpublished migration is replaced by a new one.
        Replanned = "replanned",
        /// Its unpublished migration is cancelled, because the version does not select it.
        Cancelled = "cancelled",
        /// It is published, and gets other rules.
        NewRules = "new_rules",
        /// It is published, and the version does not select it.
        LeftOut = "left_out",
    }
}

/// One version in a policy's history.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PolicyVersion {
    /// Its number.
    pub generation: Generation,
    /// The caller that applied it. An earlier release may have left no trace of that.
    pub author: Option<String>,
    /// When, milliseconds since 1970; 0 if the author is unknown.
    pub applied_at: u64,
    /// Why, in the author's words.
    pub reason: String,
    /// What became of it.
    pub outcome: VersionOutcome,
    /// The approvals that were given for this version, and not for an earlier one that it resembles.
    pub approvals: Vec<Approval>,
    /// Present once it is rejected.
    pub rejection: Option<VersionRejection>,
    /// Its document. Only the last few versions keep it, for edits that began from them.
    pub document: Option<String>,
}

impl PolicyRecord {
    /// The version with this number.
    #[must_use]
    pub fn version(&self, generation: Generation) -> Option<&PolicyVersion> {
        self.versions.iter().rfind(|version| version.generation == generation)
    }

    pub(crate) fn version_mut(&mut self, generation: Generation) -> Option<&mut PolicyVersion> {
        self.versions.iter_mut().rfind(|version| version.generation == generation)
    }

    /// The reasons for a version, each as `author: reason`. They include those of the pending versions that it has amended.
    #[must_use]
    pub fn reasons(&self, generation: Generation) -> Vec<String> {
        let mut reasons = Vec::new();
        for version in self.versions.iter().take_while(|version| version.generation <= generation) {
            if let Some(author) = version.author.as_ref().filter(|_| !version.reason.is_empty()) {
                reasons.push(format!("{author}: {}", version.reason));
            }
            if version.generation < generation && version.outcome != VersionOutcome::Replaced {
                reasons.clear();
            }
        }
        reasons
    }

    /// When a version after `generation` last changed more than exempt keys, in milliseconds since 1970.
    #[must_use]
    pub fn changed_after(&self, generation: Generation) -> Option<u64> {
        let in_force = self.generation_in_force();
        let later = self.versions.iter().rev().take_while(|version| version.generation > generation);
        later.filter(|version| version.generation <= in_force).find_map(|version| match version.outcome {
            VersionOutcome::Approved => version.approvals.last().map(|last| last.at_millis),
            VersionOutcome::Immediate | VersionOutcome::Unknown => Some(version.applied_at),
            _ => None,
        })
    }

    /// The number of [`Self::newest`], which an edit names as its base.
    #[must_use]
    pub fn base(&self) -> Generation {
        if self.pending().is_some() { self.generation } else { self.generation_in_force() }
    }
}
