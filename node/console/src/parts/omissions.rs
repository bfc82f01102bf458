//! The list of what a target lacks of its source, and the notes that do not repeat it.

use maud::{Markup, html};
use skein_model::note::Notes;
use skein_model::omission::Omissions;
use skein_protocol::notes::sentences_beside;

use super::page::titled_list;

/// Both lists, each with its heading if it has entries.
pub(crate) fn with_notes(omissions: &Omissions, notes_heading: &str, notes: &Notes) -> Markup {
    html! {
        (titled_list("Only in the source", omissions.sentences()))
        (titled_list(notes_heading, sentences_beside(notes, omissions)))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::omission::{Omission, OmissionKind};

    use super::*;

    #[test]
    fn an_entry_is_shown_once_and_as_text() {
        let list = Omissions::from_iter([Omission::file(OmissionKind::HiddenFiles, "_<b>")]);
        let page = with_notes(&list, "Notes", &list.entries().iter().cloned().collect()).into_string();
        assert_eq!(page.matches("_&lt;b&gt;").count(), 1, "{page}");
        assert!(!page.contains("Notes"), "{page}");
    }
}
