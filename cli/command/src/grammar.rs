//! Lets every verb take a policy or a table as its argument. A command is rewritten to the form with options before it runs, so
//! `skein pause shop` becomes `skein pause --policy shop`.

use anyhow::{Result, bail};
use skein_model::problem::Code;
use skein_protocol::api::join_values;

use crate::args::{
    ApprovalArgs, Choice, Command, InboxFilter, ListArgs, PoliciesArgs, PoliciesCommand, PolicyFilterArgs,
    ProposalsArgs, QuarantineCommand, QuarantineFilterArgs,
};
use crate::client::{Client, Refused, is_table};
use crate::output::note;

/// Resolves the names in one command, and remembers them for the case that the node does not find one.
pub(crate) struct NameResolver<'a> {
    /// Only a name that needs a look-up connects, because some commands need no node.
    connect: &'a dyn Fn() -> Result<Client>,
    names: Vec<String>,
}

impl<'a> NameResolver<'a> {
    pub(crate) fn new(connect: &'a dyn Fn() -> Result<Client>) -> Self {
        Self { connect, names: Vec::new() }
    }

    pub(crate) fn resolve(&mut self, mut command: Command) -> Result<Command> {
        match &mut command {
            Command::Approve { choice, .. }
            | Command::Reject { choice, .. }
            | Command::Sync { choice, .. }
            | Command::Unfollow { choice, .. }
            | Command::Detach { choice, .. } => self.choice(choice)?,
            Command::Pause(action) | Command::Resume(action) | Command::Cancel(action) | Command::Retry(action) => {
                self.choice(&mut action.choice)?;
            }
            Command::Rollback(rollback) => self.choice(&mut rollback.action.choice)?,
            Command::Verify(verify) => self.choice(&mut verify.choice)?,
            Command::Cutover(cutover) => self.choice(&mut cutover.choice)?,
            Command::Retire(retire) => self.choice(&mut retire.choice)?,
            Command::Report(report) => {
                self.move_policy(&mut report.migration, &mut report.policy)?;
                if report.batches && report.migration.is_none() {
                    bail!("--batches shows the batches of one table\nnext: name a table in place of the policy");
                }
            }
            Command::Bundle(bundle) => self.move_policy(&mut bundle.migration, &mut bundle.policy)?,
            Command::Events(events) => {
                events.migration = events.name.take().or(events.migration.take());
                self.move_policy(&mut events.migration, &mut events.policy)?;
            }
            Command::Lineage(lineage) if lineage.migrations.len() == 1 => {
                let mut table = lineage.migrations.pop();
                self.move_policy(&mut table, &mut lineage.policy)?;
                lineage.migrations.extend(table);
            }
            Command::List(ListArgs { name, filter, .. }) => {
                self.move_policy(name, &mut filter.policy)?;
                filter.text = name.take().or(filter.text.take());
            }
            Command::Status { name, policy, watch } => {
                self.move_policy(name, policy)?;
                match name.take() {
                    Some(table) if *watch => *policy = Some(self.policy_of(&table)?),
                    Some(migration) => {
                        return Ok(Command::Show { migration, plan: false, script: false, diff: None, rows: None });
                    }
                    None => {}
                }
            }
            Command::Inbox { name, only, all } => {
                let mut policy = None;
                self.move_policy(name, &mut policy)?;
                *name = match name.take() {
                    Some(table) => Some(self.policy_of(&table)?),
                    None => policy,
                };
                if let Some(filter) = only {
                    return Ok(filtered_inbox(*filter, name.take(), *all));
                }
            }
            Command::Wait { policy, named, .. } => {
                if let Some(name) = policy.as_mut().or(named.as_mut()) {
                    self.names.push(name.clone());
                    if is_table(name) {
                        *name = self.policy_of(name)?;
                    }
                }
            }
            Command::Show { migration, plan: false, script: false, diff: None, rows: None } if !is_table(migration) => {
                (self.connect)()?.require_policy(migration)?;
                let command = Some(PoliciesCommand::Show { policy: migration.clone() });
                return Ok(Command::Policies(PoliciesArgs {
                    command,
                    filter: PolicyFilterArgs::default(),
                    limit: None,
                }));
            }
            Command::Show { migration, .. } | Command::Rounds { migration, .. } | Command::Logs { migration, .. } => {
                self.single_table(migration)?;
            }
            Command::Anomalies(anomalies) => self.single_table(&mut anomalies.migration)?,
            _ => {}
        }
        Ok(command)
    }

    /// Makes the nearest name the advice of an error that says that a policy or table was not found.
    pub(crate) fn with_correction(&self, mut error: anyhow::Error) -> anyhow::Error {
        if let Some(Refused(problem)) = error.downcast_mut::<Refused>()
            && problem.code == Code::NotFound
        {
            match self.correction() {
                Ok(Some(question)) => problem.next = question,
                Ok(None) => {}
                Err(failure) => note!("warning: similar names cannot be listed: {failure:#}"),
            }
        }
        error
    }

    fn correction(&self) -> Result<Option<String>> {
        // Each look-up lists the tables, and a script may name thousands.
        match self.names.as_slice() {
            [name] => (self.connect)()?.correction(name),
            _ => Ok(None),
        }
    }

    fn choice(&mut self, choice: &mut Choice) -> Result<()> {
        let (tables, policies): (Vec<String>, Vec<String>) =
            choice.migrations.drain(..).partition(|word| is_table(word));
        self.names.extend(tables.iter().cloned());
        choice.migrations = tables;
        let Some(first) = policies.first() else { return Ok(()) };
        let client = (self.connect)()?;
        policies.iter().try_for_each(|policy| client.require_policy(policy))?;
        // In `rollback shop shop.orders`, the caller probably means one table and not all of the policy's.
        if !choice.migrations.is_empty() || choice.policy.is_some() {
            bail!(
                "{first} is a policy, and stands for all of its tables\nnext: name either policies or tables, without --policy"
            );
        }
        choice.policy = Some(join_values(&policies));
        choice.is_policy_an_argument = true;
        Ok(())
    }

    /// Moves the `argument` to `policy` unless it names a table.
    fn move_policy(&mut self, argument: &mut Option<String>, policy: &mut Option<String>) -> Result<()> {
        if let Some(name) = argument.take_if(|word| !is_table(word)) {
            (self.connect)()?.require_policy(&name)?;
            *policy = Some(name);
        }
        self.names.extend(argument.iter().chain(&*policy).cloned());
        Ok(())
    }

    fn single_table(&mut self, name: &mut String) -> Result<()> {
        if !is_table(name) {
            *name = (self.connect)()?.only_table_of(name)?;
        }
        self.names.push(name.clone());
        Ok(())
    }

    fn policy_of(&self, table: &str) -> Result<String> {
        let policy = (self.connect)()?.policy_of(table)?;
        note!("This covers all tables of policy {policy}.");
        Ok(policy)
    }
}

/// The command that lists one kind of the inbox's items.
fn filtered_inbox(filter: InboxFilter, policy: Option<String>, all: bool) -> Command {
    match filter {
        InboxFilter::Approvals => Command::Approvals(ApprovalArgs { all, policy, limit: None }),
        InboxFilter::Proposals => Command::Proposals(ProposalsArgs { policy, all: false, command: None }),
        InboxFilter::Quarantine => {
            let filter = QuarantineFilterArgs { policy, ..QuarantineFilterArgs::default() };
            Command::Quarantine(QuarantineCommand::List { filter, limit: None })
        }
    }
}
