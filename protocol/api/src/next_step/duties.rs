//! The rules of a policy that a team's jobs must apply themselves once their tables are cut over.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_ledger::Migration;
use skein_ledger::policies::PolicyRecord;

/// A sentence to append, after a blank. It is empty if the policy's rules leave the rows of these tables as they are.
pub(super) fn of_jobs(record: &PolicyRecord, tables: &[&Migration]) -> String {
    let Ok(policy) = skein_policy::parse(&record.policy.document) else {
        return " Your jobs must now apply the policy's rules themselves.".to_owned();
    };
    let mut masked = BTreeSet::new();
    let mut others = BTreeSet::new();
    for table in tables {
        let schema = policy.spec.schema_of(&table.dataset);
        masked.extend(schema.mask.iter().map(|mask| mask.column.clone()));
        others.extend(schema.all().iter().map(|rule| rule.key).filter(|key| !["mask", "describe"].contains(key)));
    }
    if policy.spec.filter.is_some() {
        others.insert("filter");
    }
    if !policy.spec.clean.is_empty() {
        others.insert("clean");
    }
    if policy.spec.target.upsert.is_some() {
        others.insert("upsert");
    }
    let mut duties = Vec::new();
    if !masked.is_empty() {
        duties.push(format!("mask {}", masked.iter().join(", ")));
    }
    if !others.is_empty() {
        let keys = others.iter().map(|key| format!("`{key}`")).join(", ");
        duties.push(format!("apply the policy's {keys} rules"));
    }
    if duties.is_empty() { String::new() } else { format!(" From now on, your jobs must {}.", duties.join(", and ")) }
}
