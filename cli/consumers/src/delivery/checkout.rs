//! A temporary clone of an untrusted repository. Git runs no program that the repository selects, and creates no link.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Seek, Write};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow, bail};

use super::git::{Git, output_of};
use super::workshop::Workshop;
use crate::Files;

/// Where a delivery runs.
#[derive(Debug, Clone, Copy)]
pub(super) enum Machine {
    /// Git reads the user's configuration, which has the proxy and the signing key.
    Workstation,
    /// Git reads no configuration. The limit holds for each fetch and for the files of each commit.
    Node { max_bytes: u64 },
}

pub(super) const NODE: Machine = Machine::Node { max_bytes: 512 << 20 };
/// Most files of a commit on a node.
const MAX_FILES: usize = 200_000;
/// The unit of `ulimit -f`.
const BLOCK_BYTES: u64 = 512;
/// These outrank the repository's `.gitattributes`, so files have the bytes of their blobs.
const ATTRIBUTES: &str = "* -filter -text -ident !eol !working-tree-encoding merge=text\n";
const LINK_MODE: &str = "120000";
const SETTINGS: [(&str, &str); 15] = [
    ("core.hooksPath", "/dev/null"),
    ("core.fsmonitor", ""),
    ("core.symlinks", "false"),
    ("core.autocrlf", "false"),
    ("credential.helper", ""),
    ("http.followRedirects", "false"),
    // Git would wait for a silent forge without end.
    ("http.lowSpeedLimit", "1"),
    ("http.lowSpeedTime", "300"),
    ("submodule.recurse", "false"),
    ("fetch.recurseSubmodules", "false"),
    ("push.recurseSubmodules", "no"),
    // A fetch then writes one file, whose size can be limited.
    ("fetch.unpackLimit", "1"),
    ("gc.auto", "0"),
    ("maintenance.auto", "false"),
    ("core.useReplaceRefs", "false"),
];

pub(super) struct Checkout {
    /// It has the files of single commits, and none of their ancestors.
    pub(super) git: Git,
    /// The same with the token, for the commands that reach the forge.
    remote: Git,
    /// A second repository, with all commits but no files. In a part of the history, git can find a wrong common ancestor.
    pub(super) history: Git,
    pub(super) machine: Machine,
    /// The name of the base branch.
    pub(super) base_branch: String,
    /// The head of the base branch.
    pub(super) base: String,
}

impl Checkout {
    /// Fetches the head of `base`, or of the default branch.
    pub(super) fn of(workshop: &Workshop<'_>, machine: Machine, base: Option<&str>) -> Result<Self> {
        let Workshop { forge, repository, commit, folder, .. } = workshop;
        let git = Git {
            folder: folder.to_path_buf(),
            settings: Vec::from(SETTINGS.map(|(key, value)| (key.to_owned(), value.to_owned()))),
            author: commit.author.clone(),
            is_isolated: matches!(machine, Machine::Node { .. }),
        };
        let git = git.init(folder.join("checkout"))?;
        std::fs::write(git.folder.join(".git/info/attributes"), ATTRIBUTES)?;

        let mut remote = git.clone();
        remote.settings.push(("remote.origin.url".to_owned(), repository.url()));
        remote.settings.push((format!("http.{}/.extraHeader", repository.origin), forge.git_header()));
        if let Some(pem) = &forge.authorities {
            let bundle = folder.join("authorities.pem");
            std::fs::write(&bundle, pem)?;
            remote.settings.push((format!("http.{}/.sslCAInfo", repository.origin), bundle.display().to_string()));
        }
        let base_branch = match base {
            Some(base) => base.to_owned(),
            None => default_branch(&remote)?,
        };
        let history = remote.init(folder.join("history"))?;
        let mut checkout = Self { git, remote, history, machine, base_branch, base: String::new() };
        checkout.fetch(&checkout.remote, "--depth=1", &[&format!("refs/heads/{}", checkout.base_branch)])?;
        checkout.base = checkout.git.run(&["rev-parse", "--verify", "FETCH_HEAD"])?;
        Ok(checkout)
    }

    /// The head of a branch on the forge, if it exists.
    pub(super) fn tip(&self, branch: &str) -> Result<Option<String>> {
        let reference = format!("refs/heads/{branch}");
        let listing = self.remote.run(&["ls-remote", "--", "origin", &reference])?;
        // The pattern also matches longer names that end in it.
        let mut heads = listing.lines().filter_map(|line| line.split_once('\t'));
        Ok(heads.find(|(_, name)| *name == reference).map(|(commit, _)| commit.to_owned()))
    }

