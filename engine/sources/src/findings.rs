//! Collects what an inspection finds, without repeating itself a thousand times.
//!
//! In: problems and notes as they are found. Out: bounded lists. Holds: [`Findings`].

use std::collections::{BTreeMap, BTreeSet};

use skein_engine_storage::progress::ReadProgress;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::note::{Note, Notes, SourceNote};
use skein_model::omission::{Omission, OmissionKind, Omissions};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{Notations, ReadOptions, SourceFacts};
use skein_model::types::is_same_name;

use super::location;

/// Most problems of one code that are listed: a broken table of 10,000 files should still have a readable plan.
const MAX_OF_ONE_CODE: usize = 20;

/// The problems of an inspection; a failure if something could not be looked at for the moment: what was seen is not all that
/// there is.
pub(super) fn whole(mut problems: Vec<Problem>) -> Result<Vec<Problem>, Failure> {
    match problems.iter().position(|problem| problem.code == Code::Io) {
        Some(passing) => Err(location::failure(problems.swap_remove(passing))),
        None => Ok(problems),
    }
}

/// The failure of a plan whose table has changed since.
pub(super) fn changed(dataset: &TableName, why: &str) -> Failure {
    let what = "The table is not what was planned";
    Failure::permanent(Problem::new(Code::SourceChanged, what, why, "Plan again, and approve the new plan").of(dataset))
}

/// Whether `path` is the column `outer`, or a field of it, in any case.
pub(crate) fn is_within(path: &str, outer: &str) -> bool {
    path.to_lowercase().strip_prefix(&outer.to_lowercase()).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Problems and notes of one dataset.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    dataset: TableName,
    problems: Vec<Problem>,
    seen: BTreeMap<Code, usize>,
    notes: Notes,
    /// The sentences of the notes.
    noted: BTreeSet<String>,
    omissions: Omissions,
    notations: Notations,
    pub(crate) facts: SourceFacts,
    /// Archived objects, which share one problem.
    archived: usize,
    progress: ReadProgress,
    /// Present if the table is read without guesses: the columns that its policy drops, about which nobody is asked.
    unasked_columns: Option<Vec<String>>,
}

impl Findings {
    /// Appends `advice` to the first problem that has one of these codes.
    pub(crate) fn add_advice(&mut self, codes: &[Code], advice: &str) {
        if let Some(problem) = self.problems.iter_mut().find(|problem| codes.contains(&problem.code)) {
            problem.next = format!("{}. {advice}", problem.next);
        }
    }

    /// Puts `reason` before the reasons of the problems with this code.
    pub(crate) fn add_reason(&mut self, code: Code, reason: &str) {
        for problem in self.problems.iter_mut().filter(|problem| problem.code == code) {
            problem.why = format!("{reason}, and {}", problem.why);
        }
    }

    /// Nothing found yet of `dataset`.
    pub(super) fn new(dataset: &TableName) -> Self {
        Self { dataset: dataset.clone(), ..Self::default() }
    }

    /// The same, of an inspection that tells which files it reads.
    pub(super) fn with_telling(self, progress: ReadProgress) -> Self {
        Self { progress, ..self }
    }

    /// The same for a table that is read in this way.
    pub(super) fn for_reading(self, reading: &ReadOptions) -> Self {
        Self { unasked_columns: reading.is_strict.then(|| reading.dropped.clone()), ..self }
    }

    /// Stops the table, because the timestamps of these columns depend on a time zone that nothing names. The problem is the same
    /// for all tables, so that it is shown once.
    pub(super) fn ask_for_zone(&mut self, columns: &[String]) {
        let Some(unasked) = &self.unasked_columns else { return };
        if columns.iter().any(|column| !unasked.iter().any(|name| is_same_name(name, column))) {
            self.problem(
                Code::SettingNeeded,
                "The time zone of the files' writer is not known",
                "Hive and Spark convert timestamps from their own time zone when they write them, and these files do not record that zone",
                "Name the zone of their machines with --writer-time-zone (a connection's `writerTimeZone`), such as UTC or America/New_York. \
                 If the values are instants, as Spark's are, set schema.types.timestamp to timestamptz instead: local times repeat an hour each year",
            );
        }
    }

    /// Who is told which files are read.
    pub(super) fn progress(&self) -> &ReadProgress {
        &self.progress
    }

    /// Adds a problem.
    pub(super) fn problem(
        &mut self,
        code: Code,
        what: impl Into<String>,
        why: impl Into<String>,
        next: impl Into<String>,
    ) {
        self.add(Problem::new(code, what, why, next));
    }

