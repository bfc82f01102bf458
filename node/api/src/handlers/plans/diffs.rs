//! Reads recorded plans to compare them with their sources, and with the plans that were approved before them.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use skein_decisions::cutover::groups::{TableFlow, scans_of_team};
use skein_decisions::round::drift::round_difference;
use skein_ledger::{Migration, State};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::plan::Plan;
use skein_node_runtime::core::{Core, DocumentError};
use skein_node_runtime::planning::drift;
use skein_planner::difference::{PlanDifference, difference};
use skein_protocol::api::{ApprovalRow, PlanDiff};

use crate::Api;

/// The cache is emptied at this size, which also removes the plans that no longer wait.
const CACHED_DIFFS: usize = 10_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct DiffKey {
    plan: Hash256,
    /// `None` compares the plan with its source.
    approved: Option<Hash256>,
}

/// The diffs of waiting plans, so that a list does not read every plan each time.
#[derive(Default)]
pub(crate) struct DiffCache(Mutex<BTreeMap<DiffKey, PlanDiff>>);

impl DiffCache {
    /// `None` if a plan cannot be read, which must not fail the list of the others.
    async fn get(&self, core: &Core, key: DiffKey) -> Option<PlanDiff> {
        if let Some(known) = self.0.lock().get(&key) {
            return Some(known.clone());
        }
        let diff = Box::pin(read(core, key)).await;
        let diff =
            diff.inspect_err(|error| tracing::warn!(%error, "a waiting plan is listed without its diff")).ok()?;
        let mut all = self.0.lock();
        if all.len() >= CACHED_DIFFS {
            all.clear();
        }
        all.insert(key, diff.clone());
        Some(diff)
    }
}

/// The flow of the team that was last asked about, with the times of its scans, so that a list reads those scans once.
#[derive(Default)]
pub(crate) struct FlowCache(Mutex<(String, Vec<u64>, TableFlow)>);

impl FlowCache {
    fn downstream(&self, state: &State, team: &str, table: &Migration) -> Vec<TableName> {
        let times: Vec<u64> = scans_of_team(state, team).map(|scan| scan.at_millis).collect();
        let (known_team, known_times, flow) = &mut *self.0.lock();
        if known_team != team || *known_times != times {
            team.clone_into(known_team);
            *known_times = times;
            *flow = TableFlow::of(state, team);
        }
        flow.downstream(table.datasets())
    }
}

async fn read(core: &Core, key: DiffKey) -> Result<PlanDiff, DocumentError> {
    match key.approved {
        Some(approved) => Ok(PlanDiff::since(&since_approval(core, approved, key.plan).await?)),
        None => Ok(PlanDiff::of(&core.document::<Plan>("the plan", key.plan).await?)),
    }
}

/// Adds its warnings and diffs to a waiting plan.
pub async fn annotate(api: &Api, waiting: &mut ApprovalRow) {
    drift::annotate(&api.core, &mut waiting.row).await;
    let Some(plan) = waiting.row.plan else { return };
    waiting.diff = api.diffs.get(&api.core, DiffKey { plan, approved: None }).await;
    if waiting.diff.as_ref().is_some_and(PlanDiff::affects_downstream) {
        let of_table =
            |state: &State| Some(api.flows.downstream(state, &waiting.team, state.migration(waiting.row.id)?));
        waiting.downstream = api.core.ledger.read(of_table).unwrap_or_default();
    }
    if waiting.approved_before.is_some() {
        waiting.since_approval = api.diffs.get(&api.core, DiffKey { plan, approved: waiting.approved_before }).await;
    }
}

/// A plan's changes since the last approval. For a round, `approved` is the table's first plan, and later approvals are found in
/// the table's index.
pub async fn since_approval(core: &Core, approved: Hash256, plan: Hash256) -> Result<PlanDifference, DocumentError> {
    let before: Plan = core.document("the earlier plan", approved).await?;
    let after: Plan = core.document("the plan", plan).await?;
    let published = after.round().and_then(|_| core.ledger.read(|state| state.migration(after.migration).cloned()));
    let Some(migration) = published else { return between(core, before, after).await };
    let index = drift::index_after_rounds(core, &migration).await?;
    core.compute(move || round_difference(&before, index.as_ref(), &after)).await
}

/// The difference between the roots of two plans. A round names its changed partitions; otherwise the files tell them.
pub(crate) async fn between(core: &Core, mut before: Plan, mut after: Plan) -> Result<PlanDifference, DocumentError> {
    if after.round().is_none() {
        before = core.whole_plan(before).await?;
        after = core.whole_plan(after).await?;
    }
    core.compute(move || difference(&before, &after)).await
}
