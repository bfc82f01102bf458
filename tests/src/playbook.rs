//! Runs a page of the manual as it is printed.

use std::net::TcpListener;
use std::ops::RangeBounds;
use std::path::Path;

use tempfile::TempDir;

use crate::Cli;

/// A page, and the folder in which its commands run.
#[derive(Debug)]
pub struct Playbook {
    page: &'static str,
    folder: TempDir,
}

impl Playbook {
    /// With a new folder.
    #[must_use]
    pub fn new(page: &'static str) -> Self {
        Self { page, folder: tempfile::tempdir().expect("a folder can be made") }
    }

    /// The folder in which the commands run.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    fn blocks(&self, kind: &'static str) -> impl Iterator<Item = &'static str> {
        self.page.split("```").filter_map(move |block| block.strip_prefix(kind))
    }

    /// Runs these of its `sh` blocks in one shell, with a free port for the node, and returns what they print. The variable `TOOLS` extends the path.
    #[track_caller]
    pub fn run(&self, blocks: impl RangeBounds<usize>, variables: &[(&str, String)]) -> String {
        let wanted = self.blocks("sh\n").enumerate().filter(|(number, _)| blocks.contains(number));
        let commands: String = wanted.map(|(_, block)| block).collect();
        let port = TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).expect("a port is free");
        let setup = "set -e; exec 2>&1; PATH=${TOOLS:+$TOOLS:}$PATH; trap 'kill $NODE 2>/dev/null || true; wait' EXIT";
        let mut shell =
            Cli::alone().shell(&format!("{setup}\n{}", commands.replace("127.0.0.1:7400", &port.to_string())));
        let output =
            shell.current_dir(self.folder.path()).envs(variables.iter().cloned()).output().expect("bash starts");
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        println!("{printed}");
        assert!(output.status.success());
        printed
    }

    /// Asserts that each line of its `text` blocks was printed, but for numbers.
    #[track_caller]
    pub fn is_shown_by(&self, printed: &str) {
        let words = |text: &str| {
            let plain = text.split_whitespace().filter(|word| !word.contains(char::is_numeric) && word.len() > 3);
            plain.collect::<Vec<_>>().join(" ")
        };
        let all = words(printed);
        for line in self.blocks("text\n").flat_map(str::lines).filter(|line| !line.contains('…')) {
            assert!(all.contains(&words(line)), "{line}");
        }
    }
}
