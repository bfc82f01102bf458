//! What stands above the list of migrations: the search, what can be chosen with its counts, saved views.
//!
//! Everything that is chosen is a link to the same list with one value more or less: no script, and an address that can be sent to others.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::response::Redirect;
use maud::{Markup, html};
use skein_ledger::Phase;
use skein_ledger::views::Audience;
use skein_model::shown;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::views;
use skein_protocol::api::{Facet, FacetName, FacetValue, Facets, Filter, ViewRequest, ViewRow, split_values};
use skein_protocol::stage::TableStage;

use super::address;
use crate::parts::form::{Fields, hidden, invalid};
use crate::parts::nodes::NodeNames;
use crate::{Visit, Visitor};

/// Values in a facet's menu: whoever looks for one of more than these types its name.
const MAX_VALUES: usize = 60;

/// What people call a value of a facet.
fn named(names: &NodeNames, facet: FacetName, value: &str) -> String {
    match facet {
        FacetName::Owner => names.of_text(value),
        FacetName::Stage => TableStage::ALL
            .into_iter()
            .find(|stage| stage.as_str() == value)
            .map_or_else(|| value.to_owned(), TableStage::name),
        FacetName::Phase => Phase::from_name(value).map_or(value, |phase| phase.label()).to_owned(),
        _ => value.to_owned(),
    }
}

fn title(facet: FacetName) -> &'static str {
    match facet {
        FacetName::State => "State",
        FacetName::Stage => "Stage",
        FacetName::Phase => "Phase",
        FacetName::Team => "Team",
        FacetName::Policy => "Policy",
        FacetName::Strategy => "Strategy",
        FacetName::Connection => "Connection",
        FacetName::Label => "Label",
        FacetName::Code => "Problem",
        FacetName::Owner => "Node",
    }
}

/// The search, a menu for each facet, and the saved views.
pub(crate) fn toolbar(
    visitor: &Visitor,
    filter: &Filter,
    facets: &Facets,
    names: &NodeNames,
    saved: &[ViewRow],
) -> Markup {
    // The tabs are the states.
    let facets = facets.facets.iter().filter(|facet| facet.name != FacetName::State && !facet.values.is_empty());
    html! {
        div.toolbar {
            (search(filter))
            button.filters-button type="button" popovertarget="facets" { "Filters" }
            div #facets popover {
                @for facet in facets { (menu(filter, facet, names)) }
                (saved_views(visitor, filter, saved))
            }
        }
    }
}

fn search(filter: &Filter) -> Markup {
    let others = Filter { text: None, ..filter.clone() }.parameters();
    html! {
        form.search method="get" action="/console/migrations" role="search" {
            @for (name, value) in &others { (hidden(name, value)) }
            input #text type="search" name="text" value=[filter.text.as_deref()] aria-label="Names, labels, problems" placeholder="Names, labels, problems";
            button type="submit" { "Search" }
        }
    }
}

fn menu(filter: &Filter, facet: &Facet, names: &NodeNames) -> Markup {
    let values = &facet.values[..facet.values.len().min(MAX_VALUES)];
    let omitted = facet.more + (facet.values.len() - values.len()) as u64;
    html! {
        details.menu.chosen[values.iter().any(|value| value.chosen)] id={ "facet-" (title(facet.name)) } name="facet" {
            summary { (title(facet.name)) }
            div.facet {
                @if facet.name == FacetName::Label { (labels(filter, values)) } @else {
                    ul { @for value in values { li { (choice(filter, facet.name, value, &named(names, facet.name, &value.value))) } } }
                }
                @if omitted > 0 { p.hint { (shown::number(omitted)) " others: search for their names." } }
            }
        }
    }
}

/// Labels, key by key.
fn labels(filter: &Filter, values: &[FacetValue]) -> Markup {
    let mut keys: BTreeMap<&str, Vec<(&FacetValue, &str)>> = BTreeMap::new();
    for value in values {
        let (key, name) = value.value.split_once('=').unwrap_or((&value.value, ""));
        keys.entry(key).or_default().push((value, if name.is_empty() { "(empty)" } else { name }));
    }
    html! { @for (key, values) in &keys {
        h2 { "Label " (key) }
        ul { @for (value, name) in values { li { (choice(filter, FacetName::Label, value, name)) } } }
    } }
}

fn choice(filter: &Filter, facet: FacetName, value: &FacetValue, name: &str) -> Markup {
    html! {
        a href=(address(&filter.toggled(facet, &value.value), None)) aria-current=[value.chosen.then_some("true")] {
            span { @if value.chosen { span aria-hidden="true" { "✓ " } } (name) }
            " " span.count { (shown::number(value.count)) }
        }
    }
}

