//! A sample of the simulation. These seeds follow the last ones that `tests/run full simulation` runs.

#![cfg(target_os = "linux")]

use std::process::Command;

use skein_tests::{Program, run};

#[track_caller]
fn simulate(first_seed: u64, seeds: u32) {
    let mut simulator = Command::new(Program::Simulator.path());
    simulator.args(["run", &format!("--from={first_seed}"), &format!("--seeds={seeds}")]);
    run(simulator, "").ended_with(0);
}

#[test]
fn simulated_fleets_lose_no_row_under_faults() {
    simulate(1001, 3);
}

#[test]
fn simulated_fleets_follow_and_cut_over_tables_under_faults() {
    simulate(2_000_000_401, 2);
}
