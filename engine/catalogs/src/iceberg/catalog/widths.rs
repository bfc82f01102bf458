//! Fits a table's entry to the widths of the Hive Metastore and of Glue. Iceberg's metadata keeps everything whole.

use skein_model::connection::{Ability, CatalogAbilities};
use skein_model::data_plane::Failure;
use skein_model::plan::PlanTarget;
use skein_model::shown::shortened;

use crate::iceberg::schema::TableShape;
use crate::metastore::Column;

/// Characters of a column's comment. The metastore has room for one more than Glue.
pub(super) const COMMENT_CHARS: usize = 255;
/// Characters of a name in a message.
const SHOWN_CHARS: usize = 60;

/// The most characters in the parts of a column that cannot be shortened.
pub(super) struct ColumnWidths {
    pub(super) name: usize,
    pub(super) type_text: usize,
}

/// Whether a string has at most so many characters, as Java counts them.
pub(super) fn fits(text: &str, most: usize) -> bool {
    text.encode_utf16().count() <= most
}

/// The beginning of a string, without control characters.
pub(super) fn one_line(text: &str, most: usize) -> String {
    let mut units = 0;
    let fitting = text.chars().take_while(|c| {
        units += c.len_utf16();
        units <= most
    });
    fitting.map(|c| if c.is_control() { ' ' } else { c }).collect()
}

impl ColumnWidths {
    /// The abilities of a catalog that takes any metadata, but repeats each field as a `column` of its own.
    pub(super) fn abilities_for(
        &self,
        table: &PlanTarget,
        column: impl Fn(&iceberg::spec::NestedField) -> Column,
    ) -> Result<CatalogAbilities, Failure> {
        let shape = TableShape::of(table)?;
        let refusal = shape.schema.as_struct().fields().iter().find_map(|field| self.excess(&column(field)));
        Ok(CatalogAbilities { refusal, ..CatalogAbilities::all(Ability::Present) })
    }

    fn excess(&self, column: &Column) -> Option<String> {
        let parts = [("name", &column.name, self.name), ("type", &column.type_text, self.type_text)];
        let (part, _, most) = parts.into_iter().find(|(_, text, most)| !fits(text, *most))?;
        Some(format!(
            "the {part} of the column {} has more than {most} characters",
            shortened(&column.name, SHOWN_CHARS)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_or_a_type_beyond_its_width_refuses_the_table() {
        let widths = ColumnWidths { name: 3, type_text: 6 };
        for (field, expected) in [
            (("day", "bigint"), None),
            (("days", "bigint"), Some("the name of the column days has more than 3 characters")),
            (("at", "boolean"), Some("the type of the column at has more than 6 characters")),
        ] {
            let table = skein_engine_testing::target(&[("id", "int"), field]);
            let column = |field: &iceberg::spec::NestedField| Column {
                name: field.name.clone(),
                type_text: field.field_type.to_string(),
                comment: None,
            };
            assert_eq!(widths.abilities_for(&table, column).unwrap().refusal.as_deref(), expected);
        }
    }

    #[test]
    fn a_character_that_takes_two_units_is_never_split() {
        assert_eq!(one_line("a\n😀", 4), "a 😀");
        assert_eq!(one_line("a\n😀", 3), "a ");
    }
}
