//! `skein copy` asks before it loses data.

use super::shell;

/// A table whose description lacks the third field, and has an `int` that is too narrow.
const DESCRIBED: &str = r#"
mkdir -p t/dt=1
seq 10 | sed 's/$/,5/; 1s/5$/3000000000/; 2s/$/,more/' > t/dt=1/part-0
cat > t.json <<END
{ "tables": { "t": {
  "location": "t", "partition_columns": [{ "name": "dt", "type": "int" }],
  "columns": [{ "name": "id", "type": "int" }, { "name": "n", "type": "int" }],
  "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": { "field.delim": "," }
} } }
END
"#;

#[test]
fn a_copy_asks_about_each_kind_once_and_again_about_a_larger_share() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str, code| {
        let answer = shell(folder.path(), script).ended_with(code);
        format!("{}{}", answer.stdout, answer.stderr)
    };
    let copy = |flags: &str, code| run(&format!("skein copy t lake --description t.json {flags}"), code);
    run(DESCRIBED, 0);

    let asked = copy("", 3);
    assert!(asked.contains("--accept nulledValues\n"), "{asked}");
    assert!(asked.contains("--accept skippedText\n"), "{asked}");
    let asked = copy("--accept skippedText", 3);
    assert!(!asked.contains("--accept skippedText"), "{asked}");
    let published = copy("--accept skippedText,nulledValues", 0);
    assert!(published.contains("10 rows"), "{published}");

    run("mkdir t/dt=2; seq 10 | sed 's/$/,5/; 1s/5$/x/' > t/dt=2/part-0", 0);
    copy("", 0);
    let verified = run("skein verify default.t --ledger lake", 0);
    assert!(verified.contains("become null (2 values), accepted"), "{verified}");

    run("mkdir t/dt=3; seq 10 | sed 's/$/,5/; 1,4s/5$/x/' > t/dt=3/part-0", 0);
    for _night in 0..2 {
        let asked = copy("--accept nulledValues", 3);
        assert!(asked.contains("--accept nulledValues=80%"), "{asked}");
    }
    let published = copy("--accept nulledValues=80%", 0);
    assert!(published.contains("30 rows"), "{published}");
}

#[test]
fn dates_in_file_names_and_values_that_only_a_filter_reads_are_losses_too() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str, code| shell(folder.path(), script).ended_with(code).stderr;
    let files = r"mkdir stock sales
        for day in 2024-01-01 2024-01-02; do
          printf 'item,count\nnut,5\n' > stock/stock_$day.csv
          printf 'day,total\n%s,5\n' $day > sales/sales_$day.csv
        done";
    run(files, 0);
    run("skein copy sales lake", 0);
    let asked = run("skein copy stock lake", 3);
    assert!(asked.contains("--accept fileNames"), "{asked}");

    run(DESCRIBED, 0);
    let rules = "--policy - <<<'{filter: n > 0, schema: {drop: [n]}}'";
    let asked = run(&format!("skein copy t other --description t.json --accept skippedText {rules}"), 3);
    assert!(asked.contains("--accept nulledValues"), "{asked}");
}
