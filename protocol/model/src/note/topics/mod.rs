//! The kinds of notes, by topic, each beside its stored sentence.

pub(super) mod columns;
pub(super) mod lifecycle;
pub(super) mod listing;
pub(super) mod rules;
pub(super) mod source;
pub(super) mod target;
pub(super) mod text;
pub(super) mod timestamps;
pub(super) mod warning;
pub(super) mod work;
