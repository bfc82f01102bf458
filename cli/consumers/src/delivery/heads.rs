//! Asks git which commit a scan reads, and later where the branches of its remote are.

use std::io::{Read, Seek};
use std::os::unix::process::CommandExt;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::consumers::{MAX_TEXT_CHARS, ScannedCommit, name_of_remote};
use skein_protocol::consumers::{BranchHead, Mapping};

use super::git::Git;
use crate::Files;

/// How long one call to a remote may take.
const TIMEOUT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(10);

/// A remote's address without its credentials. `None` unless its transport is https, http, ssh or file.
fn plain_remote(url: &str) -> Option<String> {
    let web = pattern!(r"^(https?://)(?:[^/]*@)?([\w\[][\w.:\[\]-]*/[^@?#\s]*)(?:[?#].*)?$");
    let ssh = pattern!(r"^(ssh://)(?:(\w[\w.-]*)(?::[^/]*)?(@))?([\w\[][\w.:\[\]-]*/[^@\s]*)$");
    let others = pattern!(r"^((?:\w[\w.-]*@)?\w[\w.-]*:/?[\w~][\w./~-]*|(?:file://)?/\P{Cc}*)$");
    let parts = [web, ssh, others].into_iter().find_map(|form| form.captures(url))?;
    let plain: String = parts.iter().skip(1).flatten().map(|part| part.as_str()).collect();
    (plain.len() <= MAX_TEXT_CHARS).then_some(plain)
}

impl Files {
    /// The same files, with the answers that the inbox has for their remote.
    #[must_use]
    pub fn with_answers_in(self, mapping: &Mapping) -> Self {
        if mapping.answers.is_empty() {
            return self;
        }
        // A checkout that git cannot read has no known remote, and its questions stay open.
        let remote = self.commit().ok().flatten().and_then(|commit| commit.remote);
        match remote.and_then(|remote| mapping.answers.get(&name_of_remote(&remote))) {
            Some(answers) => self.with_answers(answers),
            None => self,
        }
    }

    /// The commit that is checked out. `None` if the first path is in no checkout.
    ///
    /// # Errors
    /// When git cannot read the checkout, or another path is outside of it.
    pub fn commit(&self) -> Result<Option<ScannedCommit>> {
        let paths: Vec<_> = self.paths.iter().map(|path| self.root.join(path).canonicalize()).try_collect()?;
        let top = paths.first().and_then(|first| first.ancestors().find(|folder| folder.join(".git").exists()));
        let Some(git) = top.map(Git::at) else { return Ok(None) };
        // This also says why git refuses the checkout, as for another user's.
        git.run(&["rev-parse", "--show-toplevel"])?;
        let below_top = paths.iter().filter_map(|path| path.strip_prefix(&git.folder).ok());
        let mut parts: Vec<String> = below_top.map(|path| path.display().to_string()).collect();
        if parts.iter().any(String::is_empty) {
            parts.clear();
        }
        let paths: Vec<String> = paths.iter().map(|path| format!(":(literal){}", path.display())).collect();
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        let of_paths = |arguments: &[&str]| git.run(&[arguments, &["--"], &paths].concat());
        let is_modified = !of_paths(&["status", "--porcelain", "--untracked-files=normal"])?.is_empty();
        // The status leaves out an ignored path, such as dbt's `target`.
        let has_untracked_path = of_paths(&["ls-files", "--error-unmatch"]).is_err();
        // It also leaves out the files that a sparse checkout lacks.
        let lacks_files = of_paths(&["ls-files", "-t"])?.lines().any(|line| line.starts_with("S "));
        // A relative path begins at the top of the checkout.
        let absolute = |path: &str| plain_remote(git.folder.join(path).canonicalize().ok()?.to_str()?);
        let url = git.run(&["ls-remote", "--get-url"]).ok();
        Ok(Some(ScannedCommit {
            id: git.run(&["rev-parse", "--verify", "HEAD"])?,
            tree: git.run(&["rev-parse", "--verify", "HEAD^{tree}"])?,
            branch: git.run(&["symbolic-ref", "--short", "HEAD"]).ok(),
            remote: url.and_then(|url| plain_remote(&url).or_else(|| absolute(&url))),
            contains: contained(&git)?,
            has_changes: is_modified || has_untracked_path || lacks_files,
            paths: parts,
        }))
    }
}

/// The ancestors of `HEAD` at which a remote's branch is most likely to be. The ledger stores fewer than 100.
fn contained(git: &Git) -> Result<Vec<String>> {
    let merged = ["for-each-ref", "--merged=HEAD", "--sort=-committerdate", "--count=40", "--format=%(objectname)"];
    let merged = git.run(&[&merged[..], &["refs/heads", "refs/remotes"]].concat())?;
    // In a clone of one branch, a pull of another leaves no reference. Without a fetch there is no such commit.
    let fetched = git.run(&["merge-base", "HEAD", "FETCH_HEAD"]).unwrap_or_default();
    let recent = git.run(&["rev-list", "--max-count=50", "HEAD", "--"])?;
    Ok(merged.lines().chain(fetched.lines()).chain(recent.lines()).unique().map(str::to_owned).collect())
}

