//! A Thrift struct with all of its fields, known or not, so that it can be changed and sent back without losing any.

use thrift::protocol::{TInputProtocol, TListIdentifier, TMapIdentifier, TOutputProtocol, TSetIdentifier, TType};
use thrift::{ProtocolErrorKind, new_protocol_error};

use crate::metastore::call::{Written, structure};
use crate::metastore::wire::{self, MAX_DEPTH};
use crate::metastore::write::field;

/// The fields of a struct, each with its number and type.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Tree(Vec<(i16, TType, Value)>);

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Value {
    Bool(bool),
    Byte(i8),
    Short(i16),
    Int(i32),
    Long(i64),
    Double(f64),
    Bytes(Vec<u8>),
    Struct(Tree),
    List(TListIdentifier, Vec<Value>),
    Set(TSetIdentifier, Vec<Value>),
    /// Keys and values in turn.
    Map(TMapIdentifier, Vec<Value>),
}

impl Tree {
    pub(super) fn read(input: &mut dyn TInputProtocol) -> thrift::Result<Self> {
        Self::read_at(input, 0)
    }

    fn read_at(input: &mut dyn TInputProtocol, depth: usize) -> thrift::Result<Self> {
        let mut fields = Vec::new();
        wire::fields(input, |input, number, kind| {
            fields.push((number, kind, Value::read(input, kind, depth + 1)?));
            Ok(true)
        })?;
        Ok(Self(fields))
    }

    /// A struct whose only field is a list of one struct.
    pub(super) fn of_list(number: i16, item: Self) -> Self {
        Self(vec![(
            number,
            TType::List,
            Value::List(TListIdentifier::new(TType::Struct, 1), vec![Value::Struct(item)]),
        )])
    }

    /// The field that these numbers lead to, through nested structs.
    pub(super) fn at(&self, path: &[i16]) -> Option<&Value> {
        let (number, rest) = path.split_first()?;
        match (&self.0.iter().find(|(known, ..)| known == number)?.2, rest) {
            (value, []) => Some(value),
            (Value::Struct(inner), _) => inner.at(rest),
            _ => None,
        }
    }

    pub(super) fn set(&mut self, number: i16, kind: TType, value: Value) {
        self.0.retain(|(known, ..)| *known != number);
        self.0.push((number, kind, value));
    }

    pub(super) fn set_string(&mut self, number: i16, string: &str) {
        self.set(number, TType::String, Value::Bytes(string.into()));
    }

    /// Takes those of these fields that `other` has.
    pub(super) fn take_fields(&mut self, other: Self, numbers: &[i16]) {
        for (number, kind, value) in other.0.into_iter().filter(|(number, ..)| numbers.contains(number)) {
            self.set(number, kind, value);
        }
    }
}

impl Written for Tree {
    fn fields(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        self.0.iter().try_for_each(|(number, kind, value)| field(output, *number, *kind, |output| value.write(output)))
    }
}

impl Value {
    /// Containers of the binary protocol have no end marker.
    fn read(input: &mut dyn TInputProtocol, kind: TType, depth: usize) -> thrift::Result<Self> {
        let items = |input: &mut dyn TInputProtocol, size: i32, kinds: &[TType]| -> thrift::Result<Vec<Self>> {
            (0..size).flat_map(|_| kinds).map(|kind| Self::read(input, *kind, depth + 1)).collect()
        };
        Ok(match kind {
            _ if depth > MAX_DEPTH => {
                return Err(new_protocol_error(ProtocolErrorKind::DepthLimit, "it is nested too deeply"));
            }
            TType::Bool => Self::Bool(input.read_bool()?),
            TType::I08 => Self::Byte(input.read_i8()?),
            TType::I16 => Self::Short(input.read_i16()?),
            TType::I32 => Self::Int(input.read_i32()?),
            TType::I64 => Self::Long(input.read_i64()?),
            TType::Double => Self::Double(input.read_double()?),
            TType::String => Self::Bytes(input.read_bytes()?),
            TType::Struct => Self::Struct(Tree::read_at(input, depth)?),
            TType::List => {
                let begin = input.read_list_begin()?;
                Self::List(begin.clone(), items(input, begin.size, &[begin.element_type])?)
            }
            TType::Set => {
                let begin = input.read_set_begin()?;
                Self::Set(begin.clone(), items(input, begin.size, &[begin.element_type])?)
            }
            TType::Map => {
                let begin = input.read_map_begin()?;
                let kinds: Vec<TType> = begin.key_type.into_iter().chain(begin.value_type).collect();
                Self::Map(begin.clone(), items(input, begin.size, &kinds)?)
            }
            other => {
                return Err(new_protocol_error(
                    ProtocolErrorKind::InvalidData,
                    format!("it has a field of type {other}"),
                ));
            }
        })
    }

