//! Counts the tables that have reached each stage: in all, by team, by wave and over time.

use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, State};

use super::tables_of;
use crate::api::{Milestones, Programme};
use crate::stage::{PolicyScans, TableStage};

/// Points of the course over time.
const POINTS: u64 = 40;

/// When a table reached each stage.
type Reached = [Option<u64>; TableStage::ALL.len()];

/// The programme of these policies at `to`.
pub(crate) fn programme<'a>(state: &State, policies: impl Iterator<Item = &'a PolicyRecord>, to: u64) -> Programme {
    let mut programme = Programme::default();
    let mut tables = Vec::new();
    for record in policies {
        let scans = PolicyScans::of(state, &record.policy.name);
        for migration in tables_of(state, record).filter(|migration| migration.created_at < to && !migration.compares) {
            let bytes = migration.first_plan().map_or(0, |plan| plan.bytes);
            let mut reached = recorded(migration);
            if !scans.have_consumers_moved(migration) {
                reached[TableStage::ConsumersMoved as usize] = None;
            }
            tables.push((bytes, reached));
            // The ledger keeps no time for these two.
            for stage in [TableStage::InStep, TableStage::ConsumersMoved] {
                if !migration.is_handed_over() && scans.stage(migration) >= Some(stage) {
                    reached[stage as usize] = migration.committed_at;
                }
            }
            let team = programme.teams.entry(record.policy.owner.clone()).or_default();
            let wave = programme.waves.entry(wave_of(record).clone()).or_default();
            for sum in [&mut programme.all, team, wave] {
                add(sum, bytes, &reached, to);
            }
        }
    }
    if let Some(first) = tables.iter().filter_map(|(_, reached)| reached[0]).min() {
        let point = |number: u64| {
            let at = first + 1 + (to - first - 1).saturating_mul(number) / (POINTS - 1);
            let mut sum = Milestones::default();
            tables.iter().for_each(|(bytes, reached)| add(&mut sum, *bytes, reached, at));
            (at, sum)
        };
        programme.over_time = (0..POINTS).map(point).collect();
    }
    programme
}

pub(super) fn wave_label(record: &PolicyRecord) -> Option<&String> {
    record.policy.labels.iter().find(|(key, _)| key == "wave").map(|(_, wave)| wave)
}

pub(super) fn wave_of(record: &PolicyRecord) -> &String {
    wave_label(record).unwrap_or(&record.policy.name.0)
}

fn recorded(migration: &Migration) -> Reached {
    let copied = if migration.is_published() { migration.committed_at } else { None };
    let handed_over = migration.handover().map(|handover| handover.at_millis);
    let retired = migration.handover().and_then(|handover| Some(handover.retired?.0));
    [Some(migration.created_at), copied, handed_over, handed_over, handed_over, retired]
}

fn add(sum: &mut Milestones, bytes: u64, reached: &Reached, before: u64) {
    let Milestones { planned, copied, in_step, consumers_moved, handed_over, retired } = sum;
    for (volume, at) in [planned, copied, in_step, consumers_moved, handed_over, retired].into_iter().zip(reached) {
        if at.is_some_and(|at| at < before) {
            volume.tables += 1;
            volume.bytes += bytes;
        }
    }
}
