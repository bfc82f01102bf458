//! Recovers the kind of a problem that was stored or sent without one, by release 0.4 or earlier, or in a fleet at format 8.
//!
//! The literals here are the sentences of those releases. They stay as they are when today's sentences are reworded.
//! Kinds that nothing reads once they are stored have no parser.

use crate::problem::{Code, Problem, ProblemKind, Tolerance};

const TOLERANCES: [(&str, Tolerance); 4] = [
    ("tolerance: percent of rows that cleaning removes", Tolerance::Removed),
    ("tolerance: percent of rows that the filter removes", Tolerance::Filtered),
    ("tolerance: percent of rows that break a rule", Tolerance::Rejected),
    ("tolerance: percent of strings with bytes that are no characters", Tolerance::InvalidUtf8),
];
const ONLY_NULLS: &str = "tolerance: a column that has values in the source's files has some in the table";
const OTHER_SEPARATOR: &str = "the lines lack the described separator, and seem to be separated by ";
const ARCHIVED: &str = "it is archived, and must be restored before it can be read";
const LET_SPARK_READ: &str = "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`)";
const UNUSABLE_TOKEN: [&str; 4] = ["was used by", "was revoked", "has expired", "is not known"];

impl Problem {
    /// Its kind, if it has one. For a problem that was stored without it, the kind is recovered from the released sentences.
    #[must_use]
    pub fn kind(&self) -> Option<ProblemKind> {
        self.stated_kind.as_deref().cloned().or_else(|| recover(self))
    }
}

fn recover(problem: &Problem) -> Option<ProblemKind> {
    let Problem { code, what, why, next, .. } = problem;
    match code {
        Code::AttemptsExhausted => exhausted(why),
        Code::LocationForbidden if next.contains("allowedRoots") => Some(ProblemKind::OutsideRoots),
        Code::CastFailed | Code::ExpressionFailed => Some(ProblemKind::ColumnFails { column: first_column(why)? }),
        Code::CheckFailed => Some(ProblemKind::ExampleFails { position: example(what)?, column: first_column(why) }),
        Code::ToleranceExceeded => tolerance(why),
        Code::TargetModified if what == "the table that was handed over is not intact" => {
            Some(ProblemKind::TargetNotIntact)
        }
        Code::TargetModified if why == "it was dropped" => {
            let table = between(what, "target ", " was changed by somebody else")?;
            Some(ProblemKind::TableDropped { table: table.to_owned() })
        }
        Code::CutoverFailed => {
            let action = between(what, "the command's action `", "`")?;
            Some(ProblemKind::CommandFailed { action: action.to_owned() })
        }
        Code::JoinRefused if why.contains("token's limit") => Some(ProblemKind::PoolFull),
        Code::JoinRefused if UNUSABLE_TOKEN.iter().any(|words| why.contains(words)) => Some(ProblemKind::TokenUnusable),
        // These come last, because a problem with one of the codes above may quote their words.
        _ if why.contains(ARCHIVED) => Some(ProblemKind::Archived),
        _ if next.starts_with(LET_SPARK_READ) => Some(ProblemKind::SparkCouldRead),
        _ if what == "There is no such table" => Some(ProblemKind::NoSuchTable),
        _ => None,
    }
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    text.strip_prefix(start)?.strip_suffix(end)
}

fn exhausted(why: &str) -> Option<ProblemKind> {
    let (_, failure) = why.split_once(" times, the last time with ")?;
    let (code, _) = failure.split_once(':')?;
    Some(ProblemKind::Exhausted { last: Code::named(code)? })
}

fn example(what: &str) -> Option<usize> {
    between(what, "examples[", "]")?.parse().ok()
}

/// The column in "column NAME: …" or "column NAME is …".
fn first_column(why: &str) -> Option<String> {
    let rest = why.strip_prefix("column ")?;
    let end = [": ", " is "].into_iter().filter_map(|after| rest.find(after)).min()?;
    Some(rest[..end].to_owned())
}

