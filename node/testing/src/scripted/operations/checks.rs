//! SQL checks and check batches in the scripted world.
//!
//! Every check holds. The aggregates of a part are the names of its files, so the record learns which rows a result is about.

use skein_decisions::checking::distinct_counts;
use skein_model::data_plane::{
    BatchRequest, CheckAnswer, CheckFile, CheckRequest, CheckResult, CheckTask, HashFile, RangeCount,
};
use skein_model::evidence::RuleCheck;
use skein_model::plan::SqlCheck;
use skein_model::sums::RowSum;

use super::rounds::read_file;
use crate::scripted::state::Inner;
use crate::scripted::state::outside::Author;
use crate::scripted::state::store::Object;

fn names(files: &[CheckFile]) -> Vec<String> {
    files.iter().map(|file| file.location.clone()).collect()
}

pub(crate) fn check(inner: &mut Inner, request: CheckRequest) -> CheckAnswer {
    let holds = |check: &SqlCheck| RuleCheck {
        rule: check.name.clone(),
        checked: check.sql.clone(),
        holds: true,
        found: String::new(),
    };
    let checks = &request.plan.checks.sql;
    let mut answer = CheckAnswer { checks: checks.iter().map(holds).collect(), aggregates: Vec::new() };
    let keeps_aggregates = distinct_counts(checks) == 0;
    let mut checked = Vec::new();
    for (position, part) in request.parts.into_iter().enumerate() {
        if let Some(known) = part.known {
            checked.extend(known);
            continue;
        }
        if !part.files.is_empty() {
            inner.record.mark("rows checked by the owner");
        }
        let mut files = names(&part.files);
        files.extend(part.partial.into_iter().flatten().flatten().flatten());
        checked.extend_from_slice(&files);
        if keeps_aggregates {
            answer.aggregates.push((position, files));
        }
    }
    inner.record.was_checked(checked);
    answer
}

/// A scratch file stands for one hash in each range.
pub(crate) fn run(inner: &mut Inner, machine: Option<usize>, request: &BatchRequest, task: CheckTask) -> CheckResult {
    match task {
        CheckTask::Read { files, .. } => {
            CheckResult::Read(files.iter().map(|file| (file.location.clone(), read_file(inner, file))).collect())
        }
        CheckTask::Partition { files, .. } => {
            let count = |file: &CheckFile| (file.location.clone(), inner.store.rows(&file.location).len() as u64);
            CheckResult::Partition(files.iter().map(count).collect())
        }
        CheckTask::Aggregate { pieces, ranges, .. } => {
            let hashes = (ranges > 0).then(|| {
                let BatchRequest { run, epoch, batch, attempt, .. } = *request;
                let migration = request.plan.migration;
                let folder = &request.plan.target.location;
                let location = format!("{folder}/data/{migration}/{run}/{epoch}-{batch}-{attempt}-0.parquet");
                inner.create(
                    machine,
                    &location,
                    Object::Scratch(Vec::new()),
                    Author { migration, run, epoch, attempt },
                );
                HashFile { location, written: vec![RowSum { rows: ranges.into(), ..RowSum::default() }] }
            });
            let pieces = pieces.iter().map(|piece| (piece.clone(), vec![Ok(names(&piece.files))])).collect();
            CheckResult::Aggregate { pieces, hashes }
        }
        CheckTask::Distinct { files, .. } => {
            let rows = files.iter().filter(|file| inner.store.get(&file.location).is_some()).count() as u64;
            CheckResult::Distinct(vec![RangeCount { read: RowSum { rows, ..RowSum::default() }, distinct: rows }])
        }
    }
}
