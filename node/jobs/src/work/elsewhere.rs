//! One batch that another node runs: the owner asks, waits, and records.

use std::time::Duration;

use serde::de::DeserializeOwned;
use skein_model::data_plane::{BatchResult, Failure};
use skein_model::ids::{BatchId, NodeId};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::fabric::CallError;
use skein_node_runtime::core::DocumentError;
use skein_rpc::calls::{BatchAnswer, BatchCall};
use skein_wire::Kind;
use tokio::time::sleep;

use super::batch::BatchError;
use super::{Worker, bad_document};

/// As good as no deadline, which a local batch does not have either. A runner that dies is noticed by its connection and its
/// session, and a transfer that stalls fails on the runner.
const RUN_DEADLINE: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// A dead node's session ends within this many session times, also if it was the leader.
const SESSIONS_UNTIL_EXPIRY: u64 = 3;

impl Worker {
    /// Lets `runner` run the batch.
    pub(super) async fn run_elsewhere(
        &self,
        runner: NodeId,
        plan: &Plan,
        batch: BatchId,
    ) -> Result<BatchResult, BatchError> {
        let prior = self.prior_results(plan, batch).await?;
        self.call_runner(runner, BatchCall { prior, ..self.batch_call(batch)? }).await
    }

    /// The call for a batch that needs nothing but the plan.
    pub(super) fn batch_call(&self, batch: BatchId) -> Result<BatchCall, DocumentError> {
        let plan = self.context.plan.ok_or_else(|| bad_document("it has no plan"))?;
        let fence = self.context.fence;
        Ok(BatchCall {
            owner: self.core.node,
            migration: fence.migration,
            plan,
            run: fence.run,
            epoch: fence.epoch,
            batch,
            attempt: self.attempt,
            prior: Vec::new(),
            check: None,
            places: self.traffic.as_ref().map(|meter| meter.places.clone()),
            memory_bytes: self.context.memory_bytes,
        })
    }

    pub(super) async fn call_runner<T: DeserializeOwned>(
        &self,
        runner: NodeId,
        call: BatchCall,
    ) -> Result<T, BatchError> {
        let batch = call.batch;
        let answer = self.core.fleet.peers.call(runner, Kind::RunBatch, &call, RUN_DEADLINE).await;
        if let Ok(BatchAnswer::DoneWith(_, traffic) | BatchAnswer::FailedWith(_, traffic)) = &answer
            && let Some(meter) = &self.traffic
        {
            meter.merge(*traffic);
        }
        match answer {
            Ok(BatchAnswer::Done(json) | BatchAnswer::DoneWith(json, _)) => Ok(read(&json)?),
            Ok(BatchAnswer::Failed(json) | BatchAnswer::FailedWith(json, _)) => Err(BatchError::Failed(read(&json)?)),
            Err(error @ (CallError::Unreachable { .. } | CallError::Refused(_))) => {
                Err(BatchError::Returned(error.to_string()))
            }
            Err(CallError::Unknown { why }) => {
                // If the runner is gone, the end of its session closes the batch and drops this task. That uses up no attempt,
                // and lets the ledger see a batch that takes its nodes down.
                sleep(Duration::from_millis(SESSIONS_UNTIL_EXPIRY * self.core.fleet.config.session_millis)).await;
                Err(BatchError::Failed(Failure::unknown(Problem::new(
                    Code::Interrupted,
                    format!("batch {batch} on node {}", self.core.ledger.read(|state| state.node_label(runner))),
                    why,
                    "nothing: it is retried; look at that node if it persists",
                ))))
            }
        }
    }
}

fn read<T: DeserializeOwned>(json: &[u8]) -> Result<T, DocumentError> {
    serde_json::from_slice(json).map_err(|error| bad_document(&format!("a node's answer cannot be decoded: {error}")))
}
