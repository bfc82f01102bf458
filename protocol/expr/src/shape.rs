//! The kind of an expression's value, as far as it is known before the columns' types are.
//!
//! Out: [`Shape`]. Good enough to refuse `filter: plays + 1`; the engine has the last word.

/// A family of types.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Boolean,
    Number,
    Text,
    /// Dates and timestamps.
    Time,
    /// A number or a time: what arithmetic over columns gives.
    Measure,
    /// Anything: depends on a column's type, or is null.
    Unknown,
}

impl Shape {
    /// True unless it is certainly something else.
    pub(super) fn may_be(self, wanted: Self) -> bool {
        self == wanted
            || self == Self::Unknown
            || (self == Self::Measure && matches!(wanted, Self::Number | Self::Time))
    }

    /// In words.
    pub(super) fn noun(self) -> &'static str {
        match self {
            Self::Boolean => "a boolean",
            Self::Number => "a number",
            Self::Text => "a text",
            Self::Time => "a date or timestamp",
            Self::Measure => "a number or a time",
            Self::Unknown => "a value",
        }
    }
}
