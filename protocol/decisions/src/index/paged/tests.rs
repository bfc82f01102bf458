//! An index in pages must give the same answers as a whole one, from fewer groups.

use std::panic::{AssertUnwindSafe, catch_unwind};

use skein_model::data_plane::FileDelta;
use skein_model::ids::{Generation, Run};
use skein_model::inspection::Inspection;
use skein_model::pages::Page;
use skein_model::plan::{PlannedRule, Rule};
use skein_model::round::{GroupKind, GroupSource, SourceListing, TargetFile};
use skein_model::source::{SourceColumn, SourceFile};
use skein_model::sums::Sum128;
use skein_planner::samples::{inspection, policy, ready};

use super::*;
use crate::fixture::{file, head};
use crate::guard::{self, CommitOrder, FinishedChange, OrderScope, Surroundings};
use crate::index::TableIndex;
use crate::index::copied::CopiedPartitions;
use crate::index::profiles::present;
use crate::index::small_files::Occasion;
use crate::round::compaction::bins;
use crate::round::{RoundPlanner, RoundPlanning};

const GROUPS_PER_PAGE: usize = 4;

fn day(number: u32) -> Partition {
    vec![Some(format!("2024-{:02}-{:02}", number / 28 + 1, number % 28 + 1))]
}

fn source_file(number: u32) -> SourceFile {
    SourceFile { path: format!("part-{number:03}"), partition: day(number), ..inspection().files.at(0) }
}

/// A group with one small data file for the source files of these days.
fn group(run: u32, days: &[u32]) -> FileGroup {
    let source = |one: &u32| GroupSource {
        partition: day(*one),
        files: vec![source_file(*one).id()],
        context: 0,
        ..GroupSource::default()
    };
    let data = file(&format!("f{run}-{}", days[0]));
    let data = TargetFile { partition: format!("[{}]", days[0]), content: Some(Sum128(1)), ..data };
    let group = FileGroup::new(GroupId(Run(run), days[0]), GroupKind::Copied, vec![data]);
    FileGroup { sources: days.iter().map(source).collect(), ..group }
}

fn table(days: impl Iterator<Item = u32>) -> TableIndex {
    TableIndex { groups: days.map(|one| group(1, &[one])).collect(), ..TableIndex::before(&ready(""), Run(1)) }
}

/// The blobs of one index.
#[derive(Default)]
struct Store {
    root: String,
    pages: BTreeMap<PageRef, Page>,
}

impl Store {
    fn of(index: &TableIndex) -> Self {
        let mut store = Self::default();
        store.write(index.clone());
        store
    }

    /// Returns the number of new pages.
    fn write(&mut self, index: TableIndex) -> usize {
        let (root, pages) = index.into_pages(GROUPS_PER_PAGE);
        self.root = serde_json::to_string(&root).unwrap();
        self.pages.extend(pages.iter().map(|page| (page.reference(), page.clone())));
        pages.len()
    }

    fn read(&self, wanted: impl FnOnce(&TableIndex) -> WantedSections) -> TableIndex {
        let mut index: TableIndex = serde_json::from_str(&self.root).unwrap();
        let outline = |page: &PageRef| Arc::new(SectionOutline::read(&self.pages[page]).unwrap());
        index.add_outlines(index.missing_outlines().iter().map(outline).collect());
        for (position, pages) in index.missing_pages(&wanted(&index)) {
            index.add_section(position, pages.iter().map(|page| self.pages[page].clone()).collect()).unwrap();
        }
        index
    }

    /// Returns the number of groups that it read, and of pages that it wrote.
    fn change(&mut self, change: &GroupChange) -> (usize, usize) {
        let mut index = self.read(|index| index.sections_changed_by(change));
        let read = index.groups.loaded().len();
        index.change(change);
        (read, self.write(index))
    }
}

#[test]
fn a_change_reads_and_writes_only_its_section() {
    let mut store = Store::of(&table(0..200));
    let replaced = GroupChange { removed: vec![GroupId(Run(1), 77)], added: vec![group(2, &[77])] };
    assert_eq!(store.change(&replaced), (GROUPS_PER_PAGE, 2));
    // The last section is full, and becomes two.
    assert_eq!(store.change(&GroupChange { removed: Vec::new(), added: vec![group(3, &[200])] }), (GROUPS_PER_PAGE, 4));
    assert_eq!(store.write(store.read(TableIndex::all_sections)), 0);
}

#[test]
fn any_changes_leave_the_same_groups_totals_and_differences_as_in_one_document() {
    let mut whole = table(20..60);
    let mut store = Store::of(&whole);
    let listing = SourceListing { files: (10..50).map(source_file).collect(), ..SourceListing::default() };
    let by_id = |index: &TableIndex| BTreeMap::from_iter(index.groups.iter().map(|group| (group.id, group.clone())));
    for run in 2..150_u32 {
        let first = run * 37 % 80;
        let added = match run % 7 {
            0 => vec![group(run, &[first, first + 9])],
            1 => vec![FileGroup { sources: Vec::new(), ..group(run, &[first]).to_kind(GroupKind::Others) }],
            2 => vec![group(run, &[first]).to_kind(GroupKind::Rejected), group(run, &[first + 30])],
            3 => Vec::new(),
            _ => vec![group(run, &[first])],
        };
        let change = GroupChange { removed: vec![whole.groups[run as usize * 13 % whole.groups.len()].id], added };
        whole.change(&change);
        store.change(&change);
        assert_eq!(by_id(&store.read(TableIndex::all_sections)), by_id(&whole));

        let part = store.read(|index| index.sections_of([&day(run % 80)]));
        assert_eq!((part.size(), part.totals()), (whole.size(), whole.totals()));
        let mut covered = whole.partitions();
        covered.retain(|partition, _| part.groups.covers(partition));
        assert_eq!(part.loaded_partitions(), covered);
        assert_eq!(CopiedPartitions::of(&part).changed(&listing), Vec::from_iter(whole.changed(&listing).into_keys()));
    }
}

