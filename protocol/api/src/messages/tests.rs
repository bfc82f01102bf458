use skein_ledger::Answer;
use skein_ledger::entry::Request;
use skein_ledger::outbox::{MessageText, Topic, WAITING_MILLIS, WAITING_PER_RECEIVER};
use skein_ledger::scenario::{Scenario, opened, opened_by};
use skein_model::ids::{MigrationId, NodeId, SessionNo};
use skein_model::problem::{Code, Problem};

use super::*;

const MINUTE: u64 = 60_000;

fn rule(receiver: &str, team: Option<&str>, addresses: &[&str]) -> Rule {
    let (teams, events) = (team.map(|team| [team.to_owned()].into()), Event::ALL.into());
    Rule { receiver: receiver.to_owned(), teams, events, addresses: addresses.iter().map(|&one| one.into()).collect() }
}

fn started() -> Scenario {
    let mut scenario = Scenario::default();
    scenario.fact(opened(1));
    scenario
}

fn policy(scenario: &mut Scenario, team: &str, tables: usize) -> Vec<MigrationId> {
    let names: Vec<String> = (0..tables).map(|number| format!("{team}{number:03}")).collect();
    scenario.policy(team, &names.iter().map(String::as_str).collect::<Vec<_>>(), |policy| policy.owner = team.into())
}

/// Quarantines a migration, and returns when.
fn fail(scenario: &mut Scenario, id: MigrationId, code: Code) -> u64 {
    let fence = scenario.fence(id);
    scenario.fact(Entry::PreparationStarted(vec![fence]));
    let problem = Problem::new(code, "a file", "it is cut off", "restore it");
    scenario.fact(Entry::Refused { fence, refusal: Hash256::default(), problem });
    scenario.migration(id).changed_at
}

/// Queues what is due, and returns the new messages.
fn queue(scenario: &mut Scenario, rules: &[Rule], now: u64) -> Vec<QueuedMessage> {
    let before = scenario.state.outbox().waiting().len();
    for entry in decide(&scenario.state, rules, DEFAULT_GATHER_MILLIS, now).entries {
        scenario.fact(entry);
    }
    scenario.state.outbox().waiting()[before..].to_vec()
}

fn titles(messages: &[QueuedMessage]) -> Vec<String> {
    messages.iter().map(|message| format!("{}: {}", message.to, message.text.title)).collect()
}

#[test]
fn three_hundred_tables_that_fail_for_one_cause_are_one_message_with_counts_a_page_and_the_next_step() {
    let (mut scenario, rules) = (started(), [rule("chat", None, &[])]);
    let all = [policy(&mut scenario, "red", 200), policy(&mut scenario, "blue", 100)].concat();
    let last = all.into_iter().map(|id| fail(&mut scenario, id, Code::FileDamaged)).max().unwrap();
    let messages = queue(&mut scenario, &rules, last + MINUTE);
    assert_eq!(titles(&messages), ["chat: 300 tables are quarantined: FILE_DAMAGED"]);
    let MessageText { details, next, page, .. } = &messages[0].text;
    assert_eq!(details[4..7], ["d.blue004: it is cut off", "and 295 more", "Policies blue (100), red (200)"]);
    assert_eq!((&**next, &**page), ("restore it", "/console/migrations?phase=quarantined&code=FILE_DAMAGED"));
    assert_eq!(decide(&scenario.state, &rules, 0, last + 600 * MINUTE), Decision::default());
}

#[test]
fn a_message_waits_while_more_tables_may_fail_but_the_first_waits_five_minutes_at_most() {
    let (mut scenario, rules) = (started(), [rule("chat", None, &[])]);
    let all = policy(&mut scenario, "red", 3);
    let first = fail(&mut scenario, all[0], Code::FileDamaged);
    assert_eq!(decide(&scenario.state, &rules, 0, first + 4 * MINUTE), Decision { entries: vec![], gathering: true });
    assert_eq!(
        titles(&queue(&mut scenario, &rules, first + 5 * MINUTE)),
        ["chat: d.red000 is quarantined: FILE_DAMAGED"]
    );
    let second = fail(&mut scenario, all[1], Code::FileDamaged);
    assert_eq!(queue(&mut scenario, &rules, second + 59 * MINUTE), []);
    let third = fail(&mut scenario, all[2], Code::FileDamaged);
    assert_eq!(queue(&mut scenario, &rules, third + 29_000), []);
    let further = queue(&mut scenario, &rules, third + 30_000);
    assert!(further[0].text.details.iter().any(|line| line.contains("there are 3 now")), "{further:?}");
}

#[test]
fn a_pending_version_is_told_once_with_its_keys_and_without_their_values() {
    let mut scenario = skein_ledger::scenario::hosts::fleet();
    let rules = [rule("chat", None, &[])];
    let apply = |scenario: &mut Scenario, filter: &str| {
        scenario.policy("red", &["t"], |policy| {
            policy.document = serde_json::json!({ "spec": { "filter": filter } }).to_string();
            policy.hash = Hash256::of(filter.as_bytes());
            policy.approval_required = !filter.is_empty();
        })[0]
    };
    let id = apply(&mut scenario, "");
    scenario.commit(id);
    apply(&mut scenario, "id > 0");
    apply(&mut scenario, "name = 'secret'");
    let messages = queue(&mut scenario, &rules, 10 * MINUTE);
    assert_eq!(titles(&messages), ["chat: A change to policy red waits for approval"]);
    assert_eq!(messages[0].text.details[0], "Version 3 changes spec.filter");
    assert_eq!(queue(&mut scenario, &rules, 100 * MINUTE), []);
}

