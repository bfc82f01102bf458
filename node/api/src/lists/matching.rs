//! Which migrations a filter means.
//!
//! In: a filter, a caller's rights, the shared rows. Out: for each row, which conditions it fails: one that fails a single one is counted
//! beside that condition's other values (`counting`). What follows from a policy alone is looked at once a policy.

use std::collections::BTreeSet;

use skein_ledger::access::Rights;
use skein_ledger::{Phase, State};
use skein_model::ids::{MigrationId, NodeId, PolicyName};
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{FacetName, Filter, ListState, MAX_WORDS, split_values};
use skein_protocol::search::Search;
use skein_protocol::stage::TableStage;

use super::roster::{Family, Row, Rows};
use crate::error::ApiError;
use crate::request::paging;
use crate::request::visibility::awaits;

/// Conditions that a row fails, a bit for each facet.
pub(crate) type Fails = u32;

/// The bit of a facet. Labels have one for each key that is asked for, from this on.
pub(crate) const fn bit(facet: FacetName) -> Fails {
    1 << facet as u32
}

/// The first label's bit: after those of the other facets.
const FIRST_LABEL: u32 = 16;
/// Keys of labels in one filter.
const MAX_LABEL_KEYS: usize = 14;
/// It is nothing that the caller asks for or sees.
pub(crate) const OUT: Fails = 1 << 31;

/// The conditions of a filter, understood.
#[derive(Debug, Clone)]
pub(crate) struct Conditions {
    pub(crate) asked: Filter,
    states: BTreeSet<ListState>,
    stages: BTreeSet<TableStage>,
    phases: BTreeSet<Phase>,
    codes: BTreeSet<Code>,
    owners: BTreeSet<NodeId>,
    teams: BTreeSet<String>,
    policies: Vec<PolicyName>,
    strategies: BTreeSet<String>,
    connections: BTreeSet<String>,
    /// Keys with the values that are asked for.
    pub(crate) labels: Vec<(String, Vec<String>)>,
    words: Vec<Search>,
    superseded: bool,
    only_consumers_moved: bool,
    only_unmoved_writers: bool,
    /// Whose migrations the caller sees.
    rights: Rights,
}

impl Conditions {
    pub(crate) fn new(filter: &Filter, rights: &Rights) -> Result<Self, ApiError> {
        let given = |facet| filter.of(facet).map(split_values).unwrap_or_default();
        let mut labels: Vec<(String, Vec<String>)> = Vec::new();
        for (key, value) in paging::labels(filter.label.as_deref())? {
            match labels.iter_mut().find(|(known, _)| *known == key) {
                Some((_, values)) => values.push(value),
                None => labels.push((key, vec![value])),
            }
        }
        if labels.len() > MAX_LABEL_KEYS {
            let why = format!("it names {} keys", labels.len());
            return Err(paging::wrong("label", why, &format!("name {MAX_LABEL_KEYS} at most")));
        }
        let words = Search::words(filter.text.as_deref());
        if words.len() > MAX_WORDS {
            let why = format!("it has {} words", words.len());
            return Err(paging::wrong("text", why, &format!("look for {MAX_WORDS} at most")));
        }
        let consumers = filter.consumers.as_deref().map(split_values).unwrap_or_default();
        let consumers = known("consumers", consumers, &["moved", "writers"], |word| word)?;
        Ok(Self {
            asked: filter.clone(),
            states: known("state", given(FacetName::State), &ListState::ALL, ListState::as_str)?,
            stages: known("stage", given(FacetName::Stage), &TableStage::ALL, TableStage::as_str)?,
            phases: known("phase", given(FacetName::Phase), &Phase::ALL, Phase::as_str)?,
            codes: known("code", given(FacetName::Code), Code::ALL, Code::as_str)?,
            owners: given(FacetName::Owner).iter().map(|text| owner(text)).collect::<Result<_, _>>()?,
            teams: given(FacetName::Team).into_iter().collect(),
            policies: given(FacetName::Policy).into_iter().map(PolicyName).collect(),
            strategies: given(FacetName::Strategy).into_iter().collect(),
            connections: given(FacetName::Connection).into_iter().collect(),
            labels,
            words,
            superseded: filter.superseded.unwrap_or(false),
            only_consumers_moved: consumers.contains(&"moved"),
            only_unmoved_writers: consumers.contains(&"writers"),
            rights: rights.clone(),
        })
    }

