//! Edits of a stored policy carry their base, and a stale one is refused with the changes that it lacks.

use axum::http::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::site::{Site, named_policy, policy, simulate};

async fn fetched(site: &Site) -> Value {
    site.get("/v1/policies/p").await["document"].take()
}

async fn refusal(site: &Site, path: &str, body: String) -> Value {
    let (status, text) = site.call(Method::POST, path, body).await;
    assert_eq!(status, StatusCode::CONFLICT, "{text}");
    serde_json::from_str(&text).unwrap()
}

fn changes(refusal: &Value) -> Vec<String> {
    let lines = refusal["conflict"]["changes"]["lines"].as_array().unwrap().iter();
    lines.map(|line| ["sign", "name", "text"].map(|key| line[key].as_str().unwrap()).join(" ")).collect()
}

#[test]
fn a_fetched_document_cannot_undo_a_later_change_and_its_merge_is_applied() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        let mut first = fetched(&site).await;
        let mut second = first.clone();
        first["spec"]["run"]["priority"] = json!(70);
        site.apply(&first.to_string()).await;
        assert_eq!(site.apply(&first.to_string()).await["changed"], false);
        first["metadata"]["labels"]["wave"] = json!("2");
        assert_eq!(site.apply(&first.to_string()).await["generation"], 3, "it has the change that followed its base");

        second["metadata"]["description"] = json!("mine");
        second["spec"]["run"]["priority"] = json!(10);
        let refused = refusal(&site, "/v1/policies", second.to_string()).await;
        assert_eq!(
            changes(&refused),
            [
                "changed metadata.labels.wave \"2\" (was: \"3\")",
                "changed spec.run.priority 70 (was: 50)",
                "warning spec.run.priority you both changed it; your value would replace theirs"
            ]
        );
        assert_eq!(fetched(&site).await["metadata"]["baseVersion"], 3);
        site.apply(refused["conflict"]["merged"].as_str().unwrap()).await;
        let both = fetched(&site).await;
        assert_eq!(both["metadata"]["labels"]["wave"], "2");
        assert_eq!(both["metadata"]["description"], "mine");
        assert_eq!(site.apply(&policy("")).await["generation"], 5, "a document without a base is applied as it is");
    });
}

#[test]
fn an_edit_whose_base_is_no_longer_stored_is_compared_with_the_present_version() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        let old = fetched(&site).await;
        for priority in 1..=7 {
            site.apply(&policy(&format!("  run: {{ priority: {priority} }}"))).await;
        }
        let refused = refusal(&site, "/v1/policies", old.to_string()).await;
        assert_eq!(changes(&refused), ["changed spec.run.priority 7 (was: 50)"]);
        assert_eq!(refused["conflict"]["merged"], Value::Null);
    });
}

#[test]
fn of_two_new_policies_with_one_name_only_one_is_applied() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        let create = |table| {
            let document = named_policy("p", &format!("  source: {{ connection: legacy, include: [db.{table}] }}"));
            site.call(Method::POST, "/v1/policies?baseVersion=0", document)
        };
        let (one, other) = tokio::join!(create("a"), create("b"));
        let mut statuses = [one.0, other.0];
        statuses.sort();
        assert_eq!(statuses, [StatusCode::OK, StatusCode::CONFLICT]);
        assert_eq!(site.node.read(|state| state.migrations().len()), 1);

        let mut copy = fetched(&site).await;
        copy["metadata"]["description"] = json!("pasted into the form for a new policy");
        refusal(&site, "/v1/policies?baseVersion=0", copy.to_string()).await;
        copy["metadata"]["name"] = json!("q");
        assert_eq!(site.apply(&copy.to_string()).await["generation"], 1, "a copy under a free name undoes nothing");
    });
}

#[test]
fn an_answer_to_a_loss_is_refused_if_the_policy_has_changed_since_it_was_seen() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        site.apply(&policy("  run: { priority: 70 }")).await;
        let answer = |generation| json!({ "answer": "fileNames", "generation": generation }).to_string();
        let refused = refusal(&site, "/v1/policies/p/accept", answer(1)).await;
        assert_eq!(changes(&refused), ["changed spec.run.priority 70 (was: 50)"]);
        assert_eq!(site.post("/v1/policies/p/accept", answer(2)).await["generation"], 3);
    });
}
