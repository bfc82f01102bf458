//! Runs `skein-node` as a child of this command, and explains how it ended.
//!
//! The child's standard error passes through this process. Its last words are therefore known even if the disk of its log is full.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::process::{Pid, Signal, kill_process};

use crate::output::shortened;

/// The end of the standard error that is kept in memory.
const KEPT_BYTES: usize = 64 << 10;
const SHOWN_LINES: usize = 3;
/// A node that has failed stops answering at once, but gives its work five seconds before it prints its error.
const END_PATIENCE: Duration = Duration::from_secs(7);
/// The workers of a dead node can keep its standard error open.
const OUTPUT_PATIENCE: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const UNSTARTED: &str = "skein-node cannot be started";

/// The end of a node that nobody asked for.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct NodeEnded(String);

/// A node that this command has started.
#[derive(Debug)]
pub(crate) struct NodeProcess {
    /// Its name in messages.
    name: String,
    child: Mutex<Child>,
    stderr: OwnedFd,
    tail: Arc<Mutex<Vec<u8>>>,
    reader: JoinHandle<()>,
    is_end_expected: AtomicBool,
}

impl NodeProcess {
    /// Starts the node, and copies its standard error to `log`.
    pub(crate) fn start(name: &str, command: &mut Command, mut log: File) -> Result<Arc<Self>> {
        let mut child = command.stderr(Stdio::piped()).spawn().context(UNSTARTED)?;
        let mut pipe = child.stderr.take().context(UNSTARTED)?;
        let stderr = pipe.as_fd().try_clone_to_owned().context(UNSTARTED)?;
        let tail = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&tail);
        let read = move || {
            let mut buffer = [0; 8192];
            while let Ok(length @ 1..) = pipe.read(&mut buffer) {
                // A full disk must not stop the node, or hide its error.
                let _ = log.write_all(&buffer[..length]);
                let mut kept = locked(&kept);
                kept.extend(&buffer[..length]);
                let excess = kept.len().saturating_sub(KEPT_BYTES);
                kept.drain(..excess);
            }
        };
        let reader = std::thread::Builder::new().spawn(read).context(UNSTARTED)?;
        let child = Mutex::new(child);
        Ok(Arc::new(Self { name: name.to_owned(), child, stderr, tail, reader, is_end_expected: false.into() }))
    }

    pub(crate) fn id(&self) -> u32 {
        locked(&self.child).id()
    }

    /// Waits for the first line of its standard output. A node that ends before that is an error.
    pub(crate) fn first_line(&self) -> Result<String> {
        let mut child = locked(&self.child);
        let mut line = String::new();
        if BufReader::new(child.stdout.as_mut().context("skein-node has no output")?).read_line(&mut line)? == 0 {
            bail!(self.ending(child.wait()?));
        }
        Ok(line)
    }

    pub(crate) fn has_ended(&self) -> Result<bool> {
        Ok(locked(&self.child).try_wait()?.is_some())
    }

    /// Fails if the node has ended by itself.
    pub(crate) fn check(&self) -> Result<()> {
        let status = locked(&self.child).try_wait()?;
        match status {
            Some(status) if !self.is_end_expected.load(Ordering::Relaxed) => bail!(self.ending(status)),
            _ => Ok(()),
        }
    }

    /// Sends a signal that ends the node, unless it has ended.
    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        self.is_end_expected.store(true, Ordering::Relaxed);
        let mut child = locked(&self.child);
        if child.try_wait()?.is_none() {
            kill_process(Pid::from_child(&child), signal)
                .with_context(|| format!("{} cannot be stopped", self.name))?;
        }
        Ok(())
    }

    /// Lets the node finish its work and close its ledger. Any other end is an error.
    pub(crate) fn stop(&self) -> Result<()> {
        // Waiting closes the node's input, which would end it at once.
        let _input = locked(&self.child).stdin.take();
        self.signal(Signal::TERM)?;
        let status = self.wait()?;
        if !status.success() {
            bail!(self.ending(status));
        }
        Ok(())
    }

    /// Closes the node's input, and waits for its end.
    pub(crate) fn wait(&self) -> Result<ExitStatus> {
        locked(&self.child).wait().with_context(|| format!("{} cannot be waited for", self.name))
    }

    /// Keeps the log of a node that outlives this command.
    pub(crate) fn leave_running(&self, log: File) -> Result<()> {
        let mut copier = Command::new("cat");
        copier.stdin(self.stderr.try_clone()?).stdout(log).stderr(Stdio::null());
        copier.spawn().map(drop).with_context(|| format!("the log of {} ends here, because `cat` fails", self.name))
    }

    /// The last lines of its standard error, as the continuation of a message.
    pub(crate) fn last_words(&self) -> String {
        last_lines(&String::from_utf8_lossy(&locked(&self.tail)))
    }

    fn ending(&self, status: ExitStatus) -> NodeEnded {
        let give_up = Instant::now() + OUTPUT_PATIENCE;
        while !self.reader.is_finished() && Instant::now() < give_up {
            std::thread::sleep(POLL_INTERVAL);
        }
        NodeEnded(ending(&self.name, status, &String::from_utf8_lossy(&locked(&self.tail))))
    }
}

