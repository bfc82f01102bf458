//! The quarantine by its causes: alike failures are one thing, to be replayed or discarded together.

use axum::http::StatusCode;
use serde_json::json;
use skein_ledger::Phase;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_testing::scripted::{Call, Effect, Fault};

use crate::support::browser::{Answer, Browser, HOST, token};
use crate::support::site::{Site, policy, simulate, table};

/// Three tables that fail of a full disk, each at another file, and one of something else.
async fn failed() -> Site {
    let tables = ["a", "b", "c", "other"];
    let site = Site::with_tables(&tables, 1, 3).await;
    for (number, name) in tables.into_iter().enumerate() {
        let (code, why) = match name {
            "other" => (Code::CastFailed, "the value is no int".to_owned()),
            _ => (Code::DiskFull, format!("/lake/db/{name}/part-{number}.parquet: no space is left")),
        };
        let failure = Failure::permanent(Problem::new(code, format!("batch of {name}"), why, "make room, then retry"));
        site.world.fault(Fault::always(Call::RunBatch, Effect::Fail(failure)).of(&table(name)));
    }
    site.apply(&policy("")).await;
    site.until("all are in quarantine", |state| state.count(Phase::Quarantined) == tables.len()).await;
    site
}

async fn send(browser: &Browser<'_>, verb: &str, cause: &str, count: &str) -> Answer {
    let form =
        [("csrf", &*browser.csrf().await), ("verb", verb), ("cause", cause), ("count", count), ("reason", "more room")];
    browser.send("/console/quarantine", &form, Some(HOST)).await
}

#[test]
fn alike_failures_are_one_line_and_are_replayed_together() {
    simulate(async {
        let site = failed().await;
        let causes = site.get("/v1/quarantine/causes").await;
        let said: Vec<_> = causes.as_array().unwrap().iter().map(|cause| (&cause["code"], &cause["count"])).collect();
        assert_eq!(said, [(&json!("DISK_FULL"), &json!(3)), (&json!("CAST_FAILED"), &json!(1))]);
        assert_eq!((&causes[0]["why"], &causes[0]["policies"]), (&json!("…: no space is left"), &json!({ "p": 3 })));
        let key = causes[0]["key"].as_str().unwrap();
        assert_eq!(site.get(&format!("/v1/quarantine?cause={key}")).await["total"], 3);

        let browser = Browser::signed_in(&site, &token(&site, "ann", &["operator"], Some("team")).await).await;
        let page = browser.page("/console/quarantine").await;
        assert!(page.contains("4 migrations failed permanently, of 2 causes"), "{page}");
        assert!(page.contains("Retry all 3") && page.contains("make room, then retry"), "{page}");
        site.world.heal();
        let done = send(&browser, "replay-all", key, "3").await;
        assert!(done.text.contains("Accepted for 3 of 3"), "{}", done.text);
        site.until_committed_now(&["a", "b", "c"]).await;
        assert_eq!(site.phase("other"), Phase::Quarantined);
        assert!(site.history("a").iter().any(|line| line.contains("more room")));
    });
}

#[test]
fn no_more_is_discarded_than_the_page_counted_and_nothing_by_who_may_not() {
    simulate(async {
        let site = failed().await;
        let causes = site.get("/v1/quarantine/causes").await;
        let key = causes[0]["key"].as_str().unwrap();
        let viewer = Browser::signed_in(&site, &token(&site, "v", &["viewer"], None).await).await;
        assert!(!viewer.page("/console/quarantine").await.contains("name=\"verb\""));
        assert_eq!(send(&viewer, "discard-all", key, "3").await.status, StatusCode::FORBIDDEN);
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["operator"], Some("team")).await).await;
        for (verb, cause, count) in
            [("discard-all", key, "2"), ("discard-all", "", "3"), ("discard", key, "3"), ("explode", key, "3")]
        {
            let answer = send(&ann, verb, cause, count).await;
            assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{verb} {cause} {count}: {}", answer.text);
        }
        assert_eq!(site.node.read(|state| state.count(Phase::Quarantined)), 4);
        assert!(send(&ann, "discard-all", key, "3").await.text.contains("Accepted for 3 of 3"));
        assert_eq!(site.node.read(|state| (state.count(Phase::Quarantined), state.count(Phase::Cancelled))), (1, 3));
    });
}
