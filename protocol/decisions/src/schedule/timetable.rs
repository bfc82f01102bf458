//! A queue of migrations, ordered by a time that each of them has.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::MigrationId;

/// At most one time for each migration, in milliseconds since 1970.
#[derive(Debug, Default)]
pub struct Timetable {
    times: BTreeMap<MigrationId, u64>,
    in_order: BTreeSet<(u64, MigrationId)>,
}

impl Timetable {
    /// Sets or removes a migration's time.
    pub fn set(&mut self, id: MigrationId, time: Option<u64>) {
        if let Some(before) = self.times.remove(&id) {
            self.in_order.remove(&(before, id));
        }
        if let Some(time) = time {
            self.times.insert(id, time);
            self.in_order.insert((time, id));
        }
    }

    /// The earliest time, and its migration.
    pub fn first(&self) -> Option<(u64, MigrationId)> {
        self.in_order.first().copied()
    }

    /// The migrations whose time has come, the earliest first.
    pub fn due(&self, now: u64) -> impl Iterator<Item = MigrationId> {
        self.in_order.iter().take_while(move |(time, _)| *time <= now).map(|(_, id)| *id)
    }

    /// Removes the earliest migration, if its time has come.
    pub fn pop_due(&mut self, now: u64) -> Option<MigrationId> {
        let id = self.due(now).next()?;
        self.set(id, None);
        Some(id)
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, TableName};

    use super::*;

    #[test]
    fn migrations_are_due_in_the_order_of_their_last_times() {
        let [a, b, c, d] = ["a", "b", "c", "d"]
            .map(|name| MigrationId::derive(&"p".into(), Generation(1), &TableName::new("d", name)));
        let mut timetable = Timetable::default();
        for (id, time) in [(a, Some(1)), (b, Some(2)), (c, Some(3)), (d, Some(9)), (a, Some(5)), (b, None)] {
            timetable.set(id, time);
        }
        let due: Vec<_> = std::iter::from_fn(|| timetable.pop_due(5)).collect();
        assert_eq!(due, [c, a]);
        assert_eq!(timetable.first(), Some((9, d)));
    }
}
