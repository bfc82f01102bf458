//! What is known of a set of rows, column by column: from batches of this side, or from answers of the legacy engine.
//!
//! In: facts of parts. Out: facts of the whole. Adding parts in any order gives the same.

use std::cmp::Ordering;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::value::{Value, scale_of};
use crate::evidence::BatchEvidence;
use crate::plan::witness_scope::Scope;
use crate::sums::SignedSum;
use crate::types::DataType;

/// Rows and their columns.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Facts {
    /// Rows.
    pub rows: u64,
    /// The columns of the scope, in its order.
    pub columns: Vec<ColumnFacts>,
}

/// Figures of one source column. Those that do not apply to its type are absent.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ColumnFacts {
    /// Its name in the source.
    pub column: String,
    /// Nulls.
    pub nulls: u64,
    /// The sum of whole numbers and decimals, exact; without the point of decimals.
    pub sum: Option<SignedSum>,
    /// Digits behind the sum's point.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub scale: u8,
    /// The least value; of floating-point numbers NaN is left out.
    pub least: Option<String>,
    /// The greatest value, likewise.
    pub greatest: Option<String>,
    /// Sum of Spark's `xxhash64` over the values.
    pub spark: Option<SignedSum>,
    /// Sum of what Hive makes of the values.
    pub hive: Option<SignedSum>,
}

fn is_zero(scale: &u8) -> bool {
    *scale == 0
}

impl Facts {
    /// Adds another part of the same scope.
    pub fn merge(&mut self, other: &Self, scope: &Scope<'_>) {
        self.rows += other.rows;
        if self.columns.is_empty() {
            self.columns.clone_from(&other.columns);
            return;
        }
        for ((one, other), column) in self.columns.iter_mut().zip(&other.columns).zip(&scope.columns) {
            one.merge(other, column.kind);
        }
    }
}

impl ColumnFacts {
    /// Replaces its bounds, and those that were `found`, with their forms. Neither can be merged afterwards.
    pub fn keep_forms(&mut self, found: &mut Self) {
        crate::shown::keep_forms(&mut self.least, &mut found.least);
        crate::shown::keep_forms(&mut self.greatest, &mut found.greatest);
    }

    fn merge(&mut self, other: &Self, kind: &DataType) {
        self.nulls += other.nulls;
        self.sum = added(self.sum, other.sum);
        // What one part lacks, the whole lacks.
        self.spark = added(self.spark, other.spark);
        self.hive = added(self.hive, other.hive);
        keep(&mut self.least, other.least.as_ref(), kind, Ordering::Less);
        keep(&mut self.greatest, other.greatest.as_ref(), kind, Ordering::Greater);
    }
}

fn added(one: Option<SignedSum>, other: Option<SignedSum>) -> Option<SignedSum> {
    one.zip(other).map(|(one, other)| SignedSum(one.0.wrapping_add(other.0)))
}

/// Takes `other` in place of `one` where it is further out, or where there is no value yet.
fn keep(one: &mut Option<String>, other: Option<&String>, kind: &DataType, further: Ordering) {
    let Some(other) = other else { return };
    let read = |text: &str| Value::read(kind, text);
    let replaces = match one {
        None => true,
        Some(one) => read(other).zip(read(one)).is_some_and(|(other, one)| other.order(&one) == further),
    };
    if replaces {
        *one = Some(other.clone());
    }
}

/// What all batches of the last stage found; none if one of them found nothing out, as those of an older version do.
#[must_use]
pub fn found(scope: &Scope<'_>, batches: &[BatchEvidence]) -> Option<Facts> {
    let mut all = Facts {
        rows: 0,
        columns: scope.columns.iter().map(|column| ColumnFacts::none(column.name, column.kind)).collect(),
    };
    for batch in batches {
        all.merge(batch.witness.as_ref()?, scope);
    }
    Some(all)
}

impl ColumnFacts {
    /// Of no rows.
    #[must_use]
    pub fn none(column: &str, kind: &DataType) -> Self {
        let zero = Some(SignedSum(0));
        Self { column: column.to_owned(), sum: zero, scale: scale_of(kind), spark: zero, hive: zero, ..Self::default() }
    }
}
