//! Commands that start a node of their own, for as long as they run.

mod address;
mod advice;
mod anew;
pub(crate) mod assess;
pub(crate) mod compare;
mod connections;
pub(crate) mod copy;
mod description;
pub(crate) mod init;
mod masking_keys;
mod rules;
mod secrets;
mod source;
pub(crate) mod state;
mod takeover;
mod understood;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{DirBuilder, File};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use skein_protocol::api::PlannedDataset;

use crate::args::Connection;
use crate::client::Client;
use crate::files::{unwritable, write};
use crate::node_program;

/// A node that listens on loopback, for the holder of its token alone. It ends with this process, however that ends.
#[derive(Debug)]
struct OwnNode {
    client: Client,
    connection: Connection,
    child: Child,
}

impl OwnNode {
    /// Starts a node whose configuration, data and log are in `folder`.
    fn start(folder: &Path, connections: &Value) -> Result<Self> {
        Self::start_as("node", folder, connections)
    }

    /// The same, with another `name` for the files of its configuration and log.
    fn start_as(name: &str, folder: &Path, connections: &Value) -> Result<Self> {
        Self::start_with(name, folder, connections, &[])
    }

    /// The same, with further arguments for the node.
    fn start_with(name: &str, folder: &Path, connections: &Value, arguments: &[OsString]) -> Result<Self> {
        create_private(folder).with_context(|| format!("{} cannot be made", folder.display()))?;
        let file = folder.join(format!("{name}.yaml"));
        let data = folder.join("data");
        let mut config = json!({ "node": { "listen": "127.0.0.1:0", "tls": "off", "dataDir": data }, "connections": connections, "agent": { "background": false } });
        refuse_references(&config)?;
        config["maskingKeys"] = masking_keys::section()?.into();
        let secrets = secrets::move_to_variables(&mut config["connections"]);
        write(&file, &serde_yaml_ng::to_string(&config)?)?;
        Self::launch_with(&file, secrets, arguments)
    }

    /// Starts a node with the configuration in `file`. Its data and log are beside that file.
    fn launch(file: &Path, secrets: BTreeMap<String, String>) -> Result<Self> {
        Self::launch_with(file, secrets, &[])
    }

    fn launch_with(file: &Path, secrets: BTreeMap<String, String>, arguments: &[OsString]) -> Result<Self> {
        let log = file.with_extension("log");
        let ledger = state::LedgerFolder { path: file.with_file_name("") };
        let mut child = Command::new(node_program::find()?)
            .args(["--attached", "--config"])
            .arg(file)
            .args(ledger.mask_arguments()?)
            .args(arguments)
            .env_remove("SKEIN_JOIN")
            .envs(secrets)
            // Ctrl-C must not reach the node, which would take its time to drain.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log).with_context(|| unwritable(&log))?)
            .spawn()
            .context("skein-node cannot be started")?;
        let mut line = String::new();
        BufReader::new(child.stdout.as_mut().context("skein-node has no output")?).read_line(&mut line)?;
        let Some(server) = line.split([' ', ';']).find(|word| word.starts_with("http://")) else {
            child.wait()?;
            let said = std::fs::read_to_string(&log)?;
            bail!("{}", said.rsplit_once("error: ").map_or(said.as_str(), |(_, error)| error).trim_end());
        };
        let connection = Connection {
            server: vec![server.to_owned()],
            token_file: Some(file.with_file_name("data").join("token")),
            ..Connection::default()
        };
        Ok(Self { client: Client::of_own_node(&connection)?, connection, child })
    }

    /// Lets the node finish its work and close its ledger.
    fn stop(mut self) -> Result<()> {
        // Waiting closes the node's input, which would end it at once.
        let _input = self.child.stdin.take();
        kill_process(Pid::from_child(&self.child), Signal::TERM).context("the node cannot be stopped")?;
        self.child.wait().map(drop).context("the node cannot be waited for")
    }
}

impl Drop for OwnNode {
    fn drop(&mut self) {
        // Its folder may be removed next. There is nothing to do about a failure to wait.
        let _ = self.child.wait();
    }
}

/// Creates a folder that only its owner can open. The folders above it follow the umask, because one may be a new lake.
fn create_private(folder: &Path) -> std::io::Result<()> {
    folder.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    DirBuilder::new().recursive(true).mode(0o700).create(folder)
}

/// Plans for an empty target, so that tables that are published already are planned, too.
fn plan_afresh(connections: &Value, document: &str) -> Result<Vec<PlannedDataset>> {
    plan_afresh_with(connections, document, &[], &[])
}

fn plan_afresh_with(
    connections: &Value,
    document: &str,
    query: &[(&str, &str)],
    arguments: &[OsString],
) -> Result<Vec<PlannedDataset>> {
    let folder = scratch()?;
    let target = folder.path().join("lake");
    let lake = json!({ "kind": "iceberg", "warehouse": target, "catalogFile": target.join("catalog.db") });
    let connections = json!({ "legacy": connections["legacy"], "lake": lake });
    let node = OwnNode::start_with("node", &folder.path().join("node"), &connections, arguments)?;
    let (planned, ..) = crate::commands::plan::planned_with(&node.client, document, query)?;
    node.stop().map(|()| planned)
}

/// A node would take `${…}` for a reference to a secret.
fn refuse_references(config: &Value) -> Result<()> {
    let text = serde_yaml_ng::to_string(config)?;
    match text.lines().find(|line| line.contains("${")) {
        Some(line) => {
            let secret = line.split_once(": ").filter(|(name, value)| secrets::is_secret(name, value));
            let line = secret.map_or(line, |(name, _)| name);
            bail!("`${{` cannot be part of a path or an option: {}\nnext: use a link with another name", line.trim())
        }
        None => Ok(()),
    }
}

fn yaml(config: &Value) -> Result<String> {
    refuse_references(config)?;
    Ok(serde_yaml_ng::to_string(config)?)
}

fn scratch() -> Result<tempfile::TempDir> {
    tempfile::Builder::new().prefix("skein-").tempdir().context("a temporary folder cannot be made")
}
