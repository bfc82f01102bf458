//! Parts that all lists share: limits, labels, cursors.
//!
//! A cursor is a place in the list's order, so a page stays right while items come and go.

use skein_protocol::api::{DEFAULT_PAGE, MAX_PAGE, Page, split_values};

use crate::error::ApiError;

/// A filter that is not understood.
pub(crate) fn wrong(what: &str, why: String, next: &str) -> ApiError {
    ApiError::invalid(format!("the filter {what}"), why, next)
}

/// Items on a page.
pub(crate) fn limit(given: Option<u32>) -> Result<usize, ApiError> {
    let limit = given.unwrap_or(DEFAULT_PAGE);
    if limit == 0 || limit > MAX_PAGE {
        return Err(wrong(
            "limit",
            format!("{limit} is out of range; expected 1 to {MAX_PAGE}"),
            "ask for smaller pages",
        ));
    }
    Ok(limit as usize)
}

/// `key=value`, comma-separated; a comma in a value is written `\,`.
pub(crate) fn labels(given: Option<&str>) -> Result<Vec<(String, String)>, ApiError> {
    let pair = |label: &String| {
        let pair = label.split_once('=').filter(|(key, _)| !key.trim().is_empty());
        let (key, value) = pair.ok_or_else(|| {
            wrong("label", format!("{label:?} is not a key=value"), "write label=wave=3, several with commas")
        })?;
        Ok((key.trim().to_owned(), value.trim().to_owned()))
    };
    given.map(split_values).unwrap_or_default().iter().map(pair).collect()
}

/// A part of a name, as it is looked for.
pub(crate) fn text(given: Option<String>) -> Option<String> {
    given.map(|text| text.trim().to_lowercase()).filter(|text| !text.is_empty())
}

/// A place as text that people need not read.
pub(crate) fn cursor(place: &str) -> String {
    hex::encode(place)
}

/// The place that a cursor names, as `read` understands it.
pub(crate) fn place<T>(cursor: Option<&str>, read: impl FnOnce(&str) -> Option<T>) -> Result<Option<T>, ApiError> {
    let Some(cursor) = cursor else { return Ok(None) };
    let place = hex::decode(cursor).ok().and_then(|bytes| read(std::str::from_utf8(&bytes).ok()?));
    place.ok_or_else(foreign).map(Some)
}

/// A cursor that no page of this list gave.
pub(crate) fn foreign() -> ApiError {
    wrong("cursor", "it does not belong to this list".to_owned(), "take `next` of the last page")
}

/// One page of a sorted list. `is_passed` holds for the items of earlier pages, and `place` gives the text of an item's cursor.
pub(crate) fn page<T, R>(
    all: &[T],
    limit: usize,
    is_passed: impl Fn(&T) -> bool,
    place: impl Fn(&T) -> String,
    row: impl Fn(&T) -> R,
) -> Page<R> {
    let rest = &all[all.partition_point(is_passed)..];
    let next = (rest.len() > limit).then(|| cursor(&place(&rest[limit - 1])));
    Page { items: rest.iter().take(limit).map(row).collect(), total: all.len() as u64, next }
}
