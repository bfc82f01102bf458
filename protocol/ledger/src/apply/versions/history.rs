//! Writes the history of a policy's versions. Earlier formats have no room for it, so it is empty until the upgrade.

use skein_model::ids::Generation;
use skein_wire::Format;

use crate::access::Approval;
use crate::apply::Stamp;
use crate::audit::Action;
use crate::entry::AppliedPolicy;
use crate::migration::history::HistoryEvent;
use crate::policies::PolicyRecord;
use crate::policies::versions::{PolicyVersion, VersionOutcome};
use crate::state::State;

/// How many versions keep their documents.
const DOCUMENTS_KEPT: usize = 5;

/// Adds the version that `record` has just been given. `before` is the record that it replaces.
pub(in crate::apply) fn add(record: &mut PolicyRecord, before: Option<&PolicyRecord>, stamp: Stamp<'_>, reason: &str) {
    if stamp.format < Format::DEFERRED_VERSIONS {
        return;
    }
    let outcome = if record.pending().is_some() {
        VersionOutcome::Pending
    } else if before.is_some_and(|before| before.policy.covers(&record.policy)) {
        VersionOutcome::Exempt
    } else {
        VersionOutcome::Immediate
    };
    if let Some(last) = record.versions.last_mut().filter(|last| last.outcome == VersionOutcome::Pending) {
        last.outcome = VersionOutcome::Replaced;
    }
    record.versions.push(PolicyVersion {
        generation: record.generation,
        author: Some(stamp.actor.to_owned()),
        applied_at: stamp.at_millis,
        reason: reason.to_owned(),
        outcome,
        document: Some(record.newest().document.clone()),
        ..PolicyVersion::default()
    });
    if let Some(old) = record.versions.iter_mut().nth_back(DOCUMENTS_KEPT) {
        old.document = None;
    }
}

/// Records approvals of a version.
pub(super) fn approved(record: &mut PolicyRecord, generation: Generation, given: &[Approval]) {
    if let Some(version) = record.version_mut(generation) {
        version.approvals.extend_from_slice(given);
    }
}

/// Records the decision on the newest version.
pub(super) fn decided(record: &mut PolicyRecord) {
    let rejection = record.rejection().cloned();
    if let Some(version) = record.versions.last_mut() {
        version.outcome = if rejection.is_some() { VersionOutcome::Rejected } else { VersionOutcome::Approved };
        version.rejection = rejection;
    }
}

/// Gives each policy the history that an earlier release has left in its record, its tables and the audit log.
pub(in crate::apply) fn recover(state: &mut State) {
    let histories = Vec::from_iter(state.policies.values().map(|record| recovered_authors(state, record)));
    for (record, versions) in state.policies.values_mut().zip(histories) {
        record.versions = versions;
        recover_version(record, record.generation_in_force(), record.policy.clone(), record.approvals.clone());
        if let Some(proposed) = record.proposed.clone() {
            let newest = recover_version(record, record.generation, proposed.policy, proposed.approvals);
            newest.outcome = proposed.rejection.as_ref().map_or(VersionOutcome::Pending, |_| VersionOutcome::Rejected);
            newest.rejection = proposed.rejection;
        }
    }
}

/// Earlier releases passed approvals on to versions that changed only exempt keys, and did not say whose they were. Only those
/// of the first version can be given back, by their time.
fn recover_version(
    record: &mut PolicyRecord,
    generation: Generation,
    policy: AppliedPolicy,
    approvals: Vec<Approval>,
) -> &mut PolicyVersion {
    let position = generation.0 as usize - 1;
    let second_applied_at = record.versions.get(1).map_or(0, |second| second.applied_at);
    for given in approvals {
        if given.plan == policy.hash && given.at_millis >= record.versions[position].applied_at {
            record.versions[position].approvals.push(given);
            continue;
        }
        record.versions[position].outcome = VersionOutcome::Exempt;
        if given.at_millis < second_applied_at {
            record.versions[0].approvals.push(given);
        }
    }
    let version = &mut record.versions[position];
    if !version.approvals.is_empty() {
        version.outcome = VersionOutcome::Approved;
    }
    version.document = Some(policy.document);
    version
}

fn recovered_authors(state: &State, record: &PolicyRecord) -> Vec<PolicyVersion> {
    let unknown = |number| PolicyVersion { generation: Generation(number), ..PolicyVersion::default() };
    let mut versions = Vec::from_iter((1..=record.generation.0).map(unknown));
    for item in state.all_migrations_of(record).flat_map(|table| &table.history) {
        // A search for new tables creates migrations too, but only after the apply.
        if let Some(
            HistoryEvent::Created { generation, .. }
            | HistoryEvent::Kept { generation }
            | HistoryEvent::LeftUnchanged { generation }
            | HistoryEvent::Superseded { generation },
        ) = item.event()
            && let Some(version) = versions.get_mut(generation.0 as usize - 1)
            && (version.author.is_none() || item.at_millis < version.applied_at)
        {
            version.author = Some(item.actor.clone());
            version.applied_at = item.at_millis;
        }
    }
    if let Some(newest) = versions.last_mut() {
        newest.author.get_or_insert_with(|| record.applied_by.clone());
        newest.applied_at = record.applied_at;
    }
    let name = Some(&record.policy.name);
    for audited in state.audit.recent().iter().filter(|one| one.action == Action::PolicyApplied) {
        let is_its_apply = |version: &&mut PolicyVersion| version.applied_at == audited.at_millis;
        if let Some(version) = versions.iter_mut().find(is_its_apply).filter(|_| audited.policy.as_ref() == name) {
            version.reason.clone_from(&audited.reason);
        }
    }
    versions
}
