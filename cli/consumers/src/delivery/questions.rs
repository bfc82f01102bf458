//! Turns the open findings of a scan into questions for the inbox. Each choice is a line of `.skein-engines`.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_ledger::consumers::{ConsumerState, UseStanding};
use skein_ledger::repositories::{CodeChoice, CodeQuestion, DeployedUse, MAX_QUESTION_CHARS, MAX_QUESTIONS};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::shown::shortened;

use crate::{Files, Finding, Scan, Unread};

/// The questions about the code that will run. Those with choices come first, since an answer may settle others.
pub(super) fn of(scan: &Scan, moving: &BTreeSet<TableName>) -> Vec<CodeQuestion> {
    let open = scan.uses.iter().filter(|one| !one.consumer.has_moved());
    let all = open.flat_map(|one| of_use(one, moving)).chain(scan.unread.iter().map(of_unread));
    all.unique_by(|one| one.id.clone()).sorted_by_key(|one| one.choices.is_empty()).take(MAX_QUESTIONS).collect()
}

/// The uses in the scan of the base branch that are wrong before their table's cut-over. A reader may move early, because the new table
/// is kept in sync, unless the name that it was edited for is still that of the old table.
pub(super) fn deployed(base: &Scan, keeps_names: bool) -> Vec<DeployedUse> {
    let moved = base.uses.iter().filter(|one| one.names_new_table && (one.consumer.writes || keeps_names));
    let place = |Finding { consumer, .. }: &Finding| DeployedUse {
        table: consumer.table.clone(),
        file: shortened(&consumer.file, MAX_QUESTION_CHARS),
        line: consumer.line,
    };
    moved.map(place).dedup().collect()
}

/// The answers that are marks for a file which is in none of these versions of the code.
pub(super) fn unused(answers: &[String], versions: &[&Files]) -> Vec<String> {
    let names: BTreeSet<&str> = versions.iter().flat_map(|files| &files.read).map(|file| file.name.as_str()).collect();
    let is_unused = |answer: &&String| {
        pattern!(r"^# skein:checked \S+ (.*)").captures(answer).is_some_and(|mark| !names.contains(&mark[1]))
    };
    answers.iter().filter(is_unused).cloned().collect()
}

fn of_use(finding: &Finding, moving: &BTreeSet<TableName>) -> Vec<CodeQuestion> {
    let consumer = &finding.consumer;
    let place = Place { file: &consumer.file, line: consumer.line, table: Some(&consumer.table) };
    if let Some(asked) = &finding.question {
        let choices = asked
            .choices
            .iter()
            .filter_map(|choice| Some(CodeChoice { label: choice.label.to_owned(), line: asked.answer(choice)? }));
        // It may hold up the uses of many tables.
        let place = Place { table: None, ..place };
        return vec![place.question(&format!("{} {}", asked.file, asked.line), &asked.text, choices.collect())];
    }
    let dismissal = finding.dismissal.as_ref().map(|mark| place.marking("This is no use of the table", mark));
    if !finding.doubts.is_empty() {
        let doubts = finding.doubts.iter().map(|doubt| {
            let checked = place.marking("I have checked this, and the code is right", &doubt.mark);
            // Nobody can accept a changed result without knowing the change and its rule.
            let why = match &finding.evidence {
                Some(evidence) if consumer.standing() == UseStanding::Differs => format!("{}: {evidence}", doubt.why),
                _ => doubt.why.clone(),
            };
            place.question(&checked.line.clone(), &why, [checked].into_iter().chain(dismissal.clone()).collect())
        });
        return doubts.collect();
    }
    if let Some(dismissal) = dismissal {
        return vec![place.question(&dismissal.line.clone(), &consumer.note, vec![dismissal])];
    }
    let why = match consumer.state {
        // Its table may still lack a plan, and no rule or agent has tried the edit.
        _ if !moving.contains(&consumer.table) => return Vec::new(),
        _ if consumer.standing() == UseStanding::Differs => {
            format!("it gives another result: {}", finding.evidence.as_deref().unwrap_or_default())
        }
        ConsumerState::NeedsEdit => {
            format!("Skein cannot push its edit, which `skein consumers rewrite` makes: {}", consumer.note)
        }
        ConsumerState::NeedsPerson => consumer.note.clone(),
        ConsumerState::Moved | ConsumerState::Fine => return Vec::new(),
    };
    let subject = format!("{} {} {}", consumer.file, consumer.table, finding.fingerprint);
    vec![place.question(&subject, &why, Vec::new())]
}

fn of_unread(Unread { file, line, why, mark, .. }: &Unread) -> CodeQuestion {
    let place = Place { file, line: *line, table: None };
    let choices = mark.iter().map(|mark| place.marking("I have checked that it needs no edit", mark)).collect();
    let subject = format!("{file} {}", mark.as_ref().unwrap_or(why));
    place.question(&subject, &format!("it is not understood, and may use any table: {why}"), choices)
}

struct Place<'a> {
    file: &'a str,
    line: u32,
    table: Option<&'a TableName>,
}

impl Place<'_> {
    fn marking(&self, label: &str, mark: &str) -> CodeChoice {
        CodeChoice { label: label.to_owned(), line: format!("# {mark} {}", self.file) }
    }

    /// `subject` decides the id. It has no line number, so the id outlasts commits that only move the code.
    fn question(&self, subject: &str, why: &str, mut choices: Vec<CodeChoice>) -> CodeQuestion {
        // A line break in a path would smuggle in a second answer.
        choices.retain(|one| one.line.chars().count() <= MAX_QUESTION_CHARS && !one.line.contains(char::is_control));
        CodeQuestion {
            id: Hash256::of(subject.as_bytes()).short(),
            file: shortened(self.file, MAX_QUESTION_CHARS),
            line: self.line,
            table: self.table.cloned(),
            why: shortened(why, MAX_QUESTION_CHARS),
            choices,
        }
    }
}
