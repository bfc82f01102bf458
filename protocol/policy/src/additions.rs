//! What policies have gained since the oldest format.
//!
//! The ledger stores a policy as JSON, and its fold reads it. A node that cannot read a policy would compute another state than its
//! peers, so an addition may be used only when the fleet has the format that came with it.

use skein_wire::Format;

use super::Policy;
use super::rules::exception::EXTENDS_SINCE;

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

const FUNCTIONS_SINCE_FORMAT_7: &str = "[] array crc32 date_add date_format date_sub datediff from_utc_timestamp get_json_object \
    keyed_hash lpad map map_keys map_values md5 named_struct regexp_extract repeat rpad sha1 sha2 split to_utc_timestamp";

fn is_since_format_7((name, arguments): &(&str, usize)) -> bool {
    FUNCTIONS_SINCE_FORMAT_7.split(' ').any(|new| new == *name)
        || matches!((*name, arguments), ("from_unixtime" | "unix_timestamp", 2))
}

impl Policy {
    /// The first part of this policy that nodes of `format` cannot read.
    #[must_use]
    pub fn newer_than(&self, format: Format) -> Option<String> {
        let spec = &self.spec;
        if format < EXTENDS_SINCE && spec.exceptions.iter().any(|exception| exception.extends) {
            return Some("policy key exceptions.extends".to_owned());
        }
        if format < Format::WINDOWS && spec.source.partitions.is_some() {
            return Some("policy key source.partitions".to_owned());
        }
        if format < Format::REMOVAL_LIMITS && spec.approval.max_removed_percent.is_some() {
            return Some("policy key approval.maxRemovedPercent".to_owned());
        }
        if format < Format::WHOLE_INPUT && spec.validate.tolerances.changed_keys {
            return Some("policy key validate.tolerances.changedKeys".to_owned());
        }
        if format < Format::SPARK && spec.spark.is_some() {
            return Some("policy key spark".to_owned());
        }
        if format < Format::COMPARISONS && spec.strategy == super::Strategy::Compare {
            return Some("the strategy compare".to_owned());
        }
        let keys = [
            ("follow", spec.follow.is_some()),
            ("verify", spec.verify.is_some()),
            ("cutover", spec.cutover.is_some()),
            ("agent", spec.agent.is_some()),
            ("source.read", !spec.source.read.is_empty()),
            (
                "schema.cast.format",
                spec.schemas().flat_map(|(_, schema)| &schema.cast).any(|cast| cast.format.is_some()),
            ),
            ("source.match", spec.source.matching.is_some()),
            ("validate.anomalies", spec.validate.anomalies.is_some()),
            ("rejects", spec.rejects.is_some()),
            ("examples", !spec.examples.is_empty()),
            ("strategy: merge", spec.strategy == super::Strategy::Merge),
            ("strategy: adopt", spec.strategy == super::Strategy::Adopt),
            ("target.ifExists", spec.target.if_exists.is_some()),
            ("validate.rows", !spec.validate.rows.is_empty()),
        ];
        if let Some(rule) = spec.schemas().flat_map(|(_, schema)| schema.all()).find(|rule| format < rule.kind.since) {
            return Some(format!("policy key schema.{}", rule.key));
        }
        let mut expressions = spec.filter.iter().chain(spec.validate.checks.iter().map(|check| &check.sql));
        let mut calls = expressions.clone().flat_map(|sql| sql.functions());
        if let Some((name, _)) = calls.find(|call| format < Format::TRANSFORMS && is_since_format_7(call)) {
            return Some(format!("function {name}"));
        }
        let waits_long =
            spec.validate.witness.as_ref().is_some_and(|witness| witness.time_limit.seconds() > 7 * 24 * 3_600);
        if waits_long && format < Format::ROUNDS {
            return Some("a witness's timeLimit above 7d".to_owned());
        }
        if let Some((key, _)) = keys.into_iter().find(|(_, is_set)| *is_set && format < Format::ROUNDS) {
            return Some(format!("policy key {key}"));
        }
        let merges_or_changes = spec.strategy == super::Strategy::Merge || spec.target.if_exists.is_some();
        let has_rounds = spec.follow.is_some() || spec.verify.is_some() || spec.cutover.is_some();
        if format < Format::ROUNDS_FOR_ALL && has_rounds && (merges_or_changes || spec.rejects.is_some()) {
            return Some("follow, verify or cutover with a merge, target.ifExists or rejects".to_owned());
        }
        if format < Format::ROUNDS_FOR_ALL && spec.follow.is_some() && spec.strategy == super::Strategy::Adopt {
            return Some("follow with the strategy adopt".to_owned());
        }
        if format < Format::ROUNDS_FOR_ALL && spec.target.distinct_counts {
            return Some("policy key target.distinctCounts".to_owned());
        }
        if format < Format::ROUNDS_FOR_ALL && spec.follow.is_some_and(|follow| follow.compact_at.is_some()) {
            return Some("policy key follow.compactAt".to_owned());
        }
        if format < Format::PROGRAMME && spec.follow.is_some_and(|follow| follow.recreated.is_some()) {
            return Some("policy key follow.recreated".to_owned());
        }
        if format < Format::PROGRAMME && spec.cutover.as_ref().is_some_and(|rules| !rules.require.is_empty()) {
            return Some("policy key cutover.require".to_owned());
        }
        if format < Format::AGED_TABLES && self.spec.validate.tolerances.invalid_utf8_percent.is_some() {
            return Some("policy key validate.tolerances.invalidUtf8Percent".to_owned());
        }
        if format >= Format::WITNESS {
            return None;
        }
        let validate = &self.spec.validate;
        if validate.witness.is_some() {
            return Some("policy key validate.witness".to_owned());
        }
        if !validate.tolerances.only_nulls.is_empty() {
            return Some("policy key validate.tolerances.onlyNulls".to_owned());
        }
        let function = expressions.find_map(|sql| FUNCTIONS_SINCE_FORMAT_3.into_iter().find(|name| sql.calls(name)));
        function.map(|name| format!("function {name}"))
    }
}
