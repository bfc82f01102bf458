//! A new user's first screens, at 80 columns.

use expect_test::expect;
use skein_tests::{Cli, python};

use super::shell;
use skein_tests::snapshot::{raw_screen, screen};

#[test]
fn copy_leads_with_its_verdict_then_its_failures_and_needs_25_lines_for_twelve_tables() {
    let folder = tempfile::tempdir().unwrap();
    let enter = |line: &str, code| screen(&Cli::alone(), folder.path(), line, code);
    enter("skein-node sample --dir legacy --datasets 12 --rows 100", 0);
    let sound = enter("skein copy legacy/warehouse lake", 0);
    expect![[r#"
        12 tables are published and equal their sources: 1,200 rows.

        TABLE                    ROWS  READ BACK
        playlists.playlist_0001   100  equal
        playlists.playlist_0002   100  equal
        playlists.playlist_0003   100  equal
        playlists.playlist_0004   100  equal
        playlists.playlist_0005   100  equal
        playlists.playlist_0006   100  equal
        playlists.playlist_0007   100  equal
        playlists.playlist_0008   100  equal
        playlists.playlist_0009   100  equal
        playlists.playlist_0010   100  equal
        playlists.playlist_0011   100  equal
        playlists.playlist_0012   100  equal

        Values changed in reading: 0.

        next: read playlists.playlist_0001 with DuckDB
        INSTALL iceberg; LOAD iceberg; SELECT count(*) FROM iceberg_scan('[DIR]/lake/playlists/playlist_0001/metadata/00000-[ID].metadata.json');
    "#]].assert_eq(&sound);
    assert!(sound.lines().count() <= 25);

    enter("cd legacy/warehouse/playlists.db; mkdir new cut; cp -r *01/* new; echo 'PAR1 cut off' >cut/a.parquet", 0);
    expect![[r#"
        1 table needs attention. 2 tables are published: 200 rows.

        1 stopped with NO_SCHEMA: playlists.cut
          why     Nothing describes the table's columns: "a.parquet": it is not Parquet,
                  ORC, Avro or JSON lines, and neither its name nor its values show that
                  it is CSV with a header
          to do   Correct the file, or describe the table in a description file
                  (--description, or `description` of the connection); `skein docs csv`
                  has examples

        TABLE                    ROWS  READ BACK
        playlists.new             100  equal
        playlists.playlist_0001   100  earlier; in sync, and its files are present

        Rows that were copied earlier were not read again; --verify does that.
        Values changed in reading: 0.

        next: fix the causes above, and run the same command again
    "#]]
    .assert_eq(&enter("skein copy legacy/warehouse lake --include new,cut,playlist_0001", 3));
}

#[test]
fn sixty_tables_fit_on_one_screen_in_a_dry_run_a_copy_and_a_comparison() {
    let folder = tempfile::tempdir().unwrap();
    let run = |command: &str, code| {
        let answer = shell(folder.path(), &format!("COLUMNS=100 skein {command} 2>&1")).ended_with(code).stdout;
        let lines: Vec<&str> = answer.lines().filter(|line| !line.starts_with("progress:")).collect();
        assert!(lines.len() <= 40, "{command}: {answer}");
        lines.join(" ").split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let write = r#"
        for t in $(seq 60); do mkdir -p old/d.db/t$t; printf 'id,c%s\n1,a\n2,b\n' $t >old/d.db/t$t/a.csv; done
        for t in $(seq 10); do rm old/d.db/t$t/a.csv; echo 'PAR1 cut off' >old/d.db/t$t/a.parquet; done"#;
    shell(folder.path(), write).ended_with(0);
    for command in ["copy old lake --dry-run", "copy old lake"] {
        let said = run(command, 3);
        assert!(said.contains("NO_SCHEMA: d.t1, d.t10, d.t2 and 7 more"), "{said}");
    }
    shell(folder.path(), "for t in $(seq 11 40); do echo 3,c >>old/d.db/t$t/a.csv; done").ended_with(0);
    let said = run("compare old lake", 3);
    let verdict =
        "30 tables differ from their sources. 10 tables could not be compared. 20 tables equal their sources.";
    assert!(said.contains(verdict), "{said}");
    assert!(said.contains("(d.t11, d.t12, d.t13 and 27 more)"), "{said}");
}

#[test]
fn the_help_fits_on_one_screen_and_names_the_full_list() {
    let folder = tempfile::tempdir().unwrap();
    for (line, code) in [("skein --help", 0), ("skein -h", 0), ("SKEIN_SERVER=https://127.0.0.1:1 skein", 64)] {
        let help = raw_screen(&Cli::alone(), folder.path(), line, code);
        assert!(help.lines().count() < 24 && help.lines().all(|line| line.len() <= 80), "{help}");
        assert!(help.contains("`skein help` lists more"), "{help}");
    }
}

#[test]
fn a_terminal_gets_a_coloured_verdict_unless_no_color_is_set() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("t.csv"), "id\n1\n").unwrap();
    let on_terminal = |no_color: &str| {
        let spawn = "import pty, sys; pty.spawn(sys.argv[1:])";
        let line = format!("NO_COLOR={no_color} '{}' -c '{spawn}' skein copy t.csv lake", python().display());
        shell(folder.path(), &line).ended_with(0).stdout
    };
    assert!(on_terminal("").contains("\u{1b}[32;1mdefault.t is published"));
    let plain = on_terminal("1");
    assert!(plain.contains("default.t is published") && !plain.contains("\u{1b}[0m"), "{plain}");
}
