//! The facts about a migration that data catalogs are told.

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, Run};
use skein_model::problem::Code;

use crate::migration::history::HistoryEvent;
use crate::{Migration, Phase};

/// What happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MilestoneKind {
    /// The first copy is visible.
    Published,
    /// A round or a partial rollback was committed.
    Round,
    /// A run was paused by a difference, or quarantined, for this reason.
    Stopped(String),
    /// The table was rolled back.
    RolledBack,
    /// It belongs to its writers.
    HandedOver,
    /// The hand-over was undone.
    Reverted,
}

/// One such fact. Its details are in the documents that it names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Milestone {
    /// What happened.
    pub kind: MilestoneKind,
    /// To which migration.
    pub migration: MigrationId,
    /// In which run.
    pub run: Run,
    /// When the work began, milliseconds since 1970.
    pub began_at: u64,
    /// When it ended.
    pub at_millis: u64,
    /// Blob of the plan.
    pub plan: Hash256,
    /// Blob of the commit's record, or of the evidence that stopped the table.
    pub evidence: Option<Hash256>,
    /// Whether the hand-over gave the new table the source's name.
    pub is_renamed: bool,
}

impl Milestone {
    pub(crate) fn of(migration: &Migration, kind: MilestoneKind, at_millis: u64) -> Option<Self> {
        // Data catalogs would take Skein for the writer of the table.
        if migration.compares {
            return None;
        }
        let is_of_run = matches!(kind, MilestoneKind::Round | MilestoneKind::Stopped(_));
        let first = migration.first_intent();
        let (plan, run) = match (is_of_run, first) {
            (true, _) => (migration.table_plan()?.hash, migration.run),
            (false, first) => (first?.plan, first?.run),
        };
        let worked = migration.history.iter().find(|item| item.run == run && item.phase == Phase::Execution);
        let is_work = is_of_run || kind == MilestoneKind::Published;
        Some(Self {
            migration: migration.id,
            run,
            began_at: worked.filter(|_| is_work).map_or(at_millis, |item| item.at_millis),
            at_millis,
            plan,
            evidence: first.filter(|_| kind == MilestoneKind::Published).map(|intent| intent.evidence),
            is_renamed: migration.is_renamed(),
            kind,
        })
    }

    /// The milestones that a migration's record still tells, in order. Those of rounds name the first plan.
    #[must_use]
    pub fn all_of(migration: &Migration) -> Vec<Self> {
        let of = |kind, at_millis| Self::of(migration, kind, at_millis);
        let is_rolled_back = migration.phase == Phase::RolledBack;
        let first_commit =
            || migration.history.iter().rfind(|item| matches!(item.event(), Some(HistoryEvent::Published { .. })));
        let committed_at =
            migration.committed_at.or_else(|| Some(first_commit().filter(|_| is_rolled_back)?.at_millis));
        let published = committed_at.and_then(|at| of(MilestoneKind::Published, at));
        let records = migration.following.iter().flat_map(|following| &following.records);
        let rounds = records.filter_map(|record| {
            Some(Self { kind: MilestoneKind::Round, evidence: Some(*record), ..published.clone()? })
        });
        let rest = [
            migration.handover().and_then(|handover| of(MilestoneKind::HandedOver, handover.at_millis)),
            stop_of(migration).and_then(|why| of(MilestoneKind::Stopped(why), migration.changed_at)),
            of(MilestoneKind::RolledBack, migration.changed_at).filter(|_| is_rolled_back),
        ];
        published.clone().into_iter().chain(rounds).chain(rest.into_iter().flatten()).collect()
    }

    /// The blobs that it names.
    pub fn documents(&self) -> impl Iterator<Item = Hash256> {
        self.evidence.into_iter().chain([self.plan])
    }
}

/// Only the code and the subject: the reason is for the table's team.
pub(crate) fn stop_of(migration: &Migration) -> Option<String> {
    let is_stopped = matches!(migration.phase, Phase::Paused | Phase::Quarantined);
    let problem = migration.problem.as_ref().filter(|problem| is_stopped && problem.code != Code::ByRequest)?;
    Some(format!("{}: {}", problem.code, skein_model::shown::shortened(&problem.what, 200)))
}
