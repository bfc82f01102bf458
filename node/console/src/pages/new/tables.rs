//! The first step: where the tables are, and which of them. What is ticked becomes patterns in the document.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use maud::{Markup, html};
use skein_model::glob::Glob;
use skein_model::ids::{ConnectionName, PolicyName, TableName};
use skein_model::problem::Problem;
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::handlers::connections;
use skein_policy::{Looked, Selection};
use skein_protocol::api::ConnectionRow;
use skein_protocol::search::Search;

use super::parts::{Look, text};
use super::sheet::Sheet;
use crate::Visitor;
use crate::parts::form::{Fields, hidden};
use crate::parts::page::{explained, policy_link};

/// Tables on a page: a few screens, and a form that is soon sent.
const ON_A_PAGE: usize = 100;
/// Databases that have a button of their own; more are found by searching.
const MAX_DATABASES: usize = 40;

/// The tables of the document's connection, and what of them a page shows.
pub(super) struct Tables {
    all: Result<Arc<Vec<TableName>>, Problem>,
    migrated: BTreeMap<TableName, Vec<PolicyName>>,
    text: String,
    free: bool,
    page: usize,
}

impl Tables {
    /// What the form looks at.
    pub(super) async fn new(api: &Api, visitor: &Visitor, sheet: &Sheet, fields: &Fields) -> Self {
        let connection = ConnectionName(sheet.shown("spec.source.connection"));
        let all = connections::listing(api, &visitor.caller, &connection).await;
        let rights = &visitor.caller.rights;
        let migrated = api.core.ledger.read(|state| connections::migrated(state, rights, &connection));
        let (text, free) = (fields.one("text").trim().to_owned(), fields.one("free") == "true");
        // Another search begins with its first page.
        let same = fields.one("searched") == search(&connection, &text, free);
        let page = [fields.one("page"), fields.one("at")].into_iter().find_map(|page| page.parse().ok());
        Self { all, migrated, text, free, page: page.filter(|_| same).unwrap_or(0) }
    }

    fn names(&self) -> &[TableName] {
        self.all.as_ref().map(|all| all.as_slice()).unwrap_or_default()
    }

    fn finds(&self, name: &TableName) -> bool {
        Search::new(&self.text).finds(&name.to_string()) && !(self.free && self.migrated.contains_key(name))
    }

    /// Takes over what was ticked, and what a button chose.
    pub(super) fn choose(&self, sheet: &mut Sheet, fields: &Fields, shown: &Selection) {
        let all = self.names();
        let Some(selection) = selection(sheet).filter(|_| !all.is_empty()) else { return };
        let (was, mut wanted) = (shown.of(all), selection.of(all));
        let seen: BTreeSet<&str> = fields.one("seen").split('\n').map(str::trim_end).collect();
        let ticked: BTreeSet<&str> = fields.all("chosen").collect();
        let (verb, database) = fields.one("choose").split_once(':').unwrap_or((fields.one("choose"), ""));
        for (place, name) in all.iter().enumerate() {
            let text = name.to_string();
            if seen.contains(text.as_str()) && ticked.contains(text.as_str()) != was[place] {
                wanted[place] = !was[place];
            }
            match verb {
                "all" if self.finds(name) => wanted[place] = true,
                "none" if self.finds(name) => wanted[place] = false,
                "database" if name.database == database => wanted[place] = true,
                "not" if name.database == database => wanted[place] = false,
                _ => {}
            }
        }
        if wanted == selection.of(all) {
            return;
        }
        let looked = Some(Looked(&self.text)).filter(|_| matches!(verb, "all" | "none") && !self.free);
        let changed = selection.changed(all, &wanted, looked);
        let texts = |globs: &[Glob]| globs.iter().map(ToString::to_string).collect::<Vec<_>>();
        let (include, exclude) = (texts(&changed.include), texts(&changed.exclude));
        sheet.change(|draft| {
            draft.set_list("spec.source.include", include.iter().map(String::as_str));
            draft.set_list("spec.source.exclude", exclude.iter().map(String::as_str));
        });
    }

    pub(super) fn selected(&self, sheet: &Sheet) -> Vec<TableName> {
        let selected = selection(sheet).unwrap_or_default().of(self.names());
        self.names().iter().zip(selected).filter(|(_, selected)| *selected).map(|(name, _)| name.clone()).collect()
    }
}

/// The document's patterns; none while one of them is wrong.
pub(super) fn selection(sheet: &Sheet) -> Option<Selection> {
    let read = |path| -> Option<Vec<Glob>> {
        let text = sheet.shown(path);
        text.lines().filter(|line| !line.trim().is_empty()).map(|line| line.trim().parse().ok()).collect()
    };
    Some(Selection { include: read("spec.source.include")?, exclude: read("spec.source.exclude")? })
}

fn search(connection: &ConnectionName, text: &str, free: bool) -> String {
    format!("{connection} {free} {text}")
}

/// The whole step.
pub(super) fn step(sheet: &Sheet, connections: &[ConnectionRow], tables: &Tables) -> Markup {
    let present = sheet.shown("spec.source.connection");
    let sources = connections.iter().filter(|connection| connection.source);
    html! {
        fieldset.card.sources {
            legend { "Where the tables are" }
            @for connection in sources {
                label.choice {
                    input type="radio" name="spec.source.connection" value=(connection.name) checked[connection.name.0 == present]
                        hx-post="/console/new" hx-vals="{\"part\":\"tables\"}" hx-target="#tables" hx-trigger="change";
                    span { strong { (connection.name) } " " small { (connection.about) } }
                }
            }
            noscript { button type="submit" { "List its tables" } }
        }
        section.card aria-labelledby="which" {
            h2 #which { "Which of them" }
            div.filter role="search" {
                div {
                    label for="text" { "Name" }
                    input #text type="search" name="text" value=(tables.text) placeholder="a part of database.table"
                        hx-post="/console/new" hx-vals="{\"part\":\"tables\"}" hx-target="#tables" hx-trigger="input changed delay:300ms" hx-sync="this:replace";
                }
                label.choice {
                    input type="checkbox" name="free" value="true" checked[tables.free]
                        hx-post="/console/new" hx-vals="{\"part\":\"tables\"}" hx-target="#tables" hx-trigger="change";
                    span { "only those that no policy migrates" }
                }
                button type="submit" { "Search" }
            }
            div #tables hx-post="/console/new" hx-target="#side" hx-trigger="change delay:100ms, input delay:400ms" hx-sync="this:replace" {
                (list(sheet, tables))
            }
        }
    }
}

