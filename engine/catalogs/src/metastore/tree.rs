//! Thrift structs as trees of values. Requests to a metastore and to HiveServer2 are built as such. A table or a handle is read
//! as one, so that it can be sent back without losing unknown fields.

use thrift::protocol::{
    TBinaryOutputProtocol, TFieldIdentifier, TInputProtocol, TListIdentifier, TMapIdentifier, TMessageIdentifier,
    TMessageType, TOutputProtocol, TSetIdentifier, TStructIdentifier, TType,
};
use thrift::{ApplicationError, ProtocolErrorKind, new_protocol_error};

use super::wire::{self, MAX_DEPTH};

/// A field of a struct, or an argument of a call, with its number.
pub type Field = (i16, Value);

/// The fields of a struct.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tree(Vec<Field>);

/// A value of one of Thrift's types.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the variants are named after those types")]
pub enum Value {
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
    /// Reads a struct with all its fields.
    pub fn read(input: &mut dyn TInputProtocol) -> thrift::Result<Self> {
        Self::read_at(input, 0)
    }

    fn read_at(input: &mut dyn TInputProtocol, depth: usize) -> thrift::Result<Self> {
        let mut fields = Vec::new();
        wire::fields(input, |input, number, kind| {
            fields.push((number, Value::read(input, kind, depth + 1)?));
            Ok(true)
        })?;
        Ok(Self(fields))
    }

    /// The field that these numbers lead to, through nested structs.
    #[must_use]
    pub fn at(&self, path: &[i16]) -> Option<&Value> {
        let (number, rest) = path.split_first()?;
        match (&self.0.iter().find(|(known, _)| known == number)?.1, rest) {
            (value, []) => Some(value),
            (Value::Struct(inner), _) => inner.at(rest),
            _ => None,
        }
    }

    /// The field, if it is a number of 32 bits.
    #[must_use]
    pub fn int(&self, field: i16) -> Option<i32> {
        if let Value::Int(number) = self.at(&[field])? { Some(*number) } else { None }
    }

    /// The field, if it is a string.
    #[must_use]
    pub fn text(&self, field: i16) -> Option<String> {
        let Value::Bytes(bytes) = self.at(&[field])? else { return None };
        Some(String::from_utf8_lossy(bytes).into_owned())
    }

    /// The field, if it is a struct.
    #[must_use]
    pub fn inner(&self, field: i16) -> Option<&Self> {
        if let Value::Struct(inner) = self.at(&[field])? { Some(inner) } else { None }
    }

    /// The elements of the field; none if it is not a list.
    #[must_use]
    pub fn list(&self, field: i16) -> &[Value] {
        if let Some(Value::List(_, items)) = self.at(&[field]) { items } else { &[] }
    }

    pub(super) fn set(&mut self, number: i16, value: Value) {
        self.0.retain(|(known, _)| *known != number);
        self.0.push((number, value));
    }

    /// Takes those of these fields that `other` has.
    pub(super) fn take_fields(&mut self, other: Self, numbers: &[i16]) {
        for (number, value) in other.0.into_iter().filter(|(number, _)| numbers.contains(number)) {
            self.set(number, value);
        }
    }
}

/// A string.
pub fn text(text: &str) -> Value {
    Value::Bytes(text.into())
}

/// A struct with these fields.
pub fn structure(fields: impl IntoIterator<Item = Field>) -> Value {
    Value::Struct(Tree(fields.into_iter().collect()))
}

/// A list whose elements have the type `of`.
pub fn list(of: TType, items: impl IntoIterator<Item = Value>) -> Value {
    let items = Vec::from_iter(items);
    Value::List(TListIdentifier::new(of, size(items.len())), items)
}

pub(super) fn texts(items: &[String]) -> Value {
    list(TType::String, items.iter().map(|item| text(item)))
}

/// A map of strings.
pub fn text_map<'a>(entries: impl IntoIterator<Item = (&'a str, &'a str)>) -> Value {
    let items: Vec<Value> = entries.into_iter().flat_map(|(key, value)| [text(key), text(value)]).collect();
    Value::Map(TMapIdentifier::new(TType::String, TType::String, size(items.len() / 2)), items)
}

fn size(length: usize) -> i32 {
    i32::try_from(length).expect("a request has the columns or properties of one table, or a page of names")
}

/// The bytes of a call or a reply in the binary protocol.
pub fn message(name: &str, kind: TMessageType, sequence: i32, fields: &[Field]) -> thrift::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut output = TBinaryOutputProtocol::new(&mut bytes, true);
    output.write_message_begin(&TMessageIdentifier::new(name, kind, sequence))?;
    write(&mut output, fields)?;
    output.write_message_end()?;
    Ok(bytes)
}

/// Reads the head of the reply to a call. The server's exception comes back if it did not run the call.
pub fn begin_reply(
    input: &mut dyn TInputProtocol,
    name: &str,
    sequence: i32,
) -> thrift::Result<Option<ApplicationError>> {
    let begin = input.read_message_begin()?;
    thrift::protocol::verify_expected_service_call(name, &begin.name)?;
    thrift::protocol::verify_expected_sequence_number(sequence, begin.sequence_number)?;
    if begin.message_type == TMessageType::Exception {
        return thrift::Error::read_application_error_from_in_protocol(input).map(Some);
    }
    thrift::protocol::verify_expected_message_type(TMessageType::Reply, begin.message_type)?;
    Ok(None)
}

/// Writes a struct with these fields.
fn write(output: &mut dyn TOutputProtocol, fields: &[Field]) -> thrift::Result<()> {
    output.write_struct_begin(&TStructIdentifier::new(""))?;
    for (number, value) in fields {
        output.write_field_begin(&TFieldIdentifier::new("", value.kind(), *number))?;
        value.write(output)?;
        output.write_field_end()?;
    }
    output.write_field_stop()?;
    output.write_struct_end()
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
                return Err(wire::invalid(format!("it has a field of type {other}")));
            }
        })
    }

    fn kind(&self) -> TType {
        match self {
            Self::Bool(_) => TType::Bool,
            Self::Byte(_) => TType::I08,
            Self::Short(_) => TType::I16,
            Self::Int(_) => TType::I32,
            Self::Long(_) => TType::I64,
            Self::Double(_) => TType::Double,
            Self::Bytes(_) => TType::String,
            Self::Struct(_) => TType::Struct,
            Self::List(..) => TType::List,
            Self::Set(..) => TType::Set,
            Self::Map(..) => TType::Map,
        }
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
            Self::Struct(tree) => return write(output, &tree.0),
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
            _ => structure((1..).zip(items(size + 1))),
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
