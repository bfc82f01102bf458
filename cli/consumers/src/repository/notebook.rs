//! Decodes the cells of Jupyter's and Zeppelin's notebooks, and of Databricks' exports. Outputs are left out.

use std::ops::Range;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::files::Language;
use super::runner::Runner;
use crate::code::{indentation, range_in};

#[derive(Debug, Clone)]
pub(crate) struct Cell {
    pub(crate) range: Range<usize>,
    pub(crate) language: Language,
    /// The engine that its magic names.
    pub(crate) runner: Option<Runner>,
    /// Whether it must remain one statement, with no further lines.
    pub(crate) is_single: bool,
    /// How the file spells the start of a further line.
    pub(crate) line_break: String,
    pub(crate) is_json: bool,
}

impl Cell {
    pub(super) fn new(range: Range<usize>, language: Language) -> Self {
        Self { range, language, runner: None, is_single: false, line_break: "\n".to_owned(), is_json: false }
    }
}

#[derive(Default)]
pub(super) struct Decoded {
    pub(super) text: String,
    pub(super) origins: Vec<usize>,
    pub(super) cells: Vec<Cell>,
}

#[derive(Deserialize)]
struct Document<'a> {
    #[serde(borrow, alias = "paragraphs")]
    cells: Vec<Paragraph<'a>>,
    #[serde(default)]
    metadata: serde_json::Value,
}

#[derive(Deserialize)]
struct Paragraph<'a> {
    cell_type: Option<String>,
    #[serde(borrow, alias = "text")]
    source: Option<&'a RawValue>,
}

/// The cells of a file, if it is a notebook that has any.
pub(super) fn decoded(file: &str, language: Language) -> Option<Decoded> {
    let decoded = match language {
        Language::Notebook => of_json(file),
        Language::Settings if file.contains("\"paragraphs\"") && file.contains("\"angularObjects\"") => of_json(file),
        Language::Python | Language::Scala | Language::Sql => of_export(file, language),
        _ => None,
    };
    decoded.filter(|decoded| !decoded.cells.is_empty())
}

fn of_json(file: &str) -> Option<Decoded> {
    let document: Document<'_> = serde_json::from_str(file.trim_start_matches('\u{feff}')).ok()?;
    let databricks = &document.metadata["application/vnd.databricks.v1+notebook"];
    let names = [
        &databricks["language"],
        &document.metadata["language_info"]["name"],
        &document.metadata["kernelspec"]["language"],
    ];
    let kernel = names.iter().find_map(|name| name.as_str()).map_or(Language::Python, language_of);
    let mut decoded = Decoded::default();
    for paragraph in document.cells {
        let Some(source) = paragraph.source else { continue };
        let is_list = source.get().starts_with('[');
        let strings: Vec<&RawValue> = if is_list { serde_json::from_str(source.get()).ok()? } else { vec![source] };
        let Some(last) = strings.last().map(|last| range_in(file, last.get())) else { continue };
        let start = decoded.text.len();
        for string in strings {
            decoded.push_json(file, string.get().strip_prefix('"')?.strip_suffix('"')?)?;
        }
        let language = match paragraph.cell_type.as_deref() {
            Some("code") => kernel,
            Some(_) => Language::Prose,
            // Zeppelin's default interpreter.
            None => Language::Scala,
        };
        let line_break = match is_list {
            true => format!("\\n\",\n{}\"", indentation(file, last.start)),
            false => "\\n".to_owned(),
        };
        let is_spark = !databricks.is_null() || paragraph.cell_type.is_none();
        let cell = Cell::new(start..decoded.text.len(), language);
        decoded
            .add(Cell { line_break, is_json: true, runner: is_spark.then_some(Runner::Spark), ..cell }, last.end - 1);
    }
    Some(decoded)
}

