//! Cut-overs: their list, one with its steps, the request for one, and decisions about it.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_model::ids::MigrationId;
use skein_model::shown::counted;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{bulk, cutovers};
use skein_protocol::api::{CutoverDecisionRequest, CutoverRequest, CutoverStepView, CutoverView, Verb};

use super::commits;
use crate::live::{About, live};
use crate::parts::confirm::{CONFIRMED, Question, ask_for_comment};
use crate::parts::form::{Fields, consent, invalid};
use crate::parts::next_step::NextPanel;
use crate::parts::notice::Done;
use crate::parts::page::{
    countdown, dated, explained, inside, local_time, migration_link, policy_link, prose, readiness, signed_badge,
    stopwatch, tile, titled_list,
};
use crate::parts::steps::{Progress, Step, steps};
use crate::parts::table::Table;
use crate::{Page, Reply, Visit, Visitor, place};

const AT: &str = place::CUTOVERS;

/// The field of the form that overrides the writers that have not moved.
pub(crate) const IGNORE_WRITERS: &str = "ignore_writers";
pub(crate) const ACCEPTED_WINDOW: &str = "accepted_window";
/// The field of the form that leaves out the tables that are held up.
pub(crate) const SKIP_BLOCKED: &str = "skip_blocked";

pub(crate) async fn list(Visit(api, visitor): Visit) -> Page {
    let all = cutovers::all(&api, &visitor.caller);
    let content = html! {
        @if all.is_empty() {
            p.card.empty { "No cut-over yet. One begins on the page of a published table, or of its policy." }
        } @else {
            (Table::new("Cut-overs", &all)
                .ids(|one| format!("cutover-{}", one.number))
                .heading("Cut-over", |one| html! { a href={ (AT) "/" (one.number) } { "Cut-over " (one.number) } })
                .column("Policy", |one| html! { (one.policy) })
                .number("Tables", |one| one.tables.len())
                .column("Requested by", |one| html! { (one.requested_by) })
                .wrapped("State", |one| html! { (badge(one)) " " (summary(one)) }))
        }
    };
    Ok(inside(&visitor, AT, "Cut-overs", live(&visitor, About::Everything, content)))
}

fn badge(cutover: &CutoverView) -> Markup {
    let (kind, sign, word) = match cutover.step {
        CutoverStep::Done => ("good", "✓", "done"),
        CutoverStep::Aborted => ("over", "–", "aborted"),
        CutoverStep::Reverted | CutoverStep::PartlyReverted => ("back", "↶", cutover.step.name()),
        CutoverStep::StopBack | CutoverStep::Revert | CutoverStep::MergeBack | CutoverStep::SwitchBack => {
            ("asks", "↶", "being reverted")
        }
        _ if cutover.waits_for.is_some() => ("asks", "?", "needs a person"),
        _ => ("runs", "▶", "under way"),
    };
    signed_badge(kind, sign, word)
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(number): Path<String>) -> Page {
    let cutover = cutovers::number(&number).and_then(|number| cutovers::one(&api, &visitor.caller, number))?;
    let here = format!("{AT}/{}", cutover.number);
    let next = cutover.next.as_ref();
    let next =
        next.map(|step| NextPanel { visitor: &visitor, step, team: &cutover.team, here: &here, may_approve: false });
    let content = html! {
        section.card.standing aria-label="Where it is" {
            p.verdict role="status" { (badge(&cutover)) " " @if cutover.stopped_at.is_some() { (cutover.step.name()) } @else { (dated(&cutover.summary)) } }
            p {
                "Policy " (policy_link(&cutover.policy)) ", requested by " (cutover.requested_by)
                @if !cutover.approved_by.is_empty() { ", approved by " (cutover.approved_by.join(", ")) } "."
            }
            @if let Some(problem) = &cutover.problem { (explained(problem)) }
            (slot(&cutover))
            (clocks(&cutover))
            @if let Some(next) = next { @if cutover.quiet_until.is_none() { (next.render()) } }
            @if !cutover.allowed.is_empty() {
                form method="post" action={ (AT) "/" (cutover.number) } {
                    (ask_for_comment())
                    (visitor.csrf_input())
                    div.row {
                        @for decision in &cutover.allowed {
                            @let (word, button, _) = words(&cutover, *decision);
                            button.(if *decision == CutoverDecision::Abort { "danger" } else { "primary" }) type="submit" name="decision" value=(word) { (button) }
                        }
                    }
                }
            }
        }
        section.card.next-steps { (plan(&cutover)) (commits::pull_requests(&cutover)) (commits::list(&cutover.scans)) }
    };
    Ok(inside(
        &visitor,
        AT,
        &format!("Cut-over {}", cutover.number),
        live(&visitor, About::Policy(&cutover.policy), content),
    ))
}

