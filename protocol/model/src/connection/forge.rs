//! The configuration of a forge: the server that holds the repositories of a policy's jobs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::secret::Secret;

/// The software of a forge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForgeKind {
    /// github.com, ghe.com, or GitHub Enterprise Server.
    GitHub,
    /// GitLab.
    GitLab,
    /// Gitea or Forgejo.
    Gitea,
}

/// A server with Git repositories and pull requests.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ForgeConnection {
    /// The address of its web pages, such as `https://github.com`. GitLab and Gitea may be below a path. Plain HTTP is
    /// allowed only on this machine.
    pub url: String,
    /// A token that may push branches, and open and merge pull requests.
    pub token: Secret,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<String>,
    /// The author of Skein's commits, as `Name <address>`.
    pub author: Option<String>,
}

impl ForgeConnection {
    /// The name and the email address in `author`, if it is set and has that form.
    #[must_use]
    pub fn author_parts(&self) -> Option<(&str, &str)> {
        let (name, address) = self.author.as_deref()?.strip_suffix('>')?.split_once(" <")?;
        let is_plain =
            |part: &str| !part.trim().is_empty() && !part.contains(|c: char| c.is_control() || "<>".contains(c));
        (is_plain(name) && is_plain(address)).then_some((name, address))
    }
}
