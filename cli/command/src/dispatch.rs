//! Calls the command that the arguments name.

use anyhow::{Result, bail};
use skein_protocol::api::Action;

use crate::args::{Arguments, Command, Connection};
use crate::client::{Client, sessions};
use crate::commands::fleet::{messages, node};
use crate::commands::migrations::act::Then;
use crate::commands::migrations::lifecycle::{cutover, inbox, retire, rollback, tasks, verify};
use crate::commands::migrations::{
    act, anomalies, approvals, decide, lineage, list, logs, quarantine, rounds, show, view,
};
use crate::commands::{
    audit, bundle, connections, events, fleet, login, manual, plan, policy, report, reports, status, token, wait,
};
use crate::exit::Exit;
use crate::grammar::NameResolver;
use crate::output::Format;
use crate::{demo, local, watch};

/// Carries out what the arguments say.
pub(crate) fn run(mut arguments: Arguments) -> Result<Exit> {
    match arguments.ledger.take() {
        None => call(arguments, |connection| Client::new(&sessions::resolve(connection)?)),
        Some(_)
            if matches!(
                arguments.command,
                Command::Copy(_) | Command::Compare(_) | Command::Init(_) | Command::Demo(_)
            ) =>
        {
            bail!("this command does not take --ledger\nnext: leave it out; `skein copy` finds its ledger by --state")
        }
        Some(folder) => {
            local::with_ledger(&folder, |connection| call(Arguments { connection, ..arguments }, Client::of_own_node))
        }
    }
}

fn call(arguments: Arguments, connect: fn(&Connection) -> Result<Client>) -> Result<Exit> {
    let Arguments { connection, output: format, command, .. } = arguments;
    let client = || connect(&connection);
    let mut resolver = NameResolver::new(&client);
    let outcome = resolver.resolve(command).and_then(|command| execute(command, &connection, connect, format));
    outcome.map_err(|error| resolver.with_correction(error))
}

