//! Gathers what a first plan depends on, and tries the plan on real rows.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use skein_protocol::data_plane::{Class, Failure, InspectRequest};
use skein_protocol::follow::{ListRequest, PartitionScope, staging};
use skein_protocol::ids::{ConnectionName, MigrationId, TableName};
use skein_protocol::inspection::{DescribedBy, Inspection, TargetState};
use skein_protocol::plan::Planned;
use skein_protocol::plan::change::{ChangeMode, ExistingRequest};
use skein_protocol::plan::rejects::PlannedRejects;
use skein_protocol::planner::{self, merge, trial};
use skein_protocol::policy::Policy;
use skein_protocol::problem::{Code, Problem};

use super::FollowError;
use crate::core::Core;

/// Tables of a merge that are inspected at once.
const INSPECTIONS_AT_ONCE: usize = 4;
/// How often an upsert's target is read before its writers are given time to pause.
const TARGET_READS: usize = 3;

/// The tables of one migration.
#[derive(Debug, Clone)]
pub(crate) struct Subject {
    pub(crate) id: MigrationId,
    pub(crate) dataset: TableName,
    /// All its tables, if it is a merge.
    pub(crate) merged: Vec<TableName>,
    pub(crate) target: TableName,
}

impl Subject {
    /// The request to inspect one of its tables.
    pub(crate) fn request(&self, policy: &Policy, dataset: &TableName, scope: PartitionScope) -> InspectRequest {
        InspectRequest {
            connection: policy.spec.source.connection.clone(),
            dataset: dataset.clone(),
            target_connection: policy.spec.target.connection.clone(),
            target: self.target.clone(),
            scope,
            reading: policy.spec.source.reading_of(dataset),
        }
    }

    /// Gives a new table that will take its source's name a folder outside of the staging database.
    pub(crate) fn place(&self, policy: &Policy, target: &mut TargetState) {
        if policy.spec.cutover.is_some_and(|rules| rules.rename)
            && target.occupied_by.is_none()
            && let Some(location) = staging::final_location(&target.location, &self.target, &self.dataset)
        {
            target.location = location;
        }
    }

    /// Inspects its tables and their targets. For a preview, a few partitions of each table are enough.
    pub(crate) async fn inspect(
        &self,
        core: &Core,
        policy: &Arc<Policy>,
        is_preview: bool,
    ) -> Result<Inspection, FollowError> {
        let (team, connection) = (&policy.metadata.owner, &policy.spec.target.connection);
        let inspect = |dataset: TableName| async move {
            let scope = if is_preview { few_partitions(core, policy, &dataset).await } else { PartitionScope::All };
            core.inspect_for(team, self.request(policy, &dataset, scope)).await
        };
        let mut inspection = inspect(self.dataset.clone()).await?;
        self.place(policy, &mut inspection.target);
        if let Some((_, others)) = self.merged.split_first() {
            let others = stream::iter(others.to_vec()).map(inspect).buffered(INSPECTIONS_AT_ONCE).try_collect().await?;
            let policy = policy.clone();
            inspection = core.compute(move || merge::unite(&policy, inspection, others)).await?;
        }
        if let Some(name) = policy.spec.rejects.as_ref().map(|rejects| rejects.name_for(&self.target)) {
            planner::check_target_name(&self.dataset, &name)
                .and_then(|()| core.check_table(team, connection, &name))
                .map_err(Failure::permanent)?;
            inspection.inputs.rejects = Some(self.rejects_state(core, connection, name, is_preview).await?);
        }
        let Some(mode) = policy.spec.target.change_mode().filter(|_| inspection.target.occupied_by.is_some()) else {
            inspection.target.occupied_by.take_if(|_| is_preview);
            return Ok(inspection);
        };
        let lists_files = mode != ChangeMode::Append && !is_preview;
        let request = ExistingRequest {
            connection: connection.clone(),
            name: self.target.clone(),
            migration: self.id,
            lists_files,
        };
        for _ in 0..TARGET_READS {
            let Some(table) = core.act(|plane| plane.existing_table(request.clone())).await? else { break };
            if lists_files && mode == ChangeMode::Upsert && table.layout.is_ok() && table.deletes.is_empty() {
                let rows = inspect_target(core, connection, &self.target).await?;
                let wanted = table.head.version.snapshot.map(|id| id.to_string());
                if matches!(&rows.described_by, DescribedBy::Iceberg { snapshot, .. } if *snapshot != wanted)
                    && rows.problems.is_empty()
                {
                    continue;
                }
                inspection.inputs.existing_rows = Some(Box::new(rows));
            }
            inspection.inputs.existing = Some(Box::new(table));
            return Ok(inspection);
        }
        let (why, next) =
            ("it changed each time while it was read", "nothing: it is retried; pause its writers if it persists");
        Err(Failure::transient(Problem::new(Code::TargetModified, format!("target {}", self.target), why, next)).into())
    }

