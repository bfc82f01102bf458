//! Sessions of an identity provider: what opens one, what it allows, and when it ends.

mod provider;

use std::time::Duration;

use axum::http::{Method, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use ring::signature::KeyPair;
use serde_json::{Value, json};
use skein_console::{Needs, places};
use skein_ledger::Phase;
use skein_ledger::access::{Permission, Role};
use tokio::time::sleep;

use crate::support::browser::{Browser, HOST};
use crate::support::company::Company;
use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate};
use provider::{Attempt, ISSUER, Provider, configure, key, signed, unsigned};

async fn started() -> (Ground, Site) {
    let mut ground = Ground::new(3);
    configure(&mut ground.config);
    add_tables(&ground.world, &["a"], 1, 1);
    let site = ground.start(DAWN).await.unwrap();
    (ground, site)
}

async fn is_open(site: &Site, token: &str) -> bool {
    site.get_as(token, "/v1/whoami").await.0 == StatusCode::OK
}

#[test]
fn over_every_route_and_page_a_session_may_what_its_role_may_and_nothing_else() {
    simulate(async {
        let (ground, site) = started().await;
        let (provider, document) = (Provider::of(&site, &ground.host.outbound), site.get("/v1/openapi.json").await);
        let (mut cells, mut refused) = (0, 0);
        let of_one_team = ("admins-of-red", Role::Admin);
        for (group, role) in Role::ALL.map(|role| (role.as_str(), role)).into_iter().chain([of_one_team]) {
            let has = |wanted: Permission| role.has(wanted) && (wanted != Permission::Administer || group == "admin");
            let mut check = |status: StatusCode, may: bool, what: String| {
                assert_ne!(status, StatusCode::UNAUTHORIZED, "{group}: {what}");
                assert_eq!(status == StatusCode::FORBIDDEN, !may, "{group}: {what}");
                (cells, refused) = (cells + 1, refused + u32::from(!may));
            };
            // Everybody also sees all teams, which must not widen what they may do.
            let groups = [group, "viewer"];
            let mut token = provider.terminal(json!({ "groups": groups })).await;
            for (path, operations) in document["paths"].as_object().unwrap() {
                for (method, operation) in operations.as_object().unwrap() {
                    let Ok(wanted) = serde_json::from_value(operation["x-skein-permission"].clone()) else { continue };
                    let method = Method::from_bytes(method.to_uppercase().as_bytes()).unwrap();
                    let (status, answer) = site.call_as(&token, method, &path.replace(['{', '}'], ""), "{").await;
                    check(status, has(wanted), format!("{path}: {answer}"));
                    if path == "/v1/sign-out" {
                        token = provider.terminal(json!({ "groups": groups })).await;
                    }
                }
            }
            let mut browser = provider.browser(&groups).await;
            for place in places() {
                let Needs::SignedIn(one_of) = place.needs else { continue };
                let path = place.path.replace(['{', '}', '*'], "");
                let answer = match place.method {
                    Method::GET => browser.get(&path).await,
                    _ => browser.send(&path, &[("csrf", &browser.csrf().await)], Some(HOST)).await,
                };
                check(answer.status, one_of.is_empty() || one_of.iter().copied().any(has), path);
                if place.path == "/console/sign-out" {
                    assert_eq!(browser.get("/console").await.status, StatusCode::SEE_OTHER);
                    browser = provider.browser(&groups).await;
                }
            }
        }
        assert!(cells > 400 && refused > 60, "{cells} cells, {refused} refused");
    });
}

#[test]
fn a_role_in_one_team_gives_nothing_in_a_team_that_the_person_only_sees() {
    simulate(async {
        let (ground, site) = started().await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let provider = Provider::of(&site, &ground.host.outbound);
        let (browser, groups) = (provider.browser(&["viewer", "admins-of-red"]).await, ["viewer", "admins-of-red"]);
        let token = provider.terminal(json!({ "groups": groups })).await;
        for verb in ["approve", "reject", "cancel", "pause"] {
            browser.act(verb, "a").await;
            let request = json!({ "action": verb, "migrations": [site.id("a")] }).to_string();
            site.call_as(&token, Method::POST, "/v1/actions", request).await;
            assert_eq!(site.phase("a"), Phase::Approval, "{verb}");
        }
        assert_eq!(site.call_as(&token, Method::POST, "/v1/policies", policy("")).await.0, StatusCode::FORBIDDEN);
        let view = json!({ "name": "x", "query": "text=x", "audience": "all" }).to_string();
        assert_eq!(site.call_as(&token, Method::POST, "/v1/views", view).await.0, StatusCode::FORBIDDEN);
        provider.browser(&["admins-of-team"]).await.act("approve", "a").await;
        site.until_committed().await;
        assert_eq!(site.look("a", |one| one.approved.as_ref().unwrap().1.clone()), "user:anna@example.com");
    });
}

