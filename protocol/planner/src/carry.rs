//! Keeps the finished batches of an earlier run in a new plan, where the source has changed elsewhere.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::hash::Hash256;
use skein_model::note::WorkNote;
use skein_model::pages::Granularity;
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{
    Batch, BatchInput, BatchTotals, KeptBatch, Plan, PlanKind, PlanSource, PlanTarget, PlannedChecks, StrategyKind,
};
use skein_model::round::{FileId, Partition};
use skein_model::source::{SourceFiles, SourceFormat};

use super::{coupling, layout, script, stages};

/// Cuts `plan` again so that its last stage ends with the batches of `earlier` that are still right, and returns those.
/// `results` are of the earlier plan's last stage. The other batches are [arranged](layout::arrange) if the plan `may_pack`.
pub fn keep_batches(
    plan: &mut Plan,
    earlier: &Plan,
    results: &[Option<(Hash256, BatchTotals)>],
    may_pack: bool,
    sizes: &Granularity,
) -> Vec<KeptBatch> {
    let Some(batches) = earlier.stages.last().map(|stage| &stage.batches).filter(|_| does_the_same(plan, earlier))
    else {
        return Vec::new();
    };
    let positions = unchanged_files(plan, earlier);
    let moved = |batch: &Batch| {
        let input = |input: &BatchInput| Some(BatchInput { file: positions.get(&input.file).copied()?, ..*input });
        Some(Batch { inputs: batch.inputs.iter().map(input).collect::<Option<_>>()?, ..batch.clone() })
    };
    let unit = |number: usize| number..number + batches[number].pack.map_or(1, |pack| pack.parts as usize);
    let mut kept: BTreeMap<usize, Batch> = BTreeMap::new();
    for (number, batch) in batches.iter().enumerate() {
        // A verification's batches over the target have no inputs, and are cut anew.
        if !batch.inputs.is_empty() && unit(number).all(|part| results.get(part).is_some_and(Option::is_some)) {
            kept.extend(moved(batch).map(|batch| (number, batch)));
        }
    }
    keep_whole_classes(plan, earlier, &mut kept);
    if kept.is_empty() {
        return Vec::new();
    }
    // The other row groups of a file that is done in part stay cut as they were.
    let begun: BTreeSet<u32> = kept.values().flat_map(|batch| &batch.inputs).map(|input| input.file).collect();
    let others = batches.iter().enumerate().filter(|(number, _)| !kept.contains_key(number));
    let pieces = others.flat_map(|(_, batch)| &batch.inputs).filter_map(|input| {
        let file = positions.get(&input.file).copied().filter(|file| begun.contains(file))?;
        Some(stages::batch_of(BatchInput { file, ..*input }, &plan.source.files.at(file as usize)))
    });
    let pieces: Vec<Batch> = pieces.collect();
    let (rest, files): (Vec<u32>, SourceFiles) =
        (0..).zip(&plan.source.files).filter(|(position, _)| !begun.contains(position)).unzip();
    let (mut stages, _) = stages::stages(&files, &plan.source.columns, &plan.rules);
    for input in stages.iter_mut().flat_map(|stage| &mut stage.batches).flat_map(|batch| &mut batch.inputs) {
        input.file = rest[input.file as usize];
    }
    stages.last_mut().expect("every plan has a stage that writes").batches.extend(pieces);
    plan.stages = stages;
    layout::cut_ranges(plan);
    if may_pack {
        layout::arrange(plan, sizes);
    }
    if plan.strategy.spark.is_some() {
        plan.script = script::render(plan);
    }
    let last = &mut plan.stages.last_mut().expect("every plan has a stage that writes").batches;
    let mut done = Vec::new();
    for (number, first) in kept {
        let others = unit(number).skip(1).map(|part| batches[part].clone());
        for (part, mut batch) in unit(number).zip(std::iter::once(first).chain(others)) {
            let position = u32::try_from(last.len()).expect("plans count in 32 bits");
            done.extend(results[part].map(|(result, totals)| (position, result, totals)));
            batch.pack.iter_mut().for_each(|pack| pack.count = 0);
            batch.reads = None;
            last.push(batch);
        }
    }
    plan.notes.push(WorkNote::BatchesKept { batches: done.len() });
    done
}

