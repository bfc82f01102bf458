//! Scans all files, decides what is rewritten, and gives the findings.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Mutex;

use itertools::Itertools;
use serde::Serialize;
use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel, StatementResult};
use skein_model::connection::LegacyEngine;
use skein_model::hash::Hash256;
use skein_protocol::consumers::TableMapping;

use crate::aside::{self, AsideReason, SetAside};
use crate::checks::marks::{self, FileCode};
use crate::checks::verdict::{HELD_BY_OTHER, Outcome};
use crate::code::{indentation, line_start};
use crate::edit::{self, COMMENT, Edit, Nesting};
use crate::jobs::Job;
use crate::languages::{self, dbt};
use crate::mentions::{self, Finder};
use crate::model::Consultation;
use crate::names::Tables;
use crate::reader::{Mark, Reader, Reading, Repository, Unit, unchanged};
use crate::repository::versions::{CommonSql, SPARK_SINCE};
use crate::repository::{
    Choice, DynamicReach, Engine, Files, Language, Question, Runner, Source, Unread, Variables, engine, mode, versions,
};
use crate::sql::Use;
use crate::sql::rules::PolicyRule;
use crate::{Options, jobs, sharing, surroundings};

/// The stack of a thread: enough for the tree of the longest statement.
const STACK_BYTES: usize = 512 << 20;

/// A use of a table.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The part of it that the node keeps.
    #[serde(flatten)]
    pub consumer: Consumer,
    /// Whether it is an open mention: no parser explains it, and it may be no use at all.
    pub open: bool,
    /// Why its edit reached its level, and no higher one.
    pub evidence: Option<String>,
    /// If its result differs, the policy's rules that explain all of the difference.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub causes: BTreeSet<PolicyRule>,
    /// How Skein knows that Spark or Hive runs it.
    pub engine: Option<String>,
    /// The question that holds its edit up.
    pub question: Option<Question>,
    /// Every edit that it needs, as far as Skein knows them.
    pub edits: Vec<String>,
    /// The doubts that a person's review can settle now.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub doubts: Vec<OpenDoubt>,
    /// The comment that `verify` has earned for it.
    pub mark: Option<String>,
    /// The doubt that arises if a rule makes its result differ.
    #[serde(skip)]
    pub(crate) doubt_if_differs: Option<OpenDoubt>,
    /// The positions of its file and of its statement.
    #[serde(skip)]
    pub(crate) place: (usize, usize),
    /// Identifies its code, as in a mark.
    #[serde(skip)]
    pub(crate) fingerprint: String,
    /// Whether its code names the new table.
    #[serde(skip)]
    pub(crate) names_new_table: bool,
    /// The mark that settles it once the engine gives the same result, if nothing else is open.
    #[serde(skip)]
    pub(crate) mark_to_earn: Option<String>,
    /// For an open mention, the mark in `.skein-engines` which says that it is no use.
    #[serde(skip)]
    pub(crate) dismissal: Option<String>,
}

/// A question about a use that its text does not answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct OpenDoubt {
    /// The doubt in words.
    pub why: String,
    /// The comment with which a person settles this doubt, and nothing else.
    pub mark: String,
}

impl Finding {
    /// Offers the review that accepts its difference, once a rule is known to be the cause.
    pub(crate) fn offer_rule_review(&mut self) {
        let is_by_rule = !self.causes.is_empty() || self.consumer.result == Some(StatementResult::ChangedByRule);
        if is_by_rule && !self.consumer.accepts_rule {
            self.doubts.extend(self.doubt_if_differs.take());
        }
    }

    /// Whether it has moved, and no verification has missed it in newer code.
    #[must_use]
    pub fn is_done(&self) -> bool {
        let consumer = &self.consumer;
        consumer.counted_as() == ConsumerState::Moved && consumer.level != Some(ProofLevel::Parses)
    }
}

impl Unread {
    /// A whole file. No mark settles it.
    pub(crate) fn of_file(file: String, why: String) -> Self {
        Self { file, line: 1, why, lacks_value: false, mark: None }
    }
}

