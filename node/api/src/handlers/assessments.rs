//! Runs assessments in the background and keeps their results. They read metadata and samples, and record only the totals of databases.
//!
//! A result stays in the memory of the node that made it, for its caller alone: it holds what that caller may see.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use skein_ledger::Entry;
use skein_ledger::access::tables::EVERY_TEAM;
use skein_ledger::access::{Permission, Rights};
use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::plan::trial::{MeasuredBatch, Trial};
use skein_model::problem::{Code, Problem};
use skein_model::round::BACKUP_SUFFIX;
use skein_model::shown;
use skein_node_runtime::core::Core;
use skein_node_runtime::cutover::readiness;
use skein_node_runtime::task::Task;
use skein_protocol::assess::estimate::{self, Estimate, NodeCosts};
use skein_protocol::assess::{
    self, AssessProgress, AssessRequest, AssessedTable, Assessment, TableStatus, WaveSettings,
};
use skein_protocol::readiness::{ReadinessItem, ReadinessTable, shares_names};
use skein_protocol::usage::{UsageEvidence, UsageImportRow, day};
use tokio::sync::watch;

use super::connections;
use super::reports::{self, or_empty};
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};

/// Assessments that a node keeps. One of 15,000 tables takes about 10 MB.
const KEPT: usize = 8;
/// The owner of the waves' policies if nothing names one.
const DEFAULT_TEAM: &str = "migration";

/// The caller's name and rights, and the connection.
type Key = (String, Rights, ConnectionName);

#[derive(Debug, Clone, Default)]
struct Outcome {
    progress: AssessProgress,
    result: Option<Arc<Assessment>>,
}

/// The assessments of a node, the newest last. Dropping one ends its work.
#[derive(Debug, Default)]
pub(crate) struct Assessments(Mutex<VecDeque<(Key, watch::Receiver<Outcome>, Task)>>);

fn key(caller: &Caller, connection: &ConnectionName) -> Key {
    (caller.name.clone(), caller.rights.clone(), connection.clone())
}

/// Starts an assessment, in the place of the caller's last one of this connection.
///
/// # Errors
/// When the connection cannot be listed, nothing is selected, or the team is not the caller's.
pub async fn start(
    api: &Api,
    caller: &Caller,
    connection: ConnectionName,
    request: AssessRequest,
) -> Result<AssessProgress, ApiError> {
    let core = api.core.clone();
    if let Some(team) = &request.team {
        caller.rights_in(team, Permission::Operate, "an assessment")?;
    }
    let mut targets =
        core.config.connections.iter().filter(|(name, one)| one.kind() == "iceberg" && **name != connection);
    let only = targets.next().filter(|_| targets.next().is_none()).map(|(name, _)| name.clone());
    let target = request.target.clone().or(only).unwrap_or_else(|| "lake".into());
    check_names(request.team.as_deref().unwrap_or(DEFAULT_TEAM), &target)?;
    let (listing, rules) = (connections::listing(api, caller, &connection).await?, core.config.rules_of(&connection));
    let is_wanted = |name: &&TableName| {
        (request.include.is_empty() || request.include.iter().any(|pattern| pattern.matches(name)))
            && request.team.as_ref().is_none_or(|team| rules.allow(team, name))
            && !name.table.ends_with(BACKUP_SUFFIX)
    };
    let names: Vec<TableName> = listing.iter().filter(is_wanted).cloned().collect();
    if names.is_empty() {
        let (what, why) =
            (format!("the assessment of {connection}"), format!("none of its {} tables is selected", listing.len()));
        return Err(Problem::new(
            Code::NothingSelected,
            what,
            why,
            "check the source and the patterns, which are over database.table",
        )
        .into());
    }
    let progress = AssessProgress { tables: names.len() as u64, ..AssessProgress::default() };
    let (outcome, seen) = watch::channel(Outcome { progress: progress.clone(), result: None });
    let teams =
        request.team.map(|team| vec![team]).or_else(|| Some(caller.rights.teams.clone()?.into_iter().collect()));
    let key = key(caller, &connection);
    let mut sizes: BTreeMap<String, u64> = BTreeMap::new();
    for name in
        connections::whole_listing(api, &connection).await?.iter().filter(|name| !name.table.ends_with(BACKUP_SUFFIX))
    {
        *sizes.entry(name.database.clone()).or_default() += 1;
    }
    let job = Job { core, connection, target, sizes, rights: caller.rights.clone(), teams, outcome };
    let mut kept = api.assessments.0.lock();
    kept.retain(|(other, ..)| *other != key);
    if kept.len() >= KEPT {
        let done = kept.iter().position(|(_, seen, _)| seen.borrow().progress.is_done);
        let busy = || {
            Problem::new(
                Code::NodeBusy,
                "the assessment",
                format!("{KEPT} others are running on this node"),
                "try again later, or ask another node",
            )
        };
        kept.remove(done.ok_or_else(busy)?);
    }
    kept.push_back((key, seen, Task::start(job.run(names))));
    Ok(progress)
}

