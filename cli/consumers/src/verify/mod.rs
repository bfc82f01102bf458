//! Runs old code on the old tables and new code on the new ones, and compares the results.
//!
//! Only queries run on real tables. A write to one of the policy's tables runs on scratch copies, and of any other write only its
//! query runs.

mod access;
mod causes;
mod failure;
mod results;
mod steps;
mod writers;

use std::collections::{BTreeSet, HashMap, HashSet};

use anyhow::{Result, anyhow};
use itertools::Itertools;
use serde::Deserialize;
use skein_ledger::consumers::{ConsumerState, ProofLevel};
use skein_model::connection::LegacyEngine;
use skein_model::ids::TableName;

use crate::names::Tables;
pub use crate::scan::Coverage;
use crate::scan::Runnable;
use crate::sql::rules::changed_columns;
pub use crate::sql::rules::{PolicyRule, RuleEffect};
use crate::{Finding, Options, Scan};
pub(crate) use causes::control;
pub use failure::cause_of;
pub(crate) use results::compare;
pub(crate) use steps::before_cutover;
use steps::{Body, Side, Step};
use writers::Copies;

/// Rows of strings and nulls.
pub type Rows = Vec<Vec<Option<String>>>;

/// The engine's reply to a statement. `skein-node` sends it in the form of a `Result`.
#[derive(Debug, Deserialize)]
pub enum Reply<T = Rows> {
    /// It has run the statement.
    #[serde(rename = "Ok")]
    Done(T),
    /// It refuses the statement for this reason.
    #[serde(rename = "Err")]
    Refused(String),
}

impl<T> Reply<T> {
    pub(crate) fn refusal(self) -> Option<String> {
        match self {
            Self::Done(_) => None,
            Self::Refused(why) => Some(why),
        }
    }

    /// For a statement that must not be refused.
    fn required(self) -> Result<T> {
        match self {
            Self::Done(value) => Ok(value),
            Self::Refused(why) => Err(anyhow!(why)),
        }
    }
}

/// A session of the engine.
pub trait EngineSession {
    /// Runs a statement. The reply has its rows if they are wanted.
    ///
    /// # Errors
    /// When the engine cannot be reached, which says nothing of the statement.
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Reply>;
}

/// The outcome of a comparison, with its evidence.
#[derive(Debug)]
pub(crate) enum Verdict {
    SameResult(String),
    /// The results are equal, but have nothing in which they could differ.
    Empty(&'static str),
    Binds(String),
    Parses(String),
    Differs(String),
}

impl Verdict {
    pub(crate) fn is_equal(&self) -> bool {
        matches!(self, Self::SameResult(_) | Self::Empty(_))
    }

    /// The level and the evidence, which names the `causes` of a difference.
    pub(crate) fn explained(&self, causes: &BTreeSet<PolicyRule>) -> (ProofLevel, String) {
        match self {
            Self::SameResult(evidence) => (ProofLevel::SameResult, evidence.clone()),
            Self::Empty(what) => (ProofLevel::Binds, format!("{what}, which proves nothing")),
            Self::Binds(why) => (ProofLevel::Binds, why.clone()),
            Self::Parses(why) => (ProofLevel::Parses, why.clone()),
            Self::Differs(how) if causes.is_empty() => (ProofLevel::Differs, how.clone()),
            Self::Differs(how) => {
                (ProofLevel::Differs, format!("{how}, probably because the policy {}", causes.iter().join(" and ")))
            }
        }
    }
}

impl Coverage {
    fn of(old: &Scan, new: &Scan) -> Self {
        let unchanged = codes(new);
        let is_edited = |one: &&Finding| {
            one.consumer.state == ConsumerState::NeedsEdit || !one.is_done() && !unchanged.contains(&one.code())
        };
        let edits = || old.uses.iter().filter(is_edited);
        let not_run = edits().filter(|one| matches!(one.consumer.level, None | Some(ProofLevel::Parses)));
        Self { edits: edits().count(), not_run: not_run.count() }
    }
}

/// Where code is verified.
pub struct Verifier<'a> {
    /// The settings of the scans.
    pub options: &'a Options,
    /// Opens a session.
    pub connect: &'a dyn Fn() -> Result<Box<dyn EngineSession>>,
    /// The database for scratch tables, in the old catalog and in the new one. Without it no writer runs.
    pub scratch: Option<&'a str>,
    /// Whether the evidence has no counts of rows and only the class of an error, because a query can make both show the tables'
    /// values. Errors are always cut down if the policy masks a column.
    pub conceals_values: bool,
    /// Is told each file before it is verified.
    pub progress: &'a dyn Fn(&str),
}

