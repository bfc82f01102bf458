//! The resolving stage: of the rows of one range of keys, finds the duplicates.
//!
//! In: identities of one range, from all files. Out: one scratch file of duplicate rows, if there are any. Holds: what "the
//! first" means. Not here: leaving rows out (`rows`).
//!
//! Whole rows are taken for equal if their `row128` is: here no row is at hand to compare values with. Among 10^9 rows
//! that no adversary made, two different ones share a hash with a chance of about 10^-21.

use skein_engine_storage::failure::internal;
use skein_model::data_plane::{BatchResult, Failure};
use skein_model::evidence::{BatchEvidence, RuleCheck};
use skein_model::problem::{Code, Problem};

use super::distinct::distinct;
use super::identity::{Identity, KeyColumns};
use super::matching::{KEY_BYTES, KeySet};
use crate::batch::work::Work;
use files::{DuplicatesFile, FoundDuplicates, RangeInput};

mod files;
mod heavy;

/// Memory that an identity takes here beside its order, bytes: two hashes, file, row, writer, where its order ends, its position, the
/// check's copies, the duplicate row.
const IDENTITY_BYTES: usize = 16 + 16 + 4 + 8 + 4 + 8 + 4 + 2 * 16 + 24;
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
    let row_bytes = if matches_keys { IDENTITY_BYTES + KEY_BYTES as usize } else { IDENTITY_BYTES };
    let mut range = Range { work, question, input, source_keys: None };
    let mut outcome = Outcome { keys: Keys::default(), duplicates: DuplicatesFile::new(work)? };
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
    let file = outcome.duplicates.finish(work, number)?;
    check.holds &= file.as_ref().map_or(0, |file| file.rows) == outcome.keys.duplicates as u64;
    Ok(BatchResult {
        follow: work.plan().follow.as_ref().map(|_| Vec::new()),
        files: file.into_iter().collect(),
        evidence: BatchEvidence { rules: vec![check], ..BatchEvidence::default() },
        ..BatchResult::default()
    })
}

/// The identities of a range, and what is asked about them.
pub(crate) struct Range<'a> {
    pub(crate) work: &'a Work<'a>,
    pub(crate) question: KeyColumns<'a>,
    input: RangeInput<'a>,
    /// If present, rows with other keys are passed over: they are of an upsert's target, and stay as they are.
    source_keys: Option<KeySet>,
}

