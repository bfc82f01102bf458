//! Several machines in one process whose nodes are one fleet.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use skein_node::founding;
use skein_node_cluster::env::Env;
use skein_node_cluster::host::{Clock, FileMode};
use skein_node_cluster::ledger::Boot;
use skein_node_cluster::pki::{self, JoinToken};
use skein_node_config::{Config, FleetConfig};
use skein_node_runtime::fleet::PEERS_FILE;
use skein_rpc::peer::{JoinRequest, Joined, Signed};
use skein_testing::forge::MemoryForge;
use skein_testing::memory::{MemoryFabric, MemoryHost, MemoryLog};
use skein_testing::scripted::{ScriptedPlane, VirtualClock, World, connections};
use skein_wire::Kind;

use super::site::{DAWN, Ground, LONG, Site};

/// Joining takes an entry of the ledger.
const JOIN_DEADLINE: Duration = Duration::from_secs(30);
/// A session this short is over soon after a crash.
const SESSION_MILLIS: u64 = 2_000;

/// A fleet.
pub(crate) struct Company {
    pub(crate) world: World,
    pub(crate) fabric: MemoryFabric,
    /// The forge of the nodes whose configuration has a connection to one.
    pub(crate) forge: MemoryForge,
    /// `fleet.voters` of the nodes that join next.
    pub(crate) voters: usize,
    pub(crate) hosts: Vec<MemoryHost>,
    /// The nodes that run.
    pub(crate) sites: Vec<Site>,
    /// The configuration that each node joined with.
    configs: Vec<Config>,
    skipped_millis: Arc<AtomicU64>,
}

/// A wall clock that [`Company::skip`] moves on.
#[derive(Debug)]
pub(super) struct SkippingClock {
    pub(super) running: VirtualClock,
    pub(super) skipped_millis: Arc<AtomicU64>,
}

impl Clock for SkippingClock {
    fn wall_millis(&self) -> u64 {
        self.running.wall_millis() + self.skipped_millis.load(Ordering::Relaxed)
    }

    fn monotonic(&self) -> Duration {
        self.running.monotonic()
    }
}

pub(crate) fn at(number: usize) -> SocketAddr {
    format!("10.0.0.{}:7401", number + 1).parse().unwrap()
}

impl Company {
    /// So many nodes; all of them vote.
    pub(crate) async fn of(many: usize) -> Self {
        Self::with(many, |_, _| ()).await
    }

    /// The same, with a change to the configuration of each.
    pub(crate) async fn with(many: usize, change: impl Fn(usize, &mut Config)) -> Self {
        let mut company = Self {
            world: World::new(1),
            fabric: MemoryFabric::new(1),
            forge: MemoryForge::default(),
            voters: many,
            hosts: Vec::new(),
            sites: Vec::new(),
            configs: Vec::new(),
            skipped_millis: Arc::default(),
        };
        for _ in 0..many {
            company.add(&change).await;
        }
        let all_vote = async {
            while company.sites[0].node.voters().len() < many {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::time::timeout(LONG, all_vote).await.expect("all nodes vote at some time");
        company
    }

    /// One more node joins, and stays a learner until a voter leaves. No node may have left yet.
    pub(crate) async fn grow(&mut self) {
        self.add(&|_, _| ()).await;
    }

    async fn add(&mut self, change: &dyn Fn(usize, &mut Config)) {
        let number = self.sites.len();
        let log = MemoryLog::stored();
        let host = MemoryHost { fabric: self.fabric.clone(), log, ..MemoryHost::new(number as u64 + 1) };
        let fleet = FleetConfig {
            listen: at(number),
            voters: self.voters,
            session_millis: SESSION_MILLIS,
            stable_millis: SESSION_MILLIS,
            ..FleetConfig::default()
        };
        let mut config = Config { connections: connections(), fleet: Some(fleet), ..Config::for_tests() };
        change(number, &mut config);
        self.configs.push(config.clone());
        let plane = Arc::new(ScriptedPlane::at(self.world.clone(), number));
        let wall = self
            .sites
            .first()
            .map_or(DAWN, |site| site.clock.wall_millis() - self.skipped_millis.load(Ordering::Relaxed));
        let clock =
            SkippingClock { running: VirtualClock::starting_at(wall), skipped_millis: self.skipped_millis.clone() };
        let env = Env { clock: Arc::new(clock), forges: Some(Arc::new(self.forge.clone())), ..host.env(plane) };
        match self.sites.first() {
            None => drop(founding::found(&env, 60 * 60 * 1000).unwrap()),
            Some(founder) => {
                let token = founder.post("/v1/fleet/tokens", "{}").await["token"].as_str().unwrap().to_owned();
                join(&env, &self.fabric, at(number), &token).await;
            }
        }
        let ground = Ground { host: host.clone(), world: self.world.clone(), config };
        self.sites.push(ground.start_in(env).await.unwrap());
        self.hosts.push(host);
        for site in &self.sites {
            site.until("all are there", |state| state.active().count() == number + 1).await;
        }
    }

    /// Moves every wall clock on at once, without the heartbeats that this time would cost.
    pub(crate) fn skip(&self, time: Duration) {
        self.skipped_millis.fetch_add(time.as_millis().try_into().unwrap(), Ordering::Relaxed);
    }

    /// A node stops as on SIGTERM, and never returns.
    pub(crate) async fn stop(&mut self, number: usize) {
        self.hosts.remove(number);
        self.sites.remove(number).node.stop().await.unwrap();
    }

    /// Restarts a node with a changed configuration. No node may have left yet.
    pub(crate) async fn reconfigure(&mut self, number: usize, change: impl FnOnce(&mut Config)) {
        let Site { node, clock, .. } = self.sites.remove(number);
        node.stop().await.unwrap();
        let mut config = self.configs[number].clone();
        change(&mut config);
        let ground = Ground { host: self.hosts[number].clone(), world: self.world.clone(), config };
        let env = Env { clock, ..ground.env(DAWN) };
        self.sites.insert(number, ground.start_in(env).await.unwrap());
    }

    /// The machine of a node, on which it can be started again. No node may have left yet.
    pub(crate) fn ground(&self, number: usize) -> Ground {
        Ground { host: self.hosts[number].clone(), world: self.world.clone(), config: self.configs[number].clone() }
    }

    /// A machine loses its power; its node is none of the sites any more.
    pub(crate) fn crash(&mut self, number: usize) {
        self.hosts.remove(number).storage.crash();
        drop(self.sites.remove(number));
    }
}

/// Lets a machine into the fleet of the first one.
async fn join(env: &Env, fabric: &MemoryFabric, from: SocketAddr, token: &str) {
    let (token, files) = (token.parse::<JoinToken>().unwrap(), env.files.as_ref());
    let boot = Boot::identify(env).unwrap();
    let csr = pki::prepare_key(files).unwrap().request().unwrap();
    let request = JoinRequest { secret: token.secret, node: boot.node, csr, address: from.to_string() };
    let frame = skein_wire::encode(Kind::Join, &request).unwrap();
    let answer = fabric.call_as_stranger(from, at(0), frame, JOIN_DEADLINE).await.unwrap();
    let joined: Joined = skein_wire::decode(Kind::Answer, &answer).unwrap();
    files.write(PEERS_FILE, format!("{}\n", at(0)).as_bytes(), FileMode::Shared).unwrap();
    let boot = boot.join(env).unwrap();
    let signed = Signed { chain: joined.chain, ca: joined.ca };
    pki::install(files, &signed, boot.node, env.clock.wall_millis()).unwrap();
}
