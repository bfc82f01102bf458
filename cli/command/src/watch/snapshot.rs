//! What is shown at one moment: the answers of a node to four questions.

use anyhow::Result;
use serde::Serialize;
use skein_ledger::Phase;
use skein_protocol::api::{FleetView, MigrationRow, PolicyRow, Status};

use crate::client::{Client, given};
use crate::commands::fleet::{self, node};
use crate::commands::status;
use crate::output::{self, Table};
use crate::progress::now_millis;

/// Policies that are looked at.
const MAX_POLICIES: u32 = 200;
/// Problems that are looked at; the newest of them come first.
const MAX_PROBLEMS: u32 = 1_000;
/// Problems that the text shows.
const TEXT_PROBLEMS: usize = 5;

/// The fleet at one moment.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Snapshot {
    /// When it was taken, milliseconds since 1970.
    pub(super) at: u64,
    /// Milliseconds since the answering node last knew that it was up to date.
    pub(super) age_millis: Option<u64>,
    pub(super) status: Status,
    pub(super) fleet: FleetView,
    pub(super) policies: Vec<PolicyRow>,
    /// Migrations with a problem that needs a person, the newest first.
    pub(super) problems: Vec<MigrationRow>,
}

impl Snapshot {
    pub(super) fn take(client: &Client, policy: Option<&str>) -> Result<Self> {
        let about = given([("policy", &policy)]);
        let status = client.get_dated::<Status>("/v1/status", &about)?;
        let policies = match policy {
            Some(policy) => vec![client.policy(policy)?.row],
            None => client.pages("/v1/policies", &[], MAX_POLICIES)?.items,
        };
        // Tables without a problem are sorted last.
        let wanted = [("state", "attention".to_owned()), ("sort", "code".to_owned())];
        let mut problems = client.migrations(&Vec::from_iter(about.into_iter().chain(wanted)), MAX_PROBLEMS)?.items;
        problems.retain(|row| row.problem.is_some());
        problems.sort_by_key(|row| std::cmp::Reverse(row.changed_at));
        Ok(Self {
            at: now_millis(),
            age_millis: status.age_millis,
            status: status.document,
            fleet: client.fleet()?,
            policies,
            problems,
        })
    }

    /// All of it as text, for a log.
    pub(super) fn text(&self) -> String {
        let mut policies = Table::new(&["POLICY", ">TABLES", ">DONE", ">RUNNING", ">WAITING", ">TROUBLED"]);
        for policy in &self.policies {
            let Counts { all, committed, running, waiting, troubled, .. } = Counts::of(policy);
            let counts = [all, committed, running, waiting, troubled].map(|count| output::number(count.into()));
            policies.push([policy.name.0.clone()].into_iter().chain(counts));
        }
        let mut problems = String::new();
        for row in self.problems.iter().take(TEXT_PROBLEMS) {
            let code = row.problem.map_or("", |code| code.as_str());
            let line = format!("{}  {} is {}: {code}", output::time(row.changed_at), row.dataset, row.state());
            problems.push_str(&(output::one_line(&line) + "\n"));
        }
        format!(
            "{}  {}\n{}\n\n{}\n{}{problems}\n",
            output::time(self.at),
            output::one_line(&fleet::head(&self.fleet)),
            output::one_line(&status::line(&self.status)),
            node::table(&self.fleet.nodes, false),
            policies.render(),
        )
    }
}

/// A policy's migrations as people count them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Counts {
    pub(super) all: u32,
    pub(super) committed: u32,
    pub(super) running: u32,
    pub(super) waiting: u32,
    /// Waiting for an approval.
    pub(super) approval: u32,
    /// Paused or quarantined.
    pub(super) troubled: u32,
    /// Ended otherwise.
    pub(super) ended: u32,
}

impl Counts {
    pub(super) fn of(policy: &PolicyRow) -> Self {
        let mut counts = Self::default();
        for (phase, count) in &policy.phases {
            counts.all += count;
            *match phase {
                Phase::Committed | Phase::Compared => &mut counts.committed,
                Phase::Execution | Phase::Validation | Phase::Commit | Phase::RollingBack => &mut counts.running,
                Phase::Queued | Phase::Preparation | Phase::Ready => &mut counts.waiting,
                Phase::Approval => &mut counts.approval,
                Phase::Paused | Phase::Quarantined => &mut counts.troubled,
                Phase::Cancelled | Phase::RolledBack => &mut counts.ended,
            } += count;
        }
        counts
    }
}
