//! The form of typed expressions.

use skein_model::time::pattern::TimePattern;
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

/// A value whose type is known.
#[derive(Debug, Clone, PartialEq)]
pub struct Term {
    /// Its type; `string` for `char` and `varchar` as well.
    pub data_type: DataType,
    /// How it is made.
    pub form: Form,
}

/// How a value is made.
#[derive(Debug, Clone, PartialEq)]
pub enum Form {
    /// The column at this place.
    Column(usize),
    /// The same value for each row.
    Constant(Constant),
    /// An operation on other values.
    Call(Operation, Vec<Term>),
}

/// A value that does not depend on the row.
#[derive(Debug, Clone, PartialEq)]
pub enum Constant {
    /// Null, of any type.
    Null,
    /// A truth value.
    Boolean(bool),
    /// Of any of the types of whole numbers.
    Whole(i64),
    /// Of `float` or `double`.
    Real(f64),
    /// The digits of a decimal; its type says where the point is.
    Decimal(i128),
    /// A text.
    Text(String),
    /// Days since 1970-01-01.
    Date(i32),
    /// Microseconds since 1970-01-01.
    Timestamp(i64),
}

/// What is done with values. Where nothing else is said, null gives null.
#[derive(Debug, Clone, PartialEq)]
pub enum Operation {
    /// A field of a struct, by its place.
    Field(usize),
    /// The value of a map under a key.
    Entry,
    /// Both, in logic of three values.
    And,
    /// Either, in logic of three values.
    Or,
    /// The opposite.
    Not,
    /// Whether it is null.
    IsNull,
    /// Whether it is true; never null.
    IsTrue,
    /// Whether it is false; never null.
    IsFalse,
    /// Two values of one type.
    Equal,
    /// Two values of one type; NaN is greater than all numbers.
    Less,
    /// The same, or equal.
    LessOrEqual,
    /// Equal, where null equals null.
    Same,
    /// The first among the others. Unlike by [`Self::Equal`], -0.0 is not 0.0.
    In,
    /// Condition, value, condition, value, …, value otherwise.
    Case,
    /// To the type of the term, as `cast`.
    Cast,
    /// To the type of the term, as `try_cast`.
    TryCast,
    /// Numbers of the term's type; decimals have types of their own.
    Add,
    /// The same.
    Subtract,
    /// The same.
    Multiply,
    /// Of doubles or decimals; null for a division by zero.
    Divide,
    /// The same, for whole numbers as well; the sign is that of the first.
    Remainder,
    /// The number with the other sign.
    Negate,
    /// The first that is not null.
    Coalesce,
    /// The greatest; null if one is null.
    Greatest,
    /// The least; null if one is null.
    Least,
    /// In lower case.
    Lower,
    /// In upper case.
    Upper,
    /// The first letter after white space in title case, all others in lower case.
    InitCap,
    /// Without characters at the ends: spaces, or those of a second text.
    Trim {
        /// At the beginning.
        start: bool,
        /// At the end.
        end: bool,
    },
    /// From a place (from 1, or from the end below 0), as many as a third argument says. Counts units of UTF-16.
    Substring,
    /// So many characters from the beginning.
    Left,
    /// So many characters before the end.
    Right,
    /// The other way round.
    Reverse,
    /// Each occurrence of the second is replaced by the third.
    Replace,
    /// Characters of the second become those of the third at the same place.
    Translate,
    /// Text, separator, number of the part, from 1, or from the end below 0.
    SplitPart,
    /// One after the other.
    Concat,
    /// Separator and texts; nulls are left out.
    ConcatWithSeparator,
    /// Characters of a text, bytes of a binary value.
    Length,
    /// Bytes.
    ByteLength,
    /// Where the second is in the first, from 1, or 0.
    Find,
    /// Whether the first begins with the second.
    StartsWith,
    /// Whether the first ends with the second.
    EndsWith,
    /// Whether the second is in the first.
    Contains,
    /// Whether a text is like a pattern with `%` and `_`.
    Like {
        /// Without regard to case.
        any_case: bool,
    },
    /// Whether a text has a match of a regular expression of Java's.
    HasMatch,
    /// Text, pattern, replacement, and from which character.
    ReplaceMatches,
    /// How many matches.
    CountMatches,
    /// Without its sign.
    Absolute,
    /// To so many digits behind the point.
    Round {
        /// A half goes to the even digit, else away from zero.
        to_even: bool,
    },
    /// Without the digits after so many behind the point.
    Truncate,
    /// The greatest whole number that is not greater.
    Floor,
    /// The least whole number that is not less.
    Ceiling,
    /// -1, 0 or 1.
    Sign,
    /// Whether it is NaN; false for null.
    IsNan,
    /// A part of a timestamp.
    Part(TimePart),
    /// The beginning of the unit in which a timestamp lies.
    Begin(TimePart),
    /// A date of year, month and day; null if there is none.
    MakeDate,
    /// A timestamp by a pattern of Java's.
    ReadTime(Vec<super::times::Piece>),
    /// A timestamp of a number of units since 1970, so many of which are a second.
    TimeOf(i64),
    /// Whole seconds since 1970.
    Seconds,
    /// Entries of a list or map; -1 for null.
    Size,
    /// Whether a list has a value; false for a null list.
    Has,
    /// The mean of a sum and a count.
    Mean,
    /// The hash of a string or of bytes, in hexadecimal digits.
    Digest(Digest),
    /// The CRC-32 of a string or of bytes.
    Crc32,
    /// The HMAC-SHA256 of a string or of bytes under the key of this name, in hexadecimal digits.
    KeyedHash(String),
    /// This group of the first match; the empty string without a match.
    ExtractMatch(usize),
    /// The strings between the matches.
    Split,
    /// Filled up or cut to a length.
    Pad {
        /// Whether it is filled at the start.
        start: bool,
    },
    /// A string several times.
    Repeat,
    /// A part of a JSON document.
    JsonPath(Vec<JsonStep>),
    /// A timestamp by a pattern that has names or an offset.
    ParseTime(TimePattern),
    /// The string of a timestamp.
    FormatTime(TimePattern),
    /// The same instant on another clock.
    ChangeZone {
        /// The zone other than UTC.
        zone: Zone,
        /// Whether the value is in that zone, and the result in UTC.
        to_utc: bool,
    },
    /// A date, and a number of days that is multiplied by this sign.
    AddDays(i64),
    /// The days from the second date to the first.
    DaysBetween,
    /// A struct of the values.
    MakeStruct,
    /// An array of the values.
    MakeArray,
    /// A map of keys and values in turn. The last of equal keys counts.
    MakeMap,
    /// An array's element, counted from 0.
    Element,
    /// A map's keys.
    Keys,
    /// A map's values.
    Values,
    /// A separator, and an array of strings. Nulls are left out.
    Join,
}

