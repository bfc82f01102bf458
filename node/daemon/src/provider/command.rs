//! The provider `command`: an operator's program gets the order in its environment, and prints its machines.

use anyhow::{Context, Result, bail, ensure};
use async_trait::async_trait;
use skein_decisions::scaling::Order;
use skein_node_cluster::host::{Invitation, ProgramCall, Provider};
use skein_node_config::is_machine_name;

/// A program's path and arguments.
#[derive(Debug)]
pub(super) struct Program(pub(super) Vec<String>);

#[async_trait]
impl Provider for Program {
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> Result<Vec<String>> {
        let program = self.0.first().context("scaling.provider.command is empty")?;
        let variables = vec![
            ("SKEIN_MACHINES", order.machines.to_string()),
            ("SKEIN_STOP", order.stop.join(" ")),
            ("SKEIN_JOIN", invitation.map(|invitation| invitation.address.clone()).unwrap_or_default()),
            ("SKEIN_JOIN_TOKEN", invitation.map(|invitation| invitation.token.clone()).unwrap_or_default()),
        ];
        let call = ProgramCall { command: self.0.clone(), variables, input: String::new() };
        let (status, output, errors) = crate::programs::run(&call).await?;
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
