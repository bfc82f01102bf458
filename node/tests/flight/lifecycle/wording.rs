//! No decision depends on how a note, a problem or a history entry is worded.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_ledger::{Phase, State};
use skein_model::inspection::Inspection;
use skein_model::loss::LossKind;
use skein_model::note::{NoteKind, TimestampNote};
use skein_model::omission::Omission;
use skein_model::problem::{Problem, ProblemKind};
use skein_model::types::DataType;
use skein_model::wording::{PLACEHOLDER, Placeholders};
use tokio::time::sleep;

use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate, table};

const A_WHILE: Duration = Duration::from_secs(300);
/// The table has no column to rename, so it is quarantined.
const RULES: &str = "  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 1s, require: [] }\n  \
                     schema: { rename: [{ from: warehouse, to: depot }] }\n  accept: [missingColumns]";

/// The decisions on the way of one table.
#[derive(Debug, PartialEq)]
struct Decisions {
    refusal: Option<ProblemKind>,
    /// The change that the agent proposes for that refusal.
    fix: Value,
    /// The state of each item of the readiness, by its key.
    readiness: Value,
    /// How many things the retirement finds only in the source.
    only_in_source: usize,
    /// The commands that the retirement allows.
    commands: Value,
    /// The phase and the event's name of each entry, in the histories of all generations.
    course: Vec<(Phase, String)>,
}

/// The sentences that were rendered on that way.
#[derive(Debug, Default)]
struct Sentences {
    notes: Vec<String>,
    problems: Vec<String>,
    history: Vec<String>,
}

impl Sentences {
    fn add_problem(&mut self, problem: &Problem) {
        self.problems.extend([&problem.what, &problem.why, &problem.next].map(String::clone));
    }
}

/// Gives the source a column that Hive hides, and timestamps that Spark wrote.
fn with_findings(inspection: &mut Inspection) {
    let column = inspection.columns.iter_mut().find(|column| column.name == "name").unwrap();
    column.data_type = DataType::Timestamp;
    let hidden = Omission::missing_column("fax", "Hive does not show it").losing(LossKind::MissingColumns);
    inspection.omissions.add(hidden.clone());
    inspection.notes.push(NoteKind::Omission(hidden));
    inspection.notes.push(TimestampNote::SparkInstants { columns: vec!["name".to_owned()] });
}

async fn post(site: &Site, path: &str, body: Value) {
    site.post(path, body.to_string()).await;
    sleep(A_WHILE).await;
}

fn problem(site: &Site) -> Problem {
    site.look("a", |migration| migration.problem.as_deref().unwrap().clone())
}

fn event_name(event: &HistoryEvent) -> String {
    match json!(event) {
        Value::Object(variant) => variant.keys().cloned().collect(),
        unit => unit.as_str().unwrap().to_owned(),
    }
}

/// The entries of all histories, in the order in which they were recorded.
fn history(state: &State) -> Vec<(Phase, HistoryEvent, String)> {
    let mut migrations: Vec<_> = state.migrations().values().collect();
    migrations.sort_by_key(|migration| migration.generation);
    let items = migrations.into_iter().flat_map(|migration| &migration.history);
    items.map(|item| (item.phase, item.event().unwrap(), item.what.clone())).collect()
}

async fn from_plan_to_retirement() -> (Decisions, Sentences) {
    let mut ground = Ground::new(7);
    ground.config.agent.background = true;
    add_tables(&ground.world, &["a"], 2, 5);
    ground.world.amend_inspections(&table("a"), with_findings);
    ground.world.allow_scans();
    let site = ground.start(DAWN).await.unwrap();
    let mut sentences = Sentences::default();

    site.apply(&policy(RULES)).await;
    site.until_phase("a", Phase::Quarantined).await;
    let refusal = problem(&site);
    sentences.add_problem(&refusal);
    site.until("the agent proposes a fix", |state| !state.proposals().is_empty()).await;
    let proposal = format!("/v1/proposals/{}", site.get("/v1/proposals").await[0]["number"]);
    let fix = site.get(&proposal).await["body"]["change"].clone();
    post(&site, &format!("{proposal}/accept"), json!({})).await;
    site.until_phase("a", Phase::Committed).await;
    let plan = site.get("/v1/migrations/db.a/plan").await;
    sentences.notes = serde_json::from_value(plan["planned"]["ready"]["notes"].clone()).unwrap();

    site.act("pause", "a").await;
    sentences.add_problem(&problem(&site));
    site.world.grow(&table("a"), &[100]);
    site.act("resume", "a").await;
    sleep(A_WHILE).await;
    site.assert_whole("a");

    let items = site.get("/v1/migrations/db.a/readiness").await;
    let state_of = |item: &Value| (item["key"].as_str().unwrap().to_owned(), item["state"].clone());
    let readiness = items.as_array().unwrap().iter().map(state_of).collect();

    let ids = json!({ "migrations": [site.id("a")] });
    post(&site, "/v1/cutovers", ids.clone()).await;
    post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
    post(&site, "/v1/retire", ids).await;
    let retirement = site.get("/v1/migrations/db.a/retirement").await;
    assert!(retirement["retiredAt"].is_u64(), "{retirement:#}");
    site.assert_whole("a");

    let entries = site.node.read(history);
    let was_resumed =
        |event: &HistoryEvent| matches!(event, HistoryEvent::Requested { outcome: RequestOutcome::Resumed, .. });
    assert!(entries.iter().any(|(_, event, _)| was_resumed(event)));
    sentences.history = entries.iter().map(|(_, _, sentence)| sentence.clone()).collect();
    let decisions = Decisions {
        refusal: refusal.kind(),
        fix,
        readiness,
        only_in_source: retirement["onlyInSource"].as_array().unwrap().len(),
        commands: retirement["commands"].clone(),
        course: entries.iter().map(|(phase, event, _)| (*phase, event_name(event))).collect(),
    };
    (decisions, sentences)
}

#[test]
fn a_table_goes_from_plan_to_retirement_with_the_same_decisions_when_every_sentence_is_a_placeholder() {
    let (decided, worded) = simulate(from_plan_to_retirement());
    let (decided_blindly, replaced) = {
        let _placeholders = Placeholders::on_this_thread();
        simulate(from_plan_to_retirement())
    };
    assert_eq!(decided_blindly, decided);

    for (worded, replaced) in
        [(worded.notes, replaced.notes), (worded.problems, replaced.problems), (worded.history, replaced.history)]
    {
        assert!(!worded.is_empty() && worded.iter().all(|sentence| !sentence.contains(PLACEHOLDER)), "{worded:#?}");
        assert_eq!(replaced, vec![PLACEHOLDER; worded.len()]);
    }

    // Each situation has really come up.
    let lacking = ProblemKind::RuleLacksColumn { rule: "rename".to_owned(), column: "warehouse".to_owned() };
    assert_eq!(decided.refusal, Some(lacking));
    assert_eq!(decided.fix["edits"], json!([{ "op": "skip", "rule": "rename", "column": "warehouse" }]));
    assert_eq!(decided.readiness["timestamps"], "open");
    assert!(decided.only_in_source > 0);
    for event in ["refused", "published", "handedOver", "retired"] {
        assert!(decided.course.iter().any(|(_, name)| name == event), "{event}: {:?}", decided.course);
    }
}
