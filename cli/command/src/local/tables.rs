//! Finds the migrations that a command's policy selects, and acts on them.

use std::collections::BTreeMap;

use anyhow::Result;
use skein_ledger::Phase;
use skein_model::ids::{MigrationId, TableName};
use skein_model::plan::PlanSource;
use skein_policy::Policy;
use skein_protocol::api::{
    Action, ActionAnswer, ActionRequest, MigrationRow, PlannedDataset, SyncRequest, TableOutline,
};

use super::merge::sources_of;
use crate::client::{Client, ids};
use crate::commands::plan::ready;

/// The node reads two documents for each table, and must answer within its time limit.
const OUTLINES_PER_REQUEST: usize = 200;

pub(super) type Outlines = BTreeMap<MigrationId, TableOutline>;

/// The outlines of those of these migrations that are committed.
pub(super) fn outlines(client: &Client, migrations: &[MigrationId]) -> Result<Outlines> {
    let mut all = Outlines::new();
    for part in migrations.chunks(OUTLINES_PER_REQUEST) {
        let found: Vec<TableOutline> = client.post("/v1/outlines", &SyncRequest { migrations: part.to_vec() })?;
        all.extend(found.into_iter().map(|outline| (outline.migration, outline)));
    }
    Ok(all)
}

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
