//! What a policy says of single rows: checks, where the rows go that break a rule, and examples.

use std::collections::BTreeMap;

use skein_expr::{Expression, Kind};
use skein_model::glob::Glob;
use skein_model::ids::TableName;

use crate::error::{PathSegment, PolicyCode};
use crate::yaml::decode::{Decode, Decoder, filled};
use crate::yaml::keys::keys;
use crate::yaml::names;
use crate::yaml::tree::{Node, Value};
use crate::{DefaultValue, IfMissing, NameTemplate, Percent};

keys! {
    /// A condition on each row of the target.
    RowCheck {
        required {
            /// A boolean expression over the target's columns. A row for which it is false breaks the rule; null passes.
            "sql" as "Must be true" => sql: Expression = |node, decoder| {
                decoder.predicate(node, Kind::Row).unwrap_or_else(Expression::blank)
            },
        }
        optional {
            /// Its name in reports and rejects; by default its position.
            "name" as "Name" => name: String = |node, decoder| {
                decoder.parse(node, PolicyCode::PolicyBadName, names::label_value).unwrap_or_default()
            },
        }
        defaults {
            /// What to do when a target lacks one of the columns.
            "ifMissing" as "If a column is missing" => if_missing: IfMissing,
        }
    }
}

impl RowCheck {
    /// Its name, when it is number `index` (from 0) of its policy.
    #[must_use]
    pub fn label(&self, index: usize) -> String {
        self.name.clone().unwrap_or_else(|| format!("rows[{index}]"))
    }
}

keys! {
    /// Rows that break a rule go to a table of their own, with file, row and reason.
    Rejects {
        required {
            /// The share of the rows read that may be rejected. If more are rejected, the migration pauses.
            "maxPercent" as "Maximum rejected rows, %" => max_percent: Percent,
        }
        optional {
            /// The table's name, made from the target's; by default `{database}.{table}_rejects`.
            "table" as "Table of rejects" => table: NameTemplate,
        }
    }
}

impl Rejects {
    /// The table of rejects of `target`.
    #[must_use]
    pub fn name_for(&self, target: &TableName) -> TableName {
        let usual = || TableName::new(&target.database, format!("{}_rejects", target.table));
        self.table.as_ref().map_or_else(usual, |template| template.render(target))
    }
}

keys! {
    /// A source row, and what the rules must make of it. Planning checks it.
    Example {
        required {
            /// Values of the source's columns. The others are null.
            "in" as "In" => given: BTreeMap<String, DefaultValue>,
        }
        optional {
            /// Values that these columns of the target must have.
            "out" as "Out" => expected: BTreeMap<String, DefaultValue>,
            /// True, instead of `out`, if the row must be filtered or rejected.
            "removed" as "Removed" => removed: bool,
            /// The tables that the example applies to; by default all.
            "datasets" as "Tables" => datasets: Vec<Glob> = filled,
        }
    }
}

impl Example {
    /// Whether it is checked for `dataset`.
    #[must_use]
    pub fn is_about(&self, dataset: &TableName) -> bool {
        self.datasets.as_ref().is_none_or(|globs| globs.iter().any(|glob| glob.matches(dataset)))
    }
}

impl Decode for BTreeMap<String, DefaultValue> {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let Value::Map(entries) = &node.value else {
            decoder.wrong_type(node, "a mapping of columns to values");
            return Self::new();
        };
        let values = entries.iter().map(|entry| {
            let read = |decoder: &mut Decoder<'_>| DefaultValue::untyped(&entry.value, decoder);
            (entry.key.clone(), decoder.within(PathSegment::Key(entry.key.clone()), read))
        });
        values.collect()
    }
}
