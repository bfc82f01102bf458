//! Joins the data files of a partition by copying their row groups.

use std::collections::BTreeMap;

use serde_json::Value;
use skein_engine_rows::encode::{FileFormat, JoinedFile, footer_to_copy};
use skein_engine_storage::failure::{OrFailure, of_error};
use skein_engine_storage::files::{Unsynced, WantedFile};
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::plan::pack::{Pack, equal_bins};
use skein_model::problem::Code;

use crate::batch::failures::{open_staged, undecodable};
use crate::batch::work::{Counters, Work};
use crate::batch::write::known::{KnownFiles, KnownRows};
use crate::batch::write::{FileNumbers, file_format};

/// This part's share of the unit's files. `known` gets the rows of the pieces that their writers have proved.
pub(super) fn concatenate(
    work: &Work<'_>,
    pack: Pack,
    staged: &[&StagedFile],
    known: &mut KnownFiles,
) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
    let target = &work.plan().target;
    let all = pieces_by_file(staged, target.file_bytes);
    let count = all.len();
    let own = all
        .into_iter()
        .enumerate()
        .filter(|(position, _)| position * pack.parts as usize / count == pack.part as usize);
    let own: Vec<Vec<&StagedFile>> = own.map(|(_, pieces)| pieces).collect();
    let mut unsynced = Unsynced::new(work.files);
    let files = join_each(work, &own, FileNumbers::ALL, &mut unsynced)?;
    for (file, pieces) in files.iter().zip(own) {
        let mut first_row = 0;
        for piece in pieces {
            if let Some(sums) = piece.proven.as_deref().cloned() {
                let rows = KnownRows { first_row, sums, encoded: Vec::new(), digest: 0 };
                known.entry(file.location.clone()).or_default().push(rows);
            }
            first_row += piece.rows;
        }
    }
    Ok((files, unsynced))
}

/// One file for each list of pieces. A single piece stays as it is.
pub(super) fn join_each(
    work: &Work<'_>,
    all_pieces: &[Vec<&StagedFile>],
    mut numbers: FileNumbers,
    unsynced: &mut Unsynced,
) -> Result<Vec<StagedFile>, Failure> {
    let target = &work.plan().target;
    let format = file_format(work)?;
    let mut files = Vec::new();
    for pieces in all_pieces {
        let number = numbers.take();
        files.push(match pieces.as_slice() {
            [only] => StagedFile { proven: None, ..(*only).clone() },
            _ => join(work, &format, pieces, work.path(number)?, unsynced)?,
        });
    }
    unsynced.await_uploads().or_failure("writing a data file", &target.location)?;
    Ok(files)
}

/// The pieces of each file: for each partition, as many files of about equal size as come nearest to `file_bytes`.
fn pieces_by_file<'a>(staged: &[&'a StagedFile], file_bytes: u64) -> Vec<Vec<&'a StagedFile>> {
    let mut partitions: BTreeMap<String, Vec<&StagedFile>> = BTreeMap::new();
    for file in staged {
        partitions.entry(Value::from(file.partition.clone()).to_string()).or_default().push(file);
    }
    partitions.into_values().flat_map(|pieces| equal_bins(pieces, |piece| piece.bytes, file_bytes)).collect()
}

fn join(
    work: &Work<'_>,
    format: &FileFormat,
    pieces: &[&StagedFile],
    place: String,
    unsynced: &mut Unsynced,
) -> Result<StagedFile, Failure> {
    let unwritten = |error| of_error("writing a data file", &place, &error, Code::Internal);
    let sink = work.files.create_new(&place).or_failure("writing a data file", &place)?;
    let mut joined = JoinedFile::new(sink, format).map_err(unwritten)?;
    let reading = work.files.reading(pieces.iter().map(|piece| WantedFile::whole(&piece.location, piece.bytes)));
    for piece in pieces {
        work.cancel.check()?;
        let opened = open_staged(&reading, work.plan(), &piece.location)?;
        let footer =
            footer_to_copy(&opened).map_err(|error| undecodable(work.plan(), &piece.location, &opened, error))?;
        joined.append(&opened.for_range(0..piece.bytes), &footer).map_err(unwritten)?;
    }
    let sink = joined.finish().map_err(unwritten)?;
    let (bytes, content) = sink.finish_into(unsynced).or_failure("writing a data file", &place)?;
    Counters::add(&work.counters.bytes_written, bytes);
    let rows = pieces.iter().map(|piece| piece.rows).sum();
    Ok(StagedFile { location: place, rows, bytes, content, proven: None, ..pieces[0].clone() })
}
