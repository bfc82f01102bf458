//! Scans all files, decides what is rewritten, and gives the findings.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Mutex;

use serde::Serialize;
use skein_protocol::consumers::{Consumer, ConsumerState, RewriteQuestion, RewriteReply};

use crate::Options;
use crate::code::{Code, indentation, line_start};
use crate::edit::{self, Edit, Nesting};
use crate::names::Tables;
use crate::repository::dbt;
use crate::repository::files::{File, Files, Language};
use crate::repository::reader::{self, Reader, Reading, Unit};
use crate::repository::sharing;
use crate::repository::variables::Variables;
use crate::sql::{self, Rewrite, Session};

/// The stack of a thread: enough for the tree of the longest statement.
const STACK_BYTES: usize = 512 << 20;
/// Begins the comments that a rewrite leaves.
const COMMENT: &str = "skein:";

/// A use of a table.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The part of it that the node keeps.
    #[serde(flatten)]
    pub consumer: Consumer,
    /// Why its edit reached its level, and no higher one.
    pub evidence: Option<String>,
}

/// A file, or a part of one, that is not understood. It may use any table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Unread {
    /// Its path.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
    /// The reason.
    pub why: String,
    /// Whether it was parsed, and only the value of a variable is missing.
    pub lacks_value: bool,
}

/// A statement for the engine, or why it cannot be run.
#[derive(Debug, Clone)]
pub(crate) struct Runnable {
    pub(crate) sql: Result<String, String>,
    /// The positions of its findings.
    pub(crate) findings: std::ops::Range<usize>,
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
    #[serde(skip)]
    edits: BTreeMap<usize, Vec<Edit>>,
    /// The statements of each file, by its name.
    #[serde(skip)]
    pub(crate) scripts: BTreeMap<String, Vec<Runnable>>,
}

/// Asks the agent's model.
pub(crate) type Ask<'a> = &'a dyn Fn(&RewriteQuestion) -> anyhow::Result<RewriteReply>;

/// Calls `work` for `0..count` on all cores.
fn each<T: Send>(count: usize, work: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let (next, done) = (Mutex::new(0..count), Mutex::new(BTreeMap::new()));
    let take = || next.lock().expect("no thread panics with the lock").next();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from).min(count) {
            let run = || {
                std::iter::from_fn(take).map(|at| (at, work(at))).for_each(|(at, result)| {
                    drop(done.lock().expect("no thread panics with the lock").insert(at, result))
                })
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
        let tables = Tables::of(options);
        Self::finished(files, read(files, &tables))
    }

    /// The same, with the model's edits for statements that no rule can rewrite.
    ///
    /// # Errors
    /// When `ask` fails.
    pub fn with_model(files: &Files, options: &Options, ask: Ask<'_>) -> anyhow::Result<Self> {
        let tables = Tables::of(options);
        let mut readings = read(files, &tables);
        for (file, reading) in files.read.iter().zip(&mut readings).filter(|(file, _)| file.language == Language::Sql) {
            let text = file.text();
            for unit in reading.units.iter_mut().filter(|unit| unit.rewrite.is_held() && unit.anchor.is_some()) {
                consult(&tables, &text, unit, ask)?;
            }
        }
        Ok(Self::finished(files, readings))
    }

    fn finished(files: &Files, readings: Vec<Reading<'_>>) -> Self {
        let mut scan =
            Self { files: files.read.len() + files.unread.len(), unread: files.unread.clone(), ..Self::default() };
        for (position, (file, reading)) in files.read.iter().zip(readings).enumerate() {
            let text = file.text();
            let ends: Vec<usize> = text.match_indices('\n').map(|(at, _)| at).collect();
            let line = |at: usize| u32::try_from(ends.partition_point(|end| *end < at) + 1).unwrap_or(u32::MAX);
            let unread = reading.unread.into_iter().map(|(at, why, lacks_value)| Unread {
                file: file.name.clone(),
                line: line(at),
                why,
                lacks_value,
            });
            scan.unread.extend(unread);
            for mut unit in reading.units {
                let (first, is_held) = (scan.uses.len(), unit.rewrite.is_held());
                unit.rewrite.uses.sort_by_key(|one| one.range.start);
                for one in &unit.rewrite.uses {
                    let (state, notes) = match () {
                        () if one.is_moved => (ConsumerState::Moved, Vec::new()),
                        () if is_held && one.obstacles.is_empty() => {
                            (ConsumerState::NeedsPerson, vec!["another part of its statement needs a person"])
                        }
                        () if is_held => {
                            (ConsumerState::NeedsPerson, one.obstacles.iter().map(String::as_str).collect())
                        }
                        () if one.changes.is_empty() => (ConsumerState::Fine, Vec::new()),
                        () => (ConsumerState::NeedsEdit, one.changes.iter().map(String::as_str).collect()),
                    };
                    let (table, file, line, note) =
                        (one.table.old.clone(), file.name.clone(), line(one.range.start), notes.join("; "));
                    let consumer = Consumer {
                        table,
                        file,
                        line,
                        writes: one.writes,
                        state,
                        level: None,
                        by_model: unit.by_model,
                        note,
                    };
                    scan.uses.push(Finding { consumer, evidence: None });
                }
                let findings = first..scan.uses.len();
                scan.scripts
                    .entry(file.name.clone())
                    .or_default()
                    .extend(unit.sql.take().map(|sql| Runnable { sql, findings }));
                let own = if is_held { Vec::from_iter(comment(file, &text, &unit)) } else { unit.rewrite.edits };
                let remote = unit.rewrite.remote.into_iter().filter(|_| !is_held);
                for (file, edit) in own.into_iter().map(|edit| (position, edit)).chain(remote) {
                    scan.edits.entry(file).or_default().push(edit);
                }
            }
        }
        scan.unread.sort();
        scan.unread.dedup();
        scan
    }

    /// The same files with the edits.
    #[must_use]
    pub fn rewritten(&self, files: &Files) -> Files {
        let mut files = files.clone();
        for (file, edits) in &self.edits {
            files.read[*file].bytes = edit::applied(&files.read[*file].bytes, edits);
        }
        files
    }

    /// The number of uses in `state`.
    #[must_use]
    pub fn count(&self, state: ConsumerState) -> usize {
        self.uses.iter().filter(|one| one.consumer.state == state).count()
    }

    /// The number of files of which something is not understood.
    #[must_use]
    pub fn unread_files(&self) -> usize {
        self.unread.iter().map(|one| &one.file).collect::<HashSet<_>>().len()
    }
}

