//! Connects the stages of a large deduplication by two [shuffles](Sends), so that no batch reads more than a fixed number of files.
//!
//! The first takes each row's identity to the batch that resolves its key. The second takes each duplicate to the batch that would
//! write it.

use std::collections::BTreeMap;

use skein_model::pages::Granularity;
use skein_model::plan::{Batch, Plan, Reads, Sends, Stage, StageKind};

use super::number;
use super::spark_ranges::exported_ranges;
use crate::stages::{self, ranges_for};

pub(super) fn is_shuffled(plan: &Plan) -> bool {
    plan.stages.first().and_then(|stage| stage.batches.first()).is_some_and(|batch| batch.sends.is_some())
}

/// Replaces the stages before the writing one, which is the last so far and has its final batches. Small plans stay as they are.
pub(super) fn add_shuffles(plan: &mut Plan, sizes: &Granularity) {
    let Some((writing, before)) = plan.stages.split_last() else { return };
    if before.iter().all(|stage| number(stage.batches.len()) <= sizes.unshuffled_batches) {
        return;
    }
    let mut writing = writing.clone();
    let identifying = identifying(plan, &writing.batches);
    let mut matching = matching(plan, &writing.batches);

    // Each matching batch can read the keys of a small source, and send only the target's rows that have one of them.
    let mut rows = rows_of(&identifying);
    let sources = number(identifying.len());
    if rows <= sizes.range_rows && sources <= sizes.shuffle_fan_in {
        for sender in &mut matching {
            sender.batch.reads = Some(Reads { stage: 0, first: 0, count: sources });
        }
    } else {
        rows += rows_of(&matching);
    }
    let ranges = ranges_for(rows).max(u32::try_from(rows.div_ceil(sizes.range_rows)).expect("plans count in 32 bits"));

    let writers = identifying.iter().chain(&matching).map(|sender| sender.writer + 1).max().unwrap_or(1);
    let mut identities = Shuffle::new(0, sources + number(matching.len()), ranges, sizes.shuffle_fan_in);
    let sending = |senders: Vec<Sender>, first: u32| -> Vec<Batch> {
        let batch = |(position, sender): (u32, Sender)| Batch {
            sends: Some(Sends { writer: Some(sender.writer), ..identities.sends(position) }),
            ..sender.batch
        };
        (first..).zip(senders).map(batch).collect()
    };
    let mut stages = vec![Stage { kind: StageKind::Identify { ranges }, batches: sending(identifying, 0) }];
    if !matching.is_empty() {
        stages.push(Stage { kind: StageKind::Match { ranges }, batches: sending(matching, sources) });
    }
    identities.add_stages(&mut stages);

    let mut duplicates = Shuffle::new(number(stages.len()), ranges, writers, sizes.shuffle_fan_in);
    let resolving = (0..ranges).map(|range| Batch {
        range: Some(range),
        reads: Some(identities.reads(range, 0)),
        sends: Some(duplicates.sends(range)),
        ..Batch::default()
    });
    stages.push(Stage { kind: StageKind::Resolve, batches: resolving.collect() });
    duplicates.add_stages(&mut stages);

    for (writer, batch) in (0..writers).zip(&mut writing.batches) {
        batch.reads = Some(duplicates.reads(writer, 0));
    }
    stages.push(writing);
    plan.stages = stages;
}

/// A batch that identifies rows of one writing batch.
struct Sender {
    batch: Batch,
    writer: u32,
}

fn identifying(plan: &Plan, writing: &[Batch]) -> Vec<Sender> {
    let mut senders = Vec::new();
    for (writer, batch) in (0..).zip(writing) {
        if !batch.inputs.is_empty() && !plan.reads_target(batch) {
            senders.extend(exported_ranges(plan, batch).into_iter().map(|batch| Sender { batch, writer }));
        }
    }
    senders
}

/// The batches over an upsert's target. A verification rewrites none of it, so its duplicates go to receivers that do not exist.
fn matching(plan: &Plan, writing: &[Batch]) -> Vec<Sender> {
    let first_file = |batch: &Batch| batch.inputs.first().map(|input| input.file);
    let writers: BTreeMap<Option<u32>, u32> = writing.iter().map(first_file).zip(0..).collect();
    let stage = plan.stages.iter().filter(|stage| matches!(stage.kind, StageKind::Match { .. }));
    let sender = |(unused, batch): (u32, &Batch)| Sender {
        batch: batch.clone(),
        writer: writers.get(&first_file(batch)).copied().unwrap_or(unused),
    };
    (number(writing.len())..).zip(stage.flat_map(|stage| &stage.batches)).map(sender).collect()
}

