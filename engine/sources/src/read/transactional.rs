//! Reads the delete events of a transactional table. Their files are held against the plan as data files are.

use skein_engine_formats::orc::{Deletes, MAX_DELETES, RowFilter, ShownRows};
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Opened;
use skein_engine_storage::places::{Places, place_of};
use skein_engine_storage::progress::ReadProgress;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::shown;
use skein_model::source::{AcidSnapshot, SourceFile};

use super::failures::{decode_failure, open, verify_after_reading};
use crate::listing::transactional::refusal;

/// Where the files of a table are.
pub(crate) struct TableFiles<'a> {
    pub(crate) places: &'a Places,
    pub(crate) dataset: &'a TableName,
    pub(crate) location: &'a str,
    pub(crate) progress: &'a ReadProgress,
}

impl TableFiles<'_> {
    /// The places for a caller that will read these files in this order.
    pub(crate) fn opening<'f>(&self, files: impl Iterator<Item = &'f SourceFile>) -> Places {
        self.places.opening(files.map(|file| place_of(self.location, &file.path)))
    }

    /// What `decode` makes of `file`, if that is the listed one before and after.
    pub(crate) fn read<T>(
        &self,
        file: &SourceFile,
        decode: impl FnOnce(Opened) -> Result<T, DecodeFailure>,
    ) -> Result<T, Failure> {
        let opened = open(self.places, &place_of(self.location, &file.path), file, self.dataset)?;
        self.decode(file, opened, decode)
    }

    /// The same for a file that is open already.
    pub(crate) fn decode<T>(
        &self,
        file: &SourceFile,
        opened: Opened,
        decode: impl FnOnce(Opened) -> Result<T, DecodeFailure>,
    ) -> Result<T, Failure> {
        let path = place_of(self.location, &file.path);
        self.progress.reading(0, &file.path);
        let decoded = guarded(|| decode(opened))
            .map_err(|failure| decode_failure(failure, self.places, &path, file, self.dataset))?;
        verify_after_reading(self.places, &path, file, self.dataset)?;
        Ok(decoded)
    }

    /// The committed events of the delete files with these numbers.
    pub(crate) fn deletes(
        &self,
        snapshot: &AcidSnapshot,
        numbers: impl IntoIterator<Item = u32>,
    ) -> Result<Deletes, Failure> {
        let mut deletes = Deletes::default();
        for number in numbers {
            let file = snapshot.delete_files.get(number as usize);
            let file = file.ok_or_else(|| internal("reading delete events", "the plan has no such file"))?;
            if !self.read(file, |opened| deletes.add(opened, number, &snapshot.state.write_ids, MAX_DELETES))? {
                let most = shown::number(MAX_DELETES as u64);
                let why =
                    format!("its bucket has more than {most} delete events, which is the most that are held in memory");
                let next = "Run ALTER TABLE … COMPACT 'major' in Hive, and retry when it has ended";
                return Err(Failure::permanent(refusal(&file.path, why, next).of(self.dataset)));
            }
        }
        Ok(deletes)
    }

    /// Which rows in `stripes` (first and number; all by default) of a planned data file are shown.
    pub(super) fn shown_rows(
        &self,
        snapshot: &AcidSnapshot,
        file: &SourceFile,
        stripes: Option<(u32, u32)>,
    ) -> Result<ShownRows, Failure> {
        let deletions = snapshot.deletions.get(&file.path);
        let numbers = deletions.into_iter().flat_map(|deletions| &deletions.by).copied();
        let places = self.opening(numbers.clone().filter_map(|number| snapshot.delete_files.get(number as usize)));
        let deletes = TableFiles { places: &places, ..*self }.deletes(snapshot, numbers)?;
        let (first, number) = stripes.unwrap_or((0, u32::MAX));
        Ok(ShownRows {
            filter: RowFilter::new(snapshot.state.write_ids.clone(), deletes),
            next_row: deletions.and_then(|deletions| deletions.first_row),
            left: file.row_groups.iter().skip(first as usize).take(number as usize).sum(),
        })
    }
}
