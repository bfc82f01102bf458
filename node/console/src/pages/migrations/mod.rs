//! The list of migrations: what is shown and in what order is in its address.
//!
//! Not here: filters above the list (`filters`), what is done with those that are ticked (`bulk`).

pub(crate) mod filters;

use maud::{Markup, html};
use skein_model::ids::PolicyName;
use skein_model::shown::{self, counted};
use skein_node_api::Api;
use skein_node_api::handlers::views;
use skein_node_api::lists::listing::Wanted;
use skein_node_api::request::extract::Params;
use skein_node_api::rows::migration_row;
use skein_node_runtime::planning::drift;
use skein_protocol::api::{
    FacetName, Facets, Filter, ListState, MigrationRow, Page as Rows, Sort, SortKey, split_values,
};
use skein_protocol::judgement::{Judgement, OpenFixes};

use super::bulk;
use crate::live::{About, live};
use crate::parts::back;
use crate::parts::form::hidden;
use crate::parts::next_step::proposal_address;
use crate::parts::nodes::NodeNames;
use crate::parts::page::{code, dated, encoded, inside, migration_link, policy_link, table_badge, time};
use crate::{Page, Visit, Visitor};

/// Migrations on a page of the console: a few screens.
const ON_A_PAGE: u32 = 50;
/// Characters of a problem's text in the list; its page has the whole.
const PROBLEM_CHARS: usize = 110;

/// A migration as the list shows it.
struct Line {
    row: MigrationRow,
    /// Why it stands still.
    why: Option<String>,
    /// The page of the agent's fix for that.
    fix: Option<String>,
}

pub(crate) async fn list(Visit(api, visitor): Visit, Params(filter): Params<Filter>) -> Page {
    let filter = Filter { limit: Some(filter.limit.unwrap_or(ON_A_PAGE)), ..filter };
    let wanted = Wanted::new(filter.clone(), &visitor.caller.rights)?;
    let (mut rows, facets) = wanted.page_with_facets(&api, |judged| line(&api, judged))?;
    for line in &mut rows.items {
        drift::annotate(&api.core, &mut line.row).await;
    }
    api.core.ledger.read(|state| {
        let fixes = OpenFixes::of(state);
        for line in &mut rows.items {
            line.fix = state.migration(line.row.id).and_then(|table| fixes.ready_for(table)).map(proposal_address);
        }
    });
    let names = NodeNames::read(&api);
    // Where one policy is asked for, the others may change as they like.
    let policy = match split_values(filter.of(FacetName::Policy).unwrap_or_default()).as_slice() {
        [policy] => Some(PolicyName(policy.clone())),
        _ => None,
    };
    let content = live(
        &visitor,
        policy.as_ref().map_or(About::Everything, About::Policy),
        html! {
            (tabs(&filter, &facets))
            (filters::toolbar(&visitor, &filter, &facets, &names, &views::of(&api, &visitor.caller)))
            (filters::chosen(&filter, &names))
            (table(&visitor, &filter, &rows))
        },
    );
    Ok(inside(&visitor, "/console/migrations", "Migrations", content))
}

fn line(api: &Api, judged: &Judgement<'_>) -> Line {
    let Judgement { state, table: migration, .. } = *judged;
    let outage = state
        .outage_of(migration)
        .map(|outage| state.with_node_names(&format!("{}: {}", outage.cause.resource, outage.cause.problem.why)));
    let why = migration.problem.as_ref().map(|problem| &problem.why).or(outage.as_ref());
    let why = why.map(|why| shown::shortened(why, PROBLEM_CHARS));
    Line { row: api.core.poll_times.refresh(migration_row(judged)), why, fix: None }
}

struct Tab {
    name: &'static str,
    state: &'static str,
    phases: Option<&'static str>,
    count: u64,
}

/// All, and those of each state. A phase is a part of a state, so it is left behind.
fn tabs(filter: &Filter, facets: &Facets) -> Markup {
    let states = facets.facets.iter().find(|facet| facet.name == FacetName::State);
    let count = |state: &str| {
        let counts = states.into_iter().flat_map(|facet| &facet.values);
        counts.filter(|value| state.is_empty() || value.value == state).map(|value| value.count).sum::<u64>()
    };
    let completed = ListState::Completed.as_str();
    let whole = |name, state: &'static str| Tab { name, state, phases: None, count: count(state) };
    let tabs = [
        whole("All", ""),
        whole("Active", ListState::Active.as_str()),
        whole("Waiting for people", ListState::Attention.as_str()),
        // Abandoned work must not read as done.
        Tab {
            name: "Done",
            state: completed,
            phases: Some("committed,compared"),
            count: count(completed).saturating_sub(facets.abandoned),
        },
        Tab {
            name: "Cancelled or rolled back",
            state: completed,
            phases: Some("cancelled,rolled_back"),
            count: facets.abandoned,
        },
    ];
    let at = filter.of(FacetName::State).unwrap_or_default();
    html! {
        nav.states aria-label="States" { ul.tabs { @for tab in tabs {
            @let there = Filter { state: Some(tab.state.to_owned()), phase: tab.phases.map(str::to_owned), ..filter.clone() };
            @let is_current = tab.state == at && (tab.phases.is_none() || tab.phases == filter.phase.as_deref());
            li { a href=(address(&there, None)) aria-current=[is_current.then_some("true")] {
                (tab.name) " " span.count { (shown::number(tab.count)) }
            } }
        } } }
    }
}

