use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, SessionNo, TableName};
use skein_model::problem::Code;
use skein_policy::Policy;
use skein_wire::Format;

use super::{SourceReader, SourceTable, SourceUse};
use crate::entry::{Answer, AppliedPolicy, Entry, FoundSources, PlanSummary, Request, RulesApproval};
use crate::members::Seat;
use crate::migration::Phase;
use crate::scenario::{NODE, Scenario, opened};

const MASK: &str = "schema: { mask: [{ column: email, with: keepLast, last: 4 }] }";
const PEOPLE: &str = "s3:old/d/t/";

fn policy(name: &str, team: &str, rules: &str) -> Policy {
    let approval = if rules.contains("approval:") { "" } else { "approval: { required: false }," };
    let text = format!(
        "{{ apiVersion: skein/v1, kind: MigrationPolicy, metadata: {{ name: {name}, owner: {team} }}, spec: {{ \
         source: {{ connection: legacy, include: ['d.*'] }}, target: {{ connection: lake }}, {approval} {rules} }} }}"
    );
    skein_policy::parse(&text).unwrap_or_else(|errors| panic!("{text}: {errors:?}"))
}

fn source(policy: &Policy, tables: &[(&str, &str)]) -> SourceUse {
    // Further places follow a table's own folder, after spaces.
    let table = |(name, places): &(&str, &str)| {
        let mut places = places.split(' ').map(str::to_owned);
        let mut table = SourceTable::named("legacy".into(), TableName::new("d", *name));
        table.location = places.next();
        table.add_places(places);
        table
    };
    let tables = tables.iter().map(table).collect();
    SourceUse::new(policy, &TableName::new("d", "t"), tables, Some(&["id", "email", "city"]))
}

struct Lake(Scenario);

impl Lake {
    fn new() -> Self {
        let mut scenario = Scenario::default();
        scenario.state.raised_to = Some(Format::NEWEST);
        scenario.fact(opened(1));
        Self(scenario)
    }

    fn apply(&mut self, policy: &Policy) -> MigrationId {
        let name = &policy.metadata.name;
        let datasets = vec![(TableName::new("d", "t"), TableName::new(name.0.as_str(), "t"))];
        let applied = AppliedPolicy::of(policy, 1 << 20, datasets).unwrap();
        self.0.policy(&name.0, &["t"], |one| *one = applied);
        self.0.state.migrations_of_policy(name).last().unwrap().id
    }

    fn plan(&mut self, id: MigrationId, source: Option<SourceUse>, rules: Option<RulesApproval>) {
        let fence = self.0.fence(id);
        self.0.fact(Entry::PreparationStarted(vec![fence]));
        let plan = PlanSummary {
            hash: Hash256::of(&self.0.entries.to_le_bytes()),
            strategy: "copy".to_owned(),
            batches: vec![1],
            rows: None,
            bytes: 0,
            seconds: 1,
            files: 1,
            notes: 0,
            rules: rules.map(Box::new),
            without_rounds: None,
            is_change: false,
            spark: None,
            is_inference: false,
            window: None,
            source: source.map(Box::new),
        };
        self.0.fact(Entry::Planned { fence, plan, kept: Vec::new() });
    }

    fn submit_over(&mut self, name: &str, team: &str, rules: &str, tables: &[(&str, &str)]) -> MigrationId {
        let policy = policy(name, team, rules);
        let id = self.apply(&policy);
        self.plan(id, Some(source(&policy, tables)), None);
        id
    }

    fn submit(&mut self, name: &str, team: &str, rules: &str) -> MigrationId {
        self.submit_over(name, team, rules, &[("t", PEOPLE)])
    }

    fn publish(&mut self, id: MigrationId) {
        let started = self.0.start(id, 0);
        self.0.finish(id, started);
        let metadata_location = self.0.intend(id).metadata_location;
        self.0.fact(Entry::Committed { fence: self.0.fence(id), metadata_location });
    }

    /// Plans a sync of a published table under `policy`, in place of its open round.
    fn sync(&mut self, id: MigrationId, policy: &Policy, are_new: bool) {
        self.sync_over(id, policy, are_new, ("t", PEOPLE));
    }

