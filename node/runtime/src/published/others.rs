//! Gathers the facts from which `skein_decisions::ownership::{others, loads}` judge the commits of other writers.

use futures::future::join_all;
use skein_decisions::index::TableIndex;
use skein_decisions::ownership::loads;
use skein_decisions::ownership::loads::LoadedRows;
use skein_decisions::ownership::others::{Accepted, Changes, JudgedTable, RowSearch, is_round_ahead};
use skein_model::connection::Connection;
use skein_model::data_plane::{Class, Failure, FileReadings, FindRowsRequest, Survey};
use skein_model::ids::MigrationId;
use skein_model::plan::Plan;
use skein_model::plan::rejects::PlannedRejects;
use skein_model::problem::Problem;
use skein_model::round::{Output, Ownership, TargetHead};
use skein_policy::Policy;

use super::listing::MERGED_AT_ONCE;
use super::{FollowError, Published, read_files};
use crate::core::Core;

/// How an output differs from the index, and the verdict on that.
#[derive(Debug, Default)]
pub struct Judgement {
    /// The differences.
    pub survey: Survey,
    /// The changes of other writers that the index may take in.
    pub accepted: Accepted,
}

/// The state of a migration's table of rejects.
#[derive(Debug)]
pub enum RejectsTable {
    /// The migration has none.
    Unplanned,
    /// The catalog no longer has it.
    Dropped,
    /// Another table has its name.
    Replaced,
    /// It has the commit of a round that was given up. The next round takes that out.
    Ahead(TargetHead),
    /// It exists in this state, and was compared with the index.
    Judged(TargetHead, Box<Judgement>),
}

impl RejectsTable {
    /// Why it pauses the migration, if it does.
    pub fn refusal(&self) -> Option<&str> {
        match self {
            Self::Unplanned | Self::Ahead(_) => None,
            Self::Dropped => Some("it was dropped"),
            Self::Replaced => Some("another table has its name"),
            Self::Judged(_, judgement) => judgement.accepted.refusal.as_deref(),
        }
    }

    /// Its state, if it exists.
    pub fn head(&self) -> Option<&TargetHead> {
        if let Self::Ahead(head) | Self::Judged(head, _) = self { Some(head) } else { None }
    }
}

impl Published {
    /// The other migrations that change the target. Only the table knows those of other ledgers.
    fn guests(&self, core: &Core, head: &TargetHead) -> Vec<MigrationId> {
        core.ledger.read(|state| {
            let mut guests = state.migration(self.migration).map(|own| state.guests_of(own)).unwrap_or_default();
            guests.extend(loads::guests(&head.ownership, &[]).into_iter().filter(|id| state.migration(*id).is_none()));
            guests
        })
    }

    /// Compares the target at `head` with its index.
    pub async fn survey(&self, core: &Core, index: &TableIndex, head: &TargetHead) -> Result<Survey, Failure> {
        survey(core, JudgedTable { index, output: Output::Target, guests: &self.guests(core, head) }, head, false).await
    }

    /// Judges the target at `head`.
    pub async fn judge_target(
        &self,
        core: &Core,
        index: &TableIndex,
        head: &TargetHead,
        checks_files: bool,
    ) -> Result<Judgement, Failure> {
        let table = JudgedTable { index, output: Output::Target, guests: &self.guests(core, head) };
        let mut survey = survey(core, table, head, checks_files).await?;
        if survey.objection.is_none() {
            survey.objection =
                core.ledger.read(|state| loads::rival(state, &index.rules, &head.ownership, &survey.unknown));
        }
        self.judge(core, table, head, survey).await
    }

    /// The verdict on the target at `head`, which is not read if it has its recorded version.
    pub async fn changes_of_others(
        &self,
        core: &Core,
        index: &TableIndex,
        head: &TargetHead,
    ) -> Result<Accepted, Failure> {
        if head.uuid != self.uuid {
            let why = format!("another table has its name, with metadata {}", head.metadata_location);
            return Ok(Accepted { refusal: Some(why), ..Accepted::default() });
        }
        if self.is_as_recorded(head) {
            return Ok(Accepted::default());
        }
        Ok(self.judge_target(core, index, head, false).await?.accepted)
    }

    /// Reads and judges the table of rejects.
    pub async fn judge_rejects(
        &self,
        core: &Core,
        index: &TableIndex,
        checks_files: bool,
    ) -> Result<RejectsTable, Failure> {
        let Some(planned) = index.rules.table(Output::Rejects) else { return Ok(RejectsTable::Unplanned) };
        match core
            .act(|plane| plane.load(planned.connection.clone(), planned.name.clone()))
            .await?
            .filter(|found| !found.tombstone)
        {
            Some(found) if found.uuid != PlannedRejects::uuid(self.migration) => return Ok(RejectsTable::Replaced),
            Some(_) => {}
            None => return Ok(RejectsTable::Dropped),
        }
        let Some(head) = core.act(|plane| plane.target_head(planned.connection.clone(), planned.name.clone())).await?
        else {
            return Ok(RejectsTable::Dropped);
        };
        let table = JudgedTable { index, output: Output::Rejects, guests: &[] };
        let survey = survey(core, table, &head, checks_files).await?;
        if is_round_ahead(index, head.marker.as_deref(), &survey, self.rounds + 1) {
            return Ok(RejectsTable::Ahead(head));
        }
        let judgement = self.judge(core, table, &head, survey).await?;
        Ok(RejectsTable::Judged(head, Box::new(judgement)))
    }

