//! Check batches on real files: they give the owner's own results, and never vouch for more than they have read.

use std::os::unix::fs::FileExt;
use std::time::Duration;

use skein_decisions::checking::{CheckFindings, CheckTasks};
use skein_model::data_plane::{
    CheckFile, CheckPart, CheckRequest, CheckResult, CheckTask, HashFile, StagedFile, StagedTable, TableReading,
    TableView,
};
use skein_model::pages::Granularity;
use skein_model::round::{Output, TargetFile};

use super::*;

pub(super) fn check_request(plan: &Arc<Plan>, table: &StagedTable, files: &[StagedFile]) -> CheckRequest {
    let files = files.iter().map(|file| CheckFile::from(&TargetFile::of(file))).collect();
    CheckRequest {
        plan: plan.clone(),
        table: TableView { metadata_location: table.metadata_location.clone(), updates: Vec::new() },
        parts: vec![CheckPart { files, known: None, partial: Vec::new() }],
        distinct: None,
        memory_bytes: MEMORY,
    }
}

/// A staged table with two files of 100 rows.
struct Validation {
    _warehouse: TempDir,
    engine: Engine,
    read: ReadRequest,
    check: CheckRequest,
}

impl Validation {
    async fn of(checks: &[&str]) -> Self {
        let warehouse = filled();
        let engine = engine(&warehouse);
        let checks: Vec<String> = checks.iter().map(|sql| format!("{{ sql: {sql:?} }}")).collect();
        let plan = Arc::new(plan(&engine, &format!("  validate: {{ checks: [{}] }}", checks.join(", "))).await);
        let files = Arc::new(engine.run_batch(request(&plan, 1)).await.unwrap().files);
        let stage = StageRequest {
            plan: plan.clone(),
            run: Run(1),
            epoch: Epoch(1),
            attempt: Attempt(1),
            files: files.clone(),
            uuid: TableUuid::derive(plan.migration, Run(1), &plan.hash()),
            at_millis: 1,
            summary: BTreeMap::new(),
            is_draft: true,
            properties: Default::default(),
            base: None,
            folders: None,
        };
        let table = engine.stage(stage).await.unwrap().table;
        let check = check_request(&plan, &table, &files);
        let read = ReadRequest {
            snapshot: None,
            removed: Arc::default(),
            plan,
            table,
            files,
            checked: Arc::default(),
            memory_bytes: MEMORY,
        };
        Self { _warehouse: warehouse, engine, read, check }
    }

    /// Runs batches of one file each. `between` gets the scratch files before the second stage.
    async fn run_batches(&self, between: impl FnOnce(&[HashFile])) -> CheckFindings {
        let plan = &self.read.plan;
        let mut tasks = CheckTasks::new(Granularity { validated_files: 1, ..Granularity::TINY });
        tasks.read_back(plan, Output::Target, &self.check.table, &self.read.files, &Default::default());
        tasks.aggregate(&plan.checks.sql, &self.check.table, &self.check.parts);
        let mut findings = CheckFindings::default();
        let mut files = Vec::new();
        for (attempt, task) in (2..).zip(tasks.tasks) {
            let result = self.engine.run_check(request(plan, attempt), task).await.unwrap();
            if let CheckResult::Aggregate { hashes, .. } = &result {
                files.extend(hashes.clone());
            }
            findings.add(result);
        }
        between(&files);
        for range in 0..tasks.ranges {
            let task = CheckTask::Distinct { range, ranges: tasks.ranges, files: files.clone() };
            findings.add(self.engine.run_check(request(plan, 0), task).await.unwrap());
        }
        findings
    }

    fn combined(&self, findings: &CheckFindings) -> CheckRequest {
        let mut check = self.check.clone();
        check.distinct = findings.apply(&mut check.parts);
        check
    }

    async fn read_back(&self, findings: &CheckFindings) -> TableReading {
        let checked = Arc::new(findings.files.clone());
        self.engine.read_staged(ReadRequest { checked, ..self.read.clone() }).await.unwrap()
    }
}

fn request(plan: &Arc<Plan>, attempt: u32) -> BatchRequest {
    BatchRequest { attempt: Attempt(attempt), ..skein_engine_testing::request(plan, FIRST, &Arc::default()) }
}

/// The file gets a later time, however coarse the system's clock is.
fn flip(location: &str, at: u64) {
    let file = File::options().read(true).write(true).open(location).unwrap();
    let later = file.metadata().unwrap().modified().unwrap() + Duration::from_secs(1);
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 0x80], at).unwrap();
    file.set_modified(later).unwrap();
}

#[tokio::test]
async fn batches_give_the_verdicts_of_one_pass_without_the_owner_opening_a_file() {
    let plain = [
        "count(cast(concat('2024-02-', cast(n + 10 as string)) as date)) = 0",
        "sum(n) = 9900 and min(dt) < max(dt)",
        "max(n) < 99",
    ];
    let distinct = [
        "count(distinct cast(concat('2024-02-', cast(n + 10 as string)) as date)) = 0",
        "count(*) = 200 and count(distinct n) = 100 and count(distinct text) = 200 and count(distinct nullif(n, n)) = 0",
        "count(distinct n) = count(*)",
    ];
    for checks in [plain, distinct] {
        let table = Validation::of(&checks).await;
        let alone = table.engine.check_table(table.check.clone()).await.unwrap().checks;
        assert_eq!(alone.iter().map(|check| check.holds).collect::<Vec<_>>(), [false, true, false]);
        assert!(alone[0].found.contains("9999-99-99"), "{alone:?}");
        let findings = table.run_batches(|_| ()).await;
        assert_eq!((findings.files.readings.len(), findings.files.partition_rows.len()), (2, 1));
        assert_eq!(table.read_back(&findings).await, table.read_back(&CheckFindings::default()).await);
        table.read.files.iter().for_each(|file| fs::remove_file(&file.location).unwrap());
        assert_eq!(table.engine.check_table(table.combined(&findings)).await.unwrap().checks, alone);
    }
}

#[tokio::test]
async fn a_file_that_changes_before_or_after_its_batch_is_found() {
    let table = Validation::of(&["count(dt) > 0"]).await;
    let location = &table.read.files[1].location;
    let before = table.run_batches(|_| ()).await;
    flip(location, 30);
    for findings in [&before, &table.run_batches(|_| ()).await] {
        let differences = table.read_back(findings).await.file_differences;
        assert!(differences.len() == 1 && differences[0].starts_with(location), "{differences:?}");
    }
    flip(location, 30);
    assert_eq!(table.read_back(&before).await.file_differences, [""; 0], "a new time alone is no damage");
    fs::remove_file(location).unwrap();
    assert_eq!(table.read_back(&before).await.file_differences, [format!("{location}: it is missing")]);
    assert!(table.run_batches(|_| ()).await.suspects.contains(location));
}

#[tokio::test]
async fn a_damaged_scratch_file_gives_no_count() {
    let harms: [fn(&str); 5] = [
        |location| flip(location, 0),
        |location| flip(location, 15),
        |location| flip(location, 100 * 16 + 8),
        |location| fs::write(location, b"").unwrap(),
        |location| fs::remove_file(location).unwrap(),
    ];
    for harm in harms {
        let table = Validation::of(&["count(distinct n) = 100"]).await;
        let check = table.combined(&table.run_batches(|files| harm(&files[0].location)).await);
        assert_eq!(check.distinct, None);
        assert!(table.engine.check_table(check).await.unwrap().checks[0].holds);
    }
}
