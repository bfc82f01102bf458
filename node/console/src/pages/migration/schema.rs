//! The columns of source and target side by side, with a sign for what happens to each.

use maud::{Markup, html};
use skein_model::plan::{Conversion, Origin, Plan, TargetColumn};
use skein_model::source::SourceColumn;

/// What happens to a column, as a sign, a colour and in words.
type Fate<'a> = (&'static str, &'static str, &'a str);

pub(super) fn mapping(plan: &Plan) -> Markup {
    let is_kept = |source: &&SourceColumn| {
        plan.target.columns.iter().any(|column| column.origin.source_column() == Some(&source.name))
    };
    let dropped: Vec<&SourceColumn> = plan.source.columns.iter().filter(|source| !is_kept(source)).collect();
    let changed = plan.target.columns.iter().filter(|column| fate(plan, column).0 != "=").count() + dropped.len();
    html! {
        p { (plan.target.columns.len()) " columns; " (changed) " of them are new, gone or different." }
        div.scrolls tabindex="0" role="region" aria-label="Columns" { table.mapping {
            thead { tr { @for head in ["What happens", "Source", "Type", "Target", "New type", "What it is"] { th scope="col" { (head) } } } }
            tbody {
                @for column in &plan.target.columns { (mapped(plan, column)) }
                @for source in dropped { tr.del {
                    td data-label="What happens" { (sign(("−", "bad", "dropped"))) } td data-label="Source" { (source.name) } td data-label="Type" { code { (source.data_type) } } td data-label="Target" { "–" } td {} td {}
                } }
            }
        } }
    }
}

fn mapped(plan: &Plan, column: &TargetColumn) -> Markup {
    let (from, from_type) = match &column.origin {
        Origin::Source { column: name } => {
            let source = plan.source.columns.iter().find(|source| source.name == *name);
            (html! { (name) }, source.map(|source| source.data_type.to_string()).unwrap_or_default())
        }
        Origin::Constant { value: Some(value) } => (html! { "always " code { (format!("{value:?}")) } }, String::new()),
        Origin::Computed { sql, .. } => (html! { code { (sql) } }, String::new()),
        Origin::Table => (html! { "the name of the row's table" }, String::new()),
        Origin::Constant { value: None } => (html! { "always null" }, String::new()),
    };
    let fate = fate(plan, column);
    let class = match fate.0 {
        "=" => None,
        "+" => Some("add"),
        _ => Some("mod"),
    };
    html! { tr class=[class] {
        td data-label="What happens" { (sign(fate)) }
        td.wrap data-label="Source" { (from) } td data-label="Type" { code { (from_type) } }
        th scope="row" { (column.name) } td data-label="New type" { code { (column.data_type) } }
        td.wrap data-label="What it is" { @if let Some(doc) = &column.doc { (doc) } }
    } }
}

fn sign((sign, colour, words): Fate<'_>) -> Markup {
    html! { span class={ "fate " (colour) } { span aria-hidden="true" { (sign) " " } (words) } }
}

fn fate<'a>(plan: &Plan, column: &'a TargetColumn) -> Fate<'a> {
    let is_masked = column.origin.source_column().is_some_and(|name| plan.masking.hides(name));
    let renamed = matches!(&column.origin, Origin::Source { column: from } if *from != column.name);
    match &column.conversion {
        _ if is_masked && column.data_type.is_primitive() => ("≠", "asks", "masked"),
        Conversion::Add if column.origin.source_column().is_some() => ("≠", "asks", "computed"),
        Conversion::Add => ("+", "good", "new"),
        Conversion::Cast { why } => ("≠", "asks", Conversion::shown_reason(why)),
        Conversion::TrimPadding => ("≠", "asks", "without padding"),
        Conversion::Widen => ("≈", "runs", "a wider type, the same values"),
        Conversion::Same if renamed => ("→", "runs", "renamed"),
        Conversion::Same => ("=", "", "same"),
    }
}
