//! What all parts of one running node share: its world, its ledger, its counters.
//!
//! Holds: [`Core`], and the two ways in which work touches the outside: recording an entry, acting on the data plane.
//! Not here: decisions, the actors that use it.

mod batches;
mod budget;
mod definitions;
pub(crate) mod drifts;
pub(crate) mod idle;
pub mod inventory_cache;
pub mod membership;
pub mod outages;
mod pages;
mod plans;
mod poll_times;
pub mod protection;
mod readiness_cache;
pub mod recording;
pub mod supervisor;
mod surroundings;
mod table_access;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::FutureExt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_decisions::index::RoundRecord;
use skein_ledger::documents::missing_document;
use skein_ledger::fold::JobTraffic;
use skein_ledger::{Answer, Entry, Migration, Seat, State};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{CompressionEffort, DataPlane, Failure};
use skein_model::hash::{Hash256, canonical_json};
use skein_model::ids::{MigrationId, NodeId, PolicyName, SessionNo};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::secret::Secrets;
use skein_model::shown::panic_text;
use skein_node_cluster::env::Env;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::host::BlockingError;
use skein_node_cluster::ledger::{Ledger, LedgerError, SlowNetwork};
use skein_node_cluster::pki::{Authority, Identity};
use skein_policy::Policy;
use tokio::time::{sleep, timeout};

use crate::checks::Broken;
use crate::journal::Journal;
use crate::metrics::Metrics;
use budget::{Budget, Waiting};
use membership::Fleet;
use parking_lot::Mutex;
pub use plans::Workload;
use skein_node_config::Config;
use supervisor::SupervisorHandle;

/// An effect waits so long for a session before it is refused: an election and a new session fit in.
const SESSION_WAIT: Duration = Duration::from_secs(15);
/// Meanwhile it looks this often.
const SESSION_LOOK: Duration = Duration::from_millis(50);
/// A document up to this size is parsed sooner than another thread wakes.
const PARSED_IN_PLACE_BYTES: usize = 16 << 10;
/// Who proposes what a node does by itself.
pub const ACTOR: &str = skein_node_config::NODE_ACTOR;

/// A policy with the hash of its document.
type ParsedVersion = (Hash256, Arc<Policy>);

/// What all parts of one running node share.
pub struct Core {
    /// The only way to the machine and to tables.
    pub env: Env,
    /// The configuration that the node was started with.
    pub config: Config,
    /// This node's replica of the fleet's state.
    pub ledger: Ledger<State>,
    /// This node's own id.
    pub node: NodeId,
    /// Counters since this start.
    pub metrics: Metrics,
    /// Invariants that did not hold.
    pub broken: Arc<Broken>,
    /// What happened last.
    pub journal: Arc<Journal>,
    /// The state that the fleet's tasks share.
    pub fleet: Fleet,
    /// The last polls of followed tables.
    pub poll_times: poll_times::PollTimes,
    published_targets: surroundings::PublishedTargets,
    /// How tables compare with their policies.
    pub(crate) drifts: drifts::DriftCache,
    /// For the hash of a table's location and files, the places outside of that location.
    outside_places: Mutex<BTreeMap<Hash256, BTreeSet<String>>>,
    /// The tables that this node is dropping at the moment.
    pub drops: Mutex<skein_decisions::machine::drops::DropsInFlight>,
    pub(crate) outlines: Mutex<skein_decisions::index::OutlineCache>,
    pub(crate) readiness: Mutex<readiness_cache::ReadinessCache>,
    pub(crate) inventory: inventory_cache::InventoryCache,
    /// Limits the work that mostly waits for a connection.
    pub budget: Budget,
    /// The jobs that have lent their slots.
    pub waiting: Waiting,
    /// Measures how the slots spend their time.
    pub slot_meter: membership::slot_times::SlotMeter,
    /// What this node proves to others.
    pub identity: Arc<Identity>,
    /// The key with which this node signs, and the state of its certificates.
    pub certificates: membership::certificates::CertificateState,
    /// SHA-256 of this node's API token.
    pub token_sha256: OnceLock<Hash256>,
    /// Where the API listens.
    pub api: OnceLock<SocketAddr>,
    /// The addresses of members as they were when this node joined.
    pub(crate) first_peers: Vec<Address>,
    /// What is taken out of what the data plane says.
    pub secrets: Secrets,
    /// The model that the agent may ask.
    pub model: Option<skein_agent::Model>,
    /// When DataHub last failed to answer for a plan, milliseconds since 1970.
    pub(crate) datahub_failed_at: std::sync::atomic::AtomicU64,
    /// Until when `status` says that an actor keeps dying, milliseconds since 1970.
    pub actor_dying_until: std::sync::atomic::AtomicU64,
    supervisor: OnceLock<SupervisorHandle>,
    /// Monotonic time of the start.
    pub started: Duration,
    /// The two versions of each policy that were parsed last.
    policies: Mutex<BTreeMap<PolicyName, Vec<ParsedVersion>>>,
}