/// What became of a range so far.
pub(crate) struct Outcome {
    pub(crate) keys: Keys,
    duplicates: DuplicatesFile,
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
                Some(identities) => {
                    let sorted = identities.sorted();
                    let mut losing = FoundDuplicates::default();
                    outcome.keys.add(&identities.judge(&self.question, &sorted, &mut losing));
                    drop(identities);
                    outcome.duplicates.write(self.work, losing)?;
                }
                None if part.of < MOST_PARTS => parts.extend(part.halves()),
                None => heavy::resolve(self, part, outcome)?,
            }
        }
        Ok(())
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
            let file = match plan.change.as_ref().and_then(|change| change.files.get(position)) {
                Some(file) => file.location.clone(),
                None => format!("the data file at change.files[{position}] in the plan"),
            };
            let why = format!("row {} of {file} has the key of another row of the table", identity.row + 1);
            let next = "Name a key that is unique in the table, or remove its duplicates; then retry";
            Err(Failure::permanent(Problem::new(Code::CheckFailed, "The upsert", why, next).of(&plan.source.dataset)))
        })
    }

    /// All identities of a part; nothing if they do not fit into memory.
    fn gather(&self, part: Part) -> Result<Option<Gathered>, Failure> {
        let (mut identities, mut fits) = (Gathered::default(), true);
        self.input.scan(|identity| {
            if self.has(part, identity.key) {
                identities.add(identity);
                fits = identities.bytes() <= self.work.memory() && identities.file.len() < u32::MAX as usize;
            }
            Ok(fits)
        })?;
        Ok(fits.then_some(identities))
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

/// All identities of a part.
#[derive(Default)]
struct Gathered {
    row128: Vec<u128>,
    file: Vec<u32>,
    row: Vec<u64>,
    writer: Vec<u32>,
    key: Vec<u128>,
    orders: Vec<u8>,
    order_ends: Vec<usize>,
}

impl Gathered {
    fn add(&mut self, identity: Identity<'_>) {
        self.row128.push(identity.row128);
        self.file.push(identity.file);
        self.row.push(identity.row);
        self.writer.push(identity.writer);
        self.key.push(identity.key);
        self.orders.extend_from_slice(identity.order);
        self.order_ends.push(self.orders.len());
    }

    fn bytes(&self) -> usize {
        self.file.len() * IDENTITY_BYTES + self.orders.len()
    }

    fn order(&self, at: u32) -> &[u8] {
        let at = at as usize;
        let from = if at == 0 { 0 } else { self.order_ends[at - 1] };
        &self.orders[from..self.order_ends[at]]
    }

    /// Positions key by key, in the order of the rule, then of `row128`, file and row.
    fn sorted(&self) -> Vec<u32> {
        // Plain numbers sort fastest: 32 bits of the key that neither ranges nor parts are cut by, then the position.
        let mut entries: Vec<u64> = (0..).zip(&self.key).map(|(at, key)| (*key as u64 >> 32 << 32) | at).collect();
        entries.sort_unstable();
        let mut sorted = Vec::with_capacity(entries.len());
        for alike in entries.chunk_by(|one, other| one >> 32 == other >> 32) {
            let start = sorted.len();
            sorted.extend(alike.iter().map(|entry| *entry as u32));
            sorted[start..].sort_unstable_by(|one, other| {
                let place = |at: u32| (self.row128[at as usize], self.file[at as usize], self.row[at as usize]);
                let by_key = self.key[*one as usize].cmp(&self.key[*other as usize]);
                by_key
                    .then_with(|| self.order(*one).cmp(self.order(*other)))
                    .then_with(|| place(*one).cmp(&place(*other)))
            });
        }
        sorted
    }

    /// Finds the duplicate rows.
    fn judge(&self, question: &KeyColumns<'_>, sorted: &[u32], losing: &mut FoundDuplicates) -> Keys {
        let mut winners = Vec::new();
        let mut reasons: Vec<Option<u32>> = vec![None; sorted.len()];
        let mut before: Option<usize> = None;
        for at in sorted.iter().map(|at| *at as usize) {
            let same_key = before.is_some_and(|before| self.key[before] == self.key[at]);
            // Rows that are equal have the same order, so they stand side by side.
            let is_same_row = || before.is_some_and(|before| self.row128[before] == self.row128[at]);
            let reason = match (question.keyed, question.exact) {
                (_, Some(exact)) if same_key && question.exact_first() && is_same_row() => Some(exact),
                (Some(keyed), _) if same_key => Some(keyed),
                _ => None,
            };
            match reason {
                Some(rule) => reasons[at] = Some(u32::try_from(rule).expect("a plan has few rules")),
                None => winners.push(self.key[at]),
            }
            before = Some(at);
        }
        // Identities come nearly in the order of files and rows, in which the duplicates are written.
        for (at, reason) in reasons.into_iter().enumerate() {
            if let Some(rule) = reason {
                losing.push(self.writer[at], self.file[at], self.row[at], rule as usize);
            }
        }
        Keys {
            rows: self.file.len(),
            keys: distinct(&self.key),
            winning_keys: distinct(&winners),
            winners: winners.len(),
            duplicates: losing.len(),
        }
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
}

impl Keys {
    /// Adds those of another part, which has other keys.
    pub(crate) fn add(&mut self, part: &Self) {
        self.rows += part.rows;
        self.keys += part.keys;
        self.winning_keys += part.winning_keys;
        self.winners += part.winners;
        self.duplicates += part.duplicates;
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
