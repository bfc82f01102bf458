//! *New migration* and the mapping of one dataset: what a person without YAML gets done, and what the forms do not lose.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use serde_json::json;
use skein_ledger::Phase;
use skein_policy::parse;

use crate::support::browser::{Browser, HOST, token};
use crate::support::markup::{Form, Markup};
use crate::support::site::{Site, named_policy, policy, simulate, table};

/// The form of a page that holds a document or a mapping.
fn form_of(page: &str) -> Form {
    let is_ours = |form: &Form| form.action == "/console/new" || form.action.ends_with("/mapping");
    Markup::of(page).forms.into_iter().find(is_ours).unwrap_or_else(|| panic!("no form in {page}"))
}

impl Form {
    /// Sends the form and takes the page that comes.
    async fn next(&self, browser: &Browser<'_>) -> (String, Self) {
        let answer = self.send(browser, "/console/new").await;
        assert_eq!(answer.status, StatusCode::OK, "{}", answer.text);
        let form = form_of(&answer.text);
        (answer.text, form)
    }
}

async fn owner(site: &Site) -> Browser<'_> {
    Browser::signed_in(site, &token(site, "olga", &["operator"], Some("team")).await).await
}

#[test]
fn an_owner_gets_from_tables_to_a_submitted_policy_without_writing_yaml() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "tmp_1", "tmp_2"], 2, 3).await;
        let olga = owner(&site).await;
        let page = olga.page("/console/new").await;
        assert!(page.contains("Select db.tmp_1") && page.contains("4</strong> found of 4 tables"), "{page}");
        let mut form = form_of(&page);
        let (_, mut form) = form.and("choose", "database:db").next(&olga).await;
        assert_eq!(form.get("spec.source.include"), "db.*");
        let (_, mut form) = form.set("text", "tmp_").and("choose", "none").next(&olga).await;
        assert_eq!((form.get("spec.source.include"), form.get("spec.source.exclude")), ("db.*", "*.tmp_*"));
        let (page, mut form) = form.and("go", "rules").next(&olga).await;
        assert_eq!((form.get("metadata.name"), form.get("metadata.owner")), ("db-to-iceberg", "team"));
        assert!(page.contains("db.a becomes <strong>db.a</strong>"), "{page}");
        form.set("spec.schema.add[0].name", "note").set("spec.schema.add[0].type", "string");
        form.set("spec.clean[0].keepOne.key", "id").set("spec.approval.count", "1");
        let (page, mut form) = form.and("go", "preview").next(&olga).await;
        assert!(page.contains("All 2 tables are planned") && page.contains("Show the plan of db.a"), "{page}");
        assert_eq!(site.node.read(|state| state.policies().len()), 0, "a preview records nothing");
        let (page, mut form) = form.and("look", "db.b").next(&olga).await;
        assert!(page.contains("Plan of db.b") && page.contains("note"), "{page}");
        let done = form.and("go", "submit").send(&olga, "/console/new").await;
        assert_eq!(done.status, StatusCode::SEE_OTHER, "{}", done.text);
        assert_eq!(done.headers["location"], "/console/policies/db-to-iceberg");
        site.until_phase("a", Phase::Approval).await;
        assert_eq!(site.node.read(|state| state.migrations().len()), 2);
        let page = olga.page("/console/policies/db-to-iceberg").await;
        assert!(page.contains("What happens next") && page.contains("approved by one approver of team "), "{page}");
    });
}

#[test]
fn a_policy_from_the_form_requires_a_scan_unless_it_only_compares() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let rules = |form: &Form| parse(form.get("document")).unwrap().spec.cutover;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.a").and("go", "rules").next(&olga).await;
        assert_eq!(rules(&form).unwrap().require.unwrap(), skein_policy::ReadinessKey::WITH_SCAN);
        assert!(!form.get("document").contains("maxRemovedPercent"));
        let (_, mut form) = form.set("spec.cutover.quiet", "1m").next(&olga).await;
        let (_, mut form) = form.set("spec.strategy", "compare").next(&olga).await;
        assert_eq!(rules(&form), None);
        let (_, mut form) = form.set("spec.strategy", "auto").next(&olga).await;
        let (_, form) = form.set("spec.cutover.quiet", "5m").set("spec.cutover.probation", "7d").next(&olga).await;
        let rules = rules(&form).unwrap();
        assert_eq!(rules.require.unwrap(), skein_policy::ReadinessKey::WITH_SCAN);
        assert_eq!((rules.quiet.millis(), rules.probation.millis()), (300_000, 7 * 86_400_000));
    });
}