#[test]
fn expired_forged_and_foreign_tokens_open_no_session() {
    simulate(async {
        let (ground, site) = started().await;
        let provider = Provider::of(&site, &ground.host.outbound);
        let (good, of) = (provider.claims(json!({})), |changes| signed(&key(1), &provider.claims(changes)));
        let signature = of(json!({})).rsplit_once('.').unwrap().1.to_owned();
        let with_shared_key = |secret: &[u8]| {
            let text = unsigned("HS256", &good);
            let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), text.as_bytes());
            format!("{text}.{}", URL_SAFE_NO_PAD.encode(tag))
        };
        for (token, why) in [
            (of(json!({ "exp": DAWN / 1000 - 120 })), "expired"),
            (of(json!({ "iss": "https://other.example" })), "its issuer"),
            (of(json!({ "nbf": DAWN / 1000 + 200 })), "not valid yet"),
            (of(json!({ "aud": "grafana" })), "another client"),
            (of(json!({ "nonce": "of a browser" })), "another sign-in"),
            (signed(&key(2), &good), "no key of the provider"),
            (format!("{}.{signature}", unsigned("EdDSA", &provider.claims(json!({ "groups": "admin" })))), "no key"),
            (format!("{}.", unsigned("none", &good)), "not signed"),
            (with_shared_key(key(1).public_key().as_ref()), "not signed"),
            (with_shared_key(b"the-secret-of-the-client"), "not signed"),
        ] {
            provider.issue(&token);
            let (status, answer) = provider.poll("code").await;
            assert!(status == StatusCode::UNAUTHORIZED && answer.to_string().contains(why), "{why}: {answer}");
        }
        provider.issue(&of(json!({ "groups": null })));
        ground.host.outbound.serve(&format!("{ISSUER}/me"), json!({ "sub": "8", "groups": ["admin"] }).to_string());
        assert!(provider.poll("code").await.1.to_string().contains("another person"));
        assert!(!is_open(&site, &of(json!({}))).await, "an ID token is no bearer token");
        assert!(site.node.read(|state| state.access().people().is_empty()));
    });
}

#[test]
fn one_sign_in_opens_one_session_and_only_in_the_browser_that_began_it() {
    simulate(async {
        let (ground, site) = started().await;
        let provider = Provider::of(&site, &ground.host.outbound);
        let (own, other) = (provider.begin("%2Fconsole%2Fapprovals%3Fpolicy%3Dp").await, provider.begin("").await);
        provider.issue(&signed(&key(1), &provider.claims(json!({ "nonce": own.query["nonce"] }))));
        for cookie in ["", &other.cookie] {
            let planted = provider.come_back(&Attempt { cookie: cookie.to_owned(), query: own.query.clone() }).await;
            assert!(planted.text.contains("did not begin it"), "{}", planted.text);
        }
        assert!(provider.come_back(&other).await.text.contains("another sign-in"));
        assert_eq!(provider.come_back(&own).await.headers["refresh"], "0; url=/console/approvals?policy=p");
        assert!(provider.come_back(&own).await.text.contains("opened a session already"));
        provider.issue(&signed(&key(1), &provider.claims(json!({}))));
        assert_eq!(
            (provider.poll("d").await.0, provider.poll("d").await.0),
            (StatusCode::OK, StatusCode::UNAUTHORIZED)
        );
        assert_eq!(site.node.read(|state| state.access().people().len()), 2);
    });
}

#[test]
fn a_sign_in_leads_to_pages_of_the_console_only() {
    simulate(async {
        let (_ground, site) = started().await;
        let nobody = Browser { site: &site, cookie: String::new() };
        for next in ["https://x.example", "//x.example", "/console/..//x.example", "/console\\x", "/console/\r\nA: b"] {
            let answer = nobody.send("/console/sign-in", &[("token", &site.token), ("next", next)], Some(HOST)).await;
            assert_eq!(answer.headers["location"], "/console", "{next}");
        }
    });
}

#[test]
fn a_secret_works_only_where_it_was_issued_and_until_its_time_is_over() {
    simulate(async {
        let (ground, site) = started().await;
        let provider = Provider::of(&site, &ground.host.outbound);
        let (token, browser) = (provider.terminal(json!({})).await, provider.browser(&["viewer"]).await);
        assert!(!is_open(&site, browser.cookie.split_once('=').unwrap().1).await);
        let misplaced = Browser { site: &site, cookie: format!("skein_session={token}") };
        assert_eq!(misplaced.get("/console").await.status, StatusCode::SEE_OTHER);
        for (minutes, open) in [(59, true), (1, false)] {
            sleep(Duration::from_secs(minutes * 60)).await;
            let in_browser = browser.get("/console").await.status == StatusCode::OK;
            assert_eq!((is_open(&site, &token).await, in_browser), (open, open));
        }
    });
}

