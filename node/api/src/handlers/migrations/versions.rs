//! Pending versions of policies: who may decide them, and how the command lines of earlier releases see them.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Answer, Entry, Migration, Phase, State as LedgerState};
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    ApprovalFilter, ApprovalRow, DecidedVersion, GivenApproval, MigrationRow, PendingVersion, PlanDecision, PlanDiff,
    Status, VersionDecision, version_summary,
};

use super::actions::check_decision;
use super::approvals::rule;
use crate::Api;
use crate::error::ApiError;
use crate::lists::in_phase::InPhase;
use crate::request::auth::Caller;
use crate::request::extract::Params;
use crate::request::visibility::sees_policy;
use crate::rows::migration_row;

pub(crate) async fn list(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Params(filter): Params<ApprovalFilter>,
) -> Result<Json<Vec<PendingVersion>>, ApiError> {
    api.core.ledger.read(|state| waiting(state, &caller, &filter)).map(Json)
}

/// The pending versions that the caller sees, of the policies in which the filter matches a table.
pub fn waiting(state: &LedgerState, caller: &Caller, filter: &ApprovalFilter) -> Result<Vec<PendingVersion>, ApiError> {
    let wanted = InPhase::waiting(filter, &caller.rights)?;
    let mut versions = Vec::new();
    for record in state.policies().values() {
        if record.pending().is_some() && tables(state, record).any(|table| wanted.matches(record, table)) {
            versions.extend(of_policy(state, caller, record));
        }
    }
    versions.retain(|version| filter.mine.is_none_or(|mine| mine == version.refused.is_none()));
    Ok(versions)
}

/// The pending version of a policy that the caller sees.
pub fn of_policy(state: &LedgerState, caller: &Caller, record: &PolicyRecord) -> Option<PendingVersion> {
    let pending = record.pending()?;
    let published = pending.tables.iter().filter_map(|id| state.migration(*id));
    let mut names = Vec::from_iter(published.map(|table| table.dataset.clone()));
    names.sort();
    Some(PendingVersion {
        policy: record.policy.name.clone(),
        team: record.policy.owner.clone(),
        generation: record.generation,
        replaces: pending.replaces,
        authors: pending.authors.clone(),
        applied_at: record.applied_at,
        // `refused` tells of a rule that cannot be read.
        wanted: rule(record).unwrap_or_default().count,
        given: pending.approvals.iter().map(GivenApproval::from).collect(),
        refused: may_approve(state, caller, record).err(),
        may_reject: may_decide(caller, record).is_ok(),
        diff: PlanDiff::of_versions(&record.policy.document, &pending.policy.document),
        tables: names,
        planning: tables(state, record).map(|table| u32::from(table.is_proposed && table.phase.is_active())).sum(),
    })
}

fn tables<'a>(state: &'a LedgerState, record: &'a PolicyRecord) -> impl Iterator<Item = &'a Migration> {
    record.migrations.iter().filter_map(|id| state.migration(*id))
}

fn may_decide(caller: &Caller, record: &PolicyRecord) -> Result<(), Problem> {
    check_decision(caller, record, rule(record)?, &format!("the decision on policy {}", record.policy.name))
}

pub(super) fn may_approve(state: &LedgerState, caller: &Caller, record: &PolicyRecord) -> Result<(), Problem> {
    may_decide(caller, record)?;
    state.allows_version_approval(record, &caller.name)
}

/// Refuses a decision that the caller's rights do not allow.
pub(super) fn check(state: &LedgerState, caller: &Caller, version: &VersionDecision) -> Result<(), Problem> {
    let seen = state.policies().get(&version.policy).filter(|record| sees_policy(&caller.rights, record));
    match seen {
        // A later version could have another team or rule than the one that is checked here.
        Some(record) if version.generation <= record.generation => may_decide(caller, record),
        _ => {
            let what = format!("version {} of policy {}", version.generation, version.policy);
            Err(Problem::new(Code::NotFound, what, "there is none", "`skein approvals` lists the pending versions"))
        }
    }
}

pub(super) fn refused(version: VersionDecision, problem: Problem) -> DecidedVersion {
    crate::refusals::note(&problem);
    let VersionDecision { policy, generation } = version;
    let summary = format!("The decision on version {generation} of policy {policy} was refused.");
    DecidedVersion { policy, generation, refused: Some(problem.shown()), summary }
}

