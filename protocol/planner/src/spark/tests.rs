use std::sync::Arc;

use skein_model::hash::Hash256;
use skein_model::inspection::Inspection;
use skein_model::plan::Planned;
use skein_model::source::{DescribedBy, OpaqueFormat, SourceFile, SourceFormat};

use super::*;
use crate::samples::{inspection, planned, ready};
use crate::{carry, layout};

const SPARK: &str = "  spark: { connection: cluster }\n";

fn plan_of(rules: &str, inspection: &Inspection) -> Plan {
    let Planned::Ready(mut plan) = planned(&format!("{SPARK}{rules}"), inspection) else { panic!("it is refused") };
    layout::arrange(&mut plan, &skein_model::pages::Granularity::NORMAL.with_coarse_batches());
    *plan
}

fn request_of(plan: &Plan, stage: u32, is_renamed: bool) -> Option<SparkRequest> {
    let StagingId { run, epoch, batch, attempt, .. } = ranges::example_id(stage, 0);
    let plan = Arc::new(plan.clone());
    request(
        &BatchRequest {
            plan,
            run,
            epoch,
            batch,
            attempt,
            prior: Arc::default(),
            memory_bytes: 1,
            effort: Default::default(),
            folders: Default::default(),
        },
        is_renamed,
    )
}

fn opaque() -> Inspection {
    let format = OpaqueFormat {
        what: "the SerDe org.example.Own".to_owned(),
        location: "/wh".to_owned(),
        keys: vec!["dt".to_owned()],
    };
    let described_by = DescribedBy::Metastore { said: Hash256::default() };
    Inspection { format: Some(SourceFormat::Opaque(format)), described_by, ..inspection() }
}

/// Files of 3 GiB, in the partitions of these numbers.
fn large(partitions: &[u32]) -> Inspection {
    let file = |(number, partition): (usize, &u32)| SourceFile {
        path: format!("dt={partition}/{number}"),
        partition: vec![Some(partition.to_string())],
        bytes: 3 << 30,
        ..inspection().files.at(0)
    };
    Inspection { files: partitions.iter().enumerate().map(file).collect(), ..inspection() }
}

fn ranges_of(plan: &Plan) -> Vec<Vec<u32>> {
    plan.stages[0].batches.iter().map(|batch| batch.inputs.iter().map(|input| input.file).collect()).collect()
}

#[test]
fn the_script_shows_the_statements_that_are_sent() {
    for source in [inspection(), opaque()] {
        let plan = plan_of("  filter: i > 1\n", &source);
        let request = request_of(&plan, 0, false).unwrap();
        for statement in request.setup.iter().chain([&request.tables[0].insert]) {
            assert!(plan.script.contains(statement), "{statement}\n{}", plan.script);
        }
    }
}

#[test]
fn a_range_has_whole_partitions_and_is_kept_only_if_they_got_no_file() {
    let earlier = plan_of("", &large(&[1, 1, 2]));
    assert_eq!(ranges_of(&earlier), [vec![0, 1], vec![2]]);
    let mut plan = plan_of("", &large(&[1, 1, 2, 2]));
    let done = [Some((Hash256::default(), Default::default())); 2];
    assert_eq!(
        carry::keep_batches(
            &mut plan,
            &earlier,
            &done,
            true,
            &skein_model::pages::Granularity::NORMAL.with_coarse_batches()
        )
        .len(),
        1
    );
    assert_eq!(ranges_of(&plan), [[2, 3], [0, 1]]);
}

#[test]
fn an_export_is_refused_if_a_partition_value_has_two_spellings() {
    for (data_type, other, is_refused) in
        [(DataType::Int, "01", true), (DataType::Int, "02", false), (DataType::String, "01", false)]
    {
        let mut source = Inspection { files: large(&[1, 3]).files, ..opaque() };
        source.columns.iter_mut().find(|column| column.partition).unwrap().data_type = data_type;
        source
            .files
            .update(|file| file.partition[0] = file.partition[0].as_ref().map(|value| value.replace('3', other)));
        assert_eq!(matches!(planned(SPARK, &source), Planned::Refused(_)), is_refused, "{other}");
    }
}

#[test]
fn a_rule_that_spark_cannot_repeat_stays_with_skein_and_the_plan_says_so() {
    let rule = "  clean: [{ keepOne: { key: [i], orderBy: [{ column: ts, direction: desc }] } }]\n";
    let plan = plan_of(rule, &inspection());
    assert_eq!(plan.strategy.spark, None);
    assert!(plan.notes.sentences()[0].starts_with("warning: Skein's own engine"), "{:?}", plan.notes);

    let plan = plan_of(rule, &opaque());
    assert!(plan.keeps_exports() && plan.notes.sentences().iter().any(|note| note.starts_with("weaker proof")));
    assert_eq!([0, 1, 2].map(|stage| request_of(&plan, stage, false).is_some()), [true, false, false]);
}

#[test]
fn a_null_partition_is_exported_as_null_also_if_the_table_is_read_as_a_whole() {
    let mut source = opaque();
    source.columns.iter_mut().for_each(|column| column.partition = false);
    source.files.update(|file| file.partition.clear());
    let script = plan_of("", &source).script;
    assert!(script.contains("nullif(`dt`, '__HIVE_DEFAULT_PARTITION__')"), "{script}");
}

#[test]
fn the_range_size_also_limits_an_export() {
    let mut source = Inspection { files: large(&[1, 2, 3]).files, ..opaque() };
    source.files.update(|file| file.bytes = 1024);
    assert_eq!(ranges_of(&plan_of("", &source)), [[0, 1, 2]]);
    for rules in ["", "  clean: [{ keepOne: { key: [i], orderBy: [] } }]\n"] {
        let spec = format!("  spark: {{ connection: cluster, rangeSize: 2KiB }}\n{rules}");
        let Planned::Ready(mut plan) = planned(&spec, &source) else { panic!("it is refused") };
        layout::arrange(&mut plan, &skein_model::pages::Granularity::NORMAL.with_coarse_batches());
        assert_eq!(ranges_of(&plan), [vec![0, 1], vec![2]]);
    }
}

#[test]
fn no_policy_turns_off_the_proof_of_sparks_files() {
    assert!(ready(&format!("{SPARK}  validate: {{ eachBatch: [count] }}\n")).checks.batch_checksum);
}

#[test]
fn after_a_swap_of_names_spark_reads_the_old_table() {
    let insert = request_of(&plan_of("", &opaque()), 0, true).unwrap().tables.remove(0).insert;
    assert!(insert.contains(&format!("`music`.`plays{}`", skein_model::round::BACKUP_SUFFIX)), "{insert}");
}

#[test]
fn only_a_change_within_the_range_outdates_it() {
    let plan = plan_of("", &large(&[1, 2]));
    let scope = unpinned_partitions(&plan, ranges::example_id(0, 0).batch).unwrap();
    let is_changed = |partitions: &[u32]| {
        source_change(&plan, &scope, &SourceListing { files: large(partitions).files, ..Default::default() }).is_some()
    };
    assert_eq!([is_changed(&[1, 2, 2]), is_changed(&[1, 2, 1]), is_changed(&[])], [false, true, true]);
}

#[test]
fn a_file_of_another_merged_table_does_not_outdate_an_export() {
    let plan = plan_of("", &Inspection { files: large(&[1]).files, ..opaque() });
    let is_changed = |partitions: &[u32]| {
        let listing = SourceListing { files: large(partitions).files, ..Default::default() };
        source_change(&plan, &PartitionScope::All, &listing).is_some()
    };
    assert_eq!([is_changed(&[1, 1]), is_changed(&[])], [false, true]);
}
