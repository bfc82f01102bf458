//! A table's evidence as the rows that every front end shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::account_of_displaced_rows;
use skein_model::evidence::{RuleCheck, TableEvidence};
use skein_model::plan::{Plan, SparkRole};
use skein_model::shown;
use skein_model::sums::RowSum;

/// The evidence of a table, in words.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EvidenceRows {
    /// Count and checksum at each step from the source to the target.
    pub sums: Vec<(String, RowSum)>,
    /// The same with the names of rules (`dropDuplicates`) in place of their ids (`clean[0]`).
    pub steps: Vec<(String, RowSum)>,
    /// Where rows came from and went in a merge, with rejects, or in a table that existed.
    pub accounts: Vec<(String, String)>,
    /// The columns with values that became null, were shortened or had invalid bytes, and how many.
    pub misfits: Vec<(String, String)>,
    /// Skein's checks and the policy's.
    pub checks: Vec<RuleCheck>,
    /// The comparisons that did not run. Their figures in the evidence prove nothing.
    pub skipped: SkippedComparisons,
}

/// The usual comparisons that a policy's `validate` has turned off.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedComparisons {
    /// The checksums of rows.
    pub checksums: bool,
    /// The contents of data files. Their lengths are always compared.
    pub contents: bool,
    /// The nulls of each column.
    pub nulls: bool,
}

impl SkippedComparisons {
    /// Those of a plan.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let checks = &plan.checks;
        Self {
            checksums: !checks.batch_checksum && !checks.final_checksum,
            contents: !checks.final_checksum,
            nulls: !checks.nulls,
        }
    }

    /// A figure of a comparison as a report shows it.
    #[must_use]
    pub fn shown(is_skipped: bool, figure: String) -> String {
        if is_skipped { "not compared".to_owned() } else { figure }
    }
}

impl EvidenceRows {
    /// The rows of some evidence. Its plan gives the rules their names.
    #[must_use]
    pub fn of(table: &TableEvidence, plan: Option<&Plan>) -> Self {
        Self {
            skipped: plan.map(SkippedComparisons::of).unwrap_or_default(),
            sums: sums(table, None),
            steps: sums(table, plan),
            accounts: accounts(table),
            misfits: table
                .columns
                .iter()
                .filter_map(|one| Some((one.column.clone(), one.reading.misfits()?)))
                .collect(),
            checks: table.partition_read.iter().chain(&table.checks).cloned().collect(),
        }
    }
}

fn sums(table: &TableEvidence, plan: Option<&Plan>) -> Vec<(String, RowSum)> {
    let is_exported = table.spark_role == Some(SparkRole::Reads);
    let source = if is_exported { "source as Spark exported it" } else { "source as read" };
    let mut sums = vec![(source.to_owned(), table.source)];
    for removed in &table.removed {
        let name = plan.map_or(removed.rule.as_str(), |plan| plan.rule_name(&removed.rule));
        sums.push((format!("removed by {name}"), removed.rows));
    }
    let rest = [("kept", table.kept), ("target as expected", table.expected), ("target read back", table.found)];
    sums.extend(rest.map(|(step, sum)| (step.to_owned(), sum)));
    sums
}

/// Where rows came from and went in a merge, with rejects, or in a table that existed: a label and a sentence each.
#[must_use]
pub fn accounts(evidence: &TableEvidence) -> Vec<(String, String)> {
    let sources = evidence.sources.iter().map(|one| {
        let [read, kept] = [one.read.rows, one.kept.rows].map(shown::number);
        (format!("From {}", one.dataset), format!("{read} rows read with sum {}, {kept} kept", one.read.sum))
    });
    let rejects = evidence
        .rejects
        .iter()
        .map(|one| (format!("In {}", one.table), format!("{} rejected rows", shown::number(one.rows))));
    sources.chain(rejects).chain(account_of_displaced_rows(evidence)).collect()
}
