//! Several ledgers load one table, and agree on its masks through the table's record.

use skein_tests::World;

use super::without_node;

const REDACT: &str = "{ column: ssn, with: redact }";

/// Each of the folders `m1/t`, `m2/t` and `m3/t` has one row.
fn three_sources() -> World {
    let world = World::empty();
    without_node(&world, r"for m in 1 2 3; do mkdir -p m$m/t; printf 'id,ssn\n%s,secret\n' $m > m$m/t/$m.csv; done", 0);
    world
}

fn run(world: &World, line: &str, code: i32) -> String {
    without_node(world, line, code).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The command that appends a folder to `default.t`, with a ledger in the state folder of the same name.
fn append(folder: &str, mask: &str, flags: &str) -> String {
    let policy = format!("{{ target: {{ ifExists: append }}, schema: {{ mask: [{mask}] }} }}");
    format!("skein copy {folder}/t new --state state-{folder} {flags} --policy - <<<'{policy}'")
}

/// Adds the mask to the policy in a folder's ledger, and waits for the result.
fn mask_late(world: &World, folder: &str, code: i32) -> String {
    let ledger = format!("--ledger state-{folder}");
    let shown = without_node(world, &format!("skein policies show copy -o json {ledger} 2>/dev/null"), 0);
    let mut policy = serde_json::from_str::<serde_json::Value>(&shown).expect("it is JSON")["document"].take();
    policy["spec"]["schema"] = serde_json::json!({ "mask": [{ "column": "ssn", "with": "redact" }] });
    std::fs::write(world.root().join("masked.json"), policy.to_string()).expect("it can be written");
    run(world, &format!("skein apply masked.json {ledger}; skein wait copy {ledger}"), code)
}

#[test]
fn a_late_mask_waits_for_the_rows_of_another_ledger() {
    let world = three_sources();
    run(&world, &append("m1", "", ""), 0);
    run(&world, &append("m2", "", ""), 0);

    let said = mask_late(&world, "m1", 3);
    assert!(said.contains("CLEAR_VALUES_REMAIN"), "{said}");
    assert!(said.contains("of another ledger has loaded rows"), "{said}");

    mask_late(&world, "m2", 0);
    run(&world, "skein resume default.t --ledger state-m1; skein wait copy --ledger state-m1", 0);
}

#[test]
fn a_load_is_masked_anew_although_another_has_committed_after_it() {
    let world = three_sources();
    for folder in ["m1", "m2", "m3"] {
        run(&world, &append(folder, "", ""), 0);
    }
    run(&world, &append("m2", REDACT, "--anew"), 0);
    assert_eq!(run(&world, "find new -name '*.parquet' | wc -l", 0), "3", "the clear file is gone");
}

#[test]
fn the_creator_stops_adding_clear_rows_once_another_load_masks_the_column() {
    let world = three_sources();
    run(&world, &append("m1", "", ""), 0);
    run(&world, &append("m2", REDACT, ""), 0);
    run(&world, r"printf 'id,ssn\n4,later\n' > m1/t/4.csv", 0);
    let said = run(&world, &append("m1", "", ""), 3);
    assert!(said.contains("another load masks it"), "{said}");
}

#[test]
fn a_column_gets_no_hashes_under_a_second_key() {
    let world = three_sources();
    let keyed = |folder: &str, name: &str, letter: &str, code| {
        let copy = append(folder, &format!("{{ column: ssn, with: keyedHash, key: {name} }}"), "");
        run(&world, &format!("SKEIN_MASKING_KEY_{name}={} {copy}", letter.repeat(32)), code)
    };
    keyed("m1", "people", "a", 0);
    let said = keyed("m2", "people", "b", 3);
    assert!(said.contains("another key"), "{said}");
    keyed("m3", "renamed", "a", 0);
}

#[test]
fn the_masks_of_a_source_stand_in_for_the_record_that_an_earlier_release_did_not_write() {
    let world = three_sources();
    let beside = |folder: &str, mask: &str| append(folder, mask, "").replace(&format!("--state state-{folder}"), "");
    run(&world, &beside("m1", REDACT), 0);
    run(&world, "sed -i 's/skein[.]masked[.]/unknown./' new/default/t/metadata/*.json", 0);
    let said = run(&world, &beside("m2", ""), 3);
    assert!(said.contains("another load masks it"), "{said}");
    run(&world, &beside("m2", REDACT), 0);
}
