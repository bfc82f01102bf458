//! The protected sources, and the one function that decides who may get their values: [`State::restrictions`].
//!
//! For example, policy `p` of team A masks `email` in `crm.people`. When its plan starts to run, the ledger records a
//! [`Protection`], which nothing removes. From then on:
//!
//! * `p` continues unasked while it keeps the mask. A version that lifts it, or filters by `email`, waits for an approver of A.
//! * Every other policy that reads the table, or a folder in or around it, waits for an approver of A. Its previews hide `email`.
//! * If team B masks the table too, A still decides alone about `email`. New rules that reveal a column which only B masks need B.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId, PolicyName, TableName};
use skein_policy::rules::exception::is_part_of;
use skein_policy::{Approval, Approver};

use super::{ColumnTreatment, Concealment, HiddenColumn, SourceTable, SourceUse};
use crate::migration::{Migration, Phase};
use crate::state::State;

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
    fn hidden(&self) -> &[HiddenColumn] {
        self.columns.as_ref().map_or(&[], |columns| &columns.hidden)
    }

    fn has_masks(&self) -> bool {
        self.hidden().iter().any(HiddenColumn::is_masked)
    }

    /// A table that a rejected version would only have added has had no plan, and so has no location.
    fn rejects_plan(&self) -> bool {
        self.columns.is_none() && self.source.location.is_some()
    }

    fn overlaps(&self, other: &Self) -> bool {
        let (one, other) = (&self.source, &other.source);
        let locations = one.location.as_ref().zip(other.location.as_ref());
        one.connection == other.connection && one.dataset == other.dataset
            || locations.is_some_and(|(one, other)| one.starts_with(other) || other.starts_with(one))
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
    pub(super) fn covers(self, least: Self) -> bool {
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
    /// A table that has moved is found at all of its locations.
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

    /// Those of a table with this name, or in, at or around its location.
    fn of(&self, table: &SourceTable) -> BTreeMap<u32, &Protection> {
        let mut found = Vec::from_iter(self.by_name.get(&(table.connection.clone(), table.dataset.clone())));
        if let Some(path) = &table.location {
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
        let own = self.of_policy(policy, table);
        columns.iter().all(|column| {
            let mut known = own.iter().flat_map(|number| self.all[*number as usize].hidden());
            known.any(|one| one.path == column.path && one.with == column.with && one.is_present >= column.is_present)
        })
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

    /// Records a protection, and returns true, unless it only repeats earlier ones. These then get its location too.
    pub(crate) fn add(&mut self, protection: Protection) -> bool {
        let SourceTable { connection, dataset, location } = protection.source.clone();
        let mut numbers = self.of_policy(&protection.policy, &protection.source);
        let is_new =
            protection.columns.is_none() || !self.has(&protection.policy, &protection.source, protection.hidden());
        if is_new {
            let number = u32::try_from(self.all.len()).expect("there are fewer protections than migrations' runs");
            self.all.push(protection);
            self.by_name.entry((connection, dataset)).or_default().insert(number);
            numbers.push(number);
        }
        if let Some(location) = location {
            self.by_location.entry(location).or_default().extend(numbers);
        }
        is_new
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

/// What a migration has asked of protecting teams, and what they have approved.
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

impl Migration {
    /// Its review, while its plan waits for a protecting team.
    #[must_use]
    pub fn open_review(&self) -> Option<&SourceReview> {
        self.review.as_deref().filter(|review| self.phase == Phase::Approval && !review.awaited.is_empty())
    }

    /// Whether its plan is a round with the rules and columns that its table has already.
    pub(crate) fn repeats_published_rules(&self) -> bool {
        let Some(plan) = self.plan.as_ref().filter(|_| self.is_published()) else { return false };
        plan.rules.as_ref().is_some_and(|rules| !rules.are_new)
            && plan.source.as_ref().is_some_and(|source| !source.changes_schema)
    }

    pub(crate) fn protector_approvals(&self, protection: u32, key: Hash256) -> impl Iterator<Item = &str> {
        let all = self.review.iter().flat_map(|review| &review.approvals);
        all.filter(move |given| given.protection == protection && given.key == key).map(|given| given.actor.as_str())
    }
}

/// A policy that wants to read sources.
#[derive(Debug, Clone, Copy)]
pub struct SourceReader<'a> {
    /// Its name.
    pub policy: &'a PolicyName,
    /// Its team.
    pub team: &'a str,
    /// What it reads, and how.
    pub source: &'a SourceUse,
    /// The migration whose approvals count for it. A draft has none.
    pub migration: Option<&'a Migration>,
}

/// What one protection keeps from a reader.
#[derive(Debug, Clone)]
pub struct Restriction<'a> {
    /// The protection's number.
    pub number: u32,
    /// The protection.
    pub protection: &'a Protection,
    /// The reader's name for the table.
    pub dataset: &'a TableName,
    /// The hidden columns of which the reader's rules would reveal more than the protecting ones.
    pub exposed: Vec<&'a HiddenColumn>,
    /// Whether the rules can test one of them for a value, so that even the fate of a row must stay unknown.
    pub is_probed: bool,
    /// Whether the reader's plan must wait for the protecting team.
    pub needs_approval: bool,
}

impl State {
    /// The protected sources.
    #[must_use]
    pub fn protections(&self) -> &Protections {
        &self.protections
    }

    /// The protections that bind a reader, and that it has no approval to pass.
    #[must_use]
    pub fn restrictions<'a>(&'a self, reader: SourceReader<'a>) -> Vec<Restriction<'a>> {
        let mut all = Vec::new();
        for table in &reader.source.tables {
            let found = self.protections.of(table);
            let is_protector = found.values().any(|one| one.policy == *reader.policy && one.has_masks());
            for (&number, &protection) in &found {
                if self.is_approved_for(reader, number, protection) {
                    continue;
                }
                let is_own = protection.team == reader.team;
                // A later team decides only about the columns that it was the first to mask, and about its own policies.
                let senior = deciding_team(&found, protection).filter(|team| !is_own && *team != protection.team);
                let mut restriction = Restriction {
                    number,
                    protection,
                    dataset: &table.dataset,
                    exposed: Vec::new(),
                    is_probed: false,
                    needs_approval: false,
                };
                restriction.needs_approval = match (&protection.columns, senior) {
                    (Some(columns), None) => {
                        let weakens = restriction.compare(&reader.source.columns, columns, &[]);
                        let is_trusted = is_protector && (is_own || protection.policy == *reader.policy);
                        protection.has_masks() && (weakens || !is_trusted)
                    }
                    (Some(columns), Some(senior)) => {
                        let earlier = found.range(..number).map(|(_, one)| *one).filter(|one| one.team == senior);
                        let mut theirs: Vec<&HiddenColumn> = earlier.flat_map(Protection::hidden).collect();
                        theirs.retain(|column| column.is_masked() && column.with != Concealment::Input);
                        restriction.compare(&reader.source.columns, columns, &theirs)
                            && !reader.migration.is_some_and(Migration::repeats_published_rules)
                    }
                    (None, None) => !self.outlasts_rejection(reader, table, protection),
                    (None, Some(_)) => false,
                };
                all.push(restriction);
            }
        }
        all
    }

    /// A team's rejection takes no table from another team's policy that had it before. It also stops no table that continues
    /// under its published rules, if that is the rejected policy's own or a person has approved it.
    fn outlasts_rejection(&self, reader: SourceReader<'_>, table: &SourceTable, rejection: &Protection) -> bool {
        let is_rejected_policy = *reader.policy == rejection.policy;
        if reader.team != rejection.team && !is_rejected_policy {
            let mut own = self.named(&table.dataset).filter(|one| one.policy == *reader.policy);
            if !rejection.rejects_plan() || own.any(|one| one.created_at < rejection.at_millis) {
                return true;
            }
        }
        reader.migration.is_some_and(|migration| {
            let was_approved = migration.approved.is_some()
                || migration.review.as_ref().is_some_and(|review| !review.approvals.is_empty());
            migration.repeats_published_rules() && (was_approved || is_rejected_policy)
        })
    }

    /// Whether the protecting team has approved the reader's rules: for this protection, or in the ordinary course of its own policy.
    fn is_approved_for(&self, reader: SourceReader<'_>, number: u32, protection: &Protection) -> bool {
        let Some(migration) = reader.migration else { return false };
        if migration.protector_approvals(number, reader.source.key).count() >= protection.approvers.count.into() {
            return true;
        }
        // A version that has only just added its demand for approvals is in force without one.
        let Some(record) = self.record_of(migration).filter(|record| !record.approvals.is_empty()) else {
            return false;
        };
        if reader.team != protection.team || !migration.approval_required || !record.policy.approval_required {
            return false;
        }
        let is_strict_enough =
            || record.approval().is_ok_and(|rule| Approvers::from(rule).covers(protection.approvers));
        protection.policy == *reader.policy
            || migration.approved.as_ref().is_some_and(|given| given.2 >= protection.at_millis) && is_strict_enough()
    }
}

impl<'a> Restriction<'a> {
    /// Finds the exposed columns, and returns whether `own` rules lift or weaken a mask of the `protecting` ones. Columns
    /// that an `earlier` team masks are left to that team.
    fn compare(&mut self, own: &ColumnTreatment, protecting: &'a ColumnTreatment, earlier: &[&HiddenColumn]) -> bool {
        let has_other_names = own.names != protecting.names;
        let mut weakens = false;
        for column in &protecting.hidden {
            if earlier.iter().any(|masked| is_part_of(&column.path, &masked.path)) {
                continue;
            }
            let is_bare = has_other_names || !own.covers(column);
            let has_new_use = own.has_new_use(column, protecting);
            let is_checked = own.checked.iter().any(|name| is_part_of(&column.path, name));
            self.is_probed |= has_new_use || is_bare && is_checked;
            if is_bare || has_new_use {
                self.exposed.push(column);
            }
            weakens |= column.is_masked() && (has_new_use || is_bare && column.with != Concealment::Input);
        }
        weakens
    }

    /// Why the plan of `policy` waits, and for whom.
    #[must_use]
    pub fn question(&self, policy: &PolicyName) -> String {
        let Protection { team, approvers, .. } = self.protection;
        let masked = self.protection.hidden().iter().filter(|column| column.is_masked());
        let masked = Vec::from_iter(BTreeSet::from_iter(masked.map(|column| column.path.as_str()))).join(", ");
        let table = self.dataset;
        let people =
            if approvers.count == 1 { "an approver".to_owned() } else { format!("{} approvers", approvers.count) };
        if self.protection.columns.is_none() {
            format!("team {team} has rejected a plan for {table}, so {people} of {team} must approve this one")
        } else if self.protection.policy == *policy {
            format!(
                "its source was copied with masks ({masked}), and these rules weaken one or read its column in a new way"
            )
        } else {
            format!("team {team} masks columns of {table} ({masked}), so {people} of {team} must approve this plan")
        }
    }
}

/// The team that was the first to mask a protection's table, or else the first to reject a plan for it.
fn deciding_team<'a>(found: &BTreeMap<u32, &'a Protection>, protection: &Protection) -> Option<&'a str> {
    let overlapping = || found.values().copied().filter(|other| other.overlaps(protection));
    let first = overlapping().find(|other| other.has_masks());
    Some(&first.or_else(|| overlapping().find(|other| other.rejects_plan()))?.team)
}
