//! The second step: what happens to the tables on their way. What is seldom needed is folded, and open where something is said.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use skein_model::ids::TableName;
use skein_model::source::SourceColumn;
use skein_policy::{Field, FieldForm, NameTemplate, rule_forms};
use skein_protocol::api::ConnectionRow;

use super::parts::{Look, MISSING, hint, id, listed, only, rule, select, text, tick, wrong};
use super::sheet::Sheet;
use crate::parts::form::{Fields, hidden};

/// Types that columns can get, the usual ones first.
pub(super) const TYPES: [&str; 11] = [
    "string",
    "bigint",
    "int",
    "double",
    "decimal(18,2)",
    "date",
    "timestamp",
    "timestamptz",
    "boolean",
    "float",
    "binary",
];
/// Ways of partitioning that need no number, and two that do.
const TRANSFORMS: [(&str, &str); 7] = [
    ("identity", "its value"),
    ("day", "day"),
    ("month", "month"),
    ("year", "year"),
    ("hour", "hour"),
    ("bucket[16]", "16 buckets"),
    ("truncate[4]", "its first 4 characters"),
];

/// What the form knows besides the document.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) connections: Vec<ConnectionRow>,
    /// The teams for which the person may apply policies; none: any.
    pub(super) teams: Option<Vec<String>>,
    /// The selected tables. Examples use the first.
    pub(super) selected: Vec<TableName>,
    /// The columns of those that could be inspected in time.
    pub(super) columns: BTreeMap<TableName, Vec<SourceColumn>>,
}

pub(super) fn step(sheet: &Sheet, known: &Known, sample: Markup) -> Markup {
    let suggested: BTreeMap<_, _> = known.columns.values().flatten().map(|column| (&column.name, column)).collect();
    html! {
        @if let Some(sample) = known.selected.first() { (hidden("sample", sample)) }
        datalist #types { @for name in TYPES { option value=(name) {} } }
        datalist #columns { @for column in suggested.values() { option value=(column.name) { (column.data_type) } } }
        datalist #teams { @for team in known.teams.iter().flatten() { option value=(team) {} } }
        div.stack hx-post="/console/new" hx-target="#side" hx-trigger="input delay:400ms, change delay:100ms" hx-sync="this:replace" {
            (name(sheet, known))
            (target(sheet, known))
            (combined(sheet))
            (columns(sheet, known))
            (rows(sheet))
            (checks(sheet))
            (approval(sheet))
            (follow(sheet))
            (repositories(sheet))
            (cutover(sheet))
            (order(sheet))
        }
        section.card {
            button type="submit" name="try" value="rows" hx-post="/console/new" hx-target="#sample-rows" { "Try the rules on sample rows" }
            div #sample-rows aria-live="polite" { (sample) }
        }
    }
}

fn folded(title: &str, about: &str, open: bool, content: Markup) -> Markup {
    html! { details.card open[open] { summary { strong { (title) } " " small { (about) } } (content) } }
}

fn name(sheet: &Sheet, known: &Known) -> Markup {
    let look = match known.teams.as_deref() {
        Some([_]) | None => hint("They approve the plans."),
        Some(_) => Look { hint: "One of your teams; they approve the plans.", ..listed("teams") },
    };
    html! {
        section.card {
            h2 { "Name and team" }
            div.columns {
                (text(sheet, "metadata.name", "Name of this migration", hint("Lower-case letters, digits and hyphens.")))
                (text(sheet, "metadata.owner", "Team", look))
            }
            (text(sheet, "metadata.description", "What it is for", Look { lines: Some(2), ..Look::default() }))
        }
    }
}

