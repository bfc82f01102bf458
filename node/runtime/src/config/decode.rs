//! From YAML to [`Config`]: section by section, so that every error names its place.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_yaml_ng::{Mapping, Value};
use skein_decisions::machine::publishing::{TOMBSTONE_MILLIS, tombstone_millis};
use skein_model::connection::{Connection, Connections, is_object};
use skein_model::ids::ConnectionName;
use skein_node_cluster::ledger::LedgerConfig;
use skein_policy::KeyLines;
use skein_wire::Format;

use super::connections::connections;
use super::engine::engine;
use super::fleet::{address, fleet, is_machine_name};
use super::listening::{Given, listening};
use super::outside::alerts::alerts;
use super::outside::data_catalogs::data_catalogs;
use super::outside::messages::messages;
use super::outside::sign_in::sign_in;
use super::outside::{check_proxy, public_url};
use super::portals::portals;
use super::reference::{Lookup, Reference, resolve};
use super::scaling::scaling;
pub(super) use super::sections::section;
use super::tokens::tokens;
use super::{
    Config, ConfigError, DEFAULT_BATCH_MEMORY_BYTES, DEFAULT_LISTEN, MAX_SLOTS, MAX_TOMBSTONE_SECONDS,
    MIN_BATCH_MEMORY_BYTES, PROGRAM_VERSION,
};
use super::{ConfigErrors, Undecoded};
use crate::checks::Checks;

/// Most characters of a connection's or token's name.
const MAX_NAME_CHARS: usize = 63;
/// The comments here, and the doc comments of all keys, become `docs/reference/configuration.md`.
const SECTIONS: [&str; 15] = [
    // The node's own settings. This is the only required section.
    "node",
    // The sources and targets that policies can name. Every node needs the same connections. Each has a `kind`, the
    // keys of that kind, and optionally the following rules.
    "connections",
    // Fixed tokens, in addition to the administrator's in `dataDir` and those of `skein token create`.
    "tokens",
    // Programs such as Backstage that sign people in, and call the API in their names.
    "portals",
    // The secrets of `keyedHash` masks, by name. Every node needs the same keys.
    "maskingKeys",
    // Single sign-on with an OpenID Connect provider. It needs `node.publicUrl`.
    "signIn",
    // Notifications for people, by chat or e-mail. They need `node.publicUrl`.
    "messages",
    // Limits on the load of the whole fleet on each connection. Set them on every node.
    "limits",
    // Lets the node found or join a fleet. Give all nodes the same `voters`, `sessionSeconds` and `stableSeconds`.
    "fleet",
    // Adds machines while work waits, and removes them afterwards. Every node needs the same section.
    "scaling",
    // A webhook that is called when an incident begins and ends. Any node may lead, so every node needs the section.
    "alerts",
    // The agent, which proposes fixes and rules.
    "agent",
    // The data catalogs that receive lineage.
    "dataCatalogs",
    // The node's checks of its own ledger.
    "checks",
    // How source files are decoded.
    "engine",
];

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
    /// Whether Skein shows sample rows, and quotes values in errors and evidence; by default `true`. `false` also
    /// overrides `agent.model.sampleRows`. Set it on every node.
    row_samples: Option<bool>,
    /// The IP address and port of the API and the console; by default `127.0.0.1:7400`. Port 0 means any free port.
    listen: Option<String>,
    /// The folder of the ledger, the certificates and the administrator's `token`. It is required.
    data_dir: Option<String>,
    /// How many batches and validations run at once, from 1 to 1024; by default one for each core. The last batches of a
    /// stage may use as many threads.
    slots: Option<usize>,
    /// How many steps of tables up to 4 MiB run beside the slots, from 0 to 255. By default it is eight for each core,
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
    /// `entries`, the default, checks what each ledger entry has changed. `full` also checks the whole state every
    /// 4,096 entries, while the ledger waits. `off` checks nothing.
    invariants: Option<String>,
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
    let lines = KeyLines::of(text);
    let odd_space = skein_policy::no_break_space(text).map(|fault| ConfigError {
        line: Some(fault.line),
        ..ConfigError::new("the file", fault.message, fault.hint.unwrap_or_default())
    });
    let written: Value = skein_policy::read_yaml(text).map_err(|error| {
        if let Some(cause) = &odd_space {
            return vec![cause.clone()];
        }
        let next = "correct the YAML at that place";
        vec![match &lines {
            Err(fault) => ConfigError {
                line: Some(fault.line),
                ..ConfigError::new("the file", &fault.message, fault.hint.as_deref().unwrap_or(next))
            },
            Ok(_) => ConfigError::new("the file", error.to_string(), next),
        }]
    })?;
    let (mut value, mut unresolved) = (written.clone(), ConfigErrors::default());
    resolve(&mut value, "", lookup, &mut unresolved);
    loop {
        let mut errors = match decode(value.clone(), slots, lookup, unresolved.clone()) {
            Ok(config) => return Ok(config),
            Err(errors) => errors,
        };
        // Only its key tells whether a reference stands for a string.
        if errors
            .iter()
            .any(|error| error.undecoded == Some(Undecoded::FoundString) && retype(&mut value, &written, &error.at))
        {
            continue;
        }
        // A key that could not be decoded was left out, and further errors about it would be false.
        let mut undecoded = BTreeSet::new();
        errors.retain(|error| undecoded.insert(error.at.clone()) || error.undecoded.is_none());
        errors.iter_mut().for_each(|error| error.line = lines.as_ref().ok().and_then(|lines| lines.line(&error.at)));
        return Err(odd_space.into_iter().chain(errors).collect());
    }
}

