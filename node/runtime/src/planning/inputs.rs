//! Gathers what a plan depends on, and tries a first plan on real rows.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use skein_decisions::cutover::staging;
use skein_decisions::index::SourceTables;
use skein_decisions::machine::misreported::Misreported;
use skein_ledger::Migration;
use skein_ledger::entry::AppliedPolicy;
use skein_model::data_plane::{BESIDE, BatchResult, Class, Failure, FolderContents, InspectRequest};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, Generation, MigrationId, TableName};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::note::WorkNote;
use skein_model::plan::change::{ChangeMode, ExistingRequest, ExistingTable, is_placed};
use skein_model::plan::rejects::PlannedRejects;
use skein_model::plan::trial::Trial;
use skein_model::plan::{Plan, PlanSource, Planned};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{ListRequest, PartitionScope, TargetFile, original_name};
use skein_model::source::{BatchSurvey, InspectionPurpose, KnownColumns, TextScan};
use skein_planner::existing::abilities_request;
use skein_planner::layout::prediction;
use skein_planner::uses::{self, EarlierColumns};
use skein_planner::{abilities, inference, merge, trial};
use skein_policy::{Policy, Strategy};

use crate::core::Core;
use crate::published::FollowError;
use crate::published::listing::MERGED_AT_ONCE;
use crate::published::others::{WriteStep, refusal_to_write};

/// How often an upsert's target is read before its writers are given time to pause.
const TARGET_READS: usize = 3;
/// The files that [`Reach::FewFiles`] reads of each table.
pub const FEW_FILES: usize = 32;

/// The partitions that an inspection reads of each table.
#[derive(Debug, Clone)]
pub enum Reach {
    /// Those of this scope.
    Scope(PartitionScope),
    /// A few, which tell its columns.
    Sample,
    /// A few files from all over these partitions, and only the first rows of text.
    FewFiles(PartitionScope),
}

