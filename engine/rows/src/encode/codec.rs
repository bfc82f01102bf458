//! Compresses pages with zstd, and finds for each column a faster match search than the default level's.
//!
//! A trial compresses one whole page both ways, since a sample would miss distant repeats. Its result applies to the column's next
//! pages. A search that makes pages larger is used only as far as other pages have left room for it, so files stay about as small as
//! the level makes them. Only sizes decide, never times.

use parquet::basic::{Compression, ZstdLevel};
use parquet::errors::Result;
use skein_model::data_plane::CompressionEffort;
use zstd::bulk::Compressor;
use zstd::zstd_safe::{CParameter, Strategy};

use super::PAGE_BYTES;

/// The level of a plan whose policy names none. Any other level was asked for.
const DEFAULT_LEVEL: u8 = 3;
/// Smaller pages take the same time with any search.
const LEAST_SEARCHED_BYTES: usize = 2 * 1024;
/// A trial costs what about two pages save, so a column must first show that it has several.
const PAGES_BEFORE_TRIAL: usize = 2;
const PAGES_BETWEEN_TRIALS: usize = 32;
/// A search that makes a page larger by more than this saves too little time for its bytes.
const MAX_GROWTH_PERCENT: usize = 12;
/// Part of the compressed numbers and indexes by which files may grow. Strings add no room: the limit on a page's size costs them as much.
const ROOM_PERCENT: usize = 2;
/// A page whose compression ratio differs from the trial's by more than this has other data.
const DRIFT_PERCENT: usize = 20;

/// The kind of values in a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// Dictionary indexes, or booleans.
    Indexes,
    Words32,
    Words64,
    /// Strings, and binary values of any or fixed length.
    Bytes,
}

impl Content {
    /// The searches to try, fastest first.
    fn searches(self) -> &'static [Search] {
        match self {
            // These pages are short and have few matches, so the level takes little time.
            Self::Indexes => &[],
            Self::Words32 | Self::Words64 => &[Search::NEIGHBOURS, Search::NUMBERS],
            Self::Bytes => &[Search::STRINGS],
        }
    }
}

/// Parameters of zstd's fast strategy.
#[derive(Debug, Clone, Copy)]
struct Search {
    hash_log: u32,
    min_match: u32,
}

impl Search {
    /// Finds little but the high bytes that a number shares with the one before. For scattered numbers this beats the level, whose
    /// distant matches cost more bits than they save.
    const NEIGHBOURS: Self = Self { hash_log: 6, min_match: 7 };
    const NUMBERS: Self = Self { hash_log: 15, min_match: 6 };
    const STRINGS: Self = Self { hash_log: 15, min_match: 7 };

    fn compress(self, zstd: &mut Compressor<'_>, bytes: &[u8]) -> Result<Vec<u8>> {
        zstd.set_parameter(CParameter::Strategy(Strategy::ZSTD_fast))?;
        zstd.set_parameter(CParameter::HashLog(self.hash_log))?;
        zstd.set_parameter(CParameter::MinMatch(self.min_match))?;
        Ok(zstd.compress(bytes)?)
    }
}

/// The sizes of one page: uncompressed, at the level, and with `search`.
#[derive(Debug, Clone, Copy)]
struct Trial {
    search: Search,
    page_bytes: usize,
    level_bytes: usize,
    search_bytes: usize,
}

impl Trial {
    /// Bytes that the search is expected to add to a page.
    fn growth(&self, page_bytes: usize) -> usize {
        self.search_bytes.saturating_sub(self.level_bytes) * page_bytes / self.page_bytes
    }

    /// Whether another page is like the tried one. A much longer page may have repeats that the trial could not see.
    fn predicts(&self, page_bytes: usize, search_bytes: usize) -> bool {
        let expected = self.search_bytes * page_bytes / self.page_bytes;
        page_bytes <= 2 * self.page_bytes && search_bytes.abs_diff(expected) * 100 <= expected * DRIFT_PERCENT
    }
}

/// The state of one leaf column.
#[derive(Debug, Clone, Copy)]
struct ColumnEffort {
    /// The last trial, if it found a usable search.
    trial: Option<Trial>,
    pages_until_trial: usize,
}

/// A compressed page.
struct Compressed {
    bytes: Vec<u8>,
    /// Its size at the level, measured or estimated from a trial.
    level_bytes: usize,
}

