//! A table's anomalies, and marking them as expected.

use axum::Json;
use axum::extract::Path;
use skein_ledger::entry::Request;
use skein_ledger::{Entry, Migration};
use skein_node_runtime::core::recording;
use skein_protocol::api::{Anomalies, ExpectRequest};

use super::actions::operate;
use super::tasks::table;
use super::{Api, ApiError, Caller, Disclosure};
use crate::anomalies::{anomalies, held};
use crate::error::JsonResult;
use crate::request::extract::{Call, JsonBody, reason};

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Anomalies> {
    of_table(&api, &caller, &name).await.map(Json)
}

/// The anomalies of a table that the caller sees.
///
/// # Errors
/// When there is no such table, or one of its documents cannot be read.
pub async fn of_table(api: &Api, caller: &Caller, name: &str) -> Result<Anomalies, ApiError> {
    let migration = super::seen(api, caller, name)?;
    served(api, caller, &migration).await
}

async fn served(api: &Api, caller: &Caller, migration: &Migration) -> Result<Anomalies, ApiError> {
    let found = anomalies(&api.core, migration, None).await?;
    let disclosure = Disclosure::of_migration(&api.core, migration).await?;
    Ok(disclosure.serve(&api.core, caller, "the anomalies", found).await?)
}

pub(crate) async fn post(
    Call(api, caller): Call,
    Path(name): Path<String>,
    JsonBody(request): JsonBody<ExpectRequest>,
) -> JsonResult<Anomalies> {
    expect(&api, &caller, &name, request).await.map(Json)
}

/// Marks findings, and resumes the table once none holds it any more.
///
/// # Errors
/// When the caller may not operate the table, or a partition has no finding.
pub async fn expect(api: &Api, caller: &Caller, name: &str, request: ExpectRequest) -> Result<Anomalies, ApiError> {
    let what = "marking anomalies";
    let ((migration, may_operate), core, reason) =
        (table(api, caller, name, what)?, &api.core, reason(&request.reason)?);
    may_operate?;
    let (found, mut patterns) = (anomalies(core, &migration, None).await?, Vec::new());
    for partition in request.partitions.iter().collect::<std::collections::BTreeSet<_>>() {
        let none = || ApiError::not_found(format!("a finding about {partition}"), "`skein anomalies TABLE` lists them");
        let row = found.findings().find(|row| row.partition == *partition).ok_or_else(none)?;
        patterns.extend(row.also.iter().chain([&row.signal.pattern]).cloned());
    }
    if patterns.is_empty() {
        return Err(ApiError::invalid("the request", "it names no partition", "name those of the findings"));
    }
    let entry = Entry::AnomaliesMarked { migration: migration.id, patterns, expected: request.expected, reason };
    recording::record(core, entry, &caller.name).await?;
    let now = served(api, caller, &migration).await?;
    if held(&migration).is_some() && request.expected && !now.findings().any(|row| row.holds) {
        let reason = "its anomalies are expected".to_owned();
        let resume = |migrations| Entry::Requested { migrations, request: Request::Resume, reason };
        if let Some(refused) = operate(api, caller, vec![migration.id], what, resume).await?.refused.pop() {
            return Err(refused.problem.into());
        }
    }
    Ok(now)
}
