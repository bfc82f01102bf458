//! A node's advice speaks of connections, approvals and other commands. This gives the way on within `copy`.

use skein_model::problem::{Code, Problem, ProblemKind};

/// How to copy published tables from the beginning. With `--anew` given, a table is still published only if its trial or its rollback has failed.
pub(super) fn anew(is_given: bool) -> &'static str {
    if is_given {
        "remove the cause that kept it from being rolled back, and run the same command again"
    } else {
        "add --anew to roll the published tables back and copy them from the beginning; --include narrows that"
    }
}

/// The problem with advice that a user of `copy` can follow. Only a published table has the advice of [`anew`].
pub(super) fn within_copy(mut problem: Problem, anew: Option<&str>) -> Problem {
    problem.next = problem.next.replace(Problem::SEE_ROW, "");
    let given = &problem.next;
    let has_own_cure = matches!(
        problem.kind(),
        Some(ProblemKind::NullKeys | ProblemKind::ColumnFails { .. } | ProblemKind::UnmaskedLoad)
    );
    problem.next = match problem.code {
        Code::TargetExists => "Skein overwrites nothing. `skein compare SOURCE TARGET` tells whether that table equals the source. \
            If an earlier copy published it, pass the --state of that copy, or use the node that has taken it over. Otherwise leave it out with --include, or name another TARGET"
            .to_owned(),
        Code::TargetModified | Code::TargetTaken => format!(
            "Skein overwrites nothing, and `skein explain {}` says how to continue. Drop that table from the catalog only if all of its \
            rows can be copied again, or name another TARGET",
            problem.code
        ),
        Code::PartitionLayout => "If the folders' rows belong to the table, add --subfolders, or --folder-columns NAME to keep their \
            names as a column. If each folder and file is a table, add --layout database. Otherwise leave it out with --exclude-files NAME, or correct the --description"
            .to_owned(),
        Code::LocationForbidden if problem.kind() == Some(ProblemKind::OutsideRoots) => "Add --root FOLDER if the data there may be copied".to_owned(),
        Code::ToleranceExceeded if matches!(problem.kind(), Some(ProblemKind::OnlyNulls { has_other_separator: false, .. })) => {
            "Correct the column's type where the table is described. If nulls are right, add --accept nulledValues=100%".to_owned()
        }
        Code::TargetNameInvalid => "Rename its folder, or set target.name in --policy FILE".to_owned(),
        Code::NoSchema if !given.contains("--") => format!("{given} (--description FILE; `skein docs table-description`)"),
        Code::SourceChanged => "Run the same command again when nothing writes the source".to_owned(),
        Code::RuleInapplicable if let Some(anew) = anew && !has_own_cure => format!("Undo the change of the source or the rules, and run the same command again. If the change is meant, {anew}"),
        Code::AttemptsExhausted if anew.is_some() && problem.kind() == Some(ProblemKind::Exhausted { last: Code::SourceUnreadable }) => {
            "The published table stays. If its source is gone, or has another name in this layout, select the others with --include".to_owned()
        }
        Code::AttemptsExhausted if let Some(anew) = anew => format!("{given}. If the published table is damaged, {anew}"),
        _ if given.contains("--") => return problem,
        _ if given.contains("connection") => format!("{given} (`skein init` writes a node's connections)"),
        _ if given.contains("policy") => format!("{given} (--policy FILE takes the keys of a policy)"),
        _ => return problem,
    };
    problem
}

/// The same for a dry run, which does not know all tables that earlier commands have published.
pub(super) fn within_dry_run(problem: Problem) -> Problem {
    if problem.code != Code::TargetExists {
        let has_row = problem.next.ends_with(Problem::SEE_ROW);
        let mut problem = within_copy(problem, None);
        if has_row {
            problem.next += ". Without --dry-run, the copy tells how to see the row";
        }
        return problem;
    }
    let next = "If `skein copy` has published it from this source, leave out --dry-run to sync and verify it. \
        Otherwise name another TARGET";
    Problem { next: next.to_owned(), ..problem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn anew_is_advised_only_to_a_command_without_it() {
        for code in [Code::RuleInapplicable, Code::AttemptsExhausted] {
            let next = |is_given| within_copy(Problem::new(code, "it", "why", "retry it"), Some(anew(is_given))).next;
            assert!(next(false).contains("add --anew"), "{}", next(false));
            assert!(!next(true).contains("--anew"), "{}", next(true));
            assert!(next(true).ends_with("run the same command again"), "{}", next(true));
        }
    }
}
