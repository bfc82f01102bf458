//! Lists of migrations: filters, counts, orders, saved views, in the API and in the console.

use axum::http::{Method, StatusCode};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{Facets, Filter, SortKey};
use skein_testing::scripted::{Call, Effect, Fault};

use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{DAWN, Ground, Site, add_tables, named_policy, simulate, table};

/// Two teams' policies: of the first all is committed but one table that fails for good, the second's plans wait, one is paused.
pub(crate) async fn company() -> Site {
    let ground = Ground::new(42);
    add_tables(&ground.world, &["a0", "a1", "a2", "a3", "b0", "b1", "b2"], 2, 3);
    let why = Problem::new(Code::CastFailed, "the cast", "Ümlaut is no number", "look at the column");
    ground.world.fault(Fault::always(Call::RunBatch, Effect::Fail(Failure::permanent(why))).of(&table("a3")));
    let site = ground.start(DAWN).await.unwrap();
    let policy = |name: &str, team: &str, wave: &str, spec: &str| {
        let text = named_policy(name, spec).replace("db.*", &format!("db.{name}*"));
        text.replace("owner: team", &format!("owner: {team}")).replace("wave: \"3\"", &format!("wave: {wave:?}"))
    };
    site.apply(&policy("a", "red", "3", "")).await;
    site.apply(&policy("b", "blue", "x,y=z", "  approval: { required: true }")).await;
    site.until_phase("a3", Phase::Quarantined).await;
    site.until_committed_now(&["a0", "a1", "a2"]).await;
    for name in ["b0", "b1", "b2"] {
        site.until_phase(name, Phase::Approval).await;
    }
    site.act("pause", "b2").await;
    site
}

