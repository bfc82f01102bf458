//! `schema.rename`: a column, or a field of a struct, gets another name.

use skein_model::note::RuleNote;

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind};
use crate::yaml::keys::keys;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Renamed columns",
    action: "Rename a column",
    done: "renamed",
    column_key: Some("from"),
    key_of_add: Some("name"),
    transforms: true,
};

keys! {
    /// A column that gets another name.
    RenameColumn {
        required {
            /// Its name in the source; `column.field` for a field of a struct.
            "from" as "Name now" => from: String,
            /// Its name in the target; for a field, the field's name alone.
            "to" as "New name" => to: String,
        }
        defaults {
            /// What to do when a table has no such column.
            "ifMissing" as "If the column is missing" => if_missing: IfMissing,
        }
    }
}

impl RenameColumn {
    /// The new name, after that of the struct if a field is renamed.
    pub(crate) fn new_path(&self) -> String {
        let parent = self.from.rsplit_once('.').filter(|_| !self.to.is_empty());
        parent.map_or_else(|| self.to.clone(), |(parent, _)| format!("{parent}.{}", self.to))
    }
}

impl ColumnRule for RenameColumn {
    fn column(&self) -> &str {
        &self.from
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        let column = columns.field(&self.from)?;
        column.name.clone_from(&self.to);
        column.notes.push(RuleNote::Renamed { column: column.path.clone(), to: self.to.clone() });
        Ok(())
    }
}
