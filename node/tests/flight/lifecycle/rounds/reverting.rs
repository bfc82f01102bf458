//! Reverts of several tables in virtual time: the console's form, and writes that overtake a request.

use axum::http::Method;
use serde_json::{Value, json};
use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::cutover::CutoverStep;
use skein_ledger::tasks::Task;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_testing::scripted::{Call, Effect, Fault, ForeignCommit, LEGACY};

use super::record::cut_over;
use crate::support::browser::{Browser, HOST};
use crate::support::site::{DAWN, Ground, Site, policy, simulate, table};

async fn handed_over() -> Site {
    let site = Site::with_tables(&["a", "b"], 1, 2).await;
    site.apply(&policy("")).await;
    site.until_committed().await;
    cut_over(&site, 1, "confirm").await;
    site
}

fn are_back(site: &Site) -> [bool; 2] {
    ["a", "b"].map(|name| site.look(name, Migration::is_back))
}

fn rows(site: &Site, name: &str) -> usize {
    site.world.read(&table(name)).unwrap().rows.len()
}

async fn until_ended(site: &Site) {
    site.until("the revert has ended", |state| state.cutovers()[&1].step.is_end()).await;
}

/// Requests the revert of both tables, and writes to some before the catalog is changed.
async fn overtake(site: &Site, written: &[&str]) {
    let mut hold = site.world.hold(Call::Replace, None);
    site.post("/v1/revert", json!({ "migrations": [site.id("a"), site.id("b")] }).to_string()).await;
    hold.entered(1).await;
    written.iter().for_each(|name| assert!(site.world.commit(&table(name), ForeignCommit::Insert)));
    hold.release();
}

#[test]
fn the_console_reverts_the_whole_cutover_once_the_shown_writes_are_given_up() {
    simulate(async {
        let site = handed_over().await;
        let proved = rows(&site, "b");
        site.world.commit(&table("a"), ForeignCommit::Compact);
        site.world.commit(&table("b"), ForeignCommit::Insert);
        let browser = Browser::signed_in(&site, &site.token).await;
        let (csrf, id) = (browser.csrf().await, site.id("a").to_string());
        let form = [("csrf", csrf.as_str()), ("verb", "revert"), ("chosen", id.as_str())];
        let question = browser.press("/console/act", &form, Some(HOST)).await.text;
        assert!(question.contains("Give up the changes to 1 table in 1 partition (1 row written)."), "{question}");
        browser.send("/console/act", &form, Some(HOST)).await;
        assert!(site.look("a", |table| table.revert_order().is_none()), "the box was not ticked");
        assert_eq!(are_back(&site), [false, false]);

        let code = question.split("name=\"giveUp\" value=\"").nth(1).unwrap().split('"').next().unwrap();
        browser.send("/console/act", &[&form[..], &[("giveUp", code)]].concat(), Some(HOST)).await;
        until_ended(&site).await;
        assert_eq!(are_back(&site), [true, true]);
        assert_eq!(rows(&site, "b"), proved);
        let history = site.get("/v1/migrations/db.b").await.to_string();
        assert!(history.contains("given up, with 1 row, which stay under the tag skein-reverted-"), "{history}");
    });
}

#[test]
fn a_table_that_is_written_during_the_revert_holds_the_writers_until_it_is_left_out() {
    simulate(async {
        let site = handed_over().await;
        overtake(&site, &["b"]).await;
        let (a, b) = (site.id("a"), site.id("b"));
        site.until("b is refused", |state| {
            state.migration(a).unwrap().is_back() && state.migration(b).unwrap().revert_problem().is_some()
        })
        .await;
        for path in ["/v1/cutovers", "/v1/inbox", "/v1/status"] {
            let shown = site.get(path).await.to_string();
            assert!(shown.contains("must stay stopped, because 1 table is not back: db.b"), "{path}: {shown}");
        }
        let (status, text) = site.call(Method::POST, "/v1/revert", json!({ "migrations": [a] }).to_string()).await;
        assert!(status.is_client_error() && text.contains("db.b would stay cut over"), "{text}");
        site.post("/v1/revert", json!({ "migrations": [a], "others": "stay" }).to_string()).await;
        until_ended(&site).await;
        assert_eq!(site.get("/v1/cutovers/1").await["step"], "partly_reverted");
        assert_eq!(rows(&site, "b"), rows(&site, "a") + 1, "its row stays");
    });
}

#[test]
fn a_revert_that_every_table_refuses_ends_with_all_of_them_cut_over() {
    simulate(async {
        let site = handed_over().await;
        overtake(&site, &["a", "b"]).await;
        until_ended(&site).await;
        assert_eq!(are_back(&site), [false, false]);
        let shown: Value = site.get("/v1/cutovers/1").await;
        assert_eq!(shown["step"], "done");
    });
}

async fn until_step(site: &Site, number: u64, step: CutoverStep) {
    site.until(step.name(), |state| state.cutovers()[&number].step == step).await;
}

async fn confirm(site: &Site, number: u64) {
    site.post(&format!("/v1/cutovers/{number}/decision"), json!({ "decision": "confirm" }).to_string()).await;
}

