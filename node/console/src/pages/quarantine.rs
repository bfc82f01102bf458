//! What failed for good, by its causes: three hundred failures of one cause are one line that opens.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::Uri;
use axum::response::IntoResponse;
use maud::{Markup, html};
use skein_ledger::access::Permission;
use skein_ledger::entry::Request;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{bulk, quarantine};
use skein_node_api::lists::in_phase::InPhase;
use skein_node_api::request::extract::Params;
use skein_protocol::api::{CauseRow, Page as Rows, QuarantineFilter, QuarantineRequest, QuarantineRow, Verb};
use skein_protocol::judgement::OpenFixes;

use crate::parts::back::{self, BACK};
use crate::parts::confirm::{CONFIRMED, Question, ask_for_comment};
use crate::parts::form::{Fields, hidden, invalid, search_field, search_form};
use crate::parts::next_step::proposal_address;
use crate::parts::nodes::NodeNames;
use crate::parts::notice::Done;
use crate::parts::page::{code, inside, migration_link, page_links, prose, time};
use crate::parts::table::Table;
use crate::parts::with_fields;
use crate::{Page, Reply, Visit, Visitor, place};

/// Where the page stands in the navigation.
pub(crate) const AT: &str = place::QUARANTINE;
/// Migrations of one cause that are shown beside other causes.
const SHOWN_TOGETHER: usize = 5;
/// Migrations of one cause that are shown alone, on a page.
const ON_A_PAGE: u32 = 50;
/// Causes that are shown: after the first dozens they are of one migration each.
const SHOWN_CAUSES: usize = 100;
/// Failures within this time are told as one moment.
const AT_ONCE_MILLIS: u64 = 60 * 1000;

/// The proposals that fix the tables of one cause. Tables that fail alike can need different fixes.
struct Fixes(BTreeMap<MigrationId, u64>);

impl Fixes {
    fn proposals(&self) -> BTreeSet<u64> {
        self.0.values().copied().collect()
    }

    /// The one proposal that fixes every table of the cause.
    fn common(&self, cause: &CauseRow) -> Option<u64> {
        let proposals = self.proposals();
        if proposals.len() == 1 && self.0.len() == cause.count as usize { proposals.first().copied() } else { None }
    }

    fn badge(&self) -> Markup {
        let count = self.proposals().len() as u64;
        html! { @if count > 0 { " " span.badge.good { (shown::counted_as(count, "fix is", "fixes are")) " ready" } } }
    }
}

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<QuarantineFilter>, uri: Uri) -> Page {
    let filter = QuarantineFilter { policy: filter.policy.filter(|policy| !policy.0.is_empty()), ..filter };
    let alone = filter.cause.as_ref().is_some_and(|cause| !cause.is_empty());
    let found = api.core.ledger.read(|state| {
        let wanted = InPhase::quarantined(
            &QuarantineFilter { limit: Some(ON_A_PAGE), ..filter.clone() },
            &visitor.caller.rights,
        )?;
        let causes = quarantine::by_cause(state, &wanted);
        let (number, count) = (causes.len(), causes.iter().map(|(cause, _)| u64::from(cause.count)).sum::<u64>());
        let fixes = OpenFixes::of(state);
        let shown = causes.into_iter().take(SHOWN_CAUSES).map(|(cause, all)| {
            let ready = Fixes(all.iter().filter_map(|table| Some((table.id, fixes.ready_for(table)?))).collect());
            let page = if alone {
                wanted.page(state, |migration| quarantine::row(state, migration))
            } else {
                let items =
                    all.into_iter().take(SHOWN_TOGETHER).map(|migration| quarantine::row(state, migration)).collect();
                Rows { items, total: u64::from(cause.count), next: None }
            };
            (cause, page, ready)
        });
        Ok::<_, ApiError>((number, count, shown.collect::<Vec<_>>()))
    });
    let (causes, count, with_rows) = found?;
    let (names, here) = (NodeNames::read(&api), uri.to_string());
    let content = html! {
        (search(&filter))
        p role="status" { (shown::counted(count, "migration")) " failed permanently, of " (shown::counted(causes as u64, "cause")) "." }
        @if count == 0 { p.card.empty {
            @if alone || !conditions(&filter).is_empty() { "Nothing in quarantine matches. " a href=(AT) { "Show all of it" } }
            @else { "Nothing is in quarantine. What keeps failing comes here, with everything that is known about it." }
        } }
        @for (cause, page, fixes) in &with_rows {
            details.card.cause open[alone || causes == 1] {
                summary { (headline(cause)) (fixes.badge()) }
                (advice(cause, fixes))
                (opened(&visitor, &filter, cause, migrations(&visitor, cause, &page.items, &names, fixes), &here))
                @if u64::from(cause.count) > page.items.len() as u64 {
                    @if alone { (page_links(filter.cursor.is_none(), page.next.as_deref(), |cursor| address(&filter, &cause.key, cursor))) }
                    @else { p { a href=(address(&filter, &cause.key, None)) { "All " (shown::number(u64::from(cause.count))) " of this cause" } } }
                }
            }
        }
        @if causes > SHOWN_CAUSES { p { "The first " (SHOWN_CAUSES) " causes are shown; the search finds the others." } }
    };
    Ok(inside(&visitor, AT, "Quarantine", content))
}

