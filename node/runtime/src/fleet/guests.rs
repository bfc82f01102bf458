//! Batches that are run for other nodes.
//!
//! In: calls of owners. Out: results, which the owner records. Holds: how many slots guests have. This node records nothing
//! about them: a batch that is not wanted any more, or whose owner is gone, leaves files that nothing refers to.

use std::pin::pin;
use std::sync::Arc;

use serde::Serialize;
use skein_model::data_plane::traffic::TrafficMeter;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, Outcome, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::fabric::Peer;
use skein_node_cluster::ledger::{decode_call, encode_answer};
use skein_rpc::calls::{BatchAnswer, BatchCall};
use skein_wire::Kind;
use tracing::{Instrument, field};

use crate::core::outages::FailedJob;
use crate::core::{Core, DocumentError};

/// Plans of other nodes' migrations that are kept: as many as large migrations run at once.
const PLANS_KEPT: usize = 16;

/// Slots that are kept free until this is dropped.
pub(super) struct Reserved<'a> {
    core: &'a Core,
    slots: u32,
}

/// A slot that a guest has until this is dropped.
struct BorrowedSlot<'a>(&'a Core);

/// Keeps slots free for guests that are expected.
pub(super) fn reserve(core: &Core, slots: u32) -> Reserved<'_> {
    core.fleet.guests.lock().reserved += slots;
    Reserved { core, slots }
}

impl Reserved<'_> {
    /// Fewer are needed.
    pub(super) fn keep(&mut self, slots: u32) {
        let over = self.slots.saturating_sub(slots);
        self.slots -= over;
        let mut held = self.core.fleet.guests.lock();
        // Guests that came meanwhile have used up their part.
        held.reserved = held.reserved.saturating_sub(over);
    }
}

impl Drop for Reserved<'_> {
    fn drop(&mut self) {
        self.keep(0);
        // Whatever was decided meanwhile left these slots out.
        self.core.supervisor().wake();
    }
}

impl Drop for BorrowedSlot<'_> {
    fn drop(&mut self) {
        {
            let mut slots = self.0.fleet.guests.lock();
            slots.running = slots.running.saturating_sub(1);
        }
        self.0.supervisor().wake();
    }
}

/// Takes a slot for a guest, if one is free.
fn seat(core: &Core) -> Option<BorrowedSlot<'_>> {
    let most = u32::try_from(core.config.slots).unwrap_or(u32::MAX);
    let is_seated = core.fleet.guests.lock().seat(most);
    is_seated.then(|| BorrowedSlot(core))
}

/// Runs a batch for its owner.
pub(super) async fn answer(core: &Core, from: Peer, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let call: BatchCall = decode_call(Kind::RunBatch, frame)?;
    if from.node != Some(call.owner) {
        let why = "another node asks for it than its owner";
        return Err(Problem::new(Code::RequestInvalid, format!("batch {}", call.batch), why, "report this bug"));
    }
    if !core.may_act() || core.fleet.is_draining(core) {
        return Err(Problem::new(Code::NoSession, "this node", "it has no session, or is drained", "ask another node"));
    }
    require_fitness(core, call.migration)?;
    let Some(_seated) = seat(core) else {
        return Err(Problem::new(Code::NodeBusy, "this node", "it has no free slot", "run the batch elsewhere"));
    };
    let (batch, attempt) = (call.batch, call.attempt);
    tracing::info!(migration = %call.migration, %batch, %attempt, owner = %call.owner, "a batch is run for another node");
    core.metrics.count(|stats| stats.batches_borrowed += 1);
    let (migration, owner, number, epoch) = (call.migration, call.owner.0, call.run.0, call.epoch.0);
    let span = tracing::info_span!(
        "borrowed batch", %migration, owner, run = number, epoch, %batch, attempt = attempt.0, end = field::Empty
    );
    let plan_hash = call.plan;
    let meter = call.places.clone().map(|places| Arc::new(TrafficMeter::new(places)));
    let running = pin!(run(core, call).instrument(span.clone()));
    let outcome = core.slot_meter.observe(migration, meter.clone(), running).await;
    let traffic = meter.as_deref().and_then(TrafficMeter::take);
    if let Err(failure) = &outcome {
        // The owner's probes would pass, so it would blame the table for a fault of this host.
        examine_failure(core, migration, plan_hash, failure).await;
        require_fitness(core, migration)?;
    }
    let answer = match outcome {
        Ok(result) => {
            span.record("end", "done");
            match traffic {
                Some(traffic) => BatchAnswer::DoneWith(result, traffic),
                None => BatchAnswer::Done(result),
            }
        }
        // The owner may reach the catalog, or hold the keys of the table's folder, where this node does not. An owner of
        // another release can execute its own plan.
        Err(failure)
            if matches!(failure.code(), Code::CatalogUnavailable | Code::PlanChanged)
                && failure.outcome == Outcome::NotDone =>
        {
            span.record("end", "returned");
            return Err(failure.problem);
        }
        Err(failure) => {
            span.record("end", "failed");
            let Problem { code, why, .. } = &failure.problem;
            tracing::warn!(%migration, %batch, %attempt, %code, %why, "a batch for another node failed here");
            match traffic {
                Some(traffic) => BatchAnswer::FailedWith(json(&failure)?, traffic),
                None => BatchAnswer::Failed(json(&failure)?),
            }
        }
    };
    encode_answer(frame, &answer)
}