/// The result of a scan.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Scan {
    /// The number of files.
    pub files: usize,
    /// The uses of the policy's tables, by file.
    pub uses: Vec<Finding>,
    /// The parts that are not understood.
    pub unread: Vec<Unread>,
    /// The mentions that are grouped instead of being listed as uses, by file.
    pub set_aside: Vec<SetAside>,
    /// After a verification, the uses in the new code that are still open, were not compared, or have earned a mark.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub new_code: Vec<Finding>,
    /// After a verification, how many of the edits it could not run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Coverage>,
    #[serde(skip)]
    edits: BTreeMap<usize, Vec<Edit>>,
    /// The statements of each file, by its name.
    #[serde(skip)]
    pub(crate) scripts: BTreeMap<String, Vec<Runnable>>,
}

/// Calls `work` for `0..count` on all cores.
fn each<T: Send>(count: usize, work: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let (next, done) = (Mutex::new(0..count), Mutex::new(BTreeMap::new()));
    let take = || next.lock().expect("no thread panics with the lock").next();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from).min(count) {
            let run = || {
                while let Some(at) = take() {
                    let result = work(at);
                    done.lock().expect("no thread panics with the lock").insert(at, result);
                }
            };
            std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, run).expect("a thread starts");
        }
    });
    done.into_inner().expect("no thread panicked").into_values().collect()
}

impl Scan {
    /// Finds the uses, and the edits that rules have for them.
    #[must_use]
    pub fn of(files: &Files, options: &Options) -> Self {
        let sources = sources(files);
        Analysis::of(files, &sources, options).finished(files)
    }

    /// The same, with the model's edits for statements that no rule can rewrite.
    pub(crate) fn consulting(files: &Files, options: &Options, model: &mut Consultation<'_>) -> anyhow::Result<Self> {
        let sources = sources(files);
        let mut analysis = Analysis::of(files, &sources, options);
        for (file, reading) in
            analysis.readings.iter_mut().enumerate().filter(|(file, _)| sources[*file].language == Language::Sql)
        {
            for unit in reading.units.iter_mut().filter(|unit| unit.rewrite.is_held() && unit.anchor.is_some()) {
                model.consult(analysis.repository.reader(file), unit)?;
            }
        }
        Ok(analysis.finished(files))
    }

    fn add_file(&mut self, reader: Reader<'_, '_>, reading: Reading<'_>, rules: &Hash256) {
        let Reader { repository, file: position, .. } = reader;
        let source = reader.source();
        let ends: Vec<usize> = source.file.text().match_indices('\n').map(|(at, _)| at).collect();
        let line =
            |at: usize| u32::try_from(ends.partition_point(|end| *end < source.origin(at)) + 1).unwrap_or(u32::MAX);
        let file_code = FileCode::of(source);
        for (at, why, lacks_value) in reading.unread {
            let mark = Mark::Checked.text(&file_code.unread_fingerprint(at, rules));
            if !Mark::is_in(source, &mark) {
                let mark = Some(mark);
                self.unread.push(Unread { file: source.name.to_owned(), line: line(at), why, lacks_value, mark });
            }
        }
        let set_aside = reading.set_aside.iter().map(|(at, reason)| (line(*at), *reason));
        self.set_aside.extend(aside::grouped(source.name, set_aside));
        for mut unit in reading.units {
            let first = self.uses.len();
            unit.rewrite.uses.sort_by_key(|one| one.range.start);
            for one in &unit.rewrite.uses {
                self.uses.extend(findings(reader, &unit, one, line(one.range.start)));
            }
            let tables = repository.tables(unit.runner());
            // The verifier has no session with Trino.
            let sql =
                unit.sql.clone().filter(|_| unit.runner() != Runner::OtherEngine).map(|sql| match tables.engine {
                    engine if engine == tables.options.engine => sql,
                    LegacyEngine::Hive => Err("Hive runs it: verify it there, with --hive".to_owned()),
                    LegacyEngine::Spark => Err("Spark runs it: verify it there, without --hive".to_owned()),
                });
            let findings = first..self.uses.len();
            let runnable = sql.map(|sql| Runnable { sql, mode: unit.known_mode.clone(), findings });
            self.scripts.entry(source.name.to_owned()).or_default().extend(runnable);
            if unit.rewrite.is_held() {
                unit.rewrite.edits = Vec::from_iter(comment(source, tables, &unit));
                unit.rewrite.remote.clear();
            }
            for (file, edit) in unit.rewrite.edits.into_iter().map(|edit| (position, edit)).chain(unit.rewrite.remote) {
                self.edits.entry(file).or_default().push(repository.files[file].encoded(edit));
            }
        }
    }