#[test]
fn the_form_writes_repositories_a_slot_and_the_merge() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.a").and("go", "rules").next(&olga).await;
        form.set("spec.repositories.connection", "git").set("spec.repositories.include[0].name", "data/etl");
        form.set("spec.cutover.slot.at", "02:00").set("spec.cutover.slot.length", "2h");
        form.set("spec.cutover.slot.days", "sat\nsun").set("spec.cutover.slot.zone", "Europe/Stockholm");
        let (_, mut form) =
            form.and("spec.cutover.merge", "true").and("spec.cutover.stop", "command").next(&olga).await;
        form.set("spec.repositories.include[1].name", "data/reports")
            .set("spec.repositories.include[1].branch", "prod");
        let (_, form) = form.next(&olga).await;
        let spec = json!(parse(form.get("document")).unwrap().spec);
        assert_eq!(spec["repositories"]["include"][0]["name"], "data/etl");
        assert_eq!(spec["repositories"]["include"][1]["branch"], "prod");
        assert_eq!(spec["cutover"]["slot"]["days"], json!(["sat", "sun"]));
        assert_eq!(spec["cutover"]["slot"]["at"], "02:00");
        assert_eq!(spec["cutover"]["merge"], true);
        assert_eq!(spec["cutover"]["stop"], "command");
    });
}

#[test]
fn a_partition_column_that_the_page_has_hidden_again_does_not_count() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.a").and("go", "rules").next(&olga).await;
        form.set("spec.target.partitioning[0].column", "plays");
        for (mode, counts) in [("keep", false), ("none", false), ("fields", true)] {
            let (_, form) = form.clone().set("spec.target.partitioning", mode).and("go", "yaml").next(&olga).await;
            assert_eq!(form.get("document").contains("plays"), counts, "{mode}: {}", form.get("document"));
        }
    });
}

#[test]
fn ticked_tables_stay_ticked_over_searches_and_other_steps() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c", "d"], 1, 1).await;
        let olga = owner(&site).await;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.b").set("text", "d").next(&olga).await;
        assert_eq!(form.get("spec.source.include"), "db.b");
        let (_, mut form) = form.set("text", "db.d").next(&olga).await;
        let (_, mut form) = form.and("chosen", "db.d").and("go", "rules").next(&olga).await;
        let (_, form) = form.and("go", "tables").next(&olga).await;
        assert_eq!(form.get("spec.source.include"), "db.b\ndb.d");
        let ticked: Vec<&str> =
            form.fields.iter().filter(|(name, _)| name == "chosen").map(|(_, value)| value.as_str()).collect();
        assert_eq!(ticked, ["db.b", "db.d"]);
    });
}

#[test]
fn whoever_knows_yaml_writes_it_and_the_form_gives_it_back_as_it_was() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let text = format!(
            "# mine\n{}",
            policy("  filter: plays >= 0 # not those\n  exceptions: [{ datasets: [db.x], schema: { drop: [y] } }]")
        );
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("go", "yaml").next(&olga).await;
        let (page, mut form) = form.set("document", &text).and("go", "rules").next(&olga).await;
        assert!(page.contains("has comments or references"), "{page}");
        assert_eq!(form.get("spec.filter"), "plays >= 0");
        let (_, mut form) = form.and("go", "tables").next(&olga).await;
        let (_, mut form) = form.and("go", "yaml").next(&olga).await;
        assert_eq!(form.get("document").trim_end(), text.trim_end());
        // What only YAML says stays when the form changes something else.
        let (_, mut form) = form.and("go", "rules").next(&olga).await;
        let (_, form) = form.set("spec.run.priority", "7").and("go", "yaml").next(&olga).await;
        let spec = parse(form.get("document")).unwrap().spec;
        assert_eq!((spec.run.priority, spec.exceptions.len()), (7, 1));
    });
}

#[test]
fn errors_stand_at_the_field_and_below_the_line_while_one_types() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.a").and("go", "rules").next(&olga).await;
        form.set("spec.schema.rename[0].from", "id")
            .set("spec.schema.cast[0].column", "plays")
            .set("spec.schema.cast[0].type", "strin");
        form.set("spec.filter", "plays >");
        let fields: Vec<(&str, &str)> =
            form.fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let part = olga.send_scripted("/console/new", &fields).await;
        assert_eq!(part.status, StatusCode::OK);
        assert!(!part.text.contains("<html"), "{}", part.text);
        for (field, why) in
            [("spec-schema-cast-0-type", "strin"), ("spec-schema-rename-0-to", "still missing"), ("spec-filter", "✕")]
        {
            let (_, rest) = part.text.split_once(&format!("hx-target=\"#wrong-{field}\"")).expect(field);
            let said = rest.split("</hx-partial>").next().unwrap();
            assert!(said.contains(why), "{field}: {said}");
        }
        assert!(part.text.contains("spec-schema-rename-1-from"), "there is room for one more rule: {}", part.text);
        let (page, _) = form.and("go", "preview").next(&olga).await;
        assert!(
            page.contains("The document has errors") && page.contains("class=\"fault\"") && page.contains("3 errors"),
            "{page}"
        );
        assert_eq!(site.node.read(|state| state.policies().len()), 0);
    });
}

