//! `skein copy` with hashes, keys and malformed lines.

use std::path::Path;

use super::shell;

/// Runs a script, and returns all that it prints.
fn run(folder: &Path, script: &str, code: i32) -> String {
    let answer = shell(folder, script).ended_with(code);
    answer.stdout + &answer.stderr
}

fn copy(masks: &str, flags: &str) -> String {
    format!("skein copy t lake {flags} --policy - <<<'schema: {{ mask: [{masks}] }}'")
}

#[test]
fn an_unkeyed_hash_asks_once_before_it_is_published() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let hash = "{ column: pin, with: hash }";
    run(folder, "mkdir t; printf 'id,pin\\n1,4711\\n' >t/a.csv", 0);
    let asked = run(folder, &copy(hash, ""), 3);
    assert!(asked.contains("keyedHash"), "{asked}");
    assert!(asked.contains("--accept unkeyedHashes"), "{asked}");
    run(folder, &copy(hash, "--accept unkeyedHashes"), 0);

    run(folder, "printf 'id,pin\\n2,1234\\n' >t/b.csv", 0);
    let published = run(folder, &copy(hash, ""), 0);
    assert!(published.contains("2 rows"), "{published}");
}

#[test]
fn a_copy_anew_asks_about_an_unkeyed_hash_before_it_rolls_back() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let hash = "{ column: pin, with: hash }";
    run(folder, "mkdir t; printf 'id,pin\\n1,4711\\n' >t/a.csv; skein copy t lake", 0);
    let asked = run(folder, &copy(hash, "--anew"), 3);
    assert!(asked.contains("nothing was rolled back"), "{asked}");
    assert!(asked.contains("--accept unkeyedHashes"), "{asked}");
    let kept = run(folder, "skein copy t lake", 0);
    assert!(kept.contains("1 row"), "{kept}");
    run(folder, &copy(hash, "--anew --accept unkeyedHashes"), 0);
}

#[test]
fn later_commands_find_the_key_of_a_copy_and_no_file_of_the_lake_has_it() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let keyed = copy("{ column: pin, with: keyedHash, key: pins }", "");
    run(folder, "mkdir t; printf 'id,pin\\n1,4711\\n' >t/a.csv; echo a123456789abcdef0123456789abcdef >pins.key", 0);
    let asked = run(folder, &keyed, 1);
    assert!(asked.contains("SKEIN_MASKING_KEY_FILE_pins"), "{asked}");
    run(folder, &format!("SKEIN_MASKING_KEY_FILE_pins=pins.key {keyed}"), 0);
    run(
        folder,
        "printf 'id,pin\\n2,1234\\n' >t/b.csv; skein sync default.t --wait --ledger lake; skein verify default.t --ledger lake",
        0,
    );

    let published = run(folder, &format!("SKEIN_MASKING_KEY_pins=$(cat pins.key) {keyed}"), 0);
    assert!(published.contains("2 rows"), "{published}");
    let asked = run(folder, "skein verify default.t --ledger lake", 1);
    assert!(asked.contains("SKEIN_MASKING_KEY_pins"), "{asked}");
    run(folder, "grep -rF -f pins.key lake", 1);
}

#[test]
fn a_repeated_copy_with_another_key_does_not_take_the_table_for_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let keyed = copy("{ column: pin, with: keyedHash, key: pins }", "");
    run(folder, "mkdir t; printf 'id,pin\\n1,4711\\n' >t/a.csv", 0);
    run(folder, &format!("SKEIN_MASKING_KEY_pins=a123456789abcdef0123456789abcdef {keyed}"), 0);
    let count_files = "find lake -name '*.parquet' | wc -l";
    let before = run(folder, count_files, 0);
    run(folder, &format!("SKEIN_MASKING_KEY_pins=b123456789abcdef0123456789abcdef {keyed}"), 0);
    assert_ne!(run(folder, count_files, 0), before, "the table was not written again");
}

#[test]
fn a_line_with_a_surplus_field_stops_a_masked_table_or_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let table = r#"mkdir t
        printf 'Li,li@example.org,Oslo\nBerg, Anna,marker@example.org,Bern\n' >t/new
        printf 'Cho,cho@example.org\n' >t/old
        cat >t.json <<END
{ "tables": { "t": {
  "location": "t", "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": { "field.delim": "," },
  "columns": [{ "name": "name", "type": "string" }, { "name": "email", "type": "string" }, { "name": "city", "type": "string" }]
} } }
END
        echo 'schema: { mask: [{ column: email, with: redact }] }' >rules.yaml"#;
    run(folder, table, 0);
    let copy = "skein copy t lake --description t.json --policy rules.yaml --accept skippedText";
    let stopped = run(folder, copy, 3);
    assert!(stopped.contains("line 2: the number of its fields is 4 instead of 3"), "{stopped}");
    assert!(!stopped.contains("marker"), "{stopped}");
    let published = run(folder, &format!("echo 'rejects: {{ maxPercent: 50 }}' >>rules.yaml; {copy} --verify"), 0);
    assert!(published.contains("2 rows"), "{published}");
    run(folder, "skein verify default.t --ledger lake", 0);
}