    /// Whether no use is open, and everything is understood.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.unread.is_empty() && self.uses.iter().all(|one| one.consumer.has_moved())
    }

    /// The same files with the edits.
    #[must_use]
    pub fn rewritten(&self, files: &Files) -> Files {
        let mut files = files.clone();
        for (file, edits) in &self.edits {
            let file = &mut files.read[*file];
            file.replace(edit::applied(&file.bytes, edits));
        }
        files
    }

    /// The number of uses in `state`.
    #[must_use]
    pub fn count(&self, state: ConsumerState) -> usize {
        self.uses.iter().filter(|one| one.consumer.counted_as() == state).count()
    }

    /// The questions, each with the number of uses that wait for its answer, the largest first.
    #[must_use]
    pub fn questions(&self) -> Vec<(&Question, usize)> {
        let counts = self.uses.iter().flat_map(|one| &one.question).sorted().dedup_with_count();
        counts
            .map(|(count, question)| (question, count))
            .sorted_by_key(|(_, count)| std::cmp::Reverse(*count))
            .collect()
    }

    /// The number of files of which something is not understood.
    #[must_use]
    pub fn unread_files(&self) -> usize {
        self.unread.iter().map(|one| &one.file).unique().count()
    }
}

/// The findings of a use: one for each table that it may mean.
fn findings(reader: Reader<'_, '_>, unit: &Unit<'_>, found: &Use<'_>, line: u32) -> Vec<Finding> {
    let source = reader.source();
    let tables = reader.repository.tables(unit.runner());
    let outcome = Outcome::of(tables, found, unit);
    let needs_person = outcome.state == ConsumerState::NeedsPerson;
    // Mending a fault changes the statement, and so would end its marks.
    let has_only_doubts = found.accepts_mark(tables) && found.faults.is_empty() && found.obstacles.is_empty();
    let doubts = found.doubts.iter().filter(|_| has_only_doubts);
    let doubts = doubts.map(|one| OpenDoubt { why: one.why.clone(), mark: marks::checked(unit, found, one) });
    let awaits_run = has_only_doubts
        && !found.doubts.is_empty()
        && found.doubts.iter().all(|one| one.kind.is_verifiable(found.writes))
        && (found.is_moved || found.changes.is_empty());
    let is_verified = outcome.state == ConsumerState::Moved && unit.review.mark == Some(Mark::Verified);
    let (level, evidence) = unit.proof.clone().filter(|_| !needs_person).unzip();
    let finding = Finding {
        consumer: Consumer {
            table: found.table.old.clone(),
            file: source.name.to_owned(),
            line,
            writes: found.writes,
            state: outcome.state,
            level: level.or(is_verified.then_some(ProofLevel::SameResult)),
            by_model: unit.by_model && !unit.rewrite.is_held(),
            note: outcome.lines().join("; "),
            statement: None,
            session: Some(marks::session_digest(unit)),
            result: None,
            accepts_rule: unit.review.accepts_rule_effects,
            run_by: Vec::new(),
            is_mention: found.is_open,
        },
        open: found.is_open && needs_person,
        evidence,
        causes: BTreeSet::new(),
        engine: unit.engine.as_ref().and_then(Engine::reason),
        question: unit.question.clone().filter(|_| needs_person),
        edits: outcome.edits,
        doubts: doubts.collect(),
        mark: None,
        doubt_if_differs: unit.review.if_differs.clone().map(|(why, mark)| OpenDoubt { why, mark }),
        place: (reader.file, unit.range.start),
        fingerprint: unit.fingerprint.clone(),
        names_new_table: found.is_moved,
        mark_to_earn: unit.review.to_earn.clone().filter(|_| awaits_run),
        dismissal: (found.is_open && needs_person).then(|| marks::dismissal(source, found)),
    };
    let of_table = |table: &TableMapping| {
        let mut finding = finding.clone();
        finding.consumer.table = table.old.clone();
        finding.consumer.statement = marks::statement_digest(&table.old, unit);
        finding
    };
    found.meant(tables).map(of_table).collect()
}

