//! Finds the views of Trino, Athena and Presto that break when an Iceberg table takes their table's name.
//!
//! Such a view stores the types of its columns, and is refused as stale once its query yields a wider one. For example,
//! `SELECT stars FROM plays` stores `smallint`, which Iceberg turns into `integer`. `SELECT CAST(stars AS smallint) …` fits
//! both tables, so it can replace the view before the cut-over, and the views that read it need no change.

mod outline;
mod statement;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use skein_model::plan::Plan;
use skein_model::source::ViewDefinition;
use skein_model::types::DataType;
use skein_model::types::NameIndex;

pub(super) use statement::recreation;

/// The types of a table's columns before and after its cut-over.
#[derive(Debug, Clone)]
pub struct ColumnTypes(pub(super) Vec<TypedColumn>);

#[derive(Debug, Clone)]
pub(super) struct TypedColumn {
    pub(super) name: String,
    pub(super) old: DataType,
    pub(super) new: DataType,
}

impl ColumnTypes {
    /// The columns that both tables have. A scan of consumers finds the views that use others.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let mut columns = Vec::new();
        let names = NameIndex::of(plan.target.columns.iter().map(|column| &column.name));
        for old in &plan.source.columns {
            if let Some(new) = names.position(&old.name).map(|position| &plan.target.columns[position]) {
                columns.push(TypedColumn {
                    name: old.name.clone(),
                    old: old.data_type.clone(),
                    new: new.data_type.clone(),
                });
            }
        }
        Self(columns)
    }

    /// Whether a view of the table may become stale. Skein does not derive the types of expressions: a column of the view
    /// counts if it is not cast, and has a kind of type that changes in a column that the query uses.
    pub(super) fn may_make_stale(&self, view: &ViewDefinition) -> bool {
        let Some(stored) = &view.trino else { return false };
        let mut changing = BTreeSet::new();
        for column in self.0.iter().filter(|column| view.may_use(&column.name)) {
            add_changing(&column.old, &column.new, &mut changing);
        }
        // The precision of `stars * 1.5` grows with the type of `stars`.
        let widens_decimals = ["tinyint", "smallint", "integer"].iter().any(|kind| changing.contains(kind));
        let casts = outline::casts(&view.query).filter(|casts| casts.len() == stored.columns.len());
        stored.columns.iter().enumerate().any(|(position, column)| {
            let is_cast = casts.as_ref().is_some_and(|casts| casts[position]);
            let is_computed = !self.0.iter().any(|known| {
                known.name.eq_ignore_ascii_case(&column.name) && known.old.to_string() == column.data_type
            });
            let changes = |kind: &str| changing.contains(kind) || kind == "decimal" && widens_decimals && is_computed;
            !is_cast && kinds_in(&column.data_type).into_iter().any(changes)
        })
    }
}

const BOUNDED_VARCHAR: &str = "varchar(n)";
/// Timestamps with fewer digits than Iceberg's six. Trino reads Hive's with three by default.
const COARSE_TIMESTAMP: &str = "timestamp(3)";

/// Adds Trino's name for each part of the `old` type that Trino sees differently in the `new` one.
fn add_changing(old: &DataType, new: &DataType, kinds: &mut BTreeSet<&'static str>) {
    use DataType as T;
    match (old, new) {
        (T::Array(old), T::Array(new)) => add_changing(old, new, kinds),
        (T::Map(old_key, old_value), T::Map(new_key, new_value)) => {
            add_changing(old_key, new_key, kinds);
            add_changing(old_value, new_value, kinds);
        }
        (T::Struct(old), T::Struct(new)) if old.len() == new.len() => {
            for (old, new) in old.iter().zip(new) {
                add_changing(&old.data_type, &new.data_type, kinds);
            }
        }
        _ => {
            if matches!(old, T::Timestamp | T::TimestampTz) {
                kinds.insert(COARSE_TIMESTAMP);
            }
            if old != new {
                kinds.insert(kind_of(old));
                // Expressions give the next wider type: `trim` of a `char(5)` is a `varchar(5)`.
                kinds.extend(match old {
                    T::Char { .. } => Some(BOUNDED_VARCHAR),
                    T::TinyInt => Some("smallint"),
                    _ => None,
                });
            }
        }
    }
}

fn kind_of(data_type: &DataType) -> &'static str {
    match data_type {
        DataType::Boolean => "boolean",
        DataType::TinyInt => "tinyint",
        DataType::SmallInt => "smallint",
        DataType::Int => "integer",
        DataType::BigInt => "bigint",
        DataType::Float => "real",
        DataType::Double => "double",
        DataType::Decimal { .. } => "decimal",
        DataType::String => "varchar",
        DataType::Char { .. } => "char",
        DataType::Varchar { .. } => BOUNDED_VARCHAR,
        DataType::Binary => "varbinary",
        DataType::Date => "date",
        DataType::Timestamp | DataType::TimestampTz => "timestamp",
        DataType::Time => "time",
        DataType::Uuid => "uuid",
        DataType::Array(_) => "array",
        DataType::Map(..) => "map",
        DataType::Struct(_) => "row",
    }
}

/// The kinds of types in a stored type such as `map(varchar,varchar(5))`, among other words.
fn kinds_in(stored: &str) -> Vec<&str> {
    let mut words = stored.split(['(', ')', ',', ' ']).peekable();
    let mut kinds = Vec::new();
    while let Some(word) = words.next() {
        let length: Option<u32> = words.peek().and_then(|next| next.parse().ok());
        kinds.push(match (word, length) {
            ("varchar", Some(_)) => BOUNDED_VARCHAR,
            ("timestamp", None | Some(0..6)) => COARSE_TIMESTAMP,
            _ => word,
        });
    }
    kinds
}
