//! The parts of a policy whose meaning depends on `strategy: merge`.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::note::IdentifierLoss;
use skein_model::problem::{Code, Problem};

use super::document::{Policy, Spec, Strategy};

/// Records in `owners` that `dataset` is published as `target`.
///
/// # Errors
/// If another table has that target, and the policy does not merge them.
pub fn claim_target(
    spec: &Spec,
    owners: &mut BTreeMap<TableName, TableName>,
    dataset: &TableName,
    target: &TableName,
) -> Result<(), Problem> {
    match owners.insert(target.clone(), dataset.clone()) {
        Some(other) if spec.strategy != Strategy::Merge => Err(Problem::new(
            Code::TargetCollision,
            format!("target {target}"),
            format!("{other} and {dataset} would both be published under it"),
            "let the naming template tell them apart, exclude one of them, or set strategy: merge",
        )
        .of(dataset)),
        _ => Ok(()),
    }
}

/// The tables that the policy would change or merge into for the `selected` sources, except for a source that is its own target.
#[must_use]
pub fn shared_targets(spec: &Spec, selected: &[TableName]) -> Vec<TableName> {
    if spec.target.change_mode().is_none() && spec.strategy != Strategy::Merge {
        return Vec::new();
    }
    let other_target = |source: &TableName| Some(spec.target.name.render(source)).filter(|target| target != source);
    selected.iter().filter_map(other_target).collect()
}

/// The strategy that pairs sources and targets as this one does, and accepts any rules.
#[must_use]
pub fn strategy_for_any_rules(strategy: Strategy) -> Strategy {
    match strategy {
        Strategy::Merge | Strategy::Compare => strategy,
        Strategy::Auto | Strategy::Copy | Strategy::Transform | Strategy::Adopt => Strategy::Auto,
    }
}

/// Why a new table can have no identifier fields, whichever the source has.
#[must_use]
pub fn identifier_loss(policy: &Policy, inspection: &Inspection) -> Option<IdentifierLoss> {
    if policy.spec.strategy == Strategy::Merge {
        Some(IdentifierLoss::Merged)
    } else {
        inspection.inputs.identifier_loss.clone()
    }
}
