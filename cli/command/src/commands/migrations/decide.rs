//! `approve` and `reject`: always by the hash of the plan, and the number of the policy's version, that were seen.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use skein_ledger::Phase;
use skein_ledger::policies::versions::VersionEffect;
use skein_model::hash::Hash256;
use skein_protocol::api::{
    ActionAnswer, ApprovalRow, Condition, CutoverView, DecisionRequest, MigrationRow, Page, PendingVersion,
    PlanDecision, Verb, split_values,
};

use super::act::{Then, finish, tell_effect};
use super::selection::{Selection, filter_of};
use super::{approvals, cutover};
use crate::args::Choice;
use crate::client::Client;
use crate::commands::{attention, status, wait};
use crate::exit::Exit;
use crate::input::{confirm, is_dialogue};
use crate::next_step;
use crate::output::{self, warnings};

/// The lines that the plans may take above the question.
const PLAN_LINES: usize = 26;

/// How to decide.
pub(crate) struct Options<'a> {
    pub(crate) approve: bool,
    pub(crate) plan: Option<&'a str>,
    pub(crate) reason: &'a str,
    pub(crate) yes: bool,
    pub(crate) then: Then,
}

pub(crate) fn run(client: &Client, choice: &Choice, options: &Options<'_>) -> Result<Exit> {
    let why_skipped = |row: &MigrationRow| (!waits(row)).then(|| format!("it is {}, and no plan waits", row.state()));
    let none = "no plan waits for approval there\nnext: `skein approvals --all` lists those that do";
    let mut selection = Selection::read(client, choice, why_skipped)?;
    // Versions are read after the plans, so that no plan belongs to a later version than the one that is shown.
    let mut pending = approvals::pending_versions(client, None, None)?;
    let mut versions = Vec::new();
    if options.plan.is_none() && !pending.is_empty() {
        versions = chosen_versions(client, choice, &pending, &selection.tables)?;
    }
    let has_plans = selection.tables.iter().any(waits);
    let may_mean_cutover = options.approve && options.plan.is_none() && options.then != Then::Continue;
    let has_others = has_plans || !versions.is_empty();
    if may_mean_cutover
        && (choice.is_policy_an_argument || !has_others)
        && let Some(waiting) = cutover::waiting_for_approval(client, choice)?
    {
        let CutoverView { number, policy, tables, .. } = &waiting;
        let table = tables.first().context("the cut-over has no table")?;
        let command = format!("skein cutover {} --approve", table.target);
        if has_others {
            let others = if has_plans { "plans" } else { "change to the policy" };
            bail!(
                "nothing was approved, because this could mean cut-over {number} or the waiting {others}\nnext: `{command}` \
                 approves the cut-over; `skein approve --policy {}` approves the {others}",
                choice.policy.as_deref().unwrap_or(&policy.0)
            );
        }
        // A script that approves new plans must not begin to approve cut-overs, which can stop the writers.
        let is_meant = choice.is_policy_an_argument || !options.yes && is_dialogue();
        if is_meant && !pending.iter().any(|version| version.policy == *policy) {
            return cutover::approve(client, &waiting, options.reason, options.yes);
        }
        output::note!("Cut-over {number} waits for an approval: `{command}` gives it.");
    }
    let action = if options.approve { Verb::Approve } else { Verb::Reject };
    let verb = action.as_str();
    let asks = options.plan.is_none() && !options.yes;
    let declined = || if options.then == Then::Continue { Ok(Exit::NotCommitted) } else { bail!("nothing was done") };

    let mut answer = ActionAnswer::default();
    if !versions.is_empty() {
        versions.iter().for_each(show_version);
        if asks && !confirm(&format!("{verb} {}?", output::counted(versions.len() as u64, "policy change")), false)? {
            return declined();
        }
        answer = decide_versions(client, &versions, options)?;
        let seen = BTreeSet::from_iter(selection.tables.iter().map(|row| row.plan));
        selection = Selection::read(client, choice, why_skipped)?;
        pending = approvals::pending_versions(client, None, None)?;
        // Rejecting a change rejects no plan. Approving one means neither the plans that it will replace, nor a question that a
        // published table asks because of it.
        selection.tables.retain(|row| {
            let is_of_version = versions.iter().any(|version| version.policy == row.policy);
            let is_replaced = pending.iter().any(|version| affects(version, row));
            let is_new_round = row.is_published() && !seen.contains(&row.plan);
            !is_of_version || options.approve && waits(row) && !is_replaced && !is_new_round
        });
    }
    let is_empty = selection.tables.is_empty() && versions.is_empty();
    if !is_empty && output::is_text() && !output::is_verbose() {
        // Nobody expects a decision about a table that is published and needs none.
        selection.skipped.retain(|table| table.lacks_rows || !table.is_at_rest);
    }
    let Selection { tables: rows, skipped } = if is_empty { selection.required(none)? } else { selection };
    let mut items = items(&rows)?;
    if let Some(wanted) = options.plan {
        let [item] = items.as_mut_slice() else {
            bail!("--plan names the plan of one migration, and {} are chosen", rows.len())
        };
        // A short form is enough if it is the present plan; anything else goes to the node, which says what is wrong.
        if !item.plan.to_string().starts_with(wanted) {
            item.plan = wanted.parse::<Hash256>().with_context(|| format!("the present plan is {}", item.plan))?;
        }
    }
    if options.approve {
        output::tell(&output::before_consent(|| warnings::of_rows(&rows)));
    }
    let shows_plans = options.approve && asks && output::is_text();
    let may_approve_version =
        options.approve && pending.iter().any(|version| rows.iter().any(|row| row.policy == version.policy));
    let waiting = if shows_plans || may_approve_version { waiting_plans(client, &rows)? } else { Vec::new() };
    pending.iter().filter(|version| approvals::is_approved_with(version, &waiting)).for_each(show_version);
    if shows_plans && !waiting.is_empty() {
        output::print(&format!("{}\n", output::before_consent(|| approvals::of_plans(PLAN_LINES, &waiting))))?;
    }
    if asks {
        tell_effect(client, action, &rows)?;
    }
    let size = output::bytes(rows.iter().map(|row| row.bytes).sum());
    let question = format!("{verb} {} ({size})?", output::counted(rows.len() as u64, "plan"));
    if !asks || rows.is_empty() || confirm(&question, false)? {
        answer.add(send(client, options.approve, &items, options.reason)?);
    } else if versions.is_empty() {
        return declined();
    }
    for version in versions.iter().filter(|version| options.approve && !version.tables.is_empty()) {
        attention::tell_old_rules(client, &version.policy.0);
    }
    let exit = finish(&answer, verb, options.then, &rows, &skipped)?;
    if let ([], [version], Exit::Success) = (rows.as_slice(), versions.as_slice(), exit)
        && output::is_text()
        && options.then == Then::Wait
        && version.given.len() + 1 >= usize::from(version.wanted)
    {
        next_step::of_policy(client, &version.policy.0);
    }
    Ok(exit)
}

