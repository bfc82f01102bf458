//! Cuts the writing stage by the files that come out, and adds a [packing stage](skein_model::plan::pack) where that is not enough.
//!
//! A *class* is a set of source files whose rows may share target partitions. One batch writes a class directly if that leaves
//! enough batches for all cores. Otherwise several batches stage its rows, and the packing stage makes the files.

pub(super) mod carried_share;
mod classes;
mod finer;
mod merges;
pub mod prediction;
mod shuffles;
mod spark_ranges;
#[cfg(test)]
mod tests;
mod ties;

use skein_model::note::{NoteKind, WorkNote};
use skein_model::pages::Granularity;
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::plan::write_properties::WriteProperties;
use skein_model::plan::{Batch, Plan, SparkRole, Stage, StageKind};
use skein_model::source::SourceFormat;

use classes::{AsPiece, Classes, Piece};
use merges::MergeStages;
pub(super) use spark_ranges::cut_ranges;

/// A class up to this size is regrouped in the memory of one batch.
const IN_MEMORY_BYTES: u64 = 4 << 20;
/// The same in values, for sources that compress well.
const IN_MEMORY_VALUES: u64 = 2 << 20;
/// A batch that writes directly has at most this share of the table, or the size of two ordinary batches.
const LEAST_DIRECT_BATCHES: u64 = 16;

/// Writing batches, and what happens to their files.
struct Unit {
    batches: Vec<Batch>,
    mode: PackMode,
    parts: u64,
}

impl Unit {
    fn direct(batch: Batch) -> Self {
        Self { batches: vec![batch], mode: PackMode::Keep, parts: 1 }
    }
}

/// Arranges the stages and files of a plan . Doing it twice changes nothing.
pub fn arrange(plan: &mut Plan, sizes: &Granularity) {
    plan.notes.retain(|kind| !matches!(kind, NoteKind::Work(WorkNote::PackingStage { .. })));
    let is_written = plan.stages.last().is_some_and(|stage| stage.kind == StageKind::Write);
    let makes_all_files = plan.strategy.adopting_batches == 0 && plan.strategy.spark_role() != Some(SparkRole::Writes);
    if is_written && !shuffles::is_shuffled(plan) {
        finer::divide(plan, sizes);
        let is_recut = !plan.kind().is_read_only() && makes_all_files;
        let mut units = Vec::new();
        if is_recut {
            units = self::units(plan, sizes);
            let batches = units.iter().flat_map(|unit| &unit.batches).cloned().collect();
            plan.stages.pop();
            plan.stages.push(Stage { kind: StageKind::Write, batches });
        }
        shuffles::add_shuffles(plan, sizes);
        ties::add_stages(plan, sizes);
        if units.iter().any(|unit| unit.mode == PackMode::Regroup) {
            // Regrouped rows are all encoded again.
            plan.notes.retain(|kind| !matches!(kind, NoteKind::Work(WorkNote::CarriedShare { .. })));
        }
        if units.iter().any(|unit| unit.mode != PackMode::Keep) {
            add_packing(plan, units, sizes);
        }
        if plan.strategy.spark.is_some() && (is_recut || shuffles::is_shuffled(plan)) {
            plan.script = super::script::render(plan);
        }
    }
    if plan.packs() {
        let scratch = plan.stages.iter().flat_map(|stage| &stage.batches).map(|batch| scratch_bytes(plan, batch));
        plan.notes.push(WorkNote::PackingStage { scratch_bytes: scratch.sum() });
    }
}

fn units(plan: &Plan, sizes: &Granularity) -> Vec<Unit> {
    let (rewrites, copies): (Vec<&Batch>, Vec<&Batch>) =
        plan.writing_batches().iter().partition(|batch| plan.reads_target(batch));
    let classes = Classes::of(plan, &copies);
    let range_bytes = plan.strategy.spark.as_ref().map_or(u64::MAX, |spark| spark.range_bytes);
    let most = finer::batch_bytes(plan, sizes).min(range_bytes);
    let most_direct = (2 * most).max(plan.source_bytes() / LEAST_DIRECT_BATCHES).min(range_bytes);
    // Bloom filters are not copied with row groups.
    let may_concatenate = WriteProperties(&plan.target.properties).bloom_filters().next().is_none();
    let mut units = Vec::new();
    let mut small = Vec::new();
    // Joining files in a store would move every byte twice more, so each batch there publishes its own.
    let is_remote = finer::is_remote(plan);
    for pieces in classes.pieces(plan) {
        let bytes = bytes_of(&pieces);
        // A file may be a half larger than wanted, and only a quarter smaller, so the aim is above its size.
        let aim = plan.target.file_bytes / 4 * 5;
        let files = (written_bytes(plan, bytes) + aim / 2) / aim.max(1);
        let mut direct_batches = files.clamp(1, bytes.div_ceil(most).max(1));
        if is_remote {
            direct_batches = direct_batches.max(bytes.div_ceil(most_direct));
        }
        let is_direct = is_remote || pieces.len() == 1 || bytes / direct_batches <= most_direct;
        let needs_runs = !fits_in_memory(plan, &pieces) || bytes > sizes.regrouped_bytes;
        if classes.must_regroup && needs_runs || !is_direct && !may_concatenate {
            units.push(regrouped(plan, up_to(pieces, most.min(sizes.regrouped_bytes))));
        } else if bytes <= most {
            small.push(united(&pieces));
        } else if is_direct {
            units.extend(in_shares(&pieces, direct_batches).into_iter().map(Unit::direct));
        } else {
            let parts = bytes.div_ceil(plan.target.file_bytes.max(most));
            units.push(Unit { batches: up_to(pieces, most), mode: PackMode::Concatenate, parts });
        }
    }
    units.extend(up_to(small, most).into_iter().chain(rewrites.into_iter().cloned()).map(Unit::direct));
    units
}