fn target(sheet: &Sheet, known: &Known) -> Markup {
    let targets = known.connections.iter().filter(|connection| connection.target);
    let words: Vec<(&str, &str)> =
        targets.map(|connection| (connection.name.0.as_str(), connection.name.0.as_str())).collect();
    let list = "spec.target.partitioning";
    let fields = [("keep", "as the source is"), ("none", "not at all"), ("fields", "by the columns below")];
    html! {
        section.card {
            h2 { "Where they go" }
            div.columns {
                (select(sheet, "spec.target.connection", "Connection", &words))
                div {
                    (text(sheet, "spec.target.name", "Names of the new tables", hint("{database} and {table} stand for the old names.")))
                    p.hint #example { (example(sheet, known.selected.first())) }
                }
            }
            (select(sheet, list, "Partitioned", &fields))
            (only("if-partitioned", html! { div #rows-spec-target-partitioning { @for index in 0..=sheet.len(list) { (row(sheet, list, index)) } } }))
        }
    }
}

/// What changed since the form was made: what is wrong with each field, and room for one more rule where there is none left.
pub(super) fn changed(sheet: &Sheet, fields: &Fields) -> Markup {
    let names: BTreeSet<&str> = fields.pairs().map(|(name, _)| name).filter(|name| Field::at(name).is_some()).collect();
    let sample = fields.one("sample").parse().ok();
    html! {
        @for name in &names { hx-partial hx-target={ "#wrong-" (id(name)) } { (sheet.faults(name)) } }
        @if fields.has("sample") { hx-partial hx-target="#example" { (example(sheet, sample.as_ref())) } }
        @for list in Field::lists() {
            @let rows = names.iter().filter_map(|name| name.strip_prefix(list)?.strip_prefix('[')?.split_once(']')?.0.parse::<usize>().ok());
            @if let Some(last) = rows.max().filter(|last| is_used(fields, &format!("{list}[{last}]."))) {
                hx-partial hx-target={ "#rows-" (id(list)) } hx-swap="beforeend" { (row(sheet, list, last + 1)) }
            }
        }
    }
}

/// Whether somebody has written into a rule; what is chosen from words says nothing alone.
fn is_used(fields: &Fields, rule: &str) -> bool {
    let mut said = fields
        .pairs()
        .filter(|(name, _)| name.starts_with(rule) && Field::at(name).is_some_and(|field| field.default.is_empty()));
    said.any(|(_, text)| !text.trim().is_empty())
}

/// What the naming template makes of a table.
pub(super) fn example(sheet: &Sheet, sample: Option<&TableName>) -> Markup {
    let made = sheet.shown("spec.target.name").parse::<NameTemplate>().ok().zip(sample);
    html! { @if let Some((template, sample)) = made { (sample) " becomes " strong { (template.render(sample)) } } }
}

fn combined(sheet: &Sheet) -> Markup {
    let strategies = [
        ("auto", "each becomes a table"),
        ("merge", "those with one new name are merged"),
        ("adopt", "each adopts its Parquet files, which must then stay"),
        ("compare", "each is only compared with its table, which exists"),
    ];
    let modes = [
        ("refuse", "refuse it"),
        ("append", "append the rows"),
        ("replacePartitions", "replace partitions"),
        ("upsert", "upsert by a key"),
    ];
    let lines = |hint, example| Look { hint, example, lines: Some(2), list: None };
    let content = html! {
        div.columns {
            (select(sheet, "spec.strategy", "The selected tables", &strategies))
            (text(sheet, "spec.target.originColumn", "Column for the origin of merged rows", Look { example: "source_table", ..Look::default() }))
            (select(sheet, "spec.target.ifExists", "If the target exists", &modes))
            (text(sheet, "spec.target.upsert.key", "Key of an upsert", lines("Columns of the target, one per line.", "id")))
            (text(sheet, "spec.target.upsert.orderBy", "Order of an upsert", lines("The first row stays. Empty: the source's.", "updated_at desc")))
        }
    };
    let says = sheet.says(&["spec.strategy", "spec.target.ifExists", "spec.target.upsert", "spec.target.originColumn"]);
    folded("Merge or adopt", "many tables into one, into one that exists, or without a copy", says, content)
}

fn columns(sheet: &Sheet, known: &Known) -> Markup {
    let lists = rule_forms().iter().map(|rule| (format!("spec.schema.{}", rule.key), rule.title));
    let content = html! {
        @if !known.columns.is_empty() { details {
            summary { "Columns of " @if known.columns.len() < known.selected.len() { (known.columns.len()) " of " } "the selected tables" }
            @for (table, columns) in &known.columns {
                p.hint { "Columns of " (table) }
                ul.chips { @for column in columns { li.chip { code { (column.name) } small { (column.data_type) } } } }
            }
        } }
        @for (list, title) in lists {
            fieldset { legend { (title) }
                div id={ "rows-" (id(&list)) } { @for index in 0..=sheet.len(&list) { (row(sheet, &list, index)) } }
            }
        }
    };
    folded("Columns", "rename, leave out, change types, compute, mask, add", sheet.says(&["spec.schema"]), content)
}

fn rows(sheet: &Sheet) -> Markup {
    let (list, conditions) = ("spec.clean", "spec.validate.rows");
    let content = html! {
        (text(sheet, "spec.source.partitions", "Read only partitions for which this holds", Look { hint: "An SQL expression over partition columns. The files of other partitions are not opened.", example: "dt >= '2025-01-01'", ..Look::default() }))
        (text(sheet, "spec.filter", "Keep only rows for which this holds", Look { hint: "An SQL expression over the columns of the source.", example: "country is not null and plays >= 0", lines: Some(2), list: None }))
        fieldset { legend { "Duplicates" }
            p.hint { "Rules are applied in order." }
            div #rows-spec-clean { @for index in 0..=sheet.len(list) { (row(sheet, list, index)) } }
        }
        fieldset { legend { "Conditions on each row" }
            div #rows-spec-validate-rows { @for index in 0..=sheet.len(conditions) { (row(sheet, conditions, index)) } }
        }
        div.columns {
            (text(sheet, "spec.rejects.maxPercent", "Maximum rejected rows, %", hint("Empty: a row that breaks a rule stops its table.")))
            (text(sheet, "spec.rejects.table", "Table of rejects", Look { example: "{database}.{table}_rejects", ..Look::default() }))
        }
    };
    folded(
        "Rows",
        "leave some out, remove duplicates, reject bad ones",
        sheet.says(&["spec.source.partitions", "spec.filter", list, conditions, "spec.rejects"]),
        content,
    )
}

fn checks(sheet: &Sheet) -> Markup {
    let list = "spec.validate.checks";
    let content = html! {
        p.hint { "Counts and checksums are always compared. Add further checks that must pass before a table is published." }
        div #rows-spec-validate-checks { @for index in 0..=sheet.len(list) { (row(sheet, list, index)) } }
        div.columns {
            (only("if-deduplicated", text(sheet, "spec.validate.tolerances.removedRowsPercent", "Maximum duplicates, % of the rows", hint("More than that stops the migration."))))
            (only("if-filtered", text(sheet, "spec.validate.tolerances.filteredRowsPercent", "Maximum rows removed by the filter, %", hint("More than that stops the migration."))))
            (text(sheet, "spec.validate.tolerances.invalidUtf8Percent", "Maximum strings with invalid bytes in a column, %", hint("Such bytes become U+FFFD, as in Hive. Empty: Skein asks.")))
            (tick(sheet, "spec.validate.tolerances.changedKeys", "Duplicates may be found by values that reading has changed", ("true", "false")))
            (text(sheet, "spec.validate.tolerances.onlyNulls", "Columns that may become empty", Look { hint: "Where no value fits the column's type, Hive shows nulls. One per line.", example: "music.plays.rating", lines: Some(2), list: None }))
            (text(sheet, "spec.accept", "Accepted losses", Look { hint: "A table with any other loss pauses and asks. One per line.", example: "shortenedValues", lines: Some(2), list: None }))
        }
    };
    folded(
        "Checks",
        "what the new tables must satisfy",
        sheet.says(&[list, "spec.validate.tolerances", "spec.accept"]),
        content,
    )
}

fn approval(sheet: &Sheet) -> Markup {
    let who = [("owner", "the team's approvers"), ("any", "any approver")];
    let content = html! {
        (tick(sheet, "spec.approval.required", "People approve each plan before anything is moved", ("true", "false")))
        (only("if-approved", html! {
            div.columns {
                (select(sheet, "spec.approval.by", "Who", &who))
                (text(sheet, "spec.approval.count", "How many people", Look::default()))
            }
            (tick(sheet, "spec.approval.notBySubmitter", "The submitter may not approve", ("true", "false")))
        }))
        (text(sheet, "spec.approval.maxRemovedPercent", "Maximum rows that a sync removes unasked, %", Look { hint: "A larger removal waits for an approval. Empty: 10.", ..Look::default() }))
    };
    folded("Approval", "who approves the plans", sheet.says(&["spec.approval"]), content)
}

fn follow(sheet: &Sheet) -> Markup {
    let content = html! {
        div.columns {
            (text(sheet, "spec.follow.every", "Poll the source every", Look { hint: "Empty: the tables are copied once.", example: "1h", ..Look::default() }))
            (text(sheet, "spec.follow.settle", "Copy a partition once it is unchanged for", Look { example: "5m", ..Look::default() }))
        }
    };
    folded("Follow", "for tables that are still being written", sheet.says(&["spec.follow"]), content)
}

fn repositories(sheet: &Sheet) -> Markup {
    let list = "spec.repositories.include";
    let content = html! {
        div.columns {
            (text(sheet, "spec.repositories.connection", "Connection of the repositories", hint("A connection to GitHub, GitLab or Gitea.")))
            (text(sheet, "spec.repositories.catalog", "Catalog of the new tables", hint("Empty: the name of the target's connection.")))
            (select(sheet, "spec.repositories.engine", "Engine of the SQL files", &[("spark", "Spark"), ("hive", "Hive")]))
        }
        div #rows-spec-repositories-include { @for index in 0..=sheet.len(list) { (row(sheet, list, index)) } }
    };
    folded("Repositories", "Skein edits the jobs and opens pull requests", sheet.says(&["spec.repositories"]), content)
}

fn cutover(sheet: &Sheet) -> Markup {
    let duration = |hint, example| Look { hint, example, ..Look::default() };
    let gates = Look {
        hint: "One item per line. No cut-over begins until these items are met; the others only warn. Empty: views, timestamps and external, and writersMoved with a mask or a rename.",
        lines: Some(5),
        ..Look::default()
    };
    let content = html! {
        (text(sheet, "spec.cutover.require", "Required before a cut-over", gates))
        div.columns {
            (text(sheet, "spec.cutover.quiet", "Quiet time", duration("How long the old table must stay unchanged after its writers have stopped.", "15m")))
            (text(sheet, "spec.cutover.timeout", "Longest wait for the writers", duration("The cut-over is given up after this time. It must exceed the quiet time.", "1h")))
            (text(sheet, "spec.cutover.probation", "Probation", duration("How long the old table is watched before it can be retired.", "14d")))
        }
        (tick(sheet, "spec.cutover.stop", "Skein stops and starts the writers with the source's command", ("command", "confirm")))
        (tick(sheet, "spec.cutover.merge", "Skein merges the approved pull requests", ("true", "false")))
        fieldset { legend { "Time slot" }
            p.hint { "With a slot, Skein requests the cut-over by itself, and stops the writers only in the slot." }
            div.columns {
                (text(sheet, "spec.cutover.slot.at", "Begins at", Look { example: "02:00", ..Look::default() }))
                (text(sheet, "spec.cutover.slot.length", "Length", Look { example: "2h", ..Look::default() }))
                (text(sheet, "spec.cutover.slot.zone", "Time zone", Look { example: "UTC", ..Look::default() }))
                (text(sheet, "spec.cutover.slot.days", "Days", Look { hint: "One per line. Empty: every day.", example: "sat", lines: Some(2), list: None }))
            }
        }
    };
    // Every new policy has required items, so they alone do not unfold the section.
    let is_open = sheet.says(&["spec.cutover.quiet", "spec.cutover.timeout", "spec.cutover.probation"])
        || sheet.says(&["spec.cutover.stop", "spec.cutover.merge", "spec.cutover.slot"])
        || sheet.is_faulty("spec.cutover.require");
    folded("Cut-over", "required checks, quiet time, probation and time slot", is_open, content)
}

fn order(sheet: &Sheet) -> Markup {
    let content = html! {
        div.columns {
            (text(sheet, "spec.run.priority", "Priority", hint("0 to 100; higher runs first.")))
            (text(sheet, "metadata.labels", "Labels", Look { hint: "One per line.", example: "wave=3", lines: Some(2), list: None }))
            (text(sheet, "spec.run.after", "After these migrations", Look { hint: "Names, one per line: nothing is moved before they are done.", lines: Some(2), ..Look::default() }))
            (text(sheet, "spec.run.maxParallel", "Maximum parallel batches", hint("Empty: no limit.")))
            (text(sheet, "spec.run.attempts", "Attempts at a batch", Look::default()))
            (text(sheet, "spec.run.memory", "Memory of a batch", Look { example: "512MiB", ..Look::default() }))
        }
    };
    folded(
        "Order and limits",
        "priority, labels, how much at once",
        sheet.says(&["spec.run", "metadata.labels"]),
        content,
    )
}

/// The fields of one rule of a list.
pub(super) fn row(sheet: &Sheet, list: &str, index: usize) -> Markup {
    let at = |key: &str| format!("{list}[{index}].{key}");
    let field = |key: &str, label: &str, look: Look<'_>| text(sheet, &at(key), label, look);
    let missing = || select(sheet, &at("ifMissing"), "If the column is missing", &MISSING);
    let (first, others) = match list {
        "spec.target.partitioning" => (
            field("column", "Column of the new table", listed("columns")),
            select(sheet, &at("transform"), "By", &TRANSFORMS),
        ),
        "spec.repositories.include" => (
            field("name", "Repository", Look { example: "data/etl", ..Look::default() }),
            html! {
                (field("branch", "Branch", hint("Empty: its default branch.")))
                (field("database", "Database of names without one", Look::default()))
            },
        ),
        "spec.validate.rows" => (
            field("sql", "Must not be false", Look { example: "plays >= 0", ..Look::default() }),
            html! { (field("name", "Name", Look::default())) (missing()) },
        ),
        "spec.validate.checks" => (
            field("name", "Name", Look { example: "every playlist has an id", ..Look::default() }),
            html! { (field("sql", "Must be true", Look { example: "count_if(playlist_id is null) = 0", ..Look::default() })) (missing()) },
        ),
        _ => {
            let Some(form) = rule_forms().iter().find(|form| list.strip_prefix("spec.schema.") == Some(form.key))
            else {
                return duplicates(sheet, list, index);
            };
            let mut all = form.fields.iter().map(|one| rule_field(sheet, &at(&one.key), one));
            (all.next().unwrap_or_default(), html! { @for field in all { (field) } })
        }
    };
    rule(sheet, list, index, html! { (first) (only("if-begun", others)) (wrong(sheet, &format!("{list}[{index}]"))) })
}

/// One key of a column rule, drawn as the policies' schema describes it.
fn rule_field(sheet: &Sheet, path: &str, form: &FieldForm) -> Markup {
    let words = form.choices.iter().map(String::as_str);
    let words: Vec<(&str, &str)> =
        words.map(|word| MISSING.into_iter().find(|(known, _)| *known == word).unwrap_or((word, word))).collect();
    let look = match (form.kind.as_str(), form.key.as_str()) {
        _ if !words.is_empty() => return select(sheet, path, &form.title, &words),
        ("DataType", _) => listed("types"),
        ("DefaultValue", _) => Look { example: "null", ..Look::default() },
        ("Expression", _) => Look { example: "lower(trim(email))", ..Look::default() },
        (_, "column" | "from") => listed("columns"),
        _ => Look::default(),
    };
    text(sheet, path, &form.title, look)
}

/// A rule about duplicates is one of two kinds; a new one can become either.
fn duplicates(sheet: &Sheet, list: &str, index: usize) -> Markup {
    let at = |key: &str| format!("{list}[{index}].{key}");
    let is_new = index >= sheet.len(list);
    let (exact, key) = (sheet.says(&[&at("dropDuplicates")]), sheet.says(&[&at("keepOne")]));
    let lines = |hint, example| Look { hint, example, lines: Some(2), list: None };
    let fields = html! {
        @if exact || is_new {
            (tick(sheet, &at("dropDuplicates"), "Of rows that are equal in every column, keep one", ("exact", "")))
        }
        @if key || is_new {
            (text(sheet, &at("keepOne.key"), if is_new { "Or keep one row of each" } else { "Keep one row of each" }, lines("Columns, one per line.", "playlist_id")))
            (only("if-begun", html! {
                (text(sheet, &at("keepOne.orderBy"), "The first in this order", lines("One column on each line. Empty: any, but the same each time.", "updated_at desc")))
                (select(sheet, &at("keepOne.ifMissing"), "Where a column is missing", &MISSING))
            }))
        }
        (wrong(sheet, &format!("{list}[{index}]")))
    };
    rule(sheet, list, index, fields)
}
