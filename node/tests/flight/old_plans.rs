//! Plans of release 0.1 with a filter or a check are replaced before any work is done by them. Plans of a later
//! release are refused. A plan that is made again keeps its approval only if it has the same hash.

use serde_json::{Value, json};
use skein_decisions::machine::outcome;
use skein_ledger::entry::Request;
use skein_ledger::{Answer, Entry, Phase, State};
use skein_model::hash::canonical_json;
use skein_model::plan::{Dialect, Plan, Planned};
use skein_node_cluster::ledger::Ledger;
use skein_testing::scripted::Call;

use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate};

/// A node whose ledger has an approved plan for the table `a`, as release 0.1 left it.
async fn upgraded(rules: &str) -> Site {
    with_stored_plan(rules, |plan| json!(Plan { dialect: Dialect::DataFusion, ..plan })).await
}

async fn with_stored_plan(rules: &str, rewrite: impl FnOnce(Plan) -> Value) -> Site {
    with_stored_plan_and_requests(rules, rewrite, Vec::new()).await
}

/// The `requests` are recorded after the approval, before the node starts.
async fn with_stored_plan_and_requests(
    rules: &str,
    rewrite: impl FnOnce(Plan) -> Value,
    requests: Vec<Request>,
) -> Site {
    let ground = Ground::new(7);
    add_tables(&ground.world, &["a"], 4, 3);
    let site = ground.start(DAWN).await.unwrap();
    site.apply(&policy(&format!("{rules}\n  approval: {{ required: true }}"))).await;
    site.until_phase("a", Phase::Approval).await;
    let (id, hash) = site.look("a", |one| (one.id, one.plan.as_ref().unwrap().hash));
    site.node.stop().await.unwrap();

    let ledger = Ledger::<State>::open(&ground.env(DAWN), ground.config.ledger.clone()).await.unwrap();
    let record = async |entry| assert_eq!(ledger.propose(entry, "0.1").await.unwrap().1, Answer::Applied);
    let plan: Plan = serde_json::from_slice(&ledger.blobs().get(hash).await.unwrap().unwrap()).unwrap();
    let stored = rewrite(plan.clone());
    let hash = ledger.blobs().put(canonical_json(&stored).unwrap().into_bytes()).await.unwrap();
    for request in [Request::Pause, Request::Retry] {
        record(Entry::Requested { migrations: vec![id], request, reason: String::new() }).await;
    }
    let fence = ledger.read(|state| state.migration(id).unwrap().fence());
    record(Entry::PreparationStarted(vec![fence])).await;
    record(outcome::prepared(fence, (&Planned::Ready(Box::new(plan)), hash), None, Vec::new())).await;
    record(Entry::Approved { items: vec![(id, hash)], reason: "before the upgrade".to_owned(), teams: Vec::new() })
        .await;
    for request in requests {
        record(Entry::Requested { migrations: vec![id], request, reason: String::new() }).await;
    }
    ledger.shutdown().await.unwrap();
    drop(ledger);
    ground.start(DAWN + 1000).await.unwrap()
}

#[test]
fn an_old_plan_with_an_expression_is_planned_again_once_and_needs_a_new_approval() {
    for rules in ["  filter: id >= 0", "  validate: { checks: [{ sql: count(*) > 0 }] }"] {
        simulate(async {
            let site = upgraded(rules).await;
            site.until_phase("a", Phase::Approval).await;
            assert_eq!((site.look("a", |one| one.run.0), site.world.calls(Call::RunBatch)), (3, 0));
            let history = site.history("a").join("\n");
            assert!(history.contains("before the upgrade") && history.contains("release 0.1"), "{history}");
            site.approve("a").await;
            site.until_committed().await;
        });
    }
}

#[test]
fn an_old_plan_without_expressions_runs_as_it_was_approved() {
    simulate(async {
        let site = upgraded("").await;
        site.until_committed().await;
        assert_eq!(site.look("a", |one| one.run.0), 2);
    });
}

#[test]
fn a_released_plan_that_is_made_again_needs_a_new_approval() {
    let released = |plan| json!(Plan { format: 8, ..plan });
    simulate(async {
        let site = with_stored_plan_and_requests("", released, vec![Request::Pause, Request::Retry]).await;
        site.until_phase("a", Phase::Approval).await;
        assert_eq!(site.world.calls(Call::RunBatch), 0);
        site.approve("a").await;
        site.until_committed().await;
    });
}

#[test]
fn a_plan_of_a_later_release_runs_no_batch_and_a_retry_plans_again() {
    for field in ["format", "sampling"] {
        simulate(async {
            let later = |plan| {
                let mut plan = json!(plan);
                plan[field] = json!(200);
                plan
            };
            let site = with_stored_plan("", later).await;
            site.until_phase("a", Phase::Quarantined).await;
            let problem = site.look("a", |one| one.problem.clone().unwrap());
            assert!(problem.why.contains(field), "{problem}");
            assert_eq!(site.world.calls(Call::RunBatch), 0);
            site.act("retry", "a").await;
            site.until_phase("a", Phase::Approval).await;
        });
    }
}
