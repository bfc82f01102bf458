//! The only way from `skein` and `skein-node` to standard output and standard error.
//!
//! Names, paths and reasons are written by other people, and a terminal obeys the control characters in them. So every string
//! passes through `neutralised`. Skein's own colours survive, because they carry a random mark that no input can know.
//! `tests/suite/borders.rs` checks that no other code prints.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, IsTerminal, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::LazyLock;

/// The beginning of an escape sequence.
const CSI: &str = "\u{1b}[";

/// Stands for [`CSI`] in Skein's own styles until they are written.
static STYLE_MARK: LazyLock<String> = LazyLock::new(|| format!("{CSI}{:016x};", RandomState::new().hash_one(0)));

/// Encloses code whose direction controls a file or a pipe gets unchanged.
static CODE_MARK: LazyLock<String> = LazyLock::new(|| format!("{CSI}{:016x}~", RandomState::new().hash_one(1)));

/// The controls of bidirectional text. Names in Arabic or Hebrew can contain them, and a terminal reorders its line by them.
const DIRECTION_CONTROLS: [char; 12] = [
    '\u{61c}', '\u{200e}', '\u{200f}', '\u{202a}', '\u{202b}', '\u{202c}', '\u{202d}', '\u{202e}', '\u{2066}',
    '\u{2067}', '\u{2068}', '\u{2069}',
];
const LAYOUT: [char; 2] = ['\n', '\t'];

/// An output of the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Standard output.
    Out,
    /// Standard error.
    Err,
}

impl Stream {
    /// Whether it is a terminal, and not a file or a pipe.
    #[must_use]
    pub fn is_terminal(self) -> bool {
        match self {
            Self::Out => io::stdout().is_terminal(),
            Self::Err => io::stderr().is_terminal(),
        }
    }

    fn has_colours(self) -> bool {
        self.is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
    }

    /// `text` on one line, in an ANSI style such as `31;1` if this stream shows colours.
    #[must_use]
    pub fn paint(self, style: &str, text: &str) -> String {
        let text = one_line(text);
        let mark = &*STYLE_MARK;
        if self.has_colours() { format!("{mark}{style}m{text}{mark}0m") } else { text }
    }

    /// Writes text for people. Its line breaks are kept, so other people's text must have passed through [`one_line`].
    ///
    /// # Errors
    /// When the stream cannot be written.
    pub fn write(self, text: &str) -> io::Result<()> {
        let style_start = self.has_colours().then_some(CSI);
        self.write_raw(with_code_kept(text, self.controls_in_code(), style_start).as_bytes())
    }

    /// The control characters that this stream passes on within [`as_code`].
    #[must_use]
    pub fn controls_in_code(self) -> &'static [char] {
        if self.is_terminal() { &[] } else { &DIRECTION_CONTROLS }
    }

    /// Writes JSON and a line break. Control characters become escapes, so a parser gets the same values.
    ///
    /// # Errors
    /// When the stream cannot be written.
    pub fn write_json(self, json: &str) -> io::Result<()> {
        self.write(&(escaped_json(json) + "\n"))
    }

    /// Writes data that has no escapes, such as CSV or a patch. A file or a pipe gets every byte, and a terminal gets neutralised text.
    ///
    /// # Errors
    /// When the stream cannot be written.
    pub fn write_data(self, data: &[u8]) -> io::Result<()> {
        if self.is_terminal() { self.write(&String::from_utf8_lossy(data)) } else { self.write_raw(data) }
    }

    /// Erases the terminal's present line, to draw it again.
    ///
    /// # Errors
    /// When the stream cannot be written.
    pub fn erase_line(self) -> io::Result<()> {
        self.write_raw(b"\r\x1b[K")
    }

    /// The stream's file, for a binary protocol with a parent process.
    ///
    /// # Errors
    /// When it is a terminal, or cannot be duplicated.
    pub fn into_pipe(self) -> io::Result<OwnedFd> {
        match self {
            _ if self.is_terminal() => Err(io::Error::other("its output is binary, and cannot go to a terminal")),
            Self::Out => io::stdout().as_fd().try_clone_to_owned(),
            Self::Err => io::stderr().as_fd().try_clone_to_owned(),
        }
    }

    /// The stream, to ask for the size of its window.
    #[must_use]
    pub fn window(self) -> Box<dyn AsFd> {
        match self {
            Self::Out => Box::new(io::stdout()),
            Self::Err => Box::new(io::stderr()),
        }
    }

    fn write_raw(self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Out => {
                let mut out = io::stdout().lock();
                out.write_all(bytes)?;
                out.flush()
            }
            Self::Err => io::stderr().write_all(bytes),
        }
    }
}

/// Writes text for people to standard error.
pub fn tell(text: &str) {
    // There is no other place to report that standard error is gone.
    let _ = Stream::Err.write(text);
}

/// Whether a terminal obeys the character: C0 and C1 controls, line separators, and the controls of bidirectional text.
#[must_use]
pub fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}' | '\u{2029}') || DIRECTION_CONTROLS.contains(&character)
}

/// Marks code that is meant to be run, in which a replaced character would name something else.
#[must_use]
pub fn as_code(text: &str) -> String {
    let mark = &*CODE_MARK;
    if text.contains(DIRECTION_CONTROLS) { format!("{mark}{text}{mark}") } else { text.to_owned() }
}