fn read<'m>(all: &Files, tables: &Tables<'m>) -> Vec<Reading<'m>> {
    let files = all.read.as_slice();
    let definitions = each(files.len(), |file| reader::definitions(&files[file]));
    let (mut variables, mut broken) = (Variables::of(files, definitions, &tables.options.variables), Vec::new());
    for (position, file) in
        files.iter().enumerate().filter(|(_, file)| file.name.ends_with(".yml") || file.name.ends_with(".yaml"))
    {
        match dbt::sources(tables, position, &file.text()) {
            Ok(sources) => sources.into_iter().for_each(|(name, value)| variables.define(name, value)),
            Err(why) => broken.push((position, why)),
        }
    }
    let programs_set_mode = files.iter().any(crate::host::sets_mode);
    let mut readings =
        each(files.len(), |file| Reader { tables, variables: &variables, files, file, programs_set_mode }.read());
    broken.into_iter().for_each(|(file, why)| readings[file].unread.push((0, why, false)));
    let held = sharing::held_settings(all, tables, &variables, &mut readings);
    let bound: HashSet<(usize, usize)> =
        readings.iter().flat_map(|reading| &reading.bound).flat_map(|(value, _)| value.places()).collect();
    for (file, reading) in readings.iter_mut().enumerate() {
        let mut seen = HashSet::new();
        for mention in reading
            .mentions
            .drain(..)
            .filter(|one| !bound.contains(&(file, one.range.start)) && seen.insert((one.range.start, &one.table.old)))
        {
            let range = mention.range.clone();
            reading.units.push(Unit {
                range,
                rewrite: Rewrite { uses: vec![mention], ..Rewrite::default() },
                ..Unit::default()
            });
        }
        reading.units.sort_by_key(|unit| unit.range.start);
    }
    hold_together(&mut readings, &held);
    readings
}

