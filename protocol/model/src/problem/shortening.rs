//! The one limit on prose in problems and ledger entries, which can quote names, paths and values of any length.

use super::Problem;

/// A string up to this length stays whole.
const MAX_BYTES: usize = 4096;
/// A longer one keeps its beginning, which names the subject, and its end, which usually has the cause.
const HEAD_BYTES: usize = 1024;
const TAIL_BYTES: usize = 512;

/// Cuts the middle out of a string that is too long. The result is far below the limit, so it can be quoted again.
pub fn shorten(text: &mut String) {
    if text.len() > MAX_BYTES {
        let head = &text[..text.floor_char_boundary(HEAD_BYTES)];
        let tail = &text[text.ceil_char_boundary(text.len() - TAIL_BYTES)..];
        let left_out = text.len() - head.len() - tail.len();
        *text = format!("{head}… ({left_out} bytes left out) …{tail}");
    }
}

impl Problem {
    /// Shortens each of its strings. Hide secrets and masked values first: a part of one would not be recognised.
    pub fn shorten(&mut self) {
        let Self { code: _, what, dataset, why, next, stated_kind } = self;
        let name = stated_kind.as_mut().and_then(|kind| kind.name_mut());
        [what, why, next].into_iter().chain(dataset).chain(name).for_each(shorten);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problem::Code;

    #[test]
    fn a_long_quotation_loses_its_middle_and_keeps_the_cause() {
        let why = format!("the file {} cannot be read: its name is too long", "€".repeat(1 << 20));
        let mut problem = Problem::new(Code::Io, "x".repeat(MAX_BYTES), why.clone(), why.clone()).of(&why);
        problem.shorten();
        assert_eq!(problem.what.len(), MAX_BYTES);
        assert!(problem.why.starts_with("the file €") && problem.why.ends_with("its name is too long"));
        assert!(problem.why.len() < 1600 && problem.why.contains("bytes left out"));
        assert_eq!((&problem.next, problem.dataset.as_ref()), (&problem.why, Some(&problem.why)));
    }
}
