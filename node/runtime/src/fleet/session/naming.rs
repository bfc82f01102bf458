//! Records the name that this node's configuration gives it.

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::fold::Fold;
use skein_ledger::{Entry, Standing};
use skein_wire::Format;
use tokio::time::sleep;

use crate::core::Core;

/// Pause after the name could not be recorded.
const PAUSE: Duration = Duration::from_secs(5);

/// Ends when the ledger has the name. In a fleet with older nodes that is after the last upgrade.
pub(in crate::fleet) async fn record(core: Arc<Core>) {
    let name = core.config.name.clone();
    let mut applied = core.ledger.watch();
    loop {
        let (is_recorded, may_record) = core.ledger.read(|state| {
            let member = state.member(core.node);
            let is_active = member.is_some_and(|member| member.standing == Standing::Active);
            (
                member.and_then(|member| member.name.as_ref()) == name.as_ref(),
                is_active && state.format() >= Format::NODE_NAMES,
            )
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
        }
    }
}
