//! Finds the tables that a new version of a policy must plan again. The others keep their plans and finished batches. Whether the
//! version needs an approval is decided in `changes`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::ColumnGlob;
use super::Follow;
use super::criteria::Run;
use super::document::{Policy, Spec};
use super::rules::SchemaRules;
use super::spark::SparkEngine;
use super::target::NameTemplate;
use super::witness::Witness;

/// A function that gives the column rules of a table.
type SchemaOf = for<'a> fn(&'a Spec, &TableName) -> Cow<'a, SchemaRules>;

/// Two versions of a policy.
#[derive(Debug)]
pub struct Revision {
    before: Policy,
    after: Policy,
    /// Whether what goes for all datasets is the same.
    same_for_all: bool,
    schema_of: SchemaOf,
}

impl Revision {
    /// Compares two versions.
    #[must_use]
    pub fn of(before: Policy, after: Policy) -> Self {
        let same_for_all = general(before.clone()) == general(after.clone());
        Self { before, after, same_for_all, schema_of: Spec::schema_of }
    }

    /// Compares them as ledgers up to format 10 did, in which no mask was inherited.
    #[must_use]
    pub fn as_written(self) -> Self {
        Self { schema_of: Spec::written_schema_of, ..self }
    }

    /// Hash of what a policy says is done with `dataset`. It is the same with and without `follow` and `spark`.
    #[must_use]
    pub fn key(policy: &Policy, dataset: &TableName) -> Hash256 {
        key(policy, dataset, Spec::schema_of)
    }

    /// Whether the two versions have different [keys](Self::key) for `dataset`.
    #[must_use]
    pub fn changes_key(&self, dataset: &TableName) -> bool {
        key(&self.before, dataset, self.schema_of) != key(&self.after, dataset, self.schema_of)
    }

    /// True when nothing changes in what is done with `dataset`, and in who approves it.
    #[must_use]
    pub fn leaves(&self, dataset: &TableName) -> bool {
        let before = &self.before.spec;
        let after = &self.after.spec;
        self.same_for_all
            && (self.schema_of)(before, dataset) == (self.schema_of)(after, dataset)
            && before.source.reading_of(dataset) == after.source.reading_of(dataset)
            && before.source.file_types(dataset) == after.source.file_types(dataset)
            && spark_of(before, dataset) == spark_of(after, dataset)
            && tolerated(before, dataset).eq(tolerated(after, dataset))
    }
}

fn key(policy: &Policy, dataset: &TableName, schema_of: SchemaOf) -> Hash256 {
    let mut spec =
        Spec { follow: None, examples: Vec::new(), approval: Default::default(), ..general(policy.clone()).spec };
    let read = policy.spec.source.read_rules(dataset);
    spec.source.read = read.map(|rule| super::ReadRule { datasets: Vec::new(), ..rule.clone() }).collect();
    let own = (schema_of(&policy.spec, dataset), tolerated(&policy.spec, dataset).collect::<Vec<_>>());
    Hash256::of_document(&(spec, own)).expect("a policy always has a JSON form")
}

fn spark_of(spec: &Spec, dataset: &TableName) -> Option<SparkEngine> {
    spec.spark_for(dataset).map(|spark| SparkEngine { tables: Vec::new(), ..spark.clone() })
}

/// The columns of `dataset` that may lose all values.
fn tolerated<'a>(spec: &'a Spec, dataset: &'a TableName) -> impl Iterator<Item = &'a ColumnGlob> {
    spec.validate.tolerances.only_nulls.iter().filter(|column| column.is_of(dataset))
}

