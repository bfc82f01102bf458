//! From our tree to the SQL that Hive and Spark both read, and take for the same.
//!
//! What only one of them knows, or what they read differently, has no such form. Not here: what the engine evaluates (`render`).

use skein_model::text::sql::quote_identifier;
use skein_model::types::DataType;

use super::tree::{Node, Operator, Test};

/// A text as Hive and Spark quote it: a doubled quote would end one text and begin another.
#[must_use]
pub fn legacy_text(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// The expression with every part in brackets; none if a part has no such form, or a column is not known.
pub(super) fn render(node: &Node, resolve: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    let part = |node: &Node| render(node, resolve);
    let list = |nodes: &[Node]| nodes.iter().map(part).collect::<Option<Vec<_>>>().map(|parts| parts.join(", "));
    let not = |negated: bool, text: String| if negated { format!("(NOT {text})") } else { text };
    Some(match node {
        Node::Column(column) => quote_identifier(&resolve(&column.name)?),
        Node::Null => "NULL".to_owned(),
        Node::Boolean(truth) => truth.to_string(),
        Node::Number(number) => number.clone(),
        Node::Text(text) => legacy_text(text),
        Node::Not(value) => format!("(NOT {})", part(value)?),
        Node::Negate(value) => format!("(-{})", part(value)?),
        Node::Binary(left, operator, right) => {
            let (left, right) = (part(left)?, part(right)?);
            match operator {
                Operator::Distinct => format!("(NOT ({left} <=> {right}))"),
                Operator::NotDistinct => format!("({left} <=> {right})"),
                Operator::Concat => format!("concat({left}, {right})"),
                operator => format!("({left} {} {right})", operator.sql()),
            }
        }
        Node::Is { value, what, negated } => {
            let value = part(value)?;
            let test = match what {
                Test::Null | Test::Unknown => format!("({value} IS NULL)"),
                Test::True => format!("({value} <=> true)"),
                Test::False => format!("({value} <=> false)"),
            };
            not(*negated, test)
        }
        // The engines differ in what escapes a wildcard.
        Node::Like { value, pattern, any_case: false, negated } => match pattern.as_ref() {
            Node::Text(pattern) if !pattern.contains('\\') => {
                not(*negated, format!("({} LIKE {})", part(value)?, legacy_text(pattern)))
            }
            _ => return None,
        },
        Node::In { value, list: items, negated } => not(*negated, format!("({} IN ({}))", part(value)?, list(items)?)),
        Node::Between { value, low, high, negated } => {
            not(*negated, format!("({} BETWEEN {} AND {})", part(value)?, part(low)?, part(high)?))
        }
        Node::Case { operand, branches, otherwise } => {
            let operand =
                operand.as_deref().map_or(Some(String::new()), |operand| Some(format!(" {}", part(operand)?)))?;
            let branch = |(when, then): &(Node, Node)| Some(format!(" WHEN {} THEN {}", part(when)?, part(then)?));
            let branches = branches.iter().map(branch).collect::<Option<String>>()?;
            let last =
                otherwise.as_deref().map_or(Some(String::new()), |last| Some(format!(" ELSE {}", part(last)?)))?;
            format!("(CASE{operand}{branches}{last} END)")
        }
        Node::Cast { value, to, lenient: false } => format!("CAST({} AS {})", part(value)?, cast_type(to)?),
        Node::Call(function, arguments) => {
            let texts = arguments.iter().map(part).collect::<Option<Vec<_>>>()?;
            call(function.name, arguments, &texts)?
        }
        // Whether it is a field or a key, only the column's type tells.
        Node::Field(..) | Node::Like { .. } | Node::Cast { .. } | Node::Aggregate { .. } => return None,
    })
}

fn cast_type(to: &DataType) -> Option<String> {
    (to.is_primitive() && *to != DataType::TimestampTz).then(|| to.to_string())
}

/// A call of a function that both engines have, under the name and with the arguments that they know.
fn call(name: &str, arguments: &[Node], texts: &[String]) -> Option<String> {
    let joined = || texts.join(", ");
    Some(match (name, arguments) {
        ("trim" | "ltrim" | "rtrim", [_]) => format!("{name}({})", joined()),
        ("regexp_like", [_, Node::Text(_)]) => format!("({} RLIKE {})", texts[0], texts[1]),
        ("instr" | "length" | "year" | "month" | "day" | "hour" | "minute" | "array_contains", _) => {
            format!("{name}({})", joined())
        }
        ("lower" | "upper" | "substr" | "concat" | "coalesce" | "abs" | "floor" | "ceil", _) => {
            format!("{name}({})", joined())
        }
        ("round", [_]) => format!("round({})", joined()),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::super::{Expression, Kind};

    fn said(source: &str) -> Option<String> {
        let expression = Expression::parse(source, Kind::Row).unwrap_or_else(|errors| panic!("{source}: {errors}"));
        expression.for_legacy_engines(|name| (name != "gone").then(|| name.to_lowercase()))
    }

    #[test]
    fn filters_are_said_as_hive_and_spark_both_read_them() {
        for (source, expected) in [
            ("Country <> 'x\\y''s' and plays > 0", r"((`country` <> 'x\\y\'s') AND (`plays` > 0))"),
            ("a is not true or b <=> c", "((NOT (`a` <=> true)) OR (`b` <=> `c`))"),
            ("a || 'x' in ('y', 'z')", "(concat(`a`, 'x') IN ('y', 'z'))"),
            ("d >= date '2024-01-31'", "(`d` >= CAST('2024-01-31' AS date))"),
            ("year(d) = 2024 and trim(a) = ''", "((year(`d`) = 2024) AND (trim(`a`) = ''))"),
            ("a not like 'x%' and b rlike '^[0-9]+$'", "((NOT (`a` LIKE 'x%')) AND (`b` RLIKE '^[0-9]+$'))"),
            ("if(a > 1, b, c) = 1", "((CASE WHEN (`a` > 1) THEN `b` ELSE `c` END) = 1)"),
            ("a between -1 and 2", "(`a` BETWEEN (-1) AND 2)"),
        ] {
            assert_eq!(said(source).as_deref(), Some(expected), "{source}");
        }
    }

    #[test]
    fn what_only_one_of_them_knows_is_not_said() {
        for source in
            ["a ilike 'x'", "s.f = 1", "try_cast(a as int) = 1", "starts_with(a, 'x')", "gone = 1", "a like b"]
        {
            assert_eq!(said(source), None, "{source}");
        }
    }
}
