//! One node of a demonstration: starting, stopping and killing its process.

use std::fs::File;
use std::io;
use std::net::{TcpListener, UdpSocket};
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};

use super::files::Layout;
use crate::args::{Connection, DemoArgs};
use crate::client::Client;
use crate::files::{unwritable, write};
use crate::node_process::NodeProcess;
use crate::{node_program, output};

/// A node that is not ready after this time has failed: it replays a ledger of a demonstration in well under a second,
/// and an election takes a few.
const START_LIMIT: Duration = Duration::from_secs(60);
/// A node that has not stopped after this time is left alone.
const STOP_LIMIT: Duration = Duration::from_secs(90);
/// After this time a node is asked again to stop, which it then does at once; nothing that was acknowledged is lost.
const STOP_PATIENCE: Duration = Duration::from_secs(10);
/// How often it is asked whether it is ready.
const ASK_INTERVAL: Duration = Duration::from_millis(50);
/// How many ports are tried for one address.
const PORT_TRIES: usize = 100;

/// How a node comes to its fleet.
#[derive(Debug, Clone)]
pub(super) struct Joining {
    /// Where a member is reached by other nodes.
    pub(super) member: String,
    /// The join token.
    pub(super) token: String,
}

/// A running node.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) number: u32,
    pub(super) client: Client,
    pub(super) pid: u32,
    /// None if an earlier demonstration has started it.
    pub(super) process: Option<Arc<NodeProcess>>,
}

/// What a later demonstration in the same folder needs to find the node again.
#[derive(Debug, Serialize, Deserialize)]
struct Running {
    pid: u32,
    server: String,
}

/// Writes the sample warehouse, unless it is there.
pub(super) fn sample(layout: &Layout, arguments: &DemoArgs) -> Result<()> {
    let mut command = node_program::command()?;
    command.args(["sample", "--dir"]).arg(layout.warehouse());
    command.args(["--datasets", &arguments.datasets.to_string(), "--rows", &arguments.rows.to_string()]);
    // Its progress and its errors go straight to the screen.
    let status = command.stdin(Stdio::null()).status().context("skein-node cannot be started")?;
    if !status.success() {
        bail!("the sample warehouse could not be written ({status})");
    }
    Ok(())
}

/// Prints a line about the nodes' processes, with `--verbose`.
pub(super) fn detail(line: &str) {
    if output::is_verbose() {
        output::note!("{line}");
    }
}

/// The node that an earlier demonstration left running, if it did.
pub(super) fn left_running(layout: &Layout, number: u32) -> Option<Node> {
    let running: Running = serde_json::from_slice(&std::fs::read(note(layout, number)).ok()?).ok()?;
    let client = client(layout, number, &running.server, None).ok()?;
    // It need not be ready: without the others it may have no majority.
    client.is_alive().then(|| {
        detail(&format!("node {number}: process {} of an earlier demonstration, {}", running.pid, running.server));
        Node { number, client, pid: running.pid, process: None }
    })
}

/// Starts a node that has its configuration; does not wait until it is ready.
pub(super) fn start(layout: &Layout, number: u32, listen: &str, joining: Option<&Joining>) -> Result<Node> {
    let mut command = node_program::command()?;
    command.arg("--config").arg(layout.config(number));
    if let Some(Joining { member, token }) = joining {
        // Others see a command line; they do not see an environment.
        command.args(["--join", member]).env("SKEIN_JOIN_TOKEN", token);
    }
    command.stdin(Stdio::null()).stdout(log(layout, number)?);
    let process = NodeProcess::start(&format!("node {number}"), &mut command, log(layout, number)?)?;
    let server = format!("http://{listen}");
    let pid = process.id();
    let process = Some(process);
    let node = Node { number, client: client(layout, number, &server, process.clone())?, pid, process };
    write(&note(layout, number), &serde_json::to_string(&Running { pid, server })?)
        .inspect_err(|_| drop(node.kill()))?;
    Ok(node)
}

fn log(layout: &Layout, number: u32) -> Result<File> {
    let path = layout.log(number);
    File::options().create(true).append(true).open(&path).with_context(|| unwritable(&path))
}

fn note(layout: &Layout, number: u32) -> PathBuf {
    layout.node(number).join("running.json")
}

