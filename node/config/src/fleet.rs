//! The section `fleet`: how a node takes part in one.

use std::net::SocketAddr;

use serde::Deserialize;
use skein_node_cluster::fabric::Address;

use super::ConfigErrors;

/// Where the node-to-node endpoint listens, unless configured: this machine alone.
pub const DEFAULT_FLEET_LISTEN: &str = "127.0.0.1:7401";
/// A node that is silent for so long loses its work to others, unless configured.
const DEFAULT_SESSION_SECONDS: u64 = 5;
/// Longer sessions than this leave work of dead nodes undone for too long.
const MAX_SESSION_SECONDS: u64 = 300;
/// A node must have been alive for so long before it votes, unless configured.
const DEFAULT_STABLE_SECONDS: u64 = 10;
/// A day is more patience than any fleet needs.
const MAX_STABLE_SECONDS: u64 = 24 * 60 * 60;
/// Most voters, unless configured: two of five may die at once.
const DEFAULT_VOTERS: usize = 5;
/// How long a stopping node waits for its running work, unless configured.
const DEFAULT_DRAIN_SECONDS: u64 = 30;
const MAX_DRAIN_SECONDS: u64 = 3600;
/// Room for a pod's name and its UID.
const MAX_MACHINE_CHARS: usize = 300;
/// Longest name of a zone.
const MAX_ZONE_CHARS: usize = 63;

/// How a node takes part in a fleet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FleetConfig {
    /// Where the node-to-node endpoint listens (UDP); port 0: any free port.
    pub listen: SocketAddr,
    /// Where others reach it, if that is another address.
    pub advertise: Option<Address>,
    /// The address of `--join`, where a member also looks for its fleet.
    pub seed: Option<Address>,
    /// What it shares with the nodes that fail together with it: a rack, a data centre.
    pub zone: String,
    /// Most voters of the ledger: 1, 3 or 5.
    pub voters: usize,
    /// Whether this node sends the authority's key to voters, and accepts it.
    pub share_authority_key: bool,
    /// A node that is silent for so long loses its work to others.
    pub session_millis: u64,
    /// A node must have been alive for so long before it votes, and a voter be dead for so long before it is replaced.
    pub stable_millis: u64,
    /// A stopping node waits so long for its running work.
    pub drain_millis: u64,
    /// The provider's name for this machine; empty on a fixed node.
    pub machine: String,
}

impl FleetConfig {
    /// Where other nodes reach a node whose endpoint is `bound`.
    #[must_use]
    pub fn advertised(&self, bound: SocketAddr) -> Address {
        match self.advertise.clone() {
            // A node that scaling starts on the leader's host has that host's name, and any free port.
            Some(Address::Name { host, port: 0 }) => Address::Name { host, port: bound.port() },
            Some(address) => address,
            None => Address::Ip(bound),
        }
    }
}

