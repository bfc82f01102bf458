//! Checks that a version of a policy takes effect only with its approvals. It compares the documents and counts the approvers
//! itself, from the entries, so it shares no mistake with the ledger.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skein_invariants::Violation;
use skein_ledger::fold::Proposal;
use skein_ledger::{Answer, Entry, State};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, PolicyName};

/// The approvals of all policies' versions.
#[derive(Debug, Default)]
pub(crate) struct VersionApprovals(BTreeMap<PolicyName, PolicyAccount>);

#[derive(Debug, Default)]
struct PolicyAccount {
    /// The hash and the substance of the document in force.
    hash: Hash256,
    in_force: Value,
    has_approved_plan: bool,
    /// The number and the substance of the newest version.
    generation: Generation,
    newest: Value,
    /// The substance of the newest version, if that was rejected.
    rejected: Option<Value>,
    /// Everybody who has changed the policy since the version in force, unless their changes were rejected and dropped.
    authors: BTreeSet<String>,
    approvers: BTreeSet<String>,
}

/// A document without the exempt keys that simulated people change.
fn substance(document: &str) -> Value {
    let mut value: Value = serde_json::from_str(document).expect("an applied document is JSON");
    value["metadata"]["description"] = Value::Null;
    value["spec"]["run"]["priority"] = Value::Null;
    value
}

impl VersionApprovals {
    /// Takes an applied entry, and the state right after it.
    pub(crate) fn feed(
        &mut self,
        index: u64,
        proposal: &Proposal<Entry>,
        answer: &Answer,
        state: &State,
    ) -> Vec<Violation> {
        let mut violations = Vec::new();
        for (name, record) in state.policies() {
            let mut has_approved_plan = false;
            if let Some(account) = self.0.get_mut(name) {
                account.count(name, proposal, answer, state);
                if account.hash == record.policy.hash {
                    continue;
                }
                if !account.allows(&substance(&record.policy.document)) {
                    let why = format!(
                        "generation {} of policy {name} is in force, written by {:?} and approved by {:?}",
                        record.generation, account.authors, account.approvers
                    );
                    violations.push(Violation {
                        invariant: "versions-approved",
                        index: Some(index),
                        migration: None,
                        why,
                    });
                }
                has_approved_plan = account.has_approved_plan;
            } else if record.pending().is_some() {
                // Its earlier approvals were skipped with a snapshot.
                continue;
            }
            let account = PolicyAccount {
                hash: record.policy.hash,
                in_force: substance(&record.policy.document),
                has_approved_plan,
                generation: record.generation,
                ..PolicyAccount::default()
            };
            self.0.insert(name.clone(), account);
        }
        violations
    }
}

impl PolicyAccount {
    fn count(&mut self, name: &PolicyName, proposal: &Proposal<Entry>, answer: &Answer, state: &State) {
        let own = |id: MigrationId| state.migration(id).filter(|migration| migration.policy == *name);
        match (&proposal.entry, answer) {
            (Entry::PolicyApplied { policy, .. }, Answer::PolicyApplied { generation, .. })
                if policy.name == *name && *generation > self.generation =>
            {
                self.generation = *generation;
                self.apply(substance(&policy.document), &proposal.actor);
            }
            (Entry::Approved { items, .. }, Answer::Applied | Answer::Partly(_)) => {
                for (id, _) in items {
                    let is_refused =
                        matches!(answer, Answer::Partly(refused) if refused.iter().any(|one| one.0 == *id));
                    self.has_approved_plan |= !is_refused && own(*id).is_some();
                }
            }
            (Entry::VersionDecided { policy, generation, approve, .. }, Answer::Applied)
                if policy == name && *generation == self.generation =>
            {
                if *approve {
                    self.approvers.insert(proposal.actor.clone());
                } else {
                    self.rejected = Some(self.newest.take());
                }
            }
            _ => {}
        }
    }

    fn apply(&mut self, version: Value, author: &str) {
        if version == self.newest {
            return;
        }
        if let Some(rejected) = self.rejected.take()
            && !skein_policy::keeps_changes(&self.in_force.to_string(), &rejected.to_string(), &version.to_string())
        {
            self.authors.clear();
        }
        if version == self.in_force {
            self.authors.clear();
        } else {
            self.authors.insert(author.to_owned());
        }
        self.newest = version;
        self.approvers.clear();
    }

    /// Whether `version` may take the place of the one in force.
    fn allows(&self, version: &Value) -> bool {
        let rule = &self.in_force["spec"]["approval"];
        let wanted = rule["count"].as_u64().unwrap_or(1);
        let bars_authors = rule["notBySubmitter"] == true;
        let is_draft = !self.has_approved_plan && wanted == 1 && !bars_authors;
        if rule["required"] == false || is_draft || *version == self.in_force {
            return true;
        }
        let given = self.approvers.iter().filter(|name| !(bars_authors && self.authors.contains(*name))).count();
        *version == self.newest && given as u64 >= wanted
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_version_needs_enough_approvals_of_itself_by_people_who_did_not_write_it() {
        let version = |approval: Value| json!({ "spec": { "approval": approval } });
        let in_force = version(json!({ "count": 2, "notBySubmitter": true }));
        let weak = version(json!({ "required": false }));
        let mut account = PolicyAccount { in_force, ..PolicyAccount::default() };
        account.apply(weak.clone(), "olga");
        for approver in ["olga", "ann", "ben"] {
            assert!(!account.allows(&weak), "before {approver}");
            account.approvers.insert(approver.to_owned());
        }
        assert!(account.allows(&weak));

        let amended = version(json!({ "count": 1 }));
        assert!(!account.allows(&amended));
        account.apply(amended.clone(), "olga");
        assert!(!account.allows(&amended));
    }
}
