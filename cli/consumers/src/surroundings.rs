//! Judges a mention that no parser has explained by the text around it.

use std::collections::HashSet;
use std::ops::Range;

use skein_protocol::consumers::TableMapping;

use crate::aside::AsideReason;
use crate::code::{Hole, line_start, range_in};
use crate::lexer::is_any;
use crate::mentions::{BEFORE_TABLES, expects_table, has_word, is_word_char, may_write, words_before};
use crate::names::{Legacy, Named, WILDCARD, fits, path};
use crate::reader::{Reader, Reading, unchanged};
use crate::repository::{Language, Source, is_comment};
use crate::sql::{self, Use};

/// How much of the text before and after a mention is read.
const CONTEXT_BYTES: usize = 400;
/// On a mention's line or alone on the one above, it says that a person found the mention to be something else.
const IGNORE: &str = "skein:ignore";
const QUOTES: [char; 6] = ['"', '\'', '`', '\\', '[', ']'];

struct Surroundings<'a> {
    /// With the values of its variables, or wildcards.
    before: String,
    word: &'a str,
    /// Up to the end of the line.
    after: &'a str,
    language: Language,
    /// Whether the first line of its file, the header of rows, speaks of tables.
    has_column_of_tables: bool,
}

/// The uses that a mention may be; none if it is certainly something else.
pub(crate) fn open_uses<'m>(reader: Reader<'_, 'm>, range: &Range<usize>, only_reads: bool) -> Vec<Use<'m>> {
    let around = Surroundings::of(reader, range);
    if around.is_dismissed() || around.is_partition_value() {
        return Vec::new();
    }
    let name_start = around.before.trim_end_matches(|c: char| !c.is_whitespace() && !"(,=".contains(c));
    let writes = !only_reads && may_write(name_start);
    if let Some(folder) = around.path() {
        let tables =
            reader.tables.mentioned_by(around.word).iter().filter(|table| around.may_be_folder(&folder, table));
        return tables.filter_map(|table| sql::folder_use(table, range.clone(), writes)).collect();
    }
    // A test has the bare names that it expects of the code under test, which has them too.
    let is_test = pattern!(r"(?:^|/)(?:tests?/(?:.*/)?test_[^/]*\.py$|src/test/)").is_match(reader.source().name);
    let qualifier = around.qualifier();
    let named = match &qualifier {
        Some(qualifier) => reader.tables.find(&format!("{qualifier}.{}", around.word), None),
        None if is_test && !expects_table(&around.before) => Named::Other,
        None if around.may_be_bare_name(reader.tables.mentioned_by(around.word)) => {
            reader.tables.find(around.word, None)
        }
        None => Named::Other,
    };
    let is_bare_word = qualifier.is_none() && !around.follows_sign_of_table();
    let why = match (named, writes) {
        (Named::Moved(table), false) if names_changed_column(table, &reader.source().text) => {
            "it reads the new table in code that no rule can check, and may compute with a column whose values the policy changes"
        }
        // Its doubt is that of every reader of such a table.
        (Named::Moved(table), false) if sql::rules::missing_rows(table).is_some() => {
            return Vec::from_iter(Use::new(named, range.clone(), false));
        }
        (Named::Other, _) | (Named::Moved(_) | Named::PerhapsMoved(_), false) => return Vec::new(),
        (Named::PerhapsMoved(_), true) if is_bare_word => {
            "it has the new table's name, and no rule can check what it means: if it is no use, mark its line with skein:ignore"
        }
        (Named::Moved(_) | Named::PerhapsMoved(_), true) => {
            "it names the new table in a way that no rule can check, and may write it"
        }
        (Named::Old(_), true)
            if pattern!(r"(?i)\binsert\s+(?:into|overwrite)\s+(?:table\s+)?$").is_match(name_start) =>
        {
            "it writes the table in code that no rule can rewrite"
        }
        (Named::Old(_), true) => "it names the table in a way that no rule knows, so it may read or write it",
        (Named::Old(_), false) => "it reads the table in code that no rule can rewrite",
        (Named::Perhaps(_), _) => {
            "it has the table's name, and no rule can tell what it means: if it is no use, mark its line with skein:ignore"
        }
    };
    let Some(mut found) = Use::open(named, range.clone(), writes, why) else { return Vec::new() };
    found.is_bare_word = is_bare_word;
    unchanged::release_unparsed(reader.tables, reader.runner(), &reader.source().text, &mut found);
    vec![found]
}

