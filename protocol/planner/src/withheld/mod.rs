//! Finds the columns of a plan whose values a policy keeps from people. The result is no part of the plan, so it changes no hash.

use std::collections::BTreeSet;

use skein_expr::{Expression, Kind};
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_policy::rules::exception::is_part_of;
use skein_policy::{Policy, SchemaRules};

use super::columns::{Columns, same_name};
use super::revised::as_copied;

/// The columns of a plan whose values must not be shown.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Withheld {
    /// Source columns that are masked or dropped, in whole or in part, or that a masked column is computed from.
    pub source: BTreeSet<String>,
    /// Target columns that would give such values away.
    pub target: BTreeSet<String>,
}

impl Withheld {
    /// Applies the rules of one version of a policy to a plan, which may be of another version.
    ///
    /// Take a policy that computes `contact` as `lower(email)`, hashes it, and drops `email`. It withholds the source column
    /// `email` of every plan. Its own plan may show `contact`. A plan that lacks the hash may not.
    #[must_use]
    pub fn by(policy: &Policy, dataset: &TableName, plan: &Plan) -> Self {
        let rules = policy.spec.schema_of(dataset);
        let paths = withheld_paths(&rules);
        if !paths.is_empty() && policy.spec.source.reading_of(dataset).names != plan.source.reading.names {
            return Self::everything(plan);
        }
        let mut withheld = Self::of_paths(&paths, plan);
        if withheld.target.is_empty() {
            return withheld;
        }
        let inspection = Inspection { dataset: dataset.clone(), ..as_copied(plan, plan.masking.keys.clone()) };
        let allowed = Columns::of(policy, &inspection).target;
        for column in &plan.target.columns {
            if !matches!(column.origin, Origin::Source { .. }) && allowed.iter().any(|one| one.origin == column.origin)
            {
                withheld.target.remove(&column.name);
            }
        }
        withheld
    }

    /// The source columns that have these paths, and every target column that is made from them.
    #[must_use]
    pub fn of_paths(paths: &[&str], plan: &Plan) -> Self {
        let names = plan.source.columns.iter().map(|column| &column.name);
        let source = names.filter(|name| paths.iter().any(|path| is_part_of(path, name))).cloned().collect();
        let mut withheld = Self { source, target: BTreeSet::new() };
        let readers = plan.target.columns.iter().filter(|column| withheld.is_read_by(column));
        withheld.target = readers.map(|column| column.name.clone()).collect();
        withheld
    }

    /// All columns, for a plan that reads hidden ones under unknown names.
    #[must_use]
    pub fn everything(plan: &Plan) -> Self {
        Self {
            source: plan.source.columns.iter().map(|column| column.name.clone()).collect(),
            target: plan.target.columns.iter().map(|column| column.name.clone()).collect(),
        }
    }

    /// Whether every value may be shown.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.source.is_empty() && self.target.is_empty()
    }

    /// Adds the columns of `other`.
    pub fn unite(&mut self, other: Self) {
        self.source.extend(other.source);
        self.target.extend(other.target);
    }

    /// Whether a target column is made from one of its source columns.
    #[must_use]
    pub fn is_read_by(&self, column: &TargetColumn) -> bool {
        let has = |name: &str| self.source.iter().any(|withheld| same_name(withheld, name));
        match &column.origin {
            _ if self.source.is_empty() => false,
            Origin::Source { column } => has(column),
            Origin::Computed { sql, .. } => match Expression::of_plan(sql, Kind::Row) {
                Ok(expression) => expression.columns().iter().any(|input| has(&input.name)),
                Err(_) => true,
            },
            Origin::Constant { .. } | Origin::Table => false,
        }
    }

    /// Makes the engine treat its source columns as masked in rows and errors. The plan then has another hash, and must not be stored.
    pub fn hide_in_trial(&self, plan: &mut Plan) {
        for name in &self.source {
            if !plan.masking.hides(name) {
                plan.masking.hidden.push(name.clone());
            }
        }
    }
}

/// Whether `other` may write a row that `policy` keeps out of its tables.
#[must_use]
pub fn admits_more_rows(other: &Policy, policy: &Policy) -> bool {
    let (theirs, ours) = (&other.spec, &policy.spec);
    let removes_rows = ours.filter.is_some() || !ours.clean.is_empty() || !ours.validate.rows.is_empty();
    // The row rules may read columns that the other rules make, and a failed cast sends its row to the rejects.
    let has_same_rules = theirs.filter == ours.filter
        && theirs.clean == ours.clean
        && theirs.validate.rows == ours.validate.rows
        && theirs.schema == ours.schema
        && theirs.exceptions == ours.exceptions;
    (removes_rows || ours.rejects.is_some()) && !has_same_rules
}

/// The columns and fields that `rules` mask or drop, and the inputs of masked columns.
#[must_use]
pub fn withheld_paths(rules: &SchemaRules) -> Vec<&str> {
    let mut paths: Vec<&str> = rules.drop.iter().map(|rule| rule.column.as_str()).collect();
    for mask in &rules.mask {
        paths.push(&mask.column);
        for computed in rules.compute.iter().filter(|rule| is_part_of(&mask.column, &rule.name)) {
            paths.extend(computed.sql.columns().into_iter().map(|input| input.name.as_str()));
        }
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{policy, ready};

    #[test]
    fn a_plan_shows_of_a_withheld_column_only_what_the_policy_computes_from_it() {
        const HASH: &str = "mask: [{ column: c, with: hash }]";
        const DROP: &str = "drop: [C]";
        const COMPUTE: &str = "compute: [{ name: land, sql: lower(c) }], drop: [c]";
        let masked = &format!("{COMPUTE}, mask: [{{ column: land, with: hash }}]");
        let input_stays = &masked.replace(", drop: [c]", "");
        let cases: [(&str, &str, &[&str]); 10] = [
            (HASH, HASH, &[]),
            (HASH, "", &["c"]),
            (HASH, "mask: [{ column: c, with: keepLast, last: 9 }]", &["c"]),
            (HASH, COMPUTE, &["land"]),
            (DROP, DROP, &[]),
            (DROP, "rename: [{ from: c, to: land }]", &["land"]),
            (COMPUTE, COMPUTE, &[]),
            (masked, masked, &[]),
            (masked, COMPUTE, &["land"]),
            (input_stays, input_stays, &["c"]),
        ];
        let spec = |rules: &str| format!("  schema: {{ {rules} }}\n");
        for (protecting, planned, target) in cases {
            let plan = ready(&spec(planned));
            let withheld = Withheld::by(&policy(&spec(protecting)), &plan.source.dataset, &plan);
            assert_eq!(Vec::from_iter(withheld.source), ["c"], "{protecting}");
            assert_eq!(Vec::from_iter(withheld.target), target, "{planned} under {protecting}");
        }
    }

    #[test]
    fn a_plan_that_reads_columns_under_other_names_shows_none() {
        let protecting = policy("  schema: { mask: [{ column: email, with: hash }] }\n");
        let mut plan = ready("");
        let own = plan.source.dataset.clone();
        assert!(Withheld::by(&protecting, &own, &plan).is_empty());
        let all = plan.target.columns.len();
        plan.source.reading.names.insert("email".to_owned(), "c".to_owned());
        assert_eq!(Withheld::by(&protecting, &own, &plan).target.len(), all);
    }
}
