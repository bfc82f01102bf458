//! What one description of documents allows, and another does not any more.
//!
//! In: JSON Schemas and OpenAPI documents, a release's and today's. Out: a sentence for each loss.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::Value;

/// Who writes the documents that a schema describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Written {
    /// They write what was allowed, and it must still be taken.
    ByCallers,
    /// They read what was promised, and it must still be there.
    ByNodes,
}

/// Two schemas, and the documents that their references lead into.
#[derive(Clone)]
pub(super) struct Comparison<'a> {
    old: &'a Value,
    new: &'a Value,
    written: Written,
    /// Pairs of references that were followed: types may contain themselves.
    followed: BTreeSet<(String, String)>,
    losses: Vec<String>,
}

/// Patterns of which each matches all strings of the ones before it.
const WIDENED: [&str; 3] = ["^[0-9]+ ?(s|min|h)$", "^[0-9]+ ?(s|m|min|h|d)$", "^ *[0-9][0-9a-z. ]*[a-z] *$"];

/// Bounds of values, and which side of them is allowed.
const BOUNDS: [(&str, bool); 6] = [
    ("minimum", true),
    ("minLength", true),
    ("minItems", true),
    ("maximum", false),
    ("maxLength", false),
    ("maxItems", false),
];

impl<'a> Comparison<'a> {
    /// A comparison of two documents.
    pub(super) fn new(old: &'a Value, new: &'a Value, written: Written) -> Self {
        Self { old, new, written, followed: BTreeSet::new(), losses: Vec::new() }
    }

    /// What the whole documents lost.
    pub(super) fn losses(self) -> Vec<String> {
        let (old, new) = (self.old, self.new);
        self.losses_of(old, new, "")
    }

    /// What the schema `old` allows and `new` does not.
    fn losses_of(mut self, old: &Value, new: &Value, at: &str) -> Vec<String> {
        self.compare(old, new, at);
        self.losses
    }

    fn lose(&mut self, at: &str, what: &str) {
        self.losses.push(format!("{at} {what}"));
    }

    fn compare(&mut self, old: &Value, new: &Value, at: &str) {
        let ((old_name, old), (new_name, new)) = (resolved(self.old, old), resolved(self.new, new));
        if let (Some(old_name), Some(new_name)) = (old_name, new_name)
            && !self.followed.insert((old_name, new_name))
        {
            return;
        }
        let (old, new) = (old.as_ref(), new.as_ref());
        let (before, after) = (alternatives(old), alternatives(new));
        if before.len() > 1 || after.len() > 1 {
            for one in before {
                let losses = |other: &&Value| self.clone().with_none().losses_of(one, other, at);
                let least = after.iter().map(losses).min_by_key(Vec::len).unwrap_or_default();
                if let Some(loss) = least.first() {
                    self.lose(at, &format!("has no place any more for {}: {loss}", short(one)));
                }
            }
            return;
        }
        self.types(old, new, at);
        self.values(old, new, at);
        self.fields(old, new, at);
        for inner in ["items", "additionalProperties"] {
            if let (Some(old), Some(new)) = (old.get(inner), new.get(inner)) {
                if old.is_object() && new.is_object() {
                    self.compare(old, new, &format!("{at}[]"));
                } else if self.written == Written::ByCallers && *new == Value::Bool(false) && *old != Value::Bool(false)
                {
                    self.lose(at, "takes no further fields any more");
                }
            }
        }
    }

    fn with_none(mut self) -> Self {
        self.losses.clear();
        self
    }

    fn types(&mut self, old: &Value, new: &Value, at: &str) {
        let (before, after) = (types(old), types(new));
        let (wider, narrower) = match self.written {
            Written::ByCallers => (after, before),
            Written::ByNodes => (before, after),
        };
        let takes = |name: &str| wider.contains(name) || (name == "integer" && wider.contains("number"));
        if !wider.is_empty() && (narrower.is_empty() || !narrower.iter().all(|name| takes(name))) {
            self.lose(at, &format!("was {} and is {}", short(old), short(new)));
        }
    }

