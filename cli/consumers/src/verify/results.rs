//! Compares the results of two queries by columns, types, counts and sums of row hashes. No row leaves the engine.

use std::cmp::Ordering;

use anyhow::Result;
use itertools::Itertools;
use skein_model::connection::LegacyEngine;
use skein_model::shown::counted;
use skein_model::text::sql::quote_identifier;

use super::Reply::{Done, Refused};
use super::{EngineSession, Reply, Sessions, Verdict};
use crate::lexer::{self, Kind};

/// Functions that give another value each time.
const NONDETERMINISTIC: &str = "rand|randn|random|uuid|shuffle|now|current_timestamp|monotonically_increasing_id|tablesample|input_file_name|spark_partition_id";
/// Hive cannot describe a query, so the result is kept in this temporary table.
const RESULT: &str = "skein_result";
/// Most rows that a session fetches.
const MAX_LISTED: usize = 10_000;

/// Names and types.
type Columns = Vec<(String, String)>;

/// The count, the checksum, and the number of rows that have a value other than null and 0.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Digest(Vec<Option<String>>);

impl Digest {
    fn figure(&self, position: usize) -> &str {
        self.0.get(position).and_then(Option::as_deref).unwrap_or("0")
    }

    fn rows(&self) -> u64 {
        self.figure(0).parse().unwrap_or_default()
    }

    /// Aggregates over no rows give one row, too.
    pub(super) fn is_empty(&self) -> bool {
        self.figure(2) == "0"
    }
}

// Only these two put a count into the evidence. No checksum is shown: that of a single row would give its value away.
impl Sessions {
    /// The rows of two equal results, in words.
    pub(super) fn common_rows(&self, digest: &Digest) -> String {
        if self.conceals_counts { "the same rows".to_owned() } else { counted(digest.rows(), "row") }
    }

    /// Two different results in words. `old_has` and `new_name` are like "the old code gives" and "the new code".
    pub(super) fn difference(&self, old_has: &str, old: &Digest, new_name: &str, new: &Digest) -> String {
        let order = old.rows().cmp(&new.rows());
        if self.conceals_counts {
            let rows = match order {
                Ordering::Less => "fewer rows",
                Ordering::Equal => "other values",
                Ordering::Greater => "more rows",
            };
            return format!("{old_has} {rows} than {new_name}");
        }
        let values = if order.is_eq() { " with other values" } else { "" };
        format!("{old_has} {}, and {new_name} {}{values}", counted(old.rows(), "row"), counted(new.rows(), "row"))
    }
}

fn describe(session: &mut dyn EngineSession, engine: LegacyEngine, query: &str) -> Result<Reply<Columns>> {
    let statements = match engine {
        LegacyEngine::Spark => vec![format!("DESCRIBE QUERY {query}")],
        LegacyEngine::Hive => vec![format!("CREATE TEMPORARY TABLE {RESULT} AS {query}"), format!("DESCRIBE {RESULT}")],
    };
    let mut rows = Vec::new();
    for statement in &statements {
        match session.run(statement, statement.starts_with("DESCRIBE"))? {
            Done(found) => rows = found,
            Refused(why) => return Ok(Refused(why)),
        }
    }
    let cell =
        |row: &[Option<String>], at: usize| row.get(at).cloned().flatten().unwrap_or_default().trim().to_lowercase();
    Ok(Done(rows.iter().map(|row| (cell(row, 0), cell(row, 1))).collect()))
}

/// The query of a [`Digest`] over `from`, which has these columns.
pub(super) fn digest_query<'a>(from: &str, columns: impl Iterator<Item = (String, &'a str)>) -> String {
    let (values, filled): (Vec<String>, Vec<String>) = columns
        .map(|(value, data_type)| {
            // Sums of floating-point numbers depend on the order of the rows, which another layout changes.
            let text = if matches!(data_type, "double" | "float") {
                format!("printf('%.9e', {value} + 0.0D)")
            } else {
                format!("CAST({value} AS string)")
            };
            (
                format!("IF({value} IS NULL, '-', concat(length({text}), ':', {text}))"),
                format!("NOT coalesce(CAST({value} AS string), '0') RLIKE '^0([.]0*)?$'"),
            )
        })
        .unzip();
    let hash = format!("CAST(conv(substr(md5(concat({})), 1, 15), 16, 10) AS decimal(38,0))", values.join(", "));
    format!(
        "SELECT CAST(count(*) AS string), CAST(sum({hash}) AS string), CAST(sum(IF({}, 1, 0)) AS string) FROM {from}",
        filled.join(" OR ")
    )
}

pub(super) fn digest(session: &mut dyn EngineSession, query: &str) -> Result<Reply<Digest>> {
    Ok(match session.run(query, true)? {
        Done(mut rows) => {
            rows.pop().map_or_else(|| Refused("the engine gives no row".to_owned()), |row| Done(Digest(row)))
        }
        Refused(why) => Refused(why),
    })
}

/// A type without what the migration widens.
fn widened(data_type: &str) -> String {
    let is_nested = data_type.contains('<');
    let word = |word: &str| match word {
        "tinyint" | "smallint" => "int".to_owned(),
        "timestamp_ntz" if is_nested => "timestamp".to_owned(),
        _ if word.starts_with("char(") || word.starts_with("varchar(") => "string".to_owned(),
        _ => word.to_owned(),
    };
    data_type.split(['<', '>', ':', ',']).map(word).join(",")
}

