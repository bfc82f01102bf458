use serde_json::{Value, json};
use skein_model::hash::Hash256;
use skein_model::problem::ProblemKind;
use skein_policy::EXEMPT_KEYS;

use super::*;
use crate::access::{PersonSession, SessionKind};
use crate::entry::{PlanSummary, Request, RulesApproval};
use crate::following::Lag;
use crate::scenario::{NODE, Scenario, hosts};

mod deferred;

/// A fleet with the policy `p`, which follows its tables and demands a second person.
struct Team {
    scenario: Scenario,
    spec: Value,
    tables: Vec<&'static str>,
    base: Option<Generation>,
}

fn masks(column: &str) -> Value {
    json!({ "schema": { "mask": [{ "column": column, "with": "redact" }] } })
}

fn drops(percent: u8) -> Value {
    json!({ "follow": { "maxDropPercent": percent } })
}

fn code(answer: Answer) -> Code {
    match answer {
        Answer::Refused(problem) => problem.code,
        other => panic!("it was not refused: {other:?}"),
    }
}

impl Team {
    fn new(scenario: Scenario) -> Self {
        let spec = json!({
            "source": { "connection": "legacy", "include": ["d.*"] },
            "target": { "connection": "lake" },
            "approval": { "notBySubmitter": true },
            "follow": {},
        });
        Self { scenario, spec, tables: vec!["a", "b"], base: None }
    }

    /// Olga has applied the policy, and Ann has approved both tables.
    fn published() -> Self {
        Self::published_in(Format::NEWEST)
    }

    fn in_format(format: Format) -> Self {
        let mut team = Self::new(hosts::fleet());
        team.scenario.state.raised_to = Some(format);
        team
    }

    fn published_in(format: Format) -> Self {
        let mut team = Self::in_format(format);
        team.apply("olga", masks("email"));
        team.publish("a");
        team.publish("b");
        team
    }

    fn publish(&mut self, table: &str) {
        self.plan(table, true, None);
        assert_eq!(self.approve("ann", table), Answer::Applied);
        let id = self.table(table).id;
        let metadata_location = self.scenario.intend(id).metadata_location;
        self.scenario.fact(Entry::Committed { fence: self.scenario.fence(id), metadata_location });
    }

    /// Applies the policy with some sections replaced.
    fn apply(&mut self, actor: &str, sections: Value) -> Answer {
        self.spec.as_object_mut().unwrap().extend(sections.as_object().unwrap().clone());
        let metadata = json!({ "name": "p", "owner": "team" });
        let document =
            json!({ "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": metadata, "spec": self.spec });
        let tables = self.tables.iter().map(|name| (TableName::new("d", *name), TableName::new("d", *name))).collect();
        let policy = AppliedPolicy::of(&skein_policy::parse(&document.to_string()).unwrap(), 1, tables).unwrap();
        let entry = Entry::PolicyApplied {
            policy,
            owner: NODE,
            key: None,
            reason: format!("{actor} wants it"),
            accepts: None,
            base: self.base,
        };
        self.scenario.apply_as(actor, entry)
    }

    fn record(&self) -> &PolicyRecord {
        &self.scenario.state.policies()[&"p".into()]
    }

    fn in_force(&self) -> u32 {
        self.record().generation_in_force().0
    }

    fn table(&self, name: &str) -> &Migration {
        let mut newest_first = self.record().migrations.iter().rev().map(|id| self.scenario.migration(*id));
        newest_first.find(|migration| migration.dataset.table == name).unwrap()
    }

    fn prepare(&mut self, table: &str) {
        self.scenario.fact(Entry::PreparationStarted(vec![self.table(table).fence()]));
    }