/// What a node proves to others, and with what it begins to look for them.
pub struct NodeCredentials {
    /// The node's certificate and key, once it has them.
    pub identity: Arc<Identity>,
    /// The key that signs certificates, if this node has it.
    pub authority: Option<Arc<Authority>>,
    /// The addresses of members that the node had saved before this start.
    pub first_peers: Vec<Address>,
}

/// What the ledger said to an entry.
#[derive(Debug)]
pub enum Recorded {
    /// It is a fact.
    Fact,
    /// It came too late: the migration is elsewhere by now. Look at the record.
    Superseded,
}

/// Why a document could not be had.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    /// It is not there, or not what it should be: trying again does not help.
    #[error("{0}")]
    Bad(Problem),
    /// The ledger failed.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
}

impl DocumentError {
    /// The failure of a batch that another attempt or another node may be able to run.
    pub(crate) fn into_transient(self) -> Failure {
        Failure::transient(self.into())
    }
}

impl From<DocumentError> for Problem {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::Bad(problem) => problem,
            DocumentError::Ledger(error) => error.problem(),
        }
    }
}

impl Core {
    /// Joins the parts of a node whose ledger is open. It starts no task.
    pub fn new(
        env: Env,
        config: Config,
        ledger: Ledger<State>,
        standing: NodeCredentials,
        fleet: Fleet,
        (broken, journal): (Arc<Broken>, Arc<Journal>),
    ) -> Self {
        let NodeCredentials { identity, authority, first_peers } = standing;
        let secrets = config.secrets();
        Self {
            node: ledger.boot().node,
            started: env.clock.monotonic(),
            model: config.agent.model.clone().map(skein_agent::Model::new),
            budget: Budget::new(config.slots),
            env,
            config,
            ledger,
            metrics: Metrics::default(),
            broken,
            journal,
            fleet,
            waiting: Waiting::default(),
            slot_meter: Default::default(),
            poll_times: Default::default(),
            published_targets: Default::default(),
            drifts: Default::default(),
            outside_places: Mutex::default(),
            drops: Default::default(),
            outlines: Default::default(),
            readiness: Default::default(),
            inventory: Default::default(),
            identity,
            certificates: membership::certificates::CertificateState::new(authority),
            token_sha256: OnceLock::new(),
            api: OnceLock::new(),
            first_peers,
            secrets,
            datahub_failed_at: Default::default(),
            actor_dying_until: Default::default(),
            supervisor: OnceLock::new(),
            policies: Mutex::default(),
        }
    }

    /// The way to the actors.
    pub fn supervisor(&self) -> SupervisorHandle {
        self.supervisor.get().cloned().unwrap_or_default()
    }

    /// From now on there are actors.
    pub fn set_supervisor(&self, supervisor: SupervisorHandle) {
        // The node's start does it once.
        let _ = self.supervisor.set(supervisor);
    }

    /// Whether this node has a session, and nobody can have taken its place meanwhile.
    pub fn has_session(&self) -> bool {
        self.fleet.session.may_act(self.monotonic())
    }

    /// Whether this node may work on tables: it has a session, and no member of the fleet has an earlier stored format.
    pub fn may_act(&self) -> bool {
        self.has_session() && self.ledger.is_upgraded()
    }

    /// The number of the open session.
    pub(crate) fn session_number(&self) -> Option<SessionNo> {
        self.fleet.session.number()
    }

    /// Where other nodes reach this one.
    pub(crate) fn advertised(&self) -> Option<Address> {
        self.fleet.peers.fabric().map(|fabric| self.fleet.config.advertised(fabric.address()))
    }

