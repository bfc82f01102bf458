//! Begins the plan of a round: reads the outputs, and takes the accepted changes of others into the planner's index.

use std::collections::BTreeSet;

use skein_decisions::machine::misreported::Misreported;
use skein_decisions::ownership::others::problems::{table_dropped, target_modified};
use skein_decisions::round::{RoundPlanner, Settled};
use skein_decisions::verify::{self, Verification};
use skein_ledger::Migration;
use skein_ledger::tasks::Depth;
use skein_model::data_plane::{Failure, Survey};
use skein_model::round::{GroupChange, Output};

use skein_model::problem::Problem;
use skein_node_runtime::published::Published;
use skein_node_runtime::published::others::{Judgement, RejectsTable};
use skein_node_runtime::published::pages::with_sections;

use crate::work::error::WorkError;
use crate::work::{Worker, defect};

/// The changes of others. The surveys have only those that were not accepted.
pub(in crate::work) struct Others {
    pub(in crate::work) target: Judgement,
    pub(in crate::work) rejects: RejectsTable,
}

impl Others {
    /// The problem of an output whose rows the readers of its catalog do not see.
    pub(in crate::work) fn misreported(&self, planner: &RoundPlanner) -> Option<Problem> {
        let rules = &planner.index.rules;
        if planner.base.is_misreported {
            return Some(Misreported::Published.problem(&rules.target.name));
        }
        if self.rejects.head()?.is_misreported {
            return Some(Misreported::Published.problem(&rules.table(Output::Rejects)?.name));
        }
        None
    }

    /// The problem of a misreported output, or of changes that were not accepted.
    pub(in crate::work) fn problem(&self, planner: &RoundPlanner) -> Option<Problem> {
        if let Some(problem) = self.misreported(planner) {
            return Some(problem);
        }
        let rules = &planner.index.rules;
        let of_target = self.target.accepted.problem(&rules.target.name);
        of_target.or_else(|| Some(target_modified(&rules.table(Output::Rejects)?.name, self.rejects.refusal()?)))
    }
}

pub(crate) enum RoundStart {
    Ready(Box<RoundPlanner>),
    /// The table was dropped, or another one has its name.
    TableGone(Problem),
}

impl Worker {
    /// The planner of the open round.
    pub(in crate::work) async fn planner(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<RoundStart, WorkError> {
        let core = &self.core;
        let (policy, generation) = self.policy_to_plan()?;
        let open = migration.following.as_deref().zip(migration.round());
        let (following, round) = open.ok_or_else(|| defect("it has no round"))?;
        let index = published.outlined_index(core).await?;
        let (base, existing) = self.read_target(&index.rules, published).await?;
        let base = match base {
            Some(base) if base.uuid == published.uuid => base,
            Some(other) => {
                let why = format!("another table has its name, with metadata {}", other.metadata_location);
                return Ok(RoundStart::TableGone(target_modified(&published.name, &why)));
            }
            None => return Ok(RoundStart::TableGone(table_dropped(&published.name))),
        };
        self.run_cells.note_folders(&index.rules.target.name, base.folders.as_ref());
        let settled = match round.settled {
            Some(blob) => {
                Some(core.document::<Settled>("the settled partitions", blob).await?.partitions.into_iter().collect())
            }
            None => None,
        };
        let is_sync = settled.is_none() && !round.is_task;
        let awaits_settling = is_sync && following.syncs_only_settled() && policy.spec.follow.is_some();
        let mut planner = RoundPlanner {
            policy,
            generation,
            number: following.rounds + 1,
            index,
            regrouped: GroupChange::default(),
            is_always_recorded: !published.is_as_recorded(&base),
            base,
            existing,
            last_rejects_field: 0,
            settled,
            awaits_settling,
            is_late: self.context.kind.copies_late(),
            behind: following.lag.behind,
            broken: BTreeSet::new(),
            now: core.now(),
        };
        // Tasks are about the whole table, and commits of others may have changed any file.
        let mut wanted = planner.index.all_sections();
        if migration.open_task().is_none() && published.is_as_recorded(&planner.base) {
            wanted = planner.sections_to_begin();
            if let Some(occasion) = self.occasion(migration) {
                wanted = wanted.and(planner.index.sections_to_compact(&planner.policy, occasion));
            }
        }
        planner.index = with_sections(core, planner.index, |_| wanted).await?;
        Ok(RoundStart::Ready(Box::new(planner)))
    }

    /// Judges both outputs. A verification, which has a `depth`, does not trust a table for having its recorded version.
    pub(in crate::work) async fn accept_others(
        &self,
        published: &Published,
        planner: &mut RoundPlanner,
        depth: Option<Depth>,
    ) -> Result<Others, Failure> {
        let checks_files = depth == Some(Depth::Quick);
        let mut target = Judgement::default();
        if depth.is_some() || !published.is_as_recorded(&planner.base) {
            target = published.judge_target(&self.core, &planner.index, &planner.base, checks_files).await?;
        }
        let mut rejects = published.judge_rejects(&self.core, &planner.index, checks_files).await?;
        planner.accept(std::mem::take(&mut target.accepted.change), Output::Target, &mut target.survey);
        match &mut rejects {
            RejectsTable::Judged(head, judged) => {
                let Judgement { survey, accepted } = &mut **judged;
                planner.last_rejects_field = head.last_field_id;
                planner.is_always_recorded |= !accepted.change.removed.is_empty();
                planner.accept(std::mem::take(&mut accepted.change), Output::Rejects, survey);
            }
            RejectsTable::Ahead(head) => {
                (planner.last_rejects_field, planner.is_always_recorded) = (head.last_field_id, true)
            }
            RejectsTable::Unplanned | RejectsTable::Dropped | RejectsTable::Replaced => {}
        }
        Ok(Others { target, rejects })
    }

    /// Marks the groups that the last verification suspects, or says why no round can repair the table.
    pub(in crate::work) async fn mark_broken(
        &self,
        migration: &Migration,
        planner: &mut RoundPlanner,
        others: Others,
    ) -> Result<Option<String>, WorkError> {
        let verified = migration.verified().ok_or_else(|| defect("it is repaired without a verification"))?;
        let Verification { suspects, .. } = self.core.document("the last verification", verified.document).await?;
        let again = || Ok(Some("the table has changed again since it was verified".to_owned()));
        let Judgement { survey, accepted } = others.target;
        // Others commit to an open table at any time, and `against_repair` guards their rows there.
        if accepted.refusal.is_some() && suspects.version != planner.base.version && !accepted.is_open {
            return again();
        }
        let rejects = match others.rejects {
            RejectsTable::Judged(head, judged)
                if judged.accepted.refusal.is_some() && suspects.rejects_version != Some(head.version) =>
            {
                return again();
            }
            RejectsTable::Judged(_, judged) => judged.survey,
            RejectsTable::Replaced => return Ok(Some("another table has the name of the table of rejects".to_owned())),
            RejectsTable::Dropped => {
                let missing = planner.index.files(Output::Rejects).map(|file| file.location.clone()).collect();
                Survey { missing, ..Survey::default() }
            }
            RejectsTable::Unplanned | RejectsTable::Ahead(_) => Survey::default(),
        };
        for (output, survey) in [(Output::Target, &survey), (Output::Rejects, &rejects)] {
            let change = verify::repair(&planner.index, output, survey, &suspects, self.context.fence.run);
            planner.broken.extend(change.added.iter().map(|group| group.id));
            planner.regroup(change);
        }
        planner.is_always_recorded |= planner.index.rules.rejects.is_some();
        Ok(survey.objection.or(accepted.against_repair).or(rejects.objection))
    }
}
