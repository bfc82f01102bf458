//! Every crash point of publishing and taking back, with every fault of the catalog.

#![cfg(target_os = "linux")]

mod size;

use std::process::Command;

/// What is done to the target's name, and which call of the data plane does it: the owner is struck round that call.
const CHANGES: [(&str, usize); 4] = [("publish", 6), ("rollback", 3), ("cancel", 2), ("again", 9)];

fn run(arguments: &[&str]) -> (bool, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_skein-sim"))
        .arg("crash-points")
        .args(arguments)
        .output()
        .expect("cargo built the program beside this test");
    let text = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    (output.status.success(), text)
}

#[test]
fn a_crash_at_any_point_of_publishing_or_taking_back_with_any_fault_of_the_catalog_does_no_harm() {
    // The small size tries a sample. Fewer points than these mean that some were not found.
    let (arguments, fewest): (&[&str], u64) = size::sized((&[], 400), (&["--all"], 1_500));
    let (well, text) = run(arguments);
    assert!(well, "{text}");
    let last = text.lines().last().expect("it counts");
    let points: u64 = last.split(' ').next().and_then(|word| word.parse().ok()).expect("a number comes first");
    assert!(points > fewest, "{text}");
    for part in ["publish", "rollback", "cancel", "again"] {
        for crash in ["at a disk operation", "before Load", "after Load"] {
            let row = format!("| {part} | {crash} |");
            assert!(text.lines().any(|line| line.starts_with(&row) && !line.contains('–')), "{row}\n{text}");
        }
    }
    for crash in ["at a disk operation", "before Stage", "after Register"] {
        assert!(text.contains(&format!("| accept | {crash} |")), "{crash}\n{text}");
    }
    for part in ["revert", "overtaken"] {
        for crash in ["at a disk operation", "before Replace", "after Replace"] {
            assert!(text.contains(&format!("| {part} | {crash} |")), "{part} {crash}\n{text}");
        }
    }
    assert!(text.contains("| purge | at a disk operation |"), "{text}");
    for crash in ["at a disk operation", "after Replace", "before Collect"] {
        assert!(text.contains(&format!("| mask | {crash} |")), "{crash}\n{text}");
    }
    println!("{text}");
}

#[test]
fn an_owner_that_is_struck_while_its_change_of_a_name_is_late_is_adopted_and_does_no_harm_when_it_comes_back() {
    for (scenario, call) in CHANGES {
        for (moment, blow) in [("before", "crash"), ("before", "pause"), ("after", "crash"), ("after", "pause")] {
            let point = format!("fleet/{scenario}/late/{moment}:{call}/{blow}");
            let (well, text) = run(&["--brief", "--only", &point]);
            assert!(well, "{point}\n{text}");
            assert!(text.contains("another machine went on"), "{point}\n{text}");
            let calls = text.lines().find_map(|line| line.strip_prefix("calls: ")).expect("it lists the calls");
            assert!(
                matches!(calls.split(' ').nth(call), Some("Register" | "Replace")),
                "{point} changes no name: {calls}"
            );
        }
    }
}

#[test]
fn a_majority_of_the_voters_holds_every_document_whichever_node_dies_during_a_change_of_voters() {
    let arguments: &[&str] = size::sized(&["--voters"][..], &["--voters", "--all"][..]);
    let (well, text) = run(arguments);
    assert!(well, "{text}");
    for cause in ["growth", "death", "drain", "removal"] {
        let row =
            text.lines().find_map(|line| line.strip_prefix(&format!("{cause}: "))).expect("each cause has a line");
        let points: u64 = row.split(' ').next().and_then(|word| word.parse().ok()).expect("a number comes first");
        assert!(points >= 5, "{text}");
    }
    println!("{text}");
}

#[test]
fn the_founder_saves_the_addresses_of_the_nodes_that_joined_after_it() {
    let (well, text) = run(&["--only", "rejoin/peers"]);
    assert!(well, "{text}");
}

#[test]
fn the_founder_rejoins_after_it_lost_its_ledger() {
    let (well, text) = run(&["--only", "rejoin/founder"]);
    assert!(well, "{text}");
}

#[test]
fn a_node_that_lost_its_ledger_rejoins_at_whichever_disk_operation_it_crashes() {
    let (well, text) = run(&["--only", "rejoin/crashes"]);
    assert!(well, "{text}");
}

#[test]
fn a_point_that_does_not_exist_is_refused_by_name() {
    let (well, text) = run(&["--only", "publish/late/nowhere:3"]);
    assert!(!well && text.contains("publish/late/nowhere:3"), "{text}");
}
