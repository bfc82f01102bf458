//! On the leader: records the scaler's decisions, and then lets the provider act on them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::scaling::{Order, Scaler};
use skein_ledger::Entry;
use skein_ledger::members::pool::PoolLimits;
use skein_model::ids::NodeId;
use skein_model::problem::Problem;
use skein_model::shown;
use skein_node_cluster::host::{Invitation, Provider};
use skein_node_cluster::pki::JoinToken;
use tokio::time::{sleep, timeout};

use super::{copies, has_quorum, issue_token};
use crate::core::recording::record;
use crate::core::{ACTOR, Core};
use skein_node_config::ScalingConfig;

const CALL_TIMEOUT: Duration = Duration::from_secs(60);
/// An unchanged order is repeated after so many decisions, so that the provider replaces machines that it lost.
const DECISIONS_PER_CALL: u32 = 6;
/// A join token is valid for this long, or for eight start-up times. It is renewed half-way.
const TOKEN_MILLIS: u64 = 3_600_000;
const MAX_FAILURE_CHARS: usize = 400;

/// What the leader remembers while it leads.
struct Term {
    number: u64,
    scaler: Scaler,
    token: Option<String>,
    /// The last order, and the decisions since it was given.
    given: Option<(Order, u32)>,
}

/// Scales for as long as the node runs; does something only while it leads.
pub(super) async fn serve(core: Arc<Core>, config: ScalingConfig) {
    let mut term: Option<Term> = None;
    loop {
        sleep(Duration::from_millis(config.settings.interval_millis())).await;
        let leads = core.ledger.is_leader() && has_quorum(&core) && !core.fleet.is_leaving();
        if !leads {
            continue;
        }
        let number = core.ledger.raft_view().term;
        term.take_if(|term| term.number != number);
        let term = term.get_or_insert_with(|| Term {
            number,
            scaler: Scaler::new(config.settings.clone()),
            token: None,
            given: None,
        });
        if let Err(problem) = term.decide(&core).await {
            tracing::warn!(%problem, "a decision of scaling was not recorded; it is retried");
        }
        if let Some(provider) = core.env.provider.as_deref().filter(|_| core.ledger.is_leader())
            && let Err(problem) = term.act(&core, &config, provider).await
        {
            tracing::warn!(%problem, "no join token was issued for the pool; it is retried");
        }
    }
}

impl Term {
    async fn decide(&mut self, core: &Core) -> Result<(), Problem> {
        core.ledger.catch_up().await?;
        let voters: BTreeSet<NodeId> = core.ledger.raft_view().voter_sets.into_iter().flatten().collect();
        for entry in core.ledger.read(|state| self.scaler.decide(state, &voters, core.now())) {
            match &entry {
                Entry::MemberRemoved { node, reason } => {
                    let member = || core.ledger.read(|state| state.member(*node).cloned());
                    let before = member();
                    // A node that once voted may hold the last copy of a document.
                    copies::rescue(core, *node).await?;
                    if member() != before {
                        return Ok(());
                    }
                    tracing::info!(%node, reason, "removing a node of the pool");
                }
                Entry::DrainRequested { node, reason, .. } => {
                    tracing::info!(%node, reason, "draining a node of the pool")
                }
                _ => {}
            }
            record(core, entry, ACTOR).await?;
        }
        Ok(())
    }

    async fn act(&mut self, core: &Core, config: &ScalingConfig, provider: &dyn Provider) -> Result<(), Problem> {
        let order = core.ledger.read(|state| self.scaler.order(state));
        match &mut self.given {
            Some((given, since)) if *given == order => {
                *since += 1;
                if *since < DECISIONS_PER_CALL {
                    return Ok(());
                }
            }
            _ => tracing::info!(machines = order.machines, stop = ?order.stop, "a new order for the provider"),
        }
        let invitation = if order.machines > 0 { Some(self.invitation(core, config).await?) } else { None };
        let asked_at = core.now();
        let answer = match timeout(CALL_TIMEOUT, provider.reconcile(&order, invitation.as_ref())).await {
            Ok(answer) => answer.map_err(|error| shown::shortened(&format!("{error:#}"), MAX_FAILURE_CHARS)),
            Err(_) => {
                Err(format!("it did not answer within {} s; it must not wait for machines", CALL_TIMEOUT.as_secs()))
            }
        };
        if let Err(why) = &answer {
            tracing::warn!(why, "the provider failed; it is called again");
        }
        self.scaler.answered(answer, asked_at);
        self.given = Some((order, 0));
        Ok(())
    }

    async fn invitation(&mut self, core: &Core, config: &ScalingConfig) -> Result<Invitation, Problem> {
        let valid_millis = TOKEN_MILLIS.max(8 * config.settings.startup_millis);
        let nodes = core.ledger.read(|state| config.settings.machine_limit(state));
        let limits = Some(PoolLimits { nodes, networks: config.join_from.clone() });
        let is_fresh = |token: &String| {
            let hash = token.parse::<JoinToken>().ok().map(|token| token.hash());
            let known = core.ledger.read(|state| state.join_tokens().get(&hash?).cloned());
            known.is_some_and(|known| {
                !known.revoked && known.pool == limits && known.expires_at > core.now() + valid_millis / 2
            })
        };
        let token = match self.token.take().filter(is_fresh) {
            Some(token) => token,
            None => issue_token(core, valid_millis, limits, "for the machines of the pool".to_owned(), ACTOR).await?.0,
        };
        self.token = Some(token.clone());
        // A fixed node is still there when the machine has started.
        let address = core.ledger.read(|state| {
            let member = state.active().min_by_key(|member| (member.pooled, member.node != core.node));
            member.map(|member| member.seat.address.clone()).unwrap_or_default()
        });
        Ok(Invitation { address, token })
    }
}
