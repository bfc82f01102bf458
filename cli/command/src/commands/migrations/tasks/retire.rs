//! `retire`: ends the probation of tables, and prints how to set their sources aside and delete them later.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use skein_decisions::retire::Retirement;
use skein_ledger::Phase;
use skein_model::ids::MigrationId;
use skein_protocol::api::{
    Condition, HandoverRequest, MigrationRow, NOT_RETIRED, RemovalStep, RetirementResultsRequest, Verb,
};

use super::super::act::{refusals, tell_effect};
use super::super::rounds::print_share;
use super::super::selection::{Selection, skipped_text};
use super::{ask, handover, run_tasks, select};
use crate::args::RetireArgs;
use crate::client::{Client, ITEMS_PER_REQUEST, given, ids};
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, Table, note, warnings};

/// To prove a table's advice, the node mostly waits for the store and the catalog. This is its usual budget for a connection.
const REQUESTS_AT_ONCE: usize = 32;
const FINDING_LINES: usize = 20;

pub(crate) fn run(client: &Client, arguments: &RetireArgs) -> Result<Exit> {
    let Selection { tables, skipped } = select(client, &arguments.choice, "cut over", |row| handover(row).is_some())?;
    let chosen = tables.clone();
    // The statements of a table that is retired already are proved and printed again.
    let is_shown = |row: &MigrationRow| arguments.dry_run || handover(row).is_some_and(|one| one.retired_at.is_some());
    let (shown, open): (Vec<_>, Vec<_>) = tables.into_iter().partition(is_shown);
    let mut results = Vec::new();
    let mut refused = Vec::new();
    if !open.is_empty() {
        if !arguments.yes {
            if shown.is_empty() && output::is_text() {
                refuse_during_probation(&open)?;
            }
            let missing = output::before_consent(|| warnings::missing_rows(&open));
            output::tell(&(skipped_text(&skipped) + &missing + &findings(&read_advice(client, &open)?)));
            tell_effect(client, Verb::Retire, &open)?;
        }
        ask("retire", &open, arguments.yes)?;
        let stopped: BTreeSet<MigrationId> =
            open.iter().filter(|row| row.phase != Phase::Committed).map(|row| row.id).collect();
        let outcome = run_tasks(client, "/v1/retire", open, |migrations| HandoverRequest {
            migrations,
            reason: arguments.reason.clone(),
        })?;
        results = read_results(client, &outcome.done)?;
        refused = outcome.refused;
        for one in refused.iter_mut().filter(|one| stopped.contains(&one.migration)) {
            let detail = client.migration(one.migration)?;
            if let Some(cause) = detail.problem {
                one.problem.why = format!("{} with {}: {}", one.problem.why, cause.code, cause.why);
                one.problem.next = cause.next;
            }
        }
    }
    let sources = [read_advice(client, &shown)?, results].concat();
    let retired = sources.iter().filter(|source| source.retired_at.is_some()).count();
    if !output::document(&serde_json::json!({ "tables": sources, "refused": refused, "skipped": skipped }))? {
        print_share(retired, chosen.len(), if arguments.dry_run { "retired (dry run)" } else { "retired" })?;
    }
    output::tell(&(warnings::missing_rows(&chosen) + &refusals(&refused) + &skipped_text(&skipped)));
    if output::is_text() {
        if !sources.is_empty() {
            output::print(&text(&sources))?;
        }
        if retired > 0 {
            note!(
                "\nAlso run ALTER TABLE … DROP TAG `skein-handover` on the new tables that have the tag. Until then, \
                 rows that your jobs delete stay on disk."
            );
        }
        // This command has just listed the sources, so it can know of late files before the node's step does.
        let is_withheld = sources.iter().any(|source| source.retired_at.is_none() && !source.withheld.is_empty());
        if is_withheld && chosen.iter().all(|row| row.missing_rows().is_none()) {
            note!(
                "\nKeep the old files. If some were written after the cut-over, `skein sync TABLE --late` copies them."
            );
        } else {
            next_step::after(client, &chosen);
        }
    }
    Ok(Exit::Failure.unless(refused.is_empty()))
}

