//! One node with a ledger of its own, and the operator who sees its policy through.

use std::collections::BTreeMap;

use serde_json::json;
use skein_ledger::entry::Request;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;
use skein_model::plan::change::ChangeMode;
use skein_model::problem::Code;

use crate::client::{self, Call};
use crate::machine::Machine;

/// A migration that stops this often without faults is cancelled.
const MOST_STOPS: usize = 3;

pub(super) struct Installation {
    pub(super) machine: usize,
    policy: String,
    /// The problems with which each migration has stopped since the faults ended.
    stops: BTreeMap<MigrationId, Vec<Code>>,
}

impl Installation {
    pub(super) fn new(machine: usize, database: &str, mode: Option<ChangeMode>) -> Self {
        let mut target = json!({ "connection": "lake", "name": "new.{table}" });
        if let Some(mode) = mode {
            target["ifExists"] = json!(mode.as_str());
        }
        if mode == Some(ChangeMode::Upsert) {
            target["upsert"] = json!({ "key": ["artist"], "orderBy": [{ "column": "id", "direction": "desc" }] });
        }
        let policy = json!({
            "apiVersion": "skein/v1",
            "kind": "MigrationPolicy",
            "metadata": { "name": "copy", "owner": "team" },
            "spec": {
                "source": { "connection": "legacy", "include": [format!("{database}.*")] },
                "target": target,
                "approval": { "required": false, "maxRemovedPercent": 100 },
            },
        });
        Self { machine, policy: policy.to_string(), stops: BTreeMap::new() }
    }

    /// Applies the policy unless the ledger has it.
    pub(super) fn submit(&self, machine: &Machine) {
        if migrations(machine).is_empty() {
            client::call(machine, Call::post("/v1/policies", self.policy.clone()));
        }
    }

    /// Lets stopped migrations try again, and then gives them up. Returns whether nothing is left to do.
    pub(super) fn take_care(&mut self, machine: &Machine) -> bool {
        let Some(node) = machine.node() else { return false };
        let all = migrations(machine);
        let mut is_done = !all.is_empty();
        for migration in &all {
            if !migration.phase.is_stopped() {
                is_done &= migration.step().is_end();
            } else if let Some(action) = node.read(|state| self.next_action(state, migration)) {
                act(machine, action, migration);
                is_done = false;
            }
        }
        is_done
    }

    fn next_action(&mut self, state: &State, migration: &Migration) -> Option<&'static str> {
        let stops = self.stops.entry(migration.id).or_default();
        if stops.len() == MOST_STOPS {
            return None;
        }
        stops.push(migration.problem.as_ref()?.code);
        Some(if stops.len() == MOST_STOPS {
            "cancel"
        } else if state.allows(migration, Request::Retry).is_ok() {
            "retry"
        } else {
            "resume"
        })
    }

    /// The problem for which a migration was given up.
    pub(super) fn refusal(&self, migration: &Migration) -> Option<Code> {
        self.stops.get(&migration.id)?.last().copied()
    }
}

/// The migrations of a machine's ledger; none while its node is down.
pub(super) fn migrations(machine: &Machine) -> Vec<Migration> {
    let Some(node) = machine.node() else { return Vec::new() };
    node.read(|state| state.migrations().values().cloned().collect())
}

/// Requests an action. The ledger shows what came of it.
pub(super) fn act(machine: &Machine, action: &str, migration: &Migration) {
    let body = json!({ "action": action, "migrations": [migration.id], "reason": "the plan of the seed" });
    client::call(machine, Call::post("/v1/actions", body.to_string()));
}