/// An error that may quote the process's arguments or its `SKEIN_` variables. If one of those has a line break, the message's
/// own line breaks cannot be told from it, so the message becomes one line.
#[must_use]
pub fn quoting_arguments(message: &str) -> String {
    let variables = std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"SKEIN_"));
    let mut given = std::env::args_os().chain(variables.map(|(_, value)| value));
    if given.any(|word| word.as_encoded_bytes().contains(&b'\n')) {
        one_line(message.trim_end()) + "\n"
    } else {
        message.to_owned()
    }
}

/// Other people's text without line breaks and control characters. Skein's own colours in it are kept.
#[must_use]
pub fn one_line(text: &str) -> String {
    neutralised(text, &[], Some(STYLE_MARK.as_str()))
}

/// Marks the ANSI styles of text that is Skein's own, such as a library's rendering of the help.
#[must_use]
pub fn with_own_styles(text: &str) -> String {
    text.replace(CSI, &STYLE_MARK)
}

/// Writes a message of the argument parser. Only the help keeps its colours, because an error quotes the arguments.
pub fn write_usage(is_error: bool, plain: &str, styled: &str) {
    // A reader that went away is no reason to complain.
    let _ = if is_error {
        Stream::Err.write(&quoting_arguments(plain))
    } else {
        Stream::Out.write(&with_own_styles(styled))
    };
}

/// Sends the messages of panics, which can quote input, the same way as all other text.
pub fn neutralise_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        let name = thread.name().unwrap_or("<unnamed>");
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let message = one_line(panic.payload_as_str().unwrap_or("no message"));
        let trace = Backtrace::capture();
        let trace = if trace.status() == BacktraceStatus::Captured { trace.to_string() } else { String::new() };
        tell(&format!("thread '{name}' panicked at {place}:\n{message}\n{trace}"));
    }));
}

/// Neutralised lines, except for the `controls` in their code.
fn with_code_kept(text: &str, controls: &[char], style_start: Option<&str>) -> String {
    let in_code = [&LAYOUT[..], controls].concat();
    let kept = [&LAYOUT[..], &in_code[..]].into_iter().cycle();
    text.split(CODE_MARK.as_str()).zip(kept).map(|(part, kept)| neutralised(part, kept, style_start)).collect()
}

/// Replaces every control character that is not in `kept`: white space by a blank, any other by U+FFFD.
/// Skein's own styles get `style_start` as their beginning, or are dropped without one.
fn neutralised(text: &str, kept: &[char], style_start: Option<&str>) -> String {
    let mut safe = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(character) = rest.chars().next() {
        if character == '\u{1b}'
            && let Some((style, after)) = own_style(rest)
        {
            safe.extend(style_start.into_iter().flat_map(|start| [start, style, "m"]));
            rest = after;
            continue;
        }
        safe.push(match character {
            _ if !is_control(character) || kept.contains(&character) => character,
            '\t' | '\n' | '\r' => ' ',
            _ => char::REPLACEMENT_CHARACTER,
        });
        rest = &rest[character.len_utf8()..];
    }
    safe
}

/// The style that `text` begins with, if it is Skein's own, and the text after it.
fn own_style(text: &str) -> Option<(&str, &str)> {
    let (style, after) = text.strip_prefix(STYLE_MARK.as_str())?.split_once('m')?;
    style.bytes().all(|byte| byte.is_ascii_digit() || byte == b';').then_some((style, after))
}

/// JSON with the same values and no control characters but its layout. A JSON writer escapes only those of C0.
#[must_use]
pub fn escaped_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for character in json.chars() {
        if character >= ' ' && is_control(character) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_control_character_survives_and_other_text_is_unchanged() {
        assert_eq!(one_line("a\u{1b}[2J\r\n\u{9b}\u{7f}\u{202e}\u{2066}\u{2028}b"), "a�[2J  �����b");
        assert_eq!(one_line("Köln 東京 שלום 👩\u{200d}💻"), "Köln 東京 שלום 👩\u{200d}💻");
        assert_eq!(neutralised("a\tb\u{8}\r\n", &['\n', '\t'], None), "a\tb� \n");
    }

    #[test]
    fn own_colours_are_kept_and_a_name_cannot_bring_its_own() {
        let line = one_line(&(with_own_styles("\u{1b}[31;1merror\u{1b}[0m") + " \u{1b}[8mhidden"));
        assert_eq!(neutralised(&line, &[], Some(CSI)), "\u{1b}[31;1merror\u{1b}[0m �[8mhidden");
        assert_eq!(neutralised(&line, &[], None), "error �[8mhidden");
        assert!(!neutralised(&with_own_styles("\u{1b}[2Jm"), &[], Some(CSI)).contains('\u{1b}'));
    }

    #[test]
    fn only_code_keeps_its_direction_controls_and_only_outside_of_a_terminal() {
        let text = format!("a\u{200f} {}\nc\u{202e}", as_code("`b\u{200f}\u{1b}`"));
        assert_eq!(with_code_kept(&text, &DIRECTION_CONTROLS, None), "a� `b\u{200f}�`\nc�");
        assert_eq!(with_code_kept(&text, &[], None), "a� `b��`\nc�");
    }

    #[test]
    fn json_keeps_its_layout_and_gets_escapes() {
        assert_eq!(escaped_json("[\n  \"é\u{9b}\u{202e}\\n\"\n]"), "[\n  \"é\\u009b\\u202e\\n\"\n]");
    }
}
