//! The requests for work that Spark does. Each hand-out of a batch has staging tables of its own, and each gets one statement.
//! So a statement whose answer was lost can only fill a table that no batch reads.

use super::BatchRequest;
use crate::ids::{Attempt, BatchId, BatchNo, Epoch, MigrationId, Run, StageNo};
use crate::plan::{Plan, PlanTarget, SparkRole, StageKind};

/// Asks Spark for its part of a batch.
#[derive(Debug, Clone)]
pub struct SparkRequest {
    /// The hand-out. Its plan names the connection.
    pub batch: BatchRequest,
    /// The settings and temporary views of the session.
    pub setup: Vec<String>,
    /// One table if Spark writes; one or more if it exports.
    pub tables: Vec<StagingTable>,
}

/// An Iceberg table that is only a folder, and is in no catalog.
#[derive(Debug, Clone)]
pub struct StagingTable {
    /// Its name.
    pub id: StagingId,
    /// Its columns, partitioning and order.
    pub shape: PlanTarget,
    /// The statement that fills it.
    pub insert: String,
    /// Present if it gets the source's rows as they are. Its last column then partitions it by the positions of their files.
    pub export: Option<SparkExport>,
}

/// The queries that prove an export.
#[derive(Debug, Clone)]
pub struct SparkExport {
    /// Positions of source files in the plan, all of one table.
    pub files: Vec<u32>,
    /// Gives the table's columns and location as Spark knows them.
    pub describe: String,
    /// Gives a row for each file that has rows: its position, their number, their `spark64`, and that of each column.
    pub checksums: String,
}

/// The name of a staging table within its migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("range_{run}_{epoch}_{}_{}_{attempt}_{part}", batch.stage.0, batch.batch.0)]
pub struct StagingId {
    /// The run.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// The batch.
    pub batch: BatchId,
    /// The hand-out's number.
    pub attempt: Attempt,
    /// Its position among the hand-out's tables.
    pub part: u32,
}

impl StagingId {
    /// The name under which a session knows the staging folder.
    pub const CATALOG: &str = "skein_staging";

    /// The namespace of a migration's staging tables, and the name of their folder.
    #[must_use]
    pub fn namespace(migration: MigrationId) -> String {
        format!("skein_{}", migration.0.simple())
    }

    /// The migration whose namespace this is, if it is one.
    #[must_use]
    pub fn migration_of(namespace: &str) -> Option<MigrationId> {
        namespace.strip_prefix("skein_")?.parse().ok().map(MigrationId)
    }

    /// The first table of a hand-out.
    #[must_use]
    pub fn of(request: &BatchRequest) -> Self {
        Self { run: request.run, epoch: request.epoch, batch: request.batch, attempt: request.attempt, part: 0 }
    }

    /// The name under which a hand-out finds the export of each file. The first export that is recorded there stays.
    #[must_use]
    pub fn of_exports(request: &BatchRequest) -> Self {
        if !request.plan.keeps_exports() {
            return Self::of(request);
        }
        let batch = BatchId { stage: StageNo(0), batch: BatchNo(0) };
        Self { run: request.run, epoch: Epoch(0), batch, attempt: Attempt(0), part: u32::MAX }
    }

    /// The id that a folder's name tells, if it is one.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        let numbers: Vec<&str> = name.strip_prefix("range_")?.split('_').collect();
        let [run, epoch, stage, batch, attempt, part] = numbers[..] else { return None };
        Some(Self {
            run: Run(run.parse().ok()?),
            epoch: Epoch(epoch.parse().ok()?),
            batch: BatchId { stage: StageNo(stage.parse().ok()?), batch: BatchNo(batch.parse().ok()?) },
            attempt: Attempt(attempt.parse().ok()?),
            part: part.parse().ok()?,
        })
    }
}

/// The staging tables that a caller may remove. It never covers those of a later run, owner or hand-out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StagingScope {
    /// The migration.
    pub migration: MigrationId,
    /// The caller's run.
    pub run: Run,
    /// The caller's epoch.
    pub epoch: Epoch,
    /// The hand-out that has ended; absent when the whole run has.
    pub handout: Option<(BatchId, Attempt)>,
}

impl StagingScope {
    /// Whether the table may be removed.
    #[must_use]
    pub fn covers(&self, table: StagingId) -> bool {
        if (table.run, table.epoch) != (self.run, self.epoch) {
            return (table.run, table.epoch) < (self.run, self.epoch);
        }
        self.handout.is_none_or(|(batch, attempt)| table.batch == batch && table.attempt <= attempt)
    }
}

impl Plan {
    /// Whether exports stay until the run ends. Later stages know rows by their numbers, and a second export may have another order.
    #[must_use]
    pub fn keeps_exports(&self) -> bool {
        self.strategy.spark_role() == Some(SparkRole::Reads)
            && self.stages.first().is_some_and(|stage| matches!(stage.kind, StageKind::Identify { .. }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_caller_never_removes_the_table_of_a_later_one() {
        let own = StagingId::parse("range_2_3_0_7_5_0").unwrap();
        assert_eq!(own.to_string(), "range_2_3_0_7_5_0");
        let scope = StagingScope {
            migration: MigrationId(uuid::Uuid::nil()),
            run: own.run,
            epoch: own.epoch,
            handout: Some((own.batch, own.attempt)),
        };
        assert_eq!(StagingId::migration_of(&StagingId::namespace(scope.migration)), Some(scope.migration));
        let covers = |name: &str| scope.covers(StagingId::parse(&format!("range_{name}")).unwrap());
        assert_eq!(["2_3_0_7_5_1", "2_3_0_7_4_0", "2_2_0_8_9_0", "1_3_0_8_9_0"].map(covers), [true; 4]);
        assert_eq!(["2_3_0_7_6_0", "2_3_0_8_1_0", "2_4_0_7_1_0", "3_3_0_7_1_0"].map(covers), [false; 4]);
        assert_eq!(StagingId::parse("range_of_somebody_else"), None);
    }
}
