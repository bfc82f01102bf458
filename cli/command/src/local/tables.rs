//! Finds the migrations that a command's policy selects, and acts on them.

use anyhow::Result;
use skein_ledger::Phase;
use skein_model::ids::TableName;
use skein_model::plan::PlanSource;
use skein_policy::Policy;
use skein_protocol::api::{Action, ActionAnswer, ActionRequest, MigrationRow, PlannedDataset};

use super::merge::sources_of;
use crate::client::{Client, ids};
use crate::commands::plan::ready;

pub(super) fn is_published(row: &MigrationRow) -> bool {
    row.phase == Phase::Committed || (row.follow.is_some() && row.phase != Phase::RolledBack)
}

pub(super) fn selected(client: &Client, policy: &Policy) -> Result<Vec<MigrationRow>> {
    selected_among(client, policy, client.all_migrations(&[])?)
}

pub(super) fn selected_among(
    client: &Client,
    policy: &Policy,
    mut rows: Vec<MigrationRow>,
) -> Result<Vec<MigrationRow>> {
    rows.retain(|row| row.phase != Phase::Cancelled);
    let mut rows = with_selected_source(client, policy, rows)?;
    // A migration that was rolled back counts only until another one has taken its place.
    rows.sort_by_cached_key(|row| {
        (row.dataset.clone(), row.phase == Phase::RolledBack, std::cmp::Reverse(row.generation))
    });
    rows.dedup_by(|later, first| later.dataset == first.dataset && later.phase == Phase::RolledBack);
    Ok(rows)
}

pub(super) fn with_selected_source(
    client: &Client,
    policy: &Policy,
    rows: Vec<MigrationRow>,
) -> Result<Vec<MigrationRow>> {
    let is_selected = |source: &TableName| policy.spec.source.selects(source);
    let mut selected = Vec::new();
    for row in rows {
        if is_selected(&row.dataset) || sources_of(client, &row)?.iter().any(is_selected) {
            selected.push(row);
        }
    }
    Ok(selected)
}

/// The tables that a published table was copied from. A round that is still stopped hides them, and may have no plan.
pub(super) fn published_sources(client: &Client, row: &MigrationRow) -> Result<Vec<PlanSource>> {
    if row.phase != Phase::Committed {
        return Ok(Vec::new());
    }
    Ok(planned_sources(&client.part_of(row.id, "plan")?))
}

pub(super) fn planned_sources(one: &PlannedDataset) -> Vec<PlanSource> {
    ready(one).map(|plan| plan.sources().to_vec()).unwrap_or_default()
}

pub(super) fn act(client: &Client, action: Action, rows: &[MigrationRow]) -> Result<ActionAnswer> {
    client.post_in_parts("/v1/actions", rows, |part| {
        let migrations = ids(part);
        ActionRequest { action, migrations, seen: Vec::new(), reason: reason_of(&part[0]) }
    })
}

/// The reason that a command gives for its actions. The history tells them from a person's by it.
pub(super) fn reason_of(row: &MigrationRow) -> String {
    format!("skein {}", row.policy)
}
