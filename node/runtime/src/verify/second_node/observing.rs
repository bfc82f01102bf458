//! Reads the fingerprints by which two nodes compare a table, here or on another node.

use std::time::Duration;

use serde::de::DeserializeOwned;
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::NodeId;
use skein_model::round::{Fingerprint, PartitionScope};
use skein_node_cluster::fabric::CallError;
use skein_rpc::observe::{ObserveCall, Observed, source_fingerprints, target_fingerprint};
use skein_wire::Kind;

use crate::core::Core;
use crate::published::listing::list_all;

/// The fingerprints that this node finds now.
pub(crate) async fn fingerprints(core: &Core, observed: Observed) -> Result<Vec<Fingerprint>, Failure> {
    match observed {
        Observed::Source { team, tables, partitions } => {
            let scope = partitions.clone().map_or(PartitionScope::All, PartitionScope::Only);
            let listing = match list_all(core, &team, &tables, scope, None).await {
                // Two nodes agree on a source that is gone for both, as a retired one may be.
                Err(failure) if partitions.is_none() && failure.class == Class::Permanent => return Ok(vec![0]),
                listing => listing?,
            };
            let computed = core.compute(move || source_fingerprints(&listing, partitions.as_ref())).await;
            computed.map_err(|error| Failure::transient(error.into()))
        }
        Observed::Files(_, files) => {
            let mut fingerprints = Vec::new();
            for (location, expected) in files {
                let found = core.act(|plane| plane.identify_file(location)).await?;
                fingerprints.push(u64::from(found.is_some_and(|found| found.conflict(&expected).is_none())));
            }
            Ok(fingerprints)
        }
        Observed::Target(connection, name) => {
            core.require_lake(&connection).await?;
            let table = core.act(|plane| plane.load(connection, name)).await?;
            Ok(vec![table.map_or(0, |table| target_fingerprint(table.uuid, &table.metadata_location))])
        }
    }
}

/// Asks another node. The inner error is that of its data plane.
pub(crate) async fn ask<A: DeserializeOwned>(
    core: &Core,
    node: NodeId,
    call: &ObserveCall,
    deadline: Duration,
) -> Result<Result<A, Failure>, CallError> {
    let call = serde_json::to_vec(call).map_err(|error| CallError::Unreachable { why: error.to_string() })?;
    let answer: Vec<u8> = core.fleet.peers.call(node, Kind::Observe, &call, deadline).await?;
    serde_json::from_slice(&answer).map_err(|error| CallError::Unknown { why: error.to_string() })
}
