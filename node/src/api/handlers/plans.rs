//! Planning without recording: what applying a policy would do, dataset by dataset, as lines of JSON.
//!
//! Datasets are inspected several at once and told in their order. Nothing is inspected ahead of a caller who does not
//! read; a caller who leaves ends it. Neither ledger nor target is written to.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use crate::api::request::extract::Params;
use crate::lifecycle::first::{self, FirstPlan};
use crate::lifecycle::inputs::Subject;
use crate::lifecycle::published::Published;
use crate::lifecycle::readiness::{self, Freshness};
use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, Stream, StreamExt};
use skein_protocol::api::compatibility::note_true_hash;
use skein_protocol::api::{BehindTable, PlanLine, PlanQuery, PlanTotals, PlannedDataset, PublishedTable};
use skein_protocol::data_plane::Failure;
use skein_protocol::hash::{Hash256, canonical_json};
use skein_protocol::ids::{Generation, MigrationId, TableName};
use skein_protocol::ledger::{Joining, Kept, State as LedgerState};
use skein_protocol::machine::outcome::{estimated_millis, estimated_seconds};
use skein_protocol::plan::{Planned, Refusal};
use skein_protocol::policy::Policy;
use skein_protocol::problem::{Code, Problem};
use skein_protocol::programme::{ReadinessItem, ReadinessTable, StoredTimes};

use super::policies::{document, may_apply, select};
use crate::api::error::ApiError;
use crate::api::request::auth::Caller;
use crate::api::request::compatibility::HashingClient;
use crate::api::{Api, drift};
use crate::core::Core;

/// Inspections at once for each slot: they mostly wait for the disk.
const INSPECTIONS_PER_SLOT: usize = 2;
/// The media type of lines of JSON.
pub(crate) const MEDIA_TYPE: &str = "application/x-ndjson";

pub(crate) async fn plan(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    hashing: Option<Extension<HashingClient>>,
    Params(query): Params<PlanQuery>,
    body: Body,
) -> Result<Response, ApiError> {
    let (policy, _) = document(body).await?;
    let planning = Planning::of(&api.core, &caller, policy).await?;
    let published = planning.published().await;
    let lines = lines(planning, published, &query);
    // The command line of 0.4 asks for readiness only for its table of all plans, which has the node's hashes.
    let hashing = if query.readiness { None } else { hashing };
    let body = lines.map(move |mut line| {
        if let (PlanLine::Dataset(planned), Some(Extension(HashingClient(release)))) = (&mut line, hashing) {
            note_true_hash(planned, release);
        }
        let mut json =
            serde_json::to_vec(&line).unwrap_or_else(|error| format!("{{\"error\":\"{error}\"}}").into_bytes());
        json.push(b'\n');
        Ok::<_, Infallible>(Bytes::from(json))
    });
    Ok(([(header::CONTENT_TYPE, MEDIA_TYPE)], Body::from_stream(body)).into_response())
}

/// What planning a policy is about.
pub struct Planning {
    core: Arc<Core>,
    policy: Arc<Policy>,
    generation: Generation,
    /// Whether it is a new version of an applied policy.
    revises: bool,
    /// Datasets with their targets that there is something to plan for, sorted.
    pub open: Vec<(TableName, TableName)>,
    /// All tables of each merge, by the first.
    merged: BTreeMap<TableName, Vec<TableName>>,
    /// Datasets that an applied generation has published or is publishing already.
    pub settled: u32,
    /// Datasets for which the policy changes nothing.
    pub unchanged: u32,
}

