//! The approvals of plans and of a policy's versions, and the people who may give them.

use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::Problem;
use skein_wire::Format;

use super::State;
use crate::access::{Approval, forbidden, tables};
use crate::fold::Fold;
use crate::migration::{HistoryItem, Migration};
use crate::parts::AppliedPolicy;
use crate::policies::PolicyRecord;

/// Earlier generations of a policy that are searched for an approval: whoever changes a policy more often without approving
/// anything begins anew.
const EARLIER_GENERATIONS: usize = 100;

impl State {
    /// Whether `next` needs an approval to replace a policy's version in force. A draft has nothing to protect yet, except its
    /// demand for an approval.
    fn is_protected_from(&self, record: &PolicyRecord, next: &AppliedPolicy) -> bool {
        if self.format() < Format::POLICY_VERSIONS || !record.policy.approval_required {
            return false;
        }
        let is_for_one_person = record.approval().is_ok_and(|rule| rule.count == 1 && !rule.not_by_submitter);
        !is_for_one_person
            || record.proposed.is_some()
            || record.loses_approvers_to(next)
            || self.was_approved(record)
            || self.all_migrations_of(record).flat_map(|one| &one.history).any(HistoryItem::is_rejection)
    }

    /// Whether some version of a policy has been allowed to run.
    pub(crate) fn was_approved(&self, record: &PolicyRecord) -> bool {
        !record.approvals.is_empty()
            || self.all_migrations_of(record).any(|one| one.approved.is_some() || one.is_settled())
    }

    /// A policy's migrations of all generations.
    pub fn all_migrations_of<'a>(&'a self, record: &'a PolicyRecord) -> impl Iterator<Item = &'a Migration> {
        record.migrations.iter().filter_map(|id| self.migrations.get(id))
    }

    /// All migrations of the policy with this name, of every generation.
    pub fn migrations_of_policy<'a>(&'a self, name: &PolicyName) -> impl Iterator<Item = &'a Migration> + use<'a> {
        self.policies.get(name).into_iter().flat_map(move |record| self.all_migrations_of(record))
    }

    /// Whether `policy` would be a pending version if it were applied now.
    #[must_use]
    pub fn would_wait(&self, policy: &AppliedPolicy) -> bool {
        let Some(record) = self.policies.get(&policy.name) else { return false };
        self.is_protected_from(record, policy)
            && !record.policy.covers(policy)
            && !defects::is(Defect::VersionUnapproved)
    }

    /// The version of its policy under which a migration's present run is planned.
    #[must_use]
    pub fn version_of(&self, migration: &Migration) -> Option<&AppliedPolicy> {
        Some(self.record_of(migration)?.version_of(migration))
    }

    /// The generation of that version.
    #[must_use]
    pub fn generation_for(&self, migration: &Migration) -> Generation {
        match self.record_of(migration) {
            Some(record) if !migration.is_proposed => record.generation_in_force().min(migration.stands_for),
            _ => migration.stands_for,
        }
    }

    /// Whether two actors have similar names, or have signed in with the same account.
    #[must_use]
    pub fn is_same_person(&self, one: &str, other: &str) -> bool {
        // Nodes of earlier formats compare whole names, and all nodes must fold alike.
        one == other
            || self.format() >= Format::SAME_PERSON && tables::is_same_person(one, other)
            || self.access.share_account(one, other)
    }

    /// Whether `actor` has written some of a policy's newest version, or has applied it.
    #[must_use]
    pub fn is_author(&self, record: &PolicyRecord, actor: &str) -> bool {
        let authors = record.pending().map_or(&record.authors, |pending| &pending.authors);
        self.is_among(authors, &record.applied_by, actor)
    }

    /// The same for the version under which a migration is planned.
    pub(crate) fn is_author_of_plan(&self, migration: &Migration, actor: &str) -> bool {
        self.record_of(migration).is_some_and(|record| {
            if migration.is_proposed { self.is_author(record, actor) } else { self.is_author_in_force(record, actor) }
        })
    }

    /// The same for the version in force.
    pub(crate) fn is_author_in_force(&self, record: &PolicyRecord, actor: &str) -> bool {
        self.is_among(&record.authors, record.submitter(), actor)
    }

    fn is_among(&self, authors: &[String], submitter: &str, actor: &str) -> bool {
        authors.iter().map(String::as_str).chain([submitter]).any(|author| self.is_same_person(author, actor))
    }

    pub(crate) fn has_approved(&self, approvals: &[Approval], actor: &str) -> bool {
        approvals.iter().any(|given| self.is_same_person(&given.actor, actor))
    }

    /// Refuses an approval of a policy's pending version by `actor`.
    ///
    /// # Errors
    /// `WRONG_PHASE`, or `FORBIDDEN` where it must be somebody else.
    pub fn allows_version_approval(&self, record: &PolicyRecord, actor: &str) -> Result<(), Problem> {
        let pending = record.require_pending()?;
        let rule = record.version_approval()?;
        let why = if rule.not_by_submitter && self.is_author(record, actor) {
            format!("{actor} is one of its authors, and the policy wants somebody else to approve it")
        } else if self.has_approved(&pending.approvals, actor) {
            format!("{actor} has approved it already; it has {} approvals of {}", pending.approvals.len(), rule.count)
        } else {
            return Ok(());
        };
        Err(forbidden(&record.newest_name(), why, "let another approver look at it"))
    }

    /// The approvals that a plan has so far, where it needs further ones.
    pub fn approvals_of<'a>(&'a self, migration: &Migration, plan: &Hash256) -> impl Iterator<Item = &'a Approval> {
        let plan = *plan;
        self.access.approvals(migration.id).iter().filter(move |approval| approval.plan == plan)
    }

    /// The plan of a migration's dataset that was approved last under its policy, the present one left out.
    #[must_use]
    pub fn approved_before(&self, migration: &Migration) -> Option<Hash256> {
        let present = migration.plan_hash();
        // The plans of rounds are not kept, and the run before needs no approval to be worth comparing with.
        let first = migration.first_publication().map(|first| first.plan.hash);
        if let Some(before) = first.or(migration.earlier.as_ref().map(|earlier| earlier.plan)) {
            return Some(before).filter(|plan| Some(*plan) != present);
        }
        let approved =
            |one: &Migration| one.approved.as_ref().map(|approved| approved.0).filter(|plan| Some(*plan) != present);
        let earlier = (1..migration.generation.0).rev().take(EARLIER_GENERATIONS);
        let earlier =
            earlier.map(|number| self.migration_id(&migration.policy, Generation(number), &migration.dataset));
        approved(migration).or_else(|| earlier.filter_map(|id| self.migration(id)).find_map(approved))
    }
}
