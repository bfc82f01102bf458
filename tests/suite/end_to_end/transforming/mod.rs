//! Rules that compute and mask, previews, rejects, merges, and changes of tables that exist.

mod appending;
mod arrivals;
mod bad_input;
mod carrying;
mod changing;
mod computing;
mod disclosing;
mod edits;
mod masking;
mod merging;
mod protecting;
mod purging;
mod reviewing;
mod versions;

use serde_json::Value;
use skein_tests::{Cli, World, policy};

const PEOPLE: &str = "SELECT i AS id, ' Ann' || i || '@Example.ORG' AS email, 'secret-' || (900000 + i) AS ssn,
    lpad(CAST(i % 28 + 1 AS VARCHAR), 2, '0') || '/01/2024 12:00' AS seen, 2020 + i % 3 AS year, i % 12 + 1 AS month,
    CASE WHEN i % 100 = 99 THEN 'n/a' ELSE CAST(i AS VARCHAR) END AS amount, { 'street': 'hidden-' || i, 'zip': i } AS home
    FROM range(2000) t(i)";

fn people() -> World {
    World::with(&[("crm.db/people/part-0", PEOPLE)])
}

/// A policy that needs no approval; `target` are further keys of its target.
fn into(name: &str, include: &str, target: &str, more: &str) -> String {
    policy(name, include, &format!("approval: {{ required: false }}\n{more}"))
        .replace("connection: lake", &format!("connection: lake, {target}"))
}

/// The id of a policy's newest migration.
fn id_of(cli: &Cli, policy: &str) -> String {
    cli.document(&["list", "--policy", policy])["items"][0]["id"].as_str().expect("it has an id").to_owned()
}

/// Applies a policy, asserts what becomes of its migration, and returns the id.
#[track_caller]
fn applied(cli: &Cli, policy: &str, phase: &str, code: &str) -> String {
    let id = id_of(cli, cli.apply(policy)["policy"].as_str().expect("it has a name"));
    cli.expect(&id, phase, code);
    id
}

/// The same for a policy that reads a protected source, and so needs an approval although it asks for none.
#[track_caller]
fn approved(cli: &Cli, policy: &str, phase: &str, code: &str) -> String {
    let id = applied(cli, policy, "approval", "");
    cli.approve(&id);
    cli.expect(&id, phase, code);
    id
}

/// A table's rows as pyiceberg reads them, sorted.
fn rows(world: &World, table: &str) -> Vec<Value> {
    let mut rows = world.outside(&["rows"])[table].as_array().expect("the table is there").clone();
    rows.sort_by_key(|row| (row[0].as_i64(), row.to_string()));
    rows
}
