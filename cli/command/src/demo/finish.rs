//! The end of the demonstration's migration. The table whose writer has not moved is left for the reader.

use std::time::Duration;

use anyhow::{Result, bail};
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_protocol::api::{CutoverDecisionRequest, CutoverRequest, CutoverView, HandoverRequest};
use skein_protocol::programme::ProgrammeOverview;

use super::in_phase;
use crate::client::Client;
use crate::commands::migrations::lifecycle::cutover::await_rest;
use crate::commands::migrations::lifecycle::retire::read_advice;
use crate::commands::migrations::lifecycle::{handover, run_tasks};
use crate::output::{self, counted};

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
        return output::say("no further table is ready\n");
    };
    for table in &cutover.skipped {
        let why = table.problem.as_ref().and_then(|problem| problem.why.split(':').next());
        output::say(&format!("left out: {} ({})\n", table.dataset, why.unwrap_or_default()))?;
    }
    cutover = await_rest(client, cutover)?;
    while let Some(decision) = cutover.waits_for {
        let request = CutoverDecisionRequest { decision, reason: REASON.to_owned() };
        cutover = await_rest(client, client.post(&format!("/v1/cutovers/{}/decision", cutover.number), &request)?)?;
    }
    if cutover.step != CutoverStep::Done {
        let why = cutover.problem.map_or(cutover.summary, |problem| problem.why);
        bail!("the cut-over has not handed its tables over: {why}\nnext: read the nodes' logs");
    }
    output::say(&format!(
        "{} proved and {}\n",
        counted(cutover.tables.len() as u64, "table is", "tables are"),
        cutover.summary
    ))
}

fn request(client: &Client, policy: &str) -> Result<Option<CutoverView>> {
    let tables = in_phase(client, policy, Phase::Committed)?;
    let left = tables.iter().filter(|row| handover(row).is_none() && !row.is_left_out());
    let request = CutoverRequest {
        migrations: left.map(|row| row.id).take(WAVE_TABLES).collect(),
        dry_run: true,
        ignore_writers: false,
        skip_blocked: true,
        reason: REASON.to_owned(),
    };
    if request.migrations.is_empty() || client.post::<CutoverView>("/v1/cutovers", &request)?.problem.is_some() {
        return Ok(None);
    }
    client.post("/v1/cutovers", &CutoverRequest { dry_run: false, ..request }).map(Some)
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
    let sources = read_advice(client, &outcome.done)?;
    let bytes = sources.iter().filter(|source| source.withheld.is_empty()).map(|source| source.bytes).sum();
    let retired = counted(sources.len() as u64, "source is", "sources are");
    output::say(&format!(
        "{retired} retired; {} can be set aside now and deleted later, and Skein deletes no file\n",
        output::bytes(bytes)
    ))
}

pub(super) fn show_programme(client: &Client) -> Result<()> {
    let programme: ProgrammeOverview = client.get("/v1/programme", &[])?;
    let stages: Vec<String> =
        programme.all.stages.iter().map(|one| format!("{} {}", output::number(one.tables), one.stage.name())).collect();
    output::say(&format!("the programme: {}\n", stages.join(", ")))
}
