//! The console's first page, nodes and policies.

use std::time::Duration;

use axum::http::StatusCode;
use serde_json::json;
use skein_ledger::Phase;

use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{Site, named_policy, policy, simulate};

#[test]
fn the_first_page_says_what_needs_a_person_and_when_the_rest_is_through() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        let browser = Browser::signed_in(&site, &site.token).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until("both wait", |state| state.count(Phase::Approval) == 2).await;
        let page = browser.page("/console").await;
        assert!(page.contains("2 plans wait for an approval") && !page.contains("Nothing needs a person"), "{page}");
        assert!(browser.page("/console/fleet").await.contains("nothing is running"));
        assert_eq!(site.get("/v1/status").await["endsInSeconds"], json!(null));
        site.approve("a").await;
        site.approve("b").await;
        site.until_committed().await;
        assert!(browser.page("/console").await.contains("Nothing needs a person"));
    });
}

#[test]
fn who_sees_no_policy_yet_is_told_what_their_role_lets_them_do_first() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let page = Browser::signed_in(&site, &site.token).await.page("/console").await;
        assert!(page.contains("Make a token") && page.contains("Choose tables"), "{page}");
        site.apply(&policy("")).await;
        for (role, said) in
            [("operator", "Choose tables"), ("approver", "will wait for you"), ("viewer", "the role operator")]
        {
            let page =
                Browser::signed_in(&site, &token(&site, role, &[role], Some("new")).await).await.page("/console").await;
            assert!(page.contains(said) && !page.contains("/console/tokens"), "{role}: {page}");
        }
        assert!(!Browser::signed_in(&site, &site.token).await.page("/console").await.contains("Get started"));
    });
}

#[test]
fn the_first_page_says_why_migrations_are_paused_and_only_of_those_that_one_sees() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until("both wait", |state| state.count(Phase::Approval) == 2).await;
        let browser = Browser::signed_in(&site, &site.token).await;
        browser.act("pause", "a").await;
        browser.act("pause", "b").await;
        let page = browser.page("/console").await;
        for part in ["2 tables are paused", "phase=paused&amp;policy=p&amp;code=BY_REQUEST", "a person asked for it"] {
            assert!(page.contains(part), "{part}: {page}");
        }
        let stranger = Browser::signed_in(&site, &token(&site, "s", &["viewer"], Some("others")).await).await;
        assert!(!stranger.page("/console").await.contains("BY_REQUEST"));
    });
}

#[test]
fn a_policy_says_who_must_approve_its_plans() {
    simulate(async {
        for (approval, said) in [
            ("{ required: true }", "by one approver of team (or an administrator)."),
            (
                "{ by: any, count: 2, notBySubmitter: true }",
                "by 2 approvers of team or of all teams (or administrators), not counting admin.",
            ),
        ] {
            let site = Site::with_tables(&["a"], 1, 1).await;
            site.apply(&policy(&format!("  approval: {approval}"))).await;
            site.until_phase("a", Phase::Approval).await;
            let page = Browser::signed_in(&site, &site.token).await.page("/console/policies/p").await;
            assert!(page.contains("db.a waits for an approval") && page.contains(said), "{page}");
        }
    });
}

#[test]
fn what_nodes_were_busy_with_is_remembered_step_by_step() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        tokio::time::sleep(Duration::from_secs(62)).await;
        let past = site.get("/v1/fleet/history").await;
        let steps = past["at"].as_array().unwrap().len();
        assert!((11..=13).contains(&steps), "{past}");
        assert_eq!((&past["stepSeconds"], &past["nodes"][0]["node"]), (&json!(5), &json!(site.node.id().0)));
        assert_eq!(past["fleet"]["slots"], json!(vec![2.0; steps]));
        assert_eq!(past["nodes"][0]["busy"], json!(vec![0.0; steps]));
        assert_eq!(site.get("/v1/fleet/history?span=hours").await["stepSeconds"], 60);
        let page = Browser::signed_in(&site, &site.token).await.page("/console/fleet?span=minutes").await;
        assert!(page.contains("0 % of the slots were in use on average"), "{page}");
    });
}

#[test]
fn an_administrator_drains_a_node_with_a_button_and_nobody_else_does() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let admin = Browser::signed_in(&site, &site.token).await;
        let path = format!("/console/nodes/{}/drain", site.node.id());
        assert!(admin.page("/console/fleet").await.contains(&path));
        let press = async |browser: &Browser<'_>, cancel: &str| {
            let form = [("csrf", &*browser.csrf().await), ("cancel", cancel), ("reason", "a new disk")];
            browser.send(&path, &form, Some(HOST)).await.status
        };
        let draining = || site.node.read(|state| state.member(site.node.id()).unwrap().draining);
        assert_eq!((press(&admin, "false").await, draining()), (StatusCode::SEE_OTHER, true));
        assert!(admin.page(&format!("/console/nodes/{}", site.node.id())).await.contains("a new disk"));
        assert_eq!((press(&admin, "true").await, draining()), (StatusCode::SEE_OTHER, false));
        for (name, roles, team) in [("op", "operator", None), ("of-a-team", "admin", Some("team"))] {
            let other = Browser::signed_in(&site, &token(&site, name, &[roles], team).await).await;
            assert!(!other.page("/console/fleet").await.contains("/drain"), "{name}");
            assert_eq!((press(&other, "false").await, draining()), (StatusCode::FORBIDDEN, false), "{name}");
        }
        assert_eq!(admin.get("/console/nodes/7").await.status, StatusCode::NOT_FOUND);
    });
}

#[test]
fn policies_are_found_by_name_team_and_label_and_show_who_applied_which_generation() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        for (name, table) in [("first", "a"), ("second", "b")] {
            let of = format!("  source: {{ connection: legacy, include: [db.{table}] }}");
            site.apply(&named_policy(name, &of)).await;
        }
        site.until_committed().await;
        let browser = Browser::signed_in(&site, &site.token).await;
        for (query, found) in
            [("", 2), ("?text=fir&label=", 1), ("?text=TEAM", 2), ("?label=wave%3D3", 2), ("?label=wave%3D4", 0)]
        {
            let page = browser.page(&format!("/console/policies{query}")).await;
            assert_eq!(page.matches("1 of 1 published").count(), found, "{query}: {page}");
        }
        let next = browser.page("/console/policies?limit=1").await;
        assert!(next.contains("rel=\"next\"") && !next.contains(">second<"), "{next}");
        site.apply(&named_policy(
            "first",
            "  source: { connection: legacy, include: [db.a] }\n  run: { priority: 70 }",
        ))
        .await;
        let detail = site.get("/v1/policies/first").await;
        let generations = &detail["generations"];
        assert_eq!((&generations[0]["generation"], &generations[0]["created"]), (&json!(2), &json!(0)), "{detail}");
        assert_eq!((&generations[1]["appliedBy"], &generations[1]["created"]), (&json!("admin"), &json!(1)));
        let page = browser.page("/console/policies/first").await;
        assert!(
            page.contains("/console/policies/first/bundle") && page.contains("/console/reports?policy=first"),
            "{page}"
        );
    });
}

#[test]
fn the_list_of_policies_names_the_conditions_that_wait_for_a_person() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until("all wait", |state| state.count(Phase::Approval) == 3).await;
        site.act("pause", "a").await;
        let page = Browser::signed_in(&site, &site.token).await.page("/console/policies").await;
        for sentence in ["2 plans wait for an approval", "1 table is paused"] {
            assert!(page.contains(&format!("policy=p&amp;state=attention\">{sentence}</a>")), "{page}");
        }
    });
}
