//! Splits the large files of Hive's text formats without reading them through. In these formats every line break ends a row,
//! also within quotes or after an escape, so only the header and the footer can reach across a border.

use std::path::{Path, PathBuf};

use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::tails::beside_each_other;
use skein_engine_formats::text::is_seekable;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::files::Opened;
use skein_engine_storage::places::place_of;
use skein_model::source::{SourceColumn, SourceFile, SourceFormat, even_borders};

use crate::findings::Findings;
use crate::inspection::Inspector;
use crate::read::decoder;
use crate::read::failures::decode_failure;
use crate::seen::Seen;

/// A file is split if it has this share of its table. Smaller files keep all cores busy as they are.
const TABLE_SHARES: u64 = 64;
/// A file with so many pieces is split in any table.
const ALWAYS_SPLIT_PIECES: u64 = 16;

impl Inspector<'_> {
    pub(in crate::inspection) fn split_hive_text(&self, seen: &mut Seen, findings: &mut Findings) {
        let Some(scan) = self.reading.scan.as_ref().filter(|scan| scan.splits_uncounted) else { return };
        let Some(format) = &seen.format else { return };
        if !has_lines(format) && seen.other_formats.is_empty() {
            return;
        }
        let piece_bytes = scan.piece_bytes;
        let least = (seen.files.bytes() / TABLE_SHARES).clamp(2 * piece_bytes, ALWAYS_SPLIT_PIECES * piece_bytes);
        let mut large = Vec::new();
        for (position, file) in (0_u32..).zip(&seen.files).filter(|(_, file)| file.bytes >= least) {
            let other = seen.other_formats.iter().find(|other| other.files.binary_search(&position).is_ok());
            let format = other.map_or(format, |other| &other.format);
            if has_lines(format) {
                large.push((format, SourceFile { borders: even_borders(file.bytes, piece_bytes), ..file }));
            }
        }

        let columns: Vec<SourceColumn> = seen.columns.iter().filter(|column| !column.partition).cloned().collect();
        let paths: Vec<PathBuf> = large.iter().map(|(_, file)| place_of(&seen.location, &file.path)).collect();
        let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
        let places = self.roots.places();
        let answers = beside_each_other(places, &paths, findings.progress(), |index, opened, (): &mut ()| {
            let (format, file) = &large[index];
            can_be_split(&opened, format, file, &columns)
        });
        let mut borders = std::collections::BTreeMap::new();
        for (((_, file), path), answer) in large.into_iter().zip(paths).zip(answers) {
            match answer {
                Ok(true) => borders.extend([(file.path, file.borders)]),
                Ok(false) => {}
                Err(failure) => findings.add(decode_failure(failure, places, path, &file, self.dataset).problem),
            }
        }
        if !borders.is_empty() {
            seen.files.update(|file| file.borders = borders.remove(&file.path).unwrap_or_default());
        }
    }
}

fn has_lines(format: &SourceFormat) -> bool {
    use SourceFormat as F;
    matches!(format.base(), F::Text(_) | F::OpenCsv(_) | F::JsonLines(_) | F::Lines(_))
}

/// A row in the first piece proves that the whole header is in that piece. A row in the last proves the same of the footer.
pub(super) fn can_be_split(
    opened: &Opened,
    format: &SourceFormat,
    file: &SourceFile,
    columns: &[SourceColumn],
) -> Result<bool, DecodeFailure> {
    if !is_seekable(opened, &file.path)? {
        return Ok(false);
    }
    let has_row = |piece: u32| {
        match decoder(format, opened.clone(), file, columns, Some((piece, 1)), 1, TextForm::Plain)?.next_batch(1) {
            Ok(batch) => Ok(batch.is_some()),
            Err(failure @ DecodeFailure::Io(_)) => Err(failure),
            // The line may belong to the footer. If it does not, the batch that reads the whole file reports it.
            Err(_) => Ok(false),
        }
    };
    let last = u32::try_from(file.borders.len()).expect("a file has fewer than 2^32 pieces");
    Ok(has_row(0)? && has_row(last)?)
}
