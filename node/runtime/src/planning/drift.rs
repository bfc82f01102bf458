//! Reads the rules that tables were made with, and adds to the API's answers how they differ from their policies.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::stream::{self, StreamExt};
use skein_decisions::index::TableIndex;
use skein_decisions::round::drift::{PublishedTable, RulesEffect, RulesInForce};
use skein_decisions::rules::clear_values::newly_masked;
use skein_ledger::{Migration, State};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_policy::Policy;
use skein_protocol::api::MigrationRow;

use crate::core::drifts::DriftKey;
use crate::core::{Core, DocumentError};
use crate::published::Published;

const TABLES_AT_ONCE: usize = 8;

/// The rules of a table's present rows, given the plan of its first copy.
pub async fn rules_in_force(core: &Core, migration: &Migration, first: Plan) -> Result<RulesInForce, DocumentError> {
    let index = index_after_rounds(core, migration).await?;
    rules_of(core, first, index).await
}

/// The same for a caller that has the result of [`index_after_rounds`].
pub async fn rules_of(core: &Core, first: Plan, index: Option<TableIndex>) -> Result<RulesInForce, DocumentError> {
    match index {
        Some(index) => {
            // The script of a plan for Spark names the partitions of its ranges.
            let first = if index.rules.strategy.spark.is_some() { core.whole_plan(first).await? } else { first };
            core.compute(move || RulesInForce::of(first, Some(index))).await
        }
        None => Ok(RulesInForce::of(first, None)),
    }
}

/// A table's index, if the table has had rounds. Its groups may not be loaded.
pub async fn index_after_rounds(core: &Core, migration: &Migration) -> Result<Option<TableIndex>, DocumentError> {
    match Published::of(migration) {
        Some(published) if migration.round_count() > 0 => published.index_root(core).await.map(Some),
        _ => Ok(None),
    }
}

/// The plan in this blob. That of a first copy gets the rules in force, if a round has changed them.
pub async fn plan_in_force(core: &Core, hash: Hash256) -> Result<Plan, DocumentError> {
    let plan: Plan = core.document("the plan", hash).await?;
    let is_its_first = |one: &&Migration| one.first_publication().is_some_and(|first| first.plan.hash == hash);
    match core.ledger.read(|state| state.migration(plan.migration).filter(is_its_first).cloned()) {
        Some(migration) => Ok(rules_in_force(core, &migration, plan).await?.plan),
        None => Ok(plan),
    }
}