fn sources(files: &Files) -> Vec<Source<'_>> {
    each(files.read.len(), |file| Source::of(&files.read[file]))
}

/// The settings that must stay, by file and position, each with the reason.
type HeldSettings = HashMap<(usize, usize), String>;

/// All files, each read by itself, before their holds have spread.
struct Analysis<'a, 'm> {
    repository: Repository<'a, 'm>,
    readings: Vec<Reading<'m>>,
    jobs: Vec<Job>,
    held: HeldSettings,
    unread: Vec<Unread>,
}

impl<'a, 'm> Analysis<'a, 'm> {
    fn of(all: &Files, files: &'a [Source<'a>], options: &'m Options) -> Self {
        let tables = Tables::of(options);
        let definitions = each(files.len(), |file| languages::definitions(&files[file]));
        let placeholders = mentions::placeholders(files);
        let variables = Variables::of(files, definitions, &options.variables);
        let mut repository = Repository {
            files,
            script_engines: engine::of_scripts(files, &variables.calls, options),
            variables,
            spark: tables.on(LegacyEngine::Spark, placeholders.clone()),
            hive: tables.on(LegacyEngine::Hive, placeholders),
            common_sql: CommonSql::of_files(files),
            programs_set_mode: files.iter().any(mode::sets_mode),
            dynamic_reach: files.iter().map(|file| DynamicReach::of(file, false)).max().unwrap_or_default(),
            read_label_keys: surroundings::read_label_keys(files),
        };
        let (graphs, mut unread) = dbt::graphs(files);
        unread.extend(all.unread.iter().cloned());
        graphs.iter().for_each(|graph| graph.define(&mut repository));
        let finder = Finder::of(&tables);
        let read = |repository: &Repository<'a, 'm>| {
            each(files.len(), |file| languages::read(repository.reader(file), finder.mentions(&files[file].text)))
        };
        let mut readings = read(&repository);
        // Skein's own edits set the dynamic mode too, and the other statements must be right once these are made.
        let sets_dynamic =
            |reading: &Reading<'_>| reading.units.iter().any(|unit| unit.rewrite.mode == Some("dynamic"));
        let edited = files.iter().zip(&readings).filter(|(_, reading)| sets_dynamic(reading));
        let reach = edited.map(|(file, _)| DynamicReach::of(file, true)).max().unwrap_or_default();
        if reach > repository.dynamic_reach {
            repository.dynamic_reach = reach;
            readings = read(&repository);
        }
        graphs.iter().for_each(|graph| graph.add_uses(&repository, &mut readings));
        let held = sharing::held_settings(&repository, &all.unread, &mut readings);
        let old_spark = versions::old_spark(files);
        for (file, reading) in readings.iter_mut().enumerate() {
            hold_for_old_spark(&files[file], old_spark, reading);
            list_open(repository.reader(file), reading);
        }
        let jobs = jobs::of(&repository, &readings);
        jobs::refuse_legacy_casts(&repository, &jobs, &mut readings);
        for (file, reading) in readings.iter_mut().enumerate() {
            marks::apply(repository.reader(file), reading);
        }
        Self { repository, readings, jobs, held, unread }
    }

    fn finished(self, files: &Files) -> Scan {
        let Self { repository, mut readings, jobs, held, unread } = self;
        for (source, reading) in repository.files.iter().zip(&mut readings) {
            check_assumed_modes(source, reading);
        }
        hold_together(&repository, &jobs, &mut readings, &held);
        let mut scan = Scan { files: files.read.len() + files.unread.len(), unread, ..Scan::default() };
        let rules = marks::rules_digest(&repository.spark.options.mapping.tables);
        for (file, reading) in readings.into_iter().enumerate() {
            scan.add_file(repository.reader(file), reading, &rules);
        }
        let run_by = jobs::outermost(&jobs);
        for Finding { consumer, place, .. } in scan.uses.iter_mut().filter(|one| !one.consumer.is_mention) {
            let roots = run_by.get(&place.0).into_iter().flatten();
            consumer.run_by = roots.map(|root| repository.files[*root].name.to_owned()).collect();
        }
        scan.unread.sort();
        scan.unread.dedup();
        scan
    }
}