/// The tables that were looked for, and the patterns that the choice results in.
pub(super) fn list(sheet: &Sheet, tables: &Tables) -> Markup {
    let all = match &tables.all {
        Ok(all) => all,
        Err(problem) => return html! { (explained(problem)) (patterns(sheet, None)) },
    };
    let selected = selection(sheet).unwrap_or_default().of(all);
    let found: Vec<(&TableName, bool)> =
        all.iter().zip(&selected).filter(|(name, _)| tables.finds(name)).map(|(name, is)| (name, *is)).collect();
    let pages = found.len().div_ceil(ON_A_PAGE).max(1);
    let page = tables.page.min(pages - 1);
    let shown: Vec<_> = found.iter().skip(page * ON_A_PAGE).take(ON_A_PAGE).collect();
    let names: Vec<String> = shown.iter().map(|(name, _)| name.to_string()).collect();
    let connection = ConnectionName(sheet.shown("spec.source.connection"));
    let chosen = selected.iter().filter(|selected| **selected).count();
    html! {
        (hidden("searched", search(&connection, &tables.text, tables.free)))
        (hidden("at", page))
        (hidden("seen", names.join("\n")))
        @if tables.text.is_empty() && !tables.free { (databases(all, &selected)) }
        div.row {
            p role="status" { strong { (shown::number(found.len() as u64)) } " found of " (shown::counted(all.len() as u64, "table")) }
            @if !found.is_empty() {
                button type="submit" name="choose" value="all" { "Select all " (shown::number(found.len() as u64)) }
                button type="submit" name="choose" value="none" { "Select none of them" }
            }
        }
        @if shown.is_empty() { p.empty { "No table has such a name." } } @else {
            div.scrolls.tall tabindex="0" role="region" aria-label="Tables" { table {
                thead { tr { th.tick scope="col" { span.unseen { "Selected" } } th scope="col" { "Table" } th scope="col" { "Migrated by" } } }
                tbody { @for (name, is) in shown { tr {
                    td.tick { input type="checkbox" name="chosen" value=(name) checked[*is] aria-label={ "Select " (name) }; }
                    th scope="row" { (name) }
                    td data-label="Migrated by" { @for policy in tables.migrated.get(name).into_iter().flatten() {
                        (policy_link(policy)) " "
                    } }
                } } }
            } }
        }
        @if pages > 1 {
            div.row role="group" aria-label="Pages" {
                @if page > 0 { button type="submit" name="page" value=(page - 1) { "Previous page" } }
                span { "Page " (page + 1) " of " (pages) }
                @if page + 1 < pages { button type="submit" name="page" value=(page + 1) { "Next page" } }
            }
        }
        (patterns(sheet, Some((chosen, all.len()))))
    }
}

/// A button for each database: most teams have one, and want all of it.
fn databases(all: &[TableName], selected: &[bool]) -> Markup {
    let mut counts: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for (name, selected) in all.iter().zip(selected) {
        let (chosen, count) = counts.entry(&name.database).or_default();
        *count += 1;
        *chosen += usize::from(*selected);
    }
    html! {
        @if counts.len() <= MAX_DATABASES {
            p.hint { "Whole databases:" }
            ul.chips { @for (database, (chosen, count)) in &counts { li {
                @let whole = chosen == count;
                button.chip type="submit" name="choose" value={ (if whole { "not" } else { "database" }) ":" (database) }
                    aria-pressed=(whole) { @if whole { "✓ " } (database) " " small { (chosen) " of " (count) } }
            } } }
        }
    }
}

fn count(chosen: usize, all: usize) -> Markup {
    html! { strong { (shown::number(chosen as u64)) } " of " (shown::counted_as(all as u64, "table is", "tables are")) " selected." }
}

/// What a tick changes on the page: how many tables are selected.
pub(super) fn changed(sheet: &Sheet, tables: &Tables) -> Markup {
    let all = tables.names();
    let chosen = selection(sheet).unwrap_or_default().of(all).into_iter().filter(|selected| *selected).count();
    html! { hx-partial hx-target="#selected" { (count(chosen, all.len())) } }
}

fn patterns(sheet: &Sheet, counts: Option<(usize, usize)>) -> Markup {
    let look = |hint, example| Look { hint, example, lines: Some(3), ..Look::default() };
    html! {
        @if let Some((chosen, all)) = counts { p #selected role="status" { (count(chosen, all)) } }
        // Without a list of tables, patterns are the only way to choose.
        details #patterns open[counts.is_none() || sheet.is_faulty("spec.source.include") || sheet.is_faulty("spec.source.exclude")] {
            summary { "Write patterns instead" }
            div.columns {
                (text(sheet, "spec.source.include", "Included", look("One per line. * stands for any characters: music.* is the whole database, also with tables that come later.", "music.*")))
                (text(sheet, "spec.source.exclude", "Exclude", look("One per line.", "*.tmp_*")))
            }
        }
    }
}
