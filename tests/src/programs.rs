//! The programs under test. `tests/run` builds them and names their folder, so a test never meets a stale one.

use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::Answer;

/// A program of this workspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The command line.
    CommandLine,
    /// The node that moves bytes.
    Node,
    /// The node whose batches take a stated time.
    PacedNode,
    /// The node of the last release, where `SKEIN_RELEASED_NODE` says.
    ReleasedNode,
}

impl Program {
    /// Where it is.
    ///
    /// # Panics
    /// When the test was not started by `tests/run`.
    #[must_use]
    pub fn path(self) -> PathBuf {
        let name = match self {
            Self::CommandLine => "skein",
            Self::Node => "skein-node",
            Self::PacedNode => "skein-paced-node",
            Self::ReleasedNode => {
                return std::env::var_os("SKEIN_RELEASED_NODE").expect("SKEIN_RELEASED_NODE names it").into();
            }
        };
        let folder = std::env::var_os("SKEIN_TEST_PROGRAMS");
        PathBuf::from(folder.expect("this test needs programs that are built first: run `tests/run one NAME`"))
            .join(name)
    }
}

/// Runs a program to its end, with a text on its standard input.
///
/// # Panics
/// When it does not start.
#[must_use]
pub fn run(mut command: Command, input: &str) -> Answer {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program starts");
    // Who reads no input is not disturbed by it.
    let _ = child.stdin.take().expect("it is piped").write_all(input.as_bytes());
    let output = child.wait_with_output().expect("the program ends");
    Answer {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}