/// Holds the edits for Spark if the user states too old a version, and asks if the file `shown_by` has one.
fn hold_for_old_spark(source: &Source<'_>, shown_by: Option<&str>, reading: &mut Reading<'_>) {
    for unit in reading.spark_units() {
        match (source.stated.spark, shown_by) {
            (Some(version), _) if version < SPARK_SINCE => unit.rewrite.hold("its edit needs Spark 3.5 or later"),
            (None, Some(file)) => unit.ask(&Question {
                text: format!("The edits need Spark 3.5, and {file} shows an older one. Which version will run them?"),
                file: source.stated.name.clone(),
                line: "spark: VERSION".to_owned(),
                answers: "a version such as 3.5",
                choices: &[
                    Choice { label: "Spark 3.5 or later", value: "3.5" },
                    Choice { label: "An older Spark", value: "3.4" },
                ],
            }),
            _ => return,
        }
        // Without an anchor it gets neither a comment nor a model's edit.
        unit.anchor = None;
    }
}

/// Leaves an overwrite open that is right in only one mode, unless its code or the user states that mode. A cluster can set the
/// mode where no scanned file shows it.
fn check_assumed_modes(source: &Source<'_>, reading: &mut Reading<'_>) {
    for unit in reading.spark_units().filter(|unit| unit.question.is_none() && !unit.rewrite.is_held()) {
        let mode = unit.known_mode.as_deref().or(source.stated.mode.as_deref());
        for found in &mut unit.rewrite.uses {
            match (found.assumed_mode, mode) {
                (Some(_), None) => {
                    let question = Question::of_mode(source.stated);
                    found.object(question.note());
                    unit.question = Some(question);
                }
                (Some("dynamic"), Some("static")) => found.object(
                    "on a table that Spark made with USING, it also erases the partitions that get no rows: if that is \
                     meant, overwrite the whole new table, and otherwise set the dynamic mode right before it",
                ),
                _ => {}
            }
        }
    }
}

/// Makes units of the mentions that are left, once for each table and line, and holds the statements that they are in.
fn list_open<'m>(reader: Reader<'_, 'm>, reading: &mut Reading<'m>) {
    let mentioned =
        reading.mentions.iter().flat_map(|range| surroundings::open_uses(reader, &range, reading.only_reads));
    let (labels, mut open): (Vec<_>, Vec<_>) = mentioned.partition(|one| surroundings::is_label(reader, one));
    reading.set_aside.extend(labels.iter().map(|one| (one.range.start, AsideReason::Label)));
    for mut found in std::mem::take(&mut reading.open) {
        unchanged::release_unparsed(reader.tables, reader.runner(), &reader.source().text, &mut found);
        open.push(found);
    }
    let mut seen = HashSet::new();
    open.retain(|one| seen.insert((line_start(&reader.source().text, one.range.start), &one.table.old, one.writes)));
    let source = reader.source();
    open.retain(|one| !source.stated.has_mark(&marks::dismissal(source, one), source.stated_path));
    let starts: BTreeSet<usize> = open.iter().map(|one| one.range.start).collect();
    reading.set_aside.retain(|(at, _)| !starts.contains(at));
    let starts: BTreeSet<usize> = open.iter().filter(|one| !one.is_unchanged).map(|one| one.range.start).collect();
    for (range, why) in &reading.unparsed {
        reading.unread.extend(starts.range(range.clone()).next().map(|at| (*at, why.clone(), false)));
    }
    for unit in reading.units.iter_mut().filter(|unit| starts.range(unit.range.clone()).next().is_some()) {
        unit.rewrite.hold("its statement also has an open mention");
    }
    let engine =
        reader.repository.script_engines[reader.file].clone().filter(|engine| engine.runner == Runner::OtherEngine);
    let unit = |one| Unit { engine: engine.clone(), ..Unit::of(Use { is_open: true, ..one }) };
    reading.units.extend(open.into_iter().map(unit));
    reading.units.sort_by_key(|unit| unit.range.start);
}