/// Knowledge about the tables that an inspection starts from.
#[derive(Debug, Clone, Copy)]
pub enum Known<'a> {
    /// Nothing, except that only Spark reads these tables.
    Opaque(&'a [PlanSource]),
    /// The tables as they were published.
    Published(&'a Plan, InspectionPurpose),
    /// The columns of the table that they are compared with.
    Compared(&'a KnownColumns),
}

impl<'a> Known<'a> {
    fn tables(self) -> &'a [PlanSource] {
        match self {
            Self::Opaque(tables) => tables,
            Self::Published(rules, _) => rules.sources(),
            Self::Compared(_) => &[],
        }
    }

    /// A published table keeps its location, and the job has loaded it already.
    fn target(self) -> Option<TargetState> {
        let Self::Published(rules, _) = self else { return None };
        Some(TargetState { location: rules.target.location.clone(), occupied_by: None })
    }
}

/// The tables of one migration.
#[derive(Debug, Clone)]
pub struct Subject {
    /// The id that the migration has, or would have if its policy were applied.
    pub id: MigrationId,
    /// The source table, or the first one of a merge.
    pub dataset: TableName,
    /// All its tables, if it is a merge.
    pub merged: Vec<TableName>,
    /// The name of the Iceberg table.
    pub target: TableName,
    /// Present if batches may infer the types of a large text table: the results of those that have run for this plan.
    pub inferred: Option<Vec<Hash256>>,
    /// The observation of the listing that the job has just made.
    pub observation: Option<Arc<str>>,
}

impl Subject {
    /// The tables of a migration that is in the ledger.
    pub fn of(migration: &Migration) -> Self {
        let Migration { id, dataset, merged, target, .. } = migration;
        Self {
            id: *id,
            dataset: dataset.clone(),
            merged: merged.clone(),
            target: target.clone(),
            inferred: None,
            observation: None,
        }
    }

    /// The migrations that `policy` would create, with ids that belong to none of its versions.
    pub fn all_of(policy: &AppliedPolicy) -> impl Iterator<Item = Self> {
        policy.migrations(|_| true).into_iter().map(|(dataset, target, merged)| {
            let id = MigrationId::derive(&policy.name, Generation::default(), dataset);
            Self { id, dataset: dataset.clone(), merged, target: target.clone(), inferred: None, observation: None }
        })
    }

    /// The same with only these `tables`. The ledger may have further ones, which have joined since.
    pub fn of_tables<'a>(migration: &Migration, tables: impl Iterator<Item = &'a TableName>) -> Self {
        let mut subject = Self::of(migration);
        if !subject.merged.is_empty() {
            subject.merged = tables.cloned().collect();
        }
        subject
    }

    /// Its tables before their first plan. Only an inspection tells the partition columns of a merge.
    pub(crate) async fn source_tables(
        &self,
        core: &Core,
        policy: &Arc<Policy>,
        opaque: &[PlanSource],
    ) -> Result<SourceTables, FollowError> {
        let sources = SourceTables::of_table(policy, &self.dataset, self.keeps_labels(policy));
        if self.merged.is_empty() {
            return Ok(if opaque.is_empty() { sources } else { sources.through_spark() });
        }
        let union = self.inspect_sources(core, policy, Reach::Sample, Known::Opaque(opaque)).await?;
        match union.problems.first() {
            Some(problem) => Err(Failure::permanent(problem.clone()).into()),
            None => Ok(sources.as_inspected(&union)),
        }
    }

    /// How the inspection of one of its tables divides the work on text files.
    fn text_scan(
        &self,
        core: &Core,
        policy: &Policy,
        dataset: &TableName,
        surveys: &[BatchSurvey],
    ) -> Option<TextScan> {
        let sizes = core.config.granularity;
        let name = original_name(dataset);
        let own = surveys.iter().filter(|survey| survey.dataset == *dataset);
        let surveys: Vec<String> = own.map(|survey| survey.content.clone()).collect();
        // Only once for each plan, or a table that keeps changing would never get one.
        let may_defer = self.inferred.is_some() && surveys.is_empty() && inference::is_allowed(policy, &name);
        // Spark divides the files itself.
        policy.spec.spark_for(&name).is_none().then(|| TextScan {
            piece_bytes: sizes.text_piece_bytes,
            // A table of rejects has the number of each row.
            splits_uncounted: policy.spec.rejects.is_none(),
            defers_above_bytes: may_defer.then_some(sizes.inference_bytes),
            surveys,
        })
    }

    /// Inspects a few files of its tables. The types may differ from those of the whole tables.
    pub async fn inspect_few_files(&self, core: &Core, policy: &Arc<Policy>) -> Result<Inspection, FollowError> {
        let inspection =
            self.inspect_sources(core, policy, Reach::FewFiles(PartitionScope::All), Known::Opaque(&[])).await?;
        self.with_targets(core, policy, inspection, false).await
    }

    /// Whether a first plan tells the partitions of an Iceberg source apart.
    fn keeps_labels(&self, policy: &Policy) -> bool {
        self.merged.is_empty() && policy.spec.validate.witness.is_none()
    }

    /// Inspects its tables and their targets. For a preview, a few partitions of each table are enough.
    pub async fn inspect(
        &self,
        core: &Core,
        policy: &Arc<Policy>,
        is_preview: bool,
    ) -> Result<Inspection, FollowError> {
        let reach = if is_preview { Reach::Sample } else { Reach::Scope(PartitionScope::All) };
        let inspection = self.inspect_sources(core, policy, reach, Known::Opaque(&[])).await?;
        self.with_targets(core, policy, inspection, is_preview).await
    }

    /// Inspects them for a preview. A sample needs only a few partitions, but the row that a scan looks for can be in any.
    pub async fn inspect_for_trial(
        &self,
        core: &Core,
        policy: &Arc<Policy>,
        trial: &Trial,
    ) -> Result<Inspection, FollowError> {
        let reach = if matches!(trial, Trial::Scan(_)) { Reach::Scope(PartitionScope::All) } else { Reach::Sample };
        let inspection = self.inspect_sources(core, policy, reach, Known::Opaque(&[])).await?;
        self.with_targets(core, policy, inspection, true).await
    }

    /// Inspects its tables as one source. Each known table stays with the engine that has read it, and in a merge keeps its
    /// columns if it has neither files nor a description.
    pub async fn inspect_sources(
        &self,
        core: &Core,
        policy: &Arc<Policy>,
        reach: Reach,
        start: Known<'_>,
    ) -> Result<Inspection, FollowError> {
        let reach = &reach;
        let blobs = self.inferred.clone().unwrap_or_default();
        let mut surveys = Vec::new();
        for blob in blobs {
            let result: BatchResult = core.document("a batch's result", blob).await?;
            surveys.extend(result.inference.map(|survey| *survey));
        }
        let surveys = &surveys;
        let inspect = |dataset: TableName, disputed: Vec<String>| async move {
            let scope = match reach {
                Reach::Scope(scope) | Reach::FewFiles(scope) => scope.clone(),
                Reach::Sample => few_partitions(core, policy, &dataset).await,
            };
            let name = original_name(&dataset);
            let known = start.tables().iter().find(|table| table.dataset == dataset || table.dataset == name);
            let mut reading = policy.spec.reading_of(&name);
            reading.rules.is_merged = !self.merged.is_empty();
            reading.rules.disputed = disputed;
            reading.observation.clone_from(&self.observation);
            if let Some(table) = known {
                reading.spark = table.reading.spark;
            }
            if let Known::Published(rules, _) = start {
                reading.rules.is_published = known.is_some();
                // A table that joins a merge is read like the others.
                let published = known.unwrap_or(&rules.sources()[0]);
                policy.spec.source.keep_reading(&name, &published.reading, &mut reading);
            }
            reading.known = match (start, known) {
                (Known::Published(rules, purpose), Some(table)) => {
                    KnownColumns::published(table, &rules.readings, &reading, purpose).map(Box::new)
                }
                (Known::Compared(columns), _) => Some(Box::new(columns.clone())),
                _ => None,
            };
            match reach {
                Reach::Scope(_) => reading.scan = self.text_scan(core, policy, &dataset, surveys).map(Box::new),
                Reach::FewFiles(_) => reading.sampled_files = Some(FEW_FILES),
                Reach::Sample => {}
            }
            let request = InspectRequest {
                connection: policy.spec.source.connection.clone(),
                reading,
                dataset,
                target_connection: policy.spec.target.connection.clone(),
                target: self.target.clone(),
                scope,
                known_target: start.target(),
            };
            let mut found = core.inspect_for(&policy.metadata.owner, request).await?;
            if found.deferred.is_some() && found.problems.is_empty() {
                return Err(FollowError::Deferred(Box::new(found)));
            }
            if !self.merged.is_empty() {
                found.remove_labels();
            }
            if let Some(table) = known {
                found.problems.extend(policy.spec.lack_of_spark(table));
                for problem in
                    found.problems.iter_mut().filter(|problem| problem.kind() == Some(ProblemKind::SparkCouldRead))
                {
                    problem.next.push_str(". Spark takes over a published table only after its rollback and retry");
                }
            }
            let is_blank = !self.merged.is_empty() && found.files.is_empty() && found.columns.is_empty();
            Ok(match known {
                Some(table) if is_blank && !table.format.is_opaque() => {
                    Inspection { inputs: found.inputs, ..Inspection::of_source(table, found.target) }
                }
                _ => found,
            })
        };
        let earlier = match (start, reach) {
            (Known::Published(rules, purpose), Reach::Scope(scope)) => {
                EarlierColumns::published(rules, purpose, Some(scope))
            }
            (Known::Published(rules, purpose), _) => EarlierColumns::published(rules, purpose, None),
            (Known::Compared(columns), _) => EarlierColumns::compared(columns),
            (Known::Opaque(_), _) => EarlierColumns::default(),
        };
        let policy = policy.clone();
        let first = inspect(self.dataset.clone(), Vec::new()).await?;
        let Some((_, others)) = self.merged.split_first() else {
            return Ok(core.compute(move || uses::settle_table(&policy, first, &earlier)).await?);
        };
        let others = stream::iter(others.to_vec()).map(|table| inspect(table, Vec::new())).buffered(MERGED_AT_ONCE);
        let mut tables = vec![first];
        tables.extend(others.try_collect::<Vec<_>>().await?);
        let disputed = uses::disputed(&tables);
        for table in tables.iter_mut().filter(|table| uses::may_lack_values(table, &disputed)) {
            *table = inspect(table.dataset.clone(), disputed.clone()).await?;
        }
        Ok(core.compute(move || merge::unite(&policy, tables, &earlier)).await?)
    }

    /// Completes an inspection of its tables for a first plan.
    pub(crate) async fn with_targets(
        &self,
        core: &Core,
        policy: &Policy,
        mut inspection: Inspection,
        is_preview: bool,
    ) -> Result<Inspection, FollowError> {
        if !self.keeps_labels(policy) {
            inspection.remove_labels();
        }
        if policy.spec.strategy == Strategy::Compare {
            // Its rules are planned as for a copy, and nothing is written under either name.
            inspection.target.occupied_by = None;
            inspection.inputs.rejects = policy.spec.rejects.as_ref().map(|_| inspection.target.clone());
            return Ok(inspection);
        }
        // The ledger knows a tombstone by its location, also if its metadata has been deleted with the withdrawn table's folder.
        let connection = &policy.spec.target.connection;
        let is_tombstone =
            |at: &mut String| core.ledger.read(|state| state.tombstone_at(connection, &self.target, at).is_some());
        inspection.target.occupied_by.take_if(is_tombstone);
        self.place(policy, &mut inspection.target);
        inspection.inputs.rejects = self.rejects_state(core, policy, is_preview).await?;
        if !is_preview {
            for state in inspection.inputs.rejects.iter_mut().chain([&mut inspection.target]) {
                take_free_folder(core, state).await?;
            }
        }
        let Some(mode) = policy.spec.target.change_mode().filter(|_| inspection.target.occupied_by.is_some()) else {
            inspection.target.occupied_by.take_if(|_| is_preview);
            return Ok(inspection);
        };
        let request = ExistingRequest {
            connection: connection.clone(),
            name: self.target.clone(),
            migration: self.id,
            lists_files: !is_preview,
        };
        for _ in 0..TARGET_READS {
            let Some(table) = core.act(|plane| plane.existing_table(request.clone())).await? else { break };
            if table.head.is_misreported {
                return Err(Failure::permanent(Misreported::Existing.problem(&self.target)).into());
            }
            if mode == ChangeMode::Upsert && !is_preview {
                let Some(rows) = inspect_rivals(core, connection, &self.target, &table).await? else { continue };
                inspection.inputs.existing_rows = rows;
            }
            inspection.inputs.existing = Some(Box::new(table));
            return Ok(inspection);
        }
        Err(moving_target(&self.target).into())
    }

    /// Gives a new table that will take its source's name a folder outside of the staging database.
    fn place(&self, policy: &Policy, target: &mut TargetState) {
        if policy.spec.renames()
            && target.occupied_by.is_none()
            && let Some(location) = staging::final_location(&target.location, &self.target, &self.dataset)
        {
            target.location = location;
        }
    }

    /// The state of the name of the policy's table of rejects. One that an earlier run has left does not occupy it.
    pub async fn rejects_state(
        &self,
        core: &Core,
        policy: &Policy,
        is_preview: bool,
    ) -> Result<Option<TargetState>, Failure> {
        let Some(name) = policy.spec.rejects.as_ref().map(|rejects| rejects.name_for(&self.target)) else {
            return Ok(None);
        };
        let connection = &policy.spec.target.connection;
        skein_planner::check_target_name(&self.dataset, &name)
            .and_then(|()| core.check_table(&policy.metadata.owner, connection, &name))
            .map_err(Failure::permanent)?;
        let mut state = core.act(|plane| plane.target_state(connection.clone(), name.clone())).await?;
        if state.occupied_by.is_some() {
            let table = core.act(|plane| plane.load(connection.clone(), name)).await?;
            state
                .occupied_by
                .take_if(|_| is_preview || table.is_none_or(|table| table.uuid == PlannedRejects::uuid(self.id)));
        }
        Ok(Some(state))
    }
}