    fn sync_over(&mut self, id: MigrationId, policy: &Policy, are_new: bool, table: (&str, &str)) {
        if self.0.migration(id).round().is_some() {
            self.0.request(id, Request::Pause);
            self.0.request(id, Request::Cancel);
            self.0.fact(Entry::Collected { fence: self.0.fence(id), files: 0, bytes: 0 });
        }
        self.0.fact(Entry::SyncRequested { migrations: vec![id], only_settled: false });
        let source = source(policy, &[table]);
        let rules = RulesApproval { key: source.key, are_new, question: None, removal: None };
        self.plan(id, Some(source), Some(rules));
    }

    fn decide(&mut self, id: MigrationId, actor: &str, teams: &[&str], approve: bool) -> Answer {
        let items = vec![(id, self.0.migration(id).plan_hash().unwrap())];
        let teams = teams.iter().map(|team| (*team).to_owned()).collect();
        let reason = String::new();
        let entry =
            if approve { Entry::Approved { items, reason, teams } } else { Entry::Rejected { items, reason, teams } };
        self.0.apply_as(actor, entry)
    }

    fn approve(&mut self, id: MigrationId, team: &str) {
        assert_eq!(self.decide(id, &format!("approver of {team}"), &[team], true), Answer::Applied);
    }

    fn awaited(&self, id: MigrationId) -> Vec<&str> {
        self.0.migration(id).open_review().iter().flat_map(|review| review.awaited.keys()).map(String::as_str).collect()
    }

    fn step(&self, id: MigrationId) -> Phase {
        self.0.migration(id).step()
    }
}

fn is_forbidden(answer: &Answer) -> bool {
    matches!(answer, Answer::Refused(problem) if problem.code == Code::Forbidden)
}

#[test]
fn a_mask_protects_its_source_under_every_name_and_outlives_its_migration() {
    let mut lake = Lake::new();
    let masked = lake.submit("p", "a", MASK);
    assert_eq!(lake.step(masked), Phase::Ready);
    lake.0.request(masked, Request::Cancel);
    let cases: [(&[(&str, &str)], bool); 6] = [
        (&[("t", "s3:moved/t/")], true),
        (&[("alias", PEOPLE)], true),
        (&[("day", "s3:old/d/t/dt=1/")], true),
        (&[("all", "s3:old/d/")], true),
        (&[("other", "s3:old/d/t2/"), ("alias", PEOPLE)], true),
        (&[("other", "s3:old/d/t2/")], false),
    ];
    for (number, (tables, waits)) in cases.into_iter().enumerate() {
        let id = lake.submit_over(&format!("q{number}"), "b", "", tables);
        assert_eq!(lake.awaited(id), if waits { vec!["a"] } else { Vec::new() }, "{tables:?}");
    }
}

#[test]
fn a_mask_reaches_partitions_outside_the_folder_of_either_table() {
    let mut lake = Lake::new();
    lake.submit_over("p", "a", MASK, &[("t", "s3:old/d/t/ s3:cold/t/dt=1/")]);
    let cases = [
        ("s3:cold/t/dt=1/", true),
        ("s3:cold/", true),
        ("s3:old/d/u/ s3:old/d/t/dt=2/", true),
        ("s3:old/d/u/ s3:cold/t/dt=1/", true),
        ("s3:old/d/u/ s3:cold/t/dt=10/", false),
    ];
    for (number, (places, waits)) in cases.into_iter().enumerate() {
        let id = lake.submit_over(&format!("q{number}"), "b", "", &[("u", places)]);
        assert_eq!(lake.awaited(id), if waits { vec!["a"] } else { Vec::new() }, "{places}");
    }
}

#[test]
fn rounds_extend_a_protection_and_its_size_is_bounded() {
    let mut lake = Lake::new();
    let id = lake.submit_over("p", "a", MASK, &[("t", "s3:old/d/t/ s3:cold/x/y/")]);
    lake.publish(id);
    let running = lake.submit_over("q", "b", "", &[("u", "s3:cold/t/dt=0/")]);
    assert_eq!(lake.step(running), Phase::Ready);
    for day in 0..100 {
        lake.sync_over(id, &policy("p", "a", MASK), false, ("t", &format!("{PEOPLE} s3:cold/t/dt={day}/")));
        assert_eq!(lake.step(id), Phase::Ready);
        assert_eq!(lake.awaited(running), ["a"]);
    }
    let [protection] = lake.0.state.protections().all() else { panic!("rounds add no protection") };
    assert_eq!(protection.source.other_places, ["s3:cold/t/", "s3:cold/x/y/"]);
}

