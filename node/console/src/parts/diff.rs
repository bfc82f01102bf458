//! Plans as diffs, with the tables that have the same diff under one heading.

use std::collections::BTreeSet;

use maud::{Markup, html};
use skein_model::ids::TableName;
use skein_model::shown;
use skein_protocol::api::{DiffGroup, DiffLine, DiffOverview, DiffSign, PlanDiff};

/// Tables that a group's heading names.
pub(crate) const NAMED_TABLES: usize = 5;

/// The tables that jobs compute from masked, filtered or deduplicated ones.
pub(crate) fn downstream<'a>(tables: impl IntoIterator<Item = &'a TableName>) -> Markup {
    let names: BTreeSet<String> = tables.into_iter().map(ToString::to_string).collect();
    html! { @if !names.is_empty() { p.notice {
        "Through your jobs, these changes will also reach " (Vec::from_iter(names).join(", ")) "."
    } } }
}

/// The largest groups, and the lines of the others. `unchanged` stands in for a diff without lines.
pub(crate) fn grouped(tables: impl IntoIterator<Item = DiffGroup>, unchanged: &str) -> Markup {
    let overview = DiffOverview::of(tables);
    html! {
        @for one in &overview.groups { (group(one, unchanged)) }
        @if overview.other_tables > 0 { div.plan-diff {
            p { strong { (shown::counted(overview.other_tables, "more table")) } }
            ul {
                @for one in &overview.other_lines.lines { (line(one)) }
                @if overview.cut_lines > 0 { li.same { "and " (shown::counted(overview.cut_lines, "more change")) } }
            }
        } }
    }
}

/// A group's heading and lines.
pub(crate) fn group(group: &DiffGroup, unchanged: &str) -> Markup {
    html! { div.plan-diff {
        p { strong { (group.title(NAMED_TABLES)) } @if let Some(rows) = group.source_rows() { " " small { (rows) } } }
        (list(&group.diff, unchanged))
    } }
}

/// A diff without a heading.
pub(crate) fn lines(diff: &PlanDiff, unchanged: &str) -> Markup {
    html! { div.plan-diff { (list(diff, unchanged)) } }
}

fn list(diff: &PlanDiff, unchanged: &str) -> Markup {
    html! { ul {
        @for one in &diff.lines { (line(one)) }
        @if diff.lines.is_empty() { li.same { (unchanged) } }
    } }
}

fn line(line: &DiffLine) -> Markup {
    let (tone, said) = match line.sign {
        DiffSign::Added => ("good", "added: "),
        DiffSign::Changed => ("asks", "changed: "),
        DiffSign::Removed => ("bad", "removed: "),
        DiffSign::Warning => ("bad", "warning: "),
    };
    html! { li class=(tone) title=[line.sql.as_deref()] {
        span.sign aria-hidden="true" { (line.sign.symbol()) }
        span.unseen { (said) }
        @if !line.name.is_empty() { b { (line.name) } " " }
        span.text { (line.text) }
    } }
}
