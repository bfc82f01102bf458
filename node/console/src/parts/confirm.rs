//! The question that comes before whatever publishes, ends or moves something: nothing is done until a person confirms it.
//!
//! In: a form that was sent. Out: a page with the same form, what it will do, and the button that does it.

use maud::{Markup, html};

use super::form::{Fields, return_key_sends_nothing};
use super::page::{inside, prose};
use crate::Visitor;
use crate::parts::form::{hidden, reason_input};

/// The field by which a form says that its question was answered.
pub(crate) const CONFIRMED: &str = "confirmed";

/// Makes the confirmation of a form ask for a comment, so that the form's own page needs no field for it.
pub(crate) fn ask_for_comment() -> Markup {
    hidden("reason", "")
}

pub(crate) fn lacks_comment(fields: &Fields) -> bool {
    fields.has("reason") && fields.one("reason").is_empty()
}

/// What is asked.
pub(crate) struct Question<'a> {
    /// Its place in the navigation.
    pub(crate) at: &'a str,
    /// Where the form goes.
    pub(crate) address: &'a str,
    /// What would be done to what, as a question.
    pub(crate) title: String,
    /// What will happen.
    pub(crate) does: &'a str,
    /// The button that does it.
    pub(crate) button: &'a str,
    /// Whether something ends or is taken away.
    pub(crate) ends: bool,
    /// Where the person came from.
    pub(crate) back: &'a str,
}

impl Question<'_> {
    /// The page that asks; None when the form says that the person has confirmed.
    pub(crate) fn page(&self, visitor: &Visitor, fields: &Fields) -> Option<Markup> {
        self.page_with(visitor, fields, html! {})
    }

    /// The same with a preview.
    pub(crate) fn page_with(&self, visitor: &Visitor, fields: &Fields, preview: Markup) -> Option<Markup> {
        if fields.has(CONFIRMED) {
            return None;
        }
        let reason = fields.one("reason");
        let carried = fields.pairs().filter(|pair| *pair != ("reason", ""));
        let content = html! {
            form.card.question method="post" action=(self.address) {
                p { (prose(self.does)) }
                (preview)
                @if !reason.is_empty() { p { "For the history: " q { (reason) } } }
                (return_key_sends_nothing())
                @if lacks_comment(fields) { div.field.below {
                    (reason_input("Comment, for the history (optional)", ""))
                } }
                @for (name, value) in carried { (hidden(name, value)) }
                (hidden(CONFIRMED, "true"))
                p.row {
                    button.(if self.ends { "danger primary" } else { "primary" }) type="submit" { (self.button) }
                    a href=(self.back) { "Back, without doing anything" }
                }
            }
        };
        Some(inside(visitor, self.at, &self.title, content))
    }
}
