//! `approvals` and `show --diff`: what waits for an approval, and what a plan changes.

use anyhow::Result;
use itertools::Itertools;
use serde::Serialize;
use skein_ledger::cutover::CutoverDecision;
use skein_planner::difference::{PlanDifference, PlanPart};
use skein_protocol::api::{ApprovalRow, CutoverView, DiffGroup, GivenApproval, Page, PendingVersion, PlanDiff};

use crate::args::ApprovalArgs;
use crate::client::{Client, given};
use crate::commands::plan::downstream;
use crate::exit::Exit;
use crate::output::{self, Table, Tone, warnings};

/// The lines of an answer between its verdict and its next step.
const ANSWER_LINES: usize = 36;
/// The lines that the changes of a pending version, and its effects, may each take.
const VERSION_LINES: usize = 8;

/// The document of `--output json`.
#[derive(Serialize)]
struct ApprovalsDocument<'a> {
    #[serde(flatten)]
    plans: &'a Page<ApprovalRow>,
    versions: &'a [PendingVersion],
}

pub(crate) fn run(client: &Client, wanted: &ApprovalArgs) -> Result<()> {
    let query = given([("mine", &(!wanted.all).then_some("true")), ("policy", &wanted.policy.as_deref())]);
    let page: Page<ApprovalRow> = client.pages("/v1/approvals", &query, output::items_to_read(wanted.limit))?;
    let mut versions = pending_versions(client, wanted.policy.as_deref(), None)?;
    versions.retain(|version| wanted.all || version.refused.is_none() || is_approved_with(version, &page.items));
    if output::document(&ApprovalsDocument { plans: &page, versions: &versions })? {
        return Ok(());
    }
    let cutovers = waiting_cutovers(client, wanted)?;
    let whose = if wanted.all { "approval" } else { "your approval" };
    let counts = [(versions.len() as u64, "policy change"), (page.total, "plan"), (cutovers.len() as u64, "cut-over")];
    let total: u64 = counts.iter().map(|(count, _)| count).sum();
    if total == 0 {
        output::none(&format!("plans and cut-overs that wait for {whose}"), false);
        suggest(&[], &[], &[], wanted);
        return Ok(());
    }
    let mut kinds =
        counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, noun)| output::counted(count, noun));
    let subject = kinds.join(" and ");
    let verb = if total == 1 { "waits" } else { "wait" };
    output::verdict(Tone::Attention, &format!("{subject} {verb} for {whose}."))?;
    let refused = page.items.iter().filter_map(|it| Some((it.row.dataset.to_string(), it.refused.as_ref()?)));
    let refused_versions =
        versions.iter().filter_map(|it| Some((format!("policy {}", it.policy), it.refused.as_ref()?)));
    let of_cutover = |CutoverView { number, policy, requested_by, tables, .. }: &CutoverView| {
        let names = output::some_of(tables.iter().map(|table| &table.dataset));
        output::fitted(&format!("Cut-over {number} of policy {policy}, requested by {requested_by}: {names}\n"))
    };
    output::print(&output::sections(
        ANSWER_LINES,
        &[
            &|_| warnings::of_rows(page.items.iter().map(|waiting| &waiting.row)),
            &|lines| output::by_cause_within(lines, "not for you", refused.clone().chain(refused_versions.clone())),
            &|lines| output::limited(lines, "versions", versions.iter().map(of_version)),
            &|lines| of_plans(lines, &page.items),
            &|lines| output::limited(lines, "cut-overs", cutovers.iter().map(of_cutover)),
        ],
    ))?;
    if page.total > 0 {
        output::end_of_page(&page, "plans", false);
    }
    suggest(&page.items, &versions, &cutovers, wanted);
    Ok(())
}

/// The pending versions, of all policies or of those with this name or these labels.
pub(super) fn pending_versions(
    client: &Client,
    policy: Option<&str>,
    label: Option<&str>,
) -> Result<Vec<PendingVersion>> {
    client.get("/v1/approvals/versions", &given([("policy", &policy), ("label", &label)]))
}

/// Whether the caller may approve a waiting plan of this policy, or its pending version.
pub(crate) fn waits_for_caller(client: &Client, policy: &str) -> Result<bool> {
    let query = [("mine", "true".to_owned()), ("policy", policy.to_owned())];
    let plans: Page<ApprovalRow> = client.pages("/v1/approvals", &query, 1)?;
    let versions = pending_versions(client, Some(policy), None)?;
    Ok(plans.total > 0 || versions.iter().any(|version| version.refused.is_none()))
}