/// The sessions of the old code and of the new.
pub(crate) struct Sessions {
    pub(crate) sides: [Box<dyn EngineSession>; 2],
    pub(crate) engine: LegacyEngine,
    conceals_counts: bool,
}

impl Sessions {
    /// Runs the settings and temporary views of a pair of steps, and returns the first failure.
    fn set_up(&mut self, steps: [&Step<'_>; 2]) -> Result<Option<String>> {
        let mut failure = None;
        for (session, step) in self.sides.iter_mut().zip(steps) {
            for statement in &step.setup {
                failure = failure.or(session.run(statement, false)?.refusal());
            }
        }
        Ok(failure)
    }
}

/// The classes of Spark's errors that may be named. A pattern would also match a value that a query has passed to `raise_error`.
const ERROR_CLASSES: [&str; 12] = [
    "[AMBIGUOUS_REFERENCE]",
    "[ARITHMETIC_OVERFLOW]",
    "[CANNOT_PARSE_TIMESTAMP]",
    "[CAST_INVALID_INPUT]",
    "[CAST_OVERFLOW]",
    "[DIVIDE_BY_ZERO]",
    "[INVALID_ARRAY_INDEX]",
    "[PARSE_SYNTAX_ERROR]",
    "[TABLE_OR_VIEW_NOT_FOUND]",
    "[UNRESOLVED_COLUMN.WITHOUT_SUGGESTION]",
    "[UNRESOLVED_COLUMN.WITH_SUGGESTION]",
    "[UNRESOLVED_ROUTINE]",
];

/// A session whose errors have no values.
struct Concealing {
    session: Box<dyn EngineSession>,
    /// Whether the errors of a query's analysis are withheld too. They can name columns and tables behind a view.
    hides_analysis: bool,
}

impl EngineSession for Concealing {
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Reply> {
        let reads_no_rows = pattern!(r"^(?:DESCRIBE|USE|DROP TABLE|CREATE TABLE) ").is_match(sql);
        let is_withheld = !reads_no_rows || self.hides_analysis && sql.starts_with("DESCRIBE QUERY ");
        Ok(match self.session.run(sql, wants_rows)? {
            Reply::Refused(error) if is_withheld => {
                let class = ERROR_CLASSES.into_iter().find(|class| error.contains(class)).unwrap_or("an error");
                Reply::Refused(format!("{class}, whose text is withheld because it may quote values"))
            }
            reply => reply,
        })
    }
}

impl Verifier<'_> {
    fn session(&self) -> Result<Box<dyn EngineSession>> {
        let session = (self.connect)()?;
        let has_masks = self.options.mapping.tables.iter().flat_map(changed_columns).next().is_some();
        let hides_analysis = self.options.readable.is_some();
        Ok(if self.conceals_values || has_masks { Box::new(Concealing { session, hides_analysis }) } else { session })
    }

    pub(crate) fn open(&self) -> Result<Sessions> {
        let mut sides = [self.session()?, self.session()?];
        for (side, database) in sides.iter_mut().flat_map(|side| Some((side, self.options.database.as_ref()?))) {
            let used = side.run(&format!("USE {}", crate::names::quoted(database)), false)?;
            used.required().map_err(|why| anyhow!("the engine does not know the database {database}: {why}"))?;
        }
        Ok(Sessions { sides, engine: self.options.engine, conceals_counts: self.conceals_values })
    }

