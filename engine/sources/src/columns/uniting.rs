//! Finds one type for a column whose files have several, by [`DataType::united_if_exact`].
//!
//! A file without a value in a column does not decide its type. For example, pandas writes a column of nulls as `double`, and the
//! next day's file has strings in it. The same holds for each field of a struct.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{Array, AsArray};
use arrow::datatypes::DataType as ArrowType;
use skein_model::types::{DataType, NameIndex, StructField, is_same_name};

/// A column of files that nothing describes.
pub(crate) struct StoredColumn {
    pub(crate) name: String,
    /// Its different types, in the order of their first files.
    pub(crate) types: Vec<StoredType>,
}

pub(crate) struct StoredType {
    pub(crate) data_type: DataType,
    /// The kinds of files that have it, as positions among the tails.
    pub(crate) kinds: Vec<usize>,
    pub(crate) first_file: String,
}

pub(super) fn add(types: &mut Vec<StoredType>, data_type: DataType, kinds: &[usize], file: &str) {
    match types.iter_mut().find(|known| known.data_type == data_type) {
        Some(known) => {
            known.kinds.extend(kinds);
            known.kinds.sort_unstable();
        }
        None => types.push(StoredType { data_type, kinds: kinds.to_vec(), first_file: file.to_owned() }),
    }
}

/// The way from a column to one of its parts: the names of fields in lower case, and a mark for each element, key or value.
pub(crate) type PartPath = Vec<String>;

const ELEMENT: &str = "[]";
const KEY: &str = "[key]";
const VALUE: &str = "[value]";

fn parts(data_type: &DataType) -> Vec<(String, &DataType)> {
    match data_type {
        DataType::Array(element) => vec![(ELEMENT.to_owned(), element)],
        DataType::Map(key, value) => vec![(KEY.to_owned(), key), (VALUE.to_owned(), value)],
        DataType::Struct(fields) => fields.iter().map(|field| (field.name.to_lowercase(), &field.data_type)).collect(),
        _ => Vec::new(),
    }
}

/// The parts in which the `types` differ, other than by the fields of their structs.
pub(crate) fn disputed_parts<'a>(types: impl Iterator<Item = &'a DataType>) -> BTreeSet<PartPath> {
    let mut first_seen: BTreeMap<PartPath, &DataType> = BTreeMap::new();
    let mut disputed = BTreeSet::new();
    let mut open: Vec<(PartPath, &DataType)> = types.map(|data_type| (Vec::new(), data_type)).collect();
    while let Some((path, data_type)) = open.pop() {
        open.extend(parts(data_type).into_iter().map(|(step, part)| ([&path[..], &[step]].concat(), part)));
        let first = *first_seen.entry(path.clone()).or_insert(data_type);
        let is_same_kind = std::mem::discriminant(first) == std::mem::discriminant(data_type);
        if !is_same_kind || data_type.is_primitive() && first != data_type {
            disputed.insert(path);
        }
    }
    disputed
}

/// Whether a `disputed` part of the column `name` lies inside of the field at the dotted `path`.
pub(crate) fn is_disputed_inside(name: &str, disputed: &BTreeSet<PartPath>, path: &str) -> bool {
    let prefix = format!("{path}.").to_lowercase();
    disputed.iter().any(|part| {
        let fields = part.iter().filter(|step| ![ELEMENT, KEY, VALUE].contains(&step.as_str()));
        fields.fold(name.to_lowercase(), |path, field| format!("{path}.{field}")).starts_with(&prefix)
    })
}

/// Whether `array` may have a value at `path`; `None` if it has no such part.
pub(crate) fn has_value(array: &dyn Array, path: &[String]) -> Option<bool> {
    let Some((step, rest)) = path.split_first() else { return Some(array.logical_null_count() < array.len()) };
    match array.data_type() {
        ArrowType::List(_) if step == ELEMENT => has_value(array.as_list::<i32>().values(), rest),
        ArrowType::Map(..) if step == KEY => has_value(array.as_map().keys(), rest),
        ArrowType::Map(..) if step == VALUE => has_value(array.as_map().values(), rest),
        ArrowType::Struct(fields) => {
            let position = fields.iter().position(|field| is_same_name(field.name(), step))?;
            has_value(array.as_struct().column(position), rest)
        }
        _ => None,
    }
}

