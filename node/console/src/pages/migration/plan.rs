//! What will be done: the plan with its script, and what changed since the plan that was approved last.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::plan::difference::{Fate, PlanChange, PlanDifference, PlanSize, ScriptLine};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{self, approvals, documents};
use skein_node_runtime::lifecycle::drift;

use super::{Subject, schema};
use crate::parts::highlight;
use crate::parts::page::{ErrorPage, explained, facts};
use crate::{Page, Visitor};

/// Changed partitions that a page names.
const NAMED_PARTITIONS: usize = 100;

pub(crate) async fn plan(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
) -> Page {
    let oops = |error: ApiError| ErrorPage::new(&visitor, error);
    let subject = Subject::find(&api, &visitor, &name).await.map_err(oops)?;
    let (plan, refusal) = documents(&api, &visitor.caller.rights, &name).map_err(oops)?;
    let planned = match (plan, refusal) {
        (Some(hash), _) => drift::plan_in_force(&api.core, hash).await.map(|plan| Planned::Ready(Box::new(plan))),
        (None, Some(hash)) => api.core.document::<Refusal>("the refusal", hash).await.map(Planned::Refused),
        (None, None) => {
            let none = html! { p.empty { "There is no plan yet: the source is inspected first." } };
            return Ok(subject.page(&visitor, "/plan", none));
        }
    };
    let content = match planned.map_err(|error| oops(error.into()))? {
        Planned::Ready(plan) => {
            let (present, before) = approvals::plans(&api, &visitor.caller.rights, &name).map_err(oops)?;
            let difference = match before {
                Some(before) => Some(approvals::compared(&api.core, before, present).await.map_err(oops)?),
                None => None,
            };
            html! {
                @if let Some(difference) = &difference { h2 { "Since the plan that was approved before" } (changes(difference)) }
                (link(&api, &visitor, &name))
                (whole(&plan))
            }
        }
        Planned::Refused(refusal) => html! {
            p { "There is no plan: the dataset cannot be migrated as the policy says." }
            @for problem in &refusal.problems { (explained(problem)) }
            @if !refusal.notes.is_empty() { h2 { "Notes" } ul { @for note in refusal.notes.iter() { li { (note) } } } }
        },
    };
    Ok(subject.page(&visitor, "/plan", content))
}

/// A plan for people.
pub(crate) fn whole(plan: &Plan) -> Markup {
    let batches: usize = plan.stages.iter().map(|stage| stage.batches.len()).sum();
    html! {
        (facts(vec![
            ("From", html! { (plan.source.dataset) " in " code { (plan.source.location) } }),
            ("To", html! { (plan.target.name) " in " code { (plan.target.location) } }),
            ("Format", html! { (plan.source.format_names()) ", to Iceberg version " (plan.target.format_version) }),
            (if plan.source.format.is_opaque() { "Partitions" } else { "Files" }, html! { (shown::number(plan.source.files.len() as u64)) ", " (shown::bytes(plan.source_bytes())) }),
            ("Work", html! { (counted(batches, "batch", "batches")) " in " (counted(plan.stages.len(), "stage", "stages")) }),
            ("Why so", html! { (plan.strategy.reason) }),
        ]))
        (crate::parts::omissions::with_notes(&plan.omissions, "Notes", &plan.notes))
        (schema::mapping(plan))
        h2 { "Script" }
        pre.script tabindex="0" { code { (highlight::sql(&plan.script)) } }
        h2 { "Undo" }
        p { (plan.undo) }
    }
}

/// What changed between two plans.
pub(crate) fn changes(difference: &PlanDifference) -> Markup {
    let PlanDifference { changes, size_before, size_after, script, partitions, .. } = difference;
    html! {
        @if difference.is_same() {
            p.notice.good { "Columns, rules, checks and script are those of plan " code { (difference.before.short()) } ", which was approved." }
        }
        (sizes(size_before, size_after))
        @if !changes.is_empty() {
            div.scrolls tabindex="0" role="region" aria-label="What changed" { table.changes {
                thead { tr { th scope="col" { "Part" } th scope="col" { "Name" } th scope="col" { "Before" } th scope="col" { "Now" } } }
                tbody { @for change in changes { (changed(change)) } }
            } }
        }
        @if partitions.count() > 0 {
            h3 { "Partitions" }
            ul { @for (change, name) in partitions.each().take(NAMED_PARTITIONS) { li { code { (name) } " " (change) } } }
            @if partitions.count() > NAMED_PARTITIONS { p { "And " (shown::number((partitions.count() - NAMED_PARTITIONS) as u64)) " more." } }
        }
        @if !script.is_empty() {
            h3 { "Script" }
            div.script.diff tabindex="0" role="region" aria-label="Changed lines of the script" {
                @for (number, part) in script.iter().enumerate() {
                    @if number > 0 { p.gap { "…" } }
                    table { tbody { @for line in part { (script_line(line)) } } }
                }
            }
        }
    }
}

fn changed(change: &PlanChange) -> Markup {
    let cell = |value: &Option<String>, label: &str, gone: &str, sign: &str, class| {
        html! { @match value {
            Some(value) => { td data-label=(label) class={ "wrap " (class) } { span aria-hidden="true" { (sign) " " } (value) } }
            None => { td data-label=(label) { (gone) } }
        } }
    };
    html! { tr {
        td data-label="Part" { (change.part.as_str()) }
        th scope="row" { (change.name) }
        (cell(&change.before, "Before", "was not there", "−", "del"))
        (cell(&change.after, "Now", "is gone", "+", "add"))
    } }
}

fn sizes(before: &PlanSize, after: &PlanSize) -> Markup {
    let number = |number: u64| shown::number(number);
    let rows = |rows: Option<u64>| rows.map_or_else(|| "unknown".to_owned(), shown::number);
    let all = [
        ("Files", number(before.files), number(after.files)),
        ("Rows", rows(before.rows), rows(after.rows)),
        ("Size", shown::bytes(before.bytes), shown::bytes(after.bytes)),
        ("Batches", number(before.batches), number(after.batches)),
    ];
    html! { dl.facts { @for (name, before, after) in all { div {
        dt { (name) }
        dd { @if before == after { (after) " " small { "as before" } } @else { strong { (after) } " " small { "was " (before) } } }
    } } } }
}

fn script_line(line: &ScriptLine) -> Markup {
    let (class, said) = match line.fate {
        Fate::Kept => (None, ""),
        Fate::Removed => (Some("del"), "removed: "),
        Fate::Added => (Some("add"), "added: "),
    };
    let number = |number: Option<u32>| number.map(|number| number.to_string()).unwrap_or_default();
    html! { tr class=[class] {
        td.at { (number(line.before)) } td.at { (number(line.after)) }
        td.sign aria-hidden="true" { (line.fate.sign()) }
        td { span.unseen { (said) } code { (highlight::sql(&line.text)) } }
    } }
}

fn counted(count: usize, one: &str, more: &str) -> String {
    format!("{} {}", shown::number(count as u64), if count == 1 { one } else { more })
}

/// The way to this page, where the person may go it and there is something to change.
pub(crate) fn link(api: &Api, visitor: &Visitor, name: &str) -> Markup {
    let rights = &visitor.caller.rights;
    let open = api.core.ledger.read(|state| {
        let id = migrations::find(state, rights, name).ok()?;
        state.migration(id).filter(|migration| !migration.is_settled()).map(|_| id)
    });
    html! {
        @if let Some(id) = open.filter(|_| visitor.may(Permission::Operate)) {
            p { a.button href={ "/console/migrations/" (id) "/mapping" } { "Edit the mapping" } }
        }
    }
}