/// Spares the caller a question if the node would refuse every table.
fn refuse_during_probation(tables: &[MigrationRow]) -> Result<()> {
    let earliest = tables.iter().filter_map(|row| Some((handover(row)?.probation_until, row.condition))).min();
    if let Some((until, Condition::Probation)) = earliest {
        bail!("nothing was retired: the probation lasts until {}", output::time(until));
    }
    Ok(())
}

fn read_advice(client: &Client, tables: &[MigrationRow]) -> Result<Vec<Retirement>> {
    read_all(client, &ids::<Vec<_>>(tables))
}

/// The advice for tables that this command has just retired. Where the node has not kept it, it is proved again.
pub(crate) fn read_results(client: &Client, tables: &[MigrationRow]) -> Result<Vec<Retirement>> {
    let mut stored: Vec<Option<Retirement>> = Vec::new();
    for part in tables.chunks(ITEMS_PER_REQUEST) {
        stored.append(&mut client.post("/v1/retire/results", &RetirementResultsRequest { migrations: ids(part) })?);
    }
    let missing = tables.iter().zip(&stored).filter(|(_, advice)| advice.is_none()).map(|(row, _)| row.id);
    let mut proved = read_all(client, &Vec::from_iter(missing))?.into_iter();
    Ok(stored.into_iter().filter_map(|advice| advice.or_else(|| proved.next())).collect())
}

/// The first answer makes the node read where all tables are stored, and the others reuse that.
fn read_all(client: &Client, ids: &[MigrationId]) -> Result<Vec<Retirement>> {
    let Some((first, others)) = ids.split_first() else { return Ok(Vec::new()) };
    let first = read_one(client, *first, None)?;
    let since = first.since;
    let mut sources = vec![first];
    let read_share = |share: &[MigrationId]| -> Result<Vec<Retirement>> {
        share.iter().map(|id| read_one(client, *id, since)).collect()
    };
    std::thread::scope(|scope| {
        let shares = others.chunks(others.len().div_ceil(REQUESTS_AT_ONCE).max(1));
        let threads = Vec::from_iter(shares.map(|share| scope.spawn(move || read_share(share))));
        for thread in threads {
            sources.extend(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?);
        }
        Ok(sources)
    })
}

fn read_one(client: &Client, id: MigrationId, mut since: Option<u64>) -> Result<Retirement> {
    loop {
        let source: Retirement = client.get(&format!("/v1/migrations/{id}/retirement"), &given([("since", &since)]))?;
        since = source.since;
        if !source.is_pending {
            return Ok(source);
        }
        note!("the node is still reading the locations of all tables");
    }
}

/// Each kind of finding under a heading that counts its tables. The kinds that concern lost data come first, and are never cut.
fn findings(sources: &[Retirement]) -> String {
    // A retired table gets the statements that delete its source, so nothing that they destroy may be left out.
    let lines = if sources.iter().any(|source| source.retired_at.is_some()) { usize::MAX } else { FINDING_LINES };
    let found =
        sources.iter().flat_map(|source| source.findings().map(|(heading, lines)| (heading, (lines, &source.dataset))));
    let mut kinds = Vec::from_iter(output::by_key(found));
    kinds.sort_by_key(|(heading, _)| !is_loss(heading));
    let kinds = Vec::from_iter(kinds.into_iter().map(|(heading, tables)| {
        move |lines: usize| {
            let lines = if is_loss(heading) { usize::MAX } else { lines };
            let pairs = tables.iter().flat_map(|(lines, table)| lines.iter().map(move |line| (line.clone(), table)));
            let heading = format!("{heading} ({})", output::counted(tables.len() as u64, "table"));
            format!("{}\n{}", output::bold(&heading), output::findings(lines.saturating_sub(1), "table", pairs))
        }
    }));
    output::sections(lines, &Vec::from_iter(kinds.iter().map(|kind| kind as &dyn Fn(usize) -> String)))
}

fn is_loss(heading: &str) -> bool {
    matches!(heading, "No removal is advised" | "Only in the source")
}