fn datasets(page: &Value) -> Vec<String> {
    page["items"].as_array().unwrap().iter().map(|row| row["dataset"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_facet_says_how_many_a_list_has_when_its_value_is_chosen() {
    simulate(async {
        let site = company().await;
        let mut looked_at = 0;
        for query in [
            "",
            "state=attention",
            "phase=paused,approval",
            "team=red",
            "team=red&phase=approval",
            "policy=a&label=wave%3D3",
            "label=wave%3Dx%5C%2Cy%3Dz",
            "code=CAST_FAILED&text=a3",
            "text=%C3%BCmlaut+number",
            "connection=lake&strategy=copy&team=blue",
        ] {
            let facets = site.get(&format!("/v1/migrations/facets?{query}")).await;
            let facets: Facets = serde_json::from_value(facets).unwrap();
            assert_eq!(site.get(&format!("/v1/migrations?{query}")).await["total"], facets.total, "{query}");
            let pairs = query.split('&').filter(|pair| !pair.is_empty());
            for facet in &facets.facets {
                let others = pairs.clone().filter(|pair| {
                    let name = pair.split('=').next().unwrap();
                    // A state is counted without the phases that are asked for: they are parts of states.
                    name != facet.name.as_str() && !(facet.name.as_str() == "state" && name == "phase")
                });
                let others = others.collect::<Vec<_>>().join("&");
                for value in &facet.values {
                    let one = Filter::default().toggled(facet.name, &value.value).query();
                    let list = site.get(&format!("/v1/migrations?{others}&{one}")).await;
                    assert_eq!(list["total"], value.count, "{query}: {one}");
                    looked_at += 1;
                }
            }
        }
        assert!(looked_at > 60, "{looked_at}");
    });
}

#[test]
fn every_order_is_kept_over_pages_both_ways_while_a_migration_moves_on() {
    simulate(async {
        let site = company().await;
        for key in SortKey::ALL {
            for sign in ["", "-"] {
                let path = format!("/v1/migrations?sort={sign}{}&limit=3", key.as_str());
                let whole = datasets(&site.get(&path.replace("limit=3", "limit=100")).await);
                assert_eq!(whole.len(), 7);
                let (mut paged, mut next) = (Vec::new(), path.clone());
                loop {
                    let page = site.get(&next).await;
                    paged.extend(datasets(&page));
                    let Some(cursor) = page["next"].as_str() else { break };
                    next = format!("{path}&cursor={cursor}");
                }
                assert_eq!(paged, whole, "{path}");
            }
        }
        let first = site.get("/v1/migrations?sort=phase&limit=1").await;
        assert_eq!(datasets(&first), ["db.b0"]);
        site.act("cancel", "b0").await;
        let path = format!("/v1/migrations?sort=phase&limit=100&cursor={}", first["next"].as_str().unwrap());
        let rest = datasets(&site.get(&path).await);
        assert_eq!(rest[0], "db.b1", "nothing is left out because the last one moved: {rest:?}");
        let cursor = first["next"].as_str().unwrap();
        let (status, _) = site.call(Method::GET, &format!("/v1/migrations?sort=size&cursor={cursor}"), "").await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "a cursor belongs to its order");
    });
}

#[test]
fn a_search_wants_every_word_somewhere_in_names_labels_and_problems() {
    simulate(async {
        let site = company().await;
        for (text, expected) in [
            ("db b1", vec!["db.b1"]),
            ("BLUE paused", vec![]),
            ("red number", vec!["db.a3"]),
            ("wave=x,y", vec!["db.b0", "db.b1", "db.b2"]),
            ("cast_failed ÜMLAUT", vec!["db.a3"]),
            ("a test", vec!["db.b2"]),
            ("red blue", vec![]),
        ] {
            let query = Filter { text: Some(text.to_owned()), ..Filter::default() }.query();
            assert_eq!(datasets(&site.get(&format!("/v1/migrations?{query}")).await), expected, "{text}");
        }
        let (status, _) = site.call(Method::GET, "/v1/migrations?text=a+b+c+d+e+f+g+h+i", "").await;
        assert_eq!(status, StatusCode::BAD_REQUEST);
    });
}

#[test]
fn a_view_is_saved_found_by_whom_it_is_for_and_deleted() {
    simulate(async {
        let site = company().await;
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["operator"], Some("red")).await).await;
        let bo = Browser::signed_in(&site, &token(&site, "bo", &["viewer"], Some("red")).await).await;
        let csrf = ann.csrf().await;
        let save = async |name: &str, audience: &str, query: &str| {
            let form = [("csrf", csrf.as_str()), ("name", name), ("audience", audience), ("query", query)];
            ann.send("/console/views", &form, Some(HOST)).await
        };
        let saved = save("what failed", "team:red", "phase=quarantined&sort=-changed&cursor=").await;
        assert_eq!(saved.headers["location"], "/console/migrations?phase=quarantined&sort=-changed");
        assert_eq!(save("mine", "own", "text=a1").await.status, StatusCode::SEE_OTHER);
        for (audience, query, status) in [
            ("team:blue", "", StatusCode::FORBIDDEN),
            ("all", "", StatusCode::FORBIDDEN),
            ("me", "", StatusCode::BAD_REQUEST),
            ("own", "colour=red", StatusCode::BAD_REQUEST),
        ] {
            assert_eq!(save("x", audience, query).await.status, status, "{audience} {query}");
        }
        let (hers, his) = (ann.page("/console/migrations").await, bo.page("/console/migrations").await);
        assert!(hers.contains(">what failed<") && hers.contains(">mine<"), "{hers}");
        assert!(his.contains(">what failed<") && !his.contains(">mine<") && !his.contains("/delete\""), "{his}");
        let views = site.get("/v1/views").await;
        assert_eq!((views.as_array().unwrap().len(), &views[0]["savedBy"]), (1, &json!("ann")), "{views}");
        let path = format!("/console/views/{}/delete", views[0]["id"]);
        let his_csrf = bo.csrf().await;
        let refused = bo.send(&path, &[("csrf", &his_csrf), ("query", "")], Some(HOST)).await;
        assert_eq!(refused.status, StatusCode::FORBIDDEN);
        let deleted = ann.send(&path, &[("csrf", &csrf), ("query", "team=red")], Some(HOST)).await;
        assert_eq!(deleted.headers["location"], "/console/migrations?team=red");
        assert_eq!(site.get("/v1/views").await, json!([]));
    });
}

#[test]
fn the_page_has_tabs_counts_removable_filters_and_sorted_columns() {
    simulate(async {
        let site = company().await;
        let browser = Browser::signed_in(&site, &site.token).await;
        let page = browser.page("/console/migrations?phase=paused,approval&team=blue&sort=-changed&limit=2").await;
        for part in [
            "3 migrations<",
            "href=\"/console/migrations?phase=approval&amp;team=blue&amp;sort=-changed&amp;limit=2\"",
            "aria-sort=\"descending\"",
            "href=\"/console/migrations?phase=paused%2Capproval&amp;team=blue&amp;sort=changed&amp;limit=2\"",
            "rel=\"next\"",
            "Label wave",
            ">x,y=z<",
            "all 3 that match",
        ] {
            assert!(page.contains(part), "{part}: {page}");
        }
        let empty = browser.page("/console/migrations?team=nobody").await;
        assert!(empty.contains("No migrations match") && empty.contains("Remove filter "), "{empty}");
    });
}