/// A client of one node. The token file may not be there yet: it is read again when the node is ready.
fn client(layout: &Layout, number: u32, server: &str, process: Option<Arc<NodeProcess>>) -> Result<Client> {
    let file = layout.data(number).join("token");
    let token_file = file.is_file().then_some(file);
    let connection = Connection { server: vec![server.to_owned()], token_file, ..Connection::default() };
    Client::of_own_nodes(&connection, Vec::from_iter(process))
}

/// An address that nobody listens at, for both kinds of sockets.
pub(super) fn free_address() -> Result<String> {
    first_free_for_udp(std::iter::repeat_with(|| TcpListener::bind("127.0.0.1:0")).take(PORT_TRIES))
}

/// The system chooses a port that is free for TCP without regard to UDP.
fn first_free_for_udp(listeners: impl Iterator<Item = io::Result<TcpListener>>) -> Result<String> {
    for listener in listeners {
        let listener = listener.context("no TCP port of 127.0.0.1 can be opened")?;
        let address = listener.local_addr()?;
        match UdpSocket::bind(address) {
            Ok(_) => return Ok(address.to_string()),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            Err(error) => return Err(error).context("no UDP port of 127.0.0.1 can be opened"),
        }
    }
    bail!("each port of 127.0.0.1 that was tried is in use for UDP; stop programs that hold many ports, and try again")
}

impl Node {
    /// Waits until it is ready.
    pub(super) fn wait_until_ready(&mut self, layout: &Layout) -> Result<()> {
        let began = Instant::now();
        while !self.client.is_ready() {
            self.process.iter().try_for_each(|process| process.check())?;
            if began.elapsed() > START_LIMIT {
                let words = self.process.as_ref().map(|process| process.last_words()).unwrap_or_default();
                self.kill()?;
                let log = layout.log(self.number);
                bail!("node {} was not ready after {START_LIMIT:?}{words}\nnext: read {}", self.number, log.display());
            }
            std::thread::sleep(ASK_INTERVAL);
        }
        self.client = client(layout, self.number, self.client.server(), self.process.clone())?;
        Ok(())
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        if let Some(process) = &self.process {
            return process.signal(signal);
        }
        let pid = i32::try_from(self.pid).ok().and_then(Pid::from_raw).context("the node has no process id")?;
        kill_process(pid, signal).with_context(|| format!("node {} cannot be signalled", self.number))
    }

    /// Kills the process: no goodbye, as a machine that loses its power.
    pub(super) fn kill(&self) -> Result<()> {
        self.signal(Signal::KILL)?;
        self.process.iter().try_for_each(|process| process.wait().map(drop))
    }

    /// Keeps its log going after the demonstration has ended.
    pub(super) fn leave_running(&self, layout: &Layout) -> Result<()> {
        self.process.iter().try_for_each(|process| process.leave_running(log(layout, self.number)?))
    }

    /// Asks the node to stop.
    pub(super) fn ask_to_stop(&self) -> Result<()> {
        self.signal(Signal::TERM)
    }

    /// Waits until it has stopped.
    pub(super) fn stopped(&self) -> Result<()> {
        let began = Instant::now();
        let mut hurried = false;
        while began.elapsed() < STOP_LIMIT {
            let ended = match &self.process {
                Some(process) => process.has_ended()?,
                None => !self.client.is_alive(),
            };
            if ended {
                return Ok(());
            }
            // Where all nodes stop at once, the last of them have nobody to hand over to, and need not wait for that.
            if !hurried && began.elapsed() > STOP_PATIENCE {
                // It may have ended just now.
                let _ = self.ask_to_stop();
                hurried = true;
            }
            std::thread::sleep(ASK_INTERVAL);
        }
        bail!("node {} (process {}) has not stopped after {STOP_LIMIT:?}", self.number, self.pid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_that_is_in_use_for_udp_is_skipped() {
        let taken = free_address().unwrap();
        let _holder = UdpSocket::bind(&taken).unwrap();
        assert!(first_free_for_udp([TcpListener::bind(&taken)].into_iter()).is_err());
        let others = std::iter::repeat_with(|| TcpListener::bind("127.0.0.1:0"));
        let found = first_free_for_udp([TcpListener::bind(&taken)].into_iter().chain(others)).unwrap();
        assert_ne!(found, taken);
    }
}
