//! The resolving stage: of the rows of one range of keys, finds the duplicates.
//!
//! In: identities of one range, from all files. Out: one scratch file of duplicate rows, if there are any. Holds: what "the
//! first" means. Not here: leaving rows out (`rows`).
//!
//! Whole rows are taken for equal if their `row128` is: here no row is at hand to compare values with. Among 10^9 rows
//! that no adversary made, two different ones share a hash with a chance of about 10^-21.

use skein_engine_storage::failure::internal;
use skein_model::data_plane::{BatchResult, Failure, StagedFile, StagedKind};
use skein_model::evidence::RuleCheck;
use skein_model::problem::{Code, Problem};

use super::distinct::distinct;
use super::identity::{Identity, KeyColumns};
use super::matching::{KEY_BYTES, KeySet};
use super::ties::{self, ChoosingPass};
use crate::batch::work::Work;
use contest::Contest;
use files::{DuplicatesFile, FoundDuplicates, RangeInput, TIED};
use string_order::StringOrder;

mod contest;
mod files;
mod heavy;
mod string_order;

/// Most parts of a range that are looked at one after the other. Whatever does not fit then has few keys with many rows.
pub(crate) const MOST_PARTS: u32 = 1 << 12;
/// A shuffled range is planned with half as many rows at most. Any more are mostly those of a frequent key, which halving finds in
/// fewer readings than dividing the range evenly.
const MAX_EVEN_ROWS: u64 = 16 << 20;

/// Runs a resolving batch.
pub(crate) fn resolve(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let question = KeyColumns::of(work.plan())?;
    let number = work.batch()?.range.ok_or_else(|| internal("resolving a range", "the batch has no range"))?;
    let input = RangeInput::open(work, number)?;
    let is_shuffled = matches!(input, RangeInput::Shuffled(_));
    let matches_keys = is_shuffled && question.is_upsert;
    // The set of an upsert's keys is made before any halving, so its parts must be small enough at once.
    let rows = if is_shuffled && !matches_keys { input.rows().min(MAX_EVEN_ROWS) } else { input.rows() };
    let row_bytes = Contest::row_bytes(&question) + if matches_keys { KEY_BYTES as usize } else { 0 };
    let string_order = StringOrder::of(work, &question)?;
    let leaves_ties = ChoosingPass::of(work) == ChoosingPass::Keys;
    let mut range = Range { work, question, leaves_ties, input, string_order, source_keys: None };
    let tied = DuplicatesFile::Plain { number: 1, file: None };
    let mut outcome = Outcome { keys: Keys::default(), duplicates: DuplicatesFile::new(work)?, tied };
    for part in Part::all_of(rows, row_bytes, work.memory()) {
        if matches_keys {
            range.keep_source_keys(part)?;
        }
        if range.question.is_upsert {
            range.check_target_keys(part)?;
        }
        range.resolve(part, &mut outcome)?;
    }
    let mut check = outcome.keys.check(work, &range.question);
    let duplicates = outcome.duplicates.finish(work, StagedKind::Losers { range: number })?;
    let tied = outcome.tied.finish(work, StagedKind::Identities { range: number })?;
    let mut files: Vec<StagedFile> = duplicates.into_iter().chain(tied).collect();
    let listed: u64 = files.iter().map(|file| file.rows).sum();
    check.holds &= listed == (outcome.keys.duplicates + outcome.keys.tied_winners) as u64;
    files.extend(ties::handed_on(work));
    Ok(work.scratch_result(files, vec![check]))
}

/// The identities of a range, and what is asked about them.
pub(crate) struct Range<'a> {
    pub(crate) work: &'a Work<'a>,
    pub(crate) question: KeyColumns<'a>,
    /// Whether the rows that share the best order of their key are left to a later pass.
    leaves_ties: bool,
    input: RangeInput<'a>,
    string_order: Option<StringOrder<'a>>,
    /// If present, rows with other keys are passed over: they are of an upsert's target, and stay as they are.
    source_keys: Option<KeySet>,
}

/// What became of a range so far.
pub(crate) struct Outcome {
    pub(crate) keys: Keys,
    duplicates: DuplicatesFile,
    /// The rows whose identities the next pass completes.
    tied: DuplicatesFile,
}

impl Outcome {
    fn write(&mut self, range: &Range<'_>, mut listed: FoundDuplicates) -> Result<(), Failure> {
        if let (true, Some(rule)) = (range.leaves_ties, range.question.keyed) {
            self.tied.write(range.work, listed.take_tied(rule))?;
        }
        self.duplicates.write(range.work, listed)
    }
}

/// The keys of a range whose hashes end alike: a range that does not fit into memory is looked at part by part, and each part
/// costs one more reading of the range's files.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part {
    /// Number of the parts, a power of two.
    pub(crate) of: u32,
    number: u32,
}

impl Part {
    /// The parts of a range of `rows` rows, if their orders take little memory.
    fn all_of(rows: u64, row_bytes: usize, memory: usize) -> Vec<Self> {
        let needed = usize::try_from(rows).unwrap_or(usize::MAX).saturating_mul(row_bytes).div_ceil(memory.max(1));
        let of = u32::try_from(needed).unwrap_or(MOST_PARTS).clamp(1, MOST_PARTS).next_power_of_two();
        (0..of).map(|number| Self { of, number }).collect()
    }

    fn halves(self) -> [Self; 2] {
        let of = self.of * 2;
        [Self { of, number: self.number + self.of }, Self { of, number: self.number }]
    }

    /// Whether a key belongs to it. Ranges are cut by the hashes' other half.
    pub(crate) fn has(self, key: u128) -> bool {
        key as u32 & (self.of - 1) == self.number
    }
}

