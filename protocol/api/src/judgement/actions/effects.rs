//! Says what an action will do to the tables for which it is asked.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::cutover::{CutoverSettings, CutoverStep};
use skein_ledger::{Migration, State};
use skein_model::shown;

use crate::api::{NextKind, Verb};
use crate::judgement::cutover_rules;
use crate::usage::UsageEvidence;

/// Questions that the confirmation of an approval quotes.
const QUOTED: usize = 5;

/// The name of one table, or the number of several.
pub(crate) fn subject(tables: &[&Migration]) -> String {
    match tables {
        [table] => table.dataset.to_string(),
        several => format!("{} tables", shown::number(several.len() as u64)),
    }
}

/// The effect of an action on tables that allow it. Tables on which it has the same effect share a sentence.
#[must_use]
pub fn effect(state: &State, action: Verb, tables: &[&Migration]) -> String {
    if tables.is_empty() {
        return "None of the chosen tables allows this now.".to_owned();
    }
    let mut sentences = Vec::from_iter(missing_rows(action, tables));
    if action == Verb::CutOver
        && let Some(own) = cutover_effect(state, tables)
    {
        return own;
    }
    let mut alike: BTreeMap<&str, Vec<&Migration>> = BTreeMap::new();
    for table in tables {
        alike.entry(effect_on(action, table)).or_default().push(table);
    }
    sentences.extend(alike.iter().map(|(sentence, tables)| sentence.replace("{}", &subject(tables))));
    if action == Verb::Approve {
        let questions =
            tables.iter().filter_map(|table| Some(format!("For {}, {}.", table.dataset, table.question()?)));
        sentences.extend(questions.clone().take(QUOTED));
        let more = questions.skip(QUOTED).count() as u64;
        if more > 0 {
            sentences
                .push(format!("{} a question too.", shown::counted_as(more, "other plan has", "other plans have")));
        }
    }
    let aborted: BTreeSet<u64> = tables.iter().filter_map(|table| aborted_cutover(state, action, table)).collect();
    sentences.extend(aborted.iter().map(|number| {
        format!("This aborts cut-over {number} for all of its tables, and their writers stay on the old ones.")
    }));
    let readers = if action == Verb::Retire { recent_readers(state, tables) } else { String::new() };
    sentences.join(" ") + &readers
}

/// `{}` stands for the tables.
fn effect_on(action: Verb, table: &Migration) -> &'static str {
    use Verb as A;
    let is_published = table.is_published();
    match action {
        A::Approve if table.compares => "With all approvals, Skein runs the comparison of {}, which changes no table.",
        A::Approve if is_published => {
            "With all approvals, Skein runs the waiting round of {}, and changes the published rows if all checks pass. It \
             asks again if the source has lost more by then."
        }
        A::Approve => "With all approvals, Skein runs the plan of {}, and the result is published if all checks pass.",
        A::Reject if is_published && table.is_proposed => {
            "This rejects the policy's pending version, and the published rows of {} stay as they are."
        }
        A::Reject if is_published => {
            "Skein pauses {}. The published rows stay, and no change is copied until you resume, which plans the round again."
        }
        A::Reject => {
            "The migration of {} ends, and nothing is published. The source is not changed, and you can migrate it again."
        }
        A::Pause => "Skein starts no more work on {} until you resume. Finished batches are kept.",
        A::Resume if table.held() > 0 => {
            "Skein continues with {}. It can copy the partitions again that a rollback holds, as they are now."
        }
        A::Resume if table.is_purge_blocked() => {
            "Skein tries again to delete the clear values of the earlier copy of {}."
        }
        A::Resume if table.is_handed_over() => "The pause of {} ends, and the probation continues.",
        A::Resume if is_published => "The pause of {} ends, and changes of the source can be copied again.",
        A::Resume => "Skein continues with {} where it stopped. Nothing is published until all checks pass.",
        A::Retry | A::Replay if is_published => {
            "Skein repeats the work that failed on {}. Readers see no change until all checks pass."
        }
        A::Retry | A::Replay => "Skein plans {} again. Nothing is published until all checks pass.",
        A::Cancel if is_published => {
            "Skein gives up the open round or task of {}. The published rows stay as they are."
        }
        A::Cancel => {
            "The migration of {} ends, and none of its rows stay in the target. The source is not changed, and you can migrate \
             it again. No later policy waits for a cancelled table; pause it to keep them waiting."
        }
        A::Rollback => table.undo().effect(),
        A::CopyLate => {
            "Skein copies the late writes of {} and checks them. No row is removed, and the rows that your jobs have written \
             since the cut-over stay."
        }
        A::Sync => {
            "Skein brings {} up to date with the source and the policy. Rows that the source no longer has are removed too."
        }
        A::Verify => "Skein compares every row of {} with the source, and changes no row.",
        A::Repair => {
            "Skein compares {} with the source, and copies the partitions again that differ. Rows that others wrote there are \
             removed."
        }
        A::CutOver => "Skein verifies {}, and copies the last changes once the writers are stopped.",
        A::Retire => {
            "Skein stops watching {} for late writes, and the cut-over can no longer be reverted. No file is deleted, but the \
             old metastore entry is dropped if its connection allows that."
        }
        A::Revert => {
            "Stop the jobs that write {} first. Once all tables are back, their writers must use the old tables again."
        }
        A::Detach => "Skein copies the files that {} shares with its source, in one snapshot.",
        A::Follow => "Polls, scheduled verifications and the policy's cut-over include {} again.",
        A::Unfollow => {
            "The published rows stay as they are. Polls, scheduled verifications and the policy's cut-over leave out {}."
        }
    }
}

