//! Reads Hadoop's XML files of properties, with their includes and variables.

use std::collections::BTreeMap;
use std::path::Path;

use roxmltree::{Document, Node, ParsingOptions};

use super::Lookup;
use crate::reference::Reference;

/// Deepest nesting of includes; more is a circle.
const MAX_INCLUDES: usize = 8;
/// Most variables that are replaced in one value, as in Hadoop.
const MAX_VARIABLES: usize = 20;

pub(super) type Properties = BTreeMap<String, String>;

/// Adds the properties of the file at `path`; false if there is no such file.
pub(super) fn read(path: &Path, lookup: Lookup<'_>, into: &mut Properties) -> Result<bool, String> {
    read_nested(path, lookup, into, 0)
}

fn read_nested(path: &Path, lookup: Lookup<'_>, into: &mut Properties, depth: usize) -> Result<bool, String> {
    let shown = path.display();
    if depth > MAX_INCLUDES {
        return Err(format!("{shown} includes itself, or includes are nested deeper than {MAX_INCLUDES}"));
    }
    let text = lookup(&Reference::OptionalFile(shown.to_string()))?;
    if text.trim().is_empty() {
        return Ok(false);
    }
    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    // The parser's own message can quote a part of a password.
    let document = Document::parse_with_options(text.trim_start(), options)
        .map_err(|error| format!("{shown} is not valid XML at line {}; `xmllint` shows why", error.pos().row))?;
    let mut pending = vec![document.root_element()];
    while let Some(node) = pending.pop() {
        match node.tag_name().name() {
            "property" => into.extend(part(node, "name").zip(part(node, "value"))),
            "configuration" | "fallback" => pending.extend(node.children().rev()),
            "include" => {
                let named = node.attribute("href").unwrap_or_default();
                let included = path.with_file_name(named.strip_prefix("file://").unwrap_or(named));
                if !read_nested(&included, lookup, into, depth + 1)? {
                    let fallback = node.first_element_child();
                    pending.push(fallback.ok_or_else(|| format!("{shown} includes {named:?}, which does not exist"))?);
                }
            }
            _ => {}
        }
    }
    Ok(true)
}

fn part(property: Node<'_, '_>, name: &str) -> Option<String> {
    let text = match property.children().find(|child| child.has_tag_name(name)) {
        Some(element) => element.children().filter(Node::is_text).filter_map(|text| text.text()).collect(),
        None => property.attribute(name)?.to_owned(),
    };
    Some(text.trim().to_owned())
}

/// `value` with `${other.property}`, `${env.NAME}` and `${env.NAME:-default}` replaced. An unknown variable stays, as in Hadoop.
pub(super) fn expand(value: &str, properties: &Properties, lookup: Lookup<'_>) -> String {
    let replace_first = |text: &str| {
        let (before, rest) = text.split_once("${")?;
        let (name, after) = rest.split_once('}')?;
        let value = match name.strip_prefix("env.") {
            Some(variable) => {
                let (variable, default) =
                    variable.split_once(":-").map_or((variable, None), |(name, or)| (name, Some(or)));
                let set = lookup(&Reference::Env(variable.to_owned())).ok();
                set.filter(|value| !value.is_empty() || default.is_none()).or(default.map(str::to_owned))?
            }
            None => properties.get(name)?.clone(),
        };
        Some(format!("{before}{value}{after}"))
    };
    let steps = std::iter::successors(Some(value.to_owned()), |text| replace_first(text));
    steps.take(MAX_VARIABLES + 1).last().unwrap_or_default()
}