/// The plans of a migration's copies that were rolled back.
pub async fn withdrawn_plans(core: &Core, migration: &Migration) -> Result<Vec<Plan>, DocumentError> {
    let mut plans: Vec<Plan> = Vec::new();
    for hash in migration.withdrawn_plans() {
        match core.document::<Plan>("the plan", hash).await {
            Ok(mut plan) => {
                if let Some(first) = plans.last() {
                    plan.inherit_target(first);
                }
                plans.push(plan);
            }
            // Earlier releases have swept such plans, so waiting for one could block the mask for ever.
            Err(DocumentError::Bad(problem)) if problem.code == Code::DocumentMissing => {
                tracing::warn!(dataset = %migration.dataset, %problem, "tables that only this plan names are not purged");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(plans)
}

/// The earlier copies of a table that had clear values of what `rules` mask, each with its plan.
pub async fn clear_copies(
    core: &Core,
    migration: &Migration,
    policy: &Policy,
    rules: &Plan,
) -> Result<Vec<(Migration, Plan)>, DocumentError> {
    let earlier = core.ledger.read(|state| state.earlier_copies(migration).cloned().collect());
    clear_among(core, earlier, |plan| !newly_masked(policy, plan, rules, &BTreeSet::new()).is_empty()).await
}

/// The same for an abandoned migration and its policy's earlier copies. No plan has the masks, so each is revised with `policy`.
pub async fn clear_abandoned_copies(
    core: &Core,
    migration: &Migration,
    policy: &Policy,
) -> Result<Vec<(Migration, Plan)>, DocumentError> {
    let own = |copy: &&Migration| copy.policy == migration.policy;
    let copies = core.ledger.read(|state| state.earlier_copies(migration).filter(own).cloned().collect());
    let keys = core.config.masking_keys_of(&policy.metadata.owner);
    let is_clear = |plan: &Plan| {
        let rules = RulesInForce::of(plan.clone(), None);
        !rules.compare(migration, policy, keys.clone()).unmasked.is_empty()
    };
    clear_among(core, copies, is_clear).await
}

async fn clear_among(
    core: &Core,
    abandoned: Vec<Migration>,
    is_clear: impl Fn(&Plan) -> bool,
) -> Result<Vec<(Migration, Plan)>, DocumentError> {
    let mut copies = Vec::new();
    for earlier in abandoned {
        let is_purged = earlier.masking_round().is_some() && earlier.mask_status.is_none();
        for plan in withdrawn_plans(core, &earlier).await? {
            if !is_purged && is_clear(&plan) {
                copies.push((earlier.clone(), plan));
            }
        }
        let Some(first) = earlier.first_plan() else { continue };
        let first: Plan = core.document("the plan", first.hash).await?;
        let last = rules_in_force(core, &earlier, first.clone()).await?.plan;
        if is_clear(&last) || !is_purged && is_clear(&first) {
            copies.push((earlier, last));
        }
    }
    Ok(copies)
}

/// Compares a table with the rules of `policy`. Fails if one of the table's documents cannot be read.
pub async fn try_compare(
    core: &Core,
    migration: Migration,
    policy: Arc<Policy>,
) -> Result<PublishedTable, DocumentError> {
    let Some(first) = migration.first_plan() else { return Ok(PublishedTable::unchanged(&migration)) };
    let first: Plan = core.document("the plan", first.hash).await?;
    if !migration.is_settled() {
        let mut warnings = Vec::new();
        // The policy's own copies do not wait for the publication.
        let copies = clear_copies(core, &migration, &policy, &first).await?;
        if copies.iter().any(|(copy, _)| copy.policy != migration.policy) {
            warnings.push(
                "once it is published, Skein deletes the files of its earlier copy, which have clear values".to_owned(),
            );
        }
        return Ok(PublishedTable { warnings, ..PublishedTable::unchanged(&migration) });
    }
    let rules = rules_in_force(core, &migration, first).await?;
    let keys = core.config.masking_keys_of(&policy.metadata.owner);
    let limit = core.ledger.read(|state| migration.limit_of_mask(&state.guests_of(&migration)));
    let mut table = core.compute(move || rules.compare(&migration, &policy, keys)).await?;
    if !table.masked_late.is_empty() {
        table.warnings.extend(limit.map(str::to_owned));
    }
    Ok(table)
}

/// Compares a table with a policy. One table whose documents are away fails no list.
async fn compare(core: &Core, migration: Migration, policy: Arc<Policy>) -> PublishedTable {
    let mut unknown = PublishedTable { effect: RulesEffect::Unknown, ..PublishedTable::unchanged(&migration) };
    try_compare(core, migration, policy).await.unwrap_or_else(|error| {
        let problem = Problem::from(error);
        unknown
            .warnings
            .push(format!("its rules cannot be compared with the policy: {}: {}", problem.what, problem.why));
        unknown
    })
}

fn is_under(migration: &Migration, policy: &Policy) -> bool {
    migration.claims_target()
        && migration.withdrawing.is_none()
        && migration.datasets().any(|dataset| policy.spec.source.selects(dataset))
}

/// Compares a table with its policy's newest version, even a pending one; `None` if they cannot differ.
pub async fn of_migration(core: &Core, id: MigrationId) -> Option<PublishedTable> {
    let (migration, policy, document) = core.ledger.read(|state| {
        let migration = state.migration(id)?;
        let version = state.record_of(migration)?.newest();
        let policy = core.parsed_version(version)?;
        // Releases up to 0.6 have published tables without the masks that they inherit.
        let inherits =
            || policy.spec.schema_of(&migration.dataset) != policy.spec.written_schema_of(&migration.dataset);
        let may_differ = if migration.is_settled() {
            migration.generation != migration.stands_for || inherits()
        } else {
            state.earlier_copies(migration).next().is_some()
        };
        (may_differ && is_under(migration, &policy)).then(|| (migration.clone(), policy, version.hash))
    })?;
    let key = DriftKey::of(&migration, document);
    if let Some(known) = core.drifts.get(id, &key) {
        return Some(known);
    }
    let table = compare(core, migration, policy).await;
    if table.effect != RulesEffect::Unknown {
        core.drifts.insert(id, key, table.clone());
    }
    Some(table)
}

/// The published tables of a policy that get a warning: under the version `proposed`, or else under the applied one.
pub async fn of_policy(core: &Core, name: &PolicyName, proposed: Option<&Arc<Policy>>) -> Vec<PublishedTable> {
    let settled: Vec<MigrationId> = core
        .ledger
        .read(|state| state.migrations_of_policy(name).filter(|one| one.is_settled()).map(|one| one.id).collect());
    let one = |id: MigrationId| async move {
        let Some(policy) = proposed else { return of_migration(core, id).await };
        let selected = |state: &State| state.migration(id).filter(|one| is_under(one, policy)).cloned();
        Some(compare(core, core.ledger.read(selected)?, policy.clone()).await)
    };
    let all: Vec<_> = stream::iter(settled).map(one).buffered(TABLES_AT_ONCE).collect().await;
    all.into_iter().flatten().filter(|table| !table.warnings.is_empty()).collect()
}

/// The masked columns of a published table whose masking has not ended.
fn masks_in_progress(core: &Core, state: &State, id: MigrationId) -> Option<Vec<String>> {
    let table =
        state.migration(id).filter(|one| one.mask_status.is_some() && one.is_published() && !one.is_handed_over())?;
    let policy = core.policy_of(table, state)?;
    Some(policy.spec.masks_of(&table.dataset).iter().map(|mask| mask.column.clone()).collect())
}

/// Adds its warnings to a row. A table with old rules is not in step.
pub async fn annotate(core: &Core, row: &mut MigrationRow) {
    let table = Box::pin(of_migration(core, row.id)).await;
    row.generation = table.as_ref().map_or(row.generation, |table| table.generation);
    let masks = core.ledger.read(|state| masks_in_progress(core, state, row.id));
    if let Some(columns) = masks.filter(|_| table.as_ref().is_none_or(|table| table.effect == RulesEffect::Unchanged)) {
        row.warnings.push(
            "its earlier snapshots or files may have clear values until its masking is done; `skein sync` repeats that"
                .to_owned(),
        );
        row.warnings.extend(table.into_iter().flat_map(|table| table.warnings));
        row.unmasked = columns;
        row.old_rules = Some("clear values may remain".to_owned());
        return;
    }
    let Some(table) = table else { return };
    row.warnings.extend(table.warnings);
    row.unmasked = table.unmasked;
    let waits = core.ledger.read(|state| Some(state.policies().get(&row.policy)?.pending()?.tables.contains(&row.id)));
    let summary = |text| if waits == Some(true) { "new rules wait for an approval" } else { text };
    row.old_rules = table.effect.summary().map(summary).map(str::to_owned);
    if let (Some(follow), Some(old_rules)) = (&mut row.follow, &row.old_rules) {
        let says_more = follow.handover.is_some() || follow.behind > 0 || follow.held > 0;
        follow.summary = if says_more { format!("{}; {old_rules}", follow.summary) } else { old_rules.clone() };
    }
}
