//! Many migrations at once: what was ticked, or all that match; first a page that says what would be done, then exactly that.
//!
//! The page holds every migration as it was seen. What has moved on by the time that somebody confirms is left alone and named.

use std::str::FromStr;

use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::Phase;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, Run};
use skein_model::shown;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::bulk;
use skein_node_api::handlers::views;
use skein_protocol::api::{Preview, PreviewRequest, Refusals, Seen, Verb};

use super::{missing_rows, versions};
use crate::parts::back::{self, BACK};
use crate::parts::form::{Fields, hidden, invalid, return_key_sends_nothing};
use crate::parts::notice::Done;
use crate::parts::page::{badge, code, inside, policy_link};
use crate::parts::table::Table;
use crate::{Page, Reply, Visit, Visitor};

/// Longest form: a hundred thousand migrations, each with its plan.
pub(crate) const MAX_FORM_BYTES: usize = 12 << 20;
/// Policies that a preview counts one by one.
const MAX_POLICIES: usize = 20;
/// More skipped tables of one reason are folded away.
const MAX_UNFOLDED: usize = 10;
/// Where all of this belongs in the navigation.
const AT: &str = "/console/migrations";

/// The actions of the bar below a list.
const BAR: [Verb; 7] =
    [Verb::Approve, Verb::Reject, Verb::Pause, Verb::Resume, Verb::Retry, Verb::Cancel, Verb::Rollback];

/// Whether the visitor can do anything with many migrations.
pub(crate) fn may_choose(visitor: &Visitor) -> bool {
    BAR.iter().any(|action| visitor.may(action.permission()))
}

