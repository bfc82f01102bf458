//! The scripted Spark and its staging folder. It parses no SQL: a statement appends the rows that its range's partitions have when
//! it commits, whatever the plan has listed.

mod statement;

use std::collections::BTreeMap;
use std::time::Duration;

use skein_model::data_plane::{BatchRequest, Failure, SparkRequest, StagingId, StagingScope};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_model::sums::RowSum;

use super::Inner;
use crate::scripted::data::rows::{self, Moved, Row, refuse};
pub(crate) use statement::{execute, settle};

#[derive(Debug, Default)]
pub(crate) struct Spark {
    pub(crate) folders: BTreeMap<(MigrationId, StagingId), StagingFolder>,
    /// Statements that have no caller any more, each with the time of its commit.
    pub(crate) late: Vec<(Duration, SparkRequest)>,
    pub(crate) awaited: usize,
}

#[derive(Debug, Default)]
pub(crate) struct StagingFolder {
    written: Vec<Moved>,
    exported: Vec<Row>,
    /// By the positions of source files in the plan.
    records: BTreeMap<u32, ExportRecord>,
}

#[derive(Debug)]
struct ExportRecord {
    table: StagingId,
    source_sum: RowSum,
}

fn failed(why: String) -> Failure {
    Failure::transient(Problem::new(Code::SparkFailed, "the scripted Spark", why, "nothing: it is retried"))
}

impl Spark {
    pub(crate) fn create_tables(&mut self, request: &SparkRequest) {
        for table in &request.tables {
            self.folders.insert((request.batch.plan.migration, table.id), StagingFolder::default());
        }
    }

    pub(crate) fn migrations(&self) -> Vec<MigrationId> {
        let mut migrations: Vec<_> = self.folders.keys().map(|(migration, _)| *migration).collect();
        migrations.dedup();
        migrations
    }

    fn folder(&mut self, request: &BatchRequest, id: StagingId) -> Result<&mut StagingFolder, Failure> {
        let folder = self.folders.get_mut(&(request.plan.migration, id));
        folder.ok_or_else(|| failed(format!("there is no staging table {id}")))
    }
}

pub(crate) fn drop_staging(inner: &mut Inner, scope: StagingScope) {
    let before = inner.spark.folders.len();
    inner.spark.folders.retain(|(migration, id), _| *migration != scope.migration || !scope.covers(*id));
    if scope.handout.is_none() && inner.spark.folders.len() < before {
        inner.record.mark("staging table collected");
    }
}

/// The target's rows that Spark has written for a hand-out.
pub(crate) fn written(inner: &mut Inner, request: &BatchRequest) -> Result<Vec<Moved>, Failure> {
    let rows = inner.spark.folder(request, StagingId::of(request))?.written.clone();
    inner.record.mark("range of Spark read");
    Ok(rows)
}

/// The export of a source file, if it has Spark's checksum of the source.
pub(crate) fn exported(inner: &mut Inner, request: &BatchRequest, file: u32) -> Result<Vec<Row>, Failure> {
    let record = inner.spark.folder(request, StagingId::of_exports(request))?.records.get(&file);
    let &ExportRecord { table, source_sum } = record.ok_or_else(|| failed(format!("file {file} has no export")))?;
    let of_file = inner.spark.folder(request, table)?.exported.iter().filter(|row| row.file == file);
    let rows: Vec<Row> = (0..).zip(of_file).map(|(place, row)| Row { place, ..*row }).collect();
    if rows::sum_of(&rows) != source_sum {
        return Err(refuse(Code::Difference, "Spark's export", "it has another checksum than the source"));
    }
    inner.record.mark(if request.batch.stage.0 == 0 { "export read" } else { "export read by a later stage" });
    Ok(rows)
}
