//! What policies have gained since the oldest format.
//!
//! The ledger stores a policy as JSON, and its fold reads it. A node that cannot read a policy would compute another state than its
//! peers, so an addition may be used only when the fleet has the format that came with it.

use super::Policy;
use crate::wire::Format;

const FUNCTIONS_SINCE_FORMAT_3: [&str; 12] = [
    "bround",
    "dayofweek",
    "dayofyear",
    "endswith",
    "mod",
    "sign",
    "size",
    "startswith",
    "timestamp_micros",
    "timestamp_millis",
    "timestamp_seconds",
    "weekofyear",
];

impl Policy {
    /// The first part of this policy that nodes of `format` cannot read.
    #[must_use]
    pub fn newer_than(&self, format: Format) -> Option<String> {
        if format < Format(7) && self.spec.follow.is_some() {
            return Some("policy key follow".to_owned());
        }
        if format < Format(6) && self.spec.validate.tolerances.invalid_utf8_percent.is_some() {
            return Some("policy key validate.tolerances.invalidUtf8Percent".to_owned());
        }
        if format >= Format(3) {
            return None;
        }
        let validate = &self.spec.validate;
        if validate.witness.is_some() {
            return Some("policy key validate.witness".to_owned());
        }
        if !validate.tolerances.only_nulls.is_empty() {
            return Some("policy key validate.tolerances.onlyNulls".to_owned());
        }
        let mut expressions = self.spec.filter.iter().chain(validate.checks.iter().map(|check| &check.sql));
        let function = expressions.find_map(|sql| FUNCTIONS_SINCE_FORMAT_3.into_iter().find(|name| sql.calls(name)));
        function.map(|name| format!("function {name}"))
    }
}
