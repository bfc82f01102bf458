//! Reads the staging tables that Spark has filled: data files of the target, or an export of the source.

mod exported;
mod gaps;
mod written;

use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderOptions, ParquetRecordBatchReaderBuilder};
use skein_engine_storage::files::Opened;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};

use super::work::Work;
use crate::spark::{StagingFolder, unreadable};
pub(super) use exported::ExportReader;
pub(super) use written::SparkFiles;

fn folder<'a>(work: &Work<'a>) -> Result<StagingFolder<'a>, Failure> {
    let Some(root) = work.staging else {
        let why = "only Spark reads this table, and it runs no statement before a plan is approved";
        let next = "Try the rules with the policy's examples";
        let problem = Problem::new(Code::FormatUnsupported, "There is no sample of the rows", why, next);
        return Err(Failure::permanent(problem.of(&work.plan().source.dataset)));
    };
    Ok(StagingFolder::new(work.files, root, work.plan().migration))
}

/// Also returns the file, which alone can [explain](Opened::explain) an error of the reader.
fn open(work: &Work<'_>, location: &str) -> Result<(Opened, ParquetRecordBatchReaderBuilder<Opened>), Failure> {
    let opened = work.files.open(location).map_err(|error| unreadable(location, &error))?;
    let options = ArrowReaderOptions::new().with_skip_arrow_metadata(true);
    let builder = ParquetRecordBatchReaderBuilder::try_new_with_options(opened.clone(), options)
        .map_err(|error| unreadable(location, &error))?;
    opened.will_decode(builder.metadata().row_groups(), &ProjectionMask::all());
    let batch_rows = skein_engine_rows::batch_size::rows_at_once(builder.metadata(), work.batch_rows);
    Ok((opened, builder.with_batch_size(batch_rows)))
}
