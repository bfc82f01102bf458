//! The findings of a scan or a verification in a terminal: grouped by their reasons, or one by one with `--verbose`.

use itertools::Itertools;
use skein_consumers::{APPLIES_RULE, Finding, NAMES_TABLE, Scan};
use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel};

use crate::output::{self, counted, field, one_line};

/// The lines that all sections share.
const SECTION_LINES: usize = 20;
/// A longer reason is cut, so that it takes two lines.
const REASON_CHARS: usize = 170;
const QUESTION_LINES: usize = 4;

/// Findings of one kind, as pairs of a reason and a place.
struct Section {
    heading: &'static str,
    count: usize,
    reasons: Vec<(String, String)>,
}

impl Section {
    fn of<'a>(
        heading: &'static str,
        uses: impl Iterator<Item = &'a Finding>,
        reasons: impl Fn(&Finding) -> Vec<String>,
    ) -> Self {
        let mut section = Self { heading, count: 0, reasons: Vec::new() };
        for one in uses {
            section.count += 1;
            section.reasons.extend(reasons(one).into_iter().map(|reason| (reason, place(&one.consumer))));
        }
        section
    }

    fn text(self, lines: usize) -> String {
        let mut groups = output::largest_first(self.reasons);
        // A reviewer must not miss the masks.
        groups.sort_by_key(|(reason, _)| !reason.starts_with(APPLIES_RULE));
        let blocks = groups.into_iter().map(|(reason, places)| {
            let places = output::some_of(places.iter().unique());
            field("", 2, &format!("{} ({places})", output::shortened(&reason, REASON_CHARS)))
        });
        format!("{}: {}\n{}", output::bold(self.heading), self.count, output::limited(lines - 1, "reasons", blocks))
    }
}

/// What is left to do, the worst first. `open` has the uses of the code that a person works on.
pub(super) fn text(scan: &Scan, open: &[&Finding]) -> String {
    let body = if output::is_verbose() { one_by_one(scan) } else { grouped(scan, open) };
    body + &questions([scan]) + &notes(scan)
}

fn grouped(scan: &Scan, open: &[&Finding]) -> String {
    let is_news = |new: &&Finding| {
        !scan.uses.iter().any(|old| old.consumer.file == new.consumer.file && old.evidence == new.evidence)
    };
    let at_level = |levels: &'static [ProofLevel]| {
        let all = scan.uses.iter().chain(scan.new_code.iter().filter(is_news));
        all.filter(move |one| !one.is_done() && one.consumer.level.is_some_and(|level| levels.contains(&level)))
    };
    let in_state = |state| open.iter().copied().filter(move |one| one.consumer.state == state);
    let evidence = |one: &Finding| Vec::from_iter(one.evidence.clone());
    let unread = scan.unread.iter().map(|one| (one.why.clone(), format!("{}:{}", one.file, one.line)));
    let mut edits = Section::of("edited by `rewrite`", in_state(ConsumerState::NeedsEdit), general_edits);
    join_rules(&mut edits.reasons);
    let mut sections = vec![
        Section::of("differs", at_level(&[ProofLevel::Differs]), evidence),
        Section::of("needs a person", in_state(ConsumerState::NeedsPerson), obstacles),
        Section { heading: "not understood", count: scan.unread.len(), reasons: unread.collect() },
        Section::of("not compared", at_level(&[ProofLevel::Parses, ProofLevel::Binds]), evidence),
        edits,
    ];
    sections.retain(|section| section.count > 0);
    let lines = SECTION_LINES / sections.len().max(1);
    let mut text: String = sections.into_iter().map(|section| section.text(lines)).collect();
    let marks = scan.uses.iter().chain(&scan.new_code).any(|one| !one.doubts.is_empty() || one.mark.is_some());
    if marks || scan.unread.iter().any(|one| one.mark.is_some()) {
        text += "With --verbose, a finding that a review or a test can settle shows its `skein:` comment.\n";
    }
    text
}

/// Why a use needs a person, without its edits and its question.
fn obstacles(one: &Finding) -> Vec<String> {
    if one.question.is_some() {
        return vec!["it waits for the answer to a question".to_owned()];
    }
    let reasons = one.consumer.note.split("; edit: ").next().unwrap_or_default();
    vec![reasons.to_owned()]
}

/// Its edits in words that are the same for all tables.
fn general_edits(one: &Finding) -> Vec<String> {
    let general = |edit: &String| match edit.starts_with(NAMES_TABLE) {
        true => "name the new table".to_owned(),
        false => edit.clone(),
    };
    let by_model = one.consumer.by_model.then(|| "take the statement that a model wrote".to_owned());
    one.edits.iter().map(general).chain(by_model).collect()
}

