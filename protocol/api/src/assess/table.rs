//! Assesses one table.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{Generation, MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::omission::Omissions;
use skein_model::plan::{Plan, Planned};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_policy::Policy;

use crate::readiness::StoredTimes;

/// A file below this size costs a query more to open than to read.
pub const SMALL_FILE_BYTES: u64 = 8 << 20;
const DAY_SECONDS: u64 = 24 * 3600;
/// Files that are closer in time than this count as one write.
const WRITE_GAP_SECONDS: u64 = 120;
/// The frequency is that of the last writes, since schedules change.
const LAST_WRITES: usize = 20;

/// Whether a table can be migrated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum TableStatus {
    /// It can be copied as it is.
    Ready,
    /// It needs a rule, Spark, a setting of the connection or a description, or it shares its folder.
    Decision,
    /// It cannot be migrated until the source changes.
    #[default]
    Refused,
    /// It is a view, and has no rows of its own.
    View,
    /// A policy selects it already.
    Selected,
}

impl TableStatus {
    /// All statuses.
    pub const ALL: [Self; 5] = [Self::Ready, Self::Decision, Self::Refused, Self::View, Self::Selected];

    /// Its name for people.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Decision => "needs a decision",
            Self::Refused => "refused",
            Self::View => "view",
            Self::Selected => "has a policy",
        }
    }
}

/// One table or view of an assessment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssessedTable {
    /// Its name.
    pub name: TableName,
    /// Its owner in the metastore or description.
    pub owner: Option<String>,
    /// Whether it can be migrated.
    pub status: TableStatus,
    /// The first problem that holds it up.
    pub problem: Option<Problem>,
    /// What a copy would lack of it, as far as that is known without reading its rows.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub omissions: Omissions,
    /// The format of its files.
    pub format: Option<String>,
    /// Its folder; empty if it has none, or could not be read.
    pub location: String,
    /// Bytes of its data files.
    pub bytes: u64,
    /// Data files.
    pub files: u64,
    /// Data files below 8 MiB, unless the table has only one file.
    pub small_files: u64,
    /// Bytes that `strategy: adopt` would not copy.
    #[serde(default)]
    pub adoptable_bytes: u64,
    /// Partitions that have files.
    pub partitions: u64,
    /// Rows, if every file counts them.
    pub rows: Option<u64>,
    /// The time of its newest file, in milliseconds since 1970.
    pub last_write_millis: Option<u64>,
    /// The median time between its last writes; null with fewer than three.
    pub written_every_seconds: Option<u64>,
    /// Whether it was written within seven days, or within twice its usual time between writes.
    pub is_active: bool,
    /// Another table with the same folder, or one inside or around it.
    pub shares_folder_with: Option<TableName>,
    /// The assessed tables and views that a view reads.
    pub reads: Vec<TableName>,
    /// Its wave. A view can be created again after this one.
    pub wave: Option<u32>,
    /// How much it is read; absent if the imported usage cannot tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage: Option<crate::usage::UsageTotals>,
    /// Batches of its copy; 0 unless it can be copied as it is.
    #[serde(skip)]
    pub batches: u64,
    /// How its files store timestamps, if it can be copied.
    #[serde(skip)]
    pub times: Option<StoredTimes>,
    /// The folders of its files outside of `location`, such as those of partitions.
    #[serde(skip)]
    pub other_folders: BTreeSet<String>,
}

/// Plans a copy of a table without any rules.
///
/// # Errors
/// The first problem that prevents it.
pub fn plain_copy(inspection: &Inspection) -> Result<Box<Plan>, Problem> {
    static POLICY: std::sync::LazyLock<Policy> = std::sync::LazyLock::new(|| {
        let spec = "{ source: { connection: a, include: ['*.*'] }, target: { connection: b } }";
        let document = format!(
            "{{ apiVersion: skein/v1, kind: MigrationPolicy, metadata: {{ name: a, owner: a }}, spec: {spec} }}"
        );
        skein_policy::parse(&document).expect("the document is a constant, and a test plans with it")
    });
    let name = &inspection.dataset;
    skein_planner::check_target_name(name, name)?;
    let id = MigrationId::derive(&POLICY.metadata.name, Generation::default(), name);
    match skein_planner::plan(&POLICY, id, Generation::default(), name, inspection) {
        Planned::Ready(plan) => Ok(plan),
        Planned::Refused(mut refusal) => Err(refusal.problems.swap_remove(0)),
    }
}

