//! Makes the policy of `copy` or `compare` from the command's arguments.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use serde_json::{Map, Value, json};
use skein_expr::{Expression, ExpressionErrors, Kind};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_policy::Policy;

use super::address::is_catalog;
use super::connections::absolute;
use super::merge::make_comparison;
use super::source::{legacy, list_paths};
use crate::args::{ReadRuleArgs, SourceArgs};
use crate::input::read_policy;
use crate::output::one_line;

pub(super) const COPY_POLICY: &str = "copy";
pub(super) const COMPARE_POLICY: &str = "compare";
/// The keys of a policy that need a node which keeps running.
const NEED_A_NODE: [&str; 2] = ["follow", "cutover"];

pub(super) struct PolicyArguments<'a> {
    /// The command, which names the policy.
    pub(super) command: &'static str,
    pub(super) source: &'a str,
    pub(super) reading: &'a SourceArgs,
    pub(super) policy: Option<&'a Path>,
    pub(super) rules: &'a ReadRuleArgs,
    pub(super) partitions: Option<&'a str>,
}

/// The policy of the command: the file's rules, with the command's source and target, and without an approval of its plans.
pub(super) fn policy_of(arguments: &PolicyArguments<'_>) -> Result<Policy> {
    let text = arguments.policy.map(read_policy).transpose()?.unwrap_or_default();
    policy_with_rules(arguments, &text).map_err(|error| match skein_policy::no_break_space(&text) {
        Some(cause) => error.context(format!("line {}: {}", cause.line, cause.message)),
        None => error,
    })
}

/// The `spec` of a file, which may be a whole policy or only its rules.
fn spec_of(text: &str, name: &str) -> Result<Value> {
    let given: Map<String, Value> =
        skein_policy::read_yaml(text).with_context(|| format!("{name} is not a YAML mapping"))?;
    let spec = given.get("spec").cloned().unwrap_or(Value::Object(given));
    if !spec.is_object() || ["source", "target"].iter().any(|key| spec.get(key).is_some_and(|value| !value.is_object()))
    {
        bail!("{name}: spec, source and target must be mappings\nnext: `skein docs policy` has examples");
    }
    Ok(spec)
}

fn document_of(command: &str, mut spec: Value) -> String {
    (spec["source"]["connection"], spec["target"]["connection"]) = ("legacy".into(), "lake".into());
    let metadata = json!({ "name": command, "owner": command });
    json!({ "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": metadata, "spec": spec }).to_string()
}

/// Whether `target.name` is right for only one source table.
fn names_one_table(spec: &Value) -> bool {
    spec["strategy"] != "merge" && spec["target"]["name"].as_str().is_some_and(|name| !name.contains("{table"))
}

/// The whole policy that `skein copy` would make of a file that has only rules. `None` for any other file.
pub(crate) fn completed(text: &str) -> Option<String> {
    let given: Map<String, Value> = skein_policy::read_yaml(text).ok()?;
    let mut spec = spec_of(text, "the policy").ok()?;
    let has_header = ["apiVersion", "kind", "metadata"].iter().any(|key| given.contains_key(*key));
    if given.is_empty() || has_header || NEED_A_NODE.iter().any(|key| spec.get(key).is_some()) {
        return None;
    }
    if spec["source"]["include"].is_null() {
        spec["source"]["include"] = json!([if names_one_table(&spec) { "any.table" } else { "*.*" }]);
    }
    Some(document_of(COPY_POLICY, spec))
}

/// The pattern of a folder's tables: the name of its only table if the policy needs that, or else all.
fn pattern_of_folder(arguments: &PolicyArguments<'_>, spec: &Value) -> Result<String> {
    if names_one_table(spec) {
        let connection = legacy(&absolute(arguments.source)?, arguments.reading, &DatabaseScope::Readable)?;
        if let Ok(only) = list_paths(&connection)?.into_keys().exactly_one() {
            return Ok(only.to_string());
        }
    }
    Ok("*.*".to_owned())
}

fn policy_with_rules(arguments: &PolicyArguments<'_>, text: &str) -> Result<Policy> {
    let name = arguments.policy.map_or_else(|| "the policy".to_owned(), |file| file.display().to_string());
    let mut spec = spec_of(text, &name)?;
    if arguments.command == COMPARE_POLICY {
        make_comparison(&mut spec, &name)?;
    }
    if let Some(key) = NEED_A_NODE.into_iter().find(|key| spec.get(key).is_some()) {
        bail!(
            "{name} has `{key}`, which needs a node that keeps running\nnext: set one up with `skein init`, or run `skein copy` again to catch up"
        );
    }
    if !arguments.reading.include.is_empty() {
        spec["source"]["include"] = json!(arguments.reading.include);
    } else if spec["source"]["include"].is_null() {
        if is_catalog(arguments.source) {
            bail!(
                "a metastore or catalog needs --include\nnext: add --include 'DATABASE.*', or --include '*.*' for all its tables"
            );
        }
        spec["source"]["include"] = json!([pattern_of_folder(arguments, &spec)?]);
    }
    if let Some(window) = arguments.partitions {
        if let Err(ExpressionErrors(errors)) = Expression::parse(window, Kind::Row) {
            let messages = errors.iter().map(|error| one_line(&error.message)).join("; ");
            bail!("--partitions: {messages}\nnext: write a condition, such as --partitions \"dt >= '2025-01-01'\"");
        }
        spec["source"]["partitions"] = window.into();
    }
    if let Some(rule) = arguments.rules.rule() {
        match &mut spec["source"]["read"] {
            Value::Array(rules) => rules.push(rule),
            absent @ Value::Null => *absent = json!([rule]),
            _ => bail!("{name}: source.read must be a list\nnext: `skein docs policy` has examples"),
        }
    }
    let mut approval = spec["approval"].as_object().cloned().unwrap_or_default();
    approval.retain(|key, _| !["by", "count", "notBySubmitter"].contains(&key.as_str()));
    approval.insert("required".to_owned(), false.into());
    spec["approval"] = approval.into();
    match skein_policy::parse(&document_of(arguments.command, spec)) {
        Ok(policy) => super::masking_keys::require(&policy).map(|()| policy),
        Err(errors) => {
            let hint = |hint: &Option<String>| hint.as_ref().map(|hint| format!(" ({hint})")).unwrap_or_default();
            let errors: String = errors
                .iter()
                .map(|error| {
                    format!("\n  {}: {}{}", error.path, one_line(&error.message), one_line(&hint(&error.hint)))
                })
                .collect();
            bail!("{name} is not valid:{errors}\nnext: correct it; `skein docs policy` has every key")
        }
    }
}

/// The policy for these tables alone.
pub(super) fn narrowed<'a>(policy: &Policy, tables: impl Iterator<Item = &'a TableName>) -> Result<Policy> {
    let mut policy = policy.clone();
    policy.spec.source.include = tables.map(|table| table.to_string().parse()).collect::<Result<_, _>>()?;
    Ok(policy)
}

/// The policy without these tables.
pub(super) fn excluding<'a>(policy: &Policy, tables: impl Iterator<Item = &'a TableName>) -> Result<Policy> {
    let mut policy = policy.clone();
    let listed: BTreeSet<String> = policy.spec.source.exclude.iter().map(ToString::to_string).collect();
    for name in tables.map(ToString::to_string).filter(|name| !listed.contains(name)) {
        policy.spec.source.exclude.push(name.parse()?);
    }
    Ok(policy)
}
