//! The digest by which a verification is found again.

use serde_json::json;
use skein_model::hash::Hash256;

use crate::code::Code;
use crate::lexer::{Kind, Token, extent};

/// Identifies a statement's text. Layout, comments and the case of names do not count, but variables and Jinja's tags do.
pub(super) fn tokens_digest(code: &Code<'_>, tokens: &[Token<'_>]) -> Hash256 {
    let spelling = |token: &Token<'_>| {
        let is_exact = token.kind == Kind::Text || code.has_hole(&token.range());
        if is_exact { code.copy(token.range()) } else { token.content().to_lowercase() }
    };
    let written = &code.original[extent(tokens)];
    let tags = pattern!(r"(?s)\{%.*?%\}").find_iter(written).map(|tag| tag.as_str().to_owned());
    Hash256::of(json!(tokens.iter().map(spelling).chain(tags).collect::<Vec<_>>()).to_string().as_bytes())
}