/// The API's summary has the waiting time as text, which would stand still on a page.
fn summary(cutover: &CutoverView) -> Markup {
    let Some(since) = cutover.stopped_at else { return dated(&cutover.summary) };
    html! {
        (cutover.step.name()) ". The writers have waited " (stopwatch(since, cutover.now)) "."
        @if let Some(until) = cutover.quiet_until { " Quiet time left: " (countdown(until, cutover.now)) "." }
    }
}

fn slot(cutover: &CutoverView) -> Markup {
    html! { @if let Some(slot) = &cutover.slot {
        p { "Its time slot is from " (local_time(slot.begins_millis)) " to " (local_time(slot.ends_millis)) "." }
    } }
}

fn clocks(cutover: &CutoverView) -> Markup {
    html! { @if let Some(since) = cutover.stopped_at { dl.tiles {
        @if let Some(until) = cutover.quiet_until {
            (tile("Quiet time left", countdown(until, cutover.now), "The old tables must stay unchanged until then."))
        }
        (tile("The writers have waited", stopwatch(since, cutover.now), ""))
        @if let Some(until) = cutover.timeout_at {
            (tile("Times out in", countdown(until, cutover.now), "The writers then return to the old tables."))
        }
    } } }
}

/// The programme's card of running cut-overs. Those that wait for a person are among its blockers.
pub(crate) fn under_way(api: &Api, visitor: &Visitor) -> Markup {
    let numbers: Vec<u64> = api.core.ledger.read(|state| {
        let running = state.cutovers().values().filter(|one| !one.step.is_end() && one.waits_for().is_none());
        running.map(|one| one.number).collect()
    });
    // Other teams' cut-overs are not found.
    let visible: Vec<CutoverView> =
        numbers.into_iter().filter_map(|number| cutovers::one(api, &visitor.caller, number).ok()).collect();
    html! { @if !visible.is_empty() { section.card.needs aria-labelledby="under-way" {
        h2 #under-way { "Cut-overs under way" }
        ul { @for one in &visible { li id={ "cutover-" (one.number) } {
            (badge(one))
            p { a href={ (AT) "/" (one.number) } { "Cut-over " (one.number) " of " (one.policy) } ": " (summary(one)) }
        } } }
    } } }
}

/// Its steps and its tables.
fn plan(cutover: &CutoverView) -> Markup {
    let step = |one: &CutoverStepView| Step {
        title: one.step.name(),
        progress: match one.step {
            _ if cutover.number == 0 => Progress::Later,
            step if step == cutover.step => Progress::Now,
            // The step at which it was given up is not done.
            _ if matches!(cutover.step, CutoverStep::Resume | CutoverStep::Aborted) => Progress::Later,
            step if step.precedes(cutover.step) => Progress::Done,
            _ => Progress::Later,
        },
        text: html! { (prose(&one.what)) @if let Some(at) = one.began_at { " " small { "Began " (local_time(at)) } } },
    };
    html! {
        h2 { "Steps" }
        div.downwards { (steps(&cutover.steps.iter().map(step).collect::<Vec<_>>())) }
        h2 { "Tables" }
        (Table::new("Tables", &cutover.tables)
            .ids(|table| format!("m-{}", table.migration))
            .heading("Table", |table| migration_link(table.migration, &table.dataset))
            .column("New name", |table| html! { (table.target) })
            .wrapped("State", |table| html! { (dated(&table.summary)) @if let Some(problem) = &table.problem { (explained(problem)) } }))
    }
}

/// A decision's value in the form, its button, and what follows from it.
fn words(cutover: &CutoverView, decision: CutoverDecision) -> (&'static str, &'static str, &'static str) {
    match decision {
        CutoverDecision::Approve => (
            "approve",
            "Approve",
            "With its last approval it begins: the tables are verified, then their writers are stopped.",
        ),
        CutoverDecision::Confirm if cutover.step == CutoverStep::Stop => (
            "confirm",
            "The writers are stopped",
            "The last changes are copied, and the tables are cut over once their sources are quiet.",
        ),
        CutoverDecision::Confirm if cutover.step == CutoverStep::StopBack => {
            ("confirm", "The writers are stopped", "The command is not run again, and the tables are reverted.")
        }
        CutoverDecision::Confirm if cutover.step == CutoverStep::MergeBack => {
            ("confirm", "The old code is in place", "Skein stops checking the repositories, and the writers may start.")
        }
        CutoverDecision::Confirm if cutover.step == CutoverStep::Merge => {
            ("confirm", "The pull requests are merged", "Skein stops waiting for them, and the writers may start.")
        }
        CutoverDecision::Confirm => {
            ("confirm", "The writers are started", "The command is not run again, and the cut-over ends.")
        }
        CutoverDecision::Abort => ("abort", "Give up", "No table is cut over. The writers go on with the old tables."),
    }
}

