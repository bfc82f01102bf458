//! Groups tables with the same diff, so that the plan of a whole warehouse fits on a screen.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use itertools::Itertools;
use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;
use skein_model::plan::Plan;
use skein_model::shown;

use super::{DiffKind, DiffLine, DiffSign, PlanDiff};

/// Groups that an overview shows whole.
const SHOWN_GROUPS: usize = 8;
/// Lines of the other groups that an overview shows, beside the losses and masks.
const SHOWN_OTHER_LINES: usize = 5;

/// Tables with the same diff.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiffGroup {
    /// Their diff.
    pub diff: PlanDiff,
    /// Their names, each with its target if that has another name. A caller may keep only the first few.
    pub names: Vec<String>,
    /// Their number.
    pub tables: u64,
    /// The rows that their plans read.
    rows: u64,
    /// Tables that `rows` leaves out.
    uncounted: u32,
}

impl DiffGroup {
    /// The group of one table.
    #[must_use]
    pub fn of_table(source: &TableName, target: &TableName, rows: Option<u64>, diff: PlanDiff) -> Self {
        let name = if source == target { source.to_string() } else { format!("{source} -> {target}") };
        Self { diff, names: vec![name], tables: 1, rows: rows.unwrap_or_default(), uncounted: rows.is_none().into() }
    }

    /// The group of one plan. `sent` is the diff from the node, which may know more of the plan than this release does.
    #[must_use]
    pub fn of_plan(plan: &Plan, sent: Option<&PlanDiff>) -> Self {
        let diff = sent.cloned().unwrap_or_else(|| PlanDiff::of(plan));
        // A round reads only some of the source's rows.
        let rows = if plan.round().is_some() { None } else { plan.source_rows() };
        Self::of_table(&plan.source.dataset, &plan.target.name, rows, diff)
    }

    /// Joins the groups with the same diff, and sorts the largest first. Widened columns do not separate groups, because most Hive
    /// tables have a `varchar` or `smallint` of their own.
    #[must_use]
    pub fn gather(groups: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut by_lines: BTreeMap<Vec<DiffLine>, Self> = BTreeMap::new();
        for group in groups {
            match by_lines.entry(group.distinctive_lines().cloned().collect()) {
                Entry::Occupied(known) => known.into_mut().join(group),
                Entry::Vacant(free) => {
                    free.insert(group);
                }
            }
        }
        let mut groups: Vec<Self> = by_lines.into_values().collect();
        groups.sort_by(|one, other| other.tables.cmp(&one.tables).then_with(|| one.names.cmp(&other.names)));
        groups
    }

    /// The lines of these groups, each once and with its tables, the most frequent first.
    #[must_use]
    pub fn changes(groups: &[Self]) -> PlanDiff {
        let mut by_line: BTreeMap<&DiffLine, (u64, &Self)> = BTreeMap::new();
        for group in groups {
            for line in group.distinctive_lines() {
                let (tables, _) = by_line.entry(line).or_insert((0, group));
                *tables = tables.saturating_add(group.tables);
            }
        }
        let counted = by_line.into_iter().sorted_by_key(|(_, (tables, _))| Reverse(*tables));
        let placed = |(line, (tables, first)): (&DiffLine, (u64, &Self))| {
            let place = if tables == 1 { first.title(1) } else { shown::counted(tables, "table") };
            DiffLine { text: format!("{} (in {place})", line.text), ..line.clone() }
        };
        PlanDiff { lines: counted.map(placed).collect() }
    }

    fn distinctive_lines(&self) -> impl Iterator<Item = &DiffLine> {
        self.diff.lines.iter().filter(|line| line.kind != DiffKind::Widening)
    }

    fn join(&mut self, other: Self) {
        if self.diff != other.diff {
            self.diff.lines.retain(|line| line.kind != DiffKind::Widening);
            let text = "some columns get a wider type, and keep their values";
            self.diff.lines.push(DiffLine::new(DiffSign::Changed, DiffKind::Widening, "", text));
        }
        self.names.extend(other.names);
        // The console's form sends groups back, so the numbers can be anything.
        self.tables = self.tables.saturating_add(other.tables);
        self.rows = self.rows.saturating_add(other.rows);
        self.uncounted = self.uncounted.saturating_add(other.uncounted);
    }

    /// The table's name, or the number of tables with the first `most` names.
    #[must_use]
    pub fn title(&self, most: usize) -> String {
        let names = &self.names[..self.names.len().min(most)];
        let listed = shown::and_more(names.join(", "), self.tables.saturating_sub(names.len() as u64));
        if self.tables == 1 && !names.is_empty() {
            listed
        } else {
            format!("{} tables: {listed}", shown::number(self.tables))
        }
    }

    /// The rows that the plans read, in words; `None` unless all tables count them.
    #[must_use]
    pub fn source_rows(&self) -> Option<String> {
        (self.uncounted == 0).then(|| shown::counted(self.rows, "source row"))
    }
}

/// The diffs of many tables, cut to about one screen. No loss, warning or mask is ever cut.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DiffOverview {
    /// The largest groups.
    pub groups: Vec<DiffGroup>,
    /// The number of tables in the other groups.
    pub other_tables: u64,
    /// The lines of the other groups, each once and with its tables.
    pub other_lines: PlanDiff,
    /// The number of their lines that are left out.
    pub cut_lines: u64,
}

impl DiffOverview {
    /// The overview of these tables.
    #[must_use]
    pub fn of(tables: impl IntoIterator<Item = DiffGroup>) -> Self {
        let mut groups = DiffGroup::gather(tables);
        let others = groups.split_off(groups.len().min(SHOWN_GROUPS));
        let other_tables = others.iter().map(|group| group.tables).fold(0, u64::saturating_add);
        let mut overview = Self { groups, other_tables, ..Self::default() };
        for (position, line) in DiffGroup::changes(&others).lines.into_iter().enumerate() {
            if line.is_loss() || position < SHOWN_OTHER_LINES {
                overview.other_lines.lines.push(line);
            } else {
                overview.cut_lines += 1;
            }
        }
        overview
    }
}

impl DiffLine {
    /// Whether it removes, masks or risks data, so that an approver must not miss it.
    #[must_use]
    pub fn is_loss(&self) -> bool {
        matches!(self.sign, DiffSign::Removed | DiffSign::Warning) || self.kind == DiffKind::Mask
    }
}