fn search(filter: &QuarantineFilter) -> Markup {
    let fields = html! {
        (search_field("Table", "text", filter.text.as_deref()))
        (search_field("Policy", "policy", filter.policy.as_ref().map(|policy| policy.0.as_str())))
        (search_field("Code", "code", filter.code.as_deref()))
    };
    search_form(AT, fields)
}

/// A cause in one line.
fn headline(cause: &CauseRow) -> Markup {
    html! {
        strong.count { (shown::number(u64::from(cause.count))) span.unseen { " times " } }
        " " code { (cause.code) } " " @if cause.count > 1 { "such as: " } (prose(&cause.example.why))
        " " small { @if cause.last - cause.first >= AT_ONCE_MILLIS { "first " (time(cause.first)) ", last " } (time(cause.last)) }
    }
}

fn advice(cause: &CauseRow, fixes: &Fixes) -> Markup {
    html! {
        @if let Some(number) = fixes.common(cause) { p { a.button.primary href=(proposal_address(number)) { "Review the fix" } } }
        p.next {
            strong { @if fixes.0.is_empty() { "What to do: " } @else { "Without a fix: " } }
            (prose(&cause.example.next)) ". " a href={ "/console/errors/" (cause.code) } { "About " (cause.code) }
        }
    }
}

fn opened(visitor: &Visitor, filter: &QuarantineFilter, cause: &CauseRow, table: Markup, here: &str) -> Markup {
    let policies = cause.policies.iter().map(|(policy, count)| format!("{policy} ({count})")).collect::<Vec<_>>();
    html! {
        p.hint { "Policies: " (policies.join(", ")) }
        form.ticks method="post" action=(AT) {
            (visitor.form_start())
            (hidden("cause", &cause.key))
            (hidden("count", cause.count))
            (back::field(here))
            @for (name, value) in conditions(filter) { (hidden(name, value)) }
            (table)
            @if visitor.may(Permission::Operate) { (buttons(cause)) }
        }
    }
}

fn migrations(visitor: &Visitor, cause: &CauseRow, rows: &[QuarantineRow], names: &NodeNames, fixes: &Fixes) -> Markup {
    let mut table = Table::new(format!("Migrations of cause {}", cause.key), rows);
    if visitor.may(Permission::Operate) {
        table = table.ticks("Tick", |QuarantineRow { row, .. }| html! {
            input type="checkbox" name="chosen" value=(row.id) checked[cause.count == 1] aria-label={ "Tick " (row.dataset) };
        });
    }
    html! {
        (table
            .heading("Table", |QuarantineRow { row, .. }| html! {
                (migration_link(row.id, &row.dataset)) br; small { (row.policy) ", run " (row.run) }
                @if let Some(number) = fixes.0.get(&row.id) { br; a href=(proposal_address(*number)) { "Review its fix" } }
            })
            .column("Failed while", |QuarantineRow { row, .. }| html! {
                @if let Some(from) = row.from { (from.label()) } br; small { "node " (names.of(row.owner)) }
            })
            .wrapped("Why", |row| html! { (row.problem.what) ": " (row.problem.why) })
            .wrapped("Batches that failed", |row| html! {
                @for batch in &row.batches {
                    p {
                        (batch.id) ", " (batch.failures) " of " (row.attempts) " attempts"
                        @if let Some(problem) = &batch.problem { ", " (code(problem.code)) }
                        @if !batch.deaths.is_empty() { ", took down " (batch.deaths.len()) " nodes" }
                    }
                }
            })
            .column("Failed", |row| time(row.since)))
    }
}

fn buttons(cause: &CauseRow) -> Markup {
    let all = shown::number(u64::from(cause.count));
    html! {
        div.row.decide {
            (ask_for_comment())
            button.if-ticked type="submit" name="verb" value="replay" { "Retry " span.ticked { "ticked" } }
            button.danger.if-ticked type="submit" name="verb" value="discard" { "Discard " span.ticked { "ticked" } }
            @if cause.count > 1 {
                button.unless-ticked type="submit" name="verb" value="replay-all" { "Retry all " (all) }
                button.danger.unless-ticked type="submit" name="verb" value="discard-all" { "Discard all " (all) }
            }
        }
    }
}