#[test]
fn a_rule_that_is_removed_takes_its_rights_from_open_sessions() {
    simulate(async {
        let (mut ground, site) = started().await;
        let provider = Provider::of(&site, &ground.host.outbound);
        let both = provider.terminal(json!({ "groups": ["admin", "viewer"] })).await;
        let only = provider.terminal(json!({ "groups": ["admin"] })).await;
        site.node.stop().await.unwrap();
        ground.host.storage.restart();
        ground.config.sign_in.as_mut().unwrap().trust.groups.retain(|rule| rule.group != "admin");
        let site = ground.start(DAWN + 60_000).await.unwrap();
        assert_eq!(site.get_as(&both, "/v1/whoami").await.1["roles"], json!(["viewer"]));
        assert!(!is_open(&site, &only).await);
    });
}

#[test]
fn the_person_an_administrator_and_the_provider_each_end_a_session_on_all_nodes() {
    simulate(async {
        let company = Company::with(3, |_, config| configure(config)).await;
        let provider = Provider::of(&company.sites[1], &company.hosts[1].outbound);
        let open_on = async |token: &str| {
            let mut count = 0;
            for site in &company.sites {
                site.get("/v1/status?current=true").await;
                count += u32::from(is_open(site, token).await);
            }
            count
        };
        let (one, two) = (provider.terminal(json!({})).await, provider.terminal(json!({ "sid": "t" })).await);
        let (three, of_bo) =
            (provider.terminal(json!({})).await, json!({ "sub": "8", "sid": "u", "email": "bo@x.org" }));
        let of_bo = provider.terminal(of_bo).await;
        assert_eq!(open_on(&one).await, 3);
        company.sites[2].call_as(&one, Method::POST, "/v1/sign-out", "").await;
        assert_eq!((open_on(&one).await, open_on(&two).await), (0, 3));

        let events: Value = json!({ "http://schemas.openid.net/event/backchannel-logout": {} });
        let logout = provider.claims(json!({ "events": events, "sid": "t" }));
        assert_eq!(provider.log_out(&signed(&key(2), &logout)).await, StatusCode::BAD_REQUEST);
        assert_eq!(open_on(&two).await, 3);
        assert_eq!(provider.log_out(&signed(&key(1), &logout)).await, StatusCode::OK);
        assert_eq!((open_on(&two).await, open_on(&three).await), (0, 3));

        let ended = company.sites[0].call(Method::DELETE, "/v1/sessions/Anna@example.com?reason=left", "").await;
        assert_eq!((ended.0, open_on(&three).await, open_on(&of_bo).await), (StatusCode::OK, 0, 3));
    });
}

#[test]
fn a_request_for_a_token_names_its_client_only_once() {
    simulate(async {
        let (ground, site) = started().await;
        Provider::of(&site, &ground.host.outbound).browser(&["viewer"]).await;
        let call = ground.host.outbound.calls().into_iter().find(|call| call.url.ends_with("/token")).unwrap();
        assert!(call.headers.iter().any(|(_, value)| value.starts_with("Basic ")));
        assert!(!String::from_utf8(call.body).unwrap().contains("client_id"), "Okta refuses it beside the header");
    });
}

#[test]
fn a_terminal_signs_in_as_a_client_of_its_own_and_with_pkce_where_that_is_demanded() {
    simulate(async {
        let mut ground = Ground::new(5);
        provider::configure_with(&mut ground.config, "device: { clientId: terminal }");
        let (site, outbound) = (ground.start(DAWN).await.unwrap(), &ground.host.outbound);
        let provider = Provider::of(&site, outbound);
        let bodies = |path: &str| {
            let calls = outbound.calls().into_iter().filter(|call| call.url.ends_with(path));
            calls.map(|call| (call.headers.len(), String::from_utf8(call.body).unwrap())).collect::<Vec<_>>()
        };
        let keycloak =
            json!({ "error": "invalid_request", "error_description": "Missing parameter: code_challenge_method" });
        outbound.serve(&format!("{}/device", provider::ISSUER), keycloak.to_string());
        site.call_as("", Method::POST, "/v1/sign-in/device", String::new()).await;
        assert_eq!(bodies("/device").iter().map(|(_, body)| body.contains("S256")).collect::<Vec<_>>(), [false, true]);

        provider.issue(&signed(&key(1), &provider.claims(json!({}))));
        assert_eq!(provider.poll("code").await.0, StatusCode::UNAUTHORIZED, "the token is the browser's client's");
        provider.issue(&signed(&key(1), &provider.claims(json!({ "aud": "terminal" }))));
        assert_eq!(provider.poll("skein-pkce.v.a.b").await.0, StatusCode::OK);
        let (headers, body) = bodies("/token").pop().unwrap();
        assert!(body.ends_with("device_code=a.b&code_verifier=v&client_id=terminal") && headers == 2, "{body}");
    });
}