/// Waits a short time for the end of one of these nodes, which no longer serve requests. Fails with that end.
pub(crate) fn await_end(nodes: &[Arc<NodeProcess>]) -> Result<()> {
    let give_up = Instant::now() + END_PATIENCE;
    while !nodes.is_empty() && Instant::now() < give_up {
        nodes.iter().try_for_each(|node| node.check())?;
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Runs a subcommand of `skein-node` to its end, and returns its standard output.
pub(crate) fn run(command: &mut Command, input: &[u8]) -> Result<Vec<u8>> {
    let command = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().context(UNSTARTED)?;
    let sent = child.stdin.take().context(UNSTARTED)?.write_all(input);
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        match own_error(output.status, &stderr) {
            Some(error) => bail!("{error}"),
            None => bail!(ending("skein-node", output.status, &stderr)),
        }
    }
    sent.context("skein-node cannot be asked")?;
    Ok(output.stdout)
}

/// The error that `skein-node` prints before it exits with 1.
fn own_error(status: ExitStatus, stderr: &str) -> Option<&str> {
    if status.code() != Some(1) {
        return None;
    }
    let after_log = stderr.rsplit_once("\nerror: ").map(|(_, error)| error);
    after_log.or(stderr.strip_prefix("error: ")).map(str::trim_end)
}

fn ending(name: &str, status: ExitStatus, stderr: &str) -> String {
    let ended = format!("{name} ended ({status})");
    match own_error(status, stderr) {
        Some(error) if error.contains("\nnext: ") => format!("{ended}: {error}"),
        Some(error) => format!("{ended}: {error}\nnext: remove that cause, and run the same command again"),
        None => format!(
            "{ended}{}\nnext: check the free memory and its limits (`dmesg`, `ulimit -a`), and run the same command again",
            last_lines(stderr)
        ),
    }
}

fn last_lines(stderr: &str) -> String {
    let lines: Vec<&str> = stderr.lines().filter(|line| !line.trim().is_empty()).collect();
    if lines.is_empty() {
        return ". It has printed nothing".to_owned();
    }
    let last = lines[lines.len().saturating_sub(SHOWN_LINES)..].iter().map(|line| shortened(line, 300));
    format!(". Its last words:\n  {}", last.collect::<Vec<_>>().join("\n  "))
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The end of a script whose log is on a full disk.
    fn end_of(script: &str) -> String {
        let log = File::options().write(true).open("/dev/full").unwrap();
        let mut command = Command::new("sh");
        command.args(["-c", script]).stdout(Stdio::piped());
        NodeProcess::start("the node", &mut command, log).unwrap().first_line().unwrap_err().to_string()
    }

    #[test]
    fn the_error_of_a_node_survives_a_long_log_and_a_full_disk() {
        assert_eq!(
            end_of("seq 100000 >&2; echo 'error: No space left on device' >&2; exit 1"),
            "the node ended (exit status: 1): No space left on device\nnext: remove that cause, and run the same command again"
        );
    }

    #[test]
    fn a_signal_is_named_with_the_last_lines() {
        let said = end_of("seq 3 >&2; echo 'error: of a worker' >&2; kill -KILL $$");
        let expected = "the node ended (signal: 9 (SIGKILL)). Its last words:\n  2\n  3\n  error: of a worker\nnext: ";
        assert!(said.starts_with(expected), "{said}");
    }

    #[test]
    fn a_silent_end_is_no_empty_error() {
        let said = end_of("exit 1");
        assert!(said.starts_with("the node ended (exit status: 1). It has printed nothing\nnext: "), "{said}");
        let said = run(Command::new("sh").args(["-c", "kill -KILL $$"]), b"").unwrap_err().to_string();
        assert!(said.starts_with("skein-node ended (signal: 9 (SIGKILL)). It has printed nothing"), "{said}");
    }
}
