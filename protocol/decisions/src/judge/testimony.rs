//! Makes the figures of a witness fit to be stored.

use skein_model::witness::Facts;

/// Leaves only the forms of the bounds, which differ where the bounds do. Bounds are never stored, so a restart can leave one
/// side without them. They are then not compared, and the column's checksum still covers each value.
pub fn keep_forms(expected: &mut Facts, found: &mut Facts) {
    for (expected, found) in expected.columns.iter_mut().zip(&mut found.columns) {
        if [&*expected, &*found].iter().any(|side| side.least.is_none() && side.greatest.is_none()) {
            (expected.least, expected.greatest) = (None, None);
            (found.least, found.greatest) = (None, None);
        }
        expected.keep_forms(found);
    }
}

#[cfg(test)]
mod tests {
    use skein_model::witness::{ColumnFacts, pairs};

    use super::*;

    fn facts(bound: Option<&str>) -> Facts {
        let bound = bound.map(str::to_owned);
        Facts {
            rows: 1,
            columns: vec![ColumnFacts { least: bound.clone(), greatest: bound, ..ColumnFacts::default() }],
        }
    }

    #[test]
    fn bounds_lose_their_values_and_differ_only_if_both_sides_have_other_ones() {
        for (expected, found, differs) in [
            (Some("Ann"), Some("Ann"), false),
            (Some("Ann"), Some("Bob"), true),
            (Some("Ann"), None, false),
            (None, Some("Ann"), false),
        ] {
            let mut expected = facts(expected);
            let mut found = facts(found);
            keep_forms(&mut expected, &mut found);
            let pairs = pairs(&expected.columns[0], &found.columns[0]);
            assert_eq!(pairs.iter().any(|pair| pair.expected != pair.found), differs);
            assert!(!format!("{expected:?} {found:?}").contains("Ann"));
        }
    }
}
