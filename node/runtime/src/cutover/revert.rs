//! Gathers the facts from which `skein_decisions::cutover::revert` judges the revert of a table.

use skein_decisions::cutover::revert::{self, RevertFacts, RevertLoss};
use skein_ledger::Migration;
use skein_model::connection::Ability;
use skein_model::data_plane::AbilitiesRequest;
use skein_model::ids::ConnectionName;
use skein_model::problem::Problem;
use skein_model::round::{EntryChange, EntryRequest, SourceEntry, TargetHead, backup_name};

use crate::core::Core;
use crate::published::others::Judgement;
use crate::published::{FollowError, Published};

/// A table that was checked for its revert.
#[derive(Debug)]
pub struct CheckedRevert {
    /// The writes that it would give up, or why it cannot be reverted.
    pub loss: Result<Option<RevertLoss>, Problem>,
    /// The new table as it was judged, unless it is gone.
    pub head: Option<TargetHead>,
    /// The connection of the old table.
    pub source: ConnectionName,
}

/// Reads the table under whichever name it has, and changes nothing.
///
/// # Errors
/// When its index, its catalog or its files cannot be read.
pub async fn check(core: &Core, table: &Migration, published: &Published) -> Result<CheckedRevert, FollowError> {
    let index = published.index(core).await?;
    let source = index.rules.source.connection.clone();
    let renames = core.ledger.read(|state| state.cutover_of(table).is_some_and(|cutover| cutover.settings.rename));
    let named = |name| core.act(|plane| plane.target_head(published.connection.clone(), name));
    let is_ours = |head: &TargetHead| head.uuid == published.uuid;
    let mut name = &table.target;
    let mut head = named(name.clone()).await?;
    let mut is_source_gone = false;
    if renames && head.is_none() {
        name = &table.dataset;
        head = named(name.clone()).await?;
        if head.as_ref().is_some_and(is_ours) {
            let request = EntryRequest {
                connection: source.clone(),
                dataset: backup_name(&table.dataset),
                target: table.target.clone(),
                uuid: published.uuid,
                change: EntryChange::Read,
            };
            is_source_gone = core.act(|plane| plane.change_entry(request)).await? == SourceEntry::Missing;
        }
    }
    let mut judged = Judgement::default();
    if let Some(head) = head.as_ref().filter(|head| is_ours(head) && !published.is_as_recorded(head)) {
        judged = published.judge_target(core, &index, head, false).await?;
    }
    let proved = revert::proved_version(table);
    let mut lacks_tags = false;
    if judged.accepted.refusal.is_some() && proved.is_some_and(|proved| proved.snapshot.is_none()) {
        let connection = published.connection.clone();
        let request = AbilitiesRequest { connection, name: name.clone(), new_table: None };
        lacks_tags = matches!(core.act(|plane| plane.abilities(request)).await?.tags, Ability::Missing(_));
    }
    let loss = revert::loss(RevertFacts {
        head: head.as_ref(),
        uuid: published.uuid,
        proved,
        is_source_gone,
        lacks_tags,
        index: &index,
        survey: &judged.survey,
        accepted: &judged.accepted,
    });
    Ok(CheckedRevert { loss, head: head.filter(is_ours), source })
}