    /// Records a plan without batches, whose hash and rules are those of no other run.
    fn plan(&mut self, table: &str, are_new: bool, question: Option<&str>) -> Hash256 {
        self.prepare(table);
        let fence = self.table(table).fence();
        let hash = Hash256::of(format!("{fence:?}").as_bytes());
        let plan = PlanSummary {
            hash,
            strategy: "copy".to_owned(),
            batches: Vec::new(),
            rows: None,
            bytes: 0,
            seconds: 0,
            files: 0,
            notes: 0,
            rules: Some(Box::new(RulesApproval {
                key: hash,
                are_new,
                question: question.map(str::to_owned),
                removal: None,
            })),
            without_rounds: None,
            is_change: false,
            spark: None,
            is_inference: false,
            source: None,
            window: None,
        };
        self.scenario.fact(Entry::Planned { fence, plan, kept: Vec::new() });
        hash
    }

    fn sync(&mut self, table: &str) {
        self.scenario.fact(Entry::SyncRequested { migrations: vec![self.table(table).id], only_settled: false });
    }

    fn find_nothing(&mut self, table: &str) {
        self.prepare(table);
        self.scenario.fact(Entry::RoundClosed { fence: self.table(table).fence(), recorded: None, behind: Some(0) });
    }

    /// Syncs a table until its proposed plan waits.
    fn propose(&mut self, table: &str) {
        self.sync(table);
        assert!(!self.table(table).is_proposed, "it first catches up under the version in force");
        self.find_nothing(table);
        self.plan(table, false, None);
        assert!(self.table(table).is_proposed);
        assert_eq!(self.table(table).phase, Phase::Approval);
    }

    fn items(&self, table: &str) -> Vec<(MigrationId, Hash256)> {
        vec![(self.table(table).id, self.table(table).plan.as_ref().unwrap().hash)]
    }

    fn approve(&mut self, actor: &str, table: &str) -> Answer {
        self.scenario
            .apply_as(actor, Entry::Approved { items: self.items(table), reason: String::new(), teams: Vec::new() })
    }

    fn reject(&mut self, table: &str) {
        self.scenario.fact(Entry::Rejected { items: self.items(table), reason: String::new(), teams: Vec::new() });
    }

    fn decide(&mut self, actor: &str, generation: u32, approve: bool) -> Answer {
        let generation = Generation(generation);
        let entry = Entry::VersionDecided { policy: "p".into(), generation, approve, reason: String::new() };
        self.scenario.apply_as(actor, entry)
    }
}

/// Collects the path of every key below `node`. `[]` stands for the items of a list, and `*` for the keys of a map.
fn walk(root: &Value, node: &Value, path: &[String], found: &mut BTreeSet<Vec<String>>) {
    if let Some(reference) = node["$ref"].as_str() {
        walk(root, root.pointer(&reference[1..]).unwrap(), path, found);
    }
    for choice in ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|key| node[key].as_array()).flatten() {
        walk(root, choice, path, found);
    }
    let named = node["properties"].as_object().into_iter().flatten().map(|(key, inner)| (key.as_str(), inner));
    let unnamed = [("[]", &node["items"]), ("*", &node["additionalProperties"])];
    for (key, inner) in named.chain(unnamed.into_iter().filter(|(_, inner)| inner.is_object())) {
        let path = [path, &[key.to_owned()]].concat();
        walk(root, inner, &path, found);
        found.insert(path);
    }
}

fn document_with(path: &[String], value: Value) -> String {
    let wrap = |inner: Value, key: &String| if key == "[]" { json!([inner]) } else { json!({ key.as_str(): inner }) };
    path.iter().rev().fold(value, wrap).to_string()
}

