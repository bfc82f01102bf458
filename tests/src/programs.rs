//! The programs under test. A test never meets a stale program: cargo builds it first, unless `SKEIN_TEST_PROGRAMS` names a
//! folder of programs that the caller has built.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{OnceLock, mpsc};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::sized;

/// A program of this workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The command line.
    CommandLine,
    /// The node that moves bytes.
    Node,
    /// The node whose batches take a stated time.
    PacedNode,
    /// The node of the last release, in the folder `SKEIN_RELEASED_PROGRAMS`.
    ReleasedNode,
    /// The command line beside it.
    ReleasedCommandLine,
    /// The simulator.
    Simulator,
}

impl Program {
    /// The path of the executable.
    ///
    /// # Panics
    /// When it cannot be built.
    #[must_use]
    pub fn path(self) -> PathBuf {
        // The command line looks for the node beside itself, so the two are built together.
        const SHIPPED_NAMES: &[&str] = &["skein", "skein-node"];
        static SHIPPED: OnceLock<PathBuf> = OnceLock::new();
        static PACED: OnceLock<PathBuf> = OnceLock::new();
        static SIMULATOR: OnceLock<PathBuf> = OnceLock::new();
        match self {
            Self::CommandLine => SHIPPED.get_or_init(|| folder_of(SHIPPED_NAMES)).join("skein"),
            Self::Node => SHIPPED.get_or_init(|| folder_of(SHIPPED_NAMES)).join("skein-node"),
            Self::PacedNode => PACED.get_or_init(|| folder_of(&["skein-paced-node"])).join("skein-paced-node"),
            Self::Simulator => SIMULATOR.get_or_init(|| folder_of(&["skein-sim"])).join("skein-sim"),
            Self::ReleasedNode => released_folder().join("skein-node"),
            Self::ReleasedCommandLine => released_folder().join("skein"),
        }
    }
}

fn released_folder() -> PathBuf {
    std::env::var_os("SKEIN_RELEASED_PROGRAMS").expect("tests/upgrade sets SKEIN_RELEASED_PROGRAMS").into()
}

/// The folder that holds these programs.
fn folder_of(names: &[&str]) -> PathBuf {
    match std::env::var_os("SKEIN_TEST_PROGRAMS") {
        Some(folder) => folder.into(),
        None => build(names),
    }
}

/// Builds programs and returns their folder. Cargo itself builds a program only for the tests of the program's own package.
fn build(names: &[&str]) -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    cargo.args(["build", "--workspace", "--message-format=json-render-diagnostics"]);
    cargo.args(names.iter().map(|name| format!("--bin={name}")));
    if !cfg!(debug_assertions) {
        cargo.arg("--release");
    }
    // Build scripts such as ring's watch the variables that cargo sets for a test, and would cause a rebuild.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            cargo.env_remove(name);
        }
    }
    let output = cargo.stderr(Stdio::inherit()).output().expect("cargo starts");
    assert!(output.status.success(), "cargo could not build {names:?}");
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let executable = messages
        .map(|message| message.expect("cargo prints JSON"))
        .find_map(|message| message["executable"].as_str().map(PathBuf::from))
        .expect("cargo names the programs that it has built");
    executable.parent().expect("a program is in a folder").to_owned()
}

/// Runs a program to its end, with a string on its standard input.
///
/// # Panics
/// When it does not start, or hangs. Without a limit, one such program would keep all later tests from running.
#[must_use]
pub fn run(mut command: Command, input: &str) -> Answer {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program starts");
    // The write fails if the program exits without reading its input, which is no error.
    let _ = child.stdin.take().expect("it is piped").write_all(input.as_bytes());
    let pid = Pid::from_child(&child);
    let (sender, ended) = mpsc::channel();
    std::thread::spawn(move || sender.send(child.wait_with_output()));
    let limit = Duration::from_secs(60 * sized(15, 180));
    let Ok(output) = ended.recv_timeout(limit) else {
        let killed = kill_process(pid, Signal::KILL);
        panic!("{:?} has not ended within {limit:?}; killing it: {killed:?}", command.get_args());
    };
    let output = output.expect("the program ends");
    Answer {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// What one call gave.
#[derive(Debug)]
pub struct Answer {
    /// The exit code; -1 after a signal.
    pub code: i32,
    /// What it printed.
    pub stdout: String,
    /// What it complained of.
    pub stderr: String,
}

impl Answer {
    /// The same, if the call ended with `code`.
    #[track_caller]
    pub fn ended_with(self, code: i32) -> Self {
        assert_eq!(self.code, code, "stdout: {}\nstderr: {}", self.stdout, self.stderr);
        self
    }

    /// Standard output as JSON.
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout)
            .unwrap_or_else(|error| panic!("{error}\nstdout: {}\nstderr: {}", self.stdout, self.stderr))
    }
}
