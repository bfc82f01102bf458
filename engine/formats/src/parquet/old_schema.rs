//! Repairs two things that older writers put into a footer's schema, and that the decoder refuses: a decimal without a scale,
//! which means 0, and the converted type by which parquet-cpp 1.5 marked a column of nulls.

use std::collections::BTreeMap;

use parquet::file::metadata::ParquetMetaDataReader;
use parquet::schema::types::SchemaDescPtr;
use skein_model::varint;
use thrift::protocol::{TCompactInputProtocol, TInputProtocol, TType};

/// Kinds of values in Thrift's compact protocol.
const I32: u8 = 5;
const BINARY: u8 = 8;
const STRUCT: u8 = 12;
const STOP: u8 = 0;
/// Fields of a `SchemaElement`.
const CONVERTED_TYPE: u8 = 6;
const SCALE: u8 = 7;
const LOGICAL_TYPE: u8 = 10;
/// The converted types 5 and 24, in zigzag encoding.
const DECIMAL: ThriftValue<'static> = ThriftValue { kind: I32, bytes: &[10] };
const OLD_NULL: ThriftValue<'static> = ThriftValue { kind: I32, bytes: &[48] };
const ZERO: ThriftValue<'static> = ThriftValue { kind: I32, bytes: &[0] };
/// The logical type `UNKNOWN`: a union whose field 11 is an empty struct.
const NULL: ThriftValue<'static> = ThriftValue { kind: STRUCT, bytes: &[(11 << 4) | STRUCT, STOP, STOP] };

#[derive(Clone, Copy, PartialEq, Eq)]
struct ThriftValue<'a> {
    kind: u8,
    bytes: &'a [u8],
}

/// The repaired schema of a `footer`; `None` if it has another fault.
pub(super) fn repaired(footer: &[u8]) -> Option<SchemaDescPtr> {
    // The version, and the header of the list of elements.
    let [0x15, _, 0x19, list, elements @ ..] = footer else { return None };
    let mut rest = elements;
    let count = if list >> 4 == 15 { varint::take(&mut rest)? } else { u64::from(list >> 4) };
    let mut written = footer[..footer.len() - rest.len()].to_vec();
    for _ in 0..count {
        let mut fields = element(&mut rest)?;
        match fields.get(&CONVERTED_TYPE).copied() {
            Some(converted) if converted == DECIMAL => {
                fields.entry(SCALE).or_insert(ZERO);
            }
            Some(converted) if converted == OLD_NULL => {
                fields.remove(&CONVERTED_TYPE);
                fields.entry(LOGICAL_TYPE).or_insert(NULL);
            }
            _ => {}
        }
        for (id, value) in fields {
            written.push(value.kind);
            varint::put(&mut written, u64::from(id) << 1);
            written.extend(value.bytes);
        }
        written.push(STOP);
    }
    written.push(STOP);
    ParquetMetaDataReader::decode_schema(&written).ok()
}

/// Takes the fields of one `SchemaElement`, by their ids.
fn element<'a>(rest: &mut &'a [u8]) -> Option<BTreeMap<u8, ThriftValue<'a>>> {
    let mut fields = BTreeMap::new();
    let mut id = 0_u8;
    loop {
        let header = *rest.split_off_first()?;
        id = match header >> 4 {
            _ if header == STOP => return Some(fields),
            0 => u8::try_from(varint::take(rest)? >> 1).ok()?,
            step => id.checked_add(step)?,
        };
        let kind = header & 0x0f;
        let start = *rest;
        match kind {
            I32 => {
                varint::take(rest)?;
            }
            BINARY => {
                let length = usize::try_from(varint::take(rest)?).ok()?;
                rest.split_off(..length)?;
            }
            STRUCT => TCompactInputProtocol::new(&mut *rest).skip(TType::Struct).ok()?,
            _ => return None,
        }
        fields.insert(id, ThriftValue { kind, bytes: &start[..start.len() - rest.len()] });
    }
}

#[cfg(test)]
mod tests {
    use arrow::datatypes::DataType as ArrowType;
    use skein_model::random::Random;

    use super::*;
    use crate::schema::file_schema::FileSchema;

    /// A root with two optional `int32` columns: a decimal with only a precision of 9, and one with the converted type 24.
    const FOOTER: &[u8] = b"\x15\x02\x19\x3c\x48\x01r\x15\x04\x00\
        \x15\x02\x25\x02\x18\x01n\x25\x0a\x25\x12\x00\
        \x15\x02\x25\x02\x18\x01v\x25\x30\x00\x00";

    #[test]
    fn a_missing_scale_is_zero_and_the_old_type_of_nulls_is_known() {
        assert!(ParquetMetaDataReader::decode_schema(FOOTER).is_err());
        let schema = FileSchema::of(&repaired(FOOTER).unwrap()).unwrap();
        assert_eq!(schema.fields[0].data_type(), &ArrowType::Decimal128(9, 0));
        assert_eq!(schema.fields[1].data_type(), &ArrowType::Null);
    }

    #[test]
    fn a_damaged_element_is_refused_or_stays_within_its_bytes() {
        for seed in 0..5_000 {
            let mut random = Random(seed);
            let mut bytes = FOOTER[10..].to_vec();
            let position = random.place(bytes.len());
            bytes[position] = random.pick(&[0x00, 0x05, 0x08, 0x15, 0x18, 0x7f, 0xf5, 0xff]);
            let fields = element(&mut bytes.as_slice()).unwrap_or_default();
            assert!(fields.values().map(|value| value.bytes.len()).sum::<usize>() < bytes.len());
        }
    }
}