    /// What this node offers.
    pub(crate) fn seat(&self) -> Seat {
        Seat {
            address: self.advertised().map(|address| address.to_string()).unwrap_or_default(),
            api: self.api.get().map(ToString::to_string).unwrap_or_default(),
            slots: u32::try_from(self.config.slots).unwrap_or(u32::MAX),
            zone: self.fleet.config.zone.clone(),
            version: Seat::version_of(&self.config.version, self.config.reads),
            token_sha256: self.token_sha256.get().copied().unwrap_or_default(),
            // A founder opens its first session in the oldest format, which has no place for the name.
            machine: if self.first_peers.is_empty() { String::new() } else { self.fleet.config.machine.clone() },
        }
    }

    /// Where to look for other nodes.
    pub(crate) fn seeds(&self) -> Vec<Address> {
        let mut seeds = self.first_peers.clone();
        seeds.extend(self.fleet.config.seed.clone());
        self.ledger.read(|state| {
            let others = state
                .members()
                .values()
                .filter(|member| member.node != self.node && member.standing != skein_ledger::Standing::Removed);
            seeds.extend(others.filter_map(|member| member.seat.address.parse::<Address>().ok()));
        });
        seeds
    }

    /// The other nodes that have a session.
    pub(crate) fn other_nodes(&self) -> Vec<NodeId> {
        self.ledger.read(|state| state.active_except(self.node).map(|member| member.node).collect())
    }

    /// Whether this node can sign certificates.
    pub(crate) fn is_signer(&self) -> bool {
        self.certificates.authority().is_some()
    }

    /// SHA-256 of the fleet's authority; none for a node that is alone.
    pub(crate) fn authority_hash(&self) -> Option<Hash256> {
        let credentials = self.identity.present()?;
        credentials.authorities.first().map(|authority| Hash256::of(authority))
    }

    /// The fleet's name: the beginning of its authority's hash.
    pub(crate) fn fleet_name(&self) -> String {
        self.authority_hash().map(|hash| hash.short()).unwrap_or_default()
    }

    /// The fleet's time in milliseconds since 1970. It may differ from this host's clock.
    pub fn now(&self) -> u64 {
        self.ledger.now()
    }

    /// A random number, for the spread of retries.
    pub fn random(&self) -> u64 {
        self.env.entropy.number()
    }

    /// Records an entry of the node itself; returns when it was applied, or refused.
    pub async fn record(&self, entry: Entry) -> Result<Recorded, LedgerError> {
        self.record_with(entry, None).await
    }

    /// Like [`Self::record`], with the traffic of the job that the entry ends.
    pub async fn record_with(&self, entry: Entry, traffic: Option<Box<JobTraffic>>) -> Result<Recorded, LedgerError> {
        if let Entry::Differs { fence, problem, .. } = &entry {
            self.metrics.count(|stats| stats.differences += 1);
            tracing::warn!(migration = %fence.migration, code = %problem.code, why = %problem.why, "difference");
        }
        let (index, answer) = self.ledger.propose_with(entry, ACTOR, traffic).await?;
        match answer {
            Answer::Refused(problem) => {
                if problem.code == Code::Stale {
                    self.metrics.count(|stats| stats.stale_entries += 1);
                    tracing::warn!(index, what = %problem.what, why = %problem.why, "refused: another owner goes on");
                } else {
                    tracing::debug!(index, code = %problem.code, what = %problem.what, why = %problem.why, "superseded");
                }
                Ok(Recorded::Superseded)
            }
            _ => Ok(Recorded::Fact),
        }
    }

    /// The node's access to tables. A node that was started without one fails every job.
    pub fn data_plane(&self) -> Result<&dyn DataPlane, Failure> {
        self.env.data_plane.as_deref().ok_or_else(|| {
            let next = "start it with an engine, or with a script";
            Failure::permanent(Problem::new(
                Code::Internal,
                "the data plane",
                "this node was started without one",
                next,
            ))
        })
    }

    /// The time of the clock that never goes back.
    #[must_use]
    pub fn monotonic(&self) -> Duration {
        self.env.clock.monotonic()
    }

