//! A scan for others: the node, code scanning (SARIF), a pull request's description, and a diff.

use std::collections::HashSet;

use itertools::Itertools;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use skein_ledger::consumers::{Consumer, ConsumerState, MAX_TEXT_CHARS, ProofLevel, PullRequest, RepositoryScan};
use skein_model::shown::shortened;

use crate::{File, Files, Finding, Question, Scan};

/// Most rows of a section other than the edits, and most bytes of all rows. Forges limit the length of a description.
const MAX_LISTED: usize = 100;
const MAX_ROWS_BYTES: usize = 58_000;

/// The part of a scan that the node stores.
#[must_use]
pub fn recorded(
    consumers: impl IntoIterator<Item = Consumer>,
    unread_files: usize,
    pull_request: Option<PullRequest>,
) -> RepositoryScan {
    let fitted = |text: &str| shortened(text, MAX_TEXT_CHARS - 40);
    let stored = |one: Consumer| Consumer {
        file: fitted(&one.file),
        note: fitted(&one.note),
        run_by: one.run_by.iter().map(|job| fitted(job)).collect(),
        ..one
    };
    let consumers = consumers.into_iter().map(stored).collect();
    RepositoryScan {
        consumers,
        unread_files: u32::try_from(unread_files).unwrap_or(u32::MAX),
        pull_request,
        commit: None,
    }
}

impl Scan {
    /// The part of a scan that the node stores.
    #[must_use]
    pub fn recorded(&self, pull_request: Option<PullRequest>) -> RepositoryScan {
        recorded(self.uses.iter().map(|one| one.consumer.clone()), self.unread_files(), pull_request)
    }