impl Planning {
    /// Selects the datasets of a policy that the caller may apply.
    pub async fn of(core: &Arc<Core>, caller: &Caller, policy: Policy) -> Result<Self, ApiError> {
        may_apply(core, caller, &policy)?;
        let applied = select(core, caller, &policy).await?;
        let look = |state: &LedgerState| {
            let generation = state.generation_of(&applied.name, applied.hash, &applied.datasets);
            // Whoever asks about a policy as it was applied wants to see its plans.
            let is_new = state.policies().get(&applied.name).is_some_and(|record| record.generation != generation);
            let kept = state.kept_by(&applied).into_iter().filter(|(_, why)| is_new || *why == Kept::Settled);
            let kept = kept
                .filter_map(|(id, why)| {
                    Some(state.migration(id)?.datasets().map(move |dataset| (dataset.clone(), why)))
                })
                .flatten();
            let mut kept: BTreeMap<TableName, Kept> = kept.collect();
            // A table that joins a published merge is planned by that one's next round.
            for (_, target, merged) in applied.migrations(|_| true) {
                let joins = match state.joining(&applied, target) {
                    Some(Joining::Now(_)) => true,
                    Some(Joining::Later(_)) => applied.follows && merged.iter().any(|table| kept.contains_key(table)),
                    Some(Joining::Never(_)) | None => false,
                };
                if joins {
                    kept.extend(merged.into_iter().map(|dataset| (dataset, Kept::Settled)));
                }
            }
            (generation, is_new, kept)
        };
        let (generation, revises, kept) = core.ledger.read(look);
        let why = |(dataset, _): &(TableName, TableName)| kept.get(dataset).copied();
        let stay = |reason| count(applied.datasets.iter().filter(|one| why(one) == Some(reason)).count());
        let (settled, unchanged) = (stay(Kept::Settled), stay(Kept::Unchanged));
        let all = applied.migrations(|dataset| !kept.contains_key(dataset));
        let open = all.iter().map(|(dataset, target, _)| ((*dataset).clone(), (*target).clone())).collect();
        let merged =
            all.into_iter().filter(|_| applied.merges).map(|(dataset, _, merged)| (dataset.clone(), merged)).collect();
        Ok(Self { core: core.clone(), policy: Arc::new(policy), generation, revises, open, merged, settled, unchanged })
    }

    /// The published tables that get a warning under the policy.
    pub async fn published(&self) -> Vec<PublishedTable> {
        drift::of_policy(&self.core, &self.policy.metadata.name, self.revises.then_some(&self.policy)).await
    }

    /// Plans these datasets, several at once, in their order.
    pub fn plans(&self, datasets: Vec<(TableName, TableName)>) -> impl Stream<Item = PlannedDataset> + Send + use<> {
        let (core, policy, generation) = (self.core.clone(), self.policy.clone(), self.generation);
        let at_once = (core.config.slots * INSPECTIONS_PER_SLOT).max(1);
        let subjects: Vec<Subject> = datasets
            .into_iter()
            .map(|(dataset, target)| {
                let (id, merged) =
                    (MigrationId::derive(&policy.metadata.name, generation, &dataset), self.merged.get(&dataset));
                Subject { id, merged: merged.cloned().unwrap_or_default(), dataset, target }
            })
            .collect();
        stream::iter(subjects)
            .map(move |subject| plan_one(core.clone(), policy.clone(), generation, subject))
            .buffered(at_once)
    }
}

impl Planning {
    /// The readiness of the newly planned `tables`, and of the policy's migrations that stay.
    async fn readiness(&self, mut tables: Vec<ReadinessTable>) -> Vec<ReadinessItem> {
        let staying = self.core.ledger.read(|state| {
            let ids =
                state.policies().get(&self.policy.metadata.name).into_iter().flat_map(|record| &record.migrations);
            let is_planned = |dataset| self.open.binary_search_by_key(&dataset, |(dataset, _)| dataset).is_ok();
            let all = ids.filter_map(|id| state.migration(*id)).filter(|one| one.left_out().is_none());
            all.filter(|one| self.policy.spec.source.selects(&one.dataset) && !is_planned(&one.dataset))
                .map(|one| one.id)
                .collect()
        });
        tables.extend(readiness::tables(&self.core, staying).await);
        readiness::judge(&self.core, &self.policy, &tables, Freshness::Now).await.items
    }

