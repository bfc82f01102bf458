//! Reads staged data files back: what readers will find, decoded by code that has not written it.
//!
//! In: staged files. Out: sums, nulls and extremes as found; where they differ from what must be, the first column that
//! does. Not here: reading through a table's metadata (`iceberg::read`), the judgement (`protocol::judge`).

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::{PARQUET_FIELD_ID_META_KEY, ProjectionMask};
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_rows::checksum::{EvolvedHasher, RowHasher};
use skein_engine_rows::decode::{ParquetBatches, ParquetSelection};
use skein_engine_rows::extremes::Columns;
use skein_engine_storage::failure::OrInternal;
use skein_engine_storage::files::{Opened, WantedFile};
use skein_engine_storage::fingerprint::Identity;
use skein_engine_storage::threads::{map_on_threads, pipeline};
use skein_model::data_plane::{Failure, FileReading, StagedFile, StagedKind};
use skein_model::evidence::{Difference, DifferenceKind};
use skein_model::plan::carried::ProvenRows;
use skein_model::sums::{RowSum, Sum128};

use super::expected::Expected;
use super::known::{self, KnownFiles};
use super::layout::Layout;
use super::proof::is_summed;
use super::rows::RowPass;
use super::witness::WitnessRows;
use crate::batch::failures::{OrRefused, changed, open_staged, undecodable};
use crate::batch::runs::run_file::RunFile;
use crate::batch::work::{Counters, Work};

/// The sums and column statistics of the rows that were read back.
pub(crate) struct Found<'a> {
    pub(crate) lossless: RowSum,
    pub(crate) rows: RowSum,
    pub(crate) columns: Columns,
    /// The result that the legacy engine must return, if it is asked about the new table.
    pub(crate) witness: Option<WitnessRows<'a>>,
    pub(crate) files: FileSums,
}

/// The sums of each file, by its location.
#[derive(Debug, Default)]
pub(crate) struct FileSums {
    /// The own sum of each file of a followed table.
    pub(crate) own: BTreeMap<String, Sum128>,
    /// The files that have known rows.
    pub(crate) proven: BTreeMap<String, ProvenRows>,
}

impl<'a> Found<'a> {
    /// Before any file is read.
    pub(super) fn nothing(work: &Work<'a>) -> Self {
        let plan = work.plan();
        Self {
            lossless: RowSum::default(),
            rows: RowSum::default(),
            columns: Columns::new(plan.target.columns.len(), plan.checks.min_max),
            witness: WitnessRows::of_table(work),
            files: FileSums::default(),
        }
    }

    /// Adds the sums and nulls of rows of one file, and returns what they add to its own sum.
    pub(super) fn add(&mut self, file: &ProvenRows) -> u128 {
        self.rows.merge(&file.rows);
        self.lossless.merge(&file.lossless);
        self.columns.nulls.iter_mut().zip(&file.nulls).for_each(|(all, nulls)| *all += nulls);
        file.own.0
    }

    pub(super) fn into_proven(self, own: Sum128) -> ProvenRows {
        ProvenRows { rows: self.rows, lossless: self.lossless, nulls: self.columns.nulls, own, groups: Sum128(0) }
    }
}

/// Computes a file's own sum. That leaves out the columns that the table has gained, while they are null.
pub(super) struct OwnHasher(Option<EvolvedHasher>);

impl OwnHasher {
    pub(super) fn new(work: &Work<'_>) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let evolved = EvolvedHasher::new(&writer_schema(target), &target.field_ids()).or_refused(work)?;
        Ok(Self(Some(evolved).filter(EvolvedHasher::has_added)))
    }

    /// The own sum of `batch`, whose rows have `sum` over all columns.
    pub(super) fn sum(&mut self, work: &Work<'_>, batch: &RecordBatch, mut sum: RowSum) -> Result<u128, Failure> {
        if let Some(evolved) = &mut self.0 {
            sum = RowSum::default();
            evolved.add(batch, &mut sum).or_refused(work)?;
        }
        Ok(sum.sum.0)
    }
}