/// Whether a batch writes the same files and evidence under both plans.
fn does_the_same(plan: &Plan, earlier: &Plan) -> bool {
    let target = |plan: &Plan| PlanTarget { properties: BTreeMap::new(), ..plan.target.clone() };
    let checks = |plan: &Plan| {
        let mut checks: PlannedChecks = plan.checks.clone();
        checks.witness.iter_mut().flat_map(|witness| &mut witness.sample).for_each(Vec::clear);
        checks
    };
    let (now, before) = (&plan.source, &earlier.source);
    (&now.columns, &now.location, &plan.rules, plan.dialect)
        == (&before.columns, &before.location, &earlier.rules, earlier.dialect)
        && (&plan.rejects, plan.change_mode()) == (&earlier.rejects, earlier.change_mode())
        && plan.write_mode() != ChangeMode::Upsert
        && plan.merged.iter().map(how_read).eq(earlier.merged.iter().map(how_read))
        && !matches!(plan.kind(), PlanKind::Compaction { .. })
        && plan.masking == earlier.masking
        && plan.strategy.spark_role() == earlier.strategy.spark_role()
        && ![plan.strategy.kind, earlier.strategy.kind].contains(&StrategyKind::Adopt)
        && (plan.anomalies.is_none_or(|planned| !planned.pauses) || earlier.anomalies.is_some())
        && plan.follow.is_some() == earlier.follow.is_some()
        && target(plan) == target(earlier)
        && checks(plan) == checks(earlier)
}

/// The positions in `other_formats` make a merged table with such files differ whenever it gains or loses a file.
fn how_read(table: &PlanSource) -> impl PartialEq + use<'_> {
    (&table.dataset, &table.location, &table.columns, &table.format, &table.other_formats, &table.reading)
}

/// For the files that are read as before, their positions in the new plan by those in the earlier one.
fn unchanged_files(plan: &Plan, earlier: &Plan) -> BTreeMap<u32, u32> {
    let present: BTreeMap<FileId, u32> = (0..).zip(&plan.source.files).map(|(at, file)| (file.id(), at)).collect();
    let (now, before) = (plan.partitions(), earlier.partitions());
    let is_witnessed = |plan: &Plan, partition: &Partition| {
        let sample = plan.checks.witness.as_ref().and_then(|witness| witness.sample.as_ref());
        sample.is_none_or(|sample| partition.first().is_some_and(|first| sample.contains(first)))
    };
    let unchanged = (0..).zip(&earlier.source.files).filter_map(|(was, file)| {
        let at = *present.get(&file.id())?;
        let is_read_alike = match (plan.source.format_of(at), earlier.source.format_of(was)) {
            (SourceFormat::Iceberg(one), SourceFormat::Iceberg(other)) => one.fields == other.fields,
            (SourceFormat::Delta(one), SourceFormat::Delta(other)) => {
                one.fields == other.fields && one.values_of(&file.path) == other.values_of(&file.path)
            }
            (one, other) => one == other,
        };
        let partition = &file.partition;
        let is_same = is_read_alike
            && plan.source.files.at(at as usize) == file
            && now.get(partition)?.context == before.get(partition)?.context
            && is_witnessed(plan, partition) == is_witnessed(earlier, partition);
        is_same.then_some((was, at))
    });
    unchanged.collect()
}

/// Where rules remove duplicates, a batch depends on every file of its partitions' classes. So it is kept only if these classes
/// are unchanged and done completely. Spark is given only whole partitions.
fn keep_whole_classes(plan: &Plan, earlier: &Plan, kept: &mut BTreeMap<usize, Batch>) {
    let of_spark = plan.strategy.spark.as_ref().map(|_| coupling::Coupling::whole_partitions(&plan.source.columns));
    let Some(coupling) = coupling::Coupling::of(&plan.source.columns, &plan.rules, false).or(of_spark) else { return };
    let (now, before) = (plan.partitions(), earlier.partitions());
    let changed = now.keys().chain(before.keys()).filter(|partition| now.get(*partition) != before.get(*partition));
    let mut open: BTreeSet<Partition> = changed.map(|partition| coupling.class(partition)).collect();
    let batches = earlier.stages.last().map_or(&[][..], |stage| &stage.batches);
    let classes = |batch: &Batch| -> BTreeSet<Partition> {
        batch
            .inputs
            .iter()
            .map(|input| coupling.class(earlier.source.files.partition_at(input.file as usize)))
            .collect()
    };
    let classes: Vec<BTreeSet<Partition>> = batches.iter().map(classes).collect();
    loop {
        let others = classes.iter().enumerate().filter(|(number, _)| !kept.contains_key(number));
        open.extend(others.flat_map(|(_, classes)| classes).cloned());
        let count = kept.len();
        kept.retain(|number, _| classes[*number].is_disjoint(&open));
        if kept.len() == count {
            return;
        }
    }
}