fn of_export(file: &str, language: Language) -> Option<Decoded> {
    let magic = format!("{} MAGIC", language.comment_mark());
    let border = format!("{} COMMAND -----", language.comment_mark());
    if !file.contains(&magic) && !file.contains(&border) {
        return None;
    }
    let lines: Vec<&str> = file.split_inclusive('\n').collect();
    let is_same_cell =
        |one: &&str, next: &&str| one.starts_with(&magic) == next.starts_with(&magic) && !next.starts_with(&border);
    let mut decoded = Decoded::default();
    for lines in lines.chunk_by(is_same_cell) {
        let start = decoded.text.len();
        for line in lines {
            let code = line.strip_prefix(&magic).map_or(*line, |code| code.strip_prefix(' ').unwrap_or(code));
            decoded.text += code;
            decoded.origins.extend(range_in(file, code));
        }
        let mut cell = Cell { runner: Some(Runner::Spark), ..Cell::new(start..decoded.text.len(), language) };
        if lines[0].starts_with(&magic) {
            cell.language = Language::Other;
            cell.line_break = format!("\n{magic} ");
        }
        decoded.add(cell, range_in(file, lines[lines.len() - 1]).end);
    }
    Some(decoded)
}

/// The language of a kernel or a magic.
fn language_of(name: &str) -> Language {
    match name.rsplit('.').next().unwrap_or(name).to_lowercase().as_str() {
        "python" | "python3" | "py" | "pyspark" | "ipyspark" | "local" => Language::Python,
        "scala" | "spark" | "spark2" => Language::Scala,
        "sql" | "sparksql" | "hive" => Language::Sql,
        "sh" | "bash" | "shell" => Language::Shell,
        "md" | "md-sandbox" | "markdown" | "html" => Language::Prose,
        _ => Language::Other,
    }
}

impl Decoded {
    /// Appends the content of a JSON string, which is a part of `file`.
    fn push_json(&mut self, file: &str, content: &str) -> Option<()> {
        let mut rest = content;
        for character in serde_json::from_str::<String>(&format!("\"{content}\"")).ok()?.chars() {
            self.text.push(character);
            self.origins.resize(self.text.len(), range_in(file, rest).start);
            rest = rest.get(
                match rest.as_bytes() {
                    [b'\\', b'u', ..] => 6 * character.len_utf16(),
                    [b'\\', ..] => 2,
                    _ => character.len_utf8(),
                }..,
            )?;
        }
        Some(())
    }

    /// Adds a cell, which ends at `end` in the file, in the language that its magic names.
    fn add(&mut self, mut cell: Cell, end: usize) {
        self.text.push('\n');
        self.origins.push(end);
        let code = self.text[cell.range.clone()].trim_start();
        let magic = code.split_whitespace().next().unwrap_or_default();
        let name = magic.trim_start_matches('%');
        let is_jupyter = magic.starts_with("%%");
        let is_own_line = code.lines().next().is_some_and(|line| line.trim() == magic);
        let covers_cell = is_jupyter || (magic.starts_with('%') && (cell.runner.is_some() || is_own_line));
        let keeps_language = ["time", "timeit", "capture", "matplotlib"].contains(&name) || magic == "%%spark";
        if covers_cell && !keeps_language && cell.language != Language::Prose {
            cell.language = language_of(name);
            cell.is_single = is_jupyter;
            let options = code.lines().next().filter(|line| is_jupyter && line[magic.len()..].starts_with(" -"));
            cell.range.start = range_in(&self.text, options.unwrap_or(magic)).end;
            if name == "hive" {
                cell.runner = Some(Runner::Hive);
            } else if name == "sparksql" {
                cell.runner = Some(Runner::Spark);
            }
        }
        match cell.language {
            Language::Python => self.add_python(cell),
            _ => self.cells.push(cell),
        }
    }

    /// Lines that begin with `!` or with a magic become cells of their own.
    fn add_python(&mut self, cell: Cell) {
        let mut start = cell.range.start;
        for found in pattern!(r"(?m)^[ \t]*(?:\w+ *= *)?(!|%sql |%run )([^=\n](?:\\\r?\n|.)*)")
            .captures_iter(&self.text[cell.range.clone()])
        {
            let (line, [magic, code]) = found.extract();
            let line = range_in(&self.text, line);
            let language = if magic == "%sql " { Language::Sql } else { Language::Shell };
            self.cells.push(Cell { range: start..line.start, ..cell.clone() });
            self.cells.push(Cell { range: range_in(&self.text, code), language, is_single: true, ..cell.clone() });
            start = line.end;
        }
        self.cells.push(Cell { range: start..cell.range.end, ..cell });
    }
}
