//! From the ledger's records to the API's types.

use std::collections::BTreeMap;

use skein_ledger::migration::BatchState;
use skein_ledger::outage::Outage;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Batches, Migration, Phase, State};
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::problem::Code;
use skein_node_config::Config;
use skein_protocol::api::{
    BatchRow, FollowStatus, MigrationDetail, MigrationRow, MissingRows, PolicyRow, table_rejection,
};
use skein_protocol::course;
use skein_protocol::judgement::actions::standing;
use skein_protocol::judgement::{Judge, Judgement};
use skein_protocol::lake::TableRows;

/// Most batches in one migration's detail.
const MAX_BATCHES: usize = 1000;

/// The code that lists show and filter by: that of the migration's own problem, or else that of its outage.
pub(super) fn listed_code(state: &State, migration: &Migration) -> Option<Code> {
    migration
        .problem_code()
        .or_else(|| state.outage_of(migration).map(|_| Code::ConnectionResting))
        .or_else(|| Some(state.stranded(migration)?.code))
}

/// The row of a table that waits for an approval or is quarantined, as of the moment when it stopped.
pub(crate) fn stopped_row(state: &State, migration: &Migration) -> MigrationRow {
    migration_row(&Judge::new(state, migration.changed_at).table(migration))
}

pub fn migration_row(judged: &Judgement<'_>) -> MigrationRow {
    let Judgement { state, table: migration, .. } = *judged;
    let problem = listed_code(state, migration);
    let rows = TableRows::of(state, migration);
    let (follow, run, migration) = (FollowStatus::of(state, migration), migration.run, &*migration.as_published());
    let (batches_done, batches) = migration.batch_counts();
    let totals = migration.totals_of(migration.first_stages());
    let plan = migration.table_plan();
    let record = state.record_of(migration);
    let policy = record.map(|record| &record.policy);
    let mut warnings = Vec::from_iter(MissingRows::of(migration).iter().map(MissingRows::warning));
    if migration.phase == Phase::Approval && !migration.is_proposed && record.and_then(PolicyRecord::pending).is_some()
    {
        warnings.push("this plan does not have the change of its policy that waits for an approval".to_owned());
    }
    MigrationRow {
        id: migration.id,
        dataset: migration.dataset.clone(),
        target: migration.target.clone(),
        policy: migration.policy.clone(),
        team: policy.map(|policy| policy.owner.clone()).unwrap_or_default(),
        source_connection: policy.map(|policy| policy.source_connection.clone()).unwrap_or_default(),
        target_connection: migration.target_connection.clone(),
        generation: migration.generation,
        owner: migration.owner,
        run,
        phase: migration.phase,
        condition: judged.condition,
        stage: judged.policy.scans.stage(migration),
        from: migration.from,
        problem,
        strategy: plan.map(|plan| plan.strategy.clone()),
        is_change: migration.is_change(),
        compares: migration.compares,
        plan: plan.map(|plan| plan.hash),
        batches_done,
        batches,
        rows: rows.count(),
        rows_note: rows.note().map(str::to_owned),
        rows_planned: plan.and_then(|plan| plan.rows),
        rows_in: totals.rows_in,
        rows_out: totals.rows_out,
        bytes: plan.map_or(0, |plan| plan.bytes),
        changed_at: migration.changed_at,
        follow,
        question: migration.question().cloned(),
        awaited_teams: migration.open_review().iter().flat_map(|review| review.awaited.keys()).cloned().collect(),
        old_rules: None,
        unmasked: Vec::new(),
        warnings,
    }
}

