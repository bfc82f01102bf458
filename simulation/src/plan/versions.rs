//! Seeds in which people apply new versions of approved policies, some of them weaker, while others approve and reject them.

use skein_testing::scripted::Arrival;

use super::{Draw, Order, Plan, Wish};

/// Seeds from this one on have several approvers and many versions.
pub(crate) const FIRST_SEED: u64 = 10_000_000_000;
/// The faults that must take effect in a run over many such seeds.
pub(crate) const FAULTS: [&str; 4] =
    ["power lost", "operator: weaker policy", "operator: policy change", "operator: sync"];
/// The situations that must come up in it.
pub(crate) const SITUATIONS: [&str; 4] =
    ["version approved", "version rejected", "round committed", "table handed over"];
const LAST_MILLIS: u64 = 18_000;

/// How the versions of a policy are reviewed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Review {
    pub(crate) count: u64,
    pub(crate) not_by_submitter: bool,
    /// Whether its weaker versions also remove its filter. Nobody approves those, so no reader may ever see their rows.
    pub(crate) guards_filter: bool,
}

/// Makes each policy require approvals, and adds its later versions and the decisions on them.
pub(super) fn apply(plan: &mut Plan, draw: &mut Draw) {
    for (number, policy) in plan.policies.iter_mut().enumerate() {
        let guards_filter = policy.arrival != Arrival::Adopted && draw.chance(60);
        if guards_filter {
            policy.recipe.least_plays = Some(2);
        }
        // Without a second person, the submitter may change a policy freely until its first approval.
        let not_by_submitter = guards_filter || draw.chance(50);
        policy.approval = true;
        policy.review = Some(Review { count: draw.one_of(&[1, 1, 2]), not_by_submitter, guards_filter });

        let mut add =
            |draw: &mut Draw, at, wish| plan.orders.push(Order { at, machine: draw.index(plan.machines), wish });
        for latest in [3_000, LAST_MILLIS] {
            for _ in 0..10 {
                let at = policy.at + draw.millis(200, latest);
                add(draw, at, Wish::Approve(number));
            }
        }
        for turn in 0..draw.between(2, 5) {
            // The first change comes while the first copies still wait or run.
            let mut at = if turn == 0 { policy.at + draw.millis(200, 2_000) } else { draw.millis(2_000, LAST_MILLIS) };
            let version = draw.one_of(&[Wish::Weaken(number), Wish::Change(number)]);
            add(draw, at, version);
            let sync = Wish::Sync(number, draw.index(policy.tables.len()));
            add(draw, at, sync);
            for _ in 0..draw.below(5) {
                at += draw.millis(20, 1_500);
                let wish = draw.one_of(&[sync, Wish::Approve(number), Wish::Review(number), Wish::Reject(number)]);
                add(draw, at, wish);
            }
        }
    }
    plan.put_in_order();
}