#[test]
fn a_large_preview_comes_in_parts_that_add_up() {
    simulate(async {
        let names: Vec<String> = (0..300).map(|number| format!("t{number:03}")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let site = Site::with_tables(&names, 1, 1).await;
        let olga = owner(&site).await;
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("choose", "all").next(&olga).await;
        assert_eq!(form.get("spec.source.include"), "*.*");
        let (mut page, mut form) = form.and("go", "preview").next(&olga).await;
        let mut parts = 1;
        while !page.contains("All 300 tables are planned") {
            (page, form) = form.and("go", "preview").next(&olga).await;
            parts += 1;
            assert!(parts < 100, "{page}");
        }
        assert!(parts > 1, "nobody waits for all of them");
        let found: serde_json::Value = serde_json::from_str(form.get("found")).unwrap();
        assert_eq!((&found["totals"]["ready"], &found["totals"]["rows"]), (&json!(300), &json!(300)), "{found}");
    });
}

#[test]
fn connections_and_tables_are_listed_without_secrets_for_who_may_operate() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c"], 1, 1).await;
        site.apply(&named_policy("p", "  source: { connection: legacy, include: [db.a] }")).await;
        let rows = site.get("/v1/connections").await;
        let names: BTreeMap<&str, bool> = rows
            .as_array()
            .unwrap()
            .iter()
            .map(|row| (row["name"].as_str().unwrap(), row["target"] == json!(true)))
            .collect();
        assert_eq!((names["legacy"], names["lake"]), (false, true), "{rows}");
        let page = site.get("/v1/connections/legacy/tables?limit=2").await;
        assert_eq!((&page["total"], &page["items"][0]), (&json!(3), &json!({ "name": "db.a", "policies": ["p"] })));
        let next =
            site.get(&format!("/v1/connections/legacy/tables?limit=2&cursor={}", page["next"].as_str().unwrap())).await;
        assert_eq!((&next["items"][0]["name"], &next["next"]), (&json!("db.c"), &json!(null)));
        assert_eq!(site.get("/v1/connections/legacy/tables?free=true&text=DB.").await["total"], json!(2));
        let viewer = Browser::signed_in(&site, &token(&site, "v", &["viewer"], None).await).await;
        assert_eq!(viewer.get("/console/new").await.status, StatusCode::FORBIDDEN);
        let form = [("csrf", &*viewer.csrf().await), ("go", "submit")];
        assert_eq!(viewer.send("/console/new", &form, Some(HOST)).await.status, StatusCode::FORBIDDEN);
        let stranger = Browser::signed_in(&site, &token(&site, "s", &["operator"], Some("others")).await).await;
        let page = stranger.page("/console/new").await;
        assert!(page.contains("Select db.a") && !page.contains("/console/policies/p"), "{page}");
        assert_eq!(stranger.get("/console/new?policy=p").await.status, StatusCode::NOT_FOUND);
    });
}

#[test]
fn the_mapping_of_one_dataset_is_changed_without_the_others_before_its_approval() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 3).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until("both are planned", |state| state.count(Phase::Approval) == 2).await;
        let (olga, of_b) = (owner(&site).await, site.id("b"));
        let path = format!("/console/migrations/{}/mapping", site.id("a"));
        let mut form = form_of(&olga.page(&path).await);
        let plays = (0..20).find(|index| form.get(&format!("column-{index}")) == "plays").unwrap();
        form.set(&format!("name-{plays}"), "heard").set(&format!("doc-{plays}"), "how often");
        let answer = form.and("go", "preview").send(&olga, &path).await;
        assert!(
            answer.text.contains("a new version of") && answer.text.contains("<b>spec.exceptions</b>"),
            "{}",
            answer.text
        );
        assert!(answer.text.contains("The policy's other tables stay as they are."), "{}", answer.text);
        assert_eq!(site.node.read(|state| state.policies()[&"p".into()].generation.0), 1, "nothing is applied yet");
        let done = form_of(&answer.text).and("go", "apply").send(&olga, &path).await;
        assert_eq!(done.status, StatusCode::SEE_OTHER, "{}", done.text);
        for (dataset, name) in [("a", "heard"), ("b", "plays")] {
            site.until_phase(dataset, Phase::Approval).await;
            let plan = site.get(&format!("/v1/migrations/{}/plan", site.id(dataset))).await;
            let columns = plan["planned"]["ready"]["target"]["columns"]
                .as_array()
                .or(plan["planned"]["Ready"]["target"]["columns"].as_array())
                .unwrap()
                .clone();
            assert!(columns.iter().any(|column| column["name"] == name), "{dataset}: {columns:?}");
        }
        assert_eq!(site.id("b"), of_b, "its plan still waits, and no other");
        site.approve("a").await;
        site.until_phase("a", Phase::Committed).await;
        assert!(site.world.visible(&table("a")).is_some());
        assert_eq!(
            olga.get(&format!("/console/migrations/{}/mapping", site.id("a"))).await.status,
            StatusCode::CONFLICT
        );
    });
}