/// A hash function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Digest {
    /// MD5.
    Md5,
    /// SHA-1.
    Sha1,
    /// SHA-2 with 224, 256, 384 or 512 bits.
    Sha2(u16),
}

/// One step of a path into a JSON document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JsonStep {
    /// `.name`
    Key(String),
    /// `[2]`
    Position(usize),
    /// `[*]`
    Every,
}

/// Parts of times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimePart {
    /// The year.
    Year,
    /// 1 to 4.
    Quarter,
    /// 1 to 12.
    Month,
    /// Of the year, as ISO 8601 counts.
    Week,
    /// Of the month.
    Day,
    /// From 1 for Sunday.
    DayOfWeek,
    /// From 1.
    DayOfYear,
    /// 0 to 23.
    Hour,
    /// 0 to 59.
    Minute,
    /// 0 to 59.
    Second,
    /// Seconds with six digits behind the point.
    SecondWithFraction,
    /// Thousandths, for beginnings only.
    Millisecond,
    /// Millionths, for beginnings only.
    Microsecond,
}

impl Term {
    /// Null as this type.
    #[must_use]
    pub fn null(data_type: DataType) -> Self {
        Self::constant(data_type, Constant::Null)
    }

    pub(super) fn constant(data_type: DataType, constant: Constant) -> Self {
        Self { data_type, form: Form::Constant(constant) }
    }

    pub(super) fn text(text: String) -> Self {
        Self::constant(DataType::String, Constant::Text(text))
    }

    pub(super) fn call(data_type: DataType, operation: Operation, arguments: Vec<Self>) -> Self {
        Self { data_type, form: Form::Call(operation, arguments) }
    }

    pub(super) fn truth(operation: Operation, arguments: Vec<Self>) -> Self {
        Self::call(DataType::Boolean, operation, arguments)
    }

    /// Whether it is null itself, which takes any type.
    #[must_use]
    pub fn is_null(&self) -> bool {
        self.form == Form::Constant(Constant::Null)
    }

    /// The text, if it is one in the expression itself.
    #[must_use]
    pub fn as_constant_text(&self) -> Option<&str> {
        match &self.form {
            Form::Constant(Constant::Text(text)) => Some(text),
            _ => None,
        }
    }
}
