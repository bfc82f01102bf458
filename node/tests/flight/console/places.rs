//! Every page and form of the console, as its own table has them: who gets them, from where, and with which headers.

use axum::http::{HeaderMap, Method, StatusCode};
use skein_console::{Needs, Place, places};
use skein_ledger::Phase;
use skein_ledger::access::Role;

use crate::support::browser::{Answer, Browser, HOST, token};
use crate::support::site::{Site, policy, simulate};

/// An address of a place: nothing has this name.
fn somewhere(place: &Place) -> String {
    place.path.replace(['{', '}', '*'], "")
}

/// Asks for a place as its own pages do.
async fn ask(browser: &Browser<'_>, place: &Place, csrf: &str, origin: Option<&str>) -> Answer {
    match place.method {
        Method::GET => browser.get(&somewhere(place)).await,
        _ => browser.send(&somewhere(place), &[("csrf", csrf)], origin).await,
    }
}

/// What every answer says to a browser.
#[track_caller]
fn assert_guarded(headers: &HeaderMap, what: &str) {
    let policy = headers["content-security-policy"].to_str().unwrap();
    assert!(policy.starts_with("default-src 'none'; ") && !policy.contains("unsafe"), "{what}: {policy}");
    for part in ["script-src 'self'", "form-action 'self'", "frame-ancestors 'none'", "base-uri 'none'"] {
        assert!(policy.contains(part), "{what}: {policy}");
    }
    for (name, value) in [
        ("x-content-type-options", "nosniff"),
        ("x-frame-options", "DENY"),
        ("referrer-policy", "same-origin"),
        ("cross-origin-opener-policy", "same-origin"),
    ] {
        assert_eq!(headers[name], value, "{what}");
    }
    assert!(headers.contains_key("cache-control"), "{what}");
}

#[test]
fn over_every_place_of_the_console_each_role_gets_what_the_table_says_and_nothing_else() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let (mut cells, mut refused) = (0, 0);
        for role in Role::ALL {
            let token = token(&site, &format!("a-{role}"), &[role.as_str()], None).await;
            for place in places() {
                let Needs::SignedIn(one_of) = place.needs else { continue };
                // One of the places ends the session.
                let browser = Browser::signed_in(&site, &token).await;
                let answer = ask(&browser, &place, &browser.csrf().await, Some(HOST)).await;
                let may = one_of.is_empty() || one_of.iter().any(|permission| role.has(*permission));
                let forbidden = answer.status == StatusCode::FORBIDDEN;
                assert_eq!(forbidden, !may, "{role} {} {}: {}", place.method, place.path, answer.text);
                assert_guarded(&answer.headers, place.path);
                cells += 1;
                refused += u32::from(forbidden);
            }
        }
        assert!(cells > 30 && refused > 0, "{cells} cells, {refused} refused");
    });
}

#[test]
fn whoever_is_not_signed_in_is_led_to_where_one_does_and_learns_nothing() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        for cookie in ["", "skein_session=0000", "skein_session=", "other=1"] {
            let nobody = Browser { site: &site, cookie: cookie.to_owned() };
            for place in places() {
                let answer = ask(&nobody, &place, "", Some(HOST)).await;
                assert_guarded(&answer.headers, place.path);
                if place.needs != Needs::Nothing {
                    assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", place.path);
                    let unsent = if place.method == "POST" { "?unsent=true" } else { "" };
                    assert_eq!(answer.headers["location"], format!("/console/sign-in{unsent}"), "{}", place.path);
                    assert_eq!(answer.text, "", "{}", place.path);
                }
                let sets = answer.headers.get("set-cookie");
                assert!(sets.is_none(), "{}: nobody gets a cookie: {sets:?}", place.path);
            }
        }
    });
}

#[test]
fn no_form_of_the_console_is_taken_from_another_site_or_another_session() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let before = site.node.digest().unwrap();
        let (ann, other) = (Browser::signed_in(&site, &site.token).await, Browser::signed_in(&site, &site.token).await);
        let (own, others) = (ann.csrf().await, other.csrf().await);
        let forms: Vec<Place> = places().into_iter().filter(|place| place.method != Method::GET).collect();
        assert!(forms.len() >= 3, "{forms:?}");
        for place in &forms {
            for origin in [None, Some("evil.example"), Some("skein.example.evil.example"), Some("skein.example:81")] {
                let answer = ask(&ann, place, &own, origin).await;
                assert_eq!(answer.status, StatusCode::FORBIDDEN, "{} from {origin:?}: {}", place.path, answer.text);
                assert_guarded(&answer.headers, place.path);
            }
            if place.needs == Needs::Nothing {
                continue;
            }
            for csrf in ["", others.as_str()] {
                let answer = ask(&ann, place, csrf, Some(HOST)).await;
                let refused = answer.status.is_client_error();
                assert!(refused, "{} with another session's text: {} {}", place.path, answer.status, answer.text);
            }
        }
        assert_eq!(ann.get("/console").await.status, StatusCode::OK, "still signed in");
        let after = site.node.digest().unwrap();
        assert!(after.0 - before.0 <= 2, "two people signed in, and nothing else became a fact");
    });
}

#[test]
fn answers_that_are_no_pages_are_guarded_as_well() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let page = ann.page("/console").await;
        let assets: Vec<&str> = page.split('"').filter(|text| text.starts_with("/console/assets/")).collect();
        assert!(assets.len() >= 3, "{assets:?}");
        for (path, status) in assets.into_iter().map(|asset| (asset, StatusCode::OK)).chain([
            ("/console/assets/none.js", StatusCode::NOT_FOUND),
            ("/console/nowhere", StatusCode::NOT_FOUND),
            ("/console/nowhere/at/all", StatusCode::NOT_FOUND),
            ("/nowhere", StatusCode::NOT_FOUND),
            ("/console/act", StatusCode::METHOD_NOT_ALLOWED),
            ("/console/migrations/%ff", StatusCode::BAD_REQUEST),
            ("/v1/status", StatusCode::UNAUTHORIZED),
            ("/healthz", StatusCode::OK),
        ]) {
            let answer = ann.get(path).await;
            assert_eq!(answer.status, status, "{path}: {}", answer.text);
            assert_guarded(&answer.headers, path);
        }
    });
}
