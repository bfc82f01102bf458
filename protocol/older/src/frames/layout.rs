//! How a format lays out its values: fields in their order, variants by their numbers.
//!
//! The files have the form of the crate `serde-reflection`, with which a test of the node writes them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Mismatch;

/// What a format stores and sends.
#[derive(Debug, Deserialize)]
pub struct Layout {
    /// What the frames hold, by the names of their kinds.
    pub(super) frames: BTreeMap<String, Shape>,
    /// Structs and enums by their names.
    pub(super) types: BTreeMap<String, Container>,
}

/// How a value is laid out.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Shape {
    /// As a struct or enum.
    TypeName(String),
    Unit,
    Bool,
    I8,
    I16,
    I32,
    I64,
    U8,
    U16,
    U32,
    U64,
    F32,
    F64,
    Str,
    Bytes,
    Option(Box<Shape>),
    Seq(Box<Shape>),
    #[serde(rename_all = "UPPERCASE")]
    Map {
        key: Box<Shape>,
        value: Box<Shape>,
    },
    Tuple(Vec<Shape>),
    /// As many of the same.
    #[serde(rename_all = "UPPERCASE")]
    TupleArray {
        content: Box<Shape>,
        size: usize,
    },
}

/// How a struct or enum is laid out.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Container {
    UnitStruct,
    NewTypeStruct(Box<Shape>),
    TupleStruct(Vec<Shape>),
    Struct(Vec<Named<Shape>>),
    Enum(BTreeMap<u32, Named<Content>>),
}

/// How the content of a variant is laid out.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Content {
    Unit,
    NewType(Box<Shape>),
    Tuple(Vec<Shape>),
    Struct(Vec<Named<Shape>>),
}

/// A field or a variant; in the file an object with one key.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "BTreeMap<String, T>", bound = "T: Deserialize<'de>")]
pub(super) struct Named<T> {
    pub(super) name: String,
    pub(super) value: T,
}

impl<T> TryFrom<BTreeMap<String, T>> for Named<T> {
    type Error = &'static str;

    fn try_from(map: BTreeMap<String, T>) -> Result<Self, Self::Error> {
        let mut entries = map.into_iter();
        match (entries.next(), entries.next()) {
            (Some((name, value)), None) => Ok(Self { name, value }),
            _ => Err("a field or variant is an object with one key"),
        }
    }
}

impl Layout {
    /// Reads a file of `formats/`, and panics on any other text.
    #[must_use]
    pub fn parse(file: &str) -> Self {
        serde_json::from_str(file).expect("the file is part of the program, and tests read it")
    }

    /// What frames with this name hold.
    pub(super) fn frame(&self, name: &str) -> Result<&Shape, Mismatch> {
        self.frames.get(name).ok_or_else(|| Mismatch::Unknown(format!("frame {name}")))
    }

    /// A struct or enum that the layout itself names.
    pub(super) fn container(&self, name: &str) -> Result<&Container, Mismatch> {
        self.types
            .get(name)
            .ok_or_else(|| Mismatch::Wrong(format!("the layout names {name} and does not say what it is")))
    }

    /// The length of the empty value: none, zero, false, no elements, the first variant, or made of such values. It is the only
    /// value that is written as zeros.
    pub(super) fn empty_length(&self, shape: &Shape) -> Result<usize, Mismatch> {
        let of_all = |shapes: &[Shape]| shapes.iter().map(|shape| self.empty_length(shape)).sum::<Result<usize, _>>();
        let of_fields = |fields: &[Named<Shape>]| {
            fields.iter().map(|field| self.empty_length(&field.value)).sum::<Result<usize, _>>()
        };
        Ok(match shape {
            Shape::Unit => 0,
            Shape::F32 => 4,
            Shape::F64 => 8,
            Shape::Tuple(shapes) => of_all(shapes)?,
            Shape::TupleArray { content, size } => size * self.empty_length(content)?,
            Shape::TypeName(name) => match self.container(name)? {
                Container::UnitStruct => 0,
                Container::NewTypeStruct(shape) => self.empty_length(shape)?,
                Container::TupleStruct(shapes) => of_all(shapes)?,
                Container::Struct(fields) => of_fields(fields)?,
                Container::Enum(variants) => match variants.get(&0).map(|first| &first.value) {
                    None | Some(Content::Unit) => 1,
                    Some(Content::NewType(shape)) => 1 + self.empty_length(shape)?,
                    Some(Content::Tuple(shapes)) => 1 + of_all(shapes)?,
                    Some(Content::Struct(fields)) => 1 + of_fields(fields)?,
                },
            },
            _ => 1,
        })
    }
}
