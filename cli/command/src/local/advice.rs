//! A node's advice speaks of connections, approvals and other commands. This gives the way on within `copy`.

use skein_model::problem::{Code, Problem, ProblemKind};

pub(super) const ANEW: &str =
    "add --anew to roll the published tables back and copy them from the beginning; --include narrows that";

/// The problem with advice that a user of `copy` can follow.
pub(super) fn within_copy(mut problem: Problem, is_published: bool) -> Problem {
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
        Code::RuleInapplicable if is_published && !has_own_cure => format!("Undo the change of the source or the rules, and run the same command again. If the change is meant, {ANEW}"),
        Code::AttemptsExhausted if is_published && problem.kind() == Some(ProblemKind::Exhausted { last: Code::SourceUnreadable }) => {
            "The published table stays. If its source is gone, or has another name in this layout, select the others with --include".to_owned()
        }
        Code::AttemptsExhausted if is_published => format!("{given}. If the published table is damaged, {ANEW}"),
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
        let mut problem = within_copy(problem, false);
        if has_row {
            problem.next += ". Without --dry-run, the copy tells how to see the row";
        }
        return problem;
    }
    let next = "If `skein copy` has published it from this source, leave out --dry-run to sync and verify it. \
        Otherwise name another TARGET";
    Problem { next: next.to_owned(), ..problem }
}
