//! `strategy: adopt`: which partitions keep their files, and which are copied because Iceberg's readers would misread them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::note::WorkNote;
use skein_model::partitioning::Transform;
use skein_model::plan::change::is_placed;
use skein_model::plan::{Origin, Plan, Stage, StageKind, Strategy, StrategyKind, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::round::{Partition, partition_name};
use skein_model::shown;
use skein_model::source::{SourceColumn, SourceFile, SourceFiles, SourceFormat};

use super::columns::RESERVED;
use super::{existing, stages};

/// How many partitions a note names for one reason.
const NAMED: usize = 10;

/// Why the table cannot share files with its source at all.
fn obstacle(plan: &Plan, inspection: &Inspection) -> Option<&'static str> {
    let (source, target) = (&plan.source, &plan.target);
    let is_same = |(old, new): (&SourceColumn, &TargetColumn)| matches!(&new.origin, Origin::Source { column } if *column == old.name && *column == new.name);
    let keys = source.partition_columns().map(|column| (&column.name, Transform::Identity));
    let reasons = [
        (
            is_placed(&target.location),
            "the target's catalog owns the files of its tables, and would delete shared ones",
        ),
        (
            inspection.adoption.owns_files,
            "the table is managed or purges its files, so dropping it or a partition would delete shared ones",
        ),
        (
            source.columns.len() != target.columns.len() || !source.columns.iter().zip(&target.columns).all(is_same),
            "the policy changes its columns",
        ),
        (
            // The files of an Iceberg source are copied in any case.
            inspection.partitioning.is_empty()
                && !keys.eq(target.partitioning.iter().map(|field| (&field.column, field.transform))),
            "the policy changes its partitioning",
        ),
        (!target.sort.is_empty(), "the policy sorts its rows"),
        (plan.strategy.kind != StrategyKind::Copy || plan.rejects.is_some(), existing::OTHER_ROWS),
    ];
    reasons.into_iter().find_map(|(holds, why)| holds.then_some(why)).or(existing::obstacle_to_adoption(plan))
}

/// The partitions that are copied, by the reason.
fn copied<'a>(all: &'a SourceFiles, inspection: &'a Inspection) -> BTreeMap<String, BTreeSet<&'a Partition>> {
    let mut copied: BTreeMap<String, BTreeSet<&Partition>> = BTreeMap::new();
    let others = &inspection.other_formats;
    let own = inspection.format.iter().filter(|format| !matches!(format, SourceFormat::Parquet(_)));
    let other = others
        .iter()
        .flat_map(|other| other.files.iter().map(|file| (&other.format, all.partition_at(*file as usize))));
    for (format, partition) in
        own.flat_map(|format| all.partitions().into_iter().map(move |one| (format, one))).chain(other)
    {
        let why = match format {
            SourceFormat::Parquet(_) => "they are described otherwise than the table".to_owned(),
            other => format!("their files are {}, and only Hive's Parquet is adopted", other.name()),
        };
        copied.entry(why).or_default().insert(partition);
    }
    for partition in all.partitions_with(|file| file.deleted.is_some()) {
        copied.entry("a file stores deleted rows".to_owned()).or_default().insert(partition);
    }
    // Readers take these characters in a location for parts of a URL or a pattern.
    for partition in all.partitions_with(|file| {
        [&file.path, &inspection.location].iter().any(|path| path.contains(['%', '#', '?', '*', '[']))
    }) {
        copied.entry("a file's path has one of % # ? * [".to_owned()).or_default().insert(partition);
    }
    let is_reserved = |name: &str| RESERVED.iter().any(|one| one.eq_ignore_ascii_case(name));
    if let Some(column) = inspection.columns.iter().find(|column| is_reserved(&column.name)) {
        let why = format!("Iceberg's readers have a column {} of their own", column.name);
        copied.entry(why).or_default().extend(all.partitions());
    }
    if let Some(column) = inspection.columns.iter().find(|column| !column.partition && column.name.contains('.')) {
        let why = format!("pyiceberg cannot filter by {} under that name in a data file", column.name);
        copied.entry(why).or_default().extend(all.partitions());
    }
    for (why, partitions) in &inspection.adoption.misread {
        copied.entry(why.clone()).or_default().extend(partitions);
    }
    copied
}

/// The bytes that adopting would not copy, for a plan that copies.
#[must_use]
pub fn saving(plan: &Plan, inspection: &Inspection) -> u64 {
    if obstacle(plan, inspection).is_some() {
        return 0;
    }
    let copied: BTreeSet<&Partition> = copied(&plan.source.files, inspection).into_values().flatten().collect();
    plan.source.files.iter().filter(|file| !copied.contains(&file.partition)).map(|file| file.bytes).sum()
}

/// Makes a plan that copies into one that adopts.
pub(super) fn adopt(plan: &mut Plan, inspection: &Inspection) -> Result<(), Problem> {
    if let Some(why) = obstacle(plan, inspection) {
        let next = "choose the strategy auto for it, which copies";
        return Err(Problem::new(Code::RuleInapplicable, "strategy adopt", why, next));
    }
    let (saved, reasons) = (saving(plan, inspection), copied(&plan.source.files, inspection));
    for (why, partitions) in &reasons {
        let names = partitions.iter().take(NAMED).map(|one| partition_name(&inspection.columns, one)).collect();
        let more = partitions.len().saturating_sub(NAMED);
        plan.notes.push(WorkNote::CopiedInsteadOfAdopted { why: why.clone(), partitions: names, more });
    }
    if saved == 0 {
        "no file can be adopted, so all rows go into new files".clone_into(&mut plan.strategy.reason);
        return Ok(());
    }
    let copied: BTreeSet<&Partition> = reasons.into_values().flatten().collect();
    let is_copied = |file: &SourceFile| copied.contains(&file.partition);
    let mut batches = stages::cut_some(&plan.source.files, |file| !is_copied(file), false);
    let adopting_batches = u32::try_from(batches.len()).expect("a table has fewer than 2^32 files");
    batches.extend(stages::cut_some(&plan.source.files, is_copied, true));
    plan.stages = vec![Stage { kind: StageKind::Write, batches }];
    let reason = format!(
        "{} of {} stay where they are, and are read to prove them",
        shown::bytes(saved),
        shown::bytes(plan.source_bytes())
    );
    plan.strategy = Strategy { kind: StrategyKind::Adopt, reason, adopting_batches, spark: None };
    plan.notes.push(WorkNote::SharesFiles { location: plan.source.location.clone() });
    plan.notes.push(WorkNote::GarbageCollectionOff);
    Ok(())
}
