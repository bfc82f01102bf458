//! How Skein's commits look, and how it tells them from those of people.

const DEFAULT_EMAIL: &str = "skein@skein.invalid";
/// Names the policy and the commit's tree, so it no longer fits a commit that a person has amended.
const TRAILER: &str = "Skein-Edits:";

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

pub(super) fn trailer(policy: &str, tree: &str) -> String {
    format!("{TRAILER} {policy} {tree}")
}

/// A commit without its parents, times and trailer. Two that are equal need no push.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct OwnCommit<'a> {
    tree: &'a str,
    author: &'a str,
    message: &'a str,
    is_signed: bool,
}

impl<'a> OwnCommit<'a> {
    /// Reads the output of `git cat-file commit`; `None` unless Skein made it for this policy.
    pub(super) fn read(object: &'a str, policy: &str) -> Option<Self> {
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
        (author == committer).then_some(Self { tree, author, message, is_signed: header("gpgsig").is_some() })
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