    /// Gives a level to each use of `old` that is changed in `new`, in both scans, and settles the uses in `new` that lacked only that.
    ///
    /// # Errors
    /// When the engine cannot be reached, or a scratch table cannot be removed.
    pub fn verify(&self, old: &mut Scan, new: &mut Scan) -> Result<()> {
        let (tables, mut clean) = (Tables::of(self.options), None);
        let has = |scan: &Scan, step: &Step<'_>, is_wanted: fn(&Finding) -> bool| {
            step.findings.iter().any(|at| is_wanted(&scan.uses[*at]))
        };
        for (name, script) in std::mem::take(&mut old.scripts) {
            let Some(other) = new.scripts.get(&name).filter(|_| script.iter().any(|one| !one.findings.is_empty()))
            else {
                continue;
            };
            (self.progress)(&name);
            let (before, after) = (steps::of(&tables, &script, Side::Old), steps::of(&tables, other, Side::New));
            if before.len() != after.len() {
                let why = format!(
                    "the old file has {} queries and writes and the new one {}, so they cannot be paired",
                    before.len(),
                    after.len()
                );
                let verdict = Verdict::Parses(why);
                for step in &before {
                    if has(old, step, |one| one.consumer.state == ConsumerState::NeedsEdit) {
                        note(old, step, &verdict, &BTreeSet::new());
                    }
                }
                after.iter().for_each(|step| note(new, step, &verdict, &BTreeSet::new()));
                continue;
            }
            let mut sessions = clean.take().map_or_else(|| self.open(), Ok)?;
            let mut broken = None;
            let new_steps = &after;
            for (position, (before, after)) in before.iter().zip(new_steps).enumerate() {
                broken = broken.or(sessions.set_up([before, after])?);
                // Code that had moved already is no evidence of what it did with the old table.
                let is_old = has(old, before, |one| !one.names_new_table);
                if is_old && !has(new, after, |one| one.is_unedited()) {
                    let failure = broken.as_ref().map(|why| format!("an earlier statement of the file fails: {why}"));
                    let verdict = match failure {
                        // Without its `USE` or its temporary view, a name may mean another table than the one that was checked.
                        Some(why) if self.options.readable.is_some() => Verdict::Parses(why),
                        _ => match (self.step(&tables, &mut sessions, [before, after], None)?, failure) {
                            (Verdict::SameResult(_), Some(why)) => Verdict::Binds(why),
                            (verdict, _) => verdict,
                        },
                    };
                    let causes = match verdict {
                        Verdict::Differs(_) => self.causes(&tables, &script, &new_steps[..=position])?,
                        _ => BTreeSet::new(),
                    };
                    note(old, before, &verdict, &causes);
                    note(new, after, &verdict, &causes);
                }
            }
            let is_plain = |step: &Step<'_>| step.setup.is_empty() && !matches!(step.body, Body::Writes(..));
            clean = before.iter().chain(&after).all(is_plain).then_some(sessions);
        }
        note_removed(old, new);
        // Calls of DataFrames and sensors are no SQL. Their files were read again without a fault.
        for one in old
            .uses
            .iter_mut()
            .filter(|one| one.consumer.state == ConsumerState::NeedsEdit && one.consumer.level.is_none())
        {
            one.record(ProofLevel::Parses, "it is no query or write that the engine could compare");
        }
        // A use that had moved already, and has changed, is shown with the new code.
        let unmoved = old.uses.iter_mut().filter(|one| one.consumer.state != ConsumerState::Moved);
        note_uncompared(unmoved, new, "it is changed or removed, and was not compared with new code");
        note_uncompared(new.uses.iter_mut(), old, "it is new or changed, and was not compared with old code");
        new.uses.iter_mut().for_each(settle);
        old.coverage = Some(Coverage::of(old, new));
        Ok(())
    }

    /// The rules that cause the difference between the last of `new_steps` and its step of the old script. Empty unless they
    /// explain all of it.
    fn causes(&self, tables: &Tables<'_>, script: &[Runnable], new_steps: &[Step<'_>]) -> Result<BTreeSet<PolicyRule>> {
        let controls = steps::of(tables, script, Side::Control);
        let pairs: Vec<[&Step<'_>; 2]> = controls.iter().zip(new_steps).map(Into::into).collect();
        let Some(&[control, new]) = pairs.get(new_steps.len() - 1) else { return Ok(BTreeSet::new()) };
        let agrees = |kept_rows: Option<&str>| -> Result<bool> {
            let mut sessions = self.open()?;
            for pair in &pairs {
                if sessions.set_up(*pair)?.is_some() {
                    return Ok(false);
                }
            }
            Ok(self.step(tables, &mut sessions, [control, new], kept_rows)?.is_equal())
        };
        let mut rules = control.rules.clone();
        if !rules.is_empty() && agrees(None)? {
            return Ok(rules);
        }
        // A writer may have been edited to filter its rows as the policy does.
        if let Body::Writes(table, _) = &control.body
            && table.kept_rows.is_some()
            && agrees(table.kept_rows.as_deref())?
        {
            rules.insert(PolicyRule { table: table.old.clone(), effect: RuleEffect::LeavesOutRows });
            return Ok(rules);
        }
        Ok(BTreeSet::new())
    }

    fn step(
        &self,
        tables: &Tables<'_>,
        sessions: &mut Sessions,
        [before, after]: [&Step<'_>; 2],
        kept_rows: Option<&str>,
    ) -> Result<Verdict> {
        Ok(match (&before.body, &after.body) {
            (Body::Unknown(why), _) | (_, Body::Unknown(why)) => Verdict::Parses(why.clone()),
            (Body::Listing(old), Body::Query(new) | Body::Listing(new)) => {
                results::compare_listings(sessions, [old, new])?
            }
            (Body::Query(old), Body::Query(new)) => compare(sessions, [old, new])?,
            (Body::Writes(table, old), Body::Writes(same, new)) if table.old == same.old => match self.scratch {
                Some(scratch) if sessions.engine == LegacyEngine::Spark => {
                    match Copies::of(tables, table, scratch, kept_rows) {
                        Ok(copies) => writers::compare(self, sessions, &copies, [old, new])?,
                        Err(why) => Verdict::Parses(why),
                    }
                }
                _ => Verdict::Parses("writers run only on Spark, and on scratch tables: see --scratch".to_owned()),
            },
            _ => Verdict::Differs("the new statement does not write what the old one writes".to_owned()),
        })
    }
}

/// The fingerprints of the uses, by file, table and whether they write.
fn accesses(scan: &Scan) -> HashMap<(String, TableName, bool), Vec<String>> {
    scan.uses.iter().map(|one| (one.access(), one.fingerprint.clone())).into_group_map()
}

fn codes(scan: &Scan) -> HashSet<(&str, &str)> {
    scan.uses.iter().map(Finding::code).collect()
}

/// Gives the lowest level to each use that was not run and is gone, where its file has fewer such uses than before.
fn note_removed(old: &mut Scan, new: &Scan) {
    let before = accesses(old);
    let after = accesses(new);
    for one in old.uses.iter_mut().filter(|one| one.evidence.is_none()) {
        let access = one.access();
        let remaining = after.get(&access).map_or(&[][..], Vec::as_slice);
        if remaining.len() >= before[&access].len() || remaining.contains(&one.fingerprint) {
            continue;
        }
        one.record(ProofLevel::Parses, "it was removed, or its file was deleted or renamed, so it was not compared");
    }
}

/// Gives the lowest level to each settled use that was not run, unless the other scan has the same code.
fn note_uncompared<'a>(uses: impl Iterator<Item = &'a mut Finding>, other: &Scan, evidence: &str) {
    let known = codes(other);
    for one in uses.filter(|one| one.consumer.level.is_none() && one.consumer.has_moved()) {
        if !known.contains(&one.code()) {
            one.record(ProofLevel::Parses, evidence);
        }
    }
}

