//! The policy language, in which a team says how a set of tables is migrated. [`parse`] reads YAML or JSON, and returns either
//! a [`Policy`] with all defaults filled in, or every error with its line and column. The crate also has the document's [JSON
//! Schema](json_schema), and the [drafts](Draft) with which forms edit a policy. It knows no table: `skein-planner` applies a
//! policy to one.
//!
//! A document passes three steps. `yaml::tree` parses it and keeps the positions, `yaml::decode` gives it types, and
//! `contradictions` finds keys that cannot be meant together.

mod changes;
mod clean;
mod contradictions;
mod criteria;
pub mod diff;
mod document;
mod draft;
mod error;
mod follow;
mod masks;
pub mod merge;
mod quantity;
mod revision;
pub mod rules;
mod selection;
mod spark;
mod target;
#[cfg(test)]
mod tests;
mod unused_masks;
mod witness;
mod yaml;

pub use changes::{EXEMPT_KEYS, KeyChange, changed_keys, keeps_changes};
pub use clean::{CleanRule, Direction, Duplicates, KeepOne, Nulls, OrderBy};
pub use criteria::{AnomalyMode, ColumnGlob, Example, Rejects, RowCheck};
pub use criteria::{
    Approval, Approver, BatchComparison, Check, FinalComparison, MAX_APPROVALS, OnDifference, Run, Tolerances, Validate,
};
pub use document::{AgentRules, ApiVersion, AutoAccept, Kind, Metadata, Policy, Spec, Strategy};
pub use draft::{Addition, ColumnWish, Draft, Field, GENERAL_RULES, Looked, Moved, Selection, Shape, has_remarks};
pub use draft::{ChangedPolicy, EditScope, MergedEdit, PolicyChange, PolicyEdit, Tolerance};
pub use draft::{WrittenChange, written_changes};
pub use error::{PolicyCode, PolicyError};
pub use follow::finish::{CutoverRules, ReadinessKey, StopWriters, Verify};
pub use follow::repositories::{
    JobEngine, MAX_REPOSITORIES, PolicyRepository, Repositories, VerifyEdits, repositories_of_document,
};
pub use follow::slot::{Slot, TimeOfDay, Weekday, slot_of_document};
pub use follow::{Follow, NewColumns, Recreated};
pub use quantity::{
    DataSize, FileSize, MAX_FILE_BYTES, MemorySize, Percent, RangeSize, TimeLimit, bytes_of, duration_of, seconds_of,
    size_text,
};
pub use revision::Revision;
pub use rules::*;
pub use selection::{ReadRule, RenameInFiles, Source, TableMatch, window_of_document};
pub use spark::SparkEngine;
pub use target::properties::{MAX_PROPERTIES, may_carry_over};
pub use target::{IfTableExists, NameTemplate, PartitionBy, Partitioning, PartitioningMode, Target, Upsert};
pub use unused_masks::{MaskSearch, UnusedMask};
pub use witness::{IfUnavailable, MAX_PARTITIONS, Witness};
pub use yaml::decode::BadText;
use yaml::decode::{Decode as _, Decoder};
pub use yaml::deserializer::YamlDeserializer;
pub use yaml::document::{YamlDocument, read_yaml};
pub use yaml::mismatch::Mismatch;
pub use yaml::names::{MAX_COLUMN_CHARS, MAX_NAME_CHARS, check_owner};
use yaml::tree;
pub use yaml::tree::MAX_DOCUMENT_BYTES;

/// Most errors that are reported of one document; what follows is rarely news.
pub const MAX_ERRORS: usize = 100;

/// Reads a policy document.
///
/// # Errors
/// Everything that is wrong with it, in the order of the text; never empty. YAML that cannot be read gives one error.
pub fn parse(text: &str) -> Result<Policy, Vec<PolicyError>> {
    decode_and_check(text).map_err(|errors| no_break_space(text).map_or(errors, |cause| vec![cause]))
}

/// The first no-break space around a key, as pasting from a web page leaves it. It explains why a YAML document was refused.
#[must_use]
pub fn no_break_space(text: &str) -> Option<PolicyError> {
    text.lines().zip(1..).find_map(|(content, line)| {
        let (before, after) = content.split_once('\u{a0}')?;
        let is_at_key =
            before.trim_matches([' ', '-']).is_empty() || before.trim_end().ends_with(':') || after.starts_with(':');
        (is_at_key && !before.contains(['#', '"', '\''])).then(|| PolicyError {
            code: PolicyCode::PolicySyntax,
            message: "there is a no-break space (U+00A0), which YAML does not take for a space".to_owned(),
            path: String::new(),
            line,
            column: u32::try_from(before.chars().count() + 1).unwrap_or(u32::MAX),
            hint: Some("replace it with a plain space".to_owned()),
        })
    })
}

fn decode_and_check(text: &str) -> Result<Policy, Vec<PolicyError>> {
    // A byte order mark at the start is no part of the text.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut decoder = Decoder::new(text);
    let root = match tree::read(text, &mut decoder.errors) {
        Ok(root) => root,
        Err(fatal) => {
            decoder.errors.push(fatal);
            return Err(in_order(decoder.errors));
        }
    };
    let mut policy = Policy::decode(&root, &mut decoder);
    policy.spec.inherit_types(&root);
    let mut errors = decoder.errors;
    for finding in contradictions::find(&policy) {
        let path = finding.path.to_string();
        // What is broken already is not looked at for its meaning.
        if errors.iter().any(|error| is_within(&path, &error.path)) {
            continue;
        }
        let (node, _) = root.locate(&finding.path);
        let at = match (&node.value, finding.within) {
            (tree::Value::Scalar(scalar), Some((line, column))) => scalar.position_of(text, line, column),
            _ => node.at,
        };
        let error = tree::fault(PolicyCode::PolicyContradiction, at, finding.message, finding.hint.as_deref());
        errors.push(PolicyError { path, ..error });
    }
    if errors.is_empty() { Ok(policy) } else { Err(in_order(errors)) }
}

/// The JSON Schema of policy documents, for editors. It says less than [`parse`] checks, and nothing that [`parse`] does not.
#[must_use]
pub fn json_schema() -> serde_json::Value {
    let settings = schemars::generate::SchemaSettings::draft2020_12();
    let mut schema = settings.into_generator().into_root_schema_for::<Policy>().to_value();
    let mut named = serde_json::Map::new();
    for key in ["$schema", "title", "description"] {
        let value = if key == "title" { Some("Skein migration policy".into()) } else { schema.get(key).cloned() };
        named.extend(value.map(|value| (key.to_owned(), value)));
    }
    for (key, value) in schema.as_object_mut().into_iter().flatten() {
        named.entry(key.as_str()).or_insert_with(|| value.take());
    }
    serde_json::Value::Object(named)
}

fn in_order(mut errors: Vec<PolicyError>) -> Vec<PolicyError> {
    errors.sort_by_key(|error| (error.line, error.column));
    errors.truncate(MAX_ERRORS);
    errors
}

/// True when `path` is `outer` or lies below it. The document's root is not meant.
fn is_within(path: &str, outer: &str) -> bool {
    !outer.is_empty() && path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}
