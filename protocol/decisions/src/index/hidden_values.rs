//! The omissions that earlier releases stored as names of columns, without counts or reasons. They are shown through
//! [`super::omissions`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use skein_model::note::NoteKind;
use skein_model::omission::{Omission, OmissionKind, Omissions};
use skein_model::plan::Plan;

/// Follows the name of a column whose values are replaced by those of its partition folders. It is part of the stored format.
const WHERE_OVERRIDDEN: &str = " where it differs from its folder";

/// The columns with values that the target lacks, in any file that was copied.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HiddenValues {
    /// Columns and fields that files have and the table's description lacks, in quotes.
    pub extra_columns: BTreeSet<String>,
    /// Columns with values that were read as null, shortened, or had invalid bytes.
    pub misfit_columns: BTreeSet<String>,
}

impl HiddenValues {
    pub(crate) fn of_plan(plan: &Plan) -> Self {
        Self { extra_columns: extra_columns(plan), misfit_columns: BTreeSet::new() }
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.extra_columns.extend(other.extra_columns);
        self.misfit_columns.extend(other.misfit_columns);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.extra_columns.is_empty() && self.misfit_columns.is_empty()
    }

    /// Adds the columns of which `list` does not know yet.
    pub(crate) fn add_to(&self, list: &mut Omissions) {
        for stored in &self.extra_columns {
            let overridden = stored.strip_suffix(WHERE_OVERRIDDEN);
            let quoted = overridden.unwrap_or(stored);
            let is_same = |omission: &Omission| {
                let is_of_kind = match omission.kind {
                    OmissionKind::MissingColumn | OmissionKind::UnreadColumn => overridden.is_none(),
                    OmissionKind::OverriddenValues => overridden.is_some(),
                    _ => false,
                };
                is_of_kind && omission.column.as_ref().is_some_and(|column| format!("{column:?}") == quoted)
            };
            if list.entries().iter().any(is_same) {
                continue;
            }
            let column = quoted.trim_matches('"');
            list.add(match overridden {
                Some(_) => Omission::of_column(OmissionKind::OverriddenValues, column),
                None => Omission::missing_column(column, "it is not migrated").with_recovered_loss(),
            });
        }
        for column in &self.misfit_columns {
            let how =
                "read as null or in part, shortened, stored with invalid bytes, or converted from the Julian calendar";
            list.add(Omission::changed_values(column, how, 0).with_recovered_loss());
        }
    }
}

/// Plans of format 8 have these columns only in the inspection's notes.
fn extra_columns(plan: &Plan) -> BTreeSet<String> {
    let name = |kind: &NoteKind| {
        let NoteKind::Omission(Omission { kind, table, column: Some(column), .. }) = kind else { return None };
        match (kind, table) {
            (OmissionKind::MissingColumn, _) | (OmissionKind::UnreadColumn, None) => Some(format!("{column:?}")),
            (OmissionKind::OverriddenValues, None) => Some(format!("{column:?}{WHERE_OVERRIDDEN}")),
            _ => None,
        }
    };
    plan.notes.kinds().filter_map(name).collect()
}
