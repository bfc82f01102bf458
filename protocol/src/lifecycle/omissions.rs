//! Puts together what a table lacks of its source, from the plan and evidence of its first copy and from its rounds.

use super::{HiddenValues, RoundRecord, TableIndex};
use crate::evidence::TableEvidence;
use crate::omission::{OmissionKind, Omissions};
use crate::plan::Plan;

/// The list of a table whose first copy had this plan and evidence. `index` is needed once the table has had rounds.
#[must_use]
pub fn of_table(first: &Plan, evidence: Option<&TableEvidence>, index: Option<&TableIndex>) -> Omissions {
    let mut list = index.map_or(&first.omissions, |index| &index.omissions).clone();
    if index.is_some() {
        // An index that a node of format 8 has written again has lost its list. Only rounds know which files are left.
        let mut of_contents = first.omissions.clone();
        of_contents.retain(|omission| !omission.kind.is_of_files());
        list.unite(&of_contents);
    }
    let mut hidden = HiddenValues::of_plan(first);
    if let Some(index) = index {
        hidden.merge(index.hidden_values.clone());
    }
    for column in evidence.iter().flat_map(|evidence| &evidence.columns) {
        // The first copy's count is wrong for a column in which rounds have changed values too.
        if !hidden.misfit_columns.contains(&column.column) {
            list.extend(column.reading.omissions(&column.column));
        }
    }
    hidden.add_to(&mut list);
    // The description may have gained a column since.
    let columns = &index.map_or(first, |index| &*index.rules).source.columns;
    let was_read = |name: &String| first.source.columns.iter().any(|column| column.name == *name);
    let is_gained = |name: &String| columns.iter().any(|column| column.name == *name) && !was_read(name);
    list.retain(|omission| {
        omission.kind != OmissionKind::MissingColumn || !omission.column.as_ref().is_some_and(is_gained)
    });
    list
}

/// Adds what a round has found to the index. The round has listed its partitions again, so their earlier files are forgotten.
pub(super) fn add_round(index: &mut TableIndex, record: &RoundRecord) {
    let listed = record.partitions.added.iter().chain(&record.partitions.changed);
    let folders: Vec<String> = listed.map(|partition| format!("{partition}/")).collect();
    let is_listed_whole = !index.rules.source.columns.iter().any(|column| column.partition);
    if !record.is_rollback && !folders.is_empty() {
        if is_listed_whole && index.rules.merged.is_empty() {
            index.omissions.retain(|omission| !omission.kind.is_of_files());
        } else {
            index.omissions.forget_files(|path| folders.iter().any(|folder| path.starts_with(folder)));
        }
    }
    index.omissions.unite(&record.omissions);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Run;
    use crate::lifecycle::rules;
    use crate::omission::Omission;
    use crate::plan::Planned;
    use crate::planner::{self, sample};
    use crate::wire::Format;

    fn plan_with(omission: Omission) -> Plan {
        let mut plan = sample("");
        plan.notes.push(omission.to_string());
        plan.omissions.add(omission);
        plan
    }

    #[test]
    fn a_stray_file_changes_neither_the_approval_nor_the_format() {
        let mut stray = plan_with(Omission::file(OmissionKind::HiddenFiles, "_old/"));
        planner::format::declare(&mut stray);
        assert_eq!(rules::approval(&stray, false, None), rules::approval(&sample(""), false, None));
    }

    #[test]
    fn a_fleet_of_format_8_keeps_a_missing_column_in_the_notes() {
        let plan = plan_with(Omission::missing_column("extra", "it is the index of a pandas DataFrame"));
        let Planned::Ready(admitted) = planner::format::admit(Planned::Ready(Box::new(plan)), Format(8)) else {
            panic!("the plan is refused")
        };
        assert!(admitted.omissions.is_empty());
        let list = of_table(&admitted, None, None);
        assert_eq!(list.entries()[0].column.as_deref(), Some("extra"));
    }

    #[test]
    fn a_column_is_listed_once_and_only_until_the_table_has_it() {
        let plan = plan_with(Omission::missing_column("extra", "Hive does not show it"));
        let mut index = TableIndex::of_first(&plan, Run(1), Vec::new());
        assert_eq!(of_table(&plan, None, Some(&index)), plan.omissions);
        index.rules.source.columns[0].name = "extra".to_owned();
        assert!(of_table(&plan, None, Some(&index)).is_empty());
    }

    #[test]
    fn the_columns_in_an_index_of_format_8_are_listed() {
        let plan = sample("");
        let mut index = TableIndex::of_first(&plan, Run(1), Vec::new());
        index.hidden_values = serde_json::from_str(
            r#"{"extraColumns": ["\"x\"", "\"dt\" where it differs from its folder"], "misfitColumns": ["n"]}"#,
        )
        .unwrap();
        let list = of_table(&plan, None, Some(&index));
        let found: Vec<_> = list.entries().iter().map(|one| (one.kind, one.column.as_deref().unwrap())).collect();
        let expected = [
            (OmissionKind::MissingColumn, "x"),
            (OmissionKind::ChangedValues, "n"),
            (OmissionKind::OverriddenValues, "dt"),
        ];
        assert_eq!(found, expected);
    }
}