/// What goes for all datasets. Labels and the like are in no plan, `run` is about when and not about what, and selection, names and
/// columns are compared dataset by dataset.
fn general(mut policy: Policy) -> Policy {
    policy.metadata.labels = BTreeMap::new();
    policy.metadata.description = None;
    policy.metadata.base_version = None;
    let spec = &mut policy.spec;
    (spec.source.include, spec.source.exclude) = (Vec::new(), Vec::new());
    (spec.source.read, spec.source.matching, spec.agent) = (Vec::new(), None, None);
    spec.spark = None;
    spec.repositories = None;
    spec.accept = Vec::new();
    spec.approval.max_removed_percent = None;
    spec.target.name = NameTemplate::default();
    spec.validate.tolerances.only_nulls = Vec::new();
    (spec.schema, spec.exceptions) = (SchemaRules::default(), Vec::new());
    (spec.run, spec.verify, spec.cutover) = (Run::default(), None, None);
    spec.follow = spec.follow.map(|_| Follow::default());
    spec.validate.witness = spec.validate.witness.take().map(Witness::of_plans);
    policy
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    fn policy(metadata: &str, spec: &str) -> Policy {
        let text = format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: p, owner: team{metadata} }}\n\
             spec:\n  source: {{ connection: legacy, include: [\"d.*\"] }}\n  target: {{ connection: lake }}\n{spec}"
        );
        parse(&text).unwrap_or_else(|errors| panic!("{text}\n{errors:?}"))
    }

    fn leaves(metadata: &str, spec: &str) -> [bool; 2] {
        let revision = Revision::of(policy("", ""), policy(metadata, spec));
        [TableName::new("d", "a"), TableName::new("d", "b")].map(|dataset| revision.leaves(&dataset))
    }

    #[test]
    fn who_is_asked_and_when_it_runs_changes_no_plan() {
        assert_eq!(leaves("", ""), [true; 2]);
        assert_eq!(leaves(", labels: { wave: \"2\" }, description: all of it", ""), [true; 2]);
        assert_eq!(leaves("", "  run: { priority: 90, attempts: 2, maxParallel: 3, after: [q] }\n"), [true; 2]);
    }

    #[test]
    fn a_rule_for_one_dataset_leaves_the_others() {
        let rule = "  exceptions: [{ datasets: [d.a], schema: { drop: [x] } }]\n";
        assert_eq!(leaves("", rule), [false, true]);
        // An exception that says what goes for all is none.
        assert_eq!(leaves("", "  exceptions: [{ datasets: [d.a], schema: {} }]\n"), [true; 2]);
        assert_eq!(leaves("", "  validate: { tolerances: { onlyNulls: [d.a.x] } }\n"), [false, true]);
    }

    #[test]
    fn what_goes_for_all_changes_all() {
        for spec in [
            "  schema: { drop: [x] }\n",
            "  filter: x > 1\n",
            "  clean: [{ dropDuplicates: exact }]\n",
            "  validate: { checks: [{ sql: count(*) > 1 }] }\n",
            "  approval: { required: true, count: 2 }\n",
            "  strategy: copy\n",
        ] {
            assert_eq!(leaves("", spec), [false; 2], "{spec}");
        }
    }

    #[test]
    fn the_file_of_a_policy_that_release_0_6_stored_is_no_new_version() {
        let with = |types: &str| {
            policy(
                "",
                &format!("  schema: {{ {types} }}\n  exceptions: [{{ datasets: [d.a], schema: {{ {types} }} }}]\n"),
            )
        };
        let stored = with("types: { char: keepPadding }");
        for (types, expected) in [("", &stored), ("types: { char: trim }", &with("types: { char: trim }"))] {
            let mut applied = with(types);
            applied.spec.inherit_padding(&stored.spec);
            assert_eq!(&applied, expected);
        }
    }

    #[test]
    fn a_window_changes_every_plan() {
        let table = TableName::new("d", "a");
        let mut windowed = policy("", "");
        windowed.spec.source.partitions = Some("dt >= '2025' ".parse().unwrap());
        assert_ne!(Revision::key(&windowed, &table), Revision::key(&policy("", ""), &table));
        let document = serde_json::to_string(&windowed).unwrap();
        assert_eq!(crate::window_of_document(&document).as_deref(), Some("dt >= '2025'"));
        assert!(!Revision::of(policy("", ""), windowed).leaves(&table));
    }

    #[test]
    fn how_hard_the_witness_is_asked_changes_no_plan() {
        let witness = |more: &str| policy("", &format!("  validate: {{ witness: {{ connection: hs2{more} }} }}\n"));
        let leaves = |more: &str| Revision::of(witness(""), witness(more)).leaves(&TableName::new("d", "a"));
        assert!(leaves(", atOnce: 9, partitionsAtATime: 5, timeLimit: 5min, ifUnavailable: publish"));
        assert!(!leaves(", sample: 1GiB") && !leaves(", tables: [d.b]"));
        assert!(!Revision::of(policy("", ""), witness("")).leaves(&TableName::new("d", "a")));
    }

    #[test]
    fn spark_changes_the_plans_of_its_tables_and_no_published_table() {
        let spark = "  spark: { connection: cluster, tables: [d.a], rangeSize: 1KiB }\n";
        assert_eq!(leaves("", spark), [false, true]);
        let key = |spec: &str| Revision::key(&policy("", spec), &TableName::new("d", "a"));
        assert_eq!(key(spark), key(""));
    }

    #[test]
    fn a_limit_for_removals_changes_no_plan() {
        let limit = "  approval: { maxRemovedPercent: 10 }\n";
        assert_eq!(leaves("", limit), [true; 2]);
    }

    #[test]
    fn a_cut_over_needs_a_scan_by_default_only_if_an_unknown_writer_would_go_unnoticed() {
        let needs_scan =
            |spec: &str| policy("", spec).spec.cutover_gates().contains(&crate::ReadinessKey::WritersMoved);
        let mask = "schema: { mask: [{ column: email, with: redact }] }";
        assert!(!needs_scan("  cutover: { quiet: 1s }\n"));
        assert!(needs_scan("  cutover: { rename: true }\n"));
        assert!(needs_scan(&format!("  {mask}\n")));
        assert!(needs_scan(&format!("  exceptions: [{{ datasets: [d.a], {mask} }}]\n")));
        assert!(!needs_scan(&format!("  {mask}\n  cutover: {{ require: [] }}\n")));
    }

    #[test]
    fn another_owner_has_others_who_approve() {
        let mut after = policy("", "");
        after.metadata.owner = "others".to_owned();
        assert!(!Revision::of(policy("", ""), after).leaves(&TableName::new("d", "a")));
    }
}
