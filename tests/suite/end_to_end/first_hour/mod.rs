//! The first hour of a new user: `copy`, `init`, `assess`, pipelines, and the pages that describe them.

mod assessing;
mod comparing;
mod copying;
mod cures;
mod exports;
mod iceberg;
mod large_text;
mod losses;
mod masks;
mod overlapping;
mod pipelines;
mod removals;
mod repeating;
mod screens;

use std::path::Path;

use skein_tests::{Answer, Cli, Playbook, commands, run};

/// Runs a script in `folder`, and stops at its first failure.
fn shell(folder: &Path, script: &str) -> Answer {
    let mut shell = Cli::alone().shell(&format!("set -eu\n{script}"));
    shell.current_dir(folder).env("COLUMNS", "10000");
    run(shell, "")
}

#[test]
fn the_commands_of_the_readme_print_what_it_shows() {
    const README: &str = include_str!("../../../../README.md");
    let [build, used] = commands(README)[..] else { panic!("a block of commands is not run by any test") };
    // `.ci/run` runs these two.
    let build: Vec<&str> = build.lines().filter_map(|line| line.split('#').next()).map(str::trim).collect();
    assert_eq!(build, ["cargo demo", "cargo test"]);
    let folder = tempfile::tempdir().unwrap();
    let screen = shell(folder.path(), used).ended_with(0).stdout;
    let shown = README.split("```text\n").nth(1).unwrap().split("```").next().unwrap();
    // Times, paths and estimates differ from run to run; the README cuts its lines before them.
    for line in shown.lines().filter_map(|line| line.split('…').next()) {
        assert!(screen.contains(line.trim_end()), "{line}\n{screen}");
    }
}

#[test]
fn the_commands_of_the_pages_about_comparing_and_csv_succeed() {
    let pages = [
        (
            include_str!("../../../../docs/migrate/verify.md"),
            "skein compare legacy/warehouse/playlists.db lake/playlists",
        ),
        (
            include_str!("../../../../docs/connect/files.md"),
            "grep -c double orders.json; skein copy orders lake --verify",
        ),
    ];
    for (page, check) in pages {
        let folder = tempfile::tempdir().unwrap();
        shell(folder.path(), &(commands(page).concat() + check)).ended_with(0);
    }
}

/// The tutorial has a test of its own, in `daily`.
#[test]
fn the_commands_of_the_start_pages_print_what_the_pages_show() {
    let pages = [
        (include_str!("../../../../docs/start/copy.md"), "ls cleaned/clean"),
        (
            include_str!("copy_and_init.md"),
            "skein lint first/policy.yaml; skein-node check-config --config first/skein-node.yaml",
        ),
        (
            include_str!("../../../../docs/migrate/assess.md"),
            "grep -c '<svg' assessment.html; test $(wc -l <tables.csv) = 4",
        ),
        (include_str!("../../../../docs/start/proof.md"), "true"),
        (include_str!("../../../../docs/connect/delta-iceberg.md"), "skein lint moving/policy.yaml"),
        (include_str!("../../../../docs/migrate/transform.md"), "true"),
        (include_str!("../../../../docs/migrate/mask.md"), "true"),
        (include_str!("../../../../docs/migrate/merge.md"), "true"),
    ];
    for (page, check) in pages {
        let playbook = Playbook::new(page);
        playbook.is_shown_by(&playbook.run(.., &[]));
        shell(playbook.folder(), check).ended_with(0);
    }
}
