//! The statements that Spark runs for one range of partitions. The plan's script and the batches get them from the same function.

use std::collections::BTreeSet;

use skein_model::data_plane::{SparkExport, StagingId, StagingTable};
use skein_model::ids::{Attempt, BatchId, BatchNo, Epoch, Run, StageNo};
use skein_model::plan::{Plan, PlanSource, PlanTarget, SparkRole};
use skein_model::round::{backup_name, partition_name};
use skein_model::source::{HIVE_NULL_PARTITION, SourceColumn, SourceFormat};
use skein_model::text::sql::{quote_identifier as name, quote_text};
use skein_model::types::DataType;
use skein_model::witness::spark_comparable;

use super::exports::{FILE_COLUMN, MAX_PARTITIONS, export_shape, files_for_spark};
use super::spark_sql::{Script, lines, table_name, type_name};
use super::target::iceberg_type;
use super::{declare_rules, source, target, title, union};

/// Ranges that a script names.
const NAMED_RANGES: usize = 50;

/// The server's defaults must not change what names and strings mean, nor leave files out. The last lets Spark choose partitions by
/// their names alone.
const SETTINGS: [&str; 8] = [
    "variable.substitute=false",
    "parser.escapedStringLiterals=false",
    "parser.quotedRegexColumnNames=false",
    "ansi.enabled=false",
    "files.ignoreCorruptFiles=false",
    "files.ignoreMissingFiles=false",
    "debug.maxToStringFields=1000000",
    "hive.metastorePartitionPruningFastFallback=true",
];

/// The statements of one hand-out.
pub(crate) struct RangeStatements {
    pub(crate) setup: Vec<String>,
    pub(crate) tables: Vec<StagingTable>,
    /// Where Spark's rows can differ from Skein's.
    pub(crate) differences: Vec<String>,
}

/// The statements for the source's `files`. After a cut-over has swapped names, the source `is_renamed` to its backup name.
pub(crate) fn statements(plan: &Plan, id: StagingId, files: &[u32], is_renamed: bool) -> RangeStatements {
    let mut script = Script::default();
    SETTINGS.iter().for_each(|setting| script.statement(&format!("SET spark.sql.{setting}")));
    // Otherwise timestamps are the wall clocks that the server shows its users.
    let is_instant = |column: &SourceColumn| column.data_type.contains(&|part| *part == DataType::TimestampTz);
    if plan.source.keeps_instants() || plan.source.columns.iter().any(is_instant) {
        script.statement("SET spark.sql.session.timeZone=UTC");
    }
    let mut tables = Vec::new();
    if plan.strategy.spark_role() == Some(SparkRole::Writes) {
        union::declare(&mut script, plan, &|table| Some(among(plan, table, &files_of(plan, table, files))));
        let rows = declare_rules(&mut script, plan);
        let insert = format!("INSERT INTO {}\n{}", staging_name(plan, id), target::select(&mut script, plan, &rows));
        // Spark refuses to insert a nullable column into a required one.
        let mut shape = plan.target.clone();
        shape.identifier_fields.clear();
        tables.push(StagingTable { id, shape, insert, export: None });
    } else {
        // Otherwise Spark ignores the classes of a table whose SerDe has `parquet` or `orc` anywhere in its name.
        script.statement("SET spark.sql.hive.convertMetastoreParquet=false");
        script.statement("SET spark.sql.hive.convertMetastoreOrc=false");
        // Hive's readers parse timestamps in the JVM's zone, so any other zone of the session would shift them.
        script.statement("SET TIME ZONE LOCAL");
        let mut parts = 0..;
        for table in plan.sources() {
            let dataset = if is_renamed { backup_name(&table.dataset) } else { table.dataset.clone() };
            let from = table_name("spark_catalog", &dataset);
            for (files, part) in files_of(plan, table, files).chunks(MAX_PARTITIONS).zip(&mut parts) {
                script.statement(&format!("REFRESH TABLE {from}"));
                tables.push(export(plan, table, &from, StagingId { part, ..id }, files));
            }
        }
    }
    RangeStatements { setup: script.statements, tables, differences: script.differences }
}

/// Why Spark would not read the source as Skein does, or only through a table in its metastore.
pub(crate) fn reading_obstacle(plan: &Plan) -> Option<String> {
    let mut script = Script::default();
    if !union::declare(&mut script, plan, &|_| None).is_empty() {
        return Some("it reads this format only through a metastore".to_owned());
    }
    script.differences.into_iter().next()
}

/// The name that a script gives the staging table of a batch.
pub(crate) fn example_id(stage: u32, batch: u32) -> StagingId {
    let batch = BatchId { stage: StageNo(stage), batch: BatchNo(batch) };
    StagingId { run: Run(1), epoch: Epoch(1), batch, attempt: Attempt(1), part: 0 }
}