/// One of a column's types, with the disputed parts in which its files have no value.
#[derive(Clone)]
pub(crate) struct Candidate<'a> {
    pub(crate) data_type: &'a DataType,
    pub(crate) valueless: BTreeSet<PartPath>,
}

/// The type that holds the values of all `candidates`, if there is one. A part without any value keeps its first type.
pub(crate) fn united(candidates: &[Candidate<'_>]) -> Option<DataType> {
    let all: Vec<_> = candidates.iter().map(|candidate| (candidate.data_type, &candidate.valueless)).collect();
    united_at(&all, &mut Vec::new())
}

fn united_at(types: &[(&DataType, &BTreeSet<PartPath>)], path: &mut PartPath) -> Option<DataType> {
    let deciding: Vec<&DataType> =
        types.iter().filter(|(_, valueless)| !valueless.contains(path)).map(|(data_type, _)| *data_type).collect();
    let first = deciding.first().copied().or(types.first().map(|(data_type, _)| *data_type))?;
    if first.is_primitive() {
        return deciding.iter().try_fold(first.clone(), |wide, other| wide.united_if_exact(other));
    }
    let is_alike = |other: &DataType| std::mem::discriminant(other) == std::mem::discriminant(first);
    if !deciding.iter().all(|other| is_alike(other)) {
        return None;
    }
    let alike: Vec<_> = types.iter().filter(|(data_type, _)| is_alike(data_type)).collect();
    let mut inner: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (data_type, valueless) in &alike {
        for (step, part) in parts(data_type) {
            inner.entry(step).or_default().push((part, *valueless));
        }
    }
    let mut part = |step: &str| {
        path.push(step.to_owned());
        let united = united_at(&inner[step], path);
        path.pop();
        united
    };
    Some(match first {
        DataType::Array(_) => DataType::Array(Box::new(part(ELEMENT)?)),
        DataType::Map(..) => DataType::Map(Box::new(part(KEY)?), Box::new(part(VALUE)?)),
        _ => {
            let mut fields: Vec<StructField> = Vec::new();
            for (data_type, _) in &alike {
                let DataType::Struct(own) = data_type else { continue };
                let earlier = NameIndex::of(fields.iter().map(|field| &field.name));
                for field in own {
                    if !earlier.contains(&field.name) {
                        fields.push(StructField {
                            name: field.name.clone(),
                            data_type: part(&field.name.to_lowercase())?,
                        });
                    }
                }
            }
            DataType::Struct(fields)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each type comes with the paths of its parts without values, joined by `/`.
    fn united_text(types: &[(&str, &[&str])]) -> Option<String> {
        let parsed: Vec<DataType> = types.iter().map(|(text, _)| text.parse().unwrap()).collect();
        let path = |text: &&str| text.split('/').filter(|step| !step.is_empty()).map(str::to_owned).collect();
        let candidates: Vec<_> = parsed
            .iter()
            .zip(types)
            .map(|(data_type, (_, valueless))| Candidate { data_type, valueless: valueless.iter().map(path).collect() })
            .collect();
        united(&candidates).map(|wide| wide.to_string())
    }

    #[test]
    fn a_part_without_values_does_not_decide_its_type() {
        assert_eq!(united_text(&[("double", &[""]), ("string", &[])]).unwrap(), "string");
        assert_eq!(united_text(&[("double", &[""]), ("string", &[""])]).unwrap(), "double");
        assert_eq!(united_text(&[("string", &[""]), ("array<int>", &[])]).unwrap(), "array<int>");
        assert_eq!(
            united_text(&[("struct<a:double,b:int>", &["a"]), ("struct<B:bigint,c:date,a:string>", &[])]).unwrap(),
            "struct<a:string,b:bigint,c:date>"
        );
        assert_eq!(united_text(&[("struct<a:double>", &[]), ("struct<a:string>", &[])]), None);
    }

    #[test]
    fn a_further_field_is_no_dispute() {
        let types =
            ["struct<a:int,b:array<int>>", "struct<b:array<bigint>,c:int,a:int>"].map(|text| text.parse().unwrap());
        assert_eq!(disputed_parts(types.iter()), BTreeSet::from([vec!["b".to_owned(), ELEMENT.to_owned()]]));
    }
}