#[test]
fn every_key_of_the_schema_waits_for_an_approval_or_is_exempt() {
    let schema = skein_policy::json_schema();
    let mut paths = BTreeSet::new();
    walk(&schema, &schema, &[], &mut paths);
    assert!(paths.len() > 138, "the walk found only {} keys", paths.len());
    paths.insert(["spec", "run", "aKeyOfALaterRelease"].map(str::to_owned).to_vec());

    let published = Team::published().scenario;
    let name = PolicyName::from("p");
    let mut unasked = BTreeSet::new();
    for path in paths {
        let mut scenario = Scenario { state: published.state.clone(), entries: published.entries };
        let approved = document_with(&path, json!("before"));
        scenario.state.policies.get_mut(&name).unwrap().policy.document.clone_from(&approved);
        scenario.policy("p", &["a", "b"], |policy| policy.document = document_with(&path, json!("after")));
        let record = &scenario.state.policies()[&name];
        assert_eq!(record.pending().is_some(), record.policy.document == approved, "{path:?}");
        if record.pending().is_none() {
            unasked.insert(path.join(".").trim_end_matches(['.', '*', '[', ']']).to_owned());
        }
    }
    assert_eq!(Vec::from_iter(unasked), EXEMPT_KEYS);
}

#[test]
fn in_format_10_the_rule_in_force_judges_its_own_removal() {
    let mut team = Team::published_in(Format(10));
    team.apply("olga", json!({ "schema": {}, "approval": { "required": false } }));
    assert_eq!(team.apply("olga", json!({})), Answer::Unchanged);
    team.propose("a");
    assert_eq!(code(team.approve("olga", "a")), Code::Forbidden);
    assert_eq!(code(team.decide("olga", 2, true)), Code::Forbidden);
    assert!(team.scenario.state.allows_cutover(team.table("b")).is_err());
    assert!(team.record().policy.approval_required);

    assert_eq!(team.approve("ann", "a"), Answer::Applied);
    assert!(!team.record().policy.approval_required);
    assert_eq!(team.table("a").step(), Phase::Validation);
    assert_eq!(team.decide("ann", 2, true), Answer::Unchanged);
    let recorded = team.scenario.state.audit().recent();
    assert!(recorded.iter().any(|record| record.subject == "policy p: d.a, with generation 2"));
}

#[test]
fn polls_go_on_under_the_version_in_force() {
    let mut team = Team::published();
    team.apply("olga", masks("phone"));
    let fence = team.table("a").fence();
    team.scenario.fact(Entry::RoundOpened { fence, settled: Hash256::default(), polled_at: 1, lag: Lag::default() });
    assert!(team.record().version_of(team.table("a")).document.contains("email"));
    team.find_nothing("a");
    assert_eq!(team.table("a").round(), None);
}

#[test]
fn the_round_of_a_poll_that_skipped_partitions_does_not_prove_the_table_in_sync() {
    for is_partial in [true, false] {
        let mut team = Team::published();
        let fence = team.table("a").fence();
        let lag = Lag { behind: 1, is_partial, ..Lag::default() };
        team.scenario.fact(Entry::RoundOpened { fence, settled: Hash256::default(), polled_at: 1, lag });
        team.find_nothing("a");
        assert_eq!(team.table("a").following.as_ref().unwrap().lag.as_of == 0, is_partial);
    }
}

#[test]
fn an_approved_version_answers_for_its_rules_once_and_never_for_the_source() {
    let mut team = Team::published();
    team.apply("olga", masks("phone"));
    assert_eq!(team.decide("bo", 2, true), Answer::Applied);
    team.sync("a");
    team.plan("a", true, None);
    assert_eq!(team.table("a").step(), Phase::Validation);
    assert_eq!(team.table("a").approved.as_ref().unwrap().1, "bo");

    team.scenario.fact(Entry::RoundClosed { fence: team.table("a").fence(), recorded: None, behind: None });
    team.plan("a", true, None);
    assert_eq!(team.table("a").phase, Phase::Approval, "these are other rules again");
    team.sync("b");
    team.plan("b", true, Some("the source has new columns"));
    assert_eq!(team.table("b").phase, Phase::Approval);
}

