//! Seeds in which further policies compare the tables that the others publish and roll back.

use super::{Draw, Fault, Order, Plan, PolicyPlan, Wish};

/// Seeds from this one on have comparisons.
pub(crate) const FIRST_SEED: u64 = 7_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 3] = ["power lost", "source-replace", "operator: rollback"];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 3] = ["compared: equal", "compared: different", "death of the leader"];

/// Adds a comparison for each policy that has its targets to itself. Some have another filter.
pub(super) fn apply(plan: &mut Plan, draw: &mut Draw) {
    // The plain seeds cover the wait for an upgrade.
    plan.faults.retain(|planned| !matches!(planned.fault, Fault::OtherVersion { .. }));
    plan.policies.iter_mut().for_each(|policy| policy.at /= 4);
    for copy in plan.policies.clone() {
        if copy.rivals.is_some() || plan.policies.iter().any(|other| other.rivals == Some(copy.number)) {
            continue;
        }
        let number = plan.policies.len();
        let at = draw.millis(1_000, 6_000);
        let mut comparison = PolicyPlan {
            number: number as u64,
            compares: Some(copy.number),
            tables: Vec::new(),
            approval: false,
            after: None,
            at,
            ..copy
        };
        if draw.chance(40) {
            comparison.recipe.least_plays = Some(3);
        }
        plan.policies.push(comparison);
        let wish = draw.one_of(&[Wish::Change(number), Wish::Repeat(number), Wish::Discard(number)]);
        plan.orders.push(Order { at: at + draw.millis(50, 2_000), machine: draw.index(plan.machines), wish });
    }
    plan.orders.sort_by_key(|order| order.at);
}