    /// Whether nothing but one policy or all are asked for; and which.
    pub(crate) fn plain(&self) -> Option<Option<&PolicyName>> {
        let Self { asked: _, states, phases, codes, owners, teams, policies, strategies, connections, .. } = self;
        let plain = self.rights.teams.is_none()
            && (states.is_empty() && phases.is_empty() && codes.is_empty() && owners.is_empty())
            && (teams.is_empty() && strategies.is_empty() && connections.is_empty())
            && (self.stages.is_empty() && self.labels.is_empty() && self.words.is_empty() && !self.superseded)
            && (!self.only_consumers_moved && !self.only_unmoved_writers);
        match policies.as_slice() {
            [] if plain => Some(None),
            [policy] if plain => Some(Some(policy)),
            _ => None,
        }
    }

    /// What the migrations of a family fail.
    fn of_family(&self, family: &Family) -> Fails {
        let mut fails = if self.rights.cover(&family.team) { 0 } else { OUT };
        let mut ask = |bit: Fails, holds: bool| fails |= if holds { 0 } else { bit };
        ask(bit(FacetName::Team), self.teams.is_empty() || self.teams.contains(&family.team));
        ask(bit(FacetName::Policy), self.policies.is_empty() || self.policies.contains(&family.policy));
        let connected = family.connections.iter().any(|connection| self.connections.contains(&connection.0));
        ask(bit(FacetName::Connection), self.connections.is_empty() || connected);
        for (number, (key, values)) in self.labels.iter().enumerate() {
            let has = family.labels.iter().any(|(known, value)| known == key && values.contains(value));
            ask(1 << (FIRST_LABEL as usize + number), has);
        }
        fails
    }

    /// The bit of a label's key, if the filter names it.
    pub(crate) fn label_bit(&self, key: &str) -> Fails {
        let place = self.labels.iter().position(|(known, _)| known == key);
        place.map_or(0, |number| 1 << (FIRST_LABEL as usize + number))
    }

    /// The conditions in a form that is quick to compare with many rows.
    pub(crate) fn over<'a>(&'a self, rows: &'a Rows, state: &'a State) -> Matcher<'a> {
        let families: Vec<Fails> = rows.families.iter().map(|family| self.of_family(family)).collect();
        let in_family = |word: &Search| rows.families.iter().map(|family| word.finds_lowercase(&family.text)).collect();
        let in_code = |word: &Search| Code::ALL.iter().map(|code| word.finds(code.as_str())).collect();
        let words =
            self.words.iter().map(|word| Word { search: word, in_family: in_family(word), in_code: in_code(word) });
        Matcher {
            conditions: self,
            rows,
            state,
            families,
            awaiting: state
                .in_phase(Phase::Approval)
                .filter(|one| awaits(&self.rights, one))
                .map(|one| one.id)
                .collect(),
            words: words.collect(),
            lowered: String::new(),
        }
    }
}

/// One word of a search, and where it is without looking at any migration.
struct Word<'a> {
    search: &'a Search,
    in_family: Vec<bool>,
    in_code: Vec<bool>,
}

/// Conditions over some rows.
pub(crate) struct Matcher<'a> {
    conditions: &'a Conditions,
    rows: &'a Rows,
    state: &'a State,
    /// What each family fails.
    pub(crate) families: Vec<Fails>,
    /// The plans that wait for the caller's teams, whose policies may be of other teams.
    awaiting: BTreeSet<MigrationId>,
    words: Vec<Word<'a>>,
    /// Room for a problem's text in lower case.
    lowered: String,
}

