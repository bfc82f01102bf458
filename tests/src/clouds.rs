//! Keeps the developer's cloud accounts away from the programs that tests start.

use std::ffi::OsStr;
use std::process::Command;

const RULES: &str = include_str!("../runner/no_clouds.txt");

/// A program that runs its arguments under the same rules, for callers that cannot pass an environment.
pub const NO_CLOUDS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/runner/no_clouds");

/// A command that finds no cloud credentials in variables, files or metadata services. Neither do the processes that it starts.
pub fn without_clouds(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for line in RULES.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some((name, value)) = line.split_once('=') {
            command.env(name, value);
            continue;
        }
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with(line)) {
            command.env_remove(name);
        }
    }
    command
}
