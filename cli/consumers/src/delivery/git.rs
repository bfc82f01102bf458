//! Calls the program `git`. A token reaches it only through its environment.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use super::Author;
use crate::Files;

#[derive(Clone)]
pub(super) struct Git {
    pub(super) folder: PathBuf,
    /// Settings that outrank the user's.
    pub(super) settings: Vec<(String, String)>,
    pub(super) author: Author,
    /// Whether the configuration of the user and of the system is ignored.
    pub(super) is_isolated: bool,
}

impl Git {
    /// With the user's own settings.
    pub(super) fn at(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), settings: Vec::new(), author: Author::default(), is_isolated: false }
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        self.configured(Command::new("git"), arguments)
    }

    /// Completes a command that is git, or that passes its arguments on to git.
    pub(super) fn configured(&self, mut git: Command, arguments: &[&str]) -> Command {
        git.args(arguments).current_dir(&self.folder).stdin(Stdio::null());
        if self.is_isolated {
            for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"GIT_")) {
                git.env_remove(name);
            }
            git.envs([("HOME", "/dev/null"), ("XDG_CONFIG_HOME", "/dev/null")]);
            git.envs([("GIT_CONFIG_NOSYSTEM", "1"), ("GIT_ATTR_NOSYSTEM", "1"), ("GIT_ALLOW_PROTOCOL", "https:http")]);
        }
        // In a hook, these would lead to the user's own repository.
        for variable in ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", super::TOKEN_VARIABLE] {
            git.env_remove(variable);
        }
        // The variable would outrank the setting.
        if self.settings.iter().any(|(key, _)| key.ends_with(".sslCAInfo")) {
            git.env_remove("GIT_SSL_CAINFO");
        }
        git.env("GIT_TERMINAL_PROMPT", "0")
            .env("GIT_TRACE_REDACT", "1")
            .env("GIT_CONFIG_COUNT", self.settings.len().to_string());
        for (number, (key, value)) in self.settings.iter().enumerate() {
            git.env(format!("GIT_CONFIG_KEY_{number}"), key).env(format!("GIT_CONFIG_VALUE_{number}"), value);
        }
        for role in ["AUTHOR", "COMMITTER"] {
            git.env(format!("GIT_{role}_NAME"), &self.author.name).env(format!("GIT_{role}_EMAIL"), &self.author.email);
        }
        git
    }

    /// The same settings for a new, empty repository.
    pub(super) fn init(&self, folder: PathBuf) -> Result<Self> {
        std::fs::create_dir_all(folder.join(".git/info"))?;
        let git = Self { folder, ..self.clone() };
        git.run(&["init", "--quiet", "--template="])?;
        Ok(git)
    }

    pub(super) fn bytes(&self, arguments: &[&str]) -> Result<Vec<u8>> {
        output_of(&mut self.command(arguments))
    }

    pub(super) fn run(&self, arguments: &[&str]) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(arguments)?).trim().to_owned())
    }
}

/// The output of a git command that must succeed.
pub(super) fn output_of(git: &mut Command) -> Result<Vec<u8>> {
    let output = git.output().context("git cannot be started\nnext: install git 2.31 or later")?;
    if !output.status.success() {
        let name = git.get_args().next().unwrap_or_default().to_string_lossy();
        bail!("git {name} failed: {}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(output.stdout)
}

/// The files of a repository that differ from a commit, by their paths in it.
struct Differences {
    git: Git,
    commit: String,
    /// Those that the commit has with another content, also the deleted ones.
    modified: BTreeSet<PathBuf>,
    /// Those that the commit lacks. Ignored files are not among them.
    added: BTreeSet<PathBuf>,
}

impl Differences {
    /// Those of the repository that has `folder`.
    fn since(revision: &str, folder: &Path) -> Result<Self> {
        let mut git = Git::at(folder);
        git.folder = git.run(&["rev-parse", "--show-toplevel"])?.into();
        let commit = git.run(&["rev-parse", "--verify", "--end-of-options", &format!("{revision}^{{commit}}")])?;
        let paths = |arguments: &[&str]| -> Result<BTreeSet<PathBuf>> {
            Ok(git.run(arguments)?.split_terminator('\0').map(PathBuf::from).collect())
        };
        let modified =
            paths(&["diff", "--name-only", "--no-renames", "--diff-filter=MDT", "--ignore-submodules", "-z", &commit])?;
        let mut added = paths(&["diff", "--name-only", "--no-renames", "--diff-filter=A", "-z", &commit])?;
        added.extend(paths(&["ls-files", "--others", "--exclude-standard", "-z"])?);
        Ok(Self { git, commit, modified, added })
    }

    fn old_content(&self, name: &Path) -> Result<Vec<u8>> {
        self.git.bytes(&["cat-file", "blob", &format!("{}:{}", self.commit, name.display())])
    }
}

impl Files {
    /// The same files as a revision of their git repository has them. Those that it lacks are empty, and those that were deleted since are back.
    ///
    /// # Errors
    /// When a file is in no repository with that revision.
    pub fn at_revision(&self, revision: &str) -> Result<Self> {
        let mut files = self.clone();
        let mut repositories: Vec<Differences> = Vec::new();
        for file in &mut files.read {
            let path = file.path.canonicalize()?;
            if !repositories.iter().any(|one| path.starts_with(&one.git.folder)) {
                repositories.push(Differences::since(revision, path.parent().unwrap_or(&path))?);
            }
            for repository in &repositories {
                let Ok(name) = path.strip_prefix(&repository.git.folder) else { continue };
                if repository.modified.contains(name) {
                    file.replace(repository.old_content(name)?);
                } else if repository.added.contains(name) {
                    file.replace(Vec::new());
                }
            }
        }
        let mut restored = BTreeSet::new();
        for scanned in self.paths.iter().map(|path| self.root.join(path)).filter(|path| path.is_dir()) {
            let folder = scanned.canonicalize()?;
            let overlaps =
                |one: &Differences| folder.starts_with(&one.git.folder) || one.git.folder.starts_with(&folder);
            if !repositories.iter().any(overlaps) {
                repositories.push(Differences::since(revision, &folder)?);
            }
            for repository in &repositories {
                for name in &repository.modified {
                    let path = repository.git.folder.join(name);
                    let Ok(below) = path.strip_prefix(&folder) else { continue };
                    // A scan follows no link, so a file that has become one is gone too.
                    let is_there = path.symlink_metadata().is_ok_and(|kind| kind.is_file());
                    if !is_there && restored.insert(path.clone()) {
                        files.add_deleted(&scanned, below, || repository.old_content(name))?;
                    }
                }
            }
        }
        files.read.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(files)
    }
}
