//! How Skein's commits look, and how it tells them from those of people.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_model::hash::Hash256;

const DEFAULT_EMAIL: &str = "skein@skein.invalid";
/// Names the policy and the commit's tree, so it no longer fits a commit that a person has amended.
const TRAILER: &str = "Skein-Edits:";
/// Precedes [`TRAILER`] in a commit with edits of a model or an agent, which Skein cannot make again.
const MODEL_TRAILER: &str = "Skein-Model:";

/// The author and committer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Author {
    pub(super) name: String,
    pub(super) email: String,
}

impl Default for Author {
    fn default() -> Self {
        Self { name: "Skein".to_owned(), email: DEFAULT_EMAIL.to_owned() }
    }
}

impl std::str::FromStr for Author {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = pattern!(r"^([^<>\n]+)<([^<>\n]*@[^<>\n]*)>$").captures(text.trim());
        let (_, [name, email]) = found.ok_or("expected 'NAME <ADDRESS@HOST>'")?.extract();
        Ok(Self { name: name.trim().to_owned(), email: email.trim().to_owned() })
    }
}

/// The choices that a forge's push rules may restrict.
#[derive(Debug, Clone)]
pub struct CommitSettings {
    /// The policy whose edits are delivered.
    pub policy: String,
    /// The branch that is pushed.
    pub branch: String,
    /// The message. Its first line is the pull request's title.
    pub message: String,
    /// The author and committer.
    pub author: Author,
    /// Whether git signs, with the key of the user's configuration.
    pub signs: bool,
}

impl CommitSettings {
    pub(super) fn title(&self) -> &str {
        self.message.lines().next().unwrap_or_default()
    }

    /// The message with its trailers. `rules` is the digest of the rules for which the edits were made.
    pub(super) fn full_message(&self, tree: &str, rules: &str, by_model: &ModelFiles) -> String {
        let mut message = format!("{}\n\n", self.message.trim());
        if !by_model.is_empty() {
            message += &format!("{MODEL_TRAILER} {rules} {}\n", by_model.0.iter().join(" "));
        }
        message + &trailer(&self.policy, tree)
    }
}

fn trailer(policy: &str, tree: &str) -> String {
    format!("{TRAILER} {policy} {tree}")
}

/// The files that a model or an agent has edited. They are kept as digests, since a path may have any character.
#[derive(Debug, Clone, Default)]
pub(super) struct ModelFiles(BTreeSet<String>);

impl ModelFiles {
    pub(super) fn insert(&mut self, file: &str) {
        self.0.insert(Hash256::of(file.as_bytes()).short());
    }

    pub(super) fn contains(&self, file: &str) -> bool {
        self.0.contains(&Hash256::of(file.as_bytes()).short())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// A commit that Skein has made.
#[derive(Debug)]
pub(super) struct OwnCommit {
    author: String,
    message: String,
    is_signed: bool,
    /// The digest of the rules for which a model's edits were made; empty without such edits.
    pub(super) rules: String,
    pub(super) by_model: ModelFiles,
}

impl OwnCommit {
    /// Whether it has the form that push rules may demand.
    pub(super) fn follows(&self, settings: &CommitSettings) -> bool {
        let Author { name, email } = &settings.author;
        self.author == format!("{name} <{email}")
            && self.message == settings.message.trim()
            && self.is_signed == settings.signs
    }

    /// Reads the output of `git cat-file commit`; `None` unless Skein made it for this policy.
    pub(super) fn read(object: &str, policy: &str) -> Option<Self> {
        let (headers, message) = object.trim_end().split_once("\n\n")?;
        let header = |name: &str| headers.lines().find_map(|line| line.strip_prefix(name));
        let tree = header("tree ")?;
        let (author, _) = header("author ")?.split_once('>')?;
        let (committer, _) = header("committer ")?.split_once('>')?;
        let message = match message.strip_suffix(&trailer(policy, tree)) {
            Some(rest) => rest.trim_end(),
            // Earlier releases wrote no trailer.
            None if author.ends_with(DEFAULT_EMAIL) && message == default_message(policy) => message,
            None => return None,
        };
        let (message, of_model) = message.rsplit_once(&format!("\n\n{MODEL_TRAILER}")).unwrap_or((message, ""));
        let mut digests = of_model.split_whitespace().map(str::to_owned);
        (author == committer).then(|| Self {
            author: author.to_owned(),
            message: message.to_owned(),
            is_signed: header("gpgsig").is_some(),
            rules: digests.next().unwrap_or_default(),
            by_model: ModelFiles(digests.collect()),
        })
    }
}

/// The message of a policy's commits, unless the user gives one.
#[must_use]
pub fn default_message(policy: &str) -> String {
    format!("Use the Iceberg tables of {policy}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_is_skeins_until_a_person_amends_it_even_under_the_same_name() {
        let is_own = |object: &str| OwnCommit::read(object, "music").is_some();
        let own = "tree abc\nauthor A <a@b> 1 +0000\ncommitter A <a@b> 2 +0000\n\nMove\n\nSkein-Edits: music abc\n";
        assert!(is_own(own));
        for (old, new) in [("tree abc", "tree def"), ("committer A", "committer B"), ("music", "crm"), (TRAILER, "")] {
            assert!(!is_own(&own.replace(old, new)), "{old}");
        }
        let earlier = own.replace("Move\n\nSkein-Edits: music abc", &default_message("music"));
        assert!(!is_own(&earlier));
        assert!(is_own(&earlier.replace("a@b", DEFAULT_EMAIL)));
    }
}
