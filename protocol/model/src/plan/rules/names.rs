//! The names of rules for people. Plans and evidence identify a rule by its position, as in `clean[0]`.

use crate::plan::{Plan, Rule};

impl Rule {
    /// Its key in a policy.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Filter { .. } => "filter",
            Self::DropExactDuplicates => "dropDuplicates",
            Self::KeepOne { .. } => "keepOne",
            Self::Upsert { .. } => "upsert",
        }
    }
}

impl Plan {
    /// The name of the rule with this id. Any other id, such as `rejects`, is returned as it is.
    #[must_use]
    pub fn rule_name<'a>(&self, id: &'a str) -> &'a str {
        self.rules.iter().find(|planned| planned.id == id).map_or(id, |planned| planned.rule.name())
    }
}
