//! The plan as a diff with its details on request, and its changes since the plan that was approved last.

use axum::extract::Path;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_model::ids::TableName;
use skein_model::plan::{Plan, Planned};
use skein_model::shown::{self, number};
use skein_node_api::Api;
use skein_node_api::handlers::migrations::{self, approvals};
use skein_node_api::handlers::plans::diffs;
use skein_planner::difference::{Fate, PlanDifference, PlanPart, PlanSize, ScriptLine};
use skein_protocol::api::{DiffGroup, PlanDiff};

use super::{Subject, sample_beside_plan, schema};
use crate::parts::page::{explained, facts, prose, script, titled_list};
use crate::parts::{diff, highlight};
use crate::{Page, Visit, Visitor};

/// Changed partitions that a page names.
const NAMED_PARTITIONS: usize = 100;

pub(crate) async fn plan(Visit(api, visitor): Visit, Path(name): Path<String>) -> Page {
    let subject = Subject::find(&api, &visitor, &name).await?;
    let Some(planned) = migrations::planned(&api, &visitor.caller.rights, &name).await? else {
        let none = html! { p.empty { "There is no plan yet: the source is inspected first." } };
        return Ok(subject.fixed_page(&visitor, "/plan", none));
    };
    let content = match migrations::serve_plan(&api, &visitor.caller, &name, planned).await? {
        Planned::Ready(plan) => {
            let (present, before) = approvals::plans(&api, &visitor.caller.rights, &name)?;
            // Between rounds, the page shows the approved rules themselves.
            let is_new = plan.round().is_some() || subject.detail.row.follow.is_none() || subject.waiting.is_some();
            let difference = match before {
                Some(before) if is_new => Some(diffs::since_approval(&api.core, before, present).await?),
                _ => None,
            };
            let sample = match subject.waiting {
                Some(_) => sample_beside_plan(&api, &visitor, plan.migration).await,
                None => html! { p { a href={ (super::AT) "/" (plan.migration) "/preview" } { "Sample rows" } } },
            };
            html! {
                @if let Some(difference) = &difference { (changes(difference)) }
                h2 { "From source to target" }
                (whole(&plan, &migrations::downstream(&api, &visitor.caller, &name, &plan)?, sample))
                (link(&api, &visitor, &name))
            }
        }
        Planned::Refused(refusal) => html! {
            p { "There is no plan: the table cannot be migrated as the policy says." }
            @for problem in &refusal.problems { (explained(problem)) }
            (titled_list("Notes", refusal.notes.iter().map(maud::display)))
        },
    };
    Ok(subject.fixed_page(&visitor, "/plan", content))
}

/// A plan's diff, the tables downstream, a sample of its rows and its notes. Everything else is folded away.
pub(crate) fn whole(plan: &Plan, downstream: &[TableName], sample: Markup) -> Markup {
    let batches: usize = plan.stages.iter().map(|stage| stage.batches.len()).sum();
    let notes = PlanDiff::further_notes(plan, true);
    html! {
        (diff::group(&DiffGroup::of_plan(plan, None), PlanDiff::UNCHANGED))
        (diff::downstream(downstream))
        (sample)
        (titled_list("Notes", notes.iter().map(|note| prose(note))))
        details.on-request { summary { "All columns" } (schema::mapping(plan)) }
        details.on-request {
            summary { "Locations, files and undo" }
            (facts(vec![
                ("From", html! { (plan.source.dataset) " in " code { (plan.source.location) } }),
                ("To", html! { (plan.target.name) " in " code { (plan.target.location) } }),
                ("Format", html! { (plan.source.format_names()) ", to Iceberg version " (plan.target.format_version) }),
                (if plan.source.format.is_opaque() { "Partitions" } else { "Files" }, html! { (number(plan.source.files.len() as u64)) ", " (shown::bytes(plan.source_bytes())) }),
                ("Work", html! { (shown::counted_as(batches as u64, "batch", "batches")) " in " (shown::counted(plan.stages.len() as u64, "stage")) }),
                ("Strategy", html! { (plan.strategy.kind.as_str()) ": " (plan.strategy.reason) }),
                ("Undo", html! { (plan.undo) }),
            ]))
        }
        details.on-request {
            summary { "The same migration in Spark SQL" }
            (script(highlight::sql(&plan.script)))
        }
    }
}

/// The changes since the last approval.
pub(crate) fn changes(difference: &PlanDifference) -> Markup {
    let PlanDifference { size_before, size_after, script, partitions, .. } = difference;
    let new_notes: Vec<_> =
        difference.changes.iter().filter(|change| change.part == PlanPart::Note && change.after.is_some()).collect();
    html! {
        h2 { "Since the last approval" }
        (diff::lines(&PlanDiff::since(difference), PlanDiff::AS_APPROVED))
        @if !difference.is_round { (sizes(size_before, size_after)) }
        @else if size_after.files == 0 { p { "This round copies no rows." } }
        @else { p { "This round copies " (shown::counted(size_after.files, "source file")) " (" (shown::bytes(size_after.bytes)) ")." } }
        @if !new_notes.is_empty() { details.on-request {
            summary { "New notes" }
            ul { @for note in new_notes { li { (note.name) } } }
        } }
        @if partitions.count() > 0 { details.on-request {
            summary { "Changed partitions" }
            ul { @for (change, name) in partitions.each().take(NAMED_PARTITIONS) { li { code { (name) } " " (change) } } }
            @if partitions.count() > NAMED_PARTITIONS { p { "And " (number((partitions.count() - NAMED_PARTITIONS) as u64)) " more." } }
        } }
        @if !script.is_empty() { details.on-request {
            summary { "Changed lines of the Spark SQL" }
            div.script.diff tabindex="0" role="region" aria-label="Changed lines of the script" {
                @for (number, part) in script.iter().enumerate() {
                    @if number > 0 { p.gap { "…" } }
                    table { tbody { @for line in part { (script_line(line)) } } }
                }
            }
        } }
    }
}

fn sizes(before: &PlanSize, after: &PlanSize) -> Markup {
    let rows = |rows: Option<u64>| rows.map_or_else(|| "unknown".to_owned(), number);
    let all = [
        ("Files", number(before.files), number(after.files)),
        ("Source rows", rows(before.rows), rows(after.rows)),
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

/// The way to this page, where the person may go it and there is something to change.
pub(crate) fn link(api: &Api, visitor: &Visitor, name: &str) -> Markup {
    let rights = &visitor.caller.rights;
    let open = api.core.ledger.read(|state| {
        let migration = migrations::named(state, rights, name).ok()?;
        (!migration.is_settled()).then_some(migration.id)
    });
    html! {
        @if let Some(id) = open.filter(|_| visitor.may(Permission::Operate)) {
            p { a.button href={ "/console/migrations/" (id) "/mapping" } { "Edit the mapping" } }
        }
    }
}
