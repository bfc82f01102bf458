//! Turns one stopped node of a fleet that has lost its quorum into a fleet of one, which others can join.

use skein_ledger::{Answer, Entry, Migration, Standing, State};
use skein_model::ids::NodeId;
use skein_node_cluster::env::Env;
use skein_node_cluster::ledger::{Boot, Ledger, LedgerConfig, LedgerError, make_only_voter};
use skein_node_cluster::pki::{self, Authority, PkiError};

use crate::founding::{FoundingError, on_disk};

/// The result of a recovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    /// The name of the node that remains.
    pub node: String,
    /// The names of the members that were removed.
    pub removed: Vec<String>,
    /// The number of migrations that the ledger has.
    pub migrations: usize,
    /// Tables of which a plan or some evidence was only on the lost nodes.
    pub incomplete: Vec<String>,
    /// Whether the authority's key was lost too, so that there is a new `ca.pem`.
    pub has_new_authority: bool,
}

/// Makes this node the only voter, and removes all other members. It can be repeated after a crash.
///
/// # Errors
/// When the folder has no ledger, or its files cannot be written.
pub async fn recover(env: &Env, config: LedgerConfig, reason: &str) -> Result<Recovered, FoundingError> {
    let boot = on_disk(env, Boot::read).await??;
    let node = boot.ok_or_else(|| LedgerError::Identity { why: "the data folder has no node".to_owned() })?.node;
    make_only_voter(env, &config, node).await?;
    let ledger = Ledger::<State>::open(env, config).await?;
    let outcome = remove_others(&ledger, node, reason).await;
    ledger.shutdown().await?;
    let has_new_authority = on_disk(env, move |env| secure_authority(env, node)).await??;
    Ok(Recovered { has_new_authority, ..outcome? })
}

async fn remove_others(ledger: &Ledger<State>, node: NodeId, reason: &str) -> Result<Recovered, LedgerError> {
    let refused = |why: String| LedgerError::Identity { why };
    let members: Vec<NodeId> = ledger.read(|state| {
        state.members().values().filter(|one| one.standing != Standing::Removed).map(|one| one.node).collect()
    });
    if !members.contains(&node) {
        return Err(refused(format!("node {node} is not a member of its fleet; recover another node, or a backup")));
    }
    let removed: Vec<NodeId> = members.into_iter().filter(|member| *member != node).collect();
    // The removed nodes ran no bad batch: a drained node is not blamed for the batches that it had open.
    let drains = removed.iter().map(|other| (*other, true)).chain([(node, false)]);
    let drains = drains.map(|(node, drain)| Entry::DrainRequested { node, drain, reason: reason.to_owned() });
    for entry in
        drains.chain(removed.iter().map(|other| Entry::MemberRemoved { node: *other, reason: reason.to_owned() }))
    {
        if let (_, Answer::Refused(problem)) = ledger.propose(entry, "skein-node recover").await? {
            return Err(refused(problem.to_string()));
        }
    }
    let documents = |one: &Migration| (one.dataset.to_string(), one.documents().collect::<Vec<_>>());
    let all: Vec<_> = ledger.read(|state| state.migrations().values().map(documents).collect());
    let (migrations, mut incomplete) = (all.len(), Vec::new());
    for (table, documents) in all {
        let documents = ledger.blobs().with_parts(documents).await?;
        incomplete.extend((!ledger.blobs().missing(documents).await?.is_empty()).then_some(table));
    }
    let label = |node| ledger.read(|state| state.node_label(node));
    let removed = removed.into_iter().map(label).collect();
    Ok(Recovered { node: label(node), removed, migrations, incomplete, has_new_authority: false })
}

/// Makes sure that this node can admit others. Returns whether that took a new authority.
fn secure_authority(env: &Env, node: NodeId) -> Result<bool, PkiError> {
    let (files, entropy, now) = (env.files.as_ref(), env.entropy.as_ref(), env.clock.wall_millis());
    let exists = |name| files.exists(name).map_err(|source| PkiError::File { name, source });
    if !exists(pki::NODE)? {
        return Ok(false);
    }
    let is_new = !exists(pki::AUTHORITY_KEY)?;
    for name in [pki::API, pki::AUTHORITY].into_iter().filter(|_| is_new) {
        files.remove(name).map_err(|source| PkiError::File { name, source })?;
    }
    let authority = Authority::load(files)?.map_or_else(|| Authority::create(files, entropy, now), Ok)?;
    // Also under the old authority: the certificate in a backup may have expired.
    authority.renew_own(files, node, entropy, now).map(|_| is_new)
}