#[test]
fn in_format_10_a_plan_that_was_left_out_of_the_approval_can_still_be_rejected() {
    let mut team = Team::published_in(Format(10));
    team.apply("olga", masks("phone"));
    team.propose("a");
    team.propose("b");
    team.approve("ann", "a");
    assert_eq!(team.in_force(), 2);
    team.reject("b");
    team.apply("olga", json!({ "validate": { "anomalies": "pause" } }));
    assert_eq!(team.decide("ann", 3, true), Answer::Applied);
    team.scenario.request(team.table("b").id, Request::Retry);
    team.plan("b", true, None);
    assert_eq!(team.table("b").phase, Phase::Approval);
}

#[test]
fn a_waiting_drop_and_a_higher_limit_are_separate_decisions() {
    let mut team = Team::published();
    team.sync("a");
    team.plan("a", false, Some("partitions are gone"));
    team.apply("olga", drops(100));
    assert_eq!(team.approve("ann", "a"), Answer::Applied);
    assert_eq!(team.in_force(), 1);
}

#[test]
fn in_format_10_a_question_about_the_source_is_asked_under_the_version_that_answers_it() {
    let mut team = Team::published_in(Format(10));
    team.sync("a");
    team.plan("a", false, Some("the source has new columns: ssn"));
    team.apply("olga", masks("ssn"));
    assert!(team.table("a").is_proposed);
    team.sync("b");
    team.plan("b", false, Some("the source has new columns: ssn"));
    assert!(team.table("b").is_proposed);
    assert_eq!(team.table("b").step(), Phase::Queued);
}

#[test]
fn in_format_10_nobody_approves_an_amendment_that_they_have_not_seen() {
    let mut team = Team::published_in(Format(10));
    team.tables.push("c");
    team.apply("olga", json!({ "approval": { "count": 2 } }));
    team.plan("c", true, None);
    let items = team.items("c");
    assert_eq!(team.approve("ann", "c"), Answer::Applied);
    team.apply("olga", drops(100));
    team.plan("c", true, None);
    assert_eq!(
        code(team.scenario.apply_as("bo", Entry::Approved { items, reason: String::new(), teams: Vec::new() })),
        Code::PlanChanged
    );
    assert_eq!(code(team.decide("bo", 2, true)), Code::PlanChanged);
    assert_eq!(team.decide("bo", 3, true), Answer::Applied);
    assert_eq!(team.approve("bo", "c"), Answer::Applied);
    assert_eq!(team.in_force(), 1, "Ann has approved another version, and Bo counts once");
    assert_eq!(team.approve("ann", "c"), Answer::Applied);
    assert_eq!(team.in_force(), 3);
}

#[test]
fn no_author_is_the_second_person_even_under_a_new_name() {
    let mut team = Team::published();
    for name in ["lea@example.com", "lea.married@example.com"] {
        let person = PersonSession {
            name: name.to_owned(),
            issuer: "provider".to_owned(),
            account: Hash256::of(b"one subject"),
            provider_session: None,
            groups: Vec::new(),
            kind: SessionKind::Console,
            expires_at: 0,
        };
        let session = Hash256::of(name.as_bytes());
        team.scenario.fact(Entry::PersonSignedIn { session, attempt: session, person: Box::new(person) });
    }
    team.apply("lea@example.com", drops(50));
    team.apply("max", masks("phone"));
    team.apply("olga", json!({ "run": { "priority": 60 } }));
    for author in ["lea@example.com", "lea.married@example.com", "max", "olga"] {
        assert_eq!(code(team.decide(author, 4, true)), Code::Forbidden, "{author}");
    }
    assert_eq!(team.decide("ann", 4, true), Answer::Applied);
}

#[test]
fn in_format_10_a_rejected_version_leaves_the_approved_one_and_cannot_be_retried() {
    let mut team = Team::published_in(Format(10));
    team.tables.push("c");
    team.apply("olga", masks("phone"));
    team.propose("a");
    team.reject("a");
    team.find_nothing("a");
    assert_eq!(team.table("a").step(), Phase::Committed);
    assert!(team.table("c").is_rejected());
    assert!(team.scenario.state.allows(team.table("c"), Request::Retry).is_err());
    assert_eq!(code(team.decide("bo", 2, true)), Code::WrongPhase);

    team.apply("max", json!({}));
    assert_eq!(team.record().pending().unwrap().authors, ["olga", "max"]);
    assert_eq!(team.in_force(), 1);
    team.apply("olga", masks("email"));
    assert_eq!(team.record().proposed, None);
    assert!(!team.table("c").is_proposed);
}

