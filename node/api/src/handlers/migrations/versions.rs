//! Pending versions of policies, and who may decide them.

use axum::Json;
use skein_ledger::{Answer, Entry, State as LedgerState};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{ApprovalFilter, DecidedVersion, PendingVersion, VersionDecision, version_summary};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::lists::in_phase::InPhase;
use crate::request::auth::Caller;
use crate::request::deciders::{may_decide, of_policy};
use crate::request::extract::{Call, Params};
use crate::request::visibility::visible_policy;

pub(crate) async fn list(
    Call(api, caller): Call,
    Params(filter): Params<ApprovalFilter>,
) -> JsonResult<Vec<PendingVersion>> {
    api.core.ledger.read(|state| waiting(state, &caller, &filter)).map(Json)
}

/// The pending versions that the caller sees, of the policies in which the filter matches a table.
pub fn waiting(state: &LedgerState, caller: &Caller, filter: &ApprovalFilter) -> Result<Vec<PendingVersion>, ApiError> {
    let wanted = InPhase::waiting(filter, &caller.rights)?;
    let mut versions = Vec::new();
    for record in state.policies().values() {
        if record.pending().is_some() && state.all_migrations_of(record).any(|table| wanted.matches(record, table)) {
            versions.extend(of_policy(state, caller, record));
        }
    }
    versions.retain(|version| filter.mine.is_none_or(|mine| mine == version.refused.is_none()));
    Ok(versions)
}

/// Refuses a decision that the caller's rights do not allow.
fn check(state: &LedgerState, caller: &Caller, version: &VersionDecision) -> Result<(), Problem> {
    let seen = visible_policy(state, &caller.rights, &version.policy);
    match seen {
        // A later version could have another team or rule than the one that is checked here.
        Some(record) if version.generation <= record.generation => may_decide(caller, record),
        _ => {
            let what = format!("version {} of policy {}", version.generation, version.policy);
            Err(Problem::new(Code::NotFound, what, "there is none", "`skein approvals` lists the pending versions"))
        }
    }
}

fn refused(version: VersionDecision, problem: Problem) -> DecidedVersion {
    crate::refusals::note(&problem);
    let VersionDecision { policy, generation } = version;
    let summary = format!("The decision on version {generation} of policy {policy} was refused.");
    DecidedVersion { policy, generation, refused: Some(problem.shown()), summary }
}

/// Records a decision, if the caller may take it.
pub(super) async fn decide(
    api: &Api,
    caller: &Caller,
    version: VersionDecision,
    approve: bool,
    reason: String,
) -> Result<DecidedVersion, ApiError> {
    if let Err(problem) = api.core.ledger.read(|state| check(state, caller, &version)) {
        return Ok(refused(version, problem));
    }
    let VersionDecision { policy, generation } = version.clone();
    let entry = Entry::VersionDecided { policy: policy.clone(), generation, approve, reason };
    if let (_, Answer::Refused(problem)) = api.core.ledger.propose(entry, &caller.name).await? {
        return Ok(refused(version, problem));
    }
    let summary = api.core.ledger.read(|state| state.policies().get(&policy).map(version_summary));
    Ok(DecidedVersion { policy, generation, refused: None, summary: summary.unwrap_or_default() })
}
