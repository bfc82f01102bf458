//! The provider `process`: further nodes on this machine, with this node's configuration.
//!
//! Each has a folder with its data and a file `pid`, which the process keeps locked. So a restarted leader finds its
//! machines, and never signals a process that merely has the id of a dead one.

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use async_trait::async_trait;
use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};
use skein_decisions::scaling::Order;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::host::{Invitation, Provider};
use skein_node_config::Config;
use tokio::process::Command;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::RunArguments;

const PREFIX: &str = "machine-";
const PID_FILE: &str = "pid";
/// A node drains and says goodbye within this time, unless its `fleet.drainSeconds` is raised.
const STOP_TIMEOUT: Duration = Duration::from_secs(45);
const STOP_POLL: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(super) struct Processes {
    dir: PathBuf,
    program: PathBuf,
    config: PathBuf,
    log: String,
    closed: Mutex<bool>,
}

/// Turns the leader's configuration into that of the machine in `dir`.
pub(crate) fn adapt(config: &mut Config, dir: &Path) {
    // The leader's name is not this node's.
    config.name = None;
    config.data_dir = dir.join("data").display().to_string();
    config.listen.set_port(0);
    if let Some(fleet) = &mut config.fleet {
        match fleet.advertise.take() {
            Some(Address::Ip(advertised)) if fleet.listen.ip().is_unspecified() => fleet.listen = advertised,
            Some(Address::Name { host, .. }) if fleet.listen.ip().is_unspecified() => {
                fleet.advertise = Some(Address::Name { host, port: 0 })
            }
            _ => {}
        }
        fleet.listen.set_port(0);
        fleet.machine = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    }
}

impl Processes {
    pub(super) fn new(dir: &str, arguments: &RunArguments) -> Result<Self> {
        fs::create_dir_all(dir).with_context(|| format!("scaling.provider.dir: {dir} cannot be made"))?;
        let (program, config) = (std::env::current_exe()?, std::path::absolute(&arguments.config)?);
        Ok(Self { dir: dir.into(), program, config, log: arguments.log.clone(), closed: Mutex::default() })
    }

    /// The machines that run. Deletes the folders of those that have ended.
    fn running(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.dir)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.strip_prefix(PREFIX).is_none_or(|number| number.parse::<u128>().is_err()) {
                continue;
            }
            let folder = self.dir.join(&name);
            match File::open(folder.join(PID_FILE)).map(|file| file.try_lock()) {
                Ok(Ok(())) => fs::remove_dir_all(&folder)?,
                Ok(Err(TryLockError::WouldBlock)) => names.push(name),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) | Ok(Err(TryLockError::Error(error))) => return Err(error.into()),
            }
        }
        names.sort();
        Ok(names)
    }

    fn signal(&self, name: &str, signal: Signal) -> Result<()> {
        let text = fs::read_to_string(self.dir.join(name).join(PID_FILE))?;
        let pid = text.trim().parse().ok().filter(|pid| *pid > 0).and_then(Pid::from_raw);
        match kill_process(pid.with_context(|| format!("the process id of {name} is unknown"))?, signal) {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(error) => Err(error).with_context(|| format!("{name} cannot be stopped")),
        }
    }

    fn start(&self, invitation: &Invitation) -> Result<String> {
        let name = format!("{PREFIX}{}", SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros());
        let folder = self.dir.join(&name);
        fs::create_dir(&folder)?;
        let mut pid_file = File::create_new(folder.join(PID_FILE))?;
        pid_file.lock()?;
        let log = File::create(folder.with_extension("log"))?;
        // The runtime reaps the process. It holds the lock through its standard input.
        let child = Command::new(&self.program)
            .arg("--config")
            .arg(&self.config)
            .arg("--machine-dir")
            .arg(&folder)
            .args(["--log", &self.log, "--join", &invitation.address])
            .env("SKEIN_JOIN_TOKEN", &invitation.token)
            .stdin(pid_file.try_clone()?)
            .stdout(log.try_clone()?)
            .stderr(log)
            .process_group(0)
            .spawn()?;
        writeln!(pid_file, "{}", child.id().context("the node ended at once")?)?;
        Ok(name)
    }
}

#[async_trait]
impl Provider for Processes {
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> Result<Vec<String>> {
        let closed = self.closed.lock().await;
        let mut names = self.running().context("the machines' folders cannot be read")?;
        for name in names.iter().filter(|name| order.stop.contains(name)) {
            self.signal(name, Signal::KILL)?;
        }
        names.retain(|name| !order.stop.contains(name));
        while let Some(invitation) = invitation.filter(|_| !*closed && names.len() < order.machines as usize) {
            names.push(self.start(invitation).context("a node cannot be started")?);
        }
        Ok(names)
    }

    async fn close(&self) -> Result<()> {
        let mut closed = self.closed.lock().await;
        *closed = true;
        self.running()?.iter().try_for_each(|name| self.signal(name, Signal::TERM))?;
        let deadline = Instant::now() + STOP_TIMEOUT;
        while !self.running()?.is_empty() && Instant::now() < deadline {
            sleep(STOP_POLL).await;
        }
        self.running()?.iter().try_for_each(|name| self.signal(name, Signal::KILL))
    }
}
