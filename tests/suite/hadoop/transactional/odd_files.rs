//! Files that Hive's statements do not leave behind, put into a table one at a time. Of the table `changed`, writes 1 to 3 are
//! committed, and 4 is aborted.

use std::fs;

use serde_json::{Value, json};
use skein_model::plan::Plan;
use skein_tests::Readers;

use super::hive::Hive;
use super::plans::{plan, rows_by_stripes};

const FIRST: &str = "delta_0000001_0000001_0000";

/// What `look` makes of the table's plan while the partition has a file of `events`: operation, bucket and write of each.
fn with_file<T>(hive: &Hive, name: &str, events: &Value, look: impl FnOnce(Result<Plan, String>) -> T) -> T {
    let path = hive.warehouse().join("managed/changed/p=2").join(name);
    let folder = path.parent().unwrap();
    let is_new = fs::create_dir(folder).is_ok();
    if events.is_null() {
        fs::write(&path, "not ORC").unwrap();
    } else {
        let (code, said) = Readers::default().run("writers/events.py", &[path.to_str().unwrap()], &events.to_string());
        assert_eq!(code, 0, "{said}");
    }
    let seen = look(plan(hive, "changed"));
    if is_new { fs::remove_dir_all(folder) } else { fs::remove_file(&path) }.unwrap();
    seen
}

pub(super) fn what_cannot_be_read_for_certain_is_refused(hive: &Hive) {
    for (folder, file, events, reason) in [
        (FIRST, "bucket_00000_flush_length", Value::Null, "streaming writer"),
        (FIRST, "bucket_00000_7", Value::Null, "second file of this bucket"),
        (FIRST, "part-0.orc", Value::Null, "has no bucket"),
        (FIRST, "000000_0", Value::Null, "one kind is expected"),
        (FIRST, "bucket_00005", json!([[0, 5, 1], [1, 5, 1]]), "ACID version 1"),
        ("delta_old", "bucket_00000", Value::Null, "does not go on with write ids"),
        ("base_0000099_v0000001", "bucket_00000", Value::Null, "no earlier base"),
        ("base_0000004", "_metadata_acid", Value::Null, "not JSON"),
        ("delete_delta_0000003_0000003_0009", "bucket_00000", Value::Null, "FileDamaged"),
        ("delete_delta_0000003_0000003_0009", "bucket_00000", json!([[2, 1, 3]]), "another bucket"),
    ] {
        let refusal = with_file(hive, &format!("{folder}/{file}"), &events, Result::unwrap_err);
        assert!(refusal.contains(reason), "{folder}/{file}: {refusal}");
    }
}

/// Spark leaves such a file when it writes into the folder of an insert-only table.
pub(super) fn a_file_beside_the_deltas_of_an_insert_only_table_is_refused(hive: &mut Hive, shown: &[String]) {
    let path = hive.warehouse().join("managed/appended/part-00000");
    fs::write(&path, "777\u{1}stray\n").unwrap();
    assert_eq!(hive.run("SELECT * FROM appended"), shown, "by default Hive leaves it out");
    let refusal = plan(hive, "appended").map(|plan| plan.source.files).unwrap_err();
    assert!(refusal.contains("part-00000") && refusal.contains("hive.mm.allow.originals"), "{refusal}");
    fs::remove_file(path).unwrap();
}

/// A streaming writer puts several transactions into one file.
pub(super) fn uncommitted_rows_among_committed_ones_are_left_out(hive: &Hive) {
    let events = json!([[0, 0, 3], [0, 0, 4], [0, 0, 99]]);
    let mut rows =
        with_file(hive, "delta_0000001_0000099/bucket_00000", &events, |plan| rows_by_stripes(&plan.unwrap()));
    rows.retain(|row| row.ends_with("\t2"));
    assert_eq!(rows, ["0\twrite 3\t2"]);
}
