//! Seeds in which one host at a time differs from the others, is sick, is restored from a backup, or is lost.
//!
//! The other families demand progress only after their faults have ended. Here the tables must keep up with their sources
//! while the fault lasts, and no operator helps.

mod course;
mod episodes;
mod requests;

use crate::run::{Outcome, Summary, total};
use crate::shim;
pub(crate) use course::{Course, ensure};

/// Seeds from this one on have hosts that are not alike.
pub(crate) const FIRST_SEED: u64 = 9_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 7] =
    ["source-down", "lake-down", "lake-full", "lake-read-only", "scratch-full", "old-source-read", "power lost"];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 14] = [
    "host with another time zone",
    "host with other access rules",
    "host without a connection",
    "host with its own lake",
    "host with its own source",
    "host that differs when it joins",
    "host with a stale source",
    "hanging mounts",
    "hanging disk of a follower",
    "hanging disk of the leader",
    "voter restored",
    "learner restored",
    "restore beside a lagging voter",
    "founder lost",
];

pub(crate) fn run(seed: u64) -> Outcome {
    shim::inside(seed, move || {
        let mut course = Course::new(seed);
        let ended = course.run();
        course.outcome(ended)
    })
}

impl Course {
    /// Judges a seed that has ended.
    pub(crate) fn outcome(&self, ended: Result<(), String>) -> Outcome {
        let Self { seed, fleet, world, tape, tables, episodes, .. } = self;
        let mut failures: Vec<String> = world.violations().iter().map(|one| format!("world: {one}")).collect();
        failures.extend(tape.contradictions());
        failures.extend(tape.violations());
        failures.extend(ended.err());
        let calls = world.trace();
        for line in &calls {
            tape.note(fleet.machines.len(), line);
        }
        let (frames, entries) = tape.counts();
        let summary = Summary {
            seed: *seed,
            hash: tape.hash().to_string(),
            millis: u64::try_from(fleet.now.as_millis()).unwrap_or(u64::MAX),
            cpu_millis: 0,
            machines: fleet.machines.len(),
            migrations: tables.len(),
            frames,
            entries,
            calls: calls.len() as u64,
            inflicted: total(fleet.inflicted().into_iter().chain(world.inflicted())),
            marks: total(tape.marks().into_iter().chain(world.marks())),
            failures,
        };
        Outcome { summary, faults: (0..).zip(episodes.iter().cloned()).collect(), lines: tape.lines() }
    }
}
