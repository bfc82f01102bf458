//! `fleet`: found one, let nodes join, look at it.

pub(crate) mod demand;
pub(crate) mod messages;
pub(crate) mod node;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use skein_ledger::Standing;
use skein_ledger::members::pool::PoolLimits;
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_protocol::api::{FleetView, JoinToken, RevokedToken, TokenRequest, TokenRow};
use skein_rpc::peer::Secret;

use crate::args::{FleetCommand, FleetInit};
use crate::client::{Client, Names};
use crate::output::{self, Table, Tone, note};
use crate::{next_step, node_process, node_program};

/// What `skein-node init` says that it made.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Founded {
    /// The first node.
    pub(crate) node: NodeId,
    /// Its configuration.
    pub(crate) config: String,
    /// Its data folder.
    pub(crate) data_dir: String,
    /// The certificate of the authority that it made: callers trust the fleet's APIs by it.
    pub(crate) ca_file: String,
    /// Where its API will listen.
    pub(crate) listen: String,
    /// Where other nodes will reach it.
    fleet_address: String,
    /// The first join token.
    pub(crate) token: String,
    /// Until when it is valid, milliseconds since 1970.
    pub(crate) expires_at: u64,
    /// Whether the node had a configuration before.
    #[serde(default)]
    existed: bool,
}

pub(crate) fn run(client: impl Fn() -> Result<Client>, command: &FleetCommand) -> Result<()> {
    match command {
        FleetCommand::Init(init) => found(init),
        FleetCommand::Token { valid, pool, from, reason } => {
            let pool = pool.map(|nodes| PoolLimits { nodes, networks: from.clone() });
            token(&client()?, *valid, pool, reason)
        }
        FleetCommand::Demand => demand::run(&client()?),
        FleetCommand::Tokens => tokens(&client()?),
        FleetCommand::Revoke { join_token, reason } => revoke(&client()?, join_token, reason),
        FleetCommand::Show => show(&client()?),
    }
}

fn found(init: &FleetInit) -> Result<()> {
    let founded = init_node(init)?;
    if output::document(&founded)? {
        return Ok(());
    }
    let Founded { config, data_dir, ca_file, listen, fleet_address, token, expires_at, .. } = &founded;
    let field = |key, value: String| output::field(key, 15, &value);
    let to_do = if founded.existed {
        "it has the new section `fleet`"
    } else {
        "write connections into it before the first policy"
    };
    let files = [
        field("authority", format!("{data_dir}/ca.key: whoever has it can let nodes in. Keep a copy where it is safe")),
        field("certificate", format!("{ca_file}: callers trust the fleet by it; give it to everybody")),
        field("configuration", format!("{config}: {to_do}")),
        field("join token", format!("valid until {}, for one node:", output::time(*expires_at))),
    ];
    // The API's certificate does not name 0.0.0.0.
    let server = match listen.parse::<std::net::SocketAddr>() {
        Ok(address) if address.ip().is_unspecified() => format!("https://localhost:{}", address.port()),
        _ => format!("https://{listen}"),
    };
    let token_file = format!("{data_dir}/token");
    let [config, server, token_file, member] =
        [config, &server, &token_file, fleet_address].map(|word| output::quoted(word));
    output::verdict(Tone::Good, "The fleet is created. No node is running yet.")?;
    output::print(&format!(
        "
{}
  {token}

Once the first node runs, this shows the fleet:
  skein --server {server} --token-file {token_file} fleet show
Each further node joins with its own configuration and token (`skein fleet token`):
  skein-node --config FILE --join {member} --token TOKEN

next: start the first node
  skein-node --config {config}
",
        files.concat()
    ))
}

/// Lets the node's program found a fleet; this one knows nothing of certificates.
pub(crate) fn init_node(init: &FleetInit) -> Result<Founded> {
    let mut command = node_program::command()?;
    command
        .arg("init")
        .arg("--dir")
        .arg(&init.dir)
        .args(["--listen", &init.listen, "--fleet-listen", &init.fleet_listen])
        .args(["--valid-seconds", &init.valid.to_string(), "--zone", &init.zone])
        .args(init.advertise.iter().flat_map(|advertise| ["--advertise", advertise]));
    let output = node_process::run(&mut command, &[]).context("the fleet was not founded")?;
    serde_json::from_slice(&output).context("the answer of skein-node is not understood")
}

