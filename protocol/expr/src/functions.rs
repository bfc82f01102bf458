//! The functions that expressions may call.
//!
//! Each gives the same value for the same arguments, today and tomorrow, on every node: that is what a batch
//! that runs twice needs.

use skein_model::text::sql::KEYED_HASH;

use super::shape::Shape;

/// A scalar function.
#[derive(Debug)]
pub(super) struct Function {
    /// Lower-case name, as Hive and Spark know it; where they differ, as Spark does.
    pub(super) name: &'static str,
    /// Fewest arguments.
    pub(super) least: usize,
    /// Most arguments.
    pub(super) most: usize,
    pub(super) returns: Returns,
}

impl Function {
    /// Whether it is a function of texts or a hash. The list begins with those.
    pub(super) fn takes_text(&self) -> bool {
        FUNCTIONS.iter().take_while(|one| matches!(one.returns, Returns::Always(_))).any(|one| one.name == self.name)
    }
}

/// What a function's value is.
#[derive(Debug, Clone, Copy)]
pub(super) enum Returns {
    Always(Shape),
    /// What its arguments are.
    Arguments,
}

/// Aggregates, for checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Aggregate {
    Count,
    /// Rendered as a `count` over a `CASE`: the name is not known everywhere.
    CountIf,
    Sum,
    Min,
    Max,
    Avg,
    BoolAnd,
    BoolOr,
}

/// Most arguments of functions that take any number.
const MANY: usize = 64;

const fn function(name: &'static str, least: usize, most: usize, shape: Shape) -> Function {
    Function { name, least, most, returns: Returns::Always(shape) }
}

const fn passing(name: &'static str, least: usize, most: usize) -> Function {
    Function { name, least, most, returns: Returns::Arguments }
}

static FUNCTIONS: &[Function] = &[
    // Texts.
    function("lower", 1, 1, Shape::Text),
    function("upper", 1, 1, Shape::Text),
    function("initcap", 1, 1, Shape::Text),
    function("trim", 1, 2, Shape::Text),
    function("ltrim", 1, 2, Shape::Text),
    function("rtrim", 1, 2, Shape::Text),
    function("substr", 2, 3, Shape::Text),
    function("left", 2, 2, Shape::Text),
    function("right", 2, 2, Shape::Text),
    function("reverse", 1, 1, Shape::Text),
    function("replace", 3, 3, Shape::Text),
    function("translate", 3, 3, Shape::Text),
    function("split_part", 3, 3, Shape::Text),
    function("concat", 1, MANY, Shape::Text),
    function("concat_ws", 2, MANY, Shape::Text),
    function("length", 1, 1, Shape::Number),
    function("octet_length", 1, 1, Shape::Number),
    function("instr", 2, 2, Shape::Number),
    function("startswith", 2, 2, Shape::Boolean),
    function("endswith", 2, 2, Shape::Boolean),
    function("contains", 2, 2, Shape::Boolean),
    function("regexp_like", 2, 3, Shape::Boolean),
    function("regexp_replace", 3, 4, Shape::Text),
    function("regexp_count", 2, 4, Shape::Number),
    function("regexp_extract", 2, 3, Shape::Text),
    function("split", 2, 2, Shape::Unknown),
    function("lpad", 3, 3, Shape::Text),
    function("rpad", 3, 3, Shape::Text),
    function("repeat", 2, 2, Shape::Text),
    function("get_json_object", 2, 2, Shape::Text),
    // Hashes.
    function("md5", 1, 1, Shape::Text),
    function("sha1", 1, 1, Shape::Text),
    function("sha2", 2, 2, Shape::Text),
    function("crc32", 1, 1, Shape::Number),
    function(KEYED_HASH, 2, 2, Shape::Text),
    // Nulls and choices.
    passing("coalesce", 1, MANY),
    passing("nullif", 2, 2),
    passing("greatest", 1, MANY),
    passing("least", 1, MANY),
    // Numbers.
    function("abs", 1, 1, Shape::Number),
    function("round", 1, 2, Shape::Number),
    function("bround", 1, 2, Shape::Number),
    function("trunc", 1, 2, Shape::Number),
    function("floor", 1, 1, Shape::Number),
    function("ceil", 1, 1, Shape::Number),
    function("sign", 1, 1, Shape::Number),
    function("isnan", 1, 1, Shape::Boolean),
    // Times.
    function("year", 1, 1, Shape::Number),
    function("quarter", 1, 1, Shape::Number),
    function("month", 1, 1, Shape::Number),
    function("weekofyear", 1, 1, Shape::Number),
    function("day", 1, 1, Shape::Number),
    function("dayofweek", 1, 1, Shape::Number),
    function("dayofyear", 1, 1, Shape::Number),
    function("hour", 1, 1, Shape::Number),
    function("minute", 1, 1, Shape::Number),
    function("second", 1, 1, Shape::Number),
    function("date_trunc", 2, 2, Shape::Time),
    function("date_part", 2, 2, Shape::Number),
    function("make_date", 3, 3, Shape::Time),
    function("to_date", 1, 2, Shape::Time),
    function("to_timestamp", 1, 2, Shape::Time),
    function("timestamp_seconds", 1, 2, Shape::Time),
    function("timestamp_millis", 1, 2, Shape::Time),
    function("timestamp_micros", 1, 2, Shape::Time),
    function("from_unixtime", 1, 2, Shape::Text),
    function("unix_timestamp", 1, 2, Shape::Number),
    function("date_format", 2, 2, Shape::Text),
    function("from_utc_timestamp", 2, 2, Shape::Time),
    function("to_utc_timestamp", 2, 2, Shape::Time),
    function("date_add", 2, 2, Shape::Time),
    function("date_sub", 2, 2, Shape::Time),
    function("datediff", 2, 2, Shape::Number),
    // Arrays and maps.
    function("size", 1, 1, Shape::Number),
    function("array_contains", 2, 2, Shape::Boolean),
    function("array", 1, MANY, Shape::Unknown),
    function("map", 2, MANY, Shape::Unknown),
    function("map_keys", 1, 1, Shape::Unknown),
    function("map_values", 1, 1, Shape::Unknown),
    function("named_struct", 2, MOST_STRUCT_ARGUMENTS, Shape::Unknown),
];

