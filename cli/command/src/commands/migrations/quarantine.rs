//! `quarantine`: what failed for good.

use anyhow::{Result, bail};
use skein_ledger::cause::Cause;
use skein_protocol::api::{
    ActionAnswer, CauseRow, MAX_PAGE, Page, QuarantineFilter, QuarantineRequest, QuarantineRow, Verb,
};

use super::act::{Then, finish, tell_effect};
use super::outcome::await_ends;
use super::show;
use crate::args::{QuarantineAction, QuarantineCommand, QuarantineFilterArgs};
use crate::client::{Client, given};
use crate::exit::Exit;
use crate::input::require_consent;
use crate::next_step;
use crate::output::{self, Table, note};

/// The lines that the table of quarantined migrations may take.
const TABLE_LINES: usize = 12;
/// The most causes for which the agent's fix is looked up.
const CAUSES_READ: usize = 20;

pub(crate) fn run(client: &Client, command: &QuarantineCommand) -> Result<Exit> {
    match command {
        QuarantineCommand::List { filter, limit } => list(client, filter, *limit)?,
        QuarantineCommand::Causes { filter } => causes(client, filter)?,
        QuarantineCommand::Show { migration } => {
            let row: QuarantineRow = client.get(&format!("/v1/quarantine/{migration}"), &[])?;
            if !output::document(&row)? {
                show::run(client, &row.row.id.to_string(), false, false)?;
            }
        }
        QuarantineCommand::Replay(action) => return act(client, "replay", action),
        QuarantineCommand::Discard(action) => return act(client, "discard", action),
    }
    Ok(Exit::Success)
}

fn list(client: &Client, filter: &QuarantineFilterArgs, limit: Option<u32>) -> Result<()> {
    let query = query(filter);
    let page: Page<QuarantineRow> = client.pages("/v1/quarantine", &query, output::items_to_read(limit))?;
    if output::document(&page)? {
        return Ok(());
    }
    if page.total > 0 {
        note!("{} quarantined", output::counted(page.total, "table"));
    }
    output::print(&table(&page.items).limited(limit.map_or(TABLE_LINES, |_| usize::MAX), "tables"))?;
    output::end_of_page(&page, "quarantined migrations", !query.is_empty());
    if page.items.is_empty() {
        return Ok(());
    }
    let mut fix = None;
    let mut problems = Vec::new();
    let causes = output::largest_first(page.items.iter().map(|one| (Cause::of(&one.problem), one)));
    for (position, (_, alike)) in causes.into_iter().enumerate() {
        let first = alike[0].row.id.to_string();
        let step = if position < CAUSES_READ { next_step::read_of_table(client, &first) } else { None };
        problems.extend(alike.iter().map(|one| (&one.row.dataset, next_step::with_fix(&one.problem, step.as_ref()))));
        fix = fix.or(step.filter(|step| next_step::fix(Some(step)).is_some()));
    }
    let problems = problems.iter().map(|(name, problem)| (name, problem));
    output::print(&format!("\n{}", output::by_cause_within(20, "quarantined", problems)))?;
    if fix.is_some() {
        next_step::print(fix.as_ref(), None);
        return Ok(());
    }
    let mut words = command("replay", &query);
    words.extend(query.is_empty().then(|| "--all".to_owned()));
    output::next("once the cause is gone, retry them", &words);
    Ok(())
}

fn causes(client: &Client, filter: &QuarantineFilterArgs) -> Result<()> {
    let causes: Vec<CauseRow> = client.get("/v1/quarantine/causes", &query(filter))?;
    if output::document(&causes)? {
        return Ok(());
    }
    let mut table = Table::new(&[">COUNT", "CAUSE", "PROBLEM", "~WHY", "?LAST"]);
    for cause in &causes {
        table.row(&[&cause.count, &cause.key, &cause.code, &cause.why, &output::time(cause.last)]);
    }
    output::print(&table.limited(output::LIST_LINES, "causes"))?;
    match causes.first() {
        None => output::none("quarantined migrations", !query(filter).is_empty()),
        Some(first) => {
            let of_first = query(&QuarantineFilterArgs { cause: Some(first.key.clone()), ..filter.clone() });
            output::next("see the tables with the most frequent cause", &command("list", &of_first));
        }
    }
    Ok(())
}

