//! Copies a payload from one layout to another, and matches fields and variants by name.
//!
//! A field that only the target has is written as its empty value. A field that only the source has is left out if it is empty.
//! Anything else that the target lacks is refused by name, because its reader would not learn of it.

use std::collections::BTreeMap;

use super::layout::{Container, Content, Layout, Named, Shape};
use super::{Mismatch, wrong};

/// Codes of problems are added all the time. An older format has this in the place of a new one; the problem's words say the rest.
const SHOWN_INSTEAD: (&str, &str) = ("Code", "INTERNAL");

/// Formats before 9 get a problem without its kind.
const RECOVERABLE: (&str, &str) = ("Problem", "kind");
/// Only in these frames, which say something for the first time. Copies of the log and of the state must all be equal.
const FIRST_HAND: [&str; 2] = ["Proposal", "Refusal"];

/// Appends the converted payload of a frame to `out`, and returns how many bytes of `payload` it has read.
pub fn convert(
    frame: &str,
    payload: &[u8],
    source: &Layout,
    target: &Layout,
    out: &mut Vec<u8>,
) -> Result<usize, Mismatch> {
    let mut converter = Converter { source, target, rest: payload, out, is_first_hand: FIRST_HAND.contains(&frame) };
    converter.value(source.frame(frame)?, target.frame(frame)?)?;
    Ok(payload.len() - converter.rest.len())
}

struct Converter<'a> {
    source: &'a Layout,
    target: &'a Layout,
    rest: &'a [u8],
    out: &'a mut Vec<u8>,
    is_first_hand: bool,
}

type Variants = BTreeMap<u32, Named<Content>>;

impl<'a> Converter<'a> {
    fn value(&mut self, from: &Shape, to: &Shape) -> Result<(), Mismatch> {
        match (from, to) {
            (Shape::TypeName(from), Shape::TypeName(to)) => self.container(from, to),
            (Shape::Option(from), Shape::Option(to)) => match self.copy(1)? {
                [0] => Ok(()),
                [1] => self.value(from, to),
                other => wrong(format!("an option begins with 0 or 1, not with {other:?}")),
            },
            (Shape::Seq(from), Shape::Seq(to)) => {
                let count = self.copy_count()?;
                self.repeated(count, from, to)
            }
            (Shape::TupleArray { content: from, size }, Shape::TupleArray { content: to, size: same })
                if size == same =>
            {
                self.repeated(*size, from, to)
            }
            (Shape::Map { key, value }, Shape::Map { key: to_key, value: to_value }) => {
                for _ in 0..self.copy_count()? {
                    self.value(key, to_key)?;
                    self.value(value, to_value)?;
                }
                Ok(())
            }
            (Shape::Tuple(from), Shape::Tuple(to)) => self.tuple(from, to),
            _ if from == to => self.primitive(from),
            _ => wrong(format!("one format has {from:?} where the other has {to:?}")),
        }
    }

    /// Ranges and UTF-8 are checked by the decoder that reads the result.
    fn primitive(&mut self, shape: &Shape) -> Result<(), Mismatch> {
        let length = match shape {
            Shape::Bool | Shape::I8 | Shape::U8 => 1,
            Shape::F32 => 4,
            Shape::F64 => 8,
            Shape::Str | Shape::Bytes => self.copy_count()?,
            Shape::I16 | Shape::I32 | Shape::I64 | Shape::U16 | Shape::U32 | Shape::U64 => {
                let number = self.read_varint()?;
                self.write_varint(number);
                0
            }
            _ => 0,
        };
        self.copy(length).map(drop)
    }

    fn repeated(&mut self, count: usize, from: &Shape, to: &Shape) -> Result<(), Mismatch> {
        if let (Shape::U8, Shape::U8) = (from, to) {
            return self.copy(count).map(drop);
        }
        (0..count).try_for_each(|_| self.value(from, to))
    }

    fn tuple(&mut self, from: &[Shape], to: &[Shape]) -> Result<(), Mismatch> {
        if from.len() != to.len() {
            return wrong(format!("a tuple has {} elements in one format and {} in the other", from.len(), to.len()));
        }
        from.iter().zip(to).try_for_each(|(from, to)| self.value(from, to))
    }

    fn container(&mut self, name: &str, target_name: &str) -> Result<(), Mismatch> {
        match (self.source.container(name)?, self.target.container(target_name)?) {
            (Container::UnitStruct, Container::UnitStruct) => Ok(()),
            (Container::NewTypeStruct(from), Container::NewTypeStruct(to)) => self.value(from, to),
            (Container::TupleStruct(from), Container::TupleStruct(to)) => self.tuple(from, to),
            (Container::Struct(from), Container::Struct(to)) => self.fields(name, from, to),
            (Container::Enum(from), Container::Enum(to)) => self.variant(name, from, to),
            _ => wrong(format!("{name} is another kind of type in the other format")),
        }
    }

