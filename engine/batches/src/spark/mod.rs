//! Has Spark fill the staging tables of a batch, through its Thrift server. The batch then reads and proves them (`batch::spark`).

mod definition;
mod export;
mod staging;

use std::error::Error;
use std::time::{Duration, Instant};

use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::classify::{RequestEffect, classify};
use skein_engine_storage::failure::{cause_of, internal};
use skein_engine_storage::files::Files;
use skein_model::connection::LegacyEngine;
use skein_model::data_plane::{Failure, SparkRequest, StagingId};
use skein_model::plan::{Plan, PlannedSpark};
use skein_model::problem::{Code, Problem};

use crate::hiveserver2::{LegacyServer, QueryDeadline, ServerError};
pub(crate) use export::ExportRecord;
pub use staging::{StagingFolder, staged_migrations};

/// Runs the request's statements in one session.
pub fn run(
    server: Option<&LegacyServer>,
    files: &Files,
    request: &SparkRequest,
    cancel: &Cancel,
) -> Result<(), Failure> {
    let plan = &request.batch.plan;
    let planned = plan.strategy.spark.as_ref().ok_or_else(|| internal("running Spark", "the plan gives it no work"))?;
    let server = server.ok_or_else(|| unfit(planned, "this node has no such connection of kind hiveserver2"))?;
    let root = server.config().staging.as_deref().ok_or_else(|| unfit(planned, "it has no staging on this node"))?;
    let folder = StagingFolder::new(files, root, plan.migration);
    let seconds = planned.seconds;
    let deadline = QueryDeadline { until: Instant::now() + Duration::from_secs(seconds), seconds, cancel };
    let failed = |error| failure(plan, &error);
    let mut session = server.session(deadline).map_err(failed)?;
    let (engine, _) = session.engine().map_err(failed)?;
    if server.config().engine.unwrap_or(engine) != LegacyEngine::Spark {
        return Err(unfit(planned, "its server does not call itself Spark"));
    }
    for statement in request.setup.iter().chain(&catalog_settings(&staging::for_hadoop(files, root))) {
        session.execute(statement, false, deadline).map_err(failed)?;
    }
    for table in &request.tables {
        if let Some(export) = &table.export {
            definition::check(plan, export, &session.execute(&export.describe, true, deadline).map_err(failed)?)?;
        }
        cancel.check()?;
        folder.create(table)?;
        tracing::info!(dataset = %plan.source.dataset, table = %table.id, "Spark fills a staging table");
        session.execute(&table.insert, false, deadline).map_err(failed)?;
        if let Some(export) = &table.export {
            let answer = session.execute(&export.checksums, true, deadline).map_err(failed)?;
            let zone = export::zone(&session.execute(export::ZONE_QUERY, true, deadline).map_err(failed)?)?;
            for (file, mut record) in export::records(export, &answer, folder.data_files(table.id)?)? {
                cancel.check()?;
                record.zone = Some(zone.clone());
                record.store(&folder, &request.batch, file)?;
            }
        }
    }
    Ok(())
}

/// Spark takes a key with a hyphen only in backticks.
fn catalog_settings(root: &str) -> [String; 4] {
    let settings = [
        ("", "org.apache.iceberg.spark.SparkCatalog"),
        (".type", "hadoop"),
        (".cache-enabled", "false"),
        (".warehouse", root),
    ];
    settings.map(|(key, value)| format!("SET `spark.sql.catalog.{}{key}`=`{value}`", StagingId::CATALOG))
}

fn unfit(planned: &PlannedSpark, why: &str) -> Failure {
    let what = format!("The connection {} cannot run Spark's statements", planned.connection);
    let next = "Configure it on every node as `skein docs spark` shows; Kyuubi needs engine: spark";
    Failure::permanent(Problem::new(Code::ConnectionKind, what, why, next))
}

/// The failure of a result that cannot even be compared.
pub(crate) fn unusable(why: String) -> Failure {
    let next = "Skein retries with a new staging table; check that Spark and every node see the same staging folder";
    Failure::transient(Problem::new(Code::SparkFailed, "Spark's result cannot be used", why, next))
}

/// The failure of reading a file of a staging table. It still shows throttling, an outage and refused credentials.
pub(crate) fn unreadable(location: &str, error: &(dyn Error + 'static)) -> Failure {
    classify(cause_of(error), RequestEffect::Harmless, unusable(format!("{location} cannot be read: {error}")).problem)
}

/// Every failure is retried: a lost executor and a wrong statement look alike.
fn failure(plan: &Plan, error: &ServerError) -> Failure {
    let next = match error {
        ServerError::Late { .. } => "Raise spec.spark.timeLimit, or lower rangeSize",
        ServerError::Silent { .. } | ServerError::Stopped => {
            "Check that the Thrift server runs; Skein retries the range"
        }
        ServerError::Refused { .. } | ServerError::Failed { .. } => {
            "Skein retries the range; read Spark's log, and `skein docs spark` for what it needs"
        }
    };
    Failure::unknown(
        Problem::new(Code::SparkFailed, "A statement in Spark", error.to_string(), next).of(&plan.source.dataset),
    )
}