#[test]
fn a_new_partition_in_a_protected_folder_asks_and_does_not_take_the_folder_over() {
    let mut lake = Lake::new();
    let older = lake.submit_over("q", "b", MASK, &[("u", "s3:old/d/u/")]);
    lake.publish(older);
    let owner = lake.submit("p", "a", MASK);
    lake.publish(owner);
    lake.sync_over(older, &policy("q", "b", MASK), false, ("u", "s3:old/d/u/ s3:old/d/t/dt=1/"));
    assert_eq!(lake.awaited(older), ["a"]);
    lake.approve(older, "a");
    assert_eq!(lake.step(older), Phase::Ready);
    lake.sync(owner, &policy("p", "a", MASK), false);
    assert_eq!(lake.step(owner), Phase::Ready);
    let third = lake.submit("r", "c", "");
    assert_eq!(lake.awaited(third), ["a"]);
}

#[test]
fn inherited_masks_stop_only_the_plans_that_weaken_them() {
    let mut earlier = Lake::new();
    earlier.submit("p", "a", MASK);
    let mut masks = earlier.0.state.protections().all().to_vec();
    masks[0].source.connection = "earlier".into();
    for (rules, place, waits) in [("", "s3:old/d/t/a/", true), (MASK, "s3:old/d/t/a/", false), ("", "s3:new/", false)] {
        let mut lake = Lake::new();
        let id = lake.submit_over("p", "a", rules, &[("t", place)]);
        assert_eq!(lake.0.apply_as("node", Entry::MasksInherited(masks.clone())), Answer::Applied);
        assert_eq!(lake.0.apply_as("node", Entry::MasksInherited(masks.clone())), Answer::Unchanged);
        assert_eq!(lake.step(id) == Phase::Approval, waits, "{rules} {place}");
    }
}

#[test]
fn a_plan_needs_its_own_approval_and_the_protecting_teams_in_any_order() {
    for order in [["a", "b"], ["b", "a"]] {
        let mut lake = Lake::new();
        lake.submit("p", "a", MASK);
        let id = lake.submit("q", "b", "approval: { by: any }");
        lake.approve(id, order[0]);
        assert_eq!(lake.step(id), Phase::Approval);
        assert!(is_forbidden(&lake.decide(id, "a colleague", &[order[0]], true)), "{order:?}");
        lake.approve(id, order[1]);
        assert_eq!(lake.step(id), Phase::Ready);
    }
}

#[test]
fn the_protecting_policys_rule_for_approvals_binds_other_readers() {
    let mut lake = Lake::new();
    let masked = lake.submit("p", "a", &format!("{MASK}, approval: {{ count: 2, notBySubmitter: true }}"));
    lake.decide(masked, "ann", &[], true);
    lake.decide(masked, "bo", &[], true);
    let id = lake.submit("q", "a", "");
    assert!(is_forbidden(&lake.decide(id, "test", &["a"], true)), "its author");
    assert!(is_forbidden(&lake.decide(id, "ann", &[], true)), "the node has not checked her team");
    lake.decide(id, "ann", &["a"], true);
    assert!(is_forbidden(&lake.decide(id, "ann", &["a"], true)));
    assert_eq!(lake.step(id), Phase::Approval);
    lake.decide(id, "bo", &["a"], true);
    assert_eq!(lake.step(id), Phase::Ready);
}

#[test]
fn a_second_team_that_masks_a_source_neither_takes_it_over_nor_locks_the_first_out() {
    let mut lake = Lake::new();
    let first = lake.submit("p", "a", MASK);
    lake.publish(first);
    let second = lake.submit("q", "b", "schema: { mask: [{ column: email, with: redact }] }");
    lake.approve(second, "a");
    lake.sync(first, &policy("p", "a", MASK), false);
    assert_eq!(lake.step(first), Phase::Ready);
    for (name, team, awaited) in [("r", "a", vec!["a"]), ("s", "b", vec!["a", "b"]), ("u", "c", vec!["a"])] {
        let id = lake.submit(name, team, "");
        assert_eq!(lake.awaited(id), awaited, "team {team}");
    }
}