#[test]
fn partitions_that_a_rule_ties_are_loaded_together() {
    let mut index = table(0..60);
    let columns = &mut index.rules.source.columns;
    columns.push(SourceColumn { name: "hour".to_owned(), ..columns[5].clone() });
    let rule = ready("  clean: [{ keepOne: { key: [i, dt], orderBy: [{ column: ts }] } }]\n").rules;
    assert!(matches!(rule[..], [PlannedRule { rule: Rule::KeepOne { .. }, .. }]));
    index.rules.rules = rule;
    let hour = |number: u32, hour: u32| [day(number), vec![Some(hour.to_string())]].concat();
    for group in index.groups.iter_mut() {
        group.sources[0].partition = hour(group.id.1 / 6, group.id.1 % 6 + 1);
    }
    let part = Store::of(&index).read(|index| index.sections_of([&hour(3, 0)]));
    assert_eq!(Vec::from_iter(part.loaded_partitions().into_keys()), Vec::from_iter((1..=6).map(|one| hour(3, one))));
}

#[test]
fn a_part_is_never_taken_for_the_whole() {
    let mut whole = table(0..20);
    whole.groups.push(group(2, &[19]).to_kind(GroupKind::Rejected));
    let store = Store::of(&whole);
    let part = store.read(|index| index.sections_of([&day(0)]));
    let root: TableIndex = serde_json::from_str(&store.root).unwrap();
    let uses: [fn(TableIndex); 5] = [
        |index| drop(index.as_one_part()),
        |index| drop(index.changed(&SourceListing::default())),
        |index| drop(index.files(Output::Rejects)),
        |mut index| index.change(&GroupChange { removed: vec![GroupId(Run(1), 15)], added: Vec::new() }),
        |mut index| index.change(&GroupChange { removed: Vec::new(), added: vec![group(2, &[15])] }),
    ];
    for (number, used) in uses.into_iter().enumerate() {
        let fails = |index: &TableIndex| catch_unwind(AssertUnwindSafe(|| used(index.clone()))).is_err();
        assert_eq!([&whole, &part, &root].map(fails), [false, true, true], "use {number}");
    }
    assert!(serde_json::to_string(&part).is_err());

    let nothing = &FileDelta::default();
    let removed = &[group(1, &[15])];
    let change =
        FinishedChange { plan: &ready(""), index: &part, removed, added: &[], target: nothing, rejects: nothing };
    let order = CommitOrder { scope: OrderScope::All, is_cut_over: false };
    assert!(guard::check(&order, change, &Surroundings::default()).unwrap_err().why.contains("was not read"));
}

#[test]
fn small_files_of_one_partition_are_found_across_sections() {
    let mut whole = table(0..200);
    whole.groups.iter_mut().step_by(10).for_each(|group| group.files[0].partition = "[0]".to_owned());
    let part = Store::of(&whole).read(|index| index.sections_to_compact(&policy(""), Occasion::Following));
    assert_eq!(part.groups.loaded().len(), 20 * GROUPS_PER_PAGE);
    let [found, expected] = [&part, &whole].map(|index| bins(index, &policy(""), Occasion::Following));
    assert_eq!((found[0].len(), &found), (20, &expected));
}

#[test]
fn days_in_other_sections_are_not_taken_for_gaps() {
    let part = Store::of(&table(0..100)).read(|index| index.sections_of([&day(99)]));
    let profile = skein_model::anomaly::PartitionProfile { partition: day(80), rows: 1, columns: Vec::new() };
    assert_eq!(BTreeSet::from_iter(present(&part, &[profile])), (80..100).map(day).collect());
}

#[test]
fn a_round_has_the_same_plan_on_its_sections_as_on_the_whole_index() {
    let whole = table(0..100);
    let changed = [SourceFile { bytes: 7, ..source_file(50) }, source_file(100)];
    // Four dropped partitions are a third of those that are loaded, and too few of the table to need an approval.
    let kept = (4..100).filter(|number| *number != 50).map(source_file);
    let listing = SourceListing { files: kept.chain(changed.clone()).collect(), ..SourceListing::default() };
    let part = Store::of(&whole).read(|index| index.sections_of(&CopiedPartitions::of(index).changed(&listing)));
    assert_eq!(part.groups.loaded().len(), 3 * GROUPS_PER_PAGE);
    let planning = |index: &TableIndex, inspected: &[SourceFile]| {
        let planner = RoundPlanner {
            policy: Arc::new(policy("")),
            generation: Generation(1),
            number: 1,
            index: index.clone(),
            regrouped: GroupChange::default(),
            base: head(),
            existing: None,
            last_rejects_field: 0,
            is_always_recorded: false,
            settled: None,
            awaits_settling: false,
            is_late: false,
            behind: 0,
            broken: BTreeSet::new(),
            now: 0,
        };
        let inspection = Inspection { files: inspected.to_vec().into(), ..inspection() };
        planner.plan(&planner.narrowed(&listing), Some(inspection), false)
    };
    let [found, expected] = [&part, &whole].map(|index| match planning(index, &changed) {
        RoundPlanning::Ready(plan, approval) => (plan, approval),
        other => panic!("{other:?}"),
    });
    assert_eq!((found.0.round().unwrap().replaced.len(), &found.1.question), (5, &None));
    assert_eq!(found, expected);
    assert!(matches!(planning(&part, &[source_file(20)]), RoundPlanning::NeedsAll));
}
