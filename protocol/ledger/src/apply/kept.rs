//! Which migrations stay as they are when their policy is applied in another version. `apply` asks here, and so does whoever shows
//! beforehand what applying it would do.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::defects::{self, Defect};
use skein_model::ids::{MigrationId, TableName};
use skein_model::problem::Code;
use skein_policy::{Policy, Revision};
use skein_wire::Format;

use crate::entry::AppliedPolicy;
use crate::fold::Fold as _;
use crate::migration::{Migration, Phase};
use crate::policies::PolicyRecord;
use crate::state::State;

/// Why a migration stays as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kept {
    /// Its target is published, about to be, or being taken back.
    Settled,
    /// The other version changes nothing for it: its plan, approvals and batches stand.
    Unchanged,
}

pub(super) fn read(version: &AppliedPolicy) -> Option<Policy> {
    serde_json::from_str(&version.document).ok()
}

fn revision(state: &State, before: Policy, after: Policy) -> Revision {
    let revision = Revision::of(before, after);
    if state.format() < Format::INHERITED_MASKS { revision.as_written() } else { revision }
}

/// A new version of a policy, compared with each version that its migrations are planned under.
struct Revisions {
    of_version_in_force: Option<Revision>,
    of_proposed: Option<Revision>,
}

impl Revisions {
    fn of(state: &State, record: &PolicyRecord, after: &AppliedPolicy) -> Self {
        let since = |before: &AppliedPolicy| Some(revision(state, read(before)?, read(after)?));
        let of_proposed = record.proposed.as_ref().and_then(|version| since(&version.policy));
        Self { of_version_in_force: since(&record.policy), of_proposed }
    }

    fn leave(&self, migration: &Migration) -> bool {
        let revision = if migration.is_proposed { &self.of_proposed } else { &self.of_version_in_force };
        revision.as_ref().is_some_and(|revision| migration.datasets().all(|dataset| revision.leaves(dataset)))
    }
}

/// The published tables for which `policy` has other rules than the version in force.
pub(super) fn revised_tables(state: &State, record: &PolicyRecord, policy: &AppliedPolicy) -> BTreeSet<MigrationId> {
    let Some((before, after)) = read(&record.policy).zip(read(policy)) else { return BTreeSet::new() };
    let revision = revision(state, before, after.clone());
    let is_revised = |dataset: &TableName| {
        after.spec.source.selects(dataset) && !revision.leaves(dataset) && revision.changes_key(dataset)
    };
    let settled = state.all_migrations_of(record).filter(|one| one.is_settled());
    settled.filter(|one| one.datasets().any(is_revised)).map(|one| one.id).collect()
}

impl State {
    /// The migrations of a policy that stay as they are when `policy` is applied as another version of it.
    #[must_use]
    pub fn kept_by(&self, policy: &AppliedPolicy) -> BTreeMap<MigrationId, Kept> {
        let Some(record) = self.policies.get(&policy.name) else { return BTreeMap::new() };
        let revisions = Revisions::of(self, record, policy);
        let wanted = BTreeSet::from_iter(self.wanted_migrations(record, policy));
        let is_unchanged = |migration: &Migration| {
            revisions.leave(migration)
                && wanted.contains(&(&migration.dataset, &migration.target, migration.merged.clone()))
        };
        let all = self.all_migrations_of(record);
        let kept = all.filter_map(|migration| match migration.phase {
            Phase::Cancelled | Phase::RolledBack => None,
            Phase::Commit if defects::is(Defect::SupersedeWithIntent) => None,
            _ if migration.is_settled() => Some((migration.id, Kept::Settled)),
            _ => (goes_well(migration) && is_unchanged(migration)).then_some((migration.id, Kept::Unchanged)),
        });
        kept.collect()
    }

