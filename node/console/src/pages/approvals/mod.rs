//! Plans and versions that wait for an approval: what waits for the visitor, what each plan changes, and the decision about one, some or all.
//!
//! In: what the API lists. Out: pages. Not here: what a decision's form does (`decide`).

mod decide;

use std::collections::BTreeSet;
use std::time::Duration;

use axum::extract::Path;
use axum::http::Uri;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::hash::Hash256;
use skein_model::ids::PolicyName;
use skein_model::plan::Plan;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::approvals::{self, waiting};
use skein_node_api::handlers::migrations::downstream;
use skein_node_api::handlers::migrations::versions::waiting as waiting_versions;
use skein_node_api::handlers::plans::diffs;
use skein_node_api::request::extract::Params;
use skein_node_api::request::visibility::visible_policy;
use skein_node_runtime::cutover::readiness;
use skein_node_runtime::planning::drift;
use skein_policy::Approval;
use skein_protocol::api::{ApprovalFilter, ApprovalRow, PendingVersion, PlanDiff, Verb};

use super::approvers::who_approves;
use super::migration::{Subject, changes, sample_beside_plan, whole};
use super::versions;
use crate::parts::confirm::ask_for_comment;
use crate::parts::form::{hidden, search_field};
use crate::parts::notice::Notice;
use crate::parts::page::{encoded, inside, policy_address, policy_link, prose, time, warnings};
use crate::parts::table::Table;
use crate::parts::{back, diff};
use crate::{Page, Visit, Visitor, place};
pub(crate) use decide::decide;
use decide::{hash_of, items, next_plan};

/// Where the page stands in the navigation.
pub(crate) const AT: &str = place::APPROVALS;
/// Plans of one policy that are shown beside those of others.
const SHOWN_TOGETHER: usize = 10;
/// Plans of one policy that are shown alone; all of them can be decided about all the same.
const SHOWN_ALONE: usize = 500;
/// Plans whose diffs a page groups, beside those that it lists.
const MAX_DIFFS: usize = 5_000;
/// A page reads plans for this long. Their diffs are cached, so loading it again gets further.
const DIFF_TIME: Duration = Duration::from_secs(3);

/// The waiting plans of one policy, as a page shows them.
struct Group {
    policy: PolicyName,
    team: String,
    submitted_by: String,
    rule: Approval,
    /// The plans whose diffs are grouped.
    rows: Vec<ApprovalRow>,
    /// How many of them are listed.
    listed: usize,
    count: usize,
    bytes: u64,
    /// Names all of them with their plans.
    seen: Hash256,
}

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<ApprovalFilter>, uri: Uri) -> Page {
    let decides = visitor.may(Permission::Decide);
    let mine = filter.mine.unwrap_or(decides);
    let policy = filter.policy.filter(|policy| !policy.0.is_empty());
    let most = if policy.is_some() { SHOWN_ALONE } else { SHOWN_TOGETHER };
    let filter = ApprovalFilter { policy, mine: Some(mine), ..filter };
    let groups: Result<_, ApiError> = api.core.ledger.read(|state| {
        let all = waiting(state, &visitor.caller, &filter)?;
        Ok(all
            .iter()
            .map(|waiting| {
                let row = |plan| approvals::row(state, &visitor.caller, waiting, plan);
                Group {
                    policy: waiting.record.policy.name.clone(),
                    team: waiting.record.policy.owner.clone(),
                    submitted_by: waiting.record.submitter().to_owned(),
                    rule: waiting.rule,
                    count: waiting.plans.len(),
                    bytes: waiting
                        .plans
                        .iter()
                        .filter_map(|(migration, _)| migration.plan.as_ref())
                        .map(|plan| plan.bytes)
                        .sum(),
                    listed: most.min(waiting.plans.len()),
                    seen: hash_of(&items(waiting)),
                    rows: waiting.plans.iter().take(most.max(MAX_DIFFS / all.len())).map(row).collect(),
                }
            })
            .collect::<Vec<Group>>())
    });
    let mut groups = groups?;
    let pending = api.core.ledger.read(|state| waiting_versions(state, &visitor.caller, &filter))?;
    annotate(&api, &mut groups).await;
    // With one policy on the page, approving all of its plans is the next step.
    let only = match groups.as_slice() {
        [only] if filter.policy.is_some() => Some(only),
        _ => None,
    };
    let mut advice = html! {};
    let mut sample = html! {};
    if let Some(only) = only
        && let Some(example) = most_changed(only)
    {
        advice = before_copy(&api, &only.rows[..only.listed]).await;
        sample = sample_beside_plan(&api, &visitor, example.row.id).await;
    }
    let back = match &filter.policy {
        // The team that protects a source may decide about a policy that it cannot open.
        Some(policy)
            if api.core.ledger.read(|state| visible_policy(state, &visitor.caller.rights, policy).is_some()) =>
        {
            policy_address(policy)
        }
        _ => uri.to_string(),
    };
    let layout = CardLayout { mine, is_alone: only.is_some(), back, advice, sample };
    let count: usize = groups.iter().map(|group| group.count).sum();
    let content = html! {
        (choice(&filter, decides, mine))
        p role="status" {
            @if !pending.is_empty() { (shown::counted(pending.len() as u64, "policy version")) @if count > 0 { " and " } }
            @if pending.is_empty() || count > 0 { (shown::counted(count as u64, "plan")) }
            @if pending.len() + count == 1 { " waits" } @else { " wait" }
            @if mine { " for you" } @else if decides { " for others" } @else { " for an approval" } "."
        }
        @if groups.is_empty() && pending.is_empty() { div.card.empty { p {
            @if mine { "Nothing waits for you. A plan comes here when a policy wants an approval and you may give it." }
            @else { "No plan waits here." }
        } } }
        @for version in &pending { (version_card(&visitor, version, &layout.back)) }
        @for group in &groups { (card(&visitor, group, &layout)) }
    };
    Ok(inside(&visitor, AT, "Approvals", content))
}

