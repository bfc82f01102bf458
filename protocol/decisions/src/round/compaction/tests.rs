use skein_ledger::tasks::Restore;
use skein_model::data_plane::FileReadings;
use skein_model::ids::Run;
use skein_model::plan::PlanKind;
use skein_model::round::{FileShare, GroupSource, Output};
use skein_model::sums::RowSum;

use super::*;
use crate::fixture::{file, head, index};
use crate::index::small_files::Occasion::{self, Cutover, Following, LastRound};
use crate::rollback::Rollback;
use crate::round::outcome::RoundOutcome;

/// A group for each source partition, with a file of so many MiB in the Iceberg partition of each letter.
fn table(groups: &[(&str, u64)]) -> TableIndex {
    let group = |(number, (partitions, mib)): (u32, &(&str, u64))| {
        let file =
            |letter| TargetFile { bytes: mib << 20, content: Some(Sum128(1)), ..file(&format!("{letter}{number}")) };
        let partition = vec![Some(format!("{number:03}"))];
        FileGroup {
            sources: vec![GroupSource { partition, files: vec![number.into()], context: 0, ..GroupSource::default() }],
            sum: Some(Sum128(7 * partitions.len() as u128)),
            ..FileGroup::new(GroupId(Run(1), number), GroupKind::Copied, partitions.chars().map(file).collect())
        }
    };
    TableIndex { groups: (1..).zip(groups).map(group).collect(), ..index(None, &[]) }
}

fn chosen(index: &TableIndex, occasion: Occasion, follow: &str) -> Vec<FileBin> {
    let spec = format!(
        "{{ source: {{ connection: a, include: [a.b] }}, target: {{ connection: b }}, follow: {{ {follow} }} }}"
    );
    let document =
        format!("apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: p, owner: t }}\nspec: {spec}\n");
    bins(index, &skein_policy::parse(&document).unwrap(), occasion)
}

fn sizes(index: &TableIndex, occasion: Occasion) -> Vec<usize> {
    chosen(index, occasion, "").iter().map(Vec::len).collect()
}

fn result_of(bins: &[FileBin]) -> BatchResult {
    let written = |bin: &FileBin| {
        let rows = bin.iter().map(|file| file.rows).sum();
        TargetFile { location: format!("{}+", bin[0].location), rows, bytes: bytes_of(bin), ..bin[0].clone() }
            .to_staged()
    };
    let share = |bin: &FileBin| FileShare { partition: Vec::new(), sum: Sum128(7 * bin.len() as u128) };
    BatchResult {
        files: bins.iter().map(written).collect(),
        follow: Some(bins.iter().map(share).collect()),
        ..Default::default()
    }
}

fn compacted(index: TableIndex) -> TableIndex {
    let plan = plan(&index, PlannedRound::empty(1, head()), chosen(&index, Cutover, ""));
    let PlanKind::Compaction { bins, .. } = plan.kind() else { panic!("the plan is not of a compaction") };
    let results = bins.iter().map(|bins| result_of(bins)).collect();
    RoundOutcome::of(index, &plan, None, Run(2), results).index
}

#[test]
fn small_files_are_compacted_when_they_pile_up_and_sooner_before_a_hand_over() {
    let large_and_small = [vec![("a", 300)], vec![("a", 1); 16]].concat();
    for (groups, occasion, expected) in [
        (vec![("a", 1); 15], Following, vec![]),
        (vec![("ab", 1); 16], Following, vec![16, 16]),
        (vec![("a", 400); 16], Following, vec![]),
        (vec![("a", 64); 16], Following, vec![8, 8]),
        (large_and_small.clone(), Following, vec![16]),
        (large_and_small, Cutover, vec![17]),
        (vec![("a", 1); 4], Cutover, vec![]),
        (vec![("a", 300); 2], Cutover, vec![2]),
        (vec![("a", 1); 5], LastRound, vec![5]),
        (vec![("a", 100); 11], LastRound, vec![]),
    ] {
        assert_eq!(sizes(&table(&groups), occasion), expected, "{groups:?} at {occasion:?}");
    }
    assert!(chosen(&table(&[("a", 1); 99]), Cutover, "compactAt: 0").is_empty());
}

#[test]
fn held_adopted_and_mixed_files_stay_and_so_does_a_changing_partition_until_its_writers_stop() {
    let mut index = table(&[("a", 1); 10]);
    index.held.insert(index.groups[0].sources[0].partition.clone());
    index.groups[1].files[0].content = None;
    index.groups[2].mixed_in.insert(String::new(), RowSum::default());
    index.last_changed.insert(index.name(&index.groups[5].sources[0].partition));
    assert_eq!([sizes(&index, Cutover), sizes(&index, LastRound)], [[6], [7]]);
}

#[test]
fn late_rows_do_not_chain_a_large_table_into_one_group() {
    let days: Vec<(&str, u64)> = (0..20).map(|day| (&"abcdefghijklmnopqrstuvwxyz"[day..day + 6], 100)).collect();
    let mut index = table(&days);
    while !sizes(&index, Cutover).is_empty() {
        index = compacted(index);
    }
    assert!(index.groups.len() < 20 && index.groups.iter().all(|group| group.sources.len() <= 8));
    assert_eq!(index.totals().read, 20 * 6 * 10);
}

#[test]
fn a_lost_file_row_or_value_is_a_difference() {
    let index = table(&[("ab", 1); 5]);
    let work = [chosen(&index, Cutover, "")];
    let differences = |spoil: fn(&mut BatchResult)| {
        let mut result = result_of(&work[0]);
        spoil(&mut result);
        Compacted::of(&index, &work, &[result]).differences.len()
    };
    assert_eq!(differences(|_| {}), 0);
    assert_eq!(differences(|result| result.files.truncate(1)), 1);
    assert_eq!(differences(|result| result.files[0].rows -= 1), 1);
    assert_eq!(differences(|result| result.evidence.found.sum = Sum128(1)), 1);
    assert_eq!(differences(|result| result.follow.as_mut().unwrap()[1].sum = Sum128(1)), 1);
}

#[test]
fn a_partition_is_rolled_back_out_of_a_compacted_file_by_returning_the_files_of_the_others() {
    let mut before = table(&[("ab", 1); 5]);
    let index = compacted(before.clone());
    assert_eq!(index.copied_files().count(), 2);
    let partitions = vec![index.name(&before.groups.remove(2).sources[0].partition)];
    let wanted = Restore { partitions, remove: true, ..Restore::default() };
    let rollback = Rollback::of(&index, &GroupChange::default(), &[], &wanted).unwrap();
    assert_eq!(rollback.returning_files(Output::Target).len(), 8);
    let (plan, _) = rollback.plan(PlannedRound::empty(2, head()), Run(3), &FileReadings::new());
    assert_eq!(RoundOutcome::of(index, &plan, None, Run(3), Vec::new()).index.groups, before.groups);
}
