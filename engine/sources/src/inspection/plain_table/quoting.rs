//! Decides what the quotes and backslashes in a table's CSV files mean, where a file alone does not show it.
//!
//! `"C:\\temp"` has two backslashes by RFC 4180, and one if Spark wrote it. Another file may settle that: only Spark's
//! dialect has `\"`, and only RFC 4180 has `""`. A table can have several writers, so backslashes are dropped only on the evidence
//! of a file that the same job wrote.

use std::collections::{BTreeMap, BTreeSet};

use skein_engine_formats::text::plain::FileSurvey;
use skein_model::source::PlainFormat;

const BACKSLASH: Option<u8> = Some(b'\\');

/// Notices a table whose files are read with and without quoting. `"Low"` would keep its quotes in some files only.
pub(super) struct BareQuotes {
    /// Whether the description sets `quote`.
    is_set: bool,
    is_shown: bool,
    /// The first file that can be read in both ways.
    doubtful: Option<String>,
}

impl BareQuotes {
    /// `were_published` says whether some published files were read without quoting.
    pub(super) fn new(is_set: bool, were_published: bool) -> Self {
        Self { is_set, is_shown: were_published, doubtful: None }
    }

    pub(super) fn add(&mut self, path: &str, file: &FileSurvey) {
        let Some(dialect) = &file.format.csv else { return };
        if dialect.quoting.quote.is_none() {
            self.is_shown = true;
        } else if file.signs.may_have_bare_quotes() {
            self.doubtful.get_or_insert_with(|| path.to_owned());
        }
    }

    /// The path of a file that needs a question.
    pub(super) fn in_doubt(self) -> Option<String> {
        self.doubtful.filter(|_| self.is_shown && !self.is_set)
    }
}

/// The evidence of a table's files for escape characters.
pub(super) struct Escapes {
    /// Whether the description sets `escape`.
    is_set: bool,
    is_shown: bool,
    is_ruled_out: bool,
    /// The [writes](write_of) that have a file with an escaped quote.
    escaping_writes: BTreeSet<String>,
    /// For each write, the first file that can be read in both ways.
    doubtful: BTreeMap<Option<String>, String>,
}

/// The start of the random id that Spark gives all files of one write, as `5b1c07aa` in `part-00003-5b1c07aa-…-c000.csv`.
/// Databricks has `tid-` and a number there. `None` for any other name.
fn write_of(path: &str) -> Option<String> {
    let name = path.rsplit('/').next()?;
    let (_task, rest) = name.strip_prefix("part-")?.split_once('-')?;
    let (id, _) = rest.trim_start_matches("tid-").split_once('-')?;
    (rest.contains("-c0") || rest.contains(".c0")).then(|| id.to_owned())
}

impl Escapes {
    /// `were_published` says whether the table's published files had escape characters.
    pub(super) fn new(is_set: bool, were_published: bool) -> Self {
        Self {
            is_set,
            is_shown: were_published,
            is_ruled_out: false,
            escaping_writes: BTreeSet::new(),
            doubtful: BTreeMap::new(),
        }
    }

    /// Adds a file. A doubtful one gets an escape character for now.
    pub(super) fn add(&mut self, path: &str, file: &mut FileSurvey) {
        let Some(dialect) = file.format.csv.as_mut().filter(|_| !self.is_set) else { return };
        if dialect.quoting.escape.is_some() {
            self.is_shown = true;
            self.escaping_writes.extend(write_of(path));
        } else if file.signs.may_escape_backslashes() {
            dialect.quoting.escape = BACKSLASH;
            self.doubtful.entry(write_of(path)).or_insert_with(|| path.to_owned());
        } else {
            self.is_ruled_out |= file.signs.rules_out_escapes();
        }
    }

    /// Corrects the `formats` of the doubtful files, each of which comes with its files. An error is the path of a file that stays
    /// in doubt.
    pub(super) fn settle(self, formats: &mut Vec<(PlainFormat, Vec<u32>)>) -> Result<(), String> {
        let is_settled = |write: &Option<String>| {
            if self.is_ruled_out {
                return !self.is_shown;
            }
            write.as_ref().is_some_and(|id| self.escaping_writes.contains(id))
        };
        if let Some((_, path)) = self.doubtful.iter().find(|(write, _)| !is_settled(write)) {
            return Err(path.clone());
        }
        if self.is_ruled_out && !self.doubtful.is_empty() {
            for (mut format, files) in std::mem::take(formats) {
                format.csv.iter_mut().for_each(|dialect| dialect.quoting.escape = None);
                match formats.iter_mut().find(|(known, _)| *known == format) {
                    Some((_, known)) => known.extend(files),
                    None => formats.push((format, files)),
                }
            }
            formats.iter_mut().for_each(|(_, files)| files.sort_unstable());
        }
        Ok(())
    }
}