type Batches<'a> = Box<dyn Iterator<Item = Result<RecordBatch, Failure>> + 'a>;

/// The rows of a data file, or of a scratch file.
fn rows_of<'a>(work: &'a Work<'a>, file: &'a StagedFile) -> Result<Batches<'a>, Failure> {
    Ok(match file.kind {
        StagedKind::Runs => Box::new(RunFile::open(work, file)?.into_rows()?),
        _ => Box::new(Reading::at(work, &file.location)?.comparing_with(file)),
    })
}

/// Adds rows of one data file to what was found.
struct FileSummer {
    summed: bool,
    lossless: RowHasher,
    target: RowHasher,
    own: OwnHasher,
}

impl FileSummer {
    fn new(work: &Work<'_>, layout: &Layout) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let schema = writer_schema(target);
        let hasher = |columns: &[usize]| RowHasher::new(&schema, columns).or_refused(work);
        Ok(Self {
            summed: is_summed(work),
            lossless: hasher(&layout.lossless_target)?,
            target: hasher(&layout.target)?,
            own: OwnHasher::new(work)?,
        })
    }

    /// Returns what the rows add to their file's own sum.
    fn add(&mut self, work: &Work<'_>, batch: &RecordBatch, found: &mut Found<'_>) -> Result<u128, Failure> {
        let rows = batch.num_rows();
        found.columns.add(batch.columns()).or_internal("looking at columns")?;
        if !self.summed {
            found.lossless.rows += rows as u64;
            found.rows.rows += rows as u64;
            return Ok(0);
        }
        let mut sum = RowSum::default();
        let lossless = self.target.add_beside(batch, &mut sum, &mut self.lossless, batch).or_refused(work)?;
        found.lossless.merge(&lossless);
        found.rows.merge(&sum);
        self.own.sum(work, batch, sum)
    }
}

/// Whether a plan is proved by sums and counts of nulls alone, which are all that is known of rows that are not decoded.
fn needs_only_sums(work: &Work<'_>) -> bool {
    !work.plan().checks.min_max && WitnessRows::of_table(work).is_none()
}

/// Reads all files, and decodes all their rows but the `known` ones.
pub(crate) fn read_back<'a>(
    work: &Work<'a>,
    files: &[StagedFile],
    known: &KnownFiles,
    layout: &Layout,
) -> Result<Found<'a>, Failure> {
    let mut summer = FileSummer::new(work, layout)?;
    let mut found = Found::nothing(work);
    let needs_only_sums = needs_only_sums(work);
    let ahead = work.files.reading(files.iter().map(|file| WantedFile::whole(&file.location, file.bytes)));
    let reading = Work { files: &ahead, ..*work };
    for file in files {
        let mut own = 0_u128;
        let mut batches: Batches<'_> = match (file.kind, known.get(&file.location)) {
            (StagedKind::Runs, _) => rows_of(&reading, file)?,
            (_, Some(known)) if needs_only_sums => {
                let proven = known::read_back(&reading, file, known, layout)?;
                own = found.add(&proven);
                found.files.proven.insert(file.location.clone(), proven);
                Box::new(std::iter::empty())
            }
            _ => match Reading::at(&reading, &file.location)? {
                opened if needs_only_sums && opened.is_divisible() => {
                    for group in opened.map_row_groups(|group| sum_batches(work, group, layout))? {
                        own = own.wrapping_add(found.add(&group));
                    }
                    Box::new(std::iter::empty())
                }
                opened => Box::new(opened.comparing_with(file)),
            },
        };
        let decode =
            |send: &mut dyn FnMut(RecordBatch) -> Result<(), Failure>| batches.try_for_each(|batch| send(batch?));
        pipeline(work.threads_for_bytes(file.bytes), decode, |batch| {
            if let Some(witness) = &mut found.witness {
                witness.add(work, &batch)?;
            }
            own = own.wrapping_add(summer.add(work, &batch, &mut found)?);
            Ok(())
        })?;
        if work.plan().follow.is_some() {
            found.files.own.insert(file.location.clone(), Sum128(own));
        }
    }
    Counters::add(&work.counters.rows_read_back, found.rows.rows);
    Ok(found)
}