fn require_fitness(core: &Core, id: MigrationId) -> Result<(), Problem> {
    core.ledger.read(|state| match state.migration(id).map(|migration| state.obstacle_for(core.node, migration)) {
        Some(Some(obstacle)) => Err(state.obstacle_problem(core.node, &obstacle)),
        None if state.checks_fitness() => {
            Err(Problem::new(Code::NodeBusy, "this node", "it does not know the table yet", "run the batch elsewhere"))
        }
        Some(None) | None => Ok(()),
    })
}

/// Returns once a fault of this host, if that is behind the failure, is in the ledger. Outages are left to the owner.
async fn examine_failure(core: &Core, migration: MigrationId, plan: Hash256, failure: &Failure) {
    let writes = core.ledger.read(|state| {
        let table = state.migration(migration)?;
        state.checks_fitness().then(|| !table.run_kind().seeks_verdict())
    });
    let Some(writes) = writes else { return };
    let plan = core.fleet.guests.plans.lock().get(&plan).cloned();
    let job = FailedJob { migration, runner: core.node, writes, plan: plan.as_deref() };
    Box::pin(core.diagnose(job, failure)).await;
}

fn json<T: Serialize>(document: &T) -> Result<Vec<u8>, Problem> {
    serde_json::to_vec(document).map_err(|error| Problem::bug("the result of a batch", error.to_string()))
}

/// Returns the result as JSON.
async fn run(core: &Core, call: BatchCall) -> Result<Vec<u8>, Failure> {
    let plan = plan(core, &call).await?;
    if let Some(problem) = plan.outdated() {
        return Err(Failure::transient(problem));
    }
    let mut prior: Vec<StagedFile> = Vec::new();
    for hash in &call.prior {
        fetch(core, *hash, call.owner).await;
        let result: BatchResult =
            core.document("the result of an earlier stage", *hash).await.map_err(DocumentError::into_transient)?;
        prior.extend(result.files);
    }
    let request = BatchRequest {
        effort: core.compression_effort(&plan),
        plan,
        run: call.run,
        epoch: call.epoch,
        batch: call.batch,
        attempt: call.attempt,
        prior: Arc::new(prior),
        memory_bytes: call.memory_bytes.min(core.config.batch_memory_bytes),
        folders: Default::default(),
    };
    let Some(order) = &call.check else { return json(&core.run_batch(request).await?).map_err(Failure::permanent) };
    let (rules, task) = serde_json::from_slice(order).map_err(|error| {
        Failure::transient(Problem::new(Code::PlanChanged, "a check batch", error.to_string(), "run it on its owner"))
    })?;
    json(&core.run_check(BatchRequest { plan: Arc::new(rules), ..request }, task).await?).map_err(Failure::permanent)
}

async fn plan(core: &Core, call: &BatchCall) -> Result<Arc<Plan>, Failure> {
    let plans = || core.fleet.guests.plans.lock();
    if let Some(plan) = plans().get(&call.plan) {
        return Ok(plan.clone());
    }
    fetch(core, call.plan, call.owner).await;
    let root = core.executable_root(call.plan).await.map_err(DocumentError::into_transient)?;
    let plan = if root.has_excerpts() { Ok(root) } else { core.whole_plan(root).await };
    let plan = Arc::new(plan.map_err(DocumentError::into_transient)?);
    let mut plans = plans();
    if plans.len() >= PLANS_KEPT {
        plans.pop_first();
    }
    plans.insert(call.plan, plan.clone());
    Ok(plan)
}

/// Asks the owner for a document that this node lacks.
async fn fetch(core: &Core, hash: Hash256, owner: NodeId) {
    if let Err(error) = core.ledger.blobs().fetch_missing(hash, owner).await {
        tracing::debug!(%error, %owner, "the owner did not give a document; others are asked");
    }
}