/// The statements of the first range, and the partitions of the others.
pub(super) fn render(plan: &Plan) -> String {
    let mut script = Script::default();
    title(&mut script, plan);
    let mut ranges = Vec::new();
    for (number, stage) in (0..).zip(&plan.stages) {
        let ids = (0..).take(stage.batches.len()).map(|batch| example_id(number, batch));
        ranges.extend(ids.map(|id| (id, files_for_spark(plan, id.batch))).filter(|(_, files)| !files.is_empty()));
    }
    script.section(
        "Skein runs these statements in Spark, in one session for each range. Ranges differ only in their partitions.",
    );
    script
        .comment(&format!("Each attempt gets a new table in {}, the connection's staging folder.", StagingId::CATALOG));
    for (number, (_, files)) in (1..).zip(&ranges).take(NAMED_RANGES) {
        let partitions: BTreeSet<_> = files.iter().map(|file| plan.source.files.partition_at(*file as usize)).collect();
        let ends = BTreeSet::from_iter(partitions.first().into_iter().chain(partitions.last()));
        let ends: Vec<String> = ends.iter().map(|partition| partition_name(&plan.source.columns, partition)).collect();
        script.comment(&format!("range {number} of {}: {}", ranges.len(), ends.join(" to ")));
    }
    let (id, files) = ranges.into_iter().next().unwrap_or((example_id(0, 0), Vec::new()));
    let RangeStatements { setup, tables, .. } = statements(plan, id, &files, false);
    script.section("The first range.");
    setup.iter().for_each(|statement| script.statement(statement));
    for table in tables {
        table.export.iter().for_each(|export| script.statement(&export.describe));
        script.statement(&table.insert);
        table.export.iter().for_each(|export| script.statement(&export.checksums));
    }
    script.section(&format!("Rollback of the table that Skein publishes: {}", plan.undo));
    script.finish()
}

fn staging_name(plan: &Plan, id: StagingId) -> String {
    format!("{}.{}.{id}", StagingId::CATALOG, StagingId::namespace(plan.migration))
}

fn files_of(plan: &Plan, table: &PlanSource, files: &[u32]) -> Vec<u32> {
    let is_own = |file: &u32| plan.table_of(*file).is_some_and(|(owner, _)| owner.dataset == table.dataset);
    files.iter().copied().filter(is_own).collect()
}

/// The condition that a row is in the partition of one of a table's files. Spark does not pass `<=>` on to the metastore, whose filters
/// miss values such as `01` and those with quotes.
fn among(plan: &Plan, table: &PlanSource, files: &[u32]) -> String {
    let equals = |(column, value): (&SourceColumn, &Option<String>)| {
        let key = name(&column.name);
        match (type_name(&column.data_type, "timestamp").as_str(), value) {
            ("string", None) => format!("({key} IS NULL OR {key} <=> {})", quote_text(HIVE_NULL_PARTITION)),
            ("string", Some(value)) => format!("{key} <=> {}", quote_text(value)),
            (_, None) => format!("{key} IS NULL"),
            (kind, Some(value)) => format!("{key} <=> CAST({} AS {kind})", quote_text(value)),
        }
    };
    let mut partitions = BTreeSet::new();
    for (_, own) in files.iter().filter_map(|file| plan.table_of(*file)) {
        let keys = table.columns.iter().filter(|column| column.partition);
        let terms: Vec<String> = keys.zip(table.files.partition_at(own as usize)).map(equals).collect();
        partitions.insert(if terms.is_empty() { "TRUE".to_owned() } else { terms.join(" AND ") });
    }
    if partitions.is_empty() { "FALSE".to_owned() } else { Vec::from_iter(partitions).join("\n  OR ") }
}

/// It uses no temporary view, which a server in single-session mode would share with other tables' ranges.
fn export(plan: &Plan, table: &PlanSource, from: &str, id: StagingId, files: &[u32]) -> StagingTable {
    let shape = export_shape(plan, table);
    let shown = lines(table.columns.iter().map(|column| {
        let is_key = matches!(&table.format, SourceFormat::Opaque(format) if format.keys.contains(&column.name));
        source::value(&SourceColumn { partition: is_key, ..column.clone() }, true)
    }));
    let values = table.columns.iter().zip(&shape.columns).map(|(column, exported)| {
        format!("CAST({} AS {}) AS {}", name(&column.name), iceberg_type(&exported.data_type), exported.name)
    });
    let cases: Vec<String> =
        files.iter().map(|file| format!("WHEN {} THEN {file}", among(plan, table, &[*file]))).collect();
    let position = format!("CASE {} END AS {FILE_COLUMN}", cases.join("\n    "));
    let rows = format!(
        "SELECT\n{}\nFROM (SELECT\n{shown}\nFROM {from}\nWHERE {})",
        lines(values.chain([position])),
        among(plan, table, files)
    );
    let export = SparkExport {
        files: files.to_vec(),
        describe: format!("DESCRIBE TABLE EXTENDED {from}"),
        checksums: checksums(&shape, &rows),
    };
    StagingTable { id, shape, insert: format!("INSERT INTO {}\n{rows}", staging_name(plan, id)), export: Some(export) }
}

/// A row's hash skips its nulls, so each column has a sum of its own too.
fn checksums(shape: &PlanTarget, rows: &str) -> String {
    let columns = shape.columns.iter().filter(|column| column.name != FILE_COLUMN);
    let columns: Vec<String> = columns.map(|column| spark_comparable(&column.name, &column.data_type)).collect();
    let hashed = std::iter::once(columns.join(", ")).chain(columns);
    let sums = hashed.map(|values| format!("sum(CAST(xxhash64({values}) AS decimal(38,0)))"));
    let cells = [FILE_COLUMN.to_owned(), "count(*)".to_owned()].into_iter().chain(sums);
    let cells = lines(cells.map(|cell| format!("CAST({cell} AS string)")));
    format!("SELECT\n{cells}\nFROM ({rows})\nGROUP BY {FILE_COLUMN}")
}
