//! A Parquet file's columns as Arrow types.
//!
//! In: Parquet schemas. Out: [`FileSchema`]. Not here: differences from a description (`adapter`).

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, TimeUnit};
use parquet::arrow::parquet_to_arrow_schema;
use parquet::basic::{ConvertedType, LogicalType, Repetition, Type as PhysicalType};
use parquet::errors::ParquetError;
use parquet::schema::types::{SchemaDescriptor, Type, TypePtr};

use crate::schema::file_schema::{FileSchema, INT96_MARK, UUID_MARK, map_leaves};

impl FileSchema {
    /// The columns of `descriptor`. What an Arrow writer left in the footer is ignored: Hive does not know it.
    pub fn of(descriptor: &SchemaDescriptor) -> Result<Self, ParquetError> {
        let plain = parquet_to_arrow_schema(descriptor, None)?;
        let mut leaf = 0;
        let mut has_int96 = Vec::with_capacity(plain.fields().len());
        let fields = plain.fields().iter().map(|field| {
            let mut found = false;
            let field = in_micros(field, descriptor, &mut leaf, &mut found);
            has_int96.push(found);
            field
        });
        let mut schema = Self::new(fields.collect());
        schema.has_int96 = has_int96;
        schema.integer_decimals = integer_decimals(descriptor);
        Ok(schema)
    }

    /// The same with its UUIDs and INT96 timestamps marked. That is for inspections: a reader takes no metadata that the file lacks.
    pub fn with_marks(self, descriptor: &SchemaDescriptor) -> Self {
        let mut columns = descriptor.columns().iter();
        let mut mark = |mut field: Field| {
            let key = match columns.next() {
                Some(column) if column.logical_type_ref() == Some(&LogicalType::Uuid) => UUID_MARK,
                Some(column) if column.physical_type() == PhysicalType::INT96 => INT96_MARK,
                _ => return field,
            };
            field.metadata_mut().insert(key.to_owned(), String::new());
            field
        };
        let fields = self.fields.iter().map(|field| map_leaves(field, &mut mark)).collect();
        self.with_fields(fields)
    }
}

/// The same type with its strings as plain bytes, which the decoder does not check.
pub(super) fn without_strings(of: &TypePtr) -> Result<TypePtr, ParquetError> {
    let info = of.get_basic_info();
    if of.is_group() {
        let fields = of.get_fields().iter().map(without_strings).collect::<Result<_, _>>()?;
        return Ok(Arc::new(Type::GroupType { basic_info: info.clone(), fields }));
    }
    if !matches!(info.converted_type(), ConvertedType::UTF8 | ConvertedType::JSON) {
        return Ok(Arc::clone(of));
    }
    let bytes = Type::primitive_type_builder(info.name(), PhysicalType::BYTE_ARRAY).with_repetition(info.repetition());
    bytes.with_id(info.has_id().then(|| info.id())).build().map(Arc::new)
}

/// The same type with three levels for each list of maps that has the older two, which the decoder refuses. The levels of the
/// values stay the same. The new groups have Hive's names, so that such a file is never adopted.
pub(super) fn with_wrapped_maps(of: &TypePtr) -> Result<TypePtr, ParquetError> {
    if !of.is_group() {
        return Ok(Arc::clone(of));
    }
    let info = of.get_basic_info();
    let mut fields: Vec<TypePtr> = of.get_fields().iter().map(with_wrapped_maps).collect::<Result<_, _>>()?;
    if let [map] = fields.as_mut_slice()
        && info.converted_type() == ConvertedType::LIST
        && is_repeated_map(map)
    {
        let element = Type::group_type_builder("array_element")
            .with_repetition(Repetition::REQUIRED)
            .with_converted_type(ConvertedType::MAP)
            .with_id(map.get_basic_info().has_id().then(|| map.get_basic_info().id()))
            .with_fields(map.get_fields().to_vec());
        let bag = Type::group_type_builder("bag").with_repetition(Repetition::REPEATED);
        *map = Arc::new(bag.with_fields(vec![Arc::new(element.build()?)]).build()?);
    }
    Ok(Arc::new(Type::GroupType { basic_info: info.clone(), fields }))
}

