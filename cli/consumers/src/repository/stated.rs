//! The file in which users state what their code does not show: the engines of paths and functions, and versions.

use std::borrow::Cow;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use regex::Regex;
use skein_model::shown::shortened;

use super::runner::Runner;

/// The file's name, and the one that Notepad gives it.
pub(crate) const NAMES: [&str; 2] = [".skein-engines", ".skein-engines.txt"];
pub(crate) const ENGINES: &str = "spark, hive, trino, or other for another database";
const MAX_BYTES: u64 = 1 << 20;
/// In `static` mode an overwrite of Iceberg replaces all that its `PARTITION` clause does not exclude; in `dynamic` mode, only
/// partitions that get rows.
pub(crate) const MODE: &str = "spark.sql.sources.partitionOverwriteMode";
/// Its last part, which is also an option of a DataFrame's writer and a key of `.skein-engines`.
pub(super) const MODE_KEY: &str = "partitionOverwriteMode";

/// A major and a minor version.
pub(crate) type Version = (u32, u32);

/// The number of a line that is an answer from the inbox.
pub(crate) const ANSWER: usize = 0;
/// Precedes the folder of the file that an answer is for, unless that is the top of the repository.
pub(crate) const ANSWER_SCOPE: &str = " # in ";

#[derive(Debug, Clone, Default)]
pub(crate) struct Stated {
    /// Where the file is, or would be, as findings show it.
    pub(crate) name: String,
    /// The path of its folder from the top of the git repository, with a slash at its end. Empty at the top.
    pub(crate) folder: String,
    pub(crate) airflow: Option<Version>,
    pub(crate) spark: Option<Version>,
    /// The mode of overwriting in which sessions of Spark begin.
    pub(crate) mode: Option<String>,
    marks: Vec<StatedMark>,
    lines: Vec<Line>,
}

/// A comment that settles a statement of another file.
#[derive(Debug, Clone)]
struct StatedMark {
    number: usize,
    text: String,
    path: String,
}

#[derive(Debug, Clone)]
pub(crate) struct Line {
    pub(crate) number: usize,
    pub(crate) runner: Runner,
    /// A path, or a function with `()`.
    subject: String,
    matcher: Regex,
}