/// The first, the middle and the last partition of a table. If it cannot be listed, its inspection says why.
async fn few_partitions(core: &Core, policy: &Policy, dataset: &TableName) -> PartitionScope {
    let request =
        ListRequest::all(policy.spec.source.connection.clone(), dataset.clone(), policy.spec.reading_of(dataset));
    let Ok(listing) = crate::published::listing::list(core, &policy.metadata.owner, request).await else {
        return PartitionScope::All;
    };
    let all: Vec<_> = listing.partitions().into_keys().collect();
    match all.len() {
        ..=3 => PartitionScope::All,
        count => PartitionScope::Only(BTreeSet::from([0, count / 2, count - 1].map(|position| all[position].clone()))),
    }
}

/// The failure to read a target that others keep changing.
pub fn moving_target(name: &TableName) -> Failure {
    let next = "nothing: it is retried; pause its writers if it persists";
    Failure::transient(Problem::new(
        Code::TargetModified,
        format!("target {name}"),
        "it changed while it was read",
        next,
    ))
}

/// Inspects the files of an upsert's target, unless the planner will refuse that table. `None` if it has lost one since.
pub async fn inspect_rivals(
    core: &Core,
    connection: &ConnectionName,
    name: &TableName,
    table: &ExistingTable,
) -> Result<Option<Option<Box<Inspection>>>, Failure> {
    if table.layout.is_err() || !table.deletes.is_empty() {
        return Ok(Some(None));
    }
    Ok(inspect_files(core, connection, name, &table.files, PartitionScope::Files)
        .await?
        .map(|rows| Some(Box::new(rows))))
}

