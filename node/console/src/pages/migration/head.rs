//! The head of a migration's pages: where it is, what it waits for, what one can do.

use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::problem::Code;
use skein_model::shown::{self, counted};
use skein_protocol::api::{FollowStatus, MigrationDetail, NextKind, OfferedAction, Verb};

use super::{AT, Subject};
use crate::Visitor;
use crate::parts::back;
use crate::parts::confirm::ask_for_comment;
use crate::parts::form::hidden;
use crate::parts::next_step::NextPanel;
use crate::parts::nodes::NodeNames;
use crate::parts::notice::empty_until;
use crate::parts::page::{
    dated, explained, facts, local_time, policy_link, problem_box, progress, prose, table_badge, time, warnings,
};

/// `tab` is what follows the migration's address: an action leads back there.
pub(super) fn head(visitor: &Visitor, subject: &Subject, tab: &str) -> Markup {
    let detail = &subject.detail;
    let row = &detail.row;
    let here = format!("{}/{}{tab}", AT, row.id);
    let may_approve = subject.may_approve;
    let next = detail.next.as_ref().map(|step| NextPanel { visitor, step, team: &row.team, here: &here, may_approve });
    let has_fix = subject.next_kind() == Some(NextKind::ReviewFix);
    let problem = detail.problem.as_ref().or_else(|| row.follow.as_ref()?.problem.as_ref());
    // The first line already says what the table waits for.
    let is_repetition = subject.next_kind() == Some(NextKind::Wait);
    html! {
        section.card.standing aria-label="Where it is" {
            (warnings(&row.warnings))
            p.verdict role="status" { (table_badge(row)) " " (standing(detail)) }
            @if let Some(rejection) = &detail.rejection { p.notice { (rejection) } }
            @if row.batches > 0 && !row.phase.is_success() {
                p { (progress(u64::from(row.batches_done), u64::from(row.batches), "batches")) " batches" (pace(detail)) }
            }
            @if let Some(follow) = &row.follow { (lag(follow, problem.is_some())) }
            @if let Some(problem) = problem { (problem_box(problem, (!has_fix).then_some(problem.next.as_str()))) (super::losses::buttons(visitor, row, problem, subject.base)) }
            @if let Some(next) = next { @if !is_repetition { (next.render()) } }
            (actions(visitor, subject, tab))
        }
    }
}

/// Where it is, in a sentence.
fn standing(detail: &MigrationDetail) -> Markup {
    let row = &detail.row;
    html! {
        (prose(&detail.standing))
        // The verdict of a comparison, and the line about rounds, name the window too.
        @if let (Some(window), None, false) = (&detail.window, &row.follow, row.compares) { " It has only the window " code { (window) } "." }
        @if let Some(until) = detail.empty_until { " " (empty_until(until)) }
        " " small { "Changed " (time(row.changed_at)) }
    }
}

fn lag(follow: &FollowStatus, has_problem: bool) -> Markup {
    // The problem's box describes missing rows.
    let is_repetition = has_problem && follow.missing_rows.is_some();
    html! {
        @if !is_repetition { p #lag {
            @if follow.handover.is_some() { "Its writers own it: " } @else if follow.is_followed { "Followed: " } @else { "Synced on request: " } strong { (dated(&follow.summary)) } ". "
            (counted(follow.rounds, "round")) " since the first copy."
            @if let Some(at) = follow.scanned_at { " " small { "All partitions listed " (time(at)) } }
        } }
        @if let Some(verified) = &follow.verified {
            p #verified {
                "Verified " (time(verified.at_millis)) ": "
                @if follow.missing_rows.is_some() { "that was before the late writes" } @else { (verified.summary) } "."
            }
        }
        @if let Some(task) = &follow.task { p #task { "Its " (task) " is under way." } }
        @if let Some(problem) = &follow.task_problem { (explained(problem)) }
        @if let Some((number, step)) = follow.cutover {
            p #cutover {
                a href={ "/console/cutovers/" (number) } { "Cut-over " (number) } ": " (step.name()) "."
                @if let Some(handover) = follow.handover.as_ref().filter(|one| one.retired_at.is_none()) { " Probation until " (local_time(handover.probation_until)) "." }
            }
        }
        @if let Some(question) = &follow.question { p.notice { "The next round needs an approval: " (question) "." } }
    }
}

