//! `skein copy` of a source that loses rows, and with masks that match nothing.

use std::path::Path;

use super::shell;

/// Runs `skein copy t lake` under `rules`, and returns all that it prints.
fn copy(folder: &Path, rules: &str, code: i32) -> String {
    shell(folder, &format!("skein copy t lake --policy - <<<'{rules}' 2>&1")).ended_with(code).stdout
}

/// Runs the command with this verb that `screen` suggests, and returns its messages.
fn paste(folder: &Path, screen: &str, verb: &str) -> String {
    let command = screen.lines().find(|line| line.starts_with(&format!("  skein {verb} ")));
    shell(folder, &format!("{} --yes", command.unwrap_or_else(|| panic!("{screen}")))).ended_with(0).stderr
}

#[test]
fn a_large_removal_is_told_and_undone_by_the_printed_command_and_waits_under_a_limit() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "mkdir t; for i in 1 2 3 4; do printf 'id,name\\n%s,x\\n' $i >t/part-$i.csv; done").ended_with(0);
    copy(folder, "{}", 0);
    shell(folder, "rm t/part-[123].csv").ended_with(0);
    let screen = copy(folder, "{}", 0);
    assert!(screen.contains("published: 1 row. Round 1 of default.t removed 3 of 4 rows (75 %)."), "{screen}");
    paste(folder, &screen, "rollback");

    let limit = "approval: { maxRemovedPercent: 50 }";
    copy(folder, limit, 3);
    // The limit stays without its policy.
    let screen = paste(folder, &copy(folder, "{}", 3), "resume");
    assert!(screen.contains("it would remove 3 of 4 rows"), "{screen}");
    paste(folder, &screen, "approve");
    assert!(copy(folder, limit, 0).contains("published: 1 row."));
}

#[test]
fn a_new_source_partition_hides_no_loss_in_a_table_without_partitions() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let rules = "{ target: { partitioning: none }, approval: { maxRemovedPercent: 50 } }";
    shell(folder, "mkdir -p t/dt=1; (echo id; seq 10) >t/dt=1/a.csv").ended_with(0);
    copy(folder, rules, 0);
    shell(folder, "mkdir t/dt=2; (echo id; seq 1) >t/dt=1/a.csv; (echo id; seq 11 20) >t/dt=2/a.csv").ended_with(0);
    let screen = copy(folder, rules, 3);
    assert!(screen.contains("it would remove 9 of 10 rows"), "{screen}");
}

#[test]
fn an_upsert_deletes_a_key_that_it_added_and_none_that_the_table_had() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "mkdir -p t old/t; printf 'id,day\\n1,old\\n2,old\\n' >old/t/a.csv; skein copy old/t lake")
        .ended_with(0);
    let upsert = |row: &str, code| {
        std::fs::write(folder.join("t/a.csv"), format!("id,day\n{row}\n")).unwrap();
        copy(folder, "target: { ifExists: upsert, upsert: { key: [id] } }", code)
    };
    upsert("1,monday\n9,monday", 0);
    upsert("1,tuesday", 0);
    let screen = upsert("2,wednesday", 3);
    assert!(screen.contains("it would delete 1 key that the table had before"), "{screen}");
    assert!(!screen.contains("skein approve"), "{screen}");
}

#[test]
fn a_misspelt_mask_is_refused_and_another_unused_one_is_in_the_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "mkdir t; printf 'household_id,name\\n1,x\\n' >t/a.csv").ended_with(0);
    let mask = |column: &str| format!("schema: {{ mask: [{{ column: {column}, with: hash, ifMissing: skip }}] }}");
    let screen = copy(folder, &mask("houshold_id"), 1);
    assert!(screen.contains("mean household_id?"), "{screen}");
    assert!(!folder.join("lake/default").exists());
    let screen = copy(folder, &mask("ssn"), 0);
    assert!(screen.contains("1 row. The mask of ssn masked nothing"), "{screen}");
}
