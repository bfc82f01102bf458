//! Before format 9, a problem was stored without its kind.

#[cfg(test)]
mod tests;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{between, number, typed};

const TOLERANCES: [(&str, &str); 4] = [
    ("tolerance: percent of rows that cleaning removes", "removed"),
    ("tolerance: percent of rows that the filter removes", "filtered"),
    ("tolerance: percent of rows that break a rule", "rejected"),
    ("tolerance: percent of strings with bytes that are no characters", "invalidUtf8"),
];
const ONLY_NULLS: &str = "tolerance: a column that has values in the source's files has some in the table";
const OTHER_SEPARATOR: &str = "the lines lack the described separator, and seem to be separated by ";
const ARCHIVED: &str = "it is archived, and must be restored before it can be read";
const LET_SPARK_READ: &str = "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`)";

/// The `ProblemKind` of a stored problem.
#[must_use]
pub fn kind<T: DeserializeOwned>(code: &str, what: &str, why: &str, next: &str) -> Option<T> {
    typed(match code {
        "ATTEMPTS_EXHAUSTED" => {
            let (_, failure) = why.split_once(" times, the last time with ")?;
            json!({ "exhausted": { "last": failure.split_once(':')?.0 } })
        }
        "LOCATION_FORBIDDEN" if next.contains("allowedRoots") => json!("outsideRoots"),
        "CAST_FAILED" | "EXPRESSION_FAILED" => json!({ "columnFails": { "column": first_column(why)? } }),
        "CHECK_FAILED" => {
            let position = number(between(what, "examples[", "]")?)?;
            json!({ "exampleFails": { "position": position, "column": first_column(why) } })
        }
        "TOLERANCE_EXCEEDED" => tolerance(why)?,
        "TARGET_MODIFIED" if what == "the table that was handed over is not intact" => json!("targetNotIntact"),
        "TARGET_MODIFIED" if why == "it was dropped" => {
            json!({ "tableDropped": { "table": between(what, "target ", " was changed by somebody else")? } })
        }
        "CUTOVER_FAILED" => json!({ "commandFailed": { "action": between(what, "the command's action `", "`")? } }),
        // These come last, because a problem with one of the codes above may quote their words.
        _ if why.contains(ARCHIVED) => json!("archived"),
        _ if next.starts_with(LET_SPARK_READ) => json!("sparkCouldRead"),
        _ if what == "There is no such table" => json!("noSuchTable"),
        _ => return None,
    })
}

/// The column in "column NAME: …" or "column NAME is …".
fn first_column(why: &str) -> Option<&str> {
    let rest = why.strip_prefix("column ")?;
    let end = [": ", " is "].into_iter().filter_map(|after| rest.find(after)).min()?;
    Some(&rest[..end])
}

/// Reads "the table, column NAME: COMPARED: expected …, found …".
fn tolerance(why: &str) -> Option<Value> {
    let (place, _) = why.split_once(": tolerance: ")?;
    let column = place.split_once(", column ").map(|(_, column)| column);
    if why.contains(ONLY_NULLS) {
        return Some(json!({ "onlyNulls": { "column": column?, "hasOtherSeparator": why.contains(OTHER_SEPARATOR) } }));
    }
    let (_, tolerance) = TOLERANCES.into_iter().find(|(words, _)| why.contains(words))?;
    let (_, found) = why.rsplit_once(", found ")?;
    let (percent, counted) = found.split_once(" % (")?;
    let count = number(counted.split_once(' ')?.0)?;
    Some(
        json!({ "toleranceExceeded": { "tolerance": tolerance, "column": column, "percent": percent, "count": count } }),
    )
}