/// Makes a number or a boolean of the string at `path`, if a reference has given it; false if there is none.
fn retype(value: &mut Value, written: &Value, path: &str) -> bool {
    let steps = || path.split(['.', '[', ']']).filter(|step| !step.is_empty());
    let written = steps()
        .try_fold(written, |value, step| step.parse::<usize>().map_or(value.get(step), |index| value.get(index)));
    let found = steps().try_fold(value, |value, step| match step.parse::<usize>() {
        Ok(index) => value.get_mut(index),
        Err(_) => value.get_mut(step),
    });
    let Some(found) = found.filter(|_| written.and_then(Value::as_str).is_some_and(|text| text.contains("${"))) else {
        return false;
    };
    match found.as_str().map(skein_policy::read_yaml) {
        Some(Ok(plain @ (Value::Number(_) | Value::Bool(_)))) => *found = plain,
        _ => return false,
    }
    true
}

fn decode(
    value: Value,
    slots: usize,
    lookup: Lookup<'_>,
    mut errors: ConfigErrors,
) -> Result<Config, Vec<ConfigError>> {
    let Value::Mapping(mut root) = value else {
        errors.add("the file", "it holds no mapping", "begin with `node:`");
        return Err(errors.0);
    };
    check_sections(&root, &mut errors);
    let node: NodeSection = section(root.remove("node"), "node", &mut errors).unwrap_or_default();
    let (connections, connection_rules) = connections(root.remove("connections"), lookup, &mut errors);
    let tokens = tokens(root.remove("tokens"), &mut errors);
    let limits = limits(root.remove("limits"), &connections, &mut errors);
    let fleet = fleet(root.remove("fleet"), &mut errors);
    let alerts = alerts(root.remove("alerts"), lookup, &mut errors);
    let checks = checks(root.remove("checks"), &mut errors);
    let engine = engine(root.remove("engine"), &mut errors);
    let listen = address("node.listen", node.listen.as_deref(), DEFAULT_LISTEN, &mut errors);
    let given = Given { tls: node.tls, names: node.names, proxies: node.proxies };
    let public_url = public_url(node.public_url, &mut errors);
    let mut config = Config {
        name: node.name.inspect(|name| check_node_name(name, &mut errors)),
        listen,
        api: listening(given, listen, &mut errors),
        data_dir: data_dir(node.data_dir, &mut errors),
        slots: slots_within(node.slots, slots, &mut errors),
        // An operator who sets the slots has counted the processes.
        small_tables: node
            .small_tables
            .map_or(if node.slots.is_some() { 0 } else { SMALL_TABLES_PER_SLOT * slots }, usize::from),
        outage_patience_millis: None,
        packs_files: true,
        granularity: skein_model::pages::Granularity::NORMAL,
        poll_cache_bytes: super::POLL_CACHE_BYTES,
        batch_memory_bytes: batch_memory(node.batch_memory.as_ref(), &mut errors),
        tombstone_millis: tombstone(node.tombstone_seconds, &connections, &mut errors),
        outgoing_proxy: node.outgoing_proxy.inspect(|proxy| check_proxy(proxy, &mut errors)),
        row_samples: node.row_samples.unwrap_or(true),
        data_catalogs: data_catalogs(root.remove("dataCatalogs"), &connections, lookup, &mut errors),
        connections,
        connection_rules,
        tokens,
        portals: portals(root.remove("portals"), &mut errors),
        masking_keys: super::masking::masking_keys(root.remove("maskingKeys"), &mut errors),
        sign_in: sign_in(root.remove("signIn"), public_url.as_deref(), lookup, &mut errors),
        messages: messages(root.remove("messages"), public_url.as_deref(), lookup, &mut errors),
        connection_limits: limits.batches,
        batch_read_rates: limits.batch_read_rates,
        fleet,
        scaling: None,
        alerts,
        agent: super::outside::agent::agent(root.remove("agent"), lookup, &mut errors),
        checks,
        engine,
        ledger: LedgerConfig::default(),
        version: PROGRAM_VERSION.to_owned(),
        reads: Format::NEWEST,
    };
    if let Some(model) = &mut config.agent.model {
        model.sends_rows &= config.row_samples;
    }
    config.scaling = scaling(root.remove("scaling"), &config, &mut errors);
    if errors.0.is_empty() { Ok(config) } else { Err(errors.0) }
}