    /// The migrations that stay when `policy` is an accepted proposal. Unlike a person's new version, it retries no table that it
    /// does not change, and revives none that was cancelled or rolled back.
    #[must_use]
    pub fn kept_by_proposal(&self, policy: &AppliedPolicy) -> BTreeMap<MigrationId, Kept> {
        let (mut kept, Some(record)) = (self.kept_by(policy), self.policies.get(&policy.name)) else {
            return BTreeMap::new();
        };
        let revisions = Revisions::of(self, record, policy);
        for migration in self.current_migrations(record) {
            if revisions.leave(migration) || migration.phase.is_abandoned() {
                kept.entry(migration.id).or_insert(Kept::Unchanged);
            }
        }
        kept
    }

    pub(super) fn staying(&self, policy: &AppliedPolicy, is_narrow: bool) -> BTreeMap<MigrationId, Kept> {
        if is_narrow { self.kept_by_proposal(policy) } else { self.kept_by(policy) }
    }
}

/// What has a problem is tried again by a new version of its policy, which may be meant as the cure: more memory, say. What a person
/// has stopped stays so. The new version may also answer a question, with a higher limit for removals.
fn goes_well(migration: &Migration) -> bool {
    migration.question().is_none() && migration.problem.as_ref().is_none_or(|problem| problem.code == Code::ByRequest)
}

#[cfg(test)]
mod tests {
    use skein_model::hash::Hash256;

    use super::*;
    use crate::entry::{Entry, Request};
    use crate::scenario::Scenario;

    /// Applies a policy over the tables `a`, `b` and `c` that wants approvals, with something more in its specification.
    fn applied(scenario: &mut Scenario, more: &str) -> Vec<MigrationId> {
        scenario.policy("p", &["a", "b", "c"], |policy| {
            let spec = r#""source":{"connection":"legacy","include":["d.*"]},"target":{"connection":"lake"}"#;
            policy.document = format!(
                r#"{{"apiVersion":"skein/v1","kind":"MigrationPolicy","metadata":{{"name":"p","owner":"team"}},"spec":{{{spec}{more}}}}}"#
            );
            policy.hash = Hash256::of(policy.document.as_bytes());
            policy.approval_required = true;
            if more.contains("priority") {
                policy.priority = 90;
            }
        })
    }

    fn phases(scenario: &Scenario) -> Vec<(String, Phase, u32)> {
        let all = scenario.state.migrations().values().filter(|one| !scenario.state.is_superseded(one));
        let mut all: Vec<_> = all.map(|one| (one.dataset.table.clone(), one.phase, one.generation.0)).collect();
        all.sort();
        all
    }

    const RULE_FOR_A: &str = r#","exceptions":[{"datasets":["d.a"],"schema":{"drop":["x"]}}]"#;

    #[test]
    fn a_change_for_one_dataset_leaves_plans_approvals_and_batches_of_the_others() {
        let mut scenario = Scenario::default();
        let ids = applied(&mut scenario, "");
        ids.iter().for_each(|id| scenario.plan(*id, 2, 1));
        let plan = scenario.migration(ids[1]).plan.as_ref().map(|plan| plan.hash).unwrap_or_default();
        scenario.fact(Entry::Approved { items: vec![(ids[1], plan)], reason: String::new(), teams: Vec::new() });
        let started = scenario.start(ids[1], 0);
        scenario.finish(ids[1], started);
        scenario.start(ids[1], 1);
        applied(&mut scenario, RULE_FOR_A);
        let expected = [("a", Phase::Queued, 2), ("b", Phase::Execution, 1), ("c", Phase::Approval, 1)]
            .map(|(name, phase, of)| (name.to_owned(), phase, of));
        assert_eq!(phases(&scenario), expected);
        assert_eq!((scenario.migration(ids[1]).batch_counts(), scenario.migration(ids[1]).running()), ((1, 2), 1));
    }

