//! The seeds that run every time, and disks that no node is safe on.

#![cfg(target_os = "linux")]

mod size;

use std::process::{Command, Output};

use size::sized;
use skein_protocol::api::{Condition, Verb};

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
    // Every run checks the judgements of its tables, and counts the conditions and actions among its situations.
    let report = said(&output);
    let came_up = |name: &&str| report.lines().any(|line| line.starts_with(&format!("{name}  ")));
    assert!(Condition::ALL.map(Condition::as_str).into_iter().filter(came_up).count() >= 12, "{report}");
    assert!(Verb::ALL.map(Verb::as_str).into_iter().filter(came_up).count() >= 12, "{report}");
}

#[test]
fn small_tables_that_are_copied_adopted_and_detached_lose_nothing() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=100", "--demand=2"]);
    let output = simulate(&[&["run", "--from=3000000000", "--twice=2"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn merges_rejects_renames_and_changes_of_existing_tables_lose_no_row_from_the_first_copy_to_the_hand_over() {
    let size: &[&str] = sized(&["--seeds=14"], &["--seeds=300", "--demand=10"]);
    let output = simulate(&[&["run", "--from=4000000000", "--twice=2"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn a_table_that_is_selected_during_a_merges_cut_over_joins_it_later() {
    let output = simulate(&["replay", "4000010511"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn an_upsert_is_planned_again_when_both_its_source_and_its_target_change() {
    let output = simulate(&["replay", "4000010572"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn a_change_is_staged_again_after_its_source_has_returned_to_the_planned_files() {
    let output = simulate(&["replay", "4000000228"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn tables_that_their_catalog_places_show_no_row_before_its_proof_or_after_a_rollback() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=100", "--demand=1"]);
    let output = simulate(&[&["run", "--from=5000000000", "--twice=1"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn a_placed_table_is_rolled_back_after_a_commit_of_its_owners() {
    let output = simulate(&["replay", "5000100000"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn lost_late_and_wrong_answers_of_spark_publish_no_wrong_row_and_leave_no_staging_table() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=150", "--demand=5"]);
    let output = simulate(&[&["run", "--from=6000000000", "--twice=1"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn comparisons_beside_migrations_write_nothing_and_come_to_the_true_verdict() {
    let size: &[&str] = sized(&["--seeds=6"], &["--seeds=100", "--demand=2"]);
    let output = simulate(&[&["run", "--from=7000000000", "--twice=1"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn several_ledgers_on_one_lake_delete_no_published_file_and_bring_each_row_once() {
    let size: &[&str] = sized(&["--seeds=8"], &["--seeds=200", "--demand=10"]);
    let output = simulate(&[&["run", "--from=8000000000", "--twice=1"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn tables_stay_in_sync_while_a_host_differs_is_sick_is_restored_or_is_lost() {
    let size: &[&str] = sized(&["--seeds=9"], &["--seeds=200", "--demand=3"]);
    let output = simulate(&[&["run", "--from=9000000000", "--twice=2"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn a_round_is_planned_again_after_its_owners_stale_mount_was_repaired() {
    let output = simulate(&["replay", "9000731020"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn nothing_is_committed_under_a_version_that_lacks_its_approvals() {
    let size: &[&str] = sized(&["--seeds=4"], &["--seeds=100", "--demand=3"]);
    let output = simulate(&[&["run", "--from=10000000000", "--twice=1"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn no_pull_request_is_opened_twice_or_merged_without_its_approval() {
    let size: &[&str] = sized(&["--seeds=8"], &["--seeds=200", "--demand=3"]);
    let output = simulate(&[&["run", "--from=11000000000", "--twice=2"], size].concat());
    assert!(output.status.success(), "{}", said(&output));
}