/// Inspects data files of a target as a source; `None` if it has lost one. The caller has checked that the team may write it.
pub async fn inspect_files(
    core: &Core,
    connection: &ConnectionName,
    name: &TableName,
    files: &[TargetFile],
    scope: fn(BTreeSet<String>) -> PartitionScope,
) -> Result<Option<Inspection>, Failure> {
    let file_name = |path: &str| path.rsplit('/').next().unwrap_or(path).to_owned();
    let request = InspectRequest {
        connection: connection.clone(),
        dataset: name.clone(),
        target_connection: connection.clone(),
        target: name.clone(),
        scope: scope(files.iter().map(|file| file_name(&file.location)).collect()),
        reading: Default::default(),
        known_target: None,
    };
    let mut rows = core.act(|plane| plane.inspect(request)).await?;
    rows.remove_labels();
    let found: BTreeSet<_> = rows.files.iter().map(|file| (file_name(&file.path), file.bytes)).collect();
    let has_all = files.iter().all(|file| found.contains(&(file_name(&file.location), file.bytes)));
    Ok((has_all || !rows.problems.is_empty()).then_some(rows))
}

/// Working memory of a policy's batches on this node.
pub(crate) fn memory_bytes(core: &Core, policy: &Policy) -> u64 {
    policy.spec.run.memory.map_or(u64::MAX, |memory| memory.bytes()).min(core.config.batch_memory_bytes)
}

