//! What a problem's code means: the pages of `docs/errors`, which are in the binary. They are no secret: whoever has a code may read.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use maud::{Markup, PreEscaped, html};
use pulldown_cmark::html::push_html;
use pulldown_cmark::{Event, HeadingLevel, Parser, Tag, TagEnd};
use skein_model::problem::Code;
use skein_node_api::Api;
use skein_node_api::error::ApiError;

use crate::parts::page::{self, error_as_page, framed};
use crate::parts::table::Table;
use crate::session;

/// Where the pages are.
const AT: &str = "/console/errors";

pub(crate) async fn list(State(api): State<Arc<Api>>, headers: HeaderMap) -> Markup {
    let content = html! {
        p { "Every problem that Skein reports has a stable code. Each has a page that says why it happens and what to do." }
        (Table::new("Codes", Code::ALL.iter().copied()).heading("Code", page::code).wrapped("What it means", meaning))
    };
    framed(session::visitor(&api, &headers).as_ref(), "Error codes", content)
}

pub(crate) async fn show(State(api): State<Arc<Api>>, Path(name): Path<String>, headers: HeaderMap) -> Response {
    let visitor = session::visitor(&api, &headers);
    let Some(code) = Code::ALL.iter().copied().find(|code| code.as_str().eq_ignore_ascii_case(&name)) else {
        let error = ApiError::not_found(format!("the code {name}"), "look at the list of codes");
        return error_as_page(error.into_response(), visitor.as_ref());
    };
    let content = html! {
        div.card.prose { (rendered(page(code))) }
        p { a href=(AT) { "All codes" } }
    };
    framed(visitor.as_ref(), code.as_str(), content).into_response()
}

fn page(code: Code) -> &'static str {
    const PAGES: &[&str] = skein_model::error_pages!("../../../../docs/errors");
    PAGES[code as usize]
}

/// The first sentence of a code's page.
fn meaning(code: Code) -> &'static str {
    page(code).lines().find(|line| !line.is_empty() && !line.starts_with('#')).unwrap_or_default()
}

/// A page without its title. Links lead to other codes; documents that are not in the binary are named only.
fn rendered(text: &str) -> Markup {
    let (mut in_title, mut linked) = (false, false);
    let events = Parser::new(text).filter_map(|event| match event {
        Event::Start(Tag::Heading { level: HeadingLevel::H1, .. }) => {
            in_title = true;
            None
        }
        Event::End(TagEnd::Heading(HeadingLevel::H1)) => {
            in_title = false;
            None
        }
        _ if in_title => None,
        Event::Start(Tag::Link { link_type, dest_url, title, id }) => {
            let code = dest_url.strip_suffix(".md").filter(|name| !name.contains(['/', ':']));
            linked = code.is_some();
            let dest_url = format!("{AT}/{}", code?).into();
            Some(Event::Start(Tag::Link { link_type, dest_url, title, id }))
        }
        Event::End(TagEnd::Link) if !linked => None,
        Event::Html(text) | Event::InlineHtml(text) => Some(Event::Text(text)),
        other => Some(other),
    });
    let mut rendered = String::new();
    push_html(&mut rendered, events);
    PreEscaped(rendered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_a_page_that_says_what_it_means_why_and_what_to_do() {
        for code in Code::ALL {
            let page = page(*code);
            assert!(page.starts_with(&format!("# {code}\n")), "{code}");
            assert!(!meaning(*code).is_empty(), "{code}");
            let rendered = rendered(page).into_string();
            assert!(rendered.contains("<strong>Why.</strong>"), "{code}: {rendered}");
            assert!(rendered.contains("<strong>What to do.</strong>"), "{code}: {rendered}");
        }
    }

    #[test]
    fn links_lead_to_codes_and_markup_stays_text() {
        let rendered =
            rendered("# T\n\nsee [IO](IO.md), [policy](../policy.md) and <b>this</b> <script>").into_string();
        assert!(rendered.contains("<a href=\"/console/errors/IO\">IO</a>, policy and &lt;b&gt;"), "{rendered}");
        assert!(!rendered.contains("<script") && !rendered.contains('T'), "{rendered}");
    }
}
