//! Reads the records of a published table's kept rounds, which say what a partial rollback can undo.

use skein_decisions::lifecycle::restore::Rollback;
use skein_decisions::lifecycle::{RoundRecord, TableIndex};
use skein_ledger::tasks::Restore;
use skein_model::lifecycle::GroupChange;

use super::{Published, documents};
use crate::core::{Core, DocumentError};

impl Published {
    /// The rollback that `wanted` describes, or why there is none. `accepted` are the changes of others since the last record.
    pub async fn rollback(
        &self,
        core: &Core,
        index: TableIndex,
        accepted: GroupChange,
        wanted: &Restore,
    ) -> Result<Result<Rollback, String>, DocumentError> {
        let records = self.kept_records(core).await?;
        let wanted = wanted.clone();
        core.compute(move || Rollback::of(&index, &accepted, &records, &wanted)).await
    }

    /// The names of the partitions that a round has added, changed or dropped. Empty if its record is no longer kept.
    pub(crate) async fn partitions_of_round(&self, core: &Core, number: u64) -> Result<Vec<String>, DocumentError> {
        let records = self.kept_records(core).await?;
        let of_round = records.iter().filter(|record| record.number == number);
        Ok(of_round.flat_map(|record| record.partitions.each()).map(|(_, name)| name.to_owned()).collect())
    }

    /// The newest comes first.
    async fn kept_records(&self, core: &Core) -> Result<Vec<RoundRecord>, DocumentError> {
        documents(core, "a round's record", self.records.clone()).await
    }
}