/// Reports the keys of the file that are not sections, and a missing section `node`.
fn check_sections(root: &Mapping, errors: &mut ConfigErrors) {
    for key in root.keys().map(|key| key.as_str().unwrap_or("a key that is not a text")) {
        if !SECTIONS.contains(&key) {
            let [others @ .., last] = SECTIONS;
            errors.add(key, "there is no such section", format!("write {} or {last}", others.join(", ")));
        }
    }
    if !root.contains_key("node") {
        errors.add("node", "the section is missing", "write `node: {dataDir: /absolute/folder}`");
    }
}

/// The limits of each connection.
struct ConnectionLimits {
    batches: BTreeMap<ConnectionName, u32>,
    batch_read_rates: BTreeMap<ConnectionName, u64>,
}

/// A rate is divided among the batches that the whole fleet may run at once, so nodes need not agree on anything else.
fn limits(value: Option<Value>, connections: &Connections, errors: &mut ConfigErrors) -> ConnectionLimits {
    /// A batch decodes faster than this, so it uses up such a share.
    const USUAL_SHARE: u64 = 16 << 20;
    const LEAST_RATE: u64 = 64 << 10;
    let LimitsSection { connections: mut limits, bytes_per_second } =
        section(value, "limits", errors).unwrap_or_default();
    for (name, most) in &limits {
        let at = format!("limits.connections.{name}");
        if !connections.contains_key(name) {
            errors.add(&at, "there is no such connection", "name one of the section connections");
        }
        if *most == 0 {
            errors.add(&at, "nothing could ever be read or written", "write 1 or more");
        }
    }
    let mut batch_read_rates = BTreeMap::new();
    for (name, rate) in bytes_per_second {
        let at = format!("limits.bytesPerSecond.{name}");
        if !connections.contains_key(&name) {
            errors.add(&at, "there is no such connection", "name one of the section connections");
        }
        let Some(rate) = rate.value().filter(|rate| *rate >= LEAST_RATE) else {
            errors.add(&at, "it is not a size of at least 64KiB", "write, for example, 200MiB");
            continue;
        };
        let batches =
            limits.entry(name.clone()).or_insert(u32::try_from(rate.div_ceil(USUAL_SHARE)).unwrap_or(u32::MAX));
        batch_read_rates.insert(name, rate.div_ceil(u64::from(*batches).max(1)));
    }
    ConnectionLimits { batches: limits, batch_read_rates }
}

/// `checks: {invariants: full}`.
fn checks(value: Option<Value>, errors: &mut ConfigErrors) -> Checks {
    let ChecksSection { invariants } = section(value, "checks", errors).unwrap_or_default();
    let Some(named) = invariants else { return Checks::default() };
    Checks::named(&named).unwrap_or_else(|| {
        let why = format!("{named:?} is not a level");
        errors.add("checks.invariants", why, "write off, entries or full");
        Checks::default()
    })
}

