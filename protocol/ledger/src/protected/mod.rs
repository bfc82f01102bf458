//! The stored facts about protected sources. The module `protection` decides from them.

mod source_table;
mod source_use;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId, PolicyName, TableName};
use skein_policy::{Approval, Approver};

pub use source_table::SourceTable;
pub use source_use::{ColumnTreatment, Concealment, HiddenColumn, SourceUse};

/// A team has hidden columns of a source, or has rejected a plan that reads it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Protection {
    /// The table.
    pub source: SourceTable,
    /// The team whose approvers decide.
    pub team: String,
    /// The policy with the masks, or with the rejected plan.
    pub policy: PolicyName,
    /// The policy's rules for the columns. `None` for a rejection.
    pub columns: Option<ColumnTreatment>,
    /// The approvals that another reader needs.
    pub approvers: Approvers,
    /// When it was recorded, milliseconds since 1970.
    pub at_millis: u64,
}

impl Protection {
    pub(crate) fn hidden(&self) -> &[HiddenColumn] {
        self.columns.as_ref().map_or(&[], |columns| &columns.hidden)
    }

    pub(crate) fn has_masks(&self) -> bool {
        self.hidden().iter().any(HiddenColumn::is_masked)
    }

    /// A table that a rejected version would only have added has had no plan, and so has no location.
    pub(crate) fn rejects_plan(&self) -> bool {
        self.columns.is_none() && self.source.location.is_some()
    }
}

/// The stored form of a policy's rule for approvals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approvers {
    /// How many people must approve.
    pub count: u8,
    /// Whether the authors of the reading policy are barred.
    pub not_by_submitter: bool,
    /// Whether an approver of all teams counts too.
    pub admits_any: bool,
}

impl From<Approval> for Approvers {
    fn from(rule: Approval) -> Self {
        Self { count: rule.count, not_by_submitter: rule.not_by_submitter, admits_any: rule.by == Approver::Any }
    }
}

impl Approvers {
    /// Whether it asks for at least as much as `least`.
    pub(crate) fn covers(self, least: Self) -> bool {
        self.count >= least.count
            && self.not_by_submitter >= least.not_by_submitter
            && self.admits_any <= least.admits_any
    }
}

/// All protections. Each has its position as its number, so an earlier one has a lower number.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Protections {
    all: Vec<Protection>,
    by_name: BTreeMap<(ConnectionName, TableName), BTreeSet<u32>>,
    /// By the [places](SourceTable::places) of their tables.
    by_location: BTreeMap<String, BTreeSet<u32>>,
    /// Migrations whose sources only their plans name. No node reads a table until `SourcesFound` has supplied them.
    pub(crate) unread: BTreeSet<MigrationId>,
    /// The version of each policy whose masks are in `all` or `unread`.
    pub(crate) versions: BTreeMap<PolicyName, Hash256>,
}

impl Protections {
    /// All of them, the oldest first.
    #[must_use]
    pub fn all(&self) -> &[Protection] {
        &self.all
    }

    /// The migrations whose plans must be read before any table is.
    #[must_use]
    pub fn unread(&self) -> &BTreeSet<MigrationId> {
        &self.unread
    }

    /// Those of a table with this name, or in, at or around one of its places.
    pub(crate) fn of(&self, table: &SourceTable) -> BTreeMap<u32, &Protection> {
        let mut found = Vec::from_iter(self.by_name.get(&(table.connection.clone(), table.dataset.clone())));
        for path in table.places() {
            found.extend(path.match_indices('/').filter_map(|(end, _)| self.by_location.get(&path[..=end])));
            let inner = self.by_location.range(path.clone()..).take_while(|(inner, _)| inner.starts_with(path));
            found.extend(inner.map(|(_, numbers)| numbers));
        }
        found.into_iter().flatten().map(|number| (*number, &self.all[*number as usize])).collect()
    }

