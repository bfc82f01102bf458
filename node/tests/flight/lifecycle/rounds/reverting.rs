//! Reverts of several tables in virtual time: the console's form, and writes that overtake a request.

use axum::http::Method;
use serde_json::{Value, json};
use skein_ledger::Migration;
use skein_testing::scripted::{Call, ForeignCommit};

use super::record::cut_over;
use crate::support::browser::{Browser, HOST};
use crate::support::site::{Site, policy, simulate, table};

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
        assert!(question.contains("Give up 1 row in 1 partition of 1 table"), "{question}");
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