/// The sums and nulls of some rows of a data file.
pub(super) fn sum_batches(
    work: &Work<'_>,
    batches: impl Iterator<Item = Result<RecordBatch, Failure>>,
    layout: &Layout,
) -> Result<ProvenRows, Failure> {
    let mut summer = FileSummer::new(work, layout)?;
    let mut found = Found::nothing(work);
    let mut own = Sum128(0);
    for batch in batches {
        own.0 = own.0.wrapping_add(summer.add(work, &batch?, &mut found)?);
    }
    Ok(found.into_proven(own))
}

/// Counts the rows by the files' footers, for plans that want no more.
pub(crate) fn count<'a>(work: &Work<'a>, files: &[StagedFile], expected: &Expected) -> Result<Found<'a>, Failure> {
    let mut sum = RowSum::default();
    for file in files {
        if file.kind == StagedKind::Runs {
            sum.rows += rows_of(work, file)?.map(|rows| Ok(rows?.num_rows() as u64)).sum::<Result<u64, Failure>>()?;
            continue;
        }
        let rows = Reading::at(work, &file.location)?.footer_rows;
        sum.rows += u64::try_from(rows)
            .map_err(|_| changed(work.plan(), &file.location, "its footer has a negative row count"))?;
    }
    // Nothing else was asked for, so nothing else is looked at.
    Ok(Found {
        lossless: sum,
        rows: sum,
        columns: Columns { extremes: Vec::new(), ..expected.columns.clone() },
        ..Found::nothing(work)
    })
}

/// The first column in which the files differ from what must be in them, by a second reading of source and files.
pub(crate) fn first_difference(
    work: &Work<'_>,
    files: &[StagedFile],
    layout: &Layout,
) -> Result<Option<Difference>, Failure> {
    let plan = work.plan();
    let schema = writer_schema(&plan.target);
    let mut hasher = RowHasher::new(&schema, &layout.target).or_refused(work)?;
    let mut expected = vec![RowSum::default(); layout.target.len()];
    let mut found = expected.clone();
    // The same pass again: it keeps the same rows.
    RowPass::new(work, false)?.run(|kept| hasher.add_each(kept.target, &mut expected).or_refused(work))?;
    for file in files {
        for batch in rows_of(work, file)? {
            hasher.add_each(&batch?, &mut found).or_refused(work)?;
        }
    }
    let column = expected.iter().zip(&found).position(|(expected, found)| expected != found);
    let text = |sum: &RowSum| format!("{} rows with sum {}", sum.rows, sum.sum);
    Ok(Some(match column {
        Some(at) => Difference {
            batch: Some(work.request.batch),
            column: Some(plan.target.columns[at].name.clone()),
            compared: "the column's values, transformed against read back".to_owned(),
            expected: text(&expected[at]),
            found: text(&found[at]),
            kind: DifferenceKind::Unequal,
        },
        None => Difference {
            batch: Some(work.request.batch),
            column: None,
            compared:
                "rows, transformed against read back: each column has the right values, but not in the right rows"
                    .to_owned(),
            expected: "the same rows".to_owned(),
            found: "other rows".to_owned(),
            kind: DifferenceKind::Unequal,
        },
    }))
}

/// A staged file that is read.
pub(crate) struct Reading<'a> {
    work: &'a Work<'a>,
    place: &'a str,
    reader: ParquetBatches<Opened>,
    opened: Opened,
    footer_rows: i64,
    /// Present if the bytes are compared with those that were written.
    written: Option<&'a StagedFile>,
}

impl<'a> Reading<'a> {
    pub(crate) fn at(work: &'a Work<'a>, place: &'a str) -> Result<Self, Failure> {
        Self::of(work, &work.plan().target, place)
    }

