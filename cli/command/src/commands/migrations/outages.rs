//! Names the outages that tables wait for: the connection, its error, and what to do.

use std::collections::BTreeSet;

use anyhow::Result;
use skein_ledger::cause::Cause;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::MigrationRow;

use crate::client::Client;
use crate::progress::Progress;

/// A table without rounds has its outage only in its detail. So many of those are read for one list.
const DETAILS_READ: usize = 10;

/// Tells of each outage once.
#[derive(Debug, Default)]
pub(crate) struct OutageNotices {
    /// The advice names the connection, and the cause is its error without paths and numbers.
    told: BTreeSet<(String, Cause)>,
}

impl OutageNotices {
    /// Prints the outages of these tables that are new, above the line of progress.
    pub(crate) fn tell(&mut self, client: &Client, rows: &[MigrationRow], progress: &mut Progress) -> Result<()> {
        for problem in outages(client, rows)? {
            if self.told.insert((problem.next.clone(), Cause::of(&problem))) {
                progress.end(&format!("waiting: {} ({}). {}", problem.what, problem.why, problem.next));
            }
        }
        Ok(())
    }
}

fn outages(client: &Client, rows: &[MigrationRow]) -> Result<Vec<Problem>> {
    let is_outage = |problem: &Problem| problem.code == Code::ConnectionResting;
    let mut problems = Vec::new();
    // Tables with the same connections, node and phase usually wait for the same thing.
    let mut read = BTreeSet::new();
    for row in rows {
        if let Some(problem) = row.follow.as_ref().and_then(|follow| follow.problem.clone()).filter(is_outage) {
            problems.push(problem);
        } else if row.problem == Some(Code::ConnectionResting)
            && read.len() < DETAILS_READ
            && read.insert((&row.source_connection, &row.target_connection, row.owner, row.phase))
        {
            let detail = client.migration(row.id)?;
            problems.extend(detail.problem.filter(is_outage));
        }
    }
    Ok(problems)
}
