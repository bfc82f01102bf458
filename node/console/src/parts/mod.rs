//! What pages are made of: frame, charts, forms, confirmations.

pub(crate) mod back;
pub(crate) mod chart;
pub(crate) mod confirm;
pub(crate) mod diff;
pub(crate) mod download;
pub(crate) mod form;
pub(crate) mod highlight;
pub(crate) mod next_step;
pub(crate) mod nodes;
pub(crate) mod notice;
pub(crate) mod omissions;
pub(crate) mod page;
pub(crate) mod steps;
pub(crate) mod table;
pub(crate) mod upload;

/// `path` with those of the parameters that have a value.
pub(crate) fn with_query(path: &str, parameters: &[(&str, Option<impl AsRef<str>>)]) -> String {
    let mut query = Vec::new();
    for (name, value) in parameters {
        if let Some(value) = value.as_ref().map(AsRef::as_ref).filter(|value| !value.is_empty()) {
            query.push(format!("{name}={}", skein_protocol::api::encoded(value)));
        }
    }
    if query.is_empty() { path.to_owned() } else { format!("{path}?{}", query.join("&")) }
}

/// The same with the fields of a query of the API as its parameters.
pub(crate) fn with_fields(path: &str, query: &impl serde::Serialize) -> String {
    let fields = serde_json::json!(query);
    let mut parameters = Vec::new();
    for (name, value) in fields.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
        parameters.push((name.as_str(), Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))));
    }
    with_query(path, &parameters)
}

use maud::{DOCTYPE, Markup, html};

/// A page that needs neither a node nor a script.
pub(crate) fn standalone(title: &str, style: Markup, content: Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                (style)
            }
            body { main { h1 { (title) } (content) } }
        }
    }
}
