//! The kinds of the losses that releases up to 0.6 stored as omissions with a sentence only.

use crate::loss::LossKind;
use crate::omission::{Omission, OmissionKind};

/// The beginning of each detail that meant a loss.
const DETAILS: [(&str, LossKind); 14] = [
    ("read as null", LossKind::NulledValues),
    ("shortened to fit", LossKind::ShortenedValues),
    ("read with U+FFFD", LossKind::InvalidBytes),
    ("nested fields or keys", LossKind::SkippedText),
    ("fields beyond the last column", LossKind::SkippedText),
    ("values of JSON keys", LossKind::SkippedText),
    ("records or text after", LossKind::SkippedText),
    ("escape characters", LossKind::SkippedText),
    ("partitions that have files", LossKind::SkippedText),
    ("Hive does not show it", LossKind::MissingColumns),
    ("the description leaves it out", LossKind::MissingColumns),
    ("it is a RangeIndex", LossKind::MissingColumns),
    ("it is not migrated", LossKind::MissingColumns),
    ("the dates in the names of files", LossKind::FileNames),
];

pub(crate) fn loss_of(omission: &Omission) -> Option<LossKind> {
    if omission.kind.is_of_files() || omission.kind == OmissionKind::OutsideWindow {
        return None;
    }
    let detail = omission.detail.as_deref()?;
    DETAILS.iter().find(|(start, _)| detail.starts_with(start)).map(|(_, kind)| *kind)
}
