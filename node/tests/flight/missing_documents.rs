//! A fleet that was recovered from a node without the documents: how the loss is shown, and the ways to continue.

use std::time::Duration;

use axum::http::Method;
use serde_json::{Value, json};
use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::cutover::CutoverStep;
use skein_ledger::following::Lag;
use skein_ledger::{Answer, Entry, Phase, State};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_node::recovery::recover;
use skein_node_config::Config;
use skein_testing::scripted::{Call, Change, LEGACY, connections};
use tokio::time::sleep;

use crate::support::company::Company;
use crate::support::site::{Ground, Site, named_policy, policy, simulate, table};

const CODE: &str = "DOCUMENT_MISSING";
const FOLLOW: &str = "  follow: { every: 1min, settle: 10s }";
/// Several polls and a round fit into this time.
const A_WHILE: Duration = Duration::from_secs(300);

/// A single node that has brought table `a` to `phase`.
async fn founded(spec: &str, phase: Phase) -> Company {
    let company = Company::of(1).await;
    company.world.add_partitioned(&table("a"), &[vec![1, 2], vec![10, 11]], 2);
    company.world.expect(&table("a"), &table("a"), Default::default());
    let founder = &company.sites[0];
    founder.apply(&policy(spec)).await;
    founder.until_phase("a", phase).await;
    company
}

fn allow_renames(config: &mut Config) {
    let cutover = Some(CutoverRights { rename: true, ..CutoverRights::default() });
    config.connection_rules.insert(LEGACY.into(), ConnectionRules { cutover, ..ConnectionRules::default() });
}

/// Takes the cut-over of `a` past the stop of its writers, and waits for `last`.
async fn cut_over(site: &Site, last: CutoverStep) {
    request(site, "/v1/cutovers", json!({})).await;
    until_step(site, CutoverStep::Stop).await;
    site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
    until_step(site, last).await;
}

async fn until_step(site: &Site, step: CutoverStep) {
    site.until(step.name(), |state| state.cutovers().get(&1).is_some_and(|cutover| cutover.step == step)).await;
}

/// A learner joins, and the founder is lost. Returns the recovered learner, and the founder's documents.
async fn recovered(mut company: Company) -> (Site, Vec<Vec<u8>>) {
    let founder = &company.sites[0];
    let mut documents = Vec::new();
    for hash in founder.node.ledger().blobs().with_parts(founder.node.read(State::documents)).await.unwrap() {
        documents.push(founder.node.ledger().blobs().get(hash).await.unwrap().unwrap());
    }
    company.grow().await;
    let now = company.sites[1].clock.wall_millis();
    company.crash(0);
    let mut config = Config { connections: connections(), ..Config::for_tests() };
    allow_renames(&mut config);
    let ground = Ground { host: company.hosts[0].clone(), world: company.world.clone(), config };
    company.stop(0).await;
    let outcome = recover(&ground.env(now), ground.config.ledger.clone(), "a test").await.unwrap();
    assert_eq!(outcome.incomplete, ["db.a"]);
    let site = ground.start(now).await.unwrap();
    site.until("the loss is recorded", State::has_missing_documents).await;
    assert_shown(&site, true).await;
    (site, documents)
}

async fn assert_shown(site: &Site, is_shown: bool) {
    let status = site.get("/v1/status").await;
    assert_eq!(status["trouble"].as_str().is_some_and(|trouble| trouble.contains(CODE)), is_shown, "{status:#}");
    let inbox = site.get("/v1/inbox").await;
    let tables: Vec<&Value> =
        inbox.as_array().unwrap().iter().filter(|item| item["code"] == CODE).map(|item| &item["tables"]).collect();
    assert_eq!(tables, vec![&json!(1); usize::from(is_shown)], "{inbox:#}");
}

/// Posts a request about the migration of `a`, and returns the answer whatever its status.
async fn request(site: &Site, path: &str, mut body: Value) -> String {
    body["migrations"] = json!([site.id("a")]);
    site.call(Method::POST, path, body.to_string()).await.1
}