/// The output of a call to a remote, if it succeeds in time and without a prompt.
fn ask(git: &Git, arguments: &[&str]) -> Option<String> {
    let mut output = tempfile::tempfile().ok()?;
    let mut command = git.command(arguments);
    command.envs([
        ("GIT_ALLOW_PROTOCOL", "https:http:ssh:file"),
        ("GIT_ASKPASS", ""),
        ("GCM_INTERACTIVE", "never"),
        ("SSH_ASKPASS", "false"),
        ("SSH_ASKPASS_REQUIRE", "force"),
    ]);
    // Outside the foreground group, an older ssh cannot read the terminal either.
    let mut child = command.process_group(0).stdout(output.try_clone().ok()?).stderr(Stdio::null()).spawn().ok()?;
    let deadline = Instant::now() + TIMEOUT;
    while child.try_wait().ok()?.is_none() && Instant::now() < deadline {
        std::thread::sleep(POLL);
    }
    // This does nothing to a process that has ended.
    child.kill().ok()?;
    if !child.wait().ok()?.success() {
        return None;
    }
    let mut text = String::new();
    output.rewind().and_then(|()| output.read_to_string(&mut text)).ok()?;
    Some(text)
}

/// The heads of the remote's default branch and of the scanned one, in that order. `None` if the remote cannot be asked.
#[must_use]
pub fn remote_heads(scanned: &ScannedCommit) -> Option<Vec<BranchHead>> {
    // Another user may have recorded the address, so it is checked again, and is never an argument.
    let url = plain_remote(scanned.remote.as_ref()?)?;
    let folder = tempfile::tempdir().ok()?;
    let git = Git { settings: vec![("remote.origin.url".to_owned(), url)], ..Git::at(folder.path()) };
    git.run(&["init", "--quiet", "--bare"]).ok()?;
    let own = scanned.branch.as_ref().map(|branch| format!("refs/heads/{branch}"));
    let wanted = ["HEAD", own.as_deref().unwrap_or("HEAD")];
    let listing = ask(&git, &[&["ls-remote", "--symref", "--", "origin"], &wanted[..]].concat())?;
    let default = listing.lines().find_map(|line| line.strip_prefix("ref: refs/heads/")?.strip_suffix("\tHEAD"))?;
    let mut heads = Vec::new();
    for (commit, name) in listing.lines().filter_map(|line| line.split_once('\t')) {
        if !wanted.contains(&name) || !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            continue;
        }
        let is_known = commit == scanned.id || scanned.contains.iter().any(|one| one == commit);
        heads.push(BranchHead {
            branch: name.strip_prefix("refs/heads/").unwrap_or(default).to_owned(),
            commit: commit.to_owned(),
            tree: if is_known { None } else { tree_of(&git, name, commit) },
        });
    }
    Some(heads)
}

/// Whether `scanned` descends from `earlier`, and that was of the remote's default branch. False if the remote cannot be asked.
#[must_use]
pub fn continues_default_branch(scanned: &ScannedCommit, earlier: &ScannedCommit) -> bool {
    let is_default = |head: &BranchHead| earlier.branch.as_ref() == Some(&head.branch);
    scanned.contains.contains(&earlier.id)
        && remote_heads(scanned).is_some_and(|heads| heads.first().is_some_and(is_default))
}

/// Fetches the commit at the head of `reference` for the id of its tree.
fn tree_of(git: &Git, reference: &str, commit: &str) -> Option<String> {
    ask(git, &["fetch", "--quiet", "--no-tags", "--depth=1", "--filter=tree:0", "--", "origin", reference])?;
    let object = ask(git, &["cat-file", "commit", commit])?;
    Some(object.lines().next()?.strip_prefix("tree ")?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_loses_its_credentials_and_has_a_plain_transport() {
        for (url, plain) in [
            ("https://me:se@cret@git.example/a/b.git?token=secret", Some("https://git.example/a/b.git")),
            ("http://secret@git.example:8080/a/b", Some("http://git.example:8080/a/b")),
            ("ssh://git:secret@git.example/a/b", Some("ssh://git@git.example/a/b")),
            ("git@git.example:a/b.git", Some("git@git.example:a/b.git")),
            ("/srv/my jobs.git", Some("/srv/my jobs.git")),
            ("https://me:se/cret@git.example/a/b", None),
            ("me:secret@git.example:a/b", None),
            ("git://git.example/a/b", None),
            ("helper::address", None),
            ("--option=value", None),
            ("ssh://-option/a", None),
        ] {
            assert_eq!(plain_remote(url).as_deref(), plain, "{url}");
        }
    }
}
