//! Seeds in which the fleet scales: one fixed node, work in waves, and a cloud that is slow and unreliable.

mod cloud;
mod course;
mod judge;
mod plan;

use crate::run::{Outcome, Summary};
use crate::shim;
use course::Course;

/// Seeds from this one on are elastic.
pub(crate) const FIRST_SEED: u64 = 1_000_000_000;

pub(crate) const SEEDS: std::ops::Range<u64> = FIRST_SEED..crate::plan::live::FIRST_SEED;
/// The faults that must take effect in a run over many elastic seeds.
pub(crate) const FAULTS: [&str; 8] = [
    "machine takes minutes",
    "machine never comes",
    "machine comes twice",
    "machine taken away",
    "provider call fails",
    "provider answer lost",
    "provider call succeeds late",
    "leader loses power",
];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 5] =
    ["fleet at its limit", "busy node drained", "voter drained", "machine abandoned", "join refused at the limit"];

pub(crate) fn run(seed: u64) -> Outcome {
    shim::inside(seed, move || {
        let mut course = Course::new(seed);
        let mut failures = Vec::from_iter(course.run().and_then(|()| course.check_end()).err());
        let Course { fleet, world, tape, cloud, plan, .. } = &course;
        failures.extend(world.violations().into_iter().map(|violation| format!("world: {violation}")));
        failures.extend(tape.contradictions().into_iter().chain(tape.violations()));
        let (frames, entries) = tape.counts();
        let summary = Summary {
            seed,
            hash: tape.hash().to_string(),
            millis: u64::try_from(fleet.now.as_millis()).unwrap_or(u64::MAX),
            cpu_millis: 0,
            machines: fleet.machines.len(),
            migrations: plan.waves.iter().map(|wave| wave.tables.len()).sum(),
            frames,
            entries,
            calls: world.trace().len() as u64,
            inflicted: cloud.lock().inflicted.clone(),
            marks: tape.marks().into_iter().map(|(mark, times)| (mark.to_owned(), times)).collect(),
            failures,
        };
        Outcome { summary, faults: Vec::new(), lines: tape.lines() }
    })
}