    async fn judge(
        &self,
        core: &Core,
        table: JudgedTable<'_>,
        head: &TargetHead,
        survey: Survey,
    ) -> Result<Judgement, Failure> {
        let target = table.index.rules.table(table.output).expect("it was surveyed");
        let mut changes = Changes::of(table, &survey);
        let mut readings = read_files(core, target, head, changes.files_to_sum(), FileReadings::new()).await?;
        for RowSearch { number, wanted, candidates } in changes.searches(&readings) {
            let request = FindRowsRequest {
                target: target.clone(),
                metadata_location: head.metadata_location.clone(),
                wanted,
                candidates,
                memory_bytes: core.config.batch_memory_bytes,
            };
            changes.found(number, core.act(|plane| plane.find_rows(request)).await?);
        }
        readings.extend(read_files(core, target, head, changes.files_of_failed_searches(), readings.clone()).await?);
        let accepted = changes.conclude(&readings, self.run);
        Ok(Judgement { survey, accepted })
    }
}

async fn survey(core: &Core, table: JudgedTable<'_>, head: &TargetHead, checks_files: bool) -> Result<Survey, Failure> {
    match table.survey(&head.metadata_location, checks_files) {
        Some(request) => core.act(|plane| plane.survey(request)).await,
        None => Ok(Survey::default()),
    }
}

/// The moments at which a run asks whether it may write its table.
#[derive(Debug, Clone, Copy)]
pub enum WriteStep<'a> {
    /// The plan has just been made under this policy.
    Plan(&'a Policy),
    /// The batches have run, and have these digests.
    Commit {
        /// The state that the commit builds on, or `None` for a new table.
        head: Option<&'a TargetHead>,
        /// The digests of the rows that were read.
        rows: &'a LoadedRows,
    },
}

/// Why `plan` must not write its table: another policy protects the table, another ledger has used the plan's marker, or the
/// table would get some rows twice. First copies and rounds both ask here.
pub async fn refusal_to_write(core: &Core, plan: &Plan, step: WriteStep<'_>) -> Result<Option<Problem>, FollowError> {
    let no_rows = LoadedRows::default();
    let (proposed, head, rows) = match step {
        // A round is compared with the table's other loads only at its commit.
        WriteStep::Plan(policy) if plan.kind().is_round() => (Some(policy), None, &no_rows),
        WriteStep::Plan(policy) => (Some(policy), plan.found_head(), &no_rows),
        WriteStep::Commit { head, rows } => (None, head, rows),
    };
    let new_table = Ownership::default();
    let table = head.map_or(&new_table, |head| &head.ownership);
    let earlier = match core.ledger.read(|state| loads::admit(state, proposed, plan, table)) {
        Ok(earlier) => earlier,
        Err(problem) => return Ok(Some(problem)),
    };
    for load in earlier {
        let known = core.ledger.read(|state| {
            state
                .migration(load.id)
                .filter(|other| other.is_settled() && !state.lacks_essential_documents(other))
                .cloned()
        });
        let mut index = None;
        if let Some((other, head)) = known.zip(head)
            && load.may_share_location(plan)
        {
            let Some(mut published) = Published::of(&other) else { continue };
            index = Some(published.index_with_open_round(core, &other, head).await?);
        }
        if let Err(problem) = load.check(plan, index.as_ref(), rows) {
            return Ok(Some(problem));
        }
    }
    match step {
        WriteStep::Plan(_) => Ok(repeated_source(core, plan).await?),
        WriteStep::Commit { .. } => Ok(loads::check_repeats(plan, rows, table).err()),
    }
}

/// The problem of a merge of Iceberg tables that may have the same rows.
async fn repeated_source(core: &Core, plan: &Plan) -> Result<Option<Problem>, Failure> {
    let is_iceberg = matches!(core.config.connections.get(&plan.source.connection), Some(Connection::Iceberg(_)));
    if !is_iceberg {
        return Ok(None);
    }
    let mut origins = loads::MergedOrigins::of(plan);
    for part in plan.sources_to_compare().chunks(MERGED_AT_ONCE) {
        let mut heads = Vec::new();
        for source in part {
            heads.push(core.act(|plane| plane.target_head(plan.source.connection.clone(), source.dataset.clone())));
        }
        for (source, head) in part.iter().zip(join_all(heads).await) {
            let head = match head {
                Ok(Some(head)) => head,
                Ok(None) => continue,
                // The plan has just read this table. Only old forms of metadata have no head, and Skein loads into none of those.
                Err(failure) if failure.class == Class::Permanent => continue,
                Err(failure) => return Err(failure),
            };
            origins.add_loads(&source.dataset, &head.ownership);
        }
    }
    Ok(origins.check().err())
}