fn waits(row: &MigrationRow) -> bool {
    row.condition == Condition::Approval
}

/// The versions that a command decides: those of whole policies, and those that change a named table without a waiting plan.
fn chosen_versions(
    client: &Client,
    choice: &Choice,
    pending: &[PendingVersion],
    tables: &[MigrationRow],
) -> Result<Vec<PendingVersion>> {
    let mut policies = BTreeSet::new();
    if filter_of(choice).is_some() && choice.code.is_none() && choice.text.is_none() {
        let allows = |values: Option<&str>, name: &str| {
            values.is_none_or(|values| split_values(values).iter().any(|one| one == name))
        };
        for version in approvals::pending_versions(client, None, choice.label.as_deref())? {
            if allows(choice.policy.as_deref(), &version.policy.0) && allows(choice.team.as_deref(), &version.team) {
                policies.insert(version.policy);
            }
        }
    }
    let is_chosen = |version: &&PendingVersion| {
        let mut named = tables.iter().filter(|row| !waits(row) && row.policy == version.policy);
        policies.contains(&version.policy) || named.any(|row| version.effects.is_empty() || affects(version, row))
    };
    Ok(pending.iter().filter(is_chosen).cloned().collect())
}

fn affects(version: &PendingVersion, row: &MigrationRow) -> bool {
    version.policy == row.policy && version.effects.iter().any(|affected| affected.tables.contains(&row.dataset))
}

fn show_version(version: &PendingVersion) {
    output::tell(&format!("{}\n", output::before_consent(|| approvals::of_version(version))));
}

/// Sends the decisions, and waits for the plans that the approved versions lead to.
fn decide_versions(client: &Client, versions: &[PendingVersion], options: &Options<'_>) -> Result<ActionAnswer> {
    let mut answer = ActionAnswer::default();
    for version in versions {
        let request = DecisionRequest {
            approve: options.approve,
            items: Vec::new(),
            versions: vec![version.decision()],
            seen: Vec::new(),
            reason: options.reason.to_owned(),
        };
        answer.add(client.post("/v1/decisions", &request)?);
        let mut effects = version.effects.iter().map(|affected| affected.effect);
        if options.approve && effects.any(|effect| matches!(effect, VersionEffect::Added | VersionEffect::Replanned)) {
            wait::until(client, &version.policy.0, |now| {
                now.trouble.is_some() || status::count(now, &[Phase::Queued, Phase::Preparation]) == 0
            })?;
        }
    }
    Ok(answer)
}

/// The waiting plans of these tables, by policy.
fn waiting_plans(client: &Client, rows: &[MigrationRow]) -> Result<Vec<ApprovalRow>> {
    let chosen: BTreeSet<_> = rows.iter().map(|row| row.id).collect();
    let policies: BTreeSet<_> = rows.iter().map(|row| &row.policy).collect();
    let mut plans = Vec::new();
    for policy in policies {
        let mut query = vec![("policy", policy.to_string())];
        if let [only] = rows {
            query.push(("text", only.dataset.to_string()));
        }
        let page: Page<ApprovalRow> = client.pages("/v1/approvals", &query, u32::MAX)?;
        plans.extend(page.items.into_iter().filter(|waiting| chosen.contains(&waiting.row.id)));
    }
    Ok(plans)
}

fn items(rows: &[MigrationRow]) -> Result<Vec<PlanDecision>> {
    rows.iter()
        .map(|row| {
            let plan =
                row.plan.with_context(|| format!("{} has no plan yet: it is in phase {}", row.dataset, row.phase))?;
            Ok(PlanDecision { migration: row.id, plan })
        })
        .collect()
}

/// Sends decisions in parts.
pub(crate) fn send(client: &Client, approve: bool, items: &[PlanDecision], reason: &str) -> Result<ActionAnswer> {
    client.post_in_parts("/v1/decisions", items, |part| DecisionRequest {
        approve,
        items: part.to_vec(),
        versions: Vec::new(),
        seen: Vec::new(),
        reason: reason.to_owned(),
    })
}
