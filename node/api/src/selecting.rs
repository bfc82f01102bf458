//! From a policy to its datasets and their targets.
//!
//! In: a policy. Out: the selected datasets with their targets' names, or why the policy cannot be applied here.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::definitions::Shared;
use skein_ledger::entry::AppliedPolicy;
use skein_ledger::protection::WritingPolicy;
use skein_model::connection::{Connection, IcebergTarget};
use skein_model::data_plane::SelectRequest;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_config::Config;
use skein_node_runtime::core::Core;
use skein_node_runtime::round::discovery::selection;
use skein_policy::{Policy, merge};

/// Kinds of connections that datasets come from.
pub(super) const SOURCE_KINDS: [&str; 4] = ["hive-files", "hive-metastore", "glue", "iceberg"];
/// Kinds of connections that they go to.
pub(super) const TARGET_KINDS: [&str; 1] = ["iceberg"];

/// Kinds of connections that run SQL: witnesses and Spark.
const SQL_KINDS: [&str; 1] = ["hiveserver2"];

/// The selected datasets and their targets, sorted by dataset.
pub(super) async fn targets(core: &Core, policy: &Policy) -> Result<Vec<(TableName, TableName)>, Problem> {
    let (source, target) = (&policy.spec.source.connection, &policy.spec.target.connection);
    let mut shared = Shared::of_policy(policy);
    shared.extend(policy.spec.repositories.iter().flat_map(Shared::of_repositories));
    core.require_shared(shared.clone()).await?;
    // The first node defines a connection alone, so its definition may be the one with the mistake.
    for item in shared {
        core.ledger.read(|state| state.check_undisputed(&item))?;
    }
    core.config.check_connection(source, "source", &SOURCE_KINDS)?;
    core.config.check_connection(target, "target", &TARGET_KINDS)?;
    if let Some(witness) = &policy.spec.validate.witness {
        core.config.check_connection(&witness.connection, "witness", &SQL_KINDS)?;
    }
    if let Some(spark) = &policy.spec.spark {
        core.config.check_connection(&spark.connection, "Spark", &SQL_KINDS)?;
        if let Some(Connection::HiveServer2(server)) = core.config.connections.get(&spark.connection) {
            spark.check_server(server)?;
        }
    }
    core.config.check_repositories(policy)?;
    let request = SelectRequest { connection: source.clone(), databases: policy.spec.source.databases() };
    core.check_approval(policy)?;
    let team = &policy.metadata.owner;
    let mut all = core.act(|plane| plane.select(request)).await.map_err(|failure| failure.problem)?;
    if all.is_empty() {
        // No database matches. The refusal below names a table that the connection does have.
        let request = SelectRequest::readable(source.clone());
        all = core.act(|plane| plane.select(request)).await.map_err(|failure| failure.problem)?;
    }
    all.retain(|table| core.config.rules_of(source).allow(team, table));
    let selected = skein_planner::selected(policy, &all);
    if selected.is_empty() {
        let open =
            core.config.rules_of(source).access.as_ref().map(|_| format!(" that {team} may read")).unwrap_or_default();
        return Err(nothing_selected(
            policy,
            format!("none of the {} tables of connection {source}{open} is included", all.len()),
            all.iter().find_map(skein_planner::too_high).unwrap_or_else(|| match all.first() {
                Some(first) => format!("look at include and exclude; patterns are over database.table, as in {first}"),
                None => format!("check the connection with `skein connections check {source}`"),
            }),
        ));
    }
    let selected = selection::sources(core, policy, selected, &BTreeSet::new()).await?;
    if selected.is_empty() {
        if let Some(view) = selection::views(core, policy).await?.keys().next() {
            let why = format!("its patterns match only views, such as {view}, and a view has no rows to copy");
            return Err(nothing_selected(policy, why, "include the tables that the views read"));
        }
        return Err(nothing_selected(
            policy,
            "its patterns match only tables that the policy itself writes",
            "include the tables that it should read",
        ));
    }
    let (included, selected) =
        (selected.len(), skein_node_runtime::planning::matching::matching(core, policy, selected).await?);
    if selected.is_empty() {
        let why = format!("its patterns select {included} tables, and source.match holds for none of them");
        let next = "compare it with the tables' owners and properties, and with their names in DataHub";
        return Err(nothing_selected(policy, why, next));
    }
    // An odd name costs only its own table, which is refused when it is planned. If all are odd, the fault is the policy's.
    if selected.iter().all(|dataset| skein_planner::target_name(policy, dataset).is_err()) {
        skein_planner::target_name(policy, &selected[0])?;
    }
    let mut owners: BTreeMap<TableName, TableName> = BTreeMap::new();
    let mut targets = Vec::with_capacity(selected.len());
    for dataset in selected {
        let name = policy.spec.target.name.render(&dataset);
        core.check_table(team, target, &name)?;
        let mut witness = policy.spec.validate.witness.iter().filter(|witness| witness.is_about(&dataset));
        witness.try_for_each(|witness| core.check_table(team, &witness.connection, &dataset))?;
        core.check_spark(policy, &dataset)?;
        if let Some(verify) = policy.spec.repositories.as_ref().and_then(|repositories| repositories.verify.as_ref()) {
            core.check_table(team, &verify.connection, &dataset)?;
        }
        merge::claim_target(&policy.spec, &mut owners, &dataset, &name)?;
        targets.push((dataset, name));
    }
    Ok(targets)
}

/// A warning for the views of which the policy's author may expect a migration: those that it names without a wildcard, and the
/// materialized views of Trino and Presto.
pub(crate) async fn named_views(core: &Core, policy: &Policy) -> Result<Option<String>, Problem> {
    let exact: Vec<_> = policy.spec.source.include.iter().filter(|pattern| pattern.is_exact()).collect();
    let mut names = Vec::new();
    let mut named = Vec::new();
    for (name, view) in selection::views(core, policy).await? {
        if view.trino.is_some_and(|stored| stored.is_materialized) {
            names.push(format!("{name} (materialized)"));
        } else if exact.iter().any(|pattern| pattern.matches(&name)) {
            named.push(name);
        }
    }
    names.extend(selection::plain_views(core, policy, named).await?.iter().map(ToString::to_string));
    if names.is_empty() {
        return Ok(None);
    }
    Ok(Some(format!(
        "views get no migration: {}. If one needs an edit, `skein consumers views --policy {}` prints its statement",
        shown::shortened(&names.join(", "), 200),
        policy.metadata.name
    )))
}

fn nothing_selected(policy: &Policy, why: impl Into<String>, next: impl Into<String>) -> Problem {
    Problem::new(Code::NothingSelected, format!("the selection of policy {}", policy.metadata.name), why, next)
}

/// The iceberg connection of this name, if there is one.
pub(crate) fn iceberg<'a>(config: &'a Config, name: &ConnectionName) -> Option<&'a IcebergTarget> {
    match config.connections.get(name) {
        Some(Connection::Iceberg(target)) => Some(target),
        _ => None,
    }
}

/// The policy as the ledger keeps it, unless it would change another policy's approved table without that table's approval.
pub(super) fn applied(
    core: &Core,
    policy: &Policy,
    datasets: Vec<(TableName, TableName)>,
) -> Result<AppliedPolicy, Problem> {
    let applied = AppliedPolicy::of(policy, core.config.batch_memory_bytes, datasets).map_err(|error| {
        Problem::new(Code::Internal, "the policy", error.to_string(), "report this bug with the policy")
    })?;
    core.ledger.read(|state| state.check_new_version(WritingPolicy::of(policy), &applied))?;
    Ok(applied)
}
