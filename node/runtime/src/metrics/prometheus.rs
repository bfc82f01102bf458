//! The text that Prometheus reads (exposition format 0.0.4).
//!
//! Written here because the released series include summaries, which the crate `prometheus-client` cannot encode.

use std::fmt::{Display, Write as _};

use skein_ledger::Phase;
use skein_node_cluster::ledger::{Latency, LedgerStats};
use skein_protocol::api::FleetDemand;

use super::NodeStats;

/// What a scrape is made of.
#[derive(Debug, Clone, Default)]
pub struct Scrape {
    /// The node's counters.
    pub node: NodeStats,
    /// The ledger's counters.
    pub ledger: LedgerStats,
    /// Migrations in each phase.
    pub phases: Vec<(Phase, u64)>,
    /// Slots, used or not.
    pub slots: u64,
    /// Policies.
    pub policies: u64,
    /// Index of the last applied entry.
    pub applied_index: u64,
    /// Whether the node leads its ledger.
    pub leads: bool,
    /// Seconds of one slot of migrations of this node that have not begun.
    pub backlog_seconds: u64,
    /// Seconds of one slot of its batches that nobody runs yet.
    pub open_seconds: u64,
    /// Members with a session.
    pub nodes_active: u64,
    /// Nodes that vote.
    pub voters: u64,
    /// Whether facts can be recorded.
    pub quorum: bool,
    /// Milliseconds since this node knew that it is up to date.
    pub age_millis: u64,
    /// Whether the fleet can work and can lose a node.
    pub is_healthy: bool,
    /// Running nodes that can sign certificates.
    pub signers: u64,
    /// Warnings about certificates in the status.
    pub certificate_warnings: u64,
    /// The seconds until each of this node's certificates expires.
    pub certificates: Vec<(&'static str, u64)>,
    /// Invariants that did not hold.
    pub invariants_broken: u64,
    /// Messages that their receivers have not taken yet.
    pub messages_waiting: u64,
    /// Messages that were dropped unsent.
    pub messages_dropped: u64,
    /// For each policy with `follow`: the greatest lag of its tables in seconds, their partitions that are behind, and how many are overdue.
    pub lags: std::collections::BTreeMap<skein_model::ids::PolicyName, [u64; 3]>,
    /// The demand for nodes, if the fleet scales.
    pub demand: Option<FleetDemand>,
}

/// The media type of the text.
pub const MEDIA_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Renders a scrape.
#[must_use]
pub fn render(scrape: &Scrape) -> String {
    let mut text = Text(String::new());
    let (node, ledger) = (&scrape.node, &scrape.ledger);
    text.head("migrations", "gauge", "Migrations by phase.");
    for (phase, count) in &scrape.phases {
        text.line("migrations", &format!("{{phase=\"{phase}\"}}"), count);
    }
    text.head("certificate_expiry_seconds", "gauge", "Seconds until a certificate of this node expires.");
    for (kind, seconds) in &scrape.certificates {
        text.line("certificate_expiry_seconds", &format!("{{certificate=\"{kind}\"}}"), seconds);
    }
    let of_lags = [
        ("follow_lag_seconds", "Age of the oldest change that a policy's followed tables may lack."),
        ("follow_partitions_behind", "Partitions of a policy's followed tables that differ from their sources."),
        ("follow_tables_overdue", "Followed tables of a policy that are further behind than its maxLag."),
    ];
    for (at, (name, help)) in of_lags.into_iter().enumerate() {
        text.head(name, "gauge", help);
        scrape
            .lags
            .iter()
            .for_each(|(policy, values)| text.line(name, &format!("{{policy=\"{policy}\"}}"), values[at]));
    }
    for (name, help, value) in [
        ("policies", "Policies in the ledger.", scrape.policies),
        ("slots", "Slots of this node: batches and other steps that it can run at once.", scrape.slots),
        ("slots_busy", "Slots in use.", node.slots_busy),
        ("preparations", "Tables that this node is planning.", node.preparations),
        (
            "backlog_seconds",
            "Estimated slot seconds of this node's migrations that have not begun.",
            scrape.backlog_seconds,
        ),
        (
            "open_batch_seconds",
            "Estimated slot seconds of this node's batches that wait for a slot.",
            scrape.open_seconds,
        ),
        (
            "connections_resting",
            "Connections that are in a back-off after repeated failures.",
            node.connections_resting,
        ),
        ("fleet_nodes_active", "Nodes with a session.", scrape.nodes_active),
        ("fleet_healthy", "1 if the fleet can work and can lose a node.", u64::from(scrape.is_healthy)),
        ("fleet_signers", "Running nodes that can sign certificates.", scrape.signers),
        ("certificate_warnings", "Warnings about certificates in the status.", scrape.certificate_warnings),
        ("fleet_voters", "Nodes that vote.", scrape.voters),
        ("fleet_quorum", "1 if the ledger can record entries.", u64::from(scrape.quorum)),
        ("fleet_age_milliseconds", "Time since this node last knew that its ledger was current.", scrape.age_millis),
        ("messages_waiting", "Messages that are not delivered yet.", scrape.messages_waiting),
        ("ledger_applied_index", "Index of the last applied entry.", scrape.applied_index),
        ("ledger_leader", "1 if this node is the leader.", u64::from(scrape.leads)),
    ] {
        text.one(name, "gauge", help, value);
    }
    for (name, help, value) in [
        ("batches_started_total", "Attempts at batches.", node.batches_started),
        ("batches_ended_total", "Batches that ran to their end, whatever their evidence showed.", node.batches_ended),
        ("batches_failed_total", "Batches that failed.", node.batches_failed),
        ("batch_retries_total", "Attempts at batches that had failed before.", node.batch_retries),
        (
            "work_started_total",
            "Steps other than batches that began: planning, validating, publishing, rolling back, cleaning up.",
            node.work_started,
        ),
        ("work_failed_total", "Steps other than batches that failed.", node.work_failed),
        ("aborted_total", "Batches and steps that a pause, a cancellation or a difference ended.", node.aborted),
        ("differences_total", "Differences between a source and its target.", node.differences),
        (
            "effects_refused_total",
            "Calls to sources and targets that were not made because this node had no session.",
            node.effects_refused,
        ),
        ("stale_entries_total", "Entries refused because another owner had taken over.", node.stale_entries),
        ("elections_won_total", "Elections that this node won.", node.elections_won),
        ("sessions_expired_total", "Sessions of silent nodes that this node ended.", node.sessions_expired),
        ("voter_changes_total", "Changes of the voters that this node made.", node.voter_changes),
        ("steals_asked_total", "Requests for work that this node sent.", node.steals_asked),
        ("steals_won_total", "Requests for work that returned some.", node.steals_won),
        ("migrations_stolen_total", "Migrations that this node took from others.", node.migrations_stolen),
        ("migrations_given_total", "Migrations that this node gave to others.", node.migrations_given),
        ("batches_lent_total", "Batches that other nodes ran for this one.", node.batches_lent),
        ("batches_borrowed_total", "Batches that this node ran for others.", node.batches_borrowed),
        ("documents_fetched_total", "Plans and evidence that this voter lacked and fetched.", node.documents_fetched),
        ("documents_removed_total", "Documents of old rounds that were removed.", node.documents_removed),
        ("follow_polls_total", "Polls of followed tables.", node.polls),
        ("follow_polls_failed_total", "Polls of followed tables that failed.", node.polls_failed),
        ("invariants_broken_total", "Violations of invariants. Each is a bug.", scrape.invariants_broken),
        ("messages_dropped_total", "Messages that were dropped unsent.", scrape.messages_dropped),
        ("ledger_syncs_total", "fsync calls of the ledger's storage.", ledger.syncs),
        ("ledger_written_bytes_total", "Bytes written to the ledger's storage.", ledger.written_bytes),
        ("ledger_commits_total", "Durable commits of the ledger's storage.", ledger.commits),
        ("ledger_commit_writes_total", "Writes in those commits.", ledger.commit_writes),
        ("ledger_proposals_total", "Entries that this node proposed and got an answer for.", ledger.proposals),
        ("ledger_retries_total", "Groups of entries that were proposed again.", ledger.retries),
        ("ledger_snapshots_total", "Snapshots of the ledger that were written.", ledger.snapshots),
    ] {
        text.one(name, "counter", help, value);
    }
    if let Some(demand) = &scrape.demand {
        for (name, help, value) in [
            ("scaling_needed_nodes", "Nodes that the work needs now.", u64::from(demand.needed_nodes)),
            ("scaling_wanted_nodes", "Nodes that the leader decided on.", u64::from(demand.wanted_nodes)),
            ("scaling_machines", "Replicas that an autoscaler should run.", u64::from(demand.machines)),
            ("scaling_runnable_seconds", "Estimated slot seconds of work that can run now.", demand.runnable_seconds),
            (
                "scaling_blocked_seconds",
                "Estimated slot seconds of work that waits for a person, a policy or a retry.",
                demand.blocked_seconds,
            ),
            ("scaling_trouble", "1 if the fleet cannot scale.", u64::from(demand.trouble.is_some())),
        ] {
            text.one(name, "gauge", help, value);
        }
    }
    text.labelled(
        "actor_restarts_total",
        "Restarts of actors after an error, by kind.",
        "actor",
        &[("migration", node.migration_restarts), ("dispatcher", node.dispatcher_restarts)],
    );
    text.labelled(
        "requests_total",
        "API requests by outcome: good, refused or failed.",
        "outcome",
        &[("good", node.requests_good), ("refused", node.requests_refused), ("failed", node.requests_failed)],
    );
    for (name, help, latency) in [
        ("batch_seconds", "Duration of batches.", &node.batch),
        ("work_seconds", "Duration of steps other than batches.", &node.work),
        ("request_seconds", "Duration of API requests.", &node.request),
        ("ledger_sync_seconds", "Duration of the ledger's fsync calls.", &ledger.sync),
        ("ledger_commit_seconds", "Duration of the ledger's durable commits.", &ledger.commit),
        ("ledger_propose_seconds", "Time from proposing an entry to its answer.", &ledger.propose),
    ] {
        text.latency(name, help, latency);
    }
    text.0
}

struct Text(String);

impl Text {
    fn head(&mut self, name: &str, kind: &str, help: &str) {
        writeln!(self.0, "# HELP skein_{name} {help}\n# TYPE skein_{name} {kind}").expect("text grows");
    }

