//! What the evidence of published tables says, added up: rows that each rule removed, and what was compared.
//!
//! In: evidence, table by table. Out: [`Proofs`]. Not here: reading documents (the node).

use std::collections::BTreeMap;

use skein_model::evidence::TableEvidence;
use skein_model::ids::{Generation, PolicyName};
use skein_model::plan::SparkRole;
use skein_model::sums::Sum128;
use skein_policy::{CleanRule, Policy};

use crate::api::{CheckedTables, NulledValues, Proofs, RemovedRows};

/// Adds evidence up.
#[derive(Debug, Default)]
pub struct Adding {
    tables: u64,
    missing: u64,
    removed: BTreeMap<(PolicyName, Generation, String), (u64, u64)>,
    checks: BTreeMap<Check, u64>,
    nulled: NulledValues,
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
    Outsiders,
    Witness,
    SparkWrote,
    SparkRead,
}

impl Check {
    fn words(self) -> &'static str {
        match self {
            Self::Rows => "row counts: source, kept and removed, manifests, what was read back",
            Self::Sums => "checksums of all rows (row128), expected against read back",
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
            Self::Outsiders => "checksum that the legacy cluster can compute (spark64)",
        }
    }

    /// What was compared of a table.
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
            (Self::Expressions, !evidence.checks.is_empty()),
            (Self::SparkWrote, evidence.spark_role == Some(SparkRole::Writes)),
            (Self::SparkRead, evidence.spark_role == Some(SparkRole::Reads)),
            (Self::Outsiders, evidence.spark.is_some()),
            (Self::Witness, evidence.witness.as_ref().is_some_and(|witness| witness.unanswered.is_none())),
        ];
        made.into_iter().filter(|(_, made)| *made).map(|(check, _)| check)
    }
}

impl Adding {
    /// Counts one table.
    pub fn add(&mut self, policy: &PolicyName, generation: Generation, evidence: &TableEvidence) {
        self.tables += 1;
        for removed in &evidence.removed {
            let key = (policy.clone(), generation, removed.rule.clone());
            let (tables, rows) = self.removed.entry(key).or_default();
            *tables += 1;
            *rows += removed.rows.rows;
        }
        let nulled: u64 = evidence.columns.iter().map(|column| column.reading.nulled).sum();
        self.nulled.tables += u64::from(nulled > 0);
        self.nulled.values += nulled;
        for check in Check::of(evidence) {
            *self.checks.entry(check).or_default() += 1;
        }
    }

    /// Counts a table whose evidence could not be read.
    pub fn miss(&mut self) {
        self.missing += 1;
    }

    /// The sums. `policy` gives a policy's document, if it has this generation.
    pub fn proofs(self, policy: impl Fn(&PolicyName, Generation) -> Option<Policy>) -> Proofs {
        let mut known: BTreeMap<(PolicyName, Generation), Option<Policy>> = BTreeMap::new();
        let removed = self.removed.into_iter().map(|((name, generation, rule), (tables, rows))| {
            let document =
                known.entry((name.clone(), generation)).or_insert_with(|| policy(&name, generation)).as_ref();
            let what = document.and_then(|document| words(document, &rule));
            RemovedRows { policy: name, generation, rule, what, tables, rows }
        });
        let removed = removed.collect();
        let checks = self.checks.into_iter();
        let checks = checks.map(|(check, tables)| CheckedTables { check: check.words().to_owned(), tables }).collect();
        let nulled = Some(self.nulled).filter(|nulled| nulled.values > 0);
        Proofs { tables: self.tables, missing: self.missing, removed, checks, nulled }
    }
}

/// What a rule removes.
fn words(policy: &Policy, rule: &str) -> Option<String> {
    let named = [
        ("filter", "rows that the filter does not want"),
        ("upsert", "rows for whose key another row comes first"),
        (skein_model::sums::REJECTS, "rows that break a rule"),
    ];
    if let Some((_, words)) = named.iter().find(|(name, _)| *name == rule) {
        return Some((*words).to_owned());
    }
    let place: usize = rule.strip_prefix("clean[")?.strip_suffix(']')?.parse().ok()?;
    Some(match policy.spec.clean.get(place)? {
        CleanRule::DropDuplicates(_) => "exact duplicates".to_owned(),
        CleanRule::KeepOne(one) => format!("all but one row of each key ({})", one.key.join(", ")),
    })
}

#[cfg(test)]
mod tests {
    use skein_model::evidence::{ColumnEvidence, ColumnReading, Removed};
    use skein_model::sums::RowSum;

    use super::*;

    const DOCUMENT: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: p, owner: team }\n\
        spec:\n  source: { connection: legacy, include: [\"db.*\"] }\n  target: { connection: lake }\n\
        \x20 clean: [{ dropDuplicates: exact }, { keepOne: { key: [id], orderBy: [] } }]\n";

    #[test]
    fn only_tables_that_spark_has_read_have_the_weaker_proof() {
        let mut adding = Adding::default();
        for spark_role in [None, Some(SparkRole::Writes), Some(SparkRole::Reads)] {
            adding.add(&"p".into(), Generation(1), &TableEvidence { spark_role, ..TableEvidence::default() });
        }
        let checks = adding.proofs(|_, _| None).checks;
        assert_eq!(checks.iter().find(|one| one.check.contains("weaker proof")).map(|one| one.tables), Some(1));
    }

    #[test]
    fn rows_are_added_up_by_rule_and_said_in_words_while_the_policy_is_the_same() {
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
            adding.add(&"p".into(), Generation(generation), &evidence);
        }
        let proofs = adding
            .proofs(|_, generation| (generation == Generation(2)).then(|| skein_policy::parse(DOCUMENT).unwrap()));
        let said: Vec<(u32, &str, u64, Option<&str>)> = proofs
            .removed
            .iter()
            .map(|one| (one.generation.0, one.rule.as_str(), one.rows, one.what.as_deref()))
            .collect();
        assert_eq!(said[0], (1, "clean[0]", 2, None));
        assert_eq!(said[3], (2, "clean[0]", 4, Some("exact duplicates")));
        assert_eq!(said[4], (2, "clean[1]", 6, Some("all but one row of each key (id)")));
        assert_eq!((proofs.tables, proofs.checks.len()), (3, 3));
        assert_eq!(proofs.nulled, Some(NulledValues { tables: 3, values: 12 }));
        assert!(proofs.checks.iter().all(|check| check.tables == 3), "{:?}", proofs.checks);
    }
}
