//! The matching stage of an upsert: finds the target's rows whose keys the source has too. It reads only key and order columns.

use std::collections::BTreeMap;

use arrow::array::{AsArray, RecordBatch, UInt64Array};
use arrow::compute::take_record_batch;
use hashbrown::HashTable;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_model::data_plane::{BatchResult, Failure, StagedFile, StagedKind};
use skein_model::plan::{BatchInput, Reads};

use super::identify::{Identifier, key_hasher};
use super::identity::{Identity, KeyColumns};
use super::identity_files::IdentityFiles;
use super::scratch;
use super::shuffle::{Section, incomplete, malformed};
use super::ties::ChoosingPass;
use crate::batch::failures::OrRefused;
use crate::batch::input::{Place, Sources};
use crate::batch::work::Work;

/// Memory of one key in a set that has just grown, with room for the rest of the batch.
pub(crate) const KEY_BYTES: u64 = 64;

/// Hashes of keys.
#[derive(Debug, Default)]
pub(crate) struct KeySet(HashTable<u128>);

impl KeySet {
    /// Returns whether the key is new.
    pub(crate) fn insert(&mut self, key: u128) -> bool {
        let is_new = !self.has(key);
        if is_new {
            self.0.insert_unique(key as u64, key, |key| *key as u64);
        }
        is_new
    }

    pub(crate) fn has(&self, key: u128) -> bool {
        self.0.find(key as u64, |other| *other == key).is_some()
    }
}

/// Runs a matching batch. Without a shuffle, the first one also hands on the source's identities, which the next stage needs too.
pub(crate) fn identify_matches(work: &Work<'_>, ranges: u32) -> Result<BatchResult, Failure> {
    let batch = work.batch()?;
    let request = request_of_keys(work, batch.inputs.clone())?;
    let keyed = Work { request: &request, ..*work };
    let schema = source_schema(&request.plan.source.columns);
    let mut identifier = Identifier::new(&keyed, &schema, IdentityFiles::new(work, ranges)?)?;
    // The target is read once for each set of keys that fits into memory.
    let identify = |keys: KeySet| {
        each_match(&keyed, &keys, |batch, place, rows| {
            let matched = take_record_batch(batch, &UInt64Array::from_iter_values(rows.iter().map(|row| *row as u64)));
            let matched = matched.or_internal("matching keys")?;
            identifier.add(&matched, &matched, place, rows)
        })
    };
    match (batch.sends, batch.reads) {
        (None, _) => keys_by_range(work, identify)?,
        (Some(sends), Some(reads)) => shuffled_keys(work, reads, ranges.div_ceil(sends.width), identify)?,
        // The source has too many keys for every batch to read, so the resolving stage does the matching.
        (Some(_), None) => {
            let mut sources = Sources::new(&keyed, TextForm::Plain)?;
            while let Some((rows, place)) = sources.next()? {
                identifier.add(&rows, &rows, place, &Vec::from_iter(0..rows.num_rows()))?;
            }
        }
    }
    let (mut files, _) = identifier.finish()?;
    if batch.sends.is_none() && work.request.batch.batch.0 == 0 {
        files.extend(work.request.prior.iter().cloned());
    }
    Ok(work.scratch_result(files, Vec::new()))
}

/// Gives the source's keys to `take`, as many ranges at a time as fit into memory.
fn keys_by_range(work: &Work<'_>, mut take: impl FnMut(KeySet) -> Result<(), Failure>) -> Result<(), Failure> {
    let schema = KeyColumns::of(work.plan())?.schema(ChoosingPass::Only);
    let mut by_range: BTreeMap<u32, Vec<&StagedFile>> = BTreeMap::new();
    for file in work.request.prior.iter() {
        if let StagedKind::Identities { range } = file.kind {
            by_range.entry(range).or_default().push(file);
        }
    }
    let mut keys = KeySet::default();
    let mut ranges = by_range.into_values().peekable();
    while let Some(files) = ranges.next() {
        for file in files {
            scratch::read(work, file, &schema, |batch| {
                let hashes =
                    batch.column_by_name("key").ok_or_else(|| internal("matching keys", "identities have no key"))?;
                let hashes = hashes.as_fixed_size_binary().iter().flatten().filter_map(|hash| hash.try_into().ok());
                hashes.for_each(|hash| _ = keys.insert(u128::from_be_bytes(hash)));
                Ok(())
            })?;
        }
        let next = ranges.peek().map(|files| files.iter().map(|file| file.rows).sum::<u64>());
        if next.is_none_or(|rows| (keys.0.len() as u64 + rows) * KEY_BYTES > work.request.memory_bytes) {
            take(std::mem::take(&mut keys))?;
        }
    }
    Ok(())
}

/// The same from the identifying batches' files of a shuffle, which have `count` sections.
fn shuffled_keys(
    work: &Work<'_>,
    reads: Reads,
    count: u32,
    mut take: impl FnMut(KeySet) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let sections: Vec<Section<'_>> = (0..count).map(|number| Section::open(work, number)).collect::<Result<_, _>>()?;
    if sections.iter().any(|section| section.senders != (0..reads.count.into())) {
        return Err(incomplete());
    }
    let rows: u64 = sections.iter().map(|section| section.sum().records).sum();
    let passes = (rows * KEY_BYTES).div_ceil(work.request.memory_bytes.max(1));
    for pass in 0..passes {
        let mut keys = KeySet::default();
        for section in &sections {
            section.scan(|record| {
                let key = Identity::decode(record.content).ok_or_else(malformed)?.key;
                // The set hashes by the other half.
                if (key >> 64) as u64 % passes == pass {
                    keys.insert(key);
                }
                Ok(true)
            })?;
        }
        take(keys)?;
    }
    Ok(())
}

/// The request that reads the key and order columns of some files of the target.
pub(crate) fn request_of_keys(
    work: &Work<'_>,
    inputs: Vec<BatchInput>,
) -> Result<skein_model::data_plane::BatchRequest, Failure> {
    let KeyColumns { key, order, .. } = KeyColumns::of(work.plan())?;
    let wanted =
        |name: &str| key.into_iter().flatten().chain(order.iter().map(|term| &term.column)).any(|one| one == name);
    work.request_for(work.plan().of_target(work.request.batch, inputs, wanted))
}

/// Shows each record batch of `keyed` that has rows with one of `keys`, and the positions of these rows.
pub(crate) fn each_match(
    keyed: &Work<'_>,
    keys: &KeySet,
    mut take: impl FnMut(&RecordBatch, Place, &[usize]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let plan = keyed.plan();
    let mut hasher =
        key_hasher(keyed, &source_schema(&plan.source.columns), KeyColumns::of(plan)?.key.unwrap_or_default())?;
    let (mut sources, mut hashes) = (Sources::new(keyed, TextForm::Plain)?, Vec::new());
    while let Some((batch, place)) = sources.next()? {
        hasher.hash(&batch, &mut hashes).or_refused(keyed)?;
        let rows: Vec<usize> = (0..batch.num_rows()).filter(|row| keys.has(hashes[*row])).collect();
        if !rows.is_empty() {
            take(&batch, place, &rows)?;
        }
    }
    Ok(())
}