    fn fetch(&self, into: &Git, extent: &str, wanted: &[&str]) -> Result<()> {
        let mut arguments = vec!["fetch", "--quiet", "--no-tags", extent, "--", "origin"];
        // The forge sends nothing again that a reference leads to.
        let named: Vec<_> = wanted.iter().map(|name| format!("{name}:refs/fetched/{name}")).collect();
        arguments.extend(named.iter().map(String::as_str));
        let Machine::Node { max_bytes } = self.machine else { return into.run(&arguments).map(drop) };
        let mut shell = Command::new("sh");
        let script = format!("ulimit -c 0 && ulimit -f {} && exec git \"$@\"", max_bytes.div_ceil(BLOCK_BYTES));
        shell.args(["-c", &script, "sh"]);
        let output = into.configured(shell, &arguments).output().context("git cannot be started")?;
        if output.status.success() {
            return Ok(());
        }
        for pack in into.folder.join(".git/objects/pack").read_dir()? {
            if pack?.metadata()?.len() >= max_bytes {
                return Err(too_large(max_bytes));
            }
        }
        bail!("git fetch failed: {}", String::from_utf8_lossy(&output.stderr).trim())
    }

    /// Fetches the history of a commit and of the base branch.
    pub(super) fn fetch_history(&self, commit: &str) -> Result<()> {
        self.fetch(&self.history, "--filter=tree:0", &[&self.base, commit])
    }

