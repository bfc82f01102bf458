//! Lists of migrations: filters, order, pages, counts.
//!
//! In: the state, a filter. Out: a page, counts of what there is beside it. Where a filter, an order or counts are wanted, the shared
//! rows (`roster`) are looked through once, and only a page of them is sorted; plain lists are `merging`.

use std::sync::LazyLock;

use skein_ledger::access::Rights;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_protocol::api::{Facets, Filter, Page, Sort, SortKey};
use skein_protocol::judgement::{Judge, Judgement};

use super::counting::Counts;
use super::matching::Conditions;
use super::merging::{self, key};
use super::roster::{Row, Rows};
use crate::Api;
use crate::error::ApiError;
use crate::request::paging;

/// A filter that was understood.
#[derive(Debug)]
pub struct Wanted {
    conditions: Conditions,
    sort: Sort,
    limit: usize,
    pub after: Option<After>,
}

/// The last migration of the previous page, and by what it was sorted there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct After {
    sort: Sort,
    value: u64,
    id: MigrationId,
}

/// What becomes of the conditions when they meet the rows: those that match, in the list's order as far as it is needed.
struct Found<'a> {
    state: &'a State,
    rows: &'a Rows,
    counts: Counts,
    matching: Vec<Place>,
}

/// A place in an order: the value that is sorted by, the place by dataset, and the row.
type Place = (u64, u32, usize);

impl Wanted {
    pub fn new(filter: Filter, rights: &Rights) -> Result<Self, ApiError> {
        let order = || {
            let known = SortKey::ALL.map(SortKey::as_str).join(", ");
            paging::wrong(
                "sort",
                "it is not a sort order".to_owned(),
                &format!("write one of {known}; a leading - sorts in descending order"),
            )
        };
        let sort = filter.sort.as_deref().filter(|sort| !sort.is_empty());
        Ok(Self {
            conditions: Conditions::new(&filter, rights)?,
            sort: sort.map_or(Ok(Sort::default()), |sort| sort.parse().map_err(|_| order()))?,
            limit: paging::limit(filter.limit)?,
            after: paging::place(filter.cursor.as_deref(), After::read)?,
        })
    }

    /// The page that is wanted, each item in the form that `row` gives it.
    pub(crate) fn page<R>(&self, api: &Api, row: impl Fn(&Judgement<'_>) -> R) -> Result<Page<R>, ApiError> {
        api.core.ledger.read_at(|index, state| match self.conditions.plain() {
            // Nothing but a policy is asked for: then no migration need be looked at that is not shown.
            Some(policy) if self.sort == Sort::default() => {
                let after = self.after.map(|after| self.migration(state, after)).transpose()?;
                let mut page = merging::after(state, policy, after.map(key), self.limit.saturating_add(1));
                let more = page.len() > self.limit;
                page.truncate(self.limit);
                let next = page.last().filter(|_| more).map(|last| After { sort: self.sort, value: 0, id: last.id });
                let judge = Judge::new(state, api.core.now());
                let items = page.into_iter().map(|migration| row(&judge.table(migration))).collect();
                Ok(Page { items, total: merging::count(state, policy), next: next.map(After::cursor) })
            }
            _ => self.look(&api.roster.at(index, state, api.core.now()), state).page(self, api.core.now(), row),
        })
    }

    /// The same, with counts of all that there is.
    pub fn page_with_facets<R>(
        &self,
        api: &Api,
        row: impl Fn(&Judgement<'_>) -> R,
    ) -> Result<(Page<R>, Facets), ApiError> {
        api.core.ledger.read_at(|index, state| {
            let rows = api.roster.at(index, state, api.core.now());
            let found = self.look(&rows, state);
            let facets = found.counts.facets(&rows, &self.conditions);
            Ok((found.page(self, api.core.now(), row)?, facets))
        })
    }

    /// The counts alone.
    pub(crate) fn facets(&self, api: &Api) -> Facets {
        api.core.ledger.read_at(|index, state| {
            let rows = api.roster.at(index, state, api.core.now());
            self.conditions.count(&rows, state, |_, _| ()).facets(&rows, &self.conditions)
        })
    }

    /// Everything that is wanted, on all pages, in order.
    pub(crate) fn all(&self, api: &Api) -> Vec<MigrationId> {
        api.core.ledger.read_at(|index, state| {
            let rows = api.roster.at(index, state, api.core.now());
            let mut found = self.look(&rows, state);
            found.matching.sort_unstable();
            found.matching.iter().map(|(_, _, row)| rows.rows[*row].id).collect()
        })
    }

    fn migration<'a>(&self, state: &'a State, after: After) -> Result<&'a Migration, ApiError> {
        let found = state.migration(after.id).filter(|_| after.sort == self.sort);
        found.ok_or_else(paging::foreign)
    }