/// Whether some list in `of` has its maps as its repeated group.
pub(super) fn has_unwrapped_maps(of: &Type) -> bool {
    let is_list = of.get_basic_info().converted_type() == ConvertedType::LIST;
    of.is_group() && of.get_fields().iter().any(|field| is_list && is_repeated_map(field) || has_unwrapped_maps(field))
}

fn is_repeated_map(of: &Type) -> bool {
    let info = of.get_basic_info();
    of.is_group()
        && info.converted_type() == ConvertedType::MAP
        && info.has_repetition()
        && info.repetition() == Repetition::REPEATED
}

fn integer_decimals(descriptor: &SchemaDescriptor) -> Vec<ArrowType> {
    let decimals = descriptor.columns().iter().filter(|column| {
        column.converted_type() == ConvertedType::DECIMAL
            && matches!(column.physical_type(), PhysicalType::INT32 | PhysicalType::INT64)
    });
    // Integers have room for 18 digits, and the schema's parser has checked that.
    decimals.map(|column| ArrowType::Decimal128(column.type_precision() as u8, column.type_scale() as i8)).collect()
}

/// The same field with INT96 leaves in microseconds: as nanoseconds they overflow before 1677 and after 2262.
/// (64-bit nanoseconds must not be touched: the reader would take them for microseconds.)
fn in_micros(field: &FieldRef, descriptor: &SchemaDescriptor, leaf: &mut usize, found: &mut bool) -> FieldRef {
    map_leaves(field, &mut |field| {
        let int96 = descriptor.columns().get(*leaf).is_some_and(|column| column.physical_type() == PhysicalType::INT96);
        *leaf += 1;
        *found |= int96;
        if int96 { field.with_data_type(ArrowType::Timestamp(TimeUnit::Microsecond, None)) } else { field }
    })
}

#[cfg(test)]
mod tests {
    use parquet::schema::parser::parse_message_type;

    use super::*;
    use crate::schema::file_schema::type_in_file;

    fn schema(message: &str) -> FileSchema {
        FileSchema::of(&SchemaDescriptor::new(Arc::new(parse_message_type(message).unwrap()))).unwrap()
    }

    #[test]
    fn types_of_hives_own_writer_are_recognised() {
        let schema = schema(
            "message hive_schema {
                optional int32 ti (INTEGER(8,true)); optional int32 i; optional int96 ts; optional binary s (UTF8);
                optional fixed_len_byte_array(8) m (DECIMAL(18,4)); optional int32 dd (DATE);
                optional group arr (LIST) { repeated group bag { optional int96 array_element; } }
                optional group mp (MAP) { repeated group map (MAP_KEY_VALUE) { required binary key (UTF8); optional int64 value; } }
                optional group st { optional int32 x; optional binary y; }
                optional int64 nanos (TIMESTAMP(NANOS,false));
            }",
        );
        let types: Vec<String> =
            schema.fields.iter().map(|field| type_in_file(field.data_type()).unwrap().to_string()).collect();
        assert_eq!(
            types,
            [
                "tinyint",
                "int",
                "timestamp",
                "string",
                "decimal(18,4)",
                "date",
                "array<timestamp>",
                "map<string,bigint>",
                "struct<x:int,y:binary>",
                "timestamp"
            ]
        );
        assert_eq!(schema.has_int96, [false, false, true, false, false, false, true, false, false, false]);
        assert_eq!(schema.fields[2].data_type(), &ArrowType::Timestamp(TimeUnit::Microsecond, None));
        assert_eq!(schema.fields[9].data_type(), &ArrowType::Timestamp(TimeUnit::Nanosecond, None));
    }

    #[test]
    fn columns_are_found_whatever_their_case() {
        let schema = schema("message m { optional int32 A; optional int32 a; optional int32 Straße; }");
        assert_eq!(schema.positions("a"), [0, 1]);
        assert_eq!(schema.positions("STRAßE"), [2]);
        assert!(schema.positions("b").is_empty());
    }

    #[test]
    fn what_has_no_counterpart_is_named() {
        for (message, name) in [
            ("optional int64 t (TIME(MICROS,false));", "time"),
            ("optional int64 u (INTEGER(64,false));", "unsigned bigint"),
        ] {
            let schema = schema(&format!("message m {{ {message} }}"));
            assert!(type_in_file(schema.fields[0].data_type()).unwrap_err().contains(name));
        }
    }
}
