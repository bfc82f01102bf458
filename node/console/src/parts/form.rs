//! What a browser's form says, field by field. A name may come several times, which the usual decoders do not give.

use maud::{Markup, html};
use skein_model::ids::MigrationId;
use skein_node_api::error::ApiError;
use std::fmt::Display;

/// The fields of a form, in their order.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Fields(pub(super) Vec<(String, String)>);

impl Fields {
    /// A form's text (`application/x-www-form-urlencoded`).
    pub(crate) fn read(body: &[u8]) -> Result<Self, ApiError> {
        let text = std::str::from_utf8(body).map_err(|error| invalid(error.to_string()))?;
        let pairs = text.split('&').filter(|pair| !pair.is_empty());
        let pair = |pair: &str| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let read = |text| decoded(text).ok_or_else(|| invalid(format!("{name} is not a text")));
            Ok((read(name)?, read(value)?))
        };
        pairs.map(pair).collect::<Result<_, _>>().map(Self)
    }

    /// The first value of a name; empty if there is none.
    pub(crate) fn one(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// All values of a name.
    pub(crate) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The migrations that are ticked.
    pub(crate) fn chosen_migrations(&self) -> Result<Vec<MigrationId>, ApiError> {
        let id = |text: &str| text.parse().map_err(|_| invalid(format!("{text:?} is not a migration")));
        self.all("chosen").map(id).collect()
    }

    /// The lines of a text area that are not blank.
    pub(crate) fn lines(&self, name: &str) -> Vec<String> {
        self.one(name).lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
    }

    /// Whether there is a field of this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(known, _)| known == name)
    }

    /// All fields with their values.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Refuses a form with other fields than these and the `csrf` that every form has.
    pub(crate) fn only(&self, names: &[&str]) -> Result<(), ApiError> {
        match self.0.iter().find(|(name, _)| name != "csrf" && !names.contains(&name.as_str())) {
            Some((other, _)) => Err(invalid(format!("it has a field {other:?}"))),
            None => Ok(()),
        }
    }
}

/// Stands first in a form that does something: browsers press the first button when somebody presses the return key in a field,
/// and a disabled one does nothing.
pub(crate) fn return_key_sends_nothing() -> Markup {
    html! { button type="submit" disabled hidden {} }
}

/// A form that is not as its page made it.
pub(crate) fn invalid(why: String) -> ApiError {
    ApiError::invalid("the form", why, "load the page again, and send it from there")
}

/// A part of a form as it was meant.
fn decoded(value: &str) -> Option<String> {
    let mut bytes = Vec::with_capacity(value.len());
    let mut rest = value.bytes();
    while let Some(byte) = rest.next() {
        bytes.push(match byte {
            b'+' => b' ',
            b'%' => {
                let digit =
                    |byte: Option<u8>| char::from(byte?).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
                digit(rest.next())? << 4 | digit(rest.next())?
            }
            byte => byte,
        });
    }
    String::from_utf8(bytes).ok()
}

/// A value that a form sends back without showing it.
pub(crate) fn hidden(name: &str, value: impl Display) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

/// The input for the reason that is recorded with an action.
pub(crate) fn reason_input(label: &str, value: &str) -> Markup {
    html! { label for="reason" { (label) } input #reason name="reason" maxlength="1000" value=(value); }
}

/// A labelled input of a search form. Its id is its name.
pub(crate) fn search_field(label: &str, name: &str, value: Option<&str>) -> Markup {
    html! { div { label for=(name) { (label) } input id=(name) name=(name) value=[value]; } }
}

/// A box that must be ticked before its form can be sent.
pub(crate) fn consent(name: &str, value: impl Display, label: &str) -> Markup {
    html! { p { label { input type="checkbox" name=(name) value=(value) required; " " (label) } } }
}

/// A search form of the page at `address`.
pub(crate) fn search_form(address: &str, fields: Markup) -> Markup {
    html! { form.filter method="get" action=(address) role="search" {
        (fields)
        button type="submit" { "Search" }
        a href=(address) { "Clear" }
    } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_is_read_field_by_field() {
        let fields = Fields::read(b"reason=all+good%21&chosen=1%3A2&chosen=3&empty=&bare").unwrap();
        assert_eq!((fields.one("reason"), fields.one("none")), ("all good!", ""));
        assert_eq!(fields.all("chosen").collect::<Vec<_>>(), ["1:2", "3"]);
        assert!(fields.only(&["reason", "chosen", "empty", "bare"]).is_ok());
        assert!(fields.only(&["reason", "chosen", "empty"]).is_err());
    }

    #[test]
    fn what_is_no_form_is_refused() {
        for wrong in [&b"reason=%zz"[..], b"reason=%f", b"reason=%ff", b"%ff=1", b"\xff"] {
            assert!(Fields::read(wrong).is_err(), "{wrong:?}");
        }
    }
}
