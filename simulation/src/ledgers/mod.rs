//! Seeds in which several ledgers use one lake, one after the other and side by side.
//!
//! Each ledger applies a policy of the same name, as repeated runs of `skein copy` do. Meanwhile state folders are lost, tables
//! are renamed, and the name of a source comes to mean another folder.

mod course;
mod installation;
mod table;

use skein_model::hash::Hash256;

use crate::run::{Outcome, Summary, total};
use crate::shim;
use crate::tape::Tape;
use course::Course;

/// Seeds from this one on have several ledgers.
pub(crate) const FIRST_SEED: u64 = 8_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 6] =
    ["power lost", "table-renamed", "source-relocate", "source-append", "catalog-late", "catalog-applied-answer-lost"];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 6] = [
    "two ledgers at once",
    "state folder lost",
    "table renamed during a load",
    "second load of a source refused",
    "existing table changed",
    "change of an existing table undone",
];

pub(crate) fn run(seed: u64) -> Outcome {
    shim::inside(seed, move || {
        let mut course = Course::new(seed);
        let ended = course.run();
        let Course { fleet, world, tapes, .. } = &course;
        let mut failures: Vec<String> = world.violations().iter().map(|one| format!("world: {one}")).collect();
        failures.extend(tapes.iter().flat_map(Tape::violations));
        failures.extend(ended.err());
        let calls = world.trace();
        let lines: Vec<String> = tapes.iter().flat_map(Tape::lines).chain(calls.iter().cloned()).collect();
        let summary = Summary {
            seed,
            hash: Hash256::of(lines.concat().as_bytes()).to_string(),
            millis: u64::try_from(fleet.now.as_millis()).unwrap_or(u64::MAX),
            cpu_millis: 0,
            machines: fleet.machines.len(),
            migrations: fleet.machines.len() * course::TABLES,
            frames: 0,
            entries: tapes.iter().map(|tape| tape.counts().1).sum(),
            calls: calls.len() as u64,
            inflicted: total(fleet.inflicted().into_iter().chain(world.inflicted())),
            marks: total(tapes.iter().flat_map(Tape::marks).chain(world.marks())),
            failures,
        };
        Outcome { summary, faults: Vec::new(), lines }
    })
}