fn query(filter: &QuarantineFilterArgs) -> Vec<(&'static str, String)> {
    let QuarantineFilterArgs { policy, code, cause, label, text } = filter;
    given([("policy", policy), ("code", code), ("cause", cause), ("label", label), ("text", text)])
}

fn act(client: &Client, verb: &str, action: &QuarantineAction) -> Result<Exit> {
    let (chosen, total) = preview(client, action)?;
    if total == 0 {
        bail!("nothing is chosen: skein quarantine list shows what there is");
    }
    if !action.yes {
        output::tell(&table(&chosen).limited(TABLE_LINES, "tables"));
        let effect = if verb == "discard" { Verb::Cancel } else { Verb::Replay };
        tell_effect(client, effect, &Vec::from_iter(chosen.iter().map(|row| row.row.clone())))?;
    }
    require_consent(&format!("{verb} {}?", output::counted(total, "table")), action.yes)?;
    let named = !action.migrations.is_empty();
    let request = QuarantineRequest {
        migrations: if named { chosen.iter().map(|row| row.row.id).collect() } else { Vec::new() },
        filter: (!named).then(|| filter(&action.filter)),
        reason: action.reason.clone(),
    };
    let mut answer: ActionAnswer = client.post(&format!("/v1/quarantine/{verb}"), &request)?;
    let rows: Vec<_> = chosen.into_iter().map(|row| row.row).collect();
    if verb == "discard" {
        await_ends(client, &mut answer, &rows)?;
    }
    finish(&answer, verb, if verb == "replay" { Then::Wait } else { Then::List }, &rows, &[])
}

/// The chosen tables (with `--yes`, only the first page of a filter), and their number.
fn preview(client: &Client, action: &QuarantineAction) -> Result<(Vec<QuarantineRow>, u64)> {
    if action.migrations.is_empty() {
        let limit = if action.yes { TABLE_LINES as u32 } else { u32::MAX };
        let page: Page<QuarantineRow> = client.pages("/v1/quarantine", &query(&action.filter), limit)?;
        return Ok((page.items, page.total));
    }
    if !query(&action.filter).is_empty() {
        bail!("name migrations or give a filter, not both");
    }
    if action.migrations.len() > MAX_PAGE as usize {
        bail!("at most {MAX_PAGE} migrations can be named at once; use a filter");
    }
    let get = |name: &String| client.get::<QuarantineRow>(&format!("/v1/quarantine/{name}"), &[]);
    let rows: Vec<QuarantineRow> = action.migrations.iter().map(get).collect::<Result<_>>()?;
    let total = rows.len() as u64;
    Ok((rows, total))
}

fn filter(arguments: &QuarantineFilterArgs) -> QuarantineFilter {
    let QuarantineFilterArgs { policy, code, cause, label, text } = arguments.clone();
    let policy = policy.map(skein_model::ids::PolicyName);
    QuarantineFilter { policy, code, cause, label, text, ..QuarantineFilter::default() }
}

fn table(rows: &[QuarantineRow]) -> Table {
    let mut table = Table::new(&["TABLE", "?POLICY", "??>RUN", "??FROM", "PROBLEM", "?SINCE"]);
    for row in rows {
        table.row(&[
            &row.row.dataset,
            &row.row.policy.0,
            &row.row.run,
            &row.row.from.map(|phase| phase.label()).unwrap_or_default(),
            &row.problem.code,
            &output::time(row.since),
        ]);
    }
    table
}

/// The words of a subcommand with the filters of `query` as its options.
fn command(verb: &str, query: &[(&str, String)]) -> Vec<String> {
    let options = query.iter().flat_map(|(name, value)| [format!("--{name}"), value.clone()]);
    ["quarantine".to_owned(), verb.to_owned()].into_iter().chain(options).collect()
}