/// Compresses the pages of a batch. They share zstd's contexts, because setting one up costs as much as a page.
#[derive(derive_more::Debug)]
#[debug("Codec({level:?}, {effort:?})")]
pub struct Codec {
    level: ZstdLevel,
    effort: CompressionEffort,
    exact: Compressor<'static>,
    fast: Compressor<'static>,
    columns: Vec<Option<ColumnEffort>>,
    written_bytes: usize,
    /// The size of all pages so far at the level, plus [`ROOM_PERCENT`].
    allowed_bytes: usize,
}

impl Codec {
    /// A codec that compresses every page at zstd's `level`.
    ///
    /// # Errors
    /// The level does not exist, or there is no memory for the context.
    pub fn new(level: u8) -> Result<Self> {
        Self::with_effort(level, CompressionEffort::ExactLevel)
    }

    /// A codec that may use faster searches, if `effort` allows it and `level` is the default.
    ///
    /// # Errors
    /// The level does not exist, or there is no memory for the context.
    pub fn with_effort(level: u8, effort: CompressionEffort) -> Result<Self> {
        Ok(Self {
            level: ZstdLevel::try_new(i32::from(level))?,
            effort: if level == DEFAULT_LEVEL { effort } else { CompressionEffort::ExactLevel },
            exact: Compressor::new(i32::from(level))?,
            fast: Compressor::new(i32::from(level))?,
            columns: Vec::new(),
            written_bytes: 0,
            allowed_bytes: 0,
        })
    }

    /// Whether the plan's level is not binding, so that a file may have pages of another one.
    pub fn is_level_free(&self) -> bool {
        self.effort == CompressionEffort::FromData
    }

    /// What footers call this codec.
    pub(super) fn compression(&self) -> Compression {
        Compression::ZSTD(self.level)
    }

    /// Compresses a page of the leaf column with index `leaf`.
    pub(super) fn compress(&mut self, page: &[u8], leaf: usize, content: Content) -> Result<Vec<u8>> {
        let searches = content.searches();
        let has_choice =
            self.effort == CompressionEffort::FromData && !searches.is_empty() && page.len() >= LEAST_SEARCHED_BYTES;
        let compressed = if has_choice { self.by_column(page, leaf, searches)? } else { self.at_level(page)? };
        self.written_bytes += compressed.bytes.len();
        self.allowed_bytes += compressed.level_bytes;
        if content != Content::Bytes {
            self.allowed_bytes += compressed.level_bytes * ROOM_PERCENT / 100;
        }
        Ok(compressed.bytes)
    }

    fn at_level(&mut self, page: &[u8]) -> Result<Compressed> {
        let bytes = self.exact.compress(page)?;
        Ok(Compressed { level_bytes: bytes.len(), bytes })
    }

    fn by_column(&mut self, page: &[u8], leaf: usize, searches: &[Search]) -> Result<Compressed> {
        if self.columns.len() <= leaf {
            self.columns.resize(leaf + 1, None);
        }
        // More pages are likely to follow a full one.
        let pages_until_trial = if page.len() >= PAGE_BYTES { 0 } else { PAGES_BEFORE_TRIAL };
        let column = self.columns[leaf].get_or_insert(ColumnEffort { trial: None, pages_until_trial });
        if column.pages_until_trial == 0 {
            return self.run_trial(page, leaf, searches);
        }
        column.pages_until_trial -= 1;
        let room = self.allowed_bytes.saturating_sub(self.written_bytes);
        if let Some(trial) = column.trial
            && trial.growth(page.len()) <= room
        {
            let bytes = trial.search.compress(&mut self.fast, page)?;
            if trial.predicts(page.len(), bytes.len()) {
                return Ok(Compressed { level_bytes: bytes.len() * trial.level_bytes / trial.search_bytes, bytes });
            }
            *column = ColumnEffort { trial: None, pages_until_trial: PAGES_BEFORE_TRIAL };
        }
        self.at_level(page)
    }

