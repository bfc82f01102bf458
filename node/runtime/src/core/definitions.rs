//! Keeps a node that differs from the fleet from answering requests with its own settings or data.

use std::collections::BTreeSet;
use std::time::Duration;

use skein_ledger::State;
use skein_ledger::definitions::{Mismatch, Shared};
use skein_model::ids::{ConnectionName, PolicyName};
use skein_model::problem::Problem;
use skein_policy::Policy;
use tokio::time::sleep;

use super::{Core, SESSION_LOOK, SESSION_WAIT};

impl Core {
    /// Why this node may not use `item`. Until its session is open, its replica may lack the definitions, or hold the declaration
    /// of its last start.
    pub fn own_mismatch(&self, state: &State, item: &Shared) -> Option<Mismatch> {
        let is_current = state.member(self.node).is_some_and(|member| Some(member.session) == self.session_number());
        if is_current || self.fleet.session.alone { state.mismatch(self.node, item) } else { Some(Mismatch::Pending) }
    }

    /// Whether this node has the fleet's settings and rules for a connection. It needs no session, so views work without a quorum.
    pub fn has_fleet_settings(&self, state: &State, connection: &ConnectionName) -> bool {
        if !state.is_bound_by_definitions(self.node) {
            return true;
        }
        let agreed = state.definitions().agreed().get(&Shared::Connection(connection.clone()));
        agreed.map(|definition| &definition.settings) == self.config.shared_settings(connection).as_ref()
    }

    /// Refuses if this node differs from the fleet in a connection.
    pub async fn require_connection(&self, connection: &ConnectionName) -> Result<(), Problem> {
        self.require_shared(BTreeSet::from([Shared::Connection(connection.clone())])).await
    }

    /// Refuses if this node differs from the fleet in a connection or key that a policy names.
    pub async fn require_policy(&self, policy: &Policy) -> Result<(), Problem> {
        self.require_shared(Shared::of_policy(policy)).await
    }

    /// The same for a policy that has been applied.
    pub async fn require_applied(&self, name: &PolicyName) -> Result<(), Problem> {
        self.require_shared(self.needs_of(name)).await
    }

    /// For cut-overs and retirements: also refuses while too many other nodes differ.
    pub async fn require_undisputed(&self, name: &PolicyName) -> Result<(), Problem> {
        self.require_applied(name).await?;
        self.needs_of(name).iter().try_for_each(|item| self.ledger.read(|state| state.check_undisputed(item)))
    }

    fn needs_of(&self, name: &PolicyName) -> BTreeSet<Shared> {
        self.ledger.read(|state| state.policies().get(name).map(|record| record.needs().clone())).unwrap_or_default()
    }

    /// Refuses if this node differs from the fleet in one of `items`. It waits for declarations that are still to come.
    pub async fn require_shared(&self, items: BTreeSet<Shared>) -> Result<(), Problem> {
        // No node declares anything before the upgrade is complete, and the caller must hear that reason.
        self.ledger.require_upgrade().await?;
        let mut waited = Duration::ZERO;
        for item in &items {
            while let Some(mismatch) = self.ledger.read(|state| self.own_mismatch(state, item)) {
                if mismatch != Mismatch::Pending || waited >= SESSION_WAIT {
                    let mut problem = self.ledger.read(|state| state.mismatch_problem(self.node, item, &mismatch));
                    if !matches!(mismatch, Mismatch::Pending | Mismatch::NoMajority) {
                        problem.next = format!("send the request to another node, or {}", problem.next);
                    }
                    return Err(problem);
                }
                sleep(SESSION_LOOK).await;
                waited += SESSION_LOOK;
            }
        }
        Ok(())
    }
}