/// Refuses a team or a target that no policy could name.
fn check_names(team: &str, target: &ConnectionName) -> Result<(), ApiError> {
    let spec =
        serde_json::json!({ "source": { "connection": "a", "include": ["a.a"] }, "target": { "connection": target } });
    let document = serde_json::json!({ "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": { "name": "a", "owner": team }, "spec": spec });
    let first = skein_policy::parse(&document.to_string()).err().into_iter().flatten().next();
    first.map_or(Ok(()), |error| Err(ApiError::invalid("the team or the target", error.message, "correct the name")))
}

/// The progress of the caller's last assessment, and its result once there is one.
#[must_use]
pub fn last(
    api: &Api,
    caller: &Caller,
    connection: &ConnectionName,
) -> Option<(AssessProgress, Option<Arc<Assessment>>)> {
    let (key, kept) = (key(caller, connection), api.assessments.0.lock());
    let Outcome { progress, result } = kept.iter().find(|(other, ..)| *other == key)?.1.borrow().clone();
    Some((progress, result))
}

fn missing(connection: &str) -> ApiError {
    ApiError::not_found(
        format!("a finished assessment of {connection} on this node"),
        "start one, and wait until it is done",
    )
}

/// The result of the caller's last assessment.
///
/// # Errors
/// When this node has none.
pub fn result(api: &Api, caller: &Caller, connection: &str) -> Result<Arc<Assessment>, ApiError> {
    last(api, caller, &connection.into()).and_then(|(_, result)| result).ok_or_else(|| missing(connection))
}

struct Job {
    core: Arc<Core>,
    connection: ConnectionName,
    target: ConnectionName,
    /// The tables and views of each database, regardless of rights.
    sizes: BTreeMap<String, u64>,
    rights: Rights,
    /// The teams that may own the policies; none if any may.
    teams: Option<Vec<String>>,
    outcome: watch::Sender<Outcome>,
}

impl Job {
    async fn run(self, names: Vec<TableName>) {
        let (core, at_millis) = (&self.core, self.core.now());
        let selected = core.ledger.read(|state| connections::migrated(state, &self.rights, &self.connection));
        let inspect = |name| core.budget.run_for_caller(&self.connection, self.inspect(name, at_millis));
        // The estimate uses their durations, which more of them at once would lengthen.
        let inspections = stream::iter(names).map(inspect).buffered(core.config.slots);
        let counted = inspections.inspect(|_| self.outcome.send_modify(|outcome| outcome.progress.inspected += 1));
        let (mut tables, mut micros): (Vec<AssessedTable>, Vec<u64>) = counted.unzip().await;
        for table in
            tables.iter_mut().filter(|table| table.status != TableStatus::View && selected.contains_key(&table.name))
        {
            (table.status, table.problem, table.batches) = (TableStatus::Selected, None, 0);
        }
        micros.sort_unstable();
        let node = NodeCosts {
            slots: core.config.slots as u64,
            commit_micros: core.ledger.metrics().stats().commit.p50_micros,
            inspection_micros: micros[micros.len() / 2],
        };
        let estimate = Estimate::of(&tables, &self.measure(&tables).await, node);
        let usage = self.add_usage(&mut tables, at_millis);
        let mut result = Assessment::of(&self.wave_settings(), at_millis, tables, estimate, &|name| self.team_of(name));
        result.usage = usage;
        result.readiness = self.readiness(&result).await;
        self.record_totals(&result).await;
        self.outcome.send_modify(|outcome| (outcome.progress.is_done, outcome.result) = (true, Some(Arc::new(result))));
    }