impl Matcher<'_> {
    /// What the row at `place` fails; none: it matches.
    pub(crate) fn fails(&mut self, place: usize, row: &Row) -> Fails {
        let conditions = self.conditions;
        let mut fails = self.families[row.family as usize];
        if self.awaiting.contains(&row.id) {
            fails &= !OUT;
        }
        let strategy = row.strategy.and_then(|place| self.rows.strategies.get(usize::from(place)));
        fails |= unmet(FacetName::State, &conditions.states, Some(&row.state))
            | unmet(FacetName::Phase, &conditions.phases, Some(&row.phase))
            | unmet(FacetName::Stage, &conditions.stages, row.stage.as_ref())
            | unmet(FacetName::Code, &conditions.codes, row.code.as_ref())
            | unmet(FacetName::Strategy, &conditions.strategies, strategy)
            | unmet(FacetName::Owner, &conditions.owners, self.rows.nodes.get(usize::from(row.node)));
        let out = row.superseded && !conditions.superseded
            || conditions.only_consumers_moved && !row.have_consumers_moved
            || conditions.only_unmoved_writers && !row.has_unmoved_writers
            || !self.words.is_empty() && !self.has_words(place, row);
        if out { OUT } else { fails }
    }

    /// Whether every word is somewhere in what is known of a migration.
    fn has_words(&mut self, place: usize, row: &Row) -> bool {
        let text = self.rows.text(place);
        self.lowered.clear();
        for word in &self.words {
            if word.in_family[row.family as usize]
                || row.code.is_some_and(|code| word.in_code[code as usize])
                || word.search.finds_lowercase(text)
            {
                continue;
            }
            if row.code.is_none() {
                return false;
            }
            if self.lowered.is_empty()
                && let Some(problem) = self.state.migration(row.id).and_then(|migration| migration.problem.as_deref())
            {
                lower(problem, &mut self.lowered);
            }
            if !word.search.finds_lowercase(&self.lowered) {
                return false;
            }
        }
        true
    }
}

/// What a problem says, in lower case.
fn lower(problem: &Problem, text: &mut String) {
    for part in [&problem.what, &problem.why, &problem.next] {
        // Nearly all of it is ASCII, and that is quick.
        match part.is_ascii() {
            true => {
                let start = text.len();
                text.push_str(part);
                text[start..].make_ascii_lowercase();
            }
            false => text.push_str(&part.to_lowercase()),
        }
        text.push('\n');
    }
}

/// The values of a condition that has a closed list of them.
fn known<T: Copy + Ord>(
    what: &str,
    given: Vec<String>,
    all: &[T],
    name: fn(T) -> &'static str,
) -> Result<BTreeSet<T>, ApiError> {
    let find = |text: &String| {
        let found = all.iter().copied().find(|one| name(*one).eq_ignore_ascii_case(text));
        found.ok_or_else(|| {
            let next = match all.len() {
                0..20 => format!("write one of {}", all.iter().map(|one| name(*one)).collect::<Vec<_>>().join(", ")),
                _ => "`skein docs errors` lists them".to_owned(),
            };
            paging::wrong(what, format!("{text:?} is not a valid {what}"), &next)
        })
    };
    given.iter().map(find).collect()
}

/// The facet's bit, unless the filter asks nothing of the facet, or asks for the row's value.
fn unmet<T: Ord>(facet: FacetName, asked: &BTreeSet<T>, value: Option<&T>) -> Fails {
    if asked.is_empty() || value.is_some_and(|value| asked.contains(value)) { 0 } else { bit(facet) }
}

fn owner(text: &str) -> Result<NodeId, ApiError> {
    let number = text.parse().map(NodeId);
    number.map_err(|_| paging::wrong("owner", format!("{text:?} is not a node's number"), "see `skein node list`"))
}
