//! Pages as browsers read them: their links, their forms, and what no page of the console has.
//!
//! In: HTML. Out: [`Markup`]. The tokens are those of the HTML standard, so what breaks out of its place is seen as a browser sees it.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use html5gum::{DefaultEmitter, Error, StartTag, Token, Tokenizer};

use super::browser::{Answer, Browser, HOST};

/// Elements that pages are made of.
const ELEMENTS: &str = " a article aside b body br button circle code datalist dd details div dl dt em fieldset footer form g h1 h2 h3 h4 head header html i input label \
                        legend li line link main meta nav noscript ol optgroup option p path polyline pre progress rect script section select small span \
                        strong summary svg table tbody td textarea text tfoot th thead time title tr ul kbd time var hr blockquote ";
/// Attributes that lead somewhere.
const PLACES: [&str; 8] = ["href", "src", "action", "formaction", "hx-get", "hx-post", "hx-sse:connect", "xlink:href"];

/// A page.
#[derive(Debug, Default)]
pub(crate) struct Markup {
    pub(crate) links: Vec<String>,
    pub(crate) forms: Vec<Form>,
    /// What no page of the console has: it was written into it by somebody.
    pub(crate) foreign: Vec<String>,
}

/// A form as a browser has it, with what a person changes in it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Form {
    pub(crate) action: String,
    pub(crate) fields: Vec<(String, String)>,
    /// Names of the fields that people write into.
    pub(crate) written: Vec<String>,
    /// Names and values of its buttons.
    pub(crate) buttons: Vec<(String, String)>,
}

type Attributes = BTreeMap<String, String>;

impl Markup {
    pub(crate) fn of(page: &str) -> Self {
        let mut emitter = DefaultEmitter::default();
        emitter.naively_switch_states(true);
        let mut found = Self::default();
        let mut form: Option<Form> = None;
        let mut into = Awaits::Nothing;
        for token in Tokenizer::new_with_emitter(page, emitter) {
            match token.unwrap() {
                Token::StartTag(tag) => {
                    let (name, attributes) = read(&tag);
                    found.look(&name, &attributes);
                    if name == "form" {
                        found.forms.extend(form.take());
                        let action = attributes.get("action").cloned().unwrap_or_default();
                        form = Some(Form { action, ..Form::default() });
                    }
                    if let Some(form) = &mut form {
                        into = form.take(&name, &attributes, into);
                    }
                }
                Token::EndTag(tag) => match text(&tag.name).as_str() {
                    "form" => found.forms.extend(form.take()),
                    "select" | "textarea" => into = Awaits::Nothing,
                    _ => {}
                },
                Token::String(written) => {
                    if let (Awaits::Text(place), Some(form)) = (into, &mut form) {
                        let written = text(&written);
                        form.fields[place].1 = written.strip_prefix('\n').unwrap_or(&written).to_owned();
                    }
                }
                Token::Comment(comment) => found.foreign.push(format!("a comment: {}", text(&comment))),
                Token::Doctype(_) => {}
                // Letters that nobody sees are harmless, if odd.
                Token::Error(error) => match *error {
                    Error::ControlCharacterInInputStream | Error::NoncharacterInInputStream => {}
                    Error::UnexpectedNullCharacter => {}
                    error => found.foreign.push(format!("no markup of ours: {error}")),
                },
            }
        }
        found.forms.extend(form);
        found
    }

    fn look(&mut self, name: &str, attributes: &Attributes) {
        if !ELEMENTS.contains(&format!(" {name} ")) {
            self.foreign.push(format!("<{name}>"));
        }
        for (key, value) in attributes {
            let is_place = PLACES.contains(&key.as_str());
            let asset = !matches!(name, "script" | "link") || value.starts_with("/console/assets/");
            let leads_away =
                is_place && (value.starts_with("//") || value.contains('\\') || !value.starts_with(['/', '#', '?']));
            // An empty one is the page itself.
            let leads_away = leads_away && !value.is_empty();
            let runs = key.starts_with("on")
                || key.starts_with("hx-on")
                || ["style", "srcdoc", "hx-vars"].contains(&key.as_str());
            if runs || leads_away || is_place && !asset || key.contains(['"', '\'', '<', '=']) {
                self.foreign.push(format!("<{name} {key}={value:?}>"));
            }
        }
        if name == "script" && !attributes.contains_key("src") {
            self.foreign.push("a script within the page".to_owned());
        }
        if name == "a" {
            self.links.extend(attributes.get("href").cloned());
        }
    }
}

