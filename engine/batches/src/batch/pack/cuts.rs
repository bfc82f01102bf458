//! Divides the sorted rows of a unit among its packing batches. Each computes the same cuts from the indexes of the scratch files.

use crate::batch::runs::run_file::Block;

/// A place in the order of all rows. Rows with equal keys are ordered by their run, and their position in it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Cut {
    pub(super) key: Vec<u8>,
    pub(super) run: usize,
    pub(super) position: u64,
}

impl Cut {
    pub(super) fn place(&self) -> (&[u8], usize, u64) {
        (&self.key, self.run, self.position)
    }
}

/// The rows that are divided: all, or those of a window. A window begins with a block.
#[derive(Debug, Default)]
pub(super) struct Bounds {
    pub(super) start: Cut,
    pub(super) end: Option<Cut>,
}

impl Bounds {
    fn contains(&self, place: (&[u8], usize, u64)) -> bool {
        self.start.place() <= place && self.end.as_ref().is_none_or(|end| place < end.place())
    }
}

/// The rows of one batch.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Share {
    pub(super) start: Cut,
    /// The places within large partitions at which a file ends.
    pub(super) file_ends: Vec<Cut>,
    /// Absent if it has the last rows.
    pub(super) end: Option<Cut>,
}

impl Share {
    /// Up to `count` consecutive shares with about equally many of its blocks.
    pub(super) fn divided(&self, runs: &[&[Block]], count: usize) -> Vec<Self> {
        let blocks = blocks_within(runs, &Bounds { start: self.start.clone(), end: self.end.clone() });
        let mut firsts: Vec<usize> = (1..count).map(|part| blocks.len() * part / count).filter(|at| *at > 0).collect();
        firsts.dedup();
        let cuts = firsts.into_iter().map(|at| {
            let (block, run, position) = blocks[at];
            Cut { key: block.first_key.clone(), run, position }
        });
        let mut shares = Vec::new();
        let mut start = self.start.clone();
        for end in cuts.map(Some).chain([self.end.clone()]) {
            let is_within = |cut: &&Cut| start < **cut && end.as_ref().is_none_or(|end| *cut < end);
            let file_ends = self.file_ends.iter().filter(is_within).cloned().collect();
            let start = std::mem::replace(&mut start, end.clone().unwrap_or_default());
            shares.push(Self { start, file_ends, end });
        }
        shares
    }
}

/// A place at which a file may begin.
struct Boundary {
    cut: Cut,
    rows_before: u64,
    is_within_partition: bool,
}

/// The share of `part`, if it has rows. A file should have about `file_rows` rows.
pub(super) fn share(runs: &[&[Block]], bounds: &Bounds, file_rows: u64, part: u32, parts: u32) -> Option<Share> {
    let (boundaries, rows) = boundaries(runs, bounds, file_rows);
    let nearest = |part: u32| {
        let wanted = u64::try_from(u128::from(rows) * u128::from(part) / u128::from(parts)).expect("at most `rows`");
        let distance =
            |position: &usize| boundaries.get(*position).map_or(rows, |one| one.rows_before).abs_diff(wanted);
        (0..=boundaries.len()).min_by_key(distance).expect("the range is not empty")
    };
    let (first, end) = (nearest(part), nearest(part + 1));
    let own = boundaries.get(first..end).filter(|own| !own.is_empty())?;
    Some(Share {
        start: own[0].cut.clone(),
        file_ends: own[1..].iter().filter(|one| one.is_within_partition).map(|one| one.cut.clone()).collect(),
        end: boundaries.get(end).map(|one| &one.cut).or(bounds.end.as_ref()).cloned(),
    })
}

