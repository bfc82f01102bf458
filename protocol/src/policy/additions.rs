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
        let spec = &self.spec;
        let keys =
            [("follow", spec.follow.is_some()), ("verify", spec.verify.is_some()), ("cutover", spec.cutover.is_some())];
        let waits_long =
            spec.validate.witness.as_ref().is_some_and(|witness| witness.time_limit.seconds() > 7 * 24 * 3_600);
        if waits_long && format < Format(7) {
            return Some("a witness's timeLimit above 7d".to_owned());
        }
        if let Some((key, _)) = keys.into_iter().find(|(_, is_set)| *is_set && format < Format(7)) {
            return Some(format!("policy key {key}"));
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
