//! Runs an operator's programs: without a shell, in a process group of their own, and with bounded output.

use std::io::ErrorKind;
use std::process::{ExitStatus, Stdio};

use anyhow::{Context, Result, bail, ensure};
use async_trait::async_trait;
use rustix::process::{Pid, Signal, kill_process_group};
use skein_node_cluster::host::{ProgramCall, Programs};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Child;

/// Room for a thousand long names.
const MAX_OUTPUT_BYTES: u64 = 512 << 10;

/// The programs of this machine.
#[derive(Debug)]
pub(crate) struct System;

#[async_trait]
impl Programs for System {
    async fn run(&self, call: &ProgramCall) -> Result<()> {
        let (status, _, errors) = run(call).await?;
        if !status.success() {
            // Its messages may hold secrets, so they stay out of the ledger.
            tracing::warn!(program = call.command[0], errors, "a program failed");
            bail!("{} ended with {status}; its messages are in the log of the node that ran it", call.command[0]);
        }
        Ok(())
    }
}

/// Kills a call that was given up, with the programs that it started.
pub(crate) struct Unfinished(Option<Pid>);

impl Unfinished {
    /// `child` must lead a process group.
    pub(crate) fn of(child: &Child) -> Self {
        Self(child.id().and_then(|id| Pid::from_raw(id.cast_signed())))
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.0.map(|group| kill_process_group(group, Signal::KILL)) {
            tracing::debug!(%error, "the program had ended already");
        }
    }
}

/// Runs a program to its end, and returns its status, its output and its messages.
pub(crate) async fn run(call: &ProgramCall) -> Result<(ExitStatus, String, String)> {
    let (program, arguments) = call.command.split_first().context("the command is empty")?;
    let mut child = skein_engine_storage::programs::command(program)
        .args(arguments)
        .envs(call.variables.iter().cloned())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()
        .with_context(|| format!("{program} cannot be started"))?;
    let mut unfinished = Unfinished::of(&child);
    let input = child.stdin.take();
    let write = async move {
        match input.context("the program has no input")?.write_all(call.input.as_bytes()).await {
            // A program need not read its input.
            Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
            _ => Ok(()),
        }
    };
    let ((), output, errors) = tokio::try_join!(write, read(child.stdout.take()), read(child.stderr.take()))?;
    let status = child.wait().await?;
    unfinished.0 = None;
    Ok((status, output, errors))
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Result<String> {
    let mut bytes = Vec::new();
    pipe.context("the program has no output")?.take(MAX_OUTPUT_BYTES + 1).read_to_end(&mut bytes).await?;
    ensure!(bytes.len() as u64 <= MAX_OUTPUT_BYTES, "the program printed more than {MAX_OUTPUT_BYTES} bytes");
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
