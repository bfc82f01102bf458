//! The console: who gets in, what forms may do, what pages show.

mod back;
mod fleet;
mod migration_pages;
mod payloads;
mod places;
mod repositories;
mod searches;
mod tokens;
mod usage;
mod wizard;

use axum::http::{Method, StatusCode};
use skein_ledger::Phase;

use crate::support::browser::{Browser, HOST, token};
use crate::support::company::Company;
use crate::support::site::{Site, named_policy, policy, simulate};

#[test]
fn a_migration_is_approved_watched_and_rolled_back_without_a_script() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 3).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let browser =
            Browser::signed_in(&site, &token(&site, "ann", &["operator", "approver"], Some("team")).await).await;
        let list = browser.page("/console/migrations?phase=approval").await;
        assert!(list.contains("db.a") && list.contains("1 migration<"), "{list}");
        let plan = browser.page(&format!("/console/migrations/{}/plan", site.id("a"))).await;
        assert!(plan.contains("Spark SQL</summary>") && plan.contains("<summary>All columns</summary>"), "{plan}");
        let done = browser.act("approve", "a").await;
        assert!(done.text.contains("Accepted for 1 of 1"), "{}", done.text);
        site.until_phase("a", Phase::Committed).await;
        assert!(site.history("a").iter().any(|line| line.contains("was approved")));
        let report = browser.page("/console/migrations/db.a/report").await;
        assert!(report.contains("target read back"), "{report}");
        browser.act("rollback", "a").await;
        site.until_phase("a", Phase::RolledBack).await;
        let page = browser.page("/console/migrations/db.a").await;
        assert!(page.contains("because") && page.contains("by ann"), "{page}");
    });
}

#[test]
fn every_page_answers_with_the_same_guards_and_only_to_who_is_signed_in() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        let (nobody, ann) = (
            Browser { site: &site, cookie: "skein_session=0000".to_owned() },
            Browser::signed_in(&site, &token(&site, "ann", &["viewer"], None).await).await,
        );
        for path in [
            "/console",
            "/console/migrations",
            "/console/migrations?phase=committed&text=A&policy=p&label=wave%3D3",
            "/console/migrations/db.a",
            "/console/migrations/db.a/plan",
            "/console/migrations/db.a/report",
            "/console/migrations/db.a/json",
            "/console/approvals",
            "/console/approvals/db.a",
            "/console/quarantine",
            "/console/policies",
            "/console/policies/p",
        ] {
            let answer = ann.get(path).await;
            assert_eq!(answer.status, StatusCode::OK, "{path}: {}", answer.text);
            let policy = answer.headers["content-security-policy"].to_str().unwrap();
            assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
            assert_eq!(answer.headers["cache-control"], "no-store");
            assert_eq!(answer.headers["x-frame-options"], "DENY");
            assert!(answer.text.contains("<html lang=\"en\">") && answer.text.contains("<h1>"), "{path}");
            let scripts = answer.text.matches("<script defer src=\"/console/assets/").count();
            assert_eq!(
                scripts,
                answer.text.matches("<script").count(),
                "{path} runs nothing but the console's own files"
            );
            assert!(!answer.text.contains("style="), "{path}");
            let refused = nobody.get(path).await;
            assert_eq!(refused.headers["location"], "/console/sign-in", "{path}");
        }
        for (path, status) in [
            ("/console/migrations/db.none", StatusCode::NOT_FOUND),
            ("/console/policies/none", StatusCode::NOT_FOUND),
            ("/console/migrations?phase=none", StatusCode::BAD_REQUEST),
            ("/console/migrations?colour=red", StatusCode::BAD_REQUEST),
        ] {
            assert_eq!(ann.get(path).await.status, status, "{path}");
        }
    });
}

