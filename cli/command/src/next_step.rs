//! Prints the next step that the node has chosen. A step that cannot be read never fails the command that it ends.

use std::collections::BTreeSet;

use anyhow::Result;
use skein_model::problem::Problem;
use skein_protocol::api::{FleetView, MigrationRow, NextKind, NextStep};

use crate::client::{Client, Names};
use crate::output::{self, note};

/// Prints a step. Without one, the list of tables is suggested.
pub(crate) fn print(step: Option<&NextStep>, policy: Option<&str>) {
    let Some(step) = step else { return output::next_within(policy, "see how far the tables are", &["list"]) };
    note!("\n{}", output::one_line(&step.summary));
    output::next(&output::one_line(&step.label.to_lowercase()), &step.command);
}

/// Prints the step of a policy.
pub(crate) fn of_policy(client: &Client, policy: &str) {
    of_scope(client, Some(policy));
}

/// Prints the step of the policy that the most urgent of these tables belongs to.
pub(crate) fn after(client: &Client, tables: &[MigrationRow]) {
    if let Some(row) = tables.iter().min_by_key(|row| row.condition) {
        of_policy(client, &row.policy.0);
    }
}

/// Prints the step of a policy, or the most urgent step of all.
pub(crate) fn of_scope(client: &Client, policy: Option<&str>) {
    print(or_warning(read_of_scope(client, policy)).as_ref(), policy);
}

/// Prints the step of a table, given by its name or id.
pub(crate) fn of_table(client: &Client, table: &str) {
    print(read_of_table(client, table).as_ref(), None);
}

pub(crate) fn read_of_table(client: &Client, table: &str) -> Option<NextStep> {
    or_warning(client.migration(table).map(|detail| detail.next))
}

fn read_of_scope(client: &Client, policy: Option<&str>) -> Result<Option<NextStep>> {
    Ok(client.status(policy)?.next)
}

fn or_warning(read: Result<Option<NextStep>>) -> Option<NextStep> {
    read.unwrap_or_else(|error| {
        note!("warning: the next step cannot be read: {error:#}");
        None
    })
}

/// The node's step, if it is of this kind and for exactly these tables.
pub(crate) fn matching(client: &Client, kind: NextKind, tables: &[MigrationRow]) -> Option<NextStep> {
    let step = match tables {
        [row] => read_of_table(client, &row.id.to_string())?,
        several => or_warning(read_of_scope(client, only_policy(several)))?,
    };
    let asked: BTreeSet<_> = tables.iter().map(|row| &row.id).collect();
    (step.kind == kind && asked == BTreeSet::from_iter(&step.migrations)).then_some(step)
}

/// The number of the agent's fix, if reviewing it is the step.
pub(crate) fn fix(step: Option<&NextStep>) -> Option<u64> {
    step.filter(|step| step.kind == NextKind::ReviewFix)?.proposal
}

/// A problem whose advice is the agent's fix, if one is ready.
pub(crate) fn with_fix(problem: &Problem, step: Option<&NextStep>) -> Problem {
    let mut problem = problem.clone();
    if let Some(number) = fix(step) {
        problem.next = format!("review the agent's fix, proposal {number}");
    }
    problem
}

/// The word for a table in a suggested command: its name, or its id if the name does not lead to this migration.
pub(crate) fn name_of(client: &Client, row: &MigrationRow) -> String {
    let name = row.dataset.to_string();
    match client.migration(&name) {
        Ok(found) if found.row.id == row.id && !name.starts_with('-') => name,
        _ => row.id.to_string(),
    }
}

/// The policy of these migrations, if they have the same.
pub(crate) fn only_policy(rows: &[MigrationRow]) -> Option<&str> {
    let first = &rows.first()?.policy;
    rows.iter().all(|row| row.policy == *first).then_some(&first.0)
}

/// Leads to a node that does not answer; false if all do.
pub(crate) fn of_silent_node(view: &FleetView) -> bool {
    let Some(row) = view.nodes.iter().find(|row| row.is_silent()) else { return false };
    let label = Names::of(&view.nodes).label(row.node);
    output::next("see where the silent node runs and when it was heard", &["node", "show", &label]);
    true
}
