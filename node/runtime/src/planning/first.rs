//! Plans a first copy or a comparison, for a preparation and for `skein plan`.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::commit::guest;
use skein_decisions::index::SourceTables;
use skein_decisions::machine::misreported::Misreported;
use skein_decisions::round::first::{self, Readiness};
use skein_ledger::entry::RulesApproval;
use skein_model::connection::Connection;
use skein_model::data_plane::{Class, Failure, InspectRequest};
use skein_model::ids::Generation;
use skein_model::inspection::Inspection;
use skein_model::omission::OmissionKind;
use skein_model::plan::{PlanSource, Planned};
use skein_model::problem::Code;
use skein_model::round::{PartitionScope, SourceListing};
use skein_policy::{Policy, Strategy};

use super::inputs::{Known, Reach, Subject, tried};
use crate::core::Core;
use crate::published::FollowError;
use crate::published::listing::{list_all, list_to_inspect};

/// The outcome of planning a first copy.
pub enum FirstPlan {
    /// A plan or a refusal. The approval is present if it is of rules: for a followed table, or an upsert. The number is
    /// of the bytes that adopting would not copy.
    Made(Planned, Option<Box<RulesApproval>>, u64),
    /// The source is being written: try again at this time.
    Wait(u64, String),
}

/// Inspects a table and plans it. A followed table's plan waits for busy partitions if it has done so `since` some time.
pub async fn plan(
    core: &Core,
    policy: Arc<Policy>,
    migration: (&Subject, Generation),
    since: Option<u64>,
) -> Result<FirstPlan, FollowError> {
    plan_knowing(core, policy, migration, since, &[]).await
}

/// A listing cannot know that only Spark reads a table's files. If the inspection finds such `opaque` tables, both are repeated.
async fn plan_knowing(
    core: &Core,
    policy: Arc<Policy>,
    (subject, generation): (&Subject, Generation),
    since: Option<u64>,
    opaque: &[PlanSource],
) -> Result<FirstPlan, FollowError> {
    if policy.spec.strategy == Strategy::Compare {
        let planned = Box::pin(comparison(core, policy, subject, generation)).await?;
        return Ok(FirstPlan::Made(core.admit_plan(planned).await?, None, 0));
    }
    let (team, id, target) = (policy.metadata.owner.clone(), subject.id, subject.target.clone());
    let listed = match policy.spec.follow {
        None => None,
        Some(follow) => match list(core, &policy, subject, opaque).await {
            Err(FollowError::Failed(failure))
                if failure.code() == Code::NotFound
                    && since.is_some_and(|since| core.now() < since + follow.settle.millis()) =>
            {
                let why = "the source is missing; its job may be rebuilding it".to_owned();
                return Ok(FirstPlan::Wait(core.now() + follow.settle.millis(), why));
            }
            Err(FollowError::Failed(failure)) if failure.class == Class::Permanent => Some(Err(failure)),
            listed => Some(Ok((follow, listed?))),
        },
    };
    let Some(Ok((follow, (sources, listing)))) = listed else {
        let mut inspection = subject.inspect(core, &policy, false).await?;
        let found = inspection.opaque_tables();
        if listed.is_some() && found.len() > opaque.len() {
            return Box::pin(plan_knowing(core, policy, (subject, generation), since, &found)).await;
        }
        // Only a listing tells the age and the partitions of a staging folder.
        let has_staging = inspection.omissions.entries().iter().any(|one| one.kind == OmissionKind::UncommittedFiles);
        if has_staging && listed.is_none() && inspection.problems.is_empty() {
            let (_, listing) = list(core, &policy, subject, &found).await?;
            let running = first::running_job(&listing, &inspection.columns, core.now());
            inspection.problems.extend(running.map(|problem| problem.of(&subject.dataset)));
        }
        let of = policy.clone();
        let deletes = deletes_of(&inspection);
        let plan = move || {
            let planned = skein_planner::plan(&of, id, generation, &target, &inspection);
            let adoptable = if let Planned::Ready(plan) = &planned {
                skein_planner::adoption::saving(plan, &inspection)
            } else {
                0
            };
            (planned, adoptable)
        };
        let (planned, adoptable) = core.compute(plan).await?;
        // An inspection names every problem of a table that cannot be listed. If it finds none, a writer was in the way.
        return match (planned, listed) {
            (Planned::Ready(_), Some(Err(failure))) => Err(Failure::transient(failure.problem).into()),
            (planned, _) => Ok(match tried(core, policy, core.admit_plan(planned).await?, deletes).await? {
                Planned::Ready(plan) => {
                    let approval = guest::approval(&plan);
                    FirstPlan::Made(Planned::Ready(plan), approval.map(Box::new), adoptable)
                }
                refused @ Planned::Refused(_) => FirstPlan::Made(refused, None, 0),
            }),
        };
    };
    let busy = match since.map(|since| first::readiness(&listing, &follow, since, core.now())) {
        Some(Readiness::Wait(until, why)) => return Ok(FirstPlan::Wait(until, why)),
        Some(Readiness::Without(busy)) => busy,
        None => BTreeSet::new(),
    };
    let scope = first::scope(&busy);
    let observation = first::settled_observation(&listing, &scope, &follow, core.now());
    let observed = Subject { observation, ..subject.clone() };
    let inspection =
        observed.inspect_sources(core, &policy, Reach::Scope(sources.scope(scope)), Known::Opaque(opaque)).await?;
    let found = inspection.opaque_tables();
    if found.len() > opaque.len() {
        return Box::pin(plan_knowing(core, policy, (subject, generation), since, &found)).await;
    }
    let inspection = subject.with_targets(core, &policy, inspection, false).await?;
    let deletes = deletes_of(&inspection);
    let has_moved = !inspection.problems.is_empty() && {
        let still = |listing: &SourceListing| {
            listing.partitions().into_iter().filter(|(partition, _)| !busy.contains(partition)).collect::<Vec<_>>()
        };
        still(&list_all(core, &team, &sources, PartitionScope::All, None).await?) != still(&listing)
    };
    let of = policy.clone();
    let plan = move || first::plan(&of, (id, generation, &target), (&listing, busy), inspection);
    Ok(match core.compute(plan).await?.filter(|_| !has_moved) {
        Some((planned, approval)) => FirstPlan::Made(
            tried(core, policy, core.admit_plan(planned).await?, deletes).await?,
            approval.map(Box::new),
            0,
        ),
        None => {
            FirstPlan::Wait(core.now() + follow.settle.millis(), "the source changed while it was inspected".to_owned())
        }
    })
}