impl AssessedTable {
    /// A table that could not be inspected.
    #[must_use]
    pub fn unreadable(name: TableName, problem: Problem) -> Self {
        Self { problem: Some(problem.of(&name)), name, ..Self::default() }
    }

    /// Assesses an inspected table.
    #[must_use]
    pub fn of(inspection: &Inspection, now_millis: u64) -> Self {
        let table =
            Self { owner: inspection.documentation.owner.clone(), name: inspection.dataset.clone(), ..Self::default() };
        if let Some(reads) = inspection.view.as_ref().map(|view| &view.reads) {
            return Self { status: TableStatus::View, reads: reads.clone(), ..table };
        }
        let (files, planned) = (&inspection.files, plain_copy(inspection));
        let writes: BTreeSet<u64> =
            files.iter().map(|file| file.modified_nanos / 1_000_000_000).filter(|at| *at > 0).collect();
        let (last, every) = (writes.last().copied(), interval(&writes));
        let partitions: BTreeSet<_> = files.partitions().into_iter().filter(|values| !values.is_empty()).collect();
        let outside = files.iter().filter(|file| file.path.starts_with('/') || file.path.contains("://"));
        let quiet_after = (2 * every.unwrap_or(0)).max(7 * DAY_SECONDS);
        Self {
            status: planned.as_ref().map_or_else(status_of, |_| TableStatus::Ready),
            batches: planned
                .as_ref()
                .map_or(0, |plan| plan.stages.iter().map(|stage| stage.batches.len() as u64).sum::<u64>().max(1)),
            adoptable_bytes: planned.as_ref().map_or(0, |plan| skein_planner::adoption::saving(plan, inspection)),
            times: planned.as_deref().ok().map(StoredTimes::of),
            problem: planned.err(),
            omissions: inspection.omissions.clone(),
            format: inspection.format.as_ref().map(|format| format.name().to_owned()),
            location: inspection.location.clone(),
            other_folders: outside.filter_map(|file| Some(file.path.rsplit_once('/')?.0.to_owned())).collect(),
            bytes: files.bytes(),
            files: files.len() as u64,
            small_files: files.iter().filter(|file| files.len() > 1 && file.bytes < SMALL_FILE_BYTES).count() as u64,
            partitions: partitions.len() as u64,
            rows: inspection.format.as_ref().and_then(|_| files.rows()),
            last_write_millis: last.map(|seconds| seconds * 1000),
            written_every_seconds: every,
            is_active: last.is_some_and(|last| last + quiet_after > now_millis / 1000),
            ..table
        }
    }

    /// How often it is written, in words.
    #[must_use]
    pub fn frequency(&self) -> String {
        match self.written_every_seconds {
            None => "unknown".to_owned(),
            Some(seconds) if seconds >= 2 * DAY_SECONDS => {
                format!("every {} days", (seconds + DAY_SECONDS / 2) / DAY_SECONDS)
            }
            Some(seconds) if seconds >= 2 * 3600 => format!("every {} hours", (seconds + 1800) / 3600),
            Some(seconds) => format!("every {} minutes", (seconds + 30) / 60),
        }
    }
}

/// A rule, Spark, a description or a setting of the connection cures the first kind.
fn status_of(problem: &Problem) -> TableStatus {
    match problem.code {
        _ if problem.kind() == Some(ProblemKind::SparkCouldRead) => TableStatus::Decision,
        Code::NoSchema
        | Code::SettingNeeded
        | Code::DescriptionInvalid
        | Code::ColumnAmbiguous
        | Code::TargetNameInvalid
        | Code::LocationForbidden
        | Code::PartitionLayout
        | Code::SchemaConflict => TableStatus::Decision,
        _ => TableStatus::Refused,
    }
}

/// The median time between the ends of the last writes.
fn interval(times: &BTreeSet<u64>) -> Option<u64> {
    let times: Vec<u64> = times.iter().rev().copied().collect();
    let writes = times.chunk_by(|later, earlier| later - earlier < WRITE_GAP_SECONDS);
    let ends: Vec<u64> = writes.map(|write| write[0]).take(LAST_WRITES).collect();
    let mut gaps: Vec<u64> = ends.windows(2).map(|pair| pair[0] - pair[1]).collect();
    gaps.sort_unstable();
    gaps.get(gaps.len() / 2).copied().filter(|_| gaps.len() >= 2)
}
