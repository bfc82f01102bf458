//! Forms that neither Hive nor Spark has, or that they write in another way, as what they are there.
//!
//! In: a function and its arguments. Out: an expression that Hive and Spark read in the same way, where there is one.

use skein_model::types::DataType;

use super::functions::{Function, function_named};
use super::tree::{Node, Operator};

fn call(name: &str, arguments: Vec<Node>) -> Node {
    Node::Call(function_named(name).expect("only names of the list are asked for"), arguments)
}

fn cast(value: Node, to: DataType) -> Node {
    Node::Cast { value: Box::new(value), to, lenient: false }
}

/// A part of a date or timestamp: `extract(unit from value)`.
pub(super) fn part(unit: &str, value: Node) -> Node {
    let name = match unit {
        "week" => "weekofyear",
        "dow" => "dayofweek",
        "doy" => "dayofyear",
        "epoch" => return cast(cast(value, DataType::Timestamp), DataType::Double),
        "millisecond" | "microsecond" => {
            let many = if unit == "millisecond" { "1000" } else { "1000000" };
            let seconds = call("date_part", vec![Node::Text("second".to_owned()), value]);
            let many = Box::new(Node::Number(many.to_owned()));
            return call("floor", vec![Node::Binary(Box::new(seconds), Operator::Times, many)]);
        }
        // An unknown unit was refused before.
        unit if function_named(unit).is_none() => return value,
        unit => unit,
    };
    call(name, vec![value])
}

/// Seconds since 1970, of a time or of a text, which may have a pattern.
pub(super) fn seconds(arguments: Vec<Node>) -> Node {
    let time = match arguments.len() {
        1 => arguments.into_iter().next().map(|value| cast(value, DataType::Timestamp)),
        _ => Some(settled(function_named("to_timestamp").expect("it is on the list"), arguments)),
    };
    call("unix_timestamp", time.into_iter().collect())
}

/// A call with as few arguments as Hive and Spark need: flags become part of the regular expression, and times in the
/// patterns of `strftime` become those of Java.
pub(super) fn settled(function: &'static Function, mut arguments: Vec<Node>) -> Node {
    let flags_are_in_the_pattern = match (function.name, arguments.as_mut_slice()) {
        ("regexp_like", [_, pattern, Node::Text(flags)])
        | ("regexp_count" | "regexp_replace", [_, pattern, _, Node::Text(flags)]) => with_flags(pattern, flags),
        ("to_date" | "to_timestamp", [_, Node::Text(pattern)]) => {
            if let Some(java) = java_times(pattern) {
                *pattern = java;
            }
            false
        }
        _ => false,
    };
    if flags_are_in_the_pattern {
        arguments.pop();
    }
    if function.name == "regexp_count" && arguments.len() == 3 {
        let from = arguments.pop();
        let text = std::mem::replace(&mut arguments[0], Node::Null);
        arguments[0] = call("substr", std::iter::once(text).chain(from).collect());
    }
    Node::Call(function, arguments)
}

/// Puts `flags` at the beginning of a pattern that is a text; false when it has none of them.
fn with_flags(pattern: &mut Node, flags: &str) -> bool {
    let Node::Text(pattern) = pattern else { return false };
    if !flags.chars().all(|flag| "gimsx".contains(flag)) {
        return false;
    }
    // All matches are replaced and counted anyway. Case was ignored beyond ASCII as well.
    let flags: String = flags.chars().filter(|flag| *flag != 'g').collect::<String>().replace('i', "iu");
    if !flags.is_empty() {
        *pattern = format!("(?{flags}){pattern}");
    }
    true
}

/// `%Y-%m-%d` as `yyyy-MM-dd`; nothing where it is no such pattern, or has parts that the other does not have.
fn java_times(pattern: &str) -> Option<String> {
    if !pattern.contains('%') {
        return None;
    }
    let mut java = String::new();
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        if c != '%' {
            if c.is_ascii_alphabetic() {
                java.push_str(&format!("'{c}'"));
            } else {
                java.push(c);
            }
            continue;
        }
        java.push_str(match chars.next()? {
            'Y' => "yyyy",
            'm' => "MM",
            'd' => "dd",
            'H' => "HH",
            'M' => "mm",
            'S' => "ss",
            'F' => "yyyy-MM-dd",
            'T' => "HH:mm:ss",
            _ => return None,
        });
    }
    Some(java)
}
