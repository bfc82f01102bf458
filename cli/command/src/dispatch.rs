//! Calls the command that the arguments name.

use anyhow::{Result, bail};
use skein_protocol::api::Action;

use crate::args::{Arguments, Choice, Command, Connection};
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
use crate::local::state::{self, LedgerFolder};
use crate::output::{self, Format};
use crate::{demo, local, watch};

/// Carries out what the arguments say.
pub(crate) fn run(mut arguments: Arguments) -> Result<Exit> {
    let Some(ledger) = ledger_of(&mut arguments)? else {
        output::repeat_options(arguments.repeated.clone());
        return call(arguments, None, |connection| Client::new(&sessions::resolve(connection)?));
    };
    output::repeat_options(arguments.repeated.clone());
    state::with_ledger(&ledger, |connection| {
        call(Arguments { connection, ..arguments }, Some(&ledger), Client::of_own_node)
    })
}

/// The ledger of `skein copy` that the command acts on, unless it is for a node.
fn ledger_of(arguments: &mut Arguments) -> Result<Option<LedgerFolder>> {
    if let Some(named) = &arguments.ledger {
        if matches!(arguments.command, Command::Copy(_) | Command::Compare(_) | Command::Init(_) | Command::Demo(_)) {
            bail!("this command does not take --ledger\nnext: leave it out; `skein copy` finds its ledger by --state");
        }
        return state::find(Some(named), &arguments.subjects);
    }
    // No node would serve a caller who has neither a token nor a session.
    let connection = &arguments.connection;
    if !is_about_tables(&arguments.command) || connection.names_nodes || sessions::resolve(connection)?.has_token() {
        return Ok(None);
    }
    let Some(ledger) = state::find(None, &arguments.subjects)? else { return Ok(None) };
    let folder = ledger.path.to_string_lossy().into_owned();
    output::note!("No node is named, so this uses the ledger of `skein copy` in {folder}.");
    arguments.repeated.extend(["--ledger".to_owned(), folder]);
    Ok(Some(ledger))
}

fn is_about_tables(command: &Command) -> bool {
    use Command as C;
    match command {
        C::Status { watch, .. } => !watch,
        C::Inbox { .. } | C::List { .. } | C::Show { .. } | C::Wait { .. } | C::Logs { .. } => true,
        C::Report(_) | C::Bundle(_) | C::Rounds { .. } | C::Anomalies(_) | C::Lineage(_) | C::Verify(_) => true,
        C::Sync { .. } | C::Approve { .. } | C::Reject { .. } | C::Rollback(_) | C::Detach { .. } => true,
        C::Resume(_) | C::Retry(_) | C::Cancel(_) | C::Cutover(_) | C::Cutovers { .. } | C::Retire(_) => true,
        _ => false,
    }
}

/// The tables whose sources the command would read again.
fn read_again(command: &Command) -> Option<&Choice> {
    match command {
        Command::Sync { choice, .. } => Some(choice),
        Command::Verify(arguments) if !arguments.last => Some(&arguments.choice),
        Command::Resume(arguments) | Command::Retry(arguments) => Some(&arguments.choice),
        _ => None,
    }
}

fn call(
    arguments: Arguments,
    ledger: Option<&LedgerFolder>,
    connect: fn(&Connection) -> Result<Client>,
) -> Result<Exit> {
    let Arguments { connection, output: format, command, .. } = arguments;
    let client = || connect(&connection);
    let mut resolver = NameResolver::new(&client);
    let outcome = resolver.resolve(command).and_then(|command| {
        if let Some((ledger, choice)) = ledger.zip(read_again(&command)) {
            state::require_own_settings(&client()?, ledger, choice)?;
        }
        execute(command, &connection, connect, format)
    });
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
        Command::Mcp { allow_apply, engine } => crate::agent::mcp::serve(client()?, engine, allow_apply),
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
        Command::Inbox { name, all, .. } => inbox::run(&client()?, name.as_deref(), all, format),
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