#[test]
fn a_mapping_that_was_edited_after_its_preview_is_previewed_again() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 3).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let olga = owner(&site).await;
        let path = format!("/console/migrations/{}/mapping", site.id("a"));
        let mut form = form_of(&olga.page(&path).await);
        let preview = form.set("name-0", "first").and("go", "preview").send(&olga, &path).await;

        let again = form_of(&preview.text).set("name-0", "second").and("go", "apply").send(&olga, &path).await;
        assert!(again.text.contains("Nothing was applied"), "{}", again.text);
        assert_eq!(site.get("/v1/policies/p").await["row"]["generation"], 1);

        let done = form_of(&again.text).and("go", "apply").send(&olga, &path).await;
        assert_eq!(done.status, StatusCode::SEE_OTHER, "{}", done.text);
        assert!(site.get("/v1/policies/p").await["document"].to_string().contains("second"));
    });
}

#[test]
fn a_stale_mapping_is_refused_with_the_other_change_and_merged_with_it() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 3).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let olga = owner(&site).await;
        let path = format!("/console/migrations/{}/mapping", site.id("a"));
        let mut form = form_of(&olga.page(&path).await);
        site.apply(&policy("  approval: { required: true }\n  schema: { rename: [{ from: id, to: key }] }")).await;

        let plays = (0..20).find(|index| form.get(&format!("column-{index}")) == "plays").unwrap();
        form.set(&format!("name-{plays}"), "heard");
        let refused = form.and("go", "apply").send(&olga, &path).await.text;
        assert!(refused.contains("{ from: id, to: key }"), "{refused}");
        let mut form = form_of(&refused);
        assert_eq!(form.get(&format!("name-{plays}")), "heard");
        assert_eq!(site.get("/v1/policies/p").await["row"]["generation"], 2);

        let merged = form.and("go", "merge").send(&olga, &path).await.text;
        let done = form_of(&merged).and("go", "submit").send(&olga, "/console/new").await;
        assert_eq!(done.status, StatusCode::SEE_OTHER, "{}", done.text);
        let stored = parse(&site.get("/v1/policies/p").await["document"].to_string()).unwrap();
        assert_eq!(stored.spec.schema_of(&table("a")).rename.len(), 2);
    });
}

#[test]
fn a_document_that_is_pasted_into_a_form_gets_the_base_of_that_form() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        let olga = owner(&site).await;
        let pages = [olga.page("/console/new?policy=p").await, olga.page("/console/new").await];
        site.apply(&policy("  run: { priority: 70 }")).await;
        for (page, why) in pages.iter().zip(["70 (was: 50)", "a policy of this name exists"]) {
            let (_, mut form) = form_of(page).and("go", "yaml").next(&olga).await;
            let (page, _) = form.set("document", &policy("")).and("go", "submit").next(&olga).await;
            assert!(page.contains(why), "{page}");
        }
        assert_eq!(site.get("/v1/policies/p").await["row"]["priority"], 70);
    });
}

#[test]
fn what_people_write_into_the_form_is_shown_as_text() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let olga = owner(&site).await;
        let attack = "</textarea><script>alert(1)</script>\"'><img src=x onerror=alert(1)>";
        let mut form = form_of(&olga.page("/console/new").await);
        let (_, mut form) = form.and("chosen", "db.a").set("text", attack).and("go", "rules").next(&olga).await;
        let names: Vec<String> = form.fields.iter().map(|(name, _)| name.clone()).collect();
        for name in names.iter().filter(|name| name.starts_with("spec.") || name.starts_with("metadata.")) {
            form.set(name, attack);
        }
        for go in ["rules", "tables", "preview", "yaml"] {
            let answer = form.clone().and("go", go).send(&olga, "/console/new").await;
            for wrong in ["<script>alert", "<img", "\"'>"] {
                assert!(!answer.text.contains(wrong), "{go}: {wrong}: {}", answer.text);
            }
        }
    });
}
