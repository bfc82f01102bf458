//! Plans that are written down directly, without the planner, and requests for them.

use std::path::Path;
use std::sync::Arc;

use skein_model::data_plane::{BatchRequest, StageRequest, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{
    Attempt, BatchId, BatchNo, ConnectionName, Epoch, Generation, MigrationId, PolicyName, Run, StageNo, TableName,
    TableUuid,
};
use skein_model::partitioning::PartitionField;
use skein_model::plan::{
    Conversion, Dialect, OrderBy, Origin, Plan, PlanSource, PlanTarget, PlannedChecks, Strategy, StrategyKind,
    TargetColumn,
};
use skein_model::source::{DescribedBy, SourceFiles, SourceFormat};

/// Working memory of batches.
pub const MEMORY: u64 = 64 << 20;

/// A target at `/nowhere` with these columns.
pub fn target(columns: &[(&str, &str)]) -> PlanTarget {
    let columns = columns.iter().map(|(name, kind)| TargetColumn {
        name: (*name).to_owned(),
        data_type: kind.parse().unwrap(),
        doc: None,
        origin: Origin::Source { column: (*name).to_owned() },
        conversion: Conversion::Same,
    });
    PlanTarget {
        connection: ConnectionName::from("lake"),
        name: TableName::new("db", "t"),
        location: "/nowhere/db/t".to_owned(),
        format_version: 2,
        columns: columns.collect(),
        partitioning: Vec::new(),
        sort: Vec::new(),
        zstd_level: 3,
        distinct_counts: false,
        file_bytes: 1 << 27,
        properties: Default::default(),
        evolved_ids: Vec::new(),
        identifier_fields: Vec::new(),
        existing: Default::default(),
    }
}

/// A term of a sort order.
pub fn order(column: &str, descending: bool, nulls_first: bool) -> OrderBy {
    OrderBy { column: column.to_owned(), descending, nulls_first, is_cast: false }
}

/// A partition field.
pub fn field(column: &str, transform: &str, name: &str) -> PartitionField {
    PartitionField { column: column.to_owned(), transform: transform.parse().unwrap(), name: name.to_owned() }
}

/// A target with a column of every type.
pub fn all_types() -> PlanTarget {
    target(&[
        ("b", "boolean"),
        ("i", "int"),
        ("l", "bigint"),
        ("f", "float"),
        ("d", "double"),
        ("d9", "decimal(9,2)"),
        ("d18", "decimal(18,4)"),
        ("d38", "decimal(38,10)"),
        ("s", "string"),
        ("bin", "binary"),
        ("day", "date"),
        ("ts", "timestamp"),
        ("tz", "timestamptz"),
        ("tags", "array<string>"),
        ("counts", "map<string,bigint>"),
        ("nested", "struct<x:int,y:array<struct<z:decimal(10,2)>>>"),
    ])
}

/// A plan for `target`, which is moved below `warehouse`.
pub fn plan(mut target: PlanTarget, warehouse: &Path) -> Plan {
    target.location = warehouse.join(&target.name.database).join(&target.name.table).display().to_string();
    let (policy, generation, dataset) = (PolicyName::from("p"), Generation(1), TableName::new("old", "t"));
    Plan {
        format: 1,
        migration: MigrationId::derive(&policy, generation, &dataset),
        policy,
        generation,
        source: PlanSource {
            connection: ConnectionName::from("legacy"),
            dataset,
            location: "/nowhere/old".to_owned(),
            format: SourceFormat::Parquet(Default::default()),
            described_by: DescribedBy::Footers,
            columns: Vec::new(),
            files: SourceFiles::new(),
            other_formats: Vec::new(),
            reading: Default::default(),
        },
        target,
        strategy: Strategy::new(StrategyKind::Copy, ""),
        rules: Vec::new(),
        stages: Vec::new(),
        checks: PlannedChecks {
            invalid_utf8_percent: None,
            tolerates_changed_keys: false,
            batch_count: true,
            batch_checksum: true,
            final_count: true,
            final_checksum: true,
            nulls: true,
            min_max: true,
            spark64: false,
            sql: Vec::new(),
            removed_rows_percent: None,
            filtered_rows_percent: None,
            witness: None,
            only_nulls: Vec::new(),
            string_orders: Vec::new(),
            rows: Default::default(),
        },
        dialect: Dialect::default(),
        notes: Default::default(),
        omissions: Default::default(),
        script: String::new(),
        undo: String::new(),
        follow: None,
        change: Default::default(),
        masking: Default::default(),
        merged: Default::default(),
        rejects: None,
        anomalies: Default::default(),
        comparison: None,
        inference: None,
        grants: Default::default(),
        dated_partitions: None,
        only_batch: None,
        facts: Default::default(),
        readings: Vec::new(),
    }
}

/// A request for the first attempt at `batch`, which gets the files `prior` from the stage before it.
pub fn request(plan: &Arc<Plan>, batch: BatchId, prior: &Arc<Vec<StagedFile>>) -> BatchRequest {
    let (plan, prior) = (Arc::clone(plan), Arc::clone(prior));
    BatchRequest {
        plan,
        run: Run(1),
        epoch: Epoch(1),
        batch,
        attempt: Attempt(1),
        prior,
        memory_bytes: MEMORY,
        effort: Default::default(),
        folders: Default::default(),
    }
}

/// The first batch of the first stage.
pub const FIRST: BatchId = BatchId { stage: StageNo(0), batch: BatchNo(0) };

/// A request to stage these files.
pub fn stage_request(plan: &Arc<Plan>, files: Vec<StagedFile>) -> StageRequest {
    StageRequest {
        plan: plan.clone(),
        run: Run(1),
        epoch: Epoch(1),
        attempt: Attempt(1),
        files: Arc::new(files),
        uuid: TableUuid::derive(plan.migration, Run(1), &Hash256::of(b"plan")),
        at_millis: 1_700_000_000_000,
        summary: [("skein.migration".to_owned(), plan.migration.to_string())].into(),
        is_draft: false,
        properties: Default::default(),
        base: None,
        folders: None,
    }
}