/// Lets the engine's verdict decide about a use in the new code.
fn settle(finding: &mut Finding) {
    finding.offer_rule_review();
    let consumer = &mut finding.consumer;
    if consumer.level == Some(ProofLevel::SameResult) && finding.mark_to_earn.is_some() {
        consumer.state = ConsumerState::Moved;
        consumer.note.clear();
        finding.doubts.clear();
        finding.mark = finding.mark_to_earn.take();
    }
}

fn note(scan: &mut Scan, step: &Step<'_>, verdict: &Verdict, causes: &BTreeSet<PolicyRule>) {
    let (level, evidence) = verdict.explained(causes);
    for at in &step.findings {
        scan.uses[*at].record(level, &evidence);
        scan.uses[*at].causes.clone_from(causes);
    }
}

impl Finding {
    /// Its file, and the fingerprint of its code.
    fn code(&self) -> (&str, &str) {
        (&self.consumer.file, &self.fingerprint)
    }

    pub(crate) fn access(&self) -> (String, TableName, bool) {
        (self.consumer.file.clone(), self.consumer.table.clone(), self.consumer.writes)
    }

    /// Whether it is open for another reason than a run can settle, and still names the old table.
    fn is_unedited(&self) -> bool {
        !self.consumer.has_moved() && !self.names_new_table && self.mark_to_earn.is_none()
    }

    fn record(&mut self, level: ProofLevel, evidence: &str) {
        self.consumer.level = Some(level);
        self.evidence = Some(evidence.to_owned());
    }
}
