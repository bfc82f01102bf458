//! Access tokens in the console: made, shown once, listed, revoked.

use axum::http::{Method, StatusCode};
use serde_json::json;
use skein_ledger::access::{Rights, Role};
use skein_model::hash::Hash256;
use skein_node_cluster::host::FileMode;
use skein_node_config::NamedToken;

use crate::support::browser::{Answer, Browser, HOST, token};
use crate::support::markup::Markup;
use crate::support::reader::Reader;
use crate::support::site::{DAWN, Ground, Site, simulate};

const AT: &str = "/console/tokens";

/// Sends the page's form with these fields changed.
async fn create(browser: &Browser<'_>, roles: &[&str], fields: &[(&str, &str)]) -> Answer {
    let mut form = Markup::of(&browser.page(AT).await).forms.into_iter().find(|form| form.action == AT).unwrap();
    for (name, value) in fields {
        form.set(name, value);
    }
    for role in roles {
        form.and("role", role);
    }
    form.send(browser, AT).await
}

#[test]
fn a_token_is_shown_once_opens_the_console_and_is_revoked_only_after_the_question() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let admin = Browser::signed_in(&site, &site.token).await;
        let fields = [("name", "ann"), ("scope", "teams"), ("teams", "red, blue"), ("days", "7")];
        let made = create(&admin, &["operator", "approver"], &fields).await;
        assert_eq!((made.status, made.headers["cache-control"].to_str().unwrap()), (StatusCode::OK, "no-store"));
        let text = made.text.split("id=\"token-text\">").nth(1).and_then(|rest| rest.split('<').next()).unwrap();
        let ann = Browser::signed_in(&site, text).await;
        let row = &site.get("/v1/tokens").await[0];
        assert_eq!((&row["roles"], &row["teams"]), (&json!(["operator", "approver"]), &json!(["blue", "red"])));
        let life = row["expiresAt"].as_u64().unwrap() - row["issuedAt"].as_u64().unwrap();
        assert_eq!(life.div_ceil(86_400_000), 7);

        let list = admin.page(AT).await;
        assert!(list.contains("Revoke ann") && !list.contains(text), "{list}");
        let (path, csrf) = (format!("{AT}/{}/revoke", row["sha256"].as_str().unwrap()), admin.csrf().await);
        assert!(admin.press(&path, &[("csrf", &csrf)], Some(HOST)).await.text.contains("Revoke the token ann?"));
        assert_eq!(ann.get("/console").await.status, StatusCode::OK);
        assert_eq!(admin.send(&path, &[("csrf", &csrf)], Some(HOST)).await.headers["location"], AT);
        assert_eq!(ann.get("/console").await.status, StatusCode::SEE_OTHER);
        assert!(!admin.page(AT).await.contains("Revoke ann"));
    });
}

#[test]
fn a_wrong_form_makes_no_token_and_comes_back_as_it_was_filled() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let admin = Browser::signed_in(&site, &site.token).await;
        for (roles, field, said) in [
            (&[][..], ("reason", ""), "it has no role"),
            (&["root"], ("reason", ""), "is no role"),
            (&["viewer"], ("scope", "teams"), "it names 0 teams"),
            (&["viewer"], ("scope", ""), "expected all or teams"),
            (&["viewer"], ("days", "soon"), "is not a number of days"),
            (&["viewer"], ("days", "4000000000"), "give a shorter time"),
        ] {
            let answer = create(&admin, roles, &[("name", "ann"), field]).await;
            assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{said}");
            assert!(answer.text.contains(said) && answer.text.contains("value=\"ann\""), "{said}: {}", answer.text);
        }
        assert_eq!(site.get("/v1/tokens").await, json!([]));
    });
}

#[test]
fn the_administrator_of_one_team_neither_sees_nor_makes_tokens() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["admin"], Some("team")).await).await;
        assert!(!ann.page("/console").await.contains(AT));
        assert_eq!(ann.get(AT).await.status, StatusCode::FORBIDDEN);
        let form = [("csrf", &*ann.csrf().await), ("name", "more"), ("role", "admin"), ("scope", "all")];
        assert_eq!(ann.send(AT, &form, Some(HOST)).await.status, StatusCode::FORBIDDEN);
    });
}

#[test]
fn a_session_has_the_present_rights_of_its_configured_token_and_ends_with_it() {
    simulate(async {
        let configured = |name: &str, secret: &str, role| NamedToken {
            name: name.to_owned(),
            sha256: Hash256::of(secret.as_bytes()),
            rights: Rights::of(role),
        };
        let names = ["kept", "demoted", "replaced", "removed"];
        let mut ground = Ground::new(1);
        ground.config.tokens = names.map(|name| configured(name, name, Role::Admin)).into();
        let site = ground.start(DAWN).await.unwrap();
        let mut cookies = Vec::new();
        for secret in names.into_iter().chain([site.token.as_str()]) {
            cookies.push(Browser::signed_in(&site, secret).await.cookie);
        }
        let token_file = site.node.token_file();
        site.node.stop().await.unwrap();

        ground.config.tokens = vec![
            configured("kept", "kept", Role::Admin),
            configured("demoted", "demoted", Role::Viewer),
            configured("replaced", "another secret", Role::Admin),
        ];
        let env = ground.env(DAWN + 60_000);
        env.files.write(token_file, b"the new token of the node", FileMode::Secret).unwrap();
        let site = ground.start_in(env).await.unwrap();
        let mut statuses = Vec::new();
        for cookie in cookies {
            statuses.push(Browser { site: &site, cookie }.get(AT).await.status.as_u16());
        }
        assert_eq!(statuses, [200, 403, 303, 303, 303]);
    });
}

#[test]
fn the_stream_of_a_live_page_ends_with_the_token_of_its_session() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["viewer"], None).await).await;
        let mut reader = Reader::open(&site.node, "/console/events?after=0", &[("cookie", &ann.cookie)]).await;
        assert!(reader.next().await.is_some());
        assert_eq!(site.call(Method::DELETE, "/v1/tokens/ann", "").await.0, StatusCode::OK);
        let mut messages = 0;
        while reader.next().await.is_some() {
            messages += 1;
            assert!(messages < 3, "the stream goes on");
        }
    });
}