    /// A table that an earlier run of this migration has left under the name does not occupy it.
    async fn rejects_state(
        &self,
        core: &Core,
        connection: &ConnectionName,
        name: TableName,
        is_preview: bool,
    ) -> Result<TargetState, Failure> {
        let mut state = core.act(|plane| plane.target_state(connection.clone(), name.clone())).await?;
        if state.occupied_by.is_some() {
            let table = core.act(|plane| plane.load(connection.clone(), name)).await?;
            state
                .occupied_by
                .take_if(|_| is_preview || table.is_none_or(|table| table.uuid == PlannedRejects::uuid(self.id)));
        }
        Ok(state)
    }
}

/// The first, the middle and the last partition of a table. If it cannot be listed, its inspection says why.
async fn few_partitions(core: &Core, policy: &Policy, dataset: &TableName) -> PartitionScope {
    let request = ListRequest::all(
        policy.spec.source.connection.clone(),
        dataset.clone(),
        policy.spec.source.reading_of(dataset),
    );
    let Ok(listing) = super::list(core, &policy.metadata.owner, request).await else { return PartitionScope::All };
    let all: Vec<_> = listing.partitions().into_keys().collect();
    match all.len() {
        ..=3 => PartitionScope::All,
        count => PartitionScope::Only(BTreeSet::from([0, count / 2, count - 1].map(|position| all[position].clone()))),
    }
}

/// Inspects an upsert's target as a source. The caller has checked that the team may write it.
pub(crate) async fn inspect_target(
    core: &Core,
    connection: &ConnectionName,
    name: &TableName,
) -> Result<Inspection, Failure> {
    let request = InspectRequest {
        connection: connection.clone(),
        dataset: name.clone(),
        target_connection: connection.clone(),
        target: name.clone(),
        scope: PartitionScope::All,
        reading: Default::default(),
    };
    core.act(|plane| plane.inspect(request)).await
}

/// Working memory of a policy's batches on this node.
pub(crate) fn memory_bytes(core: &Core, policy: &Policy) -> u64 {
    policy.spec.run.memory.map_or(u64::MAX, |memory| memory.bytes()).min(core.config.batch_memory_bytes)
}

/// Runs the trials of a plan, and asks DataHub about its columns. `deletes` are the delete files of an existing target.
pub(super) async fn tried(
    core: &Core,
    policy: Arc<Policy>,
    planned: Planned,
    deletes: Vec<(Option<String>, String)>,
) -> Result<Planned, FollowError> {
    let Planned::Ready(mut plan) = planned else { return Ok(planned) };
    if let Some(hub) = crate::data_catalogs::datahub::Hub::of(core) {
        let notes = hub.notes(&plan).await;
        plan.notes.extend(notes);
    }
    let trials = trial::trials(&policy, &plan);
    if trials.is_empty() && policy.spec.examples.is_empty() {
        return Ok(Planned::Ready(plan));
    }
    let (shared, mut answers) = (Arc::new((*plan).clone()), Vec::new());
    for trial in trials {
        match core.act(|plane| plane.try_plan(shared.clone(), trial.clone(), memory_bytes(core, &policy))).await {
            Err(failure) if failure.class != Class::Permanent => return Err(failure.into()),
            Err(failure) if failure.code() == Code::SourceChanged => {
                return Err(Failure::transient(failure.problem).into());
            }
            answer => answers.push((trial, answer)),
        }
    }
    Ok(core.compute(move || trial::conclude(&policy, plan, answers, &deletes)).await?)
}
