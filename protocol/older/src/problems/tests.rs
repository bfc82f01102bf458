use skein_model::problem::{Code, Problem, ProblemKind, Tolerance};

use super::ARCHIVED;

fn kind_of(mut problem: Problem) -> Option<ProblemKind> {
    problem.recover_kind();
    problem.kind()
}

fn recovered(code: Code, what: &str, why: &str) -> Option<ProblemKind> {
    kind_of(Problem::new(code, what, why, "retry"))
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
    let next = "Set spec.spark in the policy, so that Spark reads it (`skein docs spark`). Without Spark: rewrite it";
    let problem = Problem::new(Code::FormatUnsupported, "its SerDe", "it is unknown", next);
    assert_eq!(kind_of(problem), Some(ProblemKind::SparkCouldRead));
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
    assert_eq!(kind_of(problem), Some(ProblemKind::OutsideRoots));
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
fn a_stated_kind_goes_before_the_sentences() {
    let problem = Problem::new(Code::NotFound, "There is no such table", "", "").with_kind(ProblemKind::Archived);
    assert_eq!(kind_of(problem), Some(ProblemKind::Archived));
}
