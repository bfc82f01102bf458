//! Who may approve or reject a plan or a pending version, and that version as one caller sees it.

use skein_ledger::State as LedgerState;
use skein_ledger::access::Permission;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::policies::versions::VersionEffect;
use skein_model::problem::Problem;
use skein_policy::{Approval, Approver};
use skein_protocol::api::{AffectedTables, GivenApproval, PendingVersion, PlanDiff};

use super::auth::Caller;

/// The pending version of a policy that the caller sees.
pub fn of_policy(state: &LedgerState, caller: &Caller, record: &PolicyRecord) -> Option<PendingVersion> {
    let pending = record.pending().filter(|_| caller.rights.cover(&record.policy.owner))?;
    let effects = AffectedTables::of(state, record);
    let revised = effects.iter().find(|one| one.effect == VersionEffect::NewRules);
    Some(PendingVersion {
        policy: record.policy.name.clone(),
        team: record.policy.owner.clone(),
        generation: record.generation,
        replaces: pending.replaces,
        authors: pending.authors.clone(),
        reasons: record.reasons(record.generation),
        applied_at: record.applied_at,
        // `refused` tells of a rule that cannot be read.
        wanted: record.version_approval().unwrap_or_default().count,
        given: pending.approvals.iter().map(GivenApproval::from).collect(),
        refused: may_approve(state, caller, record).err(),
        may_reject: may_decide(caller, record).is_ok(),
        diff: PlanDiff::of_versions(&record.policy.document, &pending.policy.document),
        tables: revised.map(|one| one.tables.clone()).unwrap_or_default(),
        effects,
    })
}

pub(crate) fn may_decide(caller: &Caller, record: &PolicyRecord) -> Result<(), Problem> {
    check_decision(
        caller,
        record,
        record.version_approval()?,
        &format!("the decision on policy {}", record.policy.name),
    )
}

pub(crate) fn may_approve(state: &LedgerState, caller: &Caller, record: &PolicyRecord) -> Result<(), Problem> {
    may_decide(caller, record)?;
    state.allows_version_approval(record, &caller.name)
}

pub(crate) fn check_team(caller: &Caller, team: &str, by: Approver, what: &str) -> Result<(), Problem> {
    caller.rights_in(team, Permission::Decide, what)?.check_decision(team, by, what)
}

/// Refuses a caller who may not decide about a policy's plans.
pub fn check_decision(caller: &Caller, record: &PolicyRecord, rule: Approval, what: &str) -> Result<(), Problem> {
    check_team(caller, &record.policy.owner, rule.by, what)
}