#[test]
fn forms_of_other_sites_of_other_sessions_and_without_an_origin_change_nothing() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let other = Browser::signed_in(&site, &site.token).await.csrf().await;
        let (id, csrf) = (site.id("a").to_string(), ann.csrf().await);
        assert_ne!(csrf, other);
        for (csrf, origin) in [
            (csrf.as_str(), None),
            (csrf.as_str(), Some("evil.example")),
            (csrf.as_str(), Some("skein.example.evil.example")),
            (other.as_str(), Some(HOST)),
            ("", Some(HOST)),
        ] {
            let form = [("csrf", csrf), ("verb", "cancel"), ("reason", ""), ("chosen", &id)];
            let answer = ann.send("/console/act", &form, origin).await;
            assert_eq!(answer.status, StatusCode::FORBIDDEN, "{origin:?}: {}", answer.text);
        }
        assert_eq!(site.phase("a"), Phase::Approval);
    });
}

#[test]
fn nothing_is_published_taken_away_or_moved_before_the_question_is_answered() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let plan = site.look("a", |migration| migration.plan.as_ref().unwrap().hash);
        let (csrf, chosen) = (ann.csrf().await, format!("{}:{plan}", site.id("a")));
        let drain = format!("/console/nodes/{}/drain", site.node.id());
        let asked = [
            ("/console/act", "approve", "Approve db.a?"),
            ("/console/act", "reject", "Reject db.a?"),
            ("/console/act", "cancel", "Cancel db.a?"),
            ("/console/act", "rollback", "Roll back db.a?"),
            ("/console/approvals", "approve", "Approve 1 plan?"),
            ("/console/approvals", "reject", "Reject 1 plan?"),
        ];
        for (path, verb, question) in asked {
            let form = [("csrf", &*csrf), ("verb", verb), ("reason", "<b>because</b>"), ("chosen", &chosen)];
            let answer = ann.press(path, &form, Some(HOST)).await;
            assert!(answer.text.contains(question), "{path} {verb}: {}", answer.text);
            assert!(answer.text.contains("&lt;b&gt;because"), "{path} {verb}: {}", answer.text);
        }
        let answer = ann.press(&drain, &[("csrf", &csrf), ("cancel", "false")], Some(HOST)).await;
        assert!(answer.text.contains("hands over all its work"), "{}", answer.text);
        assert_eq!(site.phase("a"), Phase::Approval);
        assert!(!site.node.read(|state| state.member(site.node.id()).unwrap().draining));
    });
}

#[test]
fn a_viewer_sees_no_button_and_its_forms_are_refused() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let viewer = Browser::signed_in(&site, &token(&site, "v", &["viewer"], None).await).await;
        assert!(!viewer.page("/console/migrations").await.contains("name=\"verb\""));
        for verb in ["approve", "reject", "pause", "resume", "retry", "cancel", "rollback", "explode"] {
            let answer = viewer.act(verb, "a").await;
            assert_eq!(answer.status, StatusCode::FORBIDDEN, "{verb}: {}", answer.text);
        }
        assert_eq!(site.phase("a"), Phase::Approval);
        let stranger = Browser::signed_in(&site, &token(&site, "s", &["operator"], Some("others")).await).await;
        assert_eq!(stranger.get("/console/migrations/db.a").await.status, StatusCode::NOT_FOUND);
        assert!(stranger.page("/console/migrations").await.contains("0 migrations"));
        assert!(stranger.act("cancel", "a").await.text.contains("Accepted for 0 of 1"));
        assert_eq!(site.phase("a"), Phase::Approval);
    });
}

#[test]
fn a_session_ends_with_a_sign_out_with_its_token_and_with_its_time() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let text = token(&site, "ann", &["viewer"], None).await;
        let (first, second) = (Browser::signed_in(&site, &text).await, Browser::signed_in(&site, &text).await);
        let out = first.send("/console/sign-out", &[("csrf", &first.csrf().await)], Some(HOST)).await;
        assert!(out.headers["set-cookie"].to_str().unwrap().contains("Max-Age=0"));
        assert_eq!(first.get("/console").await.status, StatusCode::SEE_OTHER);
        assert_eq!(second.get("/console").await.status, StatusCode::OK);
        assert_eq!(site.call(Method::DELETE, "/v1/tokens/ann", "").await.0, StatusCode::OK);
        assert_eq!(second.get("/console").await.status, StatusCode::SEE_OTHER);
        let admin = Browser::signed_in(&site, &site.token).await;
        tokio::time::sleep(std::time::Duration::from_secs(12 * 3600 + 1)).await;
        assert_eq!(admin.get("/console").await.status, StatusCode::SEE_OTHER);
    });
}