/// Moves a new table to a folder beside its usual one if that has another Iceberg table, such as one that was renamed. In a shared
/// folder, the removal of one table's orphan files deletes the other's rows.
async fn take_free_folder(core: &Core, state: &mut TargetState) -> Result<(), Failure> {
    if state.occupied_by.is_some() || is_placed(&state.location) {
        return Ok(());
    }
    let usual = state.location.clone();
    let mut number = 0_u32;
    while core.act(|plane| plane.folder_contents(state.location.clone())).await? == FolderContents::Table {
        number += 1;
        state.location = format!("{usual}{BESIDE}{number}");
    }
    Ok(())
}

/// The refusal of a new table whose folder has the files of another table. That table's readers would meet Iceberg's files, and the
/// removal of the new table's orphan files would delete its rows.
pub async fn occupied_folder(core: &Core, plan: &Plan) -> Result<Option<Problem>, Failure> {
    for table in plan.own_tables().filter(|table| !is_placed(&table.location)) {
        let contents = core.act(|plane| plane.folder_contents(table.location.clone())).await?;
        if let FolderContents::Foreign(example) = contents {
            let why = format!("its folder {} has other data, such as {example}", table.location);
            let next = "give the table another name, choose another warehouse, or move that data away";
            let problem = Problem::new(Code::LocationForbidden, format!("target {}", table.name), why, next);
            return Ok(Some(problem.of(&plan.source.dataset)));
        }
    }
    Ok(None)
}

