//! OpenLineage run events. Datasets are named by their location with a `TABLE` symlink, as Spark's integration names them.

use serde_json::{Map, Value, json};
use skein_decisions::index::RoundRecord;
use skein_ledger::exports::{Milestone, MilestoneKind};
use skein_model::connection::{Connection, Connections, in_store, is_hdfs};
use skein_model::evidence::TableEvidence;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::note::{NoteKind, TrialNote};

use skein_model::plan::{Conversion, Origin, Plan, PlanSource, Rule, TargetColumn};
use skein_model::shown;
use skein_model::types::DataType;
use uuid::Uuid;

use super::glue::AwsEnvironment;
use super::{columns_of, inputs_of};

const PRODUCER: &str = concat!("urn:skein:", env!("CARGO_PKG_VERSION"));
const EVENT_SCHEMA: &str = "https://openlineage.io/spec/2-0-2/OpenLineage.json#/$defs/RunEvent";
/// A longer script is left out of the event.
const MAX_SCRIPT_BYTES: usize = 64 << 10;

/// How events are written for one receiver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineageSettings {
    /// The namespace of jobs.
    pub namespace: String,
    /// Whether datasets have their table's name as a symlink.
    pub symlinks: bool,
    /// Whether datasets have their columns.
    pub schemas: bool,
    /// Completes the names of Glue's catalogs.
    pub aws: AwsEnvironment,
}

impl Default for LineageSettings {
    fn default() -> Self {
        Self { namespace: "skein".to_owned(), symlinks: true, schemas: true, aws: AwsEnvironment::default() }
    }
}

/// A milestone with its documents.
#[derive(Debug, Clone, Copy)]
pub struct LineageRun<'a> {
    /// The milestone.
    pub milestone: &'a Milestone,
    /// The plan, or the rules of a round.
    pub plan: &'a Plan,
    /// The evidence of a first copy, or of a validation that stopped.
    pub evidence: Option<&'a TableEvidence>,
    /// The record of a round.
    pub round: Option<&'a RoundRecord>,
    /// The policy's owner.
    pub team: &'a str,
    /// The node's connections.
    pub connections: &'a Connections,
    /// The receiver's settings.
    pub settings: &'a LineageSettings,
}

/// Facets by their keys.
#[derive(Default)]
struct Facets(Map<String, Value>);

impl Facets {
    /// `schema` is the version and name of the facet's official schema.
    fn add(&mut self, key: &str, (version, name): (&str, &str), mut facet: Value) {
        facet["_producer"] = PRODUCER.into();
        facet["_schemaURL"] = format!("https://openlineage.io/spec/facets/{version}/{name}.json#/$defs/{name}").into();
        self.0.insert(key.to_owned(), facet);
    }

    fn add_schema<'a>(&mut self, columns: impl Iterator<Item = (&'a str, &'a DataType, Option<&'a String>)>) {
        let fields: Vec<Value> = columns.map(|(name, data_type, doc)| field(name, data_type, doc)).collect();
        self.add("schema", ("1-2-0", "SchemaDatasetFacet"), json!({ "fields": fields }));
    }
}

fn field(name: &str, data_type: &DataType, doc: Option<&String>) -> Value {
    let mut field = json!({ "name": name, "type": data_type.to_string() });
    doc.into_iter().for_each(|doc| field["description"] = doc.as_str().into());
    if let DataType::Struct(parts) = data_type {
        field["fields"] = parts.iter().map(|part| self::field(&part.name, &part.data_type, None)).collect();
    }
    field
}

/// The namespace and name of the dataset at a location.
fn named(location: &str) -> (String, String) {
    match in_store(location) {
        Some((root, key)) if is_hdfs(location) => (root, format!("/{key}")),
        Some((root, key)) => (root, key.to_owned()),
        None => ("file".to_owned(), location.trim_start_matches("file://").trim_end_matches('/').to_owned()),
    }
}

