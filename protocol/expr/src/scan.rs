//! A look over the tokens before the parser gets them.
//!
//! In: tokens. Refuses what the parser would understand and policies may not have (subqueries, placeholders), with a
//! better message, and what it would take too long over: it tries some forms twice, so nesting is bounded here.

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::{ExpressionErrors, narrow, single};

/// Refuses tokens that no expression of a policy has, and turns the keywords that are meant as names into plain words.
pub(super) fn scan(tokens: &mut [TokenWithSpan], most_brackets: usize) -> Result<(), ExpressionErrors> {
    let mut depth = 0_usize;
    let mut solid = tokens.iter_mut().filter(|token| !matches!(token.token, Token::Whitespace(_))).peekable();
    while let Some(token) = solid.next() {
        let at = token.span.start;
        let refuse = |message: String, hint: &str| {
            let hint = (!hint.is_empty()).then(|| hint.to_owned());
            Err(single(narrow(at.line), narrow(at.column), message, hint))
        };
        match &mut token.token {
            Token::LParen | Token::LBracket => {
                depth += 1;
                if depth > most_brackets {
                    return refuse(format!("brackets are nested more than {most_brackets} deep"), "");
                }
            }
            Token::RParen | Token::RBracket => depth = depth.saturating_sub(1),
            Token::Placeholder(text) => {
                return refuse(format!("`{text}` is a placeholder; write the value itself"), "");
            }
            Token::SemiColon => return refuse("`;` ends a statement; one expression is expected".to_owned(), ""),
            brace @ (Token::LBrace | Token::RBrace) => return refuse(format!("`{brace}` is not allowed"), ""),
            Token::Word(word) if word.quote_style.is_none() => {
                let next = solid.peek().map(|token| &token.token);
                if let Some((message, hint)) = refused_word(word.keyword, next) {
                    return refuse(message.to_owned(), hint);
                }
                if is_name(word.keyword, next) {
                    word.keyword = Keyword::NoKeyword;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Whether a keyword names a column or one of our functions, although the parser would begin a form of its own with it.
fn is_name(word: Keyword, next: Option<&Token>) -> bool {
    use Keyword::{ANY, ARRAY, CURRENT_CATALOG, EXISTS, INTERVAL, MAP, RETURNING, SOME, STRUCT, TRIM, USER, VALUES};
    match word {
        ANY | ARRAY | CURRENT_CATALOG | EXISTS | MAP | RETURNING | SOME | STRUCT | USER | VALUES => true,
        TRIM => next != Some(&Token::LParen),
        INTERVAL => !matches!(next, Some(Token::SingleQuotedString(_) | Token::Number(..))),
        _ => false,
    }
}

fn refused_word(word: Keyword, next: Option<&Token>) -> Option<(&'static str, &'static str)> {
    match (word, next) {
        (Keyword::SELECT | Keyword::WITH, _) | (Keyword::EXISTS | Keyword::VALUES, Some(Token::LParen)) => {
            Some(("subqueries and statements are not allowed", "name a column of that name in double quotes"))
        }
        (Keyword::POSITION, Some(Token::LParen)) => {
            Some(("`position` is not on the list of functions", "use strpos(text, part)"))
        }
        (Keyword::OVERLAY | Keyword::CONVERT, Some(Token::LParen)) => {
            Some(("this function is not on the list of functions", "use substr and concat, or cast"))
        }
        (Keyword::ARRAY | Keyword::STRUCT, Some(Token::LBracket)) | (Keyword::STRUCT, Some(Token::LParen)) => {
            Some(("arrays and structs cannot be made in this way", "write array(1, 2) or named_struct('a', 1)"))
        }
        _ => None,
    }
}