    fn values(&mut self, old: &Value, new: &Value, at: &str) {
        // `unreadable_values` compares the values of answers.
        if self.written == Written::ByNodes {
            return;
        }
        let (before, after) = (values(old), values(new));
        if !after.is_empty() && (before.is_empty() || !before.iter().all(|value| after.contains(value))) {
            self.lose(at, &format!("takes only {after:?} now"));
        }
        for (bound, from_below) in BOUNDS {
            let of = |schema: &Value| schema.get(bound).and_then(Value::as_f64);
            let tighter = match (of(old), of(new)) {
                (_, None) => false,
                (None, Some(_)) => true,
                (Some(before), Some(after)) => {
                    if from_below {
                        after > before
                    } else {
                        after < before
                    }
                }
            };
            if tighter {
                self.lose(at, &format!("has a tighter {bound}"));
            }
        }
        let patterns = [old, new].map(|schema| schema.get("pattern").and_then(Value::as_str));
        let ranks = patterns.map(|pattern| WIDENED.iter().position(|known| Some(*known) == pattern));
        let is_widened = matches!(ranks, [Some(old), Some(new)] if old < new);
        if patterns[1].is_some() && patterns[0] != patterns[1] && !is_widened {
            self.lose(at, "wants strings of another form");
        }
    }

    fn fields(&mut self, old: &Value, new: &Value, at: &str) {
        for (name, field) in old.get("properties").and_then(Value::as_object).into_iter().flatten() {
            let place = format!("{at}.{name}");
            match new.get("properties").and_then(|fields| fields.get(name)) {
                Some(now) => self.compare(field, now, &place),
                None => self.lose(&place, "is gone"),
            }
        }
        let (before, after) = (required(old), required(new));
        let missing: Vec<&&str> = match self.written {
            Written::ByCallers => after.difference(&before).collect(),
            Written::ByNodes => before.difference(&after).collect(),
        };
        for name in missing {
            let what = if self.written == Written::ByCallers { "must be given now" } else { "may be missing now" };
            self.lose(&format!("{at}.{name}"), what);
        }
    }
}

/// The schema that a reference leads to, with what stands beside the reference; and what names both.
fn resolved<'a>(root: &Value, schema: &'a Value) -> (Option<String>, Cow<'a, Value>) {
    let Some(reference) = schema.get("$ref").and_then(Value::as_str) else { return (None, Cow::Borrowed(schema)) };
    let target = root.pointer(reference.trim_start_matches('#')).expect("references lead somewhere");
    let mut whole = resolved(root, target).1.into_owned();
    for (word, beside) in schema.as_object().into_iter().flatten().filter(|(word, _)| *word != "$ref") {
        match (&mut whole[word], beside) {
            (Value::Object(all), Value::Object(more)) => all.extend(more.clone()),
            (Value::Array(all), Value::Array(more)) => all.extend(more.clone()),
            (place, more) => *place = more.clone(),
        }
    }
    (Some(schema.to_string()), Cow::Owned(whole))
}

fn alternatives(schema: &Value) -> Vec<&Value> {
    let several = ["oneOf", "anyOf"].into_iter().find_map(|word| schema.get(word)?.as_array());
    several.map_or_else(|| vec![schema], |all| all.iter().collect())
}

fn types(schema: &Value) -> BTreeSet<&str> {
    match schema.get("type") {
        Some(Value::String(name)) => [name.as_str()].into(),
        Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).collect(),
        _ => BTreeSet::new(),
    }
}

fn values(schema: &Value) -> Vec<&Value> {
    let several = schema.get("enum").and_then(Value::as_array).into_iter().flatten();
    schema.get("const").into_iter().chain(several).collect()
}

fn required(schema: &Value) -> BTreeSet<&str> {
    schema.get("required").and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str).collect()
}

fn short(schema: &Value) -> String {
    schema.to_string().chars().take(120).collect()
}

/// What callers of an API lose: endpoints, parameters, bodies, answers, rights.
pub(super) fn lost_endpoints(old: &Value, new: &Value) -> Vec<String> {
    let mut losses = Vec::new();
    for (path, methods) in old["paths"].as_object().expect("it has paths") {
        for (method, released) in methods.as_object().expect("a path has methods") {
            let place = format!("{method} {path}");
            match new["paths"].get(path).and_then(|methods| methods.get(method)) {
                Some(today) => endpoint(old, new, released, today, &place, &mut losses),
                None => losses.push(format!("{place} is gone")),
            }
        }
    }
    losses
}

