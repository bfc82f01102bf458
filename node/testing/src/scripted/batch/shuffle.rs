//! Shuffles in the scripted world. A batch sees only its own section, so a wrong route leaves duplicates in the table.

use std::collections::BTreeMap;

use skein_model::data_plane::{BatchRequest, Failure, StagedKind};
use skein_model::plan::{Batch, BatchKind, Sends};
use skein_model::problem::Code;

use super::{Running, Unwritten, named};
use crate::scripted::data::rows::{Row, refuse};
use crate::scripted::state::Inner;
use crate::scripted::state::store::{Object, Sent};

/// The records that a batch reads.
pub(super) fn received(inner: &Inner, request: &BatchRequest, batch: &Batch) -> Result<Vec<Sent>, Failure> {
    let reads_all = matches!(request.plan.batch_kind(request.batch), Some(BatchKind::Match { .. }));
    let section = batch.range.unwrap_or(request.batch.batch.0);
    let mut received = Vec::new();
    for file in request.prior.iter() {
        let Some(Object::Sections { width, records }) = inner.store.get(&file.location) else {
            return Err(refuse(Code::StagedFileChanged, &file.location, "it is missing"));
        };
        received.extend(records.iter().filter(|sent| reads_all || sent.receiver / width == section).copied());
    }
    Ok(received)
}

/// Runs a shuffling batch.
pub(super) fn pass_on(
    inner: &mut Inner,
    request: &BatchRequest,
    batch: &Batch,
    sends: Sends,
) -> Result<Running, Failure> {
    let records = received(inner, request, batch)?;
    inner.record.mark("records shuffled");
    Ok(Running { left: named(request, vec![file_of(sends, records)]), ..Running::default() })
}

/// A sender's one file, in place of the `files` that it would write without a shuffle.
pub(super) fn sent(sends: Sends, files: Vec<(StagedKind, Vec<Row>)>, received: &[Sent]) -> Unwritten {
    let writers: BTreeMap<Row, u32> = received.iter().map(|sent| (sent.row, sent.writer)).collect();
    let mut records = Vec::new();
    for (kind, rows) in files {
        for row in rows {
            let writer = sends.writer.unwrap_or_else(|| writers[&row]);
            let receiver = if let StagedKind::Identities { range } = kind { range } else { writer };
            records.push(Sent { receiver, writer, row });
        }
    }
    file_of(sends, records)
}

fn file_of(sends: Sends, records: Vec<Sent>) -> Unwritten {
    Unwritten::scratch(StagedKind::Sections, Object::Sections { width: sends.width, records })
}
