//! `audit`: who changed what; and whether what is recorded of it is as it was written.

use std::io::{BufRead, BufReader};
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde::Serialize;
use skein_ledger::access::{Permission, Rights};
use skein_ledger::audit::{self, Head, follows};
use skein_model::hash::Hash256;
use skein_protocol::api::{self, MAX_PAGE, WhoAmI};
use skein_protocol::search::Search;

use crate::args::{AuditCommand, AuditFilterArgs, Connection};
use crate::client::{Client, Names, given, sessions};
use crate::exit::Exit;
use crate::output::{self, Table, note};
use crate::progress::Progress;
use crate::{files, input};

/// Actions are read as strings, so that records with the actions of a later release keep their hashes.
type Record = audit::Record<String>;
type AuditPage = api::AuditPage<String>;

/// The records between two lines of progress. A short log shows none.
const PROGRESS_STEP: u64 = 10_000;

pub(crate) fn run(connection: &Connection, command: &AuditCommand) -> Result<Exit> {
    match command {
        AuditCommand::List { filter, limit } => list(&Client::new(&sessions::resolve(connection)?)?, filter, *limit),
        AuditCommand::Export { filter } => export(&Client::new(&sessions::resolve(connection)?)?, filter),
        AuditCommand::Verify { file: Some(file), heads } if !connection.names_nodes => {
            verify(connection, &[], Some(file), heads)
        }
        AuditCommand::Verify { file, heads } => {
            let connection = sessions::resolve(connection)?;
            verify(&connection, &connection.server, file.as_deref(), heads)
        }
    }
}

fn query(filter: &AuditFilterArgs) -> Vec<(&'static str, String)> {
    let AuditFilterArgs { actor, action, text, since, until } = filter;
    given([("actor", actor), ("action", action), ("text", text), ("since", since), ("until", until)])
}

fn list(client: &Client, filter: &AuditFilterArgs, limit: u32) -> Result<Exit> {
    let mut gathered = AuditPage { items: Vec::new(), next: None };
    loop {
        let mut query = query(filter);
        let left = limit as usize - gathered.items.len();
        query.push(("limit", left.clamp(1, MAX_PAGE as usize).to_string()));
        query.extend(gathered.next.take().map(|cursor| ("cursor", cursor)));
        let page: AuditPage = client.get("/v1/audit", &query)?;
        gathered.items.extend(page.items);
        gathered.next = page.next;
        if gathered.next.is_none() || gathered.items.len() >= limit as usize {
            break;
        }
    }
    if output::document(&gathered)? {
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["?>NUMBER", "WHEN", "WHO", "WHAT", "~SUBJECT AND REASON", "??>MIGRATIONS"]);
    let names = Names::get(client);
    let search = filter.text.as_deref().map(Search::new);
    for record in &gathered.items {
        let mut subject = names.in_text(&record.subject);
        let found = search.iter().flat_map(|search| search.names_in(record));
        let found: Vec<&String> = found.filter(|name| !subject.contains(name.as_str())).collect();
        if !found.is_empty() {
            subject += &format!(", including {}", output::some_of(found));
        }
        if !record.reason.is_empty() {
            subject += &format!(" ({})", record.reason);
        }
        let count = if record.migrations == 0 { "-".to_owned() } else { output::number(record.migrations.into()) };
        table.row(&[
            &record.sequence,
            &output::time(record.at_millis),
            &record.actor,
            &record.action.replace('_', " "),
            &subject,
            &count,
        ]);
    }
    output::print(&table.render())?;
    if gathered.items.is_empty() {
        output::none("records", !query(filter).is_empty());
    } else if gathered.next.is_some() {
        note!("older records exist; raise --limit to see them");
    }
    Ok(Exit::Success)
}

fn export(client: &Client, filter: &AuditFilterArgs) -> Result<Exit> {
    let mut progress = Progress::new();
    let mut count = 0;
    client.lines("/v1/audit/export", &query(filter), |record: Record| {
        output::line(&record)?;
        count += 1;
        if count % PROGRESS_STEP == 0 {
            progress.show(&format!("{} records", output::number(count)));
        }
        Ok(())
    })?;
    progress.end("");
    Ok(Exit::Success)
}

/// What `verify` found.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Verdict {
    /// The last record that fits; it vouches for all before.
    head: Head,
    /// Nodes whose newest record was compared.
    compared: Vec<String>,
    /// The first thing that does not fit.
    misfit: Option<String>,
}

/// What is known of the log from elsewhere, to be compared with the records.
struct Witnesses {
    /// The newest record of each node, as it was before the records were read.
    nodes: Vec<(Client, Head)>,
    /// Hashes that were kept and not met yet.
    kept: Vec<Hash256>,
}

impl Witnesses {
    /// Compares a record that fits the one before.
    fn meet(&mut self, head: Head) -> Result<(), String> {
        self.kept.retain(|kept| *kept != head.hash);
        match self.nodes.iter().find(|(_, newest)| newest.sequence == head.sequence && newest.hash != head.hash) {
            None => Ok(()),
            Some((node, newest)) => Err(differs(head.sequence, head.hash, node, newest.hash)),
        }
    }

