//! `demo`: the whole thing on this machine, in the order in which a person would do it.
//!
//! In: a folder and a size. Out: a sample warehouse, a fleet of nodes as processes of their own, a migrated lake.
//! Running it again in the same folder goes on where it ended.

mod consumers;
mod elastic;
mod files;
mod finish;
mod fleet;
mod live;
mod node;
mod stuck;

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use skein_ledger::Phase;
use skein_model::ids::NodeId;
use skein_protocol::api::{ConnectionRow, MigrationRow, PlanDecision, Report};
use skein_protocol::assess::{AssessRequest, Assessment, TableStatus};

use crate::args::DemoArgs;
use crate::client::{Client, Names};
use crate::commands::{status, wait};
use crate::exit::Exit;
use crate::output::{self, Table, Tone, counted, note, quoted_path};
use crate::{commands, node_program};
use files::Layout;
use fleet::Fleet;

const FAILURE_LINES: usize = 15;
/// Migrations whose batches are counted node by node: each is asked for alone.
const COUNTED_MIGRATIONS: u32 = 200;

pub(crate) fn run(arguments: &DemoArgs) -> Result<Exit> {
    crate::progress::only_on_terminal();
    let layout = Layout::prepare(&arguments.dir)?;
    if arguments.elastic && layout.config(1).exists() && !layout.root().join("machines").exists() {
        bail!(
            "{} holds a demonstration with a fixed fleet\nnext: name another folder with --dir",
            layout.root().display()
        );
    }
    // Under `cargo run` this builds the node, whose output belongs before the demonstration's.
    node_program::command()?;
    output::verdict(Tone::Good, "This demo migrates a sample Hive warehouse to Iceberg, from start to finish.")?;
    step("Set up the warehouse and the nodes");
    node::sample(&layout, arguments)?;
    stuck::write(&layout)?;
    let mut fleet = Fleet::start(&layout, arguments)?;
    let outcome = migrate(&mut fleet, &layout, arguments);
    // The first error is the cause.
    let stopped = if arguments.exit || outcome.is_err() { fleet.stop() } else { Ok(()) };
    let exit = outcome?;
    stopped?;
    if !arguments.exit {
        go_on(&fleet, &layout, arguments);
        fleet.nodes.iter().try_for_each(|node| node.leave_running(&layout))?;
    }
    Ok(exit)
}

fn migrate(fleet: &mut Fleet, layout: &Layout, arguments: &DemoArgs) -> Result<Exit> {
    let DemoArgs { kill_one, elastic, .. } = *arguments;
    let verbose = output::is_verbose();
    let client = &fleet.client.clone();
    let policy = layout.write_policy(arguments.live)?;
    step("Assess the warehouse");
    assess(client)?;
    step("Plan the migration");
    output::say("The team's policy.yaml adds a column and removes duplicate rows.\n")?;
    if verbose {
        output::print(&policy)?;
    }
    show_plan(client, &policy)?;
    let name = client.apply(&policy, "a demonstration")?.policy.0;
    wait::until(client, &name, |status| status::count(status, &[Phase::Queued, Phase::Preparation]) == 0)?;
    step("Approve, copy and prove");
    let approved = approve(client, &name)?;
    if approved > 0 {
        output::say(&format!("The team approves {}, and the copy begins.\n", counted(approved, "plan")))?;
    }
    let began = std::time::Instant::now();
    let killed = if kill_one { fleet.kill_one(&name)? } else { None };
    if elastic {
        elastic::follow(client, &name)?;
    }
    let status = wait::until(client, &name, wait::at_rest)?;
    let took = began.elapsed();
    let committed = status::count(&status, &[Phase::Committed]);
    let all = status::count(&status, &Phase::ALL);
    let tone = Tone::Bad.unless(committed == all);
    output::verdict(tone, &format!("{committed} of {all} tables are published after {:.1} s.", took.as_secs_f64()))?;
    output::say_lines(&format!(
        "The first copies read {} rows, removed {} duplicates, and wrote {}.\nEach table was read back and checked before it was published.\n",
        output::number(status.rows_in),
        output::number(status.rows_removed),
        output::number(status.rows_out),
    ))?;
    match &killed {
        Some(killed) => fleet.show_adoption(killed)?,
        None if kill_one => {
            output::tell("The copy ended before a node could be killed. Try more --tables or --rows.\n")
        }
        None => {}
    }
    if verbose {
        show_report(client, &name)?;
        step("Who did the work");
        show_shares(client, &name)?;
    }
    if elastic {
        step("The fleet shrinks again");
        elastic::show_curve(client)?;
    }
    // The nodes of a folder that an earlier release has made lack the connection.
    if client.get::<Vec<ConnectionRow>>("/v1/connections", &[])?.iter().any(|row| row.name.0 == "exports") {
        stuck::mend(client)?;
    }
    if committed < all {
        return trouble(client, &name);
    }
    if arguments.live {
        live::write(client, layout)?;
    }
    step("Scan the code that uses the tables");
    consumers::scan(client, layout, &name)?;
    step("Cut over, and retire the old tables");
    if let Some(killed) = &killed {
        fleet.restart(layout, killed)?;
    }
    let client = &fleet.client;
    finish::cut_over(client, &name)?;
    finish::retire(client, &name)?;
    finish::show_result(client)?;
    Ok(Exit::Success)
}

fn assess(client: &Client) -> Result<()> {
    let Assessment { totals, .. } = crate::local::assess::await_result(client, "legacy", &AssessRequest::default())?;
    let ready = totals.count(TableStatus::Ready) + totals.count(TableStatus::Selected);
    let size = format!("{} in {}", output::bytes(totals.bytes), output::counted(totals.files, "file"));
    output::say(&format!("{ready} of {} tables can be copied as they are: {size}.\n", totals.tables))
}