    /// Sets the usage of each table, and returns the imports that it comes from.
    fn add_usage(&self, tables: &mut [AssessedTable], now: u64) -> Vec<UsageImportRow> {
        let connection = &self.connection;
        let ledger = &self.core.ledger;
        for table in tables {
            let name = std::slice::from_ref(&table.name);
            table.usage = ledger.read(|state| UsageEvidence::of_tables(state, connection, name).totals(now));
        }
        let shows_names = self.teams.is_none();
        ledger.read(|state| {
            let imports = state.usage_of(connection);
            imports.map(|(name, import)| UsageImportRow::of(connection, name, import, now, shows_names)).collect()
        })
    }

    fn wave_settings(&self) -> WaveSettings {
        let config = &self.core.config;
        let source = config.connections.get(&self.connection);
        let shares_names = shares_names(source, config.connections.get(&self.target));
        let may_rename = config.rules_of(&self.connection).allows_rename();
        WaveSettings {
            source: self.connection.clone(),
            target: self.target.clone(),
            shares_names,
            renames: shares_names && may_rename,
        }
    }

    /// The readiness of all waves. Their policies have the same rules, so the first stands for all.
    async fn readiness(&self, assessment: &Assessment) -> Vec<ReadinessItem> {
        let first = assessment.waves.iter().flat_map(|wave| &wave.policies).next();
        let Some(Ok(policy)) = first.map(|first| skein_policy::parse(&first.document)) else { return Vec::new() };
        let tables = assessment.tables.iter().filter(|table| table.batches > 0).map(|table| ReadinessTable {
            datasets: vec![table.name.clone()],
            migration: None,
            has_old_rules: false,
            times: table.times,
        });
        let tables: Vec<ReadinessTable> = tables.collect();
        readiness::judge(&self.core, &policy, &tables, readiness::Freshness::Now).await.items
    }

    async fn record_totals(&self, assessment: &Assessment) {
        let databases = assessment.whole_databases(|group| self.sizes.get(&group.name) == Some(&group.tables));
        if !databases.is_empty()
            && let Err(error) = self.core.record(Entry::Assessed { databases }).await
        {
            tracing::warn!(connection = %self.connection, %error, "the programme does not get the totals of an assessment");
        }
    }

    /// A team that may read the table, and for which the caller may apply a policy.
    fn team_of(&self, name: &TableName) -> String {
        let rules = self.core.config.rules_of(&self.connection);
        let named = rules.access.iter().flatten().flat_map(|rule| &rule.teams).filter(|team| *team != EVERY_TEAM);
        let teams: Vec<&String> = self.teams.as_ref().map_or_else(|| named.collect(), |teams| teams.iter().collect());
        teams.into_iter().find(|team| rules.allow(team, name)).map_or_else(|| DEFAULT_TEAM.to_owned(), String::clone)
    }

    /// A table's row, and the microseconds that it took.
    async fn inspect(&self, name: TableName, now: u64) -> (AssessedTable, u64) {
        let (core, began) = (&self.core, self.core.monotonic());
        let assessed = match core.act(|plane| plane.inspect_alone(self.connection.clone(), name.clone())).await {
            Ok(inspection) => core
                .compute(move || AssessedTable::of(&inspection, now))
                .await
                .map_err(|error| ApiError::from(error).into_problem()),
            Err(failure) => Err(failure.problem),
        };
        let mut table = assessed.unwrap_or_else(|problem| AssessedTable::unreadable(name, problem));
        if let Some(problem) = table.problem.as_mut().filter(|_| self.teams.is_some()) {
            let (rules, team) = (core.config.rules_of(&self.connection), self.team_of(&table.name));
            for text in [&mut problem.why, &mut problem.next] {
                *text = rules.without_foreign_names(&team, &table.name, text);
            }
        }
        (table, u64::try_from(core.monotonic().saturating_sub(began).as_micros()).unwrap_or(u64::MAX))
    }

