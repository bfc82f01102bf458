//! Known-bad variants of the nodes: each causes its pinned violation.
//!
//! Only a debug build has them: `tests/run known_bad`.

#![cfg(all(target_os = "linux", debug_assertions))]

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use skein_model::defects::{Defect, MARKER};
use skein_simulation::hunt::{Pin, pins};
use skein_simulation::trial::{End, Subject, Trial};

/// Processes at once: the tests of a binary already run side by side.
const JOBS: usize = 2;

fn program() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_skein-sim"))
}

/// Checks the pins that have seeds, and returns the complaints. `tests/runner/rust_tests` runs those that have tests.
fn complaints(check: impl Fn(&Pin) -> Option<String> + Sync) -> Vec<String> {
    let mut pins = pins().expect("the file has only pins");
    pins.retain(|pin| !matches!(pin.subject, Subject::Test(..)));
    let next = AtomicUsize::new(0);
    let work = || {
        let own = std::iter::from_fn(|| pins.get(next.fetch_add(1, Ordering::Relaxed)));
        own.filter_map(&check).collect::<Vec<String>>()
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..JOBS).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("a worker only asks and compares")).collect()
    })
}

#[test]
fn something_is_pinned_for_every_defect() {
    let pins = pins().unwrap();
    let pinned: BTreeSet<&str> = pins.iter().map(|pin| pin.defect.as_str()).collect();
    let known: BTreeSet<&str> = Defect::ALL.iter().map(|defect| defect.name()).collect();
    assert_eq!(pinned, known);
}

#[test]
fn every_known_mistake_causes_its_pinned_violation() {
    let missed = complaints(|pin| match pin.search(|trial| trial.run_with(program())).unwrap() {
        Some(seed) => {
            if seed != pin.subject {
                eprintln!("{} is now caught by seed {seed}; `cargo sim hunt --pin` saves the search", pin.defect);
            }
            None
        }
        None => Some(format!("{}: no seed of its family reports {:?}", pin.defect, pin.violation)),
    });
    assert!(missed.is_empty(), "mend the check or the faults, or script a test:\n{}", missed.join("\n"));
}

#[test]
fn every_pinned_seed_passes_without_a_defect() {
    let failed = complaints(|pin| match Trial::sound(pin.subject.clone()).run_with(program()).unwrap() {
        End::Well => None,
        End::Wrong(why) => Some(format!("{}: {why}", pin.subject)),
    });
    assert!(failed.is_empty(), "a seed that fails anyway catches nothing:\n{}", failed.join("\n"));
}

#[test]
fn a_build_with_defects_carries_the_marker_that_no_release_may_have() {
    let bytes = std::fs::read(program()).unwrap();
    let marker = MARKER.as_bytes();
    assert!(bytes.windows(marker.len()).any(|window| window == marker), "who looks for it would find it nowhere");
}

#[test]
fn an_unknown_defect_is_refused() {
    let output = std::process::Command::new(program()).args(["replay", "1", "--defect", "no-such"]).output().unwrap();
    assert!(!output.status.success());
    assert!(String::from_utf8_lossy(&output.stderr).contains("no-such"));
}
