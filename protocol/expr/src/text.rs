//! Texts in quotes, as Hive and Spark read and write them.
//!
//! In: an expression. Out: its tokens, with the value of each text. A backslash begins an escape: `'\\d'` is `\d`, `'it\'s'` is
//! `it's`; a quote may be written twice as well. Where `\` stands before a letter that has no escape, Hive drops it without a
//! word: such texts are kept as they were written and doubted, and no plan is made with them.

use sqlparser::dialect::{Dialect, GenericDialect};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer, TokenizerError};

use super::{ExpressionError, narrow};

/// Splits SQL as sqlparser's general dialect does, but for backslashes in texts.
#[derive(Debug)]
struct WithEscapes;

impl Dialect for WithEscapes {
    fn dialect(&self) -> std::any::TypeId {
        std::any::TypeId::of::<GenericDialect>()
    }

    fn is_delimited_identifier_start(&self, ch: char) -> bool {
        GenericDialect.is_delimited_identifier_start(ch)
    }

    fn is_identifier_start(&self, ch: char) -> bool {
        GenericDialect.is_identifier_start(ch)
    }

    fn is_identifier_part(&self, ch: char) -> bool {
        GenericDialect.is_identifier_part(ch)
    }

    fn supports_string_literal_backslash_escape(&self) -> bool {
        true
    }

    fn supports_unicode_string_literal(&self) -> bool {
        GenericDialect.supports_unicode_string_literal()
    }

    fn supports_string_escape_constant(&self) -> bool {
        GenericDialect.supports_string_escape_constant()
    }

    fn supports_quote_delimited_string(&self) -> bool {
        GenericDialect.supports_quote_delimited_string()
    }

    fn supports_nested_comments(&self) -> bool {
        GenericDialect.supports_nested_comments()
    }

    fn supports_multiline_comment_hints(&self) -> bool {
        GenericDialect.supports_multiline_comment_hints()
    }

    fn supports_pipe_operator(&self) -> bool {
        GenericDialect.supports_pipe_operator()
    }
}

/// The tokens of `source`, and what is doubtful in its texts.
pub(super) fn tokens(source: &str) -> Result<(Vec<TokenWithSpan>, Vec<ExpressionError>), TokenizerError> {
    let mut doubts = Vec::new();
    let escaped = Tokenizer::new(&WithEscapes, source).with_unescape(false).tokenize_with_location();
    let mut tokens = match escaped {
        Ok(tokens) => tokens,
        Err(error) if !source.contains('\\') => return Err(error),
        Err(error) => {
            // Older policies may have a text that ends with a backslash.
            let tokens = Tokenizer::new(&GenericDialect, source).tokenize_with_location().map_err(|_| error)?;
            for token in &tokens {
                if matches!(&token.token, Token::SingleQuotedString(text) if text.contains('\\')) {
                    doubts.push(doubt(token, "a backslash before a quote does not end the text"));
                }
            }
            return Ok((tokens, doubts));
        }
    };
    for token in &mut tokens {
        let value = match &mut token.token {
            Token::Word(word) => {
                if let Some(quote) = word.quote_style {
                    word.value = word.value.replace(&format!("{quote}{quote}"), &quote.to_string());
                }
                continue;
            }
            Token::SingleQuotedString(raw) => value(raw),
            _ => continue,
        };
        let text = value.unwrap_or_else(|(text, escape)| {
            let next = escape.trim_start_matches('\\');
            doubts.push(doubt(token, &format!("Hive reads `{escape}` in a text as `{next}`")));
            text
        });
        token.token = Token::SingleQuotedString(text);
    }
    Ok((tokens, doubts))
}

fn doubt(token: &TokenWithSpan, why: &str) -> ExpressionError {
    let at = token.span.start;
    let hint = Some("write a backslash twice: '\\\\d' is the pattern \\d".to_owned());
    ExpressionError { message: why.to_owned(), hint, line: narrow(at.line), column: narrow(at.column) }
}

/// What stands between the quotes, without escapes. With an escape that Hive does not know: the text as it was written, and
/// the first such escape.
fn value(raw: &str) -> Result<String, (String, String)> {
    let mut text = String::with_capacity(raw.len());
    let mut unknown = None;
    let mut rest = raw;
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        if c == '\'' {
            // Within a text a quote is written twice.
            rest = rest.strip_prefix('\'').unwrap_or(rest);
            text.push(c);
            continue;
        }
        if c != '\\' {
            text.push(c);
            continue;
        }
        let (meant, length) = escape(rest);
        match meant {
            Some(meant) => text.push_str(&meant),
            None if unknown.is_none() => unknown = Some(format!("\\{}", rest.chars().next().unwrap_or_default())),
            None => {}
        }
        rest = &rest[length..];
    }
    match unknown {
        None => Ok(text),
        Some(escape) => Err((raw.replace("''", "'"), escape)),
    }
}

/// What the escape at the start of `rest` means, whose backslash is gone, and its length in bytes.
fn escape(rest: &str) -> (Option<String>, usize) {
    let digits = |from: usize, count: usize, radix: u32| {
        let digits = rest.get(from..from + count).filter(|digits| digits.chars().all(|c| c.is_digit(radix)))?;
        u32::from_str_radix(digits, radix).ok().and_then(char::from_u32)
    };
    let Some(next) = rest.chars().next() else { return (None, 0) };
    let one = next.len_utf8();
    match next {
        'u' => match digits(1, 4, 16) {
            Some(c) => (Some(c.to_string()), 5),
            None => (None, one),
        },
        '0' | '1' => match digits(0, 3, 8) {
            Some(c) => (Some(c.to_string()), 3),
            None if next == '0' => (Some('\0'.to_string()), one),
            None => (None, one),
        },
        '\\' | '\'' | '"' => (Some(next.to_string()), one),
        'n' => (Some('\n'.to_string()), one),
        'r' => (Some('\r'.to_string()), one),
        't' => (Some('\t'.to_string()), one),
        // Patterns of LIKE keep theirs.
        '%' | '_' => (Some(format!("\\{next}")), one),
        _ => (None, one),
    }
}

#[cfg(test)]
mod tests {
    use skein_model::text::sql::quote_text;

    use super::*;

    #[test]
    fn texts_mean_what_they_mean_in_hive() {
        for (raw, meant) in [
            ("it''s", "it's"),
            (r"it\'s", "it's"),
            (r"a\\d", r"a\d"),
            (r"a\%b\_c", r"a\%b\_c"),
            (r"a\\%", r"a\%"),
            (r"\t\n\r\001\u00e9", "\t\n\r\u{1}é"),
            (r#"\"x"#, "\"x"),
        ] {
            assert_eq!(value(raw).as_deref(), Ok(meant), "{raw}");
            assert_eq!(value(quote_text(meant).trim_matches('\'')).as_deref(), Ok(meant), "{raw}");
        }
        for (raw, kept) in [(r"^\d+$", r"^\d+$"), (r"\.''", r"\.'"), (r"\1", r"\1"), (r"\b", r"\b")] {
            assert_eq!(value(raw).unwrap_err().0, kept, "{raw}");
        }
    }
}
