//! What messages say.

use std::collections::BTreeMap;

use itertools::Itertools;
use skein_ledger::cutover::Cutover;
use skein_ledger::outage::Resource;
use skein_ledger::outbox::{MessageText, Topic};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::PolicyName;
use skein_model::problem::{Code, Problem};
use skein_model::shown::{self, number};
use skein_policy::Approver;

use super::incidents::{Cause, Incident};
use crate::api::{CutoverView, encoded};

/// Tables, policies or nodes that a message names. Further ones are counted.
const NAMED: usize = 5;
/// Characters of one table's reason.
const REASON_CHARS: usize = 300;

/// The message about some incidents of one cause. The recipient was told of `earlier` ones that are still open.
pub(super) fn text(state: &State, cause: &Cause, incidents: &[&Incident<'_>], earlier: usize) -> MessageText {
    let mut migrations: Vec<&Migration> = incidents.iter().filter_map(|incident| incident.migration).collect();
    migrations.sort_by_key(|migration| &migration.dataset);
    let mut text = match cause {
        Cause::Approval(policy) => approval(state, policy, &migrations),
        Cause::Version(policy) => version(state, policy),
        Cause::Difference(code) => stopped(Phase::Paused, *code, &migrations),
        Cause::Quarantined(code) => stopped(Phase::Quarantined, *code, &migrations),
        Cause::Lagging(policy) => lagging(policy, &migrations),
        Cause::Cutover(number, _) => cutover(state, &state.cutovers()[number]),
        Cause::NodeDown => nodes_down(state, incidents),
        Cause::Outage(resource) => outage(state, resource),
        Cause::Done(policy) => done(state, policy),
    };
    if earlier > 0 {
        let all = number((earlier + incidents.len()) as u64);
        text.details.push(format!("With those of earlier messages there are {all} now."));
    }
    let since = incidents.iter().map(|incident| incident.since).min().unwrap_or_default();
    text.details.push(format!("Since {}", shown::time(since)));
    text
}

fn approval(state: &State, policy: &PolicyName, migrations: &[&Migration]) -> MessageText {
    let (title, page) = match migrations {
        [one] => (format!("The plan for {} waits for approval", one.dataset), format!("/console/approvals/{}", one.id)),
        many => (
            format!("{} plans of {policy} wait for approval", number(many.len() as u64)),
            format!("/console/approvals?policy={}", encoded(&policy.0)),
        ),
    };
    let mut details = some(migrations.iter().map(|one| {
        let question = one.question();
        let why =
            question.map(|question| format!(": {}", shown::shortened(question, REASON_CHARS))).unwrap_or_default();
        format!("{} to {}{why}", one.dataset, one.target)
    }));
    if let Some(record) = state.policies().get(policy) {
        if migrations.iter().any(|one| one.is_proposed) {
            details.push(changed_keys(record));
        }
        details.extend(people(record, record.submitter(), record.approval().ok()));
    }
    MessageText { title, details, next: "Read each plan, then approve or reject it.".to_owned(), page }
}

fn version(state: &State, policy: &PolicyName) -> MessageText {
    let mut details = Vec::new();
    if let Some(record) = state.policies().get(policy) {
        details.push(changed_keys(record));
        let authors = record.pending().map(|pending| pending.authors.join(", ")).unwrap_or_default();
        details.extend(people(record, &authors, record.version_approval().ok()));
    }
    MessageText {
        title: format!("A change to policy {policy} waits for approval"),
        details,
        next: "Read the change, then approve or reject it.".to_owned(),
        page: format!("/console/approvals?policy={}", encoded(&policy.0)),
    }
}

/// Values are left out, because a policy's filters and examples can hold data.
fn changed_keys(record: &PolicyRecord) -> String {
    let keys = some(record.pending_changes().into_iter().map(|change| change.path));
    format!("Version {} changes {}", record.generation, shown::shortened(&keys.join(", "), REASON_CHARS))
}

/// Who asks for an approval, and who must give it.
fn people(record: &PolicyRecord, authors: &str, rule: Option<skein_policy::Approval>) -> Vec<String> {
    let owner = &record.policy.owner;
    let mut lines = vec![format!("Policy {} of {owner}, submitted by {authors}", record.policy.name)];
    lines.extend(rule.map(|rule| {
        let count = shown::counted(rule.count.into(), "approver");
        let team = if rule.by == Approver::Owner { format!(" of {owner}") } else { String::new() };
        format!("Needs {count}{team}{}", if rule.not_by_submitter { ", other than the submitter" } else { "" })
    }));
    lines
}

fn stopped(phase: Phase, code: Code, migrations: &[&Migration]) -> MessageText {
    let what = if phase == Phase::Paused { "paused for a difference" } else { "quarantined" };
    let (title, page) = match migrations {
        [one] => (format!("{} is {what}: {code}", one.dataset), format!("/console/migrations/{}", one.id)),
        many => (
            format!("{} tables are {what}: {code}", number(many.len() as u64)),
            format!("/console/migrations?phase={phase}&code={code}"),
        ),
    };
    let mut text = with_reasons(title, page, migrations, |one| one.problem.as_deref());
    let mut policies: BTreeMap<&PolicyName, u64> = BTreeMap::new();
    migrations.iter().for_each(|one| *policies.entry(&one.policy).or_default() += 1);
    let counted = some(policies.iter().map(|(policy, count)| format!("{policy} ({})", number(*count))));
    text.details.push(format!("{} {}", if policies.len() == 1 { "Policy" } else { "Policies" }, counted.join(", ")));
    text
}

fn lagging(policy: &PolicyName, migrations: &[&Migration]) -> MessageText {
    let (title, page) = match migrations {
        [one] => (format!("{} is behind its source", one.dataset), format!("/console/migrations/{}", one.id)),
        many => (
            format!("{} tables of {policy} are behind their sources", number(many.len() as u64)),
            format!("/console/migrations?policy={}", encoded(&policy.0)),
        ),
    };
    with_reasons(title, page, migrations, |one| one.following.as_ref()?.lag.problem.as_deref())
}

/// A message that has the reason of each table, and the advice of the first.
fn with_reasons(
    title: String,
    page: String,
    migrations: &[&Migration],
    problem: fn(&Migration) -> Option<&Problem>,
) -> MessageText {
    let reason = |one: &&Migration| {
        let why = problem(one).map_or("", |problem| &problem.why);
        format!("{}: {}", one.dataset, shown::shortened(why, REASON_CHARS))
    };
    let next = migrations.iter().find_map(|one| problem(one)).map_or("", |problem| &problem.next);
    MessageText {
        title,
        details: some(migrations.iter().map(reason)),
        next: shown::shortened(next, 2 * REASON_CHARS),
        page,
    }
}

fn cutover(state: &State, cutover: &Cutover) -> MessageText {
    let view = CutoverView::of(state, cutover, cutover.since());
    let mut details = some(view.tables.iter().map(|table| table.dataset.to_string()));
    details.extend(view.problem.iter().map(|problem| shown::shortened(&problem.why, REASON_CHARS)));
    MessageText {
        title: format!("Cut-over {} of {}: {}", cutover.number, view.policy, view.summary),
        details,
        next: view.problem.map_or("Open the cut-over to see its steps.".to_owned(), |problem| problem.next),
        page: format!("/console/cutovers/{}", cutover.number),
    }
}

fn nodes_down(state: &State, incidents: &[&Incident<'_>]) -> MessageText {
    let member = |incident: &&Incident<'_>| match incident.topic {
        Topic::Node(node) => state.member(node),
        _ => None,
    };
    let members: Vec<_> = incidents.iter().filter_map(member).collect();
    let (title, page) = match members.as_slice() {
        [one] => (format!("Node {} is down", state.node_label(one.node)), format!("/console/nodes/{}", one.node)),
        many => (format!("{} nodes are down", many.len()), "/console".to_owned()),
    };
    let silent =
        members.iter().map(|one| format!("{} at {} does not answer", state.node_label(one.node), one.seat.address));
    let mut details = some(silent);
    details.push(format!("Nodes that carry on its work: {}", state.active().count()));
    let next = "Start it again, or remove it with `skein node remove`.".to_owned();
    MessageText { title, details, next, page }
}

/// All teams get this message, so it names no table and no path.
fn outage(state: &State, resource: &Resource) -> MessageText {
    let spells = state.outages().filter(|(other, _)| *other == resource);
    let waiting: Vec<_> = spells.flat_map(|(_, spell)| spell.waiting(state)).map(|(_, outage)| outage).collect();
    let mut details = vec![format!("Tables that wait: {}", number(waiting.len() as u64))];
    details.extend(waiting.first().map(|outage| format!("The error has the code {}", outage.cause.problem.code)));
    MessageText {
        title: state.with_node_names(&format!("Outage: {resource} is unavailable")),
        details,
        next: waiting.first().map(|outage| outage.problem().next).unwrap_or_default(),
        page: "/console/inbox".to_owned(),
    }
}

fn done(state: &State, policy: &PolicyName) -> MessageText {
    let all: Vec<&Migration> = state.migrations_of_policy(policy).filter(|one| !state.is_superseded(one)).collect();
    let count = |phase: Phase| all.iter().filter(|one| one.phase == phase).count() as u64;
    let (result, next) = match count(Phase::Compared) {
        0 => ("published", "Read the report, then point readers at the new tables."),
        _ => ("compared and equal", "Read the report."),
    };
    let published = count(Phase::Committed) + count(Phase::Compared);
    let tables = shown::counted(published, "table");
    let targets = all.iter().filter(|one| one.phase.is_success()).map(|one| &one.target).sorted();
    let mut details = some(targets.map(ToString::to_string));
    for (phase, what) in [(Phase::Cancelled, "Cancelled"), (Phase::RolledBack, "Rolled back")] {
        details.extend((count(phase) > 0).then(|| format!("{what}: {}", number(count(phase)))));
    }
    MessageText {
        title: format!("{policy} is done: {tables} {result}"),
        details,
        next: next.to_owned(),
        page: format!("/console/policies/{}", encoded(&policy.0)),
    }
}

/// What a voter says when it sees no majority since this time (milliseconds since 1970).
#[must_use]
pub fn no_quorum(node: &str, since: u64) -> MessageText {
    MessageText {
        title: format!("The fleet has stopped: node {node} sees no majority of the voters"),
        details: vec!["Nothing can be recorded there.".to_owned(), format!("Since {}", shown::time(since))],
        next: "Run `skein fleet show`, then start the voters that are down, or repair the network.".to_owned(),
        page: "/console".to_owned(),
    }
}

/// The message that tries a receiver.
#[must_use]
pub fn test(receiver: &str, by: &str) -> MessageText {
    MessageText {
        title: format!("Test message for {receiver}"),
        details: vec![format!("Sent by {by}")],
        next: "Check that the link opens the console.".to_owned(),
        page: "/console".to_owned(),
    }
}

/// The first few, and a count of the others.
fn some(all: impl ExactSizeIterator<Item = String>) -> Vec<String> {
    let more = all.len().saturating_sub(NAMED) as u64;
    all.take(NAMED).chain((more > 0).then(|| format!("and {} more", number(more)))).collect()
}
