//! The progress of the whole programme: how many tables are planned, copied, in step, handed over and retired.

use crate::api::{Milestones, Programme};
use crate::ledger::policies::PolicyRecord;
use crate::ledger::tasks::Comparison;
use crate::ledger::{Migration, Phase, State};

/// Points of the course over time.
const POINTS: u64 = 40;

/// The programme of these policies at `to`. Cancelled migrations are no part of it.
pub(super) fn programme<'a>(state: &State, policies: impl Iterator<Item = &'a PolicyRecord>, to: u64) -> Programme {
    let (mut programme, mut tables) = (Programme::default(), Vec::new());
    for record in policies {
        let policy = &record.policy;
        let wave = policy.labels.iter().find(|(key, _)| key == "wave").map_or(&policy.name.0, |(_, wave)| wave);
        let all = record.migrations.iter().filter_map(|id| state.migration(*id));
        for migration in
            all.filter(|one| one.phase != Phase::Cancelled && !state.is_superseded(one) && one.created_at < to)
        {
            let plan = migration.first_publication().map(|first| &first.plan).or(migration.plan.as_deref());
            let (bytes, mut reached) = (plan.map_or(0, |plan| plan.bytes), reached(migration));
            tables.push((bytes, reached));
            reached[2] = reached[2].or(reached[1].filter(|_| is_in_step(migration)));
            let (team, wave) = (programme.teams.entry(policy.owner.clone()), programme.waves.entry(wave.clone()));
            for sum in [&mut programme.all, team.or_default(), wave.or_default()] {
                add(sum, bytes, reached, to);
            }
        }
    }
    if let Some(first) = tables.iter().filter_map(|(_, reached)| reached[0]).min() {
        let point = |number: u64| {
            let (at, mut sum) =
                (first + 1 + (to - first - 1).saturating_mul(number) / (POINTS - 1), Milestones::default());
            tables.iter().for_each(|(bytes, reached)| add(&mut sum, *bytes, *reached, at));
            (at, sum)
        };
        programme.over_time = (0..POINTS).map(point).collect();
    }
    programme
}

/// When a table reached each milestone.
fn reached(migration: &Migration) -> [Option<u64>; 5] {
    let handed_over = migration.handover().map(|handover| handover.at_millis);
    let retired = migration.handover().and_then(|handover| Some(handover.retired?.0));
    [Some(migration.created_at), migration.committed_at, handed_over, handed_over, retired]
}

fn is_in_step(migration: &Migration) -> bool {
    let Some(following) = migration.following.as_deref().filter(|_| migration.phase == Phase::Committed) else {
        return false;
    };
    let lag = &following.lag;
    let is_doubted =
        migration.verified().is_some_and(|one| one.result > Comparison::Behind && one.rounds == following.rounds);
    lag.as_of > 0 && lag.behind == 0 && lag.problem.is_none() && migration.held() == 0 && !is_doubted
}

fn add(sum: &mut Milestones, bytes: u64, reached: [Option<u64>; 5], before: u64) {
    let volumes = [&mut sum.planned, &mut sum.copied, &mut sum.in_step, &mut sum.handed_over, &mut sum.retired];
    for (volume, _) in volumes.into_iter().zip(reached).filter(|(_, at)| at.is_some_and(|at| at < before)) {
        (volume.tables, volume.bytes) = (volume.tables + 1, volume.bytes + bytes);
    }
}