fn endpoint(old: &Value, new: &Value, released: &Value, today: &Value, place: &str, losses: &mut Vec<String>) {
    let list = |of: &Value, name: &str| of.get(name).and_then(Value::as_array).cloned().unwrap_or_default();
    let roles = list(today, "x-skein-roles");
    for role in list(released, "x-skein-roles").iter().filter(|role| !roles.contains(role)) {
        losses.push(format!("{place} is forbidden to {role} now"));
    }
    let (before, after) = (list(released, "parameters"), list(today, "parameters"));
    let same = |one: &Value, other: &Value| one["name"] == other["name"] && one["in"] == other["in"];
    for parameter in &before {
        let at = format!("{place} ?{}", parameter["name"].as_str().unwrap_or_default());
        match after.iter().find(|other| same(parameter, other)) {
            Some(now) => losses.extend(Comparison::new(old, new, Written::ByCallers).losses_of(
                &parameter["schema"],
                &now["schema"],
                &at,
            )),
            None => losses.push(format!("{at} is gone")),
        }
    }
    for parameter in after.iter().filter(|parameter| parameter["required"] == true) {
        if !before.iter().any(|other| same(parameter, other) && other["required"] == true) {
            losses.push(format!("{place} ?{} must be given now", parameter["name"]));
        }
    }
    let mut bodies = |released: &Value, today: &Value, written: Written, what: &str| {
        for (kind, body) in released.get("content").and_then(Value::as_object).into_iter().flatten() {
            let at = format!("{place} {what} {kind}");
            match (body.get("schema"), today.pointer("/content").and_then(|all| all.get(kind)?.get("schema"))) {
                (None, _) => {}
                (Some(_), None) => losses.push(format!("{at} is gone")),
                (Some(body), Some(now)) => losses.extend(Comparison::new(old, new, written).losses_of(body, now, &at)),
            }
        }
    };
    bodies(&released["requestBody"], &today["requestBody"], Written::ByCallers, "takes");
    for (status, answer) in released["responses"].as_object().into_iter().flatten() {
        let (answer, now) = (resolved(old, answer).1, resolved(new, &today["responses"][status]).1);
        bodies(&answer, &now, Written::ByNodes, &format!("answers {status}"));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn losses(old: Value, new: Value, written: Written) -> Vec<String> {
        Comparison::new(&old, &new, written).losses()
    }

    #[test]
    fn what_is_narrower_gone_or_of_another_type_is_a_loss_and_what_is_more_is_none() {
        let old = json!({ "type": "object", "required": ["a"], "properties": { "a": { "type": "integer" }, "b": { "enum": ["x", "y"] } } });
        let more = json!({ "type": "object", "required": ["a"], "properties": {
            "a": { "type": "integer" }, "b": { "enum": ["x", "y", "z"] }, "c": { "type": "string" } } });
        for written in [Written::ByCallers, Written::ByNodes] {
            assert_eq!(losses(old.clone(), old.clone(), written), Vec::<String>::new());
            assert_eq!(losses(old.clone(), more.clone(), written), Vec::<String>::new());
            assert!(!losses(more.clone(), old.clone(), written).is_empty(), "{written:?}: a field is gone");
            let other =
                json!({ "type": "object", "required": ["a"], "properties": { "a": { "type": "string" }, "b": {} } });
            assert!(!losses(old.clone(), other, written).is_empty(), "{written:?}: another type");
        }
        let demanding = json!({ "required": ["a", "b"], "type": "object", "properties": old["properties"] });
        assert_eq!(losses(old.clone(), demanding.clone(), Written::ByCallers), [".b must be given now"]);
        assert_eq!(losses(demanding, old, Written::ByNodes), [".b may be missing now"]);
    }

    #[test]
    fn alternatives_and_types_that_contain_themselves_are_compared() {
        let tree = |leaf: &str| {
            json!({ "$ref": "#/$defs/tree", "$defs": { "tree": { "anyOf": [
                { "type": leaf }, { "type": "array", "items": { "$ref": "#/$defs/tree" } } ] } } })
        };
        assert_eq!(losses(tree("string"), tree("string"), Written::ByCallers), Vec::<String>::new());
        assert!(!losses(tree("string"), tree("integer"), Written::ByCallers).is_empty());
    }
}