    /// Adds a problem that was made elsewhere.
    pub(super) fn add(&mut self, problem: Problem) {
        if problem.kind() == Some(ProblemKind::Archived) {
            self.archived += 1;
            if self.archived > 1 {
                return;
            }
        }
        let seen = self.seen.entry(problem.code).or_default();
        *seen += 1;
        if *seen <= MAX_OF_ONE_CODE {
            self.problems.push(problem.of(&self.dataset));
        }
    }

    /// Adds a note, once.
    pub(super) fn note(&mut self, note: impl Into<Note>) {
        let note = note.into();
        if self.noted.insert(note.to_string()) {
            self.notes.push(note);
        }
    }

    /// Adds a note that people must not miss, once, before all others.
    pub(super) fn first_note(&mut self, note: impl Into<Note>) {
        let note = note.into();
        if self.noted.insert(note.to_string()) {
            self.notes.push_front(note);
        }
    }

    /// Adds something that the target will lack. The entry also becomes a note, so the caller writes none.
    pub(super) fn omit(&mut self, omission: Omission) {
        // An unread column's own entry says all about it.
        if !omission.column.as_deref().is_some_and(|column| self.is_unread(column)) {
            self.omissions.add(omission);
        }
    }

    /// The dropped columns and fields that cannot be read, as far as they are found.
    pub(super) fn unread(&self) -> Vec<String> {
        let entries = self.omissions.entries().iter().filter(|entry| entry.kind == OmissionKind::UnreadColumn);
        entries.filter_map(|entry| entry.column.clone()).collect()
    }

    pub(super) fn is_unread(&self, column: &str) -> bool {
        self.unread().iter().any(|name| is_same_name(name, column))
    }

    /// What the target will lack, as far as it is found.
    pub(super) fn omissions(&self) -> &Omissions {
        &self.omissions
    }

    /// Records a way in which files write the values of a column. A check that compares files with each other must record what it
    /// compares here, unless the column's type shows it: a round repeats such checks on all files only if it finds a new notation.
    pub(super) fn notation(&mut self, column: &str, notation: &str) {
        self.notations.entry(column.to_lowercase()).or_default().insert(notation.to_owned());
    }

    /// Records that the integers of a column count in a unit. The planner refuses a mix.
    pub(crate) fn unit(&mut self, column: &str, unit: &str, file: &str) {
        self.notation(column, unit);
        let units = &mut self.facts.entry(column.to_lowercase()).or_default().units;
        units.entry(unit.to_owned()).or_insert_with(|| file.to_owned());
    }

    pub(super) fn notations(&self) -> &Notations {
        &self.notations
    }

    /// How many problems are listed so far.
    pub(super) fn count(&self) -> usize {
        self.problems.len()
    }

    /// Says of all problems after the first `known` ones where they were found.
    pub(super) fn name_place(&mut self, known: usize, place: &str) {
        for problem in &mut self.problems[known..] {
            problem.why = format!("in {place}: {}", problem.why);
        }
    }

    /// Whether anything prevents a migration so far.
    pub(super) fn prevented(&self) -> bool {
        !self.problems.is_empty()
    }

    /// The lists.
    pub(super) fn finish(mut self) -> (Vec<Problem>, Notes) {
        if let Some(first) = self.problems.iter_mut().find(|problem| problem.kind() == Some(ProblemKind::Archived)) {
            first.why = format!("{} (archived objects that planning had to read: {})", first.why, self.archived);
            first.next = location::RESTORE.to_owned();
        }
        for (code, seen) in self.seen {
            if seen > MAX_OF_ONE_CODE {
                self.notes.push(SourceNote::UnlistedProblems { count: seen - MAX_OF_ONE_CODE, code: code.to_string() });
            }
        }
        self.notes.extend(self.omissions.entries().iter().cloned());
        (self.problems, self.notes)
    }

    /// Fails with the first problem, if there is one.
    pub(super) fn into_result(self) -> Result<(), Failure> {
        self.finish().0.into_iter().next().map_or(Ok(()), |problem| Err(location::failure(problem)))
    }
}

/// Refuses a table whose files have a format that is not supported.
pub(crate) fn unsupported(name: &str, why: &str, findings: &mut Findings) {
    if name == "zip" {
        let next = "Unpack the files into another folder, and copy that. Skein itself unpacks gzip, bzip2 and zstd";
        return findings.problem(Code::FormatUnsupported, format!("The table's format is {name}"), why, next);
    }
    findings.problem(
        Code::FormatUnsupported,
        format!("The table's format is {name}"),
        format!(
            "{why}; Parquet, ORC, Avro, text (LazySimpleSerDe, MultiDelimitSerDe, RegexSerDe, OpenCSVSerde) and JSON can be migrated, and so can \
             SequenceFile and RCFile whose description names the input format and one of Hive's text or binary SerDes"
        ),
        "Copy the table to Parquet in Hive first, or leave it out",
    );
}
