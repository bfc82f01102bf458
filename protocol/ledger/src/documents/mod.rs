//! The documents that entries refer to, and the consequences for a table when no node has one of its documents.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use super::entry::Entry;
use super::migration::Migration;
use super::state::State;
use super::tasks::{Comparison, TaskEnd};
use crate::entry::DocumentCheck;

/// Limits each list of a [`DocumentCheck`], so that its entry fits into a proposal. The next check records the rest.
const HASHES_PER_CHECK: usize = 16 << 10;

/// Nothing can replace lost audit records, so the status reports them for this long. `skein audit verify` does so for ever.
const AUDIT_LOSS_SHOWN_MILLIS: u64 = 7 * 24 * 60 * 60 * 1000;

const ADVICE: &str = "start any stopped node that may have a copy, and do not remove it; if the copies are lost, \
                      `skein explain DOCUMENT_MISSING` describes how to continue";

/// The problem of work that needs a document which no reachable node has.
#[must_use]
pub fn missing_document(what: &str, hash: Hash256) -> Problem {
    Problem::new(
        Code::DocumentMissing,
        what,
        format!("no reachable node has an intact copy of document {hash}"),
        ADVICE,
    )
}

impl Entry {
    /// The documents that this entry adds to those of the state.
    #[must_use]
    pub fn new_documents(&self) -> Vec<Hash256> {
        match self {
            Self::Planned { plan, .. } => vec![plan.hash],
            Self::Refused { refusal: document, .. }
            | Self::BatchDone { result: document, .. }
            | Self::Differs { evidence: Some(document), .. }
            | Self::PublishIntent { evidence: document, .. }
            | Self::AuditSealed { blob: document, .. }
            | Self::IndexStored(_, document)
            | Self::RoundOpened { settled: document, .. } => vec![*document],
            Self::RoundClosed { recorded: Some(round), .. } => round.index.into_iter().chain([round.record]).collect(),
            Self::TaskEnded { end, .. } => match &**end {
                TaskEnd::Verified(verified, _) => vec![verified.document],
                TaskEnd::Retired { document, .. } => vec![*document],
                TaskEnd::Refused(_) | TaskEnd::HandedOver | TaskEnd::Reverted | TaskEnd::Dropped | TaskEnd::Masked => {
                    Vec::new()
                }
            },
            Self::ProposalMade { proposal, .. } => proposal.body.into_iter().collect(),
            Self::ChecksPlanned(_, checks) => vec![checks.document],
            Self::Compared { verified, .. } => vec![verified.document],
            _ => Vec::new(),
        }
    }
}

impl Migration {
    /// The documents without which a published table can have no further round: its first plan, and the parts of its index.
    fn essential_documents(&self) -> Vec<Hash256> {
        let mut documents: Vec<Hash256> = self.first_plan().map(|plan| plan.hash).into_iter().collect();
        match self.following.as_ref().and_then(|following| following.index) {
            Some(index) => documents.push(index),
            None => {
                let batches = self.first_stages().last().into_iter().flatten();
                documents.extend(batches.filter_map(|batch| batch.done).map(|(result, _)| result));
            }
        }
        if let Some(following) = &self.following {
            documents.extend(following.records.iter().rev().take(following.unfolded as usize));
        }
        documents
    }
}

impl State {
    /// The entry that records `absent` as the missing documents; `None` if the state already says so.
    #[must_use]
    pub fn document_check(&self, absent: &BTreeSet<Hash256>) -> Option<Entry> {
        let missing = absent.iter().filter(|hash| !self.missing_documents.contains_key(hash));
        let resolved = self.missing_documents.keys().filter(|hash| !absent.contains(hash));
        let check = DocumentCheck {
            missing: missing.take(HASHES_PER_CHECK).copied().collect(),
            resolved: resolved.take(HASHES_PER_CHECK).copied().collect(),
        };
        let is_unchanged = check.missing.is_empty() && check.resolved.is_empty();
        (!is_unchanged).then(|| Entry::DocumentsChecked(Box::new(check)))
    }

    /// Whether any document is recorded as missing.
    #[must_use]
    pub fn has_missing_documents(&self) -> bool {
        !self.missing_documents.is_empty()
    }

    /// The missing documents of a migration.
    fn missing_of(&self, migration: &Migration) -> BTreeSet<Hash256> {
        if self.missing_documents.is_empty() {
            return BTreeSet::new();
        }
        migration.documents().filter(|hash| self.missing_documents.contains_key(hash)).collect()
    }

