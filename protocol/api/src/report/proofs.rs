//! What the evidence of published tables says, added up: rows that each rule removed, and what was compared.
//!
//! In: evidence, table by table. Out: [`Proofs`]. Not here: reading documents (the node).

use std::collections::{BTreeMap, BTreeSet};

use skein_model::evidence::TableEvidence;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName};
use skein_model::inspection::ADOPTION_RULE;
use skein_model::plan::{Plan, PlannedRule, Rule, SparkRole};
use skein_model::sums::{REJECTS, Sum128};

use crate::api::{CheckedTables, NulledValues, Proofs, RemovedRows, SkippedComparisons};

/// Adds evidence up.
#[derive(Debug, Default)]
pub struct Adding {
    tables: u64,
    missing: u64,
    removed: BTreeMap<(PolicyName, Generation, String), Removal>,
    checked: BTreeMap<(PolicyName, Generation), CheckedGeneration>,
    unconfirmed: u64,
    nulled: NulledValues,
}

/// The tables of one generation whose evidence has the figures of each check.
#[derive(Debug)]
struct CheckedGeneration {
    tables: BTreeMap<Check, u64>,
    /// One of their plans, which tells whether those figures were compared.
    plan: Hash256,
}

/// The parts of a plan that a report needs.
#[derive(Debug)]
pub struct ReportedPlan {
    rules: Vec<PlannedRule>,
    skipped: SkippedComparisons,
}

impl From<Plan> for ReportedPlan {
    fn from(plan: Plan) -> Self {
        Self { skipped: SkippedComparisons::of(&plan), rules: plan.rules }
    }
}

/// The rows that one rule of one generation removed.
#[derive(Debug)]
struct Removal {
    tables: u64,
    rows: u64,
    /// A plan that has the rule. The ledger keeps only the newest generation's document.
    plan: Hash256,
}

/// What can be compared, in the order in which people read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Check {
    Rows,
    Sums,
    Files,
    Nulls,
    Bounds,
    Partition,
    Expressions,
    Witness,
    SparkWrote,
    SparkRead,
}

impl Check {
    fn words(self) -> &'static str {
        match self {
            Self::Rows => "row counts: source, kept and removed, manifests, what was read back",
            Self::Sums => "checksums of all rows, expected against read back",
            Self::Files => "content of every data file against the ledger's record",
            Self::Nulls => "nulls of every column",
            Self::Bounds => "least and greatest values",
            Self::Partition => "a read through a filter on a partition",
            Self::Expressions => "rules' own checks and the policy's SQL checks",
            Self::Witness => "the legacy engine itself computed the same",
            Self::SparkWrote => "files that Spark wrote, against Skein's own reading of the source",
            Self::SparkRead => {
                "the weaker proof: Spark's export against Spark's checksums of a source that Skein cannot read"
            }
        }
    }

    /// Whether it is known to have run under `plan`.
    fn has_run(self, plan: Option<&ReportedPlan>) -> bool {
        match self {
            Self::Sums => plan.is_some_and(|plan| !plan.skipped.checksums),
            Self::Files => plan.is_some_and(|plan| !plan.skipped.contents),
            Self::Nulls => plan.is_some_and(|plan| !plan.skipped.nulls),
            _ => true,
        }
    }

    /// The checks whose figures a table's evidence has.
    fn of(evidence: &TableEvidence) -> impl Iterator<Item = Self> {
        let summed = evidence.expected.sum != Sum128::default();
        let columns = &evidence.columns;
        let made = [
            (Self::Rows, true),
            (Self::Sums, summed),
            (Self::Files, evidence.files_compared > 0),
            (Self::Nulls, !columns.is_empty()),
            (Self::Bounds, columns.iter().any(|column| column.min_expected.is_some())),
            (Self::Partition, evidence.partition_read.is_some()),
            (Self::Expressions, evidence.checks.iter().any(|check| check.rule != ADOPTION_RULE)),
            (Self::SparkWrote, evidence.spark_role == Some(SparkRole::Writes)),
            (Self::SparkRead, evidence.spark_role == Some(SparkRole::Reads)),
            (Self::Witness, evidence.witness.as_ref().is_some_and(|witness| witness.unanswered.is_none())),
        ];
        made.into_iter().filter(|(_, made)| *made).map(|(check, _)| check)
    }
}

