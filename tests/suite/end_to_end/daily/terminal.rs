//! A person at a shell, who types commands or pastes the suggested ones.

use std::path::{Path, PathBuf};

use skein_tests::{Cli, run};

const WIDTH: usize = 100;

/// Counts commands, and checks that all they print fits.
pub(super) struct Terminal {
    cli: Cli,
    folder: PathBuf,
    /// What the last command printed, standard error included.
    screen: String,
    pub(super) commands: usize,
}

impl Terminal {
    pub(super) fn new(cli: &Cli, folder: &Path) -> Self {
        Self { cli: cli.clone(), folder: folder.to_owned(), screen: String::new(), commands: 0 }
    }

    /// Runs a line that must end with `code`.
    #[track_caller]
    pub(super) fn enter(&mut self, line: &str, code: i32) -> &mut Self {
        let mut shell = self.cli.shell(&format!("exec 2>&1\n{line}"));
        shell.current_dir(&self.folder);
        self.screen = run(shell, "").ended_with(code).stdout;
        self.commands += 1;
        println!("$ {line}\n{}", self.screen);
        assert_fits(&self.screen);
        self
    }

    /// The first command on the screen that is suggested for this purpose.
    #[track_caller]
    pub(super) fn suggested(&self, purpose: &str) -> String {
        let lines = self.screen.lines().skip_while(|line| !(line.starts_with("next: ") && line.contains(purpose)));
        let found = lines.map(str::trim_start).find(|line| line.starts_with("skein "));
        found.unwrap_or_else(|| panic!("nothing is suggested to {purpose}:\n{}", self.screen)).to_owned()
    }

    /// Pastes a suggested command.
    #[track_caller]
    pub(super) fn follow(&mut self, purpose: &str, code: i32) -> &mut Self {
        self.enter(&self.suggested(purpose), code)
    }

    /// The same for one that asks for confirmation.
    #[track_caller]
    pub(super) fn confirm(&mut self, purpose: &str) -> &mut Self {
        self.enter(&format!("{} --yes", self.suggested(purpose)), 0)
    }

    /// How often the screen has these words, wherever its lines break.
    pub(super) fn count(&self, words: &str) -> usize {
        self.screen.split_whitespace().collect::<Vec<_>>().join(" ").matches(words).count()
    }

    #[track_caller]
    pub(super) fn shows(&mut self, words: &str) -> &mut Self {
        assert!(self.count(words) > 0, "{words:?} is not on the screen:\n{}", self.screen);
        self
    }
}

/// Only what is pasted may be wider: one long word, a suggested command, a script, a reader's command.
#[track_caller]
pub(super) fn assert_fits(screen: &str) {
    let mut in_code = false;
    for line in screen.lines() {
        in_code = line.starts_with("-- ") || (in_code && !line.starts_with("next: ") && !line.starts_with("undo "));
        let is_pasted = in_code || line.starts_with("  skein ") || line.split_whitespace().count() <= 2;
        assert!(is_pasted || line.chars().count() <= WIDTH, "too wide: {line}\n{screen}");
        in_code |= line.starts_with("to read it with") || line.starts_with("to check with");
    }
}
