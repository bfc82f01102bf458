//! What the API says of the fleet, of a node that is alone; and how current its answers are.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use serde_json::json;
use skein_ledger::Phase;
use tower::ServiceExt;

use crate::support::company::Company;
use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate};

#[test]
fn a_node_alone_is_a_fleet_of_one_that_leads_itself() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let view = site.get("/v1/fleet").await;
        let id = site.node.id().0;
        assert_eq!((&view["answeredBy"], &view["leader"], &view["quorum"]), (&json!(id), &json!(id), &json!(true)));
        assert_eq!((&view["voters"], view["nodes"].as_array().unwrap().len()), (&json!([id]), 1));
        let node = &view["nodes"][0];
        assert_eq!((&node["standing"], &node["role"], &node["slots"]), (&json!("active"), &json!("leader"), &json!(2)));
        assert_eq!(site.get(&format!("/v1/nodes/{id}")).await["row"], *node);
        let api = site.node.address();
        assert_eq!(site.get(&format!("/v1/nodes/{api}")).await["row"]["node"], id, "an address names it as well");
        for nobody in ["7", "nowhere"] {
            let (status, _) = site.call(Method::GET, &format!("/v1/nodes/{nobody}"), "").await;
            assert_eq!(status, StatusCode::NOT_FOUND, "{nobody}");
        }
        let (status, text) = site.call(Method::POST, "/v1/fleet/tokens", "{}").await;
        assert!(status.is_client_error() || status.is_server_error(), "it has no authority: {text}");
        assert!(text.contains("AUTHORITY_UNAVAILABLE"), "{text}");
    });
}

#[test]
fn a_node_is_drained_and_takes_work_again() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let path = format!("/v1/nodes/{}/drain", site.node.id());
        let row = site.post(&path, json!({ "reason": "a new disk" }).to_string()).await;
        assert_eq!(row["draining"], true);
        let row = site.post(&path, json!({ "cancel": true }).to_string()).await;
        assert_eq!(row["draining"], false);
        site.apply(&policy("")).await;
        site.until_committed().await;
    });
}

#[test]
fn a_drained_node_hands_over_what_waits_for_people() {
    simulate(async {
        let company = Company::of(3).await;
        add_tables(&company.world, &["a", "b", "c", "d", "e", "f"], 1, 1);
        let site = &company.sites[0];
        site.apply(&policy("  approval: { required: true }")).await;
        site.until("everything waits for an approval", |state| state.count(Phase::Approval) == 6).await;
        let drained = site.node.read(|state| state.in_phase(Phase::Approval).next().unwrap().owner);
        site.post(&format!("/v1/nodes/{drained}/drain"), json!({ "reason": "a new disk" }).to_string()).await;
        site.until("it owns nothing", move |state| state.migrations().values().all(|one| one.owner != drained)).await;
    });
}

/// Three voters with the default session, which have had this round trip between them for a while.
async fn distant_company(round_trip_millis: u64) -> Company {
    let company = Company::with(3, |_, config| config.fleet.as_mut().unwrap().session_millis = 5_000).await;
    add_tables(&company.world, &["a", "b", "c"], 1, 1);
    let one_way = Duration::from_millis(round_trip_millis / 2);
    company.fabric.links().set_latency(one_way, one_way);
    tokio::time::sleep(Duration::from_secs(20)).await;
    company
}

#[test]
fn a_fleet_works_with_a_round_trip_that_is_longer_than_a_heartbeat() {
    for round_trip_millis in [350, 600] {
        simulate(async {
            let company = distant_company(round_trip_millis).await;
            company.sites[1].apply(&policy("")).await;
            for site in &company.sites {
                site.until("all are published", |state| state.count(Phase::Committed) == 3).await;
                let view = site.get("/v1/fleet?current=true").await;
                assert_eq!(view["quorum"], true, "{view}");
                assert_eq!(view.get("causes"), None, "{view}");
            }
        });
    }
}

#[test]
fn a_network_that_is_too_slow_for_the_quorum_is_named_until_it_recovers() {
    simulate(async {
        let company = distant_company(1_000).await;
        for site in &company.sites {
            let (status, refusal) = site.call(Method::POST, "/v1/policies", policy("")).await;
            assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{refusal}");
            let trouble = site.get("/v1/status").await["trouble"].to_string();
            let cause = site.get("/v1/fleet").await["causes"].to_string();
            for said in [refusal, trouble, cause] {
                for part in ["the network is too slow", "takes 1000 ms", "the limit is 750 ms", "in one region"] {
                    assert!(said.contains(part), "{part}: {said}");
                }
            }
        }
        company.fabric.links().set_latency(Duration::from_millis(1), Duration::from_millis(1));
        tokio::time::sleep(Duration::from_secs(20)).await;
        company.sites[0].apply(&policy("")).await;
        company.sites[0].until("all are published", |state| state.count(Phase::Committed) == 3).await;
    });
}

#[test]
fn a_policy_is_not_acknowledged_before_it_is_recorded() {
    simulate(async {
        let ground = Ground::new(7);
        add_tables(&ground.world, &["a"], 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        ground.host.storage.crash();
        let (status, text) = site.call(Method::POST, "/v1/policies", policy("")).await;
        assert!(status.is_server_error(), "{status} {text}");
    });
}

#[test]
fn every_answer_says_which_entries_it_has_seen_and_how_old_it_is() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        for path in
            ["/v1/status", "/v1/migrations?limit=1", "/v1/migrations?limit=1&current=true", "/v1/fleet?current=true"]
        {
            let request = Request::builder().uri(path).header("authorization", format!("Bearer {}", site.token));
            let response = site.node.router().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
            assert_eq!(response.status(), StatusCode::OK, "{path}");
            let header = |name: &str| response.headers()[name].to_str().unwrap().parse::<u64>().unwrap();
            let index = site.node.read(|state| state.migrations().len());
            assert!(header("skein-applied-index") > index as u64, "{path}");
            assert_eq!(header("skein-age-millis"), 0, "{path}: a leader is up to date");
        }
        let (status, text) = site.call(Method::GET, "/v1/status?current=maybe", "").await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{text}");
    });
}

#[test]
fn two_looks_at_one_state_have_one_digest() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        site.until_at_rest().await;
        let (one, two) = (site.get("/v1/debug/digest").await, site.get("/v1/debug/digest").await);
        assert_eq!(one, two);
        site.act("rollback", "a").await;
        assert_ne!(site.get("/v1/debug/digest").await["digest"], one["digest"]);
    });
}

#[test]
fn the_migrations_of_a_node_can_be_listed() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        let owner = site.node.id();
        assert_eq!(site.get(&format!("/v1/migrations?owner={owner}")).await["total"], 2);
        assert_eq!(site.get("/v1/migrations?owner=7").await["total"], 0);
    });
}