impl Adding {
    /// Counts one table.
    pub fn add(&mut self, policy: &PolicyName, generation: Generation, plan: Hash256, evidence: &TableEvidence) {
        self.tables += 1;
        for removed in &evidence.removed {
            let key = (policy.clone(), generation, removed.rule.clone());
            let removal = self.removed.entry(key).or_insert(Removal { tables: 0, rows: 0, plan });
            removal.tables += 1;
            removal.rows += removed.rows.rows;
        }
        let nulled: u64 = evidence.columns.iter().map(|column| column.reading.nulled).sum();
        self.nulled.tables += u64::from(nulled > 0);
        self.nulled.values += nulled;
        let checked = self
            .checked
            .entry((policy.clone(), generation))
            .or_insert(CheckedGeneration { tables: BTreeMap::new(), plan });
        for check in Check::of(evidence) {
            *checked.tables.entry(check).or_default() += 1;
        }
        let is_confirmed = Check::of(evidence).any(|check| matches!(check, Check::Witness | Check::SparkWrote));
        self.unconfirmed += u64::from(!is_confirmed);
    }

    /// Counts a table whose evidence could not be read.
    pub fn miss(&mut self) {
        self.missing += 1;
    }

    /// The plans that [`Self::proofs`] needs: usually one for each generation.
    #[must_use]
    pub fn plans(&self) -> BTreeSet<Hash256> {
        self.removed
            .values()
            .map(|removal| removal.plan)
            .chain(self.checked.values().map(|checked| checked.plan))
            .collect()
    }

    /// The sums. `plans` has those that could be read.
    #[must_use]
    pub fn proofs(self, plans: &BTreeMap<Hash256, ReportedPlan>) -> Proofs {
        let removed = self.removed.into_iter().map(|((policy, generation, rule), Removal { tables, rows, plan })| {
            let planned = plans.get(&plan).into_iter().flat_map(|plan| &plan.rules).find(|planned| planned.id == rule);
            let name = planned.map(|planned| planned.rule.name().to_owned());
            let what = match planned {
                Some(planned) => Some(words(&planned.rule)),
                None => (rule == REJECTS).then(|| "rows that break a rule".to_owned()),
            };
            RemovedRows { policy, generation, rule, name, what, tables, rows }
        });
        let removed = removed.collect();
        let mut checks: BTreeMap<Check, u64> = BTreeMap::new();
        for CheckedGeneration { tables, plan } in self.checked.into_values() {
            for (check, count) in tables.into_iter().filter(|(check, _)| check.has_run(plans.get(&plan))) {
                *checks.entry(check).or_default() += count;
            }
        }
        let read_by_spark = checks.get(&Check::SparkRead).copied().unwrap_or(0);
        let checks = checks.into_iter();
        let checks = checks.map(|(check, tables)| CheckedTables { check: check.words().to_owned(), tables }).collect();
        let nulled = Some(self.nulled).filter(|nulled| nulled.values > 0);
        Proofs {
            tables: self.tables,
            missing: self.missing,
            removed,
            checks,
            read_by_spark,
            unconfirmed: self.unconfirmed,
            nulled,
        }
    }
}

