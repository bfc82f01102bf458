//! In some seeds the nodes log warnings while things go wrong, and must store them in the ledger.

use std::collections::BTreeSet;

use skein_ledger::logs::{LINES_PER_MIGRATION, LogLevel, LogLine};
use skein_node_cluster::host::LogLines;

use crate::fleet::Fleet;
use crate::machine::Machine;

const INTERVAL_MILLIS: u128 = 500;

/// The seed itself decides, because a draw would change the history of every pinned seed.
pub(super) fn are_logged_in(seed: u64) -> bool {
    matches!(seed % 32, 24..28)
}

/// At each interval, every running node logs a unique line about one of the migrations that it knows.
pub(super) fn log(fleet: &Fleet) {
    let now = fleet.now.as_millis();
    if !now.is_multiple_of(INTERVAL_MILLIS) {
        return;
    }
    for machine in fleet.machines.iter().filter(|machine| machine.host.log.warnings().is_some()) {
        let Some(node) = machine.node() else { continue };
        let turn = (now / INTERVAL_MILLIS) as usize + machine.number;
        let chosen = node.read(|state| {
            let position = turn.checked_rem(state.migrations().len())?;
            state.migrations().values().nth(position).map(|migration| migration.id)
        });
        if let Some(migration) = chosen {
            let text = format!("machine {} at {now} ms", machine.number);
            let line = LogLine { at_millis: now as u64, level: LogLevel::Warn, text };
            machine.host.log.write(migration, line);
        }
    }
}

/// Whether a machine has lines that it can store and has not stored yet.
pub(super) fn are_pending(machine: &Machine) -> bool {
    machine.host.log.warnings().is_some_and(|queue| !queue.is_stored()) && machine.node().is_some()
}

/// Each line that a node has logged since its last start is stored once, unless its log says that lines were dropped.
pub(super) fn judge(machine: &Machine) -> Vec<String> {
    let Some(node) = machine.node() else { return Vec::new() };
    let mut failures = Vec::new();
    node.read(|state| {
        for id in state.migrations().values().map(|migration| migration.id) {
            let stored = state.logs().of(id);
            let texts: BTreeSet<&str> = stored.iter().map(|one| one.line.text.as_str()).collect();
            if texts.len() != stored.len() || stored.len() > LINES_PER_MIGRATION {
                failures.push(format!(
                    "warnings-are-stored: {id} has {} lines, {} distinct",
                    stored.len(),
                    texts.len()
                ));
            }
            if !state.logs().has_dropped(id) {
                let logged = machine.host.log.of(id, usize::MAX);
                let lost = logged.iter().filter(|line| !texts.contains(line.text.as_str()));
                failures.extend(lost.map(|line| format!("warnings-are-stored: {id} lacks the line of {}", line.text)));
            }
        }
    });
    failures
}
