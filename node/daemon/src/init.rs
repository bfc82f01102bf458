//! `init`: founds a fleet. Makes the authority, the first node's certificate and configuration, the first join token.

use std::fs::OpenOptions;
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;
use serde_json::json;
use skein_node::founding::{Founded, found, found_around};
use skein_node_cluster::env::system::SystemEnv;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::pki::AUTHORITY;
use skein_node_config::parse;

use crate::configuration;

/// The configuration's name in the folder.
const CONFIG: &str = "skein-node.yaml";
/// The data folder's name in the folder.
const DATA: &str = "data";
const DEFAULT_LISTEN: &str = "127.0.0.1:7400";
/// How long the first join token is valid, unless asked otherwise: a day to set up the second machine.
const TOKEN_SECONDS: u64 = 24 * 60 * 60;
/// Longest validity of the first join token.
const MAX_TOKEN_SECONDS: u64 = 7 * 24 * 60 * 60;

/// What a fleet is founded with.
#[derive(Debug, Args)]
pub(crate) struct InitArguments {
    /// The first node's folder. If it has the skein-node.yaml of a node that runs alone, that node founds the fleet.
    #[arg(long)]
    dir: PathBuf,
    /// Where the first node's API listens.
    #[arg(long, default_value = DEFAULT_LISTEN)]
    listen: SocketAddr,
    /// Where the first node listens for other nodes (UDP).
    #[arg(long, default_value = "127.0.0.1:7401")]
    fleet_listen: SocketAddr,
    /// The DNS name or IP address, with a port, at which other nodes reach it. Needed with 0.0.0.0.
    #[arg(long)]
    advertise: Option<Address>,
    /// The node's failure zone, such as a rack or a room.
    #[arg(long, default_value = "")]
    zone: String,
    /// How long the first join token is valid, seconds.
    #[arg(long, default_value_t = TOKEN_SECONDS, value_parser = clap::value_parser!(u64).range(1..=MAX_TOKEN_SECONDS))]
    valid_seconds: u64,
}

/// The first node of the fleet, before its files are written.
struct FirstNode {
    /// The text that its configuration file gains.
    text: String,
    data: PathBuf,
    listen: SocketAddr,
    /// Whether it has been configured to run alone.
    existed: bool,
}

/// Founds the fleet, and prints what was made as one JSON document.
pub(crate) fn init(arguments: &InitArguments) -> Result<()> {
    let folder = std::path::absolute(&arguments.dir).context("the folder has no absolute form")?;
    let config = folder.join(CONFIG);
    let first = if config.exists() { existing_node(arguments, &config)? } else { new_node(arguments, &folder)? };
    let FirstNode { text, data, listen, existed } = first;
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&folder)
        .with_context(|| format!("{} cannot be made", folder.display()))?;
    let system = SystemEnv::open(&data).context("the data folder cannot be opened; if its node runs, stop it first")?;
    let env = system.env_without_data_plane();
    let token_millis = arguments.valid_seconds * 1000;
    let Founded { node, token, expires_at } =
        if existed { found_around(&env, token_millis)? } else { found(&env, token_millis)? };
    let written = OpenOptions::new().create(true).append(true).open(&config);
    written
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("{} cannot be written", config.display()))?;
    let made = json!({
        "node": node,
        "config": config,
        "dataDir": data,
        "caFile": data.join(AUTHORITY),
        "listen": listen,
        "fleetAddress": arguments.advertise.clone().unwrap_or(Address::Ip(arguments.fleet_listen)).to_string(),
        "token": token,
        "expiresAt": expires_at,
        "existed": existed,
    });
    crate::output::json(&format!("{made:#}"))
}

/// A node that has run alone, or has only been configured. Its file gains the section `fleet`.
fn existing_node(arguments: &InitArguments, file: &Path) -> Result<FirstNode> {
    let name = file.display();
    let before = std::fs::read_to_string(file).with_context(|| format!("{name} cannot be read as UTF-8"))?;
    let config = configuration::of_text(&before, file)?;
    if config.fleet.is_some() {
        bail!("{name} is there already, with a section `fleet`: a fleet is founded once");
    }
    if arguments.listen != config.listen && arguments.listen != DEFAULT_LISTEN.parse()? {
        bail!("{name} has the address {}: leave out --listen, or change node.listen in the file", config.listen);
    }
    let line_break = if before.ends_with('\n') { "" } else { "\n" };
    let text = format!("{line_break}{}", fleet_section(arguments));
    configuration::of_text(&format!("{before}{text}"), file).context("the section `fleet` cannot be added")?;
    Ok(FirstNode { text, data: config.data_dir.into(), listen: config.listen, existed: true })
}

fn new_node(arguments: &InitArguments, folder: &Path) -> Result<FirstNode> {
    let data = folder.join(DATA);
    Ok(FirstNode { text: new_configuration(arguments, &data)?, data, listen: arguments.listen, existed: false })
}

fn fleet_section(arguments: &InitArguments) -> String {
    let mut text = format!("fleet:\n  listen: {}\n", arguments.fleet_listen);
    if let Some(advertise) = &arguments.advertise {
        text.push_str(&format!("  advertise: {}\n", json!(advertise.to_string())));
    }
    if !arguments.zone.is_empty() {
        text.push_str(&format!("  zone: {}\n", json!(arguments.zone)));
    }
    text
}

/// The first node's configuration, checked as the node will check it.
fn new_configuration(arguments: &InitArguments, data: &Path) -> Result<String> {
    let data = data.to_str().with_context(|| format!("{} is not UTF-8", data.display()))?;
    // A JSON string is a YAML string too.
    let mut text = format!(
        "# The first node of a fleet; `skein docs configuration` has every key.
node:
  listen: {}
  dataDir: {}
{}",
        arguments.listen,
        json!(data),
        fleet_section(arguments)
    );
    text.push_str(
        "# Where data lives; every node of the fleet needs the same. For example:
#   legacy: { kind: hive-files, warehouse: /srv/hive/warehouse }
#   lake: { kind: iceberg, catalogFile: /srv/lake/catalog.db, warehouse: /srv/lake/warehouse }
connections: {}
",
    );
    match parse(&text, 1, &|_| Err("there are no references in it".to_owned())) {
        Ok(_) => Ok(text),
        Err(errors) => {
            let list: Vec<String> = errors.iter().map(|error| format!("  {error}")).collect();
            bail!("a node could not be started with this:\n{}", list.join("\n"))
        }
    }
}
