//! What the legacy engine said beside what this side found, and the first difference between them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::facts::{ColumnFacts, Facts};
use crate::connection::LegacyEngine;
use crate::evidence::{Difference, DifferenceKind};
use crate::ids::ConnectionName;
use crate::plan::witness_scope::{Rows, Scope};
use crate::problem::Problem;
use crate::sums::SignedSum;
use crate::types::decimal_text;

/// What every comparison with the legacy engine is called by.
const COMPARED: &str = "what the legacy engine computes, against";

/// The evidence of a witness.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Testimony {
    /// The connection to the legacy engine.
    pub connection: ConnectionName,
    /// The engine and its version; empty if none answered.
    pub engine: String,
    /// The rows that are compared.
    pub rows: Rows,
    /// The first query.
    pub query: String,
    /// How many queries there were: each about some partitions or some columns.
    pub queries: u32,
    /// The engine's figures for the source.
    pub expected: Facts,
    /// Skein's figures for the new table, or for the rows as read.
    pub found: Facts,
    /// Why the engine did not answer, where the policy lets the table be published all the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unanswered: Option<Problem>,
}

/// What an engine answered to all queries about a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// Which engine.
    pub engine: LegacyEngine,
    /// Its version as it says it.
    pub version: String,
    /// The first query.
    pub query: String,
    /// How many there were.
    pub queries: u32,
    /// The answers, added up.
    pub facts: Facts,
}

impl Testimony {
    /// Joins an answer with what this side found.
    #[must_use]
    pub fn of(scope: &Scope<'_>, answer: Answer, found: Facts) -> Self {
        let Answer { engine, version, query, queries, facts } = answer;
        let engine = if version.is_empty() { engine.to_string() } else { format!("{engine} {version}") };
        let connection = scope.planned.connection.clone();
        Self { connection, engine, rows: scope.planned.rows, query, queries, expected: facts, found, unanswered: None }
    }

    /// The record of an engine that did not answer.
    #[must_use]
    pub fn unanswered(scope: &Scope<'_>, why: Problem) -> Self {
        Self {
            connection: scope.planned.connection.clone(),
            engine: String::new(),
            rows: scope.planned.rows,
            query: String::new(),
            queries: 0,
            expected: Facts::default(),
            found: Facts::default(),
            unanswered: Some(why),
        }
    }

    /// What this side's numbers are about.
    #[must_use]
    pub fn against(&self) -> &'static str {
        match self.rows {
            Rows::Kept => "the new table",
            Rows::Read => "the rows as read",
        }
    }
}

/// Two numbers or texts that must be equal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    /// What they are.
    pub what: &'static str,
    /// What the engine computed.
    pub expected: String,
    /// What this side found.
    pub found: String,
}

/// What is compared of one column: everything that both sides know. Bounds appear as their forms.
#[must_use]
pub fn pairs(expected: &ColumnFacts, found: &ColumnFacts) -> Vec<Pair> {
    let scale = found.scale;
    let sum = |sum: Option<SignedSum>| sum.map(|sum| decimal_text(sum.0, scale.into()));
    let checksum = |sum: Option<SignedSum>| sum.map(|sum| sum.to_string());
    let (mut expected, mut found) = (expected.clone(), found.clone());
    expected.keep_forms(&mut found);
    let bound = |text: &Option<String>| Some(text.clone().unwrap_or_else(|| "none".to_owned()));
    let bounded = expected.least.is_some() || found.least.is_some();
    let all = [
        ("nulls", Some(expected.nulls.to_string()), Some(found.nulls.to_string())),
        ("sum", sum(expected.sum), sum(found.sum)),
        ("least value", bound(&expected.least).filter(|_| bounded), bound(&found.least)),
        ("greatest value", bound(&expected.greatest).filter(|_| bounded), bound(&found.greatest)),
        ("checksum", checksum(expected.spark), checksum(found.spark)),
        ("checksum", checksum(expected.hive), checksum(found.hive)),
    ];
    let both =
        all.into_iter().filter_map(|(what, expected, found)| Some(Pair { what, expected: expected?, found: found? }));
    both.collect()
}

/// The first difference between what the engine computed and what this side found.
#[must_use]
pub fn first_difference(testimony: &Testimony) -> Option<Difference> {
    if testimony.unanswered.is_some() {
        return None;
    }
    let (expected, found) = (&testimony.expected, &testimony.found);
    let difference = |column: Option<&str>, pair: Pair| Difference {
        batch: None,
        column: column.map(str::to_owned),
        compared: format!("{COMPARED} {}: {}", testimony.against(), pair.what),
        expected: pair.expected,
        found: pair.found,
        kind: DifferenceKind::Witness,
    };
    if expected.rows != found.rows {
        let pair = Pair { what: "rows", expected: expected.rows.to_string(), found: found.rows.to_string() };
        return Some(difference(None, pair));
    }
    let columns = expected.columns.iter().zip(&found.columns);
    let mut differing = columns.filter_map(|(expected, found)| {
        let first = pairs(expected, found).into_iter().find(|pair| pair.expected != pair.found)?;
        Some(difference(Some(&expected.column), first))
    });
    differing.next()
}
