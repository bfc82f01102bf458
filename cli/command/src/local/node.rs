//! Starts and stops the node of a command.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_policy::Policy;
use skein_protocol::api::PlannedDataset;
use tempfile::TempDir;

use super::{masking_keys, secrets};
use crate::args::Connection;
use crate::client::Client;
use crate::files::{create_folder, unwritable, write};
use crate::node_process::NodeProcess;
use crate::node_program;

pub(super) const CONFIG: &str = "node.yaml";
pub(super) const DATA: &str = "data";

/// A node that listens on loopback, for the holder of its token alone. It ends with this process, however that ends.
#[derive(Debug)]
pub(super) struct OwnNode {
    pub(super) client: Client,
    pub(super) connection: Connection,
    process: Arc<NodeProcess>,
    temporary_folder: Option<TempDir>,
}

impl OwnNode {
    /// Starts a node whose ledger is removed when it ends.
    pub(super) fn temporary(connections: &Value, arguments: &[OsString]) -> Result<Self> {
        let folder = scratch()?;
        let mut node = Self::start(&folder.path().join(CONFIG), connections, arguments)?;
        node.temporary_folder = Some(folder);
        Ok(node)
    }

    /// Starts a temporary node with the source of `connections`, and a new target in `folder`.
    pub(super) fn with_empty_target(folder: &Path, connections: &Value, arguments: &[OsString]) -> Result<Self> {
        let target = folder.join("lake");
        let lake = json!({ "kind": "iceberg", "warehouse": target, "catalogFile": target.join("catalog.db") });
        Self::temporary(&json!({ "legacy": connections["legacy"], "lake": lake }), arguments)
    }

    /// Writes a configuration with these connections into `file`, and launches it.
    pub(super) fn start(file: &Path, connections: &Value, arguments: &[OsString]) -> Result<Self> {
        let data = file.with_file_name(DATA);
        let mut config = json!({ "node": { "listen": "127.0.0.1:0", "tls": "off", "dataDir": data }, "connections": connections, "agent": { "background": false } });
        refuse_references(&config)?;
        config["maskingKeys"] = masking_keys::section()?.into();
        let secrets = secrets::move_to_variables(&mut config["connections"]);
        create_private(&file.with_file_name(""))?;
        write(file, &serde_yaml_ng::to_string(&config)?)?;
        Self::launch(file, secrets, arguments)
    }

    /// Starts a node with the configuration in `file`. Its data and log are beside that file.
    pub(super) fn launch(file: &Path, secrets: BTreeMap<String, String>, arguments: &[OsString]) -> Result<Self> {
        let log = file.with_extension("log");
        let log = File::create(&log).with_context(|| unwritable(&log))?;
        let mut command = node_program::command()?;
        command
            .args(["--attached", "--config"])
            .arg(file)
            .args(arguments)
            .env_remove("SKEIN_JOIN")
            .envs(secrets)
            // Ctrl-C must not reach the node, which would take its time to drain.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let process = NodeProcess::start("the command's own node", &mut command, log)?;
        let line = process.first_line()?;
        let server = line.split([' ', ';']).find(|word| word.starts_with("http://"));
        let server = server.with_context(|| format!("skein-node has not named its address: {line}"))?;
        let token_file = Some(file.with_file_name(DATA).join("token"));
        let connection = Connection { server: vec![server.to_owned()], token_file, ..Connection::default() };
        let client = Client::of_own_nodes(&connection, vec![process.clone()])?;
        Ok(Self { client, connection, process, temporary_folder: None })
    }

    /// Lets the node finish its work and close its ledger.
    pub(super) fn stop(self) -> Result<()> {
        self.process.stop()
    }
}

impl Drop for OwnNode {
    fn drop(&mut self) {
        // Its folder may be removed next. There is nothing to do about a failure to wait.
        let _ = self.process.wait();
    }
}

/// Creates a folder that only its owner can open. The folders above it follow the umask, because one may be a new lake.
pub(super) fn create_private(folder: &Path) -> Result<()> {
    folder.parent().map_or(Ok(()), create_folder)?;
    let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    created.with_context(|| format!("{} cannot be made", folder.display()))
}

/// Plans for an empty target, so that tables that are published already are planned, too.
pub(super) fn plan_afresh(connections: &Value, policy: &Policy, query: &[(&str, &str)]) -> Result<Vec<PlannedDataset>> {
    let folder = scratch()?;
    let node = OwnNode::with_empty_target(folder.path(), connections, &[])?;
    let (planned, ..) = crate::commands::plan::planned_with(&node.client, &serde_json::to_string(policy)?, query)?;
    node.stop().map(|()| planned)
}

/// A node would take `${…}` for a reference to a secret.
pub(super) fn refuse_references(config: &Value) -> Result<()> {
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

pub(super) fn scratch() -> Result<TempDir> {
    tempfile::Builder::new().prefix("skein-").tempdir().context("a temporary folder cannot be made")
}
