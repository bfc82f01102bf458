//! The pages of a policy whose repositories the fleet follows: its jobs, the questions about them, and the approval of their commits.

use axum::http::StatusCode;
use serde_json::json;
use skein_ledger::Phase;
use skein_ledger::consumers::{Consumer, ConsumerState};
use skein_ledger::cutover::CutoverStep;
use skein_testing::forge::Job;

use crate::support::browser::{Browser, HOST, token};
use crate::support::forge::{ETL, REPORTS, Shop, UNATTENDED, policy_with};
use crate::support::markup::{Form, Markup};
use crate::support::site::{Site, policy, simulate, table};

const ANSWERS: &str = "/console/policies/p/answers";
const CUTOVER: &str = "/console/cutovers/1";
const ETL_LINK: &str = "href=\"https://git.example.org/data/etl/pulls/1\"";

async fn person<'a>(shop: &'a Shop, role: &str, team: &str) -> Browser<'a> {
    Browser::signed_in(&shop.site, &token(&shop.site, &format!("{team}-{role}"), &[role], Some(team)).await).await
}

fn form_to(address: &str, page: &str) -> Option<Form> {
    Markup::of(page).forms.into_iter().find(|form| form.action == address)
}

/// The page that asks before a decision about the first cut-over.
async fn ask(browser: &Browser<'_>, decision: &str) -> String {
    browser.press(CUTOVER, &[("csrf", &browser.csrf().await), ("decision", decision)], Some(HOST)).await.text
}

fn head_of_etl(shop: &Shop) -> String {
    shop.forge.pulls(ETL).pop().unwrap().head
}

#[test]
fn tables_show_their_jobs_and_pull_requests_and_the_policy_its_repositories() {
    simulate(async {
        let shop = Shop::start("").await;
        let viewer = person(&shop, "viewer", "team").await;
        let page = viewer.page("/console/migrations/db.a/consumers").await;
        for shown in ["load.sql", ETL_LINK, "/console/policies/p#repositories"] {
            assert!(page.contains(shown), "{shown}: {page}");
        }
        assert!(!page.contains("daily.sql"), "{page}");
        let page = viewer.page("/console/policies/p").await;
        for shown in [ETL, REPORTS, ETL_LINK, ">scanned<"] {
            assert!(page.contains(shown), "{shown}: {page}");
        }
        assert!(page.contains(shop.repositories().await[0]["commit"].as_str().unwrap()), "{page}");
    });
}

#[test]
fn a_table_without_jobs_asks_for_no_scan_and_tells_of_a_repository_that_cannot_be_read() {
    simulate(async {
        let shop = Shop::new().await;
        shop.forge.set_down(true);
        shop.site.apply(&policy_with(&[ETL], "")).await;
        shop.site.until_committed().await;
        shop.until("the outage is recorded", async || shop.repositories().await[0]["problem"].is_object()).await;
        let viewer = person(&shop, "viewer", "team").await;
        let page = viewer.page("/console/migrations/db.a/consumers").await;
        assert!(!page.contains("skein consumers scan"), "{page}");
        assert!(page.contains("it has found no code"), "{page}");
        assert!(page.contains("role=\"alert\""), "{page}");
        let code = shop.repositories().await[0]["problem"]["code"].as_str().unwrap().to_owned();
        assert!(viewer.page("/console/policies/p").await.contains(&code));
    });
}