/// Records a decision that has passed [`check`].
pub(super) async fn decide(
    api: &Api,
    caller: &Caller,
    version: VersionDecision,
    approve: bool,
    reason: String,
) -> Result<DecidedVersion, ApiError> {
    let VersionDecision { policy, generation } = version.clone();
    let entry = Entry::VersionDecided { policy: policy.clone(), generation, approve, reason };
    if let (_, Answer::Refused(problem)) = api.core.ledger.propose(entry, &caller.name).await? {
        return Ok(refused(version, problem));
    }
    let summary = api.core.ledger.read(|state| state.policies().get(&policy).map(version_summary));
    Ok(DecidedVersion { policy, generation, refused: None, summary: summary.unwrap_or_default() })
}

/// The table that stands for a pending version without a waiting plan.
///
/// Command lines before 0.6 decide only on tables in the phase `approval`. Their lists therefore show one resting table in that
/// phase, with a hash that names the version in the place of its plan.
pub(crate) struct StandIn<'a> {
    record: &'a PolicyRecord,
    table: &'a Migration,
}

impl<'a> StandIn<'a> {
    fn of(state: &'a LedgerState, record: &'a PolicyRecord) -> Option<Self> {
        if !PendingVersion::waits_alone(state, record) {
            return None;
        }
        let rests = |table: &&Migration| match table.phase {
            // A command may be waiting for the end of that work.
            Phase::Committed => {
                table.task().is_none()
                    && table.following.as_ref().is_none_or(|one| one.syncs_answered >= one.syncs_requested)
            }
            Phase::Approval => false,
            phase => !phase.is_active() && table.plan.is_some() && !state.is_superseded(table),
        };
        let table = tables(state, record).filter(rests).min_by_key(|table| !table.phase.is_success())?;
        Some(Self { record, table })
    }

    fn hash(record: &PolicyRecord) -> Hash256 {
        Hash256::of(format!("version {} {}", record.generation, record.newest().hash).as_bytes())
    }

    fn mark(&self, row: &mut MigrationRow) {
        row.phase = Phase::Approval;
        row.plan = Some(Self::hash(self.record));
        row.warnings.push(version_summary(self.record));
    }

    pub(super) fn mark_in(state: &'a LedgerState, rows: &mut [MigrationRow]) {
        let all = state.policies().values().filter_map(|record| Self::of(state, record));
        let by_table: BTreeMap<_, _> = all.map(|one| (one.table.id, one)).collect();
        for row in rows {
            if let Some(stand_in) = by_table.get(&row.id) {
                stand_in.mark(row);
            }
        }
    }

    pub(super) fn approval_row(state: &'a LedgerState, version: PendingVersion) -> Option<ApprovalRow> {
        let stand_in = Self::of(state, state.policies().get(&version.policy)?)?;
        let mut row = migration_row(state, stand_in.table);
        stand_in.mark(&mut row);
        Some(ApprovalRow {
            row,
            team: version.team,
            submitted_by: version.authors.join(", "),
            wanted: version.wanted,
            given: version.given,
            refused: version.refused,
            may_reject: version.may_reject,
            approved_before: None,
            notes: 0,
            diff: Some(version.diff),
            since_approval: None,
            version: Some(version.generation),
        })
    }

    /// The version that a decision on a stand-in means.
    pub(super) fn meant_by(state: &LedgerState, item: &PlanDecision) -> Option<VersionDecision> {
        let record = state.policies().get(&state.migration(item.migration)?.policy)?;
        let is_meant = record.pending().is_some() && item.plan == Self::hash(record);
        is_meant.then(|| VersionDecision { policy: record.policy.name.clone(), generation: record.generation })
    }

    /// Keeps `skein wait` from reporting a success while a version is pending or rejected.
    pub(crate) fn count_in(status: &mut Status) {
        for (versions, phase) in [(status.pending_versions, Phase::Approval), (status.rejected_versions, Phase::Paused)]
        {
            if versions > 0
                && !status.phases.contains_key(&phase)
                && let Some((_, done)) = status.phases.iter_mut().find(|(one, count)| one.is_success() && **count > 0)
            {
                *done -= 1;
                status.phases.insert(phase, 1);
            }
        }
    }
}
