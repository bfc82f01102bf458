//! Finds the cause in an engine's error, among the names of Java's classes, the tasks that failed and the query's plan.

use skein_model::shown::shortened;

const MAX_CHARS: usize = 120;

/// The first sentence of the innermost cause that is whole, with Spark's class of the error.
#[must_use]
pub fn cause_of(error: &str) -> String {
    let causes: Vec<&str> = error.split("Caused by: ").collect();
    let cause = causes.iter().rfind(|cause| !cause.ends_with('…')).unwrap_or(&causes[0]);
    let wrappers = pattern!(r"^(?s:.*?)(?:\w+(?:Exception|Error):?\s+|Error running query:\s+)");
    let end = pattern!(r"\.\s|;\s|\s== SQL|\sDriver stacktrace|\n");
    let mut rest = cause.trim();
    while let Some(wrapper) = wrappers.find(rest).filter(|wrapper| !wrapper.as_str().contains("; line ")) {
        rest = &rest[wrapper.end()..];
    }
    shortened(end.split(rest).next().unwrap_or(rest), MAX_CHARS)
}

#[cfg(test)]
mod tests {
    use super::cause_of;

    #[test]
    fn only_the_cause_is_left() {
        for (error, cause) in [
            (
                "org.apache.hive.service.cli.HiveSQLException: Error running query: [TABLE_OR_VIEW_NOT_FOUND] \
                 org.apache.spark.sql.catalyst.ExtendedAnalysisException: [TABLE_OR_VIEW_NOT_FOUND] The table or view `a`.`b` \
                 cannot be found. Verify the spelling.; line 1 pos 14; 'Project [*] +- 'UnresolvedRelation [a, b]",
                "[TABLE_OR_VIEW_NOT_FOUND] The table or view `a`.`b` cannot be found",
            ),
            (
                "org.apache.spark.SparkException: Job aborted due to stage failure: Task 0 in stage 1.0 failed 1 times: \
                 org.apache.spark.SparkException: Writing failed. Caused by: java.io.IOException: No space left on device \
                 Driver stacktrace: Caused by: org.apache.spark.SparkExcep…",
                "No space left on device",
            ),
            ("java.lang.NullPointerException", "java.lang.NullPointerException"),
            ("spark:10000 did not answer within 5 s; the query was cancelled", "spark:10000 did not answer within 5 s"),
        ] {
            assert_eq!(cause_of(error), cause);
        }
    }
}
