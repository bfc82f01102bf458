//! Requests that are one ledger entry each, to find out whether a node acknowledges what was never recorded.

use std::collections::BTreeSet;

use serde_json::json;
use skein_ledger::State;

use crate::client::{self, Call, Said, Underway};
use crate::machine::Machine;

/// Requests for access tokens, each with a new name.
#[derive(Default)]
pub(super) struct TokenRequests {
    sent: u64,
    open: Vec<(String, Underway)>,
    acknowledged: Vec<String>,
}

impl TokenRequests {
    /// Sends a request, unless the node is down.
    pub(super) fn send(&mut self, machine: &Machine) {
        self.sent += 1;
        let name = format!("request-{}", self.sent);
        let body = json!({ "name": name, "roles": ["viewer"] });
        let call = Call::post("/v1/tokens", body.to_string());
        self.open.extend(client::call(machine, call).map(|underway| (name, underway)));
    }

    /// Reads the responses that have arrived, and returns the number of requests that were acknowledged so far.
    pub(super) fn count_acknowledged(&mut self) -> usize {
        for (name, underway) in std::mem::take(&mut self.open) {
            match underway.take() {
                Some(Said::Done(_)) => self.acknowledged.push(name),
                Some(Said::Refused(..) | Said::Unknown(_)) => {}
                None => self.open.push((name, underway)),
            }
        }
        self.acknowledged.len()
    }

    pub(super) fn check(&mut self, state: &State) -> Result<(), String> {
        self.count_acknowledged();
        let recorded: BTreeSet<&String> = state.access().tokens().values().map(|token| &token.name).collect();
        match self.acknowledged.iter().find(|name| !recorded.contains(name)) {
            Some(name) => Err(format!("{name} was acknowledged, and the ledger does not have it")),
            None => Ok(()),
        }
    }
}