/// The number of the cut-over that cannot go on after the action.
fn aborted_cutover(state: &State, action: Verb, table: &Migration) -> Option<u64> {
    let cutover = state.cutover_of(table).filter(|cutover| cutover.step < CutoverStep::HandOver)?;
    let aborts = match action {
        Verb::Rollback => true,
        Verb::Pause | Verb::Cancel | Verb::Reject => cutover.step != CutoverStep::Approval,
        _ => false,
    };
    aborts.then_some(cutover.number)
}

fn missing_rows(action: Verb, tables: &[&Migration]) -> Option<String> {
    let stays_missing = |table: &&Migration| match action {
        Verb::Retry | Verb::Replay => !table.copies_late(),
        Verb::Resume | Verb::Sync | Verb::Verify | Verb::Retire => true,
        _ => false,
    };
    let lacking = Vec::from_iter(tables.iter().copied().filter(|table| table.lacks_rows()).filter(stays_missing));
    (!lacking.is_empty())
        .then(|| format!("The late writes of {} are not copied, so their rows stay missing.", subject(&lacking)))
}

/// The effect of a step of this kind on these tables. `None` if it changes nothing, or is a cut-over of several policies.
#[must_use]
pub fn confirmation(state: &State, kind: NextKind, tables: &[&Migration]) -> Option<String> {
    match kind {
        _ if tables.is_empty() => None,
        NextKind::CutOver | NextKind::ApproveCutover => cutover_effect(state, tables),
        NextKind::ConfirmWriters => Some(format!(
            "Skein copies the last changes of {}, and cuts over once nothing has been written for {}. Keep the jobs stopped \
             until then.",
            subject(tables),
            shown::seconds(settings(state, tables)?.quiet_millis / 1_000)
        )),
        _ => Some(effect(state, kind.verb()?, tables)),
    }
}

/// `None` if the tables belong to several policies.
fn cutover_effect(state: &State, tables: &[&Migration]) -> Option<String> {
    let settings = settings(state, tables)?;
    let who = if settings.has_command { "The connection's command then stops" } else { "You then stop" };
    let names = if settings.rename { " Each new table takes the old table's name." } else { "" };
    Some(format!(
        "Skein verifies {} while the writers still run. {who} the writers, for at least {}, and Skein copies the last \
         changes.{names} A probation of {} follows.",
        subject(tables),
        shown::seconds(settings.quiet_millis / 1_000),
        shown::seconds(settings.probation_millis / 1_000)
    ))
}

/// Sentences to append, each after a blank. Empty if the imported usage shows no recent reader.
pub(crate) fn recent_readers(state: &State, tables: &[&Migration]) -> String {
    let mut read = tables.iter().filter_map(|table| {
        let readers = UsageEvidence::of_migration(state, table).named_readers()?;
        Some(format!(" The old table {} was recently read by {readers}.", table.dataset))
    });
    let first = read.next().unwrap_or_default();
    match read.count() as u64 {
        0 => first,
        more => format!("{first} The usage also shows readers of {}.", shown::counted(more, "other table")),
    }
}

/// The settings of the tables' open cut-over, or those that a new one would get.
fn settings(state: &State, tables: &[&Migration]) -> Option<CutoverSettings> {
    let table = tables.first().filter(|first| tables.iter().all(|other| other.policy == first.policy))?;
    if let Some(open) = state.cutover_of(table).filter(|cutover| !cutover.step.is_end()) {
        return Some(open.settings);
    }
    let record = state.policies().get(&table.policy)?;
    Some(CutoverSettings::of(&cutover_rules(record)?, record.approval().ok()?))
}