/// The target is inspected first: asking some catalogs about a free name makes them prepare a table.
async fn comparison(
    core: &Core,
    policy: Arc<Policy>,
    subject: &Subject,
    generation: Generation,
) -> Result<Planned, FollowError> {
    let Subject { dataset, target, .. } = subject.clone();
    let connection = &policy.spec.target.connection;
    skein_planner::check_target_name(&dataset, &target)
        .and_then(|()| core.check_table(&policy.metadata.owner, connection, &target))
        .map_err(Failure::permanent)?;
    match core.act(|plane| plane.load(connection.clone(), target.clone())).await?.filter(|table| !table.tombstone) {
        None => return Ok(skein_planner::comparison::missing(&dataset, &target)),
        Some(table) if table.is_misreported => {
            return Err(Failure::permanent(Misreported::Existing.problem(&target)).into());
        }
        Some(_) => {}
    }
    let table = match skein_planner::comparison::window_of_table(&policy, &dataset) {
        None => core.act(|plane| plane.inspect_alone(connection.clone(), target.clone())).await?,
        Some(window) => {
            let request = InspectRequest {
                connection: connection.clone(),
                dataset: target.clone(),
                target_connection: connection.clone(),
                target: target.clone(),
                scope: PartitionScope::MayMatch(window),
                reading: Default::default(),
                known_target: None,
            };
            core.act(|plane| plane.inspect(request)).await?
        }
    };
    let known = skein_planner::comparison::known_columns(&policy, &dataset, &table.columns);
    let (mut copy, mut source) = copy_to_compare(core, &policy, subject, generation, Known::Compared(&known)).await?;
    // A filter or a computed column may fit only the types that a copy would infer.
    if matches!(copy, Planned::Refused(_)) && source.problems.is_empty() {
        (copy, source) = copy_to_compare(core, &policy, subject, generation, Known::Opaque(&[])).await?;
    }
    let scratch = match core.config.connections.get(connection) {
        Some(Connection::Iceberg(lake)) => lake.comparison_scratch(),
        _ => None,
    };
    Ok(core.compute(move || skein_planner::comparison::plan(copy, &source, table, scratch)).await?)
}

/// The plan of the copy whose rows a comparison expects, and its inspection.
async fn copy_to_compare(
    core: &Core,
    policy: &Arc<Policy>,
    subject: &Subject,
    generation: Generation,
    start: Known<'_>,
) -> Result<(Planned, Inspection), FollowError> {
    let source = subject.inspect_sources(core, policy, Reach::Scope(PartitionScope::All), start).await?;
    let source = subject.with_targets(core, policy, source, false).await?;
    let Subject { id, target, .. } = subject.clone();
    let policy = policy.clone();
    let plan = move || {
        let copy = skein_planner::plan(&policy, id, generation, &target, &source);
        (copy, source)
    };
    Ok(core.compute(plan).await?)
}

/// Lists the whole source.
async fn list(
    core: &Core,
    policy: &Arc<Policy>,
    subject: &Subject,
    opaque: &[PlanSource],
) -> Result<(SourceTables, SourceListing), FollowError> {
    let sources = subject.source_tables(core, policy, opaque).await?;
    let listing = list_to_inspect(core, &policy.metadata.owner, &sources, PartitionScope::All).await?;
    Ok((sources, listing))
}

fn deletes_of(inspection: &Inspection) -> Vec<(Option<String>, String)> {
    inspection.inputs.existing.as_ref().map(|table| table.deletes.clone()).unwrap_or_default()
}