/// Adds the diffs while there is time, and the warnings of every listed plan.
async fn annotate(api: &Api, groups: &mut [Group]) {
    let clock = &api.core.env.clock;
    let until = clock.monotonic() + DIFF_TIME;
    for group in groups {
        for (position, waiting) in group.rows.iter_mut().enumerate() {
            if clock.monotonic() < until {
                diffs::annotate(api, waiting).await;
            } else if position < group.listed {
                drift::annotate(&api.core, &mut waiting.row).await;
            }
        }
    }
}

/// The settings that these plans of one policy lack, and that would later take a second copy.
async fn before_copy(api: &Api, plans: &[ApprovalRow]) -> Markup {
    let core = &api.core;
    let unpublished: Vec<_> =
        plans.iter().filter(|waiting| waiting.row.follow.is_none()).map(|waiting| waiting.row.id).collect();
    let policy = core.ledger.read(|state| core.policy_of(state.migration(*unpublished.first()?)?, state));
    let Some(policy) = policy else { return html! {} };
    let source = core.config.connections.get(&policy.spec.source.connection);
    let mut advice = BTreeSet::new();
    for table in readiness::tables(core, unpublished).await {
        advice.extend(table.datasets.iter().filter_map(|dataset| table.times?.advice(&policy, source, dataset)));
    }
    html! { @for advice in &advice { p.notice { (prose(advice)) } } }
}

/// The table whose sample shows the most.
fn most_changed(group: &Group) -> Option<&ApprovalRow> {
    group.rows.iter().rev().max_by_key(|waiting| waiting.diff.as_ref().map(|diff| diff.lines.len()))
}

/// Whose turn it is, and a search.
fn choice(filter: &ApprovalFilter, decides: bool, mine: bool) -> Markup {
    html! {
        @if decides { nav aria-label="Whose turn" { ul.tabs {
            li { a href=(AT) aria-current=[mine.then_some("page")] { "For you" } }
            li { a href={ (AT) "?mine=false" } aria-current=[(!mine).then_some("page")] { "For others" } }
        } } }
        form.filter method="get" action=(AT) role="search" {
            (hidden("mine", mine))
            (search_field("Table or policy", "text", filter.text.as_deref()))
            (search_field("Only policy", "policy", filter.policy.as_ref().map(|policy| policy.0.as_str())))
            button type="submit" { "Search" }
        }
    }
}

/// The parts of a policy's card that depend on the page.
struct CardLayout {
    /// Whether the plans wait for the visitor.
    mine: bool,
    is_alone: bool,
    /// The page after a decision.
    back: String,
    /// Empty, like the sample, unless the policy is alone on the page.
    advice: Markup,
    sample: Markup,
}