fn regrouped(plan: &Plan, batches: Vec<Batch>) -> Unit {
    let files = bytes_of(&batches).div_ceil(plan.target.file_bytes.max(1));
    let most_parts = if plan.target.partitioning.is_empty() { files } else { u64::MAX };
    Unit { parts: most_parts.clamp(1, batches.len() as u64), batches, mode: PackMode::Regroup }
}

/// Appends the stages that follow the writing one.
fn add_packing(plan: &mut Plan, units: Vec<Unit>, sizes: &Granularity) {
    let mut merges = MergeStages::after(number(plan.stages.len() - 1));
    let mut packing = Vec::new();
    let mut first = 0;
    for Unit { batches, mode, parts } in units {
        let merged = if mode == PackMode::Regroup { merges.add_unit(first, &batches, sizes) } else { None };
        let reads = merged.map(|input| input.reads);
        let windows = merged.map(|input| input.windows);
        let parts = u32::try_from(parts).expect("plans count in 32 bits").max(windows.unwrap_or(1));
        let whole = united(&batches);
        // The bytes of a batch estimate its time.
        let bytes = match mode {
            PackMode::Keep => 0,
            PackMode::Concatenate => whole.bytes / u64::from(parts) / 4,
            PackMode::Regroup => whole.bytes / u64::from(parts),
        };
        let count = number(batches.len());
        let pack = |part| Some(Pack { mode, first, count, part, parts, windows });
        packing.push(Batch { bytes, pack: pack(0), reads, ..whole });
        packing.extend((1..parts).map(|part| Batch { bytes, pack: pack(part), reads, ..Batch::default() }));
        first += count;
    }
    plan.stages.extend(merges.stages);
    plan.stages.push(Stage { kind: StageKind::Pack, batches: packing });
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("plans count in 32 bits")
}

/// The bytes of data files that so many bytes of the source become, roughly.
fn written_bytes(plan: &Plan, source_bytes: u64) -> u64 {
    match plan.source.format {
        SourceFormat::Parquet(_) | SourceFormat::Orc(_) | SourceFormat::Iceberg(_) | SourceFormat::Delta(_) => {
            source_bytes / 5 * 4
        }
        _ => source_bytes / 4,
    }
}

fn scratch_bytes(plan: &Plan, batch: &Batch) -> u64 {
    let Some(pack) = batch.pack.filter(|pack| pack.part == 0) else { return 0 };
    let read = pack.written_by().filter_map(|number| plan.writing_batches().get(number as usize));
    let written = written_bytes(plan, read.map(|batch| batch.bytes).sum());
    match pack.mode {
        PackMode::Keep => 0,
        PackMode::Concatenate => written,
        PackMode::Regroup => 3 * written,
    }
}

fn fits_in_memory(plan: &Plan, pieces: &[Piece<'_>]) -> bool {
    let rows: u64 = pieces.iter().filter_map(|piece| piece.rows).sum();
    bytes_of(pieces) <= IN_MEMORY_BYTES && rows.saturating_mul(plan.target.columns.len() as u64) <= IN_MEMORY_VALUES
}

fn bytes_of(pieces: &[impl AsPiece]) -> u64 {
    pieces.iter().map(|piece| piece.as_piece().bytes).sum()
}

fn united(pieces: &[impl AsPiece]) -> Batch {
    Batch {
        inputs: pieces.iter().map(|piece| piece.as_piece().inputs).collect::<Vec<_>>().concat(),
        rows: pieces.iter().map(|piece| piece.as_piece().rows).sum(),
        bytes: bytes_of(pieces),
        ..Batch::default()
    }
}

/// Unites consecutive pieces up to `most` bytes.
fn up_to(pieces: Vec<impl AsPiece>, most: u64) -> Vec<Batch> {
    let mut batches = Vec::new();
    let (mut open, mut bytes) = (Vec::new(), 0);
    for piece in pieces {
        if bytes > 0 && bytes + piece.as_piece().bytes > most {
            batches.push(united(&std::mem::take(&mut open)));
            bytes = 0;
        }
        bytes += piece.as_piece().bytes;
        open.push(piece);
    }
    batches.extend((!open.is_empty()).then(|| united(&open)));
    batches
}

/// At most `count` runs of consecutive pieces, of about equal size.
fn shares<P: AsPiece>(pieces: &[P], count: u64) -> Vec<&[P]> {
    let share_bytes = bytes_of(pieces).div_ceil(count.max(1)).max(1);
    let mut runs = Vec::new();
    let (mut start, mut before, mut share) = (0, 0, 0);
    for (position, piece) in pieces.iter().enumerate() {
        let own = ((before + piece.as_piece().bytes / 2) / share_bytes).min(count.saturating_sub(1));
        if own != share && position > start {
            runs.push(&pieces[start..position]);
            start = position;
        }
        share = own;
        before += piece.as_piece().bytes;
    }
    runs.push(&pieces[start..]);
    runs
}

fn in_shares(pieces: &[Piece<'_>], count: u64) -> Vec<Batch> {
    shares(pieces, count).into_iter().map(united).collect()
}
