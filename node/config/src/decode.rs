//! From YAML to [`Config`]: first the types of all keys, then the meaning of each section.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};
use skein_decisions::machine::publishing::{TOMBSTONE_MILLIS, tombstone_millis};
use skein_model::connection::{Connection, Connections};
use skein_model::ids::ConnectionName;
use skein_node_cluster::ledger::LedgerConfig;
use skein_policy::{MAX_NAME_CHARS, YamlDocument, bytes_of, no_break_space, size_text};
use skein_wire::Format;

use super::connections::connections;
use super::fleet::{FleetSection, address, fleet, is_machine_name};
use super::listening::listening;
use super::masking::{KeySection, masking_keys};
use super::outside::agent::{AgentSection, agent};
use super::outside::alerts::{AlertSection, alerts};
use super::outside::data_catalogs::{CatalogSection, data_catalogs};
use super::outside::messages::{MessagesSection, messages};
use super::outside::sign_in::{SignInSection, sign_in};
use super::outside::{check_proxy, public_url};
use super::portals::{PortalSection, portals};
use super::reference::{Lookup, Reference, resolve};
use super::scaling::{ScalingSection, scaling};
use super::section::section;
use super::tokens::{TokenSection, tokens};
use super::{
    Checks, Config, ConfigError, ConfigErrors, DEFAULT_BATCH_MEMORY_BYTES, DEFAULT_LISTEN, Isolation, MAX_SLOTS,
    MAX_TOMBSTONE_SECONDS, MIN_BATCH_MEMORY_BYTES, PROGRAM_VERSION,
};