    /// Compares the end: nothing may be missing there either. Exported records may be older than what nodes have.
    fn end(&self, head: Head, exported: bool) -> Result<Option<String>> {
        for (node, newest) in self.nodes.iter().filter(|(_, newest)| newest.sequence > head.sequence) {
            if !exported {
                let (server, last) = (node.server(), newest.sequence);
                let why = format!(
                    "the records end at {}, but {server} has {last}: the newest records are missing",
                    head.sequence
                );
                return Ok(Some(why));
            }
            let then: Head = node.get("/v1/audit/head", &[("at", head.sequence.to_string())])?;
            if then.hash != head.hash {
                return Ok(Some(differs(head.sequence, head.hash, node, then.hash)));
            }
        }
        let lost = self.kept.first();
        Ok(lost.map(|lost| format!("no record has the hash {lost}: records were altered or removed")))
    }
}

fn differs(sequence: u64, ours: Hash256, node: &Client, theirs: Hash256) -> String {
    format!("record {sequence} has the hash {ours}, and {theirs} on {}", node.server())
}

fn verify(connection: &Connection, named: &[String], file: Option<&Path>, kept: &[Hash256]) -> Result<Exit> {
    let witness = |server: &String| {
        let client = Client::new(&Connection { server: vec![server.clone()], ..connection.clone() })?;
        let head: Head = client.get("/v1/audit/head", &[])?;
        Ok((client, head))
    };
    let nodes = named.iter().map(witness).collect::<Result<Vec<_>>>()?;
    let compared = nodes.iter().map(|(node, _)| node.server().to_owned()).collect();
    let mut witnesses = Witnesses { nodes, kept: kept.to_vec() };
    let (mut head, mut misfit, mut progress) = (Head::default(), None, Progress::new());
    let mut each = |record: Result<Record, String>| {
        let fits = record.and_then(|record| {
            follows(head, &record).map_err(|misfit| misfit.to_string())?;
            head = record.head();
            witnesses.meet(head)
        });
        misfit = fits.err();
        if head.sequence % PROGRESS_STEP == 0 {
            progress.show(&format!("{} records fit", output::number(head.sequence)));
        }
        misfit.is_none()
    };
    match file {
        Some(file) => read_file(file, &mut each)?,
        None => read_node(&Client::new(connection)?, &mut each)?,
    }
    progress.end("");
    if misfit.is_none() {
        misfit = witnesses.end(head, file.is_some())?;
    }
    tell(&Verdict { head, compared, misfit })
}

/// Gives each record of a file to `each`, until that has seen enough.
fn read_file(file: &Path, each: &mut impl FnMut(Result<Record, String>) -> bool) -> Result<()> {
    let (_, input) = input::open(file)?;
    for (number, line) in BufReader::new(input).lines().enumerate() {
        let line = line.with_context(|| files::unreadable(file))?;
        let record =
            serde_json::from_str(&line).map_err(|error| format!("line {} is not a record: {error}", number + 1));
        if !each(record) {
            break;
        }
    }
    Ok(())
}

/// The same for all records that a node has, or that anybody had when it was asked.
fn read_node(client: &Client, each: &mut impl FnMut(Result<Record, String>) -> bool) -> Result<()> {
    let WhoAmI { name, roles, teams, .. } = client.get("/v1/whoami", &[])?;
    let rights = Rights { roles, teams };
    if !rights.has_for_all(Permission::Administer) {
        bail!(
            "{name} ({rights}) cannot read all records, so it cannot verify them\nnext: use an administrator's token without teams, or a file that was exported with one (--file)"
        );
    }
    let mut fits = true;
    client.lines("/v1/audit/export", &[("current", "true".to_owned())], |record| {
        // What follows a misfit is read and not looked at: there is no other way to end the answer.
        fits = fits && each(Ok(record));
        Ok(())
    })
}

fn tell(verdict: &Verdict) -> Result<Exit> {
    let exit = Exit::Altered.unless(verdict.misfit.is_none());
    if output::document(verdict)? {
        return Ok(exit);
    }
    let Verdict { head, compared, misfit } = verdict;
    if let Some(misfit) = misfit {
        output::verdict(output::Tone::Bad, misfit)?;
        note!(
            "records 1 to {} fit; next: compare another node (--server) or an earlier export (--file)",
            head.sequence
        );
        return Ok(exit);
    }
    let records = output::number(head.sequence);
    output::verdict(output::Tone::Good, &format!("all {records} records fit; the newest has the hash"))?;
    output::print(&format!("{}\n", head.hash))?;
    let with = if compared.is_empty() { "no node".to_owned() } else { compared.join(", ") };
    note!(
        "compared with {with}; keep the hash: `skein audit verify --head HASH` later checks that its record still exists"
    );
    Ok(exit)
}

#[cfg(test)]
mod tests;
