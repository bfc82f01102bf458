//! The comments with which a person or `verify` settles doubts.

use crate::repository::Source;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    /// A person has reviewed one doubt.
    Checked,
    /// `verify` gave the same result as for the old statement.
    Verified,
}

impl Mark {
    pub(crate) fn text(self, fingerprint: &str) -> String {
        match self {
            Self::Checked => format!("skein:checked {fingerprint}"),
            Self::Verified => format!("skein:verified {fingerprint}"),
        }
    }

    /// Whether a comment of the file has the text of a mark. For a file without comments, `.skein-engines` has it with the file's path.
    pub(crate) fn is_in(source: &Source<'_>, mark: &str) -> bool {
        let text = &*source.text;
        let mut places = text.match_indices(mark).map(|(at, _)| text[..at].trim_end_matches([' ', '\t']));
        places.any(|before| ["--", "#", "//", "/*"].iter().any(|opener| before.ends_with(opener)))
            || source.stated.has_mark(mark, source.stated_path)
    }
}

/// The effect of the marks on a unit's doubts.
#[derive(Debug, Default)]
pub(crate) struct Review {
    /// The code that marks vouch for.
    pub(crate) code: String,
    /// The catalog that the rules put before a writer's kept name. A review of the statement outlasts that edit.
    pub(crate) catalog: String,
    /// The kind of mark that has settled any. A person's goes first.
    pub(crate) mark: Option<Mark>,
    /// The mark that the same result on the engine earns.
    pub(crate) to_earn: Option<String>,
    /// Whether a person has accepted that the policy's rules change its result.
    pub(crate) accepts_rule_effects: bool,
    /// The doubt that arises once a rule makes the results differ, with its mark. No other review answers it.
    pub(crate) if_differs: Option<(String, String)>,
}
