//! Gives each cell of a file to the reader of its language.

pub(crate) mod dbt;
pub(crate) mod host;
mod shell;
mod workflows;

use std::ops::Range;

use crate::aside::{self, AsideReason};
use crate::code::Code;
use crate::lexer::{self, Token};
use crate::mentions::Mentions;
use crate::reader::{Reader, Reading};
use crate::repository::{Cell, Definition, Language, Runner, Source, settings};
use crate::{sql, surroundings};
use host::Host;

/// Reads a whole file, and explains as many of its mentions as it can.
pub(crate) fn read<'m>(reader: Reader<'_, 'm>, mentions: Mentions) -> Reading<'m> {
    let source = reader.source();
    if is_code_in_lfs(source) {
        let mut reading = Reading::default();
        reading.not_understood(0, "it is stored in Git LFS, and only its pointer was read");
        return reading;
    }
    if let Some(reason) = why_not_code(reader, &mentions) {
        let mut reading = Reading::default();
        surroundings::set_aside(reader, mentions.iter(), reason, &mut reading);
        reading.dismiss(0..source.text.len());
        return reading;
    }
    let callers = if source.language == Language::Sql { reader.callers() } else { &[] };
    let mut reading = Reading { mentions, session: reader.session(callers), ..Reading::default() };
    dbt::explain_mentions(reader, &mut reading);
    let python = Host::of(reader, Language::Python, &mut reading);
    let scala = Host::of(reader, Language::Scala, &mut reading);
    for cell in &source.cells {
        let range = cell.range.clone();
        match cell.language {
            Language::Sql => reader.sql_cell(cell, &mut reading),
            Language::Python => python.iter().for_each(|host| host.read(&range, &mut reading)),
            Language::Scala => scala.iter().for_each(|host| host.read(&range, &mut reading)),
            Language::Shell => shell::read(reader, &Code::new(&source.text), range, &mut reading, None),
            Language::Settings => workflows::read(reader, &mut reading),
            Language::Prose => reading.dismiss(range),
            Language::Data => reading.explained.push(range),
            Language::Notebook | Language::OtherProgram | Language::Other => {}
        }
    }
    dbt::pin_sources(reader, &mut reading);
    surroundings::note_databases(reader, &mut reading);
    // The user's word for a path does not cover a file in it that also calls an engine.
    if source.stated_runner() == Some(Runner::OtherDatabase)
        && reading.units.is_empty()
        && !pattern!(r"(?i-u)(?:\b|_)(?:hive|hcat)").is_match(&source.text)
        && Runner::named_in(&source.text).all(|runner| runner == Runner::OtherDatabase)
    {
        reading.leave_to_other_database(&source.text, 0..source.text.len());
    }
    let foreign = std::mem::take(&mut reading.foreign);
    surroundings::set_aside(reader, foreign.into_iter(), AsideReason::OtherDatabase, &mut reading);
    reading
}

/// Whether a file is a pointer of Git LFS to content that may be code. Only its name tells, so the usual binary formats are left out.
fn is_code_in_lfs(source: &Source<'_>) -> bool {
    let binary = pattern!(
        r"(?i)\.(?:jar|whl|egg|so|zip|tar|t?gz|bz2|xz|zst|parquet|orc|avro|xlsx?|docx?|pptx?|pdf|png|jpe?g|gif|mp[34]|pkl|pt|h5|onnx|npy)$"
    );
    source.text.starts_with("version https://git-lfs.github.com/spec/")
        && source.language.may_be_code()
        && !binary.is_match(source.name)
}

/// Why a whole file is set aside, if it is.
fn why_not_code(reader: Reader<'_, '_>, mentions: &Mentions) -> Option<AsideReason> {
    let files = reader.repository.files;
    let calls = &reader.repository.variables.calls;
    if aside::is_snapshot(files, calls, reader.file) {
        return Some(AsideReason::TestSnapshot);
    }
    let has_code = || {
        reader.source().text.contains(['$', '{'])
            || mentions.iter().any(|range| surroundings::is_in_code(reader, &range))
    };
    (aside::is_notes(files, calls, reader.file) && !has_code()).then_some(AsideReason::Notes)
}

/// The variables that a file sets.
pub(crate) fn definitions(file: &Source<'_>) -> Vec<Definition> {
    let mut found = host::definitions(file);
    for Cell { range, language, .. } in &file.cells {
        match language {
            Language::Settings => found.extend(settings::definitions(&file.text, range.clone())),
            Language::Shell => found.extend(shell::definitions(&file.text, range.clone())),
            Language::Sql => found.extend(sql_definitions(&file.text, range.clone())),
            _ => {}
        }
    }
    if file.is_xml() {
        let actions = file.text.find("<action").unwrap_or(usize::MAX);
        found.iter_mut().for_each(|one| one.is_argument = one.range.start > actions);
    }
    found
}

fn sql_definitions(text: &str, range: Range<usize>) -> Vec<Definition> {
    let tokens = lexer::lex(text, range).unwrap_or_default();
    let definition = |tokens: &[Token<'_>]| {
        if !tokens[0].is("SET") {
            return None;
        }
        let equals = tokens.iter().position(|token| token.is("="))?;
        let range = tokens.get(equals + 1)?.start..tokens.last()?.end();
        let key = tokens[1].start..tokens[equals - 1].end().max(tokens[1].start);
        Some(Definition::new(tokens[equals - 1].text, key, text[range.clone()].to_owned(), range))
    };
    sql::statements(&tokens).filter_map(definition).collect()
}
