//! The end of the demonstration's migration. The table whose writer has not moved is left for the reader.

use std::time::Duration;

use anyhow::{Result, bail};
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_protocol::api::{CutoverDecisionRequest, CutoverRequest, CutoverView, HandoverRequest};
use skein_protocol::consumers::SeenCommits;

use super::in_phase;
use crate::client::Client;
use crate::commands::migrations::cutover::{await_rest, send};
use crate::commands::migrations::tasks::retire::read_results;
use crate::commands::migrations::tasks::{handover, run_tasks};
use crate::output::{self, Tone, counted, counted_as};

const REASON: &str = "a demonstration";
/// That of the demonstration's policy.
const PROBATION: Duration = Duration::from_secs(1);
/// A wave of a real programme is no larger.
const WAVE_TABLES: usize = 500;

/// Requests the cut-over of a wave, and makes each decision that it waits for. One that an earlier run has left goes on.
pub(super) fn cut_over(client: &Client, policy: &str) -> Result<()> {
    let all: Vec<CutoverView> = client.get("/v1/cutovers", &[])?;
    let unfinished = all.into_iter().find(|one| one.policy.0 == policy && !one.step.is_end());
    let Some(mut cutover) = (if unfinished.is_some() { unfinished } else { request(client, policy)? }) else {
        return output::say("No further table is ready to be cut over.\n");
    };
    for table in &cutover.skipped {
        let why = table.problem.as_ref().and_then(|problem| problem.why.split(':').next());
        output::say(&format!("{} has to wait: {}.\n", table.dataset, why.unwrap_or_default()))?;
    }
    cutover = await_rest(client, cutover)?;
    while let Some(decision) = cutover.waits_for {
        let commits = SeenCommits::confirming(&cutover.scans);
        let request = CutoverDecisionRequest { commits, ..CutoverDecisionRequest::new(decision, REASON) };
        cutover = await_rest(client, send(client, cutover.number, &request)?)?;
    }
    if cutover.step != CutoverStep::Done {
        let why = cutover.problem.map_or(cutover.summary, |problem| problem.why);
        bail!("the cut-over has not handed its tables over: {why}\nnext: read the nodes' logs");
    }
    let tables = counted_as(cutover.tables.len() as u64, "table is", "tables are");
    output::say(&format!("{tables} proved once more and cut over to Iceberg.\n"))
}

fn request(client: &Client, policy: &str) -> Result<Option<CutoverView>> {
    let tables = in_phase(client, policy, Phase::Committed)?;
    let left = tables.iter().filter(|row| handover(row).is_none() && !row.is_left_out());
    let request = CutoverRequest {
        migrations: left.map(|row| row.id).take(WAVE_TABLES).collect(),
        dry_run: true,
        skip_blocked: true,
        reason: REASON.to_owned(),
        ..CutoverRequest::default()
    };
    if request.migrations.is_empty() {
        return Ok(None);
    }
    let preview: CutoverView = client.post("/v1/cutovers", &request)?;
    if preview.problem.is_some() {
        return Ok(None);
    }
    let commits = SeenCommits::confirming(&preview.scans);
    client.post("/v1/cutovers", &CutoverRequest { dry_run: false, quick: true, commits, ..request }).map(Some)
}

pub(super) fn retire(client: &Client, policy: &str) -> Result<()> {
    let mut tables = in_phase(client, policy, Phase::Committed)?;
    tables.retain(|row| handover(row).is_some_and(|one| one.retired_at.is_none()));
    if tables.is_empty() {
        return Ok(());
    }
    std::thread::sleep(PROBATION);
    let outcome = run_tasks(client, "/v1/retire", tables, |migrations| HandoverRequest {
        migrations,
        reason: REASON.to_owned(),
    })?;
    if let Some(refused) = outcome.refused.first() {
        bail!("a retirement was refused: {}", refused.problem);
    }
    let sources = read_results(client, &outcome.done)?;
    let bytes = sources.iter().filter(|source| source.withheld.is_empty()).map(|source| source.bytes).sum();
    let retired = counted_as(sources.len() as u64, "old table is", "old tables are");
    output::say_lines(&format!(
        "After a short probation, {retired} retired.\nTheir owners can delete {} later. Skein deletes no source file.\n",
        output::bytes(bytes)
    ))
}

pub(super) fn show_result(client: &Client) -> Result<()> {
    let Some(lake) = client.status(None)?.lake else { return Ok(()) };
    let tables = counted(lake.tables, "Iceberg table");
    output::print("\n")?;
    output::verdict(Tone::Good, &format!("The lake now holds {} in {tables}.", counted(lake.rows, "row")))
}
