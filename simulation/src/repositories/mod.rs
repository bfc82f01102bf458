//! Seeds in which the fleet follows repositories and cuts a policy over in a time slot, while machines and the forge fail.
//!
//! The forge's own history judges the pull requests and the writers (`skein_testing::forge`). People act only on what the API shows them.

mod people;
mod story;

use crate::hosts::Course;
use crate::run::{Outcome, total};
use crate::shim;
use story::Story;

/// Seeds from this one on have repositories.
pub(crate) const FIRST_SEED: u64 = 11_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 6] =
    ["forge-down", "forge-rate-limit", "forge-answer-lost", "forge-late", "power lost", "pause longer than a session"];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 8] = [
    "question answered",
    "approval of other commits",
    "writers resumed",
    "merged by Skein",
    "merged by a person",
    "slot missed",
    "pull requests reverted",
    "old code restored by hand",
];

pub(crate) fn run(seed: u64) -> Outcome {
    shim::inside(seed, move || {
        let mut story = Story::new(Course::new(seed));
        let ended = story.run();
        story.mark_situations();
        let mut outcome = story.course.outcome(ended);
        outcome.summary.failures.extend(story.violations());
        outcome.summary.inflicted.extend(total(story.forge.inflicted().into_iter()));
        outcome
    })
}
