//! The part of Parquet that Spark, DuckDB and pyiceberg are all known to read in an Iceberg table. Only such files are adopted.

use arrow::datatypes::{DataType as ArrowType, Field, Fields};
use parquet::arrow::{ARROW_SCHEMA_META_KEY, parquet_to_arrow_schema};
use parquet::basic::{Compression, ConvertedType, Encoding, LogicalType, PageType, Repetition, Type as PhysicalType};
use parquet::file::metadata::{ColumnChunkMetaData, FileMetaData, ParquetMetaData};
use parquet::schema::types::{Type, TypePtr};

use crate::schema::decoding::guarded;

/// The encodings of values that all of them know.
pub(super) const VALUE_ENCODINGS: [Encoding; 3] =
    [Encoding::PLAIN, Encoding::PLAIN_DICTIONARY, Encoding::RLE_DICTIONARY];

/// Why a file with these `fields` is outside of that part.
pub(super) fn obstacle(metadata: &ParquetMetaData, fields: &Fields) -> Option<&'static str> {
    let chunks = || metadata.row_groups().iter().flat_map(|group| group.columns());
    let about = metadata.file_metadata();
    if !chunks().all(has_known_compression) {
        Some("not every reader knows a file's compression")
    } else if !chunks().all(has_known_encodings) {
        Some("not every reader knows a file's encodings")
    } else if !about.schema().get_fields().iter().all(is_standard) {
        Some("a file has a list, a map or an annotation in another form than Iceberg's")
    } else if !has_plain_arrow_schema(about, fields) {
        Some("a file's ARROW:schema gives pyiceberg other types")
    } else if metadata.row_groups().iter().any(|group| group.num_rows() == 0) {
        Some("a file has an empty row group")
    } else if chunks().any(|chunk| chunk.file_path().is_some_and(|path| !path.is_empty())) {
        Some("a file's footer refers to other files")
    } else {
        None
    }
}

fn has_known_compression(chunk: &ColumnChunkMetaData) -> bool {
    use Compression as C;
    matches!(chunk.compression(), C::UNCOMPRESSED | C::SNAPPY | C::GZIP(_) | C::ZSTD(_))
}

/// A chunk lists the encodings of values and of levels together. RLE is known only for levels.
#[expect(deprecated, reason = "parquet-mr lists BIT_PACKED for levels that take no bits")]
pub(super) fn has_known_encodings(chunk: &ColumnChunkMetaData) -> bool {
    let is_for_values = |encoding| match chunk.column_type() {
        PhysicalType::BOOLEAN => encoding == Encoding::PLAIN,
        _ => VALUE_ENCODINGS.contains(&encoding),
    };
    chunk.encodings().all(|one| is_for_values(one) || matches!(one, Encoding::RLE | Encoding::BIT_PACKED))
        && (chunk.num_values() == 0 || chunk.encodings().any(is_for_values))
        && chunk.page_encoding_stats_mask().is_none_or(|pages| pages.encodings().all(is_for_values))
}

/// Whether the footer's entry allows carrying a chunk into a new file.
pub(super) fn may_be_carried(chunk: &ColumnChunkMetaData) -> bool {
    let mut pages = chunk.page_encoding_stats().into_iter().flatten();
    matches!(chunk.compression(), Compression::ZSTD(_))
        && chunk.file_path().is_none_or(str::is_empty)
        && has_known_encodings(chunk)
        && pages.all(|counted| counted.page_type != PageType::DATA_PAGE_V2)
}

fn is_standard(field: &TypePtr) -> bool {
    use ConvertedType as C;
    let info = field.get_basic_info();
    if is_repeated(field) {
        return false;
    }
    match (field.is_group(), info.converted_type()) {
        (true, C::NONE) => info.logical_type_ref().is_none() && field.get_fields().iter().all(is_standard),
        (true, C::LIST) => has_entries(field, "list", &["element"]),
        (true, C::MAP) => {
            has_entries(field, "key_value", &["key", "value"]) && !field.get_fields()[0].get_fields()[0].is_optional()
        }
        (false, C::NONE) => matches!(info.logical_type_ref(), None | Some(LogicalType::Timestamp { .. })),
        (false, C::UTF8 | C::DATE | C::TIMESTAMP_MICROS | C::INT_8 | C::INT_16 | C::INT_32 | C::INT_64) => true,
        (false, C::DECIMAL) => field.get_physical_type() != PhysicalType::BYTE_ARRAY,
        _ => false,
    }
}

fn is_repeated(field: &Type) -> bool {
    let info = field.get_basic_info();
    info.has_repetition() && info.repetition() == Repetition::REPEATED
}

/// Whether `group` holds just one repeated group called `name`, with these `parts`.
fn has_entries(group: &Type, name: &str, parts: &[&str]) -> bool {
    let [entries] = group.get_fields() else { return false };
    entries.is_group()
        && is_repeated(entries)
        && entries.name() == name
        && !entries.get_basic_info().has_id()
        && entries.get_fields().iter().map(|part| part.name()).eq(parts.iter().copied())
        && entries.get_fields().iter().all(is_standard)
}

/// Arrow's readers take their types from a schema that Arrow's writers leave in the footer, and fail if it is damaged.
fn has_plain_arrow_schema(about: &FileMetaData, stored: &Fields) -> bool {
    let entries = about.key_value_metadata();
    if entries.into_iter().flatten().all(|entry| entry.key != ARROW_SCHEMA_META_KEY) {
        return true;
    }
    guarded(|| parquet_to_arrow_schema(about.schema_descr(), entries))
        .is_ok_and(|hinted| are_alike(hinted.fields(), stored))
}

fn are_alike(hinted: &Fields, stored: &Fields) -> bool {
    hinted.len() == stored.len() && hinted.iter().zip(stored).all(|(hinted, stored)| is_alike(hinted, stored))
}

/// Only the width of offsets may differ.
fn is_alike(hinted: &Field, stored: &Field) -> bool {
    use ArrowType as A;
    hinted.extension_type_name().is_none()
        && match (hinted.data_type(), stored.data_type()) {
            (A::LargeUtf8, A::Utf8) | (A::LargeBinary, A::Binary) => true,
            (A::List(hinted) | A::LargeList(hinted), A::List(stored)) | (A::Map(hinted, _), A::Map(stored, _)) => {
                is_alike(hinted, stored)
            }
            (A::Struct(hinted), A::Struct(stored)) => are_alike(hinted, stored),
            (hinted, stored) => hinted == stored,
        }
}

#[cfg(test)]
mod tests {
    use parquet::schema::parser::parse_message_type;

    use super::*;

    #[test]
    fn only_icebergs_own_forms_of_lists_and_maps_are_standard_at_any_depth() {
        for (field, expected) in [
            ("optional group a (LIST) { repeated group list { optional int32 element; } }", true),
            ("optional group a (LIST) { repeated group bag { optional int32 element; } }", false),
            ("optional group a (LIST) { repeated int32 element; }", false),
            ("optional group a (LIST) { repeated group element { optional int32 x; optional int32 y; } }", false),
            ("repeated int32 element;", false),
            ("optional group a (MAP) { repeated group key_value { required int32 key; optional int32 value; } }", true),
            (
                "optional group a (MAP) { repeated group key_value { optional int32 key; optional int32 value; } }",
                false,
            ),
            ("optional binary a (JSON);", false),
            ("optional binary a (DECIMAL(9,2));", false),
        ] {
            let schema = parse_message_type(&format!("message m {{ optional group outer {{ {field} }} }}")).unwrap();
            assert_eq!(is_standard(&schema.get_fields()[0]), expected, "{field}");
        }
    }
}