fn grouped_diffs(group: &Group) -> Markup {
    let since: Vec<_> = group.rows.iter().filter_map(ApprovalRow::changes_since_approval).collect();
    let unread = group.count - group.rows.iter().filter(|waiting| waiting.diff.is_some()).count();
    html! {
        @if !since.is_empty() {
            h3 { "Since the last approval" }
            (diff::grouped(since, PlanDiff::AS_APPROVED))
            h3 { "From source to target" }
        }
        (diff::grouped(group.rows.iter().filter_map(ApprovalRow::changes), PlanDiff::UNCHANGED))
        (diff::downstream(group.rows.iter().flat_map(|waiting| &waiting.downstream)))
        @if unread > 0 { p.notice {
            "The changes of " (shown::counted(unread as u64, "plan")) " are not shown. Reload the page, or search for fewer tables."
        } }
    }
}

/// A version is decided apart from the plans, which are those of the version in force.
fn version_card(visitor: &Visitor, version: &PendingVersion, back: &str) -> Markup {
    let policy = &version.policy;
    html! { section.card.waiting aria-label={ "Change of policy " (policy) } {
        h2 { (policy_link(policy)) }
        (versions::describe(version))
        @if let Some(refused) = &version.refused { p.hint { "You cannot approve it: " (refused.why) "." } }
        @if version.may_reject { form method="post" action=(AT) {
            (visitor.csrf_input())
            (hidden("policy", policy))
            (back::field(back))
            (ask_for_comment())
            div.row.decide {
                (hidden("version", version.generation))
                @if version.refused.is_none() {
                    button.primary type="submit" name="verb" value="approve-version" { "Approve version " (version.generation) }
                }
                button.danger type="submit" name="verb" value="reject-version" { "Reject version " (version.generation) }
            }
        } }
    } }
}

fn card(visitor: &Visitor, group: &Group, layout: &CardLayout) -> Markup {
    let Group { policy, count, .. } = group;
    let mine = layout.mine;
    let is_ticked = *count == 1;
    let rows = &group.rows[..group.listed];
    let all = shown::number(*count as u64);
    let alone = format!("{AT}?mine={mine}&policy={}", encoded(&policy.0));
    html! {
        section.card.waiting aria-label={ "Policy " (policy) } {
            h2 { (policy_link(policy)) }
            p { (shown::counted(*count as u64, "plan")) ", " (shown::bytes(group.bytes)) "." }
            p.hint { "Submitted by " (group.submitted_by) ". " @if group.rule.required { (who_approves(group.rule, &group.team, Some(&group.submitted_by))) } }
            @if let Some(first) = rows.first() { (versions::reasons(&first.reasons)) }
            (grouped_diffs(group))
            (layout.advice)
            form.ticks method="post" action=(AT) {
                (visitor.form_start())
                (hidden("policy", policy))
                (hidden("seen", group.seen))
                (back::field(&layout.back))
                @if mine && *count > 1 { (buttons_for_all(&all, layout.is_alone)) }
                (layout.sample)
                h3 { "Plans" }
                (plans(policy, rows, mine, is_ticked))
                @if rows.len() < *count { p { a href=(alone) { "More of these " (all) " plans" } } }
                @if mine { (buttons_for_ticked(is_ticked || !layout.is_alone)) }
            }
        }
    }
}

fn plans(policy: &PolicyName, rows: &[ApprovalRow], mine: bool, ticked: bool) -> Markup {
    let mut table = Table::new(format!("Plans of {policy}"), rows);
    if mine {
        table = table.ticks("Tick", |ApprovalRow { row, .. }| html! {
            input type="checkbox" name="chosen" value={ (row.id) ":" (row.plan.unwrap_or_default()) } checked[ticked]
                aria-label={ "Tick " (row.dataset) };
        });
    }
    html! {
        (table
            .heading("Table", |ApprovalRow { row, .. }| html! {
                a href={ (AT) "/" (row.id) } { (row.dataset) }
                @if row.target != row.dataset { br; small { "to " (row.target) } }
            })
            .wrapped("What is new", |ApprovalRow { row, approved_before, .. }| html! {
                (warnings(&row.warnings))
                @if let Some(question) = &row.question { (question) }
                @else if approved_before.is_some() { "changed since an approval" }
                @else { "the first plan" }
            })
            .column("Strategy", |waiting| waiting.row.strategy.as_deref().unwrap_or_default())
            .number("Rows to read", |waiting| waiting.row.rows_planned.map_or_else(|| "unknown".to_owned(), shown::number))
            .number("Size", |waiting| shown::bytes(waiting.row.bytes))
            .number("Notes", |waiting| waiting.notes)
            .wrapped("Approvals", |waiting| html! {
                (given(waiting))
                @if let Some(refused) = &waiting.refused { p.hint { (refused.why) } }
            }))
    }
}

