//! Calls the command that the arguments name.

use anyhow::{Result, bail};
use skein_protocol::api::Action;

use crate::args::{Arguments, Choice, Command, Connection};
use crate::client::{Client, sessions};
use crate::commands::fleet::{messages, node};
use crate::commands::migrations::act::Then;
use crate::commands::migrations::tasks::{following, retire, rollback, verify};
use crate::commands::migrations::{
    act, anomalies, approvals, cutover, decide, lineage, list, logs, quarantine, rounds, show, view,
};
use crate::commands::{
    audit, bundle, connections, consumers, events, fleet, inbox, login, manual, plan, policy, preview, report, reports,
    status, token, wait,
};
use crate::exit::Exit;
use crate::grammar::NameResolver;
use crate::local::state::{self, LedgerFolder};
use crate::output::{self, Format};
use crate::{agent, demo, local, watch};

/// Carries out what the arguments say.
pub(crate) fn run(mut arguments: Arguments) -> Result<Exit> {
    let Some(ledger) = ledger_of(&mut arguments)? else {
        output::repeat_options(arguments.repeated.clone());
        return call(arguments, None, &|connection| Client::new(&sessions::resolve(connection)?));
    };
    output::repeat_options(arguments.repeated.clone());
    state::with_ledger(&ledger, |connection, client| {
        call(Arguments { connection, ..arguments }, Some(&ledger), &|_| Ok(client.clone()))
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
        C::Inbox { .. } | C::List(_) | C::Show { .. } | C::Wait { .. } | C::Logs { .. } => true,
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
    connect: &dyn Fn(&Connection) -> Result<Client>,
) -> Result<Exit> {
    let Arguments { connection, command, .. } = arguments;
    let client = || connect(&connection);
    let mut resolver = NameResolver::new(&client);
    let outcome = resolver.resolve(command).and_then(|command| {
        if let Some((ledger, choice)) = ledger.zip(read_again(&command)) {
            state::require_own_settings(&client()?, ledger, choice)?;
        }
        execute(command, ledger, &connection, connect)
    });
    outcome.map_err(|error| resolver.with_correction(error))
}

fn execute(
    command: Command,
    ledger: Option<&LedgerFolder>,
    connection: &Connection,
    connect: &dyn Fn(&Connection) -> Result<Client>,
) -> Result<Exit> {
    let client = || connect(connection);
    // Said before anything is done.
    let has_csv = matches!(&command, Command::Report(report) if report.migration.is_none())
        || matches!(command, Command::Assess(_));
    if output::format() == Format::Csv && !has_csv {
        bail!(
            "this has no CSV form\nnext: write -o json; `skein report` without a migration and `skein assess` have one"
        );
    }
    // The commands that have exit codes of their own return them.
    match command {
        Command::Copy(arguments) => return local::copy::run(&arguments),
        Command::Compare(arguments) => return local::compare::run(&arguments),
        Command::Assess(arguments) => local::assess::run(connection, &arguments),
        Command::Init(arguments) => return local::init::run(&arguments),
        Command::Agent(arguments) => return agent::ask(&client()?, &arguments),
        Command::Proposals(arguments) => return agent::proposals(&client()?, &arguments),
        Command::Mcp { allow_apply, engine } => agent::mcp::serve(client()?, engine, allow_apply),
        Command::Lint { file } => return policy::lint(&file, local::rules::completed),
        Command::Plan { file, dataset } => return plan::run(&client()?, &file, dataset.as_deref()),
        Command::Preview { file, dataset, rows } => {
            return preview::run(&client()?, &file, dataset.as_deref(), rows);
        }
        Command::Show { migration, rows: Some(rows), .. } => {
            return preview::of_migration(&client()?, &migration, rows);
        }
        Command::Apply(arguments) => {
            return policy::apply(&client()?, &arguments, |client, text| match ledger {
                Some(ledger) => state::with_settings(client, ledger, &text),
                None => Ok(text),
            });
        }
        Command::Approve { choice, plan, reason, yes } => {
            let options =
                decide::Options { approve: true, plan: plan.as_deref(), reason: &reason, yes, then: Then::Wait };
            return decide::run(&client()?, &choice, &options);
        }
        Command::Reject { choice, reason, yes } => {
            let options = decide::Options { approve: false, plan: None, reason: &reason, yes, then: Then::List };
            return decide::run(&client()?, &choice, &options);
        }
        Command::Inbox { name, all, .. } => inbox::run(&client()?, name.as_deref(), all),
        Command::Status { policy, watch: true, .. } => watch::run(&client()?, policy.as_deref()),
        Command::Status { policy, watch: false, .. } => status::run(&client()?, policy.as_deref()),
        Command::Connections(arguments) => return connections::run(client, arguments),
        Command::Policies(policies) => policy::look(&client()?, &policies),
        Command::List(arguments) => list::run(&client()?, &arguments),
        Command::View(command) => view::run(&client()?, &command),
        Command::Show { migration, diff: Some(from), .. } => {
            return approvals::difference(&client()?, &migration, &from);
        }
        Command::Approvals(wanted) => approvals::run(&client()?, &wanted),
        Command::Explain { code } => manual::explain(&code),
        Command::Show { migration, plan, script, diff: None, .. } => show::run(&client()?, &migration, plan, script),
        Command::Pause(action) => return act::run(&client()?, Action::Pause, &action),
        Command::Resume(action) => return act::run(&client()?, Action::Resume, &action),
        Command::Cancel(action) => return act::run(&client()?, Action::Cancel, &action),
        Command::Retry(action) => return act::run(&client()?, Action::Retry, &action),
        Command::Rollback(arguments) => return rollback::run(&client()?, &arguments),
        Command::Verify(arguments) => return verify::run(&client()?, &arguments),
        Command::Cutover(arguments) => return cutover::run(&client()?, &arguments),
        Command::Cutovers { number: Some(number), wait } => return cutover::show(&client()?, number, wait),
        Command::Cutovers { number: None, .. } => cutover::list(&client()?),
        Command::Detach { choice, reason } => return following::detach(&client()?, &choice, &reason),
        Command::Retire(arguments) => return retire::run(&client()?, &arguments),
        Command::Unfollow { choice, undo, reason } => return following::unfollow(&client()?, &choice, undo, &reason),
        Command::Sync { choice, late: true, partition, .. } => {
            return following::copy_late(&client()?, &choice, &partition);
        }
        Command::Sync { choice, wait, .. } => return rounds::sync(&client()?, &choice, wait),
        Command::Rounds { migration, limit } => rounds::list(&client()?, &migration, limit),
        Command::Anomalies(arguments) => anomalies::run(&client()?, &arguments),
        Command::Consumers(command) => return consumers::run(client, &command),
        Command::Usage(command) => consumers::usage::run(&client()?, &command),
        Command::Lineage(arguments) => return lineage::run(&client()?, &arguments),
        Command::Report(report) => match &report.migration {
            Some(migration) => report::run(&client()?, migration, report.batches),
            None => reports::run(&client()?, &report),
        },
        Command::Bundle(bundle) => bundle::run(&client()?, &bundle),
        Command::Wait { policy, named, timeout } => {
            return wait::run(&client()?, &policy.or(named).unwrap_or_default(), timeout);
        }
        Command::Events(events) => events::run(&client()?, &events),
        Command::Logs { migration, limit, warnings } => logs::run(&client()?, &migration, limit, warnings),
        Command::Fleet(command) => fleet::run(client, &command),
        Command::Node(command) => node::run(&client()?, &command),
        Command::Quarantine(command) => return quarantine::run(&client()?, &command),
        Command::Token(command) => token::run(&client()?, &command),
        Command::Audit(command) => return audit::run(connection, &command),
        Command::Messages(command) => return messages::run(&client()?, command),
        Command::Login => login::login(connection),
        Command::Logout => login::logout(connection),
        Command::Whoami => token::who_am_i(&client()?),
        Command::Schema => manual::schema(),
        Command::Demo(demo) => return demo::run(&demo),
        Command::Completions { shell } => manual::completions(shell),
        Command::Docs { topic } => manual::docs(topic.as_deref()),
        Command::ManPages { dir } => manual::man_pages(&dir),
    }?;
    Ok(Exit::Success)
}