    /// Copies samples in memory, as many at once as batches would run. One that fails is logged and left out.
    async fn measure(&self, tables: &[AssessedTable]) -> Vec<MeasuredBatch> {
        let core = &self.core;
        let samples_of = async |(name, positions): (TableName, Vec<u64>)| -> Vec<Result<_, Failure>> {
            let inspection = core.act(|plane| plane.inspect_alone(self.connection.clone(), name)).await;
            match inspection.and_then(|inspection| assess::plain_copy(&inspection).map_err(Failure::permanent)) {
                Ok(plan) => {
                    positions.into_iter().filter_map(|position| estimate::sample(&plan, position)).map(Ok).collect()
                }
                Err(failure) => vec![Err(failure)],
            }
        };
        let (mut samples, mut measured) = (Vec::new(), Vec::new());
        for drawn in estimate::draw(tables) {
            samples.extend(samples_of(drawn).await);
        }
        let run = |sample: Result<_, Failure>| async move {
            let plan = Arc::new(sample?);
            core.act(|plane| plane.try_plan(plan, Trial::Measure, core.config.batch_memory_bytes)).await
        };
        let mut results = stream::iter(samples).map(run).buffer_unordered(core.config.slots);
        while let Some(result) = results.next().await {
            match result {
                Ok(result) => measured.extend(result.measured),
                Err(failure) => {
                    tracing::warn!(connection = %self.connection, %failure, "a sample of an assessment failed")
                }
            }
        }
        measured
    }
}

/// One line for each table.
///
/// # Errors
/// None that is expected: it is written in memory.
pub fn csv(assessment: &Assessment) -> Result<String, ApiError> {
    let columns = "database,table,owner,status,wave,format,bytes,files,small_files,partitions,rows,last_write,written_every_seconds,\
                   active,shares_folder_with,reads,location,problem,why,cure,recent_readers,read_count,last_read";
    let line = |table: &AssessedTable| {
        let problem = |part: fn(&Problem) -> String| table.problem.as_ref().map(part).unwrap_or_default();
        [
            table.name.database.clone(),
            table.name.table.clone(),
            or_empty(table.owner.as_ref()),
            table.status.label().to_owned(),
            or_empty(table.wave),
            or_empty(table.format.as_ref()),
            table.bytes.to_string(),
            table.files.to_string(),
            table.small_files.to_string(),
            table.partitions.to_string(),
            or_empty(table.rows),
            table.last_write_millis.map(|at| shown::time(at).replace(' ', "T")).unwrap_or_default(),
            or_empty(table.written_every_seconds),
            if table.is_active { "yes" } else { "no" }.to_owned(),
            or_empty(table.shares_folder_with.as_ref()),
            table.reads.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
            table.location.clone(),
            problem(|problem| problem.code.to_string()),
            problem(|problem| problem.brief()),
            problem(|problem| problem.next.clone()),
            or_empty(table.usage.map(|usage| usage.recent_readers)),
            or_empty(table.usage.map(|usage| usage.reads)),
            table.usage.and_then(|usage| usage.last_read_millis).map(day).unwrap_or_default(),
        ]
        .map(|cell| reports::harmless(&cell))
    };
    reports::write_csv(columns.split(','), assessment.tables.iter().map(line))
}

pub(crate) async fn post(
    Call(api, caller): Call,
    Path(name): Path<String>,
    JsonBody(request): JsonBody<AssessRequest>,
) -> JsonResult<AssessProgress> {
    start(&api, &caller, ConnectionName(name), request).await.map(Json)
}

pub(crate) async fn progress(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<AssessProgress> {
    last(&api, &caller, &name.as_str().into()).map(|(progress, _)| Json(progress)).ok_or_else(|| missing(&name))
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    Ok(Json(&*result(&api, &caller, &name)?).into_response())
}

pub(crate) async fn table(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    csv(&*result(&api, &caller, &name)?).map(reports::csv_response)
}
