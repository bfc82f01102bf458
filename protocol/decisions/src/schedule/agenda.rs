//! Sorts a node's steps other than batches, so that a decision visits neither postponed ones nor those for which there is no room.
//!
//! It only caches what follows from the ledger and the time: a new agenda leads to the same decision.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::{ChangeCursor, Migration, Phase, State};
use skein_model::ids::{ConnectionName, MigrationId, NodeId};

use super::backlog::{Rank, rank};
use super::size::{has_heavy_preparation, is_small};
use super::timetable::Timetable;
use crate::machine::{self, Step};

/// The steps of one node's migrations. The node keeps it from one decision to the next.
#[derive(Debug, Default)]
pub struct Agenda {
    cursor: ChangeCursor,
    postponed: Timetable,
    due: BTreeMap<Demand, BTreeSet<Rank>>,
    places: BTreeMap<MigrationId, (Demand, Rank)>,
}

/// Everything that decides whether there is room for a step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Demand {
    phase: Phase,
    source: Option<ConnectionName>,
    is_small: bool,
    is_heavy: bool,
}

impl Agenda {
    /// Catches up with the ledger and the time. Returns when the next postponed step is due.
    pub(super) fn update(&mut self, state: &State, node: NodeId, now: u64) -> Option<u64> {
        let mut changed = state.migrations().changed_since(&mut self.cursor);
        while let Some(id) = self.postponed.pop_due(now) {
            changed.extend(state.migration(id));
        }
        for migration in changed {
            let id = migration.id;
            self.postponed.set(id, None);
            if let Some((demand, rank)) = self.places.remove(&id) {
                self.due.entry(demand).or_default().remove(&rank);
            }
            match machine::next(migration, now) {
                _ if migration.owner != node => {}
                Step::Wait | Step::StartPreparation | Step::Batches => {}
                Step::WaitUntil(time) => self.postponed.set(id, Some(time)),
                _ => {
                    let demand = Demand {
                        phase: migration.step(),
                        source: state.record_of(migration).map(|record| record.policy.source_connection.clone()),
                        is_small: is_small(state, migration),
                        is_heavy: has_heavy_preparation(migration),
                    };
                    self.due.entry(demand.clone()).or_default().insert(rank(migration));
                    self.places.insert(id, (demand, rank(migration)));
                }
            }
        }
        Some(self.postponed.first()?.0)
    }

    /// The queues of the steps that are due in `phase`. If there is no room for the head of one, there is none for the rest.
    pub(super) fn queues<'a>(
        &'a self,
        state: &'a State,
        phase: Phase,
    ) -> impl Iterator<Item = impl Iterator<Item = &'a Migration>> {
        let queues = self.due.iter().filter(move |(demand, _)| demand.phase == phase);
        queues.map(move |(_, ranks)| ranks.iter().filter_map(move |(.., id)| state.migration(*id)))
    }
}
