//! Edits the uses of the moving tables by rules, then by the model, then by the coding agent, and judges the new code.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use anyhow::Result;
use itertools::Itertools;
use serde_json::json;
use skein_ledger::consumers::{ConsumerState, StatementResult};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;

use super::agent::{AgentCommand, Assignment, Attempt};
use super::commit::ModelFiles;
use super::workshop::Workshop;
use crate::verify::Verifier;
use crate::{Files, Finding, Options, Scan, report};

/// Most runs of the agent's command for the same open uses.
const MAX_TRIES: usize = 3;

/// The scans of the base branch and of the new code.
pub(super) struct Compared {
    pub(super) old: Scan,
    pub(super) new: Scan,
}

pub(super) struct Editor<'a> {
    workshop: &'a Workshop<'a>,
    all: &'a Options,
    /// The same with only the moving tables. To the rules, the others are then like any table that stays.
    moving: Options,
    pub(super) base: &'a Files,
    /// The scan of `base` for the moving tables.
    base_scan: Scan,
    /// The digest of the open uses at which the model and the agent have given up.
    pub(super) tried: Option<Hash256>,
}

impl<'a> Editor<'a> {
    pub(super) fn new(
        workshop: &'a Workshop<'a>,
        all: &'a Options,
        tables: &BTreeSet<TableName>,
        base: &'a Files,
        tried: Option<Hash256>,
    ) -> Self {
        let mut moving = all.clone();
        moving.mapping.tables.retain(|table| tables.contains(&table.old));
        Self { workshop, all, base_scan: Scan::of(base, &moving), moving, base, tried }
    }

    /// Identifies the settings, and the rules of the moving tables that this repository uses.
    pub(super) fn rules_digest(&self) -> String {
        let Options { mapping, engine, database, variables, .. } = &self.moving;
        let used: BTreeSet<_> = self.base_scan.uses.iter().map(|one| &one.consumer.table).collect();
        let tables = mapping.tables.iter().filter(|table| used.contains(&table.old)).collect_vec();
        let rules = json!([tables, mapping.catalog, mapping.keeps_names, engine, database, variables]);
        Hash256::of(rules.to_string().as_bytes()).short()
    }

    /// The evidence goes into pull requests and prompts, so it must have no values.
    fn verifier(&self) -> Option<Verifier<'_>> {
        let verifier = self.workshop.verifier.filter(|_| !self.moving.mapping.tables.is_empty())?;
        Some(Verifier { options: &self.moving, conceals_values: true, ..*verifier })
    }

    pub(super) fn by_rules(&self, files: &Files) -> Files {
        Scan::of(files, &self.moving).rewritten(files)
    }

    /// `start` with all edits. `by_model` gets the files that the model or the agent edits, and `checkout` has the files of `start`.
    pub(super) fn edited(&mut self, start: &Files, by_model: &mut ModelFiles, checkout: &Path) -> Result<Files> {
        let mut files = self.by_rules(start);
        if self.workshop.model.is_none() && self.workshop.agent.is_none() {
            return Ok(files);
        }
        let Some(open) = self.open_digest(&files).filter(|open| self.tried != Some(*open)) else { return Ok(files) };
        // An engine that is away now must not cost the try.
        self.verifier().as_ref().map(Verifier::open).transpose()?;
        (self.workshop.note_try)(open)?;
        if let Some(ask) = self.workshop.model {
            let scan = Scan::with_model(start, &self.moving, ask, self.verifier().as_ref())?;
            let written = scan.uses.iter().filter(|one| one.consumer.by_model && !one.names_new_table).collect_vec();
            // Otherwise only the comments would differ from those of a later run, which does not ask.
            if !written.is_empty() {
                written.iter().for_each(|one| by_model.insert(&one.consumer.file));
                files = scan.rewritten(start);
            }
        }
        if let Some(agent) = &self.workshop.agent {
            files = self.by_agent(agent, files, by_model, checkout)?;
        }
        // Even with no use left this replaces the try, so that edits which a conflict discards are made again.
        self.tried = Some(self.open_digest(&files).unwrap_or_default());
        Ok(files)
    }

    /// Identifies the uses that only an edit can settle, if there are any.
    fn open_digest(&self, files: &Files) -> Option<Hash256> {
        let scan = Scan::of(files, &self.moving);
        let open = scan.uses.iter().filter(|one| needs_code(one));
        let open: BTreeSet<_> = open.map(|one| (&one.consumer.file, &one.consumer.table, &one.fingerprint)).collect();
        (!open.is_empty()).then(|| Hash256::of(json!(open).to_string().as_bytes()))
    }

    fn by_agent(
        &self,
        agent: &AgentCommand,
        mut files: Files,
        by_model: &mut ModelFiles,
        checkout: &Path,
    ) -> Result<Files> {
        let mut before = self.verified(&files, by_model)?.new;
        let mut failure = None;
        for number in 0..MAX_TRIES {
            let open = before.uses.iter().filter(|one| needs_code(one)).collect_vec();
            if open.is_empty() {
                break;
            }
            let assignment = Assignment {
                checkout,
                files: &files,
                options: &self.moving,
                forge: self.workshop.forge,
                open,
                failure: failure.take(),
            };
            let edited = match agent.attempt(&assignment, &self.workshop.folder.join(format!("agent-{number}")))? {
                Attempt::Edited(edited) => edited,
                Attempt::Failed(why) => {
                    failure = Some(why);
                    continue;
                }
            };
            // Its edit may release the other statements of a job.
            let completed = self.by_rules(&edited);
            let mut with_edit = by_model.clone();
            report::changed(&files, &edited).for_each(|(_, file)| with_edit.insert(&file.name));
            let after = self.verified(&completed, &with_edit)?.new;
            failure = fault(&before, &after);
            if failure.is_none() {
                *by_model = with_edit;
                files = completed;
                before = after;
            }
        }
        Ok(files)
    }

    /// Compares new code with the base branch, for the moving tables.
    fn verified(&self, files: &Files, by_model: &ModelFiles) -> Result<Compared> {
        let mut old = self.base_scan.clone();
        let mut files = files.clone();
        files.read.iter_mut().for_each(|file| file.by_model = by_model.contains(&file.name));
        let mut new = Scan::of(&files, &self.moving);
        if !by_model.is_empty() {
            credit(&mut old, &mut new, by_model);
        }
        if let Some(verifier) = self.verifier() {
            verifier.verify(&mut old, &mut new)?;
        }
        let differences = &self.all.mapping.differences;
        Ok(Compared { old: old.with_differences(differences), new: new.with_differences(differences) })
    }

    /// Compares new code with the base branch, and adds the uses of the other tables.
    pub(super) fn compared(&self, files: &Files, by_model: &ModelFiles) -> Result<Compared> {
        let Compared { old, new } = self.verified(files, by_model)?;
        Ok(Compared { old: self.completed(old, self.base), new: self.completed(new, files) })
    }

    /// The scan of the base branch, where there is no new code.
    pub(super) fn unedited(&self) -> Compared {
        let old = self.base_scan.clone().with_differences(&self.all.mapping.differences);
        Compared { old: self.completed(old, self.base), new: Scan::default() }
    }

    fn completed(&self, mut scan: Scan, files: &Files) -> Scan {
        if self.moving.mapping.tables.len() == self.all.mapping.tables.len() {
            return scan;
        }
        let moving: BTreeSet<_> = self.moving.mapping.tables.iter().map(|table| &table.old).collect();
        let whole = Scan::of(files, self.all).with_differences(&self.all.mapping.differences);
        scan.uses.extend(whole.uses.into_iter().filter(|one| !moving.contains(&one.consumer.table)));
        scan.uses.sort_by_key(|one| one.place);
        scan.unread = whole.unread;
        scan
    }
}