pub(crate) async fn decide(Visit(api, visitor): Visit, Path(number): Path<String>, fields: Fields) -> Reply {
    fields.only(&["decision", "reason", commits::FIELD, CONFIRMED])?;
    let cutover = cutovers::number(&number).and_then(|number| cutovers::one(&api, &visitor.caller, number))?;
    let all = [CutoverDecision::Approve, CutoverDecision::Confirm, CutoverDecision::Abort];
    let decision = all.into_iter().find(|one| words(&cutover, *one).0 == fields.one("decision"));
    let decision = decision.ok_or_else(|| invalid("it names no decision".to_owned()))?;
    let ((_, button, does), address) = (words(&cutover, decision), format!("{AT}/{}", cutover.number));
    let awaited = if cutover.waits_for == Some(decision) { cutover.next.as_ref() } else { None };
    let does = awaited.and_then(|step| step.confirmation.as_deref()).unwrap_or(does);
    let (title, ends) = (format!("Cut-over {}: {button}?", cutover.number), decision == CutoverDecision::Abort);
    let preview = match decision {
        CutoverDecision::Approve => html! { (slot(&cutover)) (commits::for_approval(&cutover)) },
        CutoverDecision::Confirm if cutover.step == CutoverStep::Stop => commits::question(&cutover.scans),
        CutoverDecision::Confirm | CutoverDecision::Abort => html! {},
    };
    let question = Question { at: AT, address: &address, title, does, button, ends, back: &address };
    if let Some(page) = question.page_with(&visitor, &fields, preview) {
        return Ok(page.into_response());
    }
    let request = CutoverDecisionRequest {
        commits: commits::confirmed(&fields),
        ..CutoverDecisionRequest::new(decision, fields.one("reason"))
    };
    cutovers::decide(&api, &visitor.caller, cutover.number, request).await?;
    Ok(Done::Decided.once().at(&address))
}

/// Shows what a cut-over of these tables would do, and requests it once that is confirmed.
pub(crate) async fn request(
    api: &Api,
    visitor: &Visitor,
    fields: &Fields,
    migrations: Vec<MigrationId>,
    skipped: Markup,
    back: &str,
) -> Result<Response, ApiError> {
    let dry_run = !fields.has(CONFIRMED);
    // The preview asks about the writers and the window, so they do not refuse it.
    let mut asked = CutoverRequest {
        migrations,
        dry_run,
        ignore_writers: dry_run || fields.has(IGNORE_WRITERS),
        commits: commits::confirmed(fields),
        accepted_window: fields.has(ACCEPTED_WINDOW).then(|| fields.one(ACCEPTED_WINDOW).replace("\r\n", "\n")),
        skip_blocked: fields.has(SKIP_BLOCKED),
        quick: dry_run,
        reason: fields.one("reason").to_owned(),
    };
    let mut cutover = cutovers::request(api, &visitor.caller, asked.clone()).await?;
    if dry_run {
        asked.accepted_window.clone_from(&cutover.window);
        asked.quick = false;
        cutover = cutovers::request(api, &visitor.caller, asked.clone()).await?;
    }
    if dry_run && cutover.problem.is_some() {
        cutover = cutovers::request(api, &visitor.caller, CutoverRequest { skip_blocked: true, ..asked }).await?;
    }
    if dry_run && cutover.problem.is_some() {
        let content = html! { (readiness(&cutover.readiness)) section.card.next-steps { (plan(&cutover)) } (skipped) p { a.button href=(back) { "Back" } } };
        return Ok(inside(visitor, AT, "The cut-over cannot begin", content).into_response());
    }
    let title = format!("Cut over {} of {}?", counted(cutover.tables.len() as u64, "table"), cutover.policy);
    let included: Vec<MigrationId> = cutover.tables.iter().map(|table| table.migration).collect();
    let does = &bulk::effect_of(api, &visitor.caller, Verb::CutOver, &included);
    let question = Question { at: AT, address: "/console/act", title, does, button: "Cut over", ends: false, back };
    let requested = || axum::response::Redirect::to(&format!("{AT}/{}", cutover.number)).into_response();
    let preview = html! {
        (readiness(&cutover.readiness))
        (plan(&cutover))
        (skipped)
        @if !cutover.skipped.is_empty() {
            h2 { "Tables that are held up" }
            ul { @for table in &cutover.skipped { li { (table.dataset) @if let Some(problem) = &table.problem { ": " (problem.why) } } } }
            (consent(SKIP_BLOCKED, "true", "Cut over without them"))
        }
        @if let Some(window) = &cutover.window {
            h2 { "Partitions outside the window" }
            p { "The new tables have only the partitions for which " code { (window) } " is true. Each table's report lists the others, which stay only in the source." }
            (consent(ACCEPTED_WINDOW, window, "Cut over without the other partitions"))
        }
        (slot(&cutover))
        (commits::pull_requests(&cutover))
        (commits::question(&cutover.scans))
        @if !cutover.unmoved_writers.is_empty() {
            (titled_list("Writers that have not moved", &cutover.unmoved_writers))
            p { "Stop each job before you merge its edit, and start it only after the cut-over." }
            (consent(IGNORE_WRITERS, "true", "Cut over although they write the old tables"))
        }
    };
    Ok(question.page_with(visitor, fields, preview).map_or_else(requested, IntoResponse::into_response))
}