/// A setting moves all that use it, so it is changed only if all of them are rewritten.
fn hold_together(readings: &mut [Reading<'_>], held: &HashMap<(usize, usize), String>) {
    let mut pinned: HashSet<(usize, usize)> = readings.iter().flat_map(|reading| reading.pinned.clone()).collect();
    let mut known = usize::MAX;
    while std::mem::replace(&mut known, pinned.len()) != pinned.len() {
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

/// The comment that tells why a unit is left as it is, unless it has one.
fn comment(file: &File, text: &str, unit: &Unit<'_>) -> Option<Edit> {
    let (at, why) = (unit.anchor?, unit.rewrite.uses.iter().flat_map(|one| &one.obstacles).next()?);
    let above = text[..line_start(text, at)].lines().next_back().unwrap_or_default();
    let mark = match file.language {
        Language::Sql => "--",
        Language::Python => "#",
        _ => "//",
    };
    // Shells of engines split at semicolons, and fill variables, in comments too.
    let why: String = why.replace(';', ",").chars().filter(|c| !c.is_control() && !"${}\\".contains(*c)).collect();
    (!above.contains(COMMENT))
        .then(|| Edit::insert(at, Nesting::BeginsLine, format!("{mark} {COMMENT} {why}\n{}", indentation(text, at))))
}

/// Takes the model's rewrite of a statement, if it passes what can be checked without an engine.
fn consult(tables: &Tables<'_>, text: &str, unit: &mut Unit<'_>, ask: Ask<'_>) -> anyhow::Result<()> {
    let (old, uses) = (&text[unit.range.clone()], &mut unit.rewrite.uses);
    // Only a person knows which table a name means, and what else a setting moves.
    let is_plain = |one: &sql::Use<'_>| {
        one.table.obstacle.is_none()
            && text[one.range.clone()].contains('.')
            && !text[one.range.clone()].contains(['{', '/'])
    };
    if !uses.iter().all(is_plain) {
        return Ok(());
    }
    let question = RewriteQuestion {
        sql: old.to_owned(),
        reasons: uses.iter().flat_map(|one| one.obstacles.clone()).collect(),
        catalog: tables.catalog().unwrap_or_default().to_owned(),
        tables: uses
            .iter()
            .map(|one| (&one.table.old, one.table.clone()))
            .collect::<BTreeMap<_, _>>()
            .into_values()
            .collect(),
    };
    let reply = ask(&question)?;
    let new = reply.sql.trim().trim_end_matches(';');
    let verdict = if new.is_empty() { Err(reply.cannot) } else { check_reply(tables, old, new) };
    for one in uses.iter_mut().filter(|one| !one.is_moved) {
        match &verdict {
            Ok(()) => (one.changes, one.obstacles) = (["a model rewrote the statement".to_owned()].into(), [].into()),
            Err(why) if !one.obstacles.is_empty() => {
                one.refuse(format!("the model has no rewrite either: {}", skein_protocol::shown::shortened(why, 150)))
            }
            Err(_) => {}
        }
    }
    if verdict.is_ok() {
        let marked = format!("-- {COMMENT} a model wrote this statement\n{}{new}", indentation(text, unit.range.start));
        (unit.rewrite.edits, unit.by_model) = (vec![Edit::replace(unit.range.clone(), marked)], true);
    }
    Ok(())
}

/// A reply must be one query or write, over the new tables in the place of the old, that writes what the statement wrote.
fn check_reply(tables: &Tables<'_>, old: &str, new: &str) -> Result<(), String> {
    let facts = |sql: &str| {
        let mut code = Code::new(sql);
        code.mask_templates(0..sql.len());
        sql::alone(tables, (&code.text, &Session::default()), |site, statement| {
            let uses = site.rewrite(statement).uses;
            let is_own = |name: &sql::lexer::Span| uses.iter().any(|one| one.range == site.bytes(name));
            let others = statement
                .targets
                .iter()
                .filter(|(name, _)| !is_own(name))
                .map(|(name, _)| code.text[site.bytes(name)].to_lowercase());
            let used: std::collections::BTreeSet<_> =
                uses.iter().map(|one| (one.table.old.clone(), one.writes)).collect();
            let has_files = site.tokens.iter().any(|token| token.is("DIRECTORY|LOCATION"));
            let ends_clean = site.tokens.last().is_some_and(|last| last.end() == sql.len());
            (
                (used, others.collect::<Vec<_>>()),
                uses.iter().all(|one| one.is_moved),
                !statement.queries.is_empty() && !has_files && ends_clean,
            )
        })
    };
    match (facts(old)?, facts(new)?) {
        (_, (_, _, false)) => Err("its reply is no plain query or write".to_owned()),
        (_, (_, false, _)) => Err("its reply still uses an old table".to_owned()),
        ((before, ..), (after, ..)) if before != after => Err("its reply reads or writes other tables".to_owned()),
        _ => Ok(()),
    }
}
