//! Counts the values that reading has changed in the columns by which rules find duplicates.

use serde::{Deserialize, Serialize};

use super::RuleCheck;

/// How one source column that a rule compares was read, in a batch or in a whole table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChangedKey {
    /// The rule, as the plan names it.
    pub rule: String,
    /// The source column.
    pub column: String,
    /// Values that were changed so that any removed row may be the wrong one.
    pub changed: u64,
    /// Values that became null. They matter only if a removed row has a null in this column.
    pub nulled: u64,
    /// Whether a removed row has a null in this column.
    pub is_null_in_removed_row: bool,
}

impl ChangedKey {
    /// Whether it has nothing that a sum over batches needs.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.changed == 0 && self.nulled == 0 && !self.is_null_in_removed_row
    }

    /// Adds a batch's counts to those of the same rule and column in `all`.
    pub fn add_to(&self, all: &mut Vec<Self>) {
        match all.iter_mut().find(|known| known.rule == self.rule && known.column == self.column) {
            Some(known) => {
                known.changed += self.changed;
                known.nulled += self.nulled;
                known.is_null_in_removed_row |= self.is_null_in_removed_row;
            }
            None => all.push(self.clone()),
        }
    }

    /// The failed check, if the changes may have mattered.
    #[must_use]
    pub fn failed_check(&self, has_removed_rows: bool) -> Option<RuleCheck> {
        let nulled = if self.is_null_in_removed_row { self.nulled } else { 0 };
        let changed = self.changed + nulled;
        (has_removed_rows && changed > 0).then(|| RuleCheck {
            rule: self.rule.clone(),
            checked: format!(
                "it compares column {} as the files store it (validate.tolerances.changedKeys accepts the values as read)",
                self.column
            ),
            holds: false,
            found: format!("reading has cut, replaced or nulled {changed} of its values"),
        })
    }
}
