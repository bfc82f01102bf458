//! Sums over the kept rows: what reading the files back must find.

use std::collections::BTreeMap;

use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::extremes::Columns;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::OrInternal;
use skein_model::data_plane::Failure;
use skein_model::plan::{Origin, Plan};
use skein_model::round::FileId;
use skein_model::sums::RowSum;

use super::known::KnownFiles;
use super::layout::Layout;
use super::rows::{RowPassTotals, add};
use crate::batch::failures::{OrRefused, refused};
use crate::batch::work::Work;

/// What must be found: sums over the kept rows as they were given to the files.
pub(crate) struct Expected {
    pub(crate) lossless: RowSum,
    pub(crate) rows: RowSum,
    /// The share of each source file in `rows`, without the column that names a row's table, if the batch sums.
    pub(crate) by_file: BTreeMap<u32, RowSum>,
    pub(crate) columns: Columns,
    /// The row groups that have carried chunks.
    pub(crate) known: KnownFiles,
}

impl Expected {
    /// The sums by which a copy of a source file is recognised. Their digests become table properties, with which a reader could
    /// confirm a guess of a hidden value. A plan that hides values therefore gets the sums of the rows as written.
    pub(crate) fn file_sums(&self, plan: &Plan, passed: &RowPassTotals<'_>) -> Vec<(FileId, RowSum)> {
        if plan.source.files.len() > plan.max_summed_files() {
            return Vec::new();
        }
        let sums = if plan.withholds_values() { &self.by_file } else { &passed.file_sums };
        sums.iter().filter_map(|(file, rows)| Some((plan.source.files.get(*file as usize)?.id(), *rows))).collect()
    }
}

/// Computes what must be found, and nothing twice.
pub(crate) struct Expecting {
    summed: bool,
    all_source_is_lossless: bool,
    all_target_is_lossless: bool,
    lossless: RowHasher,
    target: RowHasher,
    /// Only for a plan that hides values and names each row's table. That name would make equal files differ.
    without_origin: Option<RowHasher>,
    pub(crate) expected: Expected,
}

impl Expecting {
    pub(crate) fn new(work: &Work<'_>, layout: &Layout, summed: bool) -> Result<Self, Failure> {
        let plan = work.plan();
        let source = source_schema(&plan.source.columns);
        let target = skein_engine_catalogs::iceberg::schema::writer_schema(&plan.target);
        let refused = |error| refused(work, error);
        let mut values = layout.target.clone();
        values.retain(|column| plan.target.columns[*column].origin != Origin::Table);
        let without_origin = if plan.withholds_values() && values != layout.target {
            Some(RowHasher::new(&target, &values).map_err(refused)?)
        } else {
            None
        };
        Ok(Self {
            summed,
            without_origin,
            all_source_is_lossless: layout.all_source_is_lossless(),
            all_target_is_lossless: layout.all_target_is_lossless(),
            lossless: RowHasher::new(&source, &layout.lossless_source).map_err(refused)?,
            target: RowHasher::new(&target, &layout.target).map_err(refused)?,
            expected: Expected {
                lossless: RowSum::default(),
                rows: RowSum::default(),
                by_file: BTreeMap::new(),
                columns: Columns::new(plan.target.columns.len(), plan.checks.min_max),
                known: KnownFiles::new(),
            },
        })
    }

    pub(crate) fn add(&mut self, work: &Work<'_>, kept: &super::rows::Kept<'_>) -> Result<(), Failure> {
        let expected = &mut self.expected;
        let rows = kept.target.num_rows();
        let columns = expected.columns.add(kept.target.columns());
        columns.or_internal("looking at columns")?;
        if !self.summed {
            expected.lossless.rows += rows as u64;
            expected.rows.rows += rows as u64;
            return Ok(());
        }
        let mut lossless = RowSum::default();
        let mut target = RowSum::default();
        if self.all_source_is_lossless {
            // The pass has hashed these rows already, over the same columns.
            add(&mut lossless, kept.hashes, rows);
        } else if self.all_target_is_lossless {
            self.lossless.add(kept.source, &mut lossless).or_refused(work)?;
        }
        if self.all_target_is_lossless {
            // Conversions that lose nothing keep a row's hash: what must be found is known before them.
            target = lossless;
        } else if self.all_source_is_lossless {
            self.target.add(kept.target, &mut target).or_refused(work)?;
        } else {
            let both = self.target.add_beside(kept.target, &mut target, &mut self.lossless, kept.source);
            lossless = both.or_refused(work)?;
        }
        expected.lossless.merge(&lossless);
        expected.rows.merge(&target);
        let of_file = expected.by_file.entry(kept.file).or_default();
        match &mut self.without_origin {
            Some(hasher) => hasher.add(kept.target, of_file).or_refused(work)?,
            None => of_file.merge(&target),
        }
        Ok(())
    }
}