fn token(client: &Client, valid: u64, pool: Option<PoolLimits>, reason: &str) -> Result<()> {
    let admits = pool.as_ref().map_or_else(|| "one node".to_owned(), bounds);
    let token = issue(client, valid, pool, reason)?;
    if output::document(&token)? {
        return Ok(());
    }
    note!("valid until {}, for {admits}:", output::time(token.expires_at));
    output::print(&format!("{}\n", token.token))?;
    note!("next: start the new node, with the ADDRESS of any node in `skein node list`");
    note!("  skein-node --config FILE --join ADDRESS --token TOKEN");
    Ok(())
}

fn bounds(pool: &PoolLimits) -> String {
    format!("a pool of {} from {}", pool.nodes, pool.networks.join(", "))
}

fn tokens(client: &Client) -> Result<()> {
    let rows: Vec<TokenRow> = client.get("/v1/fleet/tokens", &[])?;
    if output::document(&rows)? {
        return Ok(());
    }
    if rows.is_empty() {
        output::none("join tokens", false);
        output::next("make one", &["fleet", "token"]);
        return Ok(());
    }
    let names = Names::get(client);
    let mut table = Table::new(&["TOKEN", "VALID UNTIL", "MADE BY", "~STATE"]);
    for row in &rows {
        let state = match (row.used_by, row.revoked) {
            (Some(node), _) => format!("used by node {}", names.label(node)),
            (None, true) => "revoked".to_owned(),
            (None, false) => {
                row.pool.as_ref().map_or_else(|| "open".to_owned(), |pool| format!("open, for {}", bounds(pool)))
            }
        };
        table.row(&[&row.token, &output::time(row.expires_at), &row.issued_by, &state]);
    }
    output::print(&table.limited(output::LIST_LINES, "tokens"))
}

fn revoke(client: &Client, token: &str, reason: &str) -> Result<()> {
    let hash = hash_of(token)?;
    let query = [("reason", reason.to_owned())];
    let revoked: RevokedToken = client.delete(&format!("/v1/fleet/tokens/{hash}"), &query)?;
    if !output::document(&revoked)? {
        note!("the token is revoked");
    }
    Ok(())
}

/// What the fleet knows of a token: the secret itself stays here.
fn hash_of(token: &str) -> Result<Hash256> {
    let token = token.trim();
    let hash = match token.split('.').collect::<Vec<_>>().as_slice() {
        [hash] => hash.parse().ok(),
        [_, secret, _] => secret.parse::<Hash256>().ok().map(|secret| Secret(secret.0).hash()),
        _ => None,
    };
    hash.context("this is neither a join token nor the hash of one")
}

/// Asks for a join token.
pub(crate) fn issue(client: &Client, valid: u64, pool: Option<PoolLimits>, reason: &str) -> Result<JoinToken> {
    let request = TokenRequest { valid_seconds: Some(valid), pool, reason: reason.to_owned() };
    client.post("/v1/fleet/tokens", &request)
}

fn show(client: &Client) -> Result<()> {
    let view = client.fleet()?;
    if output::document(&view)? {
        return Ok(());
    }
    let active = view.nodes.iter().filter(|row| row.standing == Standing::Active).count() as u64;
    let causes = &view.causes;
    if causes.is_empty() {
        output::verdict(
            Tone::Good,
            &format!("The fleet is healthy, with {}.", output::counted(active, "active node")),
        )?;
    }
    let tone = if view.quorum { Tone::Attention } else { Tone::Bad };
    let summaries = causes.iter().map(|cause| output::fitted(&output::tinted(tone, &cause.summary)) + "\n");
    output::print(&output::limited(10, "causes", summaries))?;
    output::say_lines(&format!("{}\n\n", output::one_line(&head(&view))))?;
    output::print(&node::table(&view.nodes, false))?;
    next_step::of_silent_node(&view);
    Ok(())
}

/// The fleet in a line.
pub(crate) fn head(view: &FleetView) -> String {
    let names = Names::of(&view.nodes);
    let leader = match view.leader {
        Some(leader) if output::is_verbose() => format!("led by node {} (term {})", names.label(leader), view.term),
        Some(leader) => format!("led by node {}", names.label(leader)),
        None => "without a leader".to_owned(),
    };
    let quorum = if view.quorum { "quorum" } else { "NO QUORUM: nothing can be recorded" };
    format!(
        "fleet {}, {leader}; {quorum}; voters {}; format {}; as node {} sees it",
        // A node that founded no fleet has no authority to name it after.
        if view.fleet.is_empty() { "of one node" } else { &view.fleet },
        if view.voters.is_empty() { "none".to_owned() } else { names.labels(&view.voters) },
        view.format,
        names.label(view.answered_by)
    )
}
