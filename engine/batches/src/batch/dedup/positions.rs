//! A hash table of positions in a list that the caller keeps.
//!
//! The table is larger than a processor's cache. A slot therefore holds a position together with 32 bits of its key's hash, so that a
//! new key costs one cache miss, and [`PositionTable::prefetch`] lets the misses of several keys overlap.

use std::hint::black_box;

/// Keys that are prefetched before any of them is entered.
pub(super) const FETCHED_TOGETHER: usize = 64;

#[derive(Debug, Clone, Copy)]
struct Slot {
    hash: u32,
    position: u32,
}

const EMPTY: Slot = Slot { hash: 0, position: u32::MAX };

/// Uses linear probing, and is at most three quarters full.
#[derive(Debug)]
pub(super) struct PositionTable {
    slots: Vec<Slot>,
    /// The number of keys, which is the position of the next one.
    length: usize,
    capacity: usize,
}

fn slots_for(keys: usize) -> usize {
    keys.saturating_add(keys / 3).saturating_add(1)
}

/// Ranges are cut by the highest bits of a key, and parts by the lowest.
fn hash_of(key: u128) -> u32 {
    (key >> 32) as u32
}

impl PositionTable {
    pub(super) fn with_capacity(keys: usize) -> Self {
        Self { slots: vec![EMPTY; slots_for(keys)], length: 0, capacity: keys }
    }

    /// The memory of a table with this capacity.
    pub(super) fn bytes_for(keys: usize) -> usize {
        slots_for(keys).saturating_mul(size_of::<Slot>())
    }

    #[inline]
    pub(super) fn prefetch(&self, key: u128) {
        black_box(self.slots[self.first_slot(hash_of(key))].position);
    }

    /// The position of `key`. `key_at` reads the caller's list.
    pub(super) fn find(&self, key: u128, key_at: impl Fn(usize) -> u128) -> Option<usize> {
        let position = self.slots[self.probe(hash_of(key), |position| key_at(position) == key)].position;
        (position != EMPTY.position).then_some(position as usize)
    }

    /// The position of `key`. If it is new, the caller must append it to its list.
    #[inline]
    pub(super) fn find_or_append(&mut self, key: u128, key_at: impl Fn(usize) -> u128) -> Option<usize> {
        let hash = hash_of(key);
        let slot = self.probe(hash, |position| key_at(position) == key);
        if self.slots[slot].position != EMPTY.position {
            return Some(self.slots[slot].position as usize);
        }
        let position = u32::try_from(self.length).expect("a batch has fewer than 2^32 rows: the plan cuts long before");
        self.slots[slot] = Slot { hash, position };
        self.length += 1;
        if self.length > self.capacity {
            self.grow();
        }
        None
    }

    fn first_slot(&self, hash: u32) -> usize {
        ((u128::from(hash) * self.slots.len() as u128) >> u32::BITS) as usize
    }

    /// The slot that has the key, or the empty one that it belongs in.
    #[inline]
    fn probe(&self, hash: u32, has_key: impl Fn(usize) -> bool) -> usize {
        let mut at = self.first_slot(hash);
        loop {
            let slot = self.slots[at];
            if slot.position == EMPTY.position || (slot.hash == hash && has_key(slot.position as usize)) {
                return at;
            }
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
    }

    #[cold]
    fn grow(&mut self) {
        let mut larger = Self { length: self.length, ..Self::with_capacity(self.length * 2) };
        for slot in self.slots.iter().filter(|slot| slot.position != EMPTY.position) {
            let at = larger.probe(slot.hash, |_| false);
            larger.slots[at] = *slot;
        }
        *self = larger;
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    #[test]
    fn positions_are_those_of_a_list_also_when_hashes_collide_and_the_table_grows() {
        let mut random = Random(5);
        for capacity in [0, 1, 2, 3, 40, 1000] {
            let mut table = PositionTable::with_capacity(capacity);
            let mut keys: Vec<u128> = Vec::new();
            for _ in 0..1500 {
                // The highest hash begins at the last slot, so its keys wrap around.
                let hash = u32::MAX - random.below(60) as u32 * (u32::MAX / 59);
                let key = (u128::from(hash) << 32) | u128::from(random.below(8));
                let expected = keys.iter().position(|known| *known == key);
                assert_eq!(table.find(key, |position| keys[position]), expected);
                assert_eq!(table.find_or_append(key, |position| keys[position]), expected);
                if expected.is_none() {
                    keys.push(key);
                }
            }
        }
    }
}
