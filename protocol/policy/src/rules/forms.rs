//! The form fields of the column rules, read from the policies' JSON Schema. The console and Backstage both draw these.

use std::sync::LazyLock;

use serde::Serialize;
use serde_json::Value;

use super::KINDS;

/// The fields of one kind of rule.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RuleForm {
    /// Its key in `spec.schema`.
    pub key: &'static str,
    /// The heading of its list.
    pub title: &'static str,
    /// The label of the button that adds one.
    pub action: &'static str,
    /// Whether a column's name alone is a rule.
    #[serde(skip)]
    pub is_short: bool,
    /// Its keys. The first names the column.
    pub fields: Vec<FieldForm>,
}

/// One key of a rule.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FieldForm {
    /// The key.
    pub key: String,
    /// Its label.
    pub title: String,
    /// The schema's name for its type: `string`, `integer`, `DataType`, `Expression`, and so on.
    pub kind: String,
    /// The values to choose from; empty if it is typed.
    pub choices: Vec<String>,
    /// The choice that is meant when it is left out.
    pub default: String,
}

/// The forms of all column rules.
#[must_use]
pub fn rule_forms() -> &'static [RuleForm] {
    static FORMS: LazyLock<Vec<RuleForm>> = LazyLock::new(|| {
        let schema = crate::json_schema();
        let definitions = &schema["$defs"];
        let form = |(key, kind): &(&'static str, &'static super::RuleKind)| {
            let is_short = kind.column_key.is_none();
            let item = &definitions["SchemaRules"]["properties"][key]["items"];
            let rule = &definitions[if is_short { "NamedColumn" } else { type_of(item) }];
            let fields = rule["properties"].as_object().into_iter().flatten();
            let fields = fields.map(|(key, property)| field(key, property, definitions)).collect();
            RuleForm { key, title: kind.title, action: kind.action, is_short, fields }
        };
        KINDS.iter().map(form).collect()
    });
    &FORMS
}

/// The name of a property's type. An optional property lists null after it.
fn type_of(property: &Value) -> &str {
    let names = [&property["$ref"], &property["anyOf"][0]["$ref"], &property["type"], &property["type"][0]];
    names.into_iter().find_map(Value::as_str).map_or("", |name| name.trim_start_matches("#/$defs/"))
}

fn field(key: &str, property: &Value, definitions: &Value) -> FieldForm {
    let (kind, text) = (type_of(property), |value: &Value| value.as_str().unwrap_or_default().to_owned());
    let choices = definitions[kind]["oneOf"].as_array().into_iter().flatten().map(|choice| text(&choice["const"]));
    FieldForm {
        key: key.to_owned(),
        title: text(&property["title"]),
        kind: kind.to_owned(),
        choices: choices.collect(),
        default: text(&property["default"]),
    }
}
