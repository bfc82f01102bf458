//! The sizes at which lists are divided into pages, and work into batches.

/// The sizes at which lists are divided into pages, and work into batches.
///
/// Only the writer of a plan or a document uses them. Readers go by what is stored, because nodes may have different sizes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Granularity {
    /// Source files in one page of a file list.
    pub files_per_page: usize,
    /// A validation that reads more bytes than this leaves them to batches.
    pub validated_bytes: u64,
    /// The same for its data files. It is also the number of files in one such batch.
    pub validated_files: usize,
    /// The most files that a plan names itself. A larger plan names pages.
    pub inline_files: usize,
    /// Groups in one page of an index.
    pub groups_per_page: usize,
    /// A larger document is stored and sent in pieces of this size. With its key, a piece fills a power of two in the database.
    pub document_piece_bytes: usize,
    /// A larger proposal enters the ledger's log in pieces of this size. A piece must reach a follower within one heartbeat.
    pub proposal_piece_bytes: usize,
    /// Small tables in one part of the ledger's snapshot.
    pub tables_per_snapshot_part: usize,
    /// The size of the pieces into which a large text file is split.
    pub text_piece_bytes: u64,
    /// The types of a larger table of CSV or JSON lines are inferred in batches.
    pub inference_bytes: u64,
    /// The most bytes of source whose sorted runs one batch merges. It holds a block of each run in memory.
    pub regrouped_bytes: u64,
    /// The most merged sequences that one batch merges again. At least 2.
    pub merge_fan_in: u32,
    /// Deduplication shuffles its records if it has more batches in a stage than this.
    pub unshuffled_batches: u32,
    /// The most files that a batch reads in a shuffle, and the most sections of each. At least 2.
    pub shuffle_fan_in: u32,
    /// The most rows in a range of keys that is resolved after a shuffle.
    pub range_rows: u64,
    /// A small table is cut into batches of at least so many bytes of source, so that several cores can work on it.
    pub least_batch_bytes: u64,
    /// A small table's keys are divided into ranges of at least so many rows, for the same reason.
    pub least_range_rows: u64,
}

impl Granularity {
    /// The sizes for real work.
    pub const NORMAL: Self = Self {
        // Each size is explained at its field.
        files_per_page: 1024,
        validated_bytes: 64 << 20,
        validated_files: 1024,
        inline_files: 10_000,
        groups_per_page: 256,
        document_piece_bytes: (1 << 20) - 256,
        proposal_piece_bytes: 256 << 10,
        tables_per_snapshot_part: 512,
        text_piece_bytes: 32 << 20,
        inference_bytes: 256 << 20,
        regrouped_bytes: 8 << 30,
        merge_fan_in: 128,
        unshuffled_batches: 32,
        shuffle_fan_in: 512,
        range_rows: 8 << 20,
        least_batch_bytes: 4 << 20,
        least_range_rows: 450_000,
    };

    /// The sizes for tests.
    pub const TINY: Self = Self {
        // A table of a few files must cross every border.
        files_per_page: 2,
        validated_bytes: 64 << 20,
        validated_files: 3,
        inline_files: 2,
        groups_per_page: 2,
        document_piece_bytes: 4 << 10,
        proposal_piece_bytes: 512,
        tables_per_snapshot_part: 2,
        text_piece_bytes: 64,
        inference_bytes: 256,
        regrouped_bytes: 4 << 10,
        merge_fan_in: 2,
        unshuffled_batches: 0,
        shuffle_fan_in: 2,
        range_rows: 128,
        // Tests count batches, and ask for finer ones where they want them.
        least_batch_bytes: u64::MAX,
        least_range_rows: u64::MAX,
    };

    /// The same without the finer batches of small tables.
    #[must_use]
    pub const fn with_coarse_batches(self) -> Self {
        Self { least_batch_bytes: u64::MAX, least_range_rows: u64::MAX, ..self }
    }
}

impl Default for Granularity {
    fn default() -> Self {
        Self::NORMAL
    }
}
