//! The client of the trials that revert a cut-over of three tables with kept names.
//!
//! Table `t` has no writes, `u` has a late write that Skein copied and a row of its new writers, and `v` has such a row alone.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use skein_ledger::cutover::{Cutover, CutoverStep};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::TableName;
use skein_testing::scripted::{Call, Change, ForeignCommit, Hold, Recipe, World};

use super::scenario::Scenario;
use super::site::{Client, Site};

/// A trial that takes longer hangs; virtual time.
const ENDS_WITHIN: Duration = Duration::from_secs(180);
const NAMES: [&str; 3] = ["t", "u", "v"];
const POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: p, owner: team }\nspec:\n  \
    source: { connection: legacy, include: [\"db.*\"] }\n  target: { connection: lake, name: \"new.{table}\" }\n  \
    approval: { required: false }\n  follow: { every: 1h }\n  cutover: { require: [], quiet: 1s, rename: true }\n";

/// What the client has done to the world, which no crash of the node undoes.
#[derive(Default)]
pub(super) struct Writes {
    has_written_late: bool,
    has_written: bool,
    /// Keeps the revert from committing to `v` until a job has overtaken it.
    hold: Option<Hold>,
    /// Whether a refused table was seen beside tables that were back.
    has_seen_split: bool,
}

fn source(name: &str) -> TableName {
    TableName::new("db", name)
}

fn target(name: &str) -> TableName {
    TableName::new("new", name)
}

pub(super) fn add_tables(world: &World) {
    for name in NAMES {
        world.add_partitioned(&source(name), &[vec![1, 2], vec![10, 11]], 2);
        world.expect(&target(name), &source(name), Recipe::default());
    }
}

/// What is wrong at the end, when every table must be back and equal its source.
pub(super) fn judge(scenario: Scenario, world: &World, writes: &Writes) -> Vec<String> {
    let mut failures = Vec::new();
    for name in NAMES {
        if world.renames(&source(name), &target(name)) != (false, false) || !world.is_in_step(&target(name)) {
            failures.push(format!("{name} lacks its own name, or differs from its source"));
        }
        let tags = world.tags(&target(name)).into_iter().filter(|tag| tag.starts_with("skein-reverted-")).count();
        if tags != usize::from(name != "t") {
            failures.push(format!("{name} has {tags} tags of writes that were given up"));
        }
    }
    if scenario == Scenario::Overtaken && !writes.has_seen_split {
        failures.push("a write after the request was given up unseen".to_owned());
    }
    failures
}

/// Whenever the tables are on different sides, the cut-over must name each one that is not back.
fn check_status(state: &State, cutover: &Cutover) -> Result<()> {
    let open: Vec<&Migration> = cutover.migrations(state).filter(|table| table.handover().is_some()).collect();
    if cutover.began.contains_key(&CutoverStep::Done) && (1..NAMES.len()).contains(&open.len()) {
        let warning = cutover.revert_warning(state).context("the cut-over is split, and does not say so")?;
        ensure!(open.iter().all(|table| warning.contains(&table.dataset.to_string())), "{warning}");
    }
    Ok(())
}

impl Site {
    /// Takes the client's next step. Returns whether all is over.
    pub(super) async fn revert(&self, client: &mut Client<'_>) -> Result<bool> {
        let (tables, step) = self.node.read(|state| {
            let cutover = state.cutovers().get(&1);
            cutover.map_or(Ok(()), |cutover| check_status(state, cutover))?;
            anyhow::Ok((Vec::from_iter(state.migrations().values().cloned()), cutover.map(|cutover| cutover.step)))
        })?;
        let ids = Vec::from_iter(tables.iter().map(|table| table.id));
        let is_idle = tables.iter().all(|table| table.step() == Phase::Committed && table.task().is_none());
        let stopped = tables.iter().find(|table| table.phase.is_stopped()).map(|table| &table.problem);
        ensure!(stopped.is_none(), "a table needs a person: {stopped:?}");
        let tasks = Vec::from_iter(tables.iter().map(|table| (table.step(), table.task())));
        ensure!(client.world.now() < ENDS_WITHIN, "the cut-over hangs at {step:?}, with {tasks:?}");
        let writes = &mut client.writes;
        let (path, body) = match step {
            None if tables.is_empty() => return self.post("/v1/policies", POLICY.to_owned()).await.map(|_| false),
            Some(CutoverStep::Revert) if writes.hold.is_some() => {
                ensure!(client.world.commit(&target("v"), ForeignCommit::Insert), "v is gone");
                writes.hold.take().into_iter().for_each(Hold::release);
                return Ok(false);
            }
            _ if !is_idle => return Ok(false),
            None => ("/v1/cutovers", json!({ "migrations": ids, "ignoreWriters": true })),
            Some(CutoverStep::Stop) => {
                ("/v1/cutovers/1/decision", json!({ "decision": "confirm", "ignoreWriters": true }))
            }
            Some(CutoverStep::Done) if tables.iter().all(Migration::is_back) => return Ok(true),
            Some(CutoverStep::Done) if !writes.has_written_late => {
                writes.has_written_late = true;
                client.world.change(&source("u"), &Change::Append(vec![77]));
                let late = tables.iter().find(|table| table.dataset == source("u")).context("u has no migration")?;
                ("/v1/late", json!({ "migrations": [late.id] }))
            }
            Some(CutoverStep::Done) if !writes.has_written => {
                writes.has_written = true;
                for name in ["u", "v"] {
                    ensure!(client.world.commit(&source(name), ForeignCommit::Insert), "{name} has not taken its name");
                }
                if client.scenario == Scenario::Overtaken {
                    writes.hold = Some(client.world.hold(Call::Replace, Some(&target("v"))));
                }
                return Ok(false);
            }
            Some(CutoverStep::Revert) if tables.iter().any(|table| table.revert_problem().is_some()) => {
                let Some(status) = self.get("/v1/cutovers/1").await? else { return Ok(false) };
                let summary = status["summary"].as_str().unwrap_or_default();
                ensure!(summary.ends_with("must stay stopped, because 1 table is not back: db.v"), "{summary}");
                ensure!(
                    client.world.renames(&source("v"), &target("v")) == (true, true),
                    "v has lost its writers' name"
                );
                writes.has_seen_split = true;
                return self.give_up(client, json!(ids)).await;
            }
            Some(CutoverStep::Done) => return self.give_up(client, json!(ids)).await,
            Some(_) => return Ok(false),
        };
        self.post(path, body.to_string()).await.map(|_| false)
    }

    async fn give_up(&self, client: &Client<'_>, ids: Value) -> Result<bool> {
        let dry_run = json!({ "migrations": ids, "dryRun": true });
        if let Some(shown) = self.post("/v1/revert", dry_run.to_string()).await? {
            client.trip.arm();
            self.post("/v1/revert", json!({ "migrations": ids, "giveUp": shown["giveUp"] }).to_string()).await?;
        }
        Ok(false)
    }
}