fn table(visitor: &Visitor, filter: &Filter, rows: &Rows<Line>) -> Markup {
    let chooses = bulk::may_choose(visitor);
    let sort = filter.sort.as_deref().and_then(|sort| sort.parse().ok()).unwrap_or_default();
    let head = |name, key, most_first| column(filter, sort, name, key, most_first);
    html! {
        @if rows.items.is_empty() { p.card.empty { "No migrations match. " a href="/console/migrations" { "Show all migrations" } } } @else {
            form #chosen.ticks method="post" action="/console/bulk" {
                (visitor.form_start())
                (hidden("query", filter.query()))
                (back::field(&address(filter, filter.cursor.as_deref())))
                div.scrolls tabindex="0" role="region" aria-label="Migrations" { table.migrations {
                    thead { tr {
                        @if chooses { th.tick scope="col" { span.unseen { "Tick" } input #tick-page.scripted type="checkbox" data-tick-all aria-label="Tick all on this page"; } }
                        (head("Table", SortKey::Dataset, false)) (head("State", SortKey::Phase, false))
                        (head("Problem or lag", SortKey::Code, false)) (head("Batches", SortKey::Progress, true))
                        (head("Rows", SortKey::Rows, true)) (head("Size", SortKey::Size, true))
                        (head("Policy", SortKey::Policy, false))
                        (head("Changed", SortKey::Changed, true))
                    } }
                    tbody { @for line in &rows.items { (row(line, chooses)) } }
                } }
                @if chooses { (bulk::bar(visitor, rows.total)) }
            }
        }
        nav.pages aria-label="Pages" {
            p role="status" { (counted(rows.total, "migration")) }
            @if filter.cursor.is_some() { a href=(address(filter, None)) { "First page" } }
            @if let Some(next) = &rows.next { a rel="next" href=(address(filter, Some(next))) { "Next page" } }
        }
    }
}

/// A column's head, which sorts by it; once more, and the other way round.
fn column(filter: &Filter, sort: Sort, name: &str, key: SortKey, most_first: bool) -> Markup {
    let here = sort.key == key;
    let next = Sort { key, descending: if here { !sort.descending } else { most_first } };
    let there = Filter { sort: Some(next.to_string()), ..filter.clone() };
    let (order, mark) = if sort.descending { ("descending", "▼") } else { ("ascending", "▲") };
    let number = matches!(key, SortKey::Rows | SortKey::Size);
    html! {
        th.number[number] scope="col" aria-sort=[here.then_some(order)] {
            a href=(address(&there, None)) { (name) @if here { span aria-hidden="true" { " " (mark) } } }
        }
    }
}

/// One line high, so that a laptop shows twenty. What has no room in it is in a cell's title, and on the migration's page.
fn row(line: &Line, chooses: bool) -> Markup {
    let Line { row, why, fix } = line;
    let from = row.from.map(|from| format!("from {}", from.label()));
    html! {
        tr id={ "m-" (row.id) } {
            @if chooses { td.tick { input id={ "tick-" (row.id) } type="checkbox" name="chosen" value=(row.id) aria-label={ "Tick " (row.dataset) }; } }
            th scope="row" title={ (row.dataset) " to " (row.target) } {
                (migration_link(row.id, &row.dataset)) @if *row.present_name() != row.dataset { " " small { "to " (row.target) } }
            }
            td.phase title=[from] { (table_badge(row)) }
            td.why title=[why] { @if let Some(fix) = fix { a href=(fix) { "A fix is ready" } " for " } @if let Some(problem) = row.problem { (code(problem)) @if let Some(why) = why { " " small { (why) } } @else if let Some(missing) = row.missing_rows() { " " small { (missing.summary) } } } @else if let Some(follow) = &row.follow {
                @if let Some(problem) = &follow.problem { (code(problem.code)) " " } small { @match &follow.question { Some(question) => (question), None => (dated(&follow.summary)) } }
            } @else if let Some(old_rules) = &row.old_rules { small { (old_rules) } } }
            td.batches data-label="Batches" { @if row.batches > 0 {
                progress value=(row.batches_done) max=(row.batches) aria-hidden="true" {} (row.batches_done) "/" (row.batches)
            } }
            td.number data-label="Rows" { (row.rows_cell()) }
            td.number data-label="Size" { @if row.bytes > 0 { (shown::bytes(row.bytes)) } }
            td.policy data-label="Policy" title={ (row.policy) ", owned by " (row.team) } { (policy_link(&row.policy)) }
            td.changed { (time(row.changed_at)) }
        }
    }
}

/// The address of a list with this filter, from this place on.
pub(crate) fn address(filter: &Filter, cursor: Option<&str>) -> String {
    let mut query = filter.query();
    let mut add = |name: &str, value: &str| {
        query.push_str(if query.is_empty() { "" } else { "&" });
        query.push_str(&format!("{name}={}", encoded(value)));
    };
    if let Some(limit) = filter.limit.filter(|limit| *limit != ON_A_PAGE) {
        add("limit", &limit.to_string());
    }
    if let Some(cursor) = cursor {
        add("cursor", cursor);
    }
    if query.is_empty() { "/console/migrations".to_owned() } else { format!("/console/migrations?{query}") }
}
