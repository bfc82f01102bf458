//! Scans and verifications as answers for a coding agent. They print nothing, edit no file and record no scan.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use skein_consumers::verify::Verifier;
use skein_consumers::{Files, Finding, Scan, Unread, report};
use skein_ledger::consumers::ConsumerState;

use super::{Tables, engine, is_proved};
use crate::args::{EngineArgs, TablesArgs};
use crate::client::Client;

/// Some code, and the tables that move.
pub(crate) struct Checkout {
    files: Files,
    tables: Tables,
}

/// A use, without the marks that only a person may set.
fn described(finding: &Finding) -> Value {
    let mut value = json!(finding);
    value["doubts"] = Value::Null;
    if let Some(fields) = value.as_object_mut() {
        // In a list of open uses, the name `open` would mislead.
        if let Some(is_mention) = fields.remove("open") {
            fields.insert("isMention".to_owned(), is_mention);
        }
        fields.remove("statement");
        fields.retain(|_, value| !value.is_null());
    }
    value
}

fn unread(scan: &Scan) -> Vec<Value> {
    scan.unread.iter().map(|Unread { file, line, why, .. }| json!({ "file": file, "line": line, "why": why })).collect()
}

impl Checkout {
    pub(crate) fn read(client: &Client, folder: &Path, tables: &TablesArgs) -> Result<Self> {
        if !folder.is_dir() {
            bail!("{} is no folder\nnext: give the absolute path of the repository", folder.display());
        }
        let files = Files::read(folder, &[".".into()])?;
        let tables = Tables::of(|| Ok(client.clone()), tables)?;
        Ok(Self { files: files.with_answers_in(&tables.options.mapping), tables })
    }

    /// The open uses, the writers first.
    pub(crate) fn scan(&self) -> Value {
        let scan = self.tables.scan(&self.files);
        let mut open: Vec<&Finding> = scan.uses.iter().filter(|one| !one.consumer.has_moved()).collect();
        open.sort_by_key(|one| !one.consumer.writes);
        let questions: Vec<_> = scan.questions().into_iter().map(|(question, _)| question).collect();
        json!({
            "clean": scan.is_clean(), "moved": scan.count(ConsumerState::Moved), "fine": scan.count(ConsumerState::Fine),
            "open": Vec::from_iter(open.into_iter().map(described)), "unread": unread(&scan), "questions": questions,
            "warnings": self.files.warnings(),
        })
    }

    /// The uses in a file or on one of its lines, their tables before and after, and the rules' edits of that file.
    pub(crate) fn edits(&self, file: &str, line: Option<u32>) -> Result<Value> {
        let scan = Scan::of(&self.files, &self.tables.options);
        let is_wanted = |one: &&Finding| one.consumer.file == file && line.is_none_or(|line| line == one.consumer.line);
        let uses: Vec<&Finding> = scan.uses.iter().filter(is_wanted).collect();
        if uses.is_empty() {
            bail!(
                "there is no use of the policy's tables at that place\nnext: give a file and a line as `scan` lists them"
            );
        }
        let names: BTreeSet<_> = uses.iter().map(|one| &one.consumer.table).collect();
        let mapping = &self.tables.options.mapping;
        let tables: Vec<_> = mapping.tables.iter().filter(|table| names.contains(&table.old)).collect();
        let mut diff = String::new();
        if uses.iter().any(|one| one.consumer.state == ConsumerState::NeedsEdit) {
            // The name of a table may be set in another file, which has no use of its own.
            let is_shown = |name: &str| name == file || scan.uses.iter().all(|one| one.consumer.file != name);
            let mut new = scan.rewritten(&self.files);
            for (new, old) in new.read.iter_mut().zip(&self.files.read).filter(|(_, old)| !is_shown(&old.name)) {
                new.clone_from(old);
            }
            diff = report::diff(&self.files, &new);
        }
        Ok(json!({
            "uses": Vec::from_iter(uses.into_iter().map(described)), "catalog": mapping.catalog,
            "keepsNames": mapping.keeps_names, "tables": tables, "diff": diff,
        }))
    }

    /// Runs the code of a git revision and the present code on the engine.
    pub(crate) fn verify(&self, engine: &EngineArgs, since: &str) -> Result<Value> {
        let (old, new) = engine::with_verifier(engine, &self.tables.options, |verifier| {
            let verifier = verifier.context("this server has no engine\nnext: ask a person to start `skein mcp` with --hiveserver2 and --scratch; `scan` checks edits without one")?;
            super::verify(&self.tables, &self.files, Some(since), &Verifier { conceals_values: true, ..*verifier })
        })?;
        let refusal = self.tables.report_results(new.results(None)).err();
        let result = |one: &Finding| {
            let consumer = &one.consumer;
            json!({ "file": consumer.file, "oldLine": consumer.line, "table": consumer.table, "level": consumer.level, "evidence": one.evidence, "causes": one.causes })
        };
        let mut compared: Vec<&Finding> = old.uses.iter().filter(|one| !one.is_done()).collect();
        compared.sort_by_key(|one| one.consumer.level);
        Ok(json!({
            "proved": is_proved(&old)?, "results": Vec::from_iter(compared.into_iter().map(result)),
            "newCode": Vec::from_iter(old.new_code.iter().map(described)), "unread": unread(&old),
            "warnings": Vec::from_iter(refusal.map(|error| format!("{error:#}"))),
            "coverage": old.coverage,
            "movedBeforeRevision": old.count(ConsumerState::Moved),
        }))
    }
}