/// What can be done with those that are ticked, or with all that match. Stands in the list's form, and is seen once something is ticked.
pub(crate) fn bar(visitor: &Visitor, total: u64) -> Markup {
    let may = |action: &Verb| visitor.may(action.permission());
    html! {
        fieldset.bulk.if-ticked {
            legend.unseen { "Act on" }
            label.choice for="which-ticked" { input #which-ticked type="radio" name="which" value="ticked" checked; span.ticked { "ticked" } }
            label.choice for="which-all" { input #which-all type="radio" name="which" value="all"; "all " (shown::number(total)) " that match" }
            span.buttons { @for action in BAR.into_iter().filter(may) {
                button.danger[action.is_destructive()] type="submit" name="action" value=(action.as_str()) { (action.label()) "…" }
            } }
        }
    }
}

fn action(fields: &Fields) -> Result<Verb, ApiError> {
    let name = fields.one("action");
    BAR.into_iter()
        .find(|action| action.as_str() == name)
        .ok_or_else(|| invalid(format!("{name:?} is not a known action")))
}

/// The page that says what would be done.
pub(crate) async fn preview(Visit(api, visitor): Visit, fields: Fields) -> Page {
    fields.only(&["query", "which", "chosen", "action", BACK])?;
    let action = action(&fields)?;
    let (filter, query) = views::understood(&visitor.caller, fields.one("query"))?;
    let request = match fields.one("which") {
        "all" => PreviewRequest { action, migrations: Vec::new(), filter: Some(filter) },
        _ => {
            let migrations = fields.chosen_migrations()?;
            if migrations.is_empty() {
                let next = "go back and tick some, or choose all that match";
                return Err(ApiError::invalid("the form", "nothing is ticked", next));
            }
            PreviewRequest { action, migrations, filter: None }
        }
    };
    let preview = bulk::preview_of(&api, &visitor.caller, request)?;
    let count = preview.seen.len() as u64;
    let title = match count {
        0 => format!("{}: nothing to do", action.label()),
        1 => format!("{} 1 migration?", action.label()),
        _ => format!("{} {} migrations?", action.label(), shown::number(count)),
    };
    let back = origin(&fields, &query);
    let content = html! {
        @if count > 0 {
            form.card.question method="post" action="/console/bulk/confirm" {
                p { (preview.effect) @if preview.bytes > 0 { " Their sources have " (shown::bytes(preview.bytes)) "." } }
                (missing_rows::notice(&preview.still_missing))
                (versions::of_plans(&api, &visitor, action, preview.seen.iter().map(|seen| seen.migration)))
                (return_key_sends_nothing())
                (back::field(&back))
                (visitor.csrf_input())
                (hidden("query", query))
                (hidden("action", action.as_str()))
                (hidden("seen", written(&preview.seen)))
                div { label for="reason" { "Reason, for the history" } input.wide #reason name="reason" maxlength="1000"; }
                p.row {
                    button.(if action.is_destructive() { "danger primary" } else { "primary" }) type="submit" { (action.label()) " " (shown::number(count)) }
                    a href=(back) { "Back, without doing anything" }
                }
            }
            (touched(&preview))
        } @else {
            p.notice role="status" { "None of them allows it now." }
            p { a href=(back) { "Back" } }
        }
        (left_alone(&preview.refused))
    };
    Ok(inside(&visitor, AT, &title, content))
}

/// The page of the list that a form was on.
fn origin(fields: &Fields, query: &str) -> String {
    back::address(fields).map_or_else(|| format!("{AT}?{query}"), str::to_owned)
}

fn touched(preview: &Preview) -> Markup {
    let mut policies: Vec<_> = preview.policies.iter().collect();
    policies.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let others = policies.len().saturating_sub(MAX_POLICIES);
    html! {
        div.columns {
            section.card {
                h2 { "Where they are now" }
                ul.phases { @for (phase, count) in &preview.phases { li { (badge(*phase)) " " (shown::number(*count)) } } }
            }
            section.card {
                h2 { "Whose they are" }
                ul.plain-list { @for (policy, count) in policies.iter().take(MAX_POLICIES) {
                    li { (policy_link(policy)) ": " (shown::number(**count)) }
                } }
                @if others > 0 { p.hint { "and " (others) " policies more" } }
            }
        }
        (table_names(preview))
    }
}

/// Names the tables that the sentence of a confirmation only counts.
pub(super) fn table_names(preview: &Preview) -> Markup {
    let unnamed = preview.seen.len().saturating_sub(preview.datasets.len()) as u64;
    let mut names = Vec::from_iter(&preview.datasets);
    names.sort();
    html! { details open[names.len() <= MAX_POLICIES] {
        summary { "Tables" }
        ul.names { @for name in names { li { (name) } } }
        @if unnamed > 0 { p.hint { "and " (shown::number(unnamed)) " more" } }
    } }
}

pub(super) fn left_alone(refused: &[Refusals]) -> Markup {
    let count: u64 = refused.iter().map(|refusals| refusals.count).sum();
    html! {
        @if count > 0 {
            h2 { "Left alone: " (shown::number(count)) }
            (Table::new("Left alone", refused)
                .number("Migrations", |refusals| shown::number(refusals.count))
                .wrapped("Why", |refusals| html! { (code(refusals.problem.code)) " " (refusals.problem.why) })
                .wrapped("What helps", |refusals| html! { (refusals.problem.next) })
                .wrapped("Tables", |refusals| html! {
                    @let names = html! { @for dataset in &refusals.datasets { (dataset) " " } };
                    @if refusals.datasets.len() <= MAX_UNFOLDED { (names) } @else { details { summary { "Show all" } (names) } }
                }))
        }
    }
}

/// Does what the page said.
pub(crate) async fn confirm(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    fields.only(&["query", "action", "seen", "reason", BACK])?;
    let action = action(&fields)?;
    let caller = visitor.authorized(action.permission(), action.label())?.caller;
    let (_, query) = views::understood(&visitor.caller, fields.one("query"))?;
    let seen = read(fields.one("seen")).ok_or_else(|| invalid("it names no migrations".to_owned()))?;
    let answer = bulk::carry_out(&api, &caller, action, &seen, fields.one("reason")).await?;
    Ok(back::after(&fields, Done::Action(action), &answer).unwrap_or_else(|| {
        let content = back::outcome(&answer, &origin(&fields, &query));
        inside(&visitor, AT, action.label(), content).into_response()
    }))
}

/// Migrations as they were seen, in one field: thousands of fields would make the page several times as long.
fn written(seen: &[Seen]) -> String {
    let one = |seen: &Seen| {
        let plan = seen.plan.map(|plan| format!("-{plan}")).unwrap_or_default();
        format!("{}-{}-{}{plan}", seen.migration.0.simple(), seen.run, seen.phase)
    };
    seen.iter().map(one).collect::<Vec<_>>().join(".")
}

/// What [`written`] wrote.
fn read(text: &str) -> Option<Vec<Seen>> {
    let one = |text: &str| {
        let mut parts = text.split('-');
        let migration = MigrationId::from_str(parts.next()?).ok()?;
        let (run, phase) = (Run(parts.next()?.parse().ok()?), parts.next()?);
        let phase = Phase::from_name(phase)?;
        let plan = parts.next().map(Hash256::from_str).transpose().ok()?;
        parts.next().is_none().then_some(Seen { migration, run, phase, plan })
    };
    text.split('.').map(one).collect()
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, TableName};

    use super::*;

    #[test]
    fn what_was_seen_survives_a_form() {
        let id = |table| MigrationId::derive(&"p".into(), Generation(1), &TableName::new("db", table));
        let one = Seen { migration: id("a"), run: Run(1), phase: Phase::RollingBack, plan: None };
        let other = Seen { migration: id("b"), run: Run(12), phase: Phase::Approval, plan: Some(Hash256::of(b"plan")) };
        assert_eq!(read(&written(&[one, other])), Some(vec![one, other]));
        for wrong in ["", ".", "a-1-queued", &format!("{}-1-none", id("a")), &written(&[one]).replace('1', "x")] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
