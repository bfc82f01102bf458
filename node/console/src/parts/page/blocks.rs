//! Lists, tiles and links that many pages have.

use std::collections::BTreeMap;

use maud::{Markup, Render, html};
use skein_ledger::Phase;
use skein_model::ids::TableName;
use skein_model::shown;

use super::badge;

pub(crate) fn bullets<T: Render>(items: impl IntoIterator<Item = T>) -> Markup {
    html! { ul { @for item in items { li { (item) } } } }
}

/// A list below its heading, or nothing if it has no items.
pub(crate) fn titled_list<T: Render>(title: &str, items: impl IntoIterator<Item = T>) -> Markup {
    let mut items = items.into_iter().peekable();
    html! { @if items.peek().is_some() { h2 { (title) } (bullets(items)) } }
}

/// A link to a page of a forge. Any other scheme than HTTP could run a script, so such an address stays text.
pub(crate) fn web_link(url: &str, label: impl Render) -> Markup {
    html! {
        @if url.starts_with("https://") || url.starts_with("http://") { a href=(url) rel="noreferrer" { (label) } }
        @else { (label) }
    }
}

/// The beginning of a commit's id, as long as the API's sentences have it.
pub(crate) fn commit(id: &str) -> Markup {
    html! { code title=(id) { (id.get(..12).unwrap_or(id)) } }
}

/// One figure of a `dl.tiles`. Its note can be empty.
pub(crate) fn tile(name: &str, value: impl Render, note: impl Render) -> Markup {
    let note = note.render();
    html! { div { dt { (name) } dd { (value) @if !note.0.is_empty() { small { (note) } } } } }
}

/// The links between the pages of a list. `address` gives the page that begins at a cursor.
pub(crate) fn page_links(is_first: bool, next: Option<&str>, address: impl Fn(Option<&str>) -> String) -> Markup {
    html! { nav.pages aria-label="Pages" {
        @if !is_first { a href=(address(None)) { "First page" } }
        @if next.is_some() { a rel="next" href=(address(next)) { "Next page" } }
    } }
}

/// One list item for each phase, which leads to its migrations. `filter` is empty, or a query that ends with `&`.
pub(crate) fn phase_links(phases: &BTreeMap<Phase, u32>, filter: &str) -> Markup {
    html! { @for (phase, count) in phases { li {
        a href={ "/console/migrations?" (filter) "phase=" (phase.as_str()) } { (badge(*phase)) " " (shown::number(u64::from(*count))) }
    } } }
}

/// At most `most` of the names of `count` tables, and the number of the others.
pub(crate) fn some_names(names: &[TableName], most: usize, count: u64) -> Markup {
    let named: Vec<String> = names.iter().take(most).map(ToString::to_string).collect();
    shown::and_more(named.join(", "), count.saturating_sub(named.len() as u64)).render()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_of_the_web_becomes_a_link() {
        for url in ["https://git.example/1", "http://git.example/1"] {
            assert_eq!(web_link(url, "<b>").0, format!(r#"<a href="{url}" rel="noreferrer">&lt;b&gt;</a>"#));
        }
        for url in ["javascript:void(0)", "data:text/html,a", "//git.example/1", "/console", " https://a", ""] {
            assert_eq!(web_link(url, "<b>").0, "&lt;b&gt;", "{url}");
        }
    }
}
