//! `skein copy` of several tables, of which some stop or were published before.

use std::path::Path;

use super::shell;

/// Runs a script, and returns all that it prints, with single spaces between the words.
fn run(folder: &Path, script: &str, code: i32) -> String {
    let answer = shell(folder, script).ended_with(code);
    (answer.stdout + &answer.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_copy_anew_rolls_back_only_the_tables_whose_new_plan_would_run() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let files = "for t in busy cut good; do mkdir -p wh/a.db/$t/dt=1; (echo id; seq 3) >wh/a.db/$t/dt=1/a.csv; done";
    run(folder, &format!("{files}; skein copy wh lake"), 0);
    let metadata = "find lake/a/busy lake/a/cut -name '*.metadata.json' | sort";
    let before = run(folder, metadata, 0);
    let changes = "cd wh/a.db; mkdir -p busy/dt=1/_temporary/0
        rm cut/dt=1/a.csv; echo 'PAR1 cut off' >cut/dt=1/a.parquet";
    run(folder, changes, 0);
    let said = run(folder, "skein copy wh/a.db/busy other --dry-run", 3);
    assert!(said.contains("partition dt=1 is being written"), "{said}");

    let anew = "skein copy wh lake --anew --policy - <<<'filter: id > 1'";
    let said = run(folder, anew, 3);
    assert!(said.contains("2 tables need attention. a.good is published"), "{said}");
    assert!(said.contains("under the rules: 2 rows."), "{said}");
    assert!(said.contains("still published: a.busy, a.cut"), "{said}");
    assert!(said.contains("SOURCE_CHANGED: a.busy"), "{said}");
    assert_eq!(run(folder, metadata, 0), before);

    // The staging folder of a job that failed long ago is no obstacle.
    run(folder, "find wh/a.db/busy/dt=1/_temporary -exec touch -t 202001010000 {} +", 0);
    let said = run(folder, anew, 3);
    assert!(said.contains("1 table needs attention. 2 tables are published"), "{said}");
    assert!(said.contains("under the rules: 4 rows."), "{said}");
}

#[test]
fn a_copy_anew_keeps_the_tables_whose_fault_only_their_rows_reveal() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let files = "for t in cut good twice; do mkdir -p wh/a.db/$t; (echo id; seq 3) >wh/a.db/$t/a.csv; done";
    run(folder, &format!("{files}; skein copy wh lake"), 0);
    let published = "find lake/a/cut lake/a/twice -type f | sort";
    let before = run(folder, published, 0);
    // The footer of the damaged file is intact, so its table can be planned.
    let changes = "cd wh/a.db; echo 4 >>good/a.csv; echo 3 >>twice/a.csv; rm cut/a.csv
        cp $(find ../../lake/a/cut -name '*.parquet') cut/a.parquet
        head -c 16 /dev/zero | dd of=cut/a.parquet bs=1 seek=4 conv=notrunc";
    run(folder, changes, 0);

    let rules = "validate: { checks: [{ name: unique, sql: count(distinct id) = count(*) }] }";
    let said = run(folder, &format!("skein copy wh lake --anew --policy - <<<'{rules}'"), 3);
    assert_eq!(run(folder, published, 0), before, "{said}");
    assert!(said.contains("still published: a.cut, a.twice"), "{said}");
    assert!(said.contains("FILE_DAMAGED: a.cut"), "{said}");
    assert!(said.contains("a.good is published and equals its source: 4 rows"), "{said}");
    assert_eq!(run(folder, "find lake/.skein -name '*.parquet'", 0), "", "the trial is removed");
}

#[test]
fn a_short_result_counts_the_rows_that_rules_removed_and_lists_their_table_first() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let files = "mkdir -p wh/a.db/cut; cd wh/a.db; echo 'PAR1 cut off' >cut/a.parquet
        for t in $(seq 12); do mkdir t$t; (echo id; seq 3) >t$t/a.csv; done; seq 2 >>t9/a.csv";
    run(folder, files, 0);
    let said = run(folder, "skein copy wh lake --policy - <<<'clean: [{ dropDuplicates: exact }]'", 3);
    assert!(said.contains("36 rows. Rules removed 2 rows."), "{said}");
    assert!(said.contains("READ BACK a.t9 3 2 equal"), "{said}");
}

#[test]
fn the_copy_after_an_interrupt_prints_the_notes_of_the_tables_that_were_published_before_it() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let copy = "skein copy t lake --policy - <<<'clean: [{ dropDuplicates: exact }]'";
    run(folder, r"mkdir t; printf 'id,mass\n1,2.5\n2,NA\n2,NA\n' >t/a.csv", 0);
    run(folder, copy, 0);
    // An interrupt after the table's commit leaves this mark.
    let mark = r#"sed -i "s|\"unfinished\":null|\"unfinished\":\"$(pwd -P)/t\"|" lake/.skein/*/summary.json"#;
    run(folder, mark, 0);

    let resumed = run(folder, copy, 0);
    let repeated = run(folder, copy, 0);
    for note in ["Rules removed 1 row.", "These columns are strings"] {
        assert!(resumed.contains(note), "{resumed}");
        assert!(!repeated.contains(note), "{repeated}");
    }
}
