//! `list`: migrations, page by page.

use anyhow::{Context, Result};
use skein_protocol::api::{Condition, DEFAULT_PAGE, Facets, Filter, MigrationRow, Page, ViewRow};
use skein_protocol::stage::TableStage;

use super::outages::OutageNotices;
use crate::args::{FilterArgs, ListArgs};
use crate::client::{Client, is_table, names};
use crate::next_step;
use crate::output::{self, Table, note, warnings};
use crate::progress::Progress;

/// The lines that the table may take unless a limit is given, and those of the warnings below it.
const TABLE_LINES: usize = 24;
const WARNING_LINES: usize = 6;

pub(crate) fn run(client: &Client, wanted: &ListArgs) -> Result<()> {
    let query = filter(client, &wanted.filter)?.parameters();
    // What is said here takes the place of what the view says of the same thing.
    let said = |part: &&str| !query.iter().any(|(name, _)| part.split('=').next() == Some(*name));
    let view = wanted.view.as_ref().map(|name| find_view(client, name)).transpose()?;
    let kept: Vec<&str> = view.iter().flat_map(|view| view.query.split('&')).filter(said).collect();
    let kept = kept.join("&");
    if wanted.facets {
        let facets: Facets = client.get(&format!("/v1/migrations/facets?{kept}"), &query)?;
        if !output::document(&facets)? {
            output::print(&counts(&facets))?;
        }
        return Ok(());
    }
    let limit = wanted.limit.unwrap_or(DEFAULT_PAGE);
    let page: Page<MigrationRow> = client.pages(&format!("/v1/migrations?{kept}"), &query, limit)?;
    if output::document(&page)? {
        return Ok(());
    }
    let lines = if wanted.limit.is_some() { usize::MAX } else { TABLE_LINES };
    if !page.items.is_empty() {
        note!("{}", verdict(&page.items));
    }
    output::print(&if output::is_verbose() {
        table(&page.items)
    } else {
        brief_table(&page.items).limited(lines, "tables")
    })?;
    let warnings = page.items.chunks(1).map(warnings::missing_rows).filter(|warning| !warning.is_empty());
    output::tell(&output::limited(WARNING_LINES, "warnings", warnings));
    OutageNotices::default().tell(client, &page.items, &mut Progress::new())?;
    let filtered = !kept.is_empty() || query.iter().any(|(name, _)| !matches!(*name, "sort" | "superseded"));
    output::end_of_page(&page, "migrations", filtered);
    if let Some(name) = wanted.filter.text.as_deref().filter(|text| page.total == 0 && is_table(text)) {
        client.correction(name)?.iter().for_each(|question| note!("{question}"));
    }
    if page.total == 0 && !filtered {
        output::suggest_first();
    }
    next_step::after(client, &page.items);
    Ok(())
}

/// The view of this name; one's own, where others share one that is called the same.
fn find_view(client: &Client, name: &str) -> Result<ViewRow> {
    let views: Vec<ViewRow> = client.get("/v1/views", &[])?;
    let named = views.into_iter().filter(|view| view.name == name);
    named
        .min_by_key(|view| view.audience.clone())
        .with_context(|| format!("there is no view {name:?}; `skein view list` shows the saved views"))
}

fn verdict(rows: &[MigrationRow]) -> String {
    let listed = output::counted(rows.len() as u64, "table");
    match rows.iter().filter(|row| row.condition.needs_person()).count() as u64 {
        0 => format!("{listed} listed"),
        waiting => format!("{listed} listed, {} attention", output::counted_as(waiting, "needs", "need")),
    }
}

/// The filter as the node takes it.
pub(crate) fn filter(client: &Client, arguments: &FilterArgs) -> Result<Filter> {
    let FilterArgs {
        state,
        stage,
        phase,
        team,
        policy,
        strategy,
        connection,
        label,
        code,
        owner,
        text,
        superseded,
        sort,
    } = arguments.clone();
    let superseded = superseded.then_some(true);
    let owner = owner.map(|nodes| names::resolve_all(client, &nodes)).transpose()?;
    Ok(Filter {
        state,
        stage,
        phase,
        team,
        policy,
        strategy,
        connection,
        label,
        code,
        owner,
        text,
        superseded,
        sort,
        ..Filter::default()
    })
}

/// One line for each value of each facet.
fn counts(facets: &Facets) -> String {
    let mut table = Table::new(&["BY", "~VALUE", ">MIGRATIONS"]);
    for facet in &facets.facets {
        for value in &facet.values {
            table.row(&[&facet.name.as_str(), &value.value, &output::number(value.count)]);
        }
    }
    format!("{}{} migrations\n", table.limited(38, "values"), output::number(facets.total))
}

/// The state, rows and status of each table, none of which a narrow terminal leaves out.
pub(super) fn brief_table(rows: &[MigrationRow]) -> Table {
    let mut table = Table::new(&["TABLE", "?POLICY", "STATE", ">ROWS", "~STATUS"]);
    let has_one_policy = next_step::only_policy(rows).is_some();
    for row in rows {
        table.row(&[
            &row.dataset,
            &if has_one_policy { "" } else { row.policy.0.as_str() },
            &row.state(),
            &row.rows_cell(),
            &status(row),
        ]);
    }
    table
}

fn status(row: &MigrationRow) -> String {
    let lag = match &row.follow {
        Some(follow) => Some(follow.question.as_ref().unwrap_or(&follow.summary).clone()),
        None => row.question.clone().or_else(|| row.old_rules.clone()),
    };
    // The state of a published table does not say why it waits for a person.
    let waits = row.condition.needs_person() && row.problem.is_none() && row.condition != Condition::Approval;
    let cause =
        if waits { Some(row.condition.as_str().replace('-', " ")) } else { row.problem.map(|code| code.to_string()) };
    Vec::from_iter(cause.into_iter().chain(lag)).join(", ")
}

/// One line for each migration, with its run and batches.
pub(crate) fn table(rows: &[MigrationRow]) -> String {
    let mut table = Table::new(&[
        "TABLE",
        "??TARGET",
        "?POLICY",
        "???>RUN",
        "PHASE",
        "STAGE",
        "?>BATCHES",
        ">ROWS",
        "PROBLEM",
        "~STATUS",
        "??SINCE",
    ]);
    for row in rows {
        table.row(&[
            &row.dataset,
            &row.present_name(),
            &row.policy.0,
            &row.run,
            &output::phase_of(row),
            &row.stage.map(TableStage::name).unwrap_or_default(),
            &format!("{}/{}", row.batches_done, row.batches),
            &row.rows_cell(),
            &row.problem.map_or("", |code| code.as_str()),
            &row.follow
                .as_ref()
                .map(|follow| follow.summary.clone())
                .or_else(|| row.old_rules.clone())
                .unwrap_or_default(),
            &output::time(row.changed_at),
        ]);
    }
    table.render()
}
