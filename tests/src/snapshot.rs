//! A command's output at 80 columns, in a form that `expect_test::expect!` can hold. `UPDATE_EXPECT=1` rewrites the snapshots.

use std::path::Path;

use regex::Regex;

use crate::{Cli, run};

const WIDTH: usize = 80;

/// Patterns of what differs from run to run, with their replacements.
const VARYING: [(&str, &str); 7] = [
    (r"(?m)^progress: .*\n( {10}.*\n)*", ""),
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "[ID]"),
    (r"\b[0-9a-f]{12,64}\b", "[HASH]"),
    (r"\d{4}-\d\d-\d\d(T|\s+)\d\d:\d\d(:\d\d)?(\.\d+)?(Z|\s+UTC)?", "[TIME]"),
    (r"\b(\d+\s+min\s+)?\d+(\.\d+)?\s+m?s\b", "[DURATION]"),
    (r"\b\d+(\.\d+)?\s+(B|KiB|MiB)\b", "[SIZE]"),
    (r"127\.0\.0\.1:\d+", "[ADDRESS]"),
];

/// Runs a shell line in `folder`, expects the exit `code`, and returns both streams in the order in which they were written.
#[track_caller]
pub fn raw_screen(cli: &Cli, folder: &Path, line: &str, code: i32) -> String {
    let mut shell = cli.shell(&format!("exec 2>&1\n{line}"));
    shell.current_dir(folder).env("COLUMNS", WIDTH.to_string());
    run(shell, "").ended_with(code).stdout
}

/// The same, [`normalised`].
#[track_caller]
pub fn screen(cli: &Cli, folder: &Path, line: &str, code: i32) -> String {
    normalised(&raw_screen(cli, folder, line, code), folder)
}

/// Drops lines of progress, and replaces `folder`, ids, hashes, times, durations, sizes and addresses by placeholders.
pub fn normalised(screen: &str, folder: &Path) -> String {
    let mut screen = screen.replace(&folder.display().to_string(), "[DIR]");
    for (pattern, placeholder) in VARYING {
        screen = Regex::new(pattern).expect("it is a pattern").replace_all(&screen, placeholder).into_owned();
    }
    screen
}