impl LineageRun<'_> {
    /// The events of the run: its start and its end. They are the same whenever they are made, so a repetition changes nothing.
    #[must_use]
    pub fn events(&self) -> [Value; 2] {
        let Milestone { kind, began_at, at_millis, .. } = self.milestone;
        let (began_at, ended_at) =
            self.round.map_or((*began_at, *at_millis), |one| (one.opened_at, one.table.at_millis));
        let end = if matches!(kind, MilestoneKind::Stopped(_)) { "FAIL" } else { "COMPLETE" };
        // Receivers order a run's events by their times.
        [("START", began_at.min(ended_at.saturating_sub(1))), (end, ended_at)].map(|(event_type, at)| {
            let is_end = event_type != "START";
            let time = shown::time(at).replace(' ', "T").replace('Z', &format!(".{:03}Z", at % 1000));
            json!({
                "eventType": event_type, "eventTime": time, "producer": PRODUCER, "schemaURL": EVENT_SCHEMA,
                "run": self.run(is_end), "job": self.job(), "inputs": self.inputs(is_end), "outputs": self.outputs(is_end),
            })
        })
    }

    /// Whether it reads rows.
    fn copies(&self) -> bool {
        matches!(self.milestone.kind, MilestoneKind::Published | MilestoneKind::Round | MilestoneKind::Stopped(_))
    }

    fn table_evidence(&self, is_end: bool) -> Option<&TableEvidence> {
        self.round.map(|round| &round.evidence).or(self.evidence).filter(|_| is_end)
    }

    fn run(&self, is_end: bool) -> Value {
        let Milestone { kind, migration, run, at_millis, .. } = self.milestone;
        let name = match (kind, self.milestone.evidence) {
            (MilestoneKind::Published, _) => format!("published {run}"),
            (MilestoneKind::Round, Some(record)) => format!("round {record}"),
            _ => format!("{} {at_millis}", self.job_suffix()),
        };
        let mut facets = Facets::default();
        let engine = json!({ "name": "skein", "version": env!("CARGO_PKG_VERSION") });
        facets.add("processing_engine", ("1-1-1", "ProcessingEngineRunFacet"), engine);
        let round = self.round.map(|round| ("round", round.number.to_string()));
        let tags =
            [("migration", migration.to_string()), ("policy", self.plan.policy.to_string())].into_iter().chain(round);
        let tags: Vec<Value> =
            tags.map(|(key, value)| json!({ "key": key, "value": value, "source": "SKEIN" })).collect();
        facets.add("tags", ("1-0-0", "TagsRunFacet"), json!({ "tags": tags }));
        if let (MilestoneKind::Stopped(why), true) = (kind, is_end) {
            let message = json!({ "message": why, "programmingLanguage": "RUST" });
            facets.add("errorMessage", ("1-0-1", "ErrorMessageRunFacet"), message);
        }
        json!({ "runId": Uuid::new_v5(&migration.0, name.as_bytes()), "facets": facets.0 })
    }

    fn job_suffix(&self) -> &'static str {
        match &self.milestone.kind {
            MilestoneKind::Round if self.round.is_some_and(|round| round.is_rollback) => "rollback",
            MilestoneKind::Round => "round",
            MilestoneKind::Stopped(_) if self.plan.kind().is_round() => "round",
            MilestoneKind::Published | MilestoneKind::Stopped(_) => "migration",
            MilestoneKind::RolledBack => "rollback",
            MilestoneKind::HandedOver => "cutover",
            MilestoneKind::Reverted => "revert",
        }
    }

    fn job(&self) -> Value {
        let (plan, suffix, mut facets) = (self.plan, self.job_suffix(), Facets::default());
        let job_type = json!({ "processingType": "BATCH", "integration": "SKEIN", "jobType": suffix.to_uppercase() });
        facets.add("jobType", ("2-0-4", "JobTypeJobFacet"), job_type);
        let owners = json!({ "owners": [{ "name": format!("team:{}", self.team), "type": "MAINTAINER" }] });
        facets.add("ownership", ("1-0-1", "OwnershipJobFacet"), owners);
        if suffix == "migration" && plan.script.len() <= MAX_SCRIPT_BYTES {
            facets.add(
                "sql",
                ("1-1-0", "SQLJobFacet"),
                json!({ "query": script_without_values(plan), "dialect": "spark" }),
            );
        }
        let name = format!("{}.{}.{suffix}", plan.policy, plan.source.dataset);
        json!({ "namespace": self.settings.namespace, "name": name, "facets": facets.0 })
    }

    /// The namespace of the table names of a connection: its metastore, its REST catalog, or its warehouse.
    fn catalog(&self, name: &ConnectionName) -> Option<String> {
        let connection = self.connections.get(name)?;
        if let Some(address) = connection.metastore().and_then(|service| service.addresses().into_iter().next()) {
            return Some(address.to_string().replacen("thrift:", "hive:", 1));
        }
        if connection.glue().is_some() {
            return self.settings.aws.glue_arn(connection);
        }
        let warehouse = match connection {
            Connection::Iceberg(iceberg) => iceberg.rest.as_ref().map_or(&iceberg.warehouse, |rest| &rest.uri),
            Connection::HiveFiles(files) => &files.warehouse,
            _ => return None,
        };
        let scheme = if warehouse.starts_with('/') { "file:" } else { "" };
        Some(format!("{scheme}{}", warehouse.trim_end_matches('/')))
    }

    fn dataset(&self, location: &str, (connection, table): (&ConnectionName, &TableName), mut facets: Facets) -> Value {
        if let Some(catalog) = self.catalog(connection).filter(|_| self.settings.symlinks) {
            let is_glue = catalog.starts_with("arn:");
            let table = if is_glue { format!("table/{}/{}", table.database, table.table) } else { table.to_string() };
            let identifiers = json!({ "identifiers": [{ "namespace": catalog, "name": table, "type": "TABLE" }] });
            facets.add("symlinks", ("1-0-1", "SymlinksDatasetFacet"), identifiers);
        }
        let (namespace, name) = named(location);
        json!({ "namespace": namespace, "name": name, "facets": facets.0 })
    }

    fn inputs(&self, is_end: bool) -> Vec<Value> {
        let evidence = self.table_evidence(is_end);
        let input = |source: &PlanSource| {
            let (mut facets, mut own) = (Facets::default(), Facets::default());
            if self.copies() && self.settings.schemas {
                facets.add_schema(source.columns.iter().map(|column| (column.name.as_str(), &column.data_type, None)));
            }
            if let Some(evidence) = evidence {
                let share = evidence.sources.iter().find(|share| share.dataset == source.dataset);
                let rows = json!({ "rowCount": share.map_or(evidence.source.rows, |share| share.read.rows) });
                own.add("inputStatistics", ("1-0-0", "InputStatisticsInputDatasetFacet"), rows);
                let assertions = json!({ "assertions": assertions(self.plan, evidence) });
                own.add("dataQualityAssertions", ("1-1-0", "DataQualityAssertionsDatasetFacet"), assertions);
            }
            let mut dataset = self.dataset(&source.location, (&source.connection, &source.dataset), facets);
            dataset["inputFacets"] = own.0.into();
            dataset
        };
        self.plan.sources().iter().filter(|_| self.job_suffix() != "rollback").map(input).collect()
    }

    /// Every output has its columns: Marquez makes a new version of it from each run's events alone.
    fn output_schema(&self, columns: &[TargetColumn]) -> Facets {
        let mut facets = Facets::default();
        if self.settings.schemas {
            facets.add_schema(columns.iter().map(|one| (one.name.as_str(), &one.data_type, one.doc.as_ref())));
        }
        facets
    }

    fn outputs(&self, is_end: bool) -> Vec<Value> {
        let (Plan { target, source, .. }, kind) = (self.plan, &self.milestone.kind);
        let mut facets = self.output_schema(&target.columns);
        let mut own = Facets::default();
        facets.add(
            "storage",
            ("1-0-1", "StorageDatasetFacet"),
            json!({ "storageLayer": "iceberg", "fileFormat": "parquet" }),
        );
        if self.copies() && self.job_suffix() != "rollback" {
            facets.add("columnLineage", ("1-2-0", "ColumnLineageDatasetFacet"), self.column_lineage());
        }
        if let Some(owner) = target.properties.get("owner") {
            facets.add("ownership", ("1-0-1", "OwnershipDatasetFacet"), json!({ "owners": [{ "name": owner }] }));
        }
        if let Some(comment) = target.properties.get("comment") {
            facets.add("documentation", ("1-1-0", "DocumentationDatasetFacet"), json!({ "description": comment }));
        }
        let is_renamed = *kind == MilestoneKind::HandedOver && self.milestone.is_renamed;
        let (name, other) = if is_renamed { (&source.dataset, &target.name) } else { (&target.name, &source.dataset) };
        if let Some(change) = self.lifecycle().filter(|_| is_end) {
            let mut facet = json!({ "lifecycleStateChange": change });
            if let Some(catalog) = self.catalog(&target.connection).filter(|_| change == "RENAME") {
                facet["previousIdentifier"] = json!({ "namespace": catalog, "name": other });
            }
            facets.add("lifecycleStateChange", ("1-0-1", "LifecycleStateChangeDatasetFacet"), facet);
        }
        let published = self.table_evidence(is_end).filter(|_| !matches!(kind, MilestoneKind::Stopped(_)));
        if let Some(evidence) = published {
            let written = json!({ "rowCount": evidence.found.rows, "fileCount": evidence.files });
            own.add("outputStatistics", ("1-0-2", "OutputStatisticsOutputDatasetFacet"), written);
        }
        // Only the commit that creates the table has evidence of all its rows.
        if let Some(evidence) = published
            && self.lifecycle() == Some("CREATE")
        {
            let nulls =
                evidence.columns.iter().map(|one| (one.column.clone(), json!({ "nullCount": one.nulls_expected })));
            let metrics = json!({ "rowCount": evidence.found.rows, "columnMetrics": nulls.collect::<Map<_, _>>() });
            facets.add("dataQualityMetrics", ("1-0-0", "DataQualityMetricsDatasetFacet"), metrics);
        }
        if let Some(snapshot) = self.round.and_then(|round| round.table.version.snapshot).filter(|_| is_end) {
            facets.add(
                "version",
                ("1-0-1", "DatasetVersionDatasetFacet"),
                json!({ "datasetVersion": snapshot.to_string() }),
            );
        }
        let mut table = self.dataset(&target.location, (&target.connection, name), facets);
        table["outputFacets"] = own.0.into();
        let rejects = self.plan.rejects.iter().filter(|_| self.copies()).map(|rejects| &rejects.target);
        let rejects = rejects
            .map(|one| self.dataset(&one.location, (&one.connection, &one.name), self.output_schema(&one.columns)));
        std::iter::once(table).chain(rejects).collect()
    }

    fn lifecycle(&self) -> Option<&'static str> {
        match self.milestone.kind {
            MilestoneKind::Published => self.plan.target_kind().effect_of_commit(),
            MilestoneKind::RolledBack => Some(self.plan.target_kind().effect_of_undo()),
            MilestoneKind::Stopped(_) => None,
            MilestoneKind::Round => self.round.filter(|round| round.changes_schema).map(|_| "ALTER"),
            MilestoneKind::HandedOver | MilestoneKind::Reverted => self.milestone.is_renamed.then_some("RENAME"),
        }
    }

    /// A column of each source table that has it.
    fn input_fields(&self, column: &str, transformation: Value) -> Vec<Value> {
        let has = |source: &&PlanSource| source.columns.iter().any(|own| own.name == column);
        let field = |(namespace, name): (String, String)| json!({ "namespace": namespace, "name": name, "field": column, "transformations": [transformation] });
        self.plan.sources().iter().filter(has).map(|source| field(named(&source.location))).collect()
    }

    fn column_lineage(&self) -> Value {
        let of_column = |column: &TargetColumn| {
            let (subtype, description) = match (&column.origin, &column.conversion) {
                (Origin::Computed { sql, .. }, _) => ("TRANSFORMATION", sql.clone()),
                (_, Conversion::Same | Conversion::Widen) => ("IDENTITY", String::new()),
                _ => ("TRANSFORMATION", format!("cast to {}", column.data_type)),
            };
            let input = |input: String| {
                let masking = self.plan.masking.hides(&input);
                let how =
                    json!({ "type": "DIRECT", "subtype": subtype, "description": description, "masking": masking });
                self.input_fields(&input, how)
            };
            let fields: Vec<Value> = inputs_of(column).into_iter().flat_map(input).collect();
            (column.name.clone(), json!({ "inputFields": fields }))
        };
        let of_rule = |rule: &Rule| match rule {
            Rule::Filter { sql } => ("FILTER", columns_of(sql)),
            Rule::KeepOne { key, order } => {
                ("WINDOW", key.iter().chain(order.iter().map(|term| &term.column)).cloned().collect())
            }
            Rule::DropExactDuplicates | Rule::Upsert { .. } => ("", Vec::new()),
        };
        let indirect = self.plan.rules.iter().flat_map(|planned| {
            let (subtype, columns) = of_rule(&planned.rule);
            let how = json!({ "type": "INDIRECT", "subtype": subtype, "description": planned.id, "masking": false });
            columns.into_iter().flat_map(move |column| self.input_fields(&column, how.clone()))
        });
        let fields: Map<String, Value> = self.plan.target.columns.iter().map(of_column).collect();
        json!({ "fields": fields, "dataset": indirect.collect::<Vec<_>>() })
    }
}