impl Stated {
    pub(crate) fn empty(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    /// Reads the file at `path`, and checks that the folders that it names exist.
    pub(super) fn read(name: &str, path: &Path) -> Result<Self> {
        let unreadable = || format!("{name} cannot be read");
        let metadata = path.symlink_metadata().with_context(unreadable)?;
        if !metadata.is_file() || metadata.len() > MAX_BYTES {
            bail!("{name} is a link, a folder or larger than 1 MiB\nnext: make it a plain text file");
        }
        let stated = Self::parse(name, &std::fs::read(path).with_context(unreadable)?)?;
        // A misspelt exception would leave its code to a broader line.
        for line in stated.lines.iter().filter(|line| !line.is_function()) {
            let fixed = line.fixed_path();
            let leaves_folder = fixed.split('/').any(|part| part == "..");
            if leaves_folder || !fixed.is_empty() && !path.with_file_name(fixed).exists() {
                bail!(
                    "{name}:{}: the path {fixed} does not exist\nnext: write a path from the folder of this file, or a function with ()",
                    line.number
                );
            }
        }
        Ok(stated)
    }

    pub(super) fn parse(name: &str, bytes: &[u8]) -> Result<Self> {
        let mut stated = Self::empty(name);
        for (number, line) in (1..).zip(decoded(bytes).replace("\r\n", "\n").split(['\n', '\r'])) {
            if let Some(found) = pattern!(r"#\s*(skein:(?:checked|verified) [\w-]+)(.*)").captures(line) {
                let path = found[2].trim().replace('\\', "/").trim_start_matches("./").to_owned();
                stated.marks.push(StatedMark { number, text: found[1].to_owned(), path });
            }
            let line = pattern!(r"(?:^|\s)#.*").replace(line.trim_start_matches('\u{feff}'), "");
            if !line.trim().is_empty() {
                stated
                    .add(number, line.trim())
                    .map_err(|why| anyhow!("{name}:{number}: {why}\nnext: see `skein docs consumers-engines`"))?;
            }
        }
        Ok(stated)
    }

    /// The same with the answers for its folder. The path of a mark begins at the top of the repository.
    ///
    /// An answer outlives the code that it was given for, so one that no longer fits is left out.
    pub(super) fn with_answers(&self, answers: &[String]) -> Self {
        let mut stated = self.clone();
        for answer in answers {
            let Ok(mut parsed) = Self::parse(&self.name, answer.as_bytes()) else { continue };
            if let Some(mark) = parsed.marks.pop()
                && let Some(path) = mark.path.strip_prefix(&self.folder)
            {
                stated.marks.push(StatedMark { number: ANSWER, path: path.to_owned(), text: mark.text });
            }
            if answer.split_once(ANSWER_SCOPE).map_or("", |(_, folder)| folder) != self.folder {
                continue;
            }
            stated.airflow = stated.airflow.or(parsed.airflow);
            stated.spark = stated.spark.or(parsed.spark);
            stated.mode = stated.mode.or(parsed.mode);
            let line = parsed.lines.pop().map(|line| Line { number: ANSWER, ..line });
            let is_new = |line: &Line| stated.lines.iter().all(|one| one.matcher.as_str() != line.matcher.as_str());
            let line = line.filter(is_new);
            stated.lines.extend(line);
        }
        stated
    }

    fn add(&mut self, number: usize, line: &str) -> Result<(), String> {
        let unquoted = |text: &str| text.trim().trim_matches(['"', '\'', '`', '“', '”']).to_owned();
        let parts = line.rsplit_once([':', '=', '：']).or_else(|| line.rsplit_once(char::is_whitespace));
        let (subject, value) = parts
            .map(|(subject, value)| (unquoted(subject), unquoted(value).to_lowercase()))
            .filter(|(subject, value)| !subject.is_empty() && !value.is_empty())
            .ok_or_else(|| {
                format!("found `{}`; expected a line like `etl/: hive` or `run(): spark`", shortened(line, 60))
            })?;
        let runner = match value.as_str() {
            "engine" => return Err(format!("replace ENGINE with {ENGINES}")),

            "spark" => Runner::Spark,
            "hive" => Runner::Hive,
            "trino" | "presto" | "athena" | "impala" => Runner::OtherEngine,
            "other" | "mysql" | "postgres" | "postgresql" | "oracle" => Runner::OtherDatabase,
            "static" | "dynamic" if subject == MODE_KEY || subject == MODE => {
                self.mode = Some(value);
                return Ok(());
            }
            _ if subject.eq_ignore_ascii_case("airflow") => {
                self.airflow = Some(version(&value).ok_or("expected a version like `airflow: 2.7`")?);
                return Ok(());
            }
            _ if subject.eq_ignore_ascii_case("spark") => {
                self.spark = Some(version(&value).ok_or("expected a version like `spark: 3.5`")?);
                return Ok(());
            }
            _ => return Err(format!("`{}` is no engine; expected {ENGINES}", shortened(&value, 60))),
        };
        let subject = match subject.replace('\\', "/").as_str() {
            "." | "./" | "/" => "*".to_owned(),
            path => path.strip_prefix("./").map_or_else(|| path.to_owned(), |rest| format!("/{rest}")),
        };
        let matcher = matcher(&subject)?;
        if let Some(other) =
            self.lines.iter().find(|other| other.matcher.as_str() == matcher.as_str() && other.runner != runner)
        {
            return Err(format!("line {} gives {subject} another engine", other.number));
        }
        self.lines.push(Line { number, runner, matcher, subject });
        Ok(())
    }

    /// A warning for each function and each pattern that none of the files, given by path and text, has, and for each mark without a path.
    pub(super) fn unused(&self, files: &[(&str, Cow<'_, str>)]) -> Vec<String> {
        let is_used = |line: &Line| match line.subject.strip_suffix("()") {
            Some(name) => {
                files.iter().any(|(_, text)| name.split(['.', '*', '(', ')']).all(|word| text.contains(word)))
            }
            None => !line.subject.contains('*') || files.iter().any(|(path, _)| line.matcher.is_match(path)),
        };
        let unused = self.lines.iter().filter(|line| line.number != ANSWER && !is_used(line));
        let pathless = self.marks.iter().filter(|mark| mark.path.is_empty()).map(|mark| {
            format!("{}:{}: the mark has no effect: add the path of its file after it", self.name, mark.number)
        });
        unused
            .map(|line| format!("{}:{}: {} matches nothing in the scanned files", self.name, line.number, line.subject))
            .chain(pathless)
            .collect()
    }

    /// Whether it has a mark for the file with this path below its folder.
    pub(crate) fn has_mark(&self, text: &str, path: &str) -> bool {
        self.marks.iter().any(|mark| mark.text == text && mark.path == path)
    }

    pub(crate) fn runners(&self) -> impl Iterator<Item = Runner> {
        self.lines.iter().map(|line| line.runner)
    }

    /// The most specific line for a path below the file's folder. A committed line outranks an answer, unless the answer names
    /// this very file: that one was asked for because the file's syntax contradicts the committed pattern.
    pub(crate) fn of_path(&self, path: &str) -> Option<&Line> {
        let lines = self.lines.iter().filter(|line| !line.is_function() && line.matcher.is_match(path));
        lines.max_by_key(|line| (line.names_file(path), line.number != ANSWER, line.fixed_path().len(), line.letters()))
    }

    /// The most specific line for a dotted name or a command. A committed line outranks an answer.
    pub(crate) fn of_function(&self, name: &str) -> Option<&Line> {
        self.lines
            .iter()
            .filter(|line| line.is_function() && line.matcher.is_match(name))
            .max_by_key(|line| (line.number != ANSWER, line.letters()))
    }
}

impl Line {
    fn is_function(&self) -> bool {
        self.subject.ends_with("()")
    }

    pub(crate) fn names_file(&self, path: &str) -> bool {
        self.subject.trim_start_matches('/') == path
    }

    /// The whole parts of its path before the first wildcard.
    fn fixed_path(&self) -> &str {
        let end =
            self.subject.find('*').map_or(self.subject.len(), |star| self.subject[..star].rfind('/').unwrap_or(0));
        self.subject[..end].trim_matches('/')
    }

    fn letters(&self) -> usize {
        self.subject.chars().filter(|c| !"*/".contains(*c)).count()
    }
}

fn matcher(subject: &str) -> Result<Regex, String> {
    let glob =
        |text: &str| regex::escape(text).replace(r"\*\*/", "(?:.+/)?").replace(r"\*\*", ".*").replace(r"\*", "[^/]*");
    let expression = match subject.strip_suffix("()") {
        Some(name) if pattern!(r"^[\w$.*()-]+$").is_match(name) => {
            format!("(?:^|[./]){}$", glob(&name.replace("()", "")))
        }
        Some(_) => return Err("expected one function a line, like `hive.run(): hive`".to_owned()),
        None if subject.contains([',', '{']) && subject.contains('*') || subject.starts_with(['!', '-']) => {
            return Err("expected one path a line, with no other wildcards than * and **".to_owned());
        }
        None if subject.contains('*') && !subject.contains('/') => format!("(?:^|/){}(?:$|/)", glob(subject)),
        None => format!("^{}(?:$|/)", glob(subject.trim_end_matches("/**").trim_matches('/'))),
    };
    Regex::new(&expression).map_err(|_| "the pattern is too long".to_owned())
}

pub(crate) fn version(text: &str) -> Option<Version> {
    let mut parts = text.split('.');
    Some((parts.next()?.parse().ok()?, parts.next().and_then(|minor| minor.parse().ok()).unwrap_or(0)))
}

/// PowerShell's `>` writes UTF-16.
fn decoded(bytes: &[u8]) -> String {
    let unit = match bytes {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ => return String::from_utf8_lossy(bytes).into_owned(),
    };
    String::from_utf16_lossy(&bytes.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>())
}