/// Whether an approval of these plans also approves the version.
pub(super) fn is_approved_with(version: &PendingVersion, plans: &[ApprovalRow]) -> bool {
    plans.iter().any(|waiting| waiting.row.policy == version.policy && waiting.version.is_some())
}

/// A pending version with its changes.
pub(crate) fn of_version(version: &PendingVersion) -> String {
    let PendingVersion { policy, generation, replaces, wanted, .. } = version;
    let authors = output::one_line(&version.authors.join(", "));
    let mut text = output::fitted(&format!(
        "Version {generation} of policy {policy}, by {authors}, changes version {replaces}:\n"
    ));
    text += &reasons(&version.reasons);
    text += &output::diff::limited(VERSION_LINES, &version.diff);
    let effects = version.effects.iter().map(|affected| output::fitted(&affected.summary) + "\n");
    text += &output::only_losses(VERSION_LINES, "effects", effects);
    if *wanted > 1 {
        let given = if version.given.is_empty() { "nobody".to_owned() } else { GivenApproval::names(&version.given) };
        let given = output::one_line(&given);
        text += &output::fitted(&format!("It needs {wanted} approvals. Approved so far by {given}.\n"));
    }
    text
}

fn waiting_cutovers(client: &Client, wanted: &ApprovalArgs) -> Result<Vec<CutoverView>> {
    let mut all: Vec<CutoverView> = client.get("/v1/cutovers", &[])?;
    all.retain(|cutover| {
        cutover.waits_for == Some(CutoverDecision::Approve)
            && wanted.policy.as_ref().is_none_or(|policy| *policy == cutover.policy.0)
            && (wanted.all || cutover.allowed.contains(&CutoverDecision::Approve))
    });
    Ok(all)
}

fn suggest(plans: &[ApprovalRow], versions: &[PendingVersion], cutovers: &[CutoverView], wanted: &ApprovalArgs) {
    let cutover = cutovers.iter().find(|cutover| cutover.allowed.contains(&CutoverDecision::Approve));
    if let Some(PendingVersion { policy, .. }) = versions.iter().find(|version| version.refused.is_none()) {
        output::next(&format!("approve the change to {policy}"), &["approve", "--policy", &policy.0]);
    } else if let Some(first) = plans.iter().find(|waiting| waiting.refused.is_none()) {
        let policy = &first.row.policy.0;
        output::next(&format!("approve the plans of {policy}"), &["approve", "--policy", policy]);
    } else if let Some(cutover) = cutover
        && let Some(table) = cutover.tables.first()
    {
        // Any of its tables names a cut-over, and a policy can have several cut-overs.
        output::next(
            &format!("approve cut-over {}", cutover.number),
            &["cutover", &table.target.to_string(), "--approve"],
        );
    } else if !wanted.all {
        output::next_within(wanted.policy.as_deref(), "see those that wait for others", &["approvals", "--all"]);
    }
}

fn reasons(all: &[String]) -> String {
    output::limited(4, "reasons", all.iter().map(|reason| output::hanging("  Reason of ", reason)))
}

/// Waiting plans within `lines`. The plans of several policies that do not fit are summed up together, so that no loss is hidden.
pub(super) fn of_plans(lines: usize, plans: &[ApprovalRow]) -> String {
    let policies = Vec::from_iter(plans.chunk_by(|one, other| one.row.policy == other.row.policy));
    let each = policies.iter().map(|plans| with_heading(lines, &heading(&plans[0]), plans)).join("\n");
    if policies.len() == 1 || output::is_verbose() || each.lines().count() <= lines {
        return each;
    }
    let names = output::some_of(policies.iter().map(|plans| &plans[0].row.policy));
    with_heading(lines, &output::fitted(&format!("Policies {names}:\n")), plans)
}

fn heading(first: &ApprovalRow) -> String {
    let needed = if first.wanted > 1 { format!("; each plan needs {} approvals", first.wanted) } else { String::new() };
    output::fitted(&format!("Policy {}, submitted by {}{needed}:\n", first.row.policy, first.submitted_by))
        + &reasons(&first.reasons)
}

