//! Reports on many migrations: as JSON, as CSV; the console shows the same as a page.
//!
//! In: a query. Out: [`Summary`]. Everything but the proofs comes from the ledger's state in one look; the proofs need one document
//! for each published table, which are read if they are few or wished for. Not here: adding up (`skein_protocol::report`).

use std::collections::BTreeMap;

use axum::Json;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, StreamExt};
use skein_ledger::Phase;
use skein_ledger::access::Rights;
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_model::shown;
use skein_model::source::with_window;
use skein_node_runtime::core::Core;
use skein_protocol::api::{DatasetLine, Moved, Proofs, ReportQuery, Summary};
use skein_protocol::report::period;
use skein_protocol::report::proofs::Adding;
use skein_protocol::report::summary::{Wanted, summary};

use crate::error::{ApiError, JsonResult};
use crate::request::extract::{Call, Params};
use crate::request::paging::wrong;
use crate::request::visibility::{seen_policy, sees_policy};

/// Documents that are read without being asked for: a page with them still comes at once.
const READ_UNASKED: u64 = 200;
/// Documents that are read at once.
const READS_AT_ONCE: usize = 16;
/// The media type of CSV.
pub(crate) const CSV: &str = "text/csv";

pub async fn show(Call(api, caller): Call, Params(query): Params<ReportQuery>) -> JsonResult<Summary> {
    Ok(Json(of(&api.core, &caller.rights, &query).await?))
}

pub async fn table(Call(api, caller): Call, Params(query): Params<ReportQuery>) -> Result<Response, ApiError> {
    // No line has anything of the documents.
    let summary = of(&api.core, &caller.rights, &ReportQuery { details: Some(false), ..query }).await?;
    csv(&summary.datasets).map(csv_response)
}

pub(super) fn csv_response(text: String) -> Response {
    ([(header::CONTENT_TYPE, "text/csv; charset=utf-8; header=present")], text).into_response()
}

/// The time in the parameter `name`. A form sends an empty one for none.
pub(super) fn time(
    name: &str,
    text: Option<&str>,
    read: fn(&str) -> Result<u64, String>,
) -> Result<Option<u64>, ApiError> {
    let given = text.filter(|text| !text.trim().is_empty());
    given.map(read).transpose().map_err(|why| wrong(name, why, "write days as 2026-01-31"))
}

/// What became of the migrations that a query is about and `rights` let one see.
pub async fn of(core: &Core, rights: &Rights, query: &ReportQuery) -> Result<Summary, ApiError> {
    let from = time("from", query.from.as_deref(), period::begin)?;
    let to = time("to", query.to.as_deref(), period::end)?;
    let wanted = Wanted {
        policy: query.policy.clone().filter(|policy| !policy.0.is_empty()),
        team: query.team.clone().filter(|team| !team.is_empty()),
        from,
        // What happens in this very millisecond belongs to it, too.
        to: to.unwrap_or(u64::MAX).min(core.now().saturating_add(1)),
    };
    if wanted.from.is_some_and(|from| from >= wanted.to) {
        return Err(wrong("from", "the period would end before it begins".to_owned(), "begin it earlier"));
    }
    let mut all = core.ledger.read(|state| {
        if let Some(name) = &wanted.policy {
            seen_policy(state, rights, name)?;
        }
        Ok::<_, ApiError>(summary(state, &wanted, |record| sees_policy(rights, record)))
    })?;
    if query.details.unwrap_or(all.totals.proven <= READ_UNASKED) {
        all.proofs = Some(proofs(core, &all.datasets).await);
    }
    Ok(all)
}

/// Adds up the evidence of the first copies of published tables. A rule whose plan cannot be read keeps its id in place of a name.
pub async fn proofs(core: &Core, lines: &[DatasetLine]) -> Proofs {
    let mut reads = Vec::new();
    for line in lines {
        if let (Some(_), Some(plan), Some(evidence)) = (line.published_at, line.plan, line.evidence) {
            reads.push(async move { (line, plan, core.commit_record(evidence).await) });
        }
    }
    let mut reads = stream::iter(reads).buffered(READS_AT_ONCE);
    let mut adding = Adding::default();
    while let Some((line, plan, read)) = reads.next().await {
        match read {
            Ok(record) => adding.add(&line.policy, line.generation, plan, &record.evidence),
            Err(error) => {
                tracing::warn!(policy = %line.policy, %error, "evidence cannot be read for a report");
                adding.miss();
            }
        }
    }
    let mut plans = BTreeMap::new();
    for hash in adding.plans() {
        match core.document::<Plan>("the plan", hash).await {
            Ok(plan) => {
                plans.insert(hash, plan.into());
            }
            Err(error) => tracing::warn!(%error, "a plan cannot be read for a report"),
        }
    }
    adding.proofs(&plans)
}

