//! Every occurrence of a table's name or folder must be explained. Parsers only shorten this list; a mention that is left, and
//! whose surroundings do not show that it is something else, is open.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;

use aho_corasick::AhoCorasick;

use crate::lexer::{ends_name, is_any};
use crate::names::Tables;
use crate::repository::{Language, Source};

/// The keywords after which SQL names a table.
pub(crate) const BEFORE_TABLES: &str = "FROM|JOIN|INTO|TABLE|OVERWRITE|UPDATE|EXISTS|TO|LIKE|USING|VIEW|PARTITIONS|DESCRIBE|DESC|TRUNCATE|REFRESH|ON|STATS|METADATA";

/// The ends of the unexplained mentions of a file, by their starts.
#[derive(Debug, Default)]
pub(crate) struct Mentions(BTreeMap<usize, usize>);

impl Mentions {
    pub(crate) fn explain(&mut self, range: Range<usize>) {
        self.explain_if(range, |_| true);
    }

    pub(crate) fn explain_if(&mut self, range: Range<usize>, is_explained: impl Fn(&Range<usize>) -> bool) {
        self.take_if(range, is_explained);
    }

    /// Removes and returns the wanted mentions within `range`.
    pub(crate) fn take_if(
        &mut self,
        range: Range<usize>,
        is_wanted: impl Fn(&Range<usize>) -> bool,
    ) -> Vec<Range<usize>> {
        self.0.extract_if(range, |start, end| is_wanted(&(*start..*end))).map(|(start, end)| start..end).collect()
    }

    pub(crate) fn has_any(&self, range: Range<usize>) -> bool {
        self.0.range(range).next().is_some()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Range<usize>> {
        self.0.iter().map(|(start, end)| *start..*end)
    }
}

/// Finds the names of all tables, and the last parts of their folders, as whole words in any case.
pub(crate) struct Finder(AhoCorasick);

pub(crate) fn is_word_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

pub(crate) fn has_word(code: &str, name: &str) -> bool {
    code.split(ends_name).any(|word| word.eq_ignore_ascii_case(name))
}

impl Finder {
    pub(crate) fn of(tables: &Tables<'_>) -> Self {
        let automaton = AhoCorasick::builder().ascii_case_insensitive(true).build(tables.words());
        Self(automaton.expect("the names of a mapping are far below the automaton's limits"))
    }

    pub(crate) fn mentions(&self, text: &str) -> Mentions {
        let is_word = |found: &aho_corasick::Match| {
            let before = &text[..found.start()];
            let follows_escape = ["\\n", "\\t", "\\r", "%s", "%20"].iter().any(|escape| before.ends_with(escape));
            (follows_escape || !before.ends_with(is_word_char)) && !text[found.end()..].starts_with(is_word_char)
        };
        Mentions(self.0.find_overlapping_iter(text).filter(is_word).map(|found| (found.start(), found.end())).collect())
    }
}

/// The words, in lower case, that `sed` or a program may replace in other code.
pub(crate) fn placeholders(files: &[Source<'_>]) -> HashSet<String> {
    let replaced = pattern!(
        r#"(?-u)(?:[\s"';]s[/|\#,@!:]|\.(?:replace|replaceAll|sub|gsub)\(\s*r?["']|\w//|\bm4\s+-D)(?:\\[b<])?(\w+)"#
    );
    let programs =
        files.iter().filter(|file| !matches!(file.language, Language::Sql | Language::Data | Language::Prose));
    programs.flat_map(|file| replaced.captures_iter(&file.text)).map(|found| found[1].to_lowercase()).collect()
}

/// The words before a name, the nearest first.
pub(crate) fn words_before(before: &str) -> impl Iterator<Item = String> {
    let is_border = |c: char| c.is_whitespace() || c.is_control() || "\"'`[\\(,;=+|".contains(c);
    before.rsplit(is_border).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

pub(crate) fn expects_table(before: &str) -> bool {
    words_before(before).next().is_some_and(|last| is_any(&last, "from|join|into|table|overwrite|update"))
}

/// Whether code that no rule knows may write the table that it names after `before`. Only the words of a read rule that out.
pub(crate) fn may_write(before: &str) -> bool {
    let mut words = words_before(before);
    match words.next().unwrap_or_default().as_str() {
        "join" | "--export-dir" => false,
        _ if pattern!(r#"\.read(?:\(\))?(?:[\s\\]*\.\w+\([^()]*\))*[\s\\]*\.\w+\(\s*$"#).is_match(before) => false,
        "from" if pattern!(r"(?i)\bshow\s+\w+\s+from\s*$").is_match(before) => true,
        "from" => words.take_while(|word| word != "select").any(|word| word == "delete"),
        call => !call.ends_with("spark.table"),
    }
}