/// Makes one reason of the edits that apply the policy's rules, with the names of their columns.
fn join_rules(reasons: &mut [(String, String)]) {
    let columns = reasons.iter().filter_map(|(reason, _)| reason.strip_prefix(APPLIES_RULE));
    let joined = format!("{APPLIES_RULE}{}", output::some_of(columns.unique()));
    for (reason, _) in reasons.iter_mut().filter(|(reason, _)| reason.starts_with(APPLIES_RULE)) {
        reason.clone_from(&joined);
    }
}

fn one_by_one(scan: &Scan) -> String {
    let mut text: String = scan.uses.iter().filter(|one| !one.is_done()).map(finding).collect();
    if !scan.new_code.is_empty() {
        text += "\nIn the new code:\n";
        text.extend(scan.new_code.iter().map(finding));
    }
    for one in &scan.unread {
        text += &format!("{}  not understood\n", output::bold(&one_line(&format!("{}:{}", one.file, one.line))));
        text += &field("", 2, &one.why);
        text.extend(one.mark.as_deref().map(person_mark));
    }
    for one in &scan.set_aside {
        text +=
            &field("set aside", 11, &format!("{}:{}: {}", one.file, one.lines.iter().join(","), one.reason.heading()));
    }
    text
}

fn finding(Finding { consumer: one, open, evidence, engine, edits, doubts, mark, .. }: &Finding) -> String {
    let mut text = format!(
        "{}  {}: {}{}\n",
        output::bold(&one_line(&place(one))),
        one_line(&if *open && one.writes { format!("may write {}", one.table) } else { access(one) }),
        if *open { "open mention, needs a person" } else { one.label() },
        if one.by_model { ", by a model" } else { "" }
    );
    for doubt in doubts {
        text += &(field("", 2, &doubt.why) + &person_mark(&doubt.mark));
    }
    let is_doubt = |note: &str| doubts.iter().any(|doubt| doubt.why.split("; ").contains(&note));
    for note in one.note.split("; ").filter(|note| !note.is_empty() && !is_doubt(note)) {
        let is_edit = edits.iter().any(|edit| edit == note);
        text += &output::hanging(if is_edit { "  edit: " } else { "  " }, note);
    }
    let engine = engine.clone().filter(|_| one.state == ConsumerState::NeedsEdit);
    let proof = one.level.zip(evidence.as_ref()).map(|(level, evidence)| format!("{}: {evidence}", level.name()));
    text.extend(engine.iter().chain(&proof).map(|line| field("", 2, line)));
    text.extend(mark.iter().map(|mark| format!("  for later scans, add the comment:\n    {mark}\n")));
    text
}

/// The mark has a line of its own, so that no line break divides it.
fn person_mark(mark: &str) -> String {
    format!("    if you have checked this, add the comment:\n    {mark}\n")
}

/// The question that holds up the most uses, with the lines that answer it. With `--verbose`, all questions.
pub(super) fn questions<'a>(scans: impl IntoIterator<Item = &'a Scan>) -> String {
    let asked = scans.into_iter().flat_map(Scan::questions).map(|(one, _)| ((&one.file, one.answers), one));
    let blocks = output::largest_first(asked).into_iter().map(|((file, answers), all)| {
        let lines: Vec<String> = all.iter().map(|one| format!("    {}\n", one_line(&one.line))).unique().collect();
        let question = if lines.len() == 1 {
            all[0].text.as_str()
        } else {
            "Which engine runs this SQL? `*: ENGINE` answers for all paths."
        };
        output::hanging("question: ", &format!("{question} Add to {file}, with {answers}:"))
            + &output::limited(QUESTION_LINES, "lines", lines)
    });
    output::limited(QUESTION_LINES + 3, "questions", blocks)
}

/// The assumptions of a scan, and what it has set aside.
fn notes(scan: &Scan) -> String {
    // Many uses have the same note, which is about their engine.
    let fine = scan.uses.iter().filter(|one| one.consumer.state == ConsumerState::Fine && !output::is_verbose());
    let mut notes = fine.map(|one| one.consumer.note.clone()).filter(|note| !note.is_empty()).unique().collect_vec();
    let aside: usize = scan.set_aside.iter().map(|one| one.lines.len()).sum();
    if aside > 0 && !output::is_verbose() {
        notes.push(format!("set aside: {}; --verbose says why", counted(aside as u64, "mention")));
    }
    output::limited(4, "notes", notes.iter().map(|note| output::hanging("note: ", note)))
}

pub(super) fn place(consumer: &Consumer) -> String {
    format!("{}:{}", consumer.file, consumer.line)
}

pub(super) fn access(consumer: &Consumer) -> String {
    format!("{} {}", if consumer.writes { "writes" } else { "reads" }, consumer.table)
}