/// A migration of `state`, or one that was, at this time (milliseconds since 1970).
pub fn migration_detail(state: &State, config: &Config, migration: &Migration, now: u64) -> MigrationDetail {
    let judged = Judge::new(state, now).table(migration);
    let row = migration_row(&judged);
    let actions = judged.actions();
    let problem = migration.problem.as_deref().cloned().or_else(|| state.documents_problem(migration));
    let problem =
        problem.or_else(|| state.outage_of(migration).map(Outage::problem)).or_else(|| state.stranded(migration));
    let problem = problem.map(|mut problem| {
        problem.what = state.with_node_names(&problem.what);
        problem
    });
    let waits_for = course::waits_for(state, migration, Some(&config.connection_limits), now);
    let migration = &*migration.as_published();
    // Rounds write further metadata files, which only the catalog knows.
    let visible = migration.phase == Phase::Committed && migration.first_publication().is_none();
    let published = migration.intent.as_ref().filter(|_| visible);
    MigrationDetail {
        merged: migration.merged.clone(),
        engine: migration.plan.as_ref().and_then(|plan| plan.spark).map(|role| role.description().to_owned()),
        without_rounds: None,
        row,
        owner: migration.owner,
        epoch: migration.epoch,
        actor: judged.actor(),
        standing: standing(migration, waits_for.as_deref()),
        waits_for,
        allowed: actions.iter().filter_map(|offered| offered.verb.action()).collect(),
        actions,
        pace: course::pace(migration, now),
        spans: course::spans(migration),
        problem,
        approved: migration.approved.as_deref().cloned(),
        difference: migration.difference,
        batches: batch_rows(migration),
        metadata_location: published.map(|intent| intent.table.metadata_location.clone()),
        empty_until: migration.tombstone.as_ref().filter(|standing| standing.placed).map(|standing| standing.until),
        window: migration.published_window().map(str::to_owned),
        rejection: table_rejection(state, migration),
        history: state.shown_history(&migration.history),
        story: Vec::new(),
        next: None,
    }
}

fn batch_rows(migration: &Migration) -> Vec<BatchRow> {
    let rows = batches(&migration.stages).take(MAX_BATCHES).map(|(id, batch)| {
        let row = batch_row(id, batch);
        // Clients read this document as the result of a batch that copies.
        if migration.is_check_batch(id) { BatchRow { evidence: None, ..row } } else { row }
    });
    // The sums of a comparison name partitions of the table, whose values may lack their masks.
    rows.map(|row| if migration.compares { BatchRow { rows_out: 0, evidence: None, ..row } } else { row }).collect()
}

/// All batches with their names, stage by stage.
pub fn batches(stages: &[Batches]) -> impl Iterator<Item = (BatchId, &BatchState)> {
    let stages = (0_u32..).map(StageNo).zip(stages);
    stages.flat_map(|(stage, batches)| {
        let numbered = (0_u32..).map(move |number| BatchId { stage, batch: BatchNo(number) });
        numbered.zip(batches)
    })
}

fn batch_row(id: BatchId, batch: &BatchState) -> BatchRow {
    let totals = batch.done.map(|(_, totals)| totals).unwrap_or_default();
    let state = match batch.done {
        Some(_) => "done",
        None if batch.running.is_some() => "running",
        None => "waiting",
    };
    BatchRow {
        id: id.to_string(),
        state: state.to_owned(),
        node: batch.runner,
        started_at: Some(batch.started_at).filter(|at| *at > 0),
        ended_at: Some(batch.ended_at).filter(|at| *at > 0),
        failures: batch.failures,
        problem: batch.problem.as_deref().cloned(),
        rows_in: totals.rows_in,
        rows_removed: totals.rows_removed,
        rows_out: totals.rows_out,
        bytes_out: totals.bytes_out,
        evidence: batch.done.map(|(blob, _)| blob),
    }
}

pub(crate) fn policy_row(state: &State, record: &PolicyRecord) -> PolicyRow {
    let mut phases: BTreeMap<Phase, u32> = BTreeMap::new();
    for migration in state.all_migrations_of(record) {
        if !state.is_superseded(migration) {
            *phases.entry(migration.phase).or_default() += 1;
        }
    }
    let policy = &record.policy;
    PolicyRow {
        name: policy.name.clone(),
        generation: record.generation,
        owner: policy.owner.clone(),
        labels: policy.labels.iter().cloned().collect(),
        priority: policy.priority,
        applied_by: record.applied_by.clone(),
        applied_at: record.applied_at,
        phases,
    }
}