/// A struct that loses a field is built again from all others, so this is also the limit of that rule.
const MOST_STRUCT_ARGUMENTS: usize = 4_096;

/// `value[position]`, for any subscript but a string literal.
pub(super) static SUBSCRIPT: Function = function("[]", 2, 2, Shape::Unknown);

/// What [`OF_SUM_AND_COUNT`] is called.
pub(super) const MEAN: &str = "mean of sum and count";

/// The mean of a sum and a count. No expression has it: `avg` becomes it when a check is taken apart.
pub(super) static OF_SUM_AND_COUNT: Function = function(MEAN, 2, 2, Shape::Number);

/// Other names of the same functions, with the same arguments.
const ALIASES: &[(&str, &str)] = &[
    ("char_length", "length"),
    ("character_length", "length"),
    ("strpos", "instr"),
    ("nvl", "coalesce"),
    ("ifnull", "coalesce"),
    ("ceiling", "ceil"),
    ("sha", "sha1"),
    ("signum", "sign"),
    ("btrim", "trim"),
    ("substring", "substr"),
    ("starts_with", "startswith"),
    ("ends_with", "endswith"),
    ("array_has", "array_contains"),
    ("cardinality", "size"),
    ("to_timestamp_seconds", "timestamp_seconds"),
    ("to_timestamp_millis", "timestamp_millis"),
    ("to_timestamp_micros", "timestamp_micros"),
];

/// Forms that look like functions and become something else on the way.
const FORMS: &[&str] = &["extract", "if", "mod", "to_unixtime"];

const AGGREGATES: &[(&str, Aggregate)] = &[
    ("count", Aggregate::Count),
    ("count_if", Aggregate::CountIf),
    ("sum", Aggregate::Sum),
    ("min", Aggregate::Min),
    ("max", Aggregate::Max),
    ("avg", Aggregate::Avg),
    ("bool_and", Aggregate::BoolAnd),
    ("bool_or", Aggregate::BoolOr),
];

/// Functions that people ask for and that give another value at each run.
const UNSTABLE: &[&str] = &[
    "now",
    "current_date",
    "current_time",
    "current_timestamp",
    "localtime",
    "localtimestamp",
    "unix_timestamp",
    "random",
    "rand",
    "uuid",
    "user",
    "current_user",
    "session_user",
    "version",
];

/// Units that `date_trunc`, `date_part` and `extract` know.
pub(super) const TIME_UNITS: &[&str] = &[
    "year",
    "quarter",
    "month",
    "week",
    "day",
    "dow",
    "doy",
    "hour",
    "minute",
    "second",
    "millisecond",
    "microsecond",
    "epoch",
];

/// The functions that expressions may call, by name.
pub fn function_names() -> impl Iterator<Item = &'static str> {
    let aliases = ALIASES.iter().map(|(alias, _)| *alias);
    FUNCTIONS.iter().map(|function| function.name).chain(aliases).chain(FORMS.iter().copied())
}

/// The aggregates that checks may call, by name.
pub fn aggregate_names() -> impl Iterator<Item = &'static str> {
    AGGREGATES.iter().map(|(name, _)| *name)
}

/// The function called `name` (in lower case), if it is allowed.
pub(super) fn function_named(name: &str) -> Option<&'static Function> {
    let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, function)| function);
    FUNCTIONS.iter().find(|function| function.name == name)
}

/// The aggregate called `name` (in lower case), if it is one.
pub(super) fn aggregate_named(name: &str) -> Option<Aggregate> {
    AGGREGATES.iter().find(|(known, _)| *known == name).map(|(_, aggregate)| *aggregate)
}

/// True for functions that are refused because their value changes.
pub(super) fn is_unstable(name: &str) -> bool {
    UNSTABLE.contains(&name)
}

impl Aggregate {
    /// The name in SQL.
    pub(super) fn sql(self) -> &'static str {
        match self {
            Self::Count | Self::CountIf => "count",
            Self::Sum => "sum",
            Self::Min => "min",
            Self::Max => "max",
            Self::Avg => "avg",
            Self::BoolAnd => "bool_and",
            Self::BoolOr => "bool_or",
        }
    }

    /// True when its argument is a truth value.
    pub(super) fn takes_boolean(self) -> bool {
        matches!(self, Self::CountIf | Self::BoolAnd | Self::BoolOr)
    }
}