impl Range<'_> {
    /// Finds the duplicates of a part, which is halved until it fits into memory.
    fn resolve(&self, part: Part, outcome: &mut Outcome) -> Result<(), Failure> {
        let mut parts = vec![part];
        while let Some(part) = parts.pop() {
            self.work.cancel.check()?;
            match self.gather(part)? {
                Some(contest) => {
                    if contest.has_losers() {
                        self.check_winners(part, |key| contest.best_order(key))?;
                    }
                    let (keys, losing) = contest.finish();
                    outcome.keys.add(&keys);
                    outcome.write(self, losing)?;
                }
                None if part.of < MOST_PARTS => parts.extend(part.halves()),
                None => heavy::resolve(self, part, outcome)?,
            }
        }
        Ok(())
    }

    /// Fails if a row of `part` loses only because strings are compared as strings. `best` gives the order of a key's winner.
    ///
    /// Each row meets the final winner, so the outcome does not depend on the order in which the rows arrive.
    fn check_winners<'b>(&self, part: Part, best: impl Fn(u128) -> &'b [u8]) -> Result<(), Failure> {
        let Some(strings) = &self.string_order else { return Ok(()) };
        self.each(part, |identity| strings.check(best(identity.key), identity.order))
    }

    /// Narrows the range to the keys that an upsert's source has in `part`.
    fn keep_source_keys(&mut self, part: Part) -> Result<(), Failure> {
        self.source_keys = None;
        let source_files = self.work.plan().source.files.len();
        let mut keys = KeySet::default();
        self.each(part, |identity| {
            if (identity.file as usize) < source_files {
                keys.insert(identity.key);
            }
            Ok(())
        })?;
        self.source_keys = Some(keys);
        Ok(())
    }

    /// Refuses an upsert whose target has one of the source's keys twice: one of those rows would be lost.
    fn check_target_keys(&self, part: Part) -> Result<(), Failure> {
        let (plan, mut keys) = (self.work.plan(), KeySet::default());
        self.each(part, |identity| {
            let Some(position) = (identity.file as usize).checked_sub(plan.source.files.len()) else { return Ok(()) };
            if keys.insert(identity.key) {
                return Ok(());
            }
            // The batch's plan lists the files of a small target only.
            let file = match plan.found_files().get(position) {
                Some(file) => file.location.clone(),
                None => format!("the data file at change.files[{position}] in the plan"),
            };
            let why = format!("row {} of {file} has the key of another row of the table", identity.row + 1);
            let next = "Name a key that is unique in the table, or remove its duplicates; then retry";
            Err(Failure::permanent(Problem::new(Code::CheckFailed, "The upsert", why, next).of(&plan.source.dataset)))
        })
    }

    /// All identities of a part; nothing if they do not fit into memory.
    fn gather(&self, part: Part) -> Result<Option<Contest>, Failure> {
        let memory = self.work.memory();
        let rows = usize::try_from(self.input.rows() / u64::from(part.of)).unwrap_or(usize::MAX);
        // Parts are not quite equal.
        let expected_rows = rows.saturating_add(rows / 64).min(memory / Contest::row_bytes(&self.question));
        let mut contest = Contest::new(&self.question, expected_rows, self.leaves_ties);
        self.input.scan(|identity| {
            if self.has(part, identity.key) {
                contest.add(&identity);
            }
            Ok(contest.fits_into(memory))
        })?;
        if !contest.fits_into(memory) {
            return Ok(None);
        }
        contest.enter_waiting();
        Ok(Some(contest))
    }

    /// Shows the identities of a part, file by file.
    pub(crate) fn each(
        &self,
        part: Part,
        mut take: impl FnMut(Identity<'_>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.input.scan(|identity| {
            if self.has(part, identity.key) {
                take(identity)?;
            }
            Ok(true)
        })
    }

    fn has(&self, part: Part, key: u128) -> bool {
        part.has(key) && self.source_keys.as_ref().is_none_or(|keys| keys.has(key))
    }
}

/// What the rule's own check compares.
#[derive(Debug, Default)]
pub(crate) struct Keys {
    pub(crate) rows: usize,
    /// Different keys of all rows, counted by sorting them alone.
    pub(crate) keys: u64,
    /// Different keys of the rows that win.
    pub(crate) winning_keys: u64,
    pub(crate) winners: usize,
    pub(crate) duplicates: usize,
    /// The winners that are listed as tied, because the next pass may choose another row of their key.
    pub(crate) tied_winners: usize,
}

impl Keys {
    /// Adds those of another part, which has other keys.
    pub(crate) fn add(&mut self, part: &Self) {
        self.rows += part.rows;
        self.keys += part.keys;
        self.winning_keys += part.winning_keys;
        self.winners += part.winners;
        self.duplicates += part.duplicates;
        self.tied_winners += part.tied_winners;
    }

    fn check(&self, work: &Work<'_>, question: &KeyColumns<'_>) -> RuleCheck {
        let rule = question.keyed.or(question.exact).and_then(|position| work.plan().rules.get(position));
        let holds = self.keys == self.winning_keys
            && self.keys == self.winners as u64
            && self.winners + self.duplicates == self.rows;
        RuleCheck {
            rule: rule.map_or_else(String::new, |rule| rule.id.clone()),
            checked: format!(
                "each of {} keys among {} rows has one row that is kept: none twice, none missing",
                self.keys, self.rows
            ),
            holds,
            found: format!(
                "{} rows with {} keys are kept, {} are not",
                self.winners, self.winning_keys, self.duplicates
            ),
        }
    }
}