/// The blocks that begin within `bounds`, each with its run and its position there, in the order of their first rows.
fn blocks_within<'a>(runs: &[&'a [Block]], bounds: &Bounds) -> Vec<(&'a Block, usize, u64)> {
    let mut blocks = Vec::new();
    for (number, run) in runs.iter().enumerate() {
        let mut position = 0;
        for block in *run {
            if bounds.contains((&block.first_key, number, position)) {
                blocks.push((block, number, position));
            }
            position += block.rows;
        }
    }
    blocks.sort_unstable_by_key(|(block, run, position)| (block.first_key.as_slice(), *run, *position));
    blocks
}

/// The beginning of each partition in which a block begins, and even steps within those that fill several files. The first is
/// before all rows within `bounds`. Also returns the rows of the blocks that begin there.
fn boundaries(runs: &[&[Block]], bounds: &Bounds, file_rows: u64) -> (Vec<Boundary>, u64) {
    let blocks = blocks_within(runs, bounds);
    let mut boundaries = Vec::new();
    let mut rows_before = 0;
    for blocks in blocks.chunk_by(|one, other| partition_of(one.0) == partition_of(other.0)) {
        let start = Cut { key: partition_of(blocks[0].0).to_vec(), ..Cut::default() }.max(bounds.start.clone());
        boundaries.push(Boundary { cut: start, rows_before, is_within_partition: false });
        // A block with several partitions may have few rows of this one.
        let certain = |block: &Block| if block.is_one_partition { block.rows } else { 0 };
        let rows: u64 = blocks.iter().map(|(block, ..)| certain(block)).sum();
        let rows_each = rows.div_ceil(((rows + file_rows / 4) / file_rows).max(1)).max(1);
        let (mut passed, mut file) = (0, 0);
        for (block, run, position) in blocks {
            if passed / rows_each > file && passed < rows {
                file = passed / rows_each;
                let cut = Cut { key: block.first_key.clone(), run: *run, position: *position };
                boundaries.push(Boundary { cut, rows_before, is_within_partition: true });
            }
            passed += certain(block);
            rows_before += block.rows;
        }
    }
    (boundaries, rows_before)
}

fn partition_of(block: &Block) -> &[u8] {
    &block.first_key[..block.partition_length]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Blocks of ten rows, each in one partition.
    fn run(partitions: &[u8]) -> Vec<Block> {
        let block = |key: &u8| Block {
            rows: 10,
            first_key: vec![*key],
            partition_length: 1,
            is_one_partition: true,
            ..Block::default()
        };
        partitions.iter().map(block).collect()
    }

    fn shares(runs: &[&[Block]], file_rows: u64, parts: u32) -> Vec<Share> {
        let shares: Vec<Share> =
            (0..parts).filter_map(|part| share(runs, &Bounds::default(), file_rows, part, parts)).collect();
        assert!(shares.windows(2).all(|pair| pair[0].end.as_ref() == Some(&pair[1].start)));
        assert_eq!(shares.last().unwrap().end, None);
        shares
    }

    #[test]
    fn small_partitions_are_never_cut_however_many_batches_there_are() {
        let (one, other) = (run(&[1, 1, 2, 3]), run(&[1, 2, 2, 3]));
        for parts in 1..9 {
            let shares = shares(&[&one, &other], 1_000, parts);
            assert_eq!(shares[0].start, Cut { key: vec![1], ..Cut::default() });
            assert!(shares.len() <= 3 && shares.iter().all(|share| share.file_ends.is_empty() && share.start.run == 0));
        }
    }

    #[test]
    fn a_partition_with_most_rows_is_cut_into_equal_files_although_its_keys_are_equal() {
        let (one, other) = (run(&[1, 2, 2, 2, 2]), run(&[2, 2, 2, 2, 2]));
        let at = |run, position| Cut { key: vec![2], run, position };
        assert_eq!(shares(&[&one, &other], 30, 1)[0].file_ends, [at(0, 40), at(1, 20)]);
        let starts: Vec<Cut> = shares(&[&one, &other], 30, 3).into_iter().skip(1).map(|share| share.start).collect();
        assert_eq!(starts, [at(0, 40), at(1, 20)]);
    }
}