fn sizes(sources: &[Retirement]) -> String {
    let mut table = Table::new(&["SOURCE", ">FILES", ">SIZE", "~STATE"]);
    for source in sources {
        let state = source
            .retired_at
            .map_or_else(|| "on probation".to_owned(), |at| format!("retired at {}", output::time(at)));
        table.row(&[&source.dataset, &output::number(source.files), &output::bytes(source.bytes), &state]);
    }
    table.render()
}

/// The findings, and then the statements, which are never cut. Those of a table that is not retired need `--verbose`.
fn text(sources: &[Retirement]) -> String {
    let bytes =
        output::bytes(sources.iter().filter(|source| source.withheld.is_empty()).map(|source| source.bytes).sum());
    let mut text = format!("{bytes} can be freed. Skein deletes no source file.\n");
    let names = |is_meant: fn(&Retirement) -> bool| {
        output::some_of(sources.iter().filter(|source| is_meant(source)).map(|source| &source.dataset))
    };
    let dropped = names(|source| source.is_dropped);
    if !dropped.is_empty() {
        text += &output::fitted(&format!("The catalog entry is dropped for {dropped}.\n"));
    }
    text += &findings(sources);
    let premature = names(Retirement::is_premature);
    let mut sources = sources.to_vec();
    if output::is_verbose() {
        text += &output::section(&sizes(&sources));
        if !premature.is_empty() {
            text += &output::fitted(&format!("\n{}: {premature}: {NOT_RETIRED}\n", output::bold("warning")));
        }
    } else if !premature.is_empty() {
        text += "\nThe statements that remove a source follow its retirement. --verbose shows them now.\n";
        sources.retain(|source| !source.is_premature());
    }
    for step in RemovalStep::all(&sources) {
        text += &format!("\n{}\n", output::bold(step.title));
        step.advice.iter().for_each(|sentence| text += &output::hanging("  ", sentence));
        let sql: Vec<String> = step.sql.iter().map(|statement| output::sql(statement)).collect();
        let shell: Vec<String> = step.shell.iter().map(|command| output::shell(command)).collect();
        for (head, lines) in [("in Hive or Spark", sql), ("in a shell", shell)] {
            if !lines.is_empty() {
                text += &format!("\n{head}\n");
            }
            lines.iter().for_each(|line| text += &format!("{line}\n"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, TableName};

    use super::*;
    use crate::client::tests::{client, node_with};

    #[test]
    fn advice_keeps_the_order_of_the_tables_and_shares_one_inventory() {
        let names = Vec::from_iter((0..30).map(|number| TableName::new("db", format!("t{number}"))));
        let ids = Vec::from_iter(names.iter().map(|name| MigrationId::derive(&"p".into(), Generation(1), name)));
        let tables = Vec::from_iter(ids.iter().map(ToString::to_string).zip(names.clone()));
        let mut inventories = 0;
        let node = node_with(move |request| {
            let (_, name) = tables.iter().find(|(id, _)| request.contains(id)).unwrap();
            let is_pending = !request.contains("since=");
            inventories += u64::from(is_pending);
            let advice = Retirement { is_pending, since: Some(inventories), ..Retirement::of(name.clone()) };
            ("200 OK", serde_json::to_string(&advice).unwrap())
        });
        let sources = read_all(&client(vec![node]), &ids).unwrap();
        assert_eq!(Vec::from_iter(sources.iter().map(|source| source.dataset.clone())), names);
        assert_eq!(sources.last().unwrap().since, Some(1));
    }

    #[test]
    fn only_the_findings_about_lost_data_are_never_cut() {
        let sources = Vec::from_iter((0..30).map(|number| Retirement {
            withheld: vec![format!("withheld {number}")],
            only_in_source: vec![format!("unique {number}")],
            recent_readers: vec![format!("analyst {number}")],
            ..Retirement::of(TableName::new("db", format!("t{number}")))
        }));
        let text = findings(&sources);
        assert_eq!(text.matches("withheld").count(), 30, "{text}");
        assert_eq!(text.matches("unique").count(), 30, "{text}");
        assert!(text.matches("analyst").count() < FINDING_LINES, "{text}");
    }
}
