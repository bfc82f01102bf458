//! The sentence that names a bottleneck and its cure, and the labels of causes.

use skein_ledger::State;
use skein_model::shown;

use super::queues::Constraint;
use crate::api::{BottleneckCause as Cause, SilentNode};

/// The silent nodes that a note names.
const NAMED_NODES: usize = 5;

pub(super) struct Finding<'a> {
    pub(super) constraint: &'a Constraint,
    pub(super) percent: u32,
    /// The tables that wait for the constraint.
    pub(super) tables: u64,
    /// Whether any table waits for a slot.
    pub(super) has_queue: bool,
    pub(super) has_slots: bool,
}

impl Finding<'_> {
    pub(super) fn sentence(&self) -> String {
        let name = self.constraint.subject.as_deref().unwrap_or_default();
        let share = format!("{} % of the fleet's time", self.percent);
        let tables_wait = shown::counted_as(self.tables, "table waits", "tables wait");
        let overlap = if self.has_queue { ", and raise `node.slots` if it can take more requests" } else { "" };
        match self.constraint.cause {
            Cause::Source => {
                format!("Waiting for the source {name} takes {share}; check its load and latency{overlap}.")
            }
            Cause::Target => {
                format!("Waiting for the storage of {name} takes {share}; check its load and latency{overlap}.")
            }
            Cause::Catalog => {
                format!("Waiting for the catalog of {name} takes {share}; check its load, locks and rate limits.")
            }
            Cause::Cpu if self.has_queue => {
                format!("Computing takes {share}; add cores, or nodes on further machines.")
            }
            Cause::Cpu => format!(
                "Computing takes {share}; no table waits for a slot, so faster cores would help more than further nodes."
            ),
            Cause::Engine => format!(
                "Waiting for Hive or Spark takes {share}; give that cluster more capacity, or for a witness raise `validate.witness.atOnce`."
            ),
            Cause::Ledger => format!(
                "Waiting for the ledger takes {share}; put `node.dataDir` on a local SSD, and keep the voters close together."
            ),
            Cause::Slots if !self.has_slots => {
                "No node takes work; start one, or run `skein node drain --cancel` for one.".to_owned()
            }
            Cause::Slots => format!("{tables_wait} for a slot while cores are idle; raise `node.slots`."),
            Cause::ReadLimit => format!(
                "The read limit of {name} takes {share}; raise `limits.bytesPerSecond.{name}` if the source can bear it."
            ),
            Cause::ConnectionLimit => {
                format!("The batch limit of {name} leaves {share} unused; raise `limits.connections.{name}`.")
            }
            Cause::PolicyLimit => {
                format!("The batch limit of policy {name} leaves {share} unused; raise its `run.maxParallel`.")
            }
            Cause::Outage => format!("{tables_wait} for {name} to work again; `skein inbox --all` shows the error."),
            Cause::Retry => {
                format!("{tables_wait} for another attempt after a failure; `skein events` shows the errors.")
            }
            Cause::Settling => {
                format!("{tables_wait} for new files to stay unchanged; a lower `follow.settle` shortens this.")
            }
            Cause::Approval => format!("{tables_wait} for approval; see `skein approvals`."),
            Cause::Attention => format!("{tables_wait} for a person; see `skein inbox`."),
            Cause::Dependency => {
                format!("{tables_wait} for the tables of {name} (`run.after`); `skein inbox` shows any blocker.")
            }
            Cause::OtherWork => format!("Other policies take {share}; raise `run.priority`, or add nodes."),
            Cause::Idle => "Idle: no table is being copied, and none waits to be.".to_owned(),
            Cause::Unknown => "Not known yet: the nodes have reported too little of this work.".to_owned(),
        }
    }
}

pub(super) fn label(constraint: &Constraint) -> String {
    let words = match constraint.cause {
        Cause::Source => "source",
        Cause::Cpu => "CPU",
        Cause::Target => "storage of",
        Cause::Catalog => "catalog of",
        Cause::Engine => "Hive or Spark",
        Cause::Ledger => "ledger",
        Cause::Slots => "CPU with too few slots",
        Cause::Outage => "outage of",
        Cause::ReadLimit => "read limit of",
        Cause::ConnectionLimit => "batch limit of",
        Cause::PolicyLimit => "batch limit of policy",
        Cause::Retry => "next attempt",
        Cause::Settling => "settling files",
        Cause::Approval => "approval",
        Cause::Attention => "paused or quarantined",
        Cause::Dependency => "dependency on",
        Cause::OtherWork => "other policies",
        Cause::Idle => "idle",
        Cause::Unknown => "unknown",
    };
    constraint.subject.as_ref().map_or_else(|| words.to_owned(), |subject| format!("{words} {subject}"))
}

pub(super) fn queue_label(constraint: &Constraint) -> String {
    if constraint.cause == Cause::Slots { "no free slot".to_owned() } else { label(constraint) }
}

pub(super) fn silent_nodes(state: &State, silent: &[SilentNode]) -> Option<String> {
    if silent.is_empty() {
        return None;
    }
    let named = silent.iter().take(NAMED_NODES);
    let mut names: Vec<String> = named.map(|one| format!("{} ({})", state.node_label(one.node), one.why)).collect();
    if silent.len() > NAMED_NODES {
        names.push(format!("and {} more", silent.len() - NAMED_NODES));
    }
    Some(format!("The times leave out {}: {}.", shown::counted(silent.len() as u64, "node"), names.join(", ")))
}