impl Default for FleetConfig {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            advertise: None,
            seed: None,
            zone: String::new(),
            voters: DEFAULT_VOTERS,
            share_authority_key: true,
            session_millis: DEFAULT_SESSION_SECONDS * 1000,
            stable_millis: DEFAULT_STABLE_SECONDS * 1000,
            drain_millis: DEFAULT_DRAIN_SECONDS * 1000,
            machine: String::new(),
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct FleetSection {
    /// The UDP address for calls between nodes; by default `127.0.0.1:7401`.
    listen: Option<String>,
    /// The DNS name or IP address, with a port, at which other nodes reach this one. It is required if `listen` is `0.0.0.0`.
    advertise: Option<String>,
    /// The node's failure domain, such as a rack. Voters are spread over the zones.
    zone: Option<String>,
    /// The most nodes that vote on the ledger: 1, 3 or 5; by default 5.
    voters: Option<usize>,
    /// With `false`, this node neither sends `ca.key` to the voters nor accepts it; by default `true`.
    share_authority_key: Option<bool>,
    /// How long a node may be silent before others take over its work, from 1 to 300; by default 5.
    session_seconds: Option<u64>,
    /// How long a node must be alive before it votes, and dead before its vote moves; by default 10.
    stable_seconds: Option<u64>,
    /// How long a stopping node waits for its running work, from 1 to 3600; by default 30.
    drain_seconds: Option<u64>,
    /// On a node that scaling has started: the provider's name for its machine.
    machine: Option<String>,
}

pub(super) fn fleet(given: FleetSection, errors: &mut ConfigErrors) -> FleetConfig {
    if let Some(name) = given.machine.as_ref().filter(|name| !is_machine_name(name)) {
        let next =
            format!("write 1 to {MAX_MACHINE_CHARS} letters, digits and -_.:/, beginning with a letter or digit");
        errors.add("fleet.machine", format!("{name:?} is not a machine's name"), next);
    }
    let voters = given.voters.unwrap_or(DEFAULT_VOTERS);
    if ![1, 3, 5].contains(&voters) {
        let next = "write 1, 3 or 5: an even number tolerates no more failures than the odd number below it";
        errors.add("fleet.voters", format!("{voters} voters are not possible"), next);
    }
    let zone = given.zone.unwrap_or_default();
    if zone.chars().count() > MAX_ZONE_CHARS || zone.chars().any(char::is_control) {
        errors.add("fleet.zone", "it is not a name", format!("write at most {MAX_ZONE_CHARS} characters"));
    }
    let listen = address("fleet.listen", given.listen.as_deref(), DEFAULT_FLEET_LISTEN, errors);
    if listen.ip().is_unspecified() && given.advertise.is_none() {
        let next = "write fleet.advertise: the address and port that other nodes reach";
        errors.add("fleet.listen", format!("other nodes cannot reach this node at {listen}"), next);
    }
    let advertise = given.advertise.and_then(|text| advertised_address(&text, errors));
    let session = errors.within("fleet.sessionSeconds", given.session_seconds, 1..=MAX_SESSION_SECONDS);
    let stable = errors.within("fleet.stableSeconds", given.stable_seconds, 0..=MAX_STABLE_SECONDS);
    let drain = errors.within("fleet.drainSeconds", given.drain_seconds, 1..=MAX_DRAIN_SECONDS);
    FleetConfig {
        listen,
        advertise,
        seed: None,
        zone,
        voters,
        share_authority_key: given.share_authority_key.unwrap_or(true),
        session_millis: session.unwrap_or(DEFAULT_SESSION_SECONDS) * 1000,
        stable_millis: stable.unwrap_or(DEFAULT_STABLE_SECONDS) * 1000,
        drain_millis: drain.unwrap_or(DEFAULT_DRAIN_SECONDS) * 1000,
        machine: given.machine.unwrap_or_default(),
    }
}

/// Whether a machine may have this name. Such a name is one word in a shell, and no option.
#[must_use]
pub fn is_machine_name(name: &str) -> bool {
    name.len() <= MAX_MACHINE_CHARS
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:/".contains(c))
}

fn advertised_address(text: &str, errors: &mut ConfigErrors) -> Option<Address> {
    let why = match text.parse::<Address>() {
        Ok(address) if address.can_be_dialled() => return Some(address),
        Ok(_) => "nobody can reach it".to_owned(),
        Err(error) => error.to_string(),
    };
    errors.add("fleet.advertise", why, "write the host and port that other nodes reach: skein-1.example.com:7401");
    None
}

pub(super) fn address(at: &str, text: Option<&str>, default: &str, errors: &mut ConfigErrors) -> SocketAddr {
    let text = text.unwrap_or(default);
    text.parse().unwrap_or_else(|_| {
        let next = format!("write an IP address and a port: {default}");
        errors.add(at, format!("{text:?} is not an address with a port"), next);
        SocketAddr::from(([127, 0, 0, 1], 0))
    })
}
