//! The tables that wait for a person, which `status` and `wait` print below their verdict.

use anyhow::Result;
use skein_model::problem::Code;
use skein_model::shown::and_more;
use skein_protocol::api::{Actor, Condition, ConditionGroup, MigrationRow, Status};

use super::inbox;
use crate::client::Client;
use crate::output::{self, note, warnings};

/// The lines that the groups may take.
const LINES: usize = 20;
/// Tables that are named for each group, unless the output is verbose.
const NAMED: usize = 3;

/// Explains which of the tables of `status` wait for a person, and why.
pub(crate) fn tell(client: &Client, status: &Status, policy: Option<&str>) {
    let mut blocks = Vec::new();
    let mut has_asked = false;
    for group in status.conditions.iter().filter(|group| group.condition.needs_person()) {
        if group.code != Some(Code::LossNotAccepted) {
            blocks.push(block(group));
        } else if !std::mem::replace(&mut has_asked, true) {
            // The inbox has one question for each kind of loss. The exit code is that of the status, which was answered.
            match inbox::items(client, policy) {
                Ok(items) => blocks.extend(output::losses_of_policies(&items)),
                Err(error) => note!("warning: the questions about losses cannot be read: {error:#}"),
            }
        }
    }
    output::tell(&output::limited(LINES, "causes", blocks));
}

fn block(group: &ConditionGroup) -> String {
    let shown = &group.names[..if output::is_verbose() { group.names.len() } else { group.names.len().min(NAMED) }];
    let names = and_more(output::some_of(shown), group.tables - shown.len() as u64);
    let head = match (group.condition, group.code) {
        (Condition::Quarantined | Condition::Paused, Some(code)) => {
            format!("{} {} with {code}", output::number(group.tables), group.condition)
        }
        (condition, _) => condition.sentence(group.tables),
    };
    let mut text = output::fitted(&format!("\n{head}: {names}\n"));
    // The fleet's trouble, above the verdict, explains what an operator must do.
    if let Some(problem) = group.problem.as_ref().filter(|_| group.condition.actor() != Actor::Operator) {
        text += &output::explained(problem, group.tables > 1);
    }
    text
}

/// Warns of the published tables that still lack their policy's new rules, such as a mask.
pub(crate) fn tell_old_rules(client: &Client, policy: &str) {
    match with_old_rules(client, policy) {
        Ok(rows) => output::tell(&warnings::old_rules(rows)),
        Err(error) => note!("warning: it is not known whether every table has the policy's rules: {error:#}"),
    }
}

/// The published tables that lack their policy's present rules.
pub(crate) fn with_old_rules(client: &Client, policy: &str) -> Result<Vec<MigrationRow>> {
    let detail = client.policy(policy)?;
    if detail.row.generation.0 == 1 {
        return Ok(Vec::new());
    }
    let mut rows = client.all_migrations(&[("policy", policy.to_owned())])?;
    rows.retain(|row| row.old_rules.is_some());
    Ok(rows)
}