    fn line(&mut self, name: &str, labels: &str, value: impl Display) {
        writeln!(self.0, "skein_{name}{labels} {value}").expect("text grows");
    }

    fn one(&mut self, name: &str, kind: &str, help: &str, value: u64) {
        self.head(name, kind, help);
        self.line(name, "", value);
    }

    fn labelled(&mut self, name: &str, help: &str, label: &str, values: &[(&str, u64)]) {
        self.head(name, "counter", help);
        for (which, value) in values {
            self.line(name, &format!("{{{label}=\"{which}\"}}"), value);
        }
    }

    fn latency(&mut self, name: &str, help: &str, latency: &Latency) {
        let seconds = |micros: u64| micros as f64 / 1e6;
        self.head(name, "summary", help);
        self.line(name, "{quantile=\"0.5\"}", seconds(latency.p50_micros));
        self.line(name, "{quantile=\"0.99\"}", seconds(latency.p99_micros));
        self.line(name, "{quantile=\"1\"}", seconds(latency.max_micros));
        self.line(&format!("{name}_count"), "", latency.count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_series_with_its_type_and_help() {
        let text = render(&Scrape { demand: Some(FleetDemand::default()), ..Scrape::default() });
        let words = |prefix| text.lines().filter_map(move |line| line.strip_prefix(prefix)?.split_once(' '));
        let row = |((name, help), (_, kind))| format!("| `{name}` | {kind} | {help} |");
        let mut rows: Vec<String> = words("# HELP ").zip(words("# TYPE ")).map(row).collect();
        rows.sort();
        let page = include_str!("../../../../docs/operate/monitor.md");
        let listed: Vec<&str> =
            page.lines().filter(|line| line.starts_with("| `skein_") && line.matches(" | ").count() == 2).collect();
        assert_eq!(listed, rows, "docs/operate/monitor.md should list:\n{}", rows.join("\n"));
    }
}
