//! The protected sources, and the one function that decides who may get their values: [`State::restrictions`].
//!
//! For example, policy `p` of team A masks `email` in `crm.people`. When its plan starts to run, the ledger records a
//! [`Protection`], which nothing removes. From then on:
//!
//! * `p` continues unasked while it keeps the mask. A version that lifts it, or filters by `email`, waits for an approver of A.
//! * Every other policy that reads the table, or a folder in or around one of its places, waits for an approver of A. Its previews
//!   hide `email`.
//! * If team B masks the table too, A still decides alone about `email`. New rules that reveal a column which only B masks need B.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::hash::Hash256;
use skein_model::ids::{PolicyName, TableName};
use skein_policy::rules::exception::is_part_of;

use crate::migration::{Migration, Phase};
use crate::protected::{
    Approvers, ColumnTreatment, Concealment, HiddenColumn, Protection, Protections, SourceReview, SourceTable,
    SourceUse,
};
use crate::state::State;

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

/// One protection's restrictions on a reader.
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
    let overlapping = || found.values().copied().filter(|other| other.source.overlaps(&protection.source));
    let first = overlapping().find(|other| other.has_masks());
    Some(&first.or_else(|| overlapping().find(|other| other.rejects_plan()))?.team)
}