/// What a rule removes.
fn words(rule: &Rule) -> String {
    match rule {
        Rule::Filter { .. } => "rows that do not match the filter".to_owned(),
        Rule::DropExactDuplicates => "exact duplicates".to_owned(),
        Rule::KeepOne { key, .. } => format!("all but one row of each key ({})", key.join(", ")),
        Rule::Upsert { .. } => "rows for whose key another row comes first".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use skein_model::evidence::{ColumnEvidence, ColumnReading, Removed};
    use skein_model::sums::RowSum;

    use super::*;

    #[test]
    fn figures_that_were_stored_and_never_compared_are_no_proof() {
        let evidence = TableEvidence {
            expected: RowSum { rows: 1, sum: Sum128(7) },
            files_compared: 1,
            columns: vec![ColumnEvidence::default()],
            spark: Some(Default::default()),
            ..TableEvidence::default()
        };
        let mut adding = Adding::default();
        adding.add(&"p".into(), Generation(1), Hash256::default(), &evidence);
        let plan = skein_planner::samples::ready("  validate: { eachBatch: [count], final: [count, spark64] }\n");
        let proofs = adding.proofs(&BTreeMap::from([(Hash256::default(), plan.into())]));
        assert_eq!(proofs.checks, [CheckedTables { check: Check::Rows.words().to_owned(), tables: 1 }]);
        assert_eq!(proofs.unconfirmed, 1);
    }

    #[test]
    fn only_tables_that_spark_has_read_have_the_weaker_proof() {
        let mut adding = Adding::default();
        for spark_role in [None, Some(SparkRole::Writes), Some(SparkRole::Reads)] {
            adding.add(
                &"p".into(),
                Generation(1),
                Hash256::default(),
                &TableEvidence { spark_role, ..TableEvidence::default() },
            );
        }
        let Proofs { checks, read_by_spark, .. } = adding.proofs(&BTreeMap::new());
        assert_eq!(read_by_spark, 1);
        assert_eq!(checks.iter().find(|one| one.check.contains("weaker proof")).map(|one| one.tables), Some(1));
    }

    #[test]
    fn rows_are_added_up_by_rule_and_said_in_words_across_generations() {
        let removed = |rule: &str, rows| Removed { rule: rule.to_owned(), rows: RowSum { rows, ..RowSum::default() } };
        let evidence = TableEvidence {
            removed: vec![removed("clean[0]", 2), removed("clean[1]", 3), removed("filter", 0)],
            files_compared: 1,
            columns: vec![ColumnEvidence {
                reading: ColumnReading { nulled: 4, ..ColumnReading::default() },
                ..ColumnEvidence::default()
            }],
            ..TableEvidence::default()
        };
        let mut adding = Adding::default();
        for generation in [1, 2, 2] {
            adding.add(&"p".into(), Generation(generation), Hash256::default(), &evidence);
        }
        let rules = vec![
            PlannedRule { id: "clean[0]".to_owned(), rule: Rule::DropExactDuplicates },
            PlannedRule {
                id: "clean[1]".to_owned(),
                rule: Rule::KeepOne { key: vec!["id".to_owned()], order: Vec::new() },
            },
        ];
        let plan = ReportedPlan { rules, skipped: SkippedComparisons::default() };
        let proofs = adding.proofs(&BTreeMap::from([(Hash256::default(), plan)]));
        let said: Vec<(u32, &str, u64, Option<&str>)> = proofs
            .removed
            .iter()
            .map(|one| (one.generation.0, one.rule.as_str(), one.rows, one.what.as_deref()))
            .collect();
        assert_eq!(said[0], (1, "clean[0]", 2, Some("exact duplicates")));
        assert_eq!(said[3], (2, "clean[0]", 4, Some("exact duplicates")));
        assert_eq!(said[4], (2, "clean[1]", 6, Some("all but one row of each key (id)")));
        let by_rule = proofs.removed_by_rule();
        let by_rule: Vec<_> = by_rule.iter().map(|one| (one.rule_name(), one.tables, one.rows)).collect();
        assert_eq!(by_rule, [("dropDuplicates", 3, 6), ("filter", 3, 0), ("keepOne", 3, 9)]);
        assert_eq!((proofs.tables, proofs.checks.len()), (3, 3));
        assert_eq!(proofs.nulled, Some(NulledValues { tables: 3, values: 12 }));
        assert!(proofs.checks.iter().all(|check| check.tables == 3), "{:?}", proofs.checks);
    }
}