/// Who has approved a plan so far.
fn given(waiting: &ApprovalRow) -> Markup {
    html! {
        (waiting.given.len()) " of " (waiting.wanted)
        @for one in &waiting.given { br; small { (one.by) ", " (time(one.at_millis)) } }
    }
}

fn buttons_for_all(all: &str, is_next_step: bool) -> Markup {
    html! { div.row.decide.for-all {
        button.unless-ticked.primary[is_next_step] type="submit" name="verb" value="approve-all" { "Approve all " (all) }
        button.danger.unless-ticked type="submit" name="verb" value="reject-all" { "Reject all " (all) }
    } }
}

/// They must follow the table, because a CSS counter only counts the boxes before it.
fn buttons_for_ticked(is_next_step: bool) -> Markup {
    html! { div.row.decide {
        (ask_for_comment())
        button.if-ticked.primary[is_next_step] type="submit" name="verb" value="approve" { "Approve " span.ticked { "ticked" } }
        button.danger.if-ticked type="submit" name="verb" value="reject" { "Reject " span.ticked { "ticked" } }
    } }
}

/// One plan, with what it changes, for whoever decides about it.
pub(crate) async fn review(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let Subject { detail, waiting, .. } = Subject::find(&api, &visitor, &name).await?;
    let row = &detail.row;
    // Whoever has just decided about this plan goes on with the next one.
    let next = Notice::pending().map(|_| next_plan(&api, &visitor, row.policy.clone())).transpose()?;
    let next = html! { @if let Some(next) = next { (next) } };
    let Some(waiting) = waiting else {
        let content = html! {
            p { "No plan of this table waits for an approval. Its state is: " (row.phase.label()) "." }
            p { a href={ "/console/migrations/" (row.id) } { "Look at the migration" } " or " a href=(AT) { "at what waits" } }
            (next)
        };
        return Ok(inside(&visitor, AT, &row.dataset.to_string(), content));
    };
    let present = row.plan.unwrap_or_default();
    let plan: Plan = api.core.document("the plan", present).await?;
    let difference = match waiting.approved_before {
        Some(before) => Some(diffs::since_approval(&api.core, before, present).await?),
        None => None,
    };
    let advice = before_copy(&api, std::slice::from_ref(&waiting)).await;
    let sample = sample_beside_plan(&api, &visitor, row.id).await;
    let content = html! {
        (next)
        section.card aria-label="Decide" {
            (warnings(&row.warnings))
            p { "Plan " code { (present.short()) } " of policy " (policy_link(&row.policy)) ", applied by " (waiting.submitted_by) "." }
            @if let Some(question) = &row.question { p.notice { @if row.follow.is_some() { "It is a round of a published table: " } @else { "It needs an approval: " } (question) "." } }
            @if difference.is_none() { p { "This is the first plan of the table." } }
            (versions::reasons(&waiting.reasons))
            (advice)
            p { "Approvals: " (given(&waiting)) }
            (versions::of_plans(&api, &visitor, Verb::Approve, [row.id]))
            (decision(&visitor, &waiting))
        }
        @if let Some(difference) = &difference { (changes(difference)) }
        h2 { "From source to target" }
        (whole(&plan, &downstream(&api, &visitor.caller, &name, &plan)?, sample))
    };
    Ok(inside(&visitor, AT, &format!("Review {}", row.dataset), content))
}

fn decision(visitor: &Visitor, waiting: &ApprovalRow) -> Markup {
    let row = &waiting.row;
    html! {
        @if let Some(refused) = &waiting.refused { p.hint { "You cannot approve it: " (refused.why) ". " (refused.next) "." } }
        @if waiting.refused.is_none() || waiting.may_reject { form method="post" action=(AT) {
            (visitor.form_start())
            (hidden("policy", &row.policy))
            (back::field(&format!("{AT}/{}", row.id)))
            input type="hidden" name="chosen" value={ (row.id) ":" (row.plan.unwrap_or_default()) };
            div.row {
                (ask_for_comment())
                @if waiting.refused.is_none() { button.primary type="submit" name="verb" value="approve" { "Approve" } }
                @if waiting.may_reject { button.danger type="submit" name="verb" value="reject" { "Reject" } }
            }
        } }
    }
}
