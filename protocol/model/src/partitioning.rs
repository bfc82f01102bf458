//! Iceberg's partition fields and transforms, as policies, inspections and plans name them.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An Iceberg partition field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartitionField {
    /// The target column.
    pub column: String,
    /// Its transform.
    pub transform: Transform,
    /// The field's name.
    pub name: String,
}

/// Iceberg's partition transforms; text form as in Iceberg (`bucket[16]`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, derive_more::Display)]
pub enum Transform {
    /// The value itself.
    #[display("identity")]
    Identity,
    /// Years since 1970.
    #[display("year")]
    Year,
    /// Months since 1970-01.
    #[display("month")]
    Month,
    /// Days since 1970-01-01.
    #[display("day")]
    Day,
    /// Hours since 1970-01-01 00:00.
    #[display("hour")]
    Hour,
    /// Hash modulo the number.
    #[display("bucket[{_0}]")]
    Bucket(u32),
    /// Truncated to the width.
    #[display("truncate[{_0}]")]
    Truncate(u32),
}

/// A text that is no transform.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a transform: identity, year, month, day, hour, bucket[N] or truncate[W]")]
pub struct NotATransform(String);

impl FromStr for Transform {
    type Err = NotATransform;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let argument = |prefix: &str| -> Option<u32> {
            let number = text.strip_prefix(prefix)?.strip_suffix(']')?.parse().ok()?;
            (number > 0 && number <= i32::MAX as u32).then_some(number)
        };
        Ok(match text {
            "identity" => Self::Identity,
            "year" => Self::Year,
            "month" => Self::Month,
            "day" => Self::Day,
            "hour" => Self::Hour,
            _ => match (argument("bucket["), argument("truncate[")) {
                (Some(n), _) => Self::Bucket(n),
                (_, Some(w)) => Self::Truncate(w),
                _ => return Err(NotATransform(text.to_owned())),
            },
        })
    }
}

crate::as_text!(Transform, {
    "type": "string",
    "pattern": "^(identity|year|month|day|hour|bucket\\[[1-9][0-9]*\\]|truncate\\[[1-9][0-9]*\\])$"
});