/// A setting moves all that use it, so it is changed only if all of them are rewritten. So is a job.
fn hold_together(repository: &Repository<'_, '_>, jobs: &[Job], readings: &mut [Reading<'_>], held: &HeldSettings) {
    jobs::hold_qualified_frames(repository, readings);
    let mut pinned: HashSet<(usize, usize)> = readings.iter().flat_map(|reading| reading.pinned.clone()).collect();
    // Spark and Hive need different names.
    let mut new_values = HashMap::new();
    for (file, edit) in readings.iter().flat_map(|reading| &reading.units).flat_map(|unit| &unit.rewrite.remote) {
        let is_within_edit = |own: &Edit| (own.start..own.end).contains(&edit.start);
        let is_covered = readings[*file].units.iter().flat_map(|unit| &unit.rewrite.edits).any(is_within_edit);
        if is_covered || *new_values.entry((*file, edit.start, edit.nesting)).or_insert(edit) != edit {
            pinned.insert((*file, edit.start));
        }
    }
    let mut known = None;
    loop {
        let count = readings.iter().flat_map(|reading| &reading.units).filter(|unit| unit.rewrite.is_held()).count()
            + pinned.len();
        if known.replace(count) == Some(count) {
            return;
        }
        jobs.iter().for_each(|job| job.hold(repository, readings));
        for unit in readings.iter_mut().flat_map(|reading| &mut reading.units) {
            let settings: Vec<_> = unit.rewrite.remote.iter().map(|(file, edit)| (*file, edit.start)).collect();
            if let Some(why) = settings.iter().find_map(|setting| held.get(setting)) {
                unit.rewrite.hold(why);
            } else if settings.iter().any(|setting| pinned.contains(setting)) {
                unit.rewrite.hold("the setting that names its table is also used by code that cannot move with it");
            }
            pinned.extend(settings.into_iter().filter(|_| unit.rewrite.is_held()));
        }
    }
}

/// The comment with every reason, doubt and edit of a unit that is left as it is, unless it has one.
fn comment(source: &Source<'_>, tables: &Tables<'_>, unit: &Unit<'_>) -> Option<Edit> {
    // The code may be another database's, and an answer would leave the comment behind.
    if unit.question.is_some() {
        return None;
    }
    let text = &*source.text;
    let at = unit.anchor?;
    let above = text[..line_start(text, at)].lines().next_back().unwrap_or_default();
    let mark = source.cell_at(at).language.comment_mark();
    let outcomes = unit.rewrite.uses.iter().map(|one| Outcome::of(tables, one, unit));
    let lines = outcomes.filter(|one| one.state >= ConsumerState::NeedsEdit).flat_map(|one| one.lines());
    let mut comment = String::new();
    for line in lines.filter(|line| line != HELD_BY_OTHER).unique() {
        // Shells of engines split at semicolons, and fill variables, in comments too.
        let line: String =
            line.replace(';', ",").chars().filter(|c| !c.is_control() && !"${}%\\".contains(*c)).collect();
        comment += &format!("{mark} {COMMENT} {line}\n{}", indentation(text, at));
    }
    (!above.contains(COMMENT)).then(|| Edit::insert(at, Nesting::BeginsLine, comment))
}

/// A statement for the engine, or why it cannot be run.
#[derive(Debug, Clone)]
pub(crate) struct Runnable {
    pub(crate) sql: Result<String, String>,
    /// The mode of overwriting in which it certainly runs.
    pub(crate) mode: Option<String>,
    /// The positions of its findings.
    pub(crate) findings: std::ops::Range<usize>,
}

/// How many edits a verification had to test. A use with an edit counts as one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Coverage {
    /// All edits.
    pub edits: usize,
    /// Those that the engine did not run.
    pub not_run: usize,
}

impl std::fmt::Display for Coverage {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(to, "edits that could not be run: {} of {}", self.not_run, self.edits)
    }
}