    /// Lists the sources of the policy's published tables, and yields those that are behind.
    fn behind(&self) -> impl Stream<Item = BehindTable> + Send + use<> {
        let published: Vec<(TableName, Published)> = self.core.ledger.read(|state| {
            let ids =
                state.policies().get(&self.policy.metadata.name).into_iter().flat_map(|record| &record.migrations);
            let all = ids.filter_map(|id| state.migration(*id));
            let selected = all.filter(|one| {
                one.is_published()
                    && !one.is_handed_over()
                    && one.left_out().is_none()
                    && self.policy.spec.source.selects(&one.dataset)
            });
            selected.filter_map(|one| Some((one.dataset.clone(), Published::of(one)?))).collect()
        });
        let (core, team) = (self.core.clone(), self.policy.metadata.owner.clone());
        let compare = move |(dataset, published): (TableName, Published)| {
            let (core, team) = (core.clone(), team.clone());
            async move {
                match published.behind(&core, &team).await {
                    Ok(0) => None,
                    Ok(partitions) => Some(BehindTable { dataset, partitions: partitions as u64, problem: None }),
                    Err(error) => Some(BehindTable { dataset, partitions: 0, problem: Some(error.into_problem()) }),
                }
            }
        };
        let at_once = (self.core.config.slots * INSPECTIONS_PER_SLOT).max(1);
        stream::iter(published).map(compare).buffered(at_once).filter_map(std::future::ready)
    }
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

fn lines(
    planning: Planning,
    published: Vec<PublishedTable>,
    query: &PlanQuery,
) -> impl Stream<Item = PlanLine> + Send + use<> {
    let Planning { settled, unchanged, revises, .. } = planning;
    let warnings = planning.policy.spec.warnings();
    let first = PlanLine::Selected {
        datasets: count(planning.open.len()) + settled + unchanged,
        settled,
        unchanged,
        revises,
        warnings,
        published,
    };
    let planned = planning.plans(planning.open.clone());
    // The totals grow with what went by; the last line tells them.
    let totals = Arc::new(std::sync::Mutex::new(PlanTotals { settled, unchanged, ..PlanTotals::default() }));
    let (keep, kept) = std::sync::mpsc::channel();
    let growing = totals.clone();
    let planned = planned.inspect(move |planned| {
        add(&mut growing.lock().unwrap_or_else(std::sync::PoisonError::into_inner), planned);
        if let Planned::Ready(plan) = &planned.planned {
            let datasets = plan.sources().iter().map(|source| source.dataset.clone()).collect();
            // The receiver is gone if the query does not ask for readiness.
            let _ = keep.send(ReadinessTable {
                datasets,
                migration: None,
                has_old_rules: false,
                times: Some(StoredTimes::of(plan)),
            });
        }
    });
    let end =
        stream::once(async move { PlanLine::End(*totals.lock().unwrap_or_else(std::sync::PoisonError::into_inner)) });
    let behind = planning.behind().take(if query.lag { usize::MAX } else { 0 }).map(PlanLine::Behind);
    let can_cut_over = planning.policy.spec.strategy != skein_protocol::policy::Strategy::Compare;
    let readiness = (query.readiness && can_cut_over).then_some(async move {
        let planned = kept.try_iter().collect();
        PlanLine::Readiness { items: planning.readiness(planned).await }
    });
    stream::once(async { first })
        .chain(planned.map(|planned| PlanLine::Dataset(Box::new(planned))))
        .chain(behind)
        .chain(stream::iter(readiness).buffered(1))
        .chain(end)
}

/// Adds a planned dataset to totals.
pub fn add(totals: &mut PlanTotals, planned: &PlannedDataset) {
    match &planned.planned {
        Planned::Ready(plan) => {
            totals.ready += 1;
            totals.rows += plan.source_rows().unwrap_or_default();
            totals.uncounted += u32::from(plan.source_rows().is_none());
            totals.bytes += plan.source_bytes();
            totals.adoptable_bytes += planned.adoptable_bytes;
            totals.millis += estimated_millis(plan);
            totals.seconds = totals.millis.div_ceil(1_000);
        }
        Planned::Refused(_) => totals.refused += 1,
    }
}

async fn plan_one(core: Arc<Core>, policy: Arc<Policy>, generation: Generation, subject: Subject) -> PlannedDataset {
    let Subject { dataset, target, .. } = &subject;
    let refused = |failure: Failure| {
        let problems = vec![failure.problem.of(dataset)];
        let refusal =
            Refusal { dataset: dataset.clone(), target: Some(target.clone()), problems, notes: Default::default() };
        PlannedDataset { planned: Planned::Refused(refusal), hash: None, estimated_seconds: 0, adoptable_bytes: 0 }
    };
    let problem = match first::plan(&core, policy, (&subject, generation), None).await {
        Ok(FirstPlan::Made(planned, _, adoptable_bytes)) => match core.compute(move || shown(planned)).await {
            Ok(planned) => return PlannedDataset { adoptable_bytes, ..planned },
            Err(error) => ApiError::from(error).into_problem(),
        },
        Ok(FirstPlan::Wait(_, why)) => {
            Problem::new(Code::SourceChanged, "the plan", why, "plan again; once the policy is applied, Skein waits")
        }
        Err(error) => error.into_problem(),
    };
    refused(Failure::permanent(problem))
}

/// A plan with its hash and estimate.
pub(crate) fn shown(mut planned: Planned) -> PlannedDataset {
    let (hash, estimated_seconds) = match &planned {
        Planned::Ready(plan) => {
            let json = canonical_json(plan).expect("a plan has text keys only, so it always has a JSON form");
            (Some(Hash256::of(json.as_bytes())), estimated_seconds(plan))
        }
        Planned::Refused(_) => (None, 0),
    };
    if let Planned::Ready(plan) = &mut planned {
        plan.hide_compared_partitions();
    }
    PlannedDataset { planned, hash, estimated_seconds, adoptable_bytes: 0 }
}