#[test]
fn a_later_teams_mask_of_another_column_binds_the_first_teams_new_rules() {
    let mut lake = Lake::new();
    let first = lake.submit("p", "a", MASK);
    lake.publish(first);
    let second = lake.submit("q", "b", "schema: { mask: [{ column: city, with: redact }] }");
    lake.approve(second, "a");
    lake.sync(first, &policy("p", "a", MASK), false);
    assert_eq!(lake.step(first), Phase::Ready);
    let revealing = lake.submit("r", "a", MASK);
    assert_eq!(lake.awaited(revealing), ["a", "b"]);
    let hiding = lake.submit("s", "a", "schema: { drop: [city] }");
    assert_eq!(lake.awaited(hiding), ["a"]);
}

#[test]
fn the_protecting_policy_is_asked_only_if_it_reveals_more() {
    for (rules, waits) in [
        (MASK.to_owned(), false),
        (format!("{MASK}, filter: id > 0"), false),
        (format!("{MASK}, validate: {{ rows: [{{ sql: length(email) > 0 }}] }}"), false),
        (MASK.replace('4', "2"), false),
        ("schema: { drop: [email] }".to_owned(), false),
        (MASK.replace('4', "9"), true),
        (format!("{MASK}, filter: email > 'm'"), true),
        (MASK.replace("schema: {", "schema: { compute: [{ name: login, sql: reverse(email) }],"), true),
        (String::new(), true),
    ] {
        let mut lake = Lake::new();
        let id = lake.submit("p", "a", MASK);
        lake.publish(id);
        lake.sync(id, &policy("p", "a", &rules), true);
        assert_eq!(lake.step(id) == Phase::Approval, waits, "{rules}");
    }
}

#[test]
fn a_new_mask_stops_running_readers_and_an_approval_lasts_while_their_rules_do() {
    let mut lake = Lake::new();
    let follower = lake.submit("q", "b", "");
    lake.publish(follower);
    let running = lake.submit("r", "b", "");
    lake.0.start(running, 0);
    let paused = lake.submit("s", "b", "");
    lake.0.request(paused, Request::Pause);
    lake.submit("p", "a", MASK);
    assert_eq!(lake.awaited(running), ["a"]);
    assert_eq!(lake.0.migration(running).running(), 0);
    lake.0.request(paused, Request::Resume);
    assert_eq!(lake.awaited(paused), ["a"]);

    let clear = policy("q", "b", "");
    lake.sync(follower, &clear, false);
    assert_eq!(lake.awaited(follower), ["a"]);
    lake.approve(follower, "a");
    lake.sync(follower, &clear, false);
    assert_eq!(lake.step(follower), Phase::Ready);
    lake.sync(follower, &policy("q", "b", "filter: id > 0"), true);
    assert_eq!(lake.awaited(follower), ["a"]);
}

#[test]
fn a_rejected_plan_needs_an_approver_under_any_name() {
    let mut lake = Lake::new();
    let rejected = lake.submit("p", "a", "approval: {}");
    lake.decide(rejected, "ann", &[], false);
    for (name, team) in [("q", "a"), ("r", "b")] {
        let id = lake.submit(name, team, "");
        assert_eq!(lake.awaited(id), ["a"]);
        assert!(lake.0.migration(id).question().unwrap().contains("team a has rejected a plan for d.t"));
    }
}

#[test]
fn a_rejected_version_protects_the_table_that_it_would_have_added() {
    let mut lake = Lake::new();
    let first = lake.submit("p", "a", "approval: {}");
    lake.decide(first, "ann", &[], true);
    let datasets = ["t", "new"].map(|table| (TableName::new("d", table), TableName::new("p", table))).to_vec();
    let wider = AppliedPolicy::of(&policy("p", "a", "approval: {}, rejects: { maxPercent: 1 }"), 1 << 20, datasets);
    lake.0.policy("p", &[], |one| *one = wider.unwrap());
    let generation = lake.0.generation("p");
    lake.0.fact(Entry::VersionDecided { policy: "p".into(), generation, approve: false, reason: String::new() });
    let id = lake.submit_over("q", "a", "", &[("new", "s3:old/d/new/")]);
    assert_eq!(lake.awaited(id), ["a"]);
    let of_another_team = lake.submit_over("r", "b", "", &[("new", "s3:old/d/new/")]);
    assert_eq!(lake.step(of_another_team), Phase::Ready);
}

