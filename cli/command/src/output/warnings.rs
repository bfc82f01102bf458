//! The warnings that precede a command's result: dropped masks, and published tables under a changed policy.

use skein_decisions::round::drift::{PublishedTable, RulesEffect};
use skein_model::problem::Code;
use skein_protocol::api::{MigrationRow, MissingRows, PlanDiff};

use crate::output;

/// Published tables with the same change whose warnings are shown, unless the output is verbose.
const SHOWN_ALIKE: usize = 3;

fn line(warning: &str) -> String {
    output::hanging("warning: ", warning)
}

/// The warnings of a policy, then those of its published tables with the rules that differ.
pub(crate) fn of_policy(warnings: &[String], published: &[PublishedTable]) -> String {
    let mut text: String = warnings.iter().map(|warning| line(warning)).collect();
    let alike = output::by_key(published.iter().map(|table| {
        let lines = PlanDiff::of_changes(&table.changes).lines;
        ((lines, table.effect.summary(), &table.masked_late, table.warnings.len()), table)
    }));
    for ((lines, ..), tables) in alike {
        let most = if output::is_verbose() || lines.is_empty() { usize::MAX } else { SHOWN_ALIKE };
        let (shown, others) = tables.split_at(tables.len().min(most));
        for table in shown {
            let own = table.warnings.iter().map(|warning| format!("{}: {warning}", table.dataset));
            text.extend(own.filter(|warning| !warnings.contains(warning)).map(|warning| line(&warning)));
        }
        if !others.is_empty() {
            text += &line(&format!(
                "the same change affects {}; --verbose shows their warnings",
                output::some_of(others.iter().map(|table| &table.dataset))
            ));
        }
        text += &output::diff::lines(&PlanDiff { lines });
    }
    text
}

/// The changes of a version that does not take effect by itself.
pub(crate) fn of_pending(diff: &PlanDiff) -> String {
    format!("These changes to the policy need an approval:\n{}", output::diff::lines(diff))
}

/// The warnings of many migrations, each once with its tables.
pub(crate) fn of_rows<'a>(rows: impl IntoIterator<Item = &'a MigrationRow>) -> String {
    let tables =
        output::by_key(rows.into_iter().flat_map(|row| row.warnings.iter().map(|warning| (warning, &row.dataset))));
    tables.iter().map(|(warning, names)| line(&format!("{}: {warning}", output::some_of(names)))).collect()
}

/// The warnings of tables with old rules. A missing mask adds warnings, so those tables come first.
pub(crate) fn old_rules(mut rows: Vec<MigrationRow>) -> String {
    rows.sort_by_key(|row| std::cmp::Reverse(row.warnings.len()));
    let most = if output::is_verbose() { usize::MAX } else { SHOWN_ALIKE };
    let (shown, others) = rows.split_at(rows.len().min(most));
    let mut text = of_rows(shown);
    if !others.is_empty() {
        let names = output::some_of(others.iter().map(|row| &row.dataset));
        text += &line(&format!("new rules or masks are also missing in {names}; --verbose shows their warnings"));
    }
    text
}

/// The warnings of a migration.
pub(crate) fn of_row(row: &MigrationRow) -> String {
    row.warnings.iter().map(|warning| line(&format!("{}: {warning}", row.dataset))).collect()
}

/// A warning for each of these tables that lacks rows or has lost partitions.
pub(crate) fn missing_rows(rows: &[MigrationRow]) -> String {
    let warning = |row: &MigrationRow| {
        let lost = row.follow.as_ref().and_then(|follow| follow.handover.as_ref().and(follow.problem.as_ref()));
        let lost = lost.filter(|_| row.problem == Some(Code::TargetModified)).map(|problem| problem.why.clone());
        let why = row.missing_rows().map(MissingRows::warning).or(lost)?;
        Some(line(&format!("{}: {why}", row.dataset)))
    };
    rows.iter().filter_map(warning).collect()
}

/// The clauses of a summary that count published tables which lack the policy's rules.
pub(crate) fn counts(published: &[PublishedTable]) -> Vec<String> {
    let kinds = [
        (RulesEffect::Rewritten, "to be rewritten"),
        (RulesEffect::Updated, "to get new rules without a copy"),
        (RulesEffect::NeedsSync, "with the old rules until a sync"),
        (RulesEffect::KeepsOldRules, "left with the old rules"),
        (RulesEffect::Unknown, "not compared"),
    ];
    let clause = |(effect, words)| {
        let count = published.iter().filter(|table| table.effect == effect).count() as u64;
        (count > 0).then(|| format!("{} {words}", output::counted(count, "published table")))
    };
    kinds.into_iter().filter_map(clause).collect()
}

/// How many published tables lack the policy's rules.
pub(crate) fn outdated(published: &[PublishedTable]) -> u32 {
    published.iter().map(|table| u32::from(table.effect != RulesEffect::Unchanged)).sum()
}
