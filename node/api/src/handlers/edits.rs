//! Edits of stored policies: the document that one starts from, and the changes that a stale one lacks. The ledger makes the
//! decision that counts, when it applies the edit.

use skein_ledger::policies::PolicyRecord;
use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::Problem;
use skein_node_runtime::core::Core;
use skein_policy::{Draft, MergedEdit, Policy};
use skein_protocol::api::{DiffLine, EditConflict, PlanDiff};

use crate::error::ApiError;
use crate::request::auth::Caller;
use crate::request::visibility::{seen_policy, sees_policy};

/// A version of a policy, by default the newest, with its number as the base.
pub fn start(core: &Core, caller: &Caller, name: &PolicyName, version: Option<u32>) -> Result<Policy, ApiError> {
    core.ledger.read(|state| {
        let record = seen_policy(state, &caller.rights, name)?;
        let base = version.map_or(record.base(), Generation);
        let gone = || ApiError::not_found(format!("the document of version {base}"), "begin the change again");
        Ok(skein_policy::parse(document_of(record, base).ok_or_else(gone)?).map_err(ApiError::policy)?.based_on(base.0))
    })
}

/// A policy as people write it.
pub fn yaml(policy: &Policy) -> Result<String, Problem> {
    Ok(Draft::of(policy).map_err(|error| Problem::bug("the policy", error.to_string()))?.write())
}

fn document_of(record: &PolicyRecord, version: Generation) -> Option<&str> {
    if version == record.generation_in_force() {
        return Some(&record.policy.document);
    }
    record.version(version)?.document.as_deref()
}

/// Refuses an edit that would undo a change. Otherwise returns the base under which the ledger takes it.
pub fn check(core: &Core, caller: &Caller, edit: &Policy) -> Result<Option<Generation>, ApiError> {
    let base = edit.metadata.base_version.map(Generation);
    base.map(|base| check_base(core, caller, &edit.metadata.name, base, Some(edit))).transpose()
}

/// The same for any change. One without a document, such as a proposal, must be based on the newest version.
pub(crate) fn check_base(
    core: &Core,
    caller: &Caller,
    name: &PolicyName,
    base: Generation,
    edit: Option<&Policy>,
) -> Result<Generation, ApiError> {
    core.ledger.read(|state| {
        let Err(problem) = state.check_base(name, base) else { return Ok(base) };
        // A document that was fetched from another fleet, or under another name, has nothing to undo.
        let Some(record) = state.policies().get(name) else { return Ok(Generation(0)) };
        if base.0 == 0 || !sees_policy(&caller.rights, record) {
            return Err(problem.into());
        }
        compare(record, base, edit, problem)
    })
}

/// Adds the changes since `base` to the `problem` of a stale edit, unless the edit has all of them.
fn compare(
    record: &PolicyRecord,
    base: Generation,
    edit: Option<&Policy>,
    mut problem: Problem,
) -> Result<Generation, ApiError> {
    let newest = &record.newest().document;
    let before = document_of(record, base);
    let changes = before.map(|before| PlanDiff::of_versions(before, newest)).unwrap_or_default();
    let mut conflict = EditConflict { changes, merged: None };
    if let Some(edit) = edit {
        if let Some(before) = before {
            let merged =
                MergedEdit::of(before, newest, edit).map_err(|error| Problem::bug("the merge", error.to_string()))?;
            if merged.undoes_nothing {
                return Ok(record.base());
            }
            let warning =
                |path: &String| DiffLine::warning(path, "you both changed it; your value would replace theirs");
            conflict.changes.lines.extend(merged.overridden.iter().map(warning));
            conflict.merged = Some(yaml(&merged.policy.based_on(record.base().0))?);
        } else {
            conflict.changes = PlanDiff::of_versions(&serde_json::json!(edit).to_string(), newest);
            problem.why += ". The base is not stored, so the list compares your document with the present version";
        }
        problem.next = format!(
            "add these changes to your document, set metadata.baseVersion to {}, and apply it again",
            record.base()
        );
    }
    Err(ApiError::from(problem).with_conflict(conflict))
}
