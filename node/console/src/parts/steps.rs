//! Things that happen one after the other, and how far they are.

use maud::{Markup, html};

/// How far a step is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Done,
    Now,
    Later,
}

/// One of them.
pub(crate) struct Step {
    pub(crate) title: &'static str,
    pub(crate) progress: Progress,
    pub(crate) text: Markup,
}

/// The steps, numbered; a tick stands for the number of one that is done.
pub(crate) fn steps(all: &[Step]) -> Markup {
    html! { ol.sequence { @for step in all {
        li.done[step.progress == Progress::Done].now[step.progress == Progress::Now] {
            h3 { (step.title) @if step.progress == Progress::Done { span.unseen { " (done)" } } }
            p { (step.text) }
        }
    } } }
}
