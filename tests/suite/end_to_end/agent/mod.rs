//! The agent: stuck tables, wishes, suggestions, models and MCP.

mod causes;
mod models;
mod wishes;

use serde_json::Value;
use skein_tests::{Cli, World, until};

const PEOPLE: &str =
    "SELECT i AS id, 'Ann' || i || '@Example.ORG' AS email, 'secret-' || (900000 + i) AS ssn, i % 20 AS user_id,
    TIMESTAMP '2024-01-01' + INTERVAL (i) HOUR AS seen, 'town-' || i AS town FROM range(60) t(i)";

fn people() -> World {
    World::with(&[("crm.db/people/part-0", PEOPLE)])
}

/// The open proposals, once they are about so many tables.
#[track_caller]
fn proposals(cli: &Cli, tables: usize) -> Vec<Value> {
    until("the agent has made its proposals", || {
        let all = cli.document(&["proposals"]).as_array().expect("it is a list").clone();
        (all.iter().map(|row| row["tables"].as_array().map_or(0, Vec::len)).sum::<usize>() == tables).then_some(all)
    })
}

/// Runs `skein proposals VERB NUMBER`.
#[track_caller]
fn act(cli: &Cli, verb: &str, row: &Value) -> Value {
    let number = row["number"].to_string();
    let yes = (verb == "accept").then_some("--yes");
    cli.document(&["proposals", verb, &number].into_iter().chain(yes).collect::<Vec<_>>())
}
