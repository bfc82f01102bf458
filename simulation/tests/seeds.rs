//! The seeds that run every time, and disks that no node is safe on.

#![cfg(target_os = "linux")]

mod size;

use std::process::{Command, Output};

use size::sized;

/// Seeds that failed once, and what was wrong.
const ONCE_FAILED: [(&str, &str); 6] = [
    ("3385", "a leader took its own vote away and was restarted, and nobody could be elected"),
    ("1362", "a device that failed for a moment cost a node its ledger, and the fleet its majority"),
    ("4871", "the same, while the fleet came together"),
    ("900815", "the same, after a pause"),
    ("3000852", "a change of voters stopped half-way, so the fleet still needed its founder"),
    ("1000000065", "a new session expired before its first heartbeat"),
];

fn simulate(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_skein-sim"))
        .args(arguments)
        .output()
        .expect("cargo built the program beside this test")
}

fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[test]
fn many_fleets_lose_nothing_come_to_an_end_and_repeat_themselves() {
    // Some seeds run twice and must have the same history. Only the full size has enough seeds to demand every kind of fault.
    let size: &[&str] = sized(&["--seeds=40", "--twice=3"], &["--seeds=1000", "--twice=30", "--demand=200"]);
    let output = simulate(&[&["run"], size].concat());
    println!("{}", said(&output));
    assert!(output.status.success());
}

#[test]
fn seeds_that_failed_once_hold() {
    let failing = ONCE_FAILED.iter().filter(|(seed, _)| !simulate(&["replay", seed]).status.success());
    assert_eq!(failing.collect::<Vec<_>>(), Vec::<&(&str, &str)>::new());
}

#[test]
fn disks_that_lie_about_syncs_are_caught() {
    let caught = (1..=5).filter(|seed| !simulate(&["replay", &format!("{seed}"), "--lying-disks"]).status.success());
    assert!(caught.count() > 0, "no node is safe on such disks, and the simulation saw nothing");
}

#[test]
fn fleets_that_scale_lose_no_batch_keep_their_quorum_and_stay_within_their_limit() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=100", "--demand=2"]);
    let output = simulate(&[&["run", "--from=1000000000", "--twice=3"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn followed_tables_show_whole_partitions_keep_foreign_commits_and_end_in_step_or_handed_over() {
    let size: &[&str] = sized(&["--seeds=20"], &["--seeds=400", "--demand=10"]);
    let output = simulate(&[&["run", "--from=2000000000", "--twice=3"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn small_tables_that_are_copied_adopted_and_detached_lose_nothing() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=100", "--demand=2"]);
    let output = simulate(&[&["run", "--from=3000000000", "--twice=2"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}