#[test]
fn in_format_10_a_rollback_does_not_end_the_protection() {
    let mut team = Team::published_in(Format(10));
    team.apply("olga", json!({ "schema": {}, "approval": { "required": false } }));
    let id = team.table("a").id;
    team.scenario.request(id, Request::Rollback);
    team.scenario.fact(Entry::Withdrawn { fence: team.scenario.fence(id), tombstone: false, until: 0 });
    team.scenario.request(id, Request::Retry);
    team.plan("a", true, None);
    assert!(team.table("a").is_proposed);
    assert_eq!(team.table("a").phase, Phase::Approval);
}

#[test]
fn a_draft_changes_freely_until_an_approver_has_decided() {
    let mut team = Team::new(hosts::fleet());
    team.apply("olga", json!({ "approval": {} }));
    team.plan("a", true, None);
    team.apply("olga", drops(100));
    assert_eq!(team.in_force(), 2);
    team.plan("a", true, None);
    team.reject("a");
    team.apply("olga", json!({ "approval": { "required": false } }));
    assert_eq!(team.in_force(), 2);
}

#[test]
fn in_format_10_a_draft_cannot_shed_its_approvers() {
    for approval in [json!({ "required": false }), json!({ "by": "any" })] {
        let mut team = Team::in_format(Format(10));
        team.apply("olga", json!({ "approval": {} }));
        team.plan("a", true, None);
        team.apply("olga", json!({ "approval": approval }));
        assert_eq!(team.in_force(), 1, "{approval}");
        team.plan("a", true, None);
        assert_eq!(team.table("a").phase, Phase::Approval);
        assert_eq!(team.approve("ann", "a"), Answer::Applied);
        assert_eq!(team.in_force(), 2);
    }
}

#[test]
fn an_upgrade_makes_nothing_wait_and_protects_what_was_approved() {
    let mut team = Team::new(Scenario::default());
    team.scenario.state.raised_to = Some(Format(9));
    team.apply("olga", masks("email"));
    team.publish("a");
    team.apply("lea", drops(50));
    hosts::start(&mut team.scenario, NODE);
    assert_eq!(team.in_force(), 2);
    team.apply("olga", json!({ "run": { "priority": 60 } }));
    assert_eq!(team.in_force(), 3);
    team.plan("b", true, None);
    assert_eq!(code(team.approve("lea", "b")), Code::Forbidden);
    team.apply("olga", masks("phone"));
    assert_eq!(team.in_force(), 3);
    assert_eq!(team.decide("ann", 4, true), Answer::Applied);
    team.sync("a");
    team.plan("a", true, None);
    assert_eq!(team.table("a").phase, Phase::Approval, "no approver has seen what generation 2 changed");
}

#[test]
fn an_edit_of_another_version_than_the_newest_is_refused() {
    let mut team = Team::published();
    team.apply("olga", masks("phone"));
    for stale in [0, 1, 3] {
        team.base = Some(Generation(stale));
        let Answer::Refused(problem) = team.apply("max", drops(50)) else { panic!("base {stale} was taken") };
        assert_eq!(problem.kind(), Some(ProblemKind::StaleBase { newest: 2 }));
    }
    team.decide("ann", 2, false);
    team.base = Some(Generation(2));
    let Answer::Refused(problem) = team.apply("max", drops(50)) else { panic!("a rejected base was taken") };
    assert!(problem.why.contains("version 2, which was rejected,"), "{problem}");
    team.base = Some(Generation(1));
    assert!(matches!(team.apply("max", drops(50)), Answer::PolicyApplied { .. }));
}
