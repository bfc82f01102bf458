//! Counts beside a list: how many migrations there are of each kind.
//!
//! In: rows with the conditions that they fail. Out: facets. A facet is counted as if nothing were asked of it, so that people see what
//! another value would give; what follows from a policy is counted once a policy and summed at the end.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::{Phase, State};
use skein_model::problem::Code;
use skein_protocol::api::{Facet, FacetName, FacetValue, Facets, ListState, MAX_FACET_VALUES, split_values};
use skein_protocol::stage::TableStage;

use super::matching::{Conditions, Fails, OUT, bit};
use super::roster::{Family, Row, Rows};

/// Conditions that a policy decides alone.
const OF_FAMILY: Fails = !(bit(FacetName::State)
    | bit(FacetName::Stage)
    | bit(FacetName::Phase)
    | bit(FacetName::Code)
    | bit(FacetName::Strategy)
    | bit(FacetName::Owner)
    | OUT);
/// A phase is a part of a state: states are counted as if nothing were asked of phases either.
const STATE: Fails = bit(FacetName::State) | bit(FacetName::Phase);

/// Counts over all rows.
pub(crate) struct Counts {
    total: u64,
    abandoned: u64,
    /// Migrations of each family that match, and those that fail nothing but one condition of their family.
    families: Vec<(u64, u64)>,
    /// What each family fails.
    fails: Vec<Fails>,
    states: [u64; ListState::ALL.len()],
    phases: [u64; Phase::ALL.len()],
    stages: [u64; TableStage::ALL.len()],
    codes: Vec<u64>,
    nodes: Vec<u64>,
    strategies: Vec<u64>,
}

impl Conditions {
    /// Looks at every row once; `take` gets those that match.
    pub(crate) fn count(&self, rows: &Rows, state: &State, mut take: impl FnMut(usize, &Row)) -> Counts {
        let mut matcher = self.over(rows, state);
        let mut counts = Counts {
            total: 0,
            abandoned: 0,
            families: vec![(0, 0); rows.families.len()],
            fails: matcher.families.clone(),
            states: Default::default(),
            phases: Default::default(),
            stages: Default::default(),
            codes: vec![0; Code::ALL.len()],
            nodes: vec![0; rows.nodes.len()],
            strategies: vec![0; rows.strategies.len()],
        };
        for (place, row) in rows.rows.iter().enumerate() {
            let fails = matcher.fails(place, row);
            if fails == 0 {
                take(place, row);
            }
            counts.add(fails, row);
        }
        counts
    }
}

impl Counts {
    fn add(&mut self, fails: Fails, row: &Row) {
        if fails & !STATE == 0 {
            self.states[row.state as usize] += 1;
            self.abandoned += u64::from(row.phase.is_abandoned());
        }
        let family = &mut self.families[row.family as usize];
        match fails.count_ones() {
            0 => {
                self.total += 1;
                family.0 += 1;
            }
            1 if fails & OF_FAMILY != 0 => family.1 += 1,
            1 => {}
            _ => return,
        }
        let but = |facet| fails & !bit(facet) == 0;
        if but(FacetName::Phase) {
            self.phases[row.phase as usize] += 1;
        }
        if but(FacetName::Stage)
            && let Some(stage) = row.stage
        {
            self.stages[stage as usize] += 1;
        }
        if but(FacetName::Code)
            && let Some(code) = row.code
        {
            self.codes[code as usize] += 1;
        }
        if but(FacetName::Strategy)
            && let Some(strategy) = row.strategy
        {
            self.strategies[usize::from(strategy)] += 1;
        }
        if but(FacetName::Owner)
            && let Some(node) = self.nodes.get_mut(usize::from(row.node))
        {
            *node += 1;
        }
    }

    /// The counts by name. What is asked for is in them, even if there is none.
    pub(crate) fn facets(&self, rows: &Rows, conditions: &Conditions) -> Facets {
        let states = named(ListState::ALL.map(ListState::as_str), &self.states);
        let phases = named(Phase::ALL.map(Phase::as_str), &self.phases);
        let stages = named(TableStage::ALL.map(TableStage::as_str), &self.stages);
        let codes = named(Code::ALL.iter().copied().map(Code::as_str), &self.codes);
        let teams = self.of_families(rows, |family| vec![(family.team.clone(), bit(FacetName::Team))]);
        let policies = self.of_families(rows, |family| vec![(family.policy.0.clone(), bit(FacetName::Policy))]);
        let connections = self.of_families(rows, |family| {
            let distinct = BTreeSet::from_iter(&family.connections);
            distinct.into_iter().map(|name| (name.0.clone(), bit(FacetName::Connection))).collect()
        });
        let labels = self.of_families(rows, |family| {
            family.labels.iter().map(|(key, value)| (format!("{key}={value}"), conditions.label_bit(key))).collect()
        });
        let all = [
            (FacetName::State, states),
            (FacetName::Stage, stages),
            (FacetName::Phase, phases),
            (FacetName::Team, teams),
            (FacetName::Policy, policies),
            (FacetName::Label, labels),
            (FacetName::Code, codes),
            (FacetName::Strategy, named(&rows.strategies, &self.strategies)),
            (FacetName::Connection, connections),
            (FacetName::Owner, named(&rows.nodes, &self.nodes)),
        ];
        let facets = all.into_iter().filter_map(|(name, counts)| facet(name, counts, conditions));
        Facets { total: self.total, abandoned: self.abandoned, facets: facets.collect() }
    }

    /// Counts migrations by the values that their family has. Each value comes with the condition that its count leaves out.
    fn of_families(&self, rows: &Rows, of: impl Fn(&Family) -> Vec<(String, Fails)>) -> Vec<(String, u64)> {
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for (number, family) in rows.families.iter().enumerate() {
            let (matching, nearly) = self.families[number];
            for (value, left_out) in of(family) {
                let count = matching + if left_out != 0 && self.fails[number] == left_out { nearly } else { 0 };
                if count > 0 {
                    *counts.entry(value).or_default() += count;
                }
            }
        }
        counts.into_iter().collect()
    }
}

/// A facet with its greatest values; none where there is nothing to choose.
fn facet(name: FacetName, counts: Vec<(String, u64)>, conditions: &Conditions) -> Option<Facet> {
    let asked = conditions.asked.of(name).map(split_values).unwrap_or_default();
    // Codes may be written in small letters.
    let same = |one: &str, other: &str| one == other || name == FacetName::Code && one.eq_ignore_ascii_case(other);
    let chosen = |value: &str| asked.iter().any(|asked| same(asked, value));
    let is_missing = |value: &&String| !counts.iter().any(|(known, _)| same(known, value));
    let missing: Vec<(String, u64)> = asked.iter().filter(is_missing).map(|value| (value.clone(), 0)).collect();
    let all = counts.into_iter().chain(missing);
    let all = all.map(|(value, count)| FacetValue { chosen: chosen(&value), value, count });
    let mut values: Vec<FacetValue> = all.filter(|value| value.count > 0 || value.chosen).collect();
    if !matches!(name, FacetName::State | FacetName::Stage | FacetName::Phase) {
        values.sort_by_key(|value| std::cmp::Reverse((value.chosen, value.count)));
    }
    let more = values.len().saturating_sub(MAX_FACET_VALUES) as u64;
    values.truncate(MAX_FACET_VALUES);
    (!values.is_empty()).then_some(Facet { name, values, more })
}

fn named(values: impl IntoIterator<Item = impl ToString>, counts: &[u64]) -> Vec<(String, u64)> {
    values.into_iter().zip(counts).map(|(value, count)| (value.to_string(), *count)).collect()
}