    fn look<'a>(&self, rows: &'a Rows, state: &'a State) -> Found<'a> {
        let mut matching = Vec::new();
        let counts = self.conditions.count(rows, state, |place, row| {
            matching.push((value(rows, row, self.sort), row.by_dataset, place));
        });
        Found { state, rows, counts, matching }
    }
}

impl Found<'_> {
    fn page<R>(mut self, wanted: &Wanted, time: u64, row: impl Fn(&Judgement<'_>) -> R) -> Result<Page<R>, ApiError> {
        let total = self.matching.len() as u64;
        if let Some(after) = wanted.after {
            let last = self.rows.row(after.id).filter(|_| after.sort == wanted.sort).ok_or_else(paging::foreign)?;
            // What never changes is read again: it is a place, and places move when others come in between.
            let now = if is_fixed(wanted.sort.key) { value(self.rows, last, wanted.sort) } else { after.value };
            self.matching.retain(|(value, by_dataset, _)| (*value, *by_dataset) > (now, last.by_dataset));
        }
        let more = self.matching.len() > wanted.limit;
        if more {
            self.matching.select_nth_unstable(wanted.limit);
            self.matching.truncate(wanted.limit);
        }
        self.matching.sort_unstable();
        let id = |place: &Place| self.rows.rows[place.2].id;
        let next = self.matching.last().filter(|_| more);
        let next = next.map(|last| After { sort: wanted.sort, value: last.0, id: id(last) }.cursor());
        let items = self.matching.iter().filter_map(|place| self.state.migration(id(place)));
        let judge = Judge::new(self.state, time);
        Ok(Page { items: items.map(|migration| row(&judge.table(migration))).collect(), total, next })
    }
}

/// Whether a migration has the same value for ever.
fn is_fixed(key: SortKey) -> bool {
    matches!(key, SortKey::Dataset | SortKey::Target | SortKey::Policy | SortKey::Team)
}

/// The place of each code in the order of their names.
static CODES_BY_NAME: LazyLock<Vec<u64>> = LazyLock::new(|| {
    let before = |code: &Code| Code::ALL.iter().filter(|other| other.as_str() < code.as_str()).count() as u64;
    Code::ALL.iter().map(before).collect()
});

/// The first letters of a word as a number: enough to put the few strategies in order.
fn first(word: &str) -> u64 {
    let mut letters = [0; 7];
    letters.iter_mut().zip(word.bytes()).for_each(|(letter, byte)| *letter = byte);
    letters.iter().fold(0, |number, letter| number << 8 | u64::from(*letter))
}

/// By what a row is sorted, as a number: the least comes first, and what a row does not have comes last in either direction.
fn value(rows: &Rows, row: &Row, sort: Sort) -> u64 {
    let family = &rows.families[row.family as usize];
    let value = match sort.key {
        SortKey::Dataset => Some(u64::from(row.by_dataset)),
        SortKey::Target => Some(u64::from(row.by_target)),
        SortKey::Policy => Some(u64::from(family.policy_place)),
        SortKey::Team => Some(u64::from(family.team_place)),
        SortKey::Phase => Some(row.phase as u64),
        SortKey::Code => row.code.map(|code| CODES_BY_NAME[code as usize]),
        SortKey::Strategy => {
            row.strategy.and_then(|place| rows.strategies.get(usize::from(place))).map(|name| first(name))
        }
        SortKey::Progress => row.progress.map(u64::from),
        SortKey::Rows => row.rows,
        SortKey::Size => Some(row.bytes).filter(|bytes| *bytes > 0),
        SortKey::Owner => rows.nodes.get(usize::from(row.node)).map(|node| node.0),
        SortKey::Changed => Some(row.changed_at),
    };
    match value {
        None => u64::MAX,
        Some(value) if sort.descending => (u64::MAX - 1).saturating_sub(value),
        Some(value) => value.min(u64::MAX - 1),
    }
}

impl After {
    fn cursor(self) -> String {
        paging::cursor(&format!("{} {} {}", self.sort, self.value, self.id))
    }

    fn read(plain: &str) -> Option<Self> {
        let mut parts = plain.split(' ');
        let (sort, value, id) = (parts.next()?, parts.next()?, parts.next()?);
        Some(Self { sort: sort.parse().ok()?, value: value.parse().ok()?, id: id.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::Generation;

    use super::*;

    #[test]
    fn a_cursor_is_read_as_it_is_written() {
        let id = MigrationId::derive(&"p".into(), Generation(1), &"a.b".parse().unwrap());
        let after = After { sort: "-size".parse().unwrap(), value: 7, id };
        assert_eq!(paging::place(Some(&after.cursor()), After::read).unwrap(), Some(after));
        for wrong in ["", "zz", "61", &paging::cursor("size x y")] {
            assert!(paging::place(Some(wrong), After::read).is_err(), "{wrong}");
        }
    }
}