    fn variant(&mut self, name: &str, from: &Variants, to: &Variants) -> Result<(), Mismatch> {
        let number = self.read_varint()?;
        let Some(variant) = u32::try_from(number).ok().and_then(|number| from.get(&number)) else {
            return wrong(format!("{name} has no variant {number}"));
        };
        let find = |wanted: &str| to.iter().find(|(_, other)| other.name == wanted);
        let mut found = find(&variant.name);
        if found.is_none() && name == SHOWN_INSTEAD.0 {
            found = find(SHOWN_INSTEAD.1);
        }
        let Some((number, other)) = found else { return Err(Mismatch::Unknown(format!("{name} {}", variant.name))) };
        self.write_varint(u64::from(*number));
        match (&variant.value, &other.value) {
            (Content::Unit, Content::Unit) => Ok(()),
            (Content::NewType(from), Content::NewType(to)) => self.value(from, to),
            (Content::Tuple(from), Content::Tuple(to)) => self.tuple(from, to),
            (Content::Struct(from), Content::Struct(to)) => self.fields(&variant.name, from, to),
            _ => wrong(format!("{name} {} is another kind of variant in the other format", variant.name)),
        }
    }

    fn fields(&mut self, of: &str, from: &[Named<Shape>], to: &[Named<Shape>]) -> Result<(), Mismatch> {
        let mut unwritten = to;
        for field in from {
            if let Some(position) = unwritten.iter().position(|other| other.name == field.name) {
                self.write_empty(&unwritten[..position])?;
                self.value(&field.value, &unwritten[position].value)?;
                unwritten = &unwritten[position + 1..];
            } else if to.iter().any(|other| other.name == field.name) {
                return wrong(format!("{of}.{} has another position in the other format", field.name));
            } else if self.is_first_hand && (of, field.name.as_str()) == RECOVERABLE {
                self.skip(&field.value)?;
            } else if !self.skip_empty(&field.value)? {
                return Err(Mismatch::Unknown(format!("{of}.{}", field.name)));
            }
        }
        self.write_empty(unwritten)
    }

    fn write_empty(&mut self, fields: &[Named<Shape>]) -> Result<(), Mismatch> {
        for field in fields {
            let length = self.target.empty_length(&field.value)?;
            self.out.resize(self.out.len() + length, 0);
        }
        Ok(())
    }

    /// Reads the next value, and writes nothing.
    fn skip(&mut self, shape: &Shape) -> Result<(), Mismatch> {
        let mut unused = Vec::new();
        let mut reader = Converter {
            source: self.source,
            target: self.source,
            rest: self.rest,
            out: &mut unused,
            is_first_hand: false,
        };
        reader.value(shape, shape)?;
        let length = self.rest.len() - reader.rest.len();
        self.take(length).map(drop)
    }

    /// Returns false if the next value is not empty.
    fn skip_empty(&mut self, shape: &Shape) -> Result<bool, Mismatch> {
        let length = self.source.empty_length(shape)?;
        if self.rest.iter().take(length).any(|byte| *byte != 0) {
            return Ok(false);
        }
        self.take(length).map(|_| true)
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8], Mismatch> {
        let Some((taken, rest)) = self.rest.split_at_checked(count) else {
            return wrong(format!("{count} bytes are expected, and {} are left", self.rest.len()));
        };
        self.rest = rest;
        Ok(taken)
    }

    fn copy(&mut self, count: usize) -> Result<&'a [u8], Mismatch> {
        let taken = self.take(count)?;
        self.out.extend_from_slice(taken);
        Ok(taken)
    }

    /// Each element has at least one byte, so a wrong count is refused at once.
    fn copy_count(&mut self) -> Result<usize, Mismatch> {
        let count = self.read_varint()?;
        self.write_varint(count);
        match usize::try_from(count) {
            Ok(count) if count <= self.rest.len() => Ok(count),
            _ => wrong(format!("{count} elements are said to follow in {} bytes", self.rest.len())),
        }
    }

    /// bincode writes a number in one byte, or after a byte that gives its length.
    fn read_varint(&mut self) -> Result<u64, Mismatch> {
        let length = match self.take(1)?[0] {
            small @ 0..=250 => return Ok(u64::from(small)),
            251 => 2,
            252 => 4,
            253 => 8,
            other => return wrong(format!("no number of 64 bits begins with {other}")),
        };
        let mut bytes = [0; 8];
        bytes[..length].copy_from_slice(self.take(length)?);
        Ok(u64::from_le_bytes(bytes))
    }

    fn write_varint(&mut self, number: u64) {
        let (marker, length) = match number {
            0..=250 => (None, 1),
            251..=0xffff => (Some(251), 2),
            0x1_0000..=0xffff_ffff => (Some(252), 4),
            _ => (Some(253), 8),
        };
        self.out.extend(marker);
        self.out.extend_from_slice(&number.to_le_bytes()[..length]);
    }
}
