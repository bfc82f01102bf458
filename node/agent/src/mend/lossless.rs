//! Proves on all rows of a table that a proposal's casts to dates and times keep different source values different.
//!
//! Each cast is replaced by its [strict form](crate::values::spelling), and the whole table is read under the changed policy. If no
//! row is refused, the strict forms are proposed, so the migration enforces the same condition on rows that arrive later. A time
//! with a format needs no such guard, because the format decides its meaning. It is proposed as a plain cast, which people can read.

use std::sync::Arc;

use skein_model::data_plane::Failure;
use skein_model::shown::bytes;
use skein_model::types::DataType;
use skein_policy::{ChangedPolicy, PolicyChange, PolicyEdit};

use super::risks::places;
use crate::values::{find, spelling};
use crate::verify::{self, Focus, Sample, Setback};
use crate::{PolicyText, Workbench};

/// The agent works on one table at a time, so it does not read a larger one to its end.
const MAX_PROVED_BYTES: u64 = 2 << 30;

/// A change with the rows on which it has passed.
pub(super) struct TriedChange {
    pub(super) change: PolicyChange,
    pub(super) changed: ChangedPolicy,
    /// The edits that replace its casts. Empty unless they have passed on all rows.
    pub(super) strict_casts: Vec<PolicyEdit>,
    pub(super) sample: Sample,
}

pub(super) enum CastProof {
    Holds(Box<TriedChange>),
    /// The reason, for the person who decides.
    Fails(String),
}

/// Tries to prove the `casts` among the edits of a change that has passed on `sample`.
pub(super) async fn prove(
    bench: &dyn Workbench,
    policy: &PolicyText,
    focus: &Focus,
    change: &PolicyChange,
    casts: &[PolicyEdit],
    sample: &Sample,
) -> Result<CastProof, Failure> {
    let readable = with_exact_formats(change, casts, sample);
    let (mut change, mut strict_casts) = (change.clone(), Vec::new());
    for edit in change.edits.iter_mut().filter(|edit| casts.contains(edit)) {
        let Some(strict) = strict_form(edit, sample) else {
            let why = format!("\"{edit}\" can merge different values: they have no uniform spelling");
            return Ok(CastProof::Fails(why));
        };
        strict_casts.push(strict.clone());
        *edit = strict;
    }
    let unproved =
        |why: &str| Ok(CastProof::Fails(format!("it is not proved that different values stay different: {why}")));
    if sample.plan.source_bytes() > MAX_PROVED_BYTES {
        return unproved(&format!("the agent reads all rows only of tables up to {}", bytes(MAX_PROVED_BYTES)));
    }
    let changed = match verify::lint(policy, &change) {
        Ok(changed) => changed,
        Err(problem) => return unproved(&problem.why),
    };
    let focus = Focus { reads_all_rows: true, ..focus.clone() };
    let scanned = match verify::check(bench, Arc::new(changed.policy.clone()), &focus).await {
        Ok(scanned) => scanned,
        Err(Setback::Away(failure)) => return Err(failure),
        Err(Setback::Obstacle(obstacle)) => match obstacle.sample {
            Some(scanned) => scanned,
            // The problem's text may quote a value, and a proposal is stored.
            None => {
                return unproved(&format!("reading all rows with a strict cast ends with {}", obstacle.problem.code));
            }
        },
    };
    if scanned.result.broken > 0 {
        let rows = places(&scanned, scanned.offenders());
        return unproved(&format!(
            "these rows break a rule or spell a value differently, for example without a leading zero: {rows}"
        ));
    }
    if !scanned.result.is_whole {
        return unproved("not all rows were read");
    }
    for (strict, plain) in change.edits.iter_mut().zip(readable.edits) {
        if strict_casts.contains(strict) && matches!(&plain, PolicyEdit::Cast { format, .. } if !format.is_empty()) {
            strict_casts.push(plain.clone());
            *strict = plain;
        }
    }
    match verify::lint(policy, &change) {
        Ok(changed) => Ok(CastProof::Holds(Box::new(TriedChange { change, changed, strict_casts, sample: scanned }))),
        Err(problem) => unproved(&problem.why),
    }
}

fn strict_form(edit: &PolicyEdit, sample: &Sample) -> Option<PolicyEdit> {
    let PolicyEdit::Cast { column, data_type, format } = edit else { return None };
    let source = find(sample.columns(), column)?;
    spelling::strict_cast(source, &data_type.parse::<DataType>().ok()?, format, &sample.values(column))
}

/// The change whose `casts` have the one format that their strict forms accept.
pub(super) fn with_exact_formats(change: &PolicyChange, casts: &[PolicyEdit], sample: &Sample) -> PolicyChange {
    let mut change = change.clone();
    for edit in change.edits.iter_mut().filter(|edit| casts.contains(edit)) {
        if let PolicyEdit::Cast { column, format, .. } = edit
            && !format.is_empty()
            && let Some(exact) = spelling::time_pattern(format, &sample.values(column))
        {
            *format = exact;
        }
    }
    change
}
