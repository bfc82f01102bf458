//! Decodes a part of the configuration, with an error for each key that is wrong.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::Segment;
use skein_policy::{PolicyCode, YamlDeserializer, read_yaml};

use super::errors::{ConfigErrors, WHOLE_FILE, key_below};

const SEE_DOCS: &str = "`skein docs configuration` describes every key";

/// Decodes the part at `at`. A key that is wrong is reported and left out, so that the others are checked.
pub(super) fn section<T: DeserializeOwned>(mut value: Value, at: &str, errors: &mut ConfigErrors) -> Option<T> {
    loop {
        let error = match serde_path_to_error::deserialize(YamlDeserializer(value.clone())) {
            Ok(section) => return Some(section),
            Err(error) => error,
        };
        let mismatch = error.inner();
        let mut path: Vec<&Segment> = error.path().iter().collect();
        let place = place_of(at, &path);
        // Only its key tells whether a reference stands for a string.
        if mismatch.code == PolicyCode::PolicyWrongType && errors.references.remove(&place) {
            let referenced = find(&mut value, &path)?;
            if let Some(Ok(plain @ (Value::Number(_) | Value::Bool(_)))) = referenced.as_str().map(read_yaml) {
                *referenced = plain;
                continue;
            }
        }
        if !errors.left_out.contains(&place) {
            let key = match mismatch.missing_key {
                Some(key) => key_below(&place, key),
                None if place.is_empty() => WHOLE_FILE.to_owned(),
                None => place,
            };
            errors.add(key, &mismatch.message, mismatch.hint.as_deref().unwrap_or(SEE_DOCS));
        }
        loop {
            errors.left_out.insert(place_of(at, &path));
            let last = path.pop()?;
            if leave_out(find(&mut value, &path)?, last) {
                break;
            }
        }
    }
}

/// Removes a key, or empties an item so that the others keep their indexes. Returns false if there is nothing to remove: the
/// list cannot have empty items, and must be left out as a whole.
fn leave_out(parent: &mut Value, step: &Segment) -> bool {
    match (parent, step) {
        (Value::Object(keys), Segment::Map { key }) => keys.shift_remove(key).is_some(),
        (Value::Array(items), Segment::Seq { index }) => !std::mem::take(&mut items[*index]).is_null(),
        _ => false,
    }
}

fn find<'v>(value: &'v mut Value, path: &[&Segment]) -> Option<&'v mut Value> {
    path.iter().try_fold(value, |value, step| match step {
        Segment::Map { key } => value.get_mut(key),
        Segment::Seq { index } => value.get_mut(index),
        _ => None,
    })
}

fn place_of(at: &str, path: &[&Segment]) -> String {
    path.iter().fold(at.to_owned(), |place, step| match step {
        Segment::Seq { index } => format!("{place}[{index}]"),
        key => key_below(&place, &key.to_string()),
    })
}

/// The items of the list at `at` with their places, without those that are empty or were left out.
pub(super) fn items<T>(list: Vec<Option<T>>, at: &str) -> impl Iterator<Item = (String, T)> {
    list.into_iter().enumerate().filter_map(move |(index, item)| Some((format!("{at}[{index}]"), item?)))
}
