//! Prints plans as diffs, with the tables that have the same diff under one heading.

use itertools::Itertools;
use skein_model::shown::counted_as;
use skein_protocol::api::{DiffGroup, DiffLine, DiffSign, PlanDiff};

use super::groups::{self, SHOWN_NAMES};
use super::wrap::columns;
use super::{Tone, bold, counted, fitted, hanging, is_verbose, one_line, tinted};

/// The lines that [`grouped`] may take.
const DIFF_LINES: usize = 16;
/// A longer name does not push the texts of the other lines to the right.
const ALIGNED_NAME: usize = 14;

/// Each group after an empty line. `unchanged` stands in for a diff without lines.
pub(crate) fn grouped(tables: impl IntoIterator<Item = DiffGroup>, unchanged: &str) -> String {
    super::section(&within(DIFF_LINES, &DiffGroup::gather(tables), unchanged))
}

/// The groups if they fit into `lines`. Otherwise each change once, with the number of its tables.
pub(crate) fn within(lines: usize, groups: &[DiffGroup], unchanged: &str) -> String {
    let whole = groups.iter().map(|one| group(one, unchanged)).join("\n");
    match groups {
        _ if is_verbose() || whole.lines().count() <= lines => whole,
        [only] => heading(only) + &limited(lines.saturating_sub(1), &only.diff),
        several => {
            let tables = counted(several.iter().map(|one| one.tables).sum(), "table");
            let changes = limited(lines.saturating_sub(1), &DiffGroup::changes(several));
            format!("{} (--verbose shows each diff)\n{changes}", bold(&tables))
        }
    }
}

fn heading(group: &DiffGroup) -> String {
    let rows = group.source_rows().map(|rows| format!(" ({rows})")).unwrap_or_default();
    let title = group.title(if is_verbose() { usize::MAX } else { SHOWN_NAMES });
    fitted(&bold(&format!("{title}{rows}"))) + "\n"
}

/// A group's heading and lines.
pub(crate) fn group(group: &DiffGroup, unchanged: &str) -> String {
    heading(group) + &if group.diff.lines.is_empty() { hanging("    ", unchanged) } else { lines(&group.diff) }
}

/// The lines of a diff, with their texts aligned.
pub(crate) fn lines(diff: &PlanDiff) -> String {
    aligned(&diff.lines).concat()
}

/// The same within `most` lines. If they are too few, removals and warnings come first and masks next, below a line that counts them.
pub(crate) fn limited(most: usize, diff: &PlanDiff) -> String {
    let whole = lines(diff);
    if is_verbose() || whole.lines().count() <= most {
        return whole;
    }
    let removes = |line: &DiffLine| matches!(line.sign, DiffSign::Removed | DiffSign::Warning);
    let mut sorted = diff.lines.clone();
    sorted.sort_by_key(|line| (!removes(line), !line.is_loss()));
    let losses = sorted.partition_point(DiffLine::is_loss);
    let count = counted_as(losses as u64, "change removes, masks or risks", "changes remove, mask or risk");
    let sum = if losses == 0 { String::new() } else { format!("  {count} data:\n") };
    sum + &groups::losses_first(most.saturating_sub(1), "changes", aligned(&sorted), sorted.partition_point(removes))
}

fn aligned(lines: &[DiffLine]) -> Vec<String> {
    let longest = lines.iter().map(|line| columns(&one_line(&line.name))).max().unwrap_or_default();
    lines.iter().map(|one| line(one, longest.min(ALIGNED_NAME))).collect()
}

fn line(line: &DiffLine, name_width: usize) -> String {
    let sign = line.sign.symbol().to_string();
    let name = one_line(&line.name);
    let gap = if name.is_empty() { 0 } else { name_width.saturating_sub(columns(&name)) + 2 };
    let text = match &line.sql {
        Some(sql) if is_verbose() => format!("{}: {sql}", line.text),
        _ => line.text.clone(),
    };
    let tone = match line.sign {
        DiffSign::Added => Tone::Good,
        DiffSign::Changed => Tone::Attention,
        DiffSign::Removed | DiffSign::Warning => Tone::Bad,
    };
    hanging(&format!("  {} {name}{:gap$}", tinted(tone, &sign), ""), &text)
}

#[cfg(test)]
mod tests {
    use skein_model::ids::TableName;
    use skein_protocol::api::DiffKind;

    use super::*;

    fn change(sign: DiffSign, kind: DiffKind, name: String) -> DiffLine {
        DiffLine { sign, kind, name, text: "changed".to_owned(), type_before: None, type_after: None, sql: None }
    }

    #[test]
    fn removals_precede_masks_and_are_not_cut_before_a_consent() {
        let masks = (0..25).map(|number| change(DiffSign::Changed, DiffKind::Mask, format!("masked{number}")));
        let drops = (0..10).map(|number| change(DiffSign::Removed, DiffKind::Column, format!("dropped{number}")));
        let diff = PlanDiff { lines: masks.chain(drops).collect() };
        let shown = |text: String| ["dropped", "masked"].map(|name| text.matches(name).count());
        assert_eq!(shown(groups::before_consent(|| limited(8, &diff))), [10, 0]);
        assert_eq!(shown(limited(8, &diff)), [6, 0]);
        assert_eq!(shown(limited(15, &diff)), [10, 3]);
    }

    #[test]
    fn ten_thousand_different_diffs_fit_their_lines_with_the_one_mask_first() {
        let table = |number: u32| {
            let kind = if number == 9_999 { DiffKind::Mask } else { DiffKind::Column };
            let name = TableName::new("db", format!("t{number}"));
            let lines = vec![change(DiffSign::Changed, kind, format!("c{number}"))];
            DiffGroup::of_table(&name, &name, Some(1), PlanDiff { lines })
        };
        let text = within(12, &DiffGroup::gather((0..10_000).map(table)), PlanDiff::UNCHANGED);
        let lines = Vec::from_iter(text.lines());
        assert_eq!(lines.len(), 12, "{text}");
        assert_eq!(lines[1], "  1 change removes, masks or risks data:");
        assert!(lines[2].ends_with("c9999  changed (in db.t9999)"), "{text}");
        assert_eq!(lines[11], "and 9,991 more; --verbose shows all 10,000 changes");
    }
}
