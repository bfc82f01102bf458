//! Merges in the scripted world. A row's key is its partition, so most keys are equal and the order of runs decides.

use serde_json::Value;
use skein_model::data_plane::{BatchRequest, Failure, StagedFile, StagedKind};
use skein_model::plan::pack::{Pack, even_share};
use skein_model::problem::Code;

use super::{Running, Unwritten, named, strikes};
use crate::scripted::data::cells::Cell;
use crate::scripted::data::rows::refuse;
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::Effect;
use crate::scripted::state::Inner;
use crate::scripted::state::store::Object;

/// A row of the target, after its partition.
type PartitionedRow = (Vec<Value>, Vec<Cell>);

pub(super) fn key_of(partition: &[Value]) -> Vec<u8> {
    format!("{partition:?}").into_bytes()
}

/// The batch's position among those that divide the same rows, and their number.
pub(super) fn part_of(pack: Pack) -> (u32, u32) {
    pack.window().map_or((pack.part, pack.parts), |window| (window.part, window.parts))
}

/// The number of the batch in a file's name.
fn writer_of(file: &StagedFile) -> Option<u32> {
    let batch = file.location.rsplit('/').next()?.split('-').nth(1)?;
    batch.split_once('.')?.1.parse().ok()
}

/// The rows of the batch's unit, or of its window, in their order.
pub(super) fn ordered_rows(inner: &Inner, request: &BatchRequest, pack: Pack) -> Result<Vec<PartitionedRow>, Failure> {
    let mut placed = Vec::new();
    let mut starts = Vec::new();
    for file in request.prior.iter() {
        let rows: Vec<PartitionedRow> = match inner.store.get(&file.location) {
            Some(Object::Data(rows)) => rows.iter().map(|row| (file.partition.clone(), row.clone())).collect(),
            Some(Object::Run(rows)) => rows.clone(),
            _ => return Err(refuse(Code::StagedFileChanged, &file.location, "it is missing")),
        };
        let run = writer_of(file).expect("`named` has named it");
        starts.extend(rows.first().map(|row| (key_of(&row.0), run)));
        placed.extend(rows.into_iter().map(|row| ((key_of(&row.0), run), row)));
    }
    if let Some(window) = pack.window() {
        placed.retain(|(place, _)| Some(place) >= starts.first() && (window.is_last() || Some(place) < starts.last()));
    }
    placed.sort_by(|one, other| one.0.cmp(&other.0));
    Ok(placed.into_iter().map(|(_, row)| row).collect())
}

/// Runs a merging batch.
pub(super) fn merge_runs(
    inner: &mut Inner,
    request: &BatchRequest,
    pack: Pack,
    strike: Option<&Strike>,
) -> Result<Running, Failure> {
    let all = ordered_rows(inner, request, pack)?;
    let (part, parts) = part_of(pack);
    let share = even_share(u32::try_from(all.len()).expect("a handful of rows"), part, parts);
    let mut rows = all[share.start as usize..share.end as usize].to_vec();
    if let Some(name) = strikes(strike, |effect| matches!(effect, Effect::LoseRow))
        && rows.pop().is_some()
    {
        inner.faults.count(name);
    }
    inner.record.mark("runs merged");
    let mut running = Running::default();
    if let Some((partition, _)) = rows.first() {
        running.result.first_key = Some(key_of(partition));
        running.left = named(request, vec![Unwritten::scratch(StagedKind::Runs, Object::Run(rows))]);
    }
    Ok(running)
}