    /// The newest common ancestors of two commits of the fetched history. Only merges in both directions lead to several.
    pub(super) fn forks(&self, one: &str, other: &str) -> Result<Vec<String>> {
        let output = self.history.command(&["merge-base", "--all", one, other]).output()?;
        // The status is 1 if there is none.
        if !matches!(output.status.code(), Some(0 | 1)) {
            bail!("git merge-base failed: {}", String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect())
    }

    /// A small pack can describe a huge tree, so this stops reading at the limit.
    fn check_size(&self, commit: &str) -> Result<()> {
        let Machine::Node { max_bytes } = self.machine else { return Ok(()) };
        let mut command = self.git.command(&["ls-tree", "-r", "-t", "-l", commit]);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let mut bytes = 0_u64;
        let mut fits = true;
        for (count, entry) in BufReader::new(child.stdout.take().context("git has no output")?).lines().enumerate() {
            // Folders and submodules have no size.
            let size = entry?.split_whitespace().nth(3).and_then(|size| size.parse().ok());
            bytes = bytes.saturating_add(size.unwrap_or(0));
            if bytes > max_bytes || count >= MAX_FILES {
                fits = false;
                child.kill()?;
                break;
            }
        }
        match child.wait()? {
            _ if !fits => Err(too_large(max_bytes)),
            status if status.success() => Ok(()),
            status => bail!("git cannot list the files of {commit}: {status}"),
        }
    }

    /// Gives the folder the files of the base branch.
    pub(super) fn reset(&self) -> Result<()> {
        self.check_size(&self.base)?;
        self.git.run(&["checkout", "--quiet", "--force", "--detach", &self.base]).map(drop)
    }

    /// Applies the changes from the commits `since` to `commit` to the files of the base branch, and returns the tree. After a
    /// conflict the files are the base's again.
    pub(super) fn merge(&self, since: &[String], commit: &str) -> Result<Option<String>> {
        let since: Vec<&str> = since.iter().map(String::as_str).collect();
        for needed in since.iter().chain([&commit]).filter(|needed| **needed != self.base) {
            self.fetch(&self.remote, "--depth=1", &[needed])?;
            self.check_size(needed)?;
        }
        let arguments = [&["merge-recursive"], &since[..], &["--", &self.base, commit]].concat();
        match self.git.run(&arguments) {
            Ok(_) => self.git.run(&["write-tree"]).map(Some),
            Err(error) if self.git.run(&["ls-files", "--unmerged"])?.is_empty() => Err(error),
            Err(_) => self.reset().map(|()| None),
        }
    }

    /// The mode of each file in the index.
    fn modes(&self) -> Result<HashMap<String, String>> {
        let index = self.git.run(&["ls-files", "--stage", "-z"])?;
        let mode_of = |entry: &str| Some((entry.split_once('\t')?.1.to_owned(), entry.split_once(' ')?.0.to_owned()));
        Ok(index.split('\0').filter_map(mode_of).collect())
    }

    pub(super) fn files(&self, answers: &[String]) -> Result<Files> {
        let mut files = Files::of_checkout(&self.git.folder)?;
        // A link is checked out as a file with its target's path, which is no code and must not be edited.
        let modes = self.modes()?;
        files.read.retain(|file| modes.get(&file.name).is_none_or(|mode| mode != LINK_MODE));
        Ok(files.with_answers(answers))
    }

    /// Returns `tree`, whose files are `old`, with the edits of `new`. It takes nothing from the folder or its index, which the
    /// coding agent can reach.
    pub(super) fn edited_tree(&self, tree: &str, old: &Files, new: &Files) -> Result<String> {
        self.git.run(&["read-tree", tree])?;
        let modes = self.modes()?;
        for (_, file) in crate::report::changed(old, new) {
            let mode = modes.get(&file.name).with_context(|| format!("{} is not in the repository", file.name))?;
            let mut content = tempfile::tempfile_in(&self.git.folder)?;
            content.write_all(&file.bytes)?;
            content.rewind()?;
            let blob = output_of(self.git.command(&["hash-object", "-w", "--no-filters", "--stdin"]).stdin(content))?;
            let mut update = self.git.command(&["update-index", "--cacheinfo", mode, String::from_utf8(blob)?.trim()]);
            output_of(update.arg(file.path.strip_prefix(&self.git.folder)?))?;
        }
        self.git.run(&["write-tree"])
    }

    pub(super) fn tree_of(&self, commit: &str) -> Result<String> {
        self.git.run(&["rev-parse", "--verify", &format!("{commit}^{{tree}}")])
    }

    pub(super) fn commit_on(&self, parent: &str, tree: &str, message: &str, signs: bool) -> Result<String> {
        let signing = if signs { "--gpg-sign" } else { "--no-gpg-sign" };
        self.git.run(&["commit-tree", signing, "-p", parent, "-m", message, tree])
    }

    /// Sets a branch to `commit`, unless it has left `expected` meanwhile.
    pub(super) fn push(&self, branch: &str, expected: Option<&str>, commit: &str) -> Result<()> {
        let lease = format!("--force-with-lease=refs/heads/{branch}:{}", expected.unwrap_or_default());
        let rules = match self.machine {
            Machine::Workstation => "meet push rules with --author, --branch, --message or --sign",
            Machine::Node { .. } => "the forge's push rules must accept this branch and the connection's `author`",
        };
        // The coding agent can reach the checkout's configuration, which could send the token elsewhere. So a new repository
        // pushes, and borrows only the objects.
        let folder = tempfile::tempdir_in(&self.git.folder)?;
        let sender = self.remote.init(folder.path().to_owned())?;
        std::fs::write(sender.folder.join(".git/objects/info/alternates"), "../../../.git/objects\n")?;
        std::fs::copy(self.git.folder.join(".git/shallow"), sender.folder.join(".git/shallow"))?;
        let pushed = sender.run(&["push", "--quiet", &lease, "origin", &format!("{commit}:refs/heads/{branch}")]);
        pushed.map(drop).map_err(|error| anyhow!("{error:#}\nnext: check that the token may push; {rules}"))
    }
}

fn default_branch(remote: &Git) -> Result<String> {
    let listing = remote.run(&["ls-remote", "--symref", "origin", "HEAD"])?;
    let name = listing.lines().find_map(|line| line.strip_prefix("ref: refs/heads/")?.strip_suffix("\tHEAD"));
    name.map(str::to_owned).context("the repository has no default branch with a commit")
}

fn too_large(max_bytes: u64) -> anyhow::Error {
    anyhow!(
        "the repository has more than {} MiB or {MAX_FILES} files, which is the limit on a node\n\
         next: remove it from the policy, and use `skein consumers` in a checkout",
        max_bytes >> 20
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delivery::commit::Author;

    #[test]
    fn a_large_pack_and_a_small_pack_of_large_files_are_both_refused() {
        let folder = tempfile::tempdir().unwrap();
        let script = "git init -q own; git init -q remote; cd remote
            add() { git add .; git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -qm $1; git branch $1; }
            echo 1 >a; add small; head -c 2000000 /dev/zero >a; add zeros; head -c 2000000 /dev/urandom >a; add noise";
        assert!(Command::new("sh").args(["-ec", script]).current_dir(&folder).status().unwrap().success());
        let url = ("remote.origin.url".to_owned(), folder.path().join("remote").display().to_string());
        let settings =
            SETTINGS.map(|(key, value)| (key.to_owned(), value.to_owned())).into_iter().chain([url]).collect();
        let git = Git { folder: folder.path().join("own"), settings, author: Author::default(), is_isolated: false };
        let machine = Machine::Node { max_bytes: 1 << 20 };
        let checkout = Checkout {
            remote: git.clone(),
            history: git.clone(),
            git,
            machine,
            base_branch: String::new(),
            base: String::new(),
        };
        let fetch = |branch| checkout.fetch(&checkout.remote, "--depth=1", &[branch]);

        fetch("small").unwrap();
        checkout.check_size("FETCH_HEAD").unwrap();
        fetch("zeros").unwrap();
        for refusal in [checkout.check_size("FETCH_HEAD"), fetch("noise")] {
            let refusal = refusal.unwrap_err().to_string();
            assert!(refusal.contains("more than 1 MiB"), "{refusal}");
        }
    }
}
