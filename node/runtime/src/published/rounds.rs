//! Reads the records of a published table's kept rounds, which say what a partial rollback can undo.

use skein_decisions::index::{RoundRecord, TableIndex};
use skein_decisions::rollback::Rollback;
use skein_ledger::tasks::Restore;
use skein_model::round::{GroupChange, PartitionScope};

use super::listing::list_all;
use super::{Published, documents};
use crate::core::{Core, DocumentError};

/// The answer to a request to roll partitions back.
pub enum RollbackPlanning {
    /// It can be done.
    Ready(Box<Rollback>),
    /// It cannot, for this reason.
    Impossible(String),
}

impl Published {
    /// The rollback that `wanted` describes. `accepted` are the changes of others since the last record.
    pub async fn rollback(
        &self,
        core: &Core,
        index: TableIndex,
        accepted: GroupChange,
        wanted: &Restore,
    ) -> Result<RollbackPlanning, DocumentError> {
        let records = self.kept_records(core).await?;
        let wanted = wanted.clone();
        let mut listing = None;
        if wanted.round.is_none() && index.has_doubtful_name(&wanted.partitions) {
            let policy = core.present_policy(self.migration);
            let Some(policy) = policy else {
                return Ok(RollbackPlanning::Impossible("its policy is not there".to_owned()));
            };
            let sources = self.sources(&index).under(&policy);
            match list_all(core, &policy.metadata.owner, &sources, PartitionScope::All, None).await {
                Ok(listed) => listing = Some(listed),
                Err(failure) => {
                    return Ok(RollbackPlanning::Impossible(format!(
                        "only the source can tell whether a name means several partitions, and it cannot be listed: {}",
                        failure.problem.why
                    )));
                }
            }
        }
        let decide = move || match listing.and_then(|listing| index.ambiguity_of_rollback(&wanted.partitions, &listing))
        {
            Some(why) => Err(why),
            None => Rollback::of(&index, &accepted, &records, &wanted),
        };
        Ok(match core.compute(decide).await? {
            Ok(rollback) => RollbackPlanning::Ready(Box::new(rollback)),
            Err(why) => RollbackPlanning::Impossible(why),
        })
    }

    /// The newest comes first.
    pub async fn kept_records(&self, core: &Core) -> Result<Vec<RoundRecord>, DocumentError> {
        documents(core, "a round's record", self.records.clone()).await
    }
}