/// The doc comments of all keys become `docs/reference/configuration.md`. An item of a list is an `Option` so that a wrong
/// one can be left out, and the others checked.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
struct Sections {
    /// The node's own settings. This is the only required section.
    node: NodeSection,
    /// The sources and targets that policies can name. Every node needs the same connections. Each has a `kind`, the
    /// keys of that kind, and optionally the following rules.
    connections: BTreeMap<String, Value>,
    /// Fixed tokens, in addition to the administrator's in `dataDir` and those of `skein token create`.
    tokens: Vec<Option<TokenSection>>,
    /// Programs such as Backstage that sign people in, and call the API in their names.
    portals: Vec<Option<PortalSection>>,
    /// The secrets of `keyedHash` masks, by name. Every node needs the same keys.
    masking_keys: BTreeMap<String, Option<KeySection>>,
    /// Single sign-on with an OpenID Connect provider. It needs `node.publicUrl`.
    sign_in: Option<SignInSection>,
    /// Notifications for people, by chat or e-mail. They need `node.publicUrl`.
    messages: Option<MessagesSection>,
    /// Limits on the load of the whole fleet on each connection. Set them on every node.
    limits: LimitsSection,
    /// Lets the node found or join a fleet. Give all nodes the same `voters`, `sessionSeconds` and `stableSeconds`.
    fleet: Option<FleetSection>,
    /// Adds machines while work waits, and removes them afterwards. Every node needs the same section.
    scaling: Option<ScalingSection>,
    /// A webhook that is called when an incident begins and ends. Any node may lead, so every node needs the section.
    alerts: Option<AlertSection>,
    /// The agent, which proposes fixes and rules.
    agent: AgentSection,
    /// The data catalogs that receive lineage.
    data_catalogs: Vec<Option<CatalogSection>>,
    /// The node's checks of its own ledger.
    checks: ChecksSection,
    /// How source files are decoded.
    engine: EngineSection,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct NodeSection {
    /// The node's name in pages, commands and messages: up to 63 letters, digits and `-_.`, but not only digits. By default, the
    /// first part of `fleet.machine`, of the name in `fleet.advertise`, or of the host name.
    name: Option<String>,
    /// The URL at which people open the console.
    public_url: Option<String>,
    /// A proxy for HTTPS calls to chats, the identity provider, webhooks, models and data catalogs. Object stores and
    /// Iceberg catalogs follow `HTTPS_PROXY` instead.
    outgoing_proxy: Option<skein_node_cluster::host::Proxy>,
    /// Whether Skein shows sample rows; by default `true`. `false` also
    /// overrides `agent.model.sampleRows`. Set it on every node.
    row_samples: Option<bool>,
    /// The IP address and port of the API and the console; by default `127.0.0.1:7400`. Port 0 means any free port.
    listen: Option<String>,
    /// The folder of the ledger, the certificates and the administrator's `token`. It is required.
    data_dir: Option<String>,
    /// How many batches and validations run at once, from 1 to 1024; by default one for each core. The last batches of a
    /// stage may use as many threads.
    slots: Option<usize>,
    /// How many batches of tables up to 4 MiB run beside the slots, from 0 to 255. By default it is eight for each core,
    /// or 0 if `slots` is set.
    small_tables: Option<u8>,
    /// The most working memory of a batch, at least 16MiB; by default 256MiB.
    batch_memory: Option<Bytes>,
    /// How long an empty table holds a rolled-back name, so that a delayed commit fails. It is at most a day, and 300
    /// by default.
    tombstone_seconds: Option<u64>,
    /// The API's certificate; by default the fleet's authority signs one. `off` allows plain HTTP, but only on loopback
    /// or with `proxies`.
    tls: Option<Value>,
    /// Further host names for the certificate that the fleet's authority signs.
    #[serde(default)]
    names: Vec<String>,
    /// The addresses of reverse proxies whose `X-Forwarded-For` is trusted.
    #[serde(default)]
    proxies: Vec<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
struct LimitsSection {
    /// The most batches that use a connection at once, such as `{ legacy: 8 }`. Nodes that start work at the same
    /// moment may briefly exceed it.
    connections: BTreeMap<ConnectionName, u32>,
    /// The read rate of a source, such as `{ legacy: 200MiB }`, at least 64KiB. It is divided equally among the batches
    /// that `connections` allows, even while fewer run. Without that limit, the source gets one batch for each 16 MiB
    /// of the rate. Listings and the reads of planning do not count.
    bytes_per_second: BTreeMap<ConnectionName, Bytes>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct ChecksSection {
    /// The extent of the checks; by default `entries`.
    invariants: Option<Checks>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct EngineSection {
    /// Where files are decoded; by default `process`.
    isolation: Option<Isolation>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Bytes {
    Number(u64),
    Text(String),
}

/// A small table mostly waits for its store and for the ledger.
const SMALL_TABLES_PER_SLOT: usize = 8;

/// Reads a configuration. `slots` is what a node has unless configured otherwise; `lookup` tells what a reference
/// stands for.
///
/// # Errors
/// Everything that is wrong with it; never empty.
pub fn parse(
    text: &str,
    slots: usize,
    lookup: &dyn Fn(&Reference) -> Result<String, String>,
) -> Result<Config, Vec<ConfigError>> {
    let mut errors = ConfigErrors::default();
    match YamlDocument::read(text) {
        Err(fault) => errors.found.push(ConfigError::of_syntax(fault)),
        Ok(document) => {
            let config = decode(document.value(), slots, lookup, &mut errors);
            if let Some(config) = config.filter(|_| errors.found.is_empty()) {
                return Ok(config);
            }
            errors.found.iter_mut().for_each(|error| error.line = document.line(&error.at));
            errors.found.sort_by_key(|error| error.line);
        }
    }
    Err(no_break_space(text).map(ConfigError::of_syntax).into_iter().chain(errors.found).collect())
}

fn decode(mut value: Value, slots: usize, lookup: Lookup<'_>, errors: &mut ConfigErrors) -> Option<Config> {
    resolve(&mut value, "", lookup, errors);
    // An empty section is a fleet with the defaults. Without the section the node is alone.
    if let Some(fleet @ Value::Null) = value.get_mut("fleet") {
        *fleet = Map::new().into();
    }
    let given: Sections = section(value, "", errors)?;
    let node = given.node;
    let (connections, connection_rules) = connections(given.connections, lookup, errors);
    let limits = limits(given.limits, &connections, errors);
    let listen = address("node.listen", node.listen.as_deref(), DEFAULT_LISTEN, errors);
    let public_url = public_url(node.public_url, errors);
    let mut config = Config {
        name: node.name.inspect(|name| check_node_name(name, errors)),
        listen,
        api: listening(node.tls, node.names, &node.proxies, listen, errors),
        data_dir: data_dir(node.data_dir, errors),
        slots: errors.within("node.slots", node.slots, 1..=MAX_SLOTS).unwrap_or(slots),
        // An operator who sets the slots has counted the processes.
        small_tables: node
            .small_tables
            .map_or(if node.slots.is_some() { 0 } else { SMALL_TABLES_PER_SLOT * slots }, usize::from),
        outage_patience_millis: None,
        packs_files: true,
        granularity: skein_model::pages::Granularity::NORMAL,
        poll_cache_bytes: super::POLL_CACHE_BYTES,
        batch_memory_bytes: node
            .batch_memory
            .and_then(|given| size("node.batchMemory", &given, MIN_BATCH_MEMORY_BYTES, errors))
            .unwrap_or(DEFAULT_BATCH_MEMORY_BYTES),
        tombstone_millis: tombstone(node.tombstone_seconds, &connections, errors),
        outgoing_proxy: node.outgoing_proxy.inspect(|proxy| check_proxy(proxy, errors)),
        row_samples: node.row_samples.unwrap_or(true),
        agent: agent(given.agent, &connections, lookup, errors),
        data_catalogs: data_catalogs(given.data_catalogs, &connections, lookup, errors),
        connections,
        connection_rules,
        tokens: tokens(given.tokens, errors),
        portals: portals(given.portals, errors),
        masking_keys: masking_keys(given.masking_keys, errors),
        sign_in: given.sign_in.map(|given| sign_in(given, public_url.as_deref(), lookup, errors)),
        messages: given.messages.map(|given| messages(given, public_url.as_deref(), lookup, errors)),
        connection_limits: limits.batches,
        batch_read_rates: limits.batch_read_rates,
        fleet: given.fleet.map(|given| fleet(given, errors)),
        scaling: None,
        alerts: given.alerts.and_then(|given| alerts(given, lookup, errors)),
        checks: given.checks.invariants.unwrap_or_default(),
        isolation: given.engine.isolation.unwrap_or_default(),
        ledger: LedgerConfig::default(),
        version: PROGRAM_VERSION.to_owned(),
        reads: Format::NEWEST,
    };
    if let Some(model) = &mut config.agent.model {
        model.sends_rows &= config.row_samples;
    }
    config.scaling = given.scaling.map(|given| scaling(given, &config, errors));
    Some(config)
}

/// The limits of each connection.
struct ConnectionLimits {
    batches: BTreeMap<ConnectionName, u32>,
    batch_read_rates: BTreeMap<ConnectionName, u64>,
}

/// A rate is divided among the batches that the whole fleet may run at once, so nodes need not agree on anything else.
fn limits(given: LimitsSection, connections: &Connections, errors: &mut ConfigErrors) -> ConnectionLimits {
    /// A batch decodes faster than this, so it uses up such a share.
    const USUAL_SHARE: u64 = 16 << 20;
    const LEAST_RATE: u64 = 64 << 10;
    let LimitsSection { connections: mut limits, bytes_per_second } = given;
    for (name, most) in &limits {
        let at = format!("limits.connections.{name}");
        errors.check_connection(&at, name, connections);
        if *most == 0 {
            errors.add(&at, "nothing could ever be read or written", "write 1 or more");
        }
    }
    let mut batch_read_rates = BTreeMap::new();
    for (name, rate) in bytes_per_second {
        let at = format!("limits.bytesPerSecond.{name}");
        errors.check_connection(&at, &name, connections);
        let Some(rate) = size(&at, &rate, LEAST_RATE, errors) else { continue };
        let batches =
            limits.entry(name.clone()).or_insert(u32::try_from(rate.div_ceil(USUAL_SHARE)).unwrap_or(u32::MAX));
        batch_read_rates.insert(name, rate.div_ceil(u64::from(*batches).max(1)));
    }
    ConnectionLimits { batches: limits, batch_read_rates }
}

/// Commands take a node's name or its number, so a name must not be a number.
fn check_node_name(name: &str, errors: &mut ConfigErrors) {
    let is_plain = is_machine_name(name) && name.len() <= MAX_NAME_CHARS && !name.contains([':', '/']);
    if !is_plain || name.bytes().all(|byte| byte.is_ascii_digit()) {
        let why = format!("{name:?} is not a name: up to {MAX_NAME_CHARS} letters, digits and -_., not only digits");
        errors.add("node.name", why, "for example `skein-1`");
    }
}

fn data_dir(path: Option<String>, errors: &mut ConfigErrors) -> String {
    match path {
        Some(path) => {
            errors.check_absolute("node.dataDir", &path);
            path
        }
        None => {
            errors.add("node.dataDir", "it is missing", "write an absolute folder for ledger and token");
            String::new()
        }
    }
}

/// Returns the bytes of a size of at least `least`, and reports anything else.
fn size(at: &str, given: &Bytes, least: u64, errors: &mut ConfigErrors) -> Option<u64> {
    let bytes = match given {
        Bytes::Number(bytes) => Some(*bytes),
        Bytes::Text(text) => bytes_of(text.trim()).or(text.trim().parse().ok()),
    };
    let bytes = bytes.filter(|bytes| *bytes >= least);
    if bytes.is_none() {
        errors.add(at, format!("it is not a size of at least {}", size_text(least)), "write, for example, 256MiB");
    }
    bytes
}

/// How long a withdrawn name is kept: longer where a metastore may be waited for longer.
fn tombstone(seconds: Option<u64>, connections: &Connections, errors: &mut ConfigErrors) -> u64 {
    let call_seconds = |connection: &Connection| match connection {
        Connection::Iceberg(target) => target.hive.as_ref().map(|hive| hive.call_seconds),
        _ => None,
    };
    let longest = connections.values().filter_map(call_seconds).max().map(tombstone_millis);
    let given = errors.within("node.tombstoneSeconds", seconds, 0..=MAX_TOMBSTONE_SECONDS);
    given.map_or(longest.unwrap_or_default().max(TOMBSTONE_MILLIS), |seconds| seconds * 1000)
}