/// Reads "the table, column NAME: COMPARED: expected …, found …".
fn tolerance(why: &str) -> Option<ProblemKind> {
    let (place, _) = why.split_once(": tolerance: ")?;
    let column = place.split_once(", column ").map(|(_, column)| column.to_owned());
    if why.contains(ONLY_NULLS) {
        return Some(ProblemKind::OnlyNulls { column: column?, has_other_separator: why.contains(OTHER_SEPARATOR) });
    }
    let (_, tolerance) = TOLERANCES.into_iter().find(|(words, _)| why.contains(words))?;
    let (_, found) = why.rsplit_once(", found ")?;
    let (percent, counted) = found.split_once(" % (")?;
    let (count, _) = counted.split_once(' ')?;
    Some(ProblemKind::ToleranceExceeded { tolerance, column, percent: percent.to_owned(), count: count.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recovered(code: Code, what: &str, why: &str) -> Option<ProblemKind> {
        Problem::new(code, what, why, "retry").kind()
    }

    #[test]
    fn used_up_attempts_name_their_last_code() {
        let why = "it failed 5 times, the last time with SOURCE_UNREADABLE: No such file or directory (os error 2)";
        let kind = ProblemKind::Exhausted { last: Code::SourceUnreadable };
        assert_eq!(recovered(Code::AttemptsExhausted, "preparation", why), Some(kind));
    }

    #[test]
    fn an_archived_object_is_recognised() {
        let why = "it is archived, and must be restored before it can be read";
        assert_eq!(recovered(Code::SourceUnreadable, "s3://a/b cannot be read", why), Some(ProblemKind::Archived));
    }

    #[test]
    fn a_table_that_spark_could_read_is_recognised() {
        let next =
            "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`). Without Spark: rewrite it";
        let problem = Problem::new(Code::FormatUnsupported, "its SerDe", "it is unknown", next);
        assert_eq!(problem.kind(), Some(ProblemKind::SparkCouldRead));
    }

    #[test]
    fn a_missing_table_is_recognised_under_both_of_its_codes() {
        for code in [Code::NotFound, Code::SourceUnreadable] {
            let kind = recovered(code, "There is no such table", "the metastore does not have it");
            assert_eq!(kind, Some(ProblemKind::NoSuchTable));
        }
    }

    #[test]
    fn a_location_outside_the_roots_is_recognised() {
        let next = "Add its folder to allowedRoots of the connection if the data there may be migrated";
        let why = "with links resolved it lies outside the connection's allowed roots";
        let problem = Problem::new(Code::LocationForbidden, "/etc may not be read", why, next);
        assert_eq!(problem.kind(), Some(ProblemKind::OutsideRoots));
    }

    #[test]
    fn a_failed_cast_names_its_column() {
        let why = "column born: \"it is n/a\" cannot become Date32: the type cannot hold it (row 3 of part-0)";
        let kind = ProblemKind::ColumnFails { column: "born".to_owned() };
        assert_eq!(recovered(Code::CastFailed, "A cast of the policy", why), Some(kind));
        assert_eq!(recovered(Code::ExpressionFailed, "An expression of the policy", "filter: it overflows"), None);
    }

    #[test]
    fn a_failed_example_names_its_position_and_column() {
        let kind = ProblemKind::ExampleFails { position: 2, column: Some("town".to_owned()) };
        let why = "column town is \"a: b\", expected \"LUND\"";
        assert_eq!(recovered(Code::CheckFailed, "examples[2]", why), Some(kind));
        assert_eq!(recovered(Code::CheckFailed, "A row check of the policy", "check heard is false"), None);
    }

    #[test]
    fn an_exceeded_tolerance_has_its_share_and_count() {
        for (why, tolerance, column) in [
            (
                "the table: tolerance: percent of rows that cleaning removes: expected at most 1 %, found 12.500 % (25 rows)",
                Tolerance::Removed,
                None,
            ),
            (
                "the table: tolerance: percent of rows that the filter removes: expected at most 1 %, found 12.500 % (25 rows)",
                Tolerance::Filtered,
                None,
            ),
            (
                "the table: tolerance: percent of rows that break a rule: expected at most 1 %, found 12.500 % (25 rows)",
                Tolerance::Rejected,
                None,
            ),
            (
                "the table, column name: tolerance: percent of strings with bytes that are no characters: expected at most 0 %, \
                 found 12.500 % (25 strings)",
                Tolerance::InvalidUtf8,
                Some("name".to_owned()),
            ),
        ] {
            let kind = ProblemKind::ToleranceExceeded { tolerance, column, percent: "12.500".to_owned(), count: 25 };
            assert_eq!(recovered(Code::ToleranceExceeded, "validation", why), Some(kind));
        }
    }

    #[test]
    fn a_column_of_nulls_has_its_name_and_tells_of_another_separator() {
        let why = "the table, column plays: tolerance: a column that has values in the source's files has some in the table: \
                   expected values, found only nulls: 9 of 9 values in the files are no int";
        let unsplit = format!("{why}; the lines lack the described separator, and seem to be separated by \",\"");
        for (why, has_other_separator) in [(why, false), (unsplit.as_str(), true)] {
            let kind = ProblemKind::OnlyNulls { column: "plays".to_owned(), has_other_separator };
            assert_eq!(recovered(Code::ToleranceExceeded, "validation", why), Some(kind));
        }
    }

    #[test]
    fn a_target_that_is_not_intact_is_recognised() {
        let what = "the table that was handed over is not intact";
        let kind = recovered(Code::TargetModified, what, "the new table db.a no longer exists");
        assert_eq!(kind, Some(ProblemKind::TargetNotIntact));
    }

    #[test]
    fn a_dropped_table_has_its_name() {
        let what = "target db.a was changed by somebody else";
        let kind = ProblemKind::TableDropped { table: "db.a".to_owned() };
        assert_eq!(recovered(Code::TargetModified, what, "it was dropped"), Some(kind));
        assert_eq!(recovered(Code::TargetModified, what, "a file was dropped"), None);
    }

    #[test]
    fn a_failed_command_has_its_action() {
        let kind = ProblemKind::CommandFailed { action: "stop".to_owned() };
        assert_eq!(recovered(Code::CutoverFailed, "the command's action `stop`", "exit status 1"), Some(kind));
    }

    #[test]
    fn a_failed_command_may_quote_another_problem() {
        let kind = ProblemKind::CommandFailed { action: "stop".to_owned() };
        assert_eq!(recovered(Code::CutoverFailed, "the command's action `stop`", ARCHIVED), Some(kind));
    }

    #[test]
    fn a_refused_join_tells_a_full_pool_from_an_unusable_token() {
        let refused = |why| recovered(Code::JoinRefused, "the join token", why);
        assert_eq!(refused("the pool is at this token's limit of 3"), Some(ProblemKind::PoolFull));
        assert_eq!(refused("it was used by node 7"), Some(ProblemKind::TokenUnusable));
        assert_eq!(refused("it was revoked"), Some(ProblemKind::TokenUnusable));
    }

    #[test]
    fn a_stated_kind_goes_before_the_sentences() {
        let problem = Problem::new(Code::NotFound, "There is no such table", "", "").with_kind(ProblemKind::Archived);
        assert_eq!(problem.kind(), Some(ProblemKind::Archived));
    }
}
