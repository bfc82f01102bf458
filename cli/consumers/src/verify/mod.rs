//! Runs old code on the old tables and new code on the new ones, and compares the results.
//!
//! Only queries run on real tables. A write to one of the policy's tables runs on scratch copies, and of any other write only its
//! query runs.

mod results;
mod steps;
mod writers;

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::consumers::{ConsumerState, ProofLevel};
use skein_model::connection::LegacyEngine;
use skein_model::ids::TableName;

use crate::names::Tables;
use crate::{Finding, Options, Scan};
pub(crate) use results::compare;
pub(crate) use steps::baseline;
use steps::{Body, Step};

/// Rows of strings and nulls.
pub type Rows = Vec<Vec<Option<String>>>;

/// A session of the engine.
pub trait EngineSession {
    /// Runs a statement. The inner result has its rows if they are wanted, or the engine's reason to refuse it.
    ///
    /// # Errors
    /// When the engine cannot be reached, which says nothing of the statement.
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Result<Rows, String>>;
}

/// A level, and the evidence for it.
pub(crate) type Verdict = (ProofLevel, String);

/// Where code is verified.
pub struct Verifier<'a> {
    /// The settings of the scans.
    pub options: &'a Options,
    /// Opens a session.
    pub connect: &'a dyn Fn() -> Result<Box<dyn EngineSession>>,
    /// The database for scratch tables, in the old catalog and in the new one. Without it no writer runs.
    pub scratch: Option<&'a str>,
    /// Whether the engine's errors are cut down to their class, because they can quote the tables' values.
    pub conceals_values: bool,
    /// Is told each file before it is verified.
    pub progress: &'a dyn Fn(&str),
}

/// The sessions of the old code and of the new.
pub(crate) struct Sessions {
    pub(crate) sides: [Box<dyn EngineSession>; 2],
    pub(crate) engine: LegacyEngine,
}

/// A session whose errors have no values.
struct Concealing(Box<dyn EngineSession>);

impl EngineSession for Concealing {
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Result<Rows, String>> {
        let outcome = self.0.run(sql, wants_rows)?;
        // Describing a query reads no rows.
        if sql.starts_with("DESCRIBE QUERY ") {
            return Ok(outcome);
        }
        Ok(outcome.map_err(|error| {
            let class = pattern!(r"\[[A-Z]+(?:[_.][A-Z]+)+\]").find(&error).map_or("an error", |class| class.as_str());
            format!("{class}, whose text is withheld because it may quote values")
        }))
    }
}

impl Verifier<'_> {
    fn session(&self) -> Result<Box<dyn EngineSession>> {
        let session = (self.connect)()?;
        Ok(if self.conceals_values { Box::new(Concealing(session)) } else { session })
    }

    pub(crate) fn open(&self) -> Result<Sessions> {
        let mut sides = [self.session()?, self.session()?];
        for (side, database) in sides.iter_mut().flat_map(|side| Some((side, self.options.database.as_ref()?))) {
            let used = side.run(&format!("USE {}", crate::names::quoted(database)), false)?;
            used.map_err(|why| anyhow::anyhow!("the engine does not know the database {database}: {why}"))?;
        }
        Ok(Sessions { sides, engine: self.options.engine })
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
            let (before, after) = (steps::of(&tables, &script, true), steps::of(&tables, other, false));
            if before.len() != after.len() {
                let why = format!(
                    "the old file has {} queries and writes and the new one {}, so they cannot be paired",
                    before.len(),
                    after.len()
                );
                let verdict = (ProofLevel::Parses, why);
                for step in &before {
                    if has(old, step, |one| one.consumer.state == ConsumerState::NeedsEdit) {
                        note(old, step, &verdict);
                    }
                }
                after.iter().for_each(|step| note(new, step, &verdict));
                continue;
            }
            let mut sessions = clean.take().map_or_else(|| self.open(), Ok)?;
            let mut broken = None;
            for (before, after) in before.iter().zip(&after) {
                for (session, step) in sessions.sides.iter_mut().zip([before, after]) {
                    for statement in &step.setup {
                        broken = broken.or(session.run(statement, false)?.err());
                    }
                }
                // Code that had moved already is no evidence of what it did with the old table.
                let is_old = has(old, before, |one| !one.names_new_table);
                if is_old && !has(new, after, |one| one.consumer.state.is_left() && !one.names_new_table) {
                    let verdict = match (self.step(&tables, &mut sessions, before, after)?, &broken) {
                        ((ProofLevel::SameResult, _), Some(why)) => {
                            (ProofLevel::Binds, format!("an earlier statement of the file fails: {why}"))
                        }
                        (verdict, _) => verdict,
                    };
                    note(old, before, &verdict);
                    note(new, after, &verdict);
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
        Ok(())
    }

    fn step(
        &self,
        tables: &Tables<'_>,
        sessions: &mut Sessions,
        before: &Step<'_>,
        after: &Step<'_>,
    ) -> Result<Verdict> {
        Ok(match (&before.body, &after.body) {
            (Body::Unknown(why), _) | (_, Body::Unknown(why)) => (ProofLevel::Parses, why.clone()),
            (Body::Listing(old), Body::Query(new) | Body::Listing(new)) => {
                results::compare_listings(sessions, [old, new])?
            }
            (Body::Query(old), Body::Query(new)) => compare(sessions, [old, new])?,
            (Body::Writes(table, old), Body::Writes(same, new)) if table.old == same.old => match self.scratch {
                Some(scratch) if sessions.engine == LegacyEngine::Spark => {
                    writers::compare(tables, sessions, (table, scratch), [old, new])?
                }
                _ => (ProofLevel::Parses, "writers run only on Spark, and on scratch tables: see --scratch".to_owned()),
            },
            _ => (ProofLevel::Differs, "the new statement does not write what the old one writes".to_owned()),
        })
    }
}

/// The fingerprints of the uses, by file, table and whether they write.
fn accesses(scan: &Scan) -> HashMap<(String, TableName, bool), Vec<String>> {
    scan.uses.iter().map(|one| (one.access(), one.fingerprint.clone())).into_group_map()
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
    let known: HashSet<(&str, &str)> = other.uses.iter().map(|one| (&*one.consumer.file, &*one.fingerprint)).collect();
    for one in uses.filter(|one| one.consumer.level.is_none() && !one.consumer.state.is_left()) {
        if !known.contains(&(&*one.consumer.file, &*one.fingerprint)) {
            one.record(ProofLevel::Parses, evidence);
        }
    }
}

/// Lets the engine's verdict decide about a use in the new code.
fn settle(finding: &mut Finding) {
    let consumer = &mut finding.consumer;
    match consumer.level {
        Some(ProofLevel::SameResult) if finding.mark_to_earn.is_some() => {
            consumer.state = ConsumerState::Moved;
            consumer.note.clear();
            finding.mark = finding.mark_to_earn.take();
        }
        Some(ProofLevel::Differs) if !consumer.state.is_left() => {
            consumer.state = ConsumerState::NeedsPerson;
            consumer.note = "it gives another result than the old code".to_owned();
        }
        _ => {}
    }
}

fn note(scan: &mut Scan, step: &Step<'_>, (level, evidence): &Verdict) {
    for at in &step.findings {
        scan.uses[*at].record(*level, evidence);
    }
}

impl Finding {
    fn access(&self) -> (String, TableName, bool) {
        (self.consumer.file.clone(), self.consumer.table.clone(), self.consumer.writes)
    }

    fn record(&mut self, level: ProofLevel, evidence: &str) {
        self.consumer.level = Some(level);
        self.evidence = Some(evidence.to_owned());
    }
}