    /// The numbers of the protections that a policy's rules have given to a table of this name.
    fn of_policy(&self, policy: &PolicyName, table: &SourceTable) -> Vec<u32> {
        let named = self.by_name.get(&(table.connection.clone(), table.dataset.clone()));
        named.into_iter().flatten().copied().filter(|number| self.all[*number as usize].policy == *policy).collect()
    }

    /// Whether it is recorded that a policy hides these columns.
    pub(crate) fn has(&self, policy: &PolicyName, table: &SourceTable, columns: &[HiddenColumn]) -> bool {
        self.hide(&self.of_policy(policy, table), columns)
    }

    fn hide(&self, numbers: &[u32], columns: &[HiddenColumn]) -> bool {
        columns.iter().all(|column| {
            let mut known = numbers.iter().flat_map(|number| self.all[*number as usize].hidden());
            known.any(|one| one.path == column.path && one.with == column.with && one.is_present >= column.is_present)
        })
    }

    /// Whether it has exactly this protection.
    #[must_use]
    pub fn knows(&self, protection: &Protection) -> bool {
        let own = self.of_policy(&protection.policy, &protection.source);
        own.into_iter().any(|number| self.all[number as usize] == *protection)
    }

    /// Notes the rules of a plan that may run, so that its policy is not asked about them again.
    pub(crate) fn permit_uses(&mut self, policy: &PolicyName, source: &SourceUse) {
        for table in &source.tables {
            for number in self.of_policy(policy, table) {
                if let Some(columns) = &mut self.all[number as usize].columns {
                    columns.uses.extend(source.columns.uses.iter().cloned());
                }
            }
        }
    }

    /// Extends the policy's earlier protections of the table to its present places, and records this one unless it only repeats
    /// them. Returns whether more is protected than before.
    pub(crate) fn add(&mut self, protection: Protection) -> bool {
        let mut extended = Vec::new();
        let mut has_grown = false;
        for number in self.of_policy(&protection.policy, &protection.source) {
            let earlier = &self.all[number as usize];
            let mut source = earlier.source.clone();
            source.add_places(protection.source.places().cloned());
            if source != earlier.source {
                // Its age must not put it ahead of a team that has protected the new places first.
                let is_rival =
                    |other: &Protection| other.team != earlier.team && !other.source.overlaps(&earlier.source);
                if self.of(&source).range(number..).any(|(_, other)| is_rival(other)) {
                    continue;
                }
                self.relocate(number, source);
                has_grown = true;
            }
            extended.push(number);
        }
        let is_new = protection.columns.is_none() || !self.hide(&extended, protection.hidden());
        if is_new {
            let number = u32::try_from(self.all.len()).expect("there are fewer protections than migrations' runs");
            let source = protection.source.clone();
            self.all.push(protection);
            self.by_name.entry((source.connection.clone(), source.dataset.clone())).or_default().insert(number);
            self.relocate(number, source);
        }
        is_new || has_grown
    }

    fn relocate(&mut self, number: u32, source: SourceTable) {
        let stored = &mut self.all[number as usize].source;
        for place in stored.places() {
            if let Some(numbers) = self.by_location.get_mut(place)
                && numbers.remove(&number)
                && numbers.is_empty()
            {
                self.by_location.remove(place);
            }
        }
        for place in source.places() {
            self.by_location.entry(place.clone()).or_default().insert(number);
        }
        *stored = source;
    }
}

/// A protecting team's approval of a migration's rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtectorApproval {
    /// The protection's number.
    pub protection: u32,
    /// The approved [`SourceUse::key`].
    pub key: Hash256,
    /// The approver.
    pub actor: String,
}

/// A migration's requests to protecting teams, and their approvals.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SourceReview {
    /// The teams that its plan waits for, each with whether an approver of all teams counts too.
    pub awaited: BTreeMap<String, bool>,
    /// Why it waits for them.
    pub question: String,
    /// Whether the plan needs no further approval under its own policy.
    pub is_approved: bool,
    /// The approvals of all its runs.
    pub approvals: Vec<ProtectorApproval>,
    /// The teams that it has ever waited for. They can look at it.
    pub reviewers: BTreeSet<String>,
}
