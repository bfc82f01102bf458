//! Decides whether the partitions of a plan are profiled and scored, and from which day on.

use skein_expr::plan::profiled_columns;
use skein_model::anomaly::MIN_HISTORY;
use skein_model::plan::{Plan, PlannedAnomalies};
use skein_policy::{AnomalyMode, Policy};

/// Partitions times columns that one plan profiles. This bounds the memory of its validation.
const MAX_CELLS: usize = 500_000;

/// Whether and how a plan is scored. A source that `may_grow` is profiled although it has too little history yet.
#[must_use]
pub fn planned(policy: &Policy, plan: &Plan, may_grow: bool) -> Option<PlannedAnomalies> {
    let mode = Some(policy.spec.validate.anomalies.unwrap_or_default()).filter(|mode| *mode != AnomalyMode::Off)?;
    let mut days: Vec<i64> = plan.periods().map(|period| period.day).collect();
    days.sort_unstable_by(|one, other| other.cmp(one));
    let newest = *days.first().filter(|_| may_grow || days.len() > MIN_HISTORY)?;
    let most = MAX_CELLS / profiled_columns(plan).count().max(1);
    let from_day = days.get(most).map_or(days.last().copied().unwrap_or(newest), |first_left_out| first_left_out + 1);
    Some(PlannedAnomalies { pauses: mode == AnomalyMode::Pause, from_day })
}