    /// The migration, if this node owns it.
    pub fn owned<'a>(&self, state: &'a State, id: MigrationId) -> Option<&'a Migration> {
        state.migration(id).filter(|migration| migration.owner == self.node)
    }

    /// Whether the ledger has this migration, and `holds` is true of it.
    pub fn migration_is(&self, id: MigrationId, holds: impl FnOnce(&Migration) -> bool) -> bool {
        self.ledger.read(|state| state.migration(id).is_some_and(holds))
    }

    /// The [policy](Self::policy_of) of a migration as the ledger has it now.
    pub fn present_policy(&self, id: MigrationId) -> Option<Arc<Policy>> {
        self.ledger.read(|state| self.policy_of(state.migration(id)?, state))
    }

    fn no_session(&self) -> Problem {
        let why = "it has no session, because no leader with a quorum has answered it";
        let (why, next) = match self.ledger.slow_network() {
            Some(slow) => (format!("{why}; {slow}"), SlowNetwork::ADVICE),
            None => (why.to_owned(), "try again, or ask another node; `skein fleet show` says what the fleet lacks"),
        };
        Problem::new(Code::NoSession, "this node", why, next)
    }

    /// Lets the data plane do something. A panic in there is a failure like others, of unknown outcome.
    pub async fn act<'a, T, F>(&'a self, act: impl FnOnce(&'a dyn DataPlane) -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>> + 'a,
    {
        self.ledger.require_upgrade().await.map_err(|error| Failure::transient(error.problem()))?;
        let _permit = budget::permit().await;
        // Looked at here, and not only by whoever hands out work: a process that was stopped for a while finds out first.
        if !self.may_act() && !self.may_act_soon().await {
            return Err(Failure::transient(self.no_session()));
        }
        let _call = self.fleet.health.begin_call(self.monotonic());
        let acting = AssertUnwindSafe(act(self.data_plane()?)).catch_unwind();
        match acting.await {
            Ok(Err(failure)) => {
                let mut problem = self.secrets.hide_in(failure.problem);
                problem.shorten();
                Err(Failure { problem, ..failure })
            }
            Ok(done) => done,
            Err(panic) => Err(Failure::unknown(Problem::new(
                Code::Internal,
                "the data plane",
                format!("it panicked: {}", panic_text(panic.as_ref())),
                "report this bug with the node's log",
            ))),
        }
    }

    /// Waits until this node may act again; whether it may. An effect that waits is not a failed attempt: either the
    /// leader was silent for a moment and all is as it was, or the work is given up from outside meanwhile.
    async fn may_act_soon(&self) -> bool {
        self.metrics.count(|stats| stats.effects_refused += 1);
        tracing::warn!("this node has no session any more: it does nothing, others may have taken its place");
        let acts = async {
            while !self.may_act() {
                sleep(SESSION_LOOK).await;
            }
        };
        timeout(SESSION_WAIT, acts).await.is_ok()
    }

    /// Stores a document as a blob, in canonical JSON; it is durable when this returns.
    pub fn store<T: Serialize + Send + 'static>(
        &self,
        document: T,
    ) -> impl Future<Output = Result<(Hash256, T), DocumentError>> {
        self.store_as(Workload::Any, document)
    }

    /// Like [`Self::store`], for a document that grows with a plan.
    pub async fn store_as<T>(&self, workload: Workload, document: T) -> Result<(Hash256, T), DocumentError>
    where
        T: Serialize + Send + 'static,
    {
        let work = move || canonical_json(&document).map(|json| (json, document));
        let (json, document) = self.compute_as(workload, work).await?.map_err(|error| bad("a document", &error))?;
        let has_pages = !skein_model::pages::named_by(json.as_bytes()).is_empty();
        match self.ledger.blobs().put(json.into_bytes()).await {
            Ok(hash) if has_pages => self.ensure_pages(hash).await.map(|()| (hash, document)),
            Ok(hash) => Ok((hash, document)),
            Err(error @ LedgerError::NotStorable { .. }) => Err(DocumentError::Bad(error.problem())),
            Err(error) => Err(error.into()),
        }
    }

    /// Reads a document that was stored as a blob.
    pub async fn document<T>(&self, what: &'static str, hash: Hash256) -> Result<T, DocumentError>
    where
        T: DeserializeOwned + Send + 'static,
    {
        self.parsed(what, hash, move |bytes| serde_json::from_slice(bytes).map_err(|error| bad(what, &error))).await
    }

    /// Reads the record of a first copy or of a later round.
    pub async fn commit_record(&self, hash: Hash256) -> Result<RoundRecord, DocumentError> {
        const WHAT: &str = "the record of a commit";
        self.parsed(WHAT, hash, |bytes| RoundRecord::decode(bytes).map_err(|error| bad(WHAT, &error))).await
    }

    async fn stored_bytes(&self, what: &str, hash: Hash256) -> Result<Vec<u8>, DocumentError> {
        match self.ledger.blobs().get(hash).await {
            Ok(Some(bytes)) => Ok(bytes),
            Ok(None) | Err(LedgerError::BlobDamaged { .. }) => Err(DocumentError::Bad(missing_document(what, hash))),
            Err(error) => Err(error.into()),
        }
    }

    async fn parsed<T: Send + 'static>(
        &self,
        what: &'static str,
        hash: Hash256,
        parse: impl FnOnce(&[u8]) -> Result<T, DocumentError> + Send + 'static,
    ) -> Result<T, DocumentError> {
        let bytes = self.stored_bytes(what, hash).await?;
        if bytes.len() <= PARSED_IN_PLACE_BYTES {
            return parse(&bytes);
        }
        self.compute(move || parse(&bytes)).await?
    }

    /// Runs work that needs the processor for a while. A panic of it is a bad document.
    pub fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, DocumentError>> {
        self.compute_as(Workload::Any, work)
    }

    /// Like [`Self::compute`], for work that grows with a plan. It may run on the caller's thread, so it must not touch a disk.
    pub async fn compute_as<T: Send + 'static>(
        &self,
        workload: Workload,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, DocumentError> {
        let _computing = Activity::Cpu.begin();
        let outcome = match workload {
            Workload::Tiny => BlockingError::catch(work),
            Workload::Any => self.env.blocking.call(work).await,
        };
        outcome.map_err(|error| match error {
            BlockingError::Panicked(why) => bad("a computation", &format!("it panicked: {why}")),
            BlockingError::Lost => LedgerError::Stopping.into(),
        })
    }

    /// The policy of a migration, parsed; `None` when another generation has taken its place.
    pub fn policy_of(&self, migration: &Migration, state: &State) -> Option<Arc<Policy>> {
        let record = state.record_of(migration)?;
        self.parsed_version(record.version_of(migration)).filter(|_| record.generation == migration.stands_for)
    }

    /// A node that does not know the plan's policy yet keeps to the plan's level, which is right in either case.
    pub fn compression_effort(&self, plan: &Plan) -> CompressionEffort {
        let policy = self.ledger.read(|state| {
            let record =
                state.policies().get(&plan.policy).filter(|record| record.generation_in_force() >= plan.generation)?;
            self.parsed_policy(record)
        });
        match policy {
            Some(policy) if policy.spec.target.zstd_level.is_none() => CompressionEffort::FromData,
            _ => CompressionEffort::ExactLevel,
        }
    }

    /// The version of a policy that is in force, parsed.
    pub fn parsed_policy(&self, record: &skein_ledger::policies::PolicyRecord) -> Option<Arc<Policy>> {
        self.parsed_version(&record.policy)
    }

    /// Any version of a policy, parsed.
    pub fn parsed_version(&self, version: &skein_ledger::entry::AppliedPolicy) -> Option<Arc<Policy>> {
        let name = &version.name;
        let mut cache = self.policies.lock();
        if let Some((_, policy)) = cache.get(name).into_iter().flatten().find(|(hash, _)| *hash == version.hash) {
            return Some(policy.clone());
        }
        match skein_policy::parse(&version.document) {
            Ok(policy) => {
                let policy = Arc::new(policy);
                let known = cache.entry(name.clone()).or_default();
                known.truncate(1);
                known.insert(0, (version.hash, policy.clone()));
                Some(policy)
            }
            Err(errors) => {
                let first = errors.first().map(ToString::to_string).unwrap_or_default();
                tracing::error!(policy = %name, %first, "an applied policy does not read back");
                None
            }
        }
    }
}

pub(crate) fn bad(what: &str, why: &dyn std::fmt::Display) -> DocumentError {
    DocumentError::Bad(Problem::new(
        Code::Internal,
        what,
        why.to_string(),
        "check the node's storage, then retry the migration; report a bug if the storage is healthy",
    ))
}