fn rows_of(senders: &[Sender]) -> u64 {
    senders.iter().map(|sender| stages::rows_of(&sender.batch)).sum()
}

/// The latest stage of a shuffle. Each of its files has the records of one group of senders for one range of receivers. From stage
/// to stage the groups grow and the ranges shrink.
struct Shuffle {
    senders: u32,
    receivers: u32,
    /// The files that a batch reads.
    fan_in: u32,
    /// The sections of a file.
    fan_out: u32,
    stages_left: u32,
    stage: u32,
    group_size: u32,
}

impl Shuffle {
    fn new(stage: u32, senders: u32, receivers: u32, max_fan: u32) -> Self {
        let least =
            |suffices: &dyn Fn(u32) -> bool| (1..=u32::MAX).find(|tried| suffices(*tried)).expect("powers grow");
        let hops = least(&|hops| max_fan.saturating_pow(hops) >= senders.max(receivers));
        let fan_in = least(&|fan| fan.saturating_pow(hops) >= senders);
        let fan_out = least(&|fan| fan.saturating_pow(hops) >= receivers);
        Self { senders, receivers, fan_in, fan_out, stages_left: hops - 1, stage, group_size: 1 }
    }

    fn width(&self) -> u32 {
        self.fan_out.pow(self.stages_left)
    }

    fn groups(&self) -> u32 {
        self.senders.div_ceil(self.group_size)
    }

    /// A file of this stage.
    fn sends(&self, group: u32) -> Sends {
        let first = group * self.group_size;
        let end = (first + self.group_size).min(self.senders);
        Sends { width: self.width(), first, end, senders: self.senders, writer: None }
    }

    /// The files of this stage that have `section` for one `group` of the next stage.
    fn reads(&self, section: u32, group: u32) -> Reads {
        let skipped = group * self.fan_in;
        let first = section / self.fan_out * self.groups() + skipped;
        Reads { stage: self.stage, first, count: self.fan_in.min(self.groups() - skipped) }
    }

    /// Appends the stages between senders and receivers.
    fn add_stages(&mut self, stages: &mut Vec<Stage>) {
        while self.stages_left > 0 {
            let next = Self {
                stages_left: self.stages_left - 1,
                stage: number(stages.len()),
                group_size: self.group_size * self.fan_in,
                ..*self
            };
            let mut batches = Vec::new();
            for section in 0..self.receivers.div_ceil(self.width()) {
                batches.extend((0..next.groups()).map(|group| Batch {
                    range: Some(section),
                    reads: Some(self.reads(section, group)),
                    sends: Some(next.sends(group)),
                    ..Batch::default()
                }));
            }
            stages.push(Stage { kind: StageKind::Shuffle, batches });
            *self = next;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The senders whose records for `receiver` are in the files of `reads`.
    fn senders_of(stages: &[Stage], reads: Reads, receiver: u32, max_fan: u32) -> Vec<u32> {
        assert!(reads.count <= max_fan);
        let mut senders = Vec::new();
        for batch in &stages[reads.stage as usize].batches[reads.first as usize..][..reads.count as usize] {
            let sends = batch.sends.unwrap();
            if let Some(reads) = batch.reads {
                let width = stages[reads.stage as usize].batches[0].sends.unwrap().width;
                assert_eq!(batch.range, Some(receiver / width));
                assert!(senders_of(stages, reads, receiver, max_fan).into_iter().eq(sends.first..sends.end));
            }
            senders.extend(sends.first..sends.end);
        }
        senders
    }

    #[test]
    fn every_receiver_gets_the_records_of_every_sender_once_from_few_files() {
        let counts = [1, 2, 3, 4, 5, 9, 10, 28];
        for max_fan in [2, 3, 7] {
            for (senders, receivers) in counts.into_iter().flat_map(|senders| counts.map(|other| (senders, other))) {
                let mut shuffle = Shuffle::new(0, senders, receivers, max_fan);
                let sender = |sender| Batch { sends: Some(shuffle.sends(sender)), ..Batch::default() };
                let mut stages = vec![Stage { kind: StageKind::Resolve, batches: (0..senders).map(sender).collect() }];
                shuffle.add_stages(&mut stages);
                assert_eq!(shuffle.width(), 1);
                for receiver in 0..receivers {
                    let found = senders_of(&stages, shuffle.reads(receiver, 0), receiver, max_fan);
                    assert_eq!(found, Vec::from_iter(0..senders));
                }
            }
        }
    }
}
