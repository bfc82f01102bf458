//! What to do next, on standard error: a sentence, and below it a command that can be pasted.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::OnceLock;

use skein_model::text::shell;
use skein_protocol::api::Page;
use skein_terminal::is_control;

use super::{fitted, note, tell};

/// The options with which this call found its node: a suggested command needs them too.
static CONNECTION: OnceLock<Vec<String>> = OnceLock::new();

/// From now on these words end every suggested command.
pub(crate) fn repeat_options(words: Vec<String>) {
    CONNECTION.get_or_init(|| words);
}

/// Suggests `skein` with these arguments, unless that would repeat the running command.
pub(crate) fn next(purpose: &str, arguments: &[impl AsRef<str>]) {
    let called = Vec::from_iter(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    let connection = CONNECTION.get().map_or(&[][..], Vec::as_slice);
    if meaning(arguments, connection) == meaning(&called, connection) {
        return;
    }
    let words: Vec<_> = arguments.iter().map(|word| quoted(word.as_ref())).collect();
    tell(&format!("{}\n  skein {}{}\n", fitted(&format!("next: {purpose}")), words.join(" "), repeated_options()));
}

/// The words that say what a command does, and to which tables. A policy may be named with or without its option.
fn meaning<'a>(arguments: &'a [impl AsRef<str>], connection: &[String]) -> BTreeSet<&'a str> {
    let words = arguments.iter().map(AsRef::as_ref);
    let is_neutral = |word: &str| ["--policy", "--yes", "-y", "--verbose", "-v"].contains(&word);
    words.filter(|word| !is_neutral(word) && !connection.iter().any(|own| own == word)).collect()
}

/// The end of every suggested command, with a space before each word.
pub(crate) fn repeated_options() -> String {
    CONNECTION.get().into_iter().flatten().map(|word| format!(" {}", quoted(word))).collect()
}

/// The same, limited to a policy if there is one.
pub(crate) fn next_within(policy: Option<&str>, purpose: &str, arguments: &[&str]) {
    let policy = policy.into_iter().flat_map(|policy| ["--policy", policy]);
    next(purpose, &arguments.iter().copied().chain(policy).collect::<Vec<_>>());
}

/// Says that a list is empty: because of its filters, or because there is nothing.
pub(crate) fn none(things: &str, filtered: bool) {
    note!("{things}: {}", if filtered { "none match" } else { "none yet" });
}

/// Says that a list is empty, or that it goes on.
pub(crate) fn end_of_page<T>(page: &Page<T>, things: &str, filtered: bool) {
    if page.total == 0 {
        none(things, filtered);
    } else if (page.items.len() as u64) < page.total {
        note!("{} of {}; more with --limit", page.items.len(), page.total);
    }
}

/// Leads a user who has no policy yet to the first.
pub(crate) fn suggest_first() {
    next("migrate a first table", &["docs", "first-table"]);
}

/// A word as a shell reads it.
pub(crate) fn quoted(word: &str) -> String {
    if word.contains(is_control) {
        // A terminal would obey them; bash and zsh read them as escapes.
        let escaped =
            |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("\\x{byte:02x}") };
        return format!("$'{}'", word.bytes().map(escaped).collect::<String>());
    }
    shell::word(word)
}

/// A path as one word of a shell.
pub(crate) fn quoted_path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_repeated_whatever_its_spelling_but_not_with_another_table_or_option() {
        let connection = ["--server".to_owned(), "https://node".to_owned()];
        let called = ["--server", "https://node", "sync", "shop", "--late", "--yes"];
        let repeats = |suggested: &[&str]| meaning(suggested, &connection) == meaning(&called, &connection);
        assert!(repeats(&["sync", "--policy", "shop", "--late"]));
        assert!(!repeats(&["sync", "shop.orders", "--late"]));
        assert!(!repeats(&["sync", "shop"]));
    }

    #[test]
    fn a_shell_takes_every_name_as_one_word_and_runs_nothing_of_it() {
        for name in ["music.songs", "", "a b", "it's", "$(echo x)", "a;b", "*", "`x`", "~", "a\u{1b}[2J'\n"] {
            assert!(!quoted(name).contains(char::is_control));
            let script = format!("printf '[%s]' {}", quoted(name));
            let printed = std::process::Command::new("bash").args(["-c", &script]).output().unwrap().stdout;
            assert_eq!(String::from_utf8_lossy(&printed), format!("[{name}]"));
        }
        assert_eq!(quoted("music.songs"), "music.songs");
    }
}