fn with_heading(lines: usize, heading: &str, plans: &[ApprovalRow]) -> String {
    let changes = DiffGroup::gather(plans.iter().filter_map(ApprovalRow::changes));
    let since = DiffGroup::gather(plans.iter().filter_map(ApprovalRow::changes_since_approval));
    let of_since = |lines: usize| {
        let text = output::diff::within(lines.saturating_sub(2), &since, PlanDiff::AS_APPROVED);
        if text.is_empty() { text } else { format!("Since the last approval:\n\n{text}") }
    };
    let mut remarks = Vec::new();
    for waiting in plans {
        let lacks_diff =
            waiting.diff.is_none() || waiting.approved_before.is_some() && waiting.since_approval.is_none();
        let missing = lacks_diff
            .then(|| "the node cannot read a plan to compare; use `skein show TABLE --plan` or `--diff`".to_owned());
        remarks.extend(waiting.row.question.clone().into_iter().chain(missing).map(|one| (one, &waiting.row.dataset)));
    }
    let parts = output::sections(
        lines.saturating_sub(heading.lines().count()),
        &[
            &|lines| output::findings(lines, "table", remarks.clone()),
            &|lines| output::diff::within(lines, &changes, PlanDiff::UNCHANGED),
            &|lines| downstream(lines, plans.iter().map(|one| (&one.row.dataset, one.downstream.as_slice()))),
            &of_since,
            &|_| if output::is_verbose() { table(plans) } else { String::new() },
        ],
    );
    format!("{heading}{parts}")
}

fn table(rows: &[ApprovalRow]) -> String {
    let mut table =
        Table::new(&["TABLE", "?POLICY", "??TEAM", "?>ROWS TO READ", "??>SIZE", ">NOTES", "?BEFORE", "APPROVALS"]);
    for waiting in rows {
        let row = &waiting.row;
        let by = waiting.given.iter().map(|given| &given.by).join(" ");
        table.row(&[
            &row.dataset,
            &row.policy.0,
            &waiting.team,
            &row.rows_planned.map_or_else(|| "?".to_owned(), output::number),
            &output::bytes(row.bytes),
            &waiting.notes,
            &waiting.approved_before.map_or_else(|| "first plan".to_owned(), |plan| plan.short()),
            &format!("{}/{} {by}", waiting.given.len(), waiting.wanted).trim_end(),
        ]);
    }
    table.render()
}

/// Shows what changed since an earlier plan: by default the one that was approved last.
pub(crate) fn difference(client: &Client, migration: &str, from: &str) -> Result<Exit> {
    let query = given([("from", &(!from.is_empty()).then_some(from))]);
    let difference: PlanDifference = client.get(&format!("/v1/migrations/{migration}/difference"), &query)?;
    if !output::document(&difference)? {
        if difference.is_same() {
            output::verdict(Tone::Good, "The columns, rules and checks are the same.")?;
        } else {
            let earlier = if from.is_empty() {
                "the last approval".to_owned()
            } else {
                format!("plan {}", difference.before.short())
            };
            output::verdict(Tone::Attention, &format!("The plan has changed since {earlier}."))?;
        }
        output::print(&text(&difference))?;
    }
    Ok(Exit::Changes.unless(difference.is_same()))
}

/// A difference for people. The script's lines follow on request, or if nothing else shows the change.
fn text(difference: &PlanDifference) -> String {
    let mut text = output::diff::lines(&PlanDiff::of_changes(&difference.changes));
    for (change, partition) in difference.partitions.each() {
        text += &format!("partition {} {change}\n", output::one_line(partition));
    }
    for note in difference.changes.iter().filter(|change| change.part == PlanPart::Note) {
        text += &output::field(if note.after.is_some() { "new note" } else { "old note" }, 10, &note.name);
    }
    if !output::is_verbose() && !difference.changes.is_empty() {
        return text;
    }
    for part in &difference.script {
        let first = part.first();
        let at = |number: Option<u32>| number.unwrap_or_default();
        let (before, after) = (at(first.and_then(|line| line.before)), at(first.and_then(|line| line.after)));
        text += &format!("@@ -{before} +{after} @@\n");
        for line in part {
            text += &format!("{}{}\n", line.fate.sign(), line.text);
        }
    }
    text
}
