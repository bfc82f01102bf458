//! The agent's ways to the outside: the data plane, with a team's rights, and the network.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use skein_agent::{Endpoint, HttpAnswer, HttpRequest, ModelSettings, Workbench};
use skein_ledger::entry::AppliedPolicy;
use skein_model::data_plane::Failure;
use skein_model::ids::{Generation, TableName};
use skein_model::plan::trial::{Trial, TrialResult};
use skein_model::plan::{Plan, Planned};
use skein_model::problem::{Code, Problem};
use skein_model::source::SourceColumn;
use skein_node_cluster::host::{OutboundCall, OutboundMethod};
use skein_policy::Policy;

use crate::core::Core;
use crate::planning::inputs::Subject;
use crate::published::FollowError;

/// The tables of one policy.
pub struct PolicyTables {
    /// The node through which the tables are read.
    pub core: Arc<Core>,
    /// By their first table.
    pub subjects: BTreeMap<TableName, Subject>,
}

impl PolicyTables {
    /// The tables that the policy selected when it was applied.
    pub fn of(core: &Arc<Core>, policy: &AppliedPolicy) -> Self {
        let subjects = Subject::all_of(policy).map(|subject| (subject.dataset.clone(), subject));
        Self { core: core.clone(), subjects: subjects.collect() }
    }
}

#[async_trait]
impl Workbench for PolicyTables {
    async fn plan(
        &self,
        policy: Arc<Policy>,
        table: &TableName,
        is_whole: bool,
    ) -> Result<(Vec<SourceColumn>, Planned), Failure> {
        let unselected = || {
            Problem::new(
                Code::NothingSelected,
                format!("table {table}"),
                "the policy does not select it",
                "name one that `skein plan` lists",
            )
        };
        let subject = self.subjects.get(table).ok_or_else(|| Failure::permanent(unselected()))?.clone();
        let failed = |error: FollowError| {
            if let FollowError::Failed(failure) = error { failure } else { Failure::transient(error.into_problem()) }
        };
        self.core.require_policy(&policy).await.map_err(Failure::transient)?;
        let mut inspection = subject.inspect(&self.core, &policy, !is_whole).await.map_err(failed)?;
        // Whether the names are free is for the migration to find out. They may be its own.
        inspection.target.occupied_by = None;
        inspection.inputs.rejects.iter_mut().for_each(|rejects| rejects.occupied_by = None);
        let draft = policy.clone();
        let plan = move || {
            (
                inspection.columns.clone(),
                skein_planner::plan(&policy, subject.id, Generation::default(), &subject.target, &inspection),
            )
        };
        let (columns, mut planned) = self.core.compute(plan).await.map_err(|error| failed(error.into()))?;
        if let Planned::Ready(plan) = &mut planned {
            let restricted = self.core.restricted(&draft, plan).await.map_err(|error| failed(error.into()))?;
            if let Some(refusal) = restricted.refusal {
                return Err(Failure::permanent(refusal));
            }
            restricted.withheld.hide_in_trial(plan);
        }
        Ok((columns, planned))
    }

    async fn try_plan(&self, plan: Arc<Plan>, trial: Trial) -> Result<TrialResult, Failure> {
        self.core.act(|plane| plane.try_plan(plan, trial, self.core.config.batch_memory_bytes)).await
    }
}

#[async_trait]
impl Endpoint for Core {
    async fn post(&self, settings: &ModelSettings, request: HttpRequest) -> Result<HttpAnswer, String> {
        let HttpRequest { url, headers, body } = request;
        let (authorities, timeout) = (settings.authorities.clone(), settings.timeout);
        let call =
            OutboundCall { method: OutboundMethod::Post, url, headers, body: body.into_bytes(), authorities, timeout };
        let answer = self.env.outbound.call(call).await.map_err(|error| error.0)?;
        Ok(HttpAnswer { status: answer.status, retry_after: answer.retry_after, body: answer.body })
    }

    async fn sleep(&self, time: Duration) {
        tokio::time::sleep(time).await;
    }

    fn now(&self) -> u64 {
        Core::now(self)
    }
}