/// How fast it goes, said as the estimate that it is.
fn pace(detail: &MigrationDetail) -> Markup {
    html! { @if let Some(pace) = &detail.pace {
        ", " (shown::number(pace.rows_per_second)) " rows a second. About " (shown::seconds(pace.remaining_seconds))
        " left at the current rate."
    } }
}

/// The buttons of the actions that the table offers and the visitor may take, apart from the next step.
fn actions(visitor: &Visitor, subject: &Subject, tab: &str) -> Markup {
    let row = &subject.detail.row;
    let is_shown = |action: &&OfferedAction| match action.verb {
        Verb::Approve => subject.waiting.as_ref().is_some_and(|plan| plan.refused.is_none()),
        Verb::Reject => subject.waiting.as_ref().is_some_and(|plan| plan.may_reject),
        // These are beside the findings of the last verification.
        Verb::Verify | Verb::Repair => false,
        verb => {
            visitor.may_in(&row.team, action.permission) && Some(verb) != subject.next_kind().and_then(NextKind::verb)
        }
    };
    let shown = Vec::from_iter(subject.detail.actions.iter().filter(is_shown));
    let chosen = row.plan.map_or_else(|| row.id.to_string(), |plan| format!("{}:{plan}", row.id));
    let others = subject.waiting.as_ref().and_then(|waiting| waiting.refused.as_ref());
    html! {
        @if let Some(refused) = others.filter(|_| visitor.may(Permission::Decide)) {
            p.hint { "You cannot approve it: " (refused.why) "." }
        }
        @if row.problem == Some(Code::Anomaly) && tab != "/report" && subject.next_kind() != Some(NextKind::Inspect) { p {
            a href={ (AT) "/" (row.id) "/report" } { "See the findings" }
        } }
        @if !shown.is_empty() {
            form method="post" action="/console/act" {
                (ask_for_comment())
                (visitor.csrf_input())
                (back::field(&format!("{}/{}{tab}", AT, row.id)))
                (hidden("chosen", chosen))
                div.row {
                    @for action in shown { button.danger[action.is_destructive] type="submit" name="verb" value=(action.verb) { (action.label) } }
                }
            }
        }
    }
}

/// What it is, beside where it is.
pub(super) fn facts_of(detail: &MigrationDetail, names: &NodeNames) -> Markup {
    let row = &detail.row;
    let mut all = vec![
        ("Target", html! { (row.present_name()) }),
        ("Policy", html! { (policy_link(&row.policy)) " version " (row.generation) }),
        ("Rows", html! { (row.rows_text().unwrap_or_else(|| "none published".to_owned())) }),
        (
            if row.compares { "Rows compared" } else { "Read by the first copy" },
            // After the first copy, the planned rows can be those of a round.
            match (row.rows_planned, &row.follow) {
                (Some(rows), None) => progress(row.rows_in, rows, "rows"),
                _ => html! { (shown::number(row.rows_in)) },
            },
        ),
        ("Written by the first copy", html! { (shown::number(row.rows_out)) }),
        (
            "Size of the source",
            html! { @if row.plan.is_none() && row.bytes == 0 { "unknown" } @else { (shown::bytes(row.bytes)) } },
        ),
        ("Node", html! { (names.link(detail.owner)) }),
        ("Merged tables", html! { (detail.merged.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")) }),
        ("Strategy", html! { @if let Some(strategy) = &row.strategy { (strategy) } }),
        ("Engine", html! { @if let Some(engine) = &detail.engine { (engine) } }),
        (
            "Approved",
            html! { @if let Some((plan, by, at)) = &detail.approved { "plan " code { (plan.short()) } " by " (by) ", " (time(*at)) } },
        ),
        ("Metadata file", html! { @if let Some(location) = &detail.metadata_location { code { (location) } } }),
    ];
    all.retain(|(_, value)| !value.0.is_empty());
    facts(all)
}
