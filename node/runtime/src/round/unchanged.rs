//! Finds out, without recording anything, that a sync and a quick verification of a table would both have nothing to report.
//!
//! Only the plain case is judged here. Any doubt counts as a change, and the sync and the verification then decide.

use std::sync::Arc;

use skein_decisions::index::omissions;
use skein_decisions::index::small_files::Occasion;
use skein_decisions::round::compaction;
use skein_decisions::schedule::has_heavy_preparation;
use skein_ledger::fitness::Confirmation;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;
use skein_model::plan::{Plan, source_changes};
use skein_model::round::PartitionScope;
use skein_model::source::InspectionPurpose;
use skein_policy::{Policy, Revision};
use skein_protocol::api::UnchangedTable;

use crate::core::Core;
use crate::planning::drift;
use crate::planning::inputs::{FEW_FILES, Known, Reach, Subject};
use crate::published::listing::list_all;
use crate::published::{FollowError, Published};

/// A larger source is not inspected again and again. Its first sync records its definition, and a listing is enough from then on.
const MOST_INSPECTED_BYTES: u64 = 4 << 20;

/// `None` if the table may have changed.
pub async fn unchanged_table(core: &Core, id: MigrationId) -> Result<Option<UnchangedTable>, FollowError> {
    let Some((migration, policy)) = core.ledger.read(|state| at_rest(core, state, id)) else { return Ok(None) };
    let Some(mut published) = Published::of(&migration) else { return Ok(None) };
    let mut may_have_remarks = true;
    if let Some(intent) = migration.first_intent().filter(|_| migration.round_count() == 0) {
        let plan = core.executable_plan(intent.plan).await?;
        let evidence = core.commit_record(intent.evidence).await?.evidence;
        may_have_remarks = !omissions::of_table(&plan, Some(&evidence), None).is_empty()
            || evidence.anomalies.is_some_and(|scoring| !scoring.findings.is_empty());
        published.first_plan = Some(Arc::new(plan));
    }
    let is_unchanged = is_unchanged(core, &migration, &policy, &published).await?;
    Ok(is_unchanged.then_some(UnchangedTable { migration: id, may_have_remarks }))
}

/// Whether the source has exactly the files that were copied, and the target exactly those of the index, with their lengths.
/// [`Published::first_plan`] is absent once the table has had a round.
async fn is_unchanged(
    core: &Core,
    migration: &Migration,
    policy: &Arc<Policy>,
    published: &Published,
) -> Result<bool, FollowError> {
    let index = published.index(core).await?;
    let rules = &index.rules;
    let has_due_work = !index.held.is_empty() || !compaction::bins(&index, policy, Occasion::Following).is_empty();
    let keys = core.config.masking_keys_of(&policy.metadata.owner);
    let has_other_key = rules.masking.keys.iter().any(|(name, fingerprint)| keys.get(name) != Some(fingerprint));
    if has_due_work || has_other_key || rules.rejects.is_some() || rules.outdated().is_some() {
        return Ok(false);
    }
    let has_same_source = match &rules.follow {
        Some(recorded) => {
            let sources = published.sources(&index).under(policy);
            let listing = list_all(core, &policy.metadata.owner, &sources, PartitionScope::All, None).await?;
            recorded.describes(&listing, Revision::key(policy, &rules.source.dataset))
                && listing.writers.is_empty()
                && index.changed(&listing).is_empty()
        }
        None => is_as_first_planned(core, migration, policy, rules, published.first_plan.as_deref()).await?,
    };
    if !has_same_source {
        return Ok(false);
    }
    let Some(head) = published.known_head(core).await? else { return Ok(false) };
    Ok(published.judge_target(core, &index, &head, true).await?.survey.is_as_known())
}

/// A table of its own with one source, of which the ledger knows no open work and no difference.
fn at_rest(core: &Core, state: &State, id: MigrationId) -> Option<(Migration, Arc<Policy>)> {
    // Many tables are judged at once, each with its whole index and listing. The scheduler limits the syncs of large ones.
    let migration = state.migration(id).filter(|migration| !has_heavy_preparation(migration))?;
    let policy = core.policy_of(migration, state)?;
    let is_plain = migration.merged.is_empty() && !migration.is_change() && !migration.is_handed_over();
    let is_idle = state.allows_sync(migration).is_ok()
        && migration.can_open_round()
        && migration.task().is_none()
        && migration.mask_status.is_none();
    let is_complete = !migration.lacks_rows()
        && migration.following.as_ref().is_none_or(|known| known.lag.behind == 0 && known.lag.problem.is_none())
        && migration.verified().is_none_or(|last| last.result == Comparison::Equal);
    let is_selected = policy.spec.source.selects(&migration.dataset);
    // Only a sync compares the table with what a second node sees.
    let is_alone = [&state.version_of(migration)?.source_connection, &migration.target_connection]
        .into_iter()
        .all(|connection| state.second_nodes(core.node, connection, Confirmation::IfAvailable).is_none());
    (is_plain && is_idle && is_complete && is_selected && is_alone).then(|| (migration.clone(), policy))
}

/// A first copy without `follow` records no hash of the source's definition or of the policy, so its plan is compared instead.
async fn is_as_first_planned(
    core: &Core,
    migration: &Migration,
    policy: &Arc<Policy>,
    rules: &Plan,
    first_plan: Option<&Plan>,
) -> Result<bool, FollowError> {
    let (Some(first), Some(plan)) = (migration.first_plan(), first_plan) else { return Ok(false) };
    // The first sync of a table from before format 11 applies the checks that its release lacked.
    if first.bytes > MOST_INSPECTED_BYTES || !rules.source.reading.is_strict {
        return Ok(false);
    }
    let has_old_rules = drift::of_migration(core, migration.id).await.is_some_and(|one| one.effect.summary().is_some());
    if has_old_rules || plan.source.files.len() > FEW_FILES {
        return Ok(false);
    }
    let known = Known::Published(rules, InspectionPurpose::Round);
    let now = Subject::of(migration).inspect_sources(core, policy, Reach::Scope(PartitionScope::All), known).await?;
    let was = &plan.source;
    Ok(now.problems.is_empty()
        && (&now.location, &now.described_by, &now.columns) == (&was.location, &was.described_by, &was.columns)
        && (&now.inputs.reading, &now.readings) == (&was.reading, &plan.readings)
        && now.omissions.entries().iter().all(|omission| plan.omissions.entries().contains(omission))
        && source_changes::changes(plan, &now.files).is_none())
}
