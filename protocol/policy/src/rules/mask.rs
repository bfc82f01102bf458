//! `schema.mask`: the values of a column, or of a field of a struct, are replaced and appear nowhere.

use skein_expr::{Expression, Kind};
use skein_model::note::RuleNote;
use skein_model::text::sql::{KEYED_HASH, quote_text};
use skein_model::types::DataType;

use super::projection::{NotLowered, Projection};
use super::{ColumnRule, IfMissing, RuleKind};
use crate::yaml::keys::keys;
use crate::yaml::values::choice;

pub(super) const KIND: RuleKind = RuleKind {
    title: "Masked columns",
    action: "Mask a column",
    done: "masked",
    column_key: Some("column"),
    key_of_add: Some("default"),
    transforms: true,
};

/// Most characters that `keepLast` leaves readable.
const MAX_LAST: i64 = 64;

keys! {
    /// A column whose values are replaced. Null stays null.
    MaskColumn {
        required {
            /// Its name in the source, or that of a computed column; `column.field` for a field of a struct.
            "column" as "Column" => column: String,
            /// How values are replaced.
            "with" as "With" => with: MaskWith,
        }
        optional {
            /// For `keyedHash`: the name of a key in the nodes' `maskingKeys`, or in the environment of `skein copy`.
            "key" as "Key, for keyedHash" => key: String,
            /// For `keepLast`: how many characters stay, 1 to 64.
            "last" as "Characters, for keepLast" => last: u8 = |node, decoder| {
                decoder.integer(node, 1..=MAX_LAST).and_then(|last| u8::try_from(last).ok()).unwrap_or(1)
            },
        }
        defaults {
            /// What to do when a table has no such column.
            "ifMissing" as "If the column is missing" => if_missing: IfMissing,
        }
    }
}

choice! {
    /** How a masked value is replaced. */
    MaskWith {
        /** `***` for a string, null for any other type. */
        Redact = "redact",
        /** A `*` for each character but the last few. A value that is no longer than that is masked entirely. */
        KeepLast = "keepLast",
        /** The value's HMAC-SHA256 under a secret key. */
        KeyedHash = "keyedHash",
        /** The value's SHA-256 in hexadecimal. It can be reversed by guessing, so it needs `unkeyedHashes` in `accept`. */
        Hash = "hash",
        /** No mask: lifts the one that an exception or a computed column would inherit. */
        Lifted = "none",
    } default Redact
}

impl MaskColumn {
    /// Whether it says that its column is published in clear.
    #[must_use]
    pub fn is_lifted(&self) -> bool {
        self.with == MaskWith::Lifted
    }

    fn sql(&self, value: &str, data_type: &DataType) -> String {
        let is_string = matches!(data_type, DataType::String | DataType::Char { .. } | DataType::Varchar { .. });
        let text = if is_string { format!("({value})") } else { format!("CAST({value} AS string)") };
        let hashed = if *data_type == DataType::Binary { value } else { &text };
        match (self.with, self.last.unwrap_or_default()) {
            (MaskWith::Hash, _) => format!("sha2({hashed}, 256)"),
            (MaskWith::KeyedHash, _) => {
                format!("{KEYED_HASH}({hashed}, {})", quote_text(self.key.as_deref().unwrap_or_default()))
            }
            (MaskWith::KeepLast, last) => format!(
                "CASE WHEN length({text}) > {last} THEN concat(repeat('*', length({text}) - {last}), substr({text}, -{last})) \
                 ELSE repeat('*', length({text})) END"
            ),
            (MaskWith::Redact | MaskWith::Lifted, _) if is_string => {
                format!("CASE WHEN {text} IS NOT NULL THEN '***' END")
            }
            (MaskWith::Redact | MaskWith::Lifted, _) => format!("CASE WHEN FALSE THEN {value} END"),
        }
    }
}

impl ColumnRule for MaskColumn {
    fn column(&self) -> &str {
        &self.column
    }

    fn if_missing(&self) -> IfMissing {
        self.if_missing
    }

    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered> {
        let column = columns.field(&self.column)?;
        if column.cast.is_some() && self.with != MaskWith::Redact {
            return Err(NotLowered::unfit(
                "the column gets a stated type too",
                "take the type out: the mask decides it",
            ));
        }
        let published_type = column.cast.as_ref().unwrap_or(&column.data_type);
        let masked = Expression::of_plan(&self.sql(&column.sql(), published_type), Kind::Row)
            .map_err(|errors| NotLowered::unfit(errors.to_string(), "simplify the column's expression"))?;
        let (sql, data_type) = columns.typed(&masked)?;
        let column = columns.field(&self.column)?;
        column.compute(sql, data_type.unwrap_or(DataType::Boolean))?;
        column.is_hidden = true;
        column.notes.push(RuleNote::Masked { column: column.path.clone(), mask: self.with.to_string() });
        Ok(())
    }

    fn contradiction(&self) -> Option<String> {
        let keys =
            [("key", self.key.is_some(), MaskWith::KeyedHash), ("last", self.last.is_some(), MaskWith::KeepLast)];
        keys.into_iter().find(|(_, is_set, with)| *is_set != (self.with == *with)).map(|(key, is_set, with)| {
            if is_set { format!("`{key}` is only for `with: {with}`") } else { format!("`with: {with}` needs `{key}`") }
        })
    }
}
