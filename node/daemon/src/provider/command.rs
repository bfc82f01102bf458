//! The provider `command`: an operator's program gets the order in its environment, and prints its machines.

use std::process::Stdio;

use anyhow::{Context, Result, bail, ensure};
use async_trait::async_trait;
use rustix::process::{Pid, Signal, kill_process_group};
use skein_node::config::is_machine_name;
use skein_node::host::{Invitation, Provider};
use skein_protocol::scaling::Order;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::Command;

/// Room for a thousand long names.
const MAX_OUTPUT_BYTES: u64 = 512 << 10;

/// A program's path and arguments.
#[derive(Debug)]
pub(super) struct Program(pub(super) Vec<String>);

/// Kills a call that was given up, with the programs that it started.
struct Unfinished(Option<Pid>);

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.0.map(|group| kill_process_group(group, Signal::KILL)) {
            tracing::debug!(%error, "the provider's program had ended already");
        }
    }
}

#[async_trait]
impl Provider for Program {
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> Result<Vec<String>> {
        let (program, arguments) = self.0.split_first().context("scaling.provider.command is empty")?;
        let mut child = Command::new(program)
            .args(arguments)
            .env("SKEIN_MACHINES", order.machines.to_string())
            .env("SKEIN_STOP", order.stop.join(" "))
            .env("SKEIN_JOIN", invitation.map_or("", |invitation| &invitation.address))
            .env("SKEIN_JOIN_TOKEN", invitation.map_or("", |invitation| &invitation.token))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .spawn()
            .with_context(|| format!("{program} cannot be started"))?;
        let mut unfinished = Unfinished(child.id().and_then(|id| Pid::from_raw(id.cast_signed())));
        let (output, errors) = tokio::try_join!(read(child.stdout.take()), read(child.stderr.take()))?;
        let status = child.wait().await?;
        unfinished.0 = None;
        if !status.success() {
            // Its messages may hold a cloud's secrets, so they stay out of the ledger.
            let errors =
                invitation.map_or_else(|| errors.clone(), |invitation| errors.replace(&invitation.token, "(secret)"));
            tracing::warn!(program, errors, "the provider's program failed");
            bail!("{program} ended with {status}; its messages are in the leader's log");
        }
        let names: Vec<String> =
            output.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect();
        ensure!(
            names
                .iter()
                .all(|name| is_machine_name(name)
                    && invitation.is_none_or(|invitation| !name.contains(&invitation.token))),
            "{program} printed something other than one machine's name a line; send its other output to standard error"
        );
        Ok(names)
    }
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Result<String> {
    let mut bytes = Vec::new();
    pipe.context("the program has no output")?.take(MAX_OUTPUT_BYTES + 1).read_to_end(&mut bytes).await?;
    ensure!(bytes.len() as u64 <= MAX_OUTPUT_BYTES, "the program printed more than {MAX_OUTPUT_BYTES} bytes");
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn run(script: &str) -> Result<Vec<String>> {
        let order = Order { machines: 3, stop: vec!["a".to_owned(), "b".to_owned()] };
        let invitation = Invitation { address: "host:1".to_owned(), token: "hidden".to_owned() };
        Program(["/bin/sh", "-c", script].map(str::to_owned).into()).reconcile(&order, Some(&invitation)).await
    }

    #[tokio::test]
    async fn the_program_gets_the_order_and_lists_its_machines() {
        let script =
            r#"test "$SKEIN_JOIN_TOKEN" = hidden && printf '%s\r\n' $SKEIN_MACHINES $SKEIN_STOP '' $SKEIN_JOIN"#;
        assert_eq!(run(script).await.unwrap(), ["3", "a", "b", "host:1"]);
    }

    #[tokio::test]
    async fn a_failure_or_other_output_is_an_error_without_the_token() {
        for script in ["echo $SKEIN_JOIN_TOKEN >&2; exit 3", "echo $SKEIN_JOIN_TOKEN", "echo 'two words'", "yes"] {
            assert!(!format!("{:#}", run(script).await.unwrap_err()).contains("hidden"), "{script}");
        }
    }
}
