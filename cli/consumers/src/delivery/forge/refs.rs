//! Reads the heads of a repository's branches with one request: the list of references in git's HTTP protocol.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use skein_ledger::repositories::RepositoryHeads;
use ureq::http::Request;

use super::{Forge, Repository};

/// A line begins with its own length, in this many hexadecimal digits.
const LENGTH_DIGITS: usize = 4;

/// Whether a string is a full SHA-1 or SHA-256.
pub(super) fn is_commit_id(id: &str) -> bool {
    matches!(id.len(), 40 | 64) && id.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Branches<'a> {
    default: Option<&'a str>,
    /// Commit ids by branch.
    heads: BTreeMap<&'a str, &'a str>,
}

/// Splits off the first line. The line is `None` for `0000`, which ends a section.
fn split_line(bytes: &[u8]) -> Option<(Option<&[u8]>, &[u8])> {
    let (digits, rest) = bytes.split_at_checked(LENGTH_DIGITS)?;
    match usize::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()? {
        0 => Some((None, rest)),
        length => rest.split_at_checked(length.checked_sub(LENGTH_DIGITS)?).map(|(line, rest)| (Some(line), rest)),
    }
}

/// Parses a complete list. A list that was cut off is refused, because it would hide a branch.
///
/// ```text
/// 001e# service=git-upload-pack
/// 0000
/// 0147COMMIT HEAD\0multi_ack symref=HEAD:refs/heads/main ...
/// 003dCOMMIT refs/heads/main
/// 0000
/// ```
fn parse(bytes: &[u8]) -> Option<Branches<'_>> {
    let (service, rest) = split_line(bytes)?;
    let (end_of_section, mut rest) = split_line(rest)?;
    if service?.trim_ascii_end() != b"# service=git-upload-pack" || end_of_section.is_some() {
        return None;
    }
    let mut branches = Branches::default();
    while let (Some(line), after) = split_line(rest)? {
        rest = after;
        // A policy cannot name a branch that is not UTF-8.
        let Ok(line) = str::from_utf8(line.trim_ascii_end()) else { continue };
        let (reference, capabilities) = line.split_once('\0').unwrap_or((line, ""));
        let default = capabilities.split(' ').find_map(|one| one.strip_prefix("symref=HEAD:refs/heads/"));
        branches.default = branches.default.or(default);
        if let Some((id, branch)) = reference.split_once(" refs/heads/") {
            if !is_commit_id(id) {
                return None;
            }
            branches.heads.insert(branch, id);
        }
    }
    Some(branches)
}

impl Forge {
    /// The name of the base branch, which is the default branch unless `base` names one, and the heads of it and of `branch`.
    ///
    /// # Errors
    /// When the forge refuses or does not answer, or the base branch does not exist.
    pub fn heads(
        &self,
        repository: &Repository,
        base: Option<&str>,
        branch: &str,
    ) -> Result<(String, RepositoryHeads)> {
        let url = repository.url();
        let request = Request::get(format!("{url}/info/refs?service=git-upload-pack"))
            .header("authorization", format!("Basic {}", self.git_credentials()))
            .body(String::new())?;
        let body = self.accepted(&request, self.send(&request)?)?;
        let Branches { default, heads } = parse(&body)
            .with_context(|| format!("{url} does not answer as a git repository\nnext: check {}", self.settings()))?;
        let base = base
            .or(default)
            .with_context(|| format!("{url} has no default branch\nnext: push a commit to it, or name a branch"))?;
        let head = |name: &str| heads.get(name).map(|id| (*id).to_owned());
        let of_base = head(base)
            .with_context(|| format!("{url} has no branch {}\nnext: name a branch that exists", self.quote(base)))?;
        Ok((base.to_owned(), RepositoryHeads { base_branch: base.to_owned(), base: of_base, branch: head(branch) }))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// A list of references as git sends it.
    pub(in super::super) fn listed(default: &str, heads: &BTreeMap<String, String>) -> String {
        let line = |text: String| format!("{:04x}{text}\n", text.len() + 5);
        let other = "0".repeat(40);
        let mut list = line("# service=git-upload-pack".to_owned()) + "0000";
        list += &line(format!("{other} HEAD\0thin-pack symref=HEAD:refs/heads/{default} agent=git/2"));
        list.extend(heads.iter().map(|(branch, id)| line(format!("{id} refs/heads/{branch}"))));
        list + &line(format!("{other} refs/tags/refs/heads/{default}")) + "0000"
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(119), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_list_is_read_whole_or_refused(
            default in "[a-zé/]{1,9}",
            heads in prop::collection::btree_map("[a-zé/#-]{1,9}", "[0-9a-f]{40}|[0-9a-f]{64}", 0..6),
            place: prop::sample::Index,
            byte: u8,
        ) {
            let mut bytes = listed(&default, &heads).into_bytes();
            let expected = heads.iter().map(|(branch, id)| (branch.as_str(), id.as_str())).collect();
            prop_assert_eq!(parse(&bytes), Some(Branches { default: Some(&default), heads: expected }));
            let place = place.index(bytes.len());
            prop_assert_eq!(parse(&bytes[..place]), None);
            bytes[place] = byte;
            prop_assert!(parse(&bytes).unwrap_or_default().heads.values().all(|id| is_commit_id(id)));
        }
    }
}