async fn unfollow(site: &Site) {
    let answer = request(site, "/v1/unfollow", json!({})).await;
    assert!(answer.contains(r#""done":1"#), "{answer}");
    assert_shown(site, false).await;
}

#[test]
fn requests_are_refused_by_name_and_the_table_goes_on_when_its_documents_return() {
    simulate(async {
        let (site, documents) = recovered(founded(FOLLOW, Phase::Committed).await).await;
        assert_eq!(site.get("/v1/migrations/db.a").await["problem"]["code"], CODE);
        for answer in [
            site.call(Method::GET, "/v1/migrations/db.a/report", "").await.1,
            request(&site, "/v1/sync", json!({})).await,
            request(&site, "/v1/cutovers", json!({})).await,
            request(&site, "/v1/verify", json!({})).await,
            request(&site, "/v1/actions", json!({ "action": "rollback" })).await,
        ] {
            assert!(answer.contains(&format!(r#""code":"{CODE}""#)), "{answer}");
        }
        site.assert_whole("a");
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        sleep(A_WHILE).await;
        assert_shown(&site, true).await;

        site.node.ledger().blobs().put_many(documents).await.unwrap();
        sleep(A_WHILE).await;
        assert_shown(&site, false).await;
        site.assert_whole("a");
    });
}

#[test]
fn a_published_table_is_unfollowed_and_taken_over_by_a_new_policy_with_a_proof_of_its_own() {
    simulate(async {
        let (site, _) = recovered(founded(FOLLOW, Phase::Committed).await).await;
        let old = site.id("a");
        unfollow(&site).await;
        site.assert_whole("a");

        let again =
            named_policy("again", FOLLOW).replace("connection: lake", "connection: lake, ifExists: replacePartitions");
        site.apply(&again).await;
        site.until_committed().await;
        site.assert_whole("a");
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        sleep(A_WHILE).await;
        site.assert_whole("a");
        assert_eq!(site.get("/v1/migrations/db.a").await["row"]["policy"], "again");
        site.get("/v1/migrations/db.a/report").await;
        let (_, lost) = site.call(Method::GET, &format!("/v1/migrations/{old}/report"), "").await;
        assert!(lost.contains(CODE), "the lost proof is not claimed: {lost}");
        assert_eq!(site.node.violations(), []);
    });
}

#[test]
fn a_table_that_is_handed_over_is_not_retired_without_its_documents() {
    simulate(async {
        let company = founded(&format!("{FOLLOW}\n  cutover: {{ quiet: 1s, probation: 1s }}"), Phase::Committed).await;
        cut_over(&company.sites[0], CutoverStep::Done).await;

        let (site, _) = recovered(company).await;
        sleep(A_WHILE).await;
        let answer = request(&site, "/v1/retire", json!({})).await;
        assert!(answer.contains(CODE), "{answer}");
        unfollow(&site).await;
        assert_eq!(site.get("/v1/inbox").await, json!([]));
        assert!(site.look("a", |table| table.handover().is_some_and(|handover| handover.retired.is_none())));
        site.assert_whole("a");
    });
}

#[test]
fn a_hand_over_swaps_the_names_without_the_documents() {
    simulate(async {
        let company = Company::with(1, |_, config| allow_renames(config)).await;
        let (source, target) = (table("a"), TableName::new("new", "a"));
        company.world.add_partitioned(&source, &[vec![1, 2], vec![10, 11]], 2);
        company.world.expect(&target, &source, Default::default());
        let renaming = policy(&format!("{FOLLOW}\n  cutover: {{ quiet: 1s, rename: true, require: [] }}"));
        let founder = &company.sites[0];
        founder.apply(&renaming.replace("connection: lake", r#"connection: lake, name: "new.{table}""#)).await;
        founder.until_committed().await;
        cut_over(founder, CutoverStep::HandOver).await;
        let swap = company.world.hold(Call::Replace, Some(&source));

        let (site, _) = recovered(company).await;
        assert_eq!(site.world.renames(&source, &target), (false, false));
        swap.release();
        until_step(&site, CutoverStep::Done).await;
        assert_eq!(site.world.renames(&source, &target), (true, true));
        assert!(site.look("a", |table| table.handover().is_some()));
        unfollow(&site).await;
        assert_eq!(site.node.violations(), []);
    });
}

#[test]
fn a_verification_settles_the_loss_of_older_evidence() {
    simulate(async {
        let company = founded(FOLLOW, Phase::Committed).await;
        let evidence = company.sites[0].look("a", |table| table.intent.as_ref().unwrap().evidence);
        let (site, mut documents) = recovered(company).await;
        documents.retain(|document| Hash256::of(document) != evidence);
        site.node.ledger().blobs().put_many(documents).await.unwrap();
        sleep(A_WHILE).await;
        assert_shown(&site, true).await;

        request(&site, "/v1/verify", json!({})).await;
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        sleep(A_WHILE).await;
        assert_shown(&site, false).await;
        assert_eq!(site.get("/v1/migrations/db.a").await["problem"]["code"], CODE);
        site.assert_whole("a");
    });
}

#[test]
fn an_unpublished_table_is_planned_again() {
    simulate(async {
        let (site, _) = recovered(founded("  approval: { required: true }", Phase::Approval).await).await;
        assert_eq!(site.get("/v1/migrations/db.a").await["next"]["command"], json!(["explain", CODE]));
        site.act("cancel", "a").await;
        site.until_at_rest().await;
        site.act("retry", "a").await;
        site.until_phase("a", Phase::Approval).await;
        site.approve("a").await;
        site.until_committed().await;
        site.assert_whole("a");
        site.until("nothing is missing", |state| !state.has_missing_documents()).await;
        assert_shown(&site, false).await;
    });
}

#[test]
fn work_that_lacks_a_document_stops_visibly() {
    simulate(async {
        let company = Company::of(1).await;
        company.world.add_partitioned(&table("a"), &[vec![1, 2], vec![10, 11]], 2);
        company.world.expect(&table("a"), &table("a"), Default::default());
        let site = &company.sites[0];
        site.apply(&policy("  follow: { every: 1h, settle: 1s }")).await;
        site.until_committed().await;
        site.until_at_rest().await;

        let fence = site.look("a", |migration| migration.fence());
        let settled = Hash256::of(b"a document that no node has");
        let entry = Entry::RoundOpened { fence, settled, polled_at: site.clock.wall_millis(), lag: Lag::default() };
        assert_eq!(site.node.ledger().propose(entry, "a poll").await.unwrap().1, Answer::Applied);
        site.until("the round has stopped", |state| state.migrations().values().all(|one| one.problem.is_some())).await;
        let problem = site.look("a", |migration| migration.problem.clone()).unwrap();
        assert!(problem.why.contains(&settled.to_string()), "{problem}");
        assert_eq!(site.node.stats().migration_restarts, 0);
    });
}