    /// Leaves out what an earlier scan, as JSON, had already: by file, table and access, since lines move.
    /// A use of a new table is left out only if it failed the same checks then.
    ///
    /// # Errors
    /// When `baseline` is no scan.
    pub fn leave_out(&mut self, baseline: &Value) -> Result<(), &'static str> {
        let (uses, unread) =
            baseline["uses"].as_array().zip(baseline["unread"].as_array()).ok_or("it lacks `uses` or `unread`")?;
        let key = |one: &Value| json!([one["file"], one["table"], one["writes"]]).to_string();
        let listed = uses.iter().filter(|one| one["state"] != "moved" && one["state"] != "fine").chain(unread);
        let mut known = listed.into_group_map_by(|one| key(one));
        let mut is_new = |one: Value, by_note: bool| {
            let entries = known.entry(key(&one)).or_default();
            let position = entries.iter().position(|entry| !by_note || entry["note"] == one["note"]);
            position.map(|position| entries.remove(position)).is_none()
        };
        self.uses.retain(|one| !one.consumer.has_moved() && is_new(json!(one), one.names_new_table));
        self.unread.retain(|one| is_new(json!(one), false));
        Ok(())
    }

    /// The uses of old tables and the unread files, as SARIF 2.1.0.
    #[must_use]
    pub fn sarif(&self) -> Value {
        const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'_').remove(b'-');
        let result = |rule: &str, level: &str, text: String, file: &str, line: u32| {
            let uri = utf8_percent_encode(file, ESCAPED).to_string();
            let place = json!({ "artifactLocation": { "uri": uri }, "region": { "startLine": line } });
            json!({ "ruleId": rule, "level": level, "message": { "text": text }, "locations": [{ "physicalLocation": place }] })
        };
        let uses = self.uses.iter().map(|one| &one.consumer).filter(|one| !one.has_moved()).map(|one| {
            let rule = if one.state == ConsumerState::NeedsEdit { "needs-edit" } else { "needs-person" };
            let (level, verb) = if one.writes { ("error", "Writes") } else { ("warning", "Reads") };
            result(
                rule,
                level,
                format!("{verb} {}: {}", one.table, if one.note.is_empty() { one.label() } else { &one.note }),
                &one.file,
                one.line,
            )
        });
        let unread =
            self.unread.iter().map(|one| result("not-understood", "warning", one.why.clone(), &one.file, one.line));
        let rules = [
            ("needs-edit", "It uses a table that moves to Iceberg. `skein consumers rewrite` has an edit for it."),
            (
                "needs-person",
                "It uses a table that moves to Iceberg, and no rule can rewrite it, or its edit fails a check.",
            ),
            ("not-understood", "It is not understood, and may use a table that moves to Iceberg."),
        ];
        let rules = rules.map(|(id, text)| json!({ "id": id, "shortDescription": { "text": text } }));
        let driver = json!({ "name": "skein", "version": env!("CARGO_PKG_VERSION"), "rules": rules });
        json!({ "version": "2.1.0", "runs": [{ "tool": { "driver": driver }, "results": uses.chain(unread).collect_vec() }] })
    }

    /// The description of its pull request, in Markdown.
    #[must_use]
    pub fn description(&self, policy: &str) -> String {
        // In a code span, nothing is a link, a mention or a command of the forge.
        let code = |text: &str| {
            format!("`{}`", shortened(text, MAX_TEXT_CHARS).replace(['`', '\n', '\r'], "'").replace('|', "\\|"))
        };
        let mut text = format!(
            "The tables of the policy {} move from Hive to Apache Iceberg. Skein wrote these edits.\n",
            code(policy)
        );
        if self.uses.iter().any(|one| one.consumer.writes && !one.consumer.has_moved()) {
            text += "\n**This code writes such tables.** Stop its jobs before you merge, and start them after the cut-over. Until then, this is a draft.\n";
        }
        if let Some(coverage) = self.coverage {
            text += &format!("\nThe engine could not run {} of the {} edits.\n", coverage.not_run, coverage.edits);
        }
        let of = |state: ConsumerState| self.uses.iter().filter(move |one| one.consumer.state == state);
        let edited: HashSet<_> = of(ConsumerState::NeedsEdit).map(|one| &one.consumer.table).collect();
        if of(ConsumerState::NeedsPerson).any(|one| one.consumer.writes && edited.contains(&one.consumer.table)) {
            text += "\n**Some code that writes the edited tables is left to a person.** Move it before the cut-over, or the edited jobs will read stale rows.\n";
        }
        let mut section = |title: &str, heads: &str, most: usize, rows: Vec<String>| {
            if !rows.is_empty() {
                let line = "|---".repeat(heads.matches('|').count() + 1);
                text += &format!("\n## {title}\n\n| {heads} |\n{line}|\n");
                let mut left = rows.len();
                for row in rows.iter().take(most) {
                    if text.len() + row.len() > MAX_ROWS_BYTES {
                        break;
                    }
                    text += &format!("| {row} |\n");
                    left -= 1;
                }
                if left > 0 {
                    text += &format!("\nAnd {left} more, which `skein consumers scan` lists.\n");
                }
            }
        };
        let row = |Finding { consumer: one, .. }: &Finding| {
            let access = if one.writes { "writes" } else { "reads" };
            format!(
                "{} | {access} {} | {}",
                code(&format!("{}:{}", one.file, one.line)),
                code(&one.table.to_string()),
                one.note.split("; ").map(code).join("<br>")
            )
        };
        let proof = |one: &Finding| {
            let level = match one.consumer.level {
                None | Some(ProofLevel::Parses) => "not verified on an engine",
                Some(ProofLevel::Binds) => "the engine accepts it, but the results prove nothing",
                Some(ProofLevel::SameResult) => "same result on the engine",
                Some(ProofLevel::Differs) => "**differs on the engine**",
            };
            let engine = one.engine.as_deref().map(code).unwrap_or_default();
            let by = if one.consumer.by_model { "**by a model**, " } else { "" };
            format!("{} | {engine} | {by}{level} {}", row(one), one.evidence.as_deref().map(code).unwrap_or_default())
        };
        section(
            "Edits",
            "place | table | edit and reason | engine | verification",
            usize::MAX,
            of(ConsumerState::NeedsEdit).map(proof).collect(),
        );
        let question = |(one, uses): (&Question, usize)| {
            format!("{} | {} in {} | {} | {uses}", code(&one.text), code(&one.line), code(&one.file), one.answers)
        };
        section(
            "Questions",
            "question | line to add | answers | uses",
            MAX_LISTED,
            self.questions().into_iter().map(question).collect(),
        );
        section(
            "Left to a person",
            "place | table | why",
            MAX_LISTED,
            of(ConsumerState::NeedsPerson).map(row).collect(),
        );
        let unread = self
            .unread
            .iter()
            .map(|one| format!("{} | {}", code(&format!("{}:{}", one.file, one.line)), code(&one.why)));
        section("Not understood", "place | why", MAX_LISTED, unread.collect());
        text
    }
}

/// The files that differ between two versions of the same list: old and new.
pub fn changed<'a>(old: &'a Files, new: &'a Files) -> impl Iterator<Item = (&'a File, &'a File)> {
    old.read.iter().zip(&new.read).filter(|(old, new)| old.bytes != new.bytes)
}

/// The changes as a unified diff.
#[must_use]
pub fn diff(old: &Files, new: &Files) -> String {
    let one = |(old, new): (&File, &File)| {
        let (before, after) = (String::from_utf8_lossy(&old.bytes), String::from_utf8_lossy(&new.bytes));
        let diff = skein_policy::diff::lines(&before, &after);
        diff.unified_diff().header(&format!("a/{}", old.name), &format!("b/{}", new.name)).to_string()
    };
    changed(old, new).map(one).collect()
}