/// The results of the checks. No value of the table is among them.
fn assertions(plan: &Plan, evidence: &TableEvidence) -> Vec<Value> {
    let (expected, found) = (evidence.expected, evidence.found);
    let counted = json!({
        "assertion": "row_count", "success": expected.rows == found.rows,
        "expected": expected.rows.to_string(), "actual": found.rows.to_string(),
    });
    let summed = plan.checks.batch_checksum.then(|| json!({ "assertion": "checksum", "success": expected == found }));
    let checks = evidence.partition_read.iter().chain(&evidence.checks);
    let checks = checks.map(|check| json!({ "assertion": "custom_sql", "name": check.rule, "success": check.holds }));
    let witness = evidence.witness.iter().filter(|testimony| testimony.unanswered.is_none()).map(
        |testimony| json!({ "assertion": "witness", "success": skein_model::witness::first_difference(testimony).is_none() }),
    );
    let anomalies = evidence.anomalies.iter().filter(|scoring| scoring.scored > 0).map(|scoring| {
        let severity = if plan.anomalies.is_some_and(|planned| planned.pauses) { "error" } else { "warn" };
        json!({ "assertion": "no_anomalies", "success": scoring.findings.is_empty(), "severity": severity })
    });
    std::iter::once(counted).chain(summed).chain(checks).chain(witness).chain(anomalies).collect()
}

/// The plan's script without its note about sampled rows.
fn script_without_values(plan: &Plan) -> String {
    let is_of_rows = |kind: &NoteKind| matches!(kind, NoteKind::Trial(TrialNote::BrokenSample { .. }));
    if !plan.notes.kinds().any(is_of_rows) {
        return plan.script.clone();
    }
    let mut plan = plan.clone();
    plan.notes.retain(|kind| !is_of_rows(kind));
    skein_planner::script::equivalent(&plan)
}
