//! Collects what the status and the metrics say about certificates. The facts come from gossip and from handshakes, so they
//! are available without a quorum.

use std::time::Duration;

use skein_model::ids::NodeId;
use skein_rpc::certificates::{CertificateKind, CertificateValidity, expiry_warnings, signer_warning};

use crate::core::Core;

/// Gossip needs a moment to report a new signer, so a shorter shortage is not reported.
const SHORTAGE_GRACE: Duration = Duration::from_secs(10);

/// This node's certificates.
pub fn own(core: &Core) -> Vec<CertificateValidity> {
    let mut certificates = core.certificates.of_api();
    if core.fleet.peers.fabric().is_some()
        && let Some(credentials) = core.identity.present()
    {
        certificates.retain(|one| one.kind != CertificateKind::Authority);
        certificates.extend(credentials.validities);
    }
    certificates
}

/// The number of running nodes that can sign certificates.
pub fn signers(core: &Core) -> usize {
    running_signers(core).len()
}

pub(super) fn running_signers(core: &Core) -> Vec<NodeId> {
    let others = core.fleet.gossip.live().into_iter().filter(|(node, status)| status.signer && *node != core.node);
    others.map(|(node, _)| node).chain(core.is_signer().then_some(core.node)).collect()
}

/// Warnings about the fleet's certificates and signers, each with its cure.
pub fn warnings(core: &Core) -> Vec<String> {
    let mut by_node: Vec<(NodeId, Vec<CertificateValidity>)> = vec![(core.node, own(core))];
    let mut refused = core.identity.expired_peers();
    for (node, status) in core.fleet.gossip.live().into_iter().filter(|(node, _)| *node != core.node) {
        refused.remove(&node);
        by_node.push((node, status.certificates));
    }
    by_node.extend(refused.into_iter().map(|(node, validity)| (node, vec![validity])));

    let mut certificates = Vec::new();
    for (node, validities) in by_node {
        if let Some(name) = member_name(core, node) {
            certificates.extend(validities.into_iter().map(|validity| (name.clone(), validity)));
        }
    }
    let mut warnings = expiry_warnings(&certificates, core.env.clock.wall_millis());
    if core.certificates.shortage(core.monotonic()) > SHORTAGE_GRACE {
        let signers: Vec<String> =
            running_signers(core).into_iter().filter_map(|node| member_name(core, node)).collect();
        warnings.extend(signer_warning(&signers));
    }
    warnings
}

fn member_name(core: &Core, node: NodeId) -> Option<String> {
    core.ledger.read(|state| state.is_member(node).then(|| state.node_label(node)))
}
