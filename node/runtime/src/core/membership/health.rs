//! This node's knowledge of its own host. `fleet::session::health` runs the probes, and heartbeats carry the result.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use parking_lot::Mutex;
use skein_ledger::members::HostFault;
use skein_model::ids::ConnectionName;
use skein_rpc::calls::ProbeCall;
use tokio::sync::watch;

/// Keeps a heartbeat within its frame.
const MOST_REPORTED_FAULTS: usize = 32;

/// A connection, or `None` for the scratch space.
pub(crate) type Probed = Option<ConnectionName>;

/// The explanation of a failed probe.
#[derive(Debug, Clone)]
pub(crate) enum ProbeFinding {
    /// No other node has been asked yet.
    Open(ProbeCall),
    /// It has passed on no other node.
    Outage,
    /// It has passed on another node.
    Host(HostFault),
}

#[derive(Debug, Default)]
pub(crate) struct HostHealth {
    pub(crate) findings: watch::Sender<BTreeMap<Probed, ProbeFinding>>,
    /// The index that the leader had applied at the last heartbeat.
    pub(crate) leader_applied: AtomicU64,
    /// Whether the leader's last answer was that this node has stalled.
    pub(crate) is_behind: AtomicBool,
    /// When each running call of the data plane began, on the monotonic clock.
    calls: Mutex<Vec<Duration>>,
}

/// A call of the data plane, which runs until this is dropped.
pub(crate) struct RunningCall<'a> {
    health: &'a HostHealth,
    began: Duration,
}

impl Drop for RunningCall<'_> {
    fn drop(&mut self) {
        let mut calls = self.health.calls.lock();
        if let Some(position) = calls.iter().position(|began| *began == self.began) {
            calls.swap_remove(position);
        }
    }
}

impl HostHealth {
    pub(crate) fn begin_call(&self, now: Duration) -> RunningCall<'_> {
        self.calls.lock().push(now);
        RunningCall { health: self, began: now }
    }

    /// How long the oldest running call has taken.
    pub(crate) fn longest_call(&self, now: Duration) -> Duration {
        self.calls.lock().iter().map(|began| now.saturating_sub(*began)).max().unwrap_or_default()
    }

    pub(crate) fn finding(&self, probed: &Probed) -> Option<ProbeFinding> {
        self.findings.borrow().get(probed).cloned()
    }

    pub(crate) fn set_finding(&self, probed: &Probed, finding: Option<ProbeFinding>) {
        self.findings.send_modify(|findings| {
            findings.remove(probed);
            findings.extend(finding.map(|finding| (probed.clone(), finding)));
        });
    }

    /// Asks for a failure to be explained, unless it just has been.
    pub(crate) fn suspect(&self, call: ProbeCall) {
        self.findings.send_modify(|findings| {
            findings.entry(call.connection.clone()).or_insert(ProbeFinding::Open(call));
        });
    }

    pub(crate) fn faults(&self) -> Vec<HostFault> {
        let findings = self.findings.borrow();
        let faults = findings.values().filter_map(|finding| match finding {
            ProbeFinding::Host(fault) => Some(fault.clone()),
            ProbeFinding::Open(_) | ProbeFinding::Outage => None,
        });
        faults.take(MOST_REPORTED_FAULTS).collect()
    }
}
