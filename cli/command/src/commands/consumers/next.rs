//! The steps from a first scan to a recorded scan of code that has moved. From there on, the node chooses the step.

use anyhow::Result;
use skein_consumers::Scan;
use skein_ledger::consumers::{Consumer, ConsumerState, ScannedRepository, VIEWS_REPOSITORY};

use super::{ScannedCode, show};
use crate::args::{CodeArgs, TablesArgs};
use crate::output::{self, note};

/// Suggests another command for the same code and tables, followed by the words of `more`.
fn suggest(CodeArgs { paths, tables, .. }: &CodeArgs, purpose: &str, verb: &str, more: &[&str]) {
    let TablesArgs { policy, mapping, catalog, database, variables, hive, no_model } = tables;
    let mut words = vec!["consumers".to_owned(), verb.to_owned()];
    words.extend(paths.iter().map(|path| path.display().to_string()));
    let mapping = mapping.as_ref().map(|file| file.display().to_string());
    for (option, value) in
        [("--policy", policy), ("--mapping", &mapping), ("--catalog", catalog), ("--database", database)]
    {
        words.extend(value.iter().flat_map(|value| [option.to_owned(), value.clone()]));
    }
    words.extend(variables.iter().flat_map(|(name, value)| ["--var".to_owned(), format!("{name}={value}")]));
    words.extend(hive.then(|| "--hive".to_owned()));
    words.extend(no_model.then(|| "--no-model".to_owned()));
    words.extend(more.iter().map(|word| (*word).to_owned()));
    output::next(purpose, &words);
}

pub(super) fn rewrite(code: &ScannedCode<'_>, purpose: &str) {
    suggest(code.arguments, purpose, "rewrite", &[]);
}

/// Only a person can go on, so there is no command to suggest.
pub(super) fn correct(verb: &str) {
    note!("next: correct or review these uses, and {verb} again; --verbose shows what each needs");
}

pub(super) fn after_scan(code: &ScannedCode<'_>, scan: &Scan) {
    if !scan.questions().is_empty() {
        rewrite(code, "answer the question, and make the edits in this checkout");
    } else if scan.count(ConsumerState::NeedsEdit) > 0 {
        rewrite(code, "make the edits in this checkout; --diff only shows them");
    } else if !scan.is_clean() {
        correct("scan");
    } else if code.arguments.report.is_some() {
        code.tables.print_next_step();
    } else if code.tables.is_applied {
        suggest(code.arguments, "record the scan for the cut-over", "scan", &["--report"]);
    }
}

/// Suggests the scan of the edited code. `before` is the scan of the old code, which shows the record that it must replace.
pub(super) fn record(code: &ScannedCode<'_>, before: &Scan) -> Result<()> {
    if !code.tables.is_applied {
        suggest(code.arguments, "check the edited code", "scan", &[]);
        return Ok(());
    }
    let place = |one: &Consumer| (one.file.clone(), one.line, one.table.clone());
    let places = || before.uses.iter().map(|one| place(&one.consumer));
    let mut recorded = code.tables.recorded()?;
    recorded.retain(|one| !before.uses.is_empty() && one.scan.consumers.iter().map(place).eq(places()));
    let earlier = if let [only] = recorded.as_slice() { Some(&only.repository) } else { None };
    let given = code.arguments.report.as_ref().and_then(Option::as_ref);
    let more: Vec<&str> = ["--report"].into_iter().chain(given.or(earlier).map(String::as_str)).collect();
    let purpose = "commit the edits to a new branch, push and record it; merge it only when its jobs are stopped";
    suggest(code.arguments, purpose, "scan", &more);
    Ok(())
}

pub(super) fn after_list(policy: &str, repositories: &[ScannedRepository]) {
    let open = repositories.iter().filter(|one| show::is_open(one));
    let Some(open) = open.min_by_key(|one| one.repository == VIEWS_REPOSITORY) else { return };
    if open.repository == VIEWS_REPOSITORY {
        return output::next(
            "see the new statements of the views",
            &["consumers", "views", "--all", "--policy", policy],
        );
    }
    let has_edits = open.scan.consumers.iter().any(|one| one.state == ConsumerState::NeedsEdit);
    let (purpose, verb, option) = if has_edits {
        ("see the edits", "rewrite", "--diff")
    } else {
        ("see what each use needs", "scan", "--verbose")
    };
    let purpose =
        format!("{purpose}, in the checkout of {}; --forget NAME removes a record", output::one_line(&open.repository));
    output::next(&purpose, &["consumers", verb, ".", "--policy", policy, option]);
}