/// Whether a use is left to a person, and no review or answer about an engine can settle it.
fn needs_code(finding: &Finding) -> bool {
    finding.consumer.state == ConsumerState::NeedsPerson && finding.doubts.is_empty() && finding.question.is_none()
}

/// A file, a table, and whether it is written. Lines move with each edit, so uses are matched by this.
type Access = (String, TableName, bool);

fn by_access(scan: &Scan) -> HashMap<Access, Vec<&Finding>> {
    scan.uses.iter().into_group_map_by(|one| one.access())
}

/// Marks the uses in a model's files as its work, and counts the old uses that have been rewritten since as edits.
fn credit(old: &mut Scan, new: &mut Scan, by_model: &ModelFiles) {
    for one in new.uses.iter_mut().filter(|one| one.names_new_table) {
        one.consumer.by_model |= by_model.contains(&one.consumer.file);
    }
    let after = by_access(new);
    for one in old.uses.iter_mut().filter(|one| !one.consumer.has_moved()) {
        let is_edited = |later: &&Finding| later.consumer.has_moved() || later.names_new_table && !one.names_new_table;
        if after.get(&one.access()).is_some_and(|later| later.iter().all(is_edited)) {
            one.consumer.state = ConsumerState::NeedsEdit;
        }
        one.consumer.by_model |=
            one.consumer.state == ConsumerState::NeedsEdit && by_model.contains(&one.consumer.file);
    }
}

/// Why an agent's edit is discarded. An edit that only has doubts is kept, and stays open until a run or a person settles them.
fn fault(before: &Scan, after: &Scan) -> Option<String> {
    let open = |uses: &[&Finding]| uses.iter().filter(|one| !one.consumer.has_moved() && one.doubts.is_empty()).count();
    let wrong =
        |uses: &[&Finding]| uses.iter().filter(|one| one.consumer.result == Some(StatementResult::Differs)).count();
    let earlier = by_access(before);
    let later = by_access(after);
    for access in earlier.keys().chain(later.keys()).sorted().dedup() {
        let (file, table, _) = access;
        let was = earlier.get(access).map_or(&[][..], Vec::as_slice);
        let is = later.get(access).map_or(&[][..], Vec::as_slice);
        if is.len() < was.len() {
            return Some(format!("a use of {table} in {file} has vanished"));
        }
        if was.is_empty() || open(is) > open(was) || wrong(is) > wrong(was) {
            return Some(format!("{file} has a new or wrong use of {table}: {}", reasons(is)));
        }
    }
    if after.unread.len() > before.unread.len() {
        let parts = after.unread.iter().map(|one| format!("{}:{}: {}", one.file, one.line, one.why)).join("; ");
        return Some(format!("more code is not understood: {parts}"));
    }
    let all = after.uses.iter().collect_vec();
    (open(&all) >= open(&before.uses.iter().collect_vec())).then(|| format!("no use has moved: {}", reasons(&all)))
}

fn reasons(uses: &[&Finding]) -> String {
    let reason = |Finding { consumer, evidence, .. }: &Finding| {
        format!("{}:{}: {} {}", consumer.file, consumer.line, consumer.note, evidence.as_deref().unwrap_or_default())
    };
    uses.iter().filter(|one| !one.consumer.has_moved()).map(|one| reason(one)).join("\n")
}
