//! A policy as people would write it: without what is meant anyway.

use serde_json::Value as Json;

use super::{Draft, Part, insert};
use crate::Policy;

/// What is meant where a key of a rule or term is left out, whatever rule it is.
const USUAL: [(&str, &str); 8] = [
    ("ifMissing", "refuse"),
    ("ifExists", "refuse"),
    ("direction", "asc"),
    ("nulls", "last"),
    ("transform", "identity"),
    ("strategy", "auto"),
    ("partitioning", "keep"),
    ("onDifference", "pause"),
];
/// Lists that say something by being empty.
pub(super) const SAYING: [&str; 3] = ["orderBy", "eachBatch", "require"];
/// Mappings whose keys are people's own.
const NAMED: [&str; 5] = ["labels", "tableProperties", "variables", "in", "out"];
/// Sections of which a blank document has everything that is meant where nothing is said.
const SECTIONS: [&str; 5] = ["schema", "validate", "approval", "run", "target"];

impl Draft {
    /// The document of a policy.
    ///
    /// # Errors
    /// When the policy cannot be written as JSON, which no parsed one is.
    pub fn of(policy: &Policy) -> Result<Self, serde_json::Error> {
        let mut document = written(policy)?;
        document["metadata"]["baseVersion"] = policy.metadata.base_version.into();
        Ok(Self { root: part(&document, false).unwrap_or(Part::Map(Vec::new())) })
    }
}

/// A policy's JSON without the defaults of its sections.
pub(super) fn written(policy: &Policy) -> Result<Json, serde_json::Error> {
    let mut document = serde_json::to_value(policy)?;
    let blank = serde_json::to_value(<Policy as crate::yaml::decode::Decode>::blank())?;
    let inherited = serde_json::json!({ "types": policy.spec.schema.types });
    for section in SECTIONS {
        without(&mut document["spec"][section], &blank["spec"][section]);
    }
    for exception in document["spec"]["exceptions"].as_array_mut().into_iter().flatten() {
        let usual = if exception["extends"] == true { &inherited } else { &blank["spec"]["schema"] };
        without(&mut exception["schema"], usual);
    }
    Ok(document)
}

/// Takes out what is as in `usual`.
pub(super) fn without(value: &mut Json, usual: &Json) {
    let (Json::Object(members), Json::Object(usual)) = (value, usual) else { return };
    members.retain(|key, member| usual.get(key) != Some(member));
    for (key, member) in members {
        if let Some(usual) = usual.get(key) {
            without(member, usual);
        }
    }
}

/// The part that a value is; none for what is left out. `named`: its keys are people's own, as those of labels are.
pub(super) fn part(value: &Json, named: bool) -> Option<Part> {
    Some(match value {
        Json::Null => return None,
        Json::Bool(truth) => Part::Value { text: truth.to_string(), bare: true },
        Json::Number(number) => Part::Value { text: number.to_string(), bare: true },
        Json::String(text) => Part::said(text),
        Json::Array(items) => {
            Part::List(items.iter().map(|item| part(item, false).unwrap_or(Part::Map(Vec::new()))).collect())
        }
        Json::Object(members) => {
            let mut entries = Vec::new();
            for (key, member) in members {
                let is_usual = !named && USUAL.iter().any(|(name, value)| name == key && member == value);
                let is_empty = member.as_array().is_some_and(Vec::is_empty) && !SAYING.contains(&key.as_str());
                let null = || named.then(|| Part::Value { text: "null".to_owned(), bare: true });
                let within = part(member, NAMED.contains(&key.as_str())).or_else(null);
                if let Some(part) = within.filter(|part| !is_usual && !is_empty && *part != Part::Map(Vec::new())) {
                    let place = insert(&mut entries, key);
                    entries[place].1 = part;
                }
            }
            let is_short =
                !named && members.len() == 2 && members.contains_key("ifMissing") && members.contains_key("column");
            match entries.as_mut_slice() {
                [(_, column)] if is_short => std::mem::replace(column, Part::Map(Vec::new())),
                _ => Part::Map(entries),
            }
        }
    })
}