/// Where the next text goes.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Awaits {
    Nothing,
    /// A field that holds text.
    Text(usize),
    /// A field whose value is chosen; whether one was.
    Choice(usize, bool),
}

impl Form {
    /// Takes an element of the form as a browser does that sends it.
    fn take(&mut self, element: &str, attributes: &Attributes, into: Awaits) -> Awaits {
        let value = || attributes.get("value").cloned().unwrap_or_default();
        let name = attributes.get("name").cloned();
        match (element, name) {
            ("option", _) => {
                let Awaits::Choice(place, chosen) = into else { return into };
                let first = self.fields[place].1.is_empty() && !chosen;
                if attributes.contains_key("selected") || first {
                    self.fields[place].1 = value();
                }
                Awaits::Choice(place, chosen || attributes.contains_key("selected"))
            }
            ("button", name) => {
                self.buttons.push((name.unwrap_or_default(), value()));
                into
            }
            ("input", Some(name)) => {
                let kind = attributes.get("type").map_or("text", String::as_str);
                if !matches!(kind, "checkbox" | "radio") || attributes.contains_key("checked") {
                    self.fields.push((name.clone(), value()));
                }
                if !matches!(kind, "checkbox" | "radio" | "hidden") {
                    self.written.push(name);
                }
                into
            }
            ("textarea", Some(name)) => {
                self.written.push(name.clone());
                self.fields.push((name, String::new()));
                Awaits::Text(self.fields.len() - 1)
            }
            ("select", Some(name)) => {
                self.fields.push((name, String::new()));
                Awaits::Choice(self.fields.len() - 1, false)
            }
            _ => into,
        }
    }

    /// Writes into a field that there is.
    pub(crate) fn set(&mut self, name: &str, value: &str) -> &mut Self {
        let field = self.fields.iter_mut().rev().find(|(known, _)| known == name);
        field.unwrap_or_else(|| panic!("no field {name}")).1 = value.to_owned();
        self
    }

    /// Presses a button, or ticks a box.
    pub(crate) fn and(&mut self, name: &str, value: &str) -> &mut Self {
        self.fields.push((name.to_owned(), value.to_owned()));
        self
    }

    pub(crate) fn get(&self, name: &str) -> &str {
        self.fields.iter().rev().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    pub(crate) async fn send(&self, browser: &Browser<'_>, path: &str) -> Answer {
        let fields: Vec<(&str, &str)> =
            self.fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        browser.send(path, &fields, Some(HOST)).await
    }
}

fn read(tag: &StartTag<()>) -> (String, Attributes) {
    let attributes = tag.attributes.iter().map(|(key, value)| (text(key), text(value))).collect();
    (text(&tag.name), attributes)
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// An answer of the console has nothing in it that somebody else wrote as markup, and is no failure of the node.
#[track_caller]
pub(crate) fn assert_ours(answer: &Answer, what: &str) -> Markup {
    assert!(
        !answer.status.is_server_error() || answer.status == StatusCode::SERVICE_UNAVAILABLE,
        "{what}: {}",
        answer.text
    );
    let kind = answer.headers.get("content-type").map_or("", |kind| kind.to_str().unwrap());
    if !kind.starts_with("text/html") {
        return Markup::default();
    }
    let markup = Markup::of(&answer.text);
    // A page that is saved as a file carries its own style sheet.
    let own = if answer.headers.contains_key("content-disposition") { &["<style>"][..] } else { &[] };
    assert!(markup.foreign == own, "{what}: {:?}: {}", markup.foreign, answer.text);
    markup
}

#[test]
fn what_breaks_out_of_its_place_is_seen() {
    let foreign = |page: &str| !Markup::of(page).foreign.is_empty();
    assert!(!foreign("<p title=\"&quot;&gt;\">&lt;script></p><a href=\"/x\">y</a>"));
    for page in [
        "<p><script>alert(1)</script></p>",
        "<p title=\"\" onfocus=alert(1) \">x</p>",
        "<a href=\"javascript:alert(1)\">x</a>",
        "<a href=\"//example.com\">x</a>",
        "<title></title><img src=x></title>",
        "<textarea></textarea><svg onload=alert(1)></textarea>",
        "<p style=\"x\">y</p>",
        "<!-- x -->",
    ] {
        assert!(foreign(page), "{page}");
    }
}
