//! The engine of a statement, with the evidence for it. Without evidence there is a question, and no edit.

use std::collections::BTreeSet;
use std::ops::Range;

use itertools::Itertools;
use serde::Serialize;
use skein_model::connection::LegacyEngine;

use super::calls::{Calls, command_around};
use super::files::Language;
use super::runner::Runner;
use super::settings::is_name_char;
use super::source::Source;
use super::stated::{ANSWER, ANSWER_SCOPE, ENGINES, Line, MODE, MODE_KEY, Stated};
use crate::Options;
use crate::code::range_in;
use crate::edit::COMMENT;
use crate::names::base_name;

/// Something that the code does not show, and that one line answers for all like cases.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Question {
    /// The question.
    pub text: String,
    /// The file that takes the answer.
    pub file: String,
    /// The line to add, with a word in capitals for the answer.
    pub line: String,
    /// The possible answers.
    pub answers: &'static str,
    /// The answers that the inbox offers.
    #[serde(skip)]
    pub(crate) choices: &'static [Choice],
}

/// An answer to a [`Question`].
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Choice {
    pub(crate) label: &'static str,
    /// Replaces the word in capitals.
    pub(crate) value: &'static str,
}

const ENGINE_CHOICES: [Choice; 4] = [
    Choice { label: "Spark", value: "spark" },
    Choice { label: "Hive", value: "hive" },
    Choice { label: "Trino, Presto, Athena or Impala", value: "trino" },
    Choice { label: "Another database", value: "other" },
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// The function, command or action that executes it.
    Call(String),
    /// The file with the command that runs its script.
    Caller(String),
    /// The kind of its file or cell, or syntax that only one engine has.
    Kind,
    /// The same where other engines also run that kind, and the scanned code names none of them.
    UsualKind,
    /// The user's file.
    Stated {
        file: String,
        line: usize,
    },
    /// `--hive`.
    Flag,
    Missing(Question),
    Conflicting,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Engine {
    pub(crate) runner: Runner,
    pub(crate) evidence: Evidence,
}

impl Question {
    /// Asks for the mode in which sessions of Spark begin.
    pub(crate) fn of_mode(stated: &Stated) -> Self {
        Self {
            text: format!("An overwrite depends on {MODE}. Which value do your clusters give it?"),
            file: stated.name.clone(),
            line: format!("{MODE_KEY}: MODE"),
            answers: "static, which is Spark's default, or dynamic",
            choices: &[
                Choice { label: "static, or they do not set it", value: "static" },
                Choice { label: "dynamic", value: "dynamic" },
            ],
        }
    }

    /// The line that gives this answer, with the folder of its `.skein-engines`. `None` if no line can express its subject.
    pub(crate) fn answer(&self, choice: &Choice) -> Option<String> {
        let (subject, _) = self.line.rsplit_once(": ")?;
        let line = match self.file.rsplit_once('/') {
            Some((folder, _)) => format!("{subject}: {}{ANSWER_SCOPE}{folder}/", choice.value),
            None => format!("{subject}: {}", choice.value),
        };
        Stated::parse(&self.file, line.as_bytes()).is_ok().then_some(line)
    }

    pub(crate) fn note(&self) -> String {
        format!("{} Add \"{}\" to {}", self.text, self.line, self.file)
    }
}

impl Engine {
    pub(crate) fn by_call(runner: Runner, name: &str) -> Self {
        Self { runner, evidence: Evidence::Call(name.to_owned()) }
    }

    pub(crate) fn by_kind(runner: Runner) -> Self {
        Self { runner, evidence: Evidence::Kind }
    }

    fn stated(source: &Source<'_>, line: &Line) -> Self {
        Self { runner: line.runner, evidence: Evidence::Stated { file: source.stated.name.clone(), line: line.number } }
    }

    /// The user's word for a function that `source` calls.
    pub(crate) fn of_function(source: &Source<'_>, name: &str) -> Option<Self> {
        source.stated.of_function(name).map(|line| Self::stated(source, line))
    }

    /// The engine of SQL whose call shows none: by its syntax or the user's word. Else it asks about `function`, or about the path.
    pub(crate) fn unshown(source: &Source<'_>, options: &Options, sql: &str, function: Option<&str>) -> Self {
        match (Runner::of_dialect(sql), source.stated.of_path(source.stated_path)) {
            // Where the syntax contradicts a pattern or the file's ending, only a line for this very file settles it.
            (Some(Runner::OtherDatabase), Some(line))
                if line.runner != Runner::OtherDatabase && !line.names_file(source.stated_path) =>
            {
                Self::asked_about(source, source.stated_path)
            }
            (Some(Runner::OtherDatabase), None) if is_hiveql(source) => Self::asked_about(source, source.stated_path),
            (_, Some(line)) => Self::stated(source, line),
            (Some(runner), None) => Self::by_kind(runner),
            (None, None) if options.engine == LegacyEngine::Hive => {
                Self { runner: Runner::Hive, evidence: Evidence::Flag }
            }
            (None, None) => Self::asked(source, function),
        }
    }

    pub(crate) fn asked(source: &Source<'_>, function: Option<&str>) -> Self {
        let subject = function.map_or_else(|| like_paths(source.stated_path), |name| format!("{name}()"));
        Self::asked_about(source, &subject)
    }

    fn asked_about(source: &Source<'_>, subject: &str) -> Self {
        let question = Question {
            text: format!("Which engine runs the SQL of {subject}?"),
            file: source.stated.name.clone(),
            line: format!("{subject}: ENGINE"),
            answers: ENGINES,
            choices: &ENGINE_CHOICES,
        };
        Self { runner: Runner::Unclear, evidence: Evidence::Missing(question) }
    }

    /// The engine that all agree on, or the first open question.
    pub(crate) fn common(engines: impl IntoIterator<Item = Self>) -> Option<Self> {
        engines.into_iter().reduce(|one, other| match () {
            () if one.question().is_some() || one.runner == other.runner => one,
            () if other.question().is_some() => other,
            () => Self { runner: Runner::Unclear, evidence: Evidence::Conflicting },
        })
    }

    pub(crate) fn question(&self) -> Option<&Question> {
        if let Evidence::Missing(question) = &self.evidence { Some(question) } else { None }
    }

    /// Why its statements get the edits of this engine, if they do.
    pub(crate) fn reason(&self) -> Option<String> {
        let name = match self.runner {
            Runner::Spark => "Spark",
            Runner::Hive => "Hive",
            Runner::OtherEngine | Runner::OtherDatabase | Runner::Unclear => return None,
        };
        Some(match &self.evidence {
            Evidence::Call(call) => format!("{name} runs it, through {call}"),
            Evidence::Caller(file) => format!("{file} runs it on {name}"),
            Evidence::Kind => format!("only {name} runs this kind of script"),
            Evidence::UsualKind => {
                format!("{name} is assumed for this kind of file, since the scanned code names no other engine")
            }
            Evidence::Stated { line: ANSWER, .. } => format!("an answer in Skein's inbox says that {name} runs it"),
            Evidence::Stated { file, line } => format!("{file}:{line} says that {name} runs it"),
            Evidence::Flag => "--hive says that Hive runs it".to_owned(),
            Evidence::Missing(_) | Evidence::Conflicting => return None,
        })
    }
}

/// The pattern for the files with the same ending in the same top folder.
fn like_paths(path: &str) -> String {
    let Some((_, ending)) = base_name(path).rsplit_once('.') else { return format!("/{path}") };
    path.split_once('/').map_or_else(|| format!("/*.{ending}"), |(top, _)| format!("{top}/**/*.{ending}"))
}

/// The engine of each SQL file.
pub(crate) fn of_scripts(files: &[Source<'_>], calls: &Calls, options: &Options) -> Vec<Option<Engine>> {
    let named = std::cell::LazyCell::new(|| {
        let runs_any_script = pattern!(r"(?m)^[^#\n]*spark-sql\b[^\n]*\s-f\s+[^\s]*[$%{]");
        let spark_runs_scripts =
            files.iter().any(|file| file.language.may_be_code() && runs_any_script.is_match(&file.text));
        files.iter().flat_map(|file| hints(file, spark_runs_scripts)).collect::<BTreeSet<_>>()
    });
    let of_script = |position: usize, file: &Source<'_>| {
        if let Some(line) = file.stated.of_path(file.stated_path).filter(|line| line.names_file(file.stated_path)) {
            return Engine::stated(file, line);
        }
        let unshown = || Engine::unshown(file, options, &file.text, None);
        let mut called = Vec::new();
        for (caller, at) in &calls.callers[position] {
            let source = &files[*caller];
            let commands = pattern!(r"&&|\|\||; ").split(&source.text[at.clone()]);
            for command in commands.filter(|command| command.contains(base_name(file.name))) {
                let shown = of_caller(source, command).or_else(|| of_wrapper(files, calls, *caller, at));
                called.extend(shown.or_else(|| may_execute(source, command).then(unshown)));
            }
        }
        let is_called = !called.is_empty();
        let engine = Engine::common(called).unwrap_or_else(unshown);
        // Other files can only cast doubt on the kind of a script. They never choose its engine.
        let usual = if is_hiveql(file) { Runner::Hive } else { Runner::Spark };
        if !is_called && engine.question().is_some() && named.iter().all(|runner| *runner == usual) {
            return Engine { runner: usual, evidence: Evidence::UsualKind };
        }
        engine
    };
    files.iter().enumerate().map(|(at, file)| (file.language == Language::Sql).then(|| of_script(at, file))).collect()
}

/// Whether a command that shows no engine may still run the script that it names.
fn may_execute(caller: &Source<'_>, command: &str) -> bool {
    matches!(caller.language, Language::Shell | Language::Python | Language::Scala | Language::Notebook)
        && !pattern!(r"^\s*(?:if\s+)?(?:\[|(?:echo|print|test|cp|mv|rm|chmod|sed|hdfs|hadoop)\b)").is_match(command)
}

/// The engine of a command that names a script, or of the commands that get the variable that it sets.
fn of_caller(caller: &Source<'_>, command: &str) -> Option<Engine> {
    let of_command = |command: &str| {
        // The name of a script or of a task says nothing of its engine.
        let code = pattern!(r#"[\w./-]+\.[sh]ql\b(?:[^(]|$)|\b(?:task_id|name)\s*=\s*["'][^"']*|^\s*\w+\s*="#)
            .replace_all(command, " $$ ");
        let stated = code.split(|c| !is_name_char(c)).find_map(|word| Engine::of_function(caller, word));
        let evidence = Evidence::Caller(caller.name.to_owned());
        stated.or_else(|| Some(Engine { runner: Runner::named_in(&code).next()?, evidence }))
    };
    of_command(command).or_else(|| {
        let (_, [variable]) = pattern!(r"^\s*(?:(?:val|export|local) +)?(\w+) *=").captures(command)?.extract();
        let words = caller.text.split(|c| !is_name_char(c)).filter(|word| *word == variable);
        let commands = words.map(|word| command_around(caller, range_in(&caller.text, word).start));
        Engine::common(commands.filter_map(|range| of_command(&caller.text[range])))
    })
}

/// The engine of the shell script, or of the caller's own function, to which a command passes an SQL file.
fn of_wrapper(files: &[Source<'_>], calls: &Calls, caller: usize, command: &Range<usize>) -> Option<Engine> {
    let source = &files[caller];
    let scripts =
        calls.named[caller].iter().filter(|(script, at)| at == command && files[*script].language == Language::Shell);
    let is_called = |name: &str| source.text[command.clone()].split(|c| !is_name_char(c)).any(|word| word == name);
    let definitions = pattern!(r"(?m-u)^(?:def +|function +)?(\w+) *\((?u:.*)[:{,]\r?\n(?:(?:[ \t](?u:.*))?\r?\n)+");
    let functions = definitions
        .find_iter(&source.text)
        .map(|found| found.as_str())
        .filter(|body| body.split('(').next().and_then(|head| head.split_whitespace().last()).is_some_and(is_called));
    let bodies =
        scripts.map(|(script, _)| (&files[*script], &*files[*script].text)).chain(functions.map(|body| (source, body)));
    let mut engines = Vec::new();
    for (file, body) in bodies {
        for taken in pattern!(r#"\s-f\s+"?\$\{?\w+\}?(?:["\s]|$)|\b[hs]ql\s*=\s*\w+\s*[,)]"#).find_iter(body) {
            let inner = command_around(file, range_in(&file.text, taken.as_str()).start + 1);
            engines.extend(of_caller(file, &file.text[inner]));
        }
    }
    // The wrapper may give that database another script, and a mistake here would hide a use.
    Engine::common(engines).filter(|engine| engine.runner != Runner::OtherDatabase)
}

fn is_hiveql(file: &Source<'_>) -> bool {
    pattern!(r"(?i-u)\.(?:hql|q|hive|hiveql)(?:$|\.)").is_match(file.name)
}

/// The programs that a file hints at, even in a comment or in its path, and those that the user states.
///
/// `spark_runs_scripts` says that a command gives `spark-sql` a script whose name it computes.
fn hints(file: &Source<'_>, spark_runs_scripts: bool) -> BTreeSet<Runner> {
    if !file.language.may_be_code() {
        return BTreeSet::new();
    }
    let lines = file.text.lines().filter(|line| !line.contains(COMMENT));
    let text = lines.chain([file.stated_path]).join("\n");
    let mut found: BTreeSet<Runner> = Runner::named_in(&text).chain(file.stated.runners()).collect();
    for (runner, sign) in [
        (Runner::Spark, pattern!(r"(?i-u)\bspark\b")),
        (Runner::Hive, pattern!(r"(?im-u)\bhive\.\w+\(|import\s+hive\b|^hive/")),
        (Runner::OtherEngine, pattern!(r"(?i-u)\b(?:from|join|into)\s+hive\.\w+\.")),
        (Runner::OtherDatabase, pattern!(r"(?i-u)\b(?:postgres|mysql|snowflake|bigquery|redshift|clickhouse|flink)")),
    ] {
        found.extend(sign.is_match(&text).then_some(runner));
    }
    if file.language == Language::Sql {
        // Scripts for Spark have such settings too, so they only raise the question.
        let sets_hive = pattern!(r"(?im-u)^\s*set\s+(?:hive|mapred|mapreduce)\.").is_match(&file.text);
        found.extend((sets_hive && !spark_runs_scripts || is_hiveql(file)).then_some(Runner::Hive));
        found.extend(Runner::of_dialect(&file.text));
    }
    found
}
