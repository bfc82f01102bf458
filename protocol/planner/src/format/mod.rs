//! The limits and the format of a stored plan, and its strict reading for execution.

mod limits;
#[cfg(test)]
mod tests;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use skein_model::hash::canonical_json;
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

/// Gives a plan the format of this release, or refuses it if it is too large.
#[must_use]
pub fn admit(planned: Planned) -> Planned {
    let Planned::Ready(mut plan) = planned else { return planned };
    plan.format = Format::NEWEST.0.into();
    let Some(problem) = limits::LIMITS.exceeded_by(&plan) else { return Planned::Ready(plan) };
    let Plan { source, target, notes, .. } = *plan;
    let problems = vec![problem.of(&source.dataset)];
    Planned::Refused(Refusal { dataset: source.dataset, target: Some(target.name), problems, notes })
}

/// Reads a stored plan for execution.
///
/// # Errors
/// `PLAN_CHANGED`, with the format, field or value that this build does not know.
pub fn read(json: &[u8]) -> Result<Plan, Problem> {
    // A plan may name a million files. One that is written back byte for byte needs no tree of its JSON.
    if let Ok(plan) = Plan::from_json(json)
        && plan.format <= Format::NEWEST.0.into()
        && canonical_json(&plan).is_ok_and(|again| again.as_bytes() == json)
    {
        return Ok(plan);
    }
    understood(&mut serde_json::Deserializer::from_slice(json)).map_err(|error| {
        let next = "upgrade this node to the version that made the plan, or retry the migration to plan it again";
        Problem::new(Code::PlanChanged, "this node cannot execute the plan", error.to_string(), next)
    })
}

/// Deserializes a plan, which may be boxed or optional, unless some of it would be ignored.
pub fn understood<'de, D, P>(deserializer: D) -> Result<P, D::Error>
where
    D: Deserializer<'de>,
    P: Serialize + DeserializeOwned,
{
    let stored = Value::deserialize(deserializer)?;
    let newest = u64::from(Format::NEWEST.0);
    if let Some(format) = stored["format"].as_u64().filter(|format| *format > newest) {
        return Err(Error::custom(format!("the plan needs format {format}, and this node reads up to {newest}")));
    }
    let plan = P::deserialize(&stored).map_err(Error::custom)?;
    // `to_value` would compile one more encoder of plans.
    let known = serde_json::to_vec(&plan).and_then(|json| serde_json::from_slice(&json)).map_err(Error::custom)?;
    match ignored_field(&stored, &known) {
        Some(path) => Err(Error::custom(format!("this node does not know the field plan{path}"))),
        None => Ok(plan),
    }
}

/// The path of the first field that has a value in `stored` and is missing in `known`.
fn ignored_field(stored: &Value, known: &Value) -> Option<String> {
    match stored {
        Value::Object(fields) => fields.iter().find_map(|(name, value)| match known.get(name) {
            Some(known) => ignored_field(value, known).map(|path| format!(".{name}{path}")),
            None if value.is_null() || value.as_array().is_some_and(Vec::is_empty) => None,
            None => Some(format!(".{name}")),
        }),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(index, item)| ignored_field(item, &known[index]).map(|path| format!("[{index}]{path}"))),
        _ => None,
    }
}
