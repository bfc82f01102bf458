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
use skein_model::sums::{RowSum, Sum128};

use super::expected::Expected;
use super::layout::Layout;
use super::rows::{RowPass, add};
use super::witness::WitnessRows;
use crate::batch::dedup::spill::DistinctHashes;
use crate::batch::failures::{OrRefused, changed, open_staged, undecodable};
use crate::batch::runs::run_file::RunFile;
use crate::batch::work::{Counters, Work};

/// What was found in the files.
pub(crate) struct Found<'a> {
    pub(crate) lossless: RowSum,
    pub(crate) rows: RowSum,
    pub(crate) columns: Columns,
    /// Rows that differ from all others of their partition in the source's columns, where that was asked.
    pub(crate) distinct: Option<u64>,
    /// What the legacy engine must come to, where it is asked about the new table.
    pub(crate) witness: Option<WitnessRows<'a>>,
    /// The sum of each file of a followed table, by its location.
    pub(crate) file_sums: BTreeMap<String, Sum128>,
}

impl<'a> Found<'a> {
    /// Before any file is read.
    pub(super) fn nothing(work: &Work<'a>) -> Self {
        let plan = work.plan();
        Self {
            lossless: RowSum::default(),
            rows: RowSum::default(),
            columns: Columns::new(plan.target.columns.len(), plan.checks.min_max),
            distinct: None,
            witness: WitnessRows::of_table(work),
            file_sums: BTreeMap::new(),
        }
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
struct FileSummer<'a> {
    layout: &'a Layout,
    summed: bool,
    lossless: RowHasher,
    target: RowHasher,
    /// Present if the table has gained columns, which a file's own sum leaves out while they are null.
    evolved: Option<EvolvedHasher>,
    /// Those of the lossless columns, for the rows that were added last.
    hashes: Vec<u128>,
}

impl<'a> FileSummer<'a> {
    fn new(work: &Work<'_>, layout: &'a Layout, summed: bool) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let schema = writer_schema(target);
        let hasher = |columns: &[usize]| RowHasher::new(&schema, columns).or_refused(work);
        let evolved = EvolvedHasher::new(&schema, &target.field_ids()).or_refused(work)?;
        Ok(Self {
            layout,
            summed,
            lossless: hasher(&layout.lossless_target)?,
            target: hasher(&layout.target)?,
            evolved: Some(evolved).filter(EvolvedHasher::has_added),
            hashes: Vec::new(),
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
        let hashed = if self.layout.target_begins_with_lossless() {
            self.target.add_and_hash_first(batch, &mut sum, self.layout.lossless_target.len(), &mut self.hashes)
        } else {
            self.lossless.hash(batch, &mut self.hashes).and_then(|()| self.target.add(batch, &mut sum))
        };
        hashed.or_refused(work)?;
        add(&mut found.lossless, &self.hashes, rows);
        found.rows.merge(&sum);
        if let Some(evolved) = &mut self.evolved {
            sum = RowSum::default();
            evolved.add(batch, &mut sum).or_refused(work)?;
        }
        Ok(sum.sum.0)
    }
}

/// Decodes all files. `telling_apart`: counts how many rows are different, too.
pub(crate) fn read_back<'a>(
    work: &Work<'a>,
    files: &[StagedFile],
    layout: &Layout,
    summed: bool,
    telling_apart: bool,
) -> Result<Found<'a>, Failure> {
    let plan = work.plan();
    let mut summer = FileSummer::new(work, layout, summed)?;
    let mut found = Found { distinct: telling_apart.then_some(0), ..Found::nothing(work) };
    let needs_only_sums = !telling_apart && !plan.checks.min_max && found.witness.is_none();
    // Equal rows have equal partitions: what is told apart is held for one partition at a time.
    let mut ordered: Vec<&StagedFile> = files.iter().collect();
    ordered.sort_by_cached_key(|file| serde_json::Value::Array(file.partition.clone()).to_string());
    let mut told_apart = DistinctHashes::default();
    let ahead = work.files.reading(ordered.iter().map(|file| WantedFile::whole(&file.location, file.bytes)));
    let reading = Work { files: &ahead, ..*work };
    for (at, file) in ordered.iter().enumerate() {
        let mut own = 0_u128;
        let mut batches: Batches<'_> = match file.kind {
            StagedKind::Runs => rows_of(&reading, file)?,
            _ => match Reading::at(&reading, &file.location)? {
                opened if needs_only_sums && opened.is_divisible() => {
                    own = sum_row_groups(&opened, layout, summed, &mut found)?;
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
            if telling_apart { told_apart.extend(work, &summer.hashes) } else { Ok(()) }
        })?;
        if plan.follow.is_some() {
            found.file_sums.insert(file.location.clone(), Sum128(own));
        }
        if ordered.get(at + 1).is_none_or(|next| next.partition != file.partition) {
            let distinct = told_apart.take()?;
            found.distinct = found.distinct.map(|sum| sum + distinct);
        }
    }
    Counters::add(&work.counters.rows_read_back, found.rows.rows);
    Ok(found)
}

/// Adds the sums and nulls of a file to `found`, with the batch's threads. Returns the file's own sum.
fn sum_row_groups(file: &Reading<'_>, layout: &Layout, summed: bool, found: &mut Found<'_>) -> Result<u128, Failure> {
    let work = file.work;
    let groups = file.map_row_groups(|group| {
        let mut summer = FileSummer::new(work, layout, summed)?;
        let mut found = Found::nothing(work);
        let mut own = 0_u128;
        for batch in group {
            own = own.wrapping_add(summer.add(work, &batch?, &mut found)?);
        }
        Ok((found.rows, found.lossless, found.columns.nulls, own))
    })?;
    let mut sum = 0_u128;
    for (rows, lossless, nulls, own) in groups {
        found.rows.merge(&rows);
        found.lossless.merge(&lossless);
        found.columns.nulls.iter_mut().zip(nulls).for_each(|(all, nulls)| *all += nulls);
        sum = sum.wrapping_add(own);
    }
    Ok(sum)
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

    fn compare_bytes(&mut self) -> Result<(), Failure> {
        let Some((written, stat)) = self.written.take().zip(self.opened.stat()) else { return Ok(()) };
        let differs = |why: &str| undecodable(self.work.plan(), self.place, &self.opened, why);
        if self.opened.hash().map_err(|error| differs(&error.to_string()))? != (written.bytes, written.content) {
            return Err(differs("the store has other bytes than were written"));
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
        Some(batch.map_err(|error| undecodable(self.work.plan(), self.place, &self.opened, error)))
    }
}