    pub(super) fn of(
        work: &'a Work<'a>,
        target: &skein_model::plan::PlanTarget,
        place: &'a str,
    ) -> Result<Self, Failure> {
        let plan = work.plan();
        let opened = open_staged(work.files, plan, place)?;
        let unreadable = |why: String| undecodable(plan, place, &opened, why);
        let options = ArrowReaderOptions::new().with_skip_arrow_metadata(true);
        let plain = ArrowReaderMetadata::load(&opened, options).map_err(|error| unreadable(error.to_string()))?;
        let (metadata, fields) = (plain.metadata(), plain.schema().fields());
        // Writers escape names in different ways, and readers go by the ids.
        let ids = fields.iter().map(|field| field.metadata().get(PARQUET_FIELD_ID_META_KEY)?.parse().ok());
        if !ids.eq(target.field_ids().iter().map(|ids| Some(ids.id))) {
            return Err(unreadable("it has other columns".to_owned()));
        }
        let footer_rows = metadata.file_metadata().num_rows();
        let selection = ParquetSelection {
            metadata: Arc::clone(metadata),
            fields: fields.clone(),
            groups: (0..metadata.num_row_groups()).collect(),
            positions: (0..fields.len()).collect(),
            keyed: (0..fields.len()).collect(),
            batch_rows: skein_engine_rows::batch_size::rows_at_once(metadata, work.batch_rows),
        };
        opened.will_decode(metadata.row_groups(), &ProjectionMask::all());
        let reader = ParquetBatches::new(opened.clone(), selection, 0);
        Ok(Self { work, place, reader, opened, footer_rows, written: None })
    }

    pub(super) fn selection(&self) -> &ParquetSelection {
        self.reader.selection()
    }

    pub(super) fn opened(&self) -> &Opened {
        &self.opened
    }

    /// The failure for a file that is not what was written.
    pub(super) fn changed(&self, why: impl std::fmt::Display) -> Failure {
        undecodable(self.work.plan(), self.place, &self.opened, why)
    }

    /// Whether several threads can read it. An object is downloaded and hashed in one pass from its start to its end.
    pub(crate) fn is_divisible(&self) -> bool {
        self.work.threads > 1 && self.opened.stat().is_none() && self.reader.selection().groups.len() > 1
    }

    /// Calls `read` for each row group on the batch's threads, and returns the results in the file's order.
    pub(crate) fn map_row_groups<T: Send>(
        &self,
        read: impl Fn(Self) -> Result<T, Failure> + Sync,
    ) -> Result<Vec<T>, Failure> {
        let Self { work, place, ref opened, footer_rows, .. } = *self;
        let selection = self.reader.selection();
        let outcomes = map_on_threads(work.threads, &selection.groups, |group| {
            let own = ParquetSelection { groups: vec![*group], ..selection.clone() };
            let reader = ParquetBatches::new(opened.clone(), own, 0);
            read(Self { work, place, reader, opened: opened.clone(), footer_rows, written: None })
        });
        outcomes.into_iter().collect()
    }

    /// Also hashes the bytes of an object that has a dependable version. The validation then needs only to see that version again.
    pub(super) fn comparing_with(mut self, written: &'a StagedFile) -> Self {
        if self.opened.stat().is_some_and(|stat| stat.has_dependable_version()) {
            self.opened.hash_while_reading();
            self.written = Some(written);
        }
        self
    }

    pub(super) fn compare_bytes(&mut self) -> Result<(), Failure> {
        let Some((written, stat)) = self.written.take().zip(self.opened.stat()) else { return Ok(()) };
        if self.opened.hash().map_err(|error| self.changed(error))? != (written.bytes, written.content) {
            return Err(self.changed("the store has other bytes than were written"));
        }
        let reading = FileReading::Read { stamp: Identity::from(stat.clone()).stamp(), rows: None };
        self.work.counters.readings().insert(written.location.clone(), reading);
        Ok(())
    }
}

impl Iterator for Reading<'_> {
    type Item = Result<RecordBatch, Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Err(stopped) = self.work.cancel.check() {
            return Some(Err(stopped));
        }
        let Some(batch) = self.reader.next_batch().transpose() else { return self.compare_bytes().err().map(Err) };
        Some(batch.map_err(|error| self.changed(error)))
    }
}