    fn write(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        let items = match self {
            Self::Bool(value) => return output.write_bool(*value),
            Self::Byte(value) => return output.write_i8(*value),
            Self::Short(value) => return output.write_i16(*value),
            Self::Int(value) => return output.write_i32(*value),
            Self::Long(value) => return output.write_i64(*value),
            Self::Double(value) => return output.write_double(*value),
            Self::Bytes(value) => return output.write_bytes(value),
            Self::Struct(tree) => return structure(output, |output| tree.fields(output)),
            Self::List(begin, items) => output.write_list_begin(begin).map(|()| items),
            Self::Set(begin, items) => output.write_set_begin(begin).map(|()| items),
            Self::Map(begin, items) => output.write_map_begin(begin).map(|()| items),
        }?;
        items.iter().try_for_each(|item| item.write(output))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;
    use thrift::protocol::{TBinaryInputProtocol, TBinaryOutputProtocol};

    use super::*;

    fn drawn(random: &mut Random, kind: TType, depth: u32) -> Value {
        let plain = [TType::Bool, TType::I08, TType::I16, TType::I32, TType::I64, TType::Double, TType::String];
        let nested = [TType::Struct, TType::List, TType::Set, TType::Map, TType::String];
        let inner = random.pick(if depth < 4 { &nested[..] } else { &plain[..] });
        let size = random.below(3) as i32;
        let mut items = |count| (0..count).map(|_| drawn(random, inner, depth + 1)).collect::<Vec<_>>();
        match kind {
            TType::Bool => Value::Bool(size > 0),
            TType::I08 => Value::Byte(-3),
            TType::I16 => Value::Short(-300),
            TType::I32 => Value::Int(size - 1),
            TType::I64 => Value::Long(i64::MIN),
            TType::Double => Value::Double(0.1),
            TType::String => Value::Bytes(vec![0xff; size as usize]),
            TType::List => Value::List(TListIdentifier::new(inner, size), items(size)),
            TType::Set => Value::Set(TSetIdentifier::new(inner, size), items(size)),
            TType::Map => Value::Map(TMapIdentifier::new(inner, inner, size), items(2 * size)),
            _ => {
                Value::Struct(Tree((1..).zip(items(size + 1)).map(|(number, value)| (number, inner, value)).collect()))
            }
        }
    }

    #[test]
    fn any_struct_is_read_as_it_was_written_and_a_cut_one_is_an_error() {
        for seed in 1..300 {
            let (value, mut bytes) = (drawn(&mut Random(seed), TType::Struct, 0), Vec::new());
            value.write(&mut TBinaryOutputProtocol::new(&mut bytes, true)).unwrap();
            let read = |bytes: &[u8]| Tree::read(&mut TBinaryInputProtocol::with_config(bytes, true, wire::limits()));
            assert_eq!(Value::Struct(read(&bytes).unwrap()), value);
            assert!(read(&bytes[..seed as usize % bytes.len()]).is_err());
        }
    }
}
