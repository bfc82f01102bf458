//! Finds the duplicates among identities that fit into memory. Each row meets the best earlier row of its key, and one of them loses.

use std::cmp::Ordering;
use std::ops::Range;

use twox_hash::XxHash3_128;

use super::Keys;
use super::files::{FoundDuplicates, TIED};
use crate::batch::dedup::distinct::distinct;
use crate::batch::dedup::identity::{Identity, KeyColumns, Loser};
use crate::batch::dedup::positions::{FETCHED_TOGETHER, PositionTable};

/// The rule of a row that has not lost.
const NO_RULE: u32 = u32::MAX;
/// Memory of a row: its writer and place, and the check's two copies of its key.
const ROW_BYTES: usize = 24 + 2 * 16;
/// Memory of a key beside its order: its leader, and its share of the table.
const LEADER_BYTES: usize = size_of::<Leader>() + 12;

/// The best row of a key so far.
struct Leader {
    key: u128,
    row128: u128,
    order_start: usize,
    order_length: u32,
    /// Among the rows of the contest.
    position: u32,
}

impl Leader {
    fn order(&self) -> Range<usize> {
        self.order_start..self.order_start + self.order_length as usize
    }
}

/// The leaders under one rule.
struct Leaders {
    rule: u32,
    all: Vec<Leader>,
    /// Positions in `all`.
    table: PositionTable,
    orders: Vec<u8>,
    /// Present if ties stay open: the positions of each row that had the order of its leader, and of that leader.
    /// Such a row is no leader, so it uses the memory that was counted for one.
    ties: Option<Vec<(u32, u32)>>,
}

impl Leaders {
    fn new(rule: usize, rows: usize, leaves_ties: bool) -> Self {
        let rule = u32::try_from(rule).expect("a plan has few rules");
        let ties = leaves_ties.then(Vec::new);
        Self {
            rule,
            all: Vec::with_capacity(rows),
            table: PositionTable::with_capacity(rows),
            orders: Vec::new(),
            ties,
        }
    }

    /// Enters the last of `rows`. Returns the position of the row that loses, unless the key is new.
    #[inline]
    fn enter(&mut self, identity: &Identity<'_>, rows: &[(u32, Loser)]) -> Option<usize> {
        let Identity { key, order, row128, file, row, .. } = *identity;
        let position = (rows.len() - 1) as u32;
        let mut entered =
            Leader { key, row128, order_start: self.orders.len(), order_length: order.len() as u32, position };
        let Some(known) = self.find_or_reserve(key) else {
            self.orders.extend_from_slice(order);
            self.all.push(entered);
            return None;
        };
        let leader = &mut self.all[known];
        let ranking = order.cmp(&self.orders[leader.order()]).then_with(|| {
            if let Some(ties) = &mut self.ties {
                ties.push((position, leader.position));
                return Ordering::Equal;
            }
            let (_, other) = rows[leader.position as usize];
            (row128, file, row).cmp(&(leader.row128, other.file, other.row))
        });
        if ranking.is_ge() {
            return Some(position as usize);
        }
        if entered.order_length <= leader.order_length {
            entered.order_start = leader.order_start;
            self.orders[entered.order()].copy_from_slice(order);
        } else {
            self.orders.extend_from_slice(order);
        }
        Some(std::mem::replace(leader, entered).position as usize)
    }

    /// The position of the key's leader. If there is none, the caller must push it.
    #[inline]
    fn find_or_reserve(&mut self, key: u128) -> Option<usize> {
        // Rows of one key often follow each other.
        if self.all.last().is_some_and(|last| last.key == key) {
            return Some(self.all.len() - 1);
        }
        self.table.find_or_append(key, |leader| self.all[leader].key)
    }
}

/// The rule against exact duplicates, if it comes before a rule with a key.
fn earlier_rule(question: &KeyColumns<'_>) -> Option<usize> {
    if question.keyed.is_some() && question.exact_first() { question.exact } else { None }
}

/// The rows of a part. Of each key, the first in the rule's order wins; then `row128`, file and row decide.
pub(super) struct Contest {
    /// Each with its writing batch, in the order of their arrival. That is nearly the one in which duplicates are written.
    rows: Vec<(u32, Loser)>,
    by_key: Leaders,
    /// The first of equal rows, for an [`earlier_rule`].
    by_row: Option<Leaders>,
    /// For the check, which does not rely on the table. A key that repeats the one before is left out.
    keys: Vec<u128>,
    /// Rows that are not entered yet, each with the place of its order in `waiting_orders`.
    waiting: Vec<(Identity<'static>, Range<usize>)>,
    waiting_orders: Vec<u8>,
    row_bytes: usize,
}

impl Contest {
    /// The most memory that a row takes beside its order.
    pub(super) fn row_bytes(question: &KeyColumns<'_>) -> usize {
        ROW_BYTES + LEADER_BYTES + earlier_rule(question).map_or(0, |_| LEADER_BYTES)
    }

    /// A contest of about `rows` rows.
    pub(super) fn new(question: &KeyColumns<'_>, rows: usize, leaves_ties: bool) -> Self {
        let rule = question.keyed.or(question.exact).expect("a question has a rule");
        Self {
            rows: Vec::with_capacity(rows),
            by_key: Leaders::new(rule, rows, leaves_ties),
            by_row: earlier_rule(question).map(|rule| Leaders::new(rule, rows, false)),
            keys: Vec::with_capacity(rows),
            waiting: Vec::with_capacity(FETCHED_TOGETHER),
            waiting_orders: Vec::new(),
            row_bytes: Self::row_bytes(question),
        }
    }

