//! Fields of the form: each has its place in the document for a name, and room for what is wrong with it.

use maud::{Markup, html};

use super::sheet::Sheet;
use crate::parts::form::hidden;

/// A place as an id of the page.
pub(super) fn id(path: &str) -> String {
    path.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-")
}

/// Where it says what is wrong with a field.
pub(super) fn wrong(sheet: &Sheet, path: &str) -> Markup {
    html! { p.wrong id={ "wrong-" (id(path)) } { (sheet.faults(path)) } }
}

/// What a field looks like beside its name.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Look<'a> {
    /// A list of suggestions.
    pub(super) list: Option<&'a str>,
    pub(super) hint: &'a str,
    /// What could stand there.
    pub(super) example: &'a str,
    /// Lines; none for a field of one line.
    pub(super) lines: Option<u8>,
}

pub(super) fn hint(text: &str) -> Look<'_> {
    Look { hint: text, ..Look::default() }
}

pub(super) fn listed(list: &str) -> Look<'_> {
    Look { list: Some(list), ..Look::default() }
}

/// A field for text.
pub(super) fn text(sheet: &Sheet, path: &str, label: &str, look: Look<'_>) -> Markup {
    let (id, value) = (id(path), sheet.shown(path));
    let (faulty, described) = (sheet.is_faulty(path).then_some("true"), format!("wrong-{id}"));
    // The stylesheet tells an empty field by its placeholder, so each has one.
    let example = if look.example.is_empty() { " " } else { look.example };
    html! {
        div.field {
            label for=(id) { (label) }
            // A field of one line would drop the ends of others.
            @if look.lines.is_some() || value.contains('\n') {
                textarea id=(id) name=(path) rows=(look.lines.unwrap_or(3)) placeholder=(example) spellcheck="false"
                    aria-invalid=[faulty] aria-describedby=(described) { "\n" (value) }
            } @else {
                input id=(id) name=(path) value=(value) list=[look.list] placeholder=(example) spellcheck="false"
                    aria-invalid=[faulty] aria-describedby=(described);
            }
            @if !look.hint.is_empty() { p.hint { (look.hint) } }
            (wrong(sheet, path))
        }
    }
}

/// A field with words to choose from. What the document has beyond them can be chosen as well.
pub(super) fn select(sheet: &Sheet, path: &str, label: &str, words: &[(&str, &str)]) -> Markup {
    let (id, value) = (id(path), sheet.shown(path));
    html! {
        div.field {
            label for=(id) { (label) }
            select id=(id) name=(path) aria-describedby={ "wrong-" (id) } {
                @for (word, meaning) in words { option value=(word) selected[*word == value] { (meaning) } }
                @if !words.iter().any(|(word, _)| *word == value) { option value=(value) selected { (value) } }
            }
            (wrong(sheet, path))
        }
    }
}

/// A box to tick: the document has one word for it or another.
pub(super) fn tick(sheet: &Sheet, path: &str, label: &str, (on, off): (&str, &str)) -> Markup {
    html! {
        div.field {
            (hidden(path, off))
            label.choice { input type="checkbox" name=(path) value=(on) checked[sheet.shown(path) == on]; span { (label) } }
            (wrong(sheet, path))
        }
    }
}

/// Fields that are seen only once `condition` holds, a class of `style/new.css`, or when something is wrong with them.
pub(super) fn only(condition: &str, fields: Markup) -> Markup {
    html! { div.conditional.(condition) { (fields) } }
}

/// What happens with datasets that a rule does not fit.
pub(super) const MISSING: [(&str, &str); 2] = [("refuse", "refuse it"), ("skip", "skip this")];

/// A row of fields that belong to one rule, with a button that takes it away.
pub(super) fn rule(sheet: &Sheet, list: &str, index: usize, fields: Markup) -> Markup {
    let is_there = index < sheet.len(list);
    html! {
        div.rule {
            (fields)
            @if is_there {
                button.plain type="submit" name="remove" value={ (list) "[" (index) "]" } aria-label={ "Remove rule " (index + 1) } { "Remove" }
            }
        }
    }
}