    /// The problem of a migration that has missing documents.
    #[must_use]
    pub fn documents_problem(&self, migration: &Migration) -> Option<Problem> {
        let missing = self.missing_of(migration);
        let first = missing.first()?;
        let why = format!("no reachable node has {} of its documents, for example {}", missing.len(), first.short());
        Some(Problem::new(Code::DocumentMissing, "the table's plans and evidence", why, ADVICE).of(&migration.dataset))
    }

    /// Since when a migration has needed an operator because of missing documents, in milliseconds since 1970.
    ///
    /// An operator accepts the loss by cancelling the migration, or by unfollowing its published table. A table that lacks
    /// only older evidence needs nobody once it has been verified again.
    #[must_use]
    pub fn lacks_documents_since(&self, migration: &Migration) -> Option<u64> {
        if migration.phase.is_abandoned() || migration.left_out().is_some() {
            return None;
        }
        let missing = self.missing_of(migration);
        let found_at = missing.iter().filter_map(|hash| self.missing_documents.get(hash)).copied();
        if self.is_proved_after(migration, found_at.clone().max()?) {
            return None;
        }
        found_at.min()
    }

    /// Whether a table does without its missing documents, and passed a verification that began after `millis`.
    fn is_proved_after(&self, migration: &Migration, millis: u64) -> bool {
        let is_stopped = migration.has_problem(Code::DocumentMissing);
        let is_verified =
            migration.verified().is_some_and(|last| last.result <= Comparison::Behind && last.at_millis > millis);
        is_verified && !is_stopped && !self.lacks_essential_documents(migration)
    }

    /// A line for the status, if parts of the audit log were found missing shortly before `now`.
    #[must_use]
    pub fn audit_trouble(&self, now: u64) -> Option<String> {
        let is_news = |found_at: &u64| now.saturating_sub(*found_at) < AUDIT_LOSS_SHOWN_MILLIS;
        let lost =
            self.audit().sealed().iter().filter(|part| self.missing_documents.get(&part.blob).is_some_and(is_news));
        let records: u64 = lost.map(|part| part.last.sequence + 1 - part.first).sum();
        if records == 0 {
            return None;
        }
        let records = shown::number(records);
        Some(format!(
            "no reachable node holds {records} records of the audit log ({}): {ADVICE}",
            Code::DocumentMissing
        ))
    }

    /// A line for the status, if some of `migrations` need an operator because of missing documents.
    #[must_use]
    pub fn documents_trouble<'a>(&self, migrations: impl Iterator<Item = &'a Migration>) -> Option<String> {
        if self.missing_documents.is_empty() {
            return None;
        }
        let tables = match migrations.filter(|migration| self.lacks_documents_since(migration).is_some()).count() {
            0 => return None,
            1 => "1 table has".to_owned(),
            count => format!("{} tables have", shown::number(count as u64)),
        };
        Some(format!("{tables} plans or evidence that no reachable node holds ({}): {ADVICE}", Code::DocumentMissing))
    }

    /// Whether a published table lacks its plan or its index, and so can have no round and no rollback.
    #[must_use]
    pub fn lacks_essential_documents(&self, migration: &Migration) -> bool {
        self.missing_essential(migration).is_some()
    }

    fn missing_essential(&self, migration: &Migration) -> Option<Hash256> {
        if self.missing_documents.is_empty() || !migration.is_published() {
            return None;
        }
        migration.essential_documents().into_iter().find(|hash| self.missing_documents.contains_key(hash))
    }

    /// Refuses a request that needs a round or a rollback of a published table whose plan or index is missing.
    pub(super) fn has_essential_documents(&self, migration: &Migration, what: &str) -> Result<(), Problem> {
        match self.missing_essential(migration) {
            Some(hash) => Err(missing_document(what, hash).of(&migration.dataset)),
            None => Ok(()),
        }
    }
}

/// Records the findings of [`Entry::DocumentsChecked`]. Returns the migrations that have got a document back.
pub(super) fn checked(state: &mut State, at_millis: u64, check: &DocumentCheck) -> Vec<MigrationId> {
    for hash in &check.missing {
        state.missing_documents.entry(*hash).or_insert(at_millis);
    }
    for hash in &check.resolved {
        state.missing_documents.remove(hash);
    }
    let resolved: BTreeSet<&Hash256> = check.resolved.iter().collect();
    let restored = state.migrations().values().filter(|one| one.documents().any(|hash| resolved.contains(&hash)));
    restored.map(|migration| migration.id).collect()
}