#[test]
fn each_team_hears_of_its_own_tables_and_each_address_once() {
    let mut scenario = started();
    let rules =
        [rule("red", Some("red"), &[]), rule("mail", None, &["{team}@x.org"]), rule("more", None, &["RED@x.org"])];
    let (red, blue) = (policy(&mut scenario, "red", 2), policy(&mut scenario, "blue", 1));
    let last = [red[0], red[1], blue[0]].map(|id| fail(&mut scenario, id, Code::FileDamaged))[2];
    assert_eq!(
        titles(&queue(&mut scenario, &rules, last + MINUTE)),
        [
            "mail (blue@x.org): d.blue000 is quarantined: FILE_DAMAGED",
            "mail (red@x.org): 2 tables are quarantined: FILE_DAMAGED",
            "more (RED@x.org): d.blue000 is quarantined: FILE_DAMAGED",
            "red: 2 tables are quarantined: FILE_DAMAGED",
        ]
    );
}

#[test]
fn a_table_that_fails_again_is_news_and_a_pause_by_request_is_not() {
    let (mut scenario, rules) = (started(), [rule("chat", None, &[])]);
    let all = policy(&mut scenario, "red", 2);
    scenario.request(all[1], Request::Pause);
    for _ in 0..2 {
        let at = fail(&mut scenario, all[0], Code::FileDamaged);
        assert_eq!(titles(&queue(&mut scenario, &rules, at + MINUTE)), ["chat: d.red000 is quarantined: FILE_DAMAGED"]);
        scenario.request(all[0], Request::Retry);
    }
    let waiting = scenario.state.outbox().waiting();
    assert_ne!(waiting[0].id, waiting[1].id);
}

#[test]
fn a_policy_is_done_once_and_neither_before_its_last_table_nor_after_a_rollback() {
    let (mut scenario, rules) = (started(), [rule("chat", None, &[])]);
    let all = policy(&mut scenario, "red", 2);
    scenario.commit(all[0]);
    assert_eq!(queue(&mut scenario, &rules, 60 * MINUTE), []);
    scenario.commit(all[1]);
    assert_eq!(queue(&mut scenario, &rules, 48 * 60 * MINUTE), [], "it is no news after two days");
    assert_eq!(titles(&queue(&mut scenario, &rules, 60 * MINUTE)), ["chat: red is done: 2 tables published"]);
    scenario.request(all[1], Request::Rollback);
    scenario.fact(Entry::Withdrawn { fence: scenario.fence(all[1]), tombstone: false, until: 0 });
    assert_eq!(queue(&mut scenario, &rules, 61 * MINUTE), []);
}

#[test]
fn a_silent_node_is_told_by_its_name_and_not_to_addresses_of_teams() {
    let (mut scenario, node) = (started(), NodeId(9));
    let token = Hash256::default();
    scenario.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None });
    scenario.fact(Entry::MemberAdmitted { node, token, address: String::new() });
    scenario.fact(opened_by(node, 1, 1));
    scenario.fact(Entry::NodeNamed { node, name: Some("oslo".to_owned()) });
    scenario.fact(Entry::SessionsExpired { sessions: vec![(node, SessionNo(1))], mass: false });
    let messages = queue(&mut scenario, &[rule("mail", None, &["{team}@x.org", "ops@x.org"])], 60 * MINUTE);
    assert_eq!(titles(&messages), ["mail (ops@x.org): Node oslo is down"]);
}

#[test]
fn the_second_of_two_leaders_that_queue_one_incident_is_refused() {
    let mut scenario = started();
    let id = policy(&mut scenario, "red", 1)[0];
    let at = fail(&mut scenario, id, Code::FileDamaged);
    let entry = decide(&scenario.state, &[rule("chat", None, &[])], 0, at).entries.remove(0);
    scenario.fact(entry.clone());
    scenario.fact(Entry::MessageSent { message: scenario.state.outbox().waiting()[0].id });
    assert!(matches!(scenario.apply(entry), Answer::Refused(_)));
    assert_eq!(scenario.state.outbox().waiting(), []);
}

#[test]
fn a_receiver_that_takes_nothing_loses_its_own_oldest_messages_and_they_are_counted() {
    let mut scenario = started();
    let message = |receiver: &str, number: usize| QueuedMessage {
        id: Hash256::of(format!("{receiver}{number}").as_bytes()),
        to: Recipient { receiver: receiver.to_owned(), address: None },
        at_millis: WAITING_MILLIS,
        text: test(receiver, "anna"),
    };
    let mut messages = vec![message("other", 0)];
    messages.extend((0..WAITING_PER_RECEIVER + 2).map(|number| message("down", number)));
    scenario.fact(Entry::MessagesQueued { incidents: vec![(Topic::Policy("p".into()), 1)], messages });
    let outbox = scenario.state.outbox();
    assert_eq!((outbox.dropped(), &outbox.waiting()[..2]), (2, &[message("other", 0), message("down", 2)][..]));
}

#[test]
fn names_and_reasons_stay_text_in_a_chat_and_in_an_e_mail() {
    let odd = "<!channel> @all [a](https://x.org) ```\r\nBcc: x@x.org";
    let text =
        MessageText { title: odd.into(), details: vec![odd.into()], next: odd.into(), page: "/console?a&b".into() };
    let chat = render::slack(&text, "https://skein.example");
    let chat = chat["text"].as_str().unwrap();
    assert!(chat.starts_with("<https://skein.example/console?a&amp;b|&lt;!channel&gt;"), "{chat}");
    assert!(!chat.contains("@all") && !chat.contains("](") && chat.matches('<').count() == 1, "{chat}");
    assert_eq!((chat.lines().count(), chat.lines().nth(2).unwrap().contains('`')), (5, false));
    assert!(!render::email(&text, "https://skein.example").0.contains(['\r', '\n']));
}
