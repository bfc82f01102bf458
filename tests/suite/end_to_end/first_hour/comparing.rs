//! `skein compare` on tables that pyiceberg has made, with and without faults.

use serde_json::{Value, json};
use skein_tests::Readers;

use super::shell;

const FINGERPRINT: &str = "find legacy lake -printf '%p %s %T@\\n' | sort";

#[test]
fn each_fault_of_another_tools_copy_is_named_and_neither_side_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str| shell(folder.path(), script);
    assert_eq!(Readers::default().run("writers/migrated.py", &[folder.path().to_str().unwrap()], "").0, 0);
    let before = run(FINGERPRINT).stdout;

    let all = run("skein compare legacy lake -o json").ended_with(3).json();
    let report = |name: &str| -> &Value {
        let mut tables = all["tables"].as_array().unwrap().iter();
        tables.find(|table| table["migration"]["row"]["dataset"] == format!("d.{name}")).unwrap()
    };
    assert_eq!(report("reshaped")["comparison"]["result"], "equal", "{}", report("reshaped"));
    let cut = report("nanoseconds")["comparison"]["summary"].to_string();
    assert!(cut.contains("equal, with values changed in reading"), "{cut}");
    assert_eq!(report("missing")["migration"]["problem"]["code"], "NOT_FOUND");
    // The number of findings; then partition, columns and cause of the last one.
    for (name, expected) in [
        ("value", json!([1, "part=p1", ["amount"], null])),
        ("swapped", json!([1, "part=p1", [], null])),
        ("lost_row", json!([1, "part=p1", [], null])),
        ("lost_file", json!([1, "part=p1", [], "a lost file"])),
        ("doubled", json!([1, "part=p1", [], "doubled files"])),
        ("added_twice", json!([4, "part=p2", [], "doubled files"])),
        ("zone", json!([3, "part=p2", ["ts"], "a shifted time zone"])),
        ("calendar", json!([3, "part=p2", ["day"], "an old calendar"])),
        ("added", json!([4, "part=null", [], "a lost partition value"])),
        ("misplaced", json!([2, "part=null", [], "a lost partition value"])),
        ("lost_column", json!([1, null, [], null])),
        ("repeated_key", json!([1, null, [], null])),
        ("narrow_bounds", json!([1, null, [], null])),
    ] {
        let findings = report(name)["comparison"]["findings"].as_array().unwrap_or_else(|| panic!("{}", report(name)));
        let last = findings.last().unwrap_or_else(|| panic!("{name} is called equal"));
        let cause = last["cause"].as_str().and_then(|cause| cause.split(':').next());
        assert_eq!(json!([findings.len(), last["partition"], last["columns"], cause]), expected, "{name}");
    }
    let samples = &report("value")["comparison"]["findings"][0]["samples"];
    assert_eq!([&samples[0]["values"][2], &samples[1]["values"][2]], ["25.00", "7.00"]);

    let with_rules = |table: &str, rules: &str| {
        run(&format!(
            "echo '{rules}' >rules.yaml; skein compare legacy/d.db/{table} lake/d*/{table} --policy rules.yaml --state state"
        ))
    };
    let cleaning =
        "filter: id < 200\nclean: [{ keepOne: { key: [part], orderBy: [{ column: id, direction: desc }] } }]";
    with_rules("cleaned", cleaning).ended_with(0);
    let checked = with_rules("reshaped", "validate: { checks: [{ name: few, sql: max(id) < 9 }] }").ended_with(3);
    assert!(checked.stdout.contains("check few does not hold"), "{}", checked.stdout);
    let unmasked = with_rules("reshaped", "schema: { mask: [{ column: name, with: redact }] }").ended_with(3);
    assert!(unmasked.stdout.contains("(hidden)") && !unmasked.stdout.contains("secret"), "{}", unmasked.stdout);
    assert_eq!(run(FINGERPRINT).stdout, before);

    run("rm legacy/d.db/cleaned/part=p1/1.parquet").ended_with(0);
    with_rules("cleaned", cleaning).ended_with(3);
}

#[test]
fn wrong_partitions_damaged_pages_and_overflowing_decimals_fail_and_their_sound_twins_do_not() {
    for (faults, command, code, count) in
        [("partitions", "compare", "DIFFERENCE", 26), ("values", "copy", "FILE_DAMAGED", 12)]
    {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(Readers::default().run("writers/unsound.py", &[faults, folder.path().to_str().unwrap()], "").0, 0);
        let all = shell(folder.path(), &format!("skein {command} legacy lake -o json")).ended_with(3).json();
        let tables = all["tables"].as_array().unwrap();
        assert_eq!(tables.len(), count);
        for table in tables.iter().map(|table| &table["migration"]) {
            let is_bad = table["row"]["dataset"].as_str().unwrap().starts_with("d.bad_");
            assert_eq!(table["problem"]["code"].as_str(), is_bad.then_some(code), "{table:#}");
        }
    }
}