#[test]
fn an_operator_answers_a_question_in_the_inbox_and_its_text_stays_text() {
    simulate(async {
        let shop = Shop::new().await;
        shop.forge.commit(ETL, &[Job::writing("<b>.sql", &[table("a")]).with_doubt()]);
        shop.apply("").await;
        let viewer = person(&shop, "viewer", "team").await;
        for path in ["/console", "/console/inbox", "/console/policies/p", "/console/migrations/db.a/consumers"] {
            let page = viewer.page(path).await;
            assert!(page.contains("&lt;b&gt;.sql"), "{path}: {page}");
            assert!(!page.contains("<b>.sql"), "{path}: {page}");
            assert!(form_to(ANSWERS, &page).is_none(), "{path}: a viewer has no buttons");
        }
        let operator = person(&shop, "operator", "team").await;
        let inbox = operator.page("/console/inbox").await;
        assert!(inbox.contains("value=\"0\">I have checked this</button>"), "{inbox}");
        let form = form_to(ANSWERS, &inbox).unwrap();
        for choice in ["1", "first"] {
            let answer = form.clone().and("choice", choice).send(&operator, ANSWERS).await;
            assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{choice}: {}", answer.text);
        }
        let stranger = person(&shop, "operator", "others").await;
        let answer = form.clone().set("csrf", &stranger.csrf().await).and("choice", "0").send(&stranger, ANSWERS).await;
        assert_eq!(answer.status, StatusCode::NOT_FOUND, "{}", answer.text);

        let answer = form.clone().set("reason", "it is dynamic").and("choice", "0").send(&operator, ANSWERS).await;
        assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", answer.text);
        let recorded = &shop.repositories().await[0]["answers"][form.get("question")];
        assert_eq!(recorded["by"], "team-operator");
        assert_eq!(recorded["reason"], "it is dynamic");
        assert!(form_to(ANSWERS, &operator.page("/console/inbox").await).is_none());
    });
}

#[test]
fn an_approval_covers_only_the_commits_that_its_form_has_shown() {
    simulate(async {
        let shop = Shop::start(UNATTENDED).await;
        shop.until("it asks for an approval", async || shop.inbox().await.contains("waits for an approval")).await;
        shop.until_read().await;
        let approver = person(&shop, "approver", "team").await;
        let question = ask(&approver, "approve").await;
        for page in [&approver.page(CUTOVER).await, &question] {
            for shown in ["Its time slot is from", ETL_LINK, &head_of_etl(&shop), "Skein merges these commits"] {
                assert!(page.contains(shown), "{shown}: {page}");
            }
        }

        assert!(shop.forge.amend(ETL));
        shop.until_read().await;
        let answer = form_to(CUTOVER, &question).unwrap().send(&approver, CUTOVER).await;
        assert!(answer.status.is_client_error(), "{}: {}", answer.status, answer.text);
        assert_eq!(shop.step(1), Some(CutoverStep::Approval));

        let answer = form_to(CUTOVER, &ask(&approver, "approve").await).unwrap().send(&approver, CUTOVER).await;
        assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", answer.text);
        let approved = shop.site.node.read(|state| state.cutovers()[&1].commits[ETL].commit.clone());
        assert_eq!(approved, head_of_etl(&shop));
    });
}

#[test]
fn a_cutover_that_waits_for_its_merges_offers_to_confirm_them() {
    simulate(async {
        let shop = Shop::start(UNATTENDED).await;
        shop.forge.set_refusing_merges(ETL, true);
        shop.approve(1).await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Merge).await;
        shop.until("the refusal is recorded", async || shop.cutover(1).await["problem"].is_object()).await;
        let page = person(&shop, "operator", "team").await.page(CUTOVER).await;
        assert!(page.contains("the base branch is protected"), "{page}");
        assert!(page.contains("value=\"confirm\">The pull requests are merged</button>"), "{page}");
    });
}

#[test]
fn a_plan_that_filters_names_the_tables_downstream() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        site.apply(&policy("  filter: id > 0\n  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let reader = Consumer::new(table("a"), "job.sql".to_owned(), ConsumerState::NeedsEdit);
        let writer = Consumer { table: table("b"), writes: true, ..reader.clone() };
        let report = json!({ "repository": "jobs", "scan": { "consumers": [reader, writer], "unreadFiles": 0 } });
        site.post("/v1/policies/p/consumers", report.to_string()).await;
        let browser = Browser::signed_in(&site, &site.token).await;
        for path in ["/console/migrations/db.a/plan", "/console/approvals/db.a", "/console/approvals?policy=p"] {
            let page = browser.page(path).await;
            assert!(page.contains("these changes will also reach db.b."), "{path}: {page}");
        }
    });
}