fn names_changed_column(table: &TableMapping, code: &str) -> bool {
    sql::rules::changed_columns(table).filter_map(Legacy::successor).any(|name| has_word(code, name))
}

/// Whether a bare word is the name of an application, a task or a tag.
pub(crate) fn is_label(reader: Reader<'_, '_>, found: &Use<'_>) -> bool {
    if !found.is_bare_word {
        return false;
    }
    let key = pattern!(
        r#"(?ix) (?: \b((?:app|job|task|dag|flow|session)[._-]?(?:name|id)) (?: ["']?\s*[=:] | ["']\s*, ) \s*["']?
                   | \btags["']? \s*[=:]\s* \[ (?:\s*["'][^"']*["']\s*,)* \s*["']?
                   | \bdependencies\s*= [\w,\x20-]* ) $"#
    );
    let before = Surroundings::of(reader, &found.range).before;
    let Some(found) = key.captures(&before) else { return false };
    found.get(1).is_none_or(|key| !reader.repository.read_label_keys.contains(key.as_str()))
}

/// The keys such as `job_name` that some code reads as variables. Their values may become tables' names.
pub(crate) fn read_label_keys(files: &[Source<'_>]) -> HashSet<String> {
    let key = pattern!(r#"(?i-u)([${])?\b((?:app|job|task|dag|flow|session)_?(?:name|id))\b(["']?\s*[=:])?"#);
    let code = files.iter().filter(|file| file.language.may_be_code());
    let occurrences = code.flat_map(|file| key.captures_iter(&file.text));
    let reads = occurrences.filter(|found| found.get(1).is_some() || found.get(3).is_none());
    reads.map(|found| found[2].to_owned()).collect()
}

/// Whether a mention is written as code has it: after a keyword of SQL, as an option or a value, or in a path.
pub(crate) fn is_in_code(reader: Reader<'_, '_>, range: &Range<usize>) -> bool {
    let around = Surroundings::of(reader, range);
    let before =
        around.before.trim_end_matches(|c| is_word_char(c) || c == '.' || c == WILDCARD || QUOTES.contains(&c));
    expects_table(before) || pattern!(r"(?i)(?:[/=:(]|\s--?[\w-]+|\bexists)[ \t]*$").is_match(before)
}

/// Groups those of the `mentions` that would otherwise be open.
pub(crate) fn set_aside(
    reader: Reader<'_, '_>,
    mentions: impl Iterator<Item = Range<usize>>,
    reason: AsideReason,
    reading: &mut Reading<'_>,
) {
    let open = mentions.filter(|range| !open_uses(reader, range, false).is_empty());
    reading.set_aside.extend(open.map(|range| (range.start, reason)));
}

impl<'a> Surroundings<'a> {
    fn of(reader: Reader<'a, '_>, range: &Range<usize>) -> Self {
        let text = &*reader.source().text;
        let before = &text[text.floor_char_boundary(range.start.saturating_sub(CONTEXT_BYTES))..range.start];
        let variable =
            pattern!(r#"\$\{[^{}]*\}|\{\{[^{}]*\}\}|#?\{[^{}\s]*\}|\$\([^()]*\)|"?\$\w+"?|%\(\w+\)s|%\w+%|%s|@+\w+@+"#);
        let filled = variable.replace_all(before, |found: &regex::Captures<'_>| {
            let name =
                found[0].trim_matches(['$', '{', '}', ' ', '"']).rsplit(':').next().unwrap_or_default().to_owned();
            let value = reader.only_value(&Hole { range: range.clone(), name });
            let is_plain = |text: &str| !text.contains(char::is_whitespace);
            value
                .filter(|value| !value.is_guess && is_plain(&value.text))
                .map_or(WILDCARD.to_string(), |value| value.text)
        });
        let after = &text[range.end..text.floor_char_boundary(range.end + CONTEXT_BYTES)];
        let header = text[..text.floor_char_boundary(CONTEXT_BYTES)].lines().next().unwrap_or_default();
        Self {
            before: pattern!(r"\\[ntr]|%20").replace_all(&filled, " ").into_owned(),
            word: &text[range.clone()],
            after: after.lines().next().unwrap_or_default(),
            language: reader.source().cell_at(range.start).language,
            has_column_of_tables: pattern!(r"(?i)table|tbl").is_match(header),
        }
    }

    fn line(&self) -> &str {
        self.before.rsplit('\n').next().unwrap_or_default()
    }

    /// Whether a keyword of SQL, or an option such as `--hive-table`, stands before it.
    fn follows_sign_of_table(&self) -> bool {
        let last = words_before(&self.before).next().unwrap_or_default();
        last.contains("table") || is_any(&last, BEFORE_TABLES)
    }

    /// Whether it is marked, in a comment line, or the name of a variable or of a file.
    fn is_dismissed(&self) -> bool {
        let above = self.before.rsplit('\n').nth(1).unwrap_or_default();
        let is_marked =
            self.after.contains(IGNORE) || above.trim_start_matches(|c: char| !c.is_alphanumeric()).starts_with(IGNORE);
        let line = self.line();
        let is_comment = (is_comment(line) || line.trim_start().starts_with("-- ")) && !line.contains(" MAGIC ");
        let is_file = pattern!(
            r"^\.(?:[sh]ql|q|ddl|sh|py|jar|scala|java|csv|tsv|txt|dat|tbl|json|xml|ya?ml|log|md|html|js|png|avsc|properties|conf)\b"
        );
        is_marked || is_comment || line.ends_with('$') || line.ends_with("${") || is_file.is_match(self.after)
    }

    /// Whether it is the value in a partition's folder, as in `freq=hourly/hour=3`. `dir=orders/dt=1` sets a path instead.
    fn is_partition_value(&self) -> bool {
        let Some(found) = pattern!(r#"([/"'])(\w+)=$"#).captures(self.line()) else { return false };
        let may_set_path =
            pattern!(r"(?i)path|dir|folder|loc|prefix|table|source|src|target|dest|put").is_match(&found[2]);
        !may_set_path && (&found[1] == "/" || pattern!(r"^/\w+=").is_match(self.after))
    }

    /// The path up to the mention, if it is a part of one.
    fn path(&self) -> Option<String> {
        let above = self.before.trim_end_matches(|c: char| c.is_alphanumeric() || c == WILDCARD || "_./:-".contains(c));
        let folder = &self.before[above.len()..];
        let is_substitution = folder.starts_with("s/") || self.after.starts_with("/g") || self.after.starts_with('}');
        // A program may put more in front of a string.
        let is_whole = folder.contains("://")
            || folder.starts_with('/')
                && (above.ends_with([' ', '=', '>']) || above.trim_end_matches(QUOTES).ends_with('('));
        let start = if is_whole { String::new() } else { WILDCARD.to_string() };
        let is_path = folder.ends_with('/') || folder.is_empty() && self.after.starts_with('/');
        (is_path && !is_substitution && !above.ends_with('<')).then(|| format!("{start}{folder}{}", self.word))
    }

    fn may_be_folder(&self, folder: &str, table: &TableMapping) -> bool {
        if pattern!(r"^(?:[.-]\w|/[\w/.-]*\.(?:[sh]ql|sh|py|jar|xml|properties)\b)").is_match(self.after) {
            return false;
        }
        // HCatalog's URIs, and other mounts of the warehouse, have the database before the table.
        let parent = folder.rsplit('/').nth(1).unwrap_or_default().trim_start_matches(WILDCARD);
        let is_in_database = match parent.strip_suffix(".db") {
            Some(database) => fits(database, &table.old.database),
            None => parent == table.old.database && (folder.starts_with("hcat:") || folder.matches('/').count() <= 2),
        };
        is_in_database || fits(path(folder), path(&table.location))
    }

    /// The database before the mention, with its catalog. A part that is not certainly written out has a wildcard.
    fn qualifier(&self) -> Option<String> {
        let mut rest = self.before.as_str();
        let mut parts = Vec::new();
        while let Some(quoted) = rest.trim_end_matches(QUOTES).strip_suffix('.').filter(|_| parts.len() < 2) {
            let unquoted = quoted.trim_end_matches(QUOTES);
            rest = unquoted.trim_end_matches(|c| is_word_char(c) || c == WILDCARD);
            let part = &unquoted[rest.len()..];
            let is_operand = unquoted.len() < quoted.len() && !rest.ends_with(QUOTES);
            let is_variable = rest.ends_with(['$', '@', '&', '%', '#']) || rest.ends_with(" :");
            let is_continued =
                part.starts_with('_') && !part.ends_with('_') || rest.trim_end_matches(['"', '\'', ' ']).ends_with('+');
            parts.push(match () {
                () if part.is_empty() || is_operand || is_variable => WILDCARD.to_string(),
                () if is_continued => format!("{WILDCARD}{part}"),
                () => part.to_owned(),
            });
        }
        parts.reverse();
        (!parts.is_empty()).then(|| parts.join("."))
    }

    fn may_be_bare_name(&self, tables: &[&TableMapping]) -> bool {
        let line = self.line();
        let is_compound = pattern!(r"(?-u)[\w-]-$").is_match(line) || pattern!(r"^[-.]\w").is_match(self.after);
        let is_tag = line.ends_with('<') || line.ends_with("</");
        // The value of such a key is a mention of its own.
        let is_key = pattern!(r#"^["']?\s*[:=]"#).is_match(self.after)
            && self.after.to_lowercase().contains(&self.word.to_lowercase());
        if is_compound || is_tag || is_key {
            return false;
        }
        let mut words = line.split(|c| !is_word_char(c)).chain(self.after.split(|c| !is_word_char(c)));
        let has_database = words.any(|word| tables.iter().any(|table| table.old.database.eq_ignore_ascii_case(word)));
        let last = words_before(&self.before).next().unwrap_or_default();
        match self.language {
            Language::Data => has_database || expects_table(&self.before) || self.has_column_of_tables,
            Language::OtherProgram => {
                is_any(&last, BEFORE_TABLES) || line.ends_with(':') || line.matches(['"', '\'', '`']).count() % 2 == 1
            }
            _ => true,
        }
    }
}

/// Lists the commands that reach all tables of a database, and so name none.
pub(crate) fn note_databases(reader: Reader<'_, '_>, reading: &mut Reading<'_>) {
    let text = &*reader.source().text;
    let command = pattern!(
        r#"(?im)drop\s+(?:database|schema)\s+(?:if\s+exists\s+)?`?(\w+)|(?:-rm|-mv|-cp|distcp|s3 ).*/(\w+)\.db(?:/[*$\{]|/?(?:["'\s]|$))"#
    );
    for (whole, [database]) in command.captures_iter(text).map(|found| found.extract()) {
        let at = range_in(text, whole).start;
        let before = &text[line_start(text, at)..at];
        let is_code = !is_comment(before)
            && !before.contains("-- ")
            && !reading.explained.iter().any(|range| range.contains(&at) && range.len() >= whole.len());
        if is_code
            && reader
                .tables
                .options
                .mapping
                .tables
                .iter()
                .any(|table| table.old.database.eq_ignore_ascii_case(database))
        {
            reading.not_understood(at, &format!("it may reach any table of the database {database}"));
        }
    }
}
