//! A file as code. A notebook is decoded into its cells, and edits of them are encoded again; any other file is one cell.

use std::borrow::Cow;
use std::ops::Range;

use itertools::Itertools;

use super::files::{File, Language};
use super::notebook::{self, Cell};
use super::runner::Runner;
use super::stated::Stated;
use crate::edit::Edit;

#[derive(Debug)]
pub(crate) struct Source<'a> {
    pub(crate) name: &'a str,
    pub(crate) language: Language,
    pub(crate) text: Cow<'a, str>,
    pub(crate) cells: Vec<Cell>,
    /// The user's word, and the file's path as that names it.
    pub(crate) stated: &'a Stated,
    pub(crate) stated_path: &'a str,
    pub(crate) file: &'a File,
    /// For each byte of a notebook's text, its position in the file.
    origins: Vec<usize>,
}

impl<'a> Source<'a> {
    pub(crate) fn of(file: &'a File) -> Self {
        let mut text = file.text();
        let (language, cells, origins) = match notebook::decoded(&text, file.language) {
            Some(decoded) => {
                text = decoded.text.into();
                (Language::Notebook, decoded.cells, decoded.origins)
            }
            None => {
                let language = by_content(file, &text);
                (language, vec![Cell::new(0..text.len(), language)], Vec::new())
            }
        };
        let File { name, stated, stated_path, .. } = file;
        Self { name, language, text, cells, stated, stated_path, file, origins }
    }

    /// The engine that the user states for its path.
    pub(crate) fn stated_runner(&self) -> Option<Runner> {
        self.stated.of_path(self.stated_path).map(|line| line.runner)
    }

    /// The line in the file of a position in the text.
    pub(crate) fn line(&self, at: usize) -> usize {
        self.file.bytes[..self.origin(at)].split(|byte| *byte == b'\n').count()
    }

    pub(crate) fn cell_at(&self, at: usize) -> &Cell {
        &self.cells[self.cells.partition_point(|cell| cell.range.start <= at).saturating_sub(1)]
    }

    pub(crate) fn ranges_of(&self, language: Language) -> Vec<Range<usize>> {
        self.cells.iter().filter(|cell| cell.language == language).map(|cell| cell.range.clone()).collect()
    }

    pub(crate) fn is_xml(&self) -> bool {
        self.name.ends_with(".xml")
    }

    /// The position in the file of a position in the text.
    pub(crate) fn origin(&self, at: usize) -> usize {
        self.origins.get(at).copied().unwrap_or(at)
    }

    /// An edit of the text as one of the file.
    pub(crate) fn encoded(&self, mut edit: Edit) -> Edit {
        if self.language != Language::Notebook {
            return edit;
        }
        let cell = self.cell_at(edit.start);
        let encode = |line: &str| match cell.is_json {
            true => {
                let quoted = serde_json::Value::from(line).to_string();
                quoted[1..quoted.len() - 1].to_owned()
            }
            false => line.to_owned(),
        };
        edit.text = edit.plain_text().split('\n').map(encode).join(&cell.line_break);
        edit.start = self.origin(edit.start);
        edit.end = self.origin(edit.end);
        edit
    }
}

/// The language of a file whose name does not tell all.
fn by_content(file: &File, text: &str) -> Language {
    // Skein's policies, mappings and scans name tables, and use none.
    let is_ours =
        || ["skein/v1", "\"newColumns\"", "\"byModel\"", "\"setAside\""].iter().any(|sign| text.contains(sign));
    let interpreter = text.strip_prefix("#!").and_then(|rest| rest.lines().next()).unwrap_or_default();
    match file.language {
        Language::Settings if is_ours() => Language::Prose,
        Language::Notebook => Language::Other,
        Language::Other if interpreter.contains("python") => Language::Python,
        Language::Other if interpreter.split(['/', ' ']).any(|word| ["sh", "bash", "ksh", "zsh"].contains(&word)) => {
            Language::Shell
        }
        language => language,
    }
}
