//! Finds out whether a repository's sessions of Spark may be in the dynamic mode of overwriting.
//!
//! An overwrite that names its partition, or whose table had none, empties its target on Hive tables even if it has no rows. On
//! Iceberg it does so only in static mode, which is Spark's default: in dynamic mode, an overwrite without rows commits nothing.
//! So such a statement needs a `SET` where the dynamic mode may be in force. If only the new table has partitions, it always gets
//! one, because the dynamic mode would keep stale partitions on every run.

use itertools::Itertools;

use super::files::Language;
use super::source::Source;
use super::stated::MODE;
use crate::edit::COMMENT;

/// How far a setting of the dynamic mode may reach.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DynamicReach {
    /// Nothing sets it, or only scripts that reset it themselves.
    #[default]
    Nowhere,
    /// A program sets it around a statement. It stays set if the program catches that statement's failure, and other threads see it.
    Programs,
    /// A configuration, a command or some code sets it for a whole session.
    Everywhere,
}

impl DynamicReach {
    /// The reach of a file's settings. With `gets_set`, Skein's edits add a `SET` and a `RESET` to it.
    pub(crate) fn of(file: &Source<'_>, gets_set: bool) -> Self {
        let mentions = mode_mentions(file);
        let next = mentions.iter().skip(1).map(Some).chain([None]);
        let lasts = |(own, next): (&ModeMention, Option<&ModeMention>)| match own {
            ModeMention::SetStatement => next != Some(&ModeMention::Reset),
            ModeMention::Reset => false,
            ModeMention::Other => true,
        };
        if file.stated.mode.as_deref() == Some("dynamic") || mentions.iter().zip(next).any(lasts) {
            return Self::Everywhere;
        }
        if !file.language.is_program() || !gets_set && !mentions.contains(&ModeMention::SetStatement) {
            return Self::Nowhere;
        }
        let may_run_scripts = pattern!(r#"\.[sh]ql["']|\bopen\(|read_text|fromFile"#).is_match(&file.text);
        if may_run_scripts { Self::Everywhere } else { Self::Programs }
    }
}

#[derive(PartialEq, Eq)]
enum ModeMention {
    SetStatement,
    /// `RESET`, a setting of the static mode, or Skein's line that restores the saved value.
    Reset,
    /// Anything else that may give a session another mode than the static one.
    Other,
}

fn mode_mentions(file: &Source<'_>) -> Vec<ModeMention> {
    let key = pattern!(r"(?i-u)partition_?overwrite_?mode");
    if file.language == Language::Prose || !key.is_match(&file.text) {
        return Vec::new();
    }
    let text = own_lines(file).join("\n");
    let mut mentions = Vec::new();
    for (before, after) in key.split(&text).tuple_windows() {
        if pattern!(r#"\.(?:get|option)\(\s*["'][\w.]*$"#).is_match(before) {
            continue;
        }
        let restores = pattern!(r#"(?i)^(?:\W+static\b|", skein_?saved)"#).is_match(after);
        mentions.push(if restores || pattern!(r"(?i)\breset\s+[\w.]+$").is_match(before) {
            ModeMention::Reset
        } else if pattern!(r"(?i)\bset\s+[\w.]+$").is_match(before) {
            ModeMention::SetStatement
        } else {
            ModeMention::Other
        });
    }
    mentions
}

/// Whether a file is a program that may change the mode in a running session. `RESET` would undo that, but keeps a builder's value.
pub(crate) fn sets_mode(file: &Source<'_>) -> bool {
    file.language.is_program() && own_lines(file).any(|line| line.contains(MODE) && !line.contains(".config("))
}

/// The lines without Skein's comments, which name the mode as advice.
fn own_lines<'a>(file: &'a Source<'_>) -> impl Iterator<Item = &'a str> {
    file.text.lines().filter(|line| !line.trim_start_matches([' ', '\t', '#', '/', '-']).starts_with(COMMENT))
}
