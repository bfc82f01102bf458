//! The difference between two versions of a policy. Values are never shortened, because an approver decides on them.

use serde_json::Value;
use skein_policy::{KeyChange, changed_keys};

use super::{DiffKind, DiffLine, DiffSign, PlanDiff};

impl PlanDiff {
    /// The keys that differ between two stored documents, and the warnings that only the later one has.
    #[must_use]
    pub fn of_versions(before: &str, after: &str) -> Self {
        let mut lines: Vec<DiffLine> = changed_keys(before, after).iter().flat_map(lines_of).collect();
        // The owners of its tables report a document that cannot be read.
        let warnings = |document| skein_policy::parse(document).map(|one| one.spec.warnings()).unwrap_or_default();
        let known = warnings(before);
        let new = warnings(after).into_iter().filter(|warning| !known.contains(warning));
        lines.extend(new.map(|warning| DiffLine::new(DiffSign::Warning, DiffKind::Other, "", warning)));
        Self { lines }
    }
}

fn lines_of(change: &KeyChange) -> Vec<DiffLine> {
    let line = |sign, text: String| DiffLine::new(sign, DiffKind::Other, &change.path, text);
    let added = |value: &Value| line(DiffSign::Added, flow(value));
    let removed = |value: &Value| line(DiffSign::Removed, format!("removed (was: {})", flow(value)));
    if let (Some(Value::Array(before)), Some(Value::Array(after))) = (&change.before, &change.after) {
        let (kept, gone): (Vec<&Value>, Vec<&Value>) = before.iter().partition(|item| after.contains(item));
        // The order of rules matters, so single items are shown only if the new ones come last.
        if after.iter().take(kept.len()).eq(kept.iter().copied()) {
            return gone.into_iter().map(removed).chain(after[kept.len()..].iter().map(added)).collect();
        }
    }
    Vec::from_iter(match (&change.before, &change.after) {
        (Some(before), Some(after)) => {
            Some(line(DiffSign::Changed, format!("{} (was: {})", flow(after), flow(before))))
        }
        (Some(before), None) => Some(removed(before)),
        (None, after) => after.as_ref().map(added),
    })
}

/// A value in YAML's flow style.
fn flow(value: &Value) -> String {
    match value {
        Value::String(text) => word(text),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Value::Object(fields) if !fields.is_empty() => {
            let fields = fields.iter().map(|(key, value)| format!("{}: {}", word(key), flow(value)));
            format!("{{ {} }}", Vec::from_iter(fields).join(", "))
        }
        other => other.to_string(),
    }
}

fn word(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|one| one.is_ascii_alphanumeric() || "_-.".contains(one))
        && !["null", "true", "false"].contains(&text);
    if is_plain { text.to_owned() } else { Value::from(text).to_string() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn shown(before: Value, after: Value) -> Vec<String> {
        let change = KeyChange { path: "key".to_owned(), before: Some(before), after: Some(after), is_exempt: false };
        lines_of(&change).iter().map(|line| format!("{} {}", line.sign.symbol(), line.text)).collect()
    }

    #[test]
    fn a_list_is_shown_whole_unless_its_changed_items_say_everything() {
        assert_eq!(shown(json!(["a", "b"]), json!(["b", "c"])), ["- removed (was: a)", "+ c"]);
        assert_eq!(shown(json!(["a", "b"]), json!(["b", "a"])), ["~ [b, a] (was: [a, b])"]);
        assert_eq!(shown(json!(["a"]), json!(["b", "a"])), ["~ [b, a] (was: [a])"]);
        assert_eq!(shown(json!(["a", "a"]), json!(["a"])), ["~ [a] (was: [a, a])"]);
    }

    #[test]
    fn a_string_cannot_pose_as_other_values() {
        assert_eq!(shown(json!(null), json!({ "a": "b, c: d" })), [r#"~ { a: "b, c: d" } (was: null)"#]);
        assert_eq!(shown(json!(null), json!("null")), [r#"~ "null" (was: null)"#]);
    }
}
