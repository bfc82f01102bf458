//! Plans the rules of a published table again under another version of its policy. It reads no source, which may be retired: the
//! columns are those that the table was copied with.

use std::collections::BTreeMap;

use skein_expr::plan::orders_before_casts;
use skein_model::inspection::{Inspection, PlanInputs, TargetState};
use skein_model::partitioning::PartitionField;
use skein_model::plan::{Plan, PlannedChecks};
use skein_model::problem::Problem;
use skein_model::source::{Documentation, ReadOptions, SourceFormat};
use skein_policy::Policy;

use super::columns::Columns;

/// A table's rules under another version of its policy.
#[derive(Debug)]
pub struct RevisedRules {
    /// The published plan with the policy's columns, rules, checks and layout. It is compared, and never executed.
    pub plan: Plan,
    /// Rules that do not fit the columns.
    pub problems: Vec<Problem>,
}

/// Applies `policy` to the source columns of `published`. `masking_keys` are the fingerprints of the team's keys.
#[must_use]
pub fn revise(policy: &Policy, published: &Plan, masking_keys: BTreeMap<String, String>) -> RevisedRules {
    let dataset = &published.source.dataset;
    let inspection = as_copied(published, masking_keys);
    let mut columns = Columns::of(policy, &inspection);
    let mut plan = published.clone();
    super::existing::revise(&mut plan, &mut columns, policy, &inspection);
    let rules = super::rules::rules(policy, &inspection, &columns);
    let (checks, unfit_checks) = super::checks(policy, &inspection, &columns);
    plan.source.connection = policy.spec.source.connection.clone();
    plan.source.reading = policy.spec.source.reading_of(dataset);
    policy.spec.source.keep_reading(dataset, &published.source.reading, &mut plan.source.reading);
    plan.source.reading.dropped.clone_from(&published.source.reading.dropped);
    plan.source.reading.spark = published.source.reading.spark;
    plan.target.columns = columns.target;
    plan.target.identifier_fields = columns.identifier_fields;
    plan.masking = columns.masking;
    plan.rules = rules.rules;
    match (plan.rejects.as_mut(), &policy.spec.rejects) {
        (Some(published), Some(wanted)) => published.target.name = wanted.name_for(&plan.target.name),
        _ => plan.rejects = None,
    }

    plan.checks = PlannedChecks { sql: checks.sql, rows: checks.rows, ..plan.checks };
    RevisedRules { plan, problems: [columns.problems, rules.problems, unfit_checks].concat() }
}

/// The source as far as a plan remembers it. Comments, and the partition fields of an Iceberg source, are taken from the target.
pub(super) fn as_copied(plan: &Plan, masking_keys: BTreeMap<String, String>) -> Inspection {
    let Plan { source, target, .. } = plan;
    let comments =
        target.columns.iter().filter_map(|one| Some((one.origin.source_column()?.to_owned(), one.doc.clone()?)));
    let over_source = |field: &PartitionField| {
        let column = target.columns.iter().find(|column| column.name == field.column)?;
        Some(PartitionField { column: column.origin.source_column()?.to_owned(), ..field.clone() })
    };
    let partitioning = match source.format {
        SourceFormat::Opaque(_) if source.columns.iter().any(|column| column.partition) => Vec::new(),
        SourceFormat::Iceberg(_) | SourceFormat::Delta(_) | SourceFormat::Opaque(_) => target
            .partitioning
            .iter()
            .filter_map(over_source)
            .filter(|field| !plan.masking.hides(&field.column))
            .collect(),
        _ => Vec::new(),
    };
    let identifier_fields = target.identifier_fields.iter().map(|field| field.source_path.clone()).collect();
    let dropped = plan.sources().iter().flat_map(|table| table.reading.dropped.clone()).collect();
    Inspection {
        partitioning,
        facts: plan.facts.clone(),
        documentation: Documentation { columns: comments.collect(), identifier_fields, ..Documentation::default() },
        inputs: PlanInputs {
            masking_keys,
            has_partial_duplicates: plan.has_partial_duplicates(),
            orders_before_casts: orders_before_casts(plan),
            reading: ReadOptions { dropped, is_strict: source.reading.is_strict, ..ReadOptions::default() },
            ..PlanInputs::default()
        },
        ..Inspection::of_source(source, TargetState { location: target.location.clone(), occupied_by: None })
    }
}
