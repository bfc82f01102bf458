//! Reads a table's anomalies from the evidence of its validations and rounds.

use skein_decisions::index::RoundRecord;
use skein_ledger::{Migration, Phase};
use skein_model::plan::Plan;
use skein_model::problem::Code;
use skein_node_runtime::core::{Core, DocumentError};
use skein_node_runtime::published::documents;
use skein_protocol::api::{Anomalies, ScoredRun};

/// The evidence of the validation that anomalies hold.
pub(crate) fn held(migration: &Migration) -> Option<skein_model::hash::Hash256> {
    let is_held = migration.phase == Phase::Paused && migration.problem.as_ref()?.code == Code::Anomaly;
    migration.difference.filter(|_| is_held)
}

/// `plan` is the migration's, if the caller has read it already.
pub(crate) async fn anomalies(
    core: &Core,
    migration: &Migration,
    plan: Option<&Plan>,
) -> Result<Anomalies, DocumentError> {
    let validated = async |blob| {
        let scoring = core.commit_record(blob).await?.evidence.anomalies;
        Ok::<_, DocumentError>(ScoredRun { scoring, ..ScoredRun::default() })
    };
    let mut runs = Vec::new();
    if let Some(blob) = held(migration) {
        runs.push(ScoredRun { is_held: true, ..validated(blob).await? });
    }
    let records = migration.following.iter().flat_map(|following| following.records.iter().rev()).copied().collect();
    runs.extend(documents::<RoundRecord>(core, "a round's record", records).await?.into_iter().map(|record| {
        let replaced = record.staged.iter().flat_map(|_| record.partitions.each()).map(|(_, name)| name.to_owned());
        let replaced = replaced.collect();
        ScoredRun { scoring: record.evidence.anomalies, replaced, round: Some(record.number), is_held: false }
    }));
    if let Some(intent) = migration.first_intent() {
        runs.push(validated(intent.evidence).await?);
    }
    // The plan only tells why nothing was scored, and can be large.
    let needs_plan = plan.is_none() && runs.iter().all(|run| run.scoring.is_none());
    let loaded = match migration.first_plan().filter(|_| needs_plan) {
        Some(summary) => Some(core.document::<Plan>("the plan", summary.hash).await?),
        None => None,
    };
    let expected = core.ledger.read(|state| state.expected(migration).to_vec());
    Ok(Anomalies::of(plan.or(loaded.as_ref()), &runs, &expected))
}