/// The columns of the CSV form.
const COLUMNS: [&str; 24] = [
    "dataset",
    "target",
    "policy",
    "generation",
    "team",
    "phase",
    "since",
    "seconds",
    "rows_read",
    "rows_removed",
    "rows_written",
    "bytes_read",
    "bytes_written",
    "files",
    "batches",
    "repeated_batches",
    "differences",
    "problem",
    "approved_by",
    "migration",
    "plan",
    "evidence",
    "proven",
    "rows",
];

/// One line for each dataset (RFC 4180).
pub fn csv(lines: &[DatasetLine]) -> Result<String, ApiError> {
    write_csv(COLUMNS.into_iter(), lines.iter().map(cells))
}

pub(super) fn write_csv<const N: usize>(
    columns: impl Iterator<Item = &'static str>,
    lines: impl Iterator<Item = [String; N]>,
) -> Result<String, ApiError> {
    let write = || -> Result<String, Box<dyn std::error::Error>> {
        let mut writer = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::new());
        writer.write_record(columns)?;
        for line in lines {
            writer.write_record(line)?;
        }
        Ok(String::from_utf8(writer.into_inner()?)?)
    };
    write().map_err(|error| Problem::bug("the table", error.to_string()).into())
}

fn cells(line: &DatasetLine) -> [String; 24] {
    // The totals leave out a paused table that was not published in the period.
    let is_left_out = line.phase == Phase::Paused && line.published_at.is_none();
    let (moved, rows) = if is_left_out { (None, None) } else { (line.moved, line.rows) };
    let is_proven = line.published_at.is_some() && line.evidence.is_some();
    let moved = |value: fn(&Moved) -> u64| or_empty(moved.as_ref().map(value));
    [
        harmless(&line.dataset.to_string()),
        harmless(&line.target.to_string()),
        harmless(&line.policy.0),
        line.generation.to_string(),
        harmless(&line.team),
        line.phase.to_string(),
        shown::time(line.since).replace(' ', "T"),
        or_empty(line.seconds),
        moved(|moved| moved.rows_read),
        moved(|moved| moved.rows_removed),
        moved(|moved| moved.rows_written),
        moved(|moved| moved.bytes_read),
        moved(|moved| moved.bytes_written),
        moved(|moved| moved.files),
        moved(|moved| moved.batches),
        moved(|moved| moved.repeated),
        line.differences.to_string(),
        or_empty(line.problem),
        harmless(line.approved_by.as_deref().unwrap_or_default()),
        line.migration.to_string(),
        or_empty(line.plan),
        or_empty(line.evidence),
        with_window(if is_proven { "yes" } else { "no" }, line.window.as_deref()),
        or_empty(rows),
    ]
}

/// A text that no spreadsheet takes for a formula.
pub(super) fn harmless(text: &str) -> String {
    let formula = text.starts_with(['=', '+', '-', '@', '\t', '\r', '\n']);
    if formula { format!("'{text}") } else { text.to_owned() }
}

/// A cell that is empty without a value.
pub(super) fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, MigrationId, TableName};

    use super::*;

    #[test]
    fn cells_are_quoted_where_they_must_be_and_no_text_is_a_formula() {
        let dataset = TableName::new("=cmd|' /C calc'!A0", "t");
        let line = DatasetLine {
            missing_rows: None,
            window: None,
            migration: MigrationId::derive(&"p".into(), Generation(1), &dataset),
            target: TableName::new("a\"b", "c,d\r\ne"),
            dataset,
            policy: "p".into(),
            generation: Generation(1),
            team: "@team".to_owned(),
            phase: Phase::Queued,
            since: 0,
            seconds: None,
            published_at: None,
            rows: None,
            rows_note: None,
            moved: None,
            differences: 0,
            problem: None,
            approved_by: Some("-1+1".to_owned()),
            plan: None,
            evidence: None,
            verified: Default::default(),
        };
        let text = csv(&[line]).unwrap();
        let (head, row) = text.split_once("\r\n").unwrap();
        assert_eq!(head.split(',').count(), COLUMNS.len());
        assert!(
            row.starts_with("'=cmd|' /C calc'!A0.t,\"a\"\"b.c,d\r\ne\",p,1,'@team,queued,1970-01-01T00:00:00Z,,"),
            "{row}"
        );
        assert!(row.contains(",'-1+1,") && row.ends_with("\r\n"), "{row}");
    }
}