fn column_difference(old: &Columns, new: &Columns) -> Option<String> {
    // An expression without an alias is named after its text, which the rewrite changes.
    let is_name =
        |name: &str| name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == ' ') && !name.starts_with("case ");
    let differs = |(old, new): &(&(String, String), &(String, String))| {
        (old.0 != new.0 && is_name(&old.0)) || widened(&old.1) != widened(&new.1)
    };
    match old.iter().zip(new).find(differs) {
        _ if old.len() != new.len() => {
            Some(format!("the old code gives {} columns, and the new code {}", old.len(), new.len()))
        }
        Some((old, new)) => Some(format!("the column {} {} is now {} {}", old.0, old.1, new.0, new.1)),
        None => None,
    }
}

/// The function of `sql` that gives another value each time.
pub(super) fn nondeterminism(sql: &str) -> Option<String> {
    let tokens = lexer::lex(sql, 0..sql.len()).ok()?;
    let is_call =
        |at: &usize| tokens[*at].is("current_timestamp") || tokens.get(at + 1).is_some_and(|next| next.is("("));
    let call = (0..tokens.len())
        .filter(is_call)
        .map(|at| tokens[at])
        .find(|token| token.kind == Kind::Word && token.is(NONDETERMINISTIC))?;
    Some(format!("it uses {}, so its results prove nothing", call.text.to_lowercase()))
}

pub(crate) fn compare(sessions: &mut Sessions, queries: [&String; 2]) -> Result<Verdict> {
    let verdict = compared(sessions, queries);
    for side in sessions.sides.iter_mut().filter(|_| sessions.engine == LegacyEngine::Hive) {
        // The name is dropped only while it is that of the temporary table.
        if let Done(rows) = side.run(&format!("SHOW CREATE TABLE {RESULT}"), true)?
            && rows.iter().flatten().flatten().next().is_some_and(|line| line.contains("TEMPORARY"))
        {
            side.run(&format!("DROP TABLE {RESULT}"), false)?.required()?;
        }
    }
    verdict
}

fn compared(sessions: &mut Sessions, [old, new]: [&String; 2]) -> Result<Verdict> {
    let Sessions { sides: [before, after], engine, .. } = sessions;
    let (old_columns, new_columns) =
        match (describe(&mut **before, *engine, old)?, describe(&mut **after, *engine, new)?) {
            (Done(old), Done(new)) => (old, new),
            (Done(_), Refused(why)) => return Ok(Verdict::Differs(format!("the engine refuses the new code: {why}"))),
            (Refused(why), Done(_)) => return Ok(Verdict::Binds(format!("the engine refuses the old code: {why}"))),
            (Refused(why), Refused(_)) => {
                return Ok(Verdict::Parses(format!("the engine refuses the old code too: {why}")));
            }
        };
    if let Some(why) = column_difference(&old_columns, &new_columns) {
        return Ok(Verdict::Differs(why));
    }
    if let Some(why) = nondeterminism(old).or_else(|| nondeterminism(new)) {
        return Ok(Verdict::Binds(why));
    }
    let summed = |query: &str, columns: &Columns| {
        let name = |(position, (name, _)): (usize, &(String, String))| {
            if *engine == LegacyEngine::Hive { quote_identifier(name) } else { format!("c{position}") }
        };
        let names: Vec<String> = columns.iter().enumerate().map(name).collect();
        let from = if *engine == LegacyEngine::Hive {
            RESULT.to_owned()
        } else {
            format!("({query}) AS result({})", names.join(", "))
        };
        digest_query(&from, names.into_iter().zip(columns.iter().map(|(_, data_type)| data_type.as_str())))
    };
    let (old, new) = (summed(old, &old_columns), summed(new, &new_columns));
    Ok(match (digest(&mut **before, &old)?, digest(&mut **after, &new)?) {
        (Refused(why), _) => Verdict::Binds(format!("the old code fails: {why}")),
        (_, Refused(why)) => Verdict::Differs(format!("the new code fails: {why}")),
        (Done(one), Done(other)) if one == other && one.is_empty() => Verdict::Empty("both results are empty"),
        (Done(one), Done(other)) if one == other => {
            Verdict::SameResult(format!("both give {} with the same checksum", sessions.common_rows(&one)))
        }
        (Done(one), Done(_)) if matches!(digest(&mut **before, &old)?, Done(again) if again != one) => {
            Verdict::Binds("the old code gives another result each time, which proves nothing".to_owned())
        }
        (Done(one), Done(other)) => {
            Verdict::Differs(sessions.difference("the old code gives", &one, "the new code", &other))
        }
    })
}

pub(super) fn compare_listings(
    Sessions { sides: [before, after], .. }: &mut Sessions,
    [old, new]: [&String; 2],
) -> Result<Verdict> {
    // As a subquery, the new code cannot be anything but a query.
    Ok(match (before.run(old, true)?, after.run(&format!("SELECT * FROM ({new}) AS listing"), true)?) {
        (Refused(why), _) => Verdict::Parses(format!("the old code fails: {why}")),
        (_, Refused(why)) => Verdict::Differs(format!("the new code fails: {why}")),
        (Done(old), Done(_)) if old.is_empty() || old.len() >= MAX_LISTED => {
            Verdict::Binds("there are no partitions, or too many to compare".to_owned())
        }
        (Done(old), Done(new)) if old.len() == new.len() && old.iter().all(|row| new.contains(row)) => {
            Verdict::SameResult("both list the same partitions".to_owned())
        }
        (Done(_), Done(_)) => Verdict::Differs("the new code lists other partitions than the old code".to_owned()),
    })
}