#[test]
fn a_rejection_takes_no_table_from_a_team_that_had_it_before() {
    let mut lake = Lake::new();
    let theirs = lake.submit("q", "b", "");
    let rejected = lake.submit("p", "a", "approval: {}");
    lake.decide(rejected, "ann", &[], false);
    lake.publish(theirs);
    lake.sync(theirs, &policy("q", "b", "filter: id > 0"), true);
    assert_eq!(lake.step(theirs), Phase::Ready);
}

#[test]
fn a_mask_protects_a_column_that_an_exception_drops() {
    let mut lake = Lake::new();
    lake.submit("p", "a", &format!("{MASK}, exceptions: [{{ datasets: [d.t], schema: {{ drop: [email] }} }}]"));
    let id = lake.submit("q", "b", "");
    assert_eq!(lake.awaited(id), ["a"]);
}

#[test]
fn an_approved_use_of_a_masked_column_is_not_asked_about_again() {
    let mut lake = Lake::new();
    let id = lake.submit("p", "a", MASK);
    lake.publish(id);
    let filtered = format!("{MASK}, filter: email IS NOT NULL");
    lake.sync(id, &policy("p", "a", &filtered), true);
    lake.approve(id, "a");
    lake.sync(id, &policy("p", "a", &format!("{filtered}, rejects: {{ maxPercent: 1 }}")), true);
    assert_eq!(lake.step(id), Phase::Ready);
}

#[test]
fn a_draft_may_not_test_a_hidden_column_for_values() {
    let mut lake = Lake::new();
    lake.submit("p", "a", MASK);
    for (rules, is_probed) in [
        ("filter: city = 'Oslo'", false),
        ("filter: email LIKE 'a%'", true),
        ("schema: { rename: [{ from: email, to: e }] }, validate: { rows: [{ sql: e > 'm' }] }", true),
        ("clean: [{ keepOne: { key: [city], orderBy: [{ column: email }] } }]", true),
    ] {
        let draft = policy("q", "b", rules);
        let source = source(&draft, &[("t", PEOPLE)]);
        let reader = SourceReader { policy: &draft.metadata.name, team: "b", source: &source, migration: None };
        let restrictions = lake.0.state.restrictions(reader);
        assert_eq!(restrictions[0].exposed[0].path, "email");
        assert_eq!(restrictions[0].is_probed, is_probed, "{rules}");
    }
}

#[test]
fn an_upgrade_asks_for_the_sources_of_masked_tables_and_of_open_plans() {
    let mut lake = Lake::new();
    lake.0.state.raised_to = Some(Format::POLICY_VERSIONS);
    let policies = [policy("p", "a", MASK), policy("q", "b", ""), policy("r", "b", "")];
    let ids = policies.each_ref().map(|policy| lake.apply(policy));
    ids.iter().for_each(|id| lake.plan(*id, None, None));
    let [masked, open, published] = ids;
    lake.publish(masked);
    lake.publish(published);
    assert!(lake.0.state.protections().unread().is_empty());

    let mut seat = lake.0.state.member(NODE).unwrap().seat.clone();
    seat.version = Seat::version_of("0.7.0", Format::NEWEST);
    lake.0.fact(Entry::SessionOpened { node: NODE, session: SessionNo(2), seat });
    assert_eq!(lake.0.state.protections().unread(), &[masked, open].into());
    let found = |(id, policy): (MigrationId, &Policy)| FoundSources {
        migration: id,
        version: lake.0.state.policies()[&policy.metadata.name].policy.hash,
        in_force: Some(source(policy, &[("t", PEOPLE)])),
        planned: Some(source(policy, &[("t", PEOPLE)])),
    };
    let found = [(open, &policies[1]), (masked, &policies[0])].map(found).to_vec();
    lake.0.fact(Entry::SourcesFound(found));
    assert!(lake.0.state.protections().unread().is_empty());
    assert_eq!(lake.awaited(open), ["a"]);
}
