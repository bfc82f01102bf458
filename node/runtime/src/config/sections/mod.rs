//! Decodes a part of the configuration, with an error for each key that is wrong.

mod deserializer;

use serde::de::DeserializeOwned;
use serde_path_to_error::Segment;
use serde_yaml_ng::Value;
use skein_model::expr::nearest::nearest;

use super::{ConfigError, ConfigErrors, Undecoded};
use deserializer::{DecodeError, YamlDeserializer};

/// Most errors of one part.
const MAX_ERRORS: usize = 20;
const SEE_DOCS: &str = "`skein docs configuration` describes every key";

/// Decodes one part; an empty one is the same as none. A key that is wrong is reported and left out, so that the others are checked.
pub(super) fn section<T: DeserializeOwned>(value: Option<Value>, at: &str, errors: &mut ConfigErrors) -> Option<T> {
    let mut value = value.filter(|value| !value.is_null())?;
    let before = errors.0.len();
    while errors.0.len() - before < MAX_ERRORS {
        let error = match serde_path_to_error::deserialize(YamlDeserializer(&value)) {
            Ok(section) => return Some(section),
            Err(error) => error,
        };
        let path: Vec<&Segment> = error.path().iter().collect();
        let place = path.iter().fold(at.to_owned(), |place, step| match step {
            Segment::Seq { index } => format!("{place}[{index}]"),
            other => format!("{place}.{other}"),
        });
        let error = explained(place, error.inner());
        // A key that was left out here is not missing in the file.
        if !errors.0[before..].iter().any(|earlier| earlier.at == error.at) {
            errors.0.push(error);
        }
        remove(&mut value, &path)?;
    }
    None
}

/// Removes the key at `path`; none if that is no key of a mapping.
fn remove(value: &mut Value, path: &[&Segment]) -> Option<()> {
    match path {
        [Segment::Map { key }] => value.as_mapping_mut()?.remove(key.as_str()).map(drop),
        [Segment::Map { key }, rest @ ..] => remove(value.get_mut(key.as_str())?, rest),
        [Segment::Seq { index }, rest @ ..] => remove(value.get_mut(*index)?, rest),
        _ => None,
    }
}

/// Adds the place and the advice.
fn explained(at: String, error: &DecodeError) -> ConfigError {
    let why = error.to_string();
    match error {
        DecodeError::MissingKey(key) => ConfigError {
            undecoded: Some(Undecoded::Missing),
            ..ConfigError::new(format!("{at}.{key}"), why, SEE_DOCS)
        },
        DecodeError::UnknownKey { found, known } | DecodeError::UnknownValue { found, known } => {
            let next = match nearest(found, known.iter().copied()) {
                Some(near) => format!("did you mean `{near}`?"),
                None if known.is_empty() => SEE_DOCS.to_owned(),
                None => format!("write one of {}", known.join(", ")),
            };
            ConfigError::new(at, why, next)
        }
        DecodeError::Quoted { .. } => ConfigError {
            undecoded: Some(Undecoded::FoundString),
            ..ConfigError::new(at, why, "write it without quotes")
        },
        DecodeError::WrongType { .. } | DecodeError::Other(_) => ConfigError::new(at, why, SEE_DOCS),
    }
}

#[cfg(test)]
mod tests;