    /// Notes the first search that comes within 1 % of the level, or else the best. Returns the smallest result.
    fn run_trial(&mut self, page: &[u8], leaf: usize, searches: &[Search]) -> Result<Compressed> {
        let mut smallest = self.at_level(page)?;
        let level_bytes = smallest.level_bytes;
        let mut best: Option<Trial> = None;
        for &search in searches {
            let bytes = search.compress(&mut self.fast, page)?;
            let search_bytes = bytes.len();
            let is_usable = search_bytes * 100 <= level_bytes * (100 + MAX_GROWTH_PERCENT);
            if is_usable && best.is_none_or(|best| search_bytes < best.search_bytes) {
                best = Some(Trial { search, page_bytes: page.len(), level_bytes, search_bytes });
            }
            if search_bytes < smallest.bytes.len() {
                smallest.bytes = bytes;
            }
            if search_bytes * 100 <= level_bytes * 101 {
                break;
            }
        }
        self.columns[leaf] = Some(ColumnEffort { trial: best, pages_until_trial: PAGES_BETWEEN_TRIALS });
        Ok(smallest)
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    const VALUES: usize = 32 * 1024;

    type TestPage = (Content, Vec<u8>);

    fn scattered(random: &mut Random) -> TestPage {
        (Content::Words64, (0..VALUES).flat_map(|_| random.below(3_000_000).to_le_bytes()).collect())
    }

    fn distant_repeats(random: &mut Random) -> TestPage {
        let once: Vec<u8> = (0..VALUES / 2).flat_map(|_| random.below(1 << 60).to_le_bytes()).collect();
        (Content::Words64, once.repeat(2))
    }

    /// Strings that the faster search makes a few percent larger.
    fn sentences(random: &mut Random) -> TestPage {
        let words = (0..VALUES).map(|_| format!("{:x} ", (1 + random.below(40)) * 0x0123_4567));
        (Content::Bytes, words.collect::<String>().into_bytes())
    }

    #[derive(Debug, Default, PartialEq)]
    struct Outcome {
        bytes: usize,
        level_bytes: usize,
        /// The content of each page that differs from what the level makes.
        searched: Vec<Content>,
    }

    /// Each kind of content is one column.
    fn compress(level: u8, effort: CompressionEffort, seed: u64, pages: &[fn(&mut Random) -> TestPage]) -> Outcome {
        let mut random = Random(seed);
        let mut codec = Codec::with_effort(level, effort).unwrap();
        let mut outcome = Outcome::default();
        for make in pages {
            let (content, page) = make(&mut random);
            let found = codec.compress(&page, content as usize, content).unwrap();
            assert!(zstd::decode_all(found.as_slice()).unwrap() == page, "seed {seed}");
            let at_level = zstd::bulk::compress(&page, level.into()).unwrap();
            outcome.bytes += found.len();
            outcome.level_bytes += at_level.len();
            if found != at_level {
                outcome.searched.push(content);
            }
        }
        outcome
    }

    fn from_data(seed: u64, pages: &[fn(&mut Random) -> TestPage]) -> Outcome {
        compress(DEFAULT_LEVEL, CompressionEffort::FromData, seed, pages)
    }

    #[test]
    fn a_named_level_applies_to_every_page() {
        use CompressionEffort::{ExactLevel, FromData};
        for (level, effort) in [(3, ExactLevel), (1, FromData), (4, FromData)] {
            assert_eq!(compress(level, effort, 1, &[scattered as _; 5]).searched, [], "level {level}");
        }
    }

    #[test]
    fn scattered_numbers_get_a_faster_search_and_shrink() {
        let outcome = from_data(1, &[scattered as _; 6]);
        assert_eq!(outcome.searched.len(), 6 - PAGES_BEFORE_TRIAL);
        assert!(outcome.bytes < outcome.level_bytes, "{outcome:?}");
    }

    #[test]
    fn strings_grow_only_by_the_room_that_other_columns_leave() {
        assert_eq!(from_data(1, &[sentences as _; 6]).searched, []);
        let mixed = from_data(1, &[scattered, sentences].repeat(6));
        assert!(mixed.searched.contains(&Content::Bytes), "{mixed:?}");
    }

    #[test]
    fn columns_whose_data_changes_stay_near_the_level_and_are_reproducible() {
        for seed in 0..4 {
            let mut random = Random(seed);
            let kinds = [scattered, distant_repeats, sentences].repeat(2);
            let pages: Vec<_> = kinds.into_iter().flat_map(|kind| vec![kind; 2 + random.below(4) as usize]).collect();
            let outcome = from_data(seed, &pages);
            assert!(outcome.bytes * 100 <= outcome.level_bytes * 102, "seed {seed}: {outcome:?}");
            assert_eq!(outcome, from_data(seed, &pages), "seed {seed}");
        }
    }
}
