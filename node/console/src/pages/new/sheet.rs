//! What a form of *New migration* says: the document, what its fields change in it, and what is wrong with that.
//!
//! The document is the one truth and travels with the form, so nothing is kept here between two requests.

use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_node_api::error::ApiError;
use skein_policy::{Draft, Field, Moved, Policy, PolicyCode, PolicyError, has_remarks};

use crate::parts::form::{Fields, invalid};

/// A document that is being written.
#[derive(Debug)]
pub(super) struct Sheet {
    pub(super) text: String,
    /// As the fields of a form show it. None: the text has faults for which a form would lose something.
    pub(super) draft: Option<Draft>,
    /// What it means, where it is right.
    pub(super) policy: Option<Policy>,
    pub(super) errors: Vec<PolicyError>,
    /// Errors by the fields of the form that was sent.
    faults: BTreeMap<String, Vec<Fault>>,
}

/// What is wrong with a field.
#[derive(Debug)]
struct Fault {
    said: String,
    /// Nothing was written yet.
    missing: bool,
}

impl Sheet {
    pub(super) fn new(text: String) -> Self {
        let draft = Draft::read(&text).ok();
        Self::made(text, draft, &Moved::default())
    }

    fn made(text: String, draft: Option<Draft>, moved: &Moved) -> Self {
        let (policy, errors) = match skein_policy::parse(&text) {
            Ok(policy) => (Some(policy), Vec::new()),
            Err(errors) => (None, errors),
        };
        let mut faults: BTreeMap<String, Vec<Fault>> = BTreeMap::new();
        for error in &errors {
            let path = moved.back(&error.path);
            if let Some(field) = Field::around(&path) {
                let hint = error.hint.as_ref().map(|hint| format!(" ({hint})")).unwrap_or_default();
                let fault = Fault { said: format!("{}{hint}", error.message), missing: is_missing(error) };
                faults.entry(field.to_owned()).or_default().push(fault);
            }
        }
        Self { text, draft, policy, errors, faults }
    }

    /// The document of a form with what its fields say.
    pub(super) fn read(fields: &Fields) -> Result<Self, ApiError> {
        let text = fields.one("document").replace("\r\n", "\n");
        let Ok(shown) = Draft::read(&text) else { return Ok(Self::new(text)) };
        // Of several values of a name the last counts: a box that is not ticked is spoken for by a field before it.
        let mut said: BTreeMap<&str, &str> = BTreeMap::new();
        said.extend(fields.pairs().filter(|(name, _)| name.starts_with("metadata.") || name.starts_with("spec.")));
        // The page hides partition columns unless they are asked for, and what nobody sees must not count.
        if said.get("spec.target.partitioning").is_some_and(|mode| *mode != "fields") {
            said.retain(|name, _| !name.starts_with("spec.target.partitioning["));
        }
        let mut draft = shown.clone();
        let moved = draft.fill(said).map_err(|name| invalid(format!("it has a field {name:?}")))?;
        if let Some(item) =
            Some(fields.one("remove")).filter(|item| !item.is_empty()).and_then(|item| moved.forth(item))
        {
            draft.remove(item);
        }
        // A comparison has no cut-over, so the gates leave and return with the choice of that strategy.
        let compares = |draft: &Draft| draft.text("spec.strategy") == Some("compare");
        match (compares(&shown), compares(&draft)) {
            (false, true) => draft.remove("spec.cutover"),
            (true, false) if !draft.has("spec.cutover.require") => draft.require_scan(),
            _ => {}
        }
        // What the form left alone stays as it was written, comments included.
        let text = if draft == shown { text } else { draft.write() };
        Ok(Self::made(text, Some(draft), &moved))
    }

    /// Changes the document.
    pub(super) fn change(&mut self, change: impl FnOnce(&mut Draft)) {
        let Some(draft) = &self.draft else { return };
        let mut changed = draft.clone();
        change(&mut changed);
        if changed != *draft {
            *self = Self::made(changed.write(), Some(changed), &Moved::default());
        }
    }

    /// What a field shows.
    pub(super) fn shown(&self, path: &str) -> String {
        self.draft.as_ref().map(|draft| draft.shown(path)).unwrap_or_default()
    }

    /// How a table's files are read; as they are described, while the document has errors.
    pub(super) fn reading_of(&self, dataset: &skein_model::ids::TableName) -> skein_model::source::ReadOptions {
        self.policy.as_ref().map(|policy| policy.spec.reading_of(dataset)).unwrap_or_default()
    }

    pub(super) fn len(&self, list: &str) -> usize {
        self.draft.as_ref().map_or(0, |draft| draft.len(list))
    }

    /// Whether anything is said at one of these places.
    pub(super) fn says(&self, paths: &[&str]) -> bool {
        self.draft.as_ref().is_some_and(|draft| paths.iter().any(|path| draft.has(path)))
    }

    pub(super) fn has_remarks(&self) -> bool {
        has_remarks(&self.text)
    }

    /// What is wrong with a field; empty where nothing is.
    pub(super) fn faults(&self, path: &str) -> Markup {
        let faults = self.faults.get(path).map(Vec::as_slice).unwrap_or_default();
        html! { @for fault in faults {
            @if fault.missing { span.open { "… still missing" } } @else { span { "✕ " (fault.said) } }
        } }
    }

    pub(super) fn is_faulty(&self, path: &str) -> bool {
        self.faults.get(path).is_some_and(|faults| faults.iter().any(|fault| !fault.missing))
    }
}

/// Whether an error is only that nothing was written yet: whoever has just begun did nothing wrong.
pub(super) fn is_missing(error: &PolicyError) -> bool {
    error.code == PolicyCode::PolicyMissingKey
}
