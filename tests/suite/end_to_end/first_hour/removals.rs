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

const UNLIMITED: &str = "approval: { maxRemovedPercent: 100 }";

#[test]
fn a_large_removal_waits_and_is_told_and_undone_by_the_printed_commands() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "mkdir t; for i in 1 2 3 4; do printf 'id,name\\n%s,x\\n' $i >t/part-$i.csv; done").ended_with(0);
    copy(folder, "{}", 0);
    shell(folder, "rm t/part-[123].csv").ended_with(0);
    let screen = copy(folder, UNLIMITED, 0);
    assert!(screen.contains("published: 1 row. Round 1 of default.t removed 3 of 4 rows (75 %)."), "{screen}");
    paste(folder, &screen, "rollback");

    // A higher limit holds only for its own command.
    let screen = paste(folder, &copy(folder, "{}", 3), "resume");
    assert!(screen.contains("it would remove 3 of 4 rows"), "{screen}");
    let screen = paste(folder, &screen, "approve");
    assert!(screen.contains("removed 3 of 4 rows"), "{screen}");
    assert!(copy(folder, "{}", 0).contains("published: 1 row."));
}

#[test]
fn small_removals_are_told_and_add_up() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "for i in $(seq 15); do mkdir -p t/dt=$i; (echo id; echo $i) >t/dt=$i/a.csv; done").ended_with(0);
    copy(folder, "{}", 0);
    shell(folder, "rm -r t/dt=[1-3]; for i in 16 17 18; do cp -r t/dt=9 t/dt=$i; done").ended_with(0);
    assert!(copy(folder, "{}", 0).contains("removed 3 of 15 rows"));
    shell(folder, "rm -r t/dt=4").ended_with(0);
    assert!(copy(folder, "{}", 0).contains("removed 1 of 15 rows"));
    shell(folder, "rm -r t/dt=5").ended_with(0);
    let screen = copy(folder, "{}", 3);
    assert!(screen.contains("2 of 15 rows"), "{screen}");
    paste(folder, &screen, "approve");
    shell(folder, "rm -r t/dt=6").ended_with(0);
    copy(folder, "{}", 0);
}

#[test]
fn a_narrower_window_asks_about_a_partition_whose_folder_was_renamed() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "for i in $(seq 12); do mkdir -p t/m=$i; (echo id; echo $i) >t/m=$i/a.csv; done").ended_with(0);
    copy(folder, "{}", 0);
    shell(folder, "mv t/m=1 t/m=01").ended_with(0);
    let screen = copy(folder, "source: { partitions: cast(m as int) >= 2 }", 3);
    assert!(screen.contains("outside the window"), "{screen}");
}

#[test]
fn an_append_asks_before_a_new_delivery_takes_the_place_of_an_old_one() {
    let existing = "mkdir -p old/t; (echo id; seq 50) >old/t/a.csv; skein copy old/t lake";
    for (before, removal) in [(existing, "2 of 52 rows"), ("true", "2 of 2 rows")] {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let rules = "target: { ifExists: append }";
        shell(folder, before).ended_with(0);
        shell(folder, "mkdir t; (echo id; seq 51 52) >t/monday.csv").ended_with(0);
        let screen = copy(folder, rules, 0);
        assert_eq!(screen.contains(" +2  equal"), before == existing, "{screen}");
        shell(folder, "rm t/monday.csv; (echo id; seq 53 55) >t/tuesday.csv").ended_with(0);
        let screen = copy(folder, rules, 3);
        assert!(screen.contains(&format!("it would remove {removal}")), "{screen}");
        assert!(paste(folder, &screen, "approve").contains(&format!("removed {removal}")));
    }
}

#[test]
fn a_first_load_waits_before_it_shrinks_a_table_and_its_rollback_lasts_until_a_retry() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let rules = "target: { ifExists: replacePartitions }";
    shell(folder, "mkdir -p t old/t; (echo id; seq 50) >old/t/a.csv; skein copy old/t lake").ended_with(0);
    shell(folder, "(echo id; seq 2) >t/a.csv").ended_with(0);
    assert!(copy(folder, rules, 3).contains("it would remove 50 of 50 rows"));
    // The question is asked again about the source as it is now.
    shell(folder, "(echo id; seq 3) >t/a.csv").ended_with(0);
    let question = copy(folder, rules, 3);
    let screen = paste(folder, &question, "approve");
    assert!(screen.contains("1 of 1 table published, 50 rows removed"), "{screen}");

    paste(folder, &question.replace("skein approve", "skein rollback"), "rollback");
    let screen = copy(folder, rules, 3);
    assert!(screen.contains("was rolled back, and is not copied again"), "{screen}");
    assert!(paste(folder, &screen, "retry").contains("1 of 1 table published"));
}

#[test]
fn an_upsert_deletes_a_key_that_it_added_and_none_that_the_table_had() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "mkdir -p t old/t; printf 'id,day\\n1,old\\n2,old\\n' >old/t/a.csv; skein copy old/t lake")
        .ended_with(0);
    let upsert = |row: &str, code| {
        std::fs::write(folder.join("t/a.csv"), format!("id,day\n{row}\n")).unwrap();
        copy(folder, &format!("{{ target: {{ ifExists: upsert, upsert: {{ key: [id] }} }}, {UNLIMITED} }}"), code)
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

#[test]
fn an_append_that_created_its_table_refuses_a_copied_file_and_takes_back_a_restored_one() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let append = "{target: {ifExists: append}}";
    shell(folder, "mkdir t; printf 'id,name\\n1,a\\n' >t/week1.csv").ended_with(0);
    copy(folder, append, 0);

    shell(folder, "mv t/week1.csv .; printf 'id,name\\n2,b\\n' >t/week2.csv").ended_with(0);
    assert!(copy(folder, append, 3).contains("put the files back"));
    shell(folder, "cp week1.csv t; touch t/empty.csv").ended_with(0);
    let screen = copy(folder, append, 0);
    assert!(screen.contains("2 rows"), "{screen}");
    assert!(!screen.contains("removed"), "{screen}");

    shell(folder, "cp t/week1.csv 't/week1 (1).csv'").ended_with(0);
    assert!(copy(folder, append, 3).contains("same row count and checksum"));
}

#[test]
fn an_append_refuses_a_copied_file_after_a_kept_batch_and_after_a_new_column() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let write = |name: &str, columns: &str| {
        let table = format!("pa.table(dict({columns}, at=pa.array([1], pa.timestamp(\"ns\"))))");
        let program = format!("import pyarrow as pa, pyarrow.parquet as pq; pq.write_table({table}, \"t/{name}\")");
        shell(folder, &format!("mkdir -p t; '{}' -c '{program}'", skein_tests::python().display())).ended_with(0);
    };
    let append = "{target: {ifExists: append}, accept: [shortenedValues]}";
    let refuses_a_copy = || {
        shell(folder, "cp t/mm.parquet t/zz.parquet").ended_with(0);
        assert!(copy(folder, append, 3).contains("same row count and checksum"));
        shell(folder, "rm t/zz.parquet").ended_with(0);
    };
    write("mm.parquet", "k=[1]");
    assert!(copy(folder, "{target: {ifExists: append}}", 3).contains("LOSS_NOT_ACCEPTED"));
    // The new file takes the position of the one whose batch is kept.
    write("aa.parquet", "k=[2]");
    copy(folder, append, 0);
    refuses_a_copy();

    write("wider.parquet", "k=[3], more=[4]");
    paste(folder, &copy(folder, append, 3), "approve");
    refuses_a_copy();
    assert!(copy(folder, append, 0).contains("3 rows"));
}
