//! The node's configuration: one YAML file, read completely or refused with everything that is wrong with it.
//!
//! [`parse`] does the checks that need no disk. Its caller reads the file, and tells what a reference such as `${env:NAME}` or
//! `${file:PATH}` stands for.

mod connections;
mod decode;
mod errors;
mod fleet;
mod groups;
mod hadoop;
mod listening;
mod masking;
mod outside;
mod portals;
mod reference;
mod scaling;
mod section;
mod services;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::Deserialize;
use skein_ledger::access::Rights;
use skein_ledger::access::groups::GroupRule;
use skein_ledger::access::tables::ConnectionRules;
use skein_model::connection::{Connection, Connections};
use skein_model::hash::Hash256;
use skein_model::ids::ConnectionName;
use skein_model::pages::Granularity;
use skein_model::secret::Secrets;
use skein_node_cluster::ledger::LedgerConfig;
use skein_wire::Format;

pub use decode::parse;
pub use errors::ConfigError;
use errors::ConfigErrors;
pub use fleet::{DEFAULT_FLEET_LISTEN, FleetConfig, is_machine_name};
pub use listening::{ApiCertificate, Listening, TlsConfig};
pub use masking::MaskingKey;
pub use outside::agent::{AgentConfig, CodingCommand};
pub use outside::alerts::AlertConfig;
pub use outside::data_catalogs::{DataCatalog, DataCatalogKind};
pub use outside::messages::MessagesConfig;
pub use outside::service_host;
pub use outside::sign_in::SignInConfig;
pub use portals::Portal;
pub use reference::Reference;
pub use scaling::check_networks;
pub use scaling::{KubernetesConfig, PRIVATE_NETWORKS, ProviderConfig, ScalingConfig};
pub use tokens::{AGENT_ACTOR, NODE_ACTOR, NODE_TOKEN_NAME, PROVIDER_ACTOR, is_reserved_name, is_system_actor};

/// Where the API listens, unless configured: this machine alone.
pub const DEFAULT_LISTEN: &str = "127.0.0.1:7400";
/// Working memory of a batch, unless configured: with two slots a node stays under a gigabyte.
pub const DEFAULT_BATCH_MEMORY_BYTES: u64 = 256 << 20;
/// Room for about a million partitions.
const POLL_CACHE_BYTES: usize = 32 << 20;
/// Less working memory than this is no use to a batch: readers and writers hold whole row groups.
pub const MIN_BATCH_MEMORY_BYTES: u64 = 16 << 20;
/// More slots than this is a slip of the keyboard.
pub const MAX_SLOTS: usize = 1024;
/// The version of this program.
pub const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");
/// A tombstone outlives every request under way; shorter than this is for tests.
pub const MAX_TOMBSTONE_SECONDS: u64 = 24 * 60 * 60;

/// How a node is run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// What people call this node.
    pub name: Option<String>,
    /// Where the API listens; port 0: any free port.
    pub listen: SocketAddr,
    /// How callers reach it.
    pub api: Listening,
    /// The folder of ledger and node files, absolute.
    pub data_dir: String,
    /// Batches and final work at once.
    pub slots: usize,
    /// How many batches of small tables run beside the slots. Unless it is 0, their other steps do so too.
    pub small_tables: usize,
    /// How long a job waits for an outage before it fails. Only the node of a single command, such as `skein copy`, has a limit.
    pub outage_patience_millis: Option<u64>,
    /// Most working memory of a batch, bytes.
    pub batch_memory_bytes: u64,
    /// Whether the data plane can run a stage that packs files. Only test doubles cannot.
    pub packs_files: bool,
    /// The sizes of pages and batches. Only tests change them; no file says it.
    pub granularity: Granularity,
    /// Memory for the partitions of followed tables between their polls.
    pub poll_cache_bytes: usize,
    /// How long a tombstone stands.
    pub tombstone_millis: u64,
    /// Where data lives.
    pub connections: Connections,
    /// Who may use which tables, for the connections that say so.
    pub connection_rules: BTreeMap<ConnectionName, ConnectionRules>,
    /// Who may call, besides the holder of the node's own token file.
    pub tokens: Vec<NamedToken>,
    /// Programs that may call in people's names.
    pub portals: Vec<Portal>,
    /// The keys of keyed hashes, by name.
    pub masking_keys: BTreeMap<String, MaskingKey>,
    /// The identity provider at which people sign in.
    pub sign_in: Option<SignInConfig>,
    /// Chats and mailboxes that are told what needs a person.
    pub messages: Option<MessagesConfig>,
    /// Most batches at once over the whole fleet that read from, or write to, a connection.
    pub connection_limits: BTreeMap<ConnectionName, u32>,
    /// The bytes a second that one batch may read from a source.
    pub batch_read_rates: BTreeMap<ConnectionName, u64>,
    /// How it takes part in a fleet; none: it is alone.
    pub fleet: Option<FleetConfig>,
    /// How the fleet grows and shrinks; none: it keeps its size.
    pub scaling: Option<ScalingConfig>,
    /// Whom the node tells when something needs a person.
    pub alerts: Option<AlertConfig>,
    /// The proxy of calls to chats, the identity provider and other services outside.
    pub outgoing_proxy: Option<skein_node_cluster::host::Proxy>,
    /// Whether people and models may get values of rows.
    pub row_samples: bool,
    /// The data catalogs that are told of migrations.
    pub data_catalogs: Vec<DataCatalog>,
    /// How the agent works.
    pub agent: AgentConfig,
    /// Which invariants it checks.
    pub checks: Checks,
    /// Where the data plane decodes files.
    pub isolation: Isolation,
    /// How its ledger is kept; no file says it.
    pub ledger: LedgerConfig,
    /// The version of the program that runs the node, as the fleet sees it; no file says it.
    pub version: String,
    /// The newest format that it says it reads; no file says it.
    pub reads: Format,
}