    pub(super) fn fits_into(&self, memory: usize) -> bool {
        let rows = self.rows.len() + self.waiting.len();
        let order_bytes = self.by_key.orders.len() + self.waiting_orders.len();
        rows * self.row_bytes + order_bytes <= memory && rows < u32::MAX as usize
    }

    #[inline]
    pub(super) fn add(&mut self, identity: &Identity<'_>) {
        let start = self.waiting_orders.len();
        self.waiting_orders.extend_from_slice(identity.order);
        self.waiting.push((Identity { order: &[], ..*identity }, start..self.waiting_orders.len()));
        if self.waiting.len() == FETCHED_TOGETHER {
            self.enter_waiting();
        }
    }

    /// Enters the rows that were added. [`Self::has_losers`] and [`Self::best_order`] know only entered rows.
    pub(super) fn enter_waiting(&mut self) {
        let mut waiting = std::mem::take(&mut self.waiting);
        let mut orders = std::mem::take(&mut self.waiting_orders);
        for (identity, _) in &waiting {
            self.by_key.table.prefetch(identity.key);
        }
        for (identity, order) in waiting.drain(..) {
            self.enter(&Identity { order: &orders[order], ..identity });
        }
        orders.clear();
        self.waiting = waiting;
        self.waiting_orders = orders;
    }

    #[inline]
    fn enter(&mut self, identity: &Identity<'_>) {
        self.rows.push((identity.writer, Loser { file: identity.file, row: identity.row, rule: NO_RULE }));
        if self.keys.last() != Some(&identity.key) {
            self.keys.push(identity.key);
        }
        if let Some(loser) = self.by_key.enter(identity, &self.rows) {
            self.rows[loser].1.rule = self.by_key.rule;
        }
        let Some(by_row) = &mut self.by_row else { return };
        // In an upsert, `row128` is of other columns than key and order, and does not determine them.
        let whole = [identity.key, XxHash3_128::oneshot(identity.order), identity.row128].map(u128::to_le_bytes);
        let whole = Identity { key: XxHash3_128::oneshot(whole.as_flattened()), order: &[], ..*identity };
        // The later of two equal rows has lost by now, so this only changes the reason.
        if let Some(loser) = by_row.enter(&whole, &self.rows) {
            self.rows[loser].1.rule = by_row.rule;
        }
    }

    pub(super) fn has_losers(&self) -> bool {
        self.by_key.all.len() < self.rows.len()
    }

    /// The order of the best row of a key.
    pub(super) fn best_order(&self, key: u128) -> &[u8] {
        let Leaders { all, table, orders, .. } = &self.by_key;
        let leader = table.find(key, |leader| all[leader].key);
        leader.map_or(&[], |leader| &orders[all[leader].order()])
    }

    pub(super) fn finish(mut self) -> (Keys, FoundDuplicates) {
        self.enter_waiting();
        let Self { mut rows, by_key, mut keys, .. } = self;
        let mut counts = Keys { rows: rows.len(), keys: distinct(&keys), ..Keys::default() };
        let winners = by_key.all.iter().filter(|leader| rows[leader.position as usize].1.rule == NO_RULE);
        keys.clear();
        keys.extend(winners.map(|leader| leader.key));
        counts.winners = keys.len();
        counts.winning_keys = distinct(&keys);
        counts.duplicates = rows.iter().filter(|(_, row)| row.rule != NO_RULE).count();
        for (row, leader) in by_key.ties.unwrap_or_default() {
            let rule = &mut rows[leader as usize].1.rule;
            // A tie does not matter if a later row has beaten both.
            if *rule != by_key.rule {
                counts.tied_winners += usize::from(*rule == NO_RULE);
                *rule = TIED;
                rows[row as usize].1.rule = TIED;
            }
        }
        rows.retain(|(_, row)| row.rule != NO_RULE);
        (counts, FoundDuplicates(rows))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use skein_model::random::Random;

    use super::*;

    #[test]
    fn the_same_rows_lose_by_the_same_rules_as_in_a_sorted_list() {
        let orders: [&[u8]; 5] = [b"", b"aaaa", b"ab", b"b", b"bbbbbb"];
        let mut random = Random(1);
        for _ in 0..300 {
            let (keyed, exact) =
                random.pick(&[(Some(1), None), (Some(1), Some(0)), (Some(1), Some(2)), (None, Some(0))]);
            let question = KeyColumns { key: Some(&[]), order: &[], keyed, exact, is_upsert: false };
            let mut contest = Contest::new(&question, random.place(50), false);
            let mut sorted = Vec::new();
            let keys = 1 + random.below(40);
            for row in 0..random.below(200) {
                let key = XxHash3_128::oneshot(&random.below(keys).to_le_bytes());
                let order = if keyed.is_some() { random.pick(&orders) } else { orders[0] };
                let row128 = if keyed.is_some() { u128::from(random.below(3)) } else { key };
                let file = random.below(3) as u32;
                contest.add(&Identity { key, order, row128, file, row, writer: file });
                sorted.push(((key, order, row128), file, row));
            }
            sorted.sort_unstable();
            let mut expected = BTreeSet::new();
            for ((before, ..), (values, file, row)) in sorted.iter().zip(sorted.iter().skip(1)) {
                if before.0 == values.0 {
                    expected.insert((*file, *row, if exact == Some(0) && before == values { 0 } else { 1 }));
                }
            }
            let (counts, FoundDuplicates(found)) = contest.finish();
            assert_eq!(BTreeSet::from_iter(found.iter().map(|(writer, one)| (*writer, one.row, one.rule))), expected);
            let kept = (sorted.len() - expected.len()) as u64;
            assert_eq!([counts.keys, counts.winning_keys, counts.winners as u64], [kept; 3]);
        }
    }
}