/// Runs the trials of a plan, asks its catalog what it can do, and DataHub about its columns.
/// `deletes` are the delete files of an existing target.
pub(crate) async fn tried(
    core: &Core,
    policy: Arc<Policy>,
    planned: Planned,
    deletes: Vec<(Option<String>, String)>,
) -> Result<Planned, FollowError> {
    let Planned::Ready(plan) = planned else { return Ok(planned) };
    let mut problem = Box::pin(refusal_to_write(core, &plan, WriteStep::Plan(&policy))).await?;
    if problem.is_none() {
        problem = Box::pin(super::masks::missing_in_load(core, &policy, &plan)).await?;
    }
    if problem.is_none() {
        problem = occupied_folder(core, &plan).await?;
    }
    if let Some(problem) = problem {
        return Ok(Planned::Refused(super::masks::refusal_of(&plan, problem)));
    }
    let found = core.act(|plane| plane.abilities(abilities_request(&plan))).await?;
    let planned = abilities::admit(&policy, plan, &found);
    let Planned::Ready(mut plan) = planned else { return Ok(planned) };
    if let Some(hub) = crate::data_catalogs::datahub::Hub::of(core) {
        let notes = hub.notes(&plan).await;
        plan.notes.extend(notes);
    }
    let restricted = core.restricted(&policy, &plan).await?;
    let may_count = restricted.refusal.is_none();
    if core.config.packs_files && plan.strategy.spark.is_none() && may_count {
        plan = with_prediction(core, &policy, plan).await?;
    }
    let mut trials = trial::trials(&policy, &plan);
    // The number of rows that fail a rule, or that match a key of the target, can confirm a guess of a hidden value.
    trials.retain(|trial| match trial {
        Trial::Sample { .. } => may_count,
        Trial::Touched => may_count && restricted.withheld.target.is_empty() || !deletes.is_empty(),
        _ => true,
    });
    if trials.is_empty() && policy.spec.examples.is_empty() {
        return Ok(Planned::Ready(plan));
    }
    let shared = Arc::new((*plan).clone());
    let mut answers = Vec::new();
    for trial in trials {
        match core.act(|plane| plane.try_plan(shared.clone(), trial.clone(), memory_bytes(core, &policy))).await {
            Err(failure) if failure.class != Class::Permanent => return Err(failure.into()),
            Err(failure) if failure.code() == Code::SourceChanged => {
                return Err(Failure::transient(failure.problem).into());
            }
            answer => answers.push((trial, answer)),
        }
    }
    Ok(core.compute(move || trial::conclude(&policy, plan, answers, &deletes)).await?)
}

/// The plan with the notes on its data files.
async fn with_prediction(core: &Core, policy: &Policy, plan: Box<Plan>) -> Result<Box<Plan>, Failure> {
    let plan = Arc::new(*plan);
    let partitions = match prediction::known_partitions(&plan) {
        Some(partitions) => Ok(partitions),
        None => {
            let sampled = core.act(|plane| plane.try_plan(plan.clone(), Trial::Partitions, memory_bytes(core, policy)));
            sampled.await.map(|result| result.partitions)
        }
    };
    let notes = match partitions {
        Ok(partitions) => prediction::notes(&plan, partitions),
        Err(failure) if failure.class != Class::Permanent => return Err(failure),
        // The batch that meets it reports it in full.
        Err(failure) => [WorkNote::FilesNotPredicted { code: failure.code().to_string() }].into_iter().collect(),
    };
    let mut plan = Box::new(Arc::unwrap_or_clone(plan));
    plan.notes.extend(notes);
    Ok(plan)
}
