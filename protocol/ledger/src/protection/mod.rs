//! Protects an approved table from other policies. `sources` does the same for the masked columns of a source.
//!
//! A table's *protector* is the first migration that published it under a policy that requires approval. Another policy may write
//! the table only if it belongs to the same team and asks for at least the same approval. Its plans then go to the same people.
//!
//! For example, policy `p` of team A publishes `crm.people` with `count: 2`. A policy of team B that appends to it is refused, even
//! with B's own approval, and so is one of team A with `count: 1`. If `p` rolls the table back, its name stays protected until an
//! approved version of `p` gives it up. Otherwise an operator could replace the table in two steps.

#[cfg(test)]
mod source_tests;
mod sources;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use skein_model::ids::{ConnectionName, MigrationId, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_policy::{Approval, Policy};
use skein_wire::Format;

use crate::access::forbidden;
use crate::definitions::Shared;
use crate::fold::Fold;
use crate::migration::Migration;
use crate::parts::AppliedPolicy;
use crate::policies::PolicyRecord;
pub use crate::protected::{
    Approvers, ColumnTreatment, Concealment, HiddenColumn, Protection, Protections, ProtectorApproval, SourceReview,
    SourceTable, SourceUse,
};
use crate::state::State;
pub use sources::{Restriction, SourceReader};

/// A policy that is about to write a table.
#[derive(Debug, Clone, Copy)]
pub struct WritingPolicy<'a> {
    /// Its name.
    pub name: &'a PolicyName,
    /// Its team.
    pub team: &'a str,
    /// The approval that it asks for.
    pub approval: Approval,
}

impl<'a> WritingPolicy<'a> {
    /// A policy as it is written, whether or not it is applied.
    #[must_use]
    pub fn of(policy: &'a Policy) -> Self {
        Self { name: &policy.metadata.name, team: &policy.metadata.owner, approval: policy.spec.approval }
    }

    /// The version of a policy that is in force.
    ///
    /// # Errors
    /// When its document cannot be read.
    pub fn of_record(record: &'a PolicyRecord) -> Result<Self, Problem> {
        let approval =
            record.approval().map_err(|error| Problem::bug("the approval rule of a policy", error.to_string()))?;
        Ok(Self { name: &record.policy.name, team: &record.policy.owner, approval })
    }
}

impl State {
    /// Whether a migration's approval binds other policies.
    #[must_use]
    pub fn protects(&self, migration: &Migration) -> bool {
        let Some(record) = self.record_of(migration) else { return false };
        let is_selected = || {
            self.with_target(&migration.target_connection, &migration.target)
                .any(|one| one.policy == migration.policy && one.stands_for >= record.generation_in_force())
        };
        record.policy.approval_required && (migration.is_settled() || migration.approved.is_some() && is_selected())
    }

    /// Refuses a policy's first write to a table, unless it has the table's approval. `marked` are the migrations that the table's
    /// own properties name. They identify a table that was renamed, and a table of rejects.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_writer(
        &self,
        writer: WritingPolicy<'_>,
        connection: &ConnectionName,
        table: &TableName,
        marked: &[MigrationId],
    ) -> Result<(), Problem> {
        let marked = marked.iter().filter_map(|id| self.migration(*id));
        self.check_against(writer, table, self.writers_in_catalog(connection, table).chain(marked))
    }

    /// Refuses a new version of a policy that has already loaded rows into another policy's approved table, unless that version has
    /// the table's approval. The version in force continues, because it may be older than the protection.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check_new_version(&self, writer: WritingPolicy<'_>, version: &AppliedPolicy) -> Result<(), Problem> {
        let Some(record) = self.policies.get(writer.name) else { return Ok(()) };
        if record.policy.hash == version.hash || record.policy.covers(version) {
            return Ok(());
        }
        for (dataset, _) in &version.datasets {
            for own in self.named(dataset) {
                if own.policy == *writer.name && own.is_published() {
                    let others = self.writers_in_catalog(&own.target_connection, &own.target);
                    self.check_against(writer, &own.target, own.seniors(others))?;
                }
            }
        }
        Ok(())
    }

    /// The published tables of other teams that a policy would change, by the policies of those teams.
    pub(crate) fn foreign_targets(&self, policy: &AppliedPolicy) -> BTreeMap<&PolicyName, Vec<&TableName>> {
        let mut found: BTreeMap<&PolicyName, Vec<&TableName>> = BTreeMap::new();
        if self.format() < Format::POLICY_VERSIONS || !policy.changes_tables {
            return found;
        }
        for (_, target, _) in policy.migrations(|_| true) {
            for other in self.writers_in_catalog(&policy.target_connection, target) {
                let team = self.policies.get(&other.policy).map(|record| &record.policy.owner);
                if other.is_settled() && other.policy != policy.name && team != Some(&policy.owner) {
                    found.entry(&other.policy).or_default().push(&other.target);
                }
            }
        }
        found
    }

    /// The migrations that have this target, through any connection to its catalog.
    fn writers_in_catalog<'a>(
        &'a self,
        connection: &ConnectionName,
        table: &TableName,
    ) -> impl Iterator<Item = &'a Migration> {
        self.named(table).filter(move |one| {
            !one.compares && one.target == *table && self.is_same_catalog(&one.target_connection, connection)
        })
    }

    fn is_same_catalog(&self, one: &ConnectionName, other: &ConnectionName) -> bool {
        let settings = |name: &ConnectionName| {
            self.definitions.agreed().get(&Shared::Connection(name.clone())).map(|definition| &definition.settings)
        };
        one == other || settings(one).zip(settings(other)).is_some_and(|(one, other)| one.is_same_catalog(other))
    }

    fn check_against<'a>(
        &'a self,
        writer: WritingPolicy<'_>,
        table: &TableName,
        others: impl Iterator<Item = &'a Migration>,
    ) -> Result<(), Problem> {
        if self.format() < Format::POLICY_VERSIONS {
            return Ok(());
        }
        let mut others: Vec<&Migration> = others.collect();
        others.sort_by_key(|other| other.seniority());
        // A team cannot take a table from the one that published it first, by approving a load of its own.
        let mut came_first = false;
        for other in others {
            let Some(record) = self.policies.get(&other.policy) else { continue };
            let is_same_team = record.policy.owner == writer.team;
            if self.protects(other) && (is_same_team || !came_first) {
                if other.policy == *writer.name {
                    return Ok(());
                }
                return judge(writer, WritingPolicy::of_record(record)?, table);
            }
            came_first |= is_same_team && other.is_published();
        }
        Ok(())
    }
}

fn judge(writer: WritingPolicy<'_>, protector: WritingPolicy<'_>, table: &TableName) -> Result<(), Problem> {
    let what = format!("target {table}");
    if writer.team != protector.team {
        // The writer may not be allowed to see the other team's policy.
        let why = "it is an approved table of another team, and only that team can approve a change to it";
        return Err(forbidden(&what, why, "choose another target, or ask that team to apply the policy as its own"));
    }
    if writer.approval.required && Approvers::from(writer.approval).covers(protector.approval.into()) {
        return Ok(());
    }
    let why = format!("it is an approved table of policy {}, and this policy asks for less approval", protector.name);
    let next = format!("copy spec.approval from policy {}, and apply this policy again", protector.name);
    Err(forbidden(&what, why, &next))
}
