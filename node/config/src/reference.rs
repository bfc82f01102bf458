//! References: secrets and paths that stand elsewhere.
//!
//! Holds: their form. What they stand for is asked of the caller; it never reaches logs, ledger or errors.

use serde_json::Value;

use super::errors::{ConfigErrors, key_below};

/// Something that stands elsewhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reference {
    /// `${env:NAME}`: a variable of the process.
    Env(String),
    /// `${file:PATH}`: a file's content, without the line end at its end.
    File(String),
    /// A file of a Hadoop cluster's configuration: its content, which is empty if it does not exist.
    OptionalFile(String),
}

/// Returns the value of a reference, or the reason why it has none.
pub(super) type Lookup<'a> = &'a dyn Fn(&Reference) -> Result<String, String>;

/// Replaces every reference in every text of `value`.
pub(super) fn resolve(value: &mut Value, at: &str, lookup: Lookup<'_>, errors: &mut ConfigErrors) {
    match value {
        Value::String(text) if text.contains("${") => match replaced(text, lookup) {
            Ok(new) => {
                *text = new;
                errors.references.insert(at.to_owned());
            }
            Err(why) => {
                errors.add(at, why, "references are ${env:NAME} and ${file:/absolute/path}");
                errors.left_out.insert(at.to_owned());
            }
        },
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                resolve(item, &format!("{at}[{index}]"), lookup, errors);
            }
        }
        Value::Object(fields) => {
            for (key, item) in fields.iter_mut() {
                resolve(item, &key_below(at, key), lookup, errors);
            }
        }
        _ => {}
    }
}

fn replaced(text: &str, lookup: Lookup<'_>) -> Result<String, String> {
    let mut done = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        let (inner, after) = after.split_once('}').ok_or("a reference is not closed")?;
        let reference = match inner.split_once(':') {
            Some(("env", name)) if !name.is_empty() => Reference::Env(name.to_owned()),
            Some(("file", path)) if path.starts_with('/') => Reference::File(path.to_owned()),
            _ => return Err(format!("${{{inner}}} is not a reference")),
        };
        done.push_str(before);
        done.push_str(&lookup(&reference)?);
        rest = after;
    }
    done.push_str(rest);
    Ok(done)
}
