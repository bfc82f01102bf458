//! Releases up to 0.6 stored an omission without its kind of loss.

/// The beginning of an omission's detail, and its kind of loss.
const LOSSES: [(&str, &str); 14] = [
    ("read as null", "nulledValues"),
    ("shortened to fit", "shortenedValues"),
    ("read with U+FFFD", "invalidBytes"),
    ("nested fields or keys", "skippedText"),
    ("fields beyond the last column", "skippedText"),
    ("values of JSON keys", "skippedText"),
    ("records or text after", "skippedText"),
    ("escape characters", "skippedText"),
    ("partitions that have files", "skippedText"),
    ("Hive does not show it", "missingColumns"),
    ("the description leaves it out", "missingColumns"),
    ("it is a RangeIndex", "missingColumns"),
    ("it is not migrated", "missingColumns"),
    ("the dates in the names of files", "fileNames"),
];

/// The `LossKind` of an omission with this detail.
#[must_use]
pub fn kind<T: serde::de::DeserializeOwned>(detail: &str) -> Option<T> {
    let (_, kind) = LOSSES.iter().find(|(start, _)| detail.starts_with(start))?;
    crate::typed((*kind).into())
}

#[cfg(test)]
mod tests {
    use skein_model::loss::LossKind;

    #[test]
    fn every_detail_has_a_kind_of_today() {
        for (start, _) in super::LOSSES {
            assert!(super::kind::<LossKind>(start).is_some(), "{start}");
        }
        assert_eq!(super::kind("read as null, because they are no int"), Some(LossKind::NulledValues));
        assert_eq!(super::kind::<LossKind>("header lines"), None);
    }
}