/// The conditions of a filter beside the cause, by their names.
fn conditions(filter: &QuarantineFilter) -> Vec<(&'static str, String)> {
    let policy = filter.policy.as_ref().map(|policy| policy.0.clone());
    let all = [
        ("policy", policy),
        ("code", filter.code.clone()),
        ("label", filter.label.clone()),
        ("text", filter.text.clone()),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name, value.filter(|value| !value.is_empty())?))).collect()
}

/// The address of one cause, from this place on.
fn address(filter: &QuarantineFilter, cause: &str, cursor: Option<&str>) -> String {
    let cursor = cursor.map(str::to_owned);
    with_fields(AT, &QuarantineFilter { cause: Some(cause.to_owned()), cursor, limit: None, ..filter.clone() })
}

pub(crate) async fn act(Visit(api, visitor): Visit, fields: Fields) -> Reply {
    let (request, name, all) = match fields.one("verb") {
        "replay" => (Request::Retry, "Retried", false),
        "discard" => (Request::Cancel, "Discarded", false),
        "replay-all" => (Request::Retry, "Retried", true),
        "discard-all" => (Request::Cancel, "Discarded", true),
        other => return Err(invalid(format!("{other:?} is not a known action"))),
    };
    let acting = visitor.authorized(Permission::Operate, "work on the quarantine")?;
    let asked = asked(&fields, all)?;
    if let (Request::Cancel, Some(filter)) = (request, &asked.filter) {
        still(&api, &visitor, filter, fields.one("count"))?;
    }
    if let Some(page) = question(&api, &visitor, &fields, request, &asked)? {
        return Ok(page.into_response());
    }
    let answer = quarantine::act_on(&api, &acting.caller, asked, request).await?;
    let done = if request == Request::Cancel { Done::Discarded } else { Done::Action(Verb::Replay) };
    let page =
        || inside(&visitor, AT, name, back::outcome(&answer, back::address(&fields).unwrap_or(AT))).into_response();
    Ok(back::after(&fields, done, &answer).unwrap_or_else(page))
}

fn question(
    api: &Api,
    visitor: &Visitor,
    fields: &Fields,
    request: Request,
    asked: &QuarantineRequest,
) -> Result<Option<Markup>, ApiError> {
    let (button, action) = match request {
        Request::Cancel => ("Discard", Verb::Cancel),
        _ => ("Retry", Verb::Replay),
    };
    let mut ids = asked.migrations.clone();
    if let Some(filter) = &asked.filter {
        let wanted = InPhase::quarantined(filter, &visitor.caller.rights)?;
        api.core.ledger.read(|state| ids.extend(wanted.all(state).iter().map(|table| table.id)));
    }
    let does = &bulk::preview_named(api, &visitor.caller, action, &ids).effect;
    let count = match asked.migrations.len() {
        0 => format!("all {} migrations of this cause", fields.one("count")),
        1 => "1 migration".to_owned(),
        count => format!("{count} migrations"),
    };
    let title = format!("{button} {count}?");
    let back = back::address(fields).unwrap_or(AT);
    Ok(Question { at: AT, address: AT, title, does, button, ends: action.is_destructive(), back }.page(visitor, fields))
}

/// Refuses to discard other migrations than the page counted.
fn still(api: &Api, visitor: &Visitor, filter: &QuarantineFilter, seen: &str) -> Result<(), ApiError> {
    let wanted = InPhase::quarantined(filter, &visitor.caller.rights)?;
    let present = api.core.ledger.read(|state| wanted.all(state).len());
    if seen.parse() == Ok(present) {
        return Ok(());
    }
    let why = format!("this cause now has {present} migrations, but the page showed {seen:?}");
    Err(ApiError::invalid("the discard", why, "look at them again"))
}

/// What a form is about: what is chosen, or all of a cause.
fn asked(fields: &Fields, all: bool) -> Result<QuarantineRequest, ApiError> {
    let conditions = ["policy", "code", "label", "text"];
    fields
        .only(&[&["csrf", "verb", "reason", "cause", "count", "chosen", BACK, CONFIRMED][..], &conditions].concat())?;
    let reason = fields.one("reason").to_owned();
    if all {
        let given = |name| Some(fields.one(name).to_owned()).filter(|value: &String| !value.is_empty());
        let filter = QuarantineFilter {
            policy: given("policy").map(PolicyName),
            code: given("code"),
            cause: Some(given("cause").ok_or_else(|| invalid("it names no cause".to_owned()))?),
            label: given("label"),
            text: given("text"),
            ..QuarantineFilter::default()
        };
        return Ok(QuarantineRequest { filter: Some(filter), reason, ..QuarantineRequest::default() });
    }
    let migrations = fields.chosen_migrations()?;
    if migrations.is_empty() {
        return Err(ApiError::invalid("the request", "no migration is ticked", "go back and tick some"));
    }
    Ok(QuarantineRequest { migrations, reason, ..QuarantineRequest::default() })
}
