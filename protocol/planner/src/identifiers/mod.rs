//! Carries the identifier fields of an Iceberg source through the column rules. They are kept together or not at all, because
//! some of them alone do not identify a row.

#[cfg(test)]
mod tests;

use skein_model::inspection::Inspection;
use skein_model::note::{IdentifierLoss, Notes, TargetNote};
use skein_model::plan::{IdentifierField, SqlCheck};
use skein_model::text::sql::quote_identifier;
use skein_model::types::DataType;
use skein_policy::rules::exception::is_part_of;
use skein_policy::rules::projection::{ColumnValue, Projected};
use skein_policy::{Policy, Strategy};

/// The identifier fields of a target with these `columns`. A note says whether those of the source are kept. `loss` is the
/// reason why the target can have none at all.
pub(super) fn kept(
    policy: &Policy,
    inspection: &Inspection,
    columns: &[Projected],
    loss: Option<IdentifierLoss>,
    notes: &mut Notes,
) -> Vec<IdentifierField> {
    let paths = &inspection.documentation.identifier_fields;
    if paths.is_empty() || policy.spec.strategy == Strategy::Compare {
        return Vec::new();
    }
    let is_unread = |field: &str| inspection.inputs.reading.dropped.iter().any(|name| is_part_of(field, name));
    let found: Result<Vec<IdentifierField>, IdentifierLoss> = if let Some(why) = loss {
        Err(why)
    } else if let Some(field) = paths.iter().map(|path| path.join(".")).find(|field| is_unread(field)) {
        Err(IdentifierLoss::Dropped { field })
    } else {
        paths.iter().map(|path| in_target(path, columns)).collect()
    };
    match found {
        Ok(kept) => {
            let fields = kept.iter().map(|field| field.path.join(".")).collect();
            notes.push(TargetNote::IdentifierFieldsKept { fields });
            kept
        }
        Err(why) => {
            let fields = paths.iter().map(|path| path.join(".")).collect();
            notes.push(TargetNote::IdentifierFieldsLost { fields, why });
            Vec::new()
        }
    }
}

/// Imported files can have nulls in a required field, and the target must not repeat that.
pub(super) fn check(field: &IdentifierField) -> SqlCheck {
    let names: Vec<String> = field.path.iter().map(|name| quote_identifier(name)).collect();
    SqlCheck {
        name: format!("identifier field {}", field.path.join(".")),
        sql: format!("{} IS NOT NULL", names.join(".")),
    }
}

fn in_target(source_path: &[String], columns: &[Projected]) -> Result<IdentifierField, IdentifierLoss> {
    let field = source_path.join(".");
    let mut path = source_path.to_vec();
    let mut level = columns;
    for name in &mut path {
        let Some(part) = level.iter().find(|part| part.source.as_deref() == Some(name.as_str()) && !part.is_dropped)
        else {
            return Err(IdentifierLoss::Dropped { field });
        };
        let is_read = matches!(part.value, ColumnValue::Source(_));
        if !is_read || part.cast.as_ref().is_some_and(|to| !keeps_values_apart(&part.data_type, to)) {
            return Err(IdentifierLoss::Changed { field });
        }
        name.clone_from(&part.name);
        // A struct lists its fields only once a rule has named one.
        if part.fields.is_empty() {
            break;
        }
        level = &part.fields;
    }
    Ok(IdentifierField { path, source_path: source_path.to_vec() })
}

/// Whether a cast gives different values different results, unless it fails.
fn keeps_values_apart(from: &DataType, to: &DataType) -> bool {
    use DataType as T;
    match (from, to) {
        (T::Decimal { scale: before, .. }, T::Decimal { scale: after, .. }) => before <= after,
        (T::Binary, T::String) => false,
        (T::Boolean | T::Int | T::BigInt | T::Decimal { scale: 0, .. }, T::Int | T::BigInt | T::Decimal { .. })
        | (T::Date | T::Timestamp | T::TimestampTz, T::Timestamp | T::TimestampTz)
        | (_, T::String | T::Binary) => true,
        _ => from == to,
    }
}