/// Everything that is asked for, each to be taken away.
pub(crate) fn chosen(filter: &Filter, names: &NodeNames) -> Markup {
    let mut all: Vec<(String, String)> = Vec::new();
    for facet in FacetName::ALL.into_iter().filter(|facet| *facet != FacetName::State) {
        for value in filter.of(facet).map(split_values).unwrap_or_default() {
            let there = filter.toggled(facet, &value);
            all.push((format!("{}: {}", title(facet), named(names, facet, &value)), address(&there, None)));
        }
    }
    if let Some(text) = filter.text.as_deref().filter(|text| !text.trim().is_empty()) {
        all.push((format!("“{text}”"), address(&Filter { text: None, ..filter.clone() }, None)));
    }
    if let Some(consumers) = filter.consumers.as_deref().filter(|consumers| !consumers.is_empty()) {
        let label = if consumers == "writers" { "Writers have not moved" } else { "Scans show no consumer" };
        all.push((label.to_owned(), address(&Filter { consumers: None, ..filter.clone() }, None)));
    }
    if filter.superseded == Some(true) {
        all.push(("Superseded too".to_owned(), address(&Filter { superseded: None, ..filter.clone() }, None)));
    }
    html! {
        @if !all.is_empty() {
            ul.chips.chosen aria-label="Chosen filters" {
                @for (name, there) in &all {
                    li { a href=(there) { span.unseen { "Remove filter " } (name) span aria-hidden="true" { "×" } } }
                }
                @if all.len() > 1 { li { a.all href="/console/migrations" { "Remove all" } } }
            }
        }
    }
}

fn saved_views(visitor: &Visitor, filter: &Filter, saved: &[ViewRow]) -> Markup {
    let query = filter.query();
    let teams = visitor.caller.rights.teams.iter().flatten();
    html! {
        details #facet-views.menu name="facet" { summary { "Views" } div.facet {
            @if !saved.is_empty() { ul { @for view in saved {
                li id={ "view-" (view.id) } {
                    a href={ "/console/migrations?" (view.query) } aria-current=[(view.query == query).then_some("true")] {
                        span { (view.name) } small { (audience(&view.audience)) }
                    }
                    @if view.deletable {
                        form method="post" action={ "/console/views/" (view.id) "/delete" } {
                            (visitor.csrf_input())
                            (hidden("query", &query))
                            button.plain type="submit" aria-label={ "Delete view " (view.name) } { "×" }
                        }
                    }
                }
            } } }
            details #save-view {
                summary { "Save this view" }
                form.stack method="post" action="/console/views" {
                    (visitor.csrf_input())
                    (hidden("query", &query))
                    div { label for="view-name" { "Name" } input #view-name name="name" required maxlength="60"; }
                    div {
                        label for="view-audience" { "Who finds it" }
                        select #view-audience name="audience" {
                            option value="own" { "only I" }
                            @for team in teams { option value={ "team:" (team) } { "team " (team) } }
                            @if visitor.caller.rights.teams.is_none() { option value="all" { "everybody" } }
                        }
                    }
                    button type="submit" { "Save" }
                }
            }
        } }
    }
}

fn audience(audience: &Audience) -> String {
    match audience {
        Audience::Own => String::new(),
        Audience::Team(team) => format!("team {team}"),
        Audience::All => "everybody".to_owned(),
    }
}

/// Saves a view, and shows it.
pub(crate) async fn save(Visit(api, visitor): Visit, fields: Fields) -> Result<Redirect, ApiError> {
    fields.only(&["query", "name", "audience"])?;
    let audience = match fields.one("audience") {
        "own" => Audience::Own,
        "all" => Audience::All,
        other => match other.strip_prefix("team:") {
            Some(team) => Audience::Team(team.to_owned()),
            None => return Err(invalid(format!("a view cannot be shared with {other:?}"))),
        },
    };
    let (name, query) = (fields.one("name").to_owned(), fields.one("query").to_owned());
    let view = views::save_as(&api, &visitor.caller, ViewRequest { name, query, audience }).await?;
    Ok(Redirect::to(&format!("/console/migrations?{}", view.query)))
}

/// Deletes a view, and shows the same list again.
pub(crate) async fn delete(
    Visit(api, visitor): Visit,
    Path(id): Path<u64>,
    fields: Fields,
) -> Result<Redirect, ApiError> {
    fields.only(&["query"])?;
    let (_, query) = views::understood(&visitor.caller, fields.one("query"))?;
    views::delete_one(&api, &visitor.caller, id).await?;
    Ok(Redirect::to(&format!("/console/migrations?{query}")))
}