#[test]
fn a_browser_is_signed_out_without_a_quorum() {
    simulate(async {
        let mut company = Company::of(3).await;
        let site = &company.sites[0];
        let cookie = Browser::signed_in(site, &site.token).await.cookie;
        company.crash(2);
        company.crash(1);
        let ann = Browser { site: &company.sites[0], cookie };
        let out = ann.send("/console/sign-out", &[("csrf", &ann.csrf().await)], Some(HOST)).await;
        assert_eq!(out.status, StatusCode::OK, "{}", out.text);
        assert!(out.headers["set-cookie"].to_str().unwrap().contains("Max-Age=0"));
        assert!(out.text.contains("This browser is signed out. The fleet could not record that"), "{}", out.text);
    });
}

#[test]
fn wrong_tokens_are_refused_and_soon_not_looked_at_for_a_while() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let nobody = Browser { site: &site, cookie: String::new() };
        for _ in 0..10 {
            let answer = nobody.send("/console/sign-in", &[("token", "guess")], Some(HOST)).await;
            assert_eq!(answer.status, StatusCode::UNAUTHORIZED);
            assert!(!answer.text.contains("guess"), "what was typed is not repeated");
        }
        let answer = nobody.send("/console/sign-in", &[("token", &site.token)], Some(HOST)).await;
        assert_eq!(
            (answer.status, &answer.headers["retry-after"]),
            (StatusCode::TOO_MANY_REQUESTS, &"60".parse().unwrap())
        );
        tokio::time::sleep(std::time::Duration::from_secs(61)).await;
        Browser::signed_in(&site, &site.token).await;
    });
}

#[test]
fn what_people_write_is_shown_as_text_on_every_page() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let attack = "<script>alert(1)</script>\"'><img src=x onerror=alert(1)>";
        let spec = "  approval: { required: true }";
        let document = named_policy("p", spec).replace("wave: \"3\"", &format!("wave: {:?}", "<b>&\"'"));
        let document = document.replace("owner: team", &format!("owner: team, description: {attack:?}"));
        site.apply(&document).await;
        site.until_phase("a", Phase::Approval).await;
        let browser = Browser::signed_in(&site, &site.token).await;
        let id = site.id("a").to_string();
        let form = [("csrf", &*browser.csrf().await), ("verb", "cancel"), ("reason", attack), ("chosen", &id)];
        browser.send("/console/act", &form, Some(HOST)).await;
        site.until_phase("a", Phase::Cancelled).await;
        assert!(site.history("a").iter().any(|line| line.contains("onerror")), "the attack is in the history");
        let query = "%3Cscript%3Ealert(1)%3C/script%3E%22%27%3E";
        for path in [
            "/console".to_owned(),
            "/console/migrations/db.a".to_owned(),
            "/console/policies".to_owned(),
            "/console/policies/p".to_owned(),
            format!("/console/migrations?text={query}"),
            format!("/console/migrations?label=a%3D{query}&policy={query}"),
            format!("/console/migrations?phase={query}"),
            format!("/console/migrations/{query}"),
            format!("/console/policies/{query}"),
            format!("/console/approvals?text={query}&policy={query}"),
            format!("/console/approvals/{query}"),
            format!("/console/quarantine?text={query}&policy={query}&cause={query}"),
            format!("/console/errors/{query}"),
        ] {
            let text = browser.get(&path).await.text;
            for wrong in ["<script>", "<img", "<b>&", "\"'>"] {
                assert!(!text.contains(wrong), "{path}: {wrong}: {text}");
            }
        }
    });
}