#[test]
fn a_cutover_shows_the_table_of_another_that_its_revert_waits_for_and_can_leave_it_out() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 2).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        let (a, b) = (site.id("a"), site.id("b"));
        for (number, id) in [(1, a), (2, b)] {
            site.post("/v1/cutovers", json!({ "migrations": [id] }).to_string()).await;
            until_step(&site, number, CutoverStep::Stop).await;
            confirm(&site, number).await;
            until_step(&site, number, CutoverStep::Done).await;
        }
        overtake(&site, &["b"]).await;
        site.until("b is refused", |state| {
            state.migration(a).unwrap().is_back() && state.migration(b).unwrap().revert_problem().is_some()
        })
        .await;
        let shown = site.get("/v1/cutovers/1").await;
        assert_eq!(shown["step"], "revert");
        assert_eq!(shown["tables"][1]["problem"]["code"], "TARGET_MODIFIED", "{shown:#}");

        site.post("/v1/revert", json!({ "migrations": [a], "others": "stay" }).to_string()).await;
        for number in [1, 2] {
            until_step(&site, number, CutoverStep::Done).await;
        }
        assert_eq!(are_back(&site), [true, false]);
    });
}

/// Requests a cut-over that renames both tables. No command can run on this node.
async fn renaming(stop: &str) -> Site {
    let mut ground = Ground::new(7);
    let cutover = Some(CutoverRights { rename: true, command: vec!["/writers".to_owned()], drop: false });
    ground.config.connection_rules.insert(LEGACY.into(), ConnectionRules { cutover, ..ConnectionRules::default() });
    for name in ["a", "b"] {
        ground.world.add_table(&table(name), &[vec![1, 2]]);
        ground.world.expect(&TableName::new("new", name), &table(name), Default::default());
    }
    let site = ground.start(DAWN).await.unwrap();
    let policy = policy(&format!("  cutover: {{ quiet: 1s, rename: true, require: []{stop} }}"));
    site.apply(&policy.replace("connection: lake", r#"connection: lake, name: "new.{table}""#)).await;
    site.until_committed().await;
    site.post("/v1/cutovers", json!({ "migrations": [site.id("a"), site.id("b")] }).to_string()).await;
    until_step(&site, 1, CutoverStep::Stop).await;
    site
}

#[test]
fn a_failed_hand_over_whose_revert_is_refused_stays_open_until_it_is_repeated() {
    simulate(async {
        let site = renaming("").await;
        let (a, b) = (site.id("a"), site.id("b"));
        confirm(&site, 1).await;
        until_step(&site, 1, CutoverStep::HandOver).await;
        let problem = Problem::new(Code::CutoverFailed, "the swap", "a right is missing", "grant it");
        for name in ["a", "b"] {
            let refusal = Effect::Fail(Failure::permanent(problem.clone()));
            site.world.fault(Fault::always(Call::Replace, refusal).of(&table(name)));
        }
        site.until("both have failed", |state| state.migrations().values().all(|table| table.problem.is_some())).await;
        let both = json!({ "migrations": [a, b] }).to_string();
        site.post("/v1/revert", both.clone()).await;
        site.until("both are refused", |state| state.migrations().values().all(|table| table.task().is_none())).await;
        assert_eq!(site.node.read(|state| state.cutovers()[&1].after_revert(state)), None);
        let shown = site.get("/v1/cutovers/1").await;
        assert!(shown["summary"].as_str().unwrap().contains("2 tables are not back"), "{shown:#}");

        let split = json!({ "migrations": [a], "others": "stay", "dryRun": true });
        let preview = site.post("/v1/revert", split.to_string()).await;
        assert!(preview["problem"]["why"].as_str().unwrap().contains("cannot stay cut over"), "{preview:#}");

        site.world.heal();
        site.post("/v1/revert", both).await;
        until_ended(&site).await;
        assert_eq!(site.node.violations(), []);
        assert_eq!(are_back(&site), [true, true]);
    });
}

/// Requests the revert of `a` as releases before format 11 did.
async fn request_without_order(site: &Site) {
    let entry = Entry::TaskRequested { migrations: vec![site.id("a")], task: Task::Revert, reason: String::new() };
    site.node.ledger().propose(entry, "ann").await.unwrap();
}

#[test]
fn a_revert_of_an_earlier_release_finishes() {
    simulate(async {
        let site = renaming("").await;
        confirm(&site, 1).await;
        until_ended(&site).await;
        request_without_order(&site).await;
        let a = site.id("a");
        site.until("its task has ended", |state| state.migration(a).unwrap().task().is_none()).await;
        assert_eq!(are_back(&site), [true, false]);
    });
}

#[test]
fn a_revert_of_any_release_waits_for_the_command_that_moves_the_writers_back() {
    simulate(async {
        let site = renaming(", stop: command").await;
        let until_failed = async |step| {
            until_step(&site, 1, step).await;
            site.until("the command has failed", |state| state.cutovers()[&1].problem.is_some()).await;
        };
        for step in [CutoverStep::Stop, CutoverStep::Switch] {
            until_failed(step).await;
            confirm(&site, 1).await;
        }
        site.post("/v1/revert", json!({ "migrations": [site.id("b")], "others": "stay" }).to_string()).await;
        until_failed(CutoverStep::SwitchBack).await;
        let shown = site.get("/v1/cutovers/1").await;
        assert!(shown["summary"].as_str().unwrap().ends_with("the writers were moved back"), "{shown:#}");
        confirm(&site, 1).await;

        request_without_order(&site).await;
        let a = site.id("a");
        site.until("a has a problem", |state| state.migration(a).unwrap().problem.is_some()).await;
        let problem = site.look("a", |table| table.problem.clone()).unwrap();
        assert!(problem.why.contains("no cutover.command"), "{problem}");
    });
}