pub(super) fn check_absolute(at: &str, path: &str, errors: &mut ConfigErrors) {
    let of_data = ["warehouse", "tablesAt", "description", "].to"].iter().any(|key| at.ends_with(key))
        || at.contains("allowedRoots");
    let place = of_data && is_object(path);
    if of_data && !place && path.contains("://") {
        let next =
            "write /…, hdfs://NAME/…, s3://BUCKET/…, gs://BUCKET/… or abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/…";
        errors.add(at, format!("{path:?} is not a supported kind of location"), next);
    } else if !path.starts_with('/') && !place {
        errors.add(at, format!("{path:?} is not an absolute path"), "write it from the root: /…");
    } else if path.split('/').any(|part| part == "..") {
        errors.add(at, format!("{path:?} goes up with `..`"), "write the path without `..`");
    }
}

pub(super) fn plain_name(name: &str) -> Result<(), String> {
    let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_';
    if name.is_empty() || name.len() > MAX_NAME_CHARS || !name.chars().all(plain) {
        return Err(format!(
            "{name:?} is not a name: lower-case letters, digits, `-` and `_`, at most {MAX_NAME_CHARS}"
        ));
    }
    Ok(())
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
            check_absolute("node.dataDir", &path, errors);
            path
        }
        None => {
            errors.add("node.dataDir", "it is missing", "write an absolute folder for ledger and token");
            String::new()
        }
    }
}

fn slots_within(given: Option<usize>, default: usize, errors: &mut ConfigErrors) -> usize {
    let slots = given.unwrap_or(default);
    if slots == 0 || slots > MAX_SLOTS {
        let next = format!("write a number from 1 to {MAX_SLOTS}; usual is one for each core");
        errors.add("node.slots", format!("{slots} slots are not possible"), next);
    }
    slots
}

impl Bytes {
    fn value(&self) -> Option<u64> {
        match self {
            Self::Number(bytes) => Some(*bytes),
            Self::Text(text) => size(text),
        }
    }
}

fn batch_memory(given: Option<&Bytes>, errors: &mut ConfigErrors) -> u64 {
    match given.map_or(Some(DEFAULT_BATCH_MEMORY_BYTES), Bytes::value) {
        Some(bytes) if bytes >= MIN_BATCH_MEMORY_BYTES => bytes,
        found => {
            let why = found.map_or("it is not a size".to_owned(), |bytes| format!("{bytes} bytes are too few"));
            let next = format!("write a size of at least {}MiB, for example 256MiB", MIN_BATCH_MEMORY_BYTES >> 20);
            errors.add("node.batchMemory", why, next);
            DEFAULT_BATCH_MEMORY_BYTES
        }
    }
}

/// A whole number with KiB, MiB or GiB.
fn size(text: &str) -> Option<u64> {
    let text = text.trim();
    let (digits, shift) = [("KiB", 10), ("MiB", 20), ("GiB", 30)]
        .into_iter()
        .find_map(|(unit, shift)| text.strip_suffix(unit).map(|digits| (digits, shift)))
        .unwrap_or((text, 0));
    digits.trim().parse::<u64>().ok()?.checked_mul(1 << shift)
}

/// How long a withdrawn name is kept: longer where a metastore may be waited for longer.
fn tombstone(seconds: Option<u64>, connections: &Connections, errors: &mut ConfigErrors) -> u64 {
    let call_seconds = |connection: &Connection| match connection {
        Connection::Iceberg(target) => target.hive.as_ref().map(|hive| hive.call_seconds),
        _ => None,
    };
    match seconds {
        None => {
            let longest = connections.values().filter_map(call_seconds).max().map(tombstone_millis);
            longest.unwrap_or_default().max(TOMBSTONE_MILLIS)
        }
        Some(seconds) if seconds <= MAX_TOMBSTONE_SECONDS => seconds * 1000,
        Some(seconds) => {
            let why = format!("{seconds} seconds are too long");
            let next = format!("write at most {MAX_TOMBSTONE_SECONDS}; 300 are usual");
            errors.add("node.tombstoneSeconds", why, next);
            TOMBSTONE_MILLIS
        }
    }
}
