//! Records this node's name: the configured one, or else that of its host.

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::{Entry, Standing, State};
use skein_model::ids::NodeId;
use skein_node_cluster::fabric::Address;
use tokio::time::sleep;

use crate::core::Core;
use skein_node_config::is_machine_name;

/// Pause after the name could not be recorded.
const PAUSE: Duration = Duration::from_secs(5);

/// Ends when the ledger has the name.
pub(in crate::fleet) async fn record(core: Arc<Core>) {
    let host = host_label(&core);
    let mut applied = core.ledger.watch();
    // Two nodes that have both given up a name must not both take it back, so each tries for it once in a start.
    let mut has_yielded = false;
    loop {
        let default =
            host.as_deref().map(|host| core.ledger.read(|state| default_name(state, core.node, host, has_yielded)));
        let name = core.config.name.clone().or(default);
        let (is_recorded, may_record) = core.ledger.read(|state| {
            let member = state.member(core.node);
            let is_active = member.is_some_and(|member| member.standing == Standing::Active);
            (member.and_then(|member| member.name.as_ref()) == name.as_ref(), is_active && core.ledger.is_upgraded())
        });
        // Until its session opens, a node may not have applied its own last name.
        if is_recorded && core.session_number().is_some() {
            return;
        }
        if is_recorded || !may_record {
            if applied.changed().await.is_err() {
                return;
            }
        } else if let Err(error) = core.record(Entry::NodeNamed { node: core.node, name: name.clone() }).await {
            tracing::warn!(%error, "this node's name was not recorded; it tries again");
            sleep(PAUSE).await;
        } else {
            has_yielded = name != host;
        }
    }
}

/// A short name for this node's machine: the provider's, the advertised one, or the host name.
fn host_label(core: &Core) -> Option<String> {
    let advertised = match &core.fleet.config.advertise {
        Some(Address::Name { host, .. }) => Some(host.clone()),
        _ => None,
    };
    let names = [Some(core.fleet.config.machine.clone()), advertised, core.env.network.host_name()];
    names.into_iter().flatten().find_map(|name| first_label(&name))
}

/// The first part of `name`, unless commands would take it for a node's number.
fn first_label(name: &str) -> Option<String> {
    let label = name.split(['.', '/', ':']).next()?;
    (is_machine_name(label) && !label.bytes().all(|byte| byte.is_ascii_digit())).then(|| label.to_owned())
}

/// The host's name. If another member has it, the node adds the end of its number until its next start.
fn default_name(state: &State, node: NodeId, host: &str, has_yielded: bool) -> String {
    let numbered = format!("{host}-{:04}", node.0 % 10_000);
    let mut others =
        state.members().values().filter(|member| member.node != node && member.standing != Standing::Removed);
    let is_taken = others.any(|member| member.name.as_deref() == Some(host));
    if is_taken || has_yielded { numbered } else { host.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_name_is_short_and_is_not_a_number() {
        assert_eq!(first_label("north.example.com").as_deref(), Some("north"));
        assert_eq!(first_label("worker-x7/5f0c").as_deref(), Some("worker-x7"));
        for unusable in ["", "192.0.2.1", "(none)"] {
            assert_eq!(first_label(unusable), None, "{unusable}");
        }
    }
}
