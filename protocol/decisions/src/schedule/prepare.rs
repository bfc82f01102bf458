//! Which migrations are prepared next: by priority, then fairness between teams, then age. Those that will have to wait for other
//! policies come last: their plans can be looked at meanwhile.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use skein_ledger::migration::{Migration, Phase};
use skein_model::ids::{ConnectionName, MigrationId};

use super::backlog::{Group, groups};
use super::size::has_heavy_preparation;
use super::{Dispatch, Round, turns};

/// The queue of one policy.
struct Line<'a> {
    group: Group<'a>,
    rest: Box<dyn Iterator<Item = &'a Migration> + 'a>,
    head: Option<&'a Migration>,
    team: &'a str,
    waits: bool,
}

/// The preparations that read from one connection.
#[derive(Default, Clone, Copy)]
pub(super) struct PreparationCount {
    all: usize,
    heavy: usize,
}

impl<'a> Round<'a> {
    pub(super) fn count_preparations(&mut self) {
        for migration in self.running.preparing.iter().filter_map(|id| self.state.migration(*id)) {
            self.count(migration);
        }
    }

    /// `None` without a record of the policy.
    fn source(&self, migration: &Migration) -> Option<&'a ConnectionName> {
        self.state.record_of(migration).map(|record| &record.policy.source_connection)
    }

    pub(super) fn count(&mut self, migration: &Migration) {
        let source = self.source(migration);
        let count = self.preparing.entry(source).or_default();
        count.all += 1;
        count.heavy += usize::from(has_heavy_preparation(migration));
    }

    /// Whether the migration's source has room for its preparation.
    pub(super) fn has_room_to_prepare(&self, migration: &Migration) -> bool {
        let count = self.preparing.get(&self.source(migration)).copied().unwrap_or_default();
        count.all < self.limits.preparations
            && (count.heavy < self.limits.heavy_preparations || !has_heavy_preparation(migration))
    }

    pub(super) fn start_preparations(&mut self) {
        let mut lines = self.queued();
        let mut by_team = self.prepared_by_team();
        let mut chosen: Vec<MigrationId> = Vec::new();
        loop {
            for line in &mut lines {
                while line.head.is_some_and(|head| chosen.contains(&head.id)) {
                    line.head = line.rest.next();
                }
            }
            lines.retain(|line| line.head.is_some_and(|head| self.has_room(head)));
            let patient = turns::is_for_the_patient(self.decision.turns.preparations);
            let patient = if patient { self.patient_migration(&lines, &chosen) } else { None };
            let Some(next) = patient.or_else(|| first(&lines, &by_team)) else { break };
            *by_team.entry(self.team(next)).or_default() += 1;
            self.decision.turns.preparations += 1;
            self.count(next);
            chosen.push(next.id);
        }
        if !chosen.is_empty() {
            self.decision.dispatches.push(Dispatch::StartPreparations(chosen));
        }
    }

    fn queued(&mut self) -> Vec<Line<'a>> {
        let owns = self.owns;
        let mut lines = Vec::new();
        for group in groups(self.state, self.limits.node, Phase::Queued) {
            let mut rest = group.in_order().filter(move |migration| owns(migration));
            if let Some(head) = rest.next() {
                let team = self.team(head);
                let waits = self.waits.waits(group.policy);
                lines.push(Line { group, rest: Box::new(rest), head: Some(head), team, waits });
            }
        }
        lines
    }

    fn prepared_by_team(&self) -> BTreeMap<&'a str, u64> {
        let mut by_team: BTreeMap<&str, u64> = BTreeMap::new();
        for (policy, queue) in self.state.queues_of(self.limits.node, Phase::Preparation) {
            let team = self.state.policies().get(policy).map_or("", |record| record.policy.owner.as_str());
            *by_team.entry(team).or_default() += queue.count();
        }
        by_team
    }

    /// Who waits longest, if that is long.
    fn patient_migration(&self, lines: &[Line<'a>], chosen: &[MigrationId]) -> Option<&'a Migration> {
        let oldest = lines.iter().filter(|line| !line.waits).filter_map(|line| {
            line.group.by_age().find(|migration| (self.owns)(migration) && !chosen.contains(&migration.id))
        });
        let oldest = oldest
            .filter(|migration| self.has_room(migration))
            .min_by_key(|migration| (migration.changed_at, migration.id))?;
        turns::is_patient(oldest.changed_at, self.now).then_some(oldest)
    }
}

/// The first of the lines' heads.
fn first<'a>(lines: &[Line<'a>], by_team: &BTreeMap<&str, u64>) -> Option<&'a Migration> {
    let heads = lines.iter().filter_map(|line| line.head.map(|head| (head, line)));
    let (head, _) = heads.min_by_key(|(head, line)| {
        let team = by_team.get(line.team).copied().unwrap_or_default();
        (line.waits, Reverse(head.priority), team, head.created_at, head.id)
    })?;
    Some(head)
}