/// How many batches each node ran, whoever owns their migrations now.
fn show_shares(client: &Client, policy: &str) -> Result<()> {
    let page = client.migrations(&[("policy", policy.to_owned())], COUNTED_MIGRATIONS)?;
    let mut shares: BTreeMap<NodeId, (u64, u64)> = BTreeMap::new();
    for row in &page.items {
        let detail = client.migration(row.id)?;
        for batch in &detail.batches {
            if let Some(runner) = batch.node {
                let share = shares.entry(runner).or_default();
                share.0 += 1;
                share.1 += batch.rows_in;
            }
        }
    }
    let mut table = Table::new(&["NODE", ">BATCHES", ">ROWS READ"]);
    let names = Names::get(client);
    for (node, (batches, rows)) in shares {
        table.row(&[&names.label(node), &output::number(batches), &output::number(rows)]);
    }
    output::print(&table.render())?;
    if page.total > page.items.len() as u64 {
        output::print(&format!("of the first {} migrations\n", output::number(page.items.len() as u64)))?;
    }
    Ok(())
}

fn step(title: &str) {
    output::tell(&format!("\n{}\n", output::bold(&format!("== {title}"))));
}

fn show_plan(client: &Client, policy: &str) -> Result<()> {
    let (planned, totals, _) = commands::plan::planned(client, policy)?;
    output::say(&format!("{}\n", commands::plan::summary(&totals).trim()))?;
    output::print(&commands::plan::table(&planned))?;
    if output::is_verbose()
        && let Some(first) = planned.first()
    {
        step("One of the generated scripts");
        output::print(&commands::plan::whole(first))?;
    }
    Ok(())
}

/// Approves the waiting plans, and returns their number.
fn approve(client: &Client, policy: &str) -> Result<u64> {
    let rows = in_phase(client, policy, Phase::Approval)?;
    let items: Vec<PlanDecision> =
        rows.iter().filter_map(|row| row.plan.map(|plan| PlanDecision { migration: row.id, plan })).collect();
    let answer = commands::migrations::decide::send(client, true, &items, "the demonstration")?;
    if let Some(refused) = answer.refused.first() {
        bail!("an approval was refused: {}", refused.problem);
    }
    Ok(items.len() as u64)
}

fn in_phase(client: &Client, policy: &str, phase: Phase) -> Result<Vec<MigrationRow>> {
    let query = [("policy", policy.to_owned()), ("phase", phase.as_str().to_owned())];
    client.all_migrations(&query)
}

fn show_report(client: &Client, policy: &str) -> Result<()> {
    let page = client.migrations(&[("policy", policy.to_owned())], 1)?;
    let first = page.items.first().context("the policy has no migrations")?;
    let report: Report = client.part_of(first.id, "report")?;
    step("The report of the first table, with its evidence");
    output::print(&commands::report::render(&report, true))
}

fn trouble(client: &Client, policy: &str) -> Result<Exit> {
    let rows = client.all_migrations(&[("policy", policy.to_owned())])?;
    let stopped = rows.iter().filter_map(|row| Some((format!("{}: {}", row.phase, row.problem?), &row.dataset)));
    output::tell(&output::findings(FAILURE_LINES, "table", stopped));
    Ok(Exit::NotCommitted)
}

fn go_on(fleet: &Fleet, layout: &Layout, arguments: &DemoArgs) {
    let folder = quoted_path(layout.root());
    let program = program();
    let servers: Vec<&str> = fleet.nodes.iter().map(|node| node.client.server()).collect();
    let pids: Vec<String> = fleet.nodes.iter().map(|node| node.pid.to_string()).collect();
    let nodes = std::fs::read_dir(layout.root().join("nodes")).map_or(fleet.nodes.len(), Iterator::count);
    step("Look around");
    note!("The console is at {}/console. Sign in with the text of the token file below.", servers[0]);
    output::tell(&format!(
        "The nodes keep running. To stop them, and to start them again:
  kill {pids}
  {again}

next: see what is left to do
  export SKEIN_SERVER={servers}
  export SKEIN_TOKEN_FILE={token}
  {program} status --policy playlists-to-iceberg\n",
        servers = servers.join(","),
        token = quoted_path(&layout.data(1).join("token")),
        pids = pids.join(" "),
        again = again(&program, &folder, nodes, arguments),
    ));
}

/// The command that starts the same demonstration again.
fn again(program: &str, folder: &str, nodes: usize, arguments: &DemoArgs) -> String {
    let DemoArgs { datasets, rows, .. } = arguments;
    let size = if arguments.elastic { "--elastic".to_owned() } else { format!("--nodes {nodes}") };
    let live = if arguments.live { " --live" } else { "" };
    format!("{program} demo --dir {folder} --datasets {datasets} --rows {rows} {size}{live}")
}

/// How this program can be called again.
fn program() -> String {
    std::env::current_exe().map_or_else(|_| "skein".to_owned(), |path| quoted_path(&path))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::{Arguments, Command};

    #[test]
    fn the_command_that_starts_it_again_asks_for_the_same_tables() {
        let first = ["skein", "demo", "--datasets", "40", "--rows", "7", "--kill-one"];
        let Command::Demo(arguments) = Arguments::try_parse_from(first).expect("it parses").command else {
            panic!("it is a demonstration")
        };
        let line = again("skein", "./it", 3, &arguments);
        let Command::Demo(next) = Arguments::try_parse_from(line.split(' ')).expect("it parses").command else {
            panic!("{line}")
        };
        assert_eq!((next.datasets, next.rows, next.nodes), (40, 7, 3));
    }
}
