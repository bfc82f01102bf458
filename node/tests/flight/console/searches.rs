//! Searches and addresses that people type.

use axum::http::StatusCode;
use skein_ledger::Phase;

use crate::support::browser::{Browser, HOST};
use crate::support::site::{Site, named_policy, simulate};

#[test]
fn every_search_takes_a_pattern() {
    simulate(async {
        let site = Site::with_tables(&["orders", "stock"], 1, 1).await;
        site.apply(&named_policy("shop", "  approval: { required: true }")).await;
        site.until("both wait", |state| state.count(Phase::Approval) == 2).await;
        for list in ["/v1/migrations", "/v1/approvals", "/v1/connections/legacy/tables"] {
            for (text, total) in [("db.*", 2), ("*.ORD*", 1), ("b.*", 0)] {
                assert_eq!(site.get(&format!("{list}?text={text}")).await["total"], total, "{list}: {text}");
            }
        }
        assert_eq!(site.get("/v1/policies?text=s*p").await["total"], 1);
        site.approve("orders").await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let audit = ann.page("/console/audit?text=*.orders").await;
        assert!(audit.contains("db.orders"), "{audit}");
    });
}

#[test]
fn a_request_that_no_handler_gets_is_refused_with_a_page() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let ann = Browser::signed_in(&site, &site.token).await;
        for path in
            ["/console/migrations?colour=red", "/console/quarantine?colour=red", "/console/reports.csv?colour=red"]
        {
            let answer = ann.get(path).await;
            assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{path}");
            for part in ["<h1>400 REQUEST_INVALID</h1>", "<code>colour</code>", "Sign out"] {
                assert!(answer.text.contains(part), "{path}: {part}: {}", answer.text);
            }
        }
        for (answer, title) in [
            (ann.get("/console/sign-in?unsent=perhaps").await, "<h1>400 "),
            (ann.get("/console/migrations/%FF").await, "<h1>400 "),
            (ann.press("/console/sign-in", &[], Some(HOST)).await, "<h1>422 "),
        ] {
            assert!(answer.text.contains(title), "{title}: {}", answer.text);
        }
    });
}