fn execute(
    command: Command,
    connection: &Connection,
    connect: fn(&Connection) -> Result<Client>,
    format: Format,
) -> Result<Exit> {
    let client = || connect(connection);
    // Said before anything is done.
    let has_csv = matches!(&command, Command::Report(report) if report.migration.is_none())
        || matches!(command, Command::Assess(_));
    if format == Format::Csv && !has_csv {
        bail!(
            "this has no CSV form\nnext: write -o json; `skein report` without a migration and `skein assess` have one"
        );
    }
    match command {
        Command::Copy(arguments) => local::copy::run(&arguments, format),
        Command::Compare(arguments) => local::compare::run(&arguments, format),
        Command::Assess(arguments) => local::assess::run(connection, &arguments, format),
        Command::Init(arguments) => local::init::run(&arguments),
        Command::Agent(arguments) => crate::agent::ask(&client()?, &arguments, format),
        Command::Proposals(arguments) => crate::agent::proposals(&client()?, &arguments, format),
        Command::Mcp { allow_apply } => crate::agent::mcp::serve(client()?, allow_apply),
        Command::Lint { file } => policy::lint(&file, format),
        Command::Plan { file, dataset } => plan::run(&client()?, &file, dataset.as_deref(), format),
        Command::Preview { file, dataset, rows } => {
            crate::commands::preview::run(&client()?, &file, dataset.as_deref(), rows, format)
        }
        Command::Show { migration, rows: Some(rows), .. } => {
            crate::commands::preview::of_migration(&client()?, &migration, rows, format)
        }
        Command::Apply { file, wait, no_wait, idempotency_key, reason } => {
            let options = policy::Options { wait, no_wait, key: idempotency_key.as_deref(), reason: &reason };
            policy::apply(&client()?, &file, &options, format)
        }
        Command::Approve { choice, plan, reason, yes } => {
            let options =
                decide::Options { approve: true, plan: plan.as_deref(), reason: &reason, yes, then: Then::Wait };
            decide::run(&client()?, &choice, &options, format)
        }
        Command::Reject { choice, reason, yes } => {
            let options = decide::Options { approve: false, plan: None, reason: &reason, yes, then: Then::List };
            decide::run(&client()?, &choice, &options, format)
        }
        Command::Inbox { all } => inbox::run(&client()?, all, format),
        Command::Status { policy, watch: true, .. } => watch::run(&client()?, policy.as_deref(), format),
        Command::Status { policy, watch: false, .. } => status::run(&client()?, policy.as_deref(), format),
        Command::Connections(arguments) => connections::run(client, arguments, format),
        Command::Policies(policies) => policy::look(&client()?, &policies, format),
        Command::List { filter, view, facets, limit, .. } => {
            let wanted = list::Wanted { filter: &filter, view: view.as_deref(), facets, limit };
            list::run(&client()?, &wanted, format)
        }
        Command::View(command) => view::run(&client()?, &command, format),
        Command::Show { migration, diff: Some(from), .. } => {
            approvals::difference(&client()?, &migration, &from, format)
        }
        Command::Approvals(wanted) => approvals::run(&client()?, &wanted, format),
        Command::Explain { code } => manual::explain(&code),
        Command::Show { migration, plan, script, diff: None, .. } => {
            show::run(&client()?, &migration, plan, script, format)
        }
        Command::Pause(action) => act::run(&client()?, Action::Pause, &action, format),
        Command::Resume(action) => act::run(&client()?, Action::Resume, &action, format),
        Command::Cancel(action) => act::run(&client()?, Action::Cancel, &action, format),
        Command::Retry(action) => act::run(&client()?, Action::Retry, &action, format),
        Command::Rollback(arguments) => rollback::run(&client()?, &arguments, format),
        Command::Verify(arguments) => verify::run(&client()?, &arguments, format),
        Command::Cutover(arguments) => cutover::run(&client()?, &arguments, format),
        Command::Cutovers { number: Some(number), wait } => cutover::show(&client()?, number, wait, format),
        Command::Cutovers { number: None, .. } => cutover::list(&client()?, format),
        Command::Detach { choice, reason } => tasks::detach(&client()?, &choice, &reason, format),
        Command::Retire(arguments) => retire::run(&client()?, &arguments, format),
        Command::Unfollow { choice, undo, reason } => tasks::unfollow(&client()?, &choice, undo, &reason, format),
        Command::Sync { choice, late: true, partition, .. } => {
            tasks::copy_late(&client()?, &choice, &partition, format)
        }
        Command::Sync { choice, wait, .. } => rounds::sync(&client()?, &choice, wait, format),
        Command::Rounds { migration, limit } => rounds::list(&client()?, &migration, limit, format),
        Command::Anomalies(arguments) => anomalies::run(&client()?, &arguments, format),
        Command::Consumers(command) => crate::commands::consumers::run(client, &command, format),
        Command::Usage(command) => crate::commands::consumers::usage::run(&client()?, &command, format),
        Command::Lineage(arguments) => lineage::run(&client()?, &arguments, format),
        Command::Report(report) => match &report.migration {
            Some(migration) => report::run(&client()?, migration, report.batches, format),
            None => reports::run(&client()?, &report, format),
        },
        Command::Bundle(bundle) => bundle::run(&client()?, &bundle),
        Command::Wait { policy, named, timeout } => {
            wait::run(&client()?, &policy.or(named).unwrap_or_default(), timeout, format)
        }
        Command::Events(events) => events::run(&client()?, &events, format),
        Command::Logs { migration, limit, warnings } => logs::run(&client()?, &migration, limit, warnings, format),
        Command::Fleet(command) => fleet::run(client, &command, format),
        Command::Node(command) => node::run(&client()?, &command, format),
        Command::Quarantine(command) => quarantine::run(&client()?, &command, format),
        Command::Token(command) => token::run(&client()?, &command, format),
        Command::Audit(command) => audit::run(connection, &command, format),
        Command::Messages(command) => messages::run(&client()?, command, format),
        Command::Login => login::login(connection, format),
        Command::Logout => login::logout(connection, format),
        Command::Whoami => token::who_am_i(&client()?, format),
        Command::Schema => manual::schema(format),
        Command::Demo(demo) => demo::run(&demo),
        Command::Completions { shell } => manual::completions(shell),
        Command::Docs { topic } => manual::docs(topic.as_deref()),
        Command::ManPages { dir } => manual::man_pages(&dir),
    }
}