    #[test]
    fn what_failed_is_tried_again_and_what_a_person_stopped_is_not() {
        let mut scenario = Scenario::default();
        let ids = applied(&mut scenario, "");
        let problem = skein_model::problem::Problem::new(Code::Io, "a folder", "it is gone", "look for it");
        let fence = scenario.fence(ids[1]);
        scenario.fact(Entry::PreparationStarted(vec![fence]));
        scenario.fact(Entry::Refused { fence, refusal: Hash256::default(), problem });
        scenario.request(ids[2], Request::Pause);
        applied(&mut scenario, r#","run":{"priority":90}"#);
        let found = phases(&scenario);
        assert_eq!(
            found.iter().map(|(_, phase, of)| (*phase, *of)).collect::<Vec<_>>(),
            [(Phase::Queued, 1), (Phase::Queued, 2), (Phase::Paused, 1)]
        );
        assert_eq!(scenario.migration(ids[0]).priority, 90, "when it runs is changed where it stands");
    }

    #[test]
    fn only_a_retry_ends_a_rollback() {
        let mut scenario = Scenario::default();
        scenario.state.raised_to = Some(skein_wire::Format::NEWEST);
        let version = |scenario: &mut Scenario, tables: &[&str], number: u8| {
            scenario.policy("p", tables, |policy| policy.hash = Hash256::of(&[number]))
        };
        let first = version(&mut scenario, &["a"], 1)[0];
        scenario.commit(first);
        scenario.request(first, Request::Rollback);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(first), tombstone: false, until: 0 });
        version(&mut scenario, &["a"], 2);
        assert_eq!(phases(&scenario), [("a".to_owned(), Phase::RolledBack, 2)]);

        version(&mut scenario, &["b"], 3);
        let last = version(&mut scenario, &["a"], 4)[0];
        assert_eq!(phases(&scenario), [("a".to_owned(), Phase::RolledBack, 4)]);
        scenario.request(last, Request::Retry);
        scenario.commit(last);
        assert!(scenario.migration(last).is_published());
    }

    #[test]
    fn a_merge_that_is_copied_again_lacks_the_table_that_left_its_policy_while_it_was_published() {
        let mut scenario = Scenario::default();
        scenario.state.raised_to = Some(skein_wire::Format::NEWEST);
        let version = |scenario: &mut Scenario, tables: &[&str]| {
            scenario.policy("p", tables, |policy| {
                let include: Vec<String> = tables.iter().map(|table| format!("d.{table}")).collect();
                let spec = serde_json::json!({
                    "source": {"connection": "legacy", "include": include},
                    "target": {"connection": "lake", "name": "p.all"},
                    "strategy": "merge",
                });
                let metadata = r#""metadata":{"name":"p","owner":"team"}"#;
                policy.document =
                    format!(r#"{{"apiVersion":"skein/v1","kind":"MigrationPolicy",{metadata},"spec":{spec}}}"#);
                policy.hash = Hash256::of(policy.document.as_bytes());
                policy.merges = true;
                for (_, target) in &mut policy.datasets {
                    *target = TableName::new("p", "all");
                }
            })
        };
        let first = version(&mut scenario, &["a", "b", "c"])[0];
        scenario.commit(first);
        version(&mut scenario, &["b", "c"]);
        scenario.request(first, Request::Rollback);
        scenario.fact(Entry::Withdrawn { fence: scenario.fence(first), tombstone: false, until: 0 });
        let refusal = scenario.state.allows(scenario.migration(first), Request::Retry).unwrap_err();
        assert_eq!(refusal.why, "the merge has d.a, which its policy no longer selects");

        let second = version(&mut scenario, &["b", "c"])[0];
        assert_eq!(scenario.migration(second).merged, [TableName::new("d", "b"), TableName::new("d", "c")]);
        assert_eq!(scenario.migration(second).phase, Phase::RolledBack);
        scenario.request(second, Request::Retry);
        assert_eq!(scenario.migration(second).phase, Phase::Queued);
    }

    #[test]
    fn what_is_no_longer_selected_or_gets_another_name_is_not_kept() {
        let mut scenario = Scenario::default();
        let ids = applied(&mut scenario, "");
        let mut policy = scenario.state.policies()[&"p".into()].policy.clone();
        policy.datasets = vec![
            (TableName::new("d", "a"), TableName::new("p", "a")),
            (TableName::new("d", "b"), TableName::new("p", "new")),
        ];
        assert_eq!(scenario.state.kept_by(&policy), BTreeMap::from([(ids[0], Kept::Unchanged)]));
    }
}
