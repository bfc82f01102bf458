//! Describes what a plan does with the columns of its source tables.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_policy::rules::exception::is_part_of;
use skein_policy::rules::{MaskColumn, MaskWith};
use skein_policy::{CleanRule, Policy, Revision, Spec};

use super::SourceTable;

/// How a policy hides the values of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Concealment {
    /// A masked column is computed from it, and the column itself is published.
    Input,
    /// All but this many characters are masked.
    KeepLast(u8),
    /// The mask `hash`.
    Hash,
    /// The mask `keyedHash`.
    KeyedHash,
    /// The mask `redact`, or the drop of a masked column's input.
    Redact,
    /// It is dropped. That hides it in previews, but asks nobody for an approval.
    Dropped,
}

impl Concealment {
    /// The effect of a mask.
    #[must_use]
    pub fn of(mask: &MaskColumn) -> Self {
        match mask.with {
            MaskWith::Hash => Self::Hash,
            MaskWith::KeyedHash => Self::KeyedHash,
            MaskWith::Redact => Self::Redact,
            MaskWith::Lifted => Self::Input,
            MaskWith::KeepLast => Self::KeepLast(mask.last.unwrap_or_default()),
        }
    }

    /// Whether it hides all that `other` hides.
    #[must_use]
    pub fn covers(self, other: Self) -> bool {
        match (self, other) {
            (Self::Redact | Self::Dropped, _) | (_, Self::Input) | (Self::KeyedHash, Self::Hash) => true,
            (Self::KeepLast(own), Self::KeepLast(other)) => own <= other,
            _ => self == other,
        }
    }
}

/// A source column, or a field of one, that a policy hides.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenColumn {
    /// `column` or `column.field`.
    pub path: String,
    /// How it is hidden.
    pub with: Concealment,
    /// Whether the table has it. A rule may name a column that only other tables have.
    pub is_present: bool,
}

impl HiddenColumn {
    /// The columns that `spec` hides in a table with these columns. If they are unknown, the table counts as having all.
    pub(crate) fn all(spec: &Spec, dataset: &TableName, columns: Option<&[&str]>) -> Vec<Self> {
        let rules = spec.schema_of(dataset);
        let hidden = |path: &str, with| Self {
            path: path.to_owned(),
            with,
            is_present: columns.is_none_or(|names| names.iter().any(|name| is_part_of(path, name))),
        };
        let mut all: Vec<Self> = rules.drop.iter().map(|rule| hidden(&rule.column, Concealment::Dropped)).collect();
        // A mask also protects a column that is dropped.
        for mask in spec.masks_of(dataset).iter().filter(|mask| !mask.is_lifted()) {
            all.push(hidden(&mask.column, Concealment::of(mask)));
            let computed = rules.compute.iter().filter(|rule| is_part_of(&mask.column, &rule.name));
            for input in computed.flat_map(|rule| rule.sql.columns()) {
                let is_dropped = rules.drop.iter().any(|rule| is_part_of(&input.name, &rule.column));
                all.push(hidden(&input.name, if is_dropped { Concealment::Redact } else { Concealment::Input }));
            }
        }
        all
    }

    /// Whether the table has it, and it is not only dropped.
    #[must_use]
    pub fn is_masked(&self) -> bool {
        self.is_present && self.with != Concealment::Dropped
    }
}

/// A policy's rules for the columns of one table.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ColumnTreatment {
    /// The masked and dropped columns.
    pub hidden: Vec<HiddenColumn>,
    /// The columns whose clear values a filter, a cleaning rule or a computed column reads, each with the hash of that rule.
    pub uses: BTreeSet<(String, Hash256)>,
    /// The columns that row checks read. They get the values as they are published.
    pub checked: BTreeSet<String>,
    /// Hash of the names that the policy gives to the files' columns. Under other names, no rule can be compared.
    pub names: Hash256,
}

impl ColumnTreatment {
    /// Whether these rules hide at least as much of a column.
    pub(crate) fn covers(&self, column: &HiddenColumn) -> bool {
        self.hidden.iter().any(|own| {
            own.with.covers(column.with) && is_part_of(&column.path, &own.path) && own.is_present >= column.is_present
        })
    }

    /// Whether these rules read a column's clear values in a way that the `known` ones do not.
    pub(crate) fn has_new_use(&self, column: &HiddenColumn, known: &Self) -> bool {
        self.uses.difference(&known.uses).any(|(name, _)| is_part_of(&column.path, name))
    }
}

/// The source tables that a plan reads, and its rules for their columns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceUse {
    /// Several for a merge.
    pub tables: Vec<SourceTable>,
    /// The rules.
    pub columns: ColumnTreatment,
    /// Hash of all that the policy does with the table. A protecting team's approval holds while this stays the same.
    pub key: Hash256,
    /// Whether it is a round that changes the columns of its table.
    pub changes_schema: bool,
}

impl SourceUse {
    /// Takes the rules that `policy` has for `dataset`, which has these columns.
    #[must_use]
    pub fn new(policy: &Policy, dataset: &TableName, tables: Vec<SourceTable>, columns: Option<&[&str]>) -> Self {
        let spec = &policy.spec;
        let rules = spec.schema_of(dataset);
        let mut uses = BTreeSet::new();
        for rule in &rules.compute {
            let masks = rules.mask.iter().filter(|mask| is_part_of(&mask.column, &rule.name));
            let key = hash_of(&(&rule.sql, masks.map(Concealment::of).collect::<Vec<_>>()));
            uses.extend(rule.sql.columns().into_iter().map(|input| (input.name.clone(), key)));
        }
        if let Some(filter) = &spec.filter {
            uses.extend(filter.columns().into_iter().map(|input| (input.name.clone(), hash_of(filter))));
        }
        for rule in &spec.clean {
            if let CleanRule::KeepOne(keep) = rule {
                let names = keep.key.iter().chain(keep.order_by.iter().map(|term| &term.column));
                uses.extend(names.map(|name| (name.clone(), hash_of(keep))));
            }
        }
        let mut checked = BTreeSet::new();
        for input in spec.validate.rows.iter().flat_map(|check| check.sql.columns()) {
            let renamed = rules.rename.iter().find(|rule| is_part_of(&input.name, &rule.to));
            checked.insert(renamed.map_or(&input.name, |rule| &rule.from).clone());
        }
        let names = hash_of(&spec.source.reading_of(dataset).names);
        let columns = ColumnTreatment { hidden: HiddenColumn::all(spec, dataset, columns), uses, checked, names };
        Self { tables, columns, key: Revision::key(policy, dataset), changes_schema: false }
    }
}

fn hash_of(rule: &impl Serialize) -> Hash256 {
    Hash256::of_document(rule).expect("a policy always has a JSON form")
}