/// A token of a person or program. The token itself is nowhere in the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedToken {
    /// Stands in histories.
    pub name: String,
    /// SHA-256 of the token.
    pub sha256: Hash256,
    /// What it allows.
    pub rights: Rights,
}

/// Which invariants a node checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Checks {
    /// Nothing is checked.
    Off,
    /// What each ledger entry has changed.
    #[default]
    Entries,
    /// Also the whole state every 4,096 entries, while the ledger waits.
    Full,
}

/// Where foreign files are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Isolation {
    /// In worker processes, so a crash fails only one batch.
    #[default]
    Process,
    /// In the node's own process. Use it only where the node may not start processes.
    None,
}

impl Config {
    /// The secrets of all connections and of the coding agent, which are removed from problems and log lines.
    #[must_use]
    pub fn secrets(&self) -> Secrets {
        let of_agent = self.agent.coding.iter().flat_map(CodingCommand::secrets);
        Secrets::new(self.connections.values().flat_map(Connection::secrets).chain(of_agent))
    }

    /// A configuration without connections, for a data plane that needs none: two slots, any free port, plain HTTP.
    #[must_use]
    pub fn for_tests() -> Self {
        let usual = decode::parse("node: {dataDir: /nowhere}", 2, &|_| Err(String::new())).expect("it is valid");
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            api: Listening::default(),
            small_tables: 0,
            packs_files: false,
            granularity: Granularity::TINY,
            agent: AgentConfig::default(),
            ..usual
        }
    }

    /// What is allowed and yet worth a second look.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if !self.listen.ip().is_loopback() && self.api.tls.is_none() {
            let listen = self.listen;
            warnings
                .push(format!("node.tls: calls to {listen} are not encrypted: let nobody but the proxies reach it"));
        }
        if self.connections.is_empty() {
            warnings.push("connections: there are none, so no policy can be applied".to_owned());
        }
        for (name, connection) in &self.connections {
            if connection.forge().is_some() && self.rules_of(name).access.is_none() {
                warnings
                    .push(format!("connections.{name}: it has no `access` rules, so no policy may name a repository"));
            }
        }
        warnings.extend(self.open_connections(false));
        warnings
    }

    /// The rules of a connection; those that allow everything if it has none.
    #[must_use]
    pub fn rules_of(&self, connection: &ConnectionName) -> &ConnectionRules {
        static NONE: ConnectionRules = ConnectionRules { access: None, approval: None, cutover: None };
        self.connection_rules.get(connection).unwrap_or(&NONE)
    }

    /// A warning if there are teams and some connections have no access rules. `has_team_tokens` tells of the ledger's tokens.
    #[must_use]
    pub fn open_connections(&self, has_team_tokens: bool) -> Option<String> {
        let mut groups = self
            .portals
            .iter()
            .flat_map(|portal| &portal.groups)
            .chain(self.sign_in.iter().flat_map(|sign_in| &sign_in.trust.groups));
        let has_teams = has_team_tokens
            || self.tokens.iter().any(|token| token.rights.teams.is_some())
            || self.connection_rules.values().any(ConnectionRules::names_teams)
            || self.masking_keys.values().any(|key| key.teams.is_some())
            || groups.any(GroupRule::is_for_teams);
        // A witness or Spark is asked only about tables that the source's rules allow.
        let has_tables = self.connections.iter().filter(|(_, connection)| connection.has_tables());
        let open: Vec<&str> = has_tables
            .filter(|(name, _)| self.rules_of(name).access.is_none())
            .map(|(name, _)| name.0.as_str())
            .collect();
        (has_teams && !open.is_empty()).then(|| {
            format!(
                "connections without `access` rules ({}): all teams share them, so every team can copy all of their tables, and write those that need no approval; see `skein docs access`",
                open.join(", ")
            )
        })
    }
}
