//! Which rows and columns the legacy engine is asked about, and where this side finds the same ones.
//!
//! In: a plan. Out: [`Scope`]. Batches compute over it, queries are made of it.
//!
//! What proves most is a comparison with the new table itself: rows that its staged files gave when they were read back. So the query
//! says what the policy's rules say: the filter, and that equal rows count once. Where SQL cannot say it (one row of each key, with ties
//! broken by a checksum), the query is over all rows, and this side's numbers are those of the rows as they were read; sums over whole
//! rows carry them on to the new table (`judge`). A column that a rule casts is compared as it was before.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Conversion, Origin, Plan};
use crate::ids::ConnectionName;
use crate::types::DataType;

/// The witness of a plan.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Witnessed {
    /// The connection to the legacy engine.
    pub connection: ConnectionName,
    /// The rows that are compared.
    pub rows: Rows,
    /// The policy's filter as legacy engines write it.
    pub filter: Option<String>,
    /// Whether equal rows count once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub distinct: bool,
    /// Values of the first partition column that the engine is asked about, where it is not asked about all.
    pub sample: Option<Vec<Option<String>>>,
    /// Whether dropped columns are left out of the rows as read, too. Plans of release 0.2 compared them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_dropped: bool,
}

/// The rows that a witness compares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Rows {
    /// The rows of the new table.
    Kept,
    /// All rows of the source, before any rule.
    Read,
}

/// Where this side finds a column's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// In the new table's column at this position, read back from its files.
    Table(usize),
    /// In the source, as read.
    Source,
}

/// A column that is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Column<'a> {
    /// Its position among the source's columns.
    pub position: usize,
    /// Its name in the source.
    pub name: &'a str,
    /// Its type in the source.
    pub kind: &'a DataType,
    /// Where this side finds it.
    pub place: Place,
}

/// Rows and columns that are compared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scope<'a> {
    /// What the plan says.
    pub planned: &'a Witnessed,
    /// The columns, in the source's order.
    pub columns: Vec<Column<'a>>,
}

impl<'a> Scope<'a> {
    /// The scope of a plan that has a witness.
    #[must_use]
    pub fn of(plan: &'a Plan) -> Option<Self> {
        let planned = plan.checks.witness.as_ref()?;
        let keeps_instants = plan.source.keeps_instants();
        let columns = plan.source.columns.iter().enumerate().filter_map(|(position, column)| {
            // The engine shows wall clocks, which this side does not have.
            if keeps_instants && column.data_type.has_timestamps() {
                return None;
            }
            let place = match planned.rows {
                Rows::Read if planned.hides_dropped => place(plan, planned, &column.name).map(|_| Place::Source)?,
                Rows::Read => Place::Source,
                Rows::Kept => place(plan, planned, &column.name)?,
            };
            Some(Column { position, name: &column.name, kind: &column.data_type, place })
        });
        Some(Self { planned, columns: columns.collect() })
    }

    /// Whether the rows of a file with these partition values are among those that are compared.
    #[must_use]
    pub fn includes(&self, partition: &[Option<String>]) -> bool {
        self.planned.sample.as_ref().is_none_or(|sample| partition.first().is_some_and(|first| sample.contains(first)))
    }
}

/// Where the values of a source column are that the new table has; none if it has not.
fn place(plan: &Plan, planned: &Witnessed, name: &str) -> Option<Place> {
    // The answer would hold a masked column's least and greatest value.
    let carried = |origin: &Origin| origin.source_column() == Some(name) && !plan.masking.hides(name);
    let position = plan.target.columns.iter().position(|column| carried(&column.origin))?;
    Some(match plan.target.columns[position].conversion {
        // Files of the new table hold rows of all partitions: which of them are in the sample, the source's files tell.
        _ if planned.sample.is_some() => Place::Source,
        _ if matches!(plan.target.columns[position].origin, Origin::Computed { .. }) => Place::Source,
        // The engines trim only columns, and not their parts.
        Conversion::TrimPadding if !plan.target.columns[position].data_type.is_primitive() => Place::Source,
        Conversion::Same | Conversion::Widen | Conversion::TrimPadding => Place::Table(position),
        Conversion::Cast { .. } | Conversion::Add => Place::Source,
    })
}
