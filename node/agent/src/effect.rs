//! What an edit can do to the data, for all rows and not only for a sample. Whatever cannot be shown to be lossless is not.

use skein_ledger::proposals::ProposalEffect::{self, ChangesValues, Loses, Lossless};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;
use skein_policy::{PolicyEdit, SchemaRules};

use crate::values::{computed, find, is_string, is_time};

/// The effect of an edit on a table with these columns and, so far, these rules.
pub(crate) fn of(edit: &PolicyEdit, columns: &[SourceColumn], rules: &SchemaRules) -> ProposalEffect {
    use PolicyEdit as E;
    match edit {
        E::Rename { .. } | E::RenameInFiles { .. } | E::Uncast { .. } | E::ExtendKey { .. } => Lossless,
        // It lifts the check of the layout, and a subfolder may hold a backup or the leftovers of a job.
        E::Subfolders {} => Loses,
        E::PartitionBy { .. } | E::SortBy { .. } | E::CheckKey { .. } => Lossless,
        // The table would have the source's values where the policy computes others.
        E::Skip { rule, column } if rule == "compute" && find(columns, column).is_some() => ChangesValues,
        E::Skip { rule, .. } if rule != "mask" => Lossless,
        E::Repoint { rule, .. } if rule == "drop" => Loses,
        E::Repoint { rule, .. } if rule != "mask" && rule != "cast" => Lossless,
        E::Compute { column, .. } if find(columns, column).is_none() && computed(rules, column).is_none() => Lossless,
        E::Cast { column, data_type, .. } => {
            let (from, to) =
                (find(columns, column).map(|column| &column.data_type), data_type.parse::<DataType>().ok());
            let is_computed = computed(rules, column).is_some();
            if !is_computed && from.zip(to).is_some_and(|(from, to)| is_exact(from, &to)) {
                Lossless
            } else {
                ChangesValues
            }
        }
        E::Compute { .. } | E::Mask { .. } | E::Encoding { .. } | E::Repoint { .. } => ChangesValues,
        // With a table of rejects, a row check removes rows.
        E::Drop { .. } | E::Filter { .. } | E::KeepOne { .. } | E::DropDuplicates {} | E::CheckRows { .. } => Loses,
        E::Skip { .. } | E::SkipCheck { .. } | E::SkipKeepOne {} | E::Tolerate { .. } | E::AllowNulls { .. } => Loses,
    }
}

/// Whether a cast keeps different values different, whatever the rows are. A string can spell one value in several ways, so its
/// cast needs a proof on the rows.
fn is_exact(from: &DataType, to: &DataType) -> bool {
    is_integer(from) && (is_integer(to) || matches!(to, DataType::Decimal { .. }))
}

fn is_integer(data_type: &DataType) -> bool {
    matches!(data_type, DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt)
}

/// What happens to the values of a column that an edit parses as another type.
pub(crate) fn of_parsing(edit: &PolicyEdit, columns: &[SourceColumn]) -> Option<String> {
    let (PolicyEdit::Cast { column, data_type, .. } | PolicyEdit::Compute { column, data_type, .. }) = edit else {
        return None;
    };
    if !is_string(&find(columns, column)?.data_type) {
        return None;
    }
    let to = data_type.parse::<DataType>().ok()?;
    let example = match to {
        _ if is_integer(&to) => "0123 and 123",
        _ if is_time(&to) => "2024-1-2 and 2024-01-02",
        DataType::Decimal { .. } | DataType::Float | DataType::Double => "0123 and 123, or 2.1 and 2.10,",
        DataType::Boolean => "Y and yes",
        _ => return None,
    };
    Some(format!("column {column} loses its spelling as {to}: for example, {example} become the same value"))
}
