//! The warnings that precede a command's result: dropped masks, and published tables under a changed policy.

use skein_decisions::lifecycle::drift::{PublishedTable, RulesEffect};
use skein_model::plan::difference::PlanChange;
use skein_protocol::api::MigrationRow;

use crate::output;

/// A warning is never wrapped: it may hold statements to paste.
fn line(warning: &str) -> String {
    format!("warning: {}\n", output::one_line(warning))
}

/// The warnings of a policy, then those of its published tables with the rules that differ.
pub(crate) fn of_policy(warnings: &[String], published: &[PublishedTable]) -> String {
    let mut text: String = warnings.iter().map(|warning| line(warning)).collect();
    for table in published {
        let own = table.warnings.iter().map(|warning| format!("{}: {warning}", table.dataset));
        text.extend(own.filter(|warning| !warnings.contains(warning)).map(|warning| line(&warning)));
        text.push_str(&changes(&table.changes));
    }
    text
}

/// The warnings of a migration.
pub(crate) fn of_row(row: &MigrationRow) -> String {
    row.warnings.iter().map(|warning| line(&format!("{}: {warning}", row.dataset))).collect()
}

/// A warning for each of these tables that lacks rows.
pub(crate) fn missing_rows(rows: &[MigrationRow]) -> String {
    let warning = |row: &MigrationRow| Some(line(&format!("{}: {}", row.dataset, row.missing_rows()?.warning())));
    rows.iter().filter_map(warning).collect()
}

/// Changed parts of a plan, as patches show them.
pub(crate) fn changes(changes: &[PlanChange]) -> String {
    let mut text = String::new();
    for change in changes {
        text.push_str(&format!("{} {}\n", change.part.as_str(), output::one_line(&change.name)));
        for (sign, value) in [('-', &change.before), ('+', &change.after)] {
            if let Some(value) = value {
                text.push_str(&output::hanging(&format!("  {sign} "), value));
            }
        }
    }
    text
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
        (count > 0).then(|| format!("{} {words}", output::counted(count, "published table", "published tables")))
    };
    kinds.into_iter().filter_map(clause).collect()
}

/// How many published tables lack the policy's rules.
pub(crate) fn outdated(published: &[PublishedTable]) -> u32 {
    published.iter().map(|table| u32::from(table.effect != RulesEffect::Unchanged)).sum()
}
