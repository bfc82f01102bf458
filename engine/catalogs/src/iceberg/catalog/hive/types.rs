//! Iceberg's columns in Hive's words, as the metastore shows them.
//!
//! In: fields of a schema. Out: columns. Source: the table "Hive Integration" of Iceberg's documentation.

use iceberg::spec::PrimitiveType::{Time, TimestampNs, Timestamptz, TimestamptzNs, Uuid};
use iceberg::spec::{NestedField, Type};

use crate::iceberg::catalog::widths::{COMMENT_CHARS, one_line};
use crate::iceberg::schema::plan_type;
use crate::metastore::Column;

/// A column, for a catalog that has a type for timestamps with `zones` or one that has none.
pub(crate) fn column(field: &NestedField, zones: bool) -> Column {
    let comment = field.doc.as_ref().map(|doc| one_line(doc, COMMENT_CHARS));
    Column { name: field.name.clone(), type_text: text(&field.field_type, zones), comment }
}

fn text(of: &Type, zones: bool) -> String {
    match of {
        Type::Primitive(Timestamptz | TimestamptzNs) if zones => "timestamp with local time zone".to_owned(),
        Type::Primitive(Timestamptz | TimestamptzNs | TimestampNs) => "timestamp".to_owned(),
        Type::Primitive(Time | Uuid) => "string".to_owned(),
        // Skein writes no column whose type is unknown.
        Type::Primitive(_) | Type::Variant(_) => plan_type(of).map_or("unknown".to_owned(), |known| known.to_string()),
        Type::List(list) => format!("array<{}>", text(&list.element_field.field_type, zones)),
        Type::Map(map) => {
            format!("map<{},{}>", text(&map.key_field.field_type, zones), text(&map.value_field.field_type, zones))
        }
        Type::Struct(fields) => {
            let fields =
                fields.fields().iter().map(|field| format!("{}:{}", field.name, text(&field.field_type, zones)));
            format!("struct<{}>", fields.collect::<Vec<_>>().join(","))
        }
    }
}

#[cfg(test)]
mod tests {
    use iceberg::spec::Schema;

    use super::*;

    #[test]
    fn columns_have_the_types_that_hive_shows() {
        let schema = serde_json::json!({"type": "struct", "schema-id": 0, "fields": [
            {"id": 1, "name": "id", "type": "long", "required": false, "doc": "the number"},
            {"id": 2, "name": "fee", "type": "decimal(12, 3)", "required": false},
            {"id": 3, "name": "at", "type": "timestamptz", "required": false},
            {"id": 4, "name": "crew", "required": false, "type": {"type": "struct", "fields": [
                {"id": 5, "name": "tags", "required": false, "type":
                    {"type": "list", "element-id": 6, "element": "string", "element-required": false}},
                {"id": 7, "name": "votes", "required": false, "type":
                    {"type": "map", "key-id": 8, "key": "string", "value-id": 9, "value": "int", "value-required": false}},
            ]}},
        ]});
        let schema: Schema = serde_json::from_value(schema).unwrap();
        let columns: Vec<Column> = schema.as_struct().fields().iter().map(|field| column(field, true)).collect();
        let types: Vec<&str> = columns.iter().map(|column| column.type_text.as_str()).collect();
        let expected = [
            "bigint",
            "decimal(12,3)",
            "timestamp with local time zone",
            "struct<tags:array<string>,votes:map<string,int>>",
        ];
        assert_eq!(types, expected);
        assert_eq!(column(&schema.as_struct().fields()[2], false).type_text, "timestamp", "Hive 2 has no other");
        assert_eq!(columns[0].comment.as_deref(), Some("the number"));
    }

    #[test]
    fn a_long_comment_is_shortened_to_the_width_of_both_catalogs() {
        let field = NestedField::optional(1, "id", Type::Primitive(Uuid)).with_doc("x".repeat(257));
        assert_eq!(column(&field, false).comment, Some("x".repeat(255)));
    }
}
